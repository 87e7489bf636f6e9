/* SPDX-License-Identifier: BSD-3-Clause */
/* Only the save ever waits: looks go on, and the trouble is known from the first look to the next good save. */
#include "controlplane/snapshot/snapshot_watch.h"

#include "controlplane/migration/sync/migration.h"

static uint32_t wait_ms_after(uint32_t repairs)
{
	if (repairs < SNAPSHOT_PROMPT_REPAIRS)
		return 0;
	return migration_backoff_ms(2 * SNAPSHOT_LOOK_MS, repairs - SNAPSHOT_PROMPT_REPAIRS,
				    SNAPSHOT_REPAIR_MS_MAX);
}

bool snapshot_watch_see(struct snapshot_watch *watch, enum snapshot_presence presence,
			bool is_needed, uint64_t now_ms)
{
	static const char *const troubles[] = {
		[SNAPSHOT_IS_CHANGED] = "the file was changed",
		[SNAPSHOT_IS_MISSING] = "the file is gone",
		[SNAPSHOT_IS_OTHER] = "another file is in the place of the snapshot",
	};
	bool is_news = presence != watch->presence;

	watch->presence = presence;
	watch->look_at_ms = now_ms + SNAPSHOT_LOOK_MS;
	if (presence == SNAPSHOT_IS_INTACT)
		watch->repairs = 0;
	if (presence == SNAPSHOT_IS_INTACT || !is_news || !is_needed)
		return false;
	if (troubles[presence])
		watch->trouble = troubles[presence];
	if (!watch->wants_repair)
		watch->repair_at_ms = now_ms + wait_ms_after(watch->repairs++);
	watch->wants_repair = true;
	return true;
}

bool snapshot_watch_is_repair_due(const struct snapshot_watch *watch, uint64_t now_ms)
{
	return watch->wants_repair && now_ms >= watch->repair_at_ms;
}

void snapshot_watch_saved(struct snapshot_watch *watch, bool is_ok)
{
	watch->wants_repair = false;
	if (!is_ok)
		return;
	watch->presence = SNAPSHOT_IS_INTACT;
	watch->trouble = NULL;
}
