/* SPDX-License-Identifier: BSD-3-Clause */
/* Plans by load: against all placements of small clusters, and within each limit. */
#include <math.h>
#include <string.h>
#include <time.h>

#include "controlplane/cluster/rebalance_plan.h"
#include "storage/prng.h"
#include "tests/unit/unit.h"

static struct {
	struct partition_map map;
	uint32_t count;
	struct rebalance_member members[NODE_COUNT_MAX];
	double loads[PARTITION_COUNT_MAX];
	struct rebalance_partition partitions[PARTITION_COUNT_MAX];
	uint32_t move_max;
	struct rebalance_plan plan;
} it;

/* Nodes 1, 2, ... own equal runs of the partitions, which have no load. */
static void begin(uint32_t node_count, uint32_t partition_count)
{
	memset(&it, 0, sizeof(it));
	it.count = node_count;
	it.move_max = PARTITION_COUNT_MAX;
	partition_map_init(&it.map, partition_count);
	for (uint32_t i = 0; i < node_count; i++)
		it.members[i] = (struct rebalance_member){
			.id = i + 1, .weight = 100, .workers = 1, .room = UINT32_MAX
		};
	for (uint32_t p = 0; p < partition_count; p++)
		partition_map_merge(&it.map, &(struct partition_owner){
						     p, 1, 1 + p * node_count / partition_count });
}

/* Node 1 has all the load, in equal partitions of 100 bytes. */
static void begin_skewed(uint32_t node_count, uint32_t partition_count)
{
	begin(node_count, partition_count);
	for (uint32_t p = 0; partition_map_owner(&it.map, p) == 1; p++) {
		it.loads[p] = 10;
		it.partitions[p].size = 100;
	}
}

/* Returns the busiest worker's level after it. */
static double plan(void)
{
	const struct rebalance_load load = { it.loads, it.partitions, it.move_max };
	struct rebalance_peak peak;

	CU_ASSERT_EQUAL(rebalance_plan_make(&it.plan, &it.map, it.members, it.count, &load), 0);
	CU_ASSERT_EQUAL(
		rebalance_find_peak(&peak, &it.map, it.members, it.count, it.loads, &it.plan, NULL),
		0);
	return peak.level;
}

static uint32_t moves_to(uint64_t id)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < it.plan.move_count; i++)
		count += it.plan.moves[i].to == id;
	return count;
}

/* Of all 3^8 placements: the best level, and the fewest moves that reach 'level'. */
static double try_all(double level, uint32_t *fewest)
{
	double best = INFINITY;

	*fewest = UINT32_MAX;
	for (uint32_t placement = 0; placement < 6561; placement++) {
		double sums[3] = { 0 }, peak;
		uint32_t moves = 0;

		for (uint32_t p = 0, rest = placement; p < 8; p++, rest /= 3) {
			sums[rest % 3] += it.loads[p];
			moves += partition_map_owner(&it.map, p) != 1 + rest % 3;
		}
		peak = 3 * fmax(sums[0], fmax(sums[1], sums[2])) / (sums[0] + sums[1] + sums[2]);
		best = fmin(best, peak);
		if (peak <= level + 1e-9 && moves < *fewest)
			*fewest = moves;
	}
	return best;
}

static void small_plans_are_close_to_the_best(void)
{
	uint32_t moves = 0, needed = 0, fewest;
	struct prng prng = { 1 };
	double worst = 0;

	for (uint32_t round = 0; round < 1000; round++) {
		double level;

		begin(3, 8);
		for (uint32_t p = 0; p < 8; p++)
			it.loads[p] = pow(1 + prng_below(&prng, 100), 2);
		level = plan();
		worst = fmax(worst, level / try_all(level, &fewest));
		moves += it.plan.move_count;
		needed += fewest;
	}
	printf("at worst %.3f of the best; %u moves where %u would do\n", worst, moves, needed);
	CU_ASSERT(worst <= 1.15);
	CU_ASSERT(moves <= needed * 1.1);
}

static void a_heavy_partition_displaces_light_ones(void)
{
	begin(4, 32);
	for (uint32_t p = 0; p < 32; p++)
		it.loads[p] = p < 2 ? 15 : 1;
	CU_ASSERT_DOUBLE_EQUAL(plan(), 1, 1e-9);
}

static void an_even_load_needs_no_move(void)
{
	begin(3, 64);
	CU_ASSERT_EQUAL(plan(), 0);
	for (uint32_t p = 0; p < 64; p++)
		it.loads[p] = 7;
	plan();
	CU_ASSERT_EQUAL(it.plan.move_count, 0);
}

static void workers_are_levelled_where_nodes_are_level(void)
{
	begin(2, 16);
	it.members[0].workers = it.members[1].workers = 2;
	for (uint32_t p = 0; p < 16; p++)
		it.loads[p] = p % 2 == p / 8;
	CU_ASSERT_DOUBLE_EQUAL(plan(), 1, 1e-9);
	CU_ASSERT_EQUAL(it.plan.move_count, 4);
}

static void shares_follow_workers_or_weights(void)
{
	begin_skewed(2, 32);
	it.members[1].workers = 3;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 12);
	begin_skewed(4, 64);
	it.members[1].weight = 200;
	it.members[2].weight = 0;
	plan();
	CU_ASSERT(moves_to(2) == 8 && moves_to(3) == 0 && moves_to(4) == 4);
}

static void memory_limits_what_a_node_takes(void)
{
	begin_skewed(2, 32);
	it.members[1].room = 399;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 3);
	it.partitions[9].backups[0] = 2;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 4);
	begin_skewed(2, 32);
	it.members[1].workers = 8;
	it.members[1].room = 0;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 8);
}

static void copies_stay_in_as_many_zones(void)
{
	begin_skewed(4, 64);
	for (uint32_t i = 0; i < 4; i++)
		it.members[i].zone = 1 + i / 2;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 4);
	for (uint32_t p = 0; p < 16; p++)
		it.partitions[p].backups[0] = 3;
	plan();
	CU_ASSERT(moves_to(2) == 0 && moves_to(3) >= 4 && moves_to(4) >= 4);
}

static void swaps_come_first(void)
{
	begin_skewed(4, 64);
	for (uint32_t p = 0; p < 16; p++)
		it.partitions[p].backups[0] = p < 8 ? 2 : 1 + p / 4;
	CU_ASSERT_DOUBLE_EQUAL(plan(), 1, 1e-9);
	for (uint32_t i = 0; i < it.plan.move_count; i++)
		CU_ASSERT(rebalance_is_swap(&it.partitions[it.plan.moves[i].partition],
					    it.plan.moves[i].to));
}

static void bars_pins_and_the_number_of_moves_hold(void)
{
	begin_skewed(4, 64);
	it.move_max = 3;
	plan();
	CU_ASSERT_EQUAL(it.plan.move_count, 3);
	for (uint32_t p = 0; p < 16; p++)
		it.partitions[p] = (struct rebalance_partition){ .barred = 2, .is_pinned = p > 1 };
	plan();
	CU_ASSERT(it.plan.move_count == 2 && moves_to(2) == 0 && it.plan.moves[1].partition == 1);
}

static void surpluses_shift_the_shares_by_count(void)
{
	begin(4, 64);
	it.members[0].surplus = -5;
	it.members[3].surplus = 5;
	rebalance_plan_make(&it.plan, &it.map, it.members, it.count, NULL);
	CU_ASSERT(it.plan.move_count == 5 && moves_to(4) == 5);
	it.members[0].surplus = INT32_MIN;
	it.members[3].surplus = 15;
	rebalance_plan_make(&it.plan, &it.map, it.members, it.count, NULL);
	CU_ASSERT_EQUAL(it.plan.move_count, 15);
}

static void the_largest_clusters_are_levelled(void)
{
	static const uint32_t sizes[] = { 2, 3, 16, 128, 1000 };
	struct prng prng = { 2 };

	for (uint32_t i = 0; i < 2 * sizeof(sizes) / sizeof(sizes[0]); i++) {
		clock_t began;
		double level;

		begin(sizes[i / 2], PARTITION_COUNT_MAX);
		for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++) {
			it.loads[p] = 100 + prng_below(&prng, p < 1300 ? 900 : 100);
			it.partitions[p].size = i % 2 * (UINT32_MAX / 200);
		}
		began = clock();
		level = plan();
		printf("%u nodes%s: %.3f after %u moves, planned in %ld ms\n", it.count,
		       i % 2 ? " with little room" : "", level, it.plan.move_count,
		       (clock() - began) / 1000);
		CU_ASSERT(i % 2 ? it.plan.move_count >= 100 : level < 1.15);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(small_plans_are_close_to_the_best),
		UNIT_TEST(a_heavy_partition_displaces_light_ones),
		UNIT_TEST(an_even_load_needs_no_move),
		UNIT_TEST(workers_are_levelled_where_nodes_are_level),
		UNIT_TEST(shares_follow_workers_or_weights),
		UNIT_TEST(memory_limits_what_a_node_takes),
		UNIT_TEST(copies_stay_in_as_many_zones),
		UNIT_TEST(swaps_come_first),
		UNIT_TEST(bars_pins_and_the_number_of_moves_hold),
		UNIT_TEST(surpluses_shift_the_shares_by_count),
		UNIT_TEST(the_largest_clusters_are_levelled),
		{ 0 },
	};

	return unit_run("rebalance_load", tests);
}
