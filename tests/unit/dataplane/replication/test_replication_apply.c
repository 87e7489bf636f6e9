/* SPDX-License-Identifier: BSD-3-Clause */
/* A copy is its owner's partition at every version that it reaches, whatever happens to the items and to the datagrams. */
#include "dataplane/replication/replication_apply.h"

#include "dataplane/replication/replication_send.h"
#include "storage/index/index_table.h"
#include "storage/shard_state.h"
#include "tests/unit/dataplane/replication/copy_pair.h"

#define PLACES (PARTITIONS + COPY_SOURCES_SPARE)

static void a_copy_equals_its_owner_at_every_version(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	for (uint32_t round = 0; round < 10; round++) {
		live(pair, 400);
		compare(pair);
	}
	pair_end(pair);
}

/* The item has expired by the replica's clock alone, for two rounds of the sweep. */
static void a_copy_keeps_what_has_expired_by_its_own_clock(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	struct shard_batch batch;
	struct fixture_key key;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	fixture_batch_one(&pair->owner, &batch, &key, 0);
	(void)fixture_batch_put(&pair->owner, &batch, 0, 0, 1,
				pair->owner.now_ms + 3 * EXPIRY_ROUND_MS);
	settle(pair);
	pair->other.now_ms += 3 * EXPIRY_ROUND_MS;
	for (uint32_t ms = 0; ms < 2 * EXPIRY_ROUND_MS; ms++)
		pass_time(pair, 1);
	CU_ASSERT_PTR_NOT_NULL(fixture_get(&pair->owner, 0));
	compare(pair);
	pair_end(pair);
}

/* Whether the first COPY of a new stream gets an answer. */
static bool is_answered(struct pair *pair, struct copy_instance instance, uint16_t port)
{
	uint8_t body[WIRE_COPY_HEAD_SIZE];
	struct copy_source *source;

	wire_copy_head_write(body, &(struct wire_copy_head){ .number = 1, .stream = 1 });
	source = replication_apply_take(pair->apply, instance, port, body, sizeof(body),
					pair->owner.now_ms, pair->owner.now_ms);
	replication_apply_finish(pair->apply);
	return source != NULL;
}

static void a_stream_without_copies_gives_its_place_to_another(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	const uint16_t last = PORT + PLACES;

	open_copy(pair, 0);
	settle(pair);
	for (uint16_t port = PORT + 1; port < last; port++)
		CU_ASSERT_TRUE(is_answered(pair, owner_instance, port));
	pass_time(pair, COPY_SOURCE_IDLE_MS - 1);
	CU_ASSERT_FALSE(is_answered(pair, owner_instance, last));
	CU_ASSERT_EQUAL(pair->counters.values[COUNT_LANES_IN_FULL], 1);
	pass_time(pair, 1);
	for (uint16_t i = 0; i < (uint16_t)(PLACES - 1); i++)
		CU_ASSERT_TRUE(is_answered(pair, owner_instance, (uint16_t)(last + i)));
	/* The stream that has the copy was silent for as long, and keeps its place. */
	CU_ASSERT_FALSE(is_answered(pair, owner_instance, PORT + 1));
	pair_end(pair);
}

/* Members are replaced under new names, while one stays and keeps its copy. */
static void the_places_of_nodes_whose_copies_have_ended_serve_new_nodes(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	open_copy(pair, 0);
	settle(pair);
	for (uint32_t i = 1; i <= 3 * PLACES; i++) {
		const struct copy_instance instance = { owner_instance.token + i,
							owner_instance.ipv4 + i };

		CU_ASSERT_TRUE(replication_apply_begin(pair->apply, 1, i, instance, false));
		CU_ASSERT_TRUE(is_answered(pair, instance, PORT));
		replication_apply_end(pair->apply, 1);
	}
	CU_ASSERT_EQUAL(pair->counters.values[COUNT_LANES_IN_FULL], 0);
	CU_ASSERT_TRUE(replication_apply_takes(pair->apply, 0));
	pair_end(pair);
}

static void the_answers_of_a_worker_are_divided_among_its_own_partitions(void)
{
	struct replication_apply *apply =
		replication_apply_create(NULL, NULL, NULL, PARTITION_COUNT_MAX, 32);
	const struct answer_log *first = replication_apply_answers(apply, 5);

	CU_ASSERT_EQUAL(first->mask + 1, 2048);
	CU_ASSERT_PTR_EQUAL(replication_apply_answers(apply, 5 + 32)->answers,
			    first->answers + 2048);
	replication_apply_destroy(apply);
}

static void a_bad_network_changes_nothing(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	for (uint32_t round = 0; round < 10; round++) {
		pair->loss = 4 * round;
		live(pair, 400);
		compare(pair);
	}
	CU_ASSERT(replication_stream_stats(pair->stream)->repeated > 100);
	pair_end(pair);
}

/* What was there before is scanned while it changes. */
static void copies_begin_in_the_middle(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	for (uint32_t round = 0; round < 40; round++) {
		uint32_t p = round % PARTITIONS;

		replication_feed_close(&pair->feeds[p]);
		live(pair, 40);
		settle(pair);
		begin_sync(pair, p);
		pair->loss = 10;
		live(pair, 40);
	}
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		while (!pair->is_whole[p])
			live(pair, 1);
	}
	compare(pair);
	pair_end(pair);
}

/* A full owner evicts; the copy does what it does, and nothing by itself. */
static void eviction_goes_with_the_owner(void)
{
	struct pair *pair = pair_begin((size_t)4 << 20, (size_t)32 << 20, EVICTION_ON);
	struct shard_stats stats;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	for (uint64_t number = 0; number < 60000; number++) {
		put(pair, number);
		if (number % 16 == 0) {
			travel(pair);
			pass_time(pair, 1);
		}
	}
	shard_stats(pair->owner.shard, &stats);
	CU_ASSERT(stats.evicted > 10000);
	compare(pair);
	shard_stats(pair->other.shard, &stats);
	CU_ASSERT_EQUAL(stats.evicted + stats.expired, 0);
	pair_end(pair);
}

/* The target of a move without backups cannot hold the owner's writes back. It says so, and the other copies go on. */
/* Returns how many copies were refused. All others must still be equal to their partitions. */
static uint32_t overfill_in_batches(uint32_t batch_size)
{
	uint32_t refusals;
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, EVICTION_NONE);
	uint64_t number = 0;

	pair->is_move_target = true;
	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	while (pair->refusals == 0 && number < 200000) {
		put(pair, number++);
		if (number % batch_size == 0) {
			travel(pair);
			pass_time(pair, 1);
		}
	}
	/* The later writes of the same batch may have found no memory either. */
	refusals = pair->refusals;
	for (uint32_t i = 0; i < pair->copied.refusal_count; i++) {
		CU_ASSERT_EQUAL(pair->copied.refusals[i].reason, WIRE_REFUSED_NO_SPACE);
		replication_feed_close(&pair->feeds[pair->copied.refusals[i].partition]);
	}
	settle(pair);
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		if (pair->feeds[p].partition)
			compare_partition(pair, p);
	}
	pair_end(pair);
	return refusals;
}

static void a_copy_without_memory_is_refused(void)
{
	CU_ASSERT_EQUAL(overfill_in_batches(1), 1);
	CU_ASSERT(overfill_in_batches(16) > 1);
}

/* Returns the number of items. */
static uint64_t fill_backup(struct pair *pair)
{
	uint64_t number = 0;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	while (!(pair->copied.flags & WIRE_COPIED_FULL) && pair->refusals == 0 && number < 300000) {
		for (uint32_t i = 0; i < 16; i++)
			(void)fixture_put(&pair->owner, ++number, 0);
		travel(pair);
		pass_time(pair, 1);
	}
	CU_ASSERT_FATAL(pair->copied.flags & WIRE_COPIED_FULL);
	CU_ASSERT_EQUAL_FATAL(pair->refusals, 0);
	return number;
}

/* The owner hears of it, and writes a full stream more. */
static void a_backup_says_in_time_that_it_is_full(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)8 << 20, EVICTION_NONE);
	uint64_t number = fill_backup(pair);

	while (replication_stream_room(pair->stream) > 0)
		(void)fixture_put(&pair->owner, ++number, 0);
	settle(pair);
	CU_ASSERT_EQUAL(pair->refusals, 0);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		compare_partition(pair, p);
	pair_end(pair);
}

static void write_one_by_one(struct pair *pair, uint64_t first, uint64_t count)
{
	for (uint64_t number = first; number < first + count; number++) {
		CU_ASSERT_EQUAL_FATAL(fixture_put(&pair->owner, number, 0), STATUS_OK);
		if (number % 16 == 0)
			settle(pair);
	}
	settle(pair);
}

static void expect_all_copies(struct pair *pair)
{
	CU_ASSERT_EQUAL_FATAL(pair->refusals, 0);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		compare_partition(pair, p);
}

/* After a flush the node is within its limit again. */
static void expect_debts_paid(struct pair *pair)
{
	for (uint32_t p = 0; p < PARTITIONS; p++)
		shard_flush(pair->owner.shard, p, 0);
	settle(pair);
	for (uint32_t i = 0; i < 20000; i++) {
		pass_time(pair, 1);
		item_memory_housekeeping(pair->other.memory);
	}
	CU_ASSERT_EQUAL(replication_apply_fullness(pair->apply), 0);
}

/* What is under way can be more than the reserve: large values, or items of many sizes. */
static void a_backup_keeps_its_copy_beyond_its_memory(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, EVICTION_NONE);

	write_one_by_one(pair, fill_backup(pair) + 1, 20000);
	CU_ASSERT(item_memory_slabs_left(pair->other.memory) < -10);
	CU_ASSERT(pair->copied.flags & WIRE_COPIED_FULL);
	expect_all_copies(pair);
	expect_debts_paid(pair);
	pair_end(pair);
}

static void a_backup_says_in_time_that_its_index_is_full(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	uint64_t count;

	fixture_block_tables("other", 4 * INDEX_TABLES_MAX, true);
	count = fill_backup(pair);
	CU_ASSERT_EQUAL(shard_find_limit(pair->other.shard, ROOM_FOR_WRITES), ROOM_INDEX);
	CU_ASSERT(pair->copied.flags & WIRE_COPIED_NO_NEW_KEYS);
	write_one_by_one(pair, count + 1, 2000);
	CU_ASSERT(item_memory_slabs_left(pair->other.memory) > 0);
	expect_all_copies(pair);
	pair_end(pair);
	fixture_block_tables("other", 4 * INDEX_TABLES_MAX, false);
}

/* The items owe the index its memory, so a table grows only because a write has been refused. */
static void a_backup_keeps_its_copy_beyond_its_index(void)
{
	struct pair *pair = pair_begin_limited((size_t)32 << 20, (size_t)32 << 20, (size_t)12 << 20,
					       EVICTION_NONE);
	const uint64_t count = fill_backup(pair),
		       capacity = index_capacity(pair->other.shard->index);

	write_one_by_one(pair, count + 1, (uint32_t)(capacity - count));
	CU_ASSERT(item_memory_is_in_debt(pair->other.memory));
	expect_all_copies(pair);
	expect_debts_paid(pair);
	pair_end(pair);
}

static struct shard written_shard;

/* What a write meets at a node that keeps the copies of 'apply', if any, and whose two backups have answered with these flags. */
static enum wire_status room_for(struct replication_apply *apply, uint8_t first, uint8_t second,
				 bool adds_key)
{
	static struct core core;
	static struct stream_slot stream_slots[2];
	static struct replication replication = { .stream_slots = stream_slots };
	static struct copy_outs outs = { .slots = { { .is_needed = true, .stream_slot = 0 },
						    { .is_needed = true, .stream_slot = 1 } },
					 .slot_end = 2 };

	core.shard = &written_shard;
	core.replication = &replication;
	replication.out = &outs;
	replication.apply = apply;
	replication.is_full = apply != NULL;
	replication.stream_slots[0].flags = first;
	replication.stream_slots[1].flags = second;
	return replication_send_may_be_full(&core, 0) ? replication_send_room(&core, 0, adds_key)
						      : WIRE_OK;
}

static enum wire_status room_at(struct replication_apply *apply, uint8_t first, uint8_t second)
{
	return room_for(apply, first, second, true);
}

static void a_full_index_refuses_only_new_keys(void)
{
	const uint8_t index_full = WIRE_COPIED_FULL | WIRE_COPIED_NO_NEW_KEYS;

	CU_ASSERT_EQUAL(room_for(NULL, 0, index_full, true), WIRE_NO_SPACE);
	CU_ASSERT_EQUAL(room_for(NULL, 0, index_full, false), WIRE_OK);
	CU_ASSERT_EQUAL(room_for(NULL, WIRE_COPIED_FULL, index_full, false), WIRE_NO_SPACE);
	written_shard.hidden.left = 1; /* Its sweep will give the backup room. */
	CU_ASSERT_EQUAL(room_for(NULL, 0, index_full, true), WIRE_RETRY);
	written_shard.hidden.left = 0;
}

/* From the flush until the memory is back, neither the backup nor its owner says NO_SPACE. */
static void a_full_backup_that_is_flushed_has_writes_repeated(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)8 << 20, EVICTION_NONE);
	enum wire_status room = WIRE_RETRY;
	uint8_t full;

	fill_backup(pair);
	settle(pair);
	full = pair->copied.flags;
	CU_ASSERT_EQUAL(room_at(pair->apply, 0, 0), WIRE_NO_SPACE);
	CU_ASSERT_EQUAL(room_at(NULL, full, 0), WIRE_NO_SPACE);
	for (uint32_t p = 0; p < PARTITIONS; p++)
		shard_flush(pair->owner.shard, p, 0);
	travel(pair);
	CU_ASSERT_EQUAL(room_at(pair->apply, 0, 0), WIRE_RETRY);
	CU_ASSERT_EQUAL(room_at(NULL, pair->copied.flags, 0), WIRE_RETRY);
	CU_ASSERT_EQUAL(room_at(NULL, pair->copied.flags, full), WIRE_NO_SPACE);
	CU_ASSERT_EQUAL(room_at(NULL, full, pair->copied.flags), WIRE_NO_SPACE);
	/* No grace period ends: the sweep is over, but its items are not free. */
	for (uint32_t i = 0; i < 100000 && shard_may_be_flushed(pair->other.shard, 1); i++)
		shard_background(pair->other.shard, pair->other.now_ms, FIXTURE_WORK_MAX);
	CU_ASSERT_FALSE(shard_may_be_flushed(pair->other.shard, 1));
	CU_ASSERT_EQUAL(room_at(pair->apply, 0, 0), WIRE_RETRY);
	for (uint32_t i = 0; i < 100000 && room == WIRE_RETRY; i++) {
		pass_time(pair, 1);
		room = room_at(pair->apply, 0, 0);
	}
	CU_ASSERT_EQUAL(room, WIRE_OK);
	pair_end(pair);
}

/* The other node owns half of the partitions, and has much less memory. */
static void an_owner_evicts_for_a_full_backup(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, EVICTION_ON);

	for (uint32_t p = 0; p < PARTITIONS / 2; p++)
		open_copy(pair, p);
	for (uint64_t number = 1; number <= 300000 && pair->refusals == 0; number++) {
		bool is_copied =
			fixture_partition_of(&number, sizeof(number), PARTITIONS) < PARTITIONS / 2;

		(void)fixture_put(is_copied ? &pair->owner : &pair->other, number, 0);
		if (number % 16 != 0)
			continue;
		travel(pair);
		if (pair->copied.flags & WIRE_COPIED_CROWDED)
			shard_ask_to_evict(pair->owner.shard);
		pass_time(pair, 1);
	}
	CU_ASSERT_EQUAL_FATAL(pair->refusals, 0);
	CU_ASSERT(fixture_items(&pair->owner) > 5000);
	settle(pair);
	for (uint32_t p = 0; p < PARTITIONS / 2; p++)
		compare_partition(pair, p);
	pair_end(pair);
}

static bool batches_wait(struct pair *pair)
{
	return replication_apply_await_eviction(pair->apply, 0, pair->other.now_ms);
}

static void batches_wait_until_the_owner_has_evicted(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, EVICTION_ON);

	for (uint32_t p = 0; p < PARTITIONS / 2; p++)
		open_copy(pair, p);
	for (uint64_t number = 1; number <= 300000 && !batches_wait(pair); number++) {
		bool is_copied =
			fixture_partition_of(&number, sizeof(number), PARTITIONS) < PARTITIONS / 2;

		(void)fixture_put(is_copied ? &pair->owner : &pair->other, number, 0);
		if (number % 16 == 0) {
			travel(pair);
			pass_time(pair, 1);
		}
	}
	for (uint32_t ms = 0; ms < COPY_EVICTION_PATIENCE_MS / 4; ms++)
		pass_time(pair, 1);
	CU_ASSERT_FALSE(shard_is_full(pair->other.shard));
	CU_ASSERT_TRUE(batches_wait(pair));
	for (uint32_t ms = 0; ms < COPY_EVICTION_PATIENCE_MS / 2 && batches_wait(pair); ms++) {
		shard_ask_to_evict(pair->owner.shard);
		pass_time(pair, 1);
		travel(pair);
	}
	CU_ASSERT_FALSE(batches_wait(pair));
	pair_end(pair);
}

/* The owner gets little CPU, so its batches come far apart, and the backup evicts nothing in between. */
static void batches_wait_also_after_a_pause_of_the_owner(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, EVICTION_ON);

	for (uint32_t p = 0; p < PARTITIONS / 2; p++)
		open_copy(pair, p);
	for (uint64_t number = 1; number <= 300000; number++) {
		bool is_copied =
			fixture_partition_of(&number, sizeof(number), PARTITIONS) < PARTITIONS / 2;

		(void)fixture_put(is_copied ? &pair->owner : &pair->other, number, 0);
		if (number % 16 != 0)
			continue;
		travel(pair);
		pass_time(pair, 1);
		if (pair->copied.flags & WIRE_COPIED_CROWDED)
			break;
	}
	shard_note_arrival(pair->other.shard);
	for (uint32_t ms = 0; ms < 100; ms++)
		pass_time(pair, 1);
	CU_ASSERT_TRUE(batches_wait(pair));
	pair_end(pair);
}

/* Partition 0 has a copy, at a node that has room for one more item only after its tables have grown. Key 0 is of that partition. */
static struct pair *pair_without_memory(enum eviction eviction)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)4 << 20, eviction);
	enum status status = STATUS_OK;

	open_copy(pair, 0);
	settle(pair);
	for (uint64_t number = 1; number < 30000; number++) {
		if (fixture_partition_of(&number, sizeof(number), PARTITIONS) != 0)
			status = fixture_put(&pair->other, number, 0);
	}
	CU_ASSERT_EQUAL_FATAL(status, STATUS_RETRY);
	return pair;
}

/* Sends a COPY that also names 'count' copies which the other node does not take. */
static void depart_with_unknown_copies(struct pair *pair, uint32_t count)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_FLUSH };

	CU_ASSERT(replication_stream_ask(pair->stream, pair->turn));
	for (uint32_t i = 0; i < count; i++)
		CU_ASSERT(replication_stream_put(pair->stream,
						 (struct copy_name){ ++pair->copies, 1 }, &record,
						 pair->turn));
	depart(pair);
}

/* Three COPYs arrive in one burst, and the second has a write that must wait. */
static void wait_for_memory_within_a_burst(uint32_t unknown_count)
{
	struct pair *pair = pair_without_memory(EVICTION_ON);
	const uint64_t done = pair->copied.number;

	depart_with_unknown_copies(pair, 0);
	CU_ASSERT_EQUAL(fixture_put(&pair->owner, 0, 0), STATUS_OK);
	depart_with_unknown_copies(pair, unknown_count);
	depart_with_unknown_copies(pair, unknown_count);
	CU_ASSERT_EQUAL(pair->flight_count, 3);
	travel(pair);
	CU_ASSERT_EQUAL(pair->copied.number, done + 1);
	CU_ASSERT_PTR_NULL(fixture_get(&pair->other, 0));
	settle(pair);
	CU_ASSERT_PTR_NOT_NULL(fixture_get(&pair->other, 0));
	compare_partition(pair, 0);
	pair_end(pair);
}

static void a_burst_is_acknowledged_up_to_the_write_that_waits(void)
{
	wait_for_memory_within_a_burst(0);
}

static void refusals_behind_a_write_that_waits_do_not_stop_the_stream(void)
{
	wait_for_memory_within_a_burst(WIRE_COPY_SECTIONS_MAX - 4);
}

static void a_jump_of_the_clock_does_not_end_the_wait_for_a_table(void)
{
	struct pair *pair = pair_without_memory(EVICTION_NONE);

	CU_ASSERT_EQUAL(fixture_put(&pair->owner, 0, 0), STATUS_OK);
	depart(pair);
	travel(pair);
	CU_ASSERT_PTR_NULL(fixture_get(&pair->other, 0));
	pair->other.now_ms += 3600000;
	pair->owner.now_ms += 3600000;
	replication_stream_tick(pair->stream, pair->owner.now_ms);
	depart(pair);
	travel(pair);
	settle(pair);
	CU_ASSERT_EQUAL(pair->refusals, 0);
	compare_partition(pair, 0);
	pair_end(pair);
}

static void an_answer_without_a_version_falls_with_the_write_before_it(void)
{
	static const uint8_t tag[sizeof(uint64_t)] = { [7] = 1 };
	const struct wire_copy_record answer = { .kind = WIRE_COPY_ANSWER,
						 .flags = WIRE_NOT_A_NUMBER,
						 .value = tag,
						 .value_size = sizeof(tag) };

	for (uint32_t finds_memory = 0; finds_memory < 2; finds_memory++) {
		struct pair *pair = pair_without_memory(EVICTION_ON);

		CU_ASSERT_EQUAL(fixture_put(&pair->owner, 0, 0), STATUS_OK);
		CU_ASSERT(replication_stream_put(
			pair->stream, (struct copy_name){ pair->copies, 0 }, &answer, pair->turn));
		depart(pair);
		travel(pair);
		CU_ASSERT_PTR_NOT_NULL(
			answer_log_find(replication_apply_answers(pair->apply, 0), 1));
		if (finds_memory)
			settle(pair);
		replication_apply_end(pair->apply, 0);
		CU_ASSERT_EQUAL(answer_log_find(replication_apply_answers(pair->apply, 0), 1) !=
					NULL,
				finds_memory);
		pair_end(pair);
	}
}

static void a_malformed_copy_leaves_the_writes_before_it(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	uint64_t done;

	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	settle(pair);
	done = pair->copied.number;
	(void)fixture_put(&pair->owner, 0, 0);
	depart(pair);
	(void)fixture_put(&pair->owner, 1, 0);
	(void)fixture_put(&pair->owner, 2, 0);
	depart(pair);
	pair->flights[1].size--;
	travel(pair);
	CU_ASSERT_EQUAL(pair->copied.number, done + 1);
	CU_ASSERT_PTR_NOT_NULL(fixture_get(&pair->other, 0));
	CU_ASSERT_PTR_NULL(fixture_get(&pair->other, 1));
	compare(pair);
	pair_end(pair);
}

static struct pair *pair_with_items(enum eviction eviction, uint64_t count, uint64_t used_step)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, eviction);

	for (uint64_t i = 0; i < count; i++) {
		CU_ASSERT_EQUAL_FATAL(fixture_put(&pair->owner, i, 1), STATUS_OK);
		if (i % used_step == 0)
			use(pair, i);
		pass_time(pair, 0);
	}
	for (uint32_t p = 0; p < PARTITIONS; p++)
		open_copy(pair, p);
	return pair;
}

static void a_backup_learns_what_is_used(void)
{
	const uint64_t count = 12000; /* more than a stream holds */
	struct pair *pair = pair_with_items(EVICTION_ON, count, 8);

	CU_ASSERT(backup_knows_use(pair, count, 8));
	for (uint64_t i = 0; i < count; i += 4) {
		use(pair, i);
		travel(pair);
	}
	CU_ASSERT(backup_knows_use(pair, count, 4));
	for (uint64_t i = 2; i < count; i += 4) {
		CU_ASSERT_EQUAL(fixture_put(&pair->owner, i, 2), STATUS_OK);
		travel(pair);
	}
	CU_ASSERT(backup_knows_use(pair, count, 2));
	/* Reads that find the stream full break no copy, and later ones tell what they could not.
	 */
	for (uint64_t i = 0; i < count; i++)
		use(pair, i);
	CU_ASSERT_FALSE(backup_knows_use(pair, count, 1));
	for (uint64_t i = 0; i < count; i++) {
		use(pair, i);
		travel(pair);
	}
	CU_ASSERT(backup_knows_use(pair, count, 1));
	for (uint32_t p = 0; p < PARTITIONS; p++)
		CU_ASSERT_FALSE(pair->feeds[p].is_broken);
	compare(pair);
	pair_end(pair);
}

/* An older release would refuse the record, and the copy with it. */
static void a_backup_that_does_not_ask_is_sent_no_reads(void)
{
	struct pair *pair = pair_with_items(EVICTION_NONE, KEYS, KEYS);

	settle(pair);
	for (uint64_t i = 0; i < KEYS; i++)
		use(pair, i);
	CU_ASSERT_EQUAL(replication_stream_done(pair->stream), UINT64_MAX);
	pair_end(pair);
}

static void a_difference_is_found(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	open_copy(pair, 0);
	live(pair, 50);
	settle(pair);
	CU_ASSERT_EQUAL(pair->refusals, 0);
	for (uint64_t number = 0; number < KEYS; number++) {
		if (fixture_partition_of(&number, sizeof(number), PARTITIONS) == 0)
			(void)fixture_remove(&pair->other, number);
	}
	replication_feed_check(&pair->feeds[0]);
	settle(pair);
	CU_ASSERT_EQUAL_FATAL(pair->copied.refusal_count, 1);
	CU_ASSERT_EQUAL(pair->copied.refusals[0].reason, WIRE_REFUSED_DIFFERS);
	pair_end(pair);
}

/* An owner with more workers than this node sends by several streams, and one of them may have lost
 * its acknowledgements.
 */
static void a_copy_is_as_quiet_as_its_own_stream(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	const struct wire_copy_head head = { .number = 1, .stream = 1 };
	uint8_t body[WIRE_COPY_HEAD_SIZE];
	uint64_t answered_ms;

	open_copy(pair, 0);
	settle(pair);
	answered_ms = replication_apply_answered_ms(pair->apply, 0);
	CU_ASSERT(replication_apply_begin(pair->apply, 1, 99, owner_instance, true));
	wire_copy_head_write(body, &head);
	CU_ASSERT_PTR_NOT_NULL(replication_apply_take(pair->apply, owner_instance, 1, body,
						      sizeof(body), answered_ms + 1000,
						      answered_ms + 1000));
	replication_apply_finish(pair->apply);
	CU_ASSERT_EQUAL(replication_apply_answered_ms(pair->apply, 0), answered_ms);
	CU_ASSERT_EQUAL(replication_apply_answered_ms(pair->apply, 1), answered_ms + 1000);
	pair_end(pair);
}

/* The barrier before a claim. */
static void a_closed_instance_gets_no_answer(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	struct partition *copy = shard_partition(pair->other.shard, 0);
	uint64_t version;

	open_copy(pair, 0);
	open_copy(pair, 1);
	live(pair, 50);
	settle(pair);
	CU_ASSERT_EQUAL(replication_apply_answered_ms(pair->apply, 0), pair->owner.now_ms - 1);
	replication_apply_close(pair->apply, 0);
	/* another copy from the same instance opens no stream that was closed */
	CU_ASSERT(replication_apply_begin(pair->apply, 1, 99, owner_instance, true));
	version = partition_version(copy);
	for (uint64_t number = 0; number < 10; number++)
		put(pair, number);
	replication_stream_ask(pair->stream, pair->turn);
	depart(pair);
	CU_ASSERT(pair->flight_count > 0);
	for (uint32_t i = 0; i < pair->flight_count; i++)
		CU_ASSERT_PTR_NULL(deliver(pair, &pair->flights[i]));
	CU_ASSERT_EQUAL(partition_version(copy), version);
	CU_ASSERT_EQUAL(replication_apply_end(pair->apply, 0), pair->owner.now_ms - 1);
	partition_finalize_import(copy, 7, 0);
	CU_ASSERT_EQUAL(partition_version_next(copy), version_make(7, 1));
	pair_end(pair);
}

/* Its owner would wait for ever, so the replica manager has to learn of it. */
static void a_forgotten_stream_is_noted(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	const struct copy_instance other_instance = { owner_instance.token + 1,
						      owner_instance.ipv4 };

	open_copy(pair, 0);
	live(pair, 50);
	settle(pair);
	CU_ASSERT_EQUAL(replication_apply_ignored_ms(pair->apply, 0), 0);
	CU_ASSERT(replication_apply_begin(pair->apply, 0, 98, other_instance, true));
	CU_ASSERT(replication_apply_begin(pair->apply, 0, 99, owner_instance, true));
	replication_stream_ask(pair->stream, pair->turn);
	depart(pair);
	CU_ASSERT_FATAL(pair->flight_count > 0);
	CU_ASSERT_PTR_NULL(deliver(pair, &pair->flights[0]));
	CU_ASSERT_NOT_EQUAL(replication_apply_ignored_ms(pair->apply, 0), 0);
	pair_end(pair);
}

/* The new owner's clock is behind: nothing that had expired is there again, and what it writes lives as long as it says. */
static void what_had_expired_does_not_come_back(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);
	struct partition *copy = shard_partition(pair->other.shard, 0);
	struct shard *shard = pair->other.shard;
	uint64_t number = 0, other_number;
	struct shard_batch batch;
	struct fixture_key key;
	uint64_t now_ms;

	while (fixture_key(&pair->owner, number, &key).partition != 0)
		number++;
	other_number = number + 1;
	while (fixture_key(&pair->owner, other_number, &key).partition != 0)
		other_number++;
	pair->other.now_ms -= 3000;
	open_copy(pair, 0);
	fixture_batch_one(&pair->owner, &batch, &key, number);
	(void)fixture_batch_put(&pair->owner, &batch, 0, number, 1, pair->owner.now_ms + 1000);
	pass_time(pair, 1500);
	replication_stream_ask(pair->stream, pair->turn);
	settle(pair);
	now_ms = pair->other.now_ms;
	CU_ASSERT_PTR_NOT_NULL_FATAL(fixture_get(&pair->other, number));
	CU_ASSERT_FALSE(item_is_expired(fixture_get(&pair->other, number), now_ms));
	partition_finalize_import(copy, 7, 0);
	shard_keep_clock(shard, copy, now_ms + 3600000); /* Such an owner's clock has jumped. */
	CU_ASSERT_FALSE(shard_may_be_flushed(shard, now_ms));
	shard_keep_clock(shard, copy, replication_apply_end(pair->apply, 0));
	CU_ASSERT_TRUE(shard_may_be_flushed(shard, now_ms));
	CU_ASSERT_TRUE(shard_is_flushed(shard, 0, fixture_get(&pair->other, number), now_ms));
	fixture_batch_one(&pair->other, &batch, &key, other_number);
	(void)fixture_batch_put(&pair->other, &batch, 0, other_number, 1, now_ms + 1000);
	CU_ASSERT_FALSE(
		shard_is_flushed(shard, 0, fixture_get(&pair->other, other_number), now_ms));
	pass_time(pair, 4000);
	CU_ASSERT_FALSE(shard_may_be_flushed(shard, pair->other.now_ms));
	pair_end(pair);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_copy_equals_its_owner_at_every_version),
		UNIT_TEST(a_copy_keeps_what_has_expired_by_its_own_clock),
		UNIT_TEST(a_stream_without_copies_gives_its_place_to_another),
		UNIT_TEST(the_places_of_nodes_whose_copies_have_ended_serve_new_nodes),
		UNIT_TEST(the_answers_of_a_worker_are_divided_among_its_own_partitions),
		UNIT_TEST(a_bad_network_changes_nothing),
		UNIT_TEST(copies_begin_in_the_middle),
		UNIT_TEST(eviction_goes_with_the_owner),
		UNIT_TEST(a_copy_without_memory_is_refused),
		UNIT_TEST(a_backup_says_in_time_that_it_is_full),
		UNIT_TEST(a_backup_keeps_its_copy_beyond_its_memory),
		UNIT_TEST(a_backup_says_in_time_that_its_index_is_full),
		UNIT_TEST(a_backup_keeps_its_copy_beyond_its_index),
		UNIT_TEST(a_full_index_refuses_only_new_keys),
		UNIT_TEST(a_full_backup_that_is_flushed_has_writes_repeated),
		UNIT_TEST(an_owner_evicts_for_a_full_backup),
		UNIT_TEST(batches_wait_until_the_owner_has_evicted),
		UNIT_TEST(batches_wait_also_after_a_pause_of_the_owner),
		UNIT_TEST(a_burst_is_acknowledged_up_to_the_write_that_waits),
		UNIT_TEST(refusals_behind_a_write_that_waits_do_not_stop_the_stream),
		UNIT_TEST(a_jump_of_the_clock_does_not_end_the_wait_for_a_table),
		UNIT_TEST(an_answer_without_a_version_falls_with_the_write_before_it),
		UNIT_TEST(a_malformed_copy_leaves_the_writes_before_it),
		UNIT_TEST(a_backup_learns_what_is_used),
		UNIT_TEST(a_backup_that_does_not_ask_is_sent_no_reads),
		UNIT_TEST(a_difference_is_found),
		UNIT_TEST(a_copy_is_as_quiet_as_its_own_stream),
		UNIT_TEST(a_closed_instance_gets_no_answer),
		UNIT_TEST(a_forgotten_stream_is_noted),
		UNIT_TEST(what_had_expired_does_not_come_back),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_apply", tests);
}
