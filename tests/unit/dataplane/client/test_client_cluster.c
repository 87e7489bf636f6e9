/* SPDX-License-Identifier: BSD-3-Clause */
/* The record that handles share: its nodes, its ticket, and both under threads and forks. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "dataplane/client/client.h"
#include "dataplane/client_tls/godwit_tls.h"
#include "tests/unit/unit.h"

#define SECOND_US UINT64_C(1000000)
#define THREADS 8u

static uint32_t fetch_count, polls_left, asked_tag;

/* Each byte of a ticket has its number. */
static enum godwit_status fetch(struct godwit_security *security, struct godwit_ticket *ticket)
{
	(void)security;
	asked_tag = client_login_wanted_tag(ticket);
	if (polls_left > 0 && polls_left-- > 0)
		return GODWIT_BUSY;
	*ticket = (struct godwit_ticket){ .lifetime_s = 30, .size = sizeof(ticket->bytes) };
	memset(ticket->bytes, (uint8_t)++fetch_count, sizeof(ticket->bytes));
	return GODWIT_OK;
}

static struct godwit_cluster *create(void)
{
	static struct godwit_security security = { .fetch = fetch };
	struct godwit_cluster *cluster;

	fetch_count = polls_left = 0;
	if (godwit_cluster_create(&cluster, "127.0.0.1", &security) != GODWIT_OK)
		abort();
	return cluster;
}

/* Notes a map of 'count' nodes from 10.0.0.'first' on. Returns false if another thread has the record. */
static bool note(struct godwit_cluster *cluster, uint32_t first, uint16_t count, bool has_gap,
		 struct client_nodes *nodes)
{
	struct wire_map_node named[128] = { { 0 } };
	uint16_t owners[129];
	const struct client_map map = { .partition_count = count + (uint32_t)has_gap,
					.node_count = count,
					.nodes = named,
					.owners = owners };
	uint32_t serial;

	for (uint16_t i = 0; i < count; i++) {
		named[i] = (struct wire_map_node){ 0x0a000000 + first + i, 7700, 1, { 0 } };
		owners[i] = i;
	}
	owners[count] = WIRE_MAP_NO_OWNER;
	return client_cluster_exchange(cluster, &map, nodes, &serial);
}

static bool has(const struct client_nodes *nodes, uint32_t number)
{
	const struct node_address address = node_address_ipv4(0x0a000000 + number, 7700);

	return client_nodes_find(nodes, nodes->count, address) < nodes->count;
}

static void only_a_whole_map_removes_nodes(void)
{
	struct godwit_cluster *cluster = create();
	struct client_nodes nodes;

	note(cluster, 1, 3, false, &nodes);
	note(cluster, 4, 1, true, &nodes);
	CU_ASSERT(nodes.count == 4 && has(&nodes, 1) && has(&nodes, 4));
	note(cluster, 3, 3, false, &nodes);
	CU_ASSERT(nodes.count == 3 && !has(&nodes, 1) && has(&nodes, 5));
	for (uint32_t first = 4; first < 200; first++)
		note(cluster, first, 3, true, &nodes);
	CU_ASSERT(nodes.count == CLIENT_NODES_MAX && has(&nodes, 201));
	godwit_cluster_release(cluster);
}

static void the_record_of_a_large_cluster_stays_the_same(void)
{
	struct godwit_cluster *cluster = create();
	struct client_nodes nodes;

	note(cluster, 10, 100, false, &nodes);
	note(cluster, 1, 120, false, &nodes);
	CU_ASSERT(nodes.count == CLIENT_NODES_MAX && cluster->serial == 1 &&
		  !cluster->has_new_node);
	godwit_cluster_release(cluster);
}

static bool log_in(struct godwit_cluster *cluster, struct client_login *login, uint64_t now_us)
{
	return now_us >= login->fetch_us && client_cluster_log_in(cluster, login, now_us);
}

static void handles_share_each_fetch_and_its_ticket(void)
{
	struct godwit_cluster *cluster = create();
	struct client_login one = { 0 }, other = { 0 }, late = { 0 };

	polls_left = 1;
	cluster->tag = 77;
	CU_ASSERT_FALSE(log_in(cluster, &one, SECOND_US));
	CU_ASSERT_TRUE(log_in(cluster, &other, 2 * SECOND_US));
	CU_ASSERT_TRUE(log_in(cluster, &one, 3 * SECOND_US));
	CU_ASSERT_TRUE(log_in(cluster, &late, 11 * SECOND_US));
	CU_ASSERT(fetch_count == 1 && asked_tag == 77);

	/* The ticket's age counts from its fetch, also for the handle that came late. */
	CU_ASSERT_TRUE(log_in(cluster, &late, 12 * SECOND_US));
	CU_ASSERT_TRUE(log_in(cluster, &one, 13 * SECOND_US));
	CU_ASSERT(fetch_count == 2 && one.ticket.bytes[0] == 2);

	client_login_doubt(&one);
	client_login_doubt(&late);
	CU_ASSERT(log_in(cluster, &one, 14 * SECOND_US) && log_in(cluster, &late, 15 * SECOND_US));
	CU_ASSERT_EQUAL(fetch_count, 3);
	godwit_cluster_release(cluster);
}

static void a_new_node_brings_a_new_ticket_and_a_restart_does_not(void)
{
	struct godwit_cluster *cluster = create();
	struct client_login one = { 0 }, other = { 0 };
	struct client_nodes nodes;

	log_in(cluster, &one, SECOND_US);
	note(cluster, 1, 3, false, &nodes);
	note(cluster, 2, 2, false, &nodes);
	note(cluster, 1, 3, false, &nodes);
	log_in(cluster, &other, 2 * SECOND_US);
	CU_ASSERT_EQUAL(fetch_count, 1);
	note(cluster, 1, 4, false, &nodes);
	other = (struct client_login){ 0 };
	log_in(cluster, &other, 3 * SECOND_US);
	CU_ASSERT_EQUAL(fetch_count, 2);
	godwit_cluster_release(cluster);
}

/* The login takes a second. One handle has to continue it each millisecond. */
static void handles_that_await_the_login_of_another_seldom_wake(void)
{
	static struct client_login logins[256];
	const uint32_t count = sizeof(logins) / sizeof(logins[0]);
	struct godwit_cluster *cluster = create();
	uint32_t wakes = 0, served = 0, waiting = 0;

	polls_left = 1000;
	for (uint32_t ms = 0; ms < 1130; ms++) {
		const uint64_t now_us = SECOND_US + ms * UINT64_C(1000);

		for (uint32_t i = 0; i < count; i++) {
			wakes += now_us >= logins[i].fetch_us;
			served += log_in(cluster, &logins[i], now_us);
			waiting += ms == 10 && client_login_is_worth_waiting(&logins[i], now_us);
		}
	}
	CU_ASSERT(served == count && fetch_count == 1);
	CU_ASSERT(wakes < 1000 + 20 * count);
	CU_ASSERT_EQUAL(waiting, 1);
	godwit_cluster_release(cluster);
}

static void a_child_takes_the_locks_of_its_parents_threads(void)
{
	struct godwit_cluster *cluster = create();
	struct client_login login = { 0 };
	struct client_nodes nodes;
	int status = -1;
	pid_t child;

	cluster->nodes_lock = cluster->login_lock = getpid();
	CU_ASSERT(!note(cluster, 1, 3, false, &nodes) && !log_in(cluster, &login, SECOND_US));
	child = fork();
	if (child == 0)
		_exit(!(note(cluster, 1, 3, false, &nodes) &&
			log_in(cluster, &login, 2 * SECOND_US)));
	CU_ASSERT(waitpid(child, &status, 0) == child && status == 0);
	godwit_cluster_release(cluster);
}

/* ---- threads: each returns NULL if all was right ---- */

static void run_threads(void *(*work)(void *), struct godwit_cluster *cluster)
{
	pthread_t threads[THREADS];

	for (uint32_t i = 0; i < THREADS; i++)
		CU_ASSERT_EQUAL(pthread_create(&threads[i], NULL, work, cluster), 0);
	for (uint32_t i = 0; i < THREADS; i++) {
		void *wrong = cluster;

		pthread_join(threads[i], &wrong);
		CU_ASSERT_PTR_NULL(wrong);
	}
}

static void *change_all(void *cluster)
{
	struct client_login login = { 0 };
	struct client_nodes nodes;

	for (uint32_t i = 1; i < 2000; i++) {
		if (note(cluster, i % 7, 3, false, &nodes) &&
		    !(nodes.count == 3 && has(&nodes, i % 7)))
			return cluster;
		log_in(cluster, &login, i * SECOND_US);
		if (login.ticket.bytes[0] != login.ticket.bytes[sizeof(login.ticket.bytes) - 1])
			return cluster;
	}
	return NULL;
}

static void threads_see_whole_lists_and_tickets(void)
{
	struct godwit_cluster *cluster = create();

	run_threads(change_all, cluster);
	CU_ASSERT(fetch_count > 100);
	godwit_cluster_release(cluster);
}

/* Uses a handle while nobody listens, and a key of its own. */
static void *fail_to_log_in(void *opaque)
{
	struct godwit_cluster *cluster = opaque;
	struct godwit_security *security = cluster->security;
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	void *key = security->create_key(security, (const uint8_t[32]){ 0 }, "info", 4);
	bool is_right = key != NULL;
	struct godwit *client;
	char error[512] = "";

	options.no_wait = true;
	options.timeout_ms = 20;
	if (godwit_cluster_open(&client, cluster, &options) != GODWIT_OK)
		return cluster;
	for (uint32_t i = 0; i < 1000 && (i < 15 || !error[0]); i++) {
		is_right &= godwit_get(client, "k", 1, NULL) == GODWIT_NO_SERVER;
		godwit_tls_copy_error(security, error, sizeof(error));
		for (uint32_t k = 0; k < 200; k++) {
			uint8_t bytes[200] = { 1, [100] = 7 };

			is_right &= security->seal(security, key, bytes, sizeof(bytes)) &&
				    security->open(security, key, bytes, sizeof(bytes)) &&
				    bytes[100] == 7;
		}
	}
	godwit_close(client);
	security->destroy_key(key);
	return is_right && strstr(error, "no ticket from 127.0.0.1:") ? NULL : cluster;
}

/* The test holds a port, at which nothing answers. */
static int hold_port(int type, char *address, size_t size)
{
	const struct node_address any = node_address_localhost(0);
	const int fd = node_address_socket(&any, type);
	union socket_name name;
	socklen_t name_size = sizeof(name);

	CU_ASSERT(node_address_bind(fd, &any) == 0 && getsockname(fd, &name.any, &name_size) == 0);
	snprintf(address, size, "127.0.0.1:%u", node_address_of_socket(&name.any).port);
	return fd;
}

static void threads_share_a_login_and_its_error(void)
{
	char admin[32], server[32];
	const int fds[] = { hold_port(SOCK_STREAM, admin, sizeof(admin)),
			    hold_port(SOCK_DGRAM, server, sizeof(server)) };
	const struct godwit_login login = { sizeof(login), admin, .secret = "unused" };
	struct godwit_security *security;
	struct godwit_cluster *cluster;

	CU_ASSERT_EQUAL_FATAL(godwit_tls_create(&security, &login), GODWIT_OK);
	CU_ASSERT_EQUAL_FATAL(godwit_cluster_create(&cluster, server, security), GODWIT_OK);
	run_threads(fail_to_log_in, cluster);
	godwit_cluster_release(cluster);
	godwit_tls_destroy(security);
	close(fds[0]);
	close(fds[1]);
}

static void a_login_that_could_not_be_allocated_has_an_error(void)
{
	char error[512] = "", cut[4] = "";

	godwit_tls_copy_error(NULL, error, sizeof(error));
	godwit_tls_copy_error(NULL, cut, sizeof(cut));
	CU_ASSERT_STRING_EQUAL(error, "out of memory");
	CU_ASSERT_STRING_EQUAL(cut, "out");
}

static uint64_t read_clock(void *now_us)
{
	return *(uint64_t *)now_us;
}

static void advance_clock(void *now_us, int fd, uint64_t timeout_us)
{
	(void)fd;
	*(uint64_t *)now_us += timeout_us;
}

/* An earlier handle's login was refused, and the cause has been removed since. No node answers. */
static void an_open_awaits_the_login_that_follows_a_refused_one(void)
{
	struct godwit_security security = { .fetch = fetch };
	uint64_t now_us = SECOND_US;
	const struct client_world world = { &now_us, read_clock, read_clock, advance_clock, NULL };
	char server[32];
	const int fd = hold_port(SOCK_DGRAM, server, sizeof(server));
	struct godwit_cluster *cluster;
	struct godwit *client;

	CU_ASSERT_EQUAL_FATAL(godwit_cluster_create(&cluster, server, &security), GODWIT_OK);
	cluster->login.status = cluster->login.result = GODWIT_DENIED;
	fetch_count = 0;
	polls_left = 3;
	CU_ASSERT_EQUAL(client_open_in(&client, cluster, NULL, &world), GODWIT_NO_SERVER);
	CU_ASSERT_EQUAL(fetch_count, 1);
	godwit_cluster_release(cluster);
	close(fd);
}

/* Another thread is in fetch() for the whole call. The handle still looks often enough for its time-out. */
static void a_handle_sleeps_while_another_fetches_the_first_ticket(void)
{
	struct godwit_security security = { .fetch = fetch };
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	uint64_t now_us = SECOND_US;
	const struct client_world world = { &now_us, read_clock, read_clock, advance_clock, NULL };
	char server[32];
	const int fd = hold_port(SOCK_DGRAM, server, sizeof(server));
	struct godwit_cluster *cluster;
	struct godwit *client;

	options.no_wait = true;
	options.timeout_ms = 400;
	CU_ASSERT_EQUAL_FATAL(godwit_cluster_create(&cluster, server, &security), GODWIT_OK);
	cluster->login_lock = getpid();
	CU_ASSERT_EQUAL_FATAL(client_open_in(&client, cluster, &options, &world), GODWIT_OK);
	CU_ASSERT_EQUAL(godwit_get(client, "k", 1, NULL), GODWIT_NO_SERVER);
	client_wait(client, CLIENT_FOREVER);
	CU_ASSERT_EQUAL(godwit_timeout_ms(client), 50);
	godwit_close(client);
	godwit_cluster_release(cluster);
	close(fd);
}

static void *derive_keys(void *opaque)
{
	struct godwit_security *security = opaque;

	for (;;)
		security->destroy_key(
			security->create_key(security, (const uint8_t[32]){ 0 }, "", 1));
	return NULL;
}

static void linger(void)
{
	usleep(20000);
}

/* Keys are no longer freed once the exit has begun, so this ends the process before a sanitizer looks for leaks. */
static void linger_and_end(void)
{
	linger();
	_exit(0);
}

/* This test runs first, so that OpenSSL's handler of exit() runs before linger_and_end(). */
static void a_process_exits_while_its_threads_derive_keys(void)
{
	static const struct godwit_login login = { sizeof(login), "127.0.0.1", .secret = "unused" };

	for (uint32_t i = 0; i < 5; i++) {
		struct godwit_security *security;
		pthread_t thread;
		int status = -1;
		pid_t child;

		fflush(NULL);
		child = fork();
		if (child > 0) {
			CU_ASSERT(waitpid(child, &status, 0) == child && status == 0);
			continue;
		}
		atexit(linger_and_end);
		if (godwit_tls_create(&security, &login) != GODWIT_OK)
			abort();
		for (uint32_t k = 0; k < THREADS; k++)
			pthread_create(&thread, NULL, derive_keys, security);
		linger();
		exit(0);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_process_exits_while_its_threads_derive_keys),
		UNIT_TEST(only_a_whole_map_removes_nodes),
		UNIT_TEST(the_record_of_a_large_cluster_stays_the_same),
		UNIT_TEST(handles_share_each_fetch_and_its_ticket),
		UNIT_TEST(a_new_node_brings_a_new_ticket_and_a_restart_does_not),
		UNIT_TEST(a_child_takes_the_locks_of_its_parents_threads),
		UNIT_TEST(threads_see_whole_lists_and_tickets),
		UNIT_TEST(threads_share_a_login_and_its_error),
		UNIT_TEST(a_login_that_could_not_be_allocated_has_an_error),
		UNIT_TEST(an_open_awaits_the_login_that_follows_a_refused_one),
		UNIT_TEST(handles_that_await_the_login_of_another_seldom_wake),
		UNIT_TEST(a_handle_sleeps_while_another_fetches_the_first_ticket),
		{ NULL, NULL },
	};

	return unit_run("client_cluster", tests);
}
