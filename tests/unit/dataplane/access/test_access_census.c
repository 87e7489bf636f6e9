/* SPDX-License-Identifier: BSD-3-Clause */
/* A census keeps the clients with an old secret apart, and does not lose them among busy ones. */
#include "dataplane/access/access_census.h"

#include "tests/unit/unit.h"

static struct census_client rows[CENSUS_ROWS];

static struct census_table empty_table(void)
{
	memset(rows, 0, sizeof(rows));
	return (struct census_table){ rows, CENSUS_ROWS };
}

static struct census_client client_at(uint32_t ipv4, enum census_secret secret, uint64_t requests)
{
	return (struct census_client){ .address = node_address_ipv4(ipv4, 40000),
				       .protocol = "resp",
				       .user = "app",
				       .secret = secret,
				       .connection_count = 1,
				       .requests = requests };
}

static uint32_t count_old_connections(bool is_silent)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
		if (rows[i].secret == CENSUS_SECRET_OLD && rows[i].is_silent == is_silent)
			count += rows[i].connection_count;
	}
	return count;
}

static void add_busy_clients(struct census_table table)
{
	for (uint32_t ipv4 = 1; ipv4 <= 10 * CENSUS_ROWS; ipv4++)
		census_table_add(table, client_at(ipv4, CENSUS_SECRET_NEWEST, ipv4));
}

static void an_idle_client_with_an_old_secret_keeps_its_row(void)
{
	const struct census_table table = empty_table();

	census_table_add(table, client_at(1, CENSUS_SECRET_OLD, 0));
	add_busy_clients(table);
	census_table_add(table, client_at(2, CENSUS_SECRET_OLD, 0));
	CU_ASSERT_EQUAL(count_old_connections(false), 2);
}

static bool is_crowded(struct census_table table)
{
	bool is_found = false;

	for (uint32_t i = 0; i < table.row_count; i++)
		is_found |= table.rows[i].protocol && table.rows[i].is_crowded;
	return is_found;
}

/* The reader's table is large enough, and has a row for each client already. */
static void a_reader_learns_that_a_census_has_dropped_clients(void)
{
	static struct census_client many[16 * CENSUS_ROWS];
	const struct census_table table = { many, 16 * CENSUS_ROWS };
	struct census *census = census_create();

	CU_ASSERT_PTR_NOT_NULL_FATAL(census);
	for (uint32_t ipv4 = 1; ipv4 <= CENSUS_ROWS + 1; ipv4++) {
		census_table_add(table, client_at(ipv4, CENSUS_SECRET_NEWEST, 1));
		census_add(census, client_at(ipv4, CENSUS_SECRET_NEWEST, 1));
	}
	CU_ASSERT_FALSE(is_crowded(table));
	census_publish(census, 1000, 1000);
	census_read(census, 1000, table);
	CU_ASSERT_TRUE(is_crowded(table));
	census_destroy(census);
}

static void crashed_clients_do_not_hide_a_live_one(void)
{
	const struct census_table table = empty_table();

	for (uint32_t ipv4 = 2; ipv4 <= 10 * CENSUS_ROWS; ipv4++) {
		struct census_client crashed = client_at(ipv4, CENSUS_SECRET_OLD, 0);

		crashed.is_silent = true;
		crashed.held_size = 1000;
		census_table_add(table, crashed);
	}
	census_table_add(table, client_at(1, CENSUS_SECRET_OLD, 0));
	add_busy_clients(table);
	CU_ASSERT_EQUAL(count_old_connections(false), 1);
	CU_ASSERT(count_old_connections(true) > 0);
}

static void idle_clients_with_an_old_secret_leave_room_for_a_busy_one(void)
{
	const struct census_table table = empty_table();
	uint64_t requests = 0;

	for (uint32_t ipv4 = 1; ipv4 <= 20 * CENSUS_ROWS; ipv4++) {
		if (ipv4 == 10 * CENSUS_ROWS)
			census_table_add(table, client_at(ipv4, CENSUS_SECRET_NEWEST, 7));
		else
			census_table_add(table, client_at(ipv4, CENSUS_SECRET_OLD, 0));
	}
	for (uint32_t i = 0; i < CENSUS_ROWS; i++)
		requests += rows[i].requests;
	CU_ASSERT_EQUAL(requests, 7);
}

static void a_published_client_has_a_rate_and_grows_idle(void)
{
	struct census_client client = client_at(1, CENSUS_SECRET_NONE, 30);
	struct census *census = census_create();
	uint64_t requests = 0, idle_ms = 0;

	client.idle_ms = 700;
	census_add(census, client);
	client.idle_ms = 900;
	census_add(census, client);
	census_publish(census, 5000, 2000);
	census_read(census, 8000, empty_table());
	for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
		requests += rows[i].requests;
		idle_ms += rows[i].idle_ms;
	}
	CU_ASSERT(requests == 30 && idle_ms == 3700);
	census_destroy(census);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_idle_client_with_an_old_secret_keeps_its_row),
		UNIT_TEST(a_reader_learns_that_a_census_has_dropped_clients),
		UNIT_TEST(crashed_clients_do_not_hide_a_live_one),
		UNIT_TEST(idle_clients_with_an_old_secret_leave_room_for_a_busy_one),
		UNIT_TEST(a_published_client_has_a_rate_and_grows_idle),
		{ NULL, NULL },
	};

	return unit_run("access_census", tests);
}
