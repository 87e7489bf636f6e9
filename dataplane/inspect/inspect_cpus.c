/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the busy cores, by comparing their counts of requests with those of the last look. */
#include "dataplane/inspect/inspect_cpus.h"

#include "dataplane/dataplane_state.h"

uint32_t dataplane_background_threads(const struct dataplane *dp, uint64_t bytes)
{
	uint64_t threads = dp->options.shared_cpus;

	if (dp->options.buffer_bytes_max)
		threads = RTE_MIN(threads, dp->options.buffer_bytes_max / bytes);
	return threads > 0 ? (uint32_t)threads : 1;
}

static void count_busy_cores(const struct dataplane *dp, struct cpu_look *look, uint64_t now_ms)
{
	uint32_t first = dp->options.are_workers_apart ? dp->options.worker_count : 0;

	look->busy_cores = 0;
	for (uint32_t i = first; i < dataplane_core_count(dp); i++) {
		const struct core_counters *counters = &dp->workers[i].core->counters;
		uint64_t requests = core_counter_read(counters, COUNT_REQUESTS) +
				    core_counter_read(counters, COUNT_FORWARDS_SENT);

		look->busy_cores +=
			look->at_ms == 0 || (requests - look->requests[i]) * CPU_LOOK_BUSY_GAP_MS >=
						    now_ms - look->at_ms;
		look->requests[i] = requests;
	}
	look->at_ms = now_ms;
}

bool dataplane_has_free_cpus(const struct dataplane *dp, struct cpu_look *look, uint32_t threads,
			     uint64_t now_ms)
{
	if (now_ms - look->at_ms >= CPU_LOOK_MS)
		count_busy_cores(dp, look, now_ms);
	return look->busy_cores == 0 || look->busy_cores + threads < dp->options.shared_cpus;
}
