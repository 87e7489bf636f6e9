/* SPDX-License-Identifier: BSD-3-Clause */
/* The production code of snapshots in one instance of a simulated node, called in the order of
 * snapshot_daemon.c.
 */
#ifndef TESTS_SIMULATION_SIM_SNAPSHOTS_H
#define TESTS_SIMULATION_SIM_SNAPSHOTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/snapshot/kept_file.h"
#include "controlplane/snapshot/snapshot_found.h"
#include "controlplane/snapshot/snapshot_scheduler.h"
#include "tests/simulation/sim_disk.h"

struct sim_node;

/* Thread safety: none. */
struct sim_snapshots {
	struct sim_node *node;
	struct snapshot_found found;
	bool is_loaded_in_part;
	struct partition_set kept;
	struct snapshot_restore *restore;
	struct snapshot_scheduler *scheduler; /* NULL before the start */
	uint32_t load_turns;
	uint64_t tick_us; /* of the next one */
};

/* Opens the file on the node's disk. All abort when anything fails, and all others accept NULL. */
struct sim_snapshots *sim_snapshots_create(struct sim_node *node, const char *name);
const struct cluster_snapshot *sim_snapshots_kept(const struct sim_snapshots *snapshots);
/* Before the cluster is started, and after. */
void sim_snapshots_load(struct sim_snapshots *snapshots);
void sim_snapshots_start(struct sim_snapshots *snapshots);

/* Makes the scheduler's next tick due at once, unless a scene holds it back. */
void sim_snapshots_hurry(struct sim_snapshots *snapshots);
void sim_snapshots_turn(struct sim_snapshots *snapshots);
/* The save of a node that was stopped. */
void sim_snapshots_save_last(struct sim_snapshots *snapshots);

/* What is under way does not reach the disk. Before the rest of the node is destroyed, and after. */
void sim_snapshots_end(struct sim_snapshots *snapshots);
void sim_snapshots_destroy(struct sim_snapshots *snapshots);

#endif
