/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the partitions of an owner in gossip's map. */
#ifndef TESTS_UNIT_MAP_COUNT_H
#define TESTS_UNIT_MAP_COUNT_H

#include "controlplane/membership/partition_map.h"

static inline uint32_t partition_map_count_owned(const struct partition_map *map, uint64_t owner)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < map->partition_count; p++)
		count += map->partitions[p].epoch != 0 && map->partitions[p].owner == owner;
	return count;
}

#endif
