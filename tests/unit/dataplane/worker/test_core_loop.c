/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks which packets leave a worker calm, and that no reply waits for the end of a calm. */
#include "dataplane/worker/core_loop.h"

#include "dataplane/wire/wire_part.h"
#include "tests/unit/dataplane/replication/backed_pair.h"

static struct core *owner(void)
{
	return cluster.nodes[OWNER].cores[0];
}

/* Makes the owner calm for longer than any of these tests lasts. */
static void calm_down(void)
{
	owner()->calm_until_ms = owner()->now_ms + 60'000;
}

static bool is_calm(void)
{
	return owner()->calm_until_ms != 0;
}

/* The owner is calm, and its item has been read before. */
static void begin_calm(void)
{
	begin();
	CU_ASSERT_FATAL(ask(unit_operation(WIRE_GET, KEY, nullptr)));
	calm_down();
}

static void reads_leave_a_worker_calm(void)
{
	begin_calm();
	CU_ASSERT(ask(unit_operation(WIRE_GET, KEY, nullptr)) && reply.value[0] == '1');
	CU_ASSERT(ask_times(unit_operation(WIRE_GET, KEY, nullptr), 10));
	CU_ASSERT(ask(unit_operation(WIRE_EXISTS, KEY, nullptr)) && reply.status == WIRE_OK);
	CU_ASSERT(ask(unit_operation(WIRE_TTL, KEY, nullptr)) && reply.status == WIRE_OK);
	CU_ASSERT(is_calm());
	unit_cluster_destroy(&cluster);
}

static void the_first_use_of_an_item_ends_the_calm(void)
{
	begin();
	calm_down();
	CU_ASSERT(ask(unit_operation(WIRE_GET, KEY, nullptr)));
	CU_ASSERT_FALSE(is_calm());
	unit_cluster_destroy(&cluster);
}

/* The burst has as many GETs as datagrams. */
static void a_write_among_reads_is_replicated_at_once(void)
{
	const struct wire_request_op ops[] = { unit_operation(WIRE_GET, KEY, nullptr),
					       unit_operation(WIRE_SET, KEY, "2") };

	begin_calm();
	unit_request_begin(&request, &client);
	unit_request_add(&request, &ops[0]);
	unit_request_add(&request, &ops[1]);
	CU_ASSERT(send_request());
	CU_ASSERT_FALSE(is_calm());
	unit_cluster_destroy(&cluster);
}

static void an_acknowledgement_releases_its_reply_at_once(void)
{
	begin_calm();
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, KEY, "2")));
	calm_down();
	withholds = false;
	unit_cluster_release(&cluster, 0);
	pass(1);
	CU_ASSERT(take() && reply.status == WIRE_OK);
	unit_cluster_destroy(&cluster);
}

/* The miss may be told only after an acknowledgement that is younger than the expiry. */
static void a_read_gets_the_acknowledgement_that_it_needs(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, KEY, "2");

	begin();
	set.flags = WIRE_HAS_TTL;
	set.ttl_ms = 10;
	CU_ASSERT_FATAL(ask(set));
	calm_down();
	unit_cluster_advance(&cluster, 10);
	CU_ASSERT(ask(unit_operation(WIRE_GET, KEY, nullptr)) && reply.status == WIRE_NOT_FOUND);
	unit_cluster_destroy(&cluster);
}

/* The shard remembers the readers of parts, and forgets them in the background. */
static void the_read_of_a_part_ends_the_calm(void)
{
	struct wire_request_op get = unit_operation(WIRE_GET_PART, KEY, nullptr);
	const uint8_t from_the_start[WIRE_GET_PART_SIZE] = {};

	begin_calm();
	get.value = from_the_start;
	get.value_size = sizeof(from_the_start);
	CU_ASSERT(ask(get) && reply.status == WIRE_OK);
	CU_ASSERT_FALSE(is_calm());
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(reads_leave_a_worker_calm),
		UNIT_TEST(the_first_use_of_an_item_ends_the_calm),
		UNIT_TEST(a_write_among_reads_is_replicated_at_once),
		UNIT_TEST(an_acknowledgement_releases_its_reply_at_once),
		UNIT_TEST(a_read_gets_the_acknowledgement_that_it_needs),
		UNIT_TEST(the_read_of_a_part_ends_the_calm),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("core_loop", tests);
}
