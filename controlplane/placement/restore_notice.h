/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells all members that godwitctl restores a backup. That has two effects, without which a full store's items would not fit again:
 *
 * - Writes may use most of the reserve that members with backups keep free (storage/index/room.h). A full store is already inside it.
 * - The planner neither relieves a member nor levels shares. Partitions fill one after the other, so their present sizes would mislead it.
 *
 * The notice is in the record of the member that got it, and ends unless it is given again. So nothing has to be undone after a failure.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_PLACEMENT_RESTORE_NOTICE_H
#define CONTROLPLANE_PLACEMENT_RESTORE_NOTICE_H

#include "controlplane/cluster/contract.h"

#define RESTORE_NOTICE_MS 15000u

/* Notes that a restore is running. The notice lasts for RESTORE_NOTICE_MS from now. */
void restore_notice_give(struct cluster *cluster);

/* Adds to this node's 'health' whether it has got a notice lately. */
void restore_notice_collect(const struct cluster *cluster, struct node_health *health);

/* Whether any living member announces that a restore is running. */
bool restore_notice_holds(const struct cluster *cluster);

#endif
