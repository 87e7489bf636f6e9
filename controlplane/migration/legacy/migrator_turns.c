/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns: what happens becomes events for the machines, and what they answer is done (migrator_executor.c). */
#include <assert.h>
#include <errno.h>
#include <rte_common.h>
#include <stdlib.h>

#include "controlplane/migration/legacy/legacy_state.h"

/* Timer steps before other events have their turn. */
#define TIMER_STEPS_MAX 64u
/* Answers that may be under way for one machine, and news of the cluster for all of them. */
#define EVENTS_PER_SOURCE 32u
#define EVENTS_PER_TARGET (MIGRATION_TARGET_APPLY_MAX + 8u)
#define EVENTS_OF_NEWS (4u * NODE_COUNT_MAX)

/* ---- events ---- */

void migrator_push(struct migrator *migrator, const struct migrator_event *event)
{
	uint32_t at = (migrator->legacy->event_first + migrator->legacy->event_count) %
		      migrator->legacy->event_max;

	assert(migrator->legacy->event_count < migrator->legacy->event_max);
	migrator->legacy->events[at] = *event;
	migrator->legacy->event_count++;
}

void migrator_push_news(struct migrator *migrator, const struct migration_jobs_event *news)
{
	const struct migrator_event event = { .event = *news };

	migrator_push(migrator, &event);
}

/* A hint of an attempt that is over means nothing to the next one. */
static bool is_stale(const struct migrator *migrator, const struct migrator_event *event)
{
	const struct migration_source *source;

	if (event->event.kind != JOBS_ON_SOURCE)
		return false;
	source = migration_jobs_source(migrator->legacy->jobs, event->event.partition);
	return !source || source->job.job != event->job || source->job.attempt != event->attempt;
}

/* ---- turns ---- */

static void step(struct migrator *migrator, const struct migration_jobs_event *event)
{
	const struct migration_jobs_actions actions =
		migration_jobs_step(migrator->legacy->jobs, migrator_now(migrator), event);

	migrator_execute(migrator, &actions);
}

static void tell_owner(struct migrator *migrator, uint32_t partition)
{
	const struct migration_jobs_event event = { .kind = JOBS_ON_OWNER, .partition = partition };

	migrator->legacy->told[partition] = migrator->map->partitions[partition];
	step(migrator, &event);
}

static bool is_told(const struct migrator *migrator, uint32_t partition)
{
	const struct partition_owner *told = &migrator->legacy->told[partition];
	const struct partition_owner *entry = &migrator->map->partitions[partition];

	return told->epoch == entry->epoch && told->owner == entry->owner;
}

/* No machine decides anything before it knows the map as it is. */
static void follow_map(struct migrator *migrator)
{
	const struct partition_map *map = migrator->map;

	while (migrator->legacy->stamp_told != map->stamp ||
	       migrator->legacy->count_told != map->partition_count) {
		migrator->legacy->stamp_told = map->stamp;
		migrator->legacy->count_told = map->partition_count;
		for (uint32_t p = 0; p < map->partition_count; p++) {
			if (!is_told(migrator, p))
				tell_owner(migrator, p);
		}
	}
}

static void take_events(struct migrator *migrator)
{
	follow_map(migrator);
	while (migrator->legacy->event_count > 0) {
		struct migrator_event event =
			migrator->legacy->events[migrator->legacy->event_first];

		migrator->legacy->event_first =
			(migrator->legacy->event_first + 1) % migrator->legacy->event_max;
		migrator->legacy->event_count--;
		event.event.source = &event.source;
		event.event.target = &event.target;
		if (!is_stale(migrator, &event))
			step(migrator, &event.event);
		follow_map(migrator);
	}
}

static void end_turn(struct migrator *migrator)
{
	const struct migrator_host *host = &migrator->options.host;

	take_events(migrator);
	migrator->legacy->is_in_turn = false;
	host->wake(host->context);
}

void migrator_take_turn(struct migrator *migrator, const struct migration_jobs_actions *actions)
{
	if (migrator->legacy->is_in_turn)
		return;
	migrator->legacy->is_in_turn = true;
	if (actions)
		migrator_execute(migrator, actions);
	end_turn(migrator);
}

/* ---- the machines of this generation ---- */

static int create_jobs(struct migrator *migrator, uint64_t generation)
{
	const struct migrator_options *options = &migrator->options;
	const struct migration_jobs_options jobs_options = {
		.self = migrator->self,
		.generation = generation,
		.seed = world_random_u64(options->world),
		.source_max = options->source_max,
		.target_max = options->target_max,
		.migration = options->migration,
		.map = migrator->map,
		.held = migrator->held,
	};
	struct migration_jobs *jobs;
	int result = migration_jobs_create(&jobs, &jobs_options, migrator_now(migrator));

	if (result != 0)
		return result;
	migration_jobs_destroy(migrator->legacy->jobs);
	migrator->legacy->jobs = jobs;
	migrator->legacy->generation = generation;
	migrator_push_news(migrator, &(struct migration_jobs_event){
					     .kind = JOBS_ON_MAJORITY,
					     .is_ok = migrator->legacy->is_majority_seen });
	return 0;
}

/* A node that finds an older life of its own in the cluster outbids it, before it is a member. */
void migrator_follow_generation(struct migrator *migrator)
{
	const struct gossip *gossip = cluster_gossip(migrator->options.cluster);
	uint64_t generation = gossip_self(gossip)->generation;

	if (generation != migrator->legacy->generation && !migrator->legacy->tasks &&
	    !migrator->legacy->is_in_turn)
		create_jobs(migrator, generation);
}

/* ---- frames of other nodes ---- */

/* One of 'message' and 'batch' is NULL. */
static void take_frame(struct migrator *migrator, uint64_t sender,
		       const struct sync_message *message, const struct sync_batch *batch)
{
	bool is_prepare = message && message->kind == SYNC_PREPARE;

	assert(!migrator->legacy->is_in_turn);
	if (migrator->is_stopping && is_prepare)
		return;
	migrator_follow_generation(migrator);
	migrator->legacy->is_in_turn = true;
	take_events(migrator);
	step(migrator,
	     &(struct migration_jobs_event){ .kind = message ? JOBS_ON_MESSAGE : JOBS_ON_BATCH,
					     .message = message,
					     .batch = batch,
					     .sender = sender });
	/* A job that has just begun knows nothing of its peer yet. */
	if (is_prepare)
		migrator_tell_peer(migrator, sender);
	end_turn(migrator);
}

bool legacy_take_message(struct migrator *migrator, uint64_t sender, const struct sync_frame *frame)
{
	struct sync_message message;
	int result = sync_message_decode(&message, frame);

	if (result != 0 || message.sender != sender)
		return result == -ENOTSUP;
	take_frame(migrator, sender, &message, NULL);
	return true;
}

void legacy_take_batch(struct migrator *migrator, uint64_t sender, const struct sync_batch *batch)
{
	take_frame(migrator, sender, NULL, batch);
}

/* ---- time ---- */

static uint64_t source_of(const struct migrator_task *task)
{
	const struct migration_target *target =
		migration_jobs_target(task->migrator->legacy->jobs, task->partition);

	return target ? target->job.source : task->migrator->self;
}

/* What a target does not acknowledge holds its source back. */
static void poll_task(struct migrator_task *task)
{
	bool has_budget = migrator_has_budget(task->migrator, source_of(task));

	if (task->export) {
		migration_export_allow(task->export, has_budget);
		task->pace = migration_export_poll(task->export);
	} else if (!task->import) {
		task->pace = MIGRATION_RESTS;
	} else if (task->stay.phase == TARGET_RECEIVING && !has_budget) {
		task->pace = MIGRATION_WAITS;
	} else {
		migration_import_press(task->import, task->stay.phase > TARGET_RECEIVING);
		task->pace = migration_import_poll(task->import);
	}
}

void legacy_run(struct migrator *migrator)
{
	struct migration_view view;

	migrator_follow_majority(migrator);
	migrator_follow_generation(migrator);
	migrator_take_turn(migrator, NULL);
	for (struct migrator_task *task = migrator->legacy->tasks; task; task = task->next) {
		poll_task(task);
		if (migrator_view_task(task, &view))
			migrator_measure(migrator, &task->rate, view.bytes);
		migrator_take_turn(migrator, NULL);
	}
	for (uint32_t i = 0;
	     i < TIMER_STEPS_MAX &&
	     migration_jobs_deadline_ms(migrator->legacy->jobs) <= migrator_now(migrator);
	     i++) {
		migrator_push_news(migrator,
				   &(struct migration_jobs_event){ .kind = JOBS_ON_TIMER });
		migrator_take_turn(migrator, NULL);
	}
	migrator_reap(migrator);
}

uint64_t legacy_wait_us(const struct migrator *migrator)
{
	uint64_t deadline_ms = migration_jobs_deadline_ms(migrator->legacy->jobs);
	uint64_t now_ms = migrator_now(migrator);
	uint64_t wait_us = UINT64_MAX;

	if (deadline_ms < now_ms + MIGRATOR_TICK_MS)
		wait_us = deadline_ms > now_ms ? (deadline_ms - now_ms) * 1000 : 0;
	for (const struct migrator_task *task = migrator->legacy->tasks; task; task = task->next)
		wait_us = RTE_MIN(wait_us, migrator_pace_us(migrator, task->pace, source_of(task)));
	return wait_us;
}

/* ---- life ---- */

int legacy_create(struct migrator *migrator)
{
	const struct migrator_options *options = &migrator->options;

	migrator->legacy = calloc(1, sizeof(*migrator->legacy));
	if (!migrator->legacy)
		return -ENOMEM;
	migrator->legacy->event_max = options->source_max * EVENTS_PER_SOURCE +
				      options->target_max * EVENTS_PER_TARGET + EVENTS_OF_NEWS;
	migrator->legacy->events =
		calloc(migrator->legacy->event_max, sizeof(*migrator->legacy->events));
	return migrator->legacy->events
		       ? create_jobs(
				 migrator,
				 gossip_self(cluster_gossip(migrator->options.cluster))->generation)
		       : -ENOMEM;
}

void legacy_destroy(struct migrator *migrator)
{
	if (!migrator->legacy)
		return;
	migrator_destroy_tasks(migrator);
	migration_jobs_destroy(migrator->legacy->jobs);
	free(migrator->legacy->events);
	free(migrator->legacy);
}

void legacy_stop(struct migrator *migrator)
{
	for (const struct migrator_task *task = migrator->legacy->tasks; task; task = task->next)
		migrator_push_news(migrator,
				   &(struct migration_jobs_event){ .kind = JOBS_ON_CANCEL,
								   .partition = task->partition });
	migrator_take_turn(migrator, NULL);
}

static bool is_source_decided(const struct migrator *migrator, uint32_t partition)
{
	const struct migration_source *source =
		migration_jobs_source(migrator->legacy->jobs, partition);

	return !source || migration_source_state(source) > SOURCE_COMMITTING;
}

static bool is_target_decided(const struct migrator *migrator, uint32_t partition)
{
	const struct migration_target *target =
		migration_jobs_target(migrator->legacy->jobs, partition);

	return !target || migration_target_state(target) > TARGET_FINALIZING;
}

bool legacy_is_decided(const struct migrator *migrator)
{
	for (const struct migrator_task *task = migrator->legacy->tasks; task; task = task->next) {
		if (!is_source_decided(migrator, task->partition) ||
		    !is_target_decided(migrator, task->partition))
			return false;
	}
	return true;
}

bool legacy_is_idle(const struct migrator *migrator)
{
	return !migrator->legacy->tasks;
}
