/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the list of a node's full syncs, and passes their work to their carriers. */
#include "controlplane/migration/sync/full_sync.h"

#include <stdlib.h>

#include "controlplane/migration/sync/pipe_sync.h"
#include "controlplane/migration/window/window_sync.h"

static const struct sync_carrier *carrier_of(const struct full_sync *sync)
{
	return sync->way == SYNC_BY_WINDOW ? &window_carrier : &pipe_carrier;
}

void full_sync_set_state(struct full_sync *sync, enum full_sync_state state)
{
	sync->state = state;
	sync->all->has_news |= state >= FULL_SYNC_APPLIED;
}

void full_sync_fail(struct full_sync *sync, enum migration_reason reason)
{
	sync->reason = reason;
	full_sync_set_state(sync, FULL_SYNC_FAILED);
}

struct full_sync *full_sync_find(const struct full_syncs *all, uint32_t partition)
{
	struct full_sync *sync = all->first;

	while (sync && sync->name.partition != partition)
		sync = sync->next;
	return sync;
}

struct full_sync *full_sync_find_end(struct full_syncs *all, struct full_sync_name name,
				     bool is_source, bool is_piped)
{
	struct full_sync *sync = full_sync_find(all, name.partition);

	if (sync && sync->name.copy == name.copy && sync->name.peer == name.peer &&
	    sync->is_source == is_source && (sync->way != SYNC_BY_WINDOW) == is_piped &&
	    sync->state != FULL_SYNC_ENDING)
		return sync;
	all->counters.unknown++;
	return NULL;
}

bool full_sync_wants_turn(const struct full_sync *sync)
{
	return carrier_of(sync)->wants_turn(sync);
}

void full_sync_poll(struct full_sync *sync, struct sync_turn turn)
{
	sync->pace = carrier_of(sync)->poll(sync, turn);
}

void full_sync_scan_again(struct full_sync *sync)
{
	assert(sync->state == FULL_SYNC_APPLIED);
	full_sync_set_state(sync, FULL_SYNC_RUNNING);
	sync->pace = MIGRATION_HURRIES;
}

static bool create_sync(struct full_syncs *all, const struct full_sync *plan)
{
	struct full_sync *sync = full_sync_find(all, plan->name.partition)
					 ? NULL
					 : calloc(1, carrier_of(plan)->size);

	if (!sync)
		return false;
	*sync = *plan;
	sync->next = all->first;
	sync->all = all;
	sync->pace = MIGRATION_HURRIES;
	all->first = sync;
	if (!carrier_of(sync)->begin(sync))
		full_sync_end(all, sync->name.partition);
	return sync->state == FULL_SYNC_RUNNING;
}

bool full_sync_send(struct full_syncs *all, struct full_sync_name name, enum sync_way way,
		    bool adds_flush)
{
	return create_sync(all, &(struct full_sync){ .name = name,
						     .is_source = true,
						     .way = way,
						     .adds_flush = adds_flush });
}

bool full_sync_receive(struct full_syncs *all, struct full_sync_name name, enum sync_way way,
		       uint64_t kept_version)
{
	return create_sync(
		all, &(struct full_sync){ .name = name, .way = way, .kept_version = kept_version });
}

void full_sync_end(struct full_syncs *all, uint32_t partition)
{
	struct full_sync *sync = full_sync_find(all, partition);

	if (!sync || sync->state == FULL_SYNC_ENDING)
		return;
	sync->state = FULL_SYNC_ENDING;
	sync->pace = MIGRATION_HURRIES;
	carrier_of(sync)->end(sync);
}

static void destroy(struct full_sync **link)
{
	struct full_sync *sync = *link;

	carrier_of(sync)->fini(sync);
	*link = sync->next;
	free(sync);
}

void full_syncs_reap(struct full_syncs *all)
{
	struct full_sync **link = &all->first;

	while (*link) {
		if ((*link)->state == FULL_SYNC_ENDING && (*link)->pace == MIGRATION_RESTS) {
			destroy(link);
			all->has_news = true;
		} else {
			link = &(*link)->next;
		}
	}
}

void full_syncs_fini(struct full_syncs *all)
{
	while (all->first)
		destroy(&all->first);
}
