/* SPDX-License-Identifier: BSD-3-Clause */
/* A backup of release 772d6b6 gets its items from the owner's worker, and is equal to its partition then. */
#include "dataplane/replication/legacy/copy_walk.h"

#include "tests/unit/dataplane/replication/copy_pair.h"

static void begin_walk(struct pair *pair, uint32_t p)
{
	open_stream(pair, p, false);
	copy_walk_begin(&pair->streams[p]);
}

/* Returns the items that it has sent. */
static uint64_t walk_on(struct pair *pair, uint32_t p)
{
	struct copy_stream *stream = &pair->streams[p];
	uint64_t items = 0;

	if (!stream->partition || pair->is_whole[p])
		return 0;
	copy_walk_slots(stream, 1 + chance(pair, 40), &items);
	pair->is_whole[p] = partition_scan_is_done(&stream->walk);
	if (pair->is_whole[p])
		copy_stream_check(stream);
	return items;
}

static void walk_and_live(struct pair *pair, uint32_t turns)
{
	for (uint32_t i = 0; i < turns; i++) {
		for (uint32_t p = 0; p < PARTITIONS; p++)
			walk_on(pair, p);
		live(pair, 1);
	}
}

static void what_was_there_is_walked_while_it_changes(void)
{
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_NONE);

	for (uint32_t round = 0; round < 40; round++) {
		uint32_t p = round % PARTITIONS;

		copy_stream_close(&pair->streams[p]);
		walk_and_live(pair, 40);
		settle(pair);
		begin_walk(pair, p);
		pair->loss = 10;
		walk_and_live(pair, 40);
	}
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		while (!pair->is_whole[p])
			walk_and_live(pair, 1);
	}
	compare(pair);
	pair_end(pair);
}

static void each_item_is_walked_once_and_takes_its_mark_along(void)
{
	const uint64_t count = 12000; /* more than a lane holds */
	struct pair *pair = pair_begin((size_t)32 << 20, (size_t)32 << 20, EVICTION_ON);
	uint64_t items = 0;

	for (uint64_t i = 0; i < count; i++) {
		CU_ASSERT_EQUAL_FATAL(fixture_put(&pair->owner, i, 1), STATUS_OK);
		if (i % 8 == 0)
			use(pair, i);
		pass_time(pair, 0);
	}
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		begin_walk(pair, p);
		while (!pair->is_whole[p]) {
			items += walk_on(pair, p);
			travel(pair);
			pass_time(pair, 1);
		}
	}
	CU_ASSERT_EQUAL(items, count);
	CU_ASSERT(backup_knows_use(pair, count, 8));
	compare(pair);
	pair_end(pair);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_was_there_is_walked_while_it_changes),
		UNIT_TEST(each_item_is_walked_once_and_takes_its_mark_along),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("copy_walk", tests);
}
