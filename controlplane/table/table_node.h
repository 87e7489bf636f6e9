/* SPDX-License-Identifier: BSD-3-Clause */
/* One node's part in the cluster's table, as a pure machine: it keeps a copy of the table, holds a lease, and votes if it is chosen to. */
#ifndef CONTROLPLANE_TABLE_TABLE_NODE_H
#define CONTROLPLANE_TABLE_TABLE_NODE_H

#include <stddef.h>

#include "controlplane/table/raft.h"
#include "controlplane/table/cluster_table.h"

/*      member                                  leader                         voters
 *      ASK {life, how far its table is} -----> APPEND, with the next round --->
 *                                                                    <------- APPENDED, from a quorum
 *          <---------- COMMITTED {entry}, for each that it lacks
 *          <---------- GRANT {how far the table is}
 *
 * When the member has that table, it knows all that was committed before it asked. It serves for one lease from the moment of its
 * ask, if its row says that it is active. The same exchange admits a node, tells the leader that it lives, and spreads the table.
 */

/* None of these calls the machine, except to look. Messages may be lost, repeated and reordered. */
struct table_host {
	void *context;
	/* Sends a datagram to a node, which may be this one, for table_node_take(). */
	void (*send)(void *context, uint64_t node, const uint8_t *bytes, size_t size);
	/* Sends table_node_state() to a node over a channel, for table_node_take_state(). It does nothing while that is under way. */
	void (*send_state)(void *context, uint64_t node);
	/* Begins to replace the state file by table_node_state(). Calls table_node_saved() when that is on the disk. NULL: there is no disk. */
	void (*save)(void *context);
	/* Whether the operator has promised that the node is off for good. */
	bool (*is_off)(void *context, uint64_t node);
};

struct table_options {
	struct table_host host;
	/* The machine sets 'has_disk', 'standing' and 'version'. 'memory' is a new random number, which a state file overrides. */
	struct table_member self;
	/* An expired member that no partition names is removed after this time. */
	uint64_t forget_ms;
};

/* Thread safety: none. It knows no socket, no file and no clock. */
struct table_node;

/* 'state' is the content of the state file; NULL: there is none. 0, -ENOMEM, or -EINVAL: the file is damaged or another node's. */
int table_node_create(struct table_node **node, const struct table_options *options,
		      uint64_t now_ms, const uint8_t *state, size_t size);
/* Accepts NULL. */
void table_node_destroy(struct table_node *node);

/* A node without a table creates a cluster. 0, or -ENOMEM. */
int table_node_found(struct table_node *node, uint64_t now_ms, uint32_t partition_count,
		     uint32_t copies, bool is_cache);

/* --- Events --- */

/* Does what is due. Call it after the other events, and at the time that it returns. */
uint64_t table_node_run(struct table_node *node, uint64_t now_ms);

/* An authentic datagram, or another node's state. 0, or -EINVAL: the bytes make no sense, and have had no effect. */
int table_node_take(struct table_node *node, uint64_t now_ms, const uint8_t *bytes, size_t size);
int table_node_take_state(struct table_node *node, uint64_t now_ms, const uint8_t *bytes,
			  size_t size);

void table_node_saved(struct table_node *node);

/* Gossip knows a member whose table is newer. This is how a node joins, and how it finds voters that its table does not name. */
void table_node_meet(struct table_node *node, uint64_t now_ms, uint64_t id);

/* The process of that life has ended for certain. A whole table erases that, so repeat it until the life has expired. */
void table_node_hear_end(struct table_node *node, uint64_t now_ms, const struct node_life *life);

/* A node that stops gives its vote up first. It has done so when table_node_is_needed() is false. */
void table_node_set_may_vote(struct table_node *node, bool may_vote);

/* Sends the commands to the leader once. The caller repeats them for as long as cluster_table_allows() them. */
void table_node_propose(struct table_node *node, uint64_t now_ms,
			const struct table_command *commands, uint32_t count);

/* --- What is known --- */

/* Valid until the next event. */
const struct cluster_table *table_node_table(const struct table_node *node);
const struct raft *table_node_raft(const struct table_node *node);

/* Until when this node may answer for the partitions that its table gives it; 0: it may not.
 *
 * The lease protects only against TABLE_TAKE_VACANT. Before TABLE_TAKE_GIVEN the owner must have stopped serving by itself, and before
 * TABLE_TAKE_COPY its backup must have let the lease of their lane run out, as keeper.h describes.
 */
uint64_t table_node_serves_until_ms(const struct table_node *node);

/* Whether this node votes, or the others may not know yet that it no longer does. */
bool table_node_is_needed(const struct table_node *node);

/* The caller frees the result. NULL: there is no memory. */
uint8_t *table_node_state(const struct table_node *node, size_t *size);

#endif
