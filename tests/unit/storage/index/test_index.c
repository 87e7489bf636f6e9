/* SPDX-License-Identifier: BSD-3-Clause */
/* An index with one table: its map, its changes step by step, collisions, a full table, and a table
 * that cannot be built. test_index_change.c has many tables.
 */
#include "storage/index/index.h"

#include <dlfcn.h>
#include <errno.h>
#include <rte_malloc.h>
#include <rte_ring.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <urcu-qsbr.h>

#include "storage/index/index_memory.h"
#include "storage/index/index_table.h"
#include "tests/unit/storage/colliding_key.h"
#include "tests/unit/unit.h"

#define ITEM_MAX 20000u
#define KEY_SIZE 8u

struct fixture {
	struct key_secret secret;
	struct grace_period period;
	struct reclaim *reclaim;
	struct item_memory *memory;
	struct index *index;
	uint8_t (*blocks)[64]; /* an item each, with a key of 8 bytes */
	uint64_t now_ms;
	/* A test can forge the low half of the digest of an item's key. */
	uint64_t forged[ITEM_MAX];
};

static void free_retired(void *context, void *object, uint32_t argument)
{
	struct fixture *fixture = context;

	index_reclaimed(fixture->index, object, argument);
}

static void open_fixture(struct fixture *fixture)
{
	struct index_options options = { .name = "unit", .worker_count = 1, .table_count = 1 };
	const struct item_memory_options memory = { .limit_bytes = 1 << 20 };
	uint64_t random = 5;

	*fixture = (struct fixture){ .now_ms = 1 };
	fixture->blocks = calloc(ITEM_MAX, sizeof(*fixture->blocks));
	for (uint32_t i = 0; i < KEY_SECRET_SIZE; i++)
		fixture->secret.bytes[i] = (uint8_t)unit_random(&random);
	CU_ASSERT_EQUAL_FATAL(
		reclaim_create(&fixture->reclaim, &fixture->period, free_retired, fixture), 0);
	CU_ASSERT_EQUAL_FATAL(item_memory_create(&fixture->memory, &memory), 0);
	options.reclaim = fixture->reclaim;
	options.memory = fixture->memory;
	CU_ASSERT_EQUAL_FATAL(index_create(&fixture->index, &options), 0);
}

static void close_fixture(struct fixture *fixture)
{
	reclaim_destroy(fixture->reclaim);
	index_destroy(fixture->index);
	item_memory_destroy(fixture->memory);
	free(fixture->blocks);
}

static struct item *item_of(const struct fixture *fixture, uint64_t number)
{
	return (struct item *)(void *)fixture->blocks[number];
}

static struct key_ref key_of(const struct fixture *fixture, uint64_t number)
{
	struct item *item = item_of(fixture, number);

	item->key_size = KEY_SIZE;
	memcpy(item->bytes, &number, KEY_SIZE);
	return (struct key_ref){ .bytes = item->bytes,
				 .size = KEY_SIZE,
				 .digest = key_digest(&fixture->secret, item->bytes, KEY_SIZE) };
}

static void check_locator(void *index, const struct item *item, uint32_t locator)
{
	CU_ASSERT_PTR_EQUAL(index_locator_item(index_tables(index), locator), item);
}

static enum status insert_item(struct index *index, const struct key_ref *key, struct item *item)
{
	enum status status;
	int32_t position;
	uint32_t locator;

	CU_ASSERT_PTR_NULL(index_lookup_new(index, key, &position));
	status = index_insert(index, key, position, item, &locator);
	if (status == STATUS_OK)
		check_locator(index, item, locator);
	return status;
}

static enum status insert_status(struct fixture *fixture, uint64_t number)
{
	struct key_ref key = key_of(fixture, number);

	return insert_item(fixture->index, &key, item_of(fixture, number));
}

static bool insert(struct fixture *fixture, uint64_t number)
{
	return insert_status(fixture, number) == STATUS_OK;
}

static struct item *look_up(const struct fixture *fixture, const struct key_ref *key)
{
	struct item *item;

	index_lookup(fixture->index, key, 1, &item);
	return item;
}

/* How many of the first 'count' numbers are not found under their own item, asked in batches. */
static uint32_t missing(const struct fixture *fixture, uint32_t count)
{
	struct key_ref keys[SHARD_BATCH_MAX];
	struct item *items[SHARD_BATCH_MAX];
	uint32_t lost = 0;

	for (uint32_t first = 0; first < count; first += SHARD_BATCH_MAX) {
		uint32_t left = count - first < SHARD_BATCH_MAX ? count - first : SHARD_BATCH_MAX;

		for (uint32_t i = 0; i < left; i++)
			keys[i] = key_of(fixture, first + i);
		index_lookup(fixture->index, keys, left, items);
		for (uint32_t i = 0; i < left; i++)
			lost += items[i] != item_of(fixture, first + i);
	}
	return lost;
}

static void pass_grace(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 3; i++) {
		reclaim_poll(fixture->reclaim, UINT32_MAX);
		rcu_quiescent_state();
		fixture->period.started++;
		fixture->period.completed = fixture->period.started;
	}
	reclaim_poll(fixture->reclaim, UINT32_MAX);
}

/* The owner asks for a table if one is due, the housekeeper builds it, and the owner publishes it. */
static void keep_house(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 2; i++) {
		index_review(fixture->index, ++fixture->now_ms);
		while (index_housekeeping(fixture->index, 0))
			continue;
	}
}

static struct key_digest digest_of(const struct fixture *fixture, const struct item *item)
{
	struct key_digest digest = key_digest(&fixture->secret, item->bytes, item->key_size);

	digest.low = fixture->forged[(const uint8_t(*)[64])item - fixture->blocks] ?: digest.low;
	return digest;
}

/* Whether the item has an entry in the previous table. A shard knows that from the item's locator. */
static bool is_in_previous(const struct fixture *fixture, const struct item *item)
{
	const struct index_table *previous =
		index_tables(fixture->index)->by_name[index_previous_name(fixture->index)];
	const struct key_digest digest = digest_of(fixture, item);

	return index_table_find(previous, digest.low) == item ||
	       index_table_find(previous, digest.high) == item;
}

/* Moves so many entries at most. */
static void move_some(struct fixture *fixture, uint32_t count)
{
	for (uint32_t i = ITEM_MAX; i-- > 0 && count > 0 && index_is_moving(fixture->index);) {
		struct item *item = item_of(fixture, i);
		const struct key_digest digest = digest_of(fixture, item);
		const bool is_moved = item->key_size > 0 && is_in_previous(fixture, item);

		index_move(fixture->index, &digest, &item, is_moved,
			   &(struct index_mover){ check_locator, fixture->index });
		count -= is_moved;
	}
}

static void move_all(struct fixture *fixture)
{
	move_some(fixture, ITEM_MAX);
}

static struct index_stats stats_of(const struct fixture *fixture)
{
	struct index_stats stats;

	index_stats(fixture->index, &stats);
	return stats;
}

static void entries_are_found_replaced_and_removed(void)
{
	struct fixture fixture;
	struct key_ref key;

	open_fixture(&fixture);
	for (uint32_t i = 0; i < 500; i++)
		CU_ASSERT(insert(&fixture, i));
	CU_ASSERT_EQUAL(missing(&fixture, 500), 0);
	key = key_of(&fixture, 3);
	memcpy(item_of(&fixture, 600), item_of(&fixture, 3), 64);
	index_replace(fixture.index, key.digest, item_of(&fixture, 3), item_of(&fixture, 600));
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &key), item_of(&fixture, 600));
	index_remove(fixture.index, key.digest, item_of(&fixture, 600));
	CU_ASSERT_PTR_NULL(look_up(&fixture, &key));
	CU_ASSERT_EQUAL(stats_of(&fixture).entries, 499);
	close_fixture(&fixture);
}

/* Each step of growth, and what it must not do yet. */
static void growth_goes_step_by_step(void)
{
	struct fixture fixture;
	uint32_t count = 0;
	uint64_t capacity;

	open_fixture(&fixture);
	capacity = stats_of(&fixture).capacity;
	CU_ASSERT_EQUAL(capacity, INDEX_TABLE_ENTRY_MIN);
	while (count < capacity * 3 / 4 + 1)
		CU_ASSERT(insert(&fixture, count++));
	index_review(fixture.index, ++fixture.now_ms);
	CU_ASSERT(index_awaits_housekeeper(fixture.index));
	CU_ASSERT(index_housekeeping(fixture.index, 0));
	CU_ASSERT(insert(&fixture, count++));
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing); /* the owner may hold positions */
	index_review(fixture.index, fixture.now_ms);
	CU_ASSERT(stats_of(&fixture).is_growing);
	CU_ASSERT_EQUAL(stats_of(&fixture).capacity, 2 * capacity + 1);
	CU_ASSERT_FALSE(index_is_moving(fixture.index)); /* a reader may hold the old view */
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	pass_grace(&fixture);
	CU_ASSERT(index_is_moving(fixture.index));
	move_some(&fixture, 300);
	CU_ASSERT(index_is_moving(fixture.index));
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	move_all(&fixture);
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	close_fixture(&fixture);
}

/* Memory of all tables that are there. */
static size_t table_bytes(void)
{
	const int socket_id = rte_malloc_heap_get_socket(INDEX_MEMORY_HEAP);
	struct rte_malloc_socket_stats stats;

	if (socket_id < 0 || rte_malloc_get_socket_stats(socket_id, &stats) != 0)
		return 0;
	return stats.heap_totalsz_bytes;
}

/* Memory of the table that was left: gone after a grace period and a turn of the housekeeper. */
static void a_table_left_behind_is_destroyed(void)
{
	struct fixture fixture;
	size_t first, both;

	open_fixture(&fixture);
	first = table_bytes();
	CU_ASSERT(first > 0);
	for (uint32_t i = 0; i < 1000; i++) {
		CU_ASSERT(insert(&fixture, i));
		if (i % 3 ==
		    0) { /* positions wait for a grace period, too, when the table is left */
			struct key_ref key = key_of(&fixture, i);

			index_remove(fixture.index, key.digest, item_of(&fixture, i));
			CU_ASSERT(insert(&fixture, i));
		}
		keep_house(&fixture);
	}
	pass_grace(&fixture);
	move_all(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_FALSE(index_housekeeping(fixture.index, 0));
	both = table_bytes();
	CU_ASSERT(both > first);
	pass_grace(&fixture);
	CU_ASSERT(index_housekeeping(fixture.index, 0));
	CU_ASSERT_EQUAL(table_bytes(), both - first);
	CU_ASSERT_EQUAL(missing(&fixture, 1000), 0);
	close_fixture(&fixture);
	CU_ASSERT_EQUAL(table_bytes(), 0);
}

static void writes_during_growth_are_seen(void)
{
	struct fixture fixture;
	struct key_ref key;
	uint32_t count = 0;

	open_fixture(&fixture);
	while (!stats_of(&fixture).is_growing) {
		CU_ASSERT(insert(&fixture, count++));
		keep_house(&fixture);
	}
	pass_grace(&fixture);
	move_some(&fixture, 300);
	CU_ASSERT(stats_of(&fixture).is_growing);
	for (uint32_t i = 0; i < count; i += 5) { /* some in each table */
		key = key_of(&fixture, i);
		memcpy(item_of(&fixture, 10000 + i), item_of(&fixture, i), 64);
		index_replace(fixture.index, key.digest, item_of(&fixture, i),
			      item_of(&fixture, 10000 + i));
		CU_ASSERT_PTR_EQUAL(look_up(&fixture, &key), item_of(&fixture, 10000 + i));
		index_remove(fixture.index, key.digest, item_of(&fixture, 10000 + i));
		CU_ASSERT_PTR_NULL(look_up(&fixture, &key));
		CU_ASSERT(insert(&fixture, i));
	}
	move_all(&fixture);
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	CU_ASSERT_EQUAL(stats_of(&fixture).entries, count);
	close_fixture(&fixture);
}

/* No housekeeper: inserts are refused at the end, nothing is lost, and all goes on when he comes.
 */
static void a_full_table_refuses_and_recovers(void)
{
	struct fixture fixture;
	uint32_t count = 0;

	open_fixture(&fixture);
	while (insert(&fixture, count))
		count++;
	CU_ASSERT(count > INDEX_TABLE_ENTRY_MIN / 100 * 95);
	CU_ASSERT_EQUAL(insert_status(&fixture, count), STATUS_RETRY); /* it may come yet */
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	CU_ASSERT_EQUAL(stats_of(&fixture).collisions, 0);
	keep_house(&fixture);
	CU_ASSERT(insert(&fixture, count++));
	pass_grace(&fixture);
	move_all(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	close_fixture(&fixture);
}

/* Readers that are slow to leave the old view keep entries from moving. Inserts meanwhile must not
 * take the room that those will need, or the growth could never end.
 */
static void inserts_leave_room_for_what_is_to_be_moved(void)
{
	struct fixture fixture;
	uint32_t count = 0;

	open_fixture(&fixture);
	while (!stats_of(&fixture).is_growing) {
		CU_ASSERT(insert(&fixture, count++));
		keep_house(&fixture);
	}
	while (insert(&fixture, count)) {
		count++;
		keep_house(&fixture);
	}
	CU_ASSERT_EQUAL(insert_status(&fixture, count), STATUS_RETRY);
	CU_ASSERT(count >= stats_of(&fixture).capacity / 8 * 7);
	pass_grace(&fixture);
	move_all(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	pass_grace(&fixture);
	keep_house(&fixture);
	keep_house(&fixture);
	CU_ASSERT(insert(&fixture, count++)); /* into the next table */
	CU_ASSERT(stats_of(&fixture).is_growing);
	close_fixture(&fixture);
}

/* A ring of the name that rte_hash gives its ring makes rte_hash_create() fail. */
static struct rte_ring *block_table(uint32_t table)
{
	char name[32];
	struct rte_ring *ring;

	snprintf(name, sizeof(name), "HT_unit_%u", table);
	ring = rte_ring_create(name, 8, SOCKET_ID_ANY, 0);
	CU_ASSERT_PTR_NOT_NULL_FATAL(ring);
	return ring;
}

/* Lets so much time pass, and returns how often the owner has asked for a table. */
static uint32_t count_attempts(struct fixture *fixture, uint32_t ms)
{
	uint32_t attempts = 0;

	for (; ms > 0; ms--) {
		index_review(fixture->index, ++fixture->now_ms);
		attempts += index_awaits_housekeeper(fixture->index);
		index_housekeeping(fixture->index, 0);
	}
	return attempts;
}

static void building_is_tried_again_and_less_often(void)
{
	struct fixture fixture;
	struct rte_ring *rings[26];
	uint32_t count = 0;

	open_fixture(&fixture);
	for (uint32_t i = 0; i < RTE_DIM(rings); i++)
		rings[i] = block_table(i + 1);
	while (insert(&fixture, count))
		count++;
	CU_ASSERT(count_attempts(&fixture, 200) <= 22);
	CU_ASSERT_EQUAL(insert_status(&fixture, count), STATUS_RETRY);
	CU_ASSERT(count_attempts(&fixture, 100) <= 2);
	CU_ASSERT_EQUAL(insert_status(&fixture, count), STATUS_NO_SPACE);
	CU_ASSERT(index_review_due_ms(fixture.index, fixture.now_ms) > fixture.now_ms + 1);
	CU_ASSERT(count_attempts(&fixture, 2000) > 0);
	CU_ASSERT(insert(&fixture, count++));
	CU_ASSERT(stats_of(&fixture).is_growing);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	for (uint32_t i = 0; i < RTE_DIM(rings); i++)
		rte_ring_free(rings[i]);
	close_fixture(&fixture);
}

/* DPDK has 32 heaps: the 33rd table lives in the EAL's own memory, and grows from there. */
static void without_a_heap_the_eal_has_memory(void)
{
	struct fixture fixture;
	char name[32];
	uint32_t heaps = 0, count = 0;

	do
		snprintf(name, sizeof(name), "full_%u", heaps);
	while (rte_malloc_heap_create(name) == 0 && ++heaps < 100);
	CU_ASSERT_FATAL(heaps > 0 && heaps < 100);
	open_fixture(&fixture);
	CU_ASSERT(rte_malloc_heap_get_socket("unit_0") < 0);
	while (!stats_of(&fixture).is_growing) {
		CU_ASSERT(insert(&fixture, count++));
		keep_house(&fixture);
	}
	pass_grace(&fixture);
	move_all(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	close_fixture(&fixture);
	while (heaps-- > 0) {
		snprintf(name, sizeof(name), "full_%u", heaps);
		rte_malloc_heap_destroy(name);
	}
}

struct colliding {
	struct key_ref key;
	struct item *item;
};

/* The key with the sums 'a' and 'b', and an item for it in block 'number'. */
static struct colliding collide(struct fixture *fixture, uint64_t a, uint64_t b, bool twin,
				uint32_t number)
{
	struct item *item = item_of(fixture, number);
	struct colliding colliding = {
		.key = colliding_key(&fixture->secret, a, b, twin, item->bytes),
		.item = item,
	};

	item->key_size = COLLIDING_KEY_SIZE;
	return colliding;
}

static void keys_that_share_half_a_digest_are_both_stored(void)
{
	struct fixture fixture;
	struct colliding x, y;

	open_fixture(&fixture);
	x = collide(&fixture, 1000, 500, false, 0);
	y = collide(&fixture, 1001, 499, false, 1);
	CU_ASSERT_EQUAL_FATAL(x.key.digest.low, y.key.digest.low);
	CU_ASSERT_NOT_EQUAL_FATAL(x.key.digest.high, y.key.digest.high);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &x.key, x.item), STATUS_OK);
	CU_ASSERT_PTR_NULL(look_up(&fixture, &y.key));
	CU_ASSERT_EQUAL(insert_item(fixture.index, &y.key, y.item), STATUS_OK);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &x.key), x.item);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &y.key), y.item);
	/* The one under the high half stays reachable when the other goes. */
	index_remove(fixture.index, x.key.digest, x.item);
	CU_ASSERT_PTR_NULL(look_up(&fixture, &x.key));
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &y.key), y.item);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &x.key, x.item), STATUS_OK);
	index_remove(fixture.index, y.key.digest, y.item);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &x.key), x.item);
	CU_ASSERT_PTR_NULL(look_up(&fixture, &y.key));
	CU_ASSERT_EQUAL(stats_of(&fixture).collisions, 0);
	close_fixture(&fixture);
}

static void a_key_whose_whole_digest_is_taken_is_refused(void)
{
	struct fixture fixture;
	struct colliding x, y, twin;

	open_fixture(&fixture);
	x = collide(&fixture, 1000, 500, false, 0);
	y = collide(&fixture, 1001, 499, false, 1);
	twin = collide(&fixture, 1001, 499, true, 2);
	CU_ASSERT_EQUAL_FATAL(twin.key.digest.low, y.key.digest.low);
	CU_ASSERT_EQUAL_FATAL(twin.key.digest.high, y.key.digest.high);
	CU_ASSERT_NOT_EQUAL_FATAL(memcmp(twin.key.bytes, y.key.bytes, COLLIDING_KEY_SIZE), 0);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &x.key, x.item), STATUS_OK);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &y.key, y.item), STATUS_OK);
	CU_ASSERT_PTR_NULL(look_up(&fixture, &twin.key));
	CU_ASSERT_EQUAL(insert_item(fixture.index, &twin.key, twin.item), STATUS_NO_SPACE);
	CU_ASSERT_EQUAL(stats_of(&fixture).collisions, 1);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &x.key), x.item);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &y.key), y.item);
	CU_ASSERT_EQUAL(stats_of(&fixture).entries, 2);
	close_fixture(&fixture);
}

static void growth_moves_keys_that_collide(void)
{
	struct fixture fixture;
	struct colliding x, y;
	uint32_t count = 0;

	open_fixture(&fixture);
	x = collide(&fixture, 7, 8, false, 10000);
	y = collide(&fixture, 8, 7, false, 10001);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &x.key, x.item), STATUS_OK);
	CU_ASSERT_EQUAL(insert_item(fixture.index, &y.key, y.item), STATUS_OK);
	while (!stats_of(&fixture).is_growing) {
		CU_ASSERT(insert(&fixture, count++));
		keep_house(&fixture);
	}
	pass_grace(&fixture);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &y.key), y.item);
	move_all(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &x.key), x.item);
	CU_ASSERT_PTR_EQUAL(look_up(&fixture, &y.key), y.item);
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	close_fixture(&fixture);
}

/* Only the bits that a table keeps are equal. The small table keeps fewer than the large one. */
static void keys_that_a_table_cannot_tell_apart_are_both_stored(void)
{
	static const uint64_t differences[] = { UINT64_C(1) << 40, 1u << 7 };
	struct fixture fixture;
	struct key_ref keys[3];
	uint32_t count = 0;

	open_fixture(&fixture);
	for (uint32_t i = 0; i < 3; i++) {
		keys[i] = key_of(&fixture, 10000 + i);
		keys[i].digest.low = keys[0].digest.low ^ (i > 0 ? differences[i - 1] : 0);
		fixture.forged[10000 + i] = keys[i].digest.low;
		CU_ASSERT_PTR_NULL(look_up(&fixture, &keys[i]));
		CU_ASSERT_EQUAL(insert_item(fixture.index, &keys[i], item_of(&fixture, 10000 + i)),
				STATUS_OK);
	}
	while (!stats_of(&fixture).is_growing) {
		CU_ASSERT(insert(&fixture, count++));
		keep_house(&fixture);
	}
	pass_grace(&fixture);
	for (uint32_t i = 0; i < 4; i++) {
		move_some(&fixture, i < 3 ? 1 : ITEM_MAX);
		for (uint32_t j = 0; j < 3; j++)
			CU_ASSERT_PTR_EQUAL(look_up(&fixture, &keys[j]), item_of(&fixture, 10000 + j));
	}
	CU_ASSERT_EQUAL(stats_of(&fixture).grown, 1);
	for (uint32_t i = 0; i < 3; i++) {
		CU_ASSERT_PTR_EQUAL(look_up(&fixture, &keys[i]), item_of(&fixture, 10000 + i));
		index_remove(fixture.index, keys[i].digest, item_of(&fixture, 10000 + i));
		CU_ASSERT_PTR_NULL(look_up(&fixture, &keys[i]));
	}
	CU_ASSERT_EQUAL(missing(&fixture, count), 0);
	close_fixture(&fixture);
}

static void change_while_due(struct fixture *fixture)
{
	for (uint32_t i = 0; i < 8; i++) {
		keep_house(fixture);
		pass_grace(fixture);
		move_all(fixture);
	}
}

/* The digests differ in one bit, which chooses the bucket only in the larger table. */
static void keys_that_collide_in_the_smaller_table_both_stay(void)
{
	struct fixture fixture;
	struct key_ref keys[2];

	open_fixture(&fixture);
	index_expect(fixture.index, 6200, false);
	change_while_due(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).capacity, 16383);
	for (uint32_t i = 0; i < 2; i++) {
		keys[i] = key_of(&fixture, i);
		fixture.forged[i] = keys[i].digest.low = keys[0].digest.low ^ i << 9;
		CU_ASSERT_EQUAL(insert_item(fixture.index, &keys[i], item_of(&fixture, i)),
				STATUS_OK);
	}
	for (uint32_t i = 0; i < 2; i++) {
		fixture.now_ms += 100000;
		change_while_due(&fixture);
	}
	CU_ASSERT_EQUAL(stats_of(&fixture).capacity, 1023);
	CU_ASSERT_FALSE(stats_of(&fixture).is_growing);
	for (uint32_t i = 0; i < 2; i++)
		CU_ASSERT_PTR_EQUAL(look_up(&fixture, &keys[i]), item_of(&fixture, i));
	close_fixture(&fixture);
}

static void a_table_that_has_become_too_small_is_not_used(void)
{
	struct fixture fixture;

	open_fixture(&fixture);
	index_expect(fixture.index, 6200, false);
	change_while_due(&fixture);
	for (uint32_t i = 0; i < 2; i++)
		index_review(fixture.index, fixture.now_ms += 100000);
	CU_ASSERT_FATAL(index_awaits_housekeeper(fixture.index));
	for (uint32_t i = 0; i < 9000; i++)
		CU_ASSERT(insert(&fixture, i));
	change_while_due(&fixture);
	CU_ASSERT_EQUAL(stats_of(&fixture).capacity, 16383);
	CU_ASSERT_EQUAL(stats_of(&fixture).moved, 0);
	CU_ASSERT_EQUAL(missing(&fixture, 9000), 0);
	close_fixture(&fixture);
}

/* ---- an rte_hash that is not as index_entries_pack() expects ---- */

static enum { AS_EXPECTED, HIDES_LAYOUT, WRITES_KEYS, MISPLACES } deviation;

#define OF_DPDK(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

/* These two come before DPDK's functions. Only packed tables add keys without data. */
int32_t rte_hash_add_key_with_hash(const struct rte_hash *hash, const void *key,
				   hash_sig_t signature)
{
	const int32_t position = OF_DPDK(rte_hash_add_key_with_hash)(hash, key, signature);
	void *stored = NULL;

	if (deviation == WRITES_KEYS)
		rte_hash_get_key_with_position(hash, position, &stored);
	if (stored)
		memcpy(stored, key, sizeof(uint64_t));
	return position + (deviation == MISPLACES);
}

int rte_hash_add_key_with_hash_data(const struct rte_hash *hash, const void *key,
				    hash_sig_t signature, void *data)
{
	if (deviation == HIDES_LAYOUT && index_entry_item((uintptr_t)data) == index_entry_item(1))
		return -EINVAL;
	return OF_DPDK(rte_hash_add_key_with_hash_data)(hash, key, signature, data);
}

static bool tables_are_packed(void)
{
	struct index_table *table = index_table_create("unit_packed", INDEX_TABLE_ENTRY_MIN);
	bool is_packed;

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	CU_ASSERT_EQUAL_FATAL(index_table_build(table), 0);
	is_packed = table->entries != NULL;
	index_table_destroy(table);
	return is_packed;
}

static bool index_says_plain(void)
{
	struct fixture fixture;
	bool is_plain;

	open_fixture(&fixture);
	is_plain = stats_of(&fixture).is_plain;
	close_fixture(&fixture);
	return is_plain;
}

static void tables_that_cannot_be_packed_work_as_well(void)
{
	CU_ASSERT(tables_are_packed());
	CU_ASSERT_FALSE(index_says_plain());
	for (deviation = MISPLACES; deviation != AS_EXPECTED; deviation--) {
		CU_ASSERT_FALSE(tables_are_packed());
		CU_ASSERT(index_says_plain());
		entries_are_found_replaced_and_removed();
		growth_goes_step_by_step();
		writes_during_growth_are_seen();
		a_full_table_refuses_and_recovers();
		growth_moves_keys_that_collide();
		keys_that_a_table_cannot_tell_apart_are_both_stored();
		keys_that_collide_in_the_smaller_table_both_stay();
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(entries_are_found_replaced_and_removed),
		UNIT_TEST(growth_goes_step_by_step),
		UNIT_TEST(a_table_left_behind_is_destroyed),
		UNIT_TEST(writes_during_growth_are_seen),
		UNIT_TEST(a_full_table_refuses_and_recovers),
		UNIT_TEST(inserts_leave_room_for_what_is_to_be_moved),
		UNIT_TEST(building_is_tried_again_and_less_often),
		UNIT_TEST(without_a_heap_the_eal_has_memory),
		UNIT_TEST(keys_that_share_half_a_digest_are_both_stored),
		UNIT_TEST(a_key_whose_whole_digest_is_taken_is_refused),
		UNIT_TEST(growth_moves_keys_that_collide),
		UNIT_TEST(keys_that_a_table_cannot_tell_apart_are_both_stored),
		UNIT_TEST(keys_that_collide_in_the_smaller_table_both_stay),
		UNIT_TEST(a_table_that_has_become_too_small_is_not_used),
		UNIT_TEST(tables_that_cannot_be_packed_work_as_well),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("index", tests);
}
