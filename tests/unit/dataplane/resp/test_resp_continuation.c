/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests a series of writes for one hash tag that needs several datagrams. The client is connected
 * to the owner, as a cluster client is.
 */
#include "dataplane/wire/wire_partition.h"

#define OWNER 0u
#define REPLICA 1u
#define PARTITION wire_slot_partition_of("{t}", 3, UNIT_CLUSTER_PARTITIONS)

#include "tests/unit/dataplane/resp/resp_replica_story.h"

static struct story *begin_at_owner(uint32_t worker_count)
{
	struct story *story = begin(2, worker_count);

	for (uint32_t i = OWNER; i <= REPLICA; i++)
		story->cluster.nodes[i].shared->has_slots = true;
	deaf_node = NOBODY;
	story->cluster.decide = decide;
	story->cluster.keeps_copies = true;
	story->front.order = FRONT_ORDER_SLOT;
	unit_cluster_agree(&story->cluster, PARTITION, OWNER, 2);
	return story;
}

static struct story *begin_with_replica(void)
{
	struct story *story = begin_at_owner(1);

	for (uint32_t i = OWNER; i <= REPLICA; i++)
		replication_core_prepare(story->cluster.nodes[i].cores[0],
					 &(struct copy_settings){ 1500, false, 65536 }, true);
	order(story, REPLICA, PARTITION_BEGIN_COPY);
	order(story, OWNER, PARTITION_COPY_TO);
	order(story, OWNER, PARTITION_COPY_SYNCED);
	order(story, OWNER, PARTITION_COPY_NEED);
	check_soon(story, "SET {t}n 0\n", "+OK ");
	return story;
}

/* Sends so many increments of a counter that is 0, and returns the replies that they must get. */
static const char *give_increments(struct story *story, uint32_t count)
{
	static char expected[4096];
	char *at = expected;

	for (uint32_t i = 1; i <= count; i++) {
		give_text(story, "INCR {t}n\n");
		at += sprintf(at, ":%u ", i);
	}
	return expected;
}

static uint64_t count_at_owner(const struct story *story, const char *name)
{
	return unit_node_counter(&story->cluster.nodes[OWNER], name);
}

static void a_long_series_waits_once_for_the_replica(void)
{
	struct story *story = begin_with_replica();
	const char *expected = give_increments(story, 100);

	deaf_node = REPLICA;
	run_for(story, 10);
	CU_ASSERT_EQUAL(count_at_owner(story, "op_increment"), 100);
	CU_ASSERT_EQUAL(heard(story), 0);
	deaf_node = NOBODY;
	check_soon(story, "", expected);
	end(story);
}

/* The SET NX changes nothing, and the replica has what it has found. A failover could still undo the
 * writes before it, which would then be repeated behind it.
 */
static void a_continuation_is_not_answered_before_its_lead(void)
{
	struct story *story = begin_with_replica();
	char expected[512];

	check_soon(story, "SET {t}lock 1\n", "+OK ");
	sprintf(expected, "%s$-1 ", give_increments(story, PROXY_DATAGRAM_OPERATIONS_MAX));
	give_text(story, "SET {t}lock 2 NX\n");
	deaf_node = REPLICA;
	run_for(story, 10);
	CU_ASSERT_EQUAL(count_at_owner(story, "op_add"), 1);
	CU_ASSERT_EQUAL(story->front.open_count, PROXY_DATAGRAM_OPERATIONS_MAX + 1);
	deaf_node = NOBODY;
	check_soon(story, "", expected);
	end(story);
}

/* The owner cannot append to a large value, so the front does that by further operations. And it
 * puts off all that follows a command which it has refused.
 */
static void a_continuation_waits_for_an_unfinished_command(void)
{
	for (uint32_t worker_count = 1; worker_count <= 3; worker_count++) {
		struct story *story = begin_at_owner(worker_count);
		char expected[1024];

		check(story, set_large("{t}large", 20000), "+OK ");
		give_text(story, "APPEND {t}large 7\n");
		sprintf(expected, ":20001 %s+OK $1 1 ", give_increments(story, 100));
		check_soon(story, "SET {t}large 1\nGET {t}large\n", expected);
		check(story, "SET {t}text x\nDEL {t}n\n", "+OK :1 ");
		give_text(story, "INCR {t}text\n");
		sprintf(expected, "-ERR value is not an integer or out of range %s",
			give_increments(story, 100));
		check_soon(story, "", expected);
		end(story);
	}
}

static enum unit_fate lose_first_write(struct unit_cluster *, uint32_t, uint32_t,
				       const uint8_t *frame, size_t size)
{
	return memmem(frame, size, "{t}first", 8) ? UNIT_LOSE : UNIT_DELIVER;
}

static void move_under_a_series(uint32_t worker_count)
{
	struct story *story = begin_at_owner(worker_count);
	char expected[1024];
	size_t done = 0;

	give_text(story, "SET {t}first 1\n");
	sprintf(expected, "+OK %s", give_increments(story, 100));
	front_session_run(&story->front, story->input, story->input_size, &done, &story->output);
	CU_ASSERT_EQUAL(done, story->input_size);
	story->input_size = 0;
	unit_cluster_agree(&story->cluster, PARTITION, REPLICA, 3);
	story->cluster.decide = lose_first_write;
	run_for(story, 100);
	CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[REPLICA], "op_increment"), 0);
	story->cluster.decide = nullptr;
	check_soon(story, "", expected);
	end(story);
}

/* With several workers, the series is still in a mailbox when the partition moves. */
static void a_continuation_does_not_pass_its_lead_in_a_move(void)
{
	for (uint32_t worker_count = 1; worker_count <= 4; worker_count++)
		move_under_a_series(worker_count);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_long_series_waits_once_for_the_replica),
		UNIT_TEST(a_continuation_is_not_answered_before_its_lead),
		UNIT_TEST(a_continuation_waits_for_an_unfinished_command),
		UNIT_TEST(a_continuation_does_not_pass_its_lead_in_a_move),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("resp_continuation", tests);
}
