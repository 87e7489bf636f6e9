/* SPDX-License-Identifier: BSD-3-Clause */
/* How long other threads of this process could have run and had no CPU, as the kernel counts it. */
#ifndef CONTROLPLANE_MIGRATION_CPU_WAIT_H
#define CONTROLPLANE_MIGRATION_CPU_WAIT_H

#include <stdint.h>

/* Thread safety: none. */
struct cpu_wait;

/* Of the threads that run now, but for the caller, which does the copying. NULL when out of memory. */
struct cpu_wait *cpu_wait_create(void);
/* Accepts NULL. */
void cpu_wait_destroy(struct cpu_wait *wait);

/* Microseconds of all threads so far; 0 where the kernel does not count them. */
uint64_t cpu_wait_us(const struct cpu_wait *wait);

#endif
