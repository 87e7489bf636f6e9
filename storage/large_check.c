/* SPDX-License-Identifier: BSD-3-Clause */
/* Two walks over the slots of a partition. */
#include "storage/large_check.h"

#include <stdlib.h>

#include "storage/large_value.h"
#include "storage/shard_state.h"
#include "storage/slot_walk.h"

enum check_phase {
	CHECK_DONE,
	CHECK_MANIFESTS,
	CHECK_PARTS,
};

struct check {
	struct partition_scan scan;
	enum check_phase phase;
};

struct large_checks {
	uint32_t open; /* partitions to be checked */
	uint32_t next; /* whose turn it is */
	uint32_t partition_count;
	/* by the partition's number among those of the shard */
	struct check checks[] __attribute__((counted_by(partition_count)));
};

struct large_checks *large_checks_create(uint32_t partition_count)
{
	struct large_checks *checks =
		calloc(1, sizeof(*checks) + partition_count * sizeof(checks->checks[0]));

	if (checks)
		checks->partition_count = partition_count;
	return checks;
}

void large_checks_destroy(struct large_checks *checks)
{
	free(checks);
}

static void set_phase(struct large_checks *checks, struct check *check, struct partition *partition,
		      enum check_phase phase)
{
	checks->open += phase != CHECK_DONE;
	checks->open -= check->phase != CHECK_DONE;
	check->phase = phase;
	partition_scan_open(partition, &check->scan);
}

void large_check_begin(struct shard *shard, struct partition *partition)
{
	struct large_checks *checks = shard->large_checks;
	struct partition_stats stats;
	uint32_t i = 0;

	partition_stats(partition, &stats);
	while (shard->partitions[i] != partition)
		i++;
	set_phase(checks, &checks->checks[i], partition,
		  stats.parts + stats.manifests > 0 ? CHECK_MANIFESTS : CHECK_DONE);
}

/* Whether the item is to go. */
static bool is_wrong(const struct shard *shard, const struct partition *partition,
		     const struct item *item, enum check_phase phase)
{
	struct large_manifest manifest;

	if (phase == CHECK_PARTS)
		return (item_flags(item) & ITEM_PART) && (item_flags(item) & ITEM_VISITED);
	if (!item_is_manifest(item))
		return false;
	manifest = large_manifest_of(item);
	return large_parts_claim(shard, partition, &manifest) < large_part_count(&manifest);
}

static uint32_t walk(struct shard *shard, struct partition *partition, struct check *check,
		     uint32_t slot_max)
{
	struct item *items[SLOT_WALK_ITEMS];
	uint32_t first = check->scan.next;
	uint32_t wrong = 0;
	uint32_t count = partition_scan_next(partition, &check->scan, slot_max,
					     (const struct item **)items, SLOT_WALK_ITEMS);

	for (uint32_t i = 0; i < count; i++)
		__builtin_prefetch(items[i], 1);
	for (uint32_t i = 0; i < count; i++) {
		if (is_wrong(shard, partition, items[i], check->phase))
			items[wrong++] = items[i];
	}
	shard_remove_all(shard, partition, items, wrong);
	return check->scan.next - first;
}

uint32_t large_check_background(struct shard *shard, uint32_t slot_max)
{
	struct large_checks *checks = shard->large_checks;
	struct partition *partition;
	struct check *check;

	if (checks->open == 0)
		return 0;
	partition = shard->partitions[checks->next];
	check = &checks->checks[checks->next];
	if (check->phase == CHECK_DONE || partition_is_resting(partition)) {
		checks->next = (checks->next + 1) % checks->partition_count;
		return 1;
	}
	if (!partition_scan_is_done(&check->scan))
		return walk(shard, partition, check, slot_max);
	set_phase(checks, check, partition,
		  check->phase == CHECK_MANIFESTS ? CHECK_PARTS : CHECK_DONE);
	return 1;
}
