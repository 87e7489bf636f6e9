/* SPDX-License-Identifier: BSD-3-Clause */
/* What the members' snapshots have of each partition, and what follows from that.
 *
 * Every member offers what its file has: for each partition, the rank of its row (snapshot_partition_rank()). One rule keeps saved items safe:
 * a partition stays in a node's file until its owner offers it in the present epoch. So some file always has its newest saved items, and a
 * partition that no running node has is taken from the file with the highest rank.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_RECOVERY_OFFERS_H
#define CONTROLPLANE_RECOVERY_OFFERS_H

#include "controlplane/cluster/contract.h"

/* Tells the members that this node's file has the partition with 'rank'; 0: the file does not have it. */
void recovery_offer_snapshot(struct cluster *cluster, uint32_t partition, uint64_t rank);

/* Whether this node's file has the partition, and it had been written by then. */
bool recovery_offers_items(const struct cluster *cluster, uint32_t partition);

/* Whether this node's file has items of the partition that no other node is known to have saved as its owner. */
bool recovery_needs_snapshot(const struct cluster *cluster, uint32_t partition);

/* Whether a leaving member has given everything away, and now waits for this node to save. */
bool recovery_is_save_awaited(const struct cluster *cluster);

/* For a partition that this node is about to take without a running node's items. True: it must not, because it has made the member with a
 * newer file the owner, or has yet to hear what a member offers.
 */
bool recovery_pass_to_newer(struct cluster *cluster, uint32_t partition);

enum recovery_file_age {
	RECOVERY_FILE_NOT_NEWER, /* or the member has none */
	RECOVERY_FILE_NEWER,
	RECOVERY_FILE_UNTOLD, /* the member has not told this node what it offers */
};

/* Compares the member's file with a copy of the partition that has all writes up to 'version'. */
enum recovery_file_age recovery_compare_file(const struct cluster *cluster, uint64_t id,
					     uint32_t partition, uint64_t version);

/* For a partition that this node owns and has lost. Returns a dead or stopped member whose file may be newer than this node's, or NULL. */
const struct member *recovery_find_absent_file(const struct cluster *cluster, uint32_t partition);

/* Returns a living member with a snapshot that has not told this node what it offers, or NULL. */
const struct member *recovery_find_untold(const struct cluster *cluster);

/* Returns a member that must save a partition before this node may leave with its disk, or NULL. */
const struct member *recovery_find_unsaved(const struct cluster *cluster);

/* Whether this node's record is to have NODE_TROUBLE_OFFERS. */
bool recovery_may_offer(const struct cluster *cluster);

/* Asks the members whose offers this node waits for. */
void recovery_tick_offers(struct cluster *cluster);

/* The dead member that gave or took the partition when it was heard last, and may bring its data; NULL = none. */
const struct member *recovery_find_possible_holder(const struct cluster *cluster,
						   uint32_t partition);

/* What is wrong with this node; the settings in it are the cluster's own to fill in. */
void recovery_announce_health(struct cluster *cluster, const struct node_health *health);

/* Notes what the table said when this node's snapshot was saved. */
void recovery_recall_saved_table(struct cluster *cluster);

/* For NODE_TROUBLE_RESTORING. */
bool recovery_may_lack_data(const struct cluster *cluster);

#endif
