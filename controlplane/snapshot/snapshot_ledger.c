/* SPDX-License-Identifier: BSD-3-Clause */
/* Comparisons of tenures. */
#include "controlplane/snapshot/snapshot_ledger.h"

#include <string.h>

static bool goes_on(const struct snapshot_tenure *present, uint32_t breaks)
{
	return present->epoch_last != 0 && present->breaks == breaks;
}

void snapshot_ledger_plan(struct snapshot_ledger *ledger, struct snapshot_plan *plan)
{
	plan->count = 0;
	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		const struct snapshot_tenure *present = &ledger->present[p];

		ledger->breaks_planned[p] = present->breaks;
		if (present->epoch_last != 0)
			plan->rows[plan->count++] = (struct snapshot_partition){
				.partition = p,
				.epoch = present->epoch,
				.epoch_last = present->epoch_last,
			};
	}
}

void snapshot_ledger_confirm(const struct snapshot_ledger *ledger, struct snapshot_plan *plan)
{
	for (uint32_t i = 0; i < plan->count; i++) {
		struct snapshot_partition *row = &plan->rows[i];
		const struct snapshot_tenure *present = &ledger->present[row->partition];

		if (goes_on(present, ledger->breaks_planned[row->partition])) {
			row->epoch_last = present->epoch_last;
			partition_set_remove(&plan->previous, row->partition);
		} else {
			row->epoch = 0;
		}
	}
}

void snapshot_ledger_file(struct snapshot_ledger *ledger, const struct snapshot_plan *plan)
{
	memset(ledger->filed, 0, sizeof(ledger->filed));
	for (uint32_t i = 0; i < plan->count; i++) {
		const struct snapshot_partition *row = &plan->rows[i];

		ledger->filed[row->partition] =
			(struct snapshot_tenure){ row->epoch, row->epoch_last,
						  ledger->breaks_planned[row->partition] };
	}
}

uint32_t snapshot_ledger_changes(const struct snapshot_ledger *ledger, bool with_losses,
				 struct snapshot_change *changes)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		const struct snapshot_tenure *present = &ledger->present[p];
		const struct snapshot_tenure *filed = &ledger->filed[p];
		uint32_t epoch = goes_on(present, filed->breaks) ? present->epoch_last : 0;

		if (filed->epoch_last != 0 && filed->epoch_last != epoch &&
		    (epoch != 0 || with_losses))
			changes[count++] = (struct snapshot_change){ p, epoch };
	}
	return count;
}

void snapshot_ledger_note(struct snapshot_ledger *ledger, const struct snapshot_change *changes,
			  uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		ledger->filed[changes[i].partition].epoch_last = changes[i].epoch_last;
}

bool snapshot_ledger_covers(const struct snapshot_ledger *ledger, uint32_t partition)
{
	return ledger->filed[partition].epoch_last != 0 &&
	       goes_on(&ledger->present[partition], ledger->filed[partition].breaks);
}

uint32_t snapshot_ledger_covered(const struct snapshot_ledger *ledger)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < ledger->partition_count; p++)
		count += snapshot_ledger_covers(ledger, p);
	return count;
}
