/* SPDX-License-Identifier: BSD-3-Clause */
/* Applies the records of one COPY datagram to the shard, in their order. Only replication_apply.c
 * calls it, on the worker's thread.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_RECORDS_H
#define DATAPLANE_REPLICATION_REPLICATION_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

struct replication_apply;

/* A record that finds no memory waits so long for what is being freed; then its copy is refused. */
#define COPY_PATIENCE_MS 250u
/* On a node that does not evict, a write to a verified backup waits at most so long for a larger
 * index to be built. Then the copy is refused.
 */
#define COPY_KEPT_PATIENCE_MS 30000u
/* At most so much of the time between two attempts counts towards these. */
#define COPY_PAUSE_MS_MAX 1000u

/* Applies or batches the records from 'at' to 'end', which are the next datagram of apply->source.
 * Returns false if the datagram is malformed, or must be repeated because memory is short.
 */
bool replication_records_take(struct replication_apply *apply, const uint8_t *at,
			      const uint8_t *end);

/* Stores the batch of gathered writes in the shard. Returns false if one must wait for memory; the
 * stream then expects the datagram of that write again.
 */
bool replication_records_write(struct replication_apply *apply);

#endif
