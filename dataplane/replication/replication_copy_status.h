/* SPDX-License-Identifier: BSD-3-Clause */
/* How far the copy of a partition is that this node sends to another. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H
#define DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_copy.h"
#include "storage/limits.h"

/* Copies of one partition that are sent at once: its backups, and one that is to replace another. Each has a slot. */
#define COPY_SLOTS (BACKUP_COUNT_MAX + 1u)

/* How a node treats the copies that it sends. */
struct copy_settings {
	uint32_t
		lease_ms; /* it answers for so long after it sent a datagram that the backups have acknowledged */
	bool answers_at_once; /* replies wait for the lease only, not for their writes to be copied */
	/* Bytes in a stream, from which on a full sync leaves new writes to another scan. The
	 * streams of a worker together borrow twice as much at most.
	 */
	uint32_t backlog_max;
};

enum copy_state {
	COPY_NONE,
	COPY_SENDING, /* what was there when it was opened is on its way */
	COPY_WHOLE,   /* the other node has acknowledged all of it, and gets each write since */
	COPY_REFUSED, /* the other node does not take it (any more), has no memory for it, or lives anew; until PARTITION_COPY_END */
	/* A write found no room in the stream of a needed copy. This node may be the broken one, so
	 * the copy counts as refused only when the other node has acknowledged all that was in the
	 * stream.
	 */
	COPY_OVERFLOWED,
};

/* Whether the copy lacks writes, and gets no more. */
static inline bool copy_state_is_broken(enum copy_state state)
{
	return state >= COPY_REFUSED;
}

/* Times are of the monotonic clock, in milliseconds, as dataplane_serve_until() has them.
 *
 * Thread safety: each field is naturally atomic, and written by the partition's worker.
 */
struct copy_status {
	uint64_t copy; /* its number */
	enum copy_state state;
	uint64_t answered_ms;   /* when that worker last acknowledged anything new; 0 = never */
	uint64_t version_acked; /* the copy has all writes up to this one */
	enum wire_refusal_reason refusal; /* of COPY_REFUSED; 0 = its stream has overflowed */
};

#endif
