/* SPDX-License-Identifier: BSD-3-Clause */
/* Building and publishing of route tables. */
#include "dataplane/core/route_table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <urcu-qsbr.h>

#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_segment.h"

/* Places per node in the table of addresses, at least: most are empty. */
#define PLACES_PER_NODE 2u

static uint32_t place_count(uint16_t node_count)
{
	uint32_t count = 4;

	while (count < PLACES_PER_NODE * node_count)
		count *= 2;
	return count;
}

static bool allocate(struct route_table *table)
{
	uint32_t places = place_count(table->node_count);

	table->nodes = calloc(table->node_count, sizeof(*table->nodes));
	table->peers = calloc(table->node_count, sizeof(*table->peers));
	table->owners = calloc(table->partition_count, sizeof(*table->owners));
	table->epochs = calloc(table->partition_count, sizeof(*table->epochs));
	table->access = calloc(table->partition_count, sizeof(*table->access));
	table->is_lost = calloc(table->partition_count, sizeof(*table->is_lost));
	table->sets = calloc(places, sizeof(*table->sets));
	table->contacts = calloc(table->node_count, sizeof(*table->contacts));
	table->histories = calloc(table->partition_count, sizeof(*table->histories));
	table->set_mask = places - 1;
	return table->nodes && table->peers && table->owners && table->epochs && table->access &&
	       table->is_lost && table->sets && table->contacts && table->histories;
}

/* All zero but for the sizes. */
static struct route_table *create_empty(uint16_t partition_count, uint16_t node_count)
{
	struct route_table *table = calloc(1, sizeof(*table));

	if (!table)
		return NULL;
	table->partition_count = partition_count;
	table->node_count = node_count;
	if (!allocate(table)) {
		route_table_destroy(table);
		return NULL;
	}
	return table;
}

struct route_table *route_table_create(uint16_t partition_count, const struct wire_map_node *nodes,
				       uint16_t node_count, uint16_t self)
{
	struct route_table *table = create_empty(partition_count, node_count);

	if (!table)
		return NULL;
	table->map_version = 1;
	table->features = WIRE_FEATURES;
	table->self = self;
	memcpy(table->nodes, nodes, node_count * sizeof(*nodes));
	for (uint16_t i = 0; i < partition_count; i++) {
		table->owners[i] = self;
		table->epochs[i] = 1;
	}
	return table;
}

struct route_table *route_table_copy(const struct route_table *table)
{
	uint16_t partition_count = table->partition_count;
	struct route_table *copy = create_empty(partition_count, table->node_count);

	if (!copy)
		return NULL;
	copy->map_version = table->map_version;
	copy->features = table->features;
	copy->self = table->self;
	copy->is_long_fenced = table->is_long_fenced;
	copy->turns_away = table->turns_away;
	copy->is_cache = table->is_cache;
	copy->replica_count = table->replica_count;
	copy->asynchronous_until_ms = table->asynchronous_until_ms;
	copy->cluster_id = table->cluster_id;
	copy->secrets = table->secrets;
	memcpy(copy->is_lost, table->is_lost, partition_count * sizeof(*table->is_lost));
	memcpy(copy->nodes, table->nodes, table->node_count * sizeof(*table->nodes));
	memcpy(copy->contacts, table->contacts, table->node_count * sizeof(*table->contacts));
	memcpy(copy->owners, table->owners, partition_count * sizeof(*table->owners));
	memcpy(copy->epochs, table->epochs, partition_count * sizeof(*table->epochs));
	for (uint16_t i = 0; i < table->node_count; i++) {
		copy->peers[i] = table->peers[i];
		if (copy->peers[i].neighbor)
			copy->peers[i].neighbor->references++;
		if (copy->peers[i].link)
			copy->peers[i].link->references++;
		peer_keys_acquire(copy->peers[i].keys);
	}
	return copy;
}

void route_table_destroy(struct route_table *table)
{
	if (!table)
		return;
	for (uint16_t i = 0; table->peers && i < table->node_count; i++) {
		if (table->peers[i].neighbor && --table->peers[i].neighbor->references == 0)
			free(table->peers[i].neighbor);
		if (table->peers[i].link && --table->peers[i].link->references == 0)
			free(table->peers[i].link);
		peer_keys_release(table->peers[i].keys);
	}
	explicit_bzero(&table->secrets, sizeof(table->secrets));
	free(table->nodes);
	free(table->peers);
	free(table->owners);
	free(table->epochs);
	free(table->is_lost);
	free(table->access);
	free(table->sets);
	free(table->contacts);
	free(table->histories);
	free(table);
}

/* ---- neighbours ---- */

/* The next hop to a node that has this node's address and other ports. A socket port answers no ARP request for its own address. */
#define SAME_HOST_IPV4 UINT32_C(0x7ffffffe)

static uint32_t next_hop(const struct route_network *network, uint32_t ipv4)
{
	uint32_t outside = network->prefix >= 32 ? 0 : UINT32_MAX >> network->prefix;
	bool is_direct = network->gateway_ipv4 == 0 || ((ipv4 ^ network->ipv4) & ~outside) == 0;

	if (ipv4 == network->ipv4)
		return SAME_HOST_IPV4;
	return is_direct ? ipv4 : network->gateway_ipv4;
}

/* The neighbour of that address among the first 'count' nodes; NULL: none has it. */
static struct neighbor *find_neighbor(const struct route_table *table, uint16_t count,
				      uint32_t ipv4)
{
	for (uint16_t i = 0; i < count; i++) {
		struct neighbor *neighbor = table->peers[i].neighbor;

		if (neighbor && neighbor->ipv4 == ipv4)
			return neighbor;
	}
	return NULL;
}

static int meet_neighbor(struct route_table *table, uint16_t node, const struct route_table *before,
			 const struct route_network *network)
{
	uint32_t ipv4 = next_hop(network, table->nodes[node].ipv4);
	struct neighbor *neighbor = find_neighbor(table, node, ipv4);

	if (!neighbor && before)
		neighbor = find_neighbor(before, before->node_count, ipv4);
	if (!neighbor)
		neighbor = calloc(1, sizeof(*neighbor));
	if (!neighbor)
		return -ENOMEM;
	neighbor->ipv4 = ipv4;
	neighbor->references++;
	table->peers[node].neighbor = neighbor;
	return 0;
}

/* The link to that address and port in 'table'; NULL: none has it. */
static struct peer_link *find_link(const struct route_table *table, const struct wire_map_node *to)
{
	for (uint16_t i = 0; i < table->node_count; i++) {
		struct peer_link *link = table->peers[i].link;

		if (link && link->ipv4 == to->ipv4 && link->port == to->base_port &&
		    memcmp(table->nodes[i].ipv6, to->ipv6, sizeof(to->ipv6)) == 0)
			return link;
	}
	return NULL;
}

static int meet_link(struct route_table *table, uint16_t node, const struct route_table *before)
{
	const struct wire_map_node *to = &table->nodes[node];
	struct peer_link *link = before ? find_link(before, to) : NULL;

	if (!link) {
		const uint16_t own_workers = table->nodes[table->self].worker_count;

		link = calloc(1, sizeof(*link) + own_workers * sizeof(*link->work));
		if (!link)
			return -ENOMEM;
		link->own_workers = own_workers;
	}
	link->ipv4 = to->ipv4;
	link->port = to->base_port;
	link->references++;
	table->peers[node].link = link;
	return 0;
}

int route_meet_neighbors(struct route_table *table, const struct route_table *before,
			 const struct route_network *network)
{
	for (uint16_t i = 0; i < table->node_count; i++) {
		if (i == table->self)
			continue;
		if (!table->peers[i].neighbor && meet_neighbor(table, i, before, network) != 0)
			return -ENOMEM;
		if (!table->peers[i].link && meet_link(table, i, before) != 0)
			return -ENOMEM;
	}
	return 0;
}

/* ---- keys ---- */

/* The keys that 'before' has for the same life of that node; NULL: it has none. */
static struct peer_keys *find_keys(const struct route_table *before,
				   const struct wire_map_node *node,
				   const struct peer_instance *instance)
{
	const struct route_peer *peer;
	uint32_t step = 0;

	while ((peer = route_next_peer(before, node->ipv4, node->base_port, &step))) {
		if (memcmp(&peer->instance, instance, sizeof(*instance)) == 0)
			return peer->keys;
	}
	return NULL;
}

int route_meet_keys(struct route_table *table, const struct route_table *before,
		    const struct seal_cipher *cipher)
{
	const bool is_same = memcmp(&table->secrets, &before->secrets, sizeof(table->secrets)) == 0;

	for (uint16_t i = 0; i < table->node_count; i++) {
		struct route_peer *peer = &table->peers[i];
		struct peer_keys *known;

		if (!peer->is_sealed || peer->keys)
			continue;
		known = find_keys(before, &table->nodes[i], &peer->instance);
		peer->keys = known && is_same ? peer_keys_acquire(known)
					      : peer_keys_create(cipher, &table->secrets,
								 &peer->instance, known);
		if (!peer->keys)
			return -ENOMEM;
	}
	return 0;
}

/* ---- history ---- */

void route_continue_history(struct route_table *table, const struct route_table *before,
			    uint64_t now_ms)
{
	if (table->asynchronous_until_ms != UINT64_MAX)
		table->asynchronous_until_ms = MIN(before->asynchronous_until_ms, now_ms);
	for (uint32_t p = 0; p < table->partition_count; p++) {
		const uint32_t new_epochs = table->epochs[p] - before->epochs[p];
		const struct route_history *old = &before->histories[p];
		struct route_history *history = &table->histories[p];

		history->epoch_learned_ms = new_epochs == 0 ? old->epoch_learned_ms : now_ms;
		history->unbroken_since_ms =
			new_epochs <= history->successions ? old->unbroken_since_ms : now_ms;
	}
}

bool route_has_kept_writes(const struct route_table *table, uint32_t partition, uint64_t began_ms)
{
	const struct route_history *history = &table->histories[partition];

	return began_ms > history->epoch_learned_ms ||
	       began_ms > MAX(history->unbroken_since_ms, table->asynchronous_until_ms);
}

/* ---- publishing ---- */

static enum route_access access_by_owner(const struct route_table *table, uint32_t partition)
{
	if (route_is_own(table, partition))
		return ROUTE_SERVED;
	return table->owners[partition] == WIRE_MAP_NO_OWNER ? ROUTE_UNAVAILABLE : ROUTE_FORWARDED;
}

/* Where the search for an address begins. */
static uint32_t place_of(const struct route_table *table, uint32_t ipv4)
{
	return ipv4 * UINT32_C(0x9e3779b1) >> 16 & table->set_mask;
}

static void index_peers(struct route_table *table)
{
	for (uint32_t i = 0; i <= table->set_mask; i++)
		table->sets[i] = table->node_count;
	for (uint16_t node = 0; node < table->node_count; node++) {
		uint32_t place = place_of(table, table->nodes[node].ipv4);

		while (table->sets[place] != table->node_count)
			place = (place + 1) & table->set_mask;
		table->sets[place] = node;
	}
}

struct route_table *route_publish(struct route_table **current, struct route_table *table)
{
	struct route_table *before = *current;

	table->serves_all = true;
	for (uint32_t i = 0; i < table->partition_count; i++) {
		if (table->access[i] == ROUTE_BY_OWNER)
			table->access[i] = (uint8_t)access_by_owner(table, i);
		table->serves_all &= table->access[i] == ROUTE_SERVED;
	}
	table->datagram_size_min = 0;
	table->short_size_min = UINT16_MAX;
	for (uint32_t i = 0; i < table->node_count; i++) {
		assert(table->peers[i].is_sealed == (table->peers[i].keys != NULL));
		if (table->peers[i].datagram_size_max != 0)
			table->datagram_size_min =
				route_datagram_size(table, table->peers[i].datagram_size_max);
		if (table->peers[i].short_size_max != 0)
			table->short_size_min =
				MIN(table->short_size_min, table->peers[i].short_size_max);
	}
	index_peers(table);
	rcu_assign_pointer(*current, table);
	return before;
}

/* ---- peers ---- */

void route_peer_set_sizes(struct route_peer *peer, uint32_t short_size_max, uint32_t own_size)
{
	peer->short_size_max = short_size_max;
	peer->datagram_size_max =
		short_size_max != 0 ? MAX(short_size_max, WIRE_LONG_SIZE) : own_size;
}

const struct route_peer *route_find_peer(const struct route_table *table, uint32_t ipv4,
					 uint64_t token, enum route_side side)
{
	uint32_t place = place_of(table, ipv4);
	uint16_t node;

	if (token == 0)
		return NULL;
	for (; (node = table->sets[place]) != table->node_count;
	     place = (place + 1) & table->set_mask) {
		const struct route_peer *peer = &table->peers[node];

		if (table->nodes[node].ipv4 == ipv4 &&
		    (side == ROUTE_IN ? peer->token_in : peer->token_out) == token)
			return peer;
	}
	return NULL;
}

const struct route_peer *route_next_peer(const struct route_table *table, uint32_t ipv4,
					 uint16_t port, uint32_t *step)
{
	const uint32_t first = place_of(table, ipv4);
	uint16_t node;

	while ((node = table->sets[(first + *step) & table->set_mask]) != table->node_count) {
		const struct wire_map_node *at = &table->nodes[node];

		++*step;
		if (at->ipv4 == ipv4 && (uint16_t)(port - at->base_port) < at->worker_count)
			return &table->peers[node];
	}
	return NULL;
}

bool route_has_host(const struct route_table *table, const struct node_address *host)
{
	uint16_t node;

	for (uint32_t place = place_of(table, node_address_alias(host));
	     (node = table->sets[place]) != table->node_count;
	     place = (place + 1) & table->set_mask) {
		const struct node_address own = wire_map_node_address(&table->nodes[node], 0);

		if (node_address_same_host(&own, host))
			return true;
	}
	return false;
}

bool route_is_impostor(const struct route_table *table, uint32_t ipv4, const uint8_t *ipv6)
{
	bool has_alias = false;
	uint16_t node;

	for (uint32_t place = place_of(table, ipv4);
	     (node = table->sets[place]) != table->node_count;
	     place = (place + 1) & table->set_mask) {
		if (memcmp(table->nodes[node].ipv6, ipv6, NODE_ADDRESS_IP_SIZE) == 0)
			return false;
		has_alias |= table->nodes[node].ipv4 == ipv4;
	}
	return has_alias;
}

bool route_learn(const struct route_table *table, uint32_t ipv4, const uint8_t mac[PACKET_MAC_SIZE],
		 uint64_t now_ms)
{
	for (uint16_t node = 0; node < table->node_count; node++) {
		struct neighbor *neighbor = table->peers[node].neighbor;

		if (neighbor && neighbor->ipv4 == ipv4) {
			neighbor_learn(neighbor, mac, now_ms);
			return true;
		}
	}
	return false;
}
