/* SPDX-License-Identifier: BSD-3-Clause */
/* Map replies: the writer names only the nodes that its partitions need; the reader believes
 * nothing.
 */
#include "dataplane/wire/wire_map.h"

#include <string.h>

#include "dataplane/wire/wire_codec.h"
#include "storage/base/limits.h"

enum map_offset {
	AT_PARTITION_COUNT = 0,
	AT_FIRST_PARTITION = 2,
	AT_OWNER_COUNT = 4,
	AT_NODE_COUNT = 6,
	AT_NODES = 8,
};
static_assert((unsigned)AT_NODES == WIRE_MAP_REPLY_BODY_SIZE, "the nodes follow the fixed part");

#define OWNER_SIZE 2u
#define AT_REQUEST_SIZE_MAX 2u

/* ---- requests ---- */

void wire_map_request_write(uint8_t *body, uint16_t first_partition)
{
	memset(body, 0, WIRE_MAP_REQUEST_BODY_SIZE);
	wire_put_u16(body, first_partition);
}

bool wire_map_request_read(const uint8_t *body, size_t size, uint16_t *first_partition)
{
	if (size < WIRE_MAP_REQUEST_BODY_SIZE)
		return false;
	*first_partition = wire_get_u16(body);
	return true;
}

void wire_map_request_limit(uint8_t *body, uint16_t datagram_size_max)
{
	wire_put_u16(body + AT_REQUEST_SIZE_MAX, datagram_size_max);
}

size_t wire_map_request_room(const uint8_t *body, size_t size, size_t datagram_size_max)
{
	size_t wanted =
		size < WIRE_MAP_REQUEST_BODY_SIZE ? 0 : wire_get_u16(body + AT_REQUEST_SIZE_MAX);

	if (wanted < WIRE_MAP_LIMIT_MIN || wanted > datagram_size_max)
		wanted = datagram_size_max;
	return wanted - WIRE_HEADER_SIZE;
}

/* ---- writing ---- */

struct wire_map_node wire_map_node_at(const struct node_address *address, uint16_t worker_count)
{
	struct wire_map_node node = { .ipv4 = node_address_alias(address),
				      .base_port = address->port,
				      .worker_count = worker_count };

	if (!node_address_is_ipv4(address))
		memcpy(node.ipv6, address->ip, sizeof(node.ipv6));
	return node;
}

static size_t node_size(bool is_ipv6)
{
	return is_ipv6 ? WIRE_MAP_NODE_IPV6_SIZE : WIRE_MAP_NODE_SIZE;
}

static bool is_of_ipv6(const struct wire_map *map)
{
	return map->node_count > 0 &&
	       memcmp(map->nodes[0].ipv6, NODE_ADDRESS_NONE.ip, NODE_ADDRESS_IP_SIZE) != 0;
}

static void write_node(uint8_t *at, size_t size, const struct wire_map_node *node)
{
	if (size == WIRE_MAP_NODE_SIZE)
		wire_put_u32(at, node->ipv4);
	else
		memcpy(at, node->ipv6, sizeof(node->ipv6));
	wire_put_u16(at + size - 4, node->base_port);
	wire_put_u16(at + size - 2, node->worker_count);
}

/* The number under which 'node' stands among the 'count' nodes written so far; 'count' when it
 * does not.
 */
static uint16_t find_node(const uint8_t *nodes, size_t size, uint16_t count,
			  const struct wire_map_node *node)
{
	uint8_t wanted[WIRE_MAP_NODE_IPV6_SIZE];
	uint16_t i = 0;

	write_node(wanted, size, node);
	while (i < count && memcmp(nodes + i * size, wanted, size) != 0)
		i++;
	return i;
}

static const struct wire_map_node *owner_of(const struct wire_map *map, uint32_t partition)
{
	uint16_t owner = map->owners[partition];

	return owner < map->node_count ? &map->nodes[owner] : NULL;
}

/* Writes the nodes of the partitions from 'first' on until room is used up; returns how many
 * partitions fit.
 */
static uint16_t write_nodes(uint8_t *nodes, size_t room, const struct wire_map *map, uint16_t first,
			    uint16_t *node_count)
{
	const size_t size = node_size(is_of_ipv6(map));
	uint32_t partition = first;

	for (*node_count = 0; partition < map->partition_count; partition++) {
		const struct wire_map_node *node = owner_of(map, partition);
		uint16_t number = node ? find_node(nodes, size, *node_count, node) : 0;
		bool new_node = node && number == *node_count;
		size_t cost = OWNER_SIZE + (new_node ? size : 0);

		if (cost > room)
			break;
		room -= cost;
		if (new_node) {
			write_node(nodes + number * size, size, node);
			(*node_count)++;
		}
	}
	return (uint16_t)(partition > first ? partition - first : 0);
}

size_t wire_map_reply_write(uint8_t *body, size_t room, const struct wire_map *map,
			    uint16_t first_partition)
{
	const bool is_ipv6 = is_of_ipv6(map);
	const size_t size = node_size(is_ipv6);
	uint8_t *nodes = body + AT_NODES;
	uint8_t *owners;
	uint16_t owner_count;
	uint16_t node_count;

	if (room < WIRE_MAP_REPLY_BODY_SIZE)
		return 0;
	owner_count = write_nodes(nodes, room - AT_NODES, map, first_partition, &node_count);
	owners = nodes + node_count * size;
	for (uint32_t i = 0; i < owner_count; i++) {
		const struct wire_map_node *node = owner_of(map, first_partition + i);
		uint16_t number =
			node ? find_node(nodes, size, node_count, node) : WIRE_MAP_NO_OWNER;

		wire_put_u16(owners + i * OWNER_SIZE, number);
	}
	wire_put_u16(body + AT_PARTITION_COUNT, map->partition_count);
	wire_put_u16(body + AT_FIRST_PARTITION, first_partition);
	wire_put_u16(body + AT_OWNER_COUNT, owner_count);
	wire_put_u16(body + AT_NODE_COUNT, (uint16_t)(node_count | (is_ipv6 ? WIRE_MAP_IPV6 : 0)));
	return AT_NODES + node_count * size + owner_count * OWNER_SIZE;
}

/* ---- reading ---- */

uint16_t wire_map_reply_owner(const struct wire_map_reply *reply, uint16_t index)
{
	return wire_get_u16(reply->owners + index * OWNER_SIZE);
}

struct wire_map_node wire_map_reply_node(const struct wire_map_reply *reply, uint16_t index)
{
	const size_t size = node_size(reply->is_ipv6);
	const uint8_t *at = reply->nodes + index * size;
	const uint16_t port = wire_get_u16(at + size - 4);
	const struct node_address address = reply->is_ipv6
						    ? node_address_of_ip(at, port)
						    : node_address_ipv4(wire_get_u32(at), port);

	return wire_map_node_at(&address, wire_get_u16(at + size - 2));
}

static bool counts_agree(const struct wire_map_reply *reply, size_t size)
{
	uint16_t partition_count = reply->partition_count;

	return partition_count >= PARTITION_COUNT_MIN && partition_count <= PARTITION_COUNT_MAX &&
	       (partition_count & (partition_count - 1)) == 0 && reply->owner_count > 0 &&
	       reply->first_partition < partition_count &&
	       reply->owner_count <= partition_count - reply->first_partition &&
	       size >= AT_NODES + reply->node_count * node_size(reply->is_ipv6) +
			       reply->owner_count * OWNER_SIZE;
}

static bool node_usable(struct wire_map_node node, bool is_ipv6)
{
	const struct node_address address = node_address_of_alias(node.ipv4, node.ipv6, 0);

	return node_address_is_ipv4(&address) != is_ipv6 && node.ipv4 != 0 && node.base_port != 0 &&
	       node.worker_count != 0 && node.worker_count <= WORKER_COUNT_MAX &&
	       (uint32_t)node.base_port + node.worker_count - 1 <= UINT16_MAX;
}

bool wire_map_reply_read(const uint8_t *body, size_t size, struct wire_map_reply *reply)
{
	if (size < WIRE_MAP_REPLY_BODY_SIZE)
		return false;
	reply->partition_count = wire_get_u16(body + AT_PARTITION_COUNT);
	reply->first_partition = wire_get_u16(body + AT_FIRST_PARTITION);
	reply->owner_count = wire_get_u16(body + AT_OWNER_COUNT);
	reply->node_count = wire_get_u16(body + AT_NODE_COUNT) & (WIRE_MAP_IPV6 - 1);
	reply->is_ipv6 = wire_get_u16(body + AT_NODE_COUNT) & WIRE_MAP_IPV6;
	reply->nodes = body + AT_NODES;
	if (!counts_agree(reply, size))
		return false;
	reply->owners = reply->nodes + reply->node_count * node_size(reply->is_ipv6);
	for (uint16_t i = 0; i < reply->node_count; i++) {
		if (!node_usable(wire_map_reply_node(reply, i), reply->is_ipv6))
			return false;
	}
	for (uint16_t i = 0; i < reply->owner_count; i++) {
		uint16_t owner = wire_map_reply_owner(reply, i);

		if (owner >= reply->node_count && owner != WIRE_MAP_NO_OWNER)
			return false;
	}
	return true;
}

/* ---- NOT_OWNER ---- */

void wire_owner_write(uint8_t *value, const struct node_address *owner, uint32_t epoch)
{
	wire_put_u32(value, node_address_to_ipv4(owner));
	wire_put_u16(value + 4, owner->port);
	wire_put_u16(value + 6, 0);
	wire_put_u32(value + 8, epoch);
	if (!node_address_is_ipv4(owner))
		memcpy(value + WIRE_OWNER_SIZE, owner->ip, sizeof(owner->ip));
}

struct node_address wire_owner_read(const uint8_t *value, size_t size)
{
	struct node_address owner;

	if (size < WIRE_OWNER_SIZE)
		return NODE_ADDRESS_NONE;
	owner = node_address_ipv4(wire_get_u32(value), wire_get_u16(value + 4));
	if (wire_get_u32(value) == 0 && size >= WIRE_OWNER_IPV6_SIZE)
		owner = node_address_of_ip(value + WIRE_OWNER_SIZE, owner.port);
	return owner.port == 0 || node_address_is_wildcard(&owner) ? NODE_ADDRESS_NONE : owner;
}
