/* SPDX-License-Identifier: BSD-3-Clause */
/* The storage engine beside published hash tables in one thread: cycles to find a key among many and to copy its value.
 *
 * Usage: bench_table [KEYS] 16-byte keys, 32-byte values, chosen evenly, 32 at a time; default 1,000,000 keys
 *
 *      godwit       shard_lookup(): keyed digest, rte_hash or what the engine has, comparison of the whole key
 *      rte_hash     rte_hash_lookup_bulk_data() of DPDK, as it comes, with keys in the table; and as it must be for readers beside a writer
 *      rculfhash    the resizable lock-free table of liburcu, for readers beside writers
 *      swiss        absl::flat_hash_map, for one thread
 *
 * Each table leads to a record of one cache line that holds key and value. All memory asks for huge pages. Prints one line of JSON: medians
 * of what a batch took, by its keys. Tables take turns, batch by batch, so that all meet the same moods of the machine.
 */
#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_hash.h>
#include <rte_memory.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <urcu-qsbr.h>
#include <urcu/rculfhash.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "storage/memory/item_memory.h"
#include "storage/base/prng.h"
#include "storage/shard.h"
#include "tests/bench/bench_median.h"
#include "tests/bench/swiss_table.h"

#define KEY_SIZE 16u
#define VALUE_SIZE 32u
#define BATCH 32u
#define ROUNDS 20001u
#define PARTITIONS 64u

struct entry {
	struct cds_lfht_node node; /* of rculfhash; room for others */
	uint8_t key[KEY_SIZE];
	uint8_t value[VALUE_SIZE];
} __attribute__((aligned(64)));
static_assert(sizeof(struct entry) == 64, "one cache line");

struct bench {
	uint64_t keys;
	struct prng random;
	struct entry *records;
	struct key_secret secret;
	struct grace_period period;
	struct item_memory *memory;
	struct shard *shard;
	struct shard_batch batch;
	struct rte_hash *plain;
	struct rte_hash *concurrent;
	struct cds_lfht *lock_free;
	struct swiss_table *swiss;
	uint8_t chosen[BATCH][KEY_SIZE];
	const void *pointers[BATCH]; /* to 'chosen' */
	uint8_t values[BATCH][VALUE_SIZE];
};

__attribute__((noreturn)) static void fail(const char *what)
{
	fprintf(stderr, "bench_table: %s\n", what);
	exit(EXIT_FAILURE);
}

static void write_key(uint8_t *key, uint64_t number)
{
	memcpy(key, &number, sizeof(number));
	memcpy(key + sizeof(number), "godwit..", sizeof(number));
}

/* ---- godwit ---- */

static uint32_t partition_of(const void *key, size_t key_size, uint32_t partition_count)
{
	(void)key_size;
	return *(const uint8_t *)key % partition_count;
}

static void digest_keys(struct bench *bench, uint32_t count)
{
	bench->batch.count = count;
	for (uint32_t i = 0; i < count; i++) {
		struct key_ref *key = &bench->batch.keys[i];

		key->bytes = bench->chosen[i];
		key->size = KEY_SIZE;
		key->partition = (uint16_t)partition_of(bench->chosen[i], KEY_SIZE, PARTITIONS);
		key->digest = key_digest(&bench->secret, key->bytes, KEY_SIZE);
	}
}

static void look_up_in_godwit(struct bench *bench)
{
	digest_keys(bench, BATCH);
	shard_lookup(bench->shard, &bench->batch);
	for (uint32_t i = 0; i < BATCH; i++) {
		if (!bench->batch.items[i])
			fail("godwit lost a key");
		memcpy(bench->values[i], item_value(bench->batch.items[i]), VALUE_SIZE);
	}
}

static void add_to_godwit(struct bench *bench, const struct entry *record)
{
	struct item *item;

	memcpy(bench->chosen[0], record->key, KEY_SIZE);
	digest_keys(bench, 1);
	shard_lookup(bench->shard, &bench->batch);
	item = shard_item_create(bench->shard, &bench->batch.keys[0], VALUE_SIZE,
				 (struct item_attributes){ 0 });
	if (!item)
		fail("no memory for items");
	memcpy(item_value_unpublished(item), record->value, VALUE_SIZE);
	if (shard_put(bench->shard, &bench->batch, 0, item) != STATUS_OK)
		fail("godwit refuses a key");
}

/* What the node's threads do between requests: the index grows, retired tables are freed. */
static void keep_house(struct bench *bench)
{
	shard_background(bench->shard, 1, 256);
	shard_housekeeping(bench->shard);
	item_memory_housekeeping(bench->memory);
	rcu_quiescent_state();
	bench->period.started++;
	bench->period.completed = bench->period.started;
}

static void create_godwit(struct bench *bench)
{
	const struct item_memory_options memory = { .limit_bytes = bench->keys * 100 + (64 << 20) };
	struct shard_options options = { .name = "bench",
					 .worker_count = 1,
					 .partition_count = PARTITIONS,
					 .period = &bench->period,
					 .secret = &bench->secret,
					 .partition_of = partition_of };

	for (uint32_t i = 0; i < KEY_SECRET_SIZE; i++)
		bench->secret.bytes[i] = (uint8_t)prng_next(&bench->random);
	if (item_memory_create(&bench->memory, &memory) != 0)
		fail("no item memory");
	options.memory = bench->memory;
	if (shard_create(&bench->shard, &options) != 0)
		fail("no shard");
}

/* ---- rte_hash ---- */

static struct rte_hash *create_rte_hash(const struct bench *bench, const char *name, uint8_t flags)
{
	const struct rte_hash_parameters parameters = {
		.name = name,
		.entries = (uint32_t)(bench->keys + bench->keys / 3), /* three quarters full */
		.key_len = KEY_SIZE,
		.extra_flag = flags,
	};
	struct rte_hash *hash = rte_hash_create(&parameters);

	if (!hash)
		fail("rte_hash gets no memory");
	return hash;
}

static void look_up_in_rte_hash(struct bench *bench, const struct rte_hash *hash)
{
	void *found[BATCH];
	uint64_t hits;

	if (rte_hash_lookup_bulk_data(hash, bench->pointers, BATCH, &hits, found) != (int)BATCH)
		fail("rte_hash lost a key");
	for (uint32_t i = 0; i < BATCH; i++)
		memcpy(bench->values[i], ((const struct entry *)found[i])->value, VALUE_SIZE);
}

static void look_up_in_plain(struct bench *bench)
{
	look_up_in_rte_hash(bench, bench->plain);
}

static void look_up_in_concurrent(struct bench *bench)
{
	look_up_in_rte_hash(bench, bench->concurrent);
}

/* ---- rculfhash ---- */

static unsigned long hash_of(const void *key)
{
	return XXH3_64bits(key, KEY_SIZE);
}

static int is_key_of(struct cds_lfht_node *node, const void *key)
{
	return memcmp(((const struct entry *)node)->key, key, KEY_SIZE) == 0;
}

static void look_up_in_lock_free(struct bench *bench)
{
	for (uint32_t i = 0; i < BATCH; i++) {
		const void *key = bench->pointers[i];
		struct cds_lfht_iter found;

		cds_lfht_lookup(bench->lock_free, hash_of(key), is_key_of, key, &found);
		if (!found.node)
			fail("rculfhash lost a key");
		memcpy(bench->values[i], ((const struct entry *)found.node)->value, VALUE_SIZE);
	}
}

/* ---- swiss ---- */

static void look_up_in_swiss(struct bench *bench)
{
	void *found[BATCH];

	swiss_table_lookup(bench->swiss, bench->pointers, BATCH, found);
	for (uint32_t i = 0; i < BATCH; i++) {
		if (!found[i])
			fail("the Swiss table lost a key");
		memcpy(bench->values[i], ((const struct entry *)found[i])->value, VALUE_SIZE);
	}
}

/* ---- all ---- */

static const struct {
	const char *name;
	void (*look_up)(struct bench *bench);
} tables[] = {
	{ "godwit", look_up_in_godwit },
	{ "rte_hash", look_up_in_plain },
	{ "rte_hash_lock_free", look_up_in_concurrent },
	{ "rculfhash", look_up_in_lock_free },
	{ "swiss", look_up_in_swiss },
};

static void create_tables(struct bench *bench)
{
	uint64_t size = bench->keys * sizeof(*bench->records);
	uint64_t buckets = 1;

	while (buckets < bench->keys)
		buckets *= 2;
	bench->records = aligned_alloc(2 << 20, (size + (2 << 20)) & ~((UINT64_C(2) << 20) - 1));
	if (!bench->records)
		fail("no memory");
	madvise(bench->records, size, MADV_HUGEPAGE);
	create_godwit(bench);
	bench->plain = create_rte_hash(bench, "plain", 0);
	bench->concurrent =
		create_rte_hash(bench, "concurrent", RTE_HASH_EXTRA_FLAGS_RW_CONCURRENCY_LF);
	bench->lock_free = cds_lfht_new(buckets, buckets, buckets, 0, NULL);
	bench->swiss = swiss_table_create(bench->keys);
	if (!bench->lock_free || !bench->swiss)
		fail("no memory");
}

static void fill_tables(struct bench *bench)
{
	for (uint64_t i = 0; i < bench->keys; i++) {
		struct entry *record = &bench->records[i];

		write_key(record->key, i);
		memset(record->value, (int)i, VALUE_SIZE);
		add_to_godwit(bench, record);
		if (i % BATCH == 0)
			keep_house(bench);
		if (rte_hash_add_key_data(bench->plain, record->key, record) != 0 ||
		    rte_hash_add_key_data(bench->concurrent, record->key, record) != 0)
			fail("rte_hash refuses a key");
		cds_lfht_add(bench->lock_free, hash_of(record->key), &record->node);
		swiss_table_add(bench->swiss, record->key, record);
	}
	for (uint32_t i = 0; i < 10000; i++)
		keep_house(bench);
}

static void measure(struct bench *bench)
{
	static uint32_t cycles[RTE_DIM(tables)][ROUNDS];

	for (uint32_t round = 0; round < ROUNDS; round++) {
		for (uint32_t table = 0; table < RTE_DIM(tables); table++) {
			uint64_t start;

			for (uint32_t i = 0; i < BATCH; i++)
				write_key(bench->chosen[i],
					  prng_next(&bench->random) % bench->keys);
			start = rte_rdtsc_precise();
			tables[table].look_up(bench);
			cycles[table][round] = (uint32_t)(rte_rdtsc_precise() - start);
		}
		rcu_quiescent_state();
	}
	printf("{\"keys\": %lu", bench->keys);
	for (uint32_t table = 0; table < RTE_DIM(tables); table++) {
		uint32_t median;

		qsort(cycles[table], ROUNDS, sizeof(cycles[table][0]), bench_compare_u32);
		median = cycles[table][ROUNDS / 2];
		printf(", \"%s\": %.1f", tables[table].name, (double)median / BATCH);
	}
	printf("}\n");
}

static int ask_for_huge_pages(const struct rte_memseg_list *list, void *context)
{
	(void)context;
	return madvise(list->base_va, list->len, MADV_HUGEPAGE) < 0 ? -1 : 0;
}

static void start_eal(uint64_t keys)
{
	char memory[16];
	char *argv[] = { "bench",       "--no-huge", "-m",
			 memory,        "--no-pci",  "--no-telemetry",
			 "-l",          "0",         "--no-shconf",
			 "--log-level", "3",         "--file-prefix",
			 "bench-table", NULL };

	snprintf(memory, sizeof(memory), "%lu", 256 + keys * 200 / 1000000);
	if (rte_eal_init((int)RTE_DIM(argv) - 1, argv) < 0)
		fail("rte_eal_init failed");
	rte_memseg_list_walk(ask_for_huge_pages, NULL); /* without them all are slower alike */
	rcu_register_thread();
}

int main(int argc, char **argv)
{
	static struct bench bench = { .keys = 1000000, .random = { .state = 1 } };

	if (argc > 1)
		bench.keys = strtoull(argv[1], NULL, 10);
	if (bench.keys == 0)
		fail("usage: bench_table [KEYS]");
	start_eal(bench.keys);
	for (uint32_t i = 0; i < BATCH; i++)
		bench.pointers[i] = bench.chosen[i];
	create_tables(&bench);
	fill_tables(&bench);
	measure(&bench);
	return EXIT_SUCCESS;
}
