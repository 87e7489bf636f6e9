/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the failures of each partition, and of all together. */
#include "controlplane/migration/importer.h"

#include <sys/param.h>

#include "controlplane/migration/sync/migration.h"

void importer_reset(struct importer *importer)
{
	*importer = (struct importer){ .prng = importer->prng, .ordered = importer->ordered };
}

static void pause_all(struct importer *importer, uint64_t now_ms)
{
	uint64_t pause_ms = migration_backoff_ms(IMPORTER_RETRY_MS, importer->failures++,
						 IMPORTER_RETRY_MS_MAX);

	importer->retry_at_ms =
		now_ms + pause_ms * 3 / 4 + prng_below(&importer->prng, (uint32_t)pause_ms / 2);
}

void importer_note_end(struct importer *importer, uint64_t now_ms, uint32_t partition,
		       enum importer_end end)
{
	partition_set_remove(&importer->ordered, partition);
	if (end == IMPORTER_ARRIVED)
		importer->failures = 0;
	/* Imports that fail together lengthen the pause only once. */
	if (end == IMPORTER_FAILED && now_ms >= importer->retry_at_ms)
		pause_all(importer, now_ms);
	if ((end == IMPORTER_FAILED || end == IMPORTER_REFUSED) &&
	    importer->tries[partition] < UINT8_MAX)
		importer->tries[partition]++;
}

/* A partition that cannot be moved must not keep back the others. */
static void keep_least_tried(const struct importer *importer, struct rebalance_plan *plan,
			     const struct partition_set *running)
{
	uint8_t least = UINT8_MAX;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < plan->move_count; i++) {
		uint32_t p = plan->moves[i].partition;

		if (!partition_set_has(running, p) && importer->tries[p] < least)
			least = importer->tries[p];
	}
	for (uint32_t i = 0; i < plan->move_count; i++) {
		if (importer->tries[plan->moves[i].partition] <= least)
			plan->moves[kept++] = plan->moves[i];
	}
	plan->move_count = kept;
}

/* Adds what the plan gives to this node to its importing partitions; what is new among them is ordered. */
uint32_t importer_order(struct importer *importer, uint64_t now_ms, struct rebalance_plan *moves,
			const struct partition_set *running, uint32_t parallel_max,
			uint32_t *orders)
{
	struct node self;
	uint32_t count = 0;

	if (moves->move_count == 0 || now_ms < importer->retry_at_ms)
		return 0;
	self = (struct node){ .id = moves->moves[0].to, .importing_partitions = *running };
	keep_least_tried(importer, moves, running);
	rebalance_plan_import(moves, &self, MIN(parallel_max, IMPORTER_PARALLEL_MAX));
	for (uint32_t p = partition_set_next(&self.importing_partitions, 0);
	     p < PARTITION_COUNT_MAX; p = partition_set_next(&self.importing_partitions, p + 1)) {
		if (partition_set_has(running, p))
			continue;
		partition_set_add(&importer->ordered, p);
		orders[count++] = p;
	}
	return count;
}
