/* SPDX-License-Identifier: BSD-3-Clause */
/* What the files of this folder share. Others take legacy.h. */
#ifndef CONTROLPLANE_MIGRATION_LEGACY_LEGACY_STATE_H
#define CONTROLPLANE_MIGRATION_LEGACY_LEGACY_STATE_H

#include "controlplane/migration/legacy/legacy.h"
#include "controlplane/migration/legacy/migration_export.h"
#include "controlplane/migration/legacy/migration_import.h"
#include "controlplane/migration/legacy/migration_jobs.h"
#include "controlplane/migration/migrator_state.h"

enum migrator_task_kind {
	TASK_SOURCE, /* one attempt of a source machine */
	TASK_TARGET, /* a target machine, all its attempts */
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
	struct migrator_stay stay;
	struct migrator_rate rate;
};

/* An event for the machines that waits for its turn. */
struct migrator_event {
	struct migration_jobs_event event;
	uint64_t job; /* of a source's event */
	uint32_t attempt;
	struct migration_source_event source;
	struct migration_target_event target;
};

struct legacy {
	struct migration_jobs *jobs;
	uint64_t generation; /* the jobs' */
	bool is_majority_seen;
	uint64_t majority_since_ms; /* as it was when dead peers were told of last */
	struct cluster_observer observer;
	bool is_in_turn;
	struct partition_set announcing; /* new owners that a majority has to know of */
	struct migrator_task *tasks;
	uint64_t deltas_sent;

	/* The map as the machines know it. */
	uint64_t stamp_told;
	uint32_t count_told;
	struct partition_owner told[PARTITION_COUNT_MAX];

	/* A ring of events. */
	uint32_t event_first;
	uint32_t event_count;
	uint32_t event_max;
	struct migrator_event *events;
};

/* What is thought of another node. */
struct migrator_peer {
	enum migration_peer state;
	uint64_t generation;
	/* Of one that is thought dead: it serves nothing from then on; UINT64_MAX: nobody knows. */
	uint64_t stopped_at_ms;
};

/* --- migrator_turns.c: turns --- */

/* Queues an event for the machines; it has its turn when those before it have had theirs. */
void migrator_push(struct migrator *migrator, const struct migrator_event *event);
void migrator_push_news(struct migrator *migrator, const struct migration_jobs_event *news);
/* Does 'actions', then all that follows, until nothing is left to be said to the machines. */
void migrator_take_turn(struct migrator *migrator, const struct migration_jobs_actions *actions);
/* Makes new machines when the node has a later generation than the present ones. */
void migrator_follow_generation(struct migrator *migrator);

/* --- migrator_executor.c: what the machines decide, done --- */

void migrator_execute(struct migrator *migrator, const struct migration_jobs_actions *actions);

/* --- migrator_tasks.c: what works on the data of partitions --- */

struct migrator_task *migrator_find_task(const struct migrator *migrator,
					 enum migrator_task_kind kind, uint32_t partition);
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

/* --- migrator_cluster.c: what is heard of the cluster --- */

/* False: nobody knows that node. */
bool migrator_find_peer(const struct migrator *migrator, uint64_t node, struct migrator_peer *peer);
/* Tells the machines what is thought of 'node'. */
void migrator_tell_peer(struct migrator *migrator, uint64_t node);
void migrator_follow_majority(struct migrator *migrator);

/* --- migrator_operator.c --- */

/* False: no machine works on it any more. */
bool migrator_view_task(const struct migrator_task *task, struct migration_view *view);

/* --- migrator_report.c: the machine has moved --- */

void migrator_report_source(struct migrator *migrator, uint32_t partition);
void migrator_report_target(struct migrator *migrator, uint32_t partition);

#endif
