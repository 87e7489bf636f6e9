/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys of this node's partitions, as memcached's commands list them: a short piece at a time, and without memory of its own. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_LISTING_H
#define DATAPLANE_MEMCACHED_MEMCACHED_LISTING_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/worker/key_walk.h"

/* Slots that one piece passes at most, and bytes of room that it needs. */
#define MEMCACHED_LISTING_SLOTS_MAX 256u
#define MEMCACHED_LISTING_ROOM_MIN 15000u

struct memcached_listing {
	struct key_cursor cursor;
	uint64_t left; /* keys that may still be listed */
	uint8_t form;  /* enum memcached_list_form */
	bool is_open;
};

/* Writes the next piece between 'at' and 'end'; returns the byte behind it. The last piece clears 'is_open'. In a turn of 'core'. */
uint8_t *memcached_listing_write(struct memcached_listing *listing, const struct front_host *host,
				 uint8_t *at, const uint8_t *end);

#endif
