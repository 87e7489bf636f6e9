/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a node that is about to end gives up its vote.
 *
 * A node votes during its whole hand-over, so the cluster survives the crash of another node meanwhile. At the end, a node that will return
 * with its file of votes stays a voter, as it would after a crash. It resigns only if the other voters would have no majority without it.
 * Every other node resigns, because its vote ends with its process.
 *
 * For example, a, b and c have disks. c stops, and stays a voter. If b then dies, a and c are a majority as soon as c is back. If b is
 * stopped instead, it resigns, the leader drops both c and b, and a serves alone.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_JOIN_RESIGNING_H
#define CONTROLPLANE_JOIN_RESIGNING_H

#include "controlplane/cluster/contract.h"

/* Whether another living member stays, and is allowed to vote. With 'is_now' it must also be able to take a vote at present. */
bool cluster_may_another_vote(const struct cluster *cluster, bool is_now);

/* Resigns this node's vote if that is necessary. It is called once the node hands nothing more
 * over. Returns true if the node may end now; otherwise the caller asks again later.
 */
bool cluster_settle_vote(struct cluster *cluster);

#endif
