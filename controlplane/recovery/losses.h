/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes which partitions have lost items, and brings that into the table before they are served. */
#ifndef CONTROLPLANE_RECOVERY_LOSSES_H
#define CONTROLPLANE_RECOVERY_LOSSES_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/table/cluster_table.h"

/* ---- noting a loss ---- */

/* Notes that 'partition' has lost items. In a cluster with a table, the partition is not served
 * until the table has the loss. With LOSS_OLDER_FILE, 'saved_ms' is the Unix time at which the file
 * was saved; otherwise it is 0.
 */
void recovery_note_loss(struct cluster *cluster, uint32_t partition, enum loss_cause cause,
			uint64_t saved_ms);

/* Decides about a copy on this node that may lack writes. In a cache it returns true, and the
 * caller must empty the copy. A store keeps the items, so there it notes a loss and returns false.
 */
bool recovery_note_maybe_stale(struct cluster *cluster, uint32_t partition, enum loss_cause cause);

/* Lets the leader of a store note a possible loss of all partitions, once in each new era, because
 * a new era may have forgotten commits. The leader settles an era only after it has led for two
 * leases, so the loss is in the table by then.
 */
void recovery_note_loss_of_era(struct cluster *cluster, const struct cluster_table *table);

/* Reads the losses that this node knew before its restart from its snapshot, if that belongs to the
 * present cluster.
 */
void recovery_recall_losses(struct cluster *cluster);

/* ---- spreading and showing losses ---- */

/* Proposes the losses that the table lacks if 'repeats' is true. Once the table has them all, their
 * partitions may be served.
 */
void recovery_follow_losses(struct cluster *cluster, bool repeats);

/* Puts the known losses into this node's gossip record if one of them is new. The daemon calls this
 * after each turn of the cluster.
 */
void recovery_publish_losses(struct cluster *cluster);

/* Fills 'loss' with the losses in the table, and with those that only this node has noted so far.
 */
void recovery_find_loss(const struct cluster *cluster, struct partition_loss *loss);

/* A claim does not wait for the files of absent members. So in a store with replicas it skips this
 * many epochs, and a node that returns with a file can tell. The number is above the moves of a
 * usual absence, and far below TABLE_ERA_EPOCHS.
 */
#define RECOVERY_CLAIM_EPOCHS 32u

/* Whether the partition is so far past 'epoch' that such a claim may have come in between. */
bool recovery_has_skipped_epochs(const struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* Whether the partition may have lost items since this node's snapshot had it in 'epoch'. Accepted
 * losses and claims count too. The snapshot must be of the present cluster, which has a table.
 */
bool recovery_may_have_lost_since(const struct cluster *cluster, uint32_t partition,
				  uint32_t epoch);

/* Items that a cache has lost by stopping are reported for this long. A store's loss is reported
 * until the operator accepts it.
 */
#define CLUSTER_LOSS_MS 3600000u

/* Adds to 'health' the partitions that have lost items, and the members that lost items when they
 * stopped.
 */
void recovery_collect_losses(struct cluster *cluster, struct node_health *health);

/* ---- accepting losses ---- */

/* Accepts, for the operator, all losses that this node knows of. Every member stops reporting them
 * once the table has the acceptance.
 */
void recovery_accept_losses(struct cluster *cluster);

/* Whether the table has the last acceptance of losses that this node knows. The caller must have
 * checked cluster_uses_table().
 */
bool recovery_is_acceptance_in_table(const struct cluster *cluster);

#endif
