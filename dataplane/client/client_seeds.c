/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the application's list of servers, and resolves their names. */
#include "dataplane/client/client_seeds.h"

#include <string.h>
#include <sys/param.h>

#include "dataplane/wire/wire_text_value.h"

/* The next DNS look-up waits for PAUSE_US plus PAUSE_FACTOR times the duration of the last one. */
#define PAUSE_US 500000u
#define PAUSE_FACTOR 3u

bool client_seeds_read(struct client_seeds *seeds, const char *text, uint16_t port_default)
{
	*seeds = (struct client_seeds){ 0 };
	for (struct text_list list = { .rest = text }; text_list_next(&list);) {
		struct client_seed seed = { .port = port_default };

		if (seeds->named_count == CLIENT_SEED_COUNT_MAX ||
		    !node_address_split(list.entry, list.entry + list.size, seed.host,
					sizeof(seed.host), &seed.port))
			return false;
		seeds->named[seeds->named_count++] = seed;
	}
	return true;
}

/* Adds the addresses of one seed, except those that an earlier one has had. */
static void add(struct client_seeds *seeds, const struct node_address *hosts, size_t count,
		uint16_t port)
{
	uint32_t ipv4_count = 0, ipv6_count = 0;

	for (size_t i = 0; i < count && seeds->address_count < CLIENT_SEED_ADDRESS_COUNT_MAX; i++) {
		const struct node_address address = node_address_of_ip(hosts[i].ip, port);

		if (client_seeds_have(seeds, address))
			continue;
		seeds->addresses[seeds->address_count++] = address;
		if (node_address_is_ipv4(&address))
			ipv4_count++;
		else
			ipv6_count++;
	}
	seeds->unresolved_count += count == 0;
	seeds->dual_stack_count += MIN(ipv4_count, ipv6_count);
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
		add(&found, hosts, count, seed->port);
	}
	end_us = world->now_us(world->context);
	if (found.address_count) {
		seeds->found_us = end_us;
		memcpy(seeds->addresses, found.addresses, sizeof(seeds->addresses));
		seeds->address_count = found.address_count;
		seeds->unresolved_count = found.unresolved_count;
		seeds->dual_stack_count = found.dual_stack_count;
	}
	seeds->look_up_after_us = end_us + PAUSE_US + PAUSE_FACTOR * (end_us - start_us);
}

bool client_seeds_have(const struct client_seeds *seeds, struct node_address address)
{
	for (uint32_t i = 0; i < seeds->address_count; i++) {
		if (node_address_equals(&seeds->addresses[i], &address))
			return true;
	}
	return false;
}

bool client_seeds_may_be_ipv6(const struct client_seeds *seeds)
{
	for (uint32_t i = 0; i < seeds->address_count; i++)
		if (!node_address_is_ipv4(&seeds->addresses[i]))
			return true;
	return seeds->has_names;
}
