/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes a node from no cluster into one: it joins a cluster, creates one, or continues that of its snapshot. */
#ifndef CONTROLPLANE_JOIN_CLUSTER_JOINING_H
#define CONTROLPLANE_JOIN_CLUSTER_JOINING_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"

/* After CLUSTER_END_YIELDS: where the old cluster is, as a value of cluster.join. */
#define CLUSTER_SEEDS_TEXT_SIZE 1024u

/* This node becomes the first one of a new cluster. -EAGAIN: it asks its seeds first, so call it again in a second. */
int cluster_found(struct cluster *cluster, char *error);

/* Starts to join; how it goes is told by cluster_phase() and cluster_join_reason(). */
int cluster_join(struct cluster *cluster, const struct node_address *seeds, uint32_t seed_count,
		 char *error);

/* What the last attempt to join came to; "" = nothing to say. */
const char *cluster_join_reason(const struct cluster *cluster);

void cluster_format_seeds(const struct cluster *cluster, char text[CLUSTER_SEEDS_TEXT_SIZE]);

/* Starts to join or to found as the configuration says: when the host can send. */
void cluster_start(struct cluster *cluster);

/* To the join_of(cluster)->seeds. 'is_asked': by the operator. */
void cluster_start_joining(struct cluster *cluster, bool may_found, bool is_asked);

void cluster_start_founding(struct cluster *cluster);

/* The machine says that this node is a member now. */
void cluster_became_member(struct cluster *cluster);

/* A node that joins has other join_of(cluster)->seeds than before. */
void cluster_ask_seeds(struct cluster *cluster);

/* An exchange with a seed failed. */
void cluster_join_failed(struct cluster *cluster, const struct node_address *to,
			 const struct cluster_exchange_purpose *purpose,
			 const struct bus_close *close);

/* An authentic datagram came while this node is in no cluster. */
void cluster_hear_members(struct cluster *cluster, const struct node_address *from);

/* This node is about to tell 'peer' that it is in no cluster. */
void cluster_answer_roll_call(struct cluster *cluster, const struct bus_peer *peer);

void cluster_tick_joining(struct cluster *cluster);

/* Whether this node is alone in a cluster that it has created, although it was a member of the one that 'peer' remembers. */
bool cluster_has_founded_beside(const struct cluster *cluster, const struct bus_peer *peer);

/* 'peer' opens a channel, and remembers a cluster or brings items. True: this node gives its own up for that one. */
bool cluster_meet_remembering(struct cluster *cluster, const struct bus_peer *peer);

/* This node starts anew, and then joins the cluster of the member at that address. */
void cluster_yield_to(struct cluster *cluster, const struct node_address *member);

/* Goes on with the cluster that was kept. False: there is none. */
bool cluster_resume(struct cluster *cluster);

/* Ends the process, which has a member's files while that member runs elsewhere. */
void cluster_end_clone(struct cluster *cluster);

/* Whether a running cluster has refused this joining node, because a member has its name or its data address. */
bool cluster_is_name_refused(const struct cluster *cluster);

/* Creates the state of this folder, which free() releases. Returns NULL if there is no memory. */
struct join *join_create(void);

#endif
