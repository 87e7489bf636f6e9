/* SPDX-License-Identifier: BSD-3-Clause */
/* Tracks who owns which partition, for a generator that asks the owners as a client does
 * (--follow-map).
 */
#ifndef LOADGEN_LOAD_MAP_H
#define LOADGEN_LOAD_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/loadgen/transport.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_map.h"
#include "storage/limits.h"

/* A place is one worker of one node. Each needs a flow (a session with its own UDP port), so a full
 * list ends the run.
 */
#define LOAD_PLACE_COUNT_MAX (TRANSPORT_FLOW_COUNT_MAX + 1)

/* Pages of a map are asked for one after the other; 'owners' changes when the last one has come.
 * Places are only added, so their numbers stay.
 *
 * Thread safety: one thread at a time.
 */
struct load_map {
	bool is_followed;
	/* The version is 0 until the first map has come. */
	uint32_t version;
	uint16_t partition_count;
	uint32_t place_count;
	/* The first this many places are the workers of the server on the command line. */
	uint16_t server_workers;
	/* The map knows that server by this alias. */
	uint32_t server_ipv4;
	uint16_t server_base_port;
	/* A wildcard address stands for the host of the server on the command line. */
	struct node_address places[LOAD_PLACE_COUNT_MAX];
	/* Each partition has its owner's index in 'places' here. */
	uint16_t owners[PARTITION_COUNT_MAX];

	/* A map is being fetched. The remaining fields belong to that fetch. */
	bool is_asked;
	/* The last page was requested at this tick. */
	uint64_t asked_at;
	/* The flow with this index has sent the request. */
	uint32_t flow;
	/* The request had this sequence number. */
	uint32_t sequence;
	/* This rotates repeated requests among the places, because any node may be dead or cut off.
	 */
	uint32_t turn;
	uint32_t next_version;
	/* The next page begins at this partition. */
	uint16_t next;
	/* A partition in the pages so far has no owner. */
	bool lacks_owner;
	uint16_t next_owners[PARTITION_COUNT_MAX];
};

/* Until a map has come the server is asked for everything. */
void load_map_init(struct load_map *map, const struct wire_hello_reply *server, uint16_t port);

/* Returns whether 'version', which came with a reply, is newer than the map and nothing is asked
 * yet.
 */
static inline bool load_map_is_old(const struct load_map *map, uint32_t version)
{
	return map->is_followed && !map->is_asked && (int32_t)(version - map->version) > 0;
}

/* A request got no answer or UNAVAILABLE, so its owner may have been replaced. The next node in
 * turn will be asked for the map.
 */
static inline void load_map_doubt(struct load_map *map)
{
	map->is_asked = map->is_followed;
}

/* A NOT_OWNER named 'owner' for 'partition': it gets the requests until the next map has come. */
void load_map_redirect(struct load_map *map, uint32_t partition, struct node_address owner);

/* Takes a page that came from 'asked_place'. Returns true if the caller must request the page at
 * 'next'. A map older than the present one is ignored. After an unusable page 'is_asked' stays set,
 * so that the fetch restarts later. It also does if a partition lacks an owner, because a new owner
 * begins to serve without a new version.
 */
bool load_map_take(struct load_map *map, const struct wire_header *header, const uint8_t *body,
		   size_t body_size, uint16_t asked_place);

#endif
