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
/* A store's whole backup waits so long for memory, and only while a larger index is built. */
#define COPY_KEPT_PATIENCE_MS 30000u

/* Takes the sections of the next COPY of apply->source, or the rest of them. Their writes may only
 * be gathered. False: it is not done yet, and has to come again. One that makes no sense is never
 * done.
 */
bool replication_records_take(struct replication_apply *apply, const uint8_t *at,
			      const uint8_t *end);

/* Does the writes that were gathered. False: one has to wait for memory, and the stream is set back
 * to the COPY before that write's. replication_records_take() may call this too.
 */
bool replication_records_write(struct replication_apply *apply);

#endif
