/* SPDX-License-Identifier: BSD-3-Clause */
/* What the records of one COPY do to the shard. Only replication_apply.c calls it. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_RECORDS_H
#define DATAPLANE_REPLICATION_REPLICATION_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

struct replication_apply;

/* A record that finds no memory waits so long for what is being freed; then its copy is refused. */
#define COPY_PATIENCE_MS 250u
/* The same for the backup of a store, which waits only while a larger index is built. */
#define COPY_KEPT_PATIENCE_MS 30000u

/* Takes the sections of the next COPY of apply->source, or the rest of them. Their writes may only be gathered. False: it is not done yet, and has to
 * come again. One that makes no sense is never done.
 */
bool replication_records_take(struct replication_apply *apply, const uint8_t *at,
			      const uint8_t *end);

/* Does the writes that were gathered. False: one has to wait for memory, and the stream is set back
 * to the COPY before that write's. replication_records_take() may call this too.
 */
bool replication_records_write(struct replication_apply *apply);

#endif
