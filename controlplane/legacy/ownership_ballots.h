/* SPDX-License-Identifier: BSD-3-Clause */
/* What ownership.h does while the cluster has no table. Each of these sets the proposal's members from its ballot. */
#ifndef CONTROLPLANE_LEGACY_OWNERSHIP_BALLOTS_H
#define CONTROLPLANE_LEGACY_OWNERSHIP_BALLOTS_H

#include "controlplane/copies/ownership.h"
#include "controlplane/legacy/legacy.h"

void ballots_take(struct keeper *keeper, struct kept *kept, const struct partition_entry *known);
void ballots_go_on(struct keeper *keeper, struct kept *kept);
void ballots_set_backups(struct keeper *keeper, struct kept *kept,
			 const struct node_life backups[BACKUP_COUNT_MAX]);

/* Asks the members who have not answered, when that is due. */
void ballots_run(struct keeper *keeper, struct kept *kept);

/* Puts this node's decided entry into the map, and tells the members. */
void ballots_announce(struct keeper *keeper, const struct kept *kept);

/* Puts the owner that another node has told of into the map. */
void ballots_learn(struct keeper *keeper, struct kept *kept);

/* --- The keeper calls these in either way. With the table they do nothing. --- */

void ballots_hear(struct keeper *keeper, uint64_t from, const struct vote_packet *packet);

/* Whether the proposal waits for nothing but its backup number 'i', which is lost, or is new and does not agree. */
bool ballots_miss_backup(struct keeper *keeper, const struct kept *kept, uint32_t i);

/* An owner's decided entry is announced. It is proposed again in a later epoch, if members have refused it because of a claim that failed. */
void ballots_renew(struct keeper *keeper, struct kept *kept);

#endif
