/* SPDX-License-Identifier: BSD-3-Clause */
/* What the operator, or the plan, wants of the migrations: checked, begun or refused with a reason. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/migrator_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/util/refusal.h"

/* ---- import ---- */

static int need_owner(const struct migrator *migrator, uint32_t partition, char *error)
{
	const struct cluster_table *owners = cluster_owners(migrator->options.cluster);

	if (owners->partition_count == 0)
		return refuse(error, -ENOENT, "this node is not in a cluster");
	if (partition >= owners->partition_count)
		return refuse(error, -ENOENT, "there is no such partition: the numbers are 0 to %u",
			      owners->partition_count - 1);
	if (cluster_table_owner(owners, partition) == 0)
		return refuse(error, -ENOENT,
			      "the owner of partition %u is not known yet: try again in a second",
			      partition);
	if (cluster_table_owner(owners, partition) == migrator->self)
		return refuse(error, -EALREADY, "this node already owns partition %u", partition);
	return 0;
}

static int need_living(const struct migrator *migrator, uint32_t partition, char *error)
{
	uint64_t owner = cluster_table_owner(cluster_owners(migrator->options.cluster), partition);
	char name[NODE_NAME_SIZE];

	if (member_find_present(cluster_members(migrator->options.cluster), owner))
		return 0;
	return refuse(error, -EHOSTDOWN,
		      "partition %u belongs to %s, which is not alive: start it again, or give the "
		      "data up with godwitctl partition claim %u --accept-data-loss",
		      partition, migrator_name(migrator, owner, name), partition);
}

static int need_room(const struct migrator *migrator, uint32_t partition, char *error)
{
	struct migration_view move;

	if (migrator->is_stopping)
		return refuse(error, -EBUSY, "this node is stopping");
	if (migrator_view_move(migrator, partition, &move))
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
			      migrator_imports_max(migrator));
	return refuse(error, result, "cannot import partition %u: %s", partition,
		      strerror(-result));
}

static int begin(struct migrator *migrator, uint32_t partition, char *error)
{
	int result = migrator_begin_move(migrator, partition);

	return result == 0 ? 0 : explain(migrator, result, partition, error);
}

int migrator_import(struct migrator *migrator, uint32_t partition, char *error)
{
	int result = need_owner(migrator, partition, error);

	if (result == 0)
		result = need_living(migrator, partition, error);
	if (result == 0)
		result = need_room(migrator, partition, error);
	return result == 0 ? begin(migrator, partition, error) : result;
}

int migrator_import_by_hand(struct migrator *migrator, uint32_t partition, char *error)
{
	int result = migrator_import(migrator, partition, error);

	if (result == 0)
		placement_note_move_by_hand(migrator->options.cluster);
	return result;
}

/* ---- cancel, claim ---- */

static int refuse_none(uint32_t partition, char *error)
{
	return refuse(error, -ENOENT,
		      "no migration of partition %u is running here; godwitctl migrations lists "
		      "all that run",
		      partition);
}

int migrator_cancel(struct migrator *migrator, uint32_t partition, char *error)
{
	struct migration_view move;

	if (!migrator_view_move(migrator, partition, &move))
		return refuse_none(partition, error);
	if (migration_is_decided(&move))
		return refuse(error, -EALREADY,
			      "too late: partition %u already has its new owner, or its migration "
			      "is already ending",
			      partition);
	migrator_cancel_move(migrator, &move);
	return 0;
}

/* Until this node hears who serves a partition that it has handed to a backup, the map names this node, and the partition looks lost. */
static bool is_handing_over(const struct migrator *migrator, uint32_t partition)
{
	return partition < cluster_owners(migrator->options.cluster)->partition_count &&
	       cluster_table_owner(cluster_owners(migrator->options.cluster), partition) ==
		       migrator->self &&
	       manager_view(migrator->manager, partition).is_in_step &&
	       !partition_set_has(migrator->held, partition);
}

/* Whether the other node of the move has ended so late that neither of them serves the partition. */
static bool is_stranded(const struct migrator *migrator, const struct migration_view *move)
{
	return move->is_in_doubt &&
	       !member_find_present(cluster_members(migrator->options.cluster), move->peer);
}

bool migrator_has_move_in_doubt(const struct migrator *migrator)
{
	struct migration_view move;

	if (cluster_backups_wanted(migrator->options.cluster) > 0)
		return false;
	for (uint32_t p = 0; p < cluster_owners(migrator->options.cluster)->partition_count; p++) {
		if (migrator_view_move(migrator, p, &move) && is_stranded(migrator, &move))
			return true;
	}
	return false;
}

/* With backups the members see to it. */
static int claim_move(struct migrator *migrator, const struct migration_view *move)
{
	if (!manager_view(migrator->manager, move->partition).has_move_target)
		return cluster_backups_wanted(migrator->options.cluster) > 0 ? -ENOENT : -EBUSY;
	if (!is_stranded(migrator, move))
		return -EBUSY;
	move_insist(migrator->manager, move->partition);
	return 0;
}

int migrator_claim(struct migrator *migrator, uint32_t partition, char *error)
{
	struct migration_view move;
	bool is_moving = migrator_view_move(migrator, partition, &move);
	int result = is_moving ? claim_move(migrator, &move) : -ENOENT;

	if (result == -ENOENT && is_handing_over(migrator, partition))
		return refuse(error, -EBUSY,
			      "partition %u is changing its owner, and its data is not lost: see "
			      "godwitctl partitions in a few seconds",
			      partition);
	if (result == -EBUSY)
		return refuse(error, result,
			      "the other node in the migration of partition %u is alive, or there "
			      "is nothing to claim from it: wait, or cancel the migration with "
			      "godwitctl cancel %u",
			      partition, partition);
	return result == 0 ? 0 : refuse_none(partition, error);
}

bool migrator_has_unfenced_copy(const struct migrator *migrator, uint32_t partition)
{
	struct migration_view move;

	return migrator_view_move(migrator, partition, &move) && !move.is_source &&
	       move.is_in_doubt && !migration_is_decided(&move);
}

/* ---- how fast ---- */

void migrator_set_rate(struct migrator *migrator, uint64_t bytes_per_s)
{
	migrator->options.migration.bytes_per_s = bytes_per_s;
}

void migrator_set_total_rate(struct migrator *migrator, uint64_t bytes_per_s)
{
	migrator->options.migration.total_bytes_per_s = bytes_per_s;
}
