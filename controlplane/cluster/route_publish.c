/* SPDX-License-Identifier: BSD-3-Clause */
/* Owners by id become indices of a table of addresses. */
#include "controlplane/cluster/route_publish.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/member_verdict.h"
#include "controlplane/membership/node_session.h"

/* A member as the table's node number 'index', found by id. */
struct route_node {
	uint64_t id;
	uint16_t index;
};

/* A node that has changed its family may remember members of the former one. */
static bool is_reachable(const struct node *self, const struct member *member)
{
	return member_is_present(member) && !node_address_is_wildcard(&member->node.data) &&
	       member->node.workers > 0 &&
	       node_address_family(&member->node.data) == node_address_family(&self->data);
}

static struct wire_map_node wire_node(const struct node *node)
{
	return wire_map_node_at(&node->data, node->workers);
}

static int compare_ids(const void *a, const void *b)
{
	const struct route_node *left = a, *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

/* What the table says of nodes, before there is a table. */
struct route_nodes {
	struct wire_map_node *wire;
	struct route_peer *peers;
	struct route_node *index; /* by id */
	uint16_t count;
};

static bool seals(const struct node *node)
{
	return node->features & WIRE_FEATURE_SEALS;
}

static struct peer_instance instance_of(const struct node *node)
{
	struct peer_instance instance;

	static_assert(sizeof(instance) == sizeof(node->id) + NODE_SECRET_SIZE, "id and secret");
	wire_put_u64(instance.bytes, node->id);
	memcpy(instance.bytes + sizeof(node->id), node->session_secret, NODE_SECRET_SIZE);
	return instance;
}

static struct route_peer peer_of(const struct node *self, const struct node *other)
{
	struct route_peer peer = { .token_in = node_session_token(other, self),
				   .token_out = node_session_token(self, other),
				   .is_sealed = seals(self) && seals(other),
				   .instance = instance_of(other) };

	route_peer_set_sizes(&peer, other->datagram_size_max, self->datagram_size_max);
	return peer;
}

static void fill_secrets(struct peer_secrets *secrets, const struct node *self,
			 const struct bus_keys *keys)
{
	static_assert(sizeof(secrets->keys) == sizeof(keys->items), "the same keys");
	assert(keys->count > 0);
	secrets->key_count = keys->count;
	memcpy(secrets->keys, keys->items, keys->count * sizeof(keys->items[0]));
	secrets->self = instance_of(self);
}

/* This node first, then all whom requests can be sent to. */
static void collect(const struct membership *membership, struct route_nodes *nodes)
{
	const struct node *self = membership_self(membership);
	uint16_t count = 1;

	nodes->wire[0] = wire_node(self);
	nodes->index[0] = (struct route_node){ self->id, 0 };
	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (!is_reachable(self, member))
			continue;
		nodes->wire[count] = wire_node(&member->node);
		nodes->peers[count] = peer_of(self, &member->node);
		nodes->index[count] = (struct route_node){ member->node.id, count };
		count++;
	}
	qsort(nodes->index, count, sizeof(*nodes->index), compare_ids);
	nodes->count = count;
}

static uint16_t owner_of(const struct route_view *view, uint32_t partition,
			 const struct route_nodes *nodes)
{
	struct route_node wanted = { cluster_table_owner(view->owners, partition), 0 };
	const struct route_node *found =
		bsearch(&wanted, nodes->index, nodes->count, sizeof(*nodes->index), compare_ids);

	if (!found)
		return WIRE_MAP_NO_OWNER;
	if (found->index == 0 && (!view->is_serving || !partition_set_has(view->held, partition)))
		return WIRE_MAP_NO_OWNER;
	return found->index;
}

static struct route_table *make(const struct route_view *view, struct route_nodes *nodes)
{
	struct route_table *table;

	collect(view->membership, nodes);
	table = route_table_create((uint16_t)view->owners->partition_count, nodes->wire, nodes->count,
				   0);
	if (!table)
		return NULL;
	table->map_version = (uint32_t)cluster_table_map_version(view->owners);
	table->cluster_id = view->cluster_id;
	table->turns_away = view->turns_away;
	table->is_long_fenced = view->is_long_fenced;
	table->replica_count = view->replica_count;
	table->is_cache = membership_self(view->membership)->health.settings.is_cache;
	if (seals(membership_self(view->membership)))
		fill_secrets(&table->secrets, membership_self(view->membership), view->keys);
	memcpy(table->peers, nodes->peers, nodes->count * sizeof(*nodes->peers));
	for (const struct route_node *at = nodes->index; at < nodes->index + nodes->count; at++) {
		const struct node *node = &membership_find(view->membership, at->id)->node;
		struct route_contact *contact = &table->contacts[at->index];

		contact->id = at->id;
		memcpy(contact->endpoints, node->endpoints, sizeof(contact->endpoints));
		if (node->health.settings.acknowledges_locally)
			table->asynchronous_until_ms = UINT64_MAX;
	}
	for (uint16_t p = 0; p < table->partition_count; p++) {
		bool is_lost = view->lost && partition_set_has(view->lost, p);

		table->is_lost[p] = is_lost || view->is_cut_off;
		table->owners[p] = is_lost ? WIRE_MAP_NO_OWNER : owner_of(view, p, nodes);
		table->epochs[p] = cluster_table_epoch(view->owners, p);
		table->histories[p].successions = view->owners->successions[p];
	}
	return table;
}

struct route_table *route_publish_make(const struct route_view *view)
{
	uint32_t end = membership_index_end(view->membership);
	struct route_nodes nodes = {
		.wire = calloc(end, sizeof(*nodes.wire)),
		.peers = calloc(end, sizeof(*nodes.peers)),
		.index = calloc(end, sizeof(*nodes.index)),
	};
	struct route_table *table = NULL;

	if (nodes.wire && nodes.peers && nodes.index && view->owners->partition_count > 0)
		table = make(view, &nodes);
	free(nodes.wire);
	free(nodes.peers);
	free(nodes.index);
	return table;
}
