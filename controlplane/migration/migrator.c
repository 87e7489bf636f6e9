/* SPDX-License-Identifier: BSD-3-Clause */
/* The turns of a node's migrations: what happens becomes events for the machines, what they answer is done (migrator_executor.c). */
#include "controlplane/migration/migrator_state.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* Answers that may be under way for one machine, and news of the cluster for all of them. */
#define EVENTS_PER_SOURCE 32u
#define EVENTS_PER_TARGET (MIGRATION_TARGET_APPLY_MAX + 8u)
#define EVENTS_OF_NEWS (4u * NODE_COUNT_MAX)

/* ---- events ---- */

void migrator_push(struct migrator *migrator, const struct migrator_event *event)
{
	uint32_t at = (migrator->event_first + migrator->event_count) % migrator->event_max;

	assert(migrator->event_count < migrator->event_max);
	migrator->events[at] = *event;
	migrator->event_count++;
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
	source = migration_jobs_source(migrator->jobs, event->event.partition);
	return !source || source->job.job != event->job || source->job.attempt != event->attempt;
}

/* ---- turns ---- */

static void step(struct migrator *migrator, const struct migration_jobs_event *event)
{
	const struct migration_jobs_actions actions =
		migration_jobs_step(migrator->jobs, migrator_now(migrator), event);

	migrator_execute(migrator, &actions);
}

static void tell_owner(struct migrator *migrator, uint32_t partition)
{
	const struct migration_jobs_event event = { .kind = JOBS_ON_OWNER, .partition = partition };

	migrator->told[partition] = migrator->map->partitions[partition];
	step(migrator, &event);
}

static bool is_told(const struct migrator *migrator, uint32_t partition)
{
	const struct partition_owner *told = &migrator->told[partition];
	const struct partition_owner *entry = &migrator->map->partitions[partition];

	return told->epoch == entry->epoch && told->owner == entry->owner;
}

/* No machine decides anything before it knows the map as it is. */
static void follow_map(struct migrator *migrator)
{
	const struct partition_map *map = migrator->map;

	while (migrator->stamp_told != map->stamp || migrator->count_told != map->partition_count) {
		migrator->stamp_told = map->stamp;
		migrator->count_told = map->partition_count;
		for (uint32_t p = 0; p < map->partition_count; p++) {
			if (!is_told(migrator, p))
				tell_owner(migrator, p);
		}
	}
}

static void take_events(struct migrator *migrator)
{
	follow_map(migrator);
	while (migrator->event_count > 0) {
		struct migrator_event event = migrator->events[migrator->event_first];

		migrator->event_first = (migrator->event_first + 1) % migrator->event_max;
		migrator->event_count--;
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
	migrator->is_in_turn = false;
	host->wake(host->context);
}

void migrator_take_turn(struct migrator *migrator, const struct migration_jobs_actions *actions)
{
	if (migrator->is_in_turn)
		return;
	migrator->is_in_turn = true;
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
	migration_jobs_destroy(migrator->jobs);
	migrator->jobs = jobs;
	migrator->generation = generation;
	migrator_push_news(migrator,
			   &(struct migration_jobs_event){ .kind = JOBS_ON_MAJORITY,
							   .is_ok = migrator->is_majority_seen });
	return 0;
}

/* A node that finds an older life of its own in the cluster outbids it, before it is a member. */
void migrator_follow_generation(struct migrator *migrator)
{
	const struct gossip *gossip = cluster_gossip(migrator->options.cluster);
	uint64_t generation = gossip_self(gossip)->generation;

	if (generation != migrator->generation && !migrator->tasks && !migrator->is_in_turn)
		create_jobs(migrator, generation);
}

/* ---- frames of other nodes ---- */

static void take_message(struct migrator *migrator, uint64_t sender, const struct sync_frame *frame)
{
	struct sync_message message;
	const struct migration_jobs_event event = { .kind = JOBS_ON_MESSAGE, .message = &message };
	int result = sync_message_decode(&message, frame);

	if (result == -ENOTSUP)
		return;
	if (result != 0 || message.sender != sender) {
		migrator->counters.malformed++;
		return;
	}
	if (migrator->is_stopping && message.kind == SYNC_PREPARE)
		return;
	step(migrator, &event);
	/* A job that has just begun knows nothing of its peer yet. */
	if (message.kind == SYNC_PREPARE)
		migrator_tell_peer(migrator, sender);
}

static void take_records(struct migrator *migrator, uint64_t sender, const struct sync_frame *frame)
{
	struct sync_batch batch;
	const struct migration_jobs_event event = { .kind = JOBS_ON_BATCH,
						    .batch = &batch,
						    .sender = sender };

	if (sync_batch_decode(&batch, frame) != 0)
		migrator->counters.malformed++;
	else
		step(migrator, &event);
}

void migrator_take_frame(struct migrator *migrator, uint64_t sender, const uint8_t *bytes,
			 size_t size)
{
	struct sync_frame frame;

	assert(!migrator->is_in_turn);
	if (sync_frame_decode(&frame, bytes, size) != 0) {
		migrator->counters.malformed++;
		return;
	}
	migrator_follow_generation(migrator);
	migrator->counters.bytes_received += size;
	migrator->is_in_turn = true;
	take_events(migrator);
	if (frame.kind == SYNC_FRAME_CONTROL)
		take_message(migrator, sender, &frame);
	else
		take_records(migrator, sender, &frame);
	end_turn(migrator);
}

/* ---- life ---- */

int migrator_create(struct migrator **migrator, const struct migrator_options *options)
{
	const struct gossip *gossip = cluster_gossip(options->cluster);
	struct migrator *new = calloc(1, sizeof(*new));
	int result;

	if (!new)
		return -ENOMEM;
	new->options = *options;
	new->self = gossip_self(gossip)->id;
	new->map = gossip_map(gossip);
	new->held = cluster_held(options->cluster);
	copy_budget_init(&new->budget, options->migration.cpu_permille, migrator_now(new));
	new->event_max = options->source_max *EVENTS_PER_SOURCE +
			 options->target_max *EVENTS_PER_TARGET + EVENTS_OF_NEWS;
	new->events = calloc(new->event_max, sizeof(*new->events));
	new->keeper = migrator_create_keeper(new);
	result = new->events &&new->keeper ? create_jobs(new, gossip_self(gossip)->generation)
					   : -ENOMEM;
	if (result != 0) {
		migrator_destroy(new);
		return result;
	}
	*migrator = new;
	return 0;
}

void migrator_destroy(struct migrator *migrator)
{
	if (!migrator)
		return;
	migrator_destroy_tasks(migrator);
	keeper_destroy(migrator->keeper);
	migration_jobs_destroy(migrator->jobs);
	free(migrator->events);
	free(migrator);
}

void migrator_set_couriers(struct migrator *migrator, struct courier_pool *couriers)
{
	migrator->couriers = couriers;
}

uint32_t migrator_ended(const struct migrator *migrator)
{
	return migrator->past_count;
}

/* ---- the end ---- */

void migrator_stop(struct migrator *migrator)
{
	migrator->is_stopping = true;
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next)
		migrator_push_news(migrator,
				   &(struct migration_jobs_event){ .kind = JOBS_ON_CANCEL,
								   .partition = task->partition });
	migrator_take_turn(migrator, NULL);
}

static bool is_source_decided(const struct migrator *migrator, uint32_t partition)
{
	const struct migration_source *source = migration_jobs_source(migrator->jobs, partition);

	return !source || migration_source_state(source) > SOURCE_COMMITTING;
}

static bool is_target_decided(const struct migrator *migrator, uint32_t partition)
{
	const struct migration_target *target = migration_jobs_target(migrator->jobs, partition);

	return !target || migration_target_state(target) > TARGET_FINALIZING;
}

bool migrator_is_decided(const struct migrator *migrator)
{
	for (const struct migrator_task *task = migrator->tasks; task; task = task->next) {
		if (!is_source_decided(migrator, task->partition) ||
		    !is_target_decided(migrator, task->partition))
			return false;
	}
	return true;
}

bool migrator_is_idle(const struct migrator *migrator)
{
	return !migrator->tasks;
}
