/* SPDX-License-Identifier: BSD-3-Clause */
/* Predicts whether the cluster would have enough room and enough votes after a change. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_OUTLOOK_H
#define CONTROLPLANE_CLUSTER_CLUSTER_OUTLOOK_H

#include "controlplane/cluster/cluster.h"
#include "storage/room.h"

/* The predictions use the room that members announce, and assume that the partitions of a node have equal sizes. A member that announces no room,
 * because it evicts or is of an older release, counts as having enough.
 *
 * Thread safety: the control thread only.
 */

/* A member that lacks room for what it would get. */
struct shortage {
	const struct node *node; /* NULL: everything fits */
	enum room_limit limit;
};

/* Finds a member that would lack room if 'leaver' gave all its partitions and backups away. */
struct shortage cluster_predict_leave(const struct cluster *cluster, const struct node *leaver);

/* Whether the members that would still run after one more has failed are enough to vote. */
bool cluster_survives_failure(const struct cluster *cluster);

/* A dead member, which still counts in majorities; NULL: there is none. */
const struct node *cluster_find_dead_voter(const struct cluster *cluster);

/* These return 0, or refuse with a sentence in 'error' as the commands in cluster.h do. */

/* Whether the other members keep a majority, and have room, if this node leaves. */
int cluster_may_shrink(const struct cluster *cluster, char *error);
/* Whether the members have room for so many backups of each partition. */
int cluster_may_add_backups(const struct cluster *cluster, uint32_t backups, char *error);

#endif
