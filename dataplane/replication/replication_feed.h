/* SPDX-License-Identifier: BSD-3-Clause */
/* A feed puts the writes of one partition into the stream that leads to one of its copies. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_FEED_H
#define DATAPLANE_REPLICATION_REPLICATION_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_stream.h"
#include "storage/partition_export.h"
#include "storage/partition_listener.h"

/* A queue in the stream shows that a worker is overloaded, and the writes that are sent twice are a
 * part of its load. So during this many scans the feed leaves items out as soon as its backlog
 * exceeds the stream's size. Each scan is shorter than the one before, and so is the overload.
 */
#define REPLICATION_FEED_YIELDING_SCANS 4u

/* During the full sync a feed carries what the scan will not find (partition_export.h): whole items
 * and removals, which the copy merges with the batches. After it, it carries every write in order
 * (partition_listener.h).
 *
 * No write waits for a copy that no reply waits for. When the stream is backed up during a full
 * sync, the feed leaves items out, and another scan finds them by their versions. Removals cannot
 * be found, so the stream keeps room for them; without it the feed is broken.
 *
 * Thread safety: the partition's worker alone.
 */
struct replication_feed {
	struct partition_listener listener; /* first */
	struct partition *partition;        /* NULL: it is closed */
	struct replication_stream *stream;
	struct replication_feed *next; /* of the same partition; the first one listens for all */
	const uint64_t *turn;          /* of the worker's loop */
	struct copy_name name;
	uint64_t removed; /* version of the newest removal or flush since it was opened */
	bool is_needed;   /* replies wait for it, and writes wait for room in the stream */
	bool is_broken;   /* a write found no room in the stream: the copy lacks it */

	/* The full sync. */
	struct partition_export export;
	bool is_syncing;
	uint32_t backlog_max;
	uint32_t rescans;
	uint64_t missed;       /* version of the first item that was left out; 0 = none was */
	uint64_t flushed_turn; /* of the last flush */
};

/* From now on the partition's writes are sent, to a copy that has all that is there. '*turn'
 * outlives the feed.
 */
void replication_feed_open(struct replication_feed *feed, struct partition *partition,
			   struct replication_stream *stream, struct copy_name name,
			   const uint64_t *turn);
/* Accepts a closed one. */
void replication_feed_close(struct replication_feed *feed);

/* The copy of a feed that was just opened is empty: an export begins. 'backlog_max' as in struct
 * copy_settings.
 */
void replication_feed_begin_sync(struct replication_feed *feed, uint32_t backlog_max);
/* Whether the stream has drained so far that one of the next two may follow, once the copy has all
 * batches.
 */
bool replication_feed_has_drained(const struct replication_feed *feed);
/* Begins another export, of the items that were missed. */
void replication_feed_sync_again(struct replication_feed *feed);
/* None were missed. */
void replication_feed_end_sync(struct replication_feed *feed);

/* Whether half of the stream is free. */
bool replication_feed_has_room(const struct replication_feed *feed);

/* A record that changes no item. */
void replication_feed_tell(struct replication_feed *feed, const struct wire_copy_record *record);

/* Has the other node compare its copy with the partition as it is now. */
void replication_feed_check(struct replication_feed *feed);

#endif
