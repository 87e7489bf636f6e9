/* SPDX-License-Identifier: BSD-3-Clause */
/* A node gives its partitions away and ends, either for good or because its process is told to stop. */
#ifndef CONTROLPLANE_JOIN_LEAVING_H
#define CONTROLPLANE_JOIN_LEAVING_H

#include "controlplane/cluster/contract.h"

/* Begins to leave the cluster for good, or cancels that if 'is_leaving' is false. The process ends
 * when it has handed everything over. Returns 0, or a negative errno with a message in 'error'.
 */
int cluster_leave(struct cluster *cluster, bool is_leaving, char *error);

/* Stops a node that is expected to start again. It keeps serving while it hands its partitions
 * over, for at most 'within_ms', and then ends with CLUSTER_END_LEFT. A node that is in no cluster
 * ends at once.
 *
 * If there is no majority or no member to take the partitions, the node ends early. But if it may
 * have the last copy of items, and a member may yet become able to take them, it waits until its
 * time is over. It also ends early if the hand-over stands still: see stop_progress.h.
 */
void cluster_stop(struct cluster *cluster, uint32_t within_ms, bool has_items);

/* Advances a leave or a stop, and ends the process when that is done. */
void cluster_tick_leaving(struct cluster *cluster);

/* Tells other members that this process has ended, so that they need not wait until they notice.
 * Call it only when the node serves nothing any more. The message may get lost, so call it a few
 * times.
 */
void cluster_say_goodbye(struct cluster *cluster);
/* Whether members that go on serving wait for the good-bye, so that it must precede the last save.
 * When all nodes stop it follows that save, so a backup still saves for an owner that is killed.
 */
bool cluster_is_goodbye_urgent(const struct cluster *cluster);

/* ---- the progress of a stop ---- */

/* Notes whether the replica manager has claimed a partition that it does not serve yet. A stopping
 * node with snapshots briefly waits for the outcome, so that it saves those items.
 */
void cluster_set_claiming(struct cluster *cluster, bool is_claiming);

/* Watches whether clients still use this node. It is called at each tick, before cluster_tick_leaving(). */
void cluster_tick_clients(struct cluster *cluster);

/* Returns when a leave can take its next step without further news, or UINT64_MAX. */
uint64_t cluster_leaving_due_ms(const struct cluster *cluster);

/* Notes that a member has answered the exchange of the kind CLUSTER_EXCHANGE_GOODBYE. */
void cluster_note_goodbye_heard(struct cluster *cluster);
bool cluster_is_goodbye_heard(const struct cluster *cluster);

/* Notes how many batches of full syncs other members have acknowledged to this node so far. */
void cluster_note_batches(struct cluster *cluster, uint64_t count);

/* Whether this node ends while running members have all its items. */
bool cluster_has_left_items_to_others(const struct cluster *cluster);

/* Whether this node is stopping, cannot hand over at present, and waits for that to change. */
bool cluster_is_stop_blocked(const struct cluster *cluster);

/* Whether this node is leaving, and the others still need its partitions, replicas or snapshot. */
bool cluster_is_handing_over(const struct cluster *cluster);

/* Whether this stopping node only waits until it no longer votes, and may end at any moment. */
bool cluster_is_about_to_end(const struct cluster *cluster);

/* Whether this stopping node was only waiting to give up its vote, and has now done so. The caller
 * must have checked cluster_uses_table().
 */
bool cluster_has_lost_last_duty(const struct cluster *cluster);

/* Returns a text that says why the stop ended before everything was handed over, or NULL if it did
 * not.
 */
const char *cluster_stop_obstacle(const struct cluster *cluster);

#endif
