/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells work in the background whether requests need the CPUs that it runs on. */
#ifndef DATAPLANE_INSPECT_INSPECT_CPUS_H
#define DATAPLANE_INSPECT_INSPECT_CPUS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/dataplane.h"

/* The cores' request counts are sampled at most every CPU_LOOK_MS. A core is busy if it had a
 * request every CPU_LOOK_BUSY_GAP_MS on average since the last sample.
 */
#define CPU_LOOK_MS 10u
#define CPU_LOOK_BUSY_GAP_MS 4u

/* This is a thread's last sample of the cores' request counts, for dataplane_has_free_cpus(). It
 * begins zeroed, and all cores count as busy until the second sample.
 */
struct cpu_look {
	uint64_t at_ms;
	uint32_t busy_cores;
	uint64_t requests[WORKER_COUNT_MAX];
};

/* Returns how many threads the node's shared CPUs and its limit on buffers allow if each takes
 * 'bytes', and at least 1.
 */
uint32_t dataplane_background_threads(const struct dataplane *dataplane, uint64_t bytes);

/* Tells whether 'threads' threads can run without delaying requests. That is so if no core on the
 * shared CPUs is busy, or if each busy core still has a CPU and one more is left for the kernel and
 * this host's clients. Any thread may ask.
 */
bool dataplane_has_free_cpus(const struct dataplane *dataplane, struct cpu_look *look,
			     uint32_t threads, uint64_t now_ms);

#endif
