/* SPDX-License-Identifier: BSD-3-Clause */
/* Only the housekeeping thread may borrow, so the control thread leaves it a wish. */
#include "storage/memory/control_loan.h"

#include <malloc.h>

#include "storage/memory/item_memory.h"

#define STORE_FREE_LOANS 4u

bool control_loan_settle(struct control_loan *loan, struct item_memory *memory, bool is_cache)
{
	const uint64_t before = loan->borrowed;
	const uint64_t free_size = (uint64_t)item_memory_slabs_free(memory) * ITEM_SLAB_SIZE;
	uint64_t size = __atomic_load_n(&loan->wanted, __ATOMIC_RELAXED);

	/* A loan ends a little later than it would be refused, so that it does not come and go. */
	if (!is_cache && free_size + 2 * before < STORE_FREE_LOANS * size)
		size = 0;
	if (size > before) {
		item_memory_borrow_anyway(memory, size - before);
	} else if (size < before) {
		malloc_trim(0);
		item_memory_repay(memory, before - size);
	}
	loan->borrowed = size;
	if (size < before || !item_memory_is_in_debt(memory))
		__atomic_store_n(&loan->granted, size, __ATOMIC_RELAXED);
	return size != before;
}
