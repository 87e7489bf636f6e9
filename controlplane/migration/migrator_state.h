/* SPDX-License-Identifier: BSD-3-Clause */
/* What a migrator is made of: for the files that make it, migrator.c and migrator_*.c. Others take migrator.h.
 */
#ifndef CONTROLPLANE_MIGRATION_MIGRATOR_STATE_H
#define CONTROLPLANE_MIGRATION_MIGRATOR_STATE_H

#include "controlplane/copies/keeper.h"
#include "controlplane/migration/copy_budget.h"
#include "controlplane/migration/handover_time.h"
#include "controlplane/migration/migration_export.h"
#include "controlplane/migration/migration_import.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/migrator_phases.h"

enum migrator_task_kind {
	TASK_SOURCE, /* one attempt of a source machine */
	TASK_TARGET, /* a target machine, all its attempts */
	TASK_FORGET, /* no machine: data of a partition that somebody else owns, and that no job sees to */
};

/* What works on a partition in the data plane. */
struct migrator_task {
	struct migrator_task *next;
	struct migrator *migrator;
	enum migrator_task_kind kind;
	uint32_t partition;
	uint64_t job;
	uint32_t attempt;                /* of a source */
	struct migration_export *export; /* of a source */
	struct migration_import *import; /* of the others */
	enum migration_pace pace;
	bool is_over; /* to be destroyed when it rests */
	uint32_t phase;          /* the state that its machine was last seen in, ... */
	uint64_t phase_since_ms; /* ... and since when; 0 = it was not seen yet */
	uint64_t scanned_at;     /* the migrator's scan_count after its last batch */
	uint64_t polled_ms;

	/* The rate of the last RATE_MS. */
	uint64_t sampled_ms;
	uint64_t sampled_bytes;
	uint64_t bytes_per_s;
};

/* An event for the machines that waits for its turn. */
struct migrator_event {
	struct migration_jobs_event event;
	uint64_t job; /* of a source's event */
	uint32_t attempt;
	struct migration_source_event source;
	struct migration_target_event target;
};

/* A partition that this node has asked for while the cluster keeps copies. */
struct copied_move {
	uint32_t partition;
	uint64_t job;
	struct node_life source;
	uint64_t started_ms;
	uint64_t bytes;       /* the most that its copy has had, ... */
	uint64_t advanced_ms; /* ... and since when */
};

struct migrator_counters {
	uint64_t out_started;
	uint64_t out_done;
	uint64_t out_failed;
	uint64_t in_started;
	uint64_t in_done;
	uint64_t in_failed;
	uint64_t bytes_sent;
	uint64_t bytes_by_couriers;
	uint64_t bytes_received;
	uint64_t items_sent;
	uint64_t deltas_sent;
	uint64_t records_received;
	uint64_t malformed;
	uint64_t forgotten;
	struct migration_jobs_counters jobs;
	struct keeper_counters copies;
};

struct migrator {
	struct migrator_options options;
	uint64_t self;                    /* node id */
	const struct partition_map *map;  /* the cluster's */
	const struct partition_set *held; /* likewise */
	struct migrator_counters counters;
	struct migrator_phases phases;
	struct migration_jobs *jobs;
	uint64_t generation; /* the jobs' */
	bool is_majority_seen;
	uint64_t majority_since_ms; /* as it was when dead peers were told of last */
	struct cluster_observer observer;
	bool is_stopping;
	bool is_in_turn;
	struct partition_set importing;
	struct partition_set migrating;
	struct partition_set announcing; /* new owners that a majority has to know of */
	struct migrator_task *tasks;
	struct copy_budget budget;
	struct courier_pool *couriers; /* NULL: there are none */
	uint64_t scan_count;           /* batches that the control thread has scanned */
	struct handover_speed speed;

	struct keeper *keeper;
	uint32_t move_count;
	struct copied_move moves[MIGRATION_JOBS_MAX];

	/* The map as the machines know it. */
	uint64_t stamp_told;
	uint32_t count_told;
	struct partition_owner told[PARTITION_COUNT_MAX];
	uint64_t swept_ms;

	/* A ring of events. */
	uint32_t event_first;
	uint32_t event_count;
	uint32_t event_max;
	struct migrator_event *events;

	uint32_t past_count; /* ever; the ring below holds the latest */
	struct migration_past past[MIGRATOR_PAST_MAX];
};

/* What is thought of another node. */
struct migrator_peer {
	enum migration_peer state;
	uint64_t generation;
	/* Of one that is thought dead: it serves nothing from then on; UINT64_MAX: nobody knows. */
	uint64_t stopped_at_ms;
};

static inline uint64_t migrator_now(const struct migrator *migrator)
{
	return world_now_ms(migrator->options.world);
}

/* --- migrator.c: turns --- */

/* Queues an event for the machines; it has its turn when those before it have had theirs. */
void migrator_push(struct migrator *migrator, const struct migrator_event *event);
void migrator_push_news(struct migrator *migrator, const struct migration_jobs_event *news);
/* Does 'actions', then all that follows, until nothing is left to be said to the machines. */
void migrator_take_turn(struct migrator *migrator, const struct migration_jobs_actions *actions);
/* Makes new machines when the node has a later generation than the present ones. */
void migrator_follow_generation(struct migrator *migrator);

/* --- migrator_pace.c: who has a turn --- */

/* Whether migration.cpu holds back the job whose source is that node. */
bool migrator_is_held_back(const struct migrator *migrator, uint64_t source);

/* --- migrator_executor.c: what the machines decide, done --- */

void migrator_execute(struct migrator *migrator, const struct migration_jobs_actions *actions);
/* The partition is not served here any more, if it was. */
void migrator_let_go(struct migrator *migrator, uint32_t partition);

/* --- migrator_tasks.c: what works on the data of partitions --- */

struct migrator_task *migrator_find_task(const struct migrator *migrator,
					 enum migrator_task_kind kind, uint32_t partition);
/* Whether anything works on the partition, if only to clean up. */
bool migrator_has_task(const struct migrator *migrator, uint32_t partition);
/* A task with an import in it; NULL without memory. */
struct migrator_task *migrator_start_import(struct migrator *migrator, enum migrator_task_kind kind,
					    uint32_t partition);
/* A task without anything in it; NULL without memory. */
struct migrator_task *migrator_add_task(struct migrator *migrator, enum migrator_task_kind kind,
					uint32_t partition);
/* Nobody asks anything of it any more. */
void migrator_end_task(struct migrator_task *task);
/* Destroys what has ended and rests; outside of turns. */
void migrator_reap(struct migrator *migrator);
void migrator_destroy_tasks(struct migrator *migrator);
/* Begins to drop data of partitions that other nodes took while this one was cut off. */
void migrator_forget_orphans(struct migrator *migrator);
/* Bytes that items may still take, at most: what is lost between them is not counted. 0 = not known. */
uint64_t migrator_room(const struct migrator *migrator);

/* --- migrator_copies.c: moves in a cluster with copies --- */

/* NULL: no memory. */
struct keeper *migrator_create_keeper(struct migrator *migrator);
void migrator_run_copies(struct migrator *migrator);
/* Whether the keeper sees to the partition's data: no task may. */
bool migrator_is_kept(const struct migrator *migrator, uint32_t partition);
/* 'generation' is the owner's. 0, -ENOSPC or -ENOMEM. */
int migrator_begin_move(struct migrator *migrator, uint32_t partition, uint64_t generation);
/* NULL: there is none. */
struct copied_move *migrator_find_move(struct migrator *migrator, uint32_t partition);
void migrator_view_move(const struct migrator *migrator, const struct copied_move *move,
			struct migration_view *view);
/* Whether the owner has let the partition go. */
bool migrator_is_move_decided(const struct migrator *migrator, const struct copied_move *move);
void migrator_end_move(struct migrator *migrator, struct copied_move *move,
		       enum migration_reason reason);

/* --- migrator_cluster.c: what is heard of the cluster --- */

/* False: nobody knows that node. */
bool migrator_find_peer(const struct migrator *migrator, uint64_t node, struct migrator_peer *peer);
/* Tells the machines what is thought of 'node'. */
void migrator_tell_peer(struct migrator *migrator, uint64_t node);
void migrator_follow_majority(struct migrator *migrator);
/* The node's name, or something to call it by. Returns 'text'. */
const char *migrator_name(const struct migrator *migrator, uint64_t node,
			  char text[NODE_NAME_SIZE]);

/* --- migrator_report.c: the machine has moved --- */

void migrator_report_source(struct migrator *migrator, uint32_t partition);
void migrator_report_target(struct migrator *migrator, uint32_t partition);

#endif
