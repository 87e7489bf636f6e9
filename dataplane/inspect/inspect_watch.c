/* SPDX-License-Identifier: BSD-3-Clause */
/* Collects the cores' request times, notes and traffic for the control plane. */
#include "dataplane/inspect/inspect_watch.h"

#include <string.h>

#include "dataplane/dataplane_state.h"
#include "dataplane/worker/request_watch.h"

void dataplane_request_times(const struct dataplane *dp, struct request_times *sums)
{
	memset(sums, 0, sizeof(*sums));
	for (uint32_t i = 0; i < dataplane_core_count(dp); i++)
		request_times_merge(sums, &dp->workers[i].core->watch->times);
}

void dataplane_set_slow(struct dataplane *dp, uint32_t us)
{
	for (uint32_t i = 0; i < dataplane_core_count(dp); i++)
		request_watch_set_slow(dp->workers[i].core->watch, us);
}

uint32_t dataplane_take_notes(struct dataplane *dp, uint32_t worker, struct request_note *notes)
{
	return request_watch_take(dp->workers[worker].core->watch, notes, REQUEST_NOTES_MAX);
}

uint64_t dataplane_executed(const struct dataplane *dp, uint32_t worker)
{
	const struct core_counters *counters = &dp->workers[worker].core->counters;
	uint64_t sum = 0;

	for (uint32_t i = 0; i < REQUEST_TIME_OPERATIONS; i++)
		sum += core_counter_read(counters, COUNT_OP_GET + i);
	return sum;
}

struct partition_traffic dataplane_traffic(const struct dataplane *dp, uint32_t partition)
{
	uint32_t count = dataplane_core_count(dp);
	struct partition_traffic sum = { 0 };

	for (uint32_t i = 0; i < count; i++) {
		const struct partition_traffic *traffic = &dp->workers[i].core->traffic[partition];

		sum.operations += __atomic_load_n(&traffic->operations, __ATOMIC_RELAXED);
		sum.bytes += __atomic_load_n(&traffic->bytes, __ATOMIC_RELAXED);
	}
	return sum;
}
