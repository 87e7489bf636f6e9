/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts what one core has executed on one partition. */
#ifndef DATAPLANE_CORE_PARTITION_TRAFFIC_H
#define DATAPLANE_CORE_PARTITION_TRAFFIC_H

#include <stdint.h>

/* Thread safety: that core adds. Any thread reads single fields, which are naturally atomic. */
struct partition_traffic {
	uint64_t operations;
	uint64_t bytes; /* of values, read and written */
};

static inline void partition_traffic_add(struct partition_traffic *traffic, uint64_t bytes)
{
#ifdef __x86_64__
	/* compilers make three instructions of each such store */
	__asm__("addq %2, %1; incq %0"
		: "+m"(traffic->operations), "+m"(traffic->bytes)
		: "r"(bytes));
#else
	__atomic_store_n(&traffic->operations, traffic->operations + 1, __ATOMIC_RELAXED);
	__atomic_store_n(&traffic->bytes, traffic->bytes + bytes, __ATOMIC_RELAXED);
#endif
}

#endif
