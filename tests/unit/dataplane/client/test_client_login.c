/* SPDX-License-Identifier: BSD-3-Clause */
/* When a login checks its secret file, and when it fetches a ticket for that. */
#include "dataplane/client/client_cluster.h"

#include <unistd.h>

#include "tests/unit/unit.h"

constexpr uint64_t SECOND_US = 1000000;

/* This stands for libgodwit-tls. The file's secret has the number 'serial', or there is no file. */
static struct {
	uint32_t serial, checks, fetches;
	enum godwit_status status;
	const char *seeds;
} tls;

static enum godwit_status fetch(struct godwit_security *, struct godwit_ticket *ticket)
{
	struct client_login_note note = client_login_take_note(ticket);

	tls.checks += note.is_check;
	tls.fetches += !note.is_check;
	if (!note.is_check) {
		tls.seeds = note.seeds;
		*ticket = (struct godwit_ticket){ .lifetime_s = 3600, .size = 100 };
	}
	note.secret_serial = tls.serial;
	if (tls.serial)
		client_login_put_note(ticket, note);
	return tls.status;
}

static struct godwit_cluster *log_in(struct client_login *login, uint32_t serial)
{
	static struct godwit_security security = { .fetch = fetch };
	struct godwit_cluster *cluster;

	tls = (typeof(tls)){ .serial = serial };
	*login = (struct client_login){};
	CU_ASSERT_EQUAL_FATAL(godwit_cluster_create(&cluster, "127.0.0.1:7", &security), GODWIT_OK);
	CU_ASSERT(client_cluster_log_in(cluster, login, SECOND_US));
	return cluster;
}

/* Gives the handle a turn in each millisecond. With 'is_denied', a node denies it all the time. */
static void run(struct godwit_cluster *cluster, struct client_login *login, uint64_t from_s,
		uint64_t to_s, bool is_denied)
{
	for (uint64_t now_us = from_s * SECOND_US; now_us < to_s * SECOND_US; now_us += 1000) {
		login->wants_check = is_denied;
		if (is_denied || now_us >= client_login_due_us(login))
			client_cluster_log_in(cluster, login, now_us);
	}
}

static void a_login_without_a_file_is_never_checked(void)
{
	struct client_login login;
	struct godwit_cluster *cluster = log_in(&login, 0);

	run(cluster, &login, 1, 10, false);
	CU_ASSERT(tls.checks == 0 && tls.fetches == 1);
	CU_ASSERT_STRING_EQUAL(tls.seeds, "127.0.0.1:7");
	godwit_cluster_release(cluster);
}

static void a_new_secret_wears_all_sessions_within_a_second(void)
{
	struct client_login login, other = {};
	struct godwit_cluster *cluster = log_in(&login, 1);

	run(cluster, &login, 1, 10, false);
	run(cluster, &other, 9, 10, false);
	CU_ASSERT(tls.checks == 9 && tls.fetches == 1 && login.worn_before_us <= SECOND_US);
	tls.serial++;
	run(cluster, &login, 10, 11, false);
	run(cluster, &other, 10, 11, false);
	CU_ASSERT_EQUAL(tls.fetches, 2);
	CU_ASSERT(login.worn_before_us == login.fetched_us && other.worn_before_us > SECOND_US);
	godwit_cluster_release(cluster);
}

static void a_check_that_meets_the_lock_fetches_nothing(void)
{
	struct client_login login;
	struct godwit_cluster *cluster = log_in(&login, 1);

	cluster->login_lock = getpid();
	run(cluster, &login, 2, 3, false);
	cluster->login_lock = 0;
	run(cluster, &login, 3, 4, false);
	CU_ASSERT(tls.checks == 2 && tls.fetches == 1);
	godwit_cluster_release(cluster);
}

static void denials_cause_at_most_one_login_a_second(void)
{
	struct client_login login;
	struct godwit_cluster *cluster = log_in(&login, 1);

	run(cluster, &login, 2, 5, true);
	CU_ASSERT(tls.checks > 3000 && tls.fetches == 1);
	tls.serial++;
	tls.status = GODWIT_DENIED;
	run(cluster, &login, 5, 10, true);
	CU_ASSERT_EQUAL(tls.fetches, 6);
	godwit_cluster_release(cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_login_without_a_file_is_never_checked),
		UNIT_TEST(a_new_secret_wears_all_sessions_within_a_second),
		UNIT_TEST(a_check_that_meets_the_lock_fetches_nothing),
		UNIT_TEST(denials_cause_at_most_one_login_a_second),
		{ NULL, NULL },
	};

	return unit_run("client_login", tests);
}
