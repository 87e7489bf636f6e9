/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the pages of the partition map, and notes which worker gets each partition's requests. */
#include "dataplane/loadgen/load_map.h"

#include <assert.h>
#include <string.h>

void load_map_init(struct load_map *map, const struct wire_hello_reply *server, uint16_t port)
{
	assert(server->worker_count > 0);
	memset(map, 0, sizeof(*map));
	map->is_followed = true;
	map->partition_count = server->partition_count;
	map->server_workers = server->worker_count;
	map->server_ipv4 = server->ipv4;
	map->server_base_port = server->base_port;
	map->place_count = server->worker_count;
	for (uint16_t i = 0; i < server->worker_count; i++)
		map->places[i] = (struct node_address){ .port = (uint16_t)(port + i) };
	for (uint16_t p = 0; p < server->partition_count; p++)
		map->owners[p] = p % server->worker_count;
}

/* Returns the index of a worker's address, which is added if it is new, or 'otherwise' if the list
 * is full.
 */
static uint16_t place_at(struct load_map *map, struct node_address place, uint16_t otherwise)
{
	for (uint32_t i = map->server_workers; i < map->place_count; i++) {
		if (node_address_equals(&map->places[i], &place))
			return (uint16_t)i;
	}
	if (map->place_count == LOAD_PLACE_COUNT_MAX)
		return otherwise;
	map->places[map->place_count] = place;
	return (uint16_t)map->place_count++;
}

/* Returns the index of the worker that gets the requests for entry 'index' of the page. Without an
 * owner they go to the node that sent the page, as in libgodwit, because it may be about to serve
 * the partition.
 */
static uint16_t place_of(struct load_map *map, const struct wire_map_reply *page, uint16_t index,
			 uint16_t asked_place)
{
	uint16_t partition = (uint16_t)(page->first_partition + index);
	uint16_t owner = wire_map_reply_owner(page, index);
	uint16_t server = partition % map->server_workers;
	struct wire_map_node node;

	if (owner == WIRE_MAP_NO_OWNER)
		return asked_place;
	node = wire_map_reply_node(page, owner);
	if (node.ipv4 == map->server_ipv4 && node.base_port == map->server_base_port)
		return server;
	return place_at(map, wire_map_node_address(&node, partition), server);
}

void load_map_redirect(struct load_map *map, uint32_t partition, struct node_address owner)
{
	uint16_t worker = (uint16_t)(owner.port - map->server_base_port);

	if (node_address_alias(&owner) == map->server_ipv4 && worker < map->server_workers)
		map->owners[partition] = worker;
	else if (!node_address_is_none(&owner))
		map->owners[partition] = place_at(map, owner, map->owners[partition]);
}

static bool is_next_page(const struct load_map *map, const struct wire_header *header,
			 const struct wire_map_reply *page)
{
	return page->partition_count == map->partition_count &&
	       page->first_partition == map->next &&
	       (map->next == 0 || header->map_version == map->next_version);
}

bool load_map_take(struct load_map *map, const struct wire_header *header, const uint8_t *body,
		   size_t body_size, uint16_t asked_place)
{
	struct wire_map_reply page;

	if (!wire_map_reply_read(body, body_size, &page) || !is_next_page(map, header, &page)) {
		map->next = 0;
		return false;
	}
	if (map->version != 0 && (int32_t)(header->map_version - map->version) < 0) {
		map->is_asked = false;
		return false;
	}
	map->next_version = header->map_version;
	map->lacks_owner &= map->next > 0;
	for (uint16_t i = 0; i < page.owner_count; i++) {
		map->lacks_owner |= wire_map_reply_owner(&page, i) == WIRE_MAP_NO_OWNER;
		map->next_owners[map->next++] = place_of(map, &page, i, asked_place);
	}
	if (map->next < map->partition_count)
		return true;
	memcpy(map->owners, map->next_owners, sizeof(map->owners));
	map->version = map->next_version;
	map->is_asked = map->lacks_owner;
	map->next = 0;
	return false;
}
