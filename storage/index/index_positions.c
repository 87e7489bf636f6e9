/* SPDX-License-Identifier: BSD-3-Clause */
/* The ring of free positions in an rte_hash. */
#include "storage/index/index_positions.h"

#include <rte_common.h>
#include <rte_hash.h>
#include <rte_prefetch.h>
#include <rte_ring.h>
#include <stdio.h>

/* New positions that are given at a time. */
#define NEW_MAX 64u

/* So many positions pass through the ring before it has to run empty, and begin anew. */
#define RING_USED_MAX 8192u

void index_positions_init(struct index_positions *positions, const char *name, uint64_t *entries,
			  uint32_t count)
{
	char ring_name[RTE_RING_NAMESIZE];
	struct rte_ring *ring;

	*positions = (struct index_positions){ .count = count, .reached = count };
	snprintf(ring_name, sizeof(ring_name), "HT_%s", name);
	ring = rte_ring_lookup(ring_name);
	if (!entries || !ring || rte_ring_count(ring) != count)
		return;
	rte_ring_reset(ring);
	positions->ring = ring;
	positions->entries = entries;
	positions->reached = 0;
}

static void provide_freed(struct index_positions *positions, const struct rte_hash *hash)
{
	for (uint32_t i = 0; i < INDEX_FREE_LISTS && positions->free_count > 0; i++) {
		uint32_t *first =
			&positions->free_first[positions->free_count-- % INDEX_FREE_LISTS];
		uint32_t position = *first;

		*first = (uint32_t)positions->entries[position];
		rte_prefetch0(&positions->entries[*first]);
		rte_hash_free_key_with_position(hash, (int32_t)position);
	}
}

static void provide_new(struct index_positions *positions, const struct rte_hash *hash)
{
	uint32_t end = RTE_MIN(positions->reached + NEW_MAX, positions->count);

	for (uint32_t position = positions->reached; position < end; position++)
		rte_hash_free_key_with_position(hash, (int32_t)position);
	__atomic_store_n(&positions->reached, end, __ATOMIC_RELAXED);
}

void index_positions_provide(struct index_positions *positions, const struct rte_hash *hash)
{
	if (!positions->ring || !rte_ring_empty(positions->ring))
		return;
	rte_ring_reset(positions->ring); /* begins at its first page again */
	if (positions->free_count > 0)
		provide_freed(positions, hash);
	else
		provide_new(positions, hash);
}

void index_positions_free(struct index_positions *positions, const struct rte_hash *hash,
			  int32_t position)
{
	uint32_t *first;

	if (!positions->ring || positions->ring->prod.tail < RING_USED_MAX) {
		rte_hash_free_key_with_position(hash, position);
		return;
	}
	first = &positions->free_first[++positions->free_count % INDEX_FREE_LISTS];
	__atomic_store_n(&positions->entries[position], *first, __ATOMIC_RELAXED);
	*first = (uint32_t)position;
}
