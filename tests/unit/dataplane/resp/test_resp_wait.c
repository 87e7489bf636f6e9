/* SPDX-License-Identifier: BSD-3-Clause */
/* WAIT counts only replicas that have the writes. The owner answers writes before its replica has them. */
#include "dataplane/resp/resp_wait.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define OWNER 1u
#define REPLICA 2u
#define PARTITION wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS)

#include "tests/unit/dataplane/resp/resp_replica_story.h"

/* The replica is added after a write, and counts only when it has caught up. */
static struct story *begin_with_replica(void)
{
	struct story *story = begin(3, 1);

	deaf_node = NOBODY;
	story->cluster.replica_count = 1;
	story->cluster.decide = decide;
	story->cluster.keeps_copies = true;
	for (uint32_t i = OWNER; i <= REPLICA; i++)
		replication_core_prepare(story->cluster.nodes[i].cores[0],
					 &(struct copy_settings){ 1500, true, 65536 }, true);
	unit_cluster_agree(&story->cluster, PARTITION, OWNER, 2);
	check_soon(story, "SET k 1\nWAIT 1 50\nWAIT 0 0\n", "+OK :0 :0 ");
	order(story, REPLICA, PARTITION_BEGIN_COPY);
	check_soon(story, "DEL k\n", ":1 ");
	order(story, OWNER, PARTITION_COPY_TO);
	check_soon(story, "WAIT 1 50\n", ":0 ");
	give_text(story, "WAIT 1 0\n");
	order(story, OWNER, PARTITION_COPY_SYNCED);
	order(story, OWNER, PARTITION_COPY_NEED);
	check_soon(story, "", ":1 ");
	return story;
}

static void a_replica_counts_when_it_has_acknowledged(void)
{
	struct story *story = begin_with_replica();

	check_soon(story, "APPEND k 1\nWAIT 2 50\nGET k\n", ":1 :1 $1 1 ");
	deaf_node = REPLICA;
	check_soon(story, "WAIT 1 50\nSET k 2\nWAIT 1 50\n", ":0 +OK :0 ");
	deaf_node = NOBODY;
	check_soon(story, "WAIT 1 0\n", ":1 ");
	check_soon(story, "MULTI\nSET k 3\nWAIT 1 0\nEXEC\n", "~*2 +OK :0 ");
	check_soon(story, "EVAL \"return redis.call('wait',1,0)\" 0\n", ":0 ");
	deaf_node = OWNER;
	check_soon(story, "WAIT 1 50\nWAIT 0 0\n", ":0 :0 ");
	end(story);
}

static void each_written_partition_counts(void)
{
	static const char *const writes[] = { "SET a 1", "HSET a f 1", "DEL k a", "FLUSHDB" };

	for (size_t i = 0; i < RTE_DIM(writes); i++) {
		struct story *story = begin_with_replica();

		check_soon(story, "GET a\nHLEN a\nWAIT 1 50\n", "$-1 :0 :1 ");
		check_soon(story, text("%s\nSET k 1\nWAIT 1 50\n", writes[i]), "~ +OK :0 ");
		end(story);
	}
}

/* The partition of "a" has no replica, so a WAIT that asks about it replies 0. */
static void pretend_earlier_write(struct story *story)
{
	story->resp.writes.all |=
		wire_filter_of(wire_partition_of("a", 1, UNIT_CLUSTER_PARTITIONS));
}

static void confirmed_writes_are_not_asked_about_again(void)
{
	struct story *story = begin_with_replica();

	pretend_earlier_write(story);
	check_soon(story, "SET k 1\nWAIT 1 50\nSET k 2\nWAIT 1 50\n", "+OK :1 +OK :1 ");
	check_soon(story, "WAIT 1 50\nSET k 3\nWAIT 1 50\n", ":0 +OK :1 ");
	/* A failure brings new routes, and may have taken the replica of an earlier write. */
	unit_cluster_publish(&story->cluster, 0);
	check_soon(story, "SET k 4\nWAIT 1 50\n", "+OK :0 ");
	end(story);
}

static void writes_with_too_few_replicas_are_asked_about_again(void)
{
	struct story *story = begin_with_replica();

	story->cluster.replica_count = 2;
	unit_cluster_publish(&story->cluster, 0);
	check_soon(story, "SET k 1\nWAIT 1 50\n", "+OK :1 ");
	pretend_earlier_write(story);
	check_soon(story, "SET k 2\nWAIT 1 50\n", "+OK :0 ");
	end(story);
}

/* With one configured copy, a second one can only be the target of a migration. */
static void a_copy_beyond_the_configured_ones_does_not_count(void)
{
	struct story *story = begin_with_replica();

	story->cluster.nodes[0].route->replica_count = 0;
	check_soon(story, "SET k 1\nWAIT 1 50\nWAIT 0 0\n", "+OK :0 :0 ");
	end(story);
}

/* Raises the epoch by two, of which the session's node knows so many to be 'successions'. */
static void change_owner_twice(struct story *story, uint32_t successions, bool was_asynchronous)
{
	struct route_table *before = route_table_copy(story->cluster.nodes[0].route), *route;

	before->asynchronous_until_ms = was_asynchronous ? UINT64_MAX : 0;
	unit_cluster_agree(&story->cluster, PARTITION, OWNER, before->epochs[PARTITION] + 2);
	route = story->cluster.nodes[0].route;
	route->histories[PARTITION].successions = successions;
	route_continue_history(route, before, story->host.core->now_ms);
	route_table_destroy(before);
}

static void a_new_owner_may_lack_a_write(void)
{
	struct story *story = begin_with_replica();

	check_soon(story, "SET k 1\n", "+OK ");
	unit_cluster_believe(&story->cluster, OWNER, PARTITION, OWNER, 3);
	check_soon(story, "WAIT 1 50\n", ":0 ");
	change_owner_twice(story, 2, false);
	check_soon(story, "WAIT 1 0\nSET k 1\n", ":1 +OK ");
	change_owner_twice(story, 1, false);
	check_soon(story, "WAIT 1 0\nWAIT 1 0\nSET k 1\nWAIT 1 0\nSET k 1\n", ":0 :0 +OK :1 +OK ");
	change_owner_twice(story, 2, true);
	check_soon(story, "WAIT 1 0\n", ":0 ");
	end(story);
}

static void a_closed_connection_frees_its_wait(void)
{
	struct story *story = begin_with_replica();

	give_text(story, "WAIT 2 0\nGET k\n");
	run_for(story, 300);
	CU_ASSERT_PTR_NOT_NULL(story->front.first);
	end(story);
}

/* Together, these WAITs need more memory than the thread has. */
static void many_waits_queue_for_memory(void)
{
	static const char input[] = "WAIT 2 5\n";
	static uint8_t bytes[OUTPUT_SIZE];
	static struct resp_session sessions[2000];
	static size_t done[RTE_DIM(sessions)];
	struct story *story = begin_with_replica();
	uint32_t good_count = 0;

	story->host.large_size_max = 1u << 20;
	for (size_t i = 0; i < RTE_DIM(sessions); i++)
		front_session_init(&sessions[i].front, &story->host, &resp_dialect);
	for (uint32_t ms = 0; ms < 500 && good_count < RTE_DIM(sessions); ms++) {
		for (size_t i = 0; i < RTE_DIM(sessions); i++) {
			struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };

			front_session_run(&sessions[i].front, (const uint8_t *)input, strlen(input),
					  &done[i], &output);
			good_count += output.used > 0 && bytes[0] == ':';
		}
		run_for(story, 1);
	}
	CU_ASSERT_EQUAL(good_count, RTE_DIM(sessions));
	for (size_t i = 0; i < RTE_DIM(sessions); i++)
		resp_dialect.close(&sessions[i].front);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_replica_counts_when_it_has_acknowledged),
		UNIT_TEST(each_written_partition_counts),
		UNIT_TEST(confirmed_writes_are_not_asked_about_again),
		UNIT_TEST(writes_with_too_few_replicas_are_asked_about_again),
		UNIT_TEST(a_copy_beyond_the_configured_ones_does_not_count),
		UNIT_TEST(a_new_owner_may_lack_a_write),
		UNIT_TEST(a_closed_connection_frees_its_wait),
		UNIT_TEST(many_waits_queue_for_memory),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_wait", tests);
}
