/* SPDX-License-Identifier: BSD-3-Clause */
/* Eviction: who goes first, how good the choice is, and that memory is there when it is needed. */
#include "storage/eviction.h"

#include "storage/shard_copy.h"
#include "tests/cache_trace.h"
#include "tests/unit/storage/shard_fixture.h"

#define PARTITIONS 8u
#define REQUESTS 400000u
#define WARM_UP 100000u
#define KEYS 40000u
#define VALUE_SIZE 56u

static void open_cache(struct fixture *fixture)
{
	struct fixture_options options = { .memory_bytes = 512 << 10,
					   .partition_count = PARTITIONS,
					   .eviction = EVICTION_ON };

	fixture_open(fixture, &options);
}

/* All items of one size: memory holds so many, whatever goes. */
static enum status put_sized(struct fixture *fixture, struct shard_batch *batch,
			     uint32_t value_size)
{
	struct item *item = shard_item_create(fixture->shard, &batch->keys[0], value_size,
					      (struct item_attributes){ 0 });
	enum status status;

	if (!item)
		return STATUS_NO_SPACE;
	memset(item_value_unpublished(item), 0, value_size);
	status = shard_put(fixture->shard, batch, 0, item);
	if (status != STATUS_OK)
		shard_item_discard(fixture->shard, item);
	return status;
}

struct outcome {
	uint64_t requests;
	uint64_t hits;
	uint64_t lru_hits;
	uint64_t refused; /* after the warm-up */
	uint64_t items;   /* on average */
};

static bool read_through(struct fixture *fixture, uint64_t number, uint64_t *refused)
{
	struct shard_batch batch;
	struct fixture_key key;

	fixture_batch_one(fixture, &batch, &key, number);
	if (batch.items[0]) {
		item_mark_used(batch.items[0]);
		return true;
	}
	*refused += put_sized(fixture, &batch, VALUE_SIZE) != STATUS_OK;
	return false;
}

/* A grace period passes every 'turns_per_grace' turns of 32 requests. */
static void run_cache(const struct trace_options *options, uint32_t turns_per_grace,
		      struct outcome *outcome)
{
	struct fixture fixture;
	struct trace trace;

	*outcome = (struct outcome){ 0 };
	open_cache(&fixture);
	trace_open(&trace, options);
	for (uint32_t i = 0; i < REQUESTS; i++) {
		bool hit = read_through(&fixture, trace_next(&trace), &outcome->refused);

		if (i == WARM_UP)
			outcome->refused = 0;
		if (i >= WARM_UP) {
			outcome->requests += !trace_is_scanning(&trace);
			outcome->hits += hit;
			outcome->items += i % 1000 ? 0 : fixture_items(&fixture);
		}
		if (i % 32 == 0)
			shard_background(fixture.shard, fixture.now_ms + i / 1000,
					 FIXTURE_WORK_MAX);
		if (i % (32 * turns_per_grace) == 0)
			fixture_grace(&fixture);
	}
	outcome->items /= (REQUESTS - WARM_UP) / 1000;
	fixture_close(&fixture);
}

static void run_lru(const struct trace_options *options, struct outcome *outcome)
{
	struct trace trace;
	struct lru lru;

	lru_open(&lru, (uint32_t)outcome->items, KEYS + REQUESTS);
	trace_open(&trace, options);
	for (uint32_t i = 0; i < REQUESTS; i++) {
		bool hit = lru_read(&lru, trace_next(&trace));

		outcome->lru_hits += i >= WARM_UP && hit;
	}
	lru_close(&lru);
}

static double hit_ratio(const struct outcome *outcome)
{
	return (double)outcome->hits / (double)outcome->requests;
}

static double lru_hit_ratio(const struct outcome *outcome)
{
	return (double)outcome->lru_hits / (double)outcome->requests;
}

static void zipf_hits_as_often_as_with_lru(void)
{
	struct trace_options options = { .seed = 7, .key_count = KEYS, .theta = 0.99 };
	struct outcome outcome;

	run_cache(&options, 1, &outcome);
	run_lru(&options, &outcome);
	CU_ASSERT(outcome.items > 4500);
	CU_ASSERT(hit_ratio(&outcome) > 0.6);
	CU_ASSERT(hit_ratio(&outcome) >= lru_hit_ratio(&outcome) - 0.01);
	CU_ASSERT_EQUAL(outcome.refused, 0);
}

/* A scan of as many keys as fit, every now and then, hurts less than with LRU. */
static void scans_hurt_less_than_with_lru(void)
{
	struct trace_options options = { .seed = 8,
					 .key_count = KEYS,
					 .theta = 0.99,
					 .scan_every = 10000,
					 .scan_length = 5000 };
	struct outcome outcome;

	run_cache(&options, 1, &outcome);
	run_lru(&options, &outcome);
	CU_ASSERT(hit_ratio(&outcome) >= lru_hit_ratio(&outcome) + 0.02);
	CU_ASSERT(outcome.refused < outcome.requests / 10000);
}

/* What is retired is not free for 640 requests, when a tenth of all that fits was written: the
 * reserve grows to that, and hardly a write is refused any more.
 */
static void slow_grace_periods_refuse_hardly_a_write(void)
{
	struct trace_options options = { .seed = 9, .key_count = KEYS, .theta = 0.5 };
	struct outcome outcome;

	run_cache(&options, 20, &outcome);
	CU_ASSERT(outcome.refused < outcome.requests / 1000);
	CU_ASSERT(outcome.items > 3500);
}

/* --- Sizes --- */

/* Memory is full of small items when only large ones come: their slabs must go to another class. */
static void a_change_of_sizes_is_followed(void)
{
	struct fixture_options options = { .memory_bytes = 8 << 20,
					   .partition_count = PARTITIONS,
					   .eviction = EVICTION_ON };
	static const uint32_t sizes[] = { 40, 1500, 200, 20 };
	uint64_t number = 0;
	struct fixture fixture;
	struct shard_stats stats;

	fixture_open(&fixture, &options);
	for (uint32_t phase = 0; phase < 4; phase++) {
		uint64_t refused = 0;

		for (uint32_t i = 0; i < 200000; i++) {
			struct shard_batch batch;
			struct fixture_key key;

			fixture_batch_one(&fixture, &batch, &key, number++);
			refused += put_sized(&fixture, &batch, sizes[phase]) != STATUS_OK;
			if (i % 16 == 0)
				fixture_turn(&fixture);
			fixture.now_ms += i % 256 == 0;
		}
		shard_stats(fixture.shard, &stats);
		CU_ASSERT(refused < 10000);
		CU_ASSERT(stats.item_bytes > 3500000);
	}
	fixture_close(&fixture);
}

/* --- Shards of one node --- */

/* Writes new keys of its own to each shard of 'shards' in turn: 32, then the background. */
static void write_new_keys(struct fixture *fixture, struct shard *const *shards,
			   uint32_t shard_count, uint64_t *number, uint32_t rounds)
{
	struct fixture one = *fixture;

	one.partition_count = 2;
	for (uint32_t round = 0; round < rounds; round++) {
		for (uint32_t i = 0; i < 32 * shard_count; i++) {
			struct shard_batch batch;
			struct fixture_key key;

			one.shard = shards[i % shard_count];
			/* even numbers are of partition 0, worker 0's */
			fixture_batch_one(&one, &batch, &key,
					  2 * (*number)++ + !shard_partition(one.shard, 0));
			(void)put_sized(&one, &batch, VALUE_SIZE);
		}
		for (uint32_t i = 0; i < shard_count; i++)
			shard_background(shards[i], fixture->now_ms + round, FIXTURE_WORK_MAX);
		fixture_grace(fixture);
	}
}

/* The first shard takes the last free slabs in one burst. Returns the answer to the first write of the second shard. */
static enum status refusal_after_a_burst(const struct fixture *fixture, struct shard **shards,
					 uint64_t *number)
{
	struct fixture one = *fixture;
	struct shard_batch batch;
	struct fixture_key key;

	one.partition_count = 2;
	one.shard = shards[0];
	do
		fixture_batch_one(&one, &batch, &key, 2 * (*number)++);
	while (put_sized(&one, &batch, VALUE_SIZE) == STATUS_OK);
	one.shard = shards[1];
	fixture_batch_one(&one, &batch, &key, 1);
	CU_ASSERT_NOT_EQUAL(put_sized(&one, &batch, VALUE_SIZE), STATUS_OK);
	return shard_refusal(shards[1]);
}

/* Returns the memory that they share. */
static struct item_memory *open_two_shards(struct fixture *fixture, struct shard **shards,
					   size_t limit_bytes)
{
	struct item_memory_options memory_options = { .limit_bytes = limit_bytes };
	struct shard_options options = { .worker_count = 2,
					 .partition_count = 2,
					 .eviction = EVICTION_ON,
					 .period = &fixture->period,
					 .secret = &fixture->secret,
					 .partition_of = fixture_partition_of };
	static const char *const names[] = { "first", "second" };

	open_cache(fixture);
	CU_ASSERT_EQUAL_FATAL(item_memory_create(&options.memory, &memory_options), 0);
	for (uint32_t i = 0; i < 2; i++) {
		options.name = names[i];
		options.worker_index = i;
		CU_ASSERT_EQUAL_FATAL(shard_create(&shards[i], &options), 0);
	}
	return options.memory;
}

/* One shard has taken all memory of the node before the other stores its first item. */
static void a_shard_that_came_first_gives_back(void)
{
	struct fixture fixture;
	struct shard_stats stats[2];
	struct shard *shards[2];
	struct item_memory *memory = open_two_shards(&fixture, shards, 4 << 20);
	uint64_t number = 0;

	write_new_keys(&fixture, &shards[0], 1, &number, 3000);
	shard_stats(shards[0], &stats[0]);
	CU_ASSERT(stats[0].pool.slabs > 60); /* of 64 */
	CU_ASSERT_EQUAL(refusal_after_a_burst(&fixture, shards, &number), STATUS_RETRY);
	write_new_keys(&fixture, shards, 2, &number, 3000);
	for (uint32_t i = 0; i < 2; i++) {
		shard_stats(shards[i], &stats[i]);
		CU_ASSERT(stats[i].pool.slabs >= 24);
		shard_destroy(shards[i]);
	}
	item_memory_destroy(memory);
	fixture_close(&fixture);
}

/* Writes the key 'number' to its shard, and lets a millisecond pass. */
static bool write_and_turn(struct fixture *fixture, struct shard **shards, uint64_t number,
			   uint32_t value_size)
{
	struct fixture one = *fixture;
	struct shard_batch batch;
	struct fixture_key key;
	enum status status;

	one.partition_count = 2;
	one.shard = shards[number % 2];
	fixture_batch_one(&one, &batch, &key, number);
	status = put_sized(&one, &batch, value_size);
	fixture->now_ms++;
	for (uint32_t i = 0; i < 2; i++)
		shard_background(shards[i], fixture->now_ms, FIXTURE_WORK_MAX);
	fixture_grace(fixture);
	return status == STATUS_OK;
}

/* Each slab of the first shard has one item of a size of its own, so compaction can empty none. That shard gets no further write. */
static void nearly_empty_slabs_do_not_starve_another_shard(void)
{
	for (uint32_t slabs = 2; slabs <= 32; slabs *= 2) {
		struct fixture fixture;
		struct shard_stats stats;
		struct shard *shards[2];
		struct item_memory *memory =
			open_two_shards(&fixture, shards, (size_t)slabs * ITEM_SLAB_SIZE);
		uint32_t refusals = 0;

		for (uint32_t i = 0, size = 8; i < slabs; i++, size += 8 + size / 8)
			CU_ASSERT(write_and_turn(&fixture, shards, (uint64_t)i * 2, size));
		shard_stats(shards[0], &stats);
		CU_ASSERT_EQUAL(stats.pool.slabs, slabs);
		CU_ASSERT_EQUAL(stats.evicted, 0);
		while (refusals < 1000 && !write_and_turn(&fixture, shards, 1, VALUE_SIZE))
			refusals++;
		CU_ASSERT(refusals > 0 && refusals < 20);
		for (uint32_t i = 0; i < 2; i++)
			shard_destroy(shards[i]);
		item_memory_destroy(memory);
		fixture_close(&fixture);
	}
}

/* If replicas fill the slabs, only their owners can evict, and only a shard that is full asks them. */
static void a_shard_whose_slabs_another_one_needs_counts_as_full(void)
{
	const uint32_t slabs = 4;
	struct fixture fixture;
	struct shard *shards[2];
	struct item_memory *memory =
		open_two_shards(&fixture, shards, (size_t)slabs * ITEM_SLAB_SIZE);

	for (uint32_t i = 0, size = 8; i < slabs; i++, size += 8 + size / 8)
		CU_ASSERT(write_and_turn(&fixture, shards, (uint64_t)i * 2, size));
	CU_ASSERT_FALSE(shard_is_full(shards[0]));
	CU_ASSERT_FALSE(write_and_turn(&fixture, shards, 1, VALUE_SIZE));
	CU_ASSERT_TRUE(shard_is_full(shards[0]));
	for (uint32_t i = 0; i < 2; i++)
		shard_destroy(shards[i]);
	item_memory_destroy(memory);
	fixture_close(&fixture);
}

/* --- For a backup --- */

#define PAGE_SIZE_BYTES 1000u

static void fill_with_pages(struct fixture *fixture, size_t memory_bytes, uint64_t count)
{
	const struct fixture_options options = { .memory_bytes = memory_bytes,
						 .shared_bytes = memory_bytes,
						 .partition_count = PARTITIONS,
						 .eviction = EVICTION_ON };

	fixture_open(fixture, &options);
	for (uint64_t number = 0; number < count; number++) {
		struct shard_batch batch;
		struct fixture_key key;

		fixture_batch_one(fixture, &batch, &key, number);
		CU_ASSERT_FATAL(put_sized(fixture, &batch, PAGE_SIZE_BYTES) == STATUS_OK);
		fixture_turn(fixture);
	}
}

/* The backup's next request may be a slow round trip away. */
static void one_request_of_a_backup_evicts_a_share_of_the_items(void)
{
	const uint64_t count = 20000;
	struct fixture fixture;

	fill_with_pages(&fixture, 32 << 20, count);
	/* Beside writes, a request costs one slice. */
	shard_ask_to_evict(fixture.shard);
	for (uint32_t i = 0; i < 2000; i++)
		shard_background(fixture.shard, fixture.now_ms, 16);
	CU_ASSERT(fixture_items(&fixture) < count && fixture_items(&fixture) >= count - 100);
	fixture.now_ms += 100;
	shard_set_now(fixture.shard, fixture.now_ms);
	shard_ask_to_evict(fixture.shard);
	shard_ask_to_evict(fixture.shard);
	for (uint32_t i = 0; i < 2000; i++)
		shard_background(fixture.shard, fixture.now_ms, 16);
	CU_ASSERT(fixture_items(&fixture) <= count - count / 80);
	CU_ASSERT(fixture_items(&fixture) >= count - count / 40);
	fixture_close(&fixture);
}

/* A worker that has waited long for a CPU answers its owners before its next background slice. */
static void a_cache_in_debt_is_full_without_a_slice(void)
{
	struct fixture fixture;

	fill_with_pages(&fixture, 4 << 20, 2000);
	CU_ASSERT_FALSE(shard_is_full(fixture.shard));
	item_memory_borrow_anyway(fixture.memory, 3 << 20);
	item_memory_housekeeping(fixture.memory);
	CU_ASSERT_TRUE(shard_is_full(fixture.shard));
	item_memory_repay(fixture.memory, 3 << 20);
	CU_ASSERT_FALSE(shard_is_full(fixture.shard));
	fixture_close(&fixture);
}

/* --- No grace period --- */

/* Writes new keys for 'rounds' milliseconds, with turns of the background but no grace period.
 * Returns how many were refused; each refusal asks to come again.
 */
static uint64_t write_without_grace(struct fixture *fixture, uint64_t *number, uint32_t rounds)
{
	uint64_t refused = 0;

	for (uint32_t i = 0; i < rounds * 64; i++) {
		struct shard_batch batch;
		struct fixture_key key;

		fixture_batch_one(fixture, &batch, &key, (*number)++);
		if (put_sized(fixture, &batch, VALUE_SIZE) != STATUS_OK) {
			refused++;
			CU_ASSERT_EQUAL(shard_refusal(fixture->shard), STATUS_RETRY);
		}
		if (i % 32 == 0)
			shard_background(fixture->shard, fixture->now_ms, FIXTURE_WORK_MAX);
		fixture->now_ms += i % 64 == 0;
	}
	return refused;
}

/* The thread that waits for grace periods gets no CPU: what is evicted does not come back, and
 * evicting more would not help.
 */
static void a_held_grace_period_costs_the_reserve_and_no_more(void)
{
	struct fixture_options options = { .memory_bytes = 4 << 20,
					   .partition_count = PARTITIONS,
					   .eviction = EVICTION_ON };
	struct shard_stats full, held;
	struct fixture fixture;
	uint64_t number = 0;

	fixture_open(&fixture, &options);
	for (uint32_t i = 0; i < 3000; i++) {
		write_without_grace(&fixture, &number, 1);
		fixture_turn(&fixture);
	}
	shard_stats(fixture.shard, &full);
	CU_ASSERT(full.items > 30000);

	CU_ASSERT(write_without_grace(&fixture, &number, 500) > 25000); /* of 32000 */
	shard_stats(fixture.shard, &held);
	CU_ASSERT(held.items > full.items / 10 * 9);

	fixture_turn(&fixture);
	fixture_turn(&fixture);
	CU_ASSERT_EQUAL(write_without_grace(&fixture, &number, 1), 0);
	fixture_close(&fixture);
}

/* A sixth of the memory could be written during each grace period. */
static void stalls_do_not_empty_a_large_cache(void)
{
	struct fixture_options options = { .memory_bytes = 64 << 20,
					   .partition_count = PARTITIONS,
					   .capacity = 200000,
					   .eviction = EVICTION_ON };
	uint64_t bytes_max = 0, number = 0;
	struct shard_stats stats;
	struct fixture fixture;

	fixture_open(&fixture, &options);
	for (uint32_t i = 0; i < 200000; i++) {
		struct shard_batch batch;
		struct fixture_key key;

		fixture_batch_one(&fixture, &batch, &key, number);
		number += put_sized(&fixture, &batch, 1000) == STATUS_OK;
		if (i % 32 == 0)
			shard_background(fixture.shard, fixture.now_ms, FIXTURE_WORK_MAX);
		if (i % 10000 == 0)
			fixture_grace(&fixture);
		shard_stats(fixture.shard, &stats);
		if (stats.item_bytes > bytes_max)
			bytes_max = stats.item_bytes;
	}
	CU_ASSERT(stats.evicted > 5000);
	CU_ASSERT(stats.item_bytes > bytes_max / 100 * 93);
	fixture_close(&fixture);
}

/* --- The hand --- */

/* The first item that a new hand takes. */
static struct item *first_victim(const struct fixture *fixture)
{
	struct partition *partitions[PARTITIONS];
	const struct slot_walk walk = { .partitions = partitions, .partition_count = PARTITIONS };
	struct eviction_choice choice;
	struct eviction_clock clock;
	uint32_t steps = 0;

	for (uint32_t i = 0; i < PARTITIONS; i++)
		partitions[i] = shard_partition(fixture->shard, i);
	CU_ASSERT_EQUAL_FATAL(eviction_init(&clock, &walk), 0);
	for (uint32_t i = 0; i <= EVICTION_YOUNG_STEPS; i++) {
		eviction_note_insert(&clock, 1);
		eviction_tick(&clock, 0, FIXTURE_NOW_MS);
	}
	do {
		eviction_sweep(&clock, FIXTURE_NOW_MS, 1, &choice);
	} while (choice.count == 0 && ++steps < 100);
	eviction_fini(&clock);
	CU_ASSERT_EQUAL_FATAL(choice.count, 1);
	return choice.items[0];
}

static void the_hand_spares_what_was_read(void)
{
	struct fixture fixture;

	open_cache(&fixture);
	for (uint64_t i = 0; i < 8; i++)
		CU_ASSERT_EQUAL(fixture_put(&fixture, i, 1), STATUS_OK);
	for (uint64_t i = 0; i < 8; i++) {
		if (i != 5)
			item_mark_used(fixture_get(&fixture, i));
	}
	CU_ASSERT_PTR_EQUAL(first_victim(&fixture), fixture_get(&fixture, 5));
	fixture_close(&fixture);
}

static void the_hand_takes_what_is_expired(void)
{
	struct fixture fixture;
	struct shard_batch batch;
	struct fixture_key key;

	open_cache(&fixture);
	CU_ASSERT_EQUAL(fixture_put(&fixture, 0, 1), STATUS_OK);
	item_mark_used(fixture_get(&fixture, 0));
	fixture_batch_one(&fixture, &batch, &key, 3);
	CU_ASSERT_EQUAL(fixture_batch_put(&fixture, &batch, 0, 3, 1, FIXTURE_NOW_MS), STATUS_OK);
	item_mark_used(batch.items[0]);
	CU_ASSERT_PTR_EQUAL(first_victim(&fixture), batch.items[0]);
	fixture_close(&fixture);
}

/* --- What a full cache keeps --- */

#define MANY_PARTITIONS 64u

static void open_large_cache(struct fixture *fixture, const char *name, size_t bytes)
{
	const struct fixture_options options = { .name = name,
						 .memory_bytes = bytes,
						 .partition_count = MANY_PARTITIONS,
						 .eviction = EVICTION_ON };

	fixture_open(fixture, &options);
}

/* As a client does it: again until there is memory. Returns how often it was refused. */
static uint32_t store(struct fixture *fixture, uint64_t number, uint32_t value_size)
{
	struct shard_batch batch;
	struct fixture_key key;
	uint32_t refused = 0;

	fixture_batch_one(fixture, &batch, &key, number);
	while (put_sized(fixture, &batch, value_size) != STATUS_OK && ++refused < 10000)
		fixture_turn(fixture);
	CU_ASSERT_FATAL(refused < 10000);
	if (unit_random(&number) % 8 == 0)
		fixture_turn(fixture);
	return refused;
}

static void a_new_item_has_time_to_be_read(void)
{
	struct fixture fixture;
	uint64_t missing = 0;

	open_large_cache(&fixture, NULL, 4 << 20);
	for (uint64_t i = 0; i < 60000; i++) {
		store(&fixture, i, 200);
		missing += i >= 1850 && !fixture_get(&fixture, i - 1850);
	}
	CU_ASSERT(fixture_items(&fixture) < 18500);
	CU_ASSERT_EQUAL(missing, 0);
	fixture_close(&fixture);
}

static void rest_all(struct fixture *fixture, bool is_resting)
{
	for (uint32_t p = 0; p < fixture->partition_count; p++)
		partition_rest(shard_partition(fixture->shard, p), is_resting);
}

/* As when the way to a backup is full. */
static void items_stay_young_while_partitions_rest(void)
{
	struct fixture fixture;
	struct shard_batch batch;
	struct fixture_key key;
	uint64_t number = 0, first, missing = 0;

	open_large_cache(&fixture, NULL, 4 << 20);
	while (number < 40000)
		store(&fixture, number++, 200);
	first = number - 1000;
	rest_all(&fixture, true);
	for (uint32_t i = 0; i < 2000; i++) {
		fixture_batch_one(&fixture, &batch, &key, number);
		number += put_sized(&fixture, &batch, 200) == STATUS_OK;
		fixture_turn(&fixture);
	}
	rest_all(&fixture, false);
	for (uint32_t i = 0; i < 500; i++)
		store(&fixture, number++, 200);
	for (uint64_t i = first + 500; i < first + 1000; i++)
		missing += !fixture_get(&fixture, i);
	CU_ASSERT_EQUAL(missing, 0);
	fixture_close(&fixture);
}

/* Bytes of items that 8 writes, each of a new size, cost a cache of 'size_count' sizes. */
static uint64_t cost_of_a_new_size(uint32_t size_count)
{
	struct shard_stats before, after;
	struct fixture fixture;
	uint64_t number = 0, refused = 0;

	open_large_cache(&fixture, NULL, 16 << 20);
	for (; number < 100000; number++)
		store(&fixture, number, 200 + 50 * (uint32_t)(number / 64 % size_count));
	for (uint32_t i = 0; i < 100; i++)
		fixture_turn(&fixture);
	shard_stats(fixture.shard, &before);
	CU_ASSERT(before.pool.bytes_allocated > (16 << 20) / 10 * 9);
	for (uint32_t size = 1000; size <= 8000; size += 1000) {
		refused += store(&fixture, number++, size);
		for (uint32_t i = 0; i < 1000; i++)
			fixture_turn(&fixture);
	}
	CU_ASSERT(refused > 0 || size_count > 1); /* with several sizes, slabs are kept free */
	shard_stats(fixture.shard, &after);
	fixture_close(&fixture);
	return before.item_bytes > after.item_bytes ? before.item_bytes - after.item_bytes : 0;
}

static void a_new_size_costs_about_one_slab(void)
{
	CU_ASSERT(cost_of_a_new_size(1) <= 12 * ITEM_SLAB_SIZE);
	CU_ASSERT(cost_of_a_new_size(8) <= 12 * ITEM_SLAB_SIZE);
}

/* Other sizes have slabs that are nearly empty. Their free blocks are of no use to the size that is written. */
static void rare_sizes_cause_no_endless_compaction(void)
{
	struct shard_stats stats;
	struct fixture fixture;
	uint64_t refused = 0;

	open_large_cache(&fixture, NULL, 8 << 20);
	for (uint64_t i = 0; i < 150000; i++)
		refused += store(&fixture, i, i % 500 ? 200 : 400 + 200 * (uint32_t)(i / 500 % 10));
	shard_stats(fixture.shard, &stats);
	CU_ASSERT(stats.relocated < 15000);
	CU_ASSERT(refused < 150);
	CU_ASSERT(stats.item_bytes > (8 << 20) / 4 * 3);
	fixture_close(&fixture);
}

static void apply_item(struct fixture *to, struct partition *partition, const struct item *item)
{
	const struct record record = record_of_item(item);
	enum status status;
	uint32_t tries = 0;

	while (shard_apply(to->shard, partition, &record, 1, &status) == 0 && ++tries < 10000)
		fixture_turn(to);
	CU_ASSERT_EQUAL_FATAL(status, STATUS_OK);
}

static void move_partition(struct fixture *from, struct fixture *to, uint32_t number)
{
	struct partition *source = shard_partition(from->shard, number);
	struct partition *target = shard_partition(to->shard, number);
	struct partition_scan scan;
	const struct item *item;

	partition_begin_import(target);
	partition_scan_open(source, &scan);
	while (!partition_scan_is_done(&scan)) {
		if (partition_scan_next(source, &scan, 1, &item, 1) == 1)
			apply_item(to, target, item);
		if (scan.next % 32 == 0)
			fixture_turn(to);
	}
	partition_finalize_import(target, 1, partition_version(source));
	shard_check_import(to->shard, target);
}

static struct fixture *node_of(struct fixture *nodes, uint64_t number)
{
	return &nodes[fixture_partition_of(&number, sizeof(number), MANY_PARTITIONS) % 2];
}

/* Two caches of 18,000 items each have been full for long, and the hand has taken the mark from some of the keys 0..'used'-1. One gets all
 * partitions of the other, while nobody reads. Returns how many of those keys it has.
 */
static uint64_t used_after_a_move(uint64_t used, bool is_rest_read_once)
{
	struct fixture nodes[2];
	uint64_t present = 0;

	open_large_cache(&nodes[0], "stays", 4 << 20);
	open_large_cache(&nodes[1], "leaves", 4 << 20);
	for (uint64_t i = 0; i < 70000 * 4; i++) {
		uint64_t number = i % 4 ? (i - i / 4 - 1) % used : used + i / 4;
		struct fixture *node = node_of(nodes, number);

		if (!fixture_get(node, number))
			store(node, number, 200);
		if (number < used || (is_rest_read_once && i % 28 == 0))
			item_mark_used(fixture_get(node, number));
	}
	for (uint32_t i = 1; i < MANY_PARTITIONS; i += 2)
		move_partition(&nodes[1], &nodes[0], i);
	for (uint64_t i = 0; i < used; i++)
		present += fixture_get(&nodes[0], i) != NULL;
	fixture_close(&nodes[0]);
	fixture_close(&nodes[1]);
	return present;
}

static void a_full_target_keeps_what_is_used(void)
{
	CU_ASSERT_EQUAL(used_after_a_move(5000, false), 5000);
	CU_ASSERT(used_after_a_move(5000, true) >= 5000 / 100 * 95);
	CU_ASSERT(used_after_a_move(15000, false) >= 15000 / 100 * 95);
}

/* Of 10,000 reads, in a node of 8 MB. */
static uint64_t hits_with_workers(uint32_t worker_count)
{
	static const char *const names[] = { "w0", "w1", "w2", "w3" };
	const struct trace_options reads = { .seed = 5, .key_count = 100000, .theta = 0.8 };
	struct fixture fixture, one;
	struct shard_options options = { .worker_count = worker_count,
					 .partition_count = MANY_PARTITIONS,
					 .eviction = EVICTION_ON,
					 .period = &fixture.period,
					 .secret = &fixture.secret,
					 .partition_of = fixture_partition_of };
	struct shard *shards[4] = { NULL };
	struct trace trace;
	uint64_t hits = 0;

	open_large_cache(&fixture, NULL, 8 << 20);
	options.memory = fixture.memory;
	for (uint32_t i = 0; i < worker_count; i++) {
		options.name = names[i];
		options.worker_index = i;
		CU_ASSERT_EQUAL_FATAL(shard_create(&shards[i], &options), 0);
	}
	one = fixture;
	trace_open(&trace, &reads);
	for (uint32_t i = 0; i < 400000; i++) {
		uint64_t number = trace_next(&trace);
		struct shard_batch batch;
		struct fixture_key key;

		one.shard = shards[fixture_key(&one, number, &key).partition % worker_count];
		fixture_batch_one(&one, &batch, &key, number);
		hits += i >= 200000 && batch.items[0];
		if (batch.items[0])
			item_mark_used(batch.items[0]);
		else
			(void)put_sized(&one, &batch, 400);
		for (uint32_t w = 0; i % 32 == 0 && w < worker_count; w++)
			shard_background(shards[w], fixture.now_ms + i / 100, FIXTURE_WORK_MAX);
		if (i % 32 == 0)
			fixture_grace(&fixture);
	}
	for (uint32_t i = 0; i < worker_count; i++)
		shard_destroy(shards[i]);
	fixture_close(&fixture);
	return hits / 20;
}

static void workers_hit_as_often_as_one(void)
{
	uint64_t one = hits_with_workers(1);

	CU_ASSERT(one > 5000);
	CU_ASSERT(hits_with_workers(2) + 50 >= one);
	CU_ASSERT(hits_with_workers(4) + 50 >= one);
}

/* --- Batches --- */

/* Looks up 8 keys, the newest or so of 'number', and writes on without a grace period or a turn of
 * the background, so that memory runs out and writes evict.
 */
static void evict_under_batch(struct fixture *fixture, struct shard_batch *batch,
			      struct fixture_key *keys, uint64_t *number)
{
	batch->count = 8;
	for (uint32_t i = 0; i < batch->count; i++) {
		uint64_t back = 1 + i * 500;

		batch->keys[i] =
			fixture_key(fixture, *number > back ? *number - back : 0, &keys[i]);
	}
	shard_lookup(fixture->shard, batch);
	for (uint32_t i = 0; i < 200; i++)
		(void)fixture_put(fixture, (*number)++, 1);
}

/* Writes to, or removes, the key of an entry whose item was evicted. Returns whether that went
 * wrong.
 */
static bool write_evicted(struct fixture *fixture, struct shard_batch *batch, uint32_t i)
{
	uint64_t key, version;

	memcpy(&key, item_key(batch->items[i]) + 8, sizeof(key));
	if (!fixture_value_is(batch->items[i], key, 1))
		return true; /* memory was used again under the reader */
	if (i % 2 == 0)
		return shard_remove(fixture->shard, batch, i, &version) == STATUS_OK ||
		       batch->items[i] != NULL;
	if (fixture_batch_put(fixture, batch, i, key, 2, 0) != STATUS_OK)
		return false;
	return fixture_get(fixture, key) != batch->items[i] ||
	       !fixture_value_is(batch->items[i], key, 2) ||
	       (batch->items[i]->flags & ITEM_RETIRED);
}

/* An item of the batch is evicted by a write before it: readable still, but its key's value no
 * more.
 */
static void a_batch_copes_with_eviction_under_it(void)
{
	struct fixture fixture;
	struct shard_batch batch;
	struct fixture_key keys[SHARD_BATCH_MAX];
	uint64_t number = 4000, wrong = 0; /* the keys of a batch differ */
	uint32_t evicted = 0;

	open_cache(&fixture);
	while (evicted < 100 && number < 1000000) {
		evict_under_batch(&fixture, &batch, keys, &number);
		for (uint32_t i = 0; i < batch.count; i++) {
			if (!batch.items[i] || !(batch.items[i]->flags & ITEM_RETIRED))
				continue;
			evicted++;
			wrong += write_evicted(&fixture, &batch, i);
		}
		if (number % 400 == 0)
			fixture_turn(&fixture);
	}
	CU_ASSERT(evicted >= 100);
	CU_ASSERT_EQUAL(wrong, 0);
	fixture_close(&fixture);
}

/* --- Everything at once --- */

#define SOAK_KEYS 30000u

/* One random operation on a random key. Returns whether it showed anything but the last write. */
static bool soak_step(struct fixture *fixture, uint64_t *writes, uint64_t *random, uint64_t step)
{
	uint64_t number = unit_random(random) % SOAK_KEYS;
	uint64_t expires_at_ms = step % 3 ? 0 : fixture->now_ms + unit_random(random) % 2000;
	struct shard_batch batch;
	struct fixture_key key;
	uint64_t version;
	bool wrong;

	fixture_batch_one(fixture, &batch, &key, number);
	wrong = batch.items[0] &&
		(writes[number] == 0 || !fixture_value_is(batch.items[0], number, writes[number]));
	if (batch.items[0])
		item_mark_used(batch.items[0]);
	if (step % 4 == 0) {
		(void)shard_remove(fixture->shard, &batch, 0, &version);
		writes[number] = 0;
	} else if (fixture_batch_put(fixture, &batch, 0, number, step, expires_at_ms) ==
		   STATUS_OK) {
		writes[number] = step;
	}
	return wrong;
}

/* Growth, eviction and expiry may take an item away or move it: what is found is the last write all
 * the same.
 */
static void what_is_found_is_the_last_write(void)
{
	struct fixture_options options = { .memory_bytes = 1 << 20,
					   .capacity = 1,
					   .table_count = 4,
					   .partition_count = PARTITIONS,
					   .eviction = EVICTION_ON };
	static uint64_t writes[SOAK_KEYS];
	struct fixture fixture;
	struct shard_stats stats;
	uint64_t random = 77, wrong = 0;

	fixture_open(&fixture, &options);
	for (uint64_t step = 1; step <= 600000; step++) {
		wrong += soak_step(&fixture, writes, &random, step);
		if (step % 64 == 0)
			fixture.now_ms++;
		if (step % 16 == 0)
			fixture_turn(&fixture);
	}
	CU_ASSERT_EQUAL(wrong, 0);
	shard_stats(fixture.shard, &stats);
	CU_ASSERT(stats.index_grown > 0);
	CU_ASSERT(stats.evicted > 10000);
	CU_ASSERT(stats.expired > 1000);
	fixture_close(&fixture);
}

/* Writes of a new size are repeated much faster than compaction makes a slab for them. */
static void waiting_for_a_slab_does_not_empty_the_cache(void)
{
	const struct fixture_options options = { .memory_bytes = 16 << 20,
						 .partition_count = PARTITIONS,
						 .eviction = EVICTION_ON };
	enum status status = STATUS_OK;
	struct fixture fixture;
	struct shard_batch batch;
	struct fixture_key key;
	uint64_t count = 0;

	fixture_open(&fixture, &options);
	do
		fixture_batch_one(&fixture, &batch, &key, count++);
	while (put_sized(&fixture, &batch, 500) == STATUS_OK);
	for (uint32_t i = 0; i < 20000; i++) {
		status = put_sized(&fixture, &batch, 40);
		if (status == STATUS_OK)
			break;
		fixture_grace(&fixture);
	}
	for (uint32_t i = 0; i < 20000 && status != STATUS_OK; i++) {
		fixture_turn(&fixture);
		status = put_sized(&fixture, &batch, 40);
	}
	CU_ASSERT_EQUAL(status, STATUS_OK);
	CU_ASSERT(fixture_items(&fixture) > count / 10 * 9);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(zipf_hits_as_often_as_with_lru),
		UNIT_TEST(scans_hurt_less_than_with_lru),
		UNIT_TEST(slow_grace_periods_refuse_hardly_a_write),
		UNIT_TEST(a_change_of_sizes_is_followed),
		UNIT_TEST(waiting_for_a_slab_does_not_empty_the_cache),
		UNIT_TEST(a_shard_that_came_first_gives_back),
		UNIT_TEST(nearly_empty_slabs_do_not_starve_another_shard),
		UNIT_TEST(a_shard_whose_slabs_another_one_needs_counts_as_full),
		UNIT_TEST(a_held_grace_period_costs_the_reserve_and_no_more),
		UNIT_TEST(stalls_do_not_empty_a_large_cache),
		UNIT_TEST(the_hand_spares_what_was_read),
		UNIT_TEST(the_hand_takes_what_is_expired),
		UNIT_TEST(a_new_item_has_time_to_be_read),
		UNIT_TEST(items_stay_young_while_partitions_rest),
		UNIT_TEST(a_new_size_costs_about_one_slab),
		UNIT_TEST(rare_sizes_cause_no_endless_compaction),
		UNIT_TEST(a_full_target_keeps_what_is_used),
		UNIT_TEST(workers_hit_as_often_as_one),
		UNIT_TEST(a_batch_copes_with_eviction_under_it),
		UNIT_TEST(what_is_found_is_the_last_write),
		UNIT_TEST(one_request_of_a_backup_evicts_a_share_of_the_items),
		UNIT_TEST(a_cache_in_debt_is_full_without_a_slice),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("eviction", tests);
}
