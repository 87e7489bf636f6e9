/* SPDX-License-Identifier: BSD-3-Clause */
/* Key -> partition by XXH3, whose header is compiled in: nothing to link for a client. */
#include "dataplane/wire/wire_partition.h"

#include "dataplane/wire/wire_codec.h"
#include "storage/base/limits.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint32_t wire_partition_of(const void *key, size_t key_size, uint32_t partition_count)
{
	return (uint32_t)XXH3_64bits(key, key_size) & (partition_count - 1);
}

uint32_t wire_key_hash(const void *key, size_t key_size)
{
	return (uint32_t)XXH3_64bits(key, key_size);
}

void wire_partition_keys(uint8_t (*keys)[WIRE_PARTITION_KEY_SIZE], uint32_t partition_count,
			 bool has_slots)
{
	bool is_found[PARTITION_COUNT_MAX] = { false };

	for (uint32_t number = 0, found = 0; found < partition_count; number++) {
		uint8_t key[WIRE_PARTITION_KEY_SIZE];
		uint32_t partition;

		wire_put_u32(key, number);
		partition = wire_place_key(key, sizeof(key), partition_count, has_slots);
		if (is_found[partition])
			continue;
		is_found[partition] = true;
		memcpy(keys[partition], key, sizeof(key));
		found++;
	}
}
