/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the indexes of a node grow a few at a time. Keys spread evenly, so all workers want a larger table at once. */
#ifndef STORAGE_GROWTH_TURNS_H
#define STORAGE_GROWTH_TURNS_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/shard.h"

/* A table needs the most memory while it is built. */
#define GROWTH_BUILDING_MAX 2u
/* So many indexes may have a second table that they need now, and as many may have one in advance. Each table takes one of DPDK's 128
 * lists of memory. The two are counted apart, because a table that is built in advance may stay unused for ever.
 */
#define GROWTH_SECOND_TABLES_MAX 8u

/* This lasts for one round of housekeeping. Only the housekeeper uses it. */
struct growth_turns {
	uint32_t building;
	uint32_t due;
	uint32_t in_advance;
	bool has_waiting; /* an index needs a table that it has not begun */
};

/* A round begins with zeroed turns and counts every shard. */
void growth_turns_count(struct growth_turns *turns, const struct shard *shard);

/* Works like shard_housekeeping(), but the shard begins a table only within the limits above. While an index waits for the end of a growth,
 * no growth gives way to requests: that index would soon refuse new keys.
 */
bool growth_turns_housekeeping(struct growth_turns *turns, struct shard *shard);

#endif
