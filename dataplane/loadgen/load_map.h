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
#include "storage/base/limits.h"

/* A place is one worker of one node. Each needs a flow (a session with its own UDP port), so a full
 * list ends the run.
 */
#define LOAD_PLACE_COUNT_MAX (TRANSPORT_FLOW_COUNT_MAX + 1)

/* This is the generator's copy of the partition map. It is fetched page by page, and 'owners'
 * changes with the last page. Addresses in 'places' keep their index. One thread at a time uses it.
 */
struct load_map {
	bool is_followed;
	/* This is the version of the partition map, or 0 until the first map has come. */
	uint32_t version;
	uint16_t partition_count;
	uint32_t place_count;
	/* The server on the command line has this many workers. Their addresses come first in
	 * 'places'.
	 */
	uint16_t server_workers;
	/* The map names the server on the command line by this IPv4 address, or alias of an IPv6
	 * address.
	 */
	uint32_t server_ipv4;
	uint16_t server_base_port;
	/* These are the addresses of all known server workers. A wildcard address stands for the
	 * host of the server on the command line.
	 */
	struct node_address places[LOAD_PLACE_COUNT_MAX];
	/* Each partition has its owner's index in 'places' here. */
	uint16_t owners[PARTITION_COUNT_MAX];

	/* A map is being fetched. The remaining fields belong to that fetch. */
	bool is_asked;
	/* The latest request for a page of the map was sent at this tick. */
	uint64_t asked_at;
	/* The session with this index has sent the latest request for the map. */
	uint32_t flow;
	/* The latest request for the map had this sequence number. */
	uint32_t sequence;
	/* This counter rotates repeated requests for the map among the servers' workers, because
	 * any node may be dead or cut off.
	 */
	uint32_t turn;
	uint32_t next_version;
	/* The next page of the map to fetch begins at this partition. */
	uint16_t next;
	/* A partition has no owner in the pages of the map that were fetched so far. */
	bool lacks_owner;
	uint16_t next_owners[PARTITION_COUNT_MAX];
};

/* Initializes the map so that all requests go to 'server' until a real map has come. */
void load_map_init(struct load_map *map, const struct wire_hello_reply *server, uint16_t port);

/* Returns whether the map must be fetched: a reply had a newer 'version', and no fetch runs yet. */
static inline bool load_map_is_old(const struct load_map *map, uint32_t version)
{
	return map->is_followed && !map->is_asked && (int32_t)(version - map->version) > 0;
}

/* Schedules a fetch of the map from the next node. Call it when a request got no answer or
 * UNAVAILABLE, because its owner may have been replaced.
 */
static inline void load_map_doubt(struct load_map *map)
{
	map->is_asked = map->is_followed;
}

/* Routes 'partition' to the 'owner' that a NOT_OWNER reply has named, until the next map has come.
 */
void load_map_redirect(struct load_map *map, uint32_t partition, struct node_address owner);

/* Takes a page that came from 'asked_place'. Returns true if the caller must request the page at
 * 'next'. A map older than the present one is ignored. After an unusable page 'is_asked' stays set,
 * so that the fetch restarts later. It also does if a partition lacks an owner, because a new owner
 * begins to serve without a new version.
 */
bool load_map_take(struct load_map *map, const struct wire_header *header, const uint8_t *body,
		   size_t body_size, uint16_t asked_place);

#endif
