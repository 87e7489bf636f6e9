/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a worker interrupt ordinary threads when it wakes up. */
#ifndef DATAPLANE_WORKER_THREAD_URGENCY_H
#define DATAPLANE_WORKER_THREAD_URGENCY_H

#include <stdbool.h>

/* Gives the calling thread the lowest real-time priority. False, and nothing has changed, when
 *
 *  - it lacks the right (CAP_SYS_NICE or RLIMIT_RTPRIO),
 *  - the operator has given it another policy than the ordinary one, or
 *  - another lcore may run on its CPUs. DPDK's rings spin until a thread that was interrupted in them goes on, which it could not. The node's
 *    other threads run on the CPUs of the main lcore.
 */
bool thread_urgency_begin(void);

/* After a thread_urgency_begin() that succeeded. */
void thread_urgency_end(void);

#endif
