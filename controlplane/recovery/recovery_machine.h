/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the states that a partition goes through while this node recovers it. */
#ifndef CONTROLPLANE_RECOVERY_RECOVERY_MACHINE_H
#define CONTROLPLANE_RECOVERY_RECOVERY_MACHINE_H

#include "controlplane/cluster/contract.h"

/* A partition has to be recovered when no running node has its items. unowned.h says when that begins.
 *
 *            no running node                the owner's               the members have told
 *            has a copy                     lease is over             what their files have
 *      IDLE ----------------> AWAITS_EXPIRY -------------> AWAITS_OFFERS -------------> CLEARED
 *       ^                                                                                |   |
 *       |    the table names this node, which serves        its own file is the newest,  |   |
 *       +-------------------------------------- TAKING <--- or no file has the items ----+   |
 *       |                                                                                    |
 *       +-------------------------------------- PASSING <-- a file has to be loaded first ---+
 *            the table names that file's node
 *
 * Every state belongs to the entry that the partition had when it left IDLE. If that entry changes, another node has acted first, and the
 * partition goes back to IDLE. The commands of TAKING and PASSING name the same entry, so the table accepts only one node's command.
 *
 * For example, a and b crash together. The table names a as the owner of partition 7, but b has saved it later. After the restart, a finds
 * no running copy, waits until its earlier process has expired, hears b's offer, and passes the partition to b. Now b owns a partition that
 * it does not hold. So it goes through the same states, loads its file while it is CLEARED, and takes the partition.
 *
 * A node that has just created its cluster has nobody to wait for. It takes the partitions of its snapshot from any state.
 */
enum recovery_stage {
	RECOVERY_IDLE,
	RECOVERY_AWAITS_EXPIRY,
	RECOVERY_AWAITS_OFFERS,
	RECOVERY_CLEARED,
	RECOVERY_TAKING,
	RECOVERY_PASSING,
	RECOVERY_STAGE_COUNT,
};

/* Creates the state of this folder, which free() releases. Returns NULL if there is no memory. */
struct recovery *recovery_create(void);

enum recovery_stage recovery_stage(const struct cluster *cluster, uint32_t partition);

/* Whether any partition is not IDLE. The node must not leave then, because it may yet become an owner. */
bool recovery_is_under_way(const struct cluster *cluster);

/* Whether the table names this node as the owner, although it has no items of the partition and is not taking it. */
bool recovery_is_lost_here(const struct cluster *cluster, uint32_t partition);

/* Works like recovery_is_lost_here(), but leaves out a partition whose items this node has in memory,
 * and is about to serve. NODE_TROUBLE_RESTORING follows this, and makes the other members delay
 * plans and keep dead members whose files may be needed.
 */
bool recovery_lacks_items(const struct cluster *cluster, uint32_t partition);

/* Notes whether this node has the partition's items as its owner. The routes follow at the next publication. */
void recovery_hold(struct cluster *cluster, uint32_t partition, bool is_held);

/* Raises the epoch of a partition that this node holds. It is for a node without a bus, which needs
 * nobody's agreement.
 */
void recovery_renew_alone(struct cluster *cluster, uint32_t partition);

/* ---- transitions, which the other files of this folder decide on ---- */

/* Puts the partition into 'stage'. When it leaves IDLE, its present entry in the table is noted. */
void recovery_move(struct cluster *cluster, uint32_t partition, enum recovery_stage stage);

/* Whether the partition still has the entry with which it left IDLE. */
bool recovery_has_same_entry(const struct cluster *cluster, uint32_t partition);

/* Whether the partition still has the entry with which it left IDLE, and the owner in that entry
 * has expired or is this process.
 */
bool recovery_is_unowned(const struct cluster *cluster, uint32_t partition);

/* Whether the partition is CLEARED and still unowned. A node without a bus needs no clearance, so the answer is always yes there. */
bool recovery_is_cleared(const struct cluster *cluster, uint32_t partition);

/* Whether the partition is TAKING or PASSING. */
bool recovery_is_asking_for(const struct cluster *cluster, uint32_t partition);

/* Whether this node recovers the partition without waiting for absent members, because it was claimed. */
bool recovery_is_after_claim(const struct cluster *cluster, uint32_t partition);

/* Returns the epoch after which this node may take the partition. */
uint32_t recovery_epoch_seen(const struct cluster *cluster, uint32_t partition);

/* Asks the table to make this node the owner, in the epoch after 'epoch_seen'. The node holds the partition when the table agrees.
 * Returns 0; -ESTALE if the partition has a later epoch by now, or is asked for already; or -EOVERFLOW if no epoch is left.
 */
int recovery_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen);

/* Asks the table to make 'receiver' the owner, so that it loads the partition from its file. That may be this node. It fails like recovery_take(). */
int recovery_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		  uint64_t receiver);

/* Ends TAKING or PASSING if the table has decided. Otherwise it proposes the command again if 'repeats' is true. */
void recovery_follow_command(struct cluster *cluster, uint32_t partition, bool repeats);

#endif
