/* SPDX-License-Identifier: BSD-3-Clause */
/* Tracks which member's snapshot file has the newest items of each partition.
 *
 * Every member offers what its file has: for each partition, the rank of its row (snapshot_partition_rank()). One rule keeps saved items safe:
 * a partition stays in a node's file until its owner offers it in the present epoch. So some file always has its newest saved items, and a
 * partition that no running node has is taken from the file with the highest rank.
 *
 * Replicas are saved too, so a second file has the partition. A node that has given its copy away
 * keeps it in its file until the new replicas are saved as well.
 *
 * A cache offers nothing and asks for no file, because any file but that of the last owner's clean
 * stop may have values that were overwritten.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_RECOVERY_OFFERS_H
#define CONTROLPLANE_RECOVERY_OFFERS_H

#include "controlplane/cluster/contract.h"

/* ---- this node's file ---- */

/* Sets the rank with which this node offers the partition to the members. A rank of 0 says that its
 * file does not have the partition.
 */
void recovery_offer_snapshot(struct cluster *cluster, uint32_t partition, uint64_t rank);

/* Whether this node's file has the partition, and the partition had taken a write before it was
 * saved.
 */
bool recovery_offers_items(const struct cluster *cluster, uint32_t partition);

/* Notes that this node's file has every write of the partition up to 'version', or soon will. */
void recovery_note_save(struct cluster *cluster, uint32_t partition, uint64_t version);

/* Returns the highest such version that this node knows of any file. An owner sends it with each
 * invitation, so that a returning node learns whether others have saved in its absence.
 */
uint64_t recovery_newest_save(const struct cluster *cluster, uint32_t partition);

/* The first function notes the version of an invitation, and the second returns it. */
void recovery_hear_of_save(struct cluster *cluster, uint32_t partition, uint64_t version);
uint64_t recovery_heard_save(const struct cluster *cluster, uint32_t partition);

/* Whether the table names the node as the partition's owner, or names its process as a replica. */
bool recovery_is_holder(const struct cluster *cluster, const struct node *node, uint32_t partition);

/* Tells the members that this node's file has so many of the partitions that the node holds. */
void recovery_announce_filed(struct cluster *cluster, uint32_t count);

/* Counts the partitions that the node has to save, and has not announced as saved. */
uint32_t recovery_count_unsaved(const struct cluster *cluster, const struct node *node);

/* Returns the partition's epoch at the time when this node's snapshot was saved, or 0. */
uint32_t recovery_saved_epoch(const struct cluster *cluster, uint32_t partition);

/* Notes what the table said when this node's snapshot was saved. */
void recovery_recall_saved_table(struct cluster *cluster);

/* Whether another node owned the partition at that time, and this node's file knows of no later
 * epoch. The file has the partition up to 'epoch_last'.
 */
bool recovery_is_saved_replica(const struct cluster *cluster, uint32_t partition,
			       uint32_t epoch_last);

/* ---- this node's old copies ---- */

/* Offers the items that this node has in memory, although the table has left its copy out. They
 * rank like a file with all writes up to 'version'. The version 0 ends the offer.
 */
void recovery_offer_old_copy(struct cluster *cluster, uint32_t partition, uint64_t version);

/* Registers the function that says whether a partition has only a part of a copy, or NULL. */
void recovery_watch_replacements(struct cluster *cluster,
				 bool (*is_being_replaced)(const void *, uint32_t),
				 const void *context);

/* Whether a last old copy has to return to its partition before a stop can save or report it. */
bool recovery_awaits_old_copy(const struct cluster *cluster);

/* Whether this node has an old copy, and no process that the partition's entry names answers. */
bool recovery_has_last_old_copy(const struct cluster *cluster, uint32_t partition);

enum recovery_old_copy {
	RECOVERY_OLD_COPY_WAITS,
	/* No member has newer items, so the replica manager claims the partition with these. */
	RECOVERY_OLD_COPY_IS_LAST,
	/* This node's file is at least as new, and can be loaded when the copy is dropped. */
	RECOVERY_OLD_COPY_IS_IN_THE_WAY,
};

enum recovery_old_copy recovery_judge_old_copy(const struct cluster *cluster, uint32_t partition);

/* Forgets the members' offers if one of them has old copies, which it may have got since it last
 * told this node. They are then asked again.
 */
void recovery_renew_offers(struct cluster *cluster);

/* ---- keeping a partition until its owner has saved it ---- */

/* Whether this node's file has the partition, and its owner is not known to have saved it. */
bool recovery_needs_snapshot(const struct cluster *cluster, uint32_t partition);

/* Adds the partitions of this node's file that their owner or a replica has yet to save, or that
 * lack a replica.
 */
void recovery_collect_needed(const struct cluster *cluster, struct partition_set *needed);

/* Returns a member that must save a partition before this node may leave with its disk, or NULL. */
const struct member *recovery_find_unsaved(const struct cluster *cluster);

/* Whether a leaving member has given everything away, and now waits for this node to save.
 * 'has_unfiled' says that this node holds a partition which is not in its file.
 */
bool recovery_is_save_awaited(const struct cluster *cluster, bool has_unfiled);

/* Sends this node's state, with the offers of its new file, to each member that waits for saves. */
void recovery_tell_leavers_of_save(struct cluster *cluster);

/* Whether the partition has fewer living replicas than it should. */
bool recovery_lacks_replicas(const struct cluster *cluster, uint32_t partition);

/* Whether a leaving node ends before the new owners have saved its partitions. It does so if the
 * cluster has replicas and the node will return, because its file keeps them until their save.
 */
bool recovery_stops_without_saves(const struct cluster *cluster, const struct node *node);

/* ---- finding the newest file ---- */

/* Returns a dead or stopped member whose file may have newer items of the partition than this
 * node's. Returns NULL if there is none, or if this node need not wait for it, as in a cache or
 * after a claim. The partition is one that this node owns but does not hold.
 */
const struct member *recovery_find_absent_file(const struct cluster *cluster, uint32_t partition);

/* Returns an absent member that may come back with newer items of the partition, or NULL. That is a
 * member that died while it was moving the partition, or else the result of
 * recovery_find_absent_file().
 */
const struct member *recovery_find_possible_holder(const struct cluster *cluster,
						   uint32_t partition);

/* Returns a living member with a snapshot that has not told this node what it offers, or NULL. */
const struct member *recovery_find_untold(const struct cluster *cluster);

/* Returns such a member for which the recovery of the partition waits without a limit, or NULL. */
const struct member *recovery_find_awaited_offer(const struct cluster *cluster, uint32_t partition);

enum recovery_file_age {
	/* The member's file is not newer, or the member has no file. */
	RECOVERY_FILE_NOT_NEWER,
	RECOVERY_FILE_NEWER,
	/* The member has not told this node what it offers. */
	RECOVERY_FILE_UNTOLD,
};

/* Compares the member's file with a copy of the partition that has all writes up to 'version'. */
enum recovery_file_age recovery_compare_file(const struct cluster *cluster, uint64_t id,
					     uint32_t partition, uint64_t version);

/* Passes a CLEARED partition to the member whose file has newer items than this node's. Returns
 * true if the caller must not take the partition, because the pass has begun or because a member's
 * offer is still missing.
 */
bool recovery_pass_to_newer(struct cluster *cluster, uint32_t partition);

/* ---- announcing and asking ---- */

/* Puts 'health' into this node's gossip record. The function itself fills in the settings, and the
 * trouble bits about stopping, a crash, unsaved votes, offers and restoring.
 */
void recovery_announce_health(struct cluster *cluster, const struct node_health *health);

/* Asks the members whose offers this node waits for. */
void recovery_tick_offers(struct cluster *cluster);

#endif
