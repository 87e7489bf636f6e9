/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of one node's items: one mapped region, a lock-free stack of free slabs. */
#include "storage/memory/item_memory.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "storage/eviction_pace.h"
#include "storage/base/mapping.h"
#include "storage/memory/resident_range.h"

/* Bytes of slabs kept resident ahead of the cores: see struct resident_range. */
#define SLABS_LEAD MAPPING_HUGE_PAGE_SIZE
/* Slabs of the overdraft: 256 MiB, for the largest values of 16 owners at once. They take address space, and no memory until they are used. */
#define OVERDRAFT_SLABS 4096u
#define SLAB_COUNT_MAX (UINT32_MAX - 1 - OVERDRAFT_SLABS) /* number + 1 fits 32 bits */

struct item_memory {
	struct item_slab *slabs;
	uint8_t *blocks;
	struct mapping plain; /* the whole region */
	size_t size;          /* of its huge pages, if it has any */
	size_t shared_bytes;
	uint32_t slab_count;
	bool huge_pages;

	/* Shared by the cores. 'free_top' is tag << 32 | slab number + 1; the tag changes with each
	 * exchange, so that a top taken and given back meanwhile is not mistaken for an unchanged
	 * one.
	 */
	_Alignas(64) uint64_t free_top;
	uint64_t untouched; /* end << 32 | first: these slabs were never lent. Those after them are set aside */
	uint32_t slabs_free;
	uint32_t slabs_aside;     /* written by housekeeping alone */
	uint32_t slabs_unpaid;    /* likewise: they should be aside too, but none were free */
	uint32_t slabs_overdrawn; /* lent, of the overdraft */
	uint32_t overdraft_touched; /* so many of its slabs were ever lent */
	uint64_t overdraft_top;     /* a stack like 'free_top', of its slabs that are not resident */
	uint64_t returned_top;      /* and one of those that are */

	_Alignas(64) struct eviction_node_pace pace;

	/* Housekeeping. */
	_Alignas(64) struct resident_range resident_blocks;
	struct resident_range resident_headers;
	size_t spare_bytes; /* can be borrowed without a slab; SIZE_MAX = any, and it is not counted */
	size_t spare_left;  /* of those, now; naturally atomic */
	size_t borrowed_bytes;
	int64_t returning_bytes;  /* naturally atomic */
	uint32_t aside_first;     /* of slabs that were lent before: number + 1, 0 = none */
	uint32_t aside_scattered; /* their count; naturally atomic */
};

static size_t slabs_for(size_t limit_bytes)
{
	return limit_bytes / ITEM_SLAB_SIZE + (limit_bytes % ITEM_SLAB_SIZE != 0);
}

static size_t header_size(size_t slab_count)
{
	return mapping_round_up(slab_count * sizeof(struct item_slab), ITEM_SLAB_SIZE);
}

size_t item_memory_size(size_t limit_bytes, size_t page_bytes)
{
	size_t slab_count = slabs_for(limit_bytes);

	return mapping_round_up(header_size(slab_count) + slab_count * ITEM_SLAB_SIZE, page_bytes);
}

/* Puts huge pages at the start of a region of 'size' bytes. The rest, with the overdraft, keeps plain pages. They are reserved now, so that
 * a missing one is an error here and not a signal later. A fixed mapping that fails may leave a hole, so the pages are first tried elsewhere.
 */
static uint8_t *map_huge(struct item_memory *memory, size_t size, size_t page_bytes)
{
	int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_HUGETLB |
		    __builtin_ctzl(page_bytes) << MAP_HUGE_SHIFT;
	uint8_t *start = mmap(NULL, memory->size, PROT_READ | PROT_WRITE, flags, -1, 0);

	if (start == MAP_FAILED)
		return NULL;
	munmap(start, memory->size);
	if (mapping_init(&memory->plain, MAX(size, memory->size) + page_bytes) != 0)
		return NULL;
	start = memory->plain.start + (0 - (uintptr_t)memory->plain.start) % page_bytes;
	if (mmap(start, memory->size, PROT_READ | PROT_WRITE, flags | MAP_FIXED, -1, 0) !=
	    MAP_FAILED)
		return start;
	mapping_fini(&memory->plain);
	return NULL;
}

static int map_region(struct item_memory *memory, const struct item_memory_options *options)
{
	size_t page_bytes =
		options->huge_page_bytes ? options->huge_page_bytes : MAPPING_HUGE_PAGE_SIZE;
	size_t blocks_size = (size_t)memory->slab_count * ITEM_SLAB_SIZE;
	size_t all_count = (size_t)memory->slab_count + OVERDRAFT_SLABS;
	size_t size = all_count * ITEM_SLAB_SIZE + header_size(all_count);

	memory->size = item_memory_size(options->limit_bytes, page_bytes);
	if (options->huge_pages)
		memory->blocks = map_huge(memory, size, page_bytes);
	memory->huge_pages = memory->blocks != NULL;
	if (!memory->blocks && !options->needs_huge_pages &&
	    mapping_init(&memory->plain, size) == 0)
		memory->blocks = memory->plain.start;
	if (!memory->blocks)
		return -ENOMEM;
	memory->slabs = (struct item_slab *)(void *)(memory->blocks + all_count * ITEM_SLAB_SIZE);
	resident_range_init(&memory->resident_blocks, memory->blocks, blocks_size,
			    MAPPING_HUGE_PAGE_SIZE, SLABS_LEAD);
	memory->resident_blocks.is_reserved = memory->huge_pages;
	resident_range_init(&memory->resident_headers, (uint8_t *)memory->slabs,
			    header_size(memory->slab_count), MAPPING_HUGE_PAGE_SIZE,
			    ITEM_SLAB_SIZE);
	return 0;
}

static size_t spare_bytes(const struct item_memory_options *options)
{
	if (options->shared_bytes == 0)
		return SIZE_MAX;
	return options->shared_bytes - MIN(options->shared_bytes, options->limit_bytes);
}

int item_memory_create(struct item_memory **memory_out, const struct item_memory_options *options)
{
	size_t slab_count = slabs_for(options->limit_bytes);
	struct item_memory *memory;

	*memory_out = NULL;
	if (slab_count == 0 || slab_count > SLAB_COUNT_MAX)
		return -EINVAL;
	memory = aligned_alloc(_Alignof(struct item_memory), sizeof(*memory));
	if (!memory)
		return -ENOMEM;
	*memory = (struct item_memory){
		.slab_count = (uint32_t)slab_count,
		.shared_bytes = options->shared_bytes,
		.untouched = (uint64_t)slab_count << 32,
		.slabs_free = (uint32_t)slab_count,
		.spare_bytes = spare_bytes(options),
		.spare_left = spare_bytes(options),
	};
	if (map_region(memory, options) < 0) {
		free(memory);
		return -ENOMEM;
	}
	if (options->shared_bytes != 0 && options->shared_bytes < options->limit_bytes)
		item_memory_borrow(memory, options->limit_bytes - options->shared_bytes);
	*memory_out = memory;
	return 0;
}

void item_memory_destroy(struct item_memory *memory)
{
	if (!memory)
		return;
	assert(memory->slabs_free + memory->slabs_aside == memory->slab_count);
	assert(memory->slabs_overdrawn == 0);
	mapping_fini(&memory->plain);
	free(memory);
}

void item_memory_stats(const struct item_memory *memory, struct item_memory_stats *stats)
{
	size_t resident = resident_range_bytes(&memory->resident_blocks) +
			  resident_range_bytes(&memory->resident_headers);
	size_t discarded =
		(size_t)__atomic_load_n(&memory->aside_scattered, __ATOMIC_RELAXED) * ITEM_SLAB_SIZE;

	*stats = (struct item_memory_stats){
		.limit_bytes = memory->slab_count * (size_t)ITEM_SLAB_SIZE,
		.shared_bytes = memory->shared_bytes,
		.slab_size_bytes = ITEM_SLAB_SIZE,
		.slab_count = item_memory_slab_count(memory),
		.slabs_free = item_memory_slabs_free(memory),
		.resident_bytes = resident - MIN(resident, discarded),
		.huge_pages = memory->huge_pages,
	};
}

/* A core that lost the race for the top reads 'next_free' of a slab that another holds by now: the
 * header is always mapped, the value is not used because the tag has changed.
 */
static struct item_slab *pop(struct item_memory *memory, uint64_t *stack)
{
	uint64_t top = __atomic_load_n(stack, __ATOMIC_ACQUIRE);

	while ((uint32_t)top != 0) {
		struct item_slab *slab = &memory->slabs[(uint32_t)top - 1];
		uint64_t tag = (top >> 32) + 1;
		uint64_t next = tag << 32 | __atomic_load_n(&slab->next_free, __ATOMIC_RELAXED);

		if (__atomic_compare_exchange_n(stack, &top, next, false, __ATOMIC_ACQUIRE,
						__ATOMIC_ACQUIRE))
			return slab;
	}
	return NULL;
}

static void push(struct item_memory *memory, uint64_t *stack, struct item_slab *slab)
{
	uint64_t number = (uint64_t)(slab - memory->slabs);
	uint64_t top = __atomic_load_n(stack, __ATOMIC_RELAXED);
	uint64_t next;

	do {
		__atomic_store_n(&slab->next_free, (uint32_t)top, __ATOMIC_RELAXED);
		next = ((top >> 32) + 1) << 32 | (number + 1);
	} while (!__atomic_compare_exchange_n(stack, &top, next, false, __ATOMIC_RELEASE,
					      __ATOMIC_RELAXED));
}

static struct item_slab *take_untouched(struct item_memory *memory)
{
	uint64_t untouched = __atomic_load_n(&memory->untouched, __ATOMIC_RELAXED);

	while ((uint32_t)untouched < untouched >> 32) {
		if (__atomic_compare_exchange_n(&memory->untouched, &untouched, untouched + 1,
						false, __ATOMIC_ACQUIRE, __ATOMIC_RELAXED))
			return &memory->slabs[(uint32_t)untouched];
	}
	return NULL;
}

/* 'slabs_free' is lowered after a take and raised before a give: never too low. */
static struct item_slab *take_free(struct item_memory *memory)
{
	struct item_slab *slab = pop(memory, &memory->free_top);

	if (!slab)
		slab = take_untouched(memory);
	if (slab)
		__atomic_fetch_sub(&memory->slabs_free, 1, __ATOMIC_RELAXED);
	return slab;
}

/* One free slab stays free for each that is overdrawn. Else the items could grow by every slab that was ever borrowed. */
struct item_slab *item_memory_take(struct item_memory *memory)
{
	uint32_t overdrawn = __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED);

	return item_memory_slabs_free(memory) > overdrawn ? take_free(memory) : NULL;
}

static struct item_slab *take_of_overdraft(struct item_memory *memory)
{
	struct item_slab *slab = pop(memory, &memory->returned_top);
	uint32_t touched = __atomic_load_n(&memory->overdraft_touched, __ATOMIC_RELAXED);

	if (!slab)
		slab = pop(memory, &memory->overdraft_top);
	while (!slab && touched < OVERDRAFT_SLABS) {
		if (__atomic_compare_exchange_n(&memory->overdraft_touched, &touched, touched + 1,
						false, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
			slab = &memory->slabs[memory->slab_count + touched];
	}
	if (slab)
		__atomic_fetch_add(&memory->slabs_overdrawn, 1, __ATOMIC_RELAXED);
	return slab;
}

struct item_slab *item_memory_overdraw(struct item_memory *memory)
{
	struct item_slab *slab = take_free(memory);

	return slab ? slab : take_of_overdraft(memory);
}

void item_memory_give(struct item_memory *memory, struct item_slab *slab)
{
	uint64_t number = (uint64_t)(slab - memory->slabs);

	assert(number < (uint64_t)memory->slab_count + OVERDRAFT_SLABS);
	if (number < memory->slab_count) {
		__atomic_fetch_add(&memory->slabs_free, 1, __ATOMIC_RELAXED);
		push(memory, &memory->free_top, slab);
	} else {
		__atomic_fetch_sub(&memory->slabs_overdrawn, 1, __ATOMIC_RELAXED);
		push(memory, &memory->returned_top, slab);
	}
}

static uint8_t *blocks_of(const struct item_memory *memory, const struct item_slab *slab)
{
	return memory->blocks + (size_t)(slab - memory->slabs) * ITEM_SLAB_SIZE;
}

/* --- Borrowing --- */

static uint32_t untouched_count(const struct item_memory *memory)
{
	uint64_t untouched = __atomic_load_n(&memory->untouched, __ATOMIC_RELAXED);

	return (uint32_t)(untouched >> 32) - (uint32_t)untouched;
}

/* Takes up to 'count' of the slabs that were never lent, from their end. Returns how many. */
static uint32_t set_aside_untouched(struct item_memory *memory, uint32_t count)
{
	uint64_t untouched = __atomic_load_n(&memory->untouched, __ATOMIC_RELAXED);
	uint64_t taken;

	do {
		taken = MIN(count, (untouched >> 32) - (uint32_t)untouched);
	} while (!__atomic_compare_exchange_n(&memory->untouched, &untouched,
					      untouched - (taken << 32), false, __ATOMIC_RELAXED,
					      __ATOMIC_RELAXED));
	__atomic_fetch_sub(&memory->slabs_free, (uint32_t)taken, __ATOMIC_RELAXED);
	resident_range_resize(&memory->resident_blocks, ((untouched >> 32) - taken) * ITEM_SLAB_SIZE);
	return (uint32_t)taken;
}

/* The same for free slabs anywhere. A part of a reserved huge page cannot be given back. Nor may the kernel make a transparent one of
 * the holes, so it makes none any more.
 */
static uint32_t set_aside_scattered(struct item_memory *memory, uint32_t count)
{
	uint32_t taken = 0;

	for (; taken < count && !memory->huge_pages; taken++) {
		struct item_slab *slab = item_memory_take(memory);

		if (!slab)
			break;
		resident_range_forgo_huge_pages(&memory->resident_blocks);
		mapping_discard(blocks_of(memory, slab), ITEM_SLAB_SIZE);
		__atomic_store_n(&slab->next_free, memory->aside_first, __ATOMIC_RELAXED);
		memory->aside_first = (uint32_t)(slab - memory->slabs) + 1;
		__atomic_fetch_add(&memory->aside_scattered, 1, __ATOMIC_RELAXED);
	}
	return taken;
}

/* Returns how many it has got. */
static uint32_t set_aside(struct item_memory *memory, uint32_t count)
{
	uint32_t taken = set_aside_untouched(memory, count);

	taken += set_aside_scattered(memory, count - taken);
	__atomic_fetch_add(&memory->slabs_aside, taken, __ATOMIC_RELAXED);
	return taken;
}

static void bring_back(struct item_memory *memory, uint32_t count)
{
	uint64_t end = __atomic_load_n(&memory->untouched, __ATOMIC_RELAXED) >> 32;

	__atomic_fetch_sub(&memory->slabs_aside, count, __ATOMIC_RELAXED);
	for (; count > 0 && memory->aside_first != 0; count--) {
		struct item_slab *slab = &memory->slabs[memory->aside_first - 1];

		memory->aside_first = __atomic_load_n(&slab->next_free, __ATOMIC_RELAXED);
		mapping_touch(blocks_of(memory, slab), ITEM_SLAB_SIZE);
		__atomic_fetch_sub(&memory->aside_scattered, 1, __ATOMIC_RELAXED);
		item_memory_give(memory, slab);
	}
	if (count == 0)
		return;
	resident_range_resize(&memory->resident_blocks, (end + count) * ITEM_SLAB_SIZE);
	__atomic_fetch_add(&memory->slabs_free, count, __ATOMIC_RELAXED);
	__atomic_fetch_add(&memory->untouched, (uint64_t)count << 32, __ATOMIC_RELEASE);
}

/* Slabs that must be aside when so much is borrowed. */
static size_t slabs_owed(const struct item_memory *memory, size_t borrowed_bytes)
{
	return slabs_for(borrowed_bytes - MIN(borrowed_bytes, memory->spare_bytes));
}

static void note_borrowed(struct item_memory *memory, size_t borrowed_bytes)
{
	size_t owed = slabs_owed(memory, borrowed_bytes);

	memory->borrowed_bytes = borrowed_bytes;
	if (memory->slabs_aside > owed)
		bring_back(memory, memory->slabs_aside - (uint32_t)owed);
	__atomic_store_n(&memory->slabs_unpaid, (uint32_t)owed - memory->slabs_aside,
			 __ATOMIC_RELAXED);
	__atomic_store_n(&memory->spare_left,
			 memory->spare_bytes - MIN(memory->spare_bytes, borrowed_bytes),
			 __ATOMIC_RELAXED);
}

bool item_memory_borrow(struct item_memory *memory, size_t bytes)
{
	uint32_t taken = 0;
	size_t missing;

	if (memory->spare_bytes == SIZE_MAX)
		return true;
	missing = slabs_owed(memory, memory->borrowed_bytes + bytes) - memory->slabs_aside;
	if (missing > item_memory_slabs_free(memory) ||
	    (memory->huge_pages && missing > untouched_count(memory)))
		return false;
	if (missing > 0)
		taken = set_aside(memory, (uint32_t)missing);
	if (taken < missing) { /* cores were faster */
		bring_back(memory, taken);
		return false;
	}
	note_borrowed(memory, memory->borrowed_bytes + bytes);
	return true;
}

void item_memory_borrow_anyway(struct item_memory *memory, size_t bytes)
{
	if (!item_memory_borrow(memory, bytes))
		note_borrowed(memory, memory->borrowed_bytes + bytes);
}

void item_memory_repay(struct item_memory *memory, size_t bytes)
{
	if (memory->spare_bytes != SIZE_MAX)
		note_borrowed(memory, memory->borrowed_bytes - bytes);
}

void item_memory_note_returning(struct item_memory *memory, int64_t bytes)
{
	__atomic_fetch_add(&memory->returning_bytes, bytes, __ATOMIC_RELAXED);
}

bool item_memory_is_returning(const struct item_memory *memory)
{
	return __atomic_load_n(&memory->returning_bytes, __ATOMIC_RELAXED) > 0;
}

bool item_memory_is_in_debt(const struct item_memory *memory)
{
	return __atomic_load_n(&memory->slabs_unpaid, __ATOMIC_RELAXED) > 0;
}

/* Brings the process back within its limits: the kernel gets the pages of the overdraft, and slabs are set aside for what was borrowed without. */
static void settle_debts(struct item_memory *memory)
{
	for (struct item_slab *slab; (slab = pop(memory, &memory->returned_top));) {
		mapping_discard(blocks_of(memory, slab), ITEM_SLAB_SIZE);
		push(memory, &memory->overdraft_top, slab);
	}
	if (memory->slabs_unpaid == 0)
		return;
	/* A full cache has only a few free slabs at a time, so it pays in parts. */
	set_aside(memory, memory->slabs_unpaid);
	note_borrowed(memory, memory->borrowed_bytes);
}

bool item_memory_housekeeping(struct item_memory *memory)
{
	size_t used = (uint32_t)__atomic_load_n(&memory->untouched, __ATOMIC_RELAXED);
	bool worked =
		resident_range_advance(&memory->resident_headers, used * sizeof(struct item_slab));

	settle_debts(memory);
	return resident_range_advance(&memory->resident_blocks, used * ITEM_SLAB_SIZE) || worked;
}

int64_t item_memory_slabs_left(const struct item_memory *memory)
{
	return (int64_t)item_memory_slabs_free(memory) +
	       __atomic_load_n(&memory->returning_bytes, __ATOMIC_RELAXED) / ITEM_SLAB_SIZE -
	       __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED) -
	       __atomic_load_n(&memory->slabs_unpaid, __ATOMIC_RELAXED);
}

size_t item_memory_spare_bytes(const struct item_memory *memory)
{
	return __atomic_load_n(&memory->spare_left, __ATOMIC_RELAXED);
}

uint32_t item_memory_slabs_free(const struct item_memory *memory)
{
	return __atomic_load_n(&memory->slabs_free, __ATOMIC_RELAXED);
}

uint32_t item_memory_slab_count(const struct item_memory *memory)
{
	return memory->slab_count - __atomic_load_n(&memory->slabs_aside, __ATOMIC_RELAXED);
}

struct eviction_node_pace *item_memory_pace(struct item_memory *memory)
{
	return &memory->pace;
}

struct item_slab *item_memory_slabs(const struct item_memory *memory)
{
	return memory->slabs;
}

uint8_t *item_memory_blocks(const struct item_memory *memory)
{
	return memory->blocks;
}
