/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the application's list of servers, and resolves their names. */
#include "dataplane/client/client_seeds.h"

#include <ctype.h>
#include <string.h>

/* The next DNS look-up waits for PAUSE_US plus PAUSE_FACTOR times the duration of the last one. */
#define PAUSE_US 500000u
#define PAUSE_FACTOR 3u

static bool read_one(struct client_seeds *seeds, const char *text, size_t size,
		     uint16_t port_default)
{
	struct client_seed *seed = &seeds->named[seeds->named_count];
	char one[CLIENT_HOST_SIZE_MAX + 6];

	while (size && isspace((unsigned char)*text))
		text++, size--;
	while (size && isspace((unsigned char)text[size - 1]))
		size--;
	if (seeds->named_count == CLIENT_SEED_COUNT_MAX || size >= sizeof(one))
		return false;
	memcpy(one, text, size);
	one[size] = '\0';
	seeds->named_count++;
	seed->port = port_default;
	return node_address_split(one, one + size, seed->host, sizeof(seed->host), &seed->port);
}

bool client_seeds_read(struct client_seeds *seeds, const char *text, uint16_t port_default)
{
	*seeds = (struct client_seeds){ 0 };
	for (;;) {
		size_t size = strcspn(text, ",");

		if (!read_one(seeds, text, size, port_default))
			return false;
		if (!text[size])
			return true;
		text += size + 1;
	}
}

static void add(struct client_seeds *seeds, struct node_address address)
{
	for (uint32_t i = 0; i < seeds->address_count; i++)
		if (node_address_equals(&seeds->addresses[i], &address))
			return;
	if (seeds->address_count < CLIENT_SEED_ADDRESS_COUNT_MAX)
		seeds->addresses[seeds->address_count++] = address;
}

void client_seeds_look_up(struct client_seeds *seeds, const struct client_world *world,
			  bool is_brief)
{
	uint64_t start_us = world->now_us(world->context);
	struct client_seeds found = { 0 };
	uint64_t end_us;

	seeds->has_names = false;
	for (uint32_t i = 0; i < seeds->named_count; i++) {
		const struct client_seed *seed = &seeds->named[i];
		struct node_address hosts[CLIENT_SEED_ADDRESS_COUNT_MAX] = { 0 };
		size_t count = 1;

		if (!node_address_parse_host(hosts, seed->host, seed->host + strlen(seed->host))) {
			seeds->has_names = true;
			count = world->look_up(world->context, seed->host, is_brief, hosts,
					       CLIENT_SEED_ADDRESS_COUNT_MAX);
		}
		for (size_t k = 0; k < count; k++)
			add(&found, node_address_of_ip(hosts[k].ip, seed->port));
	}
	if (found.address_count) {
		memcpy(seeds->addresses, found.addresses, sizeof(seeds->addresses));
		seeds->address_count = found.address_count;
	}
	end_us = world->now_us(world->context);
	seeds->look_up_after_us = end_us + PAUSE_US + PAUSE_FACTOR * (end_us - start_us);
}

bool client_seeds_may_be_ipv6(const struct client_seeds *seeds)
{
	for (uint32_t i = 0; i < seeds->address_count; i++)
		if (!node_address_is_ipv4(&seeds->addresses[i]))
			return true;
	return seeds->has_names;
}
