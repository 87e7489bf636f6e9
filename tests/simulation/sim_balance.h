/* SPDX-License-Identifier: BSD-3-Clause */
/* A load for simulated clusters that balance it, and the moves that it causes. */
#ifndef TESTS_SIMULATION_SIM_BALANCE_H
#define TESTS_SIMULATION_SIM_BALANCE_H

#include "tests/simulation/sim_state.h"

/* Operations a second of a whole cluster, and a cluster.balance_floor that the clients alone do not reach. */
#define SIM_LOAD 4000000.0
#define SIM_LOAD_FLOOR 50000u

/* So many requests would take hours. They are added to the counters of the workers that serve their partitions, with 5 % of noise; the clients
 * send real requests beside them.
 */
struct sim_load {
	double rates[SIM_PARTITION_MAX];
	struct node_key hottest;
	double hottest_per_s;
	struct prng prng;
	uint64_t added_us;
	struct {
		uint32_t plan;
		uint64_t to; /* 0: it has arrived */
	} planned[SIM_PARTITION_MAX];
};

/* The 'watch' of a script whose context begins with a struct sim_load. It counts the moves by load, too. */
bool sim_load_watch(void *context, struct sim *sim, const struct sim_event *event);

/* The partitions that the node serves now have 'part' of the load more than the others. */
void sim_load_skew(struct sim_load *load, const struct sim *sim, uint32_t node, double part);

/* Whether a node knows of a plan that runs. */
bool sim_is_balancing(struct sim *sim);

/* The planner's answer to an operator who asks now; false: there is none, or it refuses. */
bool sim_ask_planner(struct sim *sim, bool is_dry, struct balance_answer *answer);

/* Makes the seed one in which the load is skewed several times, and its faults begin with the moves that follow. */
void sim_balance_choose(struct sim_options *options);

#endif
