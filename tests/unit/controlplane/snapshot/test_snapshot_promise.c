/* SPDX-License-Identifier: BSD-3-Clause */
/* format-1.snapshot was saved by the first release that could, and killed nodes have written to it since: it must always open. Runs in the project's top
 * folder.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "controlplane/membership/gossip_message.h"
#include "controlplane/snapshot/snapshot_load.h"
#include "dataplane/inspect/inspect_shard.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/large_value.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define PATH "tests/unit/controlplane/snapshot/format-1.snapshot"
#define PARTITIONS 4u
#define SAVED_MS UINT64_C(1797608962281)
#define EXPIRES_MIN (SAVED_MS + UINT64_C(3999000000))
#define EXPIRES_MAX (SAVED_MS + UINT64_C(4000000000))

static const struct expected {
	const char *key;
	uint8_t key_size;
	const char *value; /* NULL: 9,000 times 'x' */
	uint32_t value_size;
	uint32_t client_flags;
	bool expires;
} items[] = {
	{ "plain", 5, "value", 5, 0, false }, { "\0\xff", 2, "\0", 1, 0, false },
	{ "empty", 5, "", 0, 0, false },      { "flags", 5, "f", 1, UINT32_MAX, false },
	{ "ttl", 3, "t", 1, 0, true },        { "both", 4, "b", 1, 7, true },
	{ "large", 5, NULL, 9000, 0, false },
};
#define ITEM_COUNT (sizeof(items) / sizeof(items[0]))

static uint64_t saved_ms(void *context)
{
	(void)context;
	return SAVED_MS;
}

static struct snapshot_reader reader;
static struct snapshot_info info;

static void it_opens(void)
{
	struct gossip_state state;

	CU_ASSERT_EQUAL_FATAL(snapshot_reader_open(&reader, PATH), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(reader.head.version, 1);
	CU_ASSERT_EQUAL(reader.head.saved_ms, SAVED_MS);
	CU_ASSERT_EQUAL(reader.head.items, ITEM_COUNT);
	CU_ASSERT_STRING_EQUAL(reader.head.release, "0.1.0");
	CU_ASSERT_EQUAL_FATAL(snapshot_reader_info(&reader, &info), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(info.partition_count, PARTITIONS);
	CU_ASSERT_EQUAL_FATAL(info.row_count, PARTITIONS);
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		/* two of them had come back from another node; a restart has added an epoch to each */
		CU_ASSERT_EQUAL(info.rows[p].epoch, p < 2 ? 1 : 3);
		CU_ASSERT_EQUAL(info.rows[p].epoch_last, info.rows[p].epoch + 1);
		CU_ASSERT_TRUE(info.rows[p].flush_at_ms > SAVED_MS);
	}
	CU_ASSERT_EQUAL_FATAL(gossip_state_decode(&state, info.cluster, info.cluster_size), 0);
	CU_ASSERT_EQUAL(state.sender, node_id_of_name("n1"));
	CU_ASSERT_EQUAL(state.record_count, 2);
	CU_ASSERT_EQUAL(state.partition_count, PARTITIONS);
	gossip_state_release(&state);
}

static const struct item *find(const struct unit_dataplane *dataplane,
			       const struct expected *expected, uint32_t partition)
{
	struct shard_batch batch = { .count = 1 };

	batch.keys[0] = (struct key_ref){
		.digest = key_digest(&dataplane->node.shared->key_secret, expected->key,
				     expected->key_size),
		.bytes = (const uint8_t *)expected->key,
		.size = expected->key_size,
		.partition = (uint16_t)partition,
	};
	shard_lookup(dataplane_shard(&dataplane->dataplane, partition), &batch);
	return batch.items[0];
}

static void check_large(const struct unit_dataplane *dataplane, const struct item *item,
			uint32_t partition)
{
	const struct large_manifest manifest = large_manifest_of(item);
	uint8_t *value = malloc(manifest.size);

	CU_ASSERT_EQUAL_FATAL(manifest.size, 9000);
	CU_ASSERT_TRUE(large_value_read(dataplane_shard(&dataplane->dataplane, partition),
					unit_dataplane_partition(dataplane, partition), &manifest,
					(struct large_range){ 0, 9000 }, value));
	for (uint32_t i = 0; i < 9000; i++)
		CU_ASSERT_EQUAL_FATAL(value[i], 'x');
	free(value);
}

static void check_item(const struct unit_dataplane *dataplane, const struct expected *expected)
{
	uint32_t partition = wire_partition_of(expected->key, expected->key_size, PARTITIONS);
	const struct item *item = find(dataplane, expected, partition);

	CU_ASSERT_PTR_NOT_NULL_FATAL(item);
	CU_ASSERT_EQUAL(item_client_flags(item), expected->client_flags);
	CU_ASSERT_EQUAL(item_has_expiry(item), expected->expires);
	CU_ASSERT_TRUE(!expected->expires || (item_expires_at_ms(item) > EXPIRES_MIN &&
					      item_expires_at_ms(item) <= EXPIRES_MAX));
	if (!expected->value) {
		check_large(dataplane, item, partition);
		return;
	}
	CU_ASSERT_EQUAL_FATAL(item_value_size(item), expected->value_size);
	CU_ASSERT_EQUAL(memcmp(item_value(item), expected->value, expected->value_size), 0);
}

static void turn(void *context)
{
	unit_dataplane_turn(context);
}

static void it_has_its_items(void)
{
	static struct unit_dataplane dataplane;
	const struct world world = { saved_ms, saved_ms, NULL, saved_ms, .context = NULL };
	const int no_signal = 0;
	const struct snapshot_load_options options = { .reader = &reader,
						       .item_ms = saved_ms(NULL),
						       .info = &info,
						       .dataplane = &dataplane.dataplane,
						       .world = &world,
						       .signal = &no_signal,
						       .wait = turn,
						       .context = &dataplane };
	struct snapshot_loaded loaded;

	unit_dataplane_create(&dataplane,
			      &(struct unit_node_options){ .partition_count = PARTITIONS });
	CU_ASSERT_EQUAL_FATAL(snapshot_load(&options, &loaded), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(loaded.items, ITEM_COUNT);
	for (size_t i = 0; i < ITEM_COUNT; i++)
		check_item(&dataplane, &items[i]);
	unit_dataplane_destroy(&dataplane);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(it_opens),
		UNIT_TEST(it_has_its_items),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("snapshot_promise", tests);
}
