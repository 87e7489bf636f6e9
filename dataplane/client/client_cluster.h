/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps what all handles of a client know of their cluster: its tag, its nodes, its silence and the ticket.
 *
 * Any thread may call these functions. None of them waits for another thread: a call that finds a
 * lock taken returns false, and the handle tries again in its next turn.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_CLUSTER_H
#define DATAPLANE_CLIENT_CLIENT_CLUSTER_H

#include <stdatomic.h>

#include "dataplane/client/client_login.h"
#include "dataplane/client/client_map.h"
#include "dataplane/client/client_seeds.h"

/* Of a larger cluster, a record keeps this many nodes. */
#define CLIENT_NODES_MAX 64u

/* The first 'count' addresses are the first ports of the cluster's nodes. Those of former nodes follow
 * up to 'end'. They are never asked, and only tell a node that returns from a new one.
 */
struct client_nodes {
	uint32_t count;
	uint32_t end;
	struct node_address addresses[CLIENT_NODES_MAX];
};

/* This describes the time since the cluster's last answer, in which strangers have answered instead. */
struct client_silence {
	/* The first stranger has answered at this time. */
	uint64_t first_us;
	/* Handles have asked the cluster in vain for this long. Time between calls does not count. */
	uint64_t sum_us;
	/* The sum goes up to this time, so that handles that ask side by side do not count twice. */
	uint64_t counted_us;
};

struct godwit_cluster {
	/* The creator and each handle hold one. */
	atomic_uint references;
	/* These two never change. Each handle resolves its own copy of the seeds again. */
	struct client_seeds seeds;
	struct godwit_security *security;

	/* This is WIRE_CLUSTER_UNTOLD until a member has told the cluster's tag. */
	_Atomic uint32_t tag;
	/* This is the last value of 'tag' whose cluster has granted a session. */
	_Atomic uint32_t granted_tag;
	/* While 'tag' is untold, logins want this cluster, which has won at the given addresses. */
	_Atomic uint32_t chosen_tag;
	/* The cluster has last answered a handle at about this time. */
	_Atomic uint64_t served_us;
	/* A handle has last failed to open at this time. */
	_Atomic uint64_t failed_us;

	/* A lock has the id of the process that holds it, or 0. */
	atomic_int nodes_lock;
	struct client_silence silence;
	/* The next handle goes on with these seeds, and greets from this position on. */
	struct client_seeds failed_seeds;
	uint32_t failed_next;
	struct client_nodes nodes;
	/* This grows with each change of 'nodes'. */
	_Atomic uint32_t serial;

	atomic_int login_lock;
	struct client_login login;
	/* A node has joined, and the next ticket will say where it takes logins. */
	atomic_bool has_new_node;
	/* A session was opened with the ticket of the former secret. The next ticket makes all handles
	 * replace such sessions, and makes pools close their idle handles.
	 */
	atomic_bool has_former_session;
	/* This is the text of 'seeds'. */
	char seeds_text[];
};

/* godwit_cluster_create() in a world of the caller's. */
enum godwit_status client_cluster_create(struct godwit_cluster **cluster, const char *seeds,
					 struct godwit_security *security,
					 const struct client_world *world);

/* Returns the index of 'address' among the first 'end' of 'nodes', or 'end' if it is not there. */
uint32_t client_nodes_find(const struct client_nodes *nodes, uint32_t end,
			   struct node_address address);

/* Notes the nodes of 'map' unless that is NULL, and copies the record's nodes and their serial. */
bool client_cluster_exchange(struct godwit_cluster *cluster, const struct client_map *map,
			     struct client_nodes *nodes, uint32_t *serial);

/* Notes that a stranger has answered, and that a handle has asked the cluster in vain since 'from_us'.
 * Updates 'copy', which is what that handle knows of the silence, unless the lock is taken.
 */
void client_cluster_note_silence(struct godwit_cluster *cluster, uint64_t from_us, uint64_t now_us,
				 struct client_silence *copy);

/* Notes how far the search of a handle has got that has failed to open. */
void client_cluster_note_failure(struct godwit_cluster *cluster, const struct client_seeds *seeds,
				 uint32_t next, uint64_t now_us);

/* Lets a new handle go on where the last one has failed. Returns false if there is nothing to go on with. */
bool client_cluster_resume(struct godwit_cluster *cluster, struct client_seeds *seeds,
			   uint32_t *next);

/* Renews the shared ticket if that is due, and updates 'login', which is a handle's copy. Returns
 * whether the handle has got a new ticket.
 */
bool client_cluster_log_in(struct godwit_cluster *cluster, struct client_login *login,
			   uint64_t now_us);

#endif
