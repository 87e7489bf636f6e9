/* SPDX-License-Identifier: BSD-3-Clause */
/* Full syncs: the items that a partition has, on their way over the bus to a new backup or to the target of a move. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_FULL_SYNC_H
#define CONTROLPLANE_MIGRATION_SYNC_FULL_SYNC_H

#include "controlplane/migration/sync/command_submit.h"
#include "controlplane/migration/sync/pipe.h"

/* The replica manager begins a full sync at both ends, and ends it. The migrator paces it. A pipe
 * moves its batches: see pipe_ends.h. New writes go beside it, from worker to worker
 * (replication_feed.h).
 *
 * Thread safety: none; the control thread owns all of it. It knows no socket. Members are for
 * reading.
 */

enum full_sync_state {
	FULL_SYNC_RUNNING,
	FULL_SYNC_APPLIED, /* source: the target has all that the scan found */
	FULL_SYNC_FAILED,
	FULL_SYNC_ENDING, /* until no worker has anything of it */
};

/* Which one it is. A node has at most one for each partition. */
struct full_sync_name {
	uint32_t partition;
	uint64_t copy;
	uint64_t peer; /* node id */
};

/* This says how much a full sync may do until its next poll. */
struct sync_turn {
	/* It copies only one batch for each poll that says 'may_copy'. */
	bool is_metered;
	bool may_copy;
	/* Its batches do not wait for a worker's idle time. */
	bool is_pressing;
	/* Its thread offers the CPU to others after each batch. */
	bool gives_way;
};

struct full_sync {
	struct full_sync *next;
	struct full_syncs *all;
	struct full_sync_name name;
	bool is_source;
	enum sync_way way;
	/* A source without a stream sends the flushes that are not over, too. */
	bool adds_flush;
	/* The target has lacked room for this partition before. Such a full sync usually fails again,
	 * so its batches are left out of 'batches_acked', and do not hold up this node's stop.
	 */
	bool is_retry;
	/* The kept copy of a target that catches up has no newer item. */
	uint64_t kept_version;
	enum full_sync_state state;
	enum migration_reason reason; /* why it has failed */
	uint64_t items;               /* with those that the target has kept */
	uint64_t bytes;
	uint64_t batch_last;  /* made, or taken */
	uint64_t batch_acked; /* applied at the target */
	uint64_t scanned_at;  /* full_syncs.scan_count after its last step */
	enum migration_pace pace;

	/* A source has waited for its target since then, or has been APPLIED. */
	uint64_t waiting_ms;

	/* A source has no pipe while it has found nothing to send. */
	struct pipe *pipe;
	bool is_accepted;
	uint64_t table_size;
	struct pipe_orders orders;
	struct pipe_report seen;
};

struct full_sync_counters {
	uint64_t bytes_sent;
	uint64_t bytes_received;
	uint64_t malformed;
	uint64_t items_sent;
	uint64_t items_kept;
	uint64_t batches_acked;
	uint64_t records_received;
	uint64_t unknown; /* tickets for a full sync that is not here */
};

/* All of a node. Its owner fills in the first part; the rest is zero. */
struct full_syncs {
	const struct migration_options *options;
	struct dataplane *dataplane;
	const struct world *world;
	const struct pipe_host *pipes;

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

/* Its worker has begun an export, or a copy that merges. False: no memory, or the partition has a full sync. */
bool full_sync_send(struct full_syncs *all, struct full_sync_name name, enum sync_way way,
		    bool adds_flush);
bool full_sync_receive(struct full_syncs *all, struct full_sync_name name, enum sync_way way,
		       uint64_t kept_version);

/* All is applied, and the worker has begun another export: its batches follow. */
void full_sync_scan_again(struct full_sync *sync);

/* Batches that a worker does not have yet are not applied any more. Does nothing if the partition has none. */
void full_sync_end(struct full_syncs *all, uint32_t partition);

/* --- For whoever gives them time --- */

/* Whether the next poll would copy a batch, if it may. */
bool full_sync_wants_turn(const struct full_sync *sync);
void full_sync_poll(struct full_sync *sync, struct sync_turn turn);
/* Frees those that have ended. */
void full_syncs_reap(struct full_syncs *all);

/* Returns the pipe that has awaited the sender's connection, or NULL. */
struct pipe *full_sync_accept(struct full_syncs *all, uint64_t sender,
			      const struct pipe_ticket *ticket);

#endif
