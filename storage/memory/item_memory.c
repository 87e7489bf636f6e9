/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of one node's items: one mapped region, whose lowest free slab is lent first. */
#include "storage/memory/item_memory.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "storage/eviction_pace.h"
#include "storage/base/mapping.h"
#include "storage/memory/index_spare.h"
#include "storage/memory/resident_range.h"
#include "storage/memory/slab_set.h"

/* Bytes of slabs kept resident ahead of the cores: see struct resident_range. */
#define SLABS_LEAD MAPPING_HUGE_PAGE_SIZE
/* Slabs of the overdraft: 256 MiB, for the largest values of 16 owners at once. They take address space, and no memory until they are used. */
#define OVERDRAFT_SLABS 4096u
/* So many of them may be used whatever the gauge says, so that a full store can overwrite its values. */
#define OVERDRAFT_SLABS_MIN 32u
#define SLAB_COUNT_MAX (UINT32_MAX - 1 - OVERDRAFT_SLABS) /* no number is SLAB_SET_NONE */
#define SLABS_PER_PAGE ((uint32_t)(MAPPING_HUGE_PAGE_SIZE / ITEM_SLAB_SIZE))

/* A debt leaves so many free slabs below the end to the pools, which move items into them. It does
 * that only until so many calls of housekeeping in a row, each about a millisecond, have got nothing.
 */
#define WAITING_SLABS_MAX 64u
#define WAITING_CALLS_MAX 20u

struct item_memory {
	struct item_slab *slabs;
	uint8_t *blocks;
	struct mapping plain; /* the whole region */
	size_t size;          /* of its huge pages, if it has any */
	size_t shared_bytes;
	uint32_t slab_count;
	bool huge_pages;

	struct slab_set free;
	/* These slabs are not resident. Those of the overdraft begin here, and return here. */
	struct slab_set aside;

	/* Shared by the cores. */
	_Alignas(64) uint32_t slabs_free; /* without those of the overdraft */
	uint32_t touched;         /* no slab from here on is lent, or has been written */
	uint32_t end;             /* written by housekeeping alone */
	uint32_t slabs_aside;     /* likewise; without those of the overdraft */
	uint32_t slabs_unpaid;    /* likewise: they should be aside too */
	uint32_t slabs_overdrawn; /* lent, of the overdraft */
	uint32_t overdrawn_max;   /* written by housekeeping alone */

	_Alignas(64) struct eviction_node_pace pace;
	_Alignas(64) struct index_spare index_spare;

	/* Housekeeping. */
	_Alignas(64) struct resident_range resident_blocks;
	struct resident_range resident_headers;
	size_t spare_bytes; /* can be borrowed without a slab; SIZE_MAX = any, and it is not counted */
	size_t spare_left;  /* of those, now; naturally atomic */
	size_t borrowed_bytes;
	int64_t returning_bytes;  /* naturally atomic */
	/* All slabs from here on are aside. Those that are aside below it are holes. */
	uint32_t top;
	uint32_t hole_count; /* naturally atomic */
	/* A slab in each of these huge pages has been aside, so they may consist of small pages. */
	struct slab_set broken_pages;
	uint32_t waiting_calls;
	bool has_news;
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

static bool make_sets(struct item_memory *memory)
{
	const uint32_t count = memory->slab_count;

	if (!slab_set_init(&memory->free, count + OVERDRAFT_SLABS) ||
	    !slab_set_init(&memory->aside, count + OVERDRAFT_SLABS) ||
	    !slab_set_init(&memory->broken_pages, count / SLABS_PER_PAGE + 1))
		return false;
	slab_set_add(&memory->free, 0, count);
	slab_set_add(&memory->aside, count, count + OVERDRAFT_SLABS);
	return true;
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
		.end = (uint32_t)slab_count,
		.top = (uint32_t)slab_count,
		.slabs_free = (uint32_t)slab_count,
		.overdrawn_max = OVERDRAFT_SLABS,
		.spare_bytes = spare_bytes(options),
		.spare_left = spare_bytes(options),
	};
	if (map_region(memory, options) < 0 || !make_sets(memory)) {
		item_memory_destroy(memory);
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
	slab_set_fini(&memory->free);
	slab_set_fini(&memory->aside);
	slab_set_fini(&memory->broken_pages);
	free(memory);
}

void item_memory_stats(const struct item_memory *memory, struct item_memory_stats *stats)
{
	size_t resident = resident_range_bytes(&memory->resident_blocks) +
			  resident_range_bytes(&memory->resident_headers);
	size_t discarded =
		(size_t)__atomic_load_n(&memory->hole_count, __ATOMIC_RELAXED) * ITEM_SLAB_SIZE;

	*stats = (struct item_memory_stats){
		.limit_bytes = memory->slab_count * (size_t)ITEM_SLAB_SIZE,
		.shared_bytes = memory->shared_bytes,
		.slab_size_bytes = ITEM_SLAB_SIZE,
		.slab_count = item_memory_slab_count(memory),
		.slabs_free = item_memory_slabs_free(memory),
		.slabs_overdrawn = __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED),
		.resident_bytes = resident - MIN(resident, discarded),
		.huge_pages = memory->huge_pages,
	};
}

/* Takes a slab below 'end'. 'slabs_free' is lowered after a take and raised before a give: never too low. */
static struct item_slab *take_free(struct item_memory *memory, uint32_t end)
{
	const uint32_t number = slab_set_take_lowest(&memory->free, 0, end);
	uint32_t touched = __atomic_load_n(&memory->touched, __ATOMIC_RELAXED);

	if (number == SLAB_SET_NONE)
		return NULL;
	__atomic_fetch_sub(&memory->slabs_free, 1, __ATOMIC_RELAXED);
	while (touched <= number &&
	       !__atomic_compare_exchange_n(&memory->touched, &touched, number + 1, false,
					    __ATOMIC_RELAXED, __ATOMIC_RELAXED))
		;
	return &memory->slabs[number];
}

/* One free slab stays free for each that is overdrawn. Else the items could grow by every slab that was ever borrowed. */
static uint32_t slabs_available(const struct item_memory *memory)
{
	const uint32_t overdrawn = __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED);
	const uint32_t free_count = item_memory_slabs_free(memory);

	return free_count - MIN(free_count, overdrawn);
}

struct item_slab *item_memory_take(struct item_memory *memory)
{
	return slabs_available(memory) > 0 ? take_free(memory, item_memory_end(memory)) : NULL;
}

static uint32_t take_of_overdraft(const struct item_memory *memory, struct slab_set *set)
{
	return slab_set_take_lowest(set, memory->slab_count, memory->slab_count + OVERDRAFT_SLABS);
}

struct item_slab *item_memory_overdraw(struct item_memory *memory)
{
	struct item_slab *slab = take_free(memory, memory->slab_count);
	uint32_t number;

	if (slab)
		return slab;
	number = take_of_overdraft(memory, &memory->free);
	if (number == SLAB_SET_NONE && __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED) <
					       __atomic_load_n(&memory->overdrawn_max, __ATOMIC_RELAXED))
		number = take_of_overdraft(memory, &memory->aside);
	if (number == SLAB_SET_NONE)
		return NULL;
	__atomic_fetch_add(&memory->slabs_overdrawn, 1, __ATOMIC_RELAXED);
	return &memory->slabs[number];
}

void item_memory_limit_overdraft(struct item_memory *memory, size_t more_bytes)
{
	const size_t count = __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED) +
			     more_bytes / ITEM_SLAB_SIZE;
	const uint32_t most = (uint32_t)MIN(MAX(count, OVERDRAFT_SLABS_MIN), OVERDRAFT_SLABS);

	/* The cores read this cache line for each slab. */
	if (most != memory->overdrawn_max)
		__atomic_store_n(&memory->overdrawn_max, most, __ATOMIC_RELAXED);
}

void item_memory_give(struct item_memory *memory, struct item_slab *slab)
{
	const uint32_t number = (uint32_t)(slab - memory->slabs);

	assert(number < memory->slab_count + OVERDRAFT_SLABS);
	if (number < memory->slab_count)
		__atomic_fetch_add(&memory->slabs_free, 1, __ATOMIC_RELAXED);
	else
		__atomic_fetch_sub(&memory->slabs_overdrawn, 1, __ATOMIC_RELAXED);
	slab_set_add(&memory->free, number, number + 1);
}

static size_t bytes_of(uint32_t slabs)
{
	return (size_t)slabs * ITEM_SLAB_SIZE;
}

/* --- Borrowing --- */

/* Returns the lowest slab that is aside, or the first one of the overdraft. */
static uint32_t lowest_aside(const struct item_memory *memory)
{
	return MIN(slab_set_lowest(&memory->aside, 0, memory->slab_count), memory->slab_count);
}

/* Huge pages are wished for only below the lowest slab that is aside, or the kernel would fill the holes. */
static void note_aside(struct item_memory *memory, uint32_t aside_count)
{
	resident_range_resize(&memory->resident_blocks, bytes_of(lowest_aside(memory)));
	while (memory->top > 0 && slab_set_has(&memory->aside, memory->top - 1))
		memory->top--;
	/* No core raises it meanwhile, because none can take a slab from 'top' on. */
	if (__atomic_load_n(&memory->touched, __ATOMIC_RELAXED) > memory->top)
		__atomic_store_n(&memory->touched, memory->top, __ATOMIC_RELAXED);
	__atomic_store_n(&memory->slabs_aside, aside_count, __ATOMIC_RELAXED);
	__atomic_store_n(&memory->hole_count, aside_count - (memory->slab_count - memory->top),
			 __ATOMIC_RELAXED);
	memory->has_news = true;
}

/* The slabs from 'first' to 'end' have left the free ones. Reserved huge pages stay, because one that is given back may not be had again. */
static void set_run_aside(struct item_memory *memory, uint32_t first, uint32_t end)
{
	__atomic_fetch_sub(&memory->slabs_free, end - first, __ATOMIC_RELAXED);
	slab_set_add(&memory->aside, first, end);
	note_aside(memory, memory->slabs_aside + (end - first));
	if (memory->huge_pages)
		return;
	mapping_discard(memory->blocks + bytes_of(first), bytes_of(end - first));
	resident_range_forget(&memory->resident_blocks, bytes_of(memory->top));
	slab_set_add(&memory->broken_pages, first / SLABS_PER_PAGE, (end - 1) / SLABS_PER_PAGE + 1);
}

/* Sets aside up to 'count' free slabs from 'floor' on, the highest first. Returns how many. */
static uint32_t set_aside(struct item_memory *memory, uint32_t floor, uint32_t count)
{
	uint32_t taken = 0, first = memory->top, last;

	/* In reserved huge pages, only a slab that was never used saves memory. */
	if (memory->huge_pages)
		floor = __atomic_load_n(&memory->touched, __ATOMIC_RELAXED);
	while (taken < count &&
	       (last = slab_set_highest(&memory->free, floor, first)) != SLAB_SET_NONE) {
		first = last + 1;
		for (; taken < count && first > floor && slab_set_remove(&memory->free, first - 1);
		     first--)
			taken++;
		if (first <= last)
			set_run_aside(memory, first, last + 1);
	}
	return taken;
}

/* Frees the lowest slab that is aside. Housekeeping makes those from 'top' on resident when they are needed. */
static void bring_back(struct item_memory *memory)
{
	const uint32_t number = lowest_aside(memory);

	slab_set_remove(&memory->aside, number);
	if (number < memory->top)
		mapping_touch(memory->blocks + bytes_of(number), ITEM_SLAB_SIZE);
	else
		memory->top++;
	item_memory_give(memory, &memory->slabs[number]);
}

/* Slabs that must be aside when so much is borrowed. */
static size_t slabs_owed(const struct item_memory *memory, size_t borrowed_bytes)
{
	return slabs_for(borrowed_bytes - MIN(borrowed_bytes, memory->spare_bytes));
}

/* Moves the end, sets aside what is free beyond it, and brings back as many slabs as are aside in excess. */
static void note_borrowed(struct item_memory *memory, size_t borrowed_bytes)
{
	const uint32_t owed = (uint32_t)slabs_owed(memory, borrowed_bytes);
	const uint32_t end = memory->slab_count - MIN(memory->slab_count, owed);

	memory->borrowed_bytes = borrowed_bytes;
	if (!memory->huge_pages && end != memory->end) {
		__atomic_store_n(&memory->end, end, __ATOMIC_RELAXED);
		memory->has_news = true;
	}
	if (set_aside(memory, end, memory->huge_pages ? owed - MIN(owed, memory->slabs_aside)
						      : UINT32_MAX) > 0)
		memory->waiting_calls = 0;
	if (memory->slabs_aside > owed) {
		for (uint32_t count = memory->slabs_aside; count > owed; count--)
			bring_back(memory);
		note_aside(memory, owed);
	}
	if (memory->slabs_unpaid != owed - memory->slabs_aside)
		__atomic_store_n(&memory->slabs_unpaid, owed - memory->slabs_aside,
				 __ATOMIC_RELAXED);
	__atomic_store_n(&memory->spare_left,
			 memory->spare_bytes - MIN(memory->spare_bytes, borrowed_bytes),
			 __ATOMIC_RELAXED);
}

bool item_memory_borrow(struct item_memory *memory, size_t bytes)
{
	size_t missing;
	bool is_lent;

	if (memory->spare_bytes == SIZE_MAX)
		return true;
	missing = slabs_owed(memory, memory->borrowed_bytes + bytes) - memory->slabs_aside;
	is_lent = missing <= slabs_available(memory) &&
		  set_aside(memory, 0, (uint32_t)missing) == missing; /* cores may be faster */
	note_borrowed(memory, memory->borrowed_bytes + (is_lent ? bytes : 0));
	return is_lent;
}

/* Takes free slabs below the end for the debt, except those that it leaves to the pools. */
static void make_holes(struct item_memory *memory)
{
	const uint32_t payable = MIN(memory->slabs_unpaid, slabs_available(memory));
	const uint32_t left = memory->waiting_calls < WAITING_CALLS_MAX ? WAITING_SLABS_MAX : 0;

	if (payable > left && set_aside(memory, 0, payable - left) > 0)
		note_borrowed(memory, memory->borrowed_bytes);
}

void item_memory_borrow_anyway(struct item_memory *memory, size_t bytes)
{
	if (memory->spare_bytes == SIZE_MAX)
		return;
	note_borrowed(memory, memory->borrowed_bytes + bytes);
	make_holes(memory);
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
	return item_memory_debt_bytes(memory) > 0;
}

size_t item_memory_debt_bytes(const struct item_memory *memory)
{
	const uint32_t overdrawn = __atomic_load_n(&memory->slabs_overdrawn, __ATOMIC_RELAXED);
	const uint32_t free_count = item_memory_slabs_free(memory);

	return bytes_of(__atomic_load_n(&memory->slabs_unpaid, __ATOMIC_RELAXED) + overdrawn -
			MIN(overdrawn, free_count));
}

/* Brings the process back within its limits: the kernel gets the pages of the overdraft, and slabs are set aside for what was borrowed without. */
static void settle_debts(struct item_memory *memory)
{
	for (uint32_t number; (number = take_of_overdraft(memory, &memory->free)) != SLAB_SET_NONE;) {
		mapping_discard(memory->blocks + bytes_of(number), ITEM_SLAB_SIZE);
		slab_set_add(&memory->aside, number, number + 1);
	}
	if (memory->slabs_unpaid > 0 || memory->hole_count > 0)
		note_borrowed(memory, memory->borrowed_bytes);
	if (memory->slabs_unpaid == 0) {
		memory->waiting_calls = 0;
	} else if (memory->waiting_calls < WAITING_CALLS_MAX && slabs_available(memory) > 0) {
		memory->waiting_calls++;
		memory->has_news = true;
	}
	make_holes(memory);
}

/* Makes one huge page again of a broken one that is whole and resident. The last whole page before
 * a slab that is aside stays as it is, because the next small loan would break it again.
 */
static bool join_broken_page(struct item_memory *memory)
{
	const struct resident_range *range = &memory->resident_blocks;
	const size_t margin = memory->slabs_aside > 0 ? MAPPING_HUGE_PAGE_SIZE : 0;
	const size_t size = MIN(range->resident, range->size - MIN(range->size, margin));
	const uint32_t page = slab_set_take_lowest(&memory->broken_pages, 0,
						   (uint32_t)(size / MAPPING_HUGE_PAGE_SIZE));

	if (page == SLAB_SET_NONE)
		return false;
	mapping_join_pages(memory->blocks + page * MAPPING_HUGE_PAGE_SIZE, MAPPING_HUGE_PAGE_SIZE);
	return true;
}

bool item_memory_housekeeping(struct item_memory *memory)
{
	uint32_t used;
	bool worked;

	settle_debts(memory);
	used = __atomic_load_n(&memory->touched, __ATOMIC_RELAXED);
	worked = resident_range_advance(&memory->resident_headers, used * sizeof(struct item_slab));
	worked |= resident_range_advance(&memory->resident_blocks, bytes_of(used));
	return worked || (memory->slabs_unpaid == 0 && join_broken_page(memory));
}

bool item_memory_take_news(struct item_memory *memory)
{
	const bool has_news = memory->has_news;

	memory->has_news = false;
	return has_news;
}

uint32_t item_memory_end(const struct item_memory *memory)
{
	return __atomic_load_n(&memory->end, __ATOMIC_RELAXED);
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

bool item_memory_is_tight(const struct item_memory *memory)
{
	return item_memory_spare_bytes(memory) <
	       ITEM_MEMORY_INDEX_FACTOR_MAX * bytes_of(memory->slab_count);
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

struct index_spare *item_memory_index_spare(struct item_memory *memory)
{
	return &memory->index_spare;
}

struct item_slab *item_memory_slabs(const struct item_memory *memory)
{
	return memory->slabs;
}

uint8_t *item_memory_blocks(const struct item_memory *memory)
{
	return memory->blocks;
}
