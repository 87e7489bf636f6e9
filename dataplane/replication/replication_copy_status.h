/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the settings and the progress of outgoing copies, which workers and the control thread
 * share.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H
#define DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_copy.h"
#include "storage/limits.h"

/* Copies of one partition that are sent at once: its backups, and one that is to replace another.
 * Each has a slot.
 */
#define COPY_SLOTS (BACKUP_COUNT_MAX + 1u)

/* How a node treats the copies that it sends. */
struct copy_settings {
	/* The node may answer for so long after it sent a datagram that the backups have
	 * acknowledged.
	 */
	uint32_t lease_ms;
	/* Replies wait for the lease only, not for their writes to be copied. */
	bool answers_at_once;
	/* When a stream's backlog exceeds so many bytes, a full sync leaves new writes to another
	 * scan. The streams of a worker together borrow twice as much at most.
	 */
	uint32_t backlog_max;
};

enum copy_state {
	COPY_NONE,
	/* The full sync is sending the items that existed when the copy was opened. */
	COPY_SENDING,
	/* The other node has acknowledged all items, and gets each new write. */
	COPY_WHOLE,
	/* The other node rejects the copy, has no memory for it, or has restarted. This state lasts
	 * until PARTITION_COPY_END.
	 */
	COPY_REFUSED,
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
	/* This is the copy's number. */
	uint64_t copy;
	enum copy_state state;
	/* The receiver last acknowledged something new at this time, or never if it is 0. */
	uint64_t answered_ms;
	/* The copy has all writes up to this one. */
	uint64_t version_acked;
	/* This is the reason for COPY_REFUSED. It is 0 if the stream has overflowed. */
	enum wire_refusal_reason refusal;
};

#endif
