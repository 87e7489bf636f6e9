/* SPDX-License-Identifier: BSD-3-Clause */
/* What the operator, or the plan, wants of the migrations: checked, begun or refused with a reason. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/migration/migrator_state.h"
#include "controlplane/util/refusal.h"

/* ---- import ---- */

static int need_owner(const struct migrator *migrator, uint32_t partition, char *error)
{
	const struct partition_map *map = migrator->map;

	if (map->partition_count == 0)
		return refuse(error, -ENOENT, "this node is not in a cluster");
	if (partition >= map->partition_count)
		return refuse(error, -ENOENT, "there is no such partition: the numbers are 0 to %u",
			      map->partition_count - 1);
	if (partition_map_owner(map, partition) == 0)
		return refuse(error, -ENOENT,
			      "the owner of partition %u is not known yet: try again in a second",
			      partition);
	if (partition_map_owner(map, partition) == migrator->self)
		return refuse(error, -EALREADY, "this node already owns partition %u", partition);
	return 0;
}

static int need_living(const struct migrator *migrator, uint32_t partition,
		       struct migrator_peer *peer, char *error)
{
	uint64_t owner = partition_map_owner(migrator->map, partition);
	char name[NODE_NAME_SIZE];

	if (migrator_find_peer(migrator, owner, peer) && peer->state == MIGRATION_PEER_ALIVE)
		return 0;
	return refuse(error, -EHOSTDOWN,
		      "partition %u belongs to %s, which is not alive: start it again, or give the "
		      "data up with godwitctl partition claim %u --accept-data-loss",
		      partition, migrator_name(migrator, owner, name), partition);
}

static int need_room(const struct migrator *migrator, uint32_t partition, char *error)
{
	if (migrator->is_stopping)
		return refuse(error, -EBUSY, "this node is stopping");
	if (migrator->is_in_turn)
		return refuse(error, -EBUSY, "the cluster is changing: try again");
	if (migrator_has_task(migrator, partition) ||
	    partition_set_has(&migrator->importing, partition))
		return refuse(error, -EBUSY,
			      "partition %u is being migrated: wait, or cancel that with godwitctl "
			      "cancel %u",
			      partition, partition);
	return 0;
}

static int explain(const struct migrator *migrator, int result, uint32_t partition, char *error)
{
	if (result == -ENOSPC)
		return refuse(error, result,
			      "this node is already taking over %u partitions: wait, or raise "
			      "migration.jobs",
			      migrator->options.target_max);
	return refuse(error, result, "cannot import partition %u: %s", partition,
		      strerror(-result));
}

/* The machine may have been named by now, or not yet: the task is known by its partition. */
static int begin_import(struct migrator *migrator, uint32_t partition, uint64_t generation,
			char *error)
{
	struct migrator_task *task = migrator_start_import(migrator, TASK_TARGET, partition);
	struct migration_jobs_actions actions;
	int result;

	if (!task)
		return refuse(error, -ENOMEM, "out of memory");
	result = migration_jobs_import(migrator->jobs, migrator_now(migrator), partition,
				       generation, &actions);
	if (result != 0) {
		migrator_end_task(task);
		return explain(migrator, result, partition, error);
	}
	task->job = migration_jobs_target(migrator->jobs, partition)->job.job;
	migrator->counters.in_started++;
	migrator_take_turn(migrator, &actions);
	return 0;
}

static int begin(struct migrator *migrator, uint32_t partition, uint64_t generation, char *error)
{
	int result;

	if (cluster_backups_wanted(migrator->options.cluster) > 0) {
		result = migrator_begin_move(migrator, partition, generation);
		return result == 0 ? 0 : explain(migrator, result, partition, error);
	}
	if (migrator_is_kept(migrator, partition))
		return refuse(error, -EBUSY,
			      "this node still has a copy of partition %u: try again in a second",
			      partition);
	return begin_import(migrator, partition, generation, error);
}

int migrator_import(struct migrator *migrator, uint32_t partition, char *error)
{
	struct migrator_peer peer = { 0 };
	int result;

	/* What waits has its turn first, and what was done before is not in the way. */
	migrator_take_turn(migrator, NULL);
	if (!migrator->is_in_turn)
		migrator_reap(migrator);
	result = need_owner(migrator, partition, error);
	if (result == 0)
		result = need_living(migrator, partition, &peer, error);
	if (result == 0)
		result = need_room(migrator, partition, error);
	return result == 0 ? begin(migrator, partition, peer.generation, error) : result;
}

/* ---- cancel, claim ---- */

static void tell(struct migrator *migrator, enum migration_jobs_event_kind kind, uint32_t partition)
{
	const struct migrator_event event = { .event = { .kind = kind, .partition = partition } };

	migrator_push(migrator, &event);
	migrator_take_turn(migrator, NULL);
}

static const struct migration_source *open_source(const struct migrator *migrator,
						  uint32_t partition)
{
	const struct migration_source *source = migration_jobs_source(migrator->jobs, partition);

	return source && migration_source_state(source) != SOURCE_DONE ? source : NULL;
}

static const struct migration_target *open_target(const struct migrator *migrator,
						  uint32_t partition)
{
	const struct migration_target *target = migration_jobs_target(migrator->jobs, partition);

	return target && migration_target_state(target) != TARGET_DONE ? target : NULL;
}

static int refuse_none(uint32_t partition, char *error)
{
	return refuse(error, -ENOENT,
		      "no migration of partition %u is running here; godwitctl migrations lists "
		      "all that run",
		      partition);
}

int migrator_cancel(struct migrator *migrator, uint32_t partition, char *error)
{
	const struct migration_source *source = open_source(migrator, partition);
	const struct migration_target *target = open_target(migrator, partition);
	struct copied_move *move = migrator_find_move(migrator, partition);

	if (!source && !target && !move)
		return refuse_none(partition, error);
	if (move && !migrator_is_move_decided(migrator, move)) {
		migrator_end_move(migrator, move, MIGRATION_CANCELLED);
		return 0;
	}
	if (move || (source ? source->epoch_decided != 0 || source->outcome != SOURCE_UNDECIDED
			    : target->epoch_taken != 0))
		return refuse(error, -EALREADY,
			      "too late: partition %u already has its new owner, or its migration "
			      "is already ending",
			      partition);
	tell(migrator, JOBS_ON_CANCEL, partition);
	return 0;
}

/* Until this node hears who serves a partition that it has handed to a backup, the map names this node, and the partition looks lost. */
static bool is_handing_over(const struct migrator *migrator, uint32_t partition)
{
	return partition < migrator->map->partition_count &&
	       partition_map_owner(migrator->map, partition) == migrator->self &&
	       keeper_view(migrator->keeper, partition).is_in_step &&
	       !partition_set_has(migrator->held, partition);
}

int migrator_claim(struct migrator *migrator, uint32_t partition, char *error)
{
	const struct migration_source *source = open_source(migrator, partition);
	const struct migration_target *target = open_target(migrator, partition);

	if (is_handing_over(migrator, partition))
		return refuse(error, -EBUSY,
			      "partition %u is changing its owner, and its data is not lost: see "
			      "godwitctl partitions in a few seconds",
			      partition);
	if (!source && !target)
		return refuse_none(partition, error);
	if (source ? !migration_source_can_be_claimed(source)
		   : !migration_target_can_be_claimed(target))
		return refuse(error, -EBUSY,
			      "the other node in the migration of partition %u is alive, or there "
			      "is nothing to claim from it: wait, or cancel the migration with "
			      "godwitctl cancel %u",
			      partition, partition);
	tell(migrator, JOBS_ON_CLAIM, partition);
	return 0;
}

/* ---- how fast ---- */

void migrator_set_rate(struct migrator *migrator, uint64_t bytes_per_s)
{
	migrator->options.migration.bytes_per_s = bytes_per_s;
	migration_jobs_set_rate(migrator->jobs, migrator_now(migrator), bytes_per_s);
	migrator_take_turn(migrator, NULL);
}
