/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests which pipelined commands pass each other. The network loses every datagram that names one
 * key, and the tests watch whether a later command reaches its owner meanwhile.
 */
#include "tests/unit/dataplane/resp/resp_story.h"

struct watched {
	const char *lost_key;
	const char *later_key;
	/* A datagram has named the later key, with or without the lost one. */
	bool is_sent;
	/* Such a datagram was delivered. */
	bool has_passed;
};

static bool names(const uint8_t *frame, size_t size, const char *key)
{
	return memmem(frame, size, key, strlen(key)) != nullptr;
}

static enum unit_fate lose_one_key(struct unit_cluster *cluster, uint32_t, uint32_t,
				   const uint8_t *frame, size_t size)
{
	struct watched *watched = cluster->context;

	watched->is_sent |= names(frame, size, watched->later_key);
	if (names(frame, size, watched->lost_key))
		return UNIT_LOSE;
	watched->has_passed |= names(frame, size, watched->later_key);
	return UNIT_DELIVER;
}

/* Node 1 owns all keys, and the client is connected to node 0. */
static struct story *begin_remote(enum front_order order)
{
	struct story *story = begin_in(&resp_dialect, 2, 1);

	for (uint32_t i = 0; i < 2; i++)
		story->cluster.nodes[i].shared->has_slots = true;
	for (uint32_t partition = 0; partition < UNIT_CLUSTER_PARTITIONS; partition++)
		unit_cluster_agree(&story->cluster, partition, 1, 2);
	story->front.order = order;
	settings_of(story)->allows_several_keys = true;
	check(story, "PING\nEXISTS k\n", "+PONG :0 ");
	return story;
}

/* Sends the commands, in which $ stands for the lost key, % for the later one, and # for 300 digits. */
static struct watched run(struct story *story, const char *commands, const char *lost_key,
			  const char *later_key)
{
	struct watched watched = { .lost_key = lost_key, .later_key = later_key };

	for (const char *at = commands; *at; at++) {
		if (*at == '$' || *at == '%')
			give_text(story, "%s", *at == '$' ? lost_key : later_key);
		else if (*at == '#')
			give_text(story, "%0300d", 0);
		else
			give(story, at, 1);
	}
	story->cluster.decide = lose_one_key;
	story->cluster.context = &watched;
	pass_ms(story, 30);
	story->cluster.decide = nullptr;
	pass_ms(story, 500);
	CU_ASSERT(!strstr(replies_to(story, ""), "-ERR"));
	CU_ASSERT_PTR_NULL(story->front.first);
	return watched;
}

/* These commands use the key $. The first READ_COUNT of them only read. */
static const char *const commands[] = {
	"GET $",
	"HGET $ f",
	"MGET $ $",
	"HGETALL $\nTTL $",
	"EXISTS $\nHGETALL $",
	"EVAL_RO 'return redis.call(\"exists\", KEYS[1])' 1 $",
	"MULTI\nHGET $ f\nTTL $\nEXEC",
	"SET $ 1",
	"DEL $",
	"HSET $ f 1",
	"HGET $ f\nHSET $ f 1\nHGET $ f",
	"APPEND $ 1\nGET $",
	"EVAL 'return redis.call(\"set\", KEYS[1], 1)' 1 $",
	"MULTI\nINCR $\nEXPIRE $ 60\nEXEC",
};

static constexpr size_t READ_COUNT = 7;

/* Runs each command for the lost key before each command for the later key. */
static void try_all_pairs(enum front_order order, const char *lost_key, const char *later_key,
			  bool is_ordered)
{
	struct story *story = begin_remote(order);

	for (size_t i = 0; i < RTE_DIM(commands) * RTE_DIM(commands); i++) {
		const size_t first = i / RTE_DIM(commands), second = i % RTE_DIM(commands);
		/* HGETALL waits for the EXISTS of its key, and holds up the reads behind it. */
		const bool may_pass = first < READ_COUNT && second < READ_COUNT &&
				      !strstr(commands[first], "EXISTS");
		char pipeline[256];
		const int size = sprintf(pipeline, "%s\n", commands[first]);
		struct watched watched;
		bool is_right;

		sprintf(pipeline + size, "%s\n", commands[second]);
		for (char *at = pipeline + size; (at = strchr(at, '$'));)
			*at = '%';
		watched = run(story, pipeline, lost_key, later_key);
		is_right = is_ordered && !may_pass ? !watched.has_passed : watched.is_sent;
		CU_ASSERT(is_right);
		if (!is_right)
			fprintf(stderr, "  the wrong order for:\n%s", pipeline);
		check(story, text("DEL %s %s\n", lost_key, later_key), ":~ ");
	}
	end(story);
}

static void on_a_connection_only_reads_pass_each_other(void)
{
	try_all_pairs(FRONT_ORDER_CONNECTION, "lost-key", "later-key", true);
}

static void in_a_hash_slot_only_reads_pass_each_other(void)
{
	try_all_pairs(FRONT_ORDER_SLOT, "{tag}lost-key", "{tag}later-key", true);
}

static void by_key_all_commands_pass_each_other(void)
{
	try_all_pairs(FRONT_ORDER_KEY, "{tag}lost-key", "{tag}later-key", false);
}

static void the_hash_slots_of_one_partition_do_not_wait_for_each_other(void)
{
	const uint32_t slot = wire_slot_of_stored("lost-key", 8);
	char key[32];
	uint32_t i = 0;

	do
		sprintf(key, "later-key%u", i++);
	while (wire_slot_of_stored(key, strlen(key)) != (slot ^ 1));
	try_all_pairs(FRONT_ORDER_SLOT, "lost-key", key, false);
}

static void a_write_waits_for_all_reads_before_those_of_its_key(void)
{
	struct story *story = begin_remote(FRONT_ORDER_CONNECTION);
	const uint64_t *writes = &story->front.counters->values[RESP_COUNT_STEP_WRITES];
	struct watched watched = { .lost_key = "lost-key", .later_key = "later-key" };

	story->cluster.decide = lose_one_key;
	story->cluster.context = &watched;
	give_text(story, "HGET lost-key f\n");
	pass_ms(story, 2);
	give_text(story, "HGET later-key f\nHGET later-key g\nHSET later-key f 1\n");
	pass_ms(story, 30);
	CU_ASSERT(watched.has_passed && *writes == 0);
	story->cluster.decide = nullptr;
	pass_ms(story, 500);
	check(story, "", "$-1 $-1 $-1 :1 ");
	CU_ASSERT_EQUAL(*writes, 1);
	end(story);
}

static void a_read_waits_for_a_write_that_another_read_has_joined(void)
{
	struct story *story = begin_remote(FRONT_ORDER_CONNECTION);

	CU_ASSERT(!run(story, "HSET $ f 1\nHGET $ f\nHGET % f\n", "lost-key", "later-key").is_sent);
	end(story);
}

/* The keys of a hash tag differ in only 18 bits of their hashes, so a few hundred have a collision. */
static void keys_with_equal_hashes_keep_their_order(void)
{
	struct story *story = begin_remote(FRONT_ORDER_SLOT);
	static uint32_t numbers[1u << 18];
	char lost_key[32], later_key[32];
	uint32_t *twin, i = 0;

	do {
		sprintf(later_key, "{tag}%07u", ++i);
		twin = &numbers[core_key_hash(story->host.core->shared, later_key, 12) >> 14];
		*twin = *twin ? *twin : i;
	} while (*twin == i);
	sprintf(lost_key, "{tag}%07u", *twin);
	CU_ASSERT_EQUAL(core_key_hash(story->host.core->shared, lost_key, 12),
			core_key_hash(story->host.core->shared, later_key, 12));
	CU_ASSERT(!run(story, "HSET $ f 1\nHSET % f 1\n", lost_key, later_key).is_sent);
	end(story);
}

static void writes_for_one_partition_travel_together(void)
{
	for (enum front_order order = FRONT_ORDER_SLOT; order <= FRONT_ORDER_CONNECTION; order++) {
		struct story *story = begin_remote(order);
		const uint64_t before =
			unit_node_counter(&story->cluster.nodes[0], "forwards_sent");

		story->cluster.nodes[0].route->keeps_copies = true;
		check(story, "SET {t}a 1\nINCR {t}b\nEXPIRE {t}a 60\nDEL {t}c\n", "+OK :1 :1 :0 ");
		CU_ASSERT_EQUAL(unit_node_counter(&story->cluster.nodes[0], "forwards_sent"),
				before + 1);
		end(story);
	}
}

static void a_pipeline_waits_only_once_for_a_silent_owner(void)
{
	for (uint32_t i = 0; i < 2; i++) {
		struct story *story = begin_remote(FRONT_ORDER_CONNECTION);

		story->cluster.decide = silence_node_1;
		for (uint32_t key = 0; key < 100; key++)
			give_text(story, i == 0 ? "SET key%u 1\n" : "HSET key%u f 1\n", key);
		pass_ms(story, PROXY_SILENCE_MS + 500);
		CU_ASSERT_PTR_NULL(story->front.first);
		check(story, "", "-~-TRYAGAIN ~");
		/* Commands that come afterwards get their own time. */
		give_text(story, "SET a 1\nGET b\nHSET c f 1\nSET d 1\n");
		pass_ms(story, 100);
		story->cluster.decide = nullptr;
		pass_ms(story, 1000);
		check(story, "", "+OK $-1 :1 +OK ");
		end(story);
	}
}

static void a_transaction_frees_its_lock_last_in_every_order(void)
{
	for (enum front_order order = FRONT_ORDER_KEY; order <= FRONT_ORDER_CONNECTION; order++) {
		struct story *story = begin_remote(order);

		CU_ASSERT(!run(story, "MULTI\nGET %\nHSET $ f 1\nDEL %\nEXEC\n", "data", "lock")
				   .is_sent);
		end(story);
	}
}

static void a_transaction_writes_a_key_at_the_place_of_its_last_store(void)
{
	static const char *const rows[] = { "GET %\nSET $ 1\nSET % 1", "SET % 0\nSET $ 1\nSET % 1",
					    "SET $ 1\nSET % 1\nEXPIRE $ 60",
					    "SET % 0\nDEL $\nSET $ 1\nSET % 1" };

	for (size_t i = 0; i < 2 * RTE_DIM(rows); i++) {
		struct story *story =
			begin_remote(i % 2 ? FRONT_ORDER_SLOT : FRONT_ORDER_CONNECTION);

		CU_ASSERT(
			!run(story, text("MULTI\n%s\nEXEC\n", rows[i / 2]), "{t}page", "{t}version")
				 .is_sent);
		end(story);
	}
}

static void a_later_store_takes_no_write_behind_an_unlock(void)
{
	static const char *const rows[] = { "SET $ 1\nDEL %\nINCR $",
					    "GET $\nSET $ 1\nPEXPIRE % 900\nSET $ 2",
					    "SET $ 1\nDEL $\nDEL %\nSET $ 2" };

	for (size_t i = 0; i < 3 * RTE_DIM(rows); i++) {
		struct story *story = begin_remote(FRONT_ORDER_KEY + i % 3);

		CU_ASSERT(!run(story, text("MULTI\n%s\nEXEC\n", rows[i / 3]), "{t}data", "{t}lock")
				   .is_sent);
		end(story);
	}
}

static void a_shortened_key_keeps_the_order_of_its_hash_tag(void)
{
	static const char *const rows[] = { "SET $#{t} 1\nSET %{t} 1\n",
					    "SET ${t} 1\nSET %#{t} 1\n",
					    "SET ${t} 1\nMULTI\nINCR %#{t}\nTTL %#{t}\nEXEC\n" };

	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		struct story *story = begin_remote(FRONT_ORDER_SLOT);

		CU_ASSERT(!run(story, rows[i], "lost-key", "later-key").has_passed);
		end(story);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(on_a_connection_only_reads_pass_each_other),
		UNIT_TEST(in_a_hash_slot_only_reads_pass_each_other),
		UNIT_TEST(by_key_all_commands_pass_each_other),
		UNIT_TEST(the_hash_slots_of_one_partition_do_not_wait_for_each_other),
		UNIT_TEST(a_write_waits_for_all_reads_before_those_of_its_key),
		UNIT_TEST(a_read_waits_for_a_write_that_another_read_has_joined),
		UNIT_TEST(keys_with_equal_hashes_keep_their_order),
		UNIT_TEST(writes_for_one_partition_travel_together),
		UNIT_TEST(a_pipeline_waits_only_once_for_a_silent_owner),
		UNIT_TEST(a_transaction_frees_its_lock_last_in_every_order),
		UNIT_TEST(a_transaction_writes_a_key_at_the_place_of_its_last_store),
		UNIT_TEST(a_later_store_takes_no_write_behind_an_unlock),
		UNIT_TEST(a_shortened_key_keeps_the_order_of_its_hash_tag),
		{ nullptr, nullptr },
	};

	unit_eal_init();
	return unit_run("resp_order", tests);
}
