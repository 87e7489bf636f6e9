/* SPDX-License-Identifier: BSD-3-Clause */
/* When an index shrinks, and that it loses no key then. */
#include "storage/index/index_shrink.h"

#include "storage/shard_state.h"
#include "tests/unit/storage/shard_fixture.h"

static void run_ms(struct fixture *fixture, uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i += 10, fixture->now_ms += 10)
		fixture_turn(fixture);
}

/* Stores or removes the last keys until there are so many. */
static void set_count(struct fixture *fixture, uint64_t count)
{
	for (uint64_t now; (now = fixture_items(fixture)) != count; fixture_turn(fixture)) {
		const enum status status = now < count ? fixture_put(fixture, now, 1)
						       : fixture_remove(fixture, now - 1);

		CU_ASSERT_FATAL(status == STATUS_OK || status == STATUS_RETRY);
	}
}

static uint64_t capacity_of(const struct fixture *fixture)
{
	return index_capacity(fixture->shard->index);
}

static void open_with(struct fixture *fixture, uint32_t capacity, uint64_t count)
{
	fixture_open(fixture, &(struct fixture_options){ .memory_bytes = 64 << 20,
							 .capacity = capacity,
							 .partition_count = 1 });
	set_count(fixture, count);
}

static void index_and_slots_return_to_their_first_size(void)
{
	struct shard_stats first, last;
	struct fixture fixture;

	open_with(&fixture, 4000, 100);
	shard_stats(fixture.shard, &first);
	set_count(&fixture, 150000);
	set_count(&fixture, 100);
	run_ms(&fixture, 2 * INDEX_SHRINK_PATIENCE_MS);
	shard_stats(fixture.shard, &last);
	CU_ASSERT_EQUAL(last.index_capacity, 4095);
	CU_ASSERT(last.index_bytes < first.index_bytes + (64 << 10));
	fixture_close(&fixture);
}

static void the_index_does_not_swing(void)
{
	struct fixture fixture;

	open_with(&fixture, 1, 6200);
	for (uint32_t i = 0; i < 4; i++) {
		/* The entries fall by a third for long, or nearly to nothing for a short time. */
		set_count(&fixture, i % 2 ? 4200 : 10);
		run_ms(&fixture,
		       i % 2 ? 3 * INDEX_SHRINK_PATIENCE_MS : INDEX_SHRINK_PATIENCE_MS / 2);
		CU_ASSERT_EQUAL(capacity_of(&fixture), 16383);
		set_count(&fixture, 6200);
		run_ms(&fixture, 100);
	}
	fixture_close(&fixture);
}

static void an_announced_table_waits_for_its_entries(void)
{
	struct fixture fixture;

	open_with(&fixture, 1, 0);
	shard_expect(fixture.shard, room_need_of(30000, 30000));
	for (uint32_t count = 100; count <= 400; count += 100) {
		run_ms(&fixture, INDEX_SHRINK_AWAIT_MS / 2);
		CU_ASSERT_EQUAL(capacity_of(&fixture), 65535);
		set_count(&fixture, count);
	}
	run_ms(&fixture, 2 * INDEX_SHRINK_AWAIT_MS);
	CU_ASSERT_EQUAL(capacity_of(&fixture), 1023);
	fixture_close(&fixture);
}

static void a_table_that_has_become_too_small_is_not_used(void)
{
	struct fixture fixture;

	open_with(&fixture, 1, 6200);
	set_count(&fixture, 10);
	for (uint32_t i = 0; i < 2000 && !index_progress(fixture.shard->index).has_two_tables; i++)
		run_ms(&fixture, 10);
	CU_ASSERT(index_progress(fixture.shard->index).has_two_tables);
	for (uint64_t i = 10; i < 13000; i++)
		CU_ASSERT_EQUAL_FATAL(fixture_put(&fixture, i, 1), STATUS_OK);
	run_ms(&fixture, 100);
	set_count(&fixture, 20000);
	CU_ASSERT_EQUAL(capacity_of(&fixture), 32767);
	fixture_close(&fixture);
}

static void ignore_move(void *context __rte_unused, const struct item *item __rte_unused,
			uint32_t locator __rte_unused)
{
}

/* The digests differ in one bit, which chooses the bucket only in the larger table. */
static void keys_that_collide_in_the_smaller_table_both_stay(void)
{
	struct item *items[2], *found[2];
	struct key_digest digests[2];
	struct fixture_key bytes[2];
	struct fixture fixture;
	struct key_ref keys[2];
	struct index *index;
	uint32_t locator;

	open_with(&fixture, 1, 6200);
	set_count(&fixture, 0);
	index = fixture.shard->index;
	for (uint32_t i = 0; i < 2; i++) {
		keys[i] = fixture_key(&fixture, i, &bytes[i]);
		keys[i].digest.low = keys[0].digest.low ^ i << 9;
		digests[i] = keys[i].digest;
		items[i] = shard_item_create(fixture.shard, &keys[i], 0,
					     (struct item_attributes){ 0 });
		CU_ASSERT_EQUAL(index_insert(index, &keys[i], -1, items[i], &locator), STATUS_OK);
	}
	run_ms(&fixture, 2 * INDEX_SHRINK_PATIENCE_MS);
	CU_ASSERT_FATAL(index_is_moving(index) && capacity_of(&fixture) == 1023);
	index_move(index, digests, items, 2, &(struct index_mover){ ignore_move, NULL });
	CU_ASSERT_FALSE(index_has_previous(index));
	index_lookup(index, keys, 2, found);
	CU_ASSERT(found[0] == items[0] && found[1] == items[1]);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(index_and_slots_return_to_their_first_size),
		UNIT_TEST(the_index_does_not_swing),
		UNIT_TEST(an_announced_table_waits_for_its_entries),
		UNIT_TEST(a_table_that_has_become_too_small_is_not_used),
		UNIT_TEST(keys_that_collide_in_the_smaller_table_both_stay),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("index_shrink", tests);
}
