/* SPDX-License-Identifier: BSD-3-Clause */
/* A census keeps the clients with an old secret apart, and does not lose them among busy ones. */
#include "dataplane/front/front_census.h"

#include "tests/unit/unit.h"

static struct front_client client_at(uint32_t ipv4, enum front_secret secret, uint64_t requests)
{
	return (struct front_client){ .address = node_address_ipv4(ipv4, 40000),
				      .protocol = "resp",
				      .user = "app",
				      .secret = (uint8_t)secret,
				      .connection_count = 1,
				      .requests = requests };
}

static void an_idle_client_with_an_old_secret_keeps_its_row(void)
{
	struct front_client rows[FRONT_CENSUS_CLIENTS] = { 0 };
	struct front_census *census = front_census_create();
	uint32_t old_count = 0;

	front_census_add(census, client_at(1, FRONT_SECRET_OLD, 0));
	for (uint32_t ipv4 = 1; ipv4 <= 10 * FRONT_CENSUS_CLIENTS; ipv4++)
		front_census_add(census, client_at(ipv4, FRONT_SECRET_NEWEST, ipv4));
	front_census_add(census, client_at(2, FRONT_SECRET_OLD, 0));
	front_census_publish(census, FRONT_CENSUS_MS);
	front_census_read(census, rows);
	for (uint32_t i = 0; i < FRONT_CENSUS_CLIENTS; i++)
		old_count += rows[i].secret == FRONT_SECRET_OLD ? rows[i].connection_count : 0;
	CU_ASSERT_EQUAL(old_count, 2);
	front_census_destroy(census);
}

static void idle_clients_with_an_old_secret_leave_room_for_a_busy_one(void)
{
	struct front_client rows[FRONT_CENSUS_CLIENTS] = { 0 };
	struct front_census *census = front_census_create();
	uint64_t requests = 0;

	for (uint32_t ipv4 = 1; ipv4 <= 20 * FRONT_CENSUS_CLIENTS; ipv4++) {
		if (ipv4 == 10 * FRONT_CENSUS_CLIENTS)
			front_census_add(census, client_at(ipv4, FRONT_SECRET_NEWEST, 7));
		else
			front_census_add(census, client_at(ipv4, FRONT_SECRET_OLD, 0));
	}
	front_census_publish(census, FRONT_CENSUS_MS);
	front_census_read(census, rows);
	for (uint32_t i = 0; i < FRONT_CENSUS_CLIENTS; i++)
		requests += rows[i].requests;
	CU_ASSERT_EQUAL(requests, 7);
	front_census_destroy(census);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_idle_client_with_an_old_secret_keeps_its_row),
		UNIT_TEST(idle_clients_with_an_old_secret_leave_room_for_a_busy_one),
		{ NULL, NULL },
	};

	return unit_run("front_census", tests);
}
