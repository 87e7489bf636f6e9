/* SPDX-License-Identifier: BSD-3-Clause */
/* Address space for items, tables, slots and packet buffers: it costs nothing until it is written. */
#ifndef STORAGE_MAPPING_H
#define STORAGE_MAPPING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <urcu/list.h>

#define MAPPING_PAGE_SIZE ((size_t)4 << 10)
#define MAPPING_HUGE_PAGE_SIZE ((size_t)2 << 20)

/* Zero pages, small ones, from the start of a huge page on. An inaccessible page lies on each side, so the kernel lists it apart
 * from its neighbours. The object must not be moved.
 *
 * Thread safety: any thread, but none on the fast path: there is a lock, and each call is a system call.
 */
struct mapping {
	uint8_t *start; /* NULL: there is none */
	size_t size;
	struct cds_list_head all;
};

static inline size_t mapping_round_up(size_t size, size_t unit)
{
	return (size + unit - 1) / unit * unit;
}

/* 0 or -ENOMEM. */
int mapping_init(struct mapping *mapping, size_t size);
/* Accepts a zeroed object. */
void mapping_fini(struct mapping *mapping);
/* The object goes, and the memory stays. */
void mapping_abandon(struct mapping *mapping);

/* Whether any mapping of the process has this address. Their owners know what is resident there. */
bool mapping_exists_at(uintptr_t address);

/* How much of any range of the process is resident, in whole pages. The kernel looks at each. */
size_t mapping_resident_bytes(const void *start, size_t size);

/* Wishes for the size of pages that are made from now on. Huge ones are for those that lie in the range whole. */
void mapping_use_huge_pages(uint8_t *start, size_t size);
void mapping_use_small_pages(uint8_t *start, size_t size);

/* Copies the small pages of the range into huge ones now, unless the system has turned transparent
 * huge pages off. Others may be writing there. A kernel before 6.1 refuses, and does it in time.
 */
void mapping_join_pages(uint8_t *start, size_t size);

/* Makes the range resident without changing it: others may be writing there. */
void mapping_touch(uint8_t *start, size_t size);

/* Gives the pages that lie in the range whole back to the kernel: they read as zero. Where huge pages are wished for, the kernel may
 * make them resident again by itself.
 */
void mapping_discard(uint8_t *start, size_t size);

/* Whether unused address space counts against a limit: that of `ulimit -v`, or strict overcommit. */
bool mapping_is_space_limited(void);

#endif
