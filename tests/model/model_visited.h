/* SPDX-License-Identifier: BSD-3-Clause */
/* The states that a search has visited, by 128-bit hashes. */
#ifndef TESTS_MODEL_MODEL_VISITED_H
#define TESTS_MODEL_MODEL_VISITED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct visited {
	struct visited_hash *hashes;
	uint64_t mask;
	uint64_t count;
};

/* With 2^bits places. False: no memory. */
bool visited_init(struct visited *visited, uint32_t bits);

/* Whether the state is new. Ends the process when the table is full. */
bool visited_add(struct visited *visited, const void *state, size_t size);

#endif
