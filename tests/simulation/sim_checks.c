/* SPDX-License-Identifier: BSD-3-Clause */
/* What must hold: one server of each epoch, parked requests end, all settles, every key can be read. */
#include "tests/simulation/sim_state.h"

#include <assert.h>
#include <inttypes.h>

#include "controlplane/migration/copies/manager_state.h"
#include "storage/large_value.h"

#define VERIFY_US_MAX (UINT64_C(20) * 1000000)
/* From then on any session may be replaced: SESSION_IDLE_MIN_MS and SESSION_TOUCH_MS of the slowest clock. */
#define SESSIONS_IDLE_US (UINT64_C(45) * 1000000)
/* Between two turns of a node: it stood still, and what had waited ended when it woke. */
#define SLEPT_US_MIN UINT64_C(500000)
#define PARKED_US_MAX (UINT64_C(3) * 1000000)

static void check_owner(struct sim *sim, uint32_t node, uint32_t partition, uint32_t epoch)
{
	uint64_t owner = (uint64_t)node << 32 | sim_server_of(sim, node)->instance;

	if (epoch < sim->epochs[partition])
		return; /* it has not heard yet; what it answers is seen by the clients */
	if (epoch == sim->epochs[partition] && owner != sim->owners[partition] &&
	    sim->owners[partition] != SIM_OWNER_UNKNOWN)
		sim_history_violate(
			&sim->history, 1,
			"partition %u is served by node %u in epoch %u, as by node %" PRIu64,
			partition, node, epoch, sim->owners[partition] >> 32);
	if (epoch > sim->epochs[partition]) {
		sim_tell(sim, "node %u serves partition %u in epoch %u", node, partition, epoch);
		/* A recovery may skip epochs, and a new era raises them without a move. */
		if ((epoch - (sim->epochs[partition] ?: 1)) % TABLE_ERA_EPOCHS != 0)
			sim->result->counts.moves++;
		sim_check_promotion(sim, node, partition, epoch);
		if (sim->is_given_up[partition])
			sim_history_forget(&sim->history, partition);
		sim->is_given_up[partition] &= sim_is_vacated(sim, partition, epoch);
	}
	if (sim_server_of(sim, node)->served[partition] != epoch)
		sim_check_served(sim, node, partition, epoch);
	sim->epochs[partition] = epoch;
	sim->owners[partition] = owner;
}

/* The latest that a map has; the data of a later one died with all who had it. */
static uint32_t latest_epoch(const struct sim *sim, uint32_t partition)
{
	uint32_t latest = 0;

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		uint32_t epoch =
			node ? partition_map_epoch(gossip_map(node->gossip), partition) : 0;

		latest = epoch > latest ? epoch : latest;
	}
	return latest;
}

static bool has_majority_forgotten(const struct sim *sim)
{
	return (sim->faults & (SIM_FAULT_DISKS | SIM_FAULT_MAJORITY)) &&
	       2 * sim_down_count(sim) >= sim_member_count(sim);
}

/* A table forgets commits only with a new era, whose epochs are above them. They repeat if a whole era is forgotten. */
static bool is_era_forgotten(const struct sim *sim, uint32_t partition, uint32_t known_epoch)
{
	return known_epoch / TABLE_ERA_EPOCHS < sim->epochs[partition] / TABLE_ERA_EPOCHS;
}

static void forget_epochs(struct sim *sim, bool is_removal_forgotten)
{
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		uint32_t epoch = latest_epoch(sim, p);

		if (epoch >= sim->epochs[p] || !has_majority_forgotten(sim) ||
		    !(is_removal_forgotten || is_era_forgotten(sim, p, epoch)))
			continue;
		sim_tell(sim, "nobody is left who heard of epoch %u of partition %u",
			 sim->epochs[p], p);
		sim->epochs[p] = epoch;
		sim->owners[p] = SIM_OWNER_UNKNOWN;
		sim->result->counts.forgotten_epochs++;
	}
}

void sim_forget_epochs(struct sim *sim)
{
	forget_epochs(sim, false);
}

/* A removed node may have restarted since. Its files predate the removal until a node that knows of it has admitted it again. */
void sim_forget_removals(struct sim *sim, uint32_t wiped)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = &sim->servers[i];

		if (server->off_instance != 0 && !server->is_readmitted &&
		    server->remover == wiped && (sim->servers[wiped].disk->removed >> i & 1))
			forget_epochs(sim, true);
	}
}

void sim_check_routes(void *context, uint32_t node, const struct route_table *table)
{
	struct sim *sim = context;

	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (route_is_own(table, p))
			check_owner(sim, node, p, table->epochs[p]);
	}
}

bool sim_is_copied(const struct sim *sim, uint32_t partition)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && (partition_set_has(node->held, partition) ||
			     manager_view(migrator_manager(node->migrator), partition).may_be_last))
			return true;
	}
	return false;
}

void sim_check_parking(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);
	bool has_slept = sim->now_us - server->looked_us > SLEPT_US_MIN;

	server->looked_us = sim->now_us;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (has_slept || server->node->dataplane.node.stalled ||
		    dataplane_parked(&server->node->dataplane.dataplane) == 0 ||
		    !sim_node_is_fenced(server->node, p) || sim_node_is_cold(server->node, p))
			server->parked_since_us[p] = 0;
		else if (server->parked_since_us[p] == 0)
			server->parked_since_us[p] = sim->now_us;
		else if (sim->now_us - server->parked_since_us[p] > PARKED_US_MAX)
			sim_history_violate(&sim->history, 4,
					    "node %u parks requests of partition %u for ever",
					    index, p);
	}
}

/* Whether the node knows who has left, and who is there. */
static bool sees_who_is_there(const struct sim *sim, const struct sim_node *node)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		enum member_state state = sim_node_sees(node, i);

		if (sim->servers[i].is_away ? state < MEMBER_LEFT : state != MEMBER_ALIVE)
			return false;
	}
	return true;
}

/* One that its cluster has ended is about to start again, unless it has left. */
static bool is_node_settled(const struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;

	if (sim->servers[index].is_away)
		return !node;
	/* what a full node has no room for it tries to take again and again */
	return node && sim_node_is_settled(node) && sees_who_is_there(sim, node) &&
	       (sim->history.is_evicting || !sim_node_is_rebalancing(node));
}

bool sim_are_all_joined(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		if (!is_node_settled(sim, i))
			return false;
	}
	return true;
}

/* One that is up; there is one. */
static uint32_t any_node(const struct sim *sim)
{
	uint32_t i = 0;

	while (!sim->servers[i].node)
		i++;
	return i;
}

static const struct partition_map *any_map(const struct sim *sim)
{
	return gossip_map(sim->servers[any_node(sim)].node->gossip);
}

/* Whether the node has an old copy of a partition that lacks a backup. It must keep that as a last
 * resort. That state can last only among nodes that evict, which may be too small for any copy.
 */
static bool keeps_last_resort(const struct sim *sim, const struct sim_node *node,
			      uint32_t partition)
{
	const struct replica_manager *manager = migrator_manager(node->migrator);
	const struct node *backups[BACKUP_COUNT_MAX];

	return sim->history.is_evicting && manager->replica &&
	       manager->replica[partition].spare.kind == SPARE_OLD &&
	       cluster_find_backups(node->cluster, partition, backups) <
		       cluster_backups_wanted(node->cluster);
}

/* Each partition is served by the one that all maps name, and nobody else has anything of it (invariant 5). */
/* Returns how many parts the large values of the partition should have. */
static uint64_t count_named_parts(struct sim_node *node, uint32_t number)
{
	const struct partition *partition = unit_dataplane_partition(&node->dataplane, number);
	struct partition_scan scan;
	uint64_t count = 0;

	for (partition_scan_open(partition, &scan); !partition_scan_is_done(&scan);) {
		const struct item *item;

		if (partition_scan_next(partition, &scan, 64, &item, 1) > 0 &&
		    item_is_manifest(item)) {
			const struct large_manifest manifest = large_manifest_of(item);

			count += large_part_count(&manifest);
		}
	}
	return count;
}

static bool is_partition_settled(struct sim *sim, uint32_t partition)
{
	const struct partition_map *map = any_map(sim);

	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct sim_node *node = sim->servers[i].node;
		struct partition_stats stats;
		bool is_owner = partition_map_owner(map, partition) == sim_node_id(i);

		if (!node && is_owner)
			return false;
		if (!node)
			continue;
		partition_stats(unit_dataplane_partition(&node->dataplane, partition), &stats);
		if (sim_node_serves(node, partition) != is_owner ||
		    sim_node_is_fenced(node, partition) || stats.tombstones > 0 ||
		    (!is_owner && !sim_is_backup(node, partition) &&
		     stats.items + stats.parts > 0 && !keeps_last_resort(sim, node, partition)) ||
		    stats.parts != (stats.manifests > 0 ? count_named_parts(node, partition) : 0))
			return false;
	}
	return sim_are_copies_settled(sim, partition);
}

bool sim_is_settled(struct sim *sim)
{
	if (!sim_are_all_joined(sim))
		return false;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;
		const struct node *self = node ? gossip_self(node->gossip) : NULL;

		if (!node)
			continue;
		if (gossip_map(node->gossip)->stamp != any_map(sim)->stamp ||
		    !partition_set_is_empty(&self->importing_partitions) ||
		    !partition_set_is_empty(&self->migrating_partitions))
			return false;
	}
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (!is_partition_settled(sim, p))
			return false;
	}
	return true;
}

static bool are_clients_idle(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->client_count; i++) {
		if (sim->clients[i].due_us != UINT64_MAX)
			return false;
	}
	return true;
}

static void tell_jobs(struct sim *sim, uint32_t index)
{
	const struct sim_node *node = sim->servers[index].node;
	struct migration_view view[SIM_PARTITION_MAX];
	uint32_t count = node ? migrator_list(node->migrator, view, SIM_PARTITION_MAX) : 0;

	for (uint32_t i = 0; i < count; i++)
		sim_history_violate(&sim->history, 5,
				    "node %u: the %s of partition %u is %s (reason %d) for ever",
				    index, view[i].is_source ? "source" : "target",
				    view[i].partition, view[i].state, (int)view[i].reason);
}

void sim_tell_unsettled(struct sim *sim)
{
	for (uint32_t i = 0; i < sim->node_count; i++) {
		tell_jobs(sim, i);
		if (!is_node_settled(sim, i))
			sim_history_violate(&sim->history, 5, "node %u does not settle", i);
	}
	for (uint32_t p = 0; p < sim->partition_count && sim_are_all_joined(sim); p++) {
		if (!is_partition_settled(sim, p))
			sim_history_violate(&sim->history, 5, "partition %u does not settle", p);
	}
	sim_history_violate(&sim->history, 5, "it does not settle");
}

/* What it read last it knows to find, unless it believed nobody. */
static void check_place(struct sim *sim, uint32_t client, uint32_t partition)
{
	uint32_t place = sim->clients[client].owners[partition];

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		if (node && sim_node_serves(node, partition) && sim->places[i] != place)
			sim_history_violate(&sim->history, 5,
					    "client %u looks for partition %u at address %u, not "
					    "%u",
					    client, partition, place, sim->places[i]);
	}
}

static void check_places(struct sim *sim, uint32_t readers, uint64_t settled_stamp)
{
	assert(readers > 0);
	if (!(sim->faults & SIM_FAULT_REBIRTH) || sim->faults & SIM_FAULT_STALE ||
	    (sim->faults & SIM_FAULT_RESIZE && sim->history.is_evicting))
		return;
	sim_run_for(sim, SIM_SETTLE_MS * 1000, NULL);
	if (any_map(sim)->stamp != settled_stamp)
		return; /* a request for a hand-over has come late, or a full node still rebalances */
	for (uint32_t key = 0; key < sim->history.key_count; key++)
		check_place(sim, key % readers, sim->history.keys[key].partition);
}

/* A bit for each place whose node is away. */
static uint32_t away(const struct sim *sim)
{
	uint32_t places = 0;

	for (uint32_t i = 0; i < sim->node_count; i++)
		places |= (uint32_t)sim->servers[i].is_away << sim->places[i];
	return places;
}

/* Nodes with copies talk all the time, so waiting would be much of the cost of a seed. Their sessions are dated back instead.
 * That is not enough at a node that has started with a wall clock of 1970.
 */
static void let_sessions_age(struct sim *sim)
{
	bool are_old = sim_has_copies(sim);

	for (uint32_t i = 0; are_old && i < sim->node_count; i++) {
		struct sim_node *node = sim->servers[i].node;

		are_old = !node || sim_node_age_sessions(node) * 1000 >= SESSIONS_IDLE_US;
	}
	if (!are_old)
		sim_run_for(sim, SESSIONS_IDLE_US, NULL);
}

void sim_verify(struct sim *sim)
{
	uint64_t settled_stamp = any_map(sim)->stamp;
	uint32_t readers = sim->client_count;

	for (uint32_t i = 0; i < sim->client_count; i++) {
		sim->clients[i].is_idle = true;
		sim->clients[i].gone = away(sim);
		sim->clients[i].refuge = sim->places[any_node(sim)];
	}
	if (!sim_run_for(sim, VERIFY_US_MAX, are_clients_idle))
		sim_history_violate(&sim->history, 5, "clients do not end");
	sim_run_for(sim, SIM_SETTLE_MS * 1000, NULL);
	if (sim->session_count > 0) {
		readers = sim->session_count;
		let_sessions_age(sim);
	}
	for (uint32_t key = 0; key < sim->history.key_count; key += readers) {
		uint64_t reads = sim->history.reads;
		uint32_t asked = 0;

		for (; asked < readers && key + asked < sim->history.key_count; asked++) {
			sim_client_verify(&sim->clients[asked], sim->now_us, key + asked);
			sim_plan_client(sim, asked);
		}
		if (!sim_run_for(sim, VERIFY_US_MAX, are_clients_idle) ||
		    sim->history.reads != reads + asked)
			sim_history_violate(&sim->history, 5, "keys %u.. cannot be read", key);
	}
	check_places(sim, readers, settled_stamp);
}
