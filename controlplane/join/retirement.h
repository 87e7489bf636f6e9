/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a host out that was retired without its knowledge.
 *
 * Only `cluster leave` and `cluster remove` retire a host. A node that learns of that calls
 * cluster_retire(), and its host then starts no member until the operator lets it in. But a host
 * that was off during its removal boots with files that say nothing of it.
 *
 * So each process announces which membership its file of votes is from. Members refuse its record
 * if the operator has ended that membership, and the process finds the same fact in their state.
 * A new machine with the same name has no such votes, and joins. So does a host that the operator
 * has let in, because cluster_retire() has taken its votes away.
 *
 * This lasts as long as the members remember: MEMBERSHIP_REMOVED_RETENTION_MS after a removal.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_JOIN_RETIREMENT_H
#define CONTROLPLANE_JOIN_RETIREMENT_H

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"

/* Puts the past of this node's votes into its record. Call it before the node meets any member. */
void retirement_announce_past(struct cluster *cluster);

/* Returns false if the record is of a new process on a retired host. */
[[nodiscard]] bool retirement_admits_record(const struct cluster *cluster, const struct node *node);

/* Returns false if the state comes from such a process, or shows that this process is one. It runs
 * inside a step of gossip, so the caller asks retirement_is_found() afterwards.
 */
[[nodiscard]] bool retirement_admits_state(struct cluster *cluster,
					   const struct gossip_state *state);

/* Whether a state has shown that this process runs on a retired host. */
[[nodiscard]] bool retirement_is_found(const struct cluster *cluster);

#endif
