/* SPDX-License-Identifier: BSD-3-Clause */
/* What a replica manager asks of its full syncs, in place of the product's functions. A full sync
 * is one batch.
 */
#include <stdlib.h>

#include "tests/model/managers/managers.h"

static struct host *host_of_syncs(const struct full_syncs *all)
{
	return container_of(all, struct host, syncs);
}

void sync_tick(const struct host *host)
{
	struct state *state = &host->model->state;
	struct sync_end *sync = &host->site->sync;
	struct site *target = &state->sites[sync->peer];

	if (!sync->is_source || sync->is_applied || target->sync.copy != sync->copy ||
	    !bus_carries(state, host->index, sync->peer))
		return;
	target->worker.version = host->site->worker.version;
	sync->is_applied = bus_carries(state, sync->peer, host->index);
}

struct full_sync *full_sync_find(const struct full_syncs *all, uint32_t partition __rte_unused)
{
	struct host *host = host_of_syncs(all);
	const struct sync_end *end = &host->site->sync;
	struct full_sync *sync = &host->sync;

	if (end->copy == 0)
		return NULL;
	sync->name = (struct full_sync_name){ 0, end->copy, id_of(end->peer) };
	sync->is_source = end->is_source;
	sync->state = end->is_applied ? FULL_SYNC_APPLIED : FULL_SYNC_RUNNING;
	sync->batch_last = 1;
	sync->batch_acked = end->is_applied;
	sync->waiting_ms = end->begun_ms;
	return sync;
}

static bool begin(const struct host *host, struct full_sync_name name, bool is_source)
{
	if (host->site->sync.copy != 0)
		return false;
	host->site->sync = (struct sync_end){ .copy = name.copy,
					      .peer = index_of(name.peer),
					      .is_source = is_source,
					      .begun_ms = host->model->state.now_ms };
	sync_tick(host);
	return true;
}

bool full_sync_send(struct full_syncs *all, struct full_sync_name name,
		    enum sync_way way __rte_unused, bool adds_flush __rte_unused)
{
	return begin(host_of_syncs(all), name, true);
}

bool full_sync_receive(struct full_syncs *all, struct full_sync_name name,
		       enum sync_way way __rte_unused, uint64_t kept_version __rte_unused)
{
	return begin(host_of_syncs(all), name, false);
}

/* No stream of the model is ever backed up. */
void full_sync_scan_again(struct full_sync *sync __rte_unused)
{
	abort();
}

void full_sync_end(struct full_syncs *all, uint32_t partition __rte_unused)
{
	const struct host *host = host_of_syncs(all);

	host->site->sync = (struct sync_end){ 0 };
}
