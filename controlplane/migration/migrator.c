/* SPDX-License-Identifier: BSD-3-Clause */
/* A migrator's life, and the frames of other nodes. */
#include <errno.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/migrator_state.h"
#include "controlplane/migration/sync/full_sync.h"

/* ---- this node and the others ---- */

static const struct membership *members_of(const struct migrator *migrator)
{
	return cluster_members(migrator->options.cluster);
}

const char *migrator_name(const struct migrator *migrator, uint64_t node, char text[NODE_NAME_SIZE])
{
	return membership_name(members_of(migrator), node, text);
}

static void wake(void *context)
{
	const struct migrator_host *host = &((struct migrator *)context)->options.host;

	host->wake(host->context);
}

static enum trial_result try_pipe(void *context, uint64_t node)
{
	return sync_trials_ask(&((struct migrator *)context)->trials, node);
}

static void on_life_ended(void *context)
{
	struct migrator *migrator = context;

	manager_hurry(migrator->manager);
}

/* ---- frames ---- */

struct pipe *migrator_accept_pipe(struct migrator *migrator, uint64_t sender, const uint8_t *ticket,
				  size_t size)
{
	struct pipe_ticket read;

	if (!pipe_ticket_decode(&read, ticket, size)) {
		migrator->syncs.counters.malformed++;
		return NULL;
	}
	return read.copy == SYNC_TRIAL_COPY ? sync_trials_accept(&migrator->trials, sender, &read)
					    : full_sync_accept(&migrator->syncs, sender, &read);
}

/* ---- life ---- */

static struct replica_manager *create_manager(struct migrator *migrator)
{
	const struct migrator_options *options = &migrator->options;

	return manager_create(&(struct manager_options){
		.cluster = options->cluster,
		.dataplane = options->dataplane,
		.world = options->world,
		.log = options->log,
		.syncs = &migrator->syncs,
		.sending_max = options->target_max,
		.giving_max = options->source_max,
		.backlog_max = options->backlog_max,
		.host = { migrator, wake, try_pipe },
	});
}

int migrator_create(struct migrator **migrator, const struct migrator_options *options)
{
	const struct gossip *gossip = cluster_gossip(options->cluster);
	struct migrator *new = calloc(1, sizeof(*new));

	if (!new)
		return -ENOMEM;
	new->options = *options;
	new->self = gossip_self(gossip)->id;
	new->held = cluster_held(options->cluster);
	new->syncs = (struct full_syncs){ .options = &new->options.migration,
					  .dataplane = options->dataplane,
					  .world = options->world,
					  .pipes = &new->options.pipes };
	new->trials.cluster = options->cluster;
	new->trials.syncs = &new->syncs;
	copy_budget_init(&new->budget, options->migration.cpu_permille, migrator_now(new));
	new->manager = create_manager(new);
	if (!new->manager) {
		free(new);
		return -ENOMEM;
	}
	*migrator = new;
	return 0;
}

void migrator_destroy(struct migrator *migrator)
{
	if (!migrator)
		return;
	cluster_observe(migrator->options.cluster, (struct cluster_observer){ 0 });
	while (migrator->jobs) {
		struct migrator_job *job = migrator->jobs;

		migrator->jobs = job->next;
		free(job);
	}
	manager_destroy(migrator->manager);
	sync_trials_fini(&migrator->trials);
	full_syncs_fini(&migrator->syncs);
	free(migrator);
}

void migrator_start(struct migrator *migrator)
{
	cluster_observe(migrator->options.cluster,
			(struct cluster_observer){ migrator, on_life_ended });
}

bool migrator_keep_copy(struct migrator *migrator, uint32_t partition)
{
	return manager_keep_copy(migrator->manager, partition);
}

uint32_t migrator_ended(const struct migrator *migrator)
{
	return migrator->past_count;
}

struct replica_manager *migrator_manager(const struct migrator *migrator)
{
	return migrator->manager;
}

const struct sync_trials *migrator_trials(const struct migrator *migrator)
{
	return &migrator->trials;
}

/* ---- the end ---- */

void migrator_stop(struct migrator *migrator)
{
	migrator->is_stopping = true;
	manager_hurry(migrator->manager);
}

bool migrator_is_decided(const struct migrator *migrator)
{
	struct migration_view move;

	for (uint32_t p = 0; p < cluster_owners(migrator->options.cluster)->partition_count; p++) {
		if (migrator_view_move(migrator, p, &move) &&
		    !(move.is_source && move.phase == SOURCE_DROPPING))
			return false;
	}
	return true;
}

bool migrator_is_idle(const struct migrator *migrator)
{
	return !migrator->jobs && !migrator->syncs.first;
}
