/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up what the fronts and workers have counted. */
#include "dataplane/front/front_node.h"

#include <arpa/inet.h>
#include <stdio.h>

void front_node_add_up(const struct front_node *node, enum front_dialect_index dialect,
		       struct front_totals *totals)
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

/* As the cores' clocks tell it. That of a core that sleeps stands still. */
uint64_t front_node_now_ms(const struct front_node *node)
{
	return (node->shared->clock_epoch_ns + core_clock_read_ns(CLOCK_MONOTONIC)) / 1000000u;
}

static uint64_t client_of_address(const struct sockaddr_storage *address)
{
	struct sockaddr_in internet;

	if (address->ss_family != AF_INET)
		return FRONT_CLIENT_UNIX;
	memcpy(&internet, address, sizeof(internet));
	return front_client_of(ntohl(internet.sin_addr.s_addr), ntohs(internet.sin_port));
}

uint64_t front_client_at(int fd)
{
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(struct sockaddr_in);

	getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &address, &size);
	return client_of_address(&address);
}

uint64_t front_server_at(int fd)
{
	struct sockaddr_storage address = { 0 };
	socklen_t size = sizeof(address);

	getsockname(fd, (struct sockaddr *)&address, &size);
	return client_of_address(&address);
}

const char *front_client_text(uint64_t client, char text[FRONT_CLIENT_TEXT_SIZE])
{
	if (client == FRONT_CLIENT_UNIX)
		snprintf(text, FRONT_CLIENT_TEXT_SIZE, "unix");
	else
		snprintf(text, FRONT_CLIENT_TEXT_SIZE, "%u.%u.%u.%u:%u", (uint8_t)(client >> 40),
			 (uint8_t)(client >> 32), (uint8_t)(client >> 24), (uint8_t)(client >> 16),
			 (uint16_t)client);
	return text;
}
