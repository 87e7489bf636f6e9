/* SPDX-License-Identifier: BSD-3-Clause */
/* A node under a limit lives through floods, deletes, and drifting sizes, tags and TTLs. Then it is
 * compared with a new one. AGEING_MIB sets the limit, and AGEING_SEED another history.
 */
#include <inttypes.h>
#include <math.h>
#include <urcu-qsbr.h>

#include "storage/shard_state.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_node.h"

#define PARTITIONS 64u
#define NO_TAG PARTITIONS
#define SEASONS 6u
#define LIMIT_MIB 16u
/* With this limit and value size, the index takes as much memory as the items. */
#define TIGHT_LIMIT_MIB 6u
#define TIGHT_VALUE_SIZE 8u
/* A turn stands for a millisecond. */
#define WRITES_PER_TURN 64u
#define LASTING_ONE_IN 499u

/* These are the keys of one job. With a tag, all lie in that partition. */
struct keys {
	uint64_t job;
	uint32_t tag;
	uint32_t value_size;
	uint32_t ttl_ms;
};

static struct unit_node node;
static uint64_t now_ms, write_count;
static uint64_t limit_mib = LIMIT_MIB;

static uint64_t setting(const char *name, uint64_t usual)
{
	const char *text = getenv(name);

	return text ? strtoull(text, NULL, 10) : usual;
}

static uint64_t limit_bytes(void)
{
	return setting("AGEING_MIB", limit_mib) << 20;
}

static void start_node(uint32_t workers, bool is_cache)
{
	unit_node_create(&node, &(struct unit_node_options){ .worker_count = workers,
							     .memory_limit_bytes = limit_bytes(),
							     .shared_bytes = limit_bytes(),
							     .has_all_tables = true,
							     .is_evicting = is_cache });
	write_count = 0;
	now_ms = node.cores[0]->now_ms;
}

static void run_ms(uint32_t ms)
{
	for (; ms > 0; ms--, now_ms++) {
		for (uint32_t i = 0; i < node.shared->worker_count; i++) {
			shard_background(node.cores[i]->shard, now_ms, 256);
			for (int n = 0; n < 64 && shard_is_behind(node.cores[i]->shard); n++)
				shard_catch_up(node.cores[i]->shard);
		}
		rcu_quiescent_state();
		node.period->completed = ++node.period->started;
		item_memory_housekeeping(node.memory);
		for (uint32_t i = 0; i < node.shared->worker_count; i++)
			shard_housekeeping(node.cores[i]->shard);
	}
}

/* ---- single keys ---- */

static struct shard *look_up(const struct keys *keys, uint64_t number, struct shard_batch *batch)
{
	static uint8_t key[16] = UNIT_NODE_KEY_TEXT;
	const uint16_t partition =
		(uint16_t)(keys->tag == NO_TAG ? number % PARTITIONS : keys->tag);
	struct shard *shard = node.cores[partition % node.shared->worker_count]->shard;

	number |= keys->job << 40;
	memcpy(key + UNIT_NODE_KEY_TEXT_SIZE, &partition, sizeof(partition));
	memcpy(key + 8, &number, sizeof(number));
	batch->count = 1;
	batch->keys[0] = (struct key_ref){ .bytes = key,
					   .size = sizeof(key),
					   .digest = key_digest(shard->secret, key, sizeof(key)),
					   .partition = partition };
	shard_lookup(shard, batch);
	return shard;
}

static enum status try_put(const struct keys *keys, uint64_t number)
{
	struct shard_batch batch;
	struct shard *shard = look_up(keys, number, &batch);
	const struct item_attributes attributes = {
		.expires_at_ms = keys->ttl_ms ? shard_item_ms(shard) + keys->ttl_ms : 0
	};
	struct item *item = shard_item_create(shard, &batch.keys[0], keys->value_size, attributes);
	const enum status status = item ? shard_put(shard, &batch, 0, item) : shard_refusal(shard);

	if (item && status != STATUS_OK)
		shard_item_discard(shard, item);
	return status;
}

/* A client repeats a write for a second. */
static bool put(const struct keys *keys, uint64_t number)
{
	enum status status;

	run_ms(++write_count % WRITES_PER_TURN == 0);
	for (uint32_t ms = 0; (status = try_put(keys, number)) == STATUS_RETRY; ms++) {
		CU_ASSERT_FATAL(ms < 1000);
		run_ms(1);
	}
	return status == STATUS_OK;
}

static bool delete_key(const struct keys *keys, uint64_t number)
{
	struct shard_batch batch;
	uint64_t version;

	run_ms(++write_count % WRITES_PER_TURN == 0);
	return shard_remove(look_up(keys, number, &batch), &batch, 0, &version) == STATUS_OK;
}

/* Every second season is a flood of the smallest items. */
static struct keys draw_season(uint64_t *random, uint32_t season)
{
	struct keys keys = { .job = season, .tag = NO_TAG, .value_size = 8 };

	if (unit_random(random) % 3 == 0)
		keys.tag = (uint32_t)(unit_random(random) % PARTITIONS);
	if (season % 2 == 0)
		keys.value_size = 60u << unit_random(random) % 7;
	if (unit_random(random) % 3 == 0)
		keys.ttl_ms = 2000u << unit_random(random) % 4;
	return keys;
}

/* ---- stores ---- */

static uint64_t fill(const struct keys *keys)
{
	uint64_t count = 0;

	while (count < limit_bytes() / 32 && put(keys, count))
		count++;
	return count;
}

/* A few keys of each season stay. A new node gets only those. */
static uint64_t count_held(uint32_t workers, bool ages, uint64_t counts[SEASONS], uint32_t size)
{
	uint64_t random = setting("AGEING_SEED", 1) * 10 + workers, held, missing = 0;

	start_node(workers, false);
	for (uint32_t season = 0; season < SEASONS; season++) {
		const struct keys keys = draw_season(&random, season);

		if (ages)
			counts[season] = fill(&keys);
		for (uint64_t i = 0; keys.ttl_ms == 0 && i < counts[season]; i++) {
			if (ages && i % LASTING_ONE_IN != 0)
				missing += !delete_key(&keys, i);
			if (!ages && i % LASTING_ONE_IN == 0)
				missing += !put(&keys, i);
		}
		/* The round that is under way may have passed an item just before its end. */
		run_ms(ages && keys.ttl_ms ? keys.ttl_ms + 2 * EXPIRY_ROUND_MS : 0);
	}
	held = fill(&(struct keys){ .job = SEASONS, .tag = NO_TAG, .value_size = size });
	CU_ASSERT_EQUAL(missing, 0);
	unit_node_destroy(&node);
	return held;
}

static void an_old_store_holds_as_much_as_a_new_one(void)
{
	for (uint32_t workers = 1; workers <= 4; workers += 3) {
		uint64_t counts[SEASONS];
		const uint64_t old = count_held(workers, true, counts, 1000);
		const uint64_t new = count_held(workers, false, counts, 1000);

		printf("# %u workers: the old store holds %" PRIu64 " items, a new one %" PRIu64
		       "\n",
		       workers, old, new);
		CU_ASSERT(old * 100 >= new * 95);
	}
}

static void the_slots_of_one_tag_serve_the_next(void)
{
	const uint64_t count = 20000;
	uint64_t failures = 0;

	start_node(1, false);
	for (uint32_t day = 0; day < 20; day++) {
		const struct keys keys = { .job = day, .tag = day, .value_size = 8 };

		for (uint64_t i = 0; i < count; i++)
			failures += !put(&keys, i);
		for (uint64_t i = 0; i < count; i++)
			failures += i % 2000 != 1999 && !delete_key(&keys, i);
	}
	run_ms(100);
	CU_ASSERT_EQUAL(failures, 0);
	CU_ASSERT(node.cores[0]->shard->slots.chunk_count * SLOT_CHUNK_SLOTS < count);
	unit_node_destroy(&node);
}

/* The background gets a turn only when a write is put off. */
static uint64_t fill_at_once(const struct keys *keys)
{
	uint64_t count = 0;

	for (write_count = 0; put(keys, count); write_count = 0)
		count++;
	return count;
}

static void a_store_is_not_full_of_flushed_entries(void)
{
	struct keys keys = { .tag = NO_TAG, .value_size = 1 };
	uint64_t count;

	start_node(1, false);
	count = fill(&keys);
	for (uint32_t partition = 0; partition < PARTITIONS; partition++)
		shard_flush(node.cores[0]->shard, partition, 0);
	keys.job++;
	CU_ASSERT(fill_at_once(&keys) * 100 >= count * 95);
	unit_node_destroy(&node);
}

static void a_store_is_not_full_of_sparse_slabs(void)
{
	const struct keys small = { .tag = NO_TAG, .value_size = 8 };
	struct item_pool_stats pool;

	start_node(1, false);
	for (uint64_t i = fill(&small); i-- > 0; write_count = 0)
		CU_ASSERT(i % LASTING_ONE_IN == 0 || delete_key(&small, i));
	fill_at_once(&(struct keys){ .job = 1, .tag = NO_TAG, .value_size = 1000 });
	item_pool_stats(node.cores[0]->shard->pool, &pool);
	CU_ASSERT(pool.bytes_in_blocks - pool.bytes_allocated < limit_bytes() / 20);
	unit_node_destroy(&node);
}

/* Jobs whose keys come and go make compaction leave their size alone for a while. */
static void a_store_compacts_a_size_that_has_swelled_and_shrunk(void)
{
	const uint64_t count = 100000, swell = 24000;
	const struct keys small = { .tag = NO_TAG, .value_size = 8 };
	struct keys passing = small;
	struct item_pool_stats pool;

	start_node(1, false);
	for (uint64_t i = 0; i < count; i++)
		CU_ASSERT(put(&small, i));
	for (passing.job = 2; passing.job < 40; passing.job++) {
		for (uint64_t i = 0; i < swell; i++)
			CU_ASSERT(put(&passing, i));
		for (uint64_t i = 0; i < swell; i++)
			CU_ASSERT(i % LASTING_ONE_IN == 0 || delete_key(&passing, i));
	}
	for (uint64_t i = 0; i < count; i++)
		CU_ASSERT(i % LASTING_ONE_IN == 0 || delete_key(&small, i));
	fill(&(struct keys){ .job = 1, .tag = NO_TAG, .value_size = 1000 });
	item_pool_stats(node.cores[0]->shard->pool, &pool);
	CU_ASSERT(pool.bytes_in_blocks - pool.bytes_allocated < limit_bytes() / 20);
	unit_node_destroy(&node);
}

/* ---- caches ---- */

/* Reads by about Zipf 0.8 from four times the keys that fit, and stores what it misses. Returns
 * the hits in percent.
 */
static double use_cache(const struct keys *keys, uint64_t *random, uint32_t rounds)
{
	const uint64_t fitting = limit_bytes() / (keys->value_size + 56);
	uint64_t hits = 0, refused = 0;

	for (uint64_t i = 0; i < rounds * fitting; i++) {
		const double draw = (double)(unit_random(random) >> 11) / 0x1p53;
		const uint64_t number = (uint64_t)(pow(draw, 5) * 4 * (double)fitting);
		struct shard_batch batch;
		const struct shard *shard = look_up(keys, number, &batch);

		hits += batch.items[0] != NULL;
		if (batch.items[0])
			shard_mark_used(shard, batch.keys[0].partition, batch.items[0]);
		else
			refused += !put(keys, number);
	}
	CU_ASSERT_EQUAL(refused, 0);
	return 100 * (double)hits / (double)(rounds * fitting);
}

static double measure_hits(uint32_t workers, uint32_t seasons, const struct keys *keys)
{
	uint64_t random = setting("AGEING_SEED", 1) * 10 + workers;
	double percent;

	start_node(workers, true);
	for (uint32_t season = 0; season < seasons; season++) {
		const struct keys earlier = draw_season(&random, season);

		use_cache(&earlier, &random, 3);
	}
	use_cache(keys, &random, 12);
	percent = use_cache(keys, &random, 4);
	unit_node_destroy(&node);
	return percent;
}

static void compare_hits(uint32_t workers, uint32_t seasons, uint32_t tag, uint32_t size)
{
	const struct keys keys = { .job = SEASONS, .tag = tag, .value_size = size };
	const double old = measure_hits(workers, seasons, &keys);
	const double new = measure_hits(workers, 0, &keys);

	printf("# %u workers, %u bytes: the old cache hits %.1f %%, a new one %.1f %%\n", workers,
	       size, old, new);
	CU_ASSERT(old >= new - 2);
}

static void a_cache_forgets_its_small_items(void)
{
	compare_hits(1, 2, NO_TAG, 1000);
	compare_hits(4, 4, NO_TAG, 1000);
}

static void a_cache_forgets_its_large_items(void)
{
	compare_hits(1, 3, NO_TAG, 32);
}

static void a_cache_makes_room_for_the_tables_of_its_smallest_items(void)
{
	limit_mib = TIGHT_LIMIT_MIB;
	compare_hits(1, 3, NO_TAG, TIGHT_VALUE_SIZE);
	limit_mib = LIMIT_MIB;
}

/* Replicas rest like this partition. */
static void a_cache_that_cannot_evict_all_builds_these_tables_too(void)
{
	const struct keys large = { .tag = NO_TAG, .value_size = 1000 };
	const struct keys small = { .job = 1, .tag = NO_TAG, .value_size = TIGHT_VALUE_SIZE };
	uint64_t random = 1, capacity;

	limit_mib = TIGHT_LIMIT_MIB;
	start_node(1, true);
	use_cache(&large, &random, 3);
	capacity = index_capacity(node.cores[0]->shard->index);
	partition_rest(shard_partition(node.cores[0]->shard, 0), true);
	use_cache(&small, &random, 6);
	CU_ASSERT(index_capacity(node.cores[0]->shard->index) > 4 * capacity);
	unit_node_destroy(&node);
	limit_mib = LIMIT_MIB;
}

static void a_worker_with_all_writes_gets_the_memory(void)
{
	compare_hits(4, 3, 5, 1000);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_old_store_holds_as_much_as_a_new_one),
		UNIT_TEST(the_slots_of_one_tag_serve_the_next),
		UNIT_TEST(a_store_is_not_full_of_flushed_entries),
		UNIT_TEST(a_store_is_not_full_of_sparse_slabs),
		UNIT_TEST(a_store_compacts_a_size_that_has_swelled_and_shrunk),
		UNIT_TEST(a_cache_forgets_its_small_items),
		UNIT_TEST(a_cache_forgets_its_large_items),
		UNIT_TEST(a_cache_makes_room_for_the_tables_of_its_smallest_items),
		UNIT_TEST(a_cache_that_cannot_evict_all_builds_these_tables_too),
		UNIT_TEST(a_worker_with_all_writes_gets_the_memory),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("ageing", tests);
}
