/* SPDX-License-Identifier: BSD-3-Clause */
/* DPDK's environment abstraction layer: its arguments, its start and stop, its log. */
#ifndef CONTROLPLANE_DAEMON_HOST_EAL_H
#define CONTROLPLANE_DAEMON_HOST_EAL_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/util/log.h"
#include "dataplane/dataplane.h"

#define EAL_ARGUMENT_MAX 64u
#define EAL_TEXT_SIZE 8192u

/* How the node will run on this machine. Lcore 0 is the control thread's. */
struct eal_plan {
	int argc;
	char *argv[EAL_ARGUMENT_MAX + 1]; /* terminated by NULL */
	bool huge_pages;
	uint64_t huge_page_bytes;   /* of one */
	uint64_t huge_pages_needed; /* for all of it, whether they are there or not */
	uint64_t numa_nodes;        /* DPDK sees only these; eal_nodes.h says why. */
	enum idle_mode idle;
	uint32_t shared_cpus; /* that the threads without a CPU of their own can keep busy */
	bool are_workers_apart; /* no worker runs on those */
	char text[EAL_TEXT_SIZE]; /* of the arguments */
	size_t text_used;
};

/* Reports on 'errors' when items and packets would find no room on the machine; returns the number of mistakes. Pure. */
uint32_t eal_plan_check_memory(const struct options *options, const struct host *host,
			       FILE *errors);

/* Lets tcp.threads: auto grow with the free CPUs. It adds no thread that would cost the node its huge pages, its start, or a part of
 * node.memory_max. Call it before eal_plan_make().
 */
void eal_plan_add_threads(struct options *options, const struct host *host);

/* Plans and checks what the machine must have for it. 'extra' are the operator's own arguments,
 * 'extra_count' of them, which must outlive the plan. Returns the number of mistakes reported on
 * 'errors'. Pure.
 */
uint32_t eal_plan_make(struct eal_plan *plan, const struct options *options,
		       const struct host *host, int extra_count, char **extra, FILE *errors);

static inline uint32_t eal_worker_lcore(uint32_t worker)
{
	return worker + 1;
}

/* DPDK's log lines as ours. Its drivers call much an error that is none while they try what a
 * device can do, so until eal_log_set_started() all are debug lines and the last error is kept;
 * from then on errors are warnings, as many as a call site may write.
 *
 * Thread safety: DPDK writes under the lock of its stream.
 */
struct eal_log {
	struct log *log;
	FILE *stream;
	size_t used;
	char line[512];         /* not yet ended by a newline */
	char last_error[512];   /* the last line at error level, "" = none ... */
	char error_before[512]; /* ... and the one before it */
	bool is_started;
};

/* Starts the EAL by 'plan'. On failure returns -errno and writes one line, what failed and what to
 * do, into 'error'. Once per process.
 */
int eal_start(struct eal_log *eal_log, const struct eal_plan *plan, struct log *log, char *error,
	      size_t error_size);

/* What the EAL logs from here on is worth a look; see struct eal_log. */
void eal_log_set_started(struct eal_log *eal_log);

/* Gives back what the EAL holds, and removes its runtime directory, which it leaves empty.
 *
 * DPDK's memif driver never takes its listening socket from the EAL's interrupt thread. The EAL's end wakes that thread up and
 * unmaps the memory it then looks at: one in four ends on a busy machine was a crash. So once there was a memif port the memory
 * is left to the end of the process, which must be next.
 */
void eal_stop(struct eal_log *eal_log, bool had_memif);

/* For a process that exits without eal_stop(), while a thread may be anywhere in DPDK: removes the runtime directory alone, if there is one. */
void eal_abandon(void);

#endif
