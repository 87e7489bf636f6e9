/* SPDX-License-Identifier: BSD-3-Clause */
/* The thresholds, in the order in which they apply. */
#include "controlplane/placement/balance/balance_verdict.h"

#include <math.h>
#include <sys/param.h>

/* A plan must take so much of its load off the busiest worker, ... */
#define GAIN_MIN 0.07
/* ... and more than so many standard deviations of a count of random arrivals. */
#define DEVIATIONS_MIN 4
/* One key is the cause if its partition alone has so many times a worker's share, and that is so much of what the busiest one has. */
#define HOT_LEVEL_MIN 1.15
#define HOT_PART_MIN 0.7
/* A difference lasts even if one of so many slices lacks it: clients and nodes have pauses. */
#define SLICES_PER_GAP 10u

const char *balance_finding_text(enum balance_finding finding)
{
	static const char *const texts[] = {
		[BALANCE_IDLE] = "there is no load",
		[BALANCE_LOW] = "the load of every worker is below cluster.balance_floor",
		[BALANCE_LEVEL] = "the load is level",
		[BALANCE_HOT_KEY] =
			"one key causes the load, and no move can divide it (see godwitctl hot)",
		[BALANCE_UNEVEN] =
			"the load is uneven (see godwitctl rebalance --by load --dry-run)",
		[BALANCE_BRIEF] =
			"the load is uneven, but has not stayed so for cluster.balance_ms",
		[BALANCE_STUCK] = "no moves gain enough: partitions have too much load each, or "
				  "memory, zones or earlier moves forbid them",
		[BALANCE_SPENT] = "the load is uneven, but cluster.balance_moves allows too few "
				  "further moves in this hour",
		[BALANCE_MOVES] = "partitions move to level the load",
	};

	return texts[finding];
}

/* A plan that must last is made of the newer half alone, so the older half tests it. */
static uint32_t slices_planned(const struct balance_case *it)
{
	return howmany(load_window_count(it->window), it->must_last ? 2u : 1u);
}

/* The highest level that is worth a plan. */
static double level_wanted(const struct balance_case *it)
{
	double counted = it->before.load * slices_planned(it) * it->window->slice_s;

	return it->before.level * (1 - MAX(GAIN_MIN, DEVIATIONS_MIN / sqrt(counted)));
}

/* Whether the busiest worker was above 'level' all along, and 'plan' (NULL = none) would have helped all along. */
static bool lasts(const struct balance_case *it, double level, const struct plan *plan)
{
	uint32_t count = it->must_last ? load_window_count(it->window) : 0, gaps = 0;
	double loads[PARTITION_COUNT_MAX];

	for (uint32_t i = 0; i < count && gaps <= count / SLICES_PER_GAP; i++) {
		struct plan_peak busiest;

		load_window_mean(it->window, i, 1, loads);
		busiest = plan_find_peak(&it->cluster, loads, NULL, &it->before);
		gaps += busiest.load < it->floor || busiest.level <= level ||
			(plan && plan_find_peak(&it->cluster, loads, plan, NULL).level >=
					 plan_find_peak(&it->cluster, loads, NULL, NULL).level);
	}
	return gaps <= count / SLICES_PER_GAP;
}

enum balance_finding balance_look(struct balance_case *it)
{
	const struct plan_peak *peak = &it->before;

	load_window_mean(it->window, 0, slices_planned(it), it->loads);
	it->before = plan_find_peak(&it->cluster, it->loads, NULL, NULL);
	if (peak->node == 0)
		return BALANCE_IDLE;
	if (peak->load < it->floor)
		return BALANCE_LOW;
	if (level_wanted(it) < 1)
		return BALANCE_LEVEL;
	if (partition_set_has(&it->one_key, peak->heaviest) &&
	    peak->heaviest_level >= MAX(HOT_LEVEL_MIN, HOT_PART_MIN * peak->level))
		return BALANCE_HOT_KEY;
	return BALANCE_UNEVEN;
}

static bool plan_gains(struct balance_case *it, uint32_t move_max)
{
	plan_make_by_load(&it->plan, &it->cluster, it->loads, move_max);
	it->after = plan_find_peak(&it->cluster, it->loads, &it->plan, NULL);
	return it->after.node != 0 && it->after.level <= level_wanted(it);
}

static enum balance_finding plan(struct balance_case *it)
{
	if (it->before.heaviest_level > level_wanted(it))
		return BALANCE_STUCK;
	if (!lasts(it, 1, NULL))
		return BALANCE_BRIEF;
	if (!plan_gains(it, PARTITION_COUNT_MAX))
		return it->before.level < HOT_LEVEL_MIN ? BALANCE_LEVEL : BALANCE_STUCK;
	if (it->plan.owners.move_count > it->move_max && !plan_gains(it, it->move_max))
		return BALANCE_SPENT;
	/* a third of the difference at least, or a small one that lasts would let a burst through */
	return lasts(it, it->after.level + (it->before.level - it->after.level) / 3, &it->plan)
		       ? BALANCE_MOVES
		       : BALANCE_BRIEF;
}

enum balance_finding balance_judge(struct balance_case *it)
{
	enum balance_finding finding = balance_look(it);

	if (finding == BALANCE_UNEVEN)
		finding = plan(it);
	if (finding != BALANCE_MOVES) {
		it->plan.owners.move_count = it->plan.owners.unmovable_count = 0;
		it->after = it->before;
	}
	return finding;
}
