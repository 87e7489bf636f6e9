/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes CPUs by rank. */
#include "controlplane/daemon/host/placement.h"

#include <stdbool.h>
#include <string.h>

#define RANK_COUNT 8u

static bool is_near(const struct host *host, uint16_t cpu)
{
	return host->nic_node < 0 || host->node_of[cpu] == host->nic_node;
}

/* Of a CPU for a worker: 0 is best. */
static uint32_t rank(const struct host *host, uint16_t cpu)
{
	return (host->is_isolated[cpu] ? 0u : 4u) + (host->is_second_thread[cpu] ? 2u : 0u) +
	       (is_near(host, cpu) ? 0u : 1u);
}

static void choose_workers(struct placement *placement, const struct host *host,
			   uint32_t worker_count)
{
	bool is_taken[HOST_CPU_MAX] = { false };
	uint32_t taken = 0, worker = 0;

	for (uint32_t r = 0; r < RANK_COUNT; r++) {
		for (uint32_t i = host->cpu_count; i-- > 0 && taken < worker_count;) {
			is_taken[i] |= rank(host, host->cpus[i]) == r;
			taken += rank(host, host->cpus[i]) == r;
		}
	}
	for (uint32_t i = 0; i < host->cpu_count && worker < WORKER_COUNT_MAX; i++) {
		if (is_taken[i])
			placement->workers[worker++] = host->cpus[i];
	}
}

/* These rules say what the control thread may use of the CPUs that no worker has. The strictest one
 * that leaves it any counts.
 */
enum rule { NEAR_AND_SHARED, SHARED, FREE, ANY };

static void choose_control(struct placement *placement, const struct host *host,
			   const bool is_taken[HOST_CPU_MAX], enum rule rule)
{
	placement->control_count = 0;
	for (uint32_t i = 0; i < host->cpu_count; i++) {
		uint16_t cpu = host->cpus[i];

		if ((is_taken[cpu] && rule < ANY) || (host->is_isolated[cpu] && rule < FREE) ||
		    (!is_near(host, cpu) && rule < SHARED))
			continue;
		placement->control[placement->control_count++] = cpu;
	}
	if (placement->control_count == 0 && rule < ANY)
		choose_control(placement, host, is_taken, rule + 1);
}

void placement_pin(struct placement *placement, const struct host *host, uint32_t worker_count,
		   const struct option_cpus *cores)
{
	bool is_taken[HOST_CPU_MAX] = { false };

	if (cores->count)
		memcpy(placement->workers, cores->cpus, sizeof(placement->workers));
	else
		choose_workers(placement, host, worker_count);
	for (uint32_t worker = 0; worker < worker_count; worker++)
		is_taken[placement->workers[worker] % HOST_CPU_MAX] = true;
	choose_control(placement, host, is_taken, NEAR_AND_SHARED);
	/* Each worker may have a mover, for which a far CPU is better than a part of a near one. */
	if (placement->control_count < worker_count)
		choose_control(placement, host, is_taken, SHARED);
}

void placement_share(struct placement *placement, const struct host *host)
{
	const bool is_taken[HOST_CPU_MAX] = { false };

	choose_control(placement, host, is_taken, SHARED);
}
