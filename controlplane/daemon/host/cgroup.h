/* SPDX-License-Identifier: BSD-3-Clause */
/* What the control groups of this process let it use: a container's limits. */
#ifndef CONTROLPLANE_DAEMON_HOST_CGROUP_H
#define CONTROLPLANE_DAEMON_HOST_CGROUP_H

#include <stdint.h>

#include "storage/memory/memory_figures.h"

/* The smallest limit of the process' own group and of all above it; UINT64_MAX = none. */
struct cgroup_limits {
	uint64_t memory_bytes;  /* where the kernel kills, or slows down */
	uint64_t cpu_percent;   /* of one CPU's time */
	uint64_t huge_bytes;    /* of huge pages of the size asked for */
	bool counts_huge_pages; /* against 'memory_bytes' too */
};

/* Reads the limits from /proc and /sys/fs/cgroup below 'root' ("" = the real ones), of versions 1 and 2. What cannot be read is no
 * limit.
 */
void cgroup_limits_read(struct cgroup_limits *limits, const char *root, uint64_t huge_page_bytes);

/* Lists the groups that can limit this process's memory. Returns false if there is no memory for the
 * list. The caller frees groups->folders in either case.
 */
[[nodiscard]] bool cgroup_memory_groups(struct memory_groups *groups, const char *root);

/* The seconds for which a limit of CPU time has held back this process' group, or the group above it that was held back longest. */
double cgroup_throttled_s(const char *root);

#endif
