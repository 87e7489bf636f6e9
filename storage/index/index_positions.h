/* SPDX-License-Identifier: BSD-3-Clause */
/* Which entries of an rte_hash are used: those that were used before come before new ones. */
#ifndef STORAGE_INDEX_POSITIONS_H
#define STORAGE_INDEX_POSITIONS_H

#include <stdbool.h>
#include <stdint.h>

struct rte_hash;
struct rte_ring;

/* rte_hash keeps the positions of its free entries in a ring: at first all of them, which takes 4 bytes for each entry that the table can have.
 * A position that is freed goes to the end, behind all that were never used. So the ring is emptied here while the table is new. It gets
 * the next few when an insert would find none, and then begins anew. Freed positions that would take it beyond its first pages wait in lists
 * through their entries. So little of the ring is resident, and the entries lie as densely as they can.
 *
 * Thread safety: the writer of the hash; any thread may read 'reached'.
 */
#define INDEX_FREE_LISTS 8u /* they take turns, so that the next link of each is fetched in time */

struct index_positions {
	struct rte_ring
		*ring; /* NULL: something is not as expected, and the hash keeps all positions */
	uint64_t *entries;
	uint32_t count;
	uint32_t reached; /* the first so many may have been used; naturally atomic */
	uint32_t
		free_count; /* in all lists; the last one that was freed is in list free_count % INDEX_FREE_LISTS */
	uint32_t free_first[INDEX_FREE_LISTS]; /* the entry at a position has the next one */
};

/* Takes all positions from the hash that was created as 'name'. It has 'count' 'entries', all free; NULL when they are not known. */
void index_positions_init(struct index_positions *positions, const char *name, uint64_t *entries,
			  uint32_t count);

/* Before an insert: gives 'hash' positions if it has none, and any are left. */
void index_positions_provide(struct index_positions *positions, const struct rte_hash *hash);

/* No reader looks at the entry of 'position' any more. */
void index_positions_free(struct index_positions *positions, const struct rte_hash *hash,
			  int32_t position);

#endif
