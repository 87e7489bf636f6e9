/* SPDX-License-Identifier: BSD-3-Clause */
/* One partition on its way to its copy: what was there, and every write since, by a lane. */
#ifndef DATAPLANE_REPLICATION_COPY_STREAM_H
#define DATAPLANE_REPLICATION_COPY_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/copy_lane.h"
#include "storage/partition.h"
#include "storage/partition_listener.h"

/* The partition's worker walks its slots once, a few each turn. A write to a slot that the walk has passed, or will not reach, goes into the lane at once;
 * one before it is found when the walk comes there:
 *
 *      slots:   0 ........ next ............ end ............
 *               | sent     | found by the walk | sent        |
 *
 * One thread does both, so the records of a key are in the order of its writes, and the last one is the truth.
 *
 * Thread safety: the partition's worker alone.
 */
struct copy_stream {
	struct partition_listener listener; /* first */
	struct partition *partition;        /* NULL: it is closed */
	struct copy_lane *lane;
	struct copy_stream *next; /* of the same partition; the first one listens for all */
	const uint64_t *turn;     /* of the worker's loop */
	struct copy_name name;
	struct partition_scan scan;
	uint64_t removed;    /* version of the newest removal or flush since it was opened */
	uint64_t items_sent; /* found by the walk */
	uint64_t bytes_sent; /* of their keys and values */
	bool is_broken;      /* a write found no room in the lane: the copy lacks it */
};

/* From now on the partition's writes are sent. '*turn' outlives the stream. */
void copy_stream_open(struct copy_stream *stream, struct partition *partition,
		      struct copy_lane *lane, struct copy_name name, const uint64_t *turn);
/* The same for a copy that already has all that is there: nothing is left to walk. */
void copy_stream_resume(struct copy_stream *stream, struct partition *partition,
			struct copy_lane *lane, struct copy_name name, const uint64_t *turn);
/* Accepts a closed one. */
void copy_stream_close(struct copy_stream *stream);

/* Whether the lane takes more of what was there when the stream was opened. */
bool copy_stream_may_walk(const struct copy_stream *stream);

/* Walks on over 'slot_max' slots at most, as long as the lane has room beside that for writes. True: all was sent, and a check behind it. */
bool copy_stream_walk(struct copy_stream *stream, uint32_t slot_max);

/* Whether the walk has come to the end. */
bool copy_stream_is_whole(const struct copy_stream *stream);

/* A record that changes no item. */
void copy_stream_tell(struct copy_stream *stream, const struct wire_copy_record *record);

/* Has the other node compare its copy with the partition as it is now. */
void copy_stream_check(struct copy_stream *stream);

#endif
