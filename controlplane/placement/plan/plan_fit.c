/* SPDX-License-Identifier: BSD-3-Clause */
/* Packs partitions of known sizes into members that they nearly fill. In each step the fullest host
 * gives a copy away, or exchanges it for a smaller one. The search is greedy, so it can miss a
 * placement that fits.
 */
#include <errno.h>
#include <sys/param.h>

#include "controlplane/placement/plan/layout.h"
#include "storage/item_class.h"

/* A plan ends after about so many looks at an exchange, and one step after a part of them. */
#define LOOKS_MAX 2000000u
#define STEP_LOOKS_MAX 10000u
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

/* Returns the number of looks that it took, or 0 if no exchange helps the host. */
static uint32_t relieve_host(const struct layout *layout, struct layout_host *host)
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
	if (!best.given)
		return 0;
	layout_move(best.given, best.to);
	if (best.taken)
		layout_move(best.taken, host);
	return looks;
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

int plan_fit(struct plan *plan, const struct plan_facts *facts, uint64_t spare_bytes)
{
	struct layout layout;
	int result = layout_init(&layout, facts);
	uint32_t looks = 0;

	while (result == 0 && looks < LOOKS_MAX) {
		struct layout_host *host = find_fullest(&layout, (int64_t)spare_bytes);
		const uint32_t more = host ? relieve_host(&layout, host) : 0;

		if (more == 0)
			break;
		looks += more;
	}
	if (looks > 0 && layout.copies > 1) {
		layout_set_shares(&layout, LAYOUT_OWNERS);
		result = layout_level(&layout, LAYOUT_OWNERS) ? 0 : -ENOMEM;
	}
	layout_finish(&layout, plan);
	return result;
}
