/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the counters of all fronts and workers, and finds the addresses of sockets. It takes no
 * lock.
 *
 * Any thread may call it.
 */
#include "dataplane/front/front.h"

#include <arpa/inet.h>
#include <stdio.h>
#include "dataplane/front/front_host.h"

void front_node_add_up(const struct front_node *node, uint32_t dialect, struct front_totals *totals)
{
	struct front_counters counters = { 0 };

	memset(totals, 0, sizeof(*totals));
	for (uint32_t i = 0; i < node->front_count; i++)
		front_counters_sum(&counters, &node->hosts[i]->counters[dialect]);
	memcpy(totals->sums, counters.values, sizeof(counters.values));
	for (uint32_t i = 0; i < node->shared->worker_count; i++) {
		struct shard_stats shard;

		shard_stats(node->shared->cores[i]->shard, &shard);
		totals->items += shard.items;
		totals->item_bytes += shard.item_bytes;
		totals->sums[FRONT_SUM_EXPIRED] += shard.expired;
		totals->sums[FRONT_SUM_EVICTED] += shard.evicted;
	}
}

/* Returns the node's monotonic time. It reads the kernel's clock, because the cached time of a
 * sleeping thread stands still.
 */
uint64_t front_node_now_ms(const struct front_node *node)
{
	return (node->shared->clock_epoch_ns + core_clock_read_ns(CLOCK_MONOTONIC)) / 1000000u;
}

static struct node_address client_of_name(const union socket_name *name)
{
	const struct node_address address = node_address_of_socket(&name->any);

	return node_address_is_none(&address) ? FRONT_CLIENT_UNIX : address;
}

/* Returns the address of the socket's client. SO_PEERNAME fails for a buffer that is larger than
 * the address, so the size of IPv6 is tried first, and then that of IPv4.
 */
struct node_address front_client_at(int fd)
{
	union socket_name name = { .ipv6 = { 0 } };
	socklen_t size = sizeof(name.ipv6);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &name, &size) != 0) {
		size = sizeof(name.ipv4);
		getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &name, &size);
	}
	return client_of_name(&name);
}

struct node_address front_server_at(int fd)
{
	union socket_name name = { .ipv6 = { 0 } };
	socklen_t size = sizeof(name);

	getsockname(fd, &name.any, &size);
	return client_of_name(&name);
}

const char *front_client_text(struct node_address client, char text[FRONT_CLIENT_TEXT_SIZE])
{
	if (front_client_is_unix(client))
		snprintf(text, FRONT_CLIENT_TEXT_SIZE, "unix");
	else if (node_address_is_none(&client))
		snprintf(text, FRONT_CLIENT_TEXT_SIZE, "unknown");
	else
		node_address_format(&client, text);
	return text;
}

uint64_t front_node_started_ms(const struct front_node *node)
{
	return node->shared->started_ms;
}

uint64_t front_node_unix_ms(const struct front_node *node)
{
	return core_shared_unix_ms(node->shared, front_node_now_ms(node));
}

uint32_t front_node_value_size_max(const struct front_node *node)
{
	return RTE_MAX(node->shared->large_value_size_max, node->shared->value_size_max);
}

void front_node_reset_sums(struct front_node *node, uint32_t dialect)
{
	struct front_totals totals;

	front_node_add_up(node, dialect, &totals);
	for (uint32_t i = 0; i < FRONT_SUM_COUNT; i++)
		__atomic_store_n(&node->sums_at_reset[i], totals.sums[i], __ATOMIC_RELAXED);
}
