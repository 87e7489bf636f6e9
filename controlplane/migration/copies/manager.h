/* SPDX-License-Identifier: BSD-3-Clause */
/* The replica manager keeps the copies of partitions: finds backups for this node's, is a backup of
 * others', and takes over when their owner fails. It also runs the moves of ../move/.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_MANAGER_H
#define CONTROLPLANE_MIGRATION_COPIES_MANAGER_H

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/failover_log.h"
#include "controlplane/migration/sync/migration.h"
#include "controlplane/table/failover_times.h"
#include "controlplane/util/log.h"
#include "controlplane/util/world.h"

struct dataplane;
struct full_syncs;

/* What this node does for one partition:
 *
 *              invited                    the owner is silent,              its lease
 *      IDLE ------------> FOLLOWING ----- has ended, or lets go ---> CLOSED - is over --> CLAIMING
 *       | ^                 |   ^                                    |  ^  ^                 |
 *       | |    dismissed,   |   +------- a new owner goes on --------+  |  |                 | the table
 *       | +--- or voted out-+                                           |  +-- voted out --+ | agrees
 *       |      (also from CLOSED and CLAIMING)       hands over, or     |                  | v
 *       +--- owns it ---> OWNING ------------------- is voted out ------+               PROMOTING
 *                           ^                                                                |
 *                           +------------ the other backups follow, or are voted out --------+
 *
 * A backup also returns from CLAIMING to CLOSED: when a new owner asks it to go on, or when its own
 * owner has left it out and may name it again.
 *
 * A copy that is voted out may keep its items in IDLE, and go to CLAIMING as a last resort: see
 * spare_copy.h. That reports a loss, so the following rules do not cover it.
 *
 * Four rules keep every acknowledged write:
 * 1. Replies wait for a backup from before an entry names it until the table has one that does not.
 * 2. Only an instance that the newest entry names takes the partition with data.
 * 3. It serves only when the former owner cannot answer any more. In a move, the table names it
 *    earlier: see ../move/hand_over_swap.c.
 * 4. No node gives up another one that has the data, unless that has ended, says so itself, is replaced, or is lost to a majority.
 *
 * Without backups the target of a move is named by no entry before its own, and no reply waits for
 * it: see ../move/hand_over_single.c. COPY_MOVE_TARGET and has_move_target are about that case
 * alone. With backups, the target becomes a backup first.
 * held_copy.h has the states of a node that holds items which it
 * does not serve, and ownership.h the way to change an entry.
 */
enum manager_role {
	MANAGER_IDLE,
	MANAGER_OWNING,
	MANAGER_FOLLOWING,
	MANAGER_CLOSED,
	MANAGER_CLAIMING,
	MANAGER_PROMOTING,
	MANAGER_DROPPING, /* on the way to IDLE */
	MANAGER_ROLE_COUNT,
};

/* The longest lease on a stream, and the longest wait for its end. A failover goes by the owner's
 * own times, which may be shorter.
 */
#define MANAGER_LEASE_MS FAILOVER_STREAM_LEASE_MS_MAX
#define MANAGER_CLAIM_MS FAILOVER_CLAIM_MS_MAX

/* None of them calls the replica manager, except to look. */
struct manager_host {
	void *context;
	/* manager_wait_us() is less than it was. */
	void (*wake)(void *context);
	/* See sync_trials_ask(). */
	enum trial_result (*try_pipe)(void *context, uint64_t node);
};

struct manager_options {
	struct cluster *cluster;
	struct dataplane *dataplane;
	const struct world *world;
	struct log *log;
	struct full_syncs *syncs;
	uint32_t sending_max; /* No new backup begins while this node runs so many scans. */
	uint32_t giving_max;  /* No move begins while it has so many new copies. */
	uint32_t backlog_max; /* see struct copy_settings */
	struct manager_host host;
};

struct manager_counters {
	uint64_t begun;
	uint64_t resumed;
	uint64_t failed;
	uint64_t
		differed; /* copies that were not equal to their partition: never, unless there is a fault */
	uint64_t failovers;
	uint64_t
		forgotten; /* partitions that another node took while this one served them without backups */
	uint64_t deltas_sent;
	uint64_t refused_busy; /* these two count WANTs */
	uint64_t refused_owner;
	/* Partitions that were taken from this node without a hand-over. They count once it reaches others again, and can take them back. */
	uint64_t deposals;
};

/* Does nothing, and takes little memory, until the cluster wants copies or a partition moves.
 *
 * Thread safety: none; the control thread owns it. It knows no socket and no clock.
 */
struct replica_manager;

/* NULL: no memory. */
struct replica_manager *manager_create(const struct manager_options *options);
/* Once the workers are stopped. Accepts NULL. */
void manager_destroy(struct replica_manager *manager);

/* Does what is due; false: nothing was. To be called several times a second, and when
 * manager_wait_us() is over.
 */
bool manager_run(struct replica_manager *manager);
uint64_t manager_wait_us(const struct replica_manager *manager);
/* The partitions that get a step in the next run. Every move and every new backup is among them. */
const struct partition_set *manager_due(const struct replica_manager *manager);
/* A full sync has news. */
void manager_hurry(struct replica_manager *manager);
/* Whether requests wait for a hand-over that this node takes part in, and that is not stalled. */
bool manager_is_handing_over(const struct replica_manager *manager);

/* See migrator_keep_copy(). */
bool manager_keep_copy(struct replica_manager *manager, uint32_t partition);

struct manager_view {
	enum manager_role role;
	bool is_in_step;      /* an entry names this node */
	bool has_move_target; /* it is a migration target, or has handed over to one */
	bool may_be_stale;    /* a cache is about to delete the items, which may be outdated */
	/* The partition's items are only a part of a copy: see spare_copy.h. */
	bool is_being_replaced;
	/* The copy has ended, but still has all its items: see spare_copy.h. */
	bool is_old_copy;
	bool may_be_last; /* it has all items of a partition that is between two owners */
};

struct manager_view manager_view(const struct replica_manager *manager, uint32_t partition);
/* Returns whether no vote, command, move or first copy of the partition is under way. */
bool manager_is_settled(const struct replica_manager *manager, uint32_t partition);
/* Fills in what operators see of a new backup, without times, rates and names. False: this node
 * neither sends nor takes one, apart from a move.
 */
bool manager_view_backup(const struct replica_manager *manager, uint32_t partition,
			 struct migration_view *view);
/* A member that writes of the partition wait for: its stream is not answered; 0 = none. */
uint64_t manager_find_awaited(const struct replica_manager *manager, uint32_t partition);
const struct manager_counters *manager_counters(const struct replica_manager *manager);
/* '*now_ms' is the present on the clock of its times. */
const struct failover_log *manager_failovers(const struct replica_manager *manager,
					     uint64_t *now_ms);

#endif
