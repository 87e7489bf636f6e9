/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps processes that were started from old or copied files from overruling the cluster.
 *
 * Such a process has a member's name and the cluster's id, and its generation is the newest. Three checks hold it back:
 *
 * 1. No process at another address takes the name of a member that lives.
 * 2. No state is taken whose table has forked from this node's (table_history.h). Gossip listens to a restarted member only after it has
 *    taken that member's state, or has heard of it from a node that did.
 * 3. A node that has its table only from a snapshot helps to begin no era before it has heard every member that keeps data.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_OLD_STATE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_OLD_STATE_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/cluster/cluster_restoring.h"
#include "controlplane/membership/gossip.h"

/* This node remembers so many processes with a forked table. */
#define OLD_STATE_FORK_MAX 8u

struct old_state {
	struct node_life forks[OLD_STATE_FORK_MAX];
	uint32_t fork_count;            /* It counts all that were ever noted. */
	struct node_address refused_at; /* The last refused state came from there, */
	uint64_t refused_ms;            /* and then; 0 if none was refused. */
	struct node_address yield_to; /* This node has found that its own files are the old ones. */
	uint64_t
		namesake_since_ms; /* Namesakes have called since then, while this node saw no majority. */
	uint64_t name_taken_since_ms; /* Members have refused this node's own name since then. */
	struct node_address member_to_ask; /* A namesake waits for the name of this member. */
};

/* Returns the checks that gossip makes before it takes anything. */
struct gossip_guard old_state_guard(struct cluster *cluster);

/* Whether that process, which has the bus address 'control', would displace a living member. */
bool old_state_is_namesake(struct cluster *cluster, struct node_life life,
			   const struct node_address *control);

/* Calls the silent member for whose name a namesake waits, if there is one. */
void old_state_tick(struct cluster *cluster);

/* Gossip has been given a state. This node starts anew if that state has shown that it went on from old files. */
void old_state_follow_state(struct cluster *cluster);

/* Ends the process, which has a member's files while that member runs elsewhere. */
void old_state_end_clone(struct cluster *cluster);

/* Another node has refused this member's name. The process exits if it has never served, and that goes on. */
void old_state_note_name_refused(struct cluster *cluster);

/* Whether this node must believe 'peer' that it was removed or replaced. A clone says that of its original, too. */
bool old_state_believes(const struct cluster *cluster, const struct bus_peer *peer);

/* Whether check 3 waits for the member at 'index', and whether it waits for any. */
bool old_state_awaits_member(const struct cluster *cluster, uint32_t index);
bool old_state_awaits_any_member(const struct cluster *cluster);

#endif
