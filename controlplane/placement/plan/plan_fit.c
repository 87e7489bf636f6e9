/* SPDX-License-Identifier: BSD-3-Clause */
/* Packs partitions of known sizes into members that they nearly fill. In each step the fullest host
 * gives a copy away, or exchanges it for a smaller one. If no such step helps a host that is still
 * too full, an arbitrary copy moves, and the steps go on from there.
 *
 * The problem is NP-hard, and the control thread has little time. So the search has a limit, at
 * which it may have missed a placement that fits.
 */
#include <errno.h>
#include <sys/param.h>

#include "controlplane/placement/plan/layout.h"
#include "storage/memory/item_class.h"
#include "storage/base/prng.h"

/* A plan ends after about so many looks at an exchange, and one step after a part of them. */
#define LOOKS_MAX 2000000u
#define STEP_LOOKS_MAX 10000u
/* The next step would often just take a single arbitrary move back. */
#define ARBITRARY_MOVES 3u
/* A smaller gain would not free a slab. */
#define GAIN_MIN ((int64_t)ITEM_SLAB_SIZE)

struct exchange {
	struct layout_copy *given;
	/* This copy goes the other way, unless it is NULL. */
	struct layout_copy *taken;
	struct layout_host *to;
	/* The fuller of the two hosts has so many bytes left afterwards. */
	int64_t left;
};

static int64_t bytes_left(const struct layout_host *host)
{
	return (int64_t)(host->member->capacity + host->departing - host->member->used -
			 host->arriving);
}

static bool may_take(const struct layout_host *to, const struct layout_copy *copy)
{
	return to->member->capacity > 0 && layout_may_hold(copy, to);
}

static void consider(struct exchange *best, struct exchange next)
{
	const struct layout_host *from = next.given->worker->host;
	const int64_t bytes = (int64_t)(next.given->partition->facts->size -
					(next.taken ? next.taken->partition->facts->size : 0));

	next.left = MIN(bytes_left(from) + bytes, bytes_left(next.to) - bytes);
	if (next.left > best->left && (!next.taken || may_take(from, next.taken)))
		*best = next;
}

/* Returns the number of looks that it took. */
static uint32_t offer_copy(const struct layout *layout, struct layout_copy *given,
			   struct exchange *best)
{
	uint32_t looks = layout->host_count;
	struct layout_copy *taken;

	for (struct layout_host *to = layout->hosts; to < layout->hosts + layout->host_count;
	     to++) {
		if (!may_take(to, given))
			continue;
		consider(best, (struct exchange){ .given = given, .to = to });
		for (uint32_t w = 0; w < to->member->workers; w++) {
			TAILQ_FOREACH (taken, &to->workers[w].copies, link)
				consider(best, (struct exchange){
						       .given = given, .taken = taken, .to = to });
		}
		looks += to->counts[LAYOUT_COPIES];
	}
	return looks;
}

/* Returns false if no exchange helps the host. It adds to '*all_looks'. */
static bool relieve_host(const struct layout *layout, struct layout_host *host, uint32_t *all_looks)
{
	struct exchange best = { .left = bytes_left(host) + GAIN_MIN };
	struct layout_copy *given;
	uint32_t looks = 0;

	for (uint32_t w = 0; w < host->member->workers; w++) {
		TAILQ_FOREACH (given, &host->workers[w].copies, link) {
			if (looks < (best.given ? STEP_LOOKS_MAX : LOOKS_MAX))
				looks += offer_copy(layout, given, &best);
		}
	}
	*all_looks += looks;
	if (!best.given)
		return false;
	layout_move(best.given, best.to);
	if (best.taken)
		layout_move(best.taken, host);
	return true;
}

/* Returns the fullest host that has less than 'spare_bytes' left, or NULL. */
static struct layout_host *find_fullest(const struct layout *layout, int64_t spare_bytes)
{
	struct layout_host *fullest = NULL;

	for (uint32_t i = 0; i < layout->host_count; i++) {
		struct layout_host *host = &layout->hosts[i];

		if (host->member->capacity > 0 && host->counts[LAYOUT_COPIES] > 0 &&
		    bytes_left(host) < (fullest ? bytes_left(fullest) : spare_bytes))
			fullest = host;
	}
	return fullest;
}

/* Takes steps as long as they help. It adds to '*looks'. */
static void relieve_hosts(const struct layout *layout, int64_t spare_bytes, uint32_t *looks)
{
	struct layout_host *host;

	while (*looks < LOOKS_MAX && (host = find_fullest(layout, spare_bytes)) &&
	       relieve_host(layout, host, looks))
		;
}

/* Moves the copy to the host that 'choice' stands for, if the rules allow that. */
static void move_any_copy(const struct layout *layout, uint64_t choice)
{
	struct layout_partition *partition =
		&layout->partitions[prng_digest(choice, 0) % layout->facts->partition_count];
	struct layout_copy *copy = &partition->copies[prng_digest(choice, 1) % layout->copies];
	struct layout_host *to = &layout->hosts[prng_digest(choice, 2) % layout->host_count];

	if (copy->worker && copy->worker->host->member->capacity > 0 && may_take(to, copy))
		layout_move(copy, to);
}

/* Returns whether each host has 'least_bytes' left in the end. */
static bool search_further(const struct layout *layout, int64_t least_bytes, uint32_t *looks)
{
	while (*looks < LOOKS_MAX && layout->copies > 0 && find_fullest(layout, least_bytes)) {
		for (uint32_t i = 0; i < ARBITRARY_MOVES; i++)
			move_any_copy(layout, *looks += layout->host_count);
		relieve_hosts(layout, least_bytes, looks);
	}
	return !find_fullest(layout, least_bytes);
}

static bool has_moves(const struct layout *layout)
{
	for (uint32_t i = 0; i < layout->host_count; i++) {
		if (layout->hosts[i].arriving > 0)
			return true;
	}
	return false;
}

/* Returns -ENOSPC if a host has less than 'least_bytes' left. That plan may have needless moves. */
static int fit(struct plan *plan, const struct plan_facts *facts, int64_t spare_bytes,
	       int64_t least_bytes)
{
	struct layout layout;
	int result = layout_init(&layout, facts);
	uint32_t looks = 0;

	if (result == 0) {
		relieve_hosts(&layout, spare_bytes, &looks);
		result = search_further(&layout, least_bytes, &looks) ? 0 : -ENOSPC;
	}
	if (result == 0 && has_moves(&layout) && layout.copies > 1) {
		layout_set_shares(&layout, LAYOUT_OWNERS);
		result = layout_level(&layout, LAYOUT_OWNERS) ? 0 : -ENOMEM;
	}
	layout_finish(&layout, plan);
	return result;
}

int plan_fit(struct plan *plan, const struct plan_facts *facts, uint64_t spare_bytes,
	     int64_t least_bytes)
{
	const int result = fit(plan, facts, (int64_t)spare_bytes, least_bytes);

	return result == -ENOSPC ? fit(plan, facts, (int64_t)spare_bytes, INT64_MIN) : result;
}
