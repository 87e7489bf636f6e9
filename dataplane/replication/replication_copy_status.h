/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the settings and the progress of outgoing copies, which workers and the control thread
 * share.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H
#define DATAPLANE_REPLICATION_REPLICATION_COPY_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_copy.h"
#include "storage/base/limits.h"

/* An owner sends at most so many copies of one partition at once: its backups, and one that is to
 * replace another.
 */
#define COPY_SLOTS (BACKUP_COUNT_MAX + 1u)

/* How a node treats the copies that it sends. */
struct copy_settings {
	/* An owner may serve for so long after it sent a datagram that its backups acknowledged. */
	uint32_t lease_ms;
	/* If this is set, an owner with a valid lease replies before its backups have the write. */
	bool answers_at_once;
	/* When a stream holds more than so many bytes that no reply waits for, a full sync leaves
	 * new writes to a later scan. A worker's streams together borrow at most twice as much.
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
	/* A write found no room in the stream to a backup. The fault may be this node's, so the
	 * state becomes COPY_REFUSED only when the backup has acknowledged all that was sent.
	 */
	COPY_OVERFLOWED,
};

/* Returns whether the copy lacks writes, and gets no more. */
static inline bool copy_state_is_broken(enum copy_state state)
{
	return state >= COPY_REFUSED;
}

/* This is the progress of one outgoing copy. Times are milliseconds of the monotonic clock.
 *
 * Thread safety: each field is naturally atomic, and written by the partition's worker.
 */
struct copy_status {
	/* This number identifies the copy to its sender and its receiver. */
	uint64_t copy;
	enum copy_state state;
	/* The receiver last acknowledged something new at this time, or never if it is 0. */
	uint64_t answered_ms;
	/* The receiver has acknowledged all writes of the partition up to this version. */
	uint64_t version_acked;
	/* This is the reason for COPY_REFUSED. It is 0 if the stream has overflowed. */
	enum wire_refusal_reason refusal;
};

#endif
