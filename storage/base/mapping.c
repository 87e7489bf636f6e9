/* SPDX-License-Identifier: BSD-3-Clause */
/* mmap(), madvise(), and a list of what is mapped. */
#include "storage/base/mapping.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25
#endif

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static CDS_LIST_HEAD(mappings);

/* Reserves a huge page more than is needed, and cuts the ends off. */
static uint8_t *reserve_aligned(size_t size)
{
	size_t reserved = size + MAPPING_HUGE_PAGE_SIZE + 2 * MAPPING_PAGE_SIZE;
	uint8_t *first =
		mmap(NULL, reserved, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	size_t before;

	if (first == MAP_FAILED)
		return NULL;
	before = mapping_round_up((uintptr_t)first + MAPPING_PAGE_SIZE, MAPPING_HUGE_PAGE_SIZE) -
		 MAPPING_PAGE_SIZE - (uintptr_t)first;
	if (before > 0)
		munmap(first, before);
	munmap(first + before + size + 2 * MAPPING_PAGE_SIZE, MAPPING_HUGE_PAGE_SIZE - before);
	return first + before + MAPPING_PAGE_SIZE;
}

static void release(uint8_t *start, size_t size)
{
	munmap(start - MAPPING_PAGE_SIZE, size + 2 * MAPPING_PAGE_SIZE);
}

int mapping_init(struct mapping *mapping, size_t size)
{
	uint8_t *start;

	*mapping = (struct mapping){ .size = mapping_round_up(size, MAPPING_PAGE_SIZE) };
	start = reserve_aligned(mapping->size);
	if (!start)
		return -ENOMEM;
	if (mprotect(start, mapping->size, PROT_READ | PROT_WRITE) != 0) {
		release(start, mapping->size);
		return -ENOMEM;
	}
	mapping_use_small_pages(start, mapping->size);
	mapping->start = start;
	pthread_mutex_lock(&lock);
	cds_list_add(&mapping->all, &mappings);
	pthread_mutex_unlock(&lock);
	return 0;
}

void mapping_abandon(struct mapping *mapping)
{
	pthread_mutex_lock(&lock);
	cds_list_del(&mapping->all);
	pthread_mutex_unlock(&lock);
}

void mapping_fini(struct mapping *mapping)
{
	if (!mapping->start)
		return;
	mapping_abandon(mapping);
	release(mapping->start, mapping->size);
	mapping->start = NULL;
}

bool mapping_is_space_limited(void)
{
	FILE *file = fopen("/proc/sys/vm/overcommit_memory", "re");
	const bool is_strict = file && fgetc(file) == '2';
	struct rlimit limit;

	if (file)
		fclose(file);
	return is_strict || (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY);
}

bool mapping_exists_at(uintptr_t address)
{
	const struct mapping *mapping;
	bool exists = false;

	pthread_mutex_lock(&lock);
	cds_list_for_each_entry (mapping, &mappings, all)
		exists |= address - (uintptr_t)mapping->start < mapping->size;
	pthread_mutex_unlock(&lock);
	return exists;
}

size_t mapping_resident_bytes(const void *start, size_t size)
{
	uintptr_t at = (uintptr_t)start / MAPPING_PAGE_SIZE * MAPPING_PAGE_SIZE;
	uintptr_t end = mapping_round_up((uintptr_t)start + size, MAPPING_PAGE_SIZE);
	unsigned char pages[4096];
	size_t resident = 0;

	while (at < end) {
		size_t count = MIN((end - at) / MAPPING_PAGE_SIZE, sizeof(pages));

		if (mincore((void *)at, count * MAPPING_PAGE_SIZE, pages) != 0)
			break;
		for (size_t i = 0; i < count; i++)
			resident += pages[i] & 1;
		at += count * MAPPING_PAGE_SIZE;
	}
	return resident * MAPPING_PAGE_SIZE;
}

/* For the pages of 'unit' bytes that lie in the range whole. */
static void advise_within(uint8_t *start, size_t size, size_t unit, int advice)
{
	uintptr_t first = mapping_round_up((uintptr_t)start, unit);
	uintptr_t end = ((uintptr_t)start + size) / unit * unit;

	if (first < end)
		madvise((void *)first, end - first, advice);
}

void mapping_use_huge_pages(uint8_t *start, size_t size)
{
	advise_within(start, size, MAPPING_HUGE_PAGE_SIZE, MADV_HUGEPAGE);
}

void mapping_use_small_pages(uint8_t *start, size_t size)
{
	advise_within(start, size, MAPPING_PAGE_SIZE, MADV_NOHUGEPAGE);
}

void mapping_join_pages(uint8_t *start, size_t size)
{
	FILE *file = fopen("/sys/kernel/mm/transparent_hugepage/enabled", "re");
	char line[64];
	const bool is_off = file && fgets(line, sizeof(line), file) && strstr(line, "[never]");

	if (file)
		fclose(file);
	if (!is_off) /* the kernel ignores that setting for this advice */
		advise_within(start, size, MAPPING_HUGE_PAGE_SIZE, MADV_COLLAPSE);
}

/* The kernel frees no part of a transparent huge page until it has split the page. After
 * MADV_DONTNEED it puts that off, and may kill a full container first. MADV_FREE splits at once.
 */
void mapping_discard(uint8_t *start, size_t size)
{
	const size_t edge = MIN(size, 2 * MAPPING_PAGE_SIZE);

	if ((uintptr_t)start % MAPPING_HUGE_PAGE_SIZE != 0)
		advise_within(start, edge, MAPPING_PAGE_SIZE, MADV_FREE);
	if ((uintptr_t)(start + size) % MAPPING_HUGE_PAGE_SIZE != 0)
		advise_within(start + size - edge, edge, MAPPING_PAGE_SIZE, MADV_FREE);
	advise_within(start, size, MAPPING_PAGE_SIZE, MADV_DONTNEED);
}

__attribute__((no_sanitize("address", "thread"))) static void write_nothing(uint8_t *byte)
{
	__atomic_fetch_or(byte, 0, __ATOMIC_RELAXED);
}

void mapping_touch(uint8_t *start, size_t size)
{
	uint8_t *page = start - (uintptr_t)start % MAPPING_PAGE_SIZE;

	if (madvise(page, (size_t)(start + size - page), MADV_POPULATE_WRITE) == 0 ||
	    errno != EINVAL)
		return;
	for (; page < start + size; page += MAPPING_PAGE_SIZE) /* a kernel before 5.14 */
		write_nothing(page);
}
