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
#ifndef CONTROLPLANE_JOIN_OLD_STATE_H
#define CONTROLPLANE_JOIN_OLD_STATE_H

#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

/* Returns the checks that gossip makes before it takes anything. */
struct gossip_guard old_state_guard(struct cluster *cluster);

/* Whether that process, which has the bus address 'control', would displace a living member. */
bool old_state_is_namesake(struct cluster *cluster, struct node_life life,
			   const struct node_address *control);

/* Calls the silent member for whose name a namesake waits, if there is one. */
void old_state_tick(struct cluster *cluster);

/* Gossip has been given a state. This node starts anew if that state has shown that it went on from old files. */
void old_state_follow_state(struct cluster *cluster);

/* Another node has refused this member's name. The process exits if it has never served, and that goes on. */
void old_state_note_name_refused(struct cluster *cluster);

/* Whether this node must believe 'peer' that it was removed or replaced. A clone says that of its original, too. */
bool old_state_believes(const struct cluster *cluster, const struct bus_peer *peer);

/* Returns the address of a node that was refused lately for its forked table, or NULL. */
const struct node_address *old_state_find_fork(const struct cluster *cluster);

#endif
