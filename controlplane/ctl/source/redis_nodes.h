/* SPDX-License-Identifier: BSD-3-Clause */
/* The servers behind one URL of Valkey or Redis, and which of them has each hash slot. A single
 * server counts as a cluster in which it has all slots.
 */
#ifndef CONTROLPLANE_CTL_SOURCE_REDIS_NODES_H
#define CONTROLPLANE_CTL_SOURCE_REDIS_NODES_H

#include "controlplane/ctl/source/redis_link.h"
#include "dataplane/wire/wire_slot.h"

#define REDIS_NODES_MAX 2048u

struct redis_nodes {
	bool is_cluster;
	uint32_t count;
	/* The first is the URL's server, which may come again under the address that it announces. */
	struct redis_link links[REDIS_NODES_MAX];
};

/* Each server is believed only about its own slots, because the others hear of a move later. */
struct redis_slot {
	/* This is NULL if no server that has answered claims the slot. */
	struct redis_link *owner;
	/* The owner's epoch rises if the slot leaves it and comes back. */
	uint64_t epoch;
	/* Some keys of a slot that is moving are here already. It is NULL for other slots. */
	struct redis_link *importer;
	bool is_leaving;
	/* Some server knows an owner. A slot without one has no keys. */
	bool is_assigned;
};

/* Returns the link to "HOST:PORT", which 'teller' has named. NULL closes the teller's link. */
struct redis_link *redis_nodes_find(struct redis_nodes *nodes, struct redis_link *teller,
				    const char *address);

/* Asks all servers, and fills in the slots. Returns false if none has answered. */
bool redis_nodes_look(struct redis_nodes *nodes, struct redis_slot slots[WIRE_SLOT_COUNT]);

/* Closes all links, which also drops the replies that are on their way. */
void redis_nodes_close(struct redis_nodes *nodes);

#endif
