/* SPDX-License-Identifier: BSD-3-Clause */
/* Plans by load: against all placements of small clusters, and within each limit. */
#include <math.h>
#include <string.h>
#include <time.h>

#include "controlplane/placement/plan/plan.h"
#include "storage/base/prng.h"
#include "tests/unit/unit.h"

static struct {
	struct plan_facts facts;
	double loads[PARTITION_COUNT_MAX];
	uint32_t move_max;
	struct plan plan;
} it;

/* Nodes 1, 2, ... own equal runs of the partitions, which have no load. */
static void begin(uint32_t node_count, uint32_t partition_count)
{
	memset(&it, 0, sizeof(it));
	it.facts.member_count = node_count;
	it.facts.partition_count = partition_count;
	it.facts.copies = 1;
	it.move_max = PARTITION_COUNT_MAX;
	for (uint32_t i = 0; i < node_count; i++)
		it.facts.members[i] = (struct plan_member){
			.id = i + 1, .weight = 100, .workers = 1, .capacity = UINT32_MAX
		};
	for (uint32_t p = 0; p < partition_count; p++) {
		it.facts.partitions[p].now = PLAN_NO_HOLDERS;
		it.facts.partitions[p].now.members[0] =
			(uint16_t)(p * node_count / partition_count);
	}
}

static uint32_t owner_of(uint32_t partition)
{
	return it.facts.partitions[partition].now.members[0] + 1u;
}

static void back_up(uint32_t partition, uint32_t id)
{
	it.facts.copies = 2;
	it.facts.partitions[partition].now.members[1] = (uint16_t)(id - 1);
}

/* Node 1 has all the load, in equal partitions of 100 bytes. */
static void begin_skewed(uint32_t node_count, uint32_t partition_count)
{
	begin(node_count, partition_count);
	for (uint32_t p = 0; owner_of(p) == 1; p++) {
		it.loads[p] = 10;
		it.facts.partitions[p].size = 100;
	}
}

/* Returns the busiest worker's level after it. */
static double plan(void)
{
	CU_ASSERT_EQUAL(plan_make_by_load(&it.plan, &it.facts, it.loads, it.move_max), 0);
	return plan_find_peak(&it.facts, it.loads, &it.plan, NULL).level;
}

static uint32_t moves_to(uint64_t id)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < it.plan.owners.move_count; i++)
		count += it.plan.owners.moves[i].to == id;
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
			moves += owner_of(p) != 1 + rest % 3;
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
		moves += it.plan.owners.move_count;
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
	CU_ASSERT_EQUAL(it.plan.owners.move_count, 0);
}

static void workers_are_levelled_where_nodes_are_level(void)
{
	begin(2, 16);
	it.facts.members[0].workers = it.facts.members[1].workers = 2;
	for (uint32_t p = 0; p < 16; p++)
		it.loads[p] = p % 2 == p / 8;
	CU_ASSERT_DOUBLE_EQUAL(plan(), 1, 1e-9);
	CU_ASSERT_EQUAL(it.plan.owners.move_count, 4);
}

static void shares_follow_workers_or_weights(void)
{
	begin_skewed(2, 32);
	it.facts.members[1].workers = 3;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 12);
	begin_skewed(4, 64);
	it.facts.members[1].weight = 200;
	it.facts.members[2].weight = 0;
	plan();
	CU_ASSERT(moves_to(2) == 8 && moves_to(3) == 0 && moves_to(4) == 4);
}

static void memory_limits_what_a_node_takes(void)
{
	begin_skewed(2, 32);
	it.facts.members[1].capacity = 533; /* three quarters of it are 399 bytes */
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 3);
	back_up(9, 2);
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 4);
	begin_skewed(2, 32);
	it.facts.members[1].workers = 8;
	it.facts.members[1].capacity = 0;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 8);
}

static void copies_stay_in_as_many_zones(void)
{
	begin_skewed(4, 64);
	for (uint32_t i = 0; i < 4; i++)
		it.facts.members[i].zone = 1 + i / 2;
	plan();
	CU_ASSERT_EQUAL(moves_to(2), 4);
	for (uint32_t p = 0; p < 16; p++)
		back_up(p, 3);
	plan();
	CU_ASSERT(moves_to(2) == 0 && moves_to(3) >= 4 && moves_to(4) >= 4);
}

static void swaps_come_first(void)
{
	begin_skewed(4, 64);
	for (uint32_t p = 0; p < 16; p++)
		back_up(p, p < 8 ? 2 : 1 + p / 4);
	CU_ASSERT_DOUBLE_EQUAL(plan(), 1, 1e-9);
	CU_ASSERT_EQUAL(it.plan.copy_count, 0);
}

static void bars_pins_and_the_number_of_moves_hold(void)
{
	begin_skewed(4, 64);
	it.move_max = 3;
	plan();
	CU_ASSERT_EQUAL(it.plan.owners.move_count, 3);
	for (uint32_t p = 0; p < 16; p++) {
		it.facts.partitions[p].barred = 2;
		it.facts.partitions[p].is_pinned = p > 1;
	}
	plan();
	CU_ASSERT(it.plan.owners.move_count == 2 && moves_to(2) == 0 &&
		  it.plan.owners.moves[1].partition == 1);
}

/* The owners are level, but node 3 backs up the partitions of both others. */
static void the_work_of_backups_counts(void)
{
	begin(3, 48);
	for (uint32_t p = 0; p < 48; p++) {
		it.loads[p] = 10;
		back_up(p, p < 32 ? 3 : 1 + p % 2);
	}
	plan();
	CU_ASSERT_EQUAL(it.plan.owners.move_count, 0);
	for (uint32_t p = 0; p < 48; p++)
		it.facts.partitions[p].backup_work = 0.5;
	CU_ASSERT_DOUBLE_EQUAL(plan_find_peak(&it.facts, it.loads, NULL, NULL).level, 4 / 3.0,
			       1e-9);
	CU_ASSERT(plan() < 1.07);
	CU_ASSERT(moves_to(3) == 0 && it.plan.copy_count == 0);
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
			it.facts.partitions[p].size = i % 2 * (UINT32_MAX / 200);
		}
		began = clock();
		level = plan();
		printf("%u nodes%s: %.3f after %u moves, planned in %ld ms\n",
		       it.facts.member_count, i % 2 ? " with little room" : "", level,
		       it.plan.owners.move_count, (clock() - began) / 1000);
		CU_ASSERT(i % 2 ? it.plan.owners.move_count >= 100 : level < 1.15);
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
		UNIT_TEST(the_work_of_backups_counts),
		UNIT_TEST(the_largest_clusters_are_levelled),
		{ 0 },
	};

	return unit_run("plan_load", tests);
}
