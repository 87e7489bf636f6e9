/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps processes that were started from old or copied files from overruling the cluster.
 *
 * Such a process has a member's name and the cluster's id, and its generation is the newest. Three checks hold it back:
 *
 * 1. No process at another address takes the name of a member that lives.
 * 2. No state is taken whose table has forked from this node's (old_state.c). Gossip listens to a restarted member only after it has
 *    taken that member's state, or has heard of it from a node that did.
 * 3. A voter that has lost its votes helps to begin no era before it has heard every member that may remember a later table.
 *
 * Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_JOIN_OLD_STATE_H
#define CONTROLPLANE_JOIN_OLD_STATE_H

#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/partition_entry.h"

/* Returns the checks that gossip makes before it accepts a sender, a member's record or a whole
 * state.
 */
struct gossip_guard old_state_guard(struct cluster *cluster);

/* Whether the process 'instance' is a namesake: it has the name of a member that may be alive, but
 * runs at another bus address, 'control'.
 */
bool old_state_is_namesake(struct cluster *cluster, struct node_instance instance,
			   const struct node_address *control);

/* Calls the silent member for whose name a namesake waits, if there is one. */
void old_state_tick(struct cluster *cluster);

/* Gossip has been given a state. This node starts anew if that state has shown that it went on from old files. */
void old_state_follow_state(struct cluster *cluster);

/* Notes that another node has refused this member because its name is taken. If such refusals
 * continue, a process that has never had a lease and sees no majority exits as a clone.
 */
void old_state_note_name_refused(struct cluster *cluster);

/* Whether this node must believe 'peer' when that says that this node was removed or replaced.
 * Nodes that run from copied files say the same to the real members, so not every peer is believed.
 */
bool old_state_believes(const struct cluster *cluster, const struct bus_peer *peer);

/* Returns the address of a node that was refused lately for its forked table, or NULL. */
const struct node_address *old_state_find_fork(const struct cluster *cluster);

#endif
