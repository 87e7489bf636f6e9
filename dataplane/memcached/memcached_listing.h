/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the keys of this node's partitions, for metadump, mgdump and cachedump. It writes a short
 * piece at a time, and allocates nothing.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_LISTING_H
#define DATAPLANE_MEMCACHED_MEMCACHED_LISTING_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/worker/worker_key_walk.h"

/* One call of memcached_listing_write() examines at most SLOTS_MAX slots of a partition, and needs
 * ROOM_MIN free bytes of output.
 */
#define MEMCACHED_LISTING_SLOTS_MAX 256u
#define MEMCACHED_LISTING_ROOM_MIN 15000u

struct memcached_listing {
	struct key_cursor cursor;
	/* This is the number of keys that the client's limit still allows the listing to send. */
	uint64_t left;
	/* This is an enum memcached_list_form. */
	uint8_t form;
	bool is_open;
};

/* Writes the next lines of a listing of keys between 'at' and 'end', and returns their end. After
 * the last line it clears 'listing->is_open'.
 */
uint8_t *memcached_listing_write(struct memcached_listing *listing, const struct front_host *host,
				 uint8_t *at, const uint8_t *end);

#endif
