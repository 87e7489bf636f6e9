/* SPDX-License-Identifier: BSD-3-Clause */
/* One worker under node.memory_max opens streams to the 24 workers of three other nodes. */
#include "dataplane/replication/replication_stream_supply.h"

#include "dataplane/replication/replication_core.h"
#include "storage/memory/item_memory.h"
#include "storage/partition_export.h"
#include "storage/index/index_state.h"
#include "storage/memory/index_spare.h"
#include "storage/shard_state.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

#define MEMORY_BYTES ((size_t)32 << 20)
#define SLAB_COUNT (MEMORY_BYTES / ITEM_SLAB_SIZE)
#define PEER_COUNT 3u
#define STREAM_COUNT (PEER_COUNT * UNIT_CLUSTER_PARTITIONS)

static struct unit_cluster cluster;
static struct unit_node *const node = &cluster.nodes[0];

static void begin(bool is_evicting)
{
	unit_cluster_create(&cluster, 1 + PEER_COUNT, UNIT_CLUSTER_PARTITIONS);
	unit_node_destroy(node);
	unit_node_create(node,
			 &(struct unit_node_options){ .partition_count = UNIT_CLUSTER_PARTITIONS,
						      .memory_limit_bytes = MEMORY_BYTES,
						      .shared_bytes = MEMORY_BYTES,
						      .is_evicting = is_evicting });
	CU_ASSERT_FATAL(replication_core_prepare(node->cores[0],
						 &(struct copy_settings){ .lease_ms = 1500 },
						 false) == 0);
	unit_cluster_publish(&cluster, 0);
}

/* Each number below STREAM_COUNT has a stream of its own. */
static bool run(enum partition_command_kind kind, uint32_t stream)
{
	uint32_t slot = stream / UNIT_CLUSTER_PARTITIONS;
	struct partition_command command = { .kind = kind,
					     .partition = stream % UNIT_CLUSTER_PARTITIONS,
					     .slot = slot,
					     .copy = 1 + stream,
					     .token = node->route->peers[1 + slot].token_out,
					     .ipv4 = UNIT_NODE_IPV4 + 1 + slot };

	unit_node_command(node, &command);
	partition_end_export(shard_partition(node->cores[0]->shard, command.partition));
	return command.is_ok;
}

static uint32_t open_streams(uint32_t first)
{
	uint32_t stream = first;

	while (stream < STREAM_COUNT && run(PARTITION_COPY_TO, stream))
		stream++;
	return stream;
}

/* Whether the items have given up the memory of so many streams, and no more. */
static bool have_items_paid_for(uint32_t slabs_before, uint32_t stream_count)
{
	uint64_t stream =
		stream_supply_stream_bytes(node->shared->datagram_size_max + WIRE_FORWARD_SIZE);
	uint64_t paid = slabs_before - item_memory_slab_count(node->memory);

	return llabs((int64_t)(paid * ITEM_SLAB_SIZE - stream_count * stream)) < ITEM_SLAB_SIZE;
}

static void pass(uint32_t ms)
{
	uint8_t frame[2048];

	unit_node_advance(node, ms);
	unit_node_turn(node);
	item_memory_housekeeping(node->memory);
	while (unit_node_take(node, frame) > 0)
		;
}

static void further_streams_take_the_memory_of_items_and_give_it_back(void)
{
	uint32_t slabs;

	begin(false);
	slabs = item_memory_slab_count(node->memory);
	CU_ASSERT_EQUAL(open_streams(0), STREAM_COUNT);
	CU_ASSERT(have_items_paid_for(slabs, STREAM_COUNT - STREAM_SUPPLY_RESERVED));
	for (uint32_t stream = 0; stream < STREAM_COUNT; stream++)
		run(PARTITION_COPY_END, stream);
	for (uint32_t stream = 0; stream < STREAM_COUNT; stream++)
		pass(STREAM_SLOT_UNUSED_MS);
	CU_ASSERT(have_items_paid_for(slabs, 0));
	unit_cluster_destroy(&cluster);
}

static void a_full_store_gets_its_streams_and_pays_when_slabs_are_free(void)
{
	struct item_slab *slabs[SLAB_COUNT + 1];
	uint32_t count = 0, slab_count;

	begin(false);
	slab_count = item_memory_slab_count(node->memory);
	while ((slabs[count] = item_memory_take(node->memory)))
		count++;
	CU_ASSERT_EQUAL(open_streams(0), STREAM_COUNT);
	CU_ASSERT(item_memory_is_in_debt(node->memory));
	while (count > 0)
		item_memory_give(node->memory, slabs[--count]);
	pass(1);
	CU_ASSERT_FALSE(item_memory_is_in_debt(node->memory));
	CU_ASSERT(have_items_paid_for(slab_count, STREAM_COUNT - STREAM_SUPPLY_RESERVED));
	unit_cluster_destroy(&cluster);
}

static void write_items(struct unit_client *client, uint32_t count)
{
	static const uint8_t value[1000];
	static uint32_t number;
	struct unit_datagram datagram;
	uint8_t payload[2048];

	for (uint32_t i = 0; i < count; i++, number++) {
		unit_request_begin(&datagram, client);
		unit_request_add(&datagram,
				 &(struct wire_request_op){ .opcode = WIRE_SET,
							    .key = (uint8_t *)&number,
							    .key_size = sizeof(number),
							    .value = value,
							    .value_size = sizeof(value) });
		unit_cluster_exchange(&cluster, client, 0, &datagram, payload);
		if (i % 16 == 0)
			pass(1);
	}
}

/* The index gives memory back when items are evicted. */
static uint32_t index_slabs(void)
{
	return (uint32_t)((node->cores[0]->shard->index->held_bytes +
			   item_memory_index_spare(node->memory)->bytes) /
			  ITEM_SLAB_SIZE);
}

/* The cache gets no further writes meanwhile. */
static void a_full_cache_evicts_for_its_streams(void)
{
	struct unit_client client = { .ipv4 = 0x0a000063, .port = 5000 };
	uint32_t stream = 0, slabs;

	begin(true);
	unit_cluster_hello(&cluster, &client);
	write_items(&client, MEMORY_BYTES / 800);
	CU_ASSERT_FATAL(item_memory_slabs_free(node->memory) < SLAB_COUNT / 16);
	slabs = item_memory_slab_count(node->memory) + index_slabs() -
		(uint32_t)(item_memory_debt_bytes(node->memory) / ITEM_SLAB_SIZE);
	for (uint32_t ms = 0;
	     ms < 2000 && (stream < STREAM_COUNT || item_memory_is_in_debt(node->memory)); ms++) {
		stream = open_streams(stream);
		pass(1);
	}
	CU_ASSERT_EQUAL(stream, STREAM_COUNT);
	CU_ASSERT(
		have_items_paid_for(slabs - index_slabs(), STREAM_COUNT - STREAM_SUPPLY_RESERVED));
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(further_streams_take_the_memory_of_items_and_give_it_back),
		UNIT_TEST(a_full_store_gets_its_streams_and_pays_when_slabs_are_free),
		UNIT_TEST(a_full_cache_evicts_for_its_streams),
		{ 0 },
	};

	unit_eal_init();
	return unit_run("replication_stream_supply", tests);
}
