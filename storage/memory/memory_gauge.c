/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the kernel's figures from files that stay open. The loan grows at once and shrinks late. */
#include "storage/memory/memory_gauge.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "storage/memory/index_spare.h"
#include "storage/memory/item_memory.h"

#define MEASURE_MS 10u
/* An idle node measures in time for another process that takes so many bytes in a millisecond, but not more often than this. */
#define GROWTH_PER_MS ((uint64_t)256 << 10)
#define PATIENCE_MS_MIN 50u
/* The loan is a multiple of this size, so that small changes cause no eviction. */
#define STEP_SIZE ((uint64_t)2 << 20)
/* The loan shrinks to the largest need within such a period. */
#define REPAY_MS 1000u
/* The items keep an eighth of what they share with the buffers. */
#define ITEMS_SHARE_MIN 8u
/* Eviction and the closing of stalled connections end a shortage within this time, if they can. */
#define SHORT_MS_MAX 10000u
/* The heap keeps what connections have freed. It is then trimmed: at this interval while the loan
 * exceeds its smallest size by TRIM_SIZE, and at the next repayment while memory is short.
 */
#define TRIM_MS 5000u
#define TRIM_SIZE ((uint64_t)8 << 20)
/* Version 1 does not tell the kernel's sockets and page tables from its cached names of files. The
 * first take less than this share of the limit, so more is not counted.
 */
#define KERNEL_SHARE_MAX 16u
#define TEXT_SIZE 8192u

enum file { FILE_STAT, FILE_KERNEL, FILE_SOCKETS, FILE_STATM, FILE_COUNT };

/* Only version 1 has the second and the third. It counts sockets only if they have a limit. */
static const char *const group_files[FILE_STATM] = { "memory.stat", "memory.kmem.usage_in_bytes",
						     "memory.kmem.tcp.usage_in_bytes" };

/* These lines of memory.stat count what the kernel cannot reclaim. Unlike "anon" and "rss", the first
 * two include tmpfs, and the parts of huge pages that are no longer mapped but not yet free.
 */
static const char *const lines_v1[] = { "total_active_anon", "total_inactive_anon",
					"total_unevictable", NULL };
static const char *const lines_v2[] = { "active_anon", "inactive_anon", "unevictable",
					"sock",        "kernel_stack",  "pagetables",
					"percpu",      "vmalloc",       "slab_unreclaimable",
					NULL };

struct memory_gauge {
	uint64_t limit_bytes;
	uint64_t margin_bytes;
	uint64_t group_bytes;
	struct bell *housekeeper;
	int files[FILE_COUNT];
	/* These are naturally atomic. The first three hold the last measurement. */
	uint64_t used_bytes;
	uint64_t index_spare_bytes; /* They are not resident, but may become so at any time. */
	uint64_t serial;
	uint64_t excused_bytes; /* Readings leave out so much of the group's memory. */
	bool is_exhausted;
	bool has_freed;
	/* The rest is the housekeeper's own. */
	uint64_t loan_bytes;
	uint64_t loan_bytes_min;
	uint64_t needed_bytes_max;
	uint64_t settled_ms;
	uint64_t ample_ms;
	uint64_t repaid_ms;
	uint64_t trimmed_ms;
};

int memory_gauge_create(struct memory_gauge **result, const struct memory_gauge_options *options,
			struct bell *housekeeper)
{
	const int statm = open(options->statm_path ?: "/proc/self/statm", O_RDONLY | O_CLOEXEC);
	struct memory_gauge *gauge;

	if (statm < 0)
		return -errno;
	gauge = malloc(sizeof(*gauge));
	if (!gauge) {
		close(statm);
		return -ENOMEM;
	}
	*gauge = (struct memory_gauge){ .limit_bytes = options->limit_bytes,
					.margin_bytes = options->margin_bytes,
					.group_bytes = options->group_bytes,
					.housekeeper = housekeeper,
					.files = { -1, -1, -1, statm },
					.loan_bytes_min = UINT64_MAX };
	for (uint32_t i = 0; options->group_bytes && i < FILE_STATM; i++) {
		char path[PATH_MAX];

		snprintf(path, sizeof(path), "%s/%s", options->group_folder, group_files[i]);
		gauge->files[i] = open(path, O_RDONLY | O_CLOEXEC);
	}
	*result = gauge;
	return 0;
}

void memory_gauge_destroy(struct memory_gauge *gauge)
{
	for (uint32_t i = 0; gauge && i < FILE_COUNT; i++) {
		if (gauge->files[i] >= 0)
			close(gauge->files[i]);
	}
	free(gauge);
}

/* ---- measuring ---- */

/* Reads a file into 'text', and returns that. It is empty if the file cannot be read. */
static char *read_text(int fd, char text[TEXT_SIZE])
{
	const ssize_t size = fd < 0 ? 0 : pread(fd, text, TEXT_SIZE - 1, 0);

	text[MAX(size, 0)] = '\0';
	return text;
}

/* Adds up the numbers in those lines of 'text' whose first word is one of 'names'. */
static uint64_t sum_lines(char *text, const char *const *names)
{
	uint64_t sum = 0;

	for (char *line; (line = strsep(&text, "\n"));) {
		const char *word = strsep(&line, " ");

		for (const char *const *name = names; line && *name; name++)
			sum += strcmp(word, *name) == 0 ? strtoull(line, NULL, 10) : 0;
	}
	return sum;
}

static uint64_t read_group(const struct memory_gauge *gauge)
{
	char text[TEXT_SIZE];
	const bool is_v1 = strstr(read_text(gauge->files[FILE_STAT], text), "total_rss ");
	const uint64_t listed = sum_lines(text, is_v1 ? lines_v1 : lines_v2);
	const uint64_t kernel = strtoull(read_text(gauge->files[FILE_KERNEL], text), NULL, 10);
	const uint64_t sockets = strtoull(read_text(gauge->files[FILE_SOCKETS], text), NULL, 10);

	return listed + MIN(kernel, gauge->group_bytes / KERNEL_SHARE_MAX) + sockets;
}

static uint64_t read_resident(const struct memory_gauge *gauge)
{
	char text[TEXT_SIZE];
	const char *second = strchr(read_text(gauge->files[FILE_STATM], text), ' ');
	const uint64_t pages = second ? strtoull(second, NULL, 10) : 0;

	return pages * (uint64_t)getpagesize();
}

/* Returns the resident bytes. If the group is nearer to its limit than the process is, the result
 * is as near to the limit of the process. Readings get it without the group's excused bytes.
 */
static uint64_t measure(struct memory_gauge *gauge)
{
	const uint64_t resident = read_resident(gauge);
	const uint64_t excused = __atomic_load_n(&gauge->excused_bytes, __ATOMIC_RELAXED);
	uint64_t charged = gauge->group_bytes ? read_group(gauge) + gauge->limit_bytes : 0;

	charged -= MIN(charged, gauge->group_bytes);
	__atomic_store_n(&gauge->used_bytes, MAX(resident, charged - MIN(charged, excused)),
			 __ATOMIC_RELAXED);
	__atomic_add_fetch(&gauge->serial, 1, __ATOMIC_RELEASE);
	return MAX(resident, charged);
}

static int64_t room_beside(const struct memory_gauge *gauge, uint64_t used)
{
	used += __atomic_load_n(&gauge->index_spare_bytes, __ATOMIC_RELAXED);
	return (int64_t)(gauge->limit_bytes - gauge->margin_bytes / 2) - (int64_t)used;
}

struct memory_reading memory_gauge_ask(struct memory_gauge *gauge)
{
	const uint64_t serial = __atomic_load_n(&gauge->serial, __ATOMIC_ACQUIRE);
	const uint64_t used = __atomic_load_n(&gauge->used_bytes, __ATOMIC_RELAXED);

	bell_ring(gauge->housekeeper);
	return (struct memory_reading){ room_beside(gauge, used),
					used - MIN(used, gauge->limit_bytes), serial };
}

struct memory_reading memory_gauge_measure(struct memory_gauge *gauge)
{
	measure(gauge);
	return memory_gauge_ask(gauge);
}

/* ---- a shortage that lasts ---- */

/* If a shortage lasts although the process is well within its own limit, other processes cause it,
 * and no delay of clients would end it. Readings then leave out so much that half of the margin is
 * free, until the group has room again. The loan stays, so that the group does not grow further.
 */
static void watch_shortage(struct memory_gauge *gauge, uint64_t used, uint64_t now_ms)
{
	const int64_t room = room_beside(gauge, used);

	if (room >= 0) {
		__atomic_store_n(&gauge->excused_bytes, 0, __ATOMIC_RELAXED);
		__atomic_store_n(&gauge->is_exhausted, false, __ATOMIC_RELAXED);
	}
	if (room_beside(gauge, __atomic_load_n(&gauge->used_bytes, __ATOMIC_RELAXED)) >= 0)
		gauge->ample_ms = now_ms;
	if (room >= 0 || now_ms < gauge->ample_ms + SHORT_MS_MAX)
		return;
	__atomic_store_n(&gauge->is_exhausted, true, __ATOMIC_RELAXED);
	if (room_beside(gauge, read_resident(gauge)) >= 0)
		__atomic_store_n(&gauge->excused_bytes, gauge->margin_bytes / 2 + (uint64_t)-room,
				 __ATOMIC_RELAXED);
}

bool memory_gauge_is_exhausted(const struct memory_gauge *gauge)
{
	return __atomic_load_n(&gauge->is_exhausted, __ATOMIC_RELAXED);
}

/* ---- the loan ---- */

bool memory_gauge_is_due(const struct memory_gauge *gauge, uint64_t now_ms)
{
	return now_ms >= gauge->settled_ms + MEASURE_MS;
}

uint64_t memory_gauge_patience_ms(const struct memory_gauge *gauge)
{
	const uint64_t used = __atomic_load_n(&gauge->used_bytes, __ATOMIC_RELAXED);

	if (gauge->group_bytes == 0)
		return UINT64_MAX;
	return MAX((gauge->limit_bytes - MIN(used, gauge->limit_bytes)) / GROWTH_PER_MS,
		   PATIENCE_MS_MIN);
}

/* Returns the loan that keeps the margin free when the items fill all their slabs. */
static uint64_t needed_loan(const struct memory_gauge *gauge, const struct item_memory *memory,
			    uint64_t used, uint64_t covered)
{
	struct item_memory_stats items;
	uint64_t lent, known, available;

	item_memory_stats(memory, &items);
	lent = (items.slab_count - MIN(items.slabs_free, items.slab_count)) * items.slab_size_bytes;
	/* The plan has set aside what is neither shared nor margin. */
	known = MAX(items.resident_bytes, lent) + covered +
		(gauge->limit_bytes - gauge->margin_bytes - items.shared_bytes);
	available = items.shared_bytes - MIN(covered, items.shared_bytes);
	return MIN(roundup(used - MIN(used, known), STEP_SIZE),
		   available - available / ITEMS_SHARE_MIN);
}

void memory_gauge_note_freed(struct memory_gauge *gauge)
{
	__atomic_store_n(&gauge->has_freed, true, __ATOMIC_RELAXED);
}

static void trim_heap(struct memory_gauge *gauge, bool is_short, uint64_t now_ms)
{
	gauge->loan_bytes_min = MIN(gauge->loan_bytes_min, gauge->loan_bytes);
	if (!is_short && (now_ms < gauge->trimmed_ms + TRIM_MS ||
			  gauge->loan_bytes < gauge->loan_bytes_min + TRIM_SIZE))
		return;
	/* Trimming holds locks that the workers need. */
	if (!__atomic_exchange_n(&gauge->has_freed, false, __ATOMIC_RELAXED))
		return;
	malloc_trim(0);
	gauge->trimmed_ms = now_ms;
}

bool memory_gauge_settle(struct memory_gauge *gauge, struct item_memory *memory,
			 uint64_t covered_bytes, uint64_t now_ms)
{
	const uint64_t used = measure(gauge), before = gauge->loan_bytes;
	const uint64_t needed = needed_loan(gauge, memory, used, covered_bytes);

	__atomic_store_n(&gauge->index_spare_bytes, item_memory_index_spare(memory)->bytes,
			 __ATOMIC_RELAXED);
	gauge->settled_ms = now_ms;
	watch_shortage(gauge, used, now_ms);
	gauge->needed_bytes_max = MAX(gauge->needed_bytes_max, needed);
	if (needed > before) {
		item_memory_borrow_anyway(memory, needed - before);
		gauge->loan_bytes = needed;
	}
	if (now_ms >= gauge->repaid_ms + REPAY_MS) {
		if (gauge->needed_bytes_max + STEP_SIZE < gauge->loan_bytes) {
			item_memory_repay(memory, gauge->loan_bytes - gauge->needed_bytes_max);
			gauge->loan_bytes = gauge->needed_bytes_max;
		}
		gauge->needed_bytes_max = 0;
		gauge->repaid_ms = now_ms;
		trim_heap(gauge, room_beside(gauge, used) < 0, now_ms);
	}
	return gauge->loan_bytes != before;
}
