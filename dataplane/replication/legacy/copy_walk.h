/* SPDX-License-Identifier: BSD-3-Clause */
/* The items of a new backup for a node of release 772d6b6, which takes no full sync: the owner's worker sends them by the lane. */
#ifndef DATAPLANE_REPLICATION_LEGACY_COPY_WALK_H
#define DATAPLANE_REPLICATION_LEGACY_COPY_WALK_H

#include "dataplane/replication/replication_state.h"

/* The worker walks the partition's slots once, a few each turn. A write to a slot that the walk has passed, or will not reach, goes into the lane at
 * once; one before it is found when the walk comes there. One thread does both, so the records of a key are in the order of its writes.
 *
 * Thread safety: the partition's worker alone.
 */

/* The stream was just opened. */
void copy_walk_begin(struct copy_stream *stream);

/* Walks on over 'slot_max' slots at most, as long as the lane has room beside that for writes. Returns the bytes of keys and values; adds to '*items'. */
uint64_t copy_walk_slots(struct copy_stream *stream, uint32_t slot_max, uint64_t *items);

/* Some slots, if the pace allows it. True: the walk has come to the end. */
bool copy_walk_on(const struct core *core, struct copy_out *out);

#endif
