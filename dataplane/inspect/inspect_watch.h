/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the control plane the workers' request times, slow requests and traffic. */
#ifndef DATAPLANE_INSPECT_INSPECT_WATCH_H
#define DATAPLANE_INSPECT_INSPECT_WATCH_H

#include <stdint.h>

#include "dataplane/core/partition_traffic.h"
#include "dataplane/worker/request_note.h"
#include "dataplane/worker/request_times.h"

struct dataplane;

/* How long requests took since the start, all workers together. Any thread. */
void dataplane_request_times(const struct dataplane *dataplane, struct request_times *sums);

/* Makes the cores count and record requests that take 'us' microseconds or longer. 0 turns that
 * off. Any thread may call it.
 */
void dataplane_set_slow(struct dataplane *dataplane, uint32_t us);

/* Moves the worker's new notes about single requests, such as slow ones, into 'notes'. Returns
 * their number, at most REQUEST_NOTES_MAX. The control thread calls it.
 */
uint32_t dataplane_take_notes(struct dataplane *dataplane, uint32_t worker,
			      struct request_note *notes);

/* Operations that 'worker' has executed since the start. Any thread. */
uint64_t dataplane_executed(const struct dataplane *dataplane, uint32_t worker);

/* Returns the partition's operations and bytes on all cores since the start. Any thread may ask. */
struct partition_traffic dataplane_traffic(const struct dataplane *dataplane, uint32_t partition);

#endif
