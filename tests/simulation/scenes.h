/* SPDX-License-Identifier: BSD-3-Clause */
/* What all tests that script the simulation have in common. */
#ifndef TESTS_SIMULATION_SCENES_H
#define TESTS_SIMULATION_SCENES_H

#include <inttypes.h>
#include <stdlib.h>

#include "tests/simulation/sim_state.h"
#include "tests/unit/unit.h"

#define MS UINT64_C(1000)
#define SECOND_US UINT64_C(1000000)

/* With STORY=1 the simulation tells all that happens. */
static inline void simulate(const struct sim_options *options, struct sim_result *result)
{
	struct sim_options chosen = *options;

	if (getenv("STORY"))
		chosen.story = stdout;
	sim_run(&chosen, result);
}

/* Runs the simulation, and fails the test if an invariant is violated. */
static inline struct sim_counts run(const struct sim_options *options)
{
	struct sim_result result;

	simulate(options, &result);
	if (result.violation.invariant != 0)
		printf("seed %" PRIu64 ": invariant %u: %s\n", options->seed,
		       result.violation.invariant, result.violation.story);
	CU_ASSERT_EQUAL(result.violation.invariant, 0);
	return result.counts;
}

/* Whether every partition has all its backups, and these are equal to it. */
static inline bool are_all_copied(const struct sim *sim)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!sim_are_copies_settled(sim, p))
			return false;
	}
	return true;
}

static inline bool has_a_node_left(struct sim *sim)
{
	return sim->result->counts.departures > 0;
}

/* Runs event by event until the condition holds, and fails the test if that takes over 'ms'. */
#define RUN_UNTIL(sim, ms, condition)                                                              \
	do {                                                                                       \
		const uint64_t until_us = (sim)->now_us + MS * (ms);                               \
                                                                                                   \
		while (!(condition) && (sim)->now_us < until_us &&                                 \
		       (sim)->history.violation.invariant == 0)                                    \
			sim_run_for(sim, 1, NULL);                                                 \
		CU_ASSERT(condition);                                                              \
	} while (0)

#endif
