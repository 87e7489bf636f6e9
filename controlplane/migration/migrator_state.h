/* SPDX-License-Identifier: BSD-3-Clause */
/* What a migrator is made of: for the files that make it, migrator.c and migrator_*.c. Others take migrator.h.
 */
#ifndef CONTROLPLANE_MIGRATION_MIGRATOR_STATE_H
#define CONTROLPLANE_MIGRATION_MIGRATOR_STATE_H

#include "controlplane/migration/copies/manager.h"
#include "controlplane/migration/copy_budget.h"
#include "controlplane/migration/sync/full_sync.h"
#include "controlplane/migration/handover_time.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/migrator_phases.h"
#include "controlplane/migration/move/contract.h"
#include "controlplane/migration/sync_trials.h"

/* Bytes a second, lately. */
struct migrator_rate {
	uint64_t empty_ms; /* when the attempt was last seen without bytes */
	bool is_measured;  /* A period has passed since the first batch. */
	uint64_t sampled_ms;
	uint64_t sampled_bytes;
	uint64_t bytes_per_s;
};

/* The phase that a job was last seen in. */
struct migrator_stay {
	uint32_t phase;
	uint64_t since_ms; /* 0 = it was not seen yet */
};

/* What the replica manager does not remember of this node's end of a move, or of a new backup: its times, and how it stood before it ended. */
struct migrator_job {
	struct migrator_job *next;
	struct migration_view seen; /* after the replica manager's last run */
	uint64_t started_ms;
	struct migrator_stay stay;
	struct migrator_rate rate;
};

struct migrator_counters {
	uint64_t out_started;
	uint64_t out_done;
	uint64_t out_failed;
	uint64_t in_started;
	uint64_t in_done;
	uint64_t in_failed;
	struct full_sync_counters syncs;
	struct manager_counters copies;
};

struct migrator {
	struct migrator_options options;
	uint64_t self;                    /* node id */
	const struct partition_set *held; /* likewise */
	struct migrator_counters counters;
	struct migrator_phases phases;
	bool is_stopping;

	struct replica_manager *manager;
	struct full_syncs syncs;
	struct sync_trials trials;
	struct copy_budget budget;
	struct handover_speed speed;

	struct migrator_job *jobs;
	struct partition_set importing; /* these three are announced */
	struct partition_set migrating;
	struct partition_set syncing;
	uint32_t past_count; /* ever; the ring below holds the latest */
	struct migration_past past[MIGRATOR_PAST_MAX];
};

static inline uint64_t migrator_now(const struct migrator *migrator)
{
	return world_now_ms(migrator->options.world);
}

/* --- migrator.c --- */

/* The node's name, or something to call it by. Returns 'text'. */
const char *migrator_name(const struct migrator *migrator, uint64_t node, char text[NODE_NAME_SIZE]);

/* --- migrator_pace.c: who has a turn --- */

/* Whether migration.cpu holds back the job whose source is that node. */
bool migrator_is_held_back(const struct migrator *migrator, uint64_t source);

/* --- migrator_jobs.c: what the replica manager does, announced, listed and counted --- */

/* This node asks for the partition. 0, -ENOSPC or -ENOMEM. */
int migrator_begin_move(struct migrator *migrator, uint32_t partition);
/* The record of the job that 'view' shows. NULL: the replica manager has not run since the job began. */
struct migrator_job *migrator_find_job(const struct migrator *migrator,
				       const struct migration_view *view);
/* What the replica manager says of the partition's move, without times. False: this node is no end of one. */
bool migrator_view_move(const struct migrator *migrator, uint32_t partition,
			struct migration_view *move);
/* Ends a move that is not decided. */
void migrator_cancel_move(struct migrator *migrator, const struct migration_view *move);
/* After the replica manager has run. */
void migrator_follow_manager(struct migrator *migrator);

#endif
