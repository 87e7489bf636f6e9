/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes a node from no cluster into one: it joins a cluster, creates one, or continues that of its snapshot. */
#ifndef CONTROLPLANE_JOIN_CLUSTER_JOINING_H
#define CONTROLPLANE_JOIN_CLUSTER_JOINING_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"

/* Creates the state of this folder, which free() releases. Returns NULL if there is no memory. */
struct join *join_create(void);

/* ---- starting, and the operator's commands ---- */

/* Begins to join, create or continue a cluster, as the configuration and the snapshot say. The host
 * calls this as soon as it can send messages.
 */
void cluster_start(struct cluster *cluster);

/* Creates a cluster with this node as its first member, or continues the cluster of its snapshot.
 * Returns 0, or a negative errno with a message in 'error'. -EAGAIN means that the node first asks
 * its seeds, so the caller tries again in a second.
 */
int cluster_found(struct cluster *cluster, char *error);

/* Begins to join the cluster of 'seeds'. cluster_phase() and cluster_join_reason() show the
 * progress.
 */
int cluster_join(struct cluster *cluster, const struct node_address *seeds, uint32_t seed_count,
		 char *error);

/* Returns a text that says why this node has not joined yet, or "" if no reason is known. */
const char *cluster_join_reason(const struct cluster *cluster);

/* Whether this node has just created its cluster, and not all nodes of cluster.expect have joined yet. */
bool cluster_is_gathering(const struct cluster *cluster);

/* Whether this node's snapshot or file of votes names a cluster that it can continue. */
bool cluster_remembers(const struct cluster *cluster);

/* Whether a running cluster has refused this joining node, because a member has its name or its data address. */
bool cluster_is_name_refused(const struct cluster *cluster);

/* ---- events while the node joins ---- */

/* Creates a cluster or gives up when join_policy.h says so, and begins the next roll call if one is
 * due.
 */
void cluster_tick_joining(struct cluster *cluster);

/* Lets a joining node ask its present seeds. It must be called whenever their list has changed. */
void cluster_ask_seeds(struct cluster *cluster);

/* Handles an exchange with the seed 'to' that failed or was refused. The node then tries again,
 * creates a cluster, or gives up.
 */
void cluster_join_failed(struct cluster *cluster, const struct node_address *to,
			 const struct cluster_exchange_purpose *purpose,
			 const struct bus_close *close);

/* Handles an authentic gossip datagram that arrives while this node is in no cluster. It shows that
 * a cluster exists at 'from'.
 */
void cluster_hear_members(struct cluster *cluster, const struct node_address *from);

/* Notes that this node is about to tell 'peer' that it is in no cluster. */
void cluster_answer_roll_call(struct cluster *cluster, const struct bus_peer *peer);

/* Enters CLUSTER_MEMBER and starts the table's driver, after gossip has reported that this node is
 * in a cluster.
 */
void cluster_became_member(struct cluster *cluster);

/* ---- giving way to another cluster or process ---- */

/* Whether this node is alone in a cluster that it has created, although it was a member of the one that 'peer' remembers. */
bool cluster_has_founded_beside(const struct cluster *cluster, const struct bus_peer *peer);

/* Handles a call from a 'peer' whose snapshot names a cluster or has items. Returns true if this
 * node gives up the cluster that it has created, in order to join that peer.
 */
bool cluster_meet_remembering(struct cluster *cluster, const struct bus_peer *peer);

/* This node starts anew, and then joins the cluster of the member at that address. */
void cluster_yield_to(struct cluster *cluster, const struct node_address *member);

/* A text of this size has room for the addresses of all seeds. */
#define CLUSTER_SEEDS_TEXT_SIZE 1024u

/* Writes this node's seeds in the form of the option cluster.join. After cluster_yield_to() they
 * include the member that the next process is to join.
 */
void cluster_format_seeds(const struct cluster *cluster, char text[CLUSTER_SEEDS_TEXT_SIZE]);

/* Ends this process, because it was started from copies of the files of a member that runs
 * elsewhere.
 */
void cluster_end_clone(struct cluster *cluster);

#endif
