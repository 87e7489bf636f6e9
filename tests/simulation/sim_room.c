/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes of unequal memory that are filled with items, and the check that a full backup keeps its copy (invariant 22). */
#include "dataplane/dataplane_copies.h"
#include "dataplane/inspect/dataplane_memory.h"
#include "dataplane/replication/copy_send.h"
#include "tests/simulation/sim_state.h"

#define MEMORY_BYTES_MIN (3u << 20)
#define MEMORY_STEP_BYTES (512u << 10)
/* No client uses keys with such numbers. */
#define FILLER_FIRST (UINT64_C(1) << 40)
/* A turn of a node writes or removes so many bytes, so that the lanes to its backups do not overflow. */
#define TURN_BYTES 12000u
#define ITEM_OVERHEAD_BYTES 80u
#define FILL_TURN_US 2000u
#define FILL_US 3000000u

/* The smallest values fill the index before the memory. */
static uint32_t value_size_of(const struct sim *sim)
{
	static const uint32_t sizes[] = { 1, 100, 1, 900 };

	return sizes[sim->options.seed % RTE_DIM(sizes)];
}

void sim_limit_room(const struct sim *sim, struct sim_node_options *options)
{
	struct prng dice = { sim->options.seed * SIM_NODE_MAX + options->index };

	if (!sim->options.is_filling || options->is_evicting)
		return;
	options->memory_bytes = MEMORY_BYTES_MIN + prng_below(&dice, 4) * MEMORY_STEP_BYTES;
	options->shared_bytes = sim->options.seed % 8 < 6 ? options->memory_bytes : 0;
}

/* The owner asks for room as it does for a client's write. */
static bool add_filler(struct sim *sim, struct sim_node *node, uint32_t partition)
{
	const struct core_shared *shared = node->dataplane.node.shared;
	struct core *core = shared->cores[shared->worker_of[partition]];

	if ((core->has_backups && copy_send_room(core, partition, true) != WIRE_OK) ||
	    !unit_dataplane_put(&node->dataplane, partition, FILLER_FIRST + sim->fillers[partition],
				0, value_size_of(sim), 0))
		return false;
	sim->fillers[partition]++;
	return true;
}

static bool remove_filler(struct sim *sim, struct sim_node *node, uint32_t partition)
{
	if (sim->fillers[partition] == 0)
		return false;
	unit_dataplane_remove(&node->dataplane, partition, FILLER_FIRST + --sim->fillers[partition]);
	return true;
}

void sim_fill(struct sim *sim, uint32_t index)
{
	struct sim_node *node = sim_server_of(sim, index)->node;
	uint32_t size = ITEM_OVERHEAD_BYTES + (sim->is_healed ? 0 : value_size_of(sim));
	uint32_t count = TURN_BYTES / size / sim->partition_count + 1;
	bool is_busy = false;

	if (!sim->is_filling || node->dataplane.node.stalled != 0)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t i = 0; i < count && sim_node_serves(node, p); i++) {
			if (!(sim->is_healed ? remove_filler : add_filler)(sim, node, p))
				break;
			is_busy = true;
		}
	}
	sim->result->counts.limits |= 1u << dataplane_find_limit(&node->dataplane.dataplane);
	if (is_busy)
		sim_turn_in(sim, index, FILL_TURN_US);
}

void sim_begin_filling(struct sim *sim)
{
	sim->is_filling = sim->options.is_filling && !sim->history.is_evicting;
	if (sim->is_filling)
		sim_run_for(sim, FILL_US, NULL);
}

void sim_check_copies_kept(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);

	if (!sim_has_fixed_copies(sim) || sim->history.is_evicting)
		return;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
			struct copy_status status;

			dataplane_copy_status(&server->node->dataplane.dataplane, p, slot, &status);
			if (status.state == COPY_WHOLE)
				server->whole_copies[p][slot] = status.copy;
			else if (status.state == COPY_REFUSED &&
				 status.refusal == WIRE_REFUSED_NO_SPACE &&
				 status.copy == server->whole_copies[p][slot])
				sim_history_violate(&sim->history, 22,
						    "a backup of node %u gives up its whole copy "
						    "of partition %u for lack of room",
						    index, p);
		}
	}
}
