/* SPDX-License-Identifier: BSD-3-Clause */
/* How long the kernel's scheduler lets a thread run in one go. */
#ifndef DATAPLANE_WORKER_WORKER_THREAD_SLICE_H
#define DATAPLANE_WORKER_WORKER_THREAD_SLICE_H

#include <stdint.h>

/* Asks for turns of 'ns' on the CPU for the calling thread. Its share of the CPU stays the same,
 * but when it wakes up it interrupts threads with longer turns instead of waiting for the end of
 * theirs. Linux before 6.12 ignores it, and a sandbox may refuse it: the thread then waits as
 * others do.
 */
void thread_slice_set(uint64_t ns);

#endif
