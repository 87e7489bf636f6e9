/* SPDX-License-Identifier: BSD-3-Clause */
/* A feed puts the writes of one partition into the stream that leads to one of its copies. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_FEED_H
#define DATAPLANE_REPLICATION_REPLICATION_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_stream.h"
#include "storage/partition_export.h"
#include "storage/partition_listener.h"

/* During so many first scans of a full sync, the feed leaves new writes to the next scan as soon as
 * its backlog exceeds the stream's size. That relieves an overloaded worker.
 */
#define REPLICATION_FEED_YIELDING_SCANS 4u

/* All feeds of a worker record here what a read must know about the recent writes. */
struct feed_changes {
	/* These partitions may have writes that other workers cannot tell yet, a bit each. */
	uint64_t unpublished[PARTITION_COUNT_MAX / 64];
	/* No removal or flush in a partition has a later version than this. It is stored before the
	 * key leaves the index, so any thread may read it after a lookup that found nothing.
	 */
	uint64_t removed[PARTITION_COUNT_MAX];
};

static inline void feed_changes_note(struct feed_changes *changes, uint32_t partition)
{
	changes->unpublished[partition / 64] |= UINT64_C(1) << partition % 64;
}

/* During the full sync a feed carries what the scan will not find (partition_export.h): whole items
 * and removals, which the copy merges with the batches. After it, it carries every write in order
 * (partition_listener.h).
 *
 * At first no write waits for a copy that no reply waits for. When the stream is backed up during a full
 * sync, the feed leaves items out, and another scan finds them by their versions. Removals cannot
 * be found, so the stream keeps room for them; without it the feed is broken. A backup that
 * cannot get in step that way slows the partition's writers instead.
 *
 * Thread safety: the partition's worker alone.
 */
struct replication_feed {
	/* This must be the first field, because the listener is cast to the feed. */
	struct partition_listener listener;
	/* The feed sends the writes of this partition. It is NULL if the feed is closed. */
	struct partition *partition;
	struct replication_stream *stream;
	/* This is the partition's next feed. The first feed gets the writes and passes them on. */
	struct replication_feed *next;
	/* This points to the number of the worker's present turn. */
	const uint64_t *turn;
	struct copy_name name;
	struct feed_changes *changes;
	/* Replies wait for this copy, and writes wait for room in its stream. */
	bool is_needed;
	/* The feed leaves nothing out, and writes are answered RETRY while it is backed up. */
	bool slows_writers;
	/* A write found no room in the stream: the copy lacks it. */
	bool is_broken;

	/* During the full sync, this receives the writes that the partition's scan will not find.
	 */
	struct partition_export export;
	bool is_syncing;
	uint32_t backlog_max;
	uint32_t rescans;
	/* This is the version of the first write that was left to the next scan because the stream
	 * was backed up, or 0 if there is none.
	 */
	uint64_t missed;
	/* The full sync last put a flush into the stream in this turn of the worker. */
	uint64_t flushed_turn;
};

/* Begins to send the partition's new writes through 'stream' to the copy 'name'. '*turn' is the
 * worker's count of turns, and must outlive the feed.
 */
void replication_feed_open(struct replication_feed *feed, struct partition *partition,
			   struct replication_stream *stream, struct copy_name name,
			   const uint64_t *turn, struct feed_changes *changes);
/* Stops sending the partition's writes. Accepts a closed feed. */
void replication_feed_close(struct replication_feed *feed);

/* Begins the full sync for a feed that was just opened to an empty copy. 'backlog_max' is as in
 * struct copy_settings.
 */
void replication_feed_begin_sync(struct replication_feed *feed, uint32_t backlog_max);
/* Returns whether the stream has drained far enough to scan again or to end the full sync. */
bool replication_feed_has_drained(const struct replication_feed *feed);
/* Begins another scan of the full sync, for the writes that were left out of a backed-up stream. */
void replication_feed_sync_again(struct replication_feed *feed);
/* Ends the full sync. From now on the feed carries every write in order. */
void replication_feed_end_sync(struct replication_feed *feed);

/* Returns whether the feed slows its writers, and has a backlog of 1/'share' of its stream's size. */
bool replication_feed_is_backed_up(const struct replication_feed *feed, uint32_t share);

/* Returns whether half of the stream is free. */
bool replication_feed_has_room(const struct replication_feed *feed);

/* Sends a record that changes no item, such as the answer to a write. */
void replication_feed_tell(struct replication_feed *feed, const struct wire_copy_record *record);

/* Has the other node compare its copy with the partition as it is now. */
void replication_feed_check(struct replication_feed *feed);

#endif
