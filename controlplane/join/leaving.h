/* SPDX-License-Identifier: BSD-3-Clause */
/* A node gives its partitions away and ends, either for good or because its process is told to stop. */
#ifndef CONTROLPLANE_JOIN_LEAVING_H
#define CONTROLPLANE_JOIN_LEAVING_H

#include "controlplane/cluster/contract.h"

/* Starts to leave, or takes it back: the process ends when the node owns no partition any more. */
int cluster_leave(struct cluster *cluster, bool is_leaving, char *error);

/* The process is told to end, and will start again: hands over what the node owns as cluster_leave() does, for 'within_ms' at
 * most, while it serves on. Then, or when nobody can take it, ends the process (CLUSTER_END_LEFT); at once when the node
 * is in no cluster. A node that has items waits for a majority, and for members that could take them, until its time is over.
 */
void cluster_stop(struct cluster *cluster, uint32_t within_ms, bool has_items);

/* Whether this node is stopping, cannot hand over at present, and waits for that to change. */
bool cluster_is_stop_blocked(const struct cluster *cluster);

/* Why cluster_stop() ended the process with partitions that the node still owns; NULL = it did not. */
const char *cluster_stop_obstacle(const struct cluster *cluster);

/* Tells other members that this node has ended: they need not wait until they notice, and it does not count in their
 * majority. For when nothing of this node serves any more. It may get lost: call it a few times.
 */
void cluster_say_goodbye(struct cluster *cluster);

/* Whether this stopping node only waits until it no longer votes, and may end at any moment. */
bool cluster_is_about_to_end(const struct cluster *cluster);

/* Whether the keeper has claimed a partition that it does not serve yet. A stopping node waits for that as long as for its vote, so that it saves the items. */
void cluster_set_claiming(struct cluster *cluster, bool is_claiming);

void cluster_tick_leaving(struct cluster *cluster);

/* Whether this stopping node has only waited to be rid of its vote, and is rid of it now. Only if cluster_uses_table(). */
bool cluster_has_lost_last_duty(const struct cluster *cluster);

#endif
