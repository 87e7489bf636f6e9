/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a running node's snapshot up to date: decides when to save, and tells how it went. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_SCHEDULER_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_SCHEDULER_H

#include "controlplane/migration/copies/manager.h"
#include "controlplane/snapshot/snapshot_restore.h"
#include "controlplane/snapshot/snapshot_save.h"
#include "storage/snapshot/snapshot_file.h"

/* All is borrowed. */
struct snapshot_scheduler_options {
	struct snapshot_file *file;
	struct snapshot_restore *restore; /* no step was made yet; the scheduler makes them */
	struct snapshot_head head;        /* of the file that was loaded; all 0 = none */
	const struct snapshot_info *info; /* of that file */
	bool is_without_cluster;          /* there is no file, or it names no cluster */
	bool is_loaded_in_part;           /* items of the file did not fit */
	bool is_of_member;                /* see snapshot_found */
	struct cluster *cluster;
	struct replica_manager *copies;
	struct dataplane *dataplane;
	const struct world *world;
	const struct log *log;
	uint32_t
		interval_ms; /* from the end of a save to the next; 0 = no schedule, as in any cache */
	struct snapshot_prelude prelude;
	/* A tick is due when this eventfd is signalled: see snapshot_job.end_fd. */
	int job_end_fd;
};

enum snapshot_activity {
	SNAPSHOT_IDLE,
	SNAPSHOT_SAVING,  /* or is about to */
	SNAPSHOT_WAITING, /* for the cluster: it saves only if its file is gone */
};

struct snapshot_status {
	enum snapshot_activity activity;
	const char *path;
	uint32_t interval_ms;
	uint64_t bytes_written;        /* by the save under way */
	struct snapshot_head head;     /* of the file; all 0 = there is none */
	uint64_t age_ms;               /* of the file */
	uint32_t partitions;           /* that this node has had ever since it saved them */
	struct snapshot_totals totals; /* of the file */
	uint64_t took_ms;              /* the last good save */
	uint64_t saves;                /* good ones */
	uint64_t failures;
	const struct snapshot_aside *aside;
	int error;           /* of the last save: 0 or -errno */
	const char *failure; /* that error, or what has happened to the file; NULL = all is well */
};

/* Thread safety: none; the control thread owns it. Only expire_file, stop and destroy wait for the disk. */
struct snapshot_scheduler;

/* NULL: no memory. */
struct snapshot_scheduler *
snapshot_scheduler_create(const struct snapshot_scheduler_options *options);
/* Accepts NULL. */
void snapshot_scheduler_destroy(struct snapshot_scheduler *scheduler);

/* Makes sure that no later start uses the items that a cache has loaded, unless a clean stop saves
 * them again. It marks the file, or else deletes it. The caller does this before the first tick, and
 * must not serve after an error. Returns 0 or -errno, and does nothing in a store.
 */
[[nodiscard]] int snapshot_scheduler_expire_file(struct snapshot_scheduler *scheduler);

/* To be called every SNAPSHOT_SCHEDULER_TICK_MS, and when the cluster has news. On a node without a bus fewer ticks do. */
#define SNAPSHOT_SCHEDULER_TICK_MS 20u
void snapshot_scheduler_tick(struct snapshot_scheduler *scheduler);

/* Has all saved that was written up to now: a save that is under way is followed by another one. */
void snapshot_scheduler_order(struct snapshot_scheduler *scheduler);

/* The workers have stopped. Ends what is under way; from now on it saves on order only, at full speed. */
void snapshot_scheduler_stop(struct snapshot_scheduler *scheduler);

void snapshot_scheduler_status(const struct snapshot_scheduler *scheduler,
			       struct snapshot_status *status);

#endif
