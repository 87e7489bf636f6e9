/* SPDX-License-Identifier: BSD-3-Clause */
/* What workers note of their requests, for the control plane. */
#ifndef DATAPLANE_INSPECT_INSPECT_WATCH_H
#define DATAPLANE_INSPECT_INSPECT_WATCH_H

#include <stdint.h>

#include "dataplane/core/core_counters.h"
#include "dataplane/worker/request_note.h"
#include "dataplane/worker/request_times.h"

struct dataplane;

/* How long requests took since the start, all workers together. Any thread. */
void dataplane_request_times(const struct dataplane *dataplane, struct request_times *sums);

/* From now on a request that takes 'us' or longer is slow: it is counted and noted; 0 = none is.
 * Any thread.
 */
void dataplane_set_slow(struct dataplane *dataplane, uint32_t us);

/* Copies what 'worker' has noted since the last time, REQUEST_NOTES_MAX notes at most; returns how
 * many. The control thread.
 */
uint32_t dataplane_take_notes(struct dataplane *dataplane, uint32_t worker,
			      struct request_note *notes);

/* Operations that 'worker' has executed since the start. Any thread. */
uint64_t dataplane_executed(const struct dataplane *dataplane, uint32_t worker);

/* What all cores have executed on the partition since the start. Any thread. */
struct partition_traffic dataplane_traffic(const struct dataplane *dataplane, uint32_t partition);

#endif
