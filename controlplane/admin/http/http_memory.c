/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps two sums and a queue. */
#include "controlplane/admin/http/http_memory.h"

#include <assert.h>
#include <stddef.h>
#include <sys/param.h>

/* memory_plan.c counts the small pool as a part of the program, and reserves four values. The fourth is for the moment of a copy. */
#define SMALL_POOL_SIZE (UINT64_C(4) << 20)
#define LARGE_POOL_VALUES 3u
#define SMALL_VALUE_SIZE_MAX (128u << 10)
#define UNLIMITED_POOL_SIZE (UINT64_C(64) << 20)
#define UNLIMITED_POOL_VALUES 32u
/* A connection that has had no admitted request ages so many times faster. */
#define UNKNOWN_WEIGHT 16u
/* A connection with one small request stays below these sizes. Such connections have this part of the small pool as their reserve. */
#define MODEST_SIZE_MAX (16u << 10)
#define MODEST_TLS_SIZE_MAX (32u << 10)
#define MODEST_SHARE 4u

struct http_limits http_limits_of(uint64_t body_size_max, uint64_t extra_size, bool is_limited)
{
	const uint64_t small = is_limited ? SMALL_POOL_SIZE : UNLIMITED_POOL_SIZE;
	const uint64_t large =
		is_limited ? LARGE_POOL_VALUES * body_size_max
			   : MAX(UNLIMITED_POOL_VALUES * body_size_max, UNLIMITED_POOL_SIZE);

	return (struct http_limits){ .small_size_max = small + extra_size / 2,
				     .large_size_max = large + extra_size / 2,
				     .small_value_size_max = SMALL_VALUE_SIZE_MAX,
				     .small_size_min = SMALL_POOL_SIZE,
				     .large_size_min = LARGE_POOL_VALUES * body_size_max,
				     .extra_size = extra_size / 2 };
}

void http_memory_init(struct http_memory *memory, struct http_limits limits)
{
	*memory = (struct http_memory){ .limits = limits,
					.own_limits = limits,
					.reading = { .room_bytes = INT64_MAX } };
	TAILQ_INIT(&memory->all);
	TAILQ_INIT(&memory->line);
}

/* The sizes do not build on what the pools hold. The gauge does not see a body that has its share and
 * has not arrived yet, so such a sum would grow with each reading.
 */
void http_memory_resize(struct http_memory *memory, uint64_t loan_size,
			struct memory_reading reading)
{
	const struct http_limits *own = &memory->own_limits;
	const uint64_t spare_size =
		reading.room_bytes < 0 ? 0 : (uint64_t)reading.room_bytes / 2 + own->extra_size;

	memory->reading = reading;
	memory->limits.small_size_max =
		MIN(own->small_size_max + loan_size / 2, own->small_size_min + spare_size);
	memory->limits.large_size_max =
		MIN(own->large_size_max + loan_size / 2, own->large_size_min + spare_size);
}

bool http_memory_wants_loan(const struct http_memory *memory)
{
	return memory->small_size > memory->own_limits.small_size_max / 2 ||
	       memory->large_size > memory->own_limits.large_size_max / 2;
}

void http_memory_join(struct http_memory *memory, struct http_share *share)
{
	TAILQ_INSERT_TAIL(&memory->all, share, among_all);
}

void http_memory_leave(struct http_memory *memory, struct http_share *share)
{
	http_memory_release(memory, share);
	http_memory_set_small(memory, share, 0, HTTP_UNKNOWN);
	TAILQ_REMOVE(&memory->all, share, among_all);
	assert(!TAILQ_EMPTY(&memory->all) ||
	       (memory->small_size | memory->working_size | memory->large_size) == 0);
}

void http_memory_set_small(struct http_memory *memory, struct http_share *share, uint64_t size,
			   enum http_standing standing)
{
	memory->small_size += size - share->small_size;
	memory->working_size -= share->standing == HTTP_WORKING ? share->small_size : 0;
	memory->working_size += standing == HTTP_WORKING ? size : 0;
	share->small_size = size;
	share->standing = standing;
}

void http_memory_ask(struct http_memory *memory, struct http_share *share, uint64_t size,
		     uint64_t now_ms)
{
	assert(size > 0 && share->large_size == 0 && share->wanted_size == 0);
	share->wanted_size = size;
	share->asked_ms = now_ms;
	TAILQ_INSERT_TAIL(&memory->line, share, in_line);
}

static void set_large(struct http_memory *memory, struct http_share *share, uint64_t size)
{
	if (share->wanted_size > 0)
		TAILQ_REMOVE(&memory->line, share, in_line);
	share->wanted_size = 0;
	memory->large_size += size - share->large_size;
	share->large_size = size;
}

/* Another member may have a value that is larger than the whole pool. That one is served alone. */
struct http_share *http_memory_grant(struct http_memory *memory, uint64_t now_ms)
{
	struct http_share *first = TAILQ_FIRST(&memory->line);

	if (!first || (memory->large_size > 0 &&
		       memory->large_size + first->wanted_size > memory->limits.large_size_max))
		return NULL;
	set_large(memory, first, first->wanted_size);
	first->progress_ms = now_ms;
	return first;
}

void http_memory_release(struct http_memory *memory, struct http_share *share)
{
	set_large(memory, share, 0);
}

static bool is_large_pool_overdrawn(const struct http_memory *memory)
{
	return memory->large_size > memory->limits.large_size_max;
}

void http_memory_hold_reply(struct http_memory *memory, struct http_share *share, uint64_t size)
{
	const bool has_room = share->large_size > 0 ||
			      (TAILQ_EMPTY(&memory->line) && !is_large_pool_overdrawn(memory));

	set_large(memory, share, size > memory->limits.small_value_size_max && has_room ? size : 0);
}

/* Returns the holder of the large pool that has made no progress for longest, or NULL. */
static struct http_share *find_slowest_holder(const struct http_memory *memory)
{
	struct http_share *share, *slowest = NULL;

	TAILQ_FOREACH (share, &memory->all, among_all) {
		if (share->large_size > 0 && share->standing != HTTP_WORKING &&
		    (!slowest || share->progress_ms < slowest->progress_ms))
			slowest = share;
	}
	return slowest;
}

/* If the modest connections exceed their reserve, the newest keep it. A probe is always new, and a crowd cannot stay new. */
struct http_share *http_memory_find_excess(const struct http_memory *memory, uint64_t now_ms)
{
	struct http_share *share, *worst = NULL;
	uint64_t cost_max = 0, reserve_size = memory->limits.small_size_max / MODEST_SHARE;

	if (memory->small_size <= memory->limits.small_size_max)
		return memory->reading.over_bytes > 0 && is_large_pool_overdrawn(memory)
			       ? find_slowest_holder(memory)
			       : NULL;
	for (share = TAILQ_LAST(&memory->all, http_share_list); share;
	     share = TAILQ_PREV(share, http_share_list, among_all)) {
		const uint64_t cost = share->small_size * (now_ms - share->progress_ms + 1) *
				      (share->standing == HTTP_UNKNOWN ? UNKNOWN_WEIGHT : 1);
		const uint64_t modest_size_max =
			share->has_tls ? MODEST_TLS_SIZE_MAX : MODEST_SIZE_MAX;

		if (share->standing == HTTP_WORKING)
			continue;
		if (share->small_size <= MIN(modest_size_max, reserve_size)) {
			reserve_size -= share->small_size;
		} else if (cost > 0 && cost >= cost_max) {
			cost_max = cost;
			worst = share;
		}
	}
	return worst;
}

bool http_memory_is_in_the_way(const struct http_memory *memory, const struct http_share *share,
			       uint64_t now_ms)
{
	const struct http_share *first = TAILQ_FIRST(&memory->line);
	const bool is_crowded = first && now_ms >= first->asked_ms + HTTP_STALL_MS;
	const bool is_needed =
		first || (memory->reading.room_bytes < 0 && is_large_pool_overdrawn(memory));

	return is_needed && share->large_size > 0 && share->standing != HTTP_WORKING &&
	       now_ms >= share->progress_ms + (is_crowded ? HTTP_CROWDED_STALL_MS : HTTP_STALL_MS);
}
