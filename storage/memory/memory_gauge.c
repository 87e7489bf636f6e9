/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the kernel's figures with each limit. The loan grows at once and shrinks late. */
#include "storage/memory/memory_gauge.h"

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/param.h>

#include "storage/memory/index_spare.h"
#include "storage/memory/item_memory.h"

#define MIB ((int64_t)1 << 20)

/* The rest is for what the kernel charges beside the measured figures, and for cached files. */
#define LIMIT_PERCENT 95
#define CEILING_PERCENT 99
#define MEASURE_MS 10u
/* The limits are read again at this interval. A node with AMPLE_SIZE of room measures no oftener. */
#define SLOW_MEASURE_MS 100u
#define AMPLE_SIZE (1024 * MIB)
/* An idle node measures in time for another process that takes so many bytes in a millisecond, but not more often than this. */
#define GROWTH_PER_MS ((int64_t)256 << 10)
#define PATIENCE_MS_MIN 50
/* The loan changes by multiples of this size, so that small changes cause no eviction. */
#define STEP_SIZE (2 * MIB)
/* The loan shrinks to the largest need within such a period. */
#define REPAY_MS 1000u
/* Under a lowered limit, the margin and the reserve shrink in proportion, down to these shares of it. */
#define LOWERED_MARGIN_SHARE 8
#define LOWERED_RESERVE_SHARE 4
/* The items of a cache keep an eighth of what they share with the buffers. */
#define ITEMS_SHARE_MIN 8
#define STORE_ITEMS_SIZE_MIN (4 * MIB)
/* A store owes at most so much. Overwritten values may take the place of slabs that it has repaid,
 * from the overdraft, and a larger debt would use that up.
 */
#define STORE_DEBT_SIZE_MAX (64 * MIB)
/* Eviction and the closing of stalled connections end a shortage within this time, if they can. */
#define SHORT_MS_MAX 10000u
/* The heap keeps what connections have freed. It is then trimmed: at this interval while the loan
 * exceeds its smallest size by TRIM_SIZE, and at the next repayment while memory is short.
 */
#define TRIM_MS 5000u
#define TRIM_SIZE (8 * MIB)
/* No trim is worth its cost before connections have freed so much. */
#define FREED_SIZE_MIN (1u << 20)

#define LOAD(field) __atomic_load_n(&(field), __ATOMIC_RELAXED)
#define STORE(field, value) __atomic_store_n(&(field), value, __ATOMIC_RELAXED)

/* This is one limit, and what counts against it. All figures are bytes. */
struct bound {
	enum memory_limit_kind kind;
	int64_t limit, ceiling, margin, reserve;
	int64_t used;
	/* So much of that belongs to the process. */
	int64_t own;
	/* So much of it cannot be dropped. This leaves out the program's code, and counts against the ceiling. */
	int64_t essential;
	/* Reserved huge pages are not part of all limits. */
	bool counts_items;
};

struct bounds {
	struct bound each[3];
	uint32_t count;
};

struct memory_gauge {
	struct memory_gauge_options options;
	struct memory_files *files;
	struct bell *housekeeper;
	/* These are naturally atomic. The first six hold the last measurement. */
	int64_t room_bytes;
	int64_t over_bytes;
	uint64_t patience_ms;
	uint64_t limit_bytes;
	enum memory_limit_kind limit_kind;
	uint64_t serial;
	/* The housekeeper has last found so much in slabs and in the hands of borrowers. */
	int64_t item_bytes;
	int64_t borrowed_bytes;
	int64_t index_spare_bytes; /* They are not resident, but may become so at any time. */
	int64_t excused_bytes;     /* Readings leave out so much of the group's memory. */
	bool is_exhausted;
	bool has_freed;
	bool wants_loading;
	bool is_loading;
	/* The rest is the housekeeper's own. */
	int64_t loan_bytes;
	int64_t loan_bytes_min;
	int64_t needed_bytes_max;
	uint64_t settled_ms;
	uint64_t followed_ms;
	uint64_t ample_ms;
	uint64_t repaid_ms;
	uint64_t trimmed_ms;
};

/* ---- the limits ---- */

uint64_t memory_gauge_share(uint64_t kernel_bytes)
{
	return (uint64_t)MAX((int64_t)(kernel_bytes >> 10) * LIMIT_PERCENT / 100 / 1024 * MIB, MIB);
}

static int64_t fit_to_limit(const struct memory_gauge *gauge, uint64_t bytes, int64_t limit,
			    int64_t share)
{
	const double ratio = (double)limit / (double)gauge->options.planned_bytes;

	if (ratio >= 1)
		return (int64_t)bytes;
	return MIN((int64_t)bytes, MAX((int64_t)((double)bytes * ratio), limit / share));
}

static void add_bound(const struct memory_gauge *gauge, struct bounds *bounds,
		      enum memory_limit_kind kind, uint64_t bytes,
		      const struct memory_figures *figures, bool counts_huge_pages)
{
	const struct memory_gauge_options *options = &gauge->options;
	const bool is_own = kind == LIMIT_OF_PROCESS;
	const int64_t limit = (int64_t)(is_own ? bytes : memory_gauge_share(bytes));
	const uint64_t huge = counts_huge_pages ? figures->huge_bytes : 0;
	const uint64_t group = kind == LIMIT_OF_GROUP ? figures->group_bytes : 0;
	/* Version 2 can lag with the group's figure, so that of the process is the least. */
	const uint64_t used = MAX(figures->resident_bytes, group) + huge;

	bounds->each[bounds->count++] = (struct bound){
		.kind = kind,
		.limit = limit,
		.ceiling = is_own ? limit : (int64_t)bytes / 100 * CEILING_PERCENT,
		.margin = fit_to_limit(gauge, options->margin_bytes, limit, LOWERED_MARGIN_SHARE),
		.reserve =
			fit_to_limit(gauge, options->reserve_bytes, limit, LOWERED_RESERVE_SHARE),
		.used = (int64_t)used,
		.own = (int64_t)(figures->resident_bytes + huge),
		.essential = (int64_t)(is_own ? used : MAX(figures->anonymous_bytes, group) + huge),
		.counts_items = counts_huge_pages || !options->has_huge_pages,
	};
}

static struct bounds read_bounds(const struct memory_gauge *gauge)
{
	const struct memory_gauge_options *options = &gauge->options;
	const struct memory_figures figures = memory_figures_read(gauge->files);
	struct bounds bounds = { .count = 0 };

	if (figures.group_limit_bytes)
		add_bound(gauge, &bounds, LIMIT_OF_GROUP, figures.group_limit_bytes, &figures,
			  options->groups_count_huge_pages);
	if (options->process_bytes)
		add_bound(gauge, &bounds, LIMIT_OF_PROCESS, options->process_bytes, &figures, true);
	if (options->machine_bytes)
		add_bound(gauge, &bounds, LIMIT_OF_MACHINE, options->machine_bytes, &figures,
			  false);
	return bounds;
}

/* Returns the part of bound->used that the items and their borrowers have. */
static int64_t held_of(const struct memory_gauge *gauge, const struct bound *bound)
{
	return (bound->counts_items ? LOAD(gauge->item_bytes) : 0) + LOAD(gauge->borrowed_bytes);
}

/* ---- readings ---- */

/* A store can hold more than a limit grants it, after a load or when the limit was lowered. No delay
 * of clients would change that, so they keep their usual room, as far as the ceiling allows.
 */
static int64_t excess_of(const struct memory_gauge *gauge, const struct bound *bound)
{
	const int64_t granted = bound->limit - bound->margin - bound->reserve;

	return gauge->options.is_store ? MAX(held_of(gauge, bound) - granted, 0) : 0;
}

/* Returns the room that a limit leaves if 'used' bytes count against it. */
static int64_t room_beside(const struct memory_gauge *gauge, const struct bound *bound,
			   int64_t used)
{
	return bound->limit - bound->margin / 2 + excess_of(gauge, bound) - used -
	       LOAD(gauge->index_spare_bytes);
}

/* A store accepts no new client within so many bytes of the ceiling, so a load must end before them. */
static int64_t edge_of(const struct bound *bound)
{
	return MIN(bound->margin / 2, bound->ceiling / 100);
}

static struct memory_reading reading_of(const struct memory_gauge *gauge, const struct bound *bound)
{
	const int64_t used = MAX(bound->own, bound->used - LOAD(gauge->excused_bytes));
	const int64_t essential = bound->essential - (bound->used - used);
	int64_t room = room_beside(gauge, bound, used);
	int64_t over = used - bound->limit - excess_of(gauge, bound);

	if (gauge->options.is_store) {
		room = MIN(room, bound->ceiling - edge_of(bound) - essential);
		over = MAX(over, essential - bound->ceiling);
	}
	return (struct memory_reading){ .room_bytes = room, .over_bytes = (uint64_t)MAX(over, 0) };
}

static struct bounds measure(struct memory_gauge *gauge)
{
	const struct bounds bounds = read_bounds(gauge);
	const struct bound *nearest = &bounds.each[0];
	int64_t room = INT64_MAX, over = 0;
	uint64_t patience_ms = UINT64_MAX;

	for (const struct bound *bound = bounds.each; bound < bounds.each + bounds.count; bound++) {
		const struct memory_reading reading = reading_of(gauge, bound);
		const int64_t left = bound->limit - bound->used;

		room = MIN(room, reading.room_bytes);
		over = MAX(over, (int64_t)reading.over_bytes);
		if (left < nearest->limit - nearest->used)
			nearest = bound;
		if (bound->kind == LIMIT_OF_GROUP)
			patience_ms = (uint64_t)MAX(left / GROWTH_PER_MS, PATIENCE_MS_MIN);
	}
	STORE(gauge->room_bytes, room);
	STORE(gauge->over_bytes, over);
	STORE(gauge->patience_ms, patience_ms);
	STORE(gauge->limit_bytes, (uint64_t)nearest->limit);
	STORE(gauge->limit_kind, nearest->kind);
	__atomic_add_fetch(&gauge->serial, 1, __ATOMIC_RELEASE);
	return bounds;
}

struct memory_reading memory_gauge_ask(struct memory_gauge *gauge)
{
	const uint64_t serial = __atomic_load_n(&gauge->serial, __ATOMIC_ACQUIRE);

	bell_ring(gauge->housekeeper);
	return (struct memory_reading){ LOAD(gauge->room_bytes), (uint64_t)LOAD(gauge->over_bytes),
					serial };
}

struct memory_reading memory_gauge_measure(struct memory_gauge *gauge)
{
	measure(gauge);
	return memory_gauge_ask(gauge);
}

bool memory_gauge_is_ample(const struct memory_gauge *gauge)
{
	return LOAD(gauge->room_bytes) >= AMPLE_SIZE;
}

struct memory_limit memory_gauge_limit(const struct memory_gauge *gauge)
{
	return (struct memory_limit){ LOAD(gauge->limit_kind), LOAD(gauge->limit_bytes),
				      LOAD(gauge->is_exhausted), LOAD(gauge->over_bytes) > 0 };
}

/* ---- life ---- */

int memory_gauge_create(struct memory_gauge **result, const struct memory_gauge_options *options,
			struct bell *housekeeper)
{
	struct memory_gauge *gauge = malloc(sizeof(*gauge));
	int error;

	if (!gauge)
		return -ENOMEM;
	*gauge = (struct memory_gauge){ .options = *options,
					.housekeeper = housekeeper,
					.loan_bytes_min = INT64_MAX };
	error = memory_figures_open(&gauge->files, options->process_folder ?: "/proc/self",
				    options->groups, options->has_huge_pages);
	if (error != 0) {
		free(gauge);
		return error;
	}
	measure(gauge);
	*result = gauge;
	return 0;
}

void memory_gauge_destroy(struct memory_gauge *gauge)
{
	if (gauge)
		memory_figures_close(gauge->files);
	free(gauge);
}

/* ---- a shortage that lasts ---- */

/* If a shortage lasts although the process alone is well within its limits, other processes cause it,
 * and no delay of clients would end it. Readings then leave out so much that half of the margin is
 * free, until the group has room again. The loan stays, so that the group does not grow further.
 */
static void watch_shortage(struct memory_gauge *gauge, const struct bounds *bounds, uint64_t now_ms)
{
	int64_t room = INT64_MAX, own_room = INT64_MAX, margin = 0;

	for (const struct bound *bound = bounds->each; bound < bounds->each + bounds->count;
	     bound++) {
		room = MIN(room, room_beside(gauge, bound, bound->used));
		own_room = MIN(own_room, room_beside(gauge, bound, bound->own));
		margin = bound->kind == LIMIT_OF_GROUP ? bound->margin : margin;
	}
	if (room >= 0)
		STORE(gauge->excused_bytes, 0);
	if (LOAD(gauge->room_bytes) >= 0) {
		gauge->ample_ms = now_ms;
		STORE(gauge->is_exhausted, room < 0 && gauge->is_exhausted);
	}
	if (now_ms < gauge->ample_ms + SHORT_MS_MAX)
		return;
	STORE(gauge->is_exhausted, true);
	if (room < 0 && own_room >= 0)
		STORE(gauge->excused_bytes, margin / 2 - room);
}

/* ---- the loan ---- */

bool memory_gauge_set_loading(struct memory_gauge *gauge, bool is_loading)
{
	STORE(gauge->wants_loading, is_loading);
	bell_ring(gauge->housekeeper);
	return __atomic_load_n(&gauge->is_loading, __ATOMIC_ACQUIRE) == is_loading;
}

bool memory_gauge_is_due(const struct memory_gauge *gauge, uint64_t now_ms)
{
	return LOAD(gauge->wants_loading) != gauge->is_loading ||
	       now_ms >= gauge->settled_ms +
				 (memory_gauge_is_ample(gauge) ? SLOW_MEASURE_MS : MEASURE_MS);
}

uint64_t memory_gauge_patience_ms(const struct memory_gauge *gauge)
{
	return LOAD(gauge->patience_ms);
}

/* Returns how much the items and their borrowers may have under a limit. The reserve is for this
 * process's buffers, so what the rest of its group uses comes on top of it.
 */
static int64_t allowed_by(const struct memory_gauge *gauge, const struct bound *bound,
			  bool is_loading)
{
	const int64_t held = held_of(gauge, bound);
	const int64_t beyond_reserve =
		MAX(bound->own - held - bound->reserve, 0) + bound->used - bound->own;

	if (is_loading)
		return bound->ceiling - edge_of(bound) - (bound->essential - held) - STEP_SIZE;
	return bound->limit - bound->margin - bound->reserve - roundup(beyond_reserve, STEP_SIZE);
}

/* Returns the bytes of slabs that the items keep, however much the others take. */
static int64_t items_size_min(const struct memory_gauge *gauge, const struct bound *bound,
			      const struct item_memory_stats *items)
{
	const int64_t granted =
		bound->limit - bound->margin - bound->reserve - gauge->borrowed_bytes;

	if (gauge->options.is_store)
		return MAX(gauge->item_bytes - STORE_DEBT_SIZE_MAX, STORE_ITEMS_SIZE_MIN);
	return MAX(MIN(granted, (int64_t)items->limit_bytes) / ITEMS_SHARE_MIN, MIB);
}

/* Returns the loan that keeps the margins free when the items fill all their slabs. */
static int64_t needed_loan(const struct memory_gauge *gauge, const struct bounds *bounds,
			   const struct item_memory_stats *items, bool is_loading)
{
	int64_t allowed = (int64_t)items->shared_bytes;

	for (const struct bound *bound = bounds->each; bound < bounds->each + bounds->count;
	     bound++) {
		const int64_t least = gauge->borrowed_bytes + items_size_min(gauge, bound, items);

		if (bound->counts_items)
			allowed = MIN(allowed, MAX(allowed_by(gauge, bound, is_loading), least));
	}
	return (int64_t)items->shared_bytes - allowed;
}

/* No loan stops two kinds of growth, so the gauge does. The overdraft ends at the ceiling. And an
 * index cannot get memory from reserved huge pages, so it stops growing at the kernel's limits.
 */
static void limit_growth(const struct memory_gauge *gauge, const struct bounds *bounds,
			 struct item_memory *memory, int64_t unused_slab_bytes,
			 int64_t promised_bytes)
{
	const bool is_loading = LOAD(gauge->wants_loading);
	int64_t overdraft = INT64_MAX;
	bool is_barred = false;

	for (const struct bound *bound = bounds->each; bound < bounds->each + bounds->count;
	     bound++) {
		const int64_t needed = held_of(gauge, bound) + gauge->index_spare_bytes +
				       (is_loading ? 0 : promised_bytes);

		overdraft = MIN(overdraft, bound->ceiling - bound->essential -
						   (bound->counts_items ? unused_slab_bytes : 0));
		is_barred |= gauge->options.has_huge_pages && bound->kind != LIMIT_OF_PROCESS &&
			     needed > allowed_by(gauge, bound, is_loading);
	}
	item_memory_limit_overdraft(memory, (size_t)MAX(overdraft, 0));
	item_memory_index_spare(memory)->is_growth_barred = is_barred;
}

void memory_gauge_note_freed(struct memory_gauge *gauge)
{
	STORE(gauge->has_freed, true);
}

void memory_gauge_note_held(struct memory_gauge *gauge, uint64_t *size_max, uint64_t size)
{
	if (size + FREED_SIZE_MIN <= *size_max) {
		memory_gauge_note_freed(gauge);
		*size_max = 0;
	}
	*size_max = MAX(*size_max, size);
}

static void trim_heap(struct memory_gauge *gauge, const struct item_memory *memory, uint64_t now_ms)
{
	const bool is_short = LOAD(gauge->room_bytes) < 0;

	gauge->loan_bytes_min = MIN(gauge->loan_bytes_min, gauge->loan_bytes);
	if (!is_short && (now_ms < gauge->trimmed_ms + TRIM_MS || !item_memory_is_tight(memory) ||
			  gauge->loan_bytes < gauge->loan_bytes_min + TRIM_SIZE))
		return;
	/* Trimming holds locks that the workers need. */
	if (!__atomic_exchange_n(&gauge->has_freed, false, __ATOMIC_RELAXED))
		return;
	malloc_trim(0);
	gauge->trimmed_ms = now_ms;
}

static void set_loan(struct memory_gauge *gauge, struct item_memory *memory, int64_t bytes)
{
	if (bytes > gauge->loan_bytes)
		item_memory_borrow_anyway(memory, (size_t)(bytes - gauge->loan_bytes));
	else
		item_memory_repay(memory, (size_t)(gauge->loan_bytes - bytes));
	gauge->loan_bytes = bytes;
}

/* The headers of slabs count as buffers, because the loan is about the slabs alone. */
static int64_t bytes_in_slabs(const struct item_memory_stats *items)
{
	const size_t lent = items->slab_count - MIN(items->slabs_free, items->slab_count);
	const size_t resident = items->resident_bytes / (ITEM_SLAB_SIZE + sizeof(struct item_slab));

	return (int64_t)((MAX(lent, resident) + items->slabs_overdrawn) * ITEM_SLAB_SIZE);
}

bool memory_gauge_settle(struct memory_gauge *gauge, struct item_memory *memory,
			 struct memory_borrowers borrowers, uint64_t now_ms)
{
	const bool is_loading = LOAD(gauge->wants_loading);
	const int64_t before = gauge->loan_bytes;
	struct item_memory_stats items;
	struct bounds bounds;
	int64_t needed;

	if (now_ms >= gauge->followed_ms + SLOW_MEASURE_MS) {
		memory_figures_follow_limits(gauge->files);
		gauge->followed_ms = now_ms;
	}
	item_memory_stats(memory, &items);
	STORE(gauge->item_bytes, bytes_in_slabs(&items));
	STORE(gauge->borrowed_bytes, (int64_t)borrowers.used_bytes);
	STORE(gauge->index_spare_bytes, (int64_t)item_memory_index_spare(memory)->bytes);
	bounds = measure(gauge);
	gauge->settled_ms = now_ms;
	watch_shortage(gauge, &bounds, now_ms);
	needed = needed_loan(gauge, &bounds, &items, is_loading);
	gauge->needed_bytes_max = MAX(gauge->needed_bytes_max, needed);
	if (needed > before || is_loading)
		set_loan(gauge, memory, needed);
	if (now_ms >= gauge->repaid_ms + REPAY_MS) {
		if (gauge->needed_bytes_max + STEP_SIZE < gauge->loan_bytes)
			set_loan(gauge, memory, gauge->needed_bytes_max);
		gauge->needed_bytes_max = 0;
		gauge->repaid_ms = now_ms;
		trim_heap(gauge, memory, now_ms);
	}
	limit_growth(
		gauge, &bounds, memory,
		MAX((int64_t)item_memory_slab_count(memory) * ITEM_SLAB_SIZE - gauge->item_bytes,
		    0),
		(int64_t)borrowers.promised_bytes);
	__atomic_store_n(&gauge->is_loading, is_loading, __ATOMIC_RELEASE);
	return gauge->loan_bytes != before && item_memory_spare_bytes(memory) == 0;
}
