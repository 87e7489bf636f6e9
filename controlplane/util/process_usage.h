/* SPDX-License-Identifier: BSD-3-Clause */
/* What this process takes of its machine. */
#ifndef CONTROLPLANE_UTIL_PROCESS_USAGE_H
#define CONTROLPLANE_UTIL_PROCESS_USAGE_H

#include <stdint.h>

/* Bytes of memory, huge pages included. 0 when the kernel does not tell. */
uint64_t process_resident_bytes(void);

/* Resident bytes, each as the kernel tells it. */
struct process_memory {
	uint64_t files; /* pages of the program and its libraries that other processes share */
	uint64_t rings; /* of packet sockets */
	/* of libc and DPDK, stacks, and variables; none of storage/base/mapping.h */
	uint64_t heaps;
};

void process_memory(struct process_memory *memory);

/* Pages of the program and its libraries that were written when they were loaded. The kernel looks at every page of the process for
 * this: call it once, before there are items.
 */
uint64_t process_library_bytes(void);

/* Seconds of CPU time, all threads together. */
double process_cpu_s(void);

#endif
