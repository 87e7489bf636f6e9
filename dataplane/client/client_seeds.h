/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the seeds, which are the servers that the application has named, and their addresses. It
 * runs in the thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_SEEDS_H
#define DATAPLANE_CLIENT_CLIENT_SEEDS_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/client/client_address.h"
#include "dataplane/client/client_world.h"

#define CLIENT_SEED_COUNT_MAX 16u
/* The configured servers together have at most this many addresses. Further ones are ignored. */
#define CLIENT_SEED_ADDRESS_COUNT_MAX 64u

struct client_seed {
	char host[CLIENT_HOST_SIZE_MAX];
	uint16_t port;
};

struct client_seeds {
	struct client_seed named[CLIENT_SEED_COUNT_MAX];
	uint32_t named_count;
	/* At least one configured server is a host name, so the addresses may change. */
	bool has_names;
	struct node_address addresses[CLIENT_SEED_ADDRESS_COUNT_MAX];
	uint32_t address_count;
	/* So many names had no address at the last look-up. Each stands for a silent node. */
	uint32_t unresolved_count;
	/* So many pairs of an IPv4 and an IPv6 address have one name. A pair stands for one node,
	 * which may listen at only one of the two, as is usual for "localhost".
	 */
	uint32_t dual_stack_count;
	/* The servers' host names are not resolved again before this time. */
	uint64_t look_up_after_us;
	/* The last look-up that found an address ended at this time. */
	uint64_t found_us;
};

/* Parses a list of "ADDRESS[:PORT]", separated by commas, into 'seeds'. Returns false if it is
 * malformed. It resolves no names.
 */
bool client_seeds_read(struct client_seeds *seeds, const char *text, uint16_t port_default);

/* Finds the addresses of all names, and keeps the old ones when there is none. May block: for as
 * long as the system's resolver does, or a second or so for each name if 'is_brief'.
 */
void client_seeds_look_up(struct client_seeds *seeds, const struct client_world *world,
			  bool is_brief);

/* Returns whether the application has given 'address', or a name that had it at the last look-up. */
bool client_seeds_have(const struct client_seeds *seeds, struct node_address address);

/* Returns whether a configured server has an IPv6 address, or a name that may get one. Call
 * client_seeds_look_up() first.
 */
bool client_seeds_may_be_ipv6(const struct client_seeds *seeds);

#endif
