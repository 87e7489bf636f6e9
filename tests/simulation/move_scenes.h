/* SPDX-License-Identifier: BSD-3-Clause */
/* These are the steps of quiet scenes in which partition P moves among three nodes. The scene
 * writes its items at the owner's worker, so it knows exactly what each copy must hold.
 */
#ifndef TESTS_SIMULATION_MOVE_SCENES_H
#define TESTS_SIMULATION_MOVE_SCENES_H

#include "controlplane/migration/migrator_state.h"
#include "controlplane/migration/sync/sync_record.h"
#include "tests/simulation/quiet_scenes.h"

#define NODES 3u
#define THREE_NODES .node_count = NODES, .worker_count = 2
#define P 2u
#define KEYS 3000u
#define VALUE_SIZE 200u
#define WAIT_MS_MAX 120000u
/* Node 0 leads the voters. The others have replaced it so soon after it fell silent. */
#define ELECTION_MS (RAFT_ELECTION_MS + 2 * RAFT_HEARTBEAT_MS)

/* This is what the scene has written to P. */
static struct {
	uint32_t writes_per_ms;
	uint64_t written_us;
	uint64_t writes;
	struct key_model {
		bool is_there;
		uint64_t write;
	} keys[KEYS];
} items;

static inline struct migrator *migrator_at(const struct sim *sim, uint32_t index)
{
	return node_at(sim, index)->migrator;
}

static inline struct unit_dataplane *data_at(const struct sim *sim, uint32_t index)
{
	return &node_at(sim, index)->dataplane;
}

static inline uint64_t owner_at(const struct sim *sim, uint32_t index, uint32_t partition)
{
	return partition_map_owner(gossip_map(node_at(sim, index)->gossip), partition);
}

/* Returns the node that takes writes to P, or NODES if they would have to wait. */
static inline uint32_t find_server(const struct sim *sim)
{
	for (uint32_t i = 0; i < NODES; i++) {
		if (node_at(sim, i) && serves(sim, i, P) && !sim_node_is_fenced(node_at(sim, i), P))
			return i;
	}
	return NODES;
}

/* Whether no running node has a job or a copy to drop, and all know the same owner of P. */
static inline bool is_at_rest(const struct sim *sim)
{
	for (uint32_t i = 0; i < NODES; i++) {
		if (node_at(sim, i) &&
		    (!migrator_is_idle(migrator_at(sim, i)) ||
		     !manager_is_settled(migrator_manager(migrator_at(sim, i)), P) ||
		     epoch_at(sim, i, P) != epoch_at(sim, 2, P)))
			return false;
	}
	return true;
}

static inline void run_to_rest(struct sim *sim)
{
	run_ms(sim, 1);
	RUN_UNTIL(sim, WAIT_MS_MAX, is_at_rest(sim));
}

static inline void run_to_state(struct sim *sim, uint32_t index, const char *state)
{
	struct migration_view view;

	RUN_UNTIL(sim, WAIT_MS_MAX,
		  migrator_list(migrator_at(sim, index), &view, 1) == 1 &&
			  strcmp(view.state, state) == 0);
}

/* Runs until both other nodes have declared the node dead. */
static inline void run_to_death(struct sim *sim, uint32_t index)
{
	for (uint32_t i = 1; i < NODES; i++)
		RUN_UNTIL(sim, WAIT_MS_MAX,
			  sim_node_sees(node_at(sim, (index + i) % NODES), index) == MEMBER_DEAD);
}

/* The data network loses all frames, until sim_mend(). */
static inline void cut_data_network(struct sim *sim)
{
	for (uint32_t i = 0; i < NODES * NODES; i++)
		sim_link_of(sim, i / NODES, i % NODES)->is_split = true;
}

static inline void write_one(struct sim *sim, uint32_t index)
{
	uint64_t number = sim_below(sim, KEYS);
	struct key_model *key = &items.keys[number];

	items.writes++;
	if (key->is_there && sim_below(sim, 4) == 0) {
		CU_ASSERT_TRUE(unit_dataplane_remove(data_at(sim, index), P, number));
		key->is_there = false;
		return;
	}
	if (unit_dataplane_put(data_at(sim, index), P, number, items.writes, VALUE_SIZE, 0))
		*key = (struct key_model){ true, items.writes };
}

static inline void write_some(struct sim *sim)
{
	for (; items.written_us < sim->now_us; items.written_us += MS) {
		for (uint32_t i = 0; i < items.writes_per_ms && find_server(sim) < NODES; i++)
			write_one(sim, find_server(sim));
	}
}

/* Returns the only job of the node, as its users see it. */
static inline struct migration_view view_at(struct sim *sim, uint32_t index)
{
	struct migration_view views[MIGRATION_JOBS_MAX];

	CU_ASSERT_EQUAL_FATAL(migrator_list(migrator_at(sim, index), views, MIGRATION_JOBS_MAX), 1);
	return views[0];
}

/* Writes the first keys at node 0. The scene may then set items.writes_per_ms. */
static inline void fill_keys(struct sim *sim, uint32_t count)
{
	for (uint32_t i = 0; i < NODES; i++) {
		migrator_at(sim, i)->options.migration.batch_size = 2 * SIM_BATCH_SIZE;
	}
	items.writes_per_ms = 0;
	items.written_us = sim->now_us;
	set_watch(sim, write_some);
	memset(items.keys, 0, sizeof(items.keys));
	for (uint64_t number = 0; number < count; number++) {
		CU_ASSERT_TRUE_FATAL(unit_dataplane_put(data_at(sim, 0), P, number, ++items.writes,
							VALUE_SIZE, 0));
		items.keys[number] = (struct key_model){ true, items.writes };
		if (number % 64 == 0)
			unit_dataplane_turn(data_at(sim, 0));
	}
}

static inline void fill(struct sim *sim)
{
	fill_keys(sim, KEYS);
}

static inline uint32_t import(struct sim *sim, uint32_t index, uint32_t partition)
{
	char error[MIGRATOR_ERROR_SIZE] = "";
	int result = migrator_import(migrator_at(sim, index), partition, error);

	CU_ASSERT_EQUAL(result == 0, error[0] == '\0');
	sim_turn_in(sim, index, 1);
	return (uint32_t)-result;
}

/* The node has all that was written, and nothing else. */
static inline void expect_values(struct sim *sim, uint32_t index)
{
	uint32_t wrong = 0, live = 0;
	struct partition_stats stats;

	for (uint64_t number = 0; number < KEYS; number++) {
		const struct key_model *key = &items.keys[number];
		const struct item *item = unit_dataplane_get(data_at(sim, index), P, number);

		live += key->is_there;
		wrong += key->is_there != (item != NULL) ||
			 (item && !unit_dataplane_value_is(item, number, key->write, VALUE_SIZE));
	}
	partition_stats(unit_dataplane_partition(data_at(sim, index), P), &stats);
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT_EQUAL(stats.items, live);
}

static inline void expect_empty(struct sim *sim, uint32_t index)
{
	struct partition_stats stats;

	partition_stats(unit_dataplane_partition(data_at(sim, index), P), &stats);
	CU_ASSERT_EQUAL(stats.items, 0);
	CU_ASSERT_FALSE(partition_set_has(node_at(sim, index)->held, P));
}

/* P is served by node 'index' at 'epoch', all living nodes know it, and nothing is left of any
 * migration.
 */
static inline void expect_owner(struct sim *sim, uint32_t index, uint32_t epoch)
{
	CU_ASSERT_EQUAL(find_server(sim), index);
	for (uint32_t i = 0; i < NODES; i++) {

		if (!node_at(sim, i))
			continue;
		CU_ASSERT_EQUAL(owner_at(sim, i, P), sim_node_id(index));
		CU_ASSERT_EQUAL(epoch_at(sim, i, P), epoch);
		CU_ASSERT_TRUE(partition_set_is_empty(&record_at(sim, i)->importing_partitions));
		CU_ASSERT_TRUE(partition_set_is_empty(&record_at(sim, i)->migrating_partitions));
		CU_ASSERT_EQUAL(data_at(sim, i)->dataplane.access[P], PARTITION_BY_ROUTE);
		CU_ASSERT_TRUE(migrator_is_decided(migrator_at(sim, i)));
		if (i != index)
			expect_empty(sim, i);
	}
	expect_values(sim, index);
}

static inline struct migration_past last_at(struct sim *sim, uint32_t index)
{
	struct migration_past past;

	CU_ASSERT_EQUAL_FATAL(migrator_past(migrator_at(sim, index), &past, 1), 1);
	return past;
}

static inline uint64_t counter_at(struct sim *sim, uint32_t index, const char *name)
{
	uint64_t values[32];

	CU_ASSERT_FATAL(migrator_counter_table.row_count <= 32);
	migrator_counters(migrator_at(sim, index), values);
	for (uint32_t i = 0; i < migrator_counter_table.row_count; i++) {
		if (strcmp(migrator_counter_table.rows[i].name, name) == 0)
			return values[i];
	}
	CU_FAIL_FATAL("no such counter");
	return 0;
}

#endif
