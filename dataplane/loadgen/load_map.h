/* SPDX-License-Identifier: BSD-3-Clause */
/* Who owns which partition, for a generator that asks the owners as a client does (--follow-map). */
#ifndef LOADGEN_LOAD_MAP_H
#define LOADGEN_LOAD_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/loadgen/transport.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_map.h"
#include "storage/limits.h"

/* A place is one worker of one node. Each needs a flow, so a full list ends the run. */
#define LOAD_PLACE_COUNT_MAX (TRANSPORT_FLOW_COUNT_MAX + 1)

/* Pages of a map are asked for one after the other; 'owners' changes when the last one has come. Places are only added, so their numbers
 * stay.
 *
 * Thread safety: one thread at a time.
 */
struct load_map {
	bool is_followed;
	uint32_t version; /* 0 = the server has not told it yet */
	uint16_t partition_count;
	uint32_t place_count;
	uint16_t
		server_workers; /* places 0 up to this one are those of the server that was given */
	uint32_t server_ipv4;   /* the alias of its address in the map */
	uint16_t server_base_port;
	struct node_address places[LOAD_PLACE_COUNT_MAX]; /* a wildcard: the given server's host */
	uint16_t owners[PARTITION_COUNT_MAX];             /* by partition: a place */

	/* The map that is being fetched. */
	bool is_asked;
	uint64_t asked_at; /* ticks */
	uint32_t flow;     /* that asked */
	uint32_t sequence; /* of the question */
	uint32_t turn; /* chooses the place that is asked again: any node may be dead or cut off */
	uint32_t next_version;
	uint16_t next;    /* partitions known so far */
	bool lacks_owner; /* of one of those */
	uint16_t next_owners[PARTITION_COUNT_MAX];
};

/* Until a map has come the server is asked for everything. */
void load_map_init(struct load_map *map, const struct wire_hello_reply *server, uint16_t port);

/* Whether 'version', which came with a reply, is newer than the map and nothing is asked yet. */
static inline bool load_map_is_old(const struct load_map *map, uint32_t version)
{
	return map->is_followed && !map->is_asked && (int32_t)(version - map->version) > 0;
}

/* A request got no answer or UNAVAILABLE, so its owner may have been replaced. The next node in turn will be asked for the map. */
static inline void load_map_doubt(struct load_map *map)
{
	map->is_asked = map->is_followed;
}

/* A NOT_OWNER named 'owner' for 'partition': it gets the requests until the next map has come. */
void load_map_redirect(struct load_map *map, uint32_t partition, struct node_address owner);

/* Takes a page that came from 'asked_place'. True: another one is to be asked for, from 'next' on. After a page that cannot be used the
 * map stays asked for: ask again from the beginning, later. A map that is older than the present one is ignored. One that lacks an owner
 * stays asked for too, because a new owner begins to serve without a new version.
 */
bool load_map_take(struct load_map *map, const struct wire_header *header, const uint8_t *body,
		   size_t body_size, uint16_t asked_place);

#endif
