/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of one node's items: one mapped region with a limit, lent to cores slab by slab. */
#ifndef STORAGE_ITEM_MEMORY_H
#define STORAGE_ITEM_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <urcu/list.h>

#include "storage/memory/item_class.h"

struct item;
struct item_pool;

/* What is known of one slab. Headers stand apart from the slabs, densely: at the head of each slab
 * they would all fall into the same few cache sets.
 *
 *      region: | slab 0: 64 KiB | slab 1 | ... | slabs of the overdraft | headers, 64 bytes each |
 *
 * Thread safety: a header belongs to the pool that holds the slab. Any pool may read 'pool',
 * which is naturally atomic.
 */
struct item_slab {
	_Alignas(64) struct cds_list_head list; /* a list of its pool */
	struct item_pool *pool;                 /* the holder; NULL while free */
	struct item *free_items;                /* blocks given back, linked by item.version */
	uint16_t block_count;
	uint16_t touched;   /* blocks handed out at least once: the first so many */
	uint16_t used;      /* blocks handed out now */
	uint16_t threshold; /* when 'used' sinks to this, the pool files the slab anew */
	uint8_t item_class;
	uint8_t band;
	bool is_draining;
	bool is_leaving; /* it is draining because it lies beyond item_memory_end() */
};

static_assert(sizeof(struct item_slab) == 64, "one cache line, so that cores do not share one");

/* All item memory of one node: a reserved range of 'limit_bytes'. Huge pages when the system has
 * them, else plain pages, transparent huge ones where they can be. Memory becomes resident shortly before a slab is first
 * used. The lowest free slab is lent first.
 *
 * What others borrow comes off the end of the range, so that the rest keeps its huge pages. No slab
 * beyond the end is lent, the pools move their items out of those that they hold, and housekeeping
 * sets them aside: it gives their pages to the kernel.
 *
 *      | lent | free | lent | hole | lent | being emptied | aside | aside |
 *                                         ^ end
 *
 * Some items cannot move, so a debt does not depend on that. It takes free slabs below the end
 * when more than 4 MiB of them could pay for it, or when no slab has come for 20 calls of
 * housekeeping. Such a hole is freed when a slab beyond the end takes its place, and housekeeping
 * then joins its huge page again.
 *
 * Thread safety: slabs are taken and given back by any pool, lock-free;
 * item_memory_stats by any thread; item_memory_housekeeping by one thread at a time. create and
 * destroy are called by the control plane while no pool exists.
 */
struct item_memory;

struct item_memory_options {
	size_t limit_bytes; /* of slabs, rounded up to whole ones; index and slots come on top */
	size_t shared_bytes; /* of slabs and what is borrowed together; 0 = any */
	bool huge_pages;    /* try MAP_HUGETLB first ... */
	size_t huge_page_bytes; /* ... with pages of this size; 0 = 2 MiB */
	bool needs_huge_pages;  /* -ENOMEM rather than plain pages */
};

/* Bytes of memory that a limit takes with pages of 'page_bytes'. */
size_t item_memory_size(size_t limit_bytes, size_t page_bytes);

struct item_memory_stats {
	size_t limit_bytes;
	size_t shared_bytes; /* as in the options */
	size_t slab_size_bytes;
	uint32_t slab_count; /* without those that are set aside for what is borrowed */
	uint32_t slabs_free;
	uint32_t slabs_overdrawn;
	size_t resident_bytes; /* of slabs, lent or not, and their headers */
	bool huge_pages; /* whether the region really is on huge pages */
};

/* 0, -EINVAL when the limit is 0 or too large to number its slabs in 32 bits, or -ENOMEM. */
int item_memory_create(struct item_memory **memory, const struct item_memory_options *options);

/* Accepts NULL. Pools must be destroyed before. */
void item_memory_destroy(struct item_memory *memory);

void item_memory_stats(const struct item_memory *memory, struct item_memory_stats *stats);

/* Makes the slabs that are next to be lent resident, a few MiB per call, so that no core waits in a
 * page fault while the kernel clears a page (milliseconds, when a hypervisor has to find a huge
 * one). It also sets slabs aside for debts, and joins huge pages. Returns whether to call it again at once.
 */
bool item_memory_housekeeping(struct item_memory *memory);
/* Whether loans have made work since the last call (housekeeper). If so, all pools and housekeeping need a turn soon. */
bool item_memory_take_news(struct item_memory *memory);

/* Whoever needs memory beside the slabs borrows it first (housekeeper). Beyond what 'shared_bytes' leaves, free slabs are set aside
 * for it, and their pages given to the kernel. False when too few are free: nothing changed.
 */
bool item_memory_borrow(struct item_memory *memory, size_t bytes);
/* The same for a need that must not be refused. What is not free beyond the end now is a debt, which housekeeping pays. */
void item_memory_borrow_anyway(struct item_memory *memory, size_t bytes);
void item_memory_repay(struct item_memory *memory, size_t bytes);
/* So many more, or fewer, bytes of slabs are borrowed only for a moment. They still count as left, and
 * writes wait for them instead of being refused.
 */
void item_memory_note_returning(struct item_memory *memory, int64_t bytes);
bool item_memory_is_returning(const struct item_memory *memory);
/* How much more than their memory the items take: the slabs that should be aside and are not, and
 * those of the overdraft for which no slab is free. A cache never overdraws. Any thread.
 */
size_t item_memory_debt_bytes(const struct item_memory *memory);
/* Whether that is more than 0. Any thread. */
bool item_memory_is_in_debt(const struct item_memory *memory);
/* What can be borrowed before slabs are set aside; SIZE_MAX = any amount. Any thread. */
size_t item_memory_spare_bytes(const struct item_memory *memory);
/* The index of the smallest items, with a table that is being replaced, takes less than so many times their memory. */
#define ITEM_MEMORY_INDEX_FACTOR_MAX 2u
/* Whether so little can be borrowed that an index might have to take slabs. Any thread. */
bool item_memory_is_tight(const struct item_memory *memory);
/* From now on the overdraft may grow by so much (housekeeper). It may always reach 2 MiB. */
void item_memory_limit_overdraft(struct item_memory *memory, size_t more_bytes);

/* The shards that compete for this memory share these two. */
struct eviction_node_pace *item_memory_pace(struct item_memory *memory);
struct index_spare *item_memory_index_spare(struct item_memory *memory);

/* --- For item_pool --- */

/* A slab for the caller alone, its header's content undefined; NULL when all are lent. */
struct item_slab *item_memory_take(struct item_memory *memory);
/* The same beyond the limit, for a write that must not be refused. NULL when the overdraft is used up too. */
struct item_slab *item_memory_overdraw(struct item_memory *memory);
/* Gives back a slab in which nothing is left that anybody may read. */
void item_memory_give(struct item_memory *memory, struct item_slab *slab);

/* The number of the first slab that the pools should empty and give back. */
uint32_t item_memory_end(const struct item_memory *memory);

/* Slabs not lent, and all; both without those set aside. A snapshot. */
uint32_t item_memory_slabs_free(const struct item_memory *memory);
uint32_t item_memory_slab_count(const struct item_memory *memory);
/* The free and the returning slabs, less those that the node has taken beyond its limits. Negative while it is beyond them. */
int64_t item_memory_slabs_left(const struct item_memory *memory);

/* The first header, and the first byte of the first slab. */
struct item_slab *item_memory_slabs(const struct item_memory *memory);
uint8_t *item_memory_blocks(const struct item_memory *memory);

#endif
