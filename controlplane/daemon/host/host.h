/* SPDX-License-Identifier: BSD-3-Clause */
/* What this machine has for a node: CPUs, memory, huge pages. */
#ifndef CONTROLPLANE_DAEMON_HOST_HOST_H
#define CONTROLPLANE_DAEMON_HOST_HOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/cgroup.h"

#define HOST_CPU_MAX 1024u
#define HOST_NODE_MAX 1024u /* Linux has no more NUMA nodes. */

struct host {
	uint32_t cpu_count;
	uint16_t cpus[HOST_CPU_MAX]; /* that a node uses by itself, ascending */
	/* By the number of a CPU. */
	bool is_allowed[HOST_CPU_MAX]; /* others that this process may use when it is told to */
	bool is_isolated
		[HOST_CPU_MAX]; /* kept free of other processes: the scheduler moves no thread there, or away */
	uint16_t node_of[HOST_CPU_MAX];      /* of NUMA */
	bool is_second_thread[HOST_CPU_MAX]; /* its core also has a CPU that workers get first */
	int nic_node;               /* of the network card; -1 = not told, or there is none */
	bool nic_needs_physical;    /* DPDK must give it physical addresses, see port_pci.h */
	bool nic_locks_memory;      /* the kernel locks DPDK's memory for it ... */
	uint64_t lockable_bytes;    /* ... of which this process may have so much; 0 = no limit */
	uint32_t cpu_limit_percent; /* of one CPU's time, by control groups; 0 = no limit */
	uint64_t memory_bytes;      /* that this process may use */
	bool memory_is_limited; /* by control groups; LXC shows their limit as the machine's memory */
	uint64_t machine_bytes;       /* of the machine, without its reserved huge pages */
	bool groups_count_huge_pages; /* against their limit of memory */
	uint64_t
		huge_page_bytes; /* of one page, of the size that most memory is reserved in; 0 = the kernel has none */
	uint64_t huge_pages_free; /* neither used nor promised to anyone */
	/* Each NUMA node has so many bytes in free huge pages of any size. */
	uint64_t node_huge_bytes[HOST_NODE_MAX];
};

/* Reads the real machine; what cannot be read is 0. */
void host_read(struct host *host);

/* Takes what is known of memory from the text of /proc/meminfo. */
void host_read_meminfo(struct host *host, const char *meminfo);

/* Looks below 'root' ("" = the real /sys) for huge pages of other sizes than the kernel's usual one, and takes the size that has most free
 * memory.
 */
void host_read_huge_pages(struct host *host, const char *root);

/* Marks the CPUs of a list as the kernel writes it, "0-3,6". */
void host_mark_cpus(bool marks[HOST_CPU_MAX], const char *list);

/* Decides whether 'cpu' is a second thread, given the CPUs of its core. */
void host_note_siblings(struct host *host, uint16_t cpu, const bool is_sibling[HOST_CPU_MAX]);

/* Returns the NUMA node that a device's file numa_node names, or -1. */
int host_read_node_number(const char *path);

/* Takes what is known of the card behind a port, which may have none. */
void host_read_nic(struct host *host, const struct options *options);

/* Makes this process, and all threads it starts, take memory from a NUMA node while there is some. */
void host_prefer_node(int node);

/* Lowers what the machine has to what the control groups of this process allow. */
void host_apply_limits(struct host *host, const struct cgroup_limits *limits);

/* How many threads can run all the time. */
uint32_t host_cpu_time(const struct host *host);

bool host_has_cpu(const struct host *host, uint32_t cpu);

/* Writes CPUs as the kernel lists them, "0-3,6"; 'cpus' ascend. Returns 'text', which is cut at
 * 'size' bytes.
 */
const char *host_cpu_list(const uint16_t *cpus, uint32_t count, char *text, size_t size);

#endif
