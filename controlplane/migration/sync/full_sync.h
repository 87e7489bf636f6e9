/* SPDX-License-Identifier: BSD-3-Clause */
/* Full syncs: the items that a partition has, on their way over the bus to a new backup or to the target of a move. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_FULL_SYNC_H
#define CONTROLPLANE_MIGRATION_SYNC_FULL_SYNC_H

#include "controlplane/migration/sync/batch_buffer.h"
#include "controlplane/migration/sync/batch_scan.h"
#include "controlplane/migration/sync/command_submit.h"
#include "controlplane/util/token_bucket.h"
#include "controlplane/util/world.h"

/*      source                                      target
 *      scans the next slots    BATCH n ----------> a worker applies it; the newer version of a key wins
 *      a window is under way   <---------- ACK n   all up to n is applied
 *
 * Batches are taken in order. They travel over a reliable stream, so they are sent again only when
 * that may have lost frames, and never because an ACK is late: a repetition would lengthen the
 * queue that delays it. The replica manager begins a full sync at both ends and ends it. New writes
 * go beside it, from worker to worker (replication_feed.h).
 *
 * Thread safety: none; the control thread owns all of it. It knows no socket. Members are for
 * reading.
 */
enum full_sync_state {
	FULL_SYNC_RUNNING,
	FULL_SYNC_SCANNED, /* source: the last batches are under way */
	FULL_SYNC_APPLIED, /* source: the target has all that the scan found */
	FULL_SYNC_FAILED,
	FULL_SYNC_ENDING, /* until no worker has anything of it */
};

/* The 'attempt' of its frames, whose 'job' is the number of the copy. */
#define FULL_SYNC_ATTEMPT UINT32_MAX

/* Which one it is. A node has at most one for each partition. */
struct full_sync_name {
	uint32_t partition;
	uint64_t copy;
	uint64_t peer; /* node id */
};

struct full_sync {
	struct full_sync *next;
	struct full_syncs *all;
	struct full_sync_name name;
	bool is_source;
	enum full_sync_state state;
	enum migration_reason reason; /* why it has failed */
	uint64_t items;
	uint64_t bytes;
	uint64_t batch_last;  /* made, or taken */
	uint64_t batch_acked; /* applied at the target */
	uint64_t scanned_at;  /* full_syncs.scan_count after its last step */
	enum migration_pace pace;

	union {
		struct {
			struct batch_scan scan;
			bool is_batch_due; /* the window and the rate allow the next one */
			struct token_bucket rate;
			uint64_t waiting_ms; /* for the same ACK, or since it is APPLIED */
		} source;
		struct {
			/* by the batch's number, in turn */
			struct batch_buffer buffers[MIGRATION_WINDOW_MAX];
			struct partition_command commands[MIGRATION_WINDOW_MAX];
			uint64_t submitted; /* the last batch that the worker has got, */
			uint64_t finished;  /* and is done with */
			bool is_pressing;
		} target;
	};
};

struct full_sync_counters {
	uint64_t bytes_sent;
	uint64_t items_sent;
	uint64_t batches_acked;
	uint64_t records_received;
	uint64_t unknown; /* frames of a full sync that is not here */
};

/* All of a node. Its owner fills in the first part; the rest is zero. */
struct full_syncs {
	const struct migration_options *options;
	struct dataplane *dataplane;
	struct reader *reader;
	const struct world *world;
	void (*send)(void *context, uint64_t node, const uint8_t *bytes, size_t size);
	/* As in struct migrator_host. */
	bool (*is_backlogged)(void *context, uint64_t node);
	void *context;

	struct full_sync *first;
	struct full_sync_counters counters;
	uint64_t scan_count;
	bool has_news; /* one was applied, has failed or is gone; for the owner to clear */
};

/* Once the workers are stopped. */
void full_syncs_fini(struct full_syncs *all);

/* --- For the replica manager --- */

/* NULL: the partition has none. */
struct full_sync *full_sync_find(const struct full_syncs *all, uint32_t partition);

/* Its worker has begun an export, or a copy that merges. 'adds_flush' as in batch_scan.h. False: no memory, or the partition has a full sync. */
bool full_sync_send(struct full_syncs *all, struct full_sync_name name, bool adds_flush);
bool full_sync_receive(struct full_syncs *all, struct full_sync_name name);

/* All is applied, and the worker has begun another export: its batches follow. */
void full_sync_scan_again(struct full_sync *sync);

/* Batches that a worker does not have yet are not applied any more. Does nothing if the partition has none. */
void full_sync_end(struct full_syncs *all, uint32_t partition);

/* --- For whoever gives them frames and time --- */

/* A batch with FULL_SYNC_ATTEMPT. */
void full_syncs_take_batch(struct full_syncs *all, uint64_t sender, const struct sync_batch *batch);
void full_syncs_take_ack(struct full_syncs *all, uint64_t sender, const struct sync_ack *ack);

/* What was sent to the node may be lost. Sources repeat their open batches, and targets their last ACK. */
void full_syncs_connected(struct full_syncs *all, uint64_t node);
/* options->bytes_per_s has changed. */
void full_syncs_follow_rate(struct full_syncs *all);

/* Whether the next poll would scan, if it may. */
bool full_sync_wants_scan(const struct full_sync *sync);
/* Goes on: a source scans one batch if it 'may_copy', and a target acknowledges. What 'is_pressing' does not wait for a worker's idle time. */
void full_sync_poll(struct full_sync *sync, bool may_copy, bool is_pressing);
/* Frees those that have ended. */
void full_syncs_reap(struct full_syncs *all);

#endif
