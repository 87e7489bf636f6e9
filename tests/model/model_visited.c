/* SPDX-License-Identifier: BSD-3-Clause */
/* A table with open addressing. */
#include "tests/model/model_visited.h"

#include <stdio.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

struct visited_hash {
	XXH128_hash_t value; /* zero = free */
};

bool visited_init(struct visited *visited, uint32_t bits)
{
	*visited = (struct visited){ .mask = (UINT64_C(1) << bits) - 1 };
	visited->hashes = calloc(visited->mask + 1, sizeof(*visited->hashes));
	return visited->hashes != NULL;
}

bool visited_add(struct visited *visited, const void *state, size_t size)
{
	XXH128_hash_t hash = XXH3_128bits(state, size);
	uint64_t at = hash.low64 & visited->mask;

	hash.high64 |= 1; /* never the mark of a free place */
	for (; visited->hashes[at].value.high64 != 0; at = (at + 1) & visited->mask) {
		if (XXH128_isEqual(visited->hashes[at].value, hash))
			return false;
	}
	if (visited->count > visited->mask / 4 * 3) {
		fprintf(stderr, "model: more states than the table has room for\n");
		exit(2);
	}
	visited->hashes[at].value = hash;
	visited->count++;
	return true;
}
