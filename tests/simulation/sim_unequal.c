/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes that differ in workers, memory and zone. All is computed from the seed, so that no other draw changes. */
#include "tests/simulation/sim_state.h"

#define MEMORY_FACTOR_MAX 4u
#define ZONE_COUNT_MAX 3u

enum trait { TRAIT_WORKERS, TRAIT_MEMORY, TRAIT_ZONE_COUNT, TRAIT_ZONE };

/* A number in 1..most. */
static uint32_t draw(const struct sim *sim, enum trait trait, uint32_t index, uint32_t most)
{
	struct prng prng = { prng_digest(prng_digest(sim->options.seed, trait), index) };

	return 1 + prng_below(&prng, most);
}

/* Clients know nodes by their places. So a node that returns at another place may have other workers than before. */
void sim_draw_workers(struct sim *sim)
{
	if (sim->options.is_unequal)
		sim->worker_count = SIM_WORKER_MAX;
	for (uint32_t place = 0; place < SIM_PLACE_MAX; place++)
		sim->worker_counts[place] =
			sim->options.is_unequal ? draw(sim, TRAIT_WORKERS, place, SIM_WORKER_MAX)
						: sim->worker_count;
}

/* Each worker keeps slabs of its own, so more workers get more memory. A cluster of one zone names none. */
void sim_make_unequal(const struct sim *sim, struct sim_node_options *options)
{
	uint32_t factor = draw(sim, TRAIT_MEMORY, options->index, MEMORY_FACTOR_MAX);
	uint32_t zone_count = draw(sim, TRAIT_ZONE_COUNT, 0, ZONE_COUNT_MAX);

	if (!sim->options.is_unequal)
		return;
	if (options->worker_count > SIM_WORKER_EQUAL_MAX)
		factor = RTE_MAX(factor, 2u);
	options->memory_bytes *= factor;
	options->memory_mb = 64 * factor;
	if (!sim->options.layout)
		options->zone =
			zone_count > 1 ? draw(sim, TRAIT_ZONE, options->index, zone_count) : 0;
}
