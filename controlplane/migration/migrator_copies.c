/* SPDX-License-Identifier: BSD-3-Clause */
/* Moves in a cluster with copies: the keeper does them, and here they are announced, listed and counted like the others. */
#include <errno.h>

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/migration/migrator_state.h"

/* ---- the keeper ---- */

static bool is_migrating(void *context, uint32_t partition)
{
	return migrator_has_task(context, partition);
}

static uint64_t room(void *context)
{
	return migrator_room(context);
}

static void wake(void *context)
{
	const struct migrator_host *host = &((struct migrator *)context)->options.host;

	host->wake(host->context);
}

struct keeper *migrator_create_keeper(struct migrator *migrator)
{
	const struct migrator_options *options = &migrator->options;

	return keeper_create(&(struct keeper_options){
		.cluster = options->cluster,
		.dataplane = options->dataplane,
		.world = options->world,
		.log = options->log,
		.sending_max = options->target_max,
		.bytes_per_s = &options->migration.bytes_per_s,
		.cpu_permille = options->backup_cpu_permille,
		.host = { migrator, is_migrating, room, wake },
	});
}

const struct keeper *migrator_keeper(const struct migrator *migrator)
{
	return migrator->keeper;
}

bool migrator_is_kept(const struct migrator *migrator, uint32_t partition)
{
	return keeper_view(migrator->keeper, partition).role != KEEPER_IDLE;
}

/* ---- moves ---- */

struct copied_move *migrator_find_move(struct migrator *migrator, uint32_t partition)
{
	for (uint32_t i = 0; i < migrator->move_count; i++) {
		if (migrator->moves[i].partition == partition)
			return &migrator->moves[i];
	}
	return NULL;
}

int migrator_begin_move(struct migrator *migrator, uint32_t partition, uint64_t generation)
{
	if (migrator->move_count == migrator->options.target_max)
		return -ENOSPC;
	if (!keeper_want(migrator->keeper, partition, true))
		return -ENOMEM;
	migrator->moves[migrator->move_count++] = (struct copied_move){
		.partition = partition,
		.job = world_random_u64(migrator->options.world) | 1,
		.source = { partition_map_owner(migrator->map, partition), generation },
		.started_ms = migrator_now(migrator),
		.advanced_ms = migrator_now(migrator),
	};
	migrator->counters.in_started++;
	partition_set_add(&migrator->importing, partition);
	cluster_announce(migrator->options.cluster, &migrator->importing, &migrator->migrating);
	return 0;
}

void migrator_view_move(const struct migrator *migrator, const struct copied_move *move,
			struct migration_view *view)
{
	const struct keeper_view kept = keeper_view(migrator->keeper, move->partition);
	uint64_t ms = migrator_now(migrator) - move->started_ms;
	enum migration_target_state state =
		kept.role == KEEPER_FOLLOWING ? TARGET_RECEIVING : TARGET_PREPARING;
	struct partition_stats stats;

	partition_stats(dataplane_partition(migrator->options.dataplane, move->partition), &stats);
	if (kept.is_in_step)
		state = kept.role == KEEPER_FOLLOWING ? TARGET_VERIFIED : TARGET_FINALIZING;
	*view = (struct migration_view){
		.partition = move->partition,
		.job = move->job,
		.attempt = 1,
		.peer = move->source.id,
		.state = migration_target_state_name(state),
		.items_expected = kept.items_expected,
		.bytes_expected = kept.bytes_expected,
		.items = stats.items,
		.bytes = stats.item_bytes,
		.bytes_per_s = ms > 0 && !kept.is_in_step ? stats.item_bytes * 1000 / ms : 0,
		.started_ms = ms,
	};
}

void migrator_end_move(struct migrator *migrator, struct copied_move *move,
		       enum migration_reason reason)
{
	bool is_ok = reason == MIGRATION_NO_REASON;
	struct migration_view view;
	char name[NODE_NAME_SIZE];

	migrator_view_move(migrator, move, &view);
	migrator->past[migrator->past_count++ % MIGRATOR_PAST_MAX] = (struct migration_past){
		.partition = view.partition,
		.job = view.job,
		.peer = view.peer,
		.is_ok = is_ok,
		.reason = reason,
		.items = view.items,
		.bytes = view.bytes,
		.took_ms = view.started_ms,
		.ended_ms = migrator_now(migrator),
	};
	migrator->counters.in_done += is_ok;
	migrator->counters.in_failed += !is_ok;
	if (!is_ok)
		log_info(migrator->options.log, "migration", "a partition could not be taken over",
			 "partition=%u from=%s reason=\"%s\"", view.partition,
			 migrator_name(migrator, view.peer, name), migration_reason_text(reason));
	*move = migrator->moves[--migrator->move_count];
	keeper_want(migrator->keeper, view.partition, false);
	partition_set_remove(&migrator->importing, view.partition);
	cluster_announce(migrator->options.cluster, &migrator->importing, &migrator->migrating);
}

bool migrator_is_move_decided(const struct migrator *migrator, const struct copied_move *move)
{
	enum keeper_role role = keeper_view(migrator->keeper, move->partition).role;

	return role == KEEPER_CLAIMING || role == KEEPER_PROMOTING;
}

/* Why the move cannot end well; MIGRATION_NO_REASON: it may. */
static enum migration_reason find_obstacle(const struct migrator *migrator,
					   const struct copied_move *move)
{
	struct migrator_peer peer;

	if (migrator_is_move_decided(migrator, move))
		return MIGRATION_NO_REASON;
	if (migrator->is_stopping || cluster_phase(migrator->options.cluster) != CLUSTER_MEMBER)
		return MIGRATION_CANCELLED;
	if (partition_map_owner(migrator->map, move->partition) != move->source.id)
		return MIGRATION_SUPERSEDED;
	if (!migrator_find_peer(migrator, move->source.id, &peer) ||
	    peer.state != MIGRATION_PEER_ALIVE || peer.generation != move->source.generation)
		return MIGRATION_PEER_DEAD;
	if (keeper_view(migrator->keeper, move->partition).lacks_memory)
		return MIGRATION_OUT_OF_MEMORY;
	if (cluster_backups_wanted(migrator->options.cluster) == 0)
		return MIGRATION_BUSY;
	return migrator_now(migrator) - move->advanced_ms >=
			       migrator->options.migration.silence_ms_max
		       ? MIGRATION_PEER_SILENT
		       : MIGRATION_NO_REASON;
}

static void watch_move(struct migrator *migrator, struct copied_move *move)
{
	enum migration_reason reason = find_obstacle(migrator, move);
	struct migration_view view;

	migrator_view_move(migrator, move, &view);
	if (view.bytes > move->bytes) {
		move->bytes = view.bytes;
		move->advanced_ms = migrator_now(migrator);
	}
	if (partition_set_has(migrator->held, move->partition) &&
	    partition_map_owner(migrator->map, move->partition) == migrator->self)
		migrator_end_move(migrator, move, MIGRATION_NO_REASON);
	else if (reason != MIGRATION_NO_REASON)
		migrator_end_move(migrator, move, reason);
}

void migrator_run_copies(struct migrator *migrator)
{
	keeper_run(migrator->keeper);
	for (uint32_t i = migrator->move_count; i-- > 0;)
		watch_move(migrator, &migrator->moves[i]);
}
