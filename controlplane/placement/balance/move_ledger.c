/* SPDX-License-Identifier: BSD-3-Clause */
/* Two moves for each partition. */
#include "controlplane/placement/balance/move_ledger.h"

void move_ledger_note(struct move_ledger *ledger, uint64_t now_ms, uint32_t plan,
		      uint32_t partition, uint64_t from)
{
	struct move_ledger *moves = &ledger[partition];

	if (moves->last.plan == plan)
		return;
	moves->before = moves->last;
	moves->last = (struct ledger_move){ now_ms + MOVE_LEDGER_MS, from, plan };
}

uint32_t move_ledger_count(const struct move_ledger *ledger, uint64_t now_ms,
			   uint32_t partition_count)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < partition_count; p++) {
		count += now_ms < ledger[p].last.until_ms;
		count += now_ms < ledger[p].before.until_ms;
	}
	return count;
}

void move_ledger_limit(const struct move_ledger *ledger, uint64_t now_ms, uint32_t partition,
		       struct plan_partition *limits)
{
	const struct move_ledger *moves = &ledger[partition];

	if (now_ms >= moves->last.until_ms)
		return;
	limits->barred = moves->last.from;
	limits->is_pinned = now_ms < moves->before.until_ms;
}
