/* SPDX-License-Identifier: BSD-3-Clause */
/* The fewest moves that give each node its share of the partitions; the same plan on every node. */
#include "controlplane/legacy/count_plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A petabyte; so the sums of add_surpluses() fit 64 bits. */
#define MEMORY_MB_MAX (1u << 30)

/* A member, with what it owns and what it shall own by count. */
struct share {
	uint64_t id;
	const struct rebalance_member *member;
	uint64_t weight;
	uint32_t owned;
	uint32_t quota;
	uint64_t remainder; /* of movable * weight / weights: 0 when the share is a whole number */
};

struct shares {
	uint32_t count;
	uint64_t weights;
	uint32_t movable;
	struct share items[NODE_COUNT_MAX]; /* ascending by id */
};

static int compare_ids(const void *a, const void *b)
{
	const struct share *left = a;
	const struct share *right = b;

	return (left->id > right->id) - (left->id < right->id);
}

static struct share *shares_find(struct shares *shares, uint64_t id)
{
	struct share key = { .id = id };

	return bsearch(&key, shares->items, shares->count, sizeof(key), compare_ids);
}

static bool is_by_memory(const struct rebalance_member *members, uint32_t member_count)
{
	for (uint32_t i = 0; i < member_count; i++) {
		if (members[i].memory_mb == 0 ||
		    (members[i].weight != 0 && members[i].weight != NODE_WEIGHT_DEFAULT))
			return false;
	}
	return true;
}

static int take_members(struct shares *shares, const struct rebalance_member *members,
			uint32_t member_count)
{
	bool follows_memory;

	if (member_count == 0 || member_count > NODE_COUNT_MAX)
		return -EINVAL;
	follows_memory = is_by_memory(members, member_count);
	memset(shares, 0, sizeof(*shares));
	shares->count = member_count;
	for (uint32_t i = 0; i < member_count; i++) {
		if (members[i].id == 0 || members[i].weight > NODE_WEIGHT_MAX)
			return -EINVAL;
		shares->items[i].id = members[i].id;
		shares->items[i].member = &members[i];
		shares->items[i].weight = follows_memory && members[i].weight > 0
						  ? MIN(members[i].memory_mb, MEMORY_MB_MAX)
						  : members[i].weight;
		shares->weights += shares->items[i].weight;
	}
	qsort(shares->items, member_count, sizeof(shares->items[0]), compare_ids);
	for (uint32_t i = 1; i < member_count; i++) {
		if (shares->items[i].id == shares->items[i - 1].id)
			return -EINVAL;
	}
	return 0;
}

static void count_owned(struct shares *shares, const struct partition_map *map)
{
	for (uint32_t p = 0; p < map->partition_count; p++) {
		struct share *owner = shares_find(shares, partition_map_owner(map, p));

		if (!owner)
			continue;
		owner->owned++;
		shares->movable++;
	}
}

/* Shifts each share by its member's surplus, but to no less than one partition. Without any, all weights grow by one factor. */
static void add_surpluses(struct shares *shares)
{
	const int64_t one = (int64_t)shares->weights, all = shares->movable;

	shares->weights = 0;
	for (struct share *share = shares->items; share < shares->items + shares->count; share++) {
		int64_t plain = (int64_t)share->weight * all;
		int64_t shifted = plain + MAX(MIN(share->member->surplus, all), -all) * one;

		if (plain > 0)
			share->weight = (uint64_t)MAX(shifted, MIN(plain, one));
		shares->weights += share->weight;
	}
}

/* Whether 'a' rather than 'b' gets a partition that rounding down left over: first who would
 * otherwise have to give one away (this saves a move), then the larger remainder, then the lower
 * id.
 */
static bool goes_first(const struct share *a, const struct share *b)
{
	bool a_saves = a->owned > a->quota;
	bool b_saves = b->owned > b->quota;

	if (a_saves != b_saves)
		return a_saves;
	if (a->remainder != b->remainder)
		return a->remainder > b->remainder;
	return a->id < b->id;
}

static int compare_claims(const void *a, const void *b)
{
	const struct share *left = *(struct share *const *)a;
	const struct share *right = *(struct share *const *)b;

	return goes_first(left, right) ? -1 : 1;
}

static void set_quotas(struct shares *shares)
{
	struct share *claims[NODE_COUNT_MAX];
	uint32_t claim_count = 0;
	uint32_t left = shares->movable;

	for (uint32_t i = 0; i < shares->count; i++) {
		struct share *share = &shares->items[i];
		unsigned __int128 product = (unsigned __int128)shares->movable * share->weight;

		share->quota = (uint32_t)(product / shares->weights);
		share->remainder = (uint64_t)(product % shares->weights);
		left -= share->quota;
		if (share->remainder > 0)
			claims[claim_count++] = share;
	}
	qsort(claims, claim_count, sizeof(claims[0]), compare_claims);
	/* The remainders add up to 'left' times the weights, so there are more claims than
	 * partitions left.
	 */
	for (uint32_t i = 0; i < left; i++)
		claims[i]->quota++;
}

/* Which partitions leave: of each node that owns too many, those with the highest numbers. Filled
 * in from the end.
 */
static void choose_partitions(struct rebalance_plan *plan, struct shares *shares,
			      const struct partition_map *map)
{
	uint32_t at = 0;

	for (uint32_t i = 0; i < shares->count; i++) {
		const struct share *share = &shares->items[i];

		plan->move_count += share->owned > share->quota ? share->owned - share->quota : 0;
	}
	at = plan->move_count;
	for (uint32_t p = map->partition_count; p-- > 0;) {
		struct share *owner = shares_find(shares, partition_map_owner(map, p));

		if (!owner || owner->owned <= owner->quota)
			continue;
		owner->owned--;
		plan->moves[--at] = (struct rebalance_move){ .partition = p, .from = owner->id };
	}
}

/* Both lists, partitions and takers, are sorted and matched in order: this is what keeps the plan
 * stable.
 */
static void choose_takers(struct rebalance_plan *plan, const struct shares *shares)
{
	uint32_t at = 0;

	for (uint32_t i = 0; i < shares->count; i++) {
		const struct share *share = &shares->items[i];

		for (uint32_t owned = share->owned; owned < share->quota; owned++)
			plan->moves[at++].to = share->id;
	}
}

static int shares_make(struct shares *shares, const struct partition_map *map,
		       const struct rebalance_member *members, uint32_t member_count)
{
	int error = take_members(shares, members, member_count);

	if (error)
		return error;
	count_owned(shares, map);
	if (shares->movable == 0)
		return 0;
	if (shares->weights == 0)
		return -EINVAL;
	add_surpluses(shares);
	set_quotas(shares);
	return 0;
}

int count_plan_make(struct rebalance_plan *plan, const struct partition_map *map,
		    const struct rebalance_member *members, uint32_t member_count)
{
	struct shares shares;
	int error = shares_make(&shares, map, members, member_count);

	plan->move_count = 0;
	plan->unmovable_count = error ? 0 : map->partition_count - shares.movable;
	if (error || shares.movable == 0)
		return error;
	choose_partitions(plan, &shares, map);
	choose_takers(plan, &shares);
	return 0;
}
