/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares whole copies with their partitions item by item (invariant 24). The product's digest
 * covers only versions, so it misses a wrong value, part, CAS value or time of expiry.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "controlplane/migration/copies/manager_state.h"
#include "tests/simulation/sim_state.h"

#define INVARIANT 24u
/* A copy is compared as soon as it is whole, and then at most once in this time. */
#define COMPARE_US 500000u

struct item_list {
	const struct item **items;
	uint32_t count;
};

/* Orders items by everything that a copy must preserve. The marks of use are only hints. */
static int compare_items(const void *a, const void *b)
{
	const struct item *left = *(const struct item *const *)a;
	const struct item *right = *(const struct item *const *)b;
	const uint8_t kinds = ITEM_LARGE | ITEM_HAS_XMETA;

	if (left->version != right->version)
		return left->version < right->version ? -1 : 1;
	if (left->layout != right->layout)
		return left->layout - right->layout;
	if (left->key_size != right->key_size)
		return left->key_size - right->key_size;
	if ((item_flags(left) ^ item_flags(right)) & kinds)
		return (item_flags(left) & kinds) - (item_flags(right) & kinds);
	return memcmp(left->bytes, right->bytes, item_size(left) - ITEM_HEADER_SIZE);
}

/* Each node sweeps tombstones and flushed items in its own time, so those are left out. */
static struct item_list list_items(const struct partition *partition)
{
	struct item_list list = { 0 };
	struct partition_scan scan;
	const struct item *item;

	partition_scan_open(partition, &scan);
	list.items = calloc(scan.end + 1, sizeof(const struct item *));
	if (!list.items)
		abort();
	while (!partition_scan_is_done(&scan)) {
		if (partition_scan_next(partition, &scan, 1, &item, 1) == 1 &&
		    !(item_flags(item) & ITEM_TOMBSTONE) &&
		    item->version > partition_flushed(partition))
			list.items[list.count++] = item;
	}
	qsort(list.items, list.count, sizeof(const struct item *), compare_items);
	return list;
}

static void compare_copy(struct sim *sim, uint32_t index, const struct partition *copy,
			 const struct partition *original)
{
	const struct item_list here = list_items(copy), there = list_items(original);
	uint32_t i = 0;

	while (i < RTE_MIN(here.count, there.count) &&
	       compare_items(&here.items[i], &there.items[i]) == 0)
		i++;
	if (i < RTE_MAX(here.count, there.count))
		sim_history_violate(&sim->history, INVARIANT,
				    "node %u has %u of %u items of partition %u, and they differ "
				    "at version %" PRIx64,
				    index, here.count, there.count, partition_number(copy),
				    (i < here.count ? here : there).items[i]->version);
	free(here.items);
	free(there.items);
}

/* Returns the partition that the copy follows, if no write is on its way between them. */
static const struct partition *find_original(const struct sim *sim, const struct replica *replica,
					     const struct partition *copy)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		const struct partition *original;
		struct partition_stats here, there;

		if (!node || node->id != replica->held.peer.instance.id ||
		    gossip_self(node->gossip)->generation != replica->held.peer.instance.generation)
			continue;
		original = unit_dataplane_partition(&node->dataplane, replica->partition);
		partition_stats(copy, &here);
		partition_stats(original, &there);
		if (partition_set_has(node->held, replica->partition) &&
		    here.version_last == there.version_last && here.digest == there.digest)
			return original;
	}
	return NULL;
}

void sim_check_items(struct sim *sim, uint32_t index)
{
	struct server *server = &sim->servers[index];
	const struct replica_manager *manager = migrator_manager(server->node->migrator);

	for (uint32_t p = 0; manager->replica && p < sim->partition_count; p++) {
		const struct partition *copy =
			unit_dataplane_partition(&server->node->dataplane, p);
		const struct replica *replica = &manager->replica[p];
		const struct partition *original;

		if (!replica_is(replica, MANAGER_FOLLOWING) || replica->has_command ||
		    !partition_is_copy(copy) || partition_is_merging(copy)) {
			server->compare_at_us[p] = 0;
		} else if (sim->now_us >= server->compare_at_us[p] &&
			   (original = find_original(sim, replica, copy))) {
			server->compare_at_us[p] = sim->now_us + COMPARE_US;
			compare_copy(sim, index, copy, original);
		}
	}
}
