/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes which partitions have lost items, and brings that into the table before they are served. */
#ifndef CONTROLPLANE_RECOVERY_LOSSES_H
#define CONTROLPLANE_RECOVERY_LOSSES_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/table/cluster_table.h"

/* For how long the members tell what the stop of a cache has cost. A store's loss is told until the operator accepts it. */
#define CLUSTER_LOSS_MS 3600000u

/* The losses that this node knows of are not told any more, by any member. */
void recovery_accept_losses(struct cluster *cluster);

/* The partitions that have lost items, in the whole cluster. */
void recovery_find_loss(const struct cluster *cluster, struct partition_loss *loss);

/* Adds that to 'health', and the partitions that have lost items. */
void recovery_collect_losses(struct cluster *cluster, struct node_health *health);

/* Puts a new loss, its own or a member's, into this node's record. After each turn: then the members that confirm a taken partition hear of its loss, too. */
void recovery_publish_losses(struct cluster *cluster);

/* 'partition' has lost items. 'saved_ms' is the Unix time of the file with LOSS_OLDER_FILE, else 0. */
void recovery_note_loss(struct cluster *cluster, uint32_t partition, enum loss_cause cause,
			uint64_t saved_ms);

/* This node's copy of the partition may lack writes. Returns true if the caller must empty it; otherwise the loss is noted. */
bool recovery_doubt(struct cluster *cluster, uint32_t partition, enum loss_cause cause);

/* This node holds the partition no more, and will take it empty even if a snapshot has it. */
void recovery_drop_doubted(struct cluster *cluster, uint32_t partition);

/* Takes over the losses that an earlier life knew of this cluster. */
void recovery_recall_losses(struct cluster *cluster);

/* Proposes the losses that the table lacks, and serves their partitions once it has them. */
void recovery_follow_losses(struct cluster *cluster, bool repeats);

/* The leader settles an era only after it has led for two leases, so the loss is in the table by then. */
void recovery_note_loss_of_era(struct cluster *cluster, const struct cluster_table *table);

/* Whether the table has the last acceptance of losses that this node knows. Only if cluster_uses_table(). */
bool recovery_is_acceptance_in_table(const struct cluster *cluster);

#endif
