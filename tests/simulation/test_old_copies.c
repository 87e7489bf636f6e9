/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks when a node that was left out keeps its old copies, and when they give way. */
#include "tests/simulation/sick_scenes.h"
#include "tests/simulation/sim_snapshots.h"

/* Breaks the link between the two nodes with data, and returns the one that goes on. */
static uint32_t break_link(struct sim *sim)
{
	sim_set_pauses(sim, 20 * MS);
	sim_run_for(sim, SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->history.fates[p].kept_version =
			sim->options.is_cache ? 0 : sim->history.fates[p].version;
	sim_cut(sim, 0, 1);
	sim_cut(sim, 1, 0);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_owned(sim, 0) * count_owned(sim, 1), 0);
	sim->forgives_nothing = false;
	return count_owned(sim, 0) == 0;
}

SCENE(an_old_copy_outlives_the_end_that_went_on, .copies = 2, .layout = &pair)
{
	sim_crash_node(sim, break_link(sim));
}

SCENE(an_old_copy_behind_a_broken_link_is_awaited, .copies = 2, .layout = &pair)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_restart_node(sim, alone);
	sim_run_for(sim, 60 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_owned(sim, alone), 0);
	CU_ASSERT_PTR_NOT_NULL(recovery_find_awaited_offer(cluster_at(sim, alone), 0));
}

SCENE(a_stop_saves_the_last_old_copy, .copies = 2, .layout = &pair, .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = 0;
	const uint64_t instance = sim->servers[1 - alone].instance;

	/* The node makes no periodic save, so its file lacks the last writes before the break. */
	sim->servers[1 - alone].node->snapshots->tick_us = UINT64_MAX;
	CU_ASSERT_EQUAL_FATAL(break_link(sim), alone);
	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	CU_ASSERT(sim_tell_to_stop(sim, 1 - alone, 5000));
	for (uint32_t i = 0; i < 300 && sim->servers[1 - alone].node; i++)
		sim_run_for(sim, 100 * MS, NULL);
	CU_ASSERT_PTR_NULL(sim->servers[1 - alone].node);
	sim_run_for(sim, 30 * SECOND_US, NULL);
	CU_ASSERT_NOT_EQUAL(sim->servers[1 - alone].instance, instance);
}

static uint32_t count_shelved(const struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);
	uint32_t count = 0;

	for (uint32_t p = 0; p < sim->partition_count; p++)
		count += manager->replica[p].spare.kind == SPARE_SHELVED;
	return count;
}

/* Repairs the link, but holds all batches up. Returns the node that has gone on. */
static uint32_t begin_new_copies(struct sim *sim)
{
	const uint32_t alone = break_link(sim);

	sim_mend(sim);
	sim_link_of(sim, alone, 1 - alone)->free_us = sim->now_us + 9 * SECOND_US;
	sim_run_for(sim, 8 * SECOND_US, NULL);
	CU_ASSERT(count_shelved(sim, 1 - alone) > 0);
	return alone;
}

/* Takes all free memory of the node for a moment, and returns the bytes of its old copies. */
static uint64_t squeeze_old_copies(struct sim *sim, uint32_t index)
{
	const struct replica_manager *manager =
		migrator_manager(sim->servers[index].node->migrator);
	uint64_t bytes = UINT64_MAX;

	/* Slabs that become free meanwhile are taken too, while an old copy is left. After that, a
	 * cache's replica could get no memory at all, and would be given up after COPY_PATIENCE_MS.
	 */
	for (uint32_t i = 0; i < 10 && bytes > 0; i++) {
		sim_squeeze(sim, index, 0);
		sim_run_for(sim, 50 * MS, NULL);
		bytes = 0;
		for (uint32_t p = 0; p < sim->partition_count; p++)
			bytes += spare_room_of(manager, &manager->replica[p]).bytes;
	}
	sim_relieve(sim, index);
	return bytes;
}

SCENE(a_node_that_evicts_shelves_while_it_has_room, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	uint32_t other, shelved;

	for (uint32_t i = 0; i < 2; i++)
		sim->servers[i].node->dataplane.node.cores[0]->shard->policy = EVICTION_ON;
	other = 1 - begin_new_copies(sim);
	shelved = count_shelved(sim, other);
	squeeze_old_copies(sim, other);
	CU_ASSERT(count_shelved(sim, other) < shelved);
}

/* Gives only one partition its replica back, and moves none. Returns the node with the old copies. */
static uint32_t return_one_copy(struct sim *sim)
{
	const uint32_t alone = break_link(sim);
	struct replica_manager *owner = sim->servers[alone].node->migrator->manager;

	owner->options.sending_max = 1;
	owner->options.giving_max = 0;
	sim_mend(sim);
	for (uint32_t ms = 0; ms < 60000 && owner->sending_count == 0; ms++)
		sim_run_for(sim, MS, NULL);
	owner->options.sending_max = 0;
	sim_run_for(sim, 3 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[1 - alone].node->migrator->manager->spare.bytes > 0);
	CU_ASSERT_EQUAL(count_owned(sim, 1 - alone), 0);
	return 1 - alone;
}

static void return_the_rest(struct sim *sim, uint32_t owner)
{
	struct manager_options *options = &sim->servers[owner].node->migrator->manager->options;

	options->sending_max = options->giving_max = 1;
}

SCENE(old_copies_give_way_to_writes, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t other = return_one_copy(sim);

	/* The other catch-ups may still come. */
	CU_ASSERT(squeeze_old_copies(sim, other) > 0);
	sim_run_for(sim, 10 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(squeeze_old_copies(sim, other), 0);
	return_the_rest(sim, 1 - other);
}

SCENE(one_full_worker_makes_room_short, .copies = 2, .layout = &pair, .worker_count = 2)
{
	struct unit_dataplane *data = &sim->servers[0].node->dataplane;
	struct slot_space *slots = &data->node.cores[1]->shard->slots;
	const uint32_t chunk_max = slots->chunk_max;

	sim_run_for(sim, SECOND_US, NULL);
	CU_ASSERT_FALSE(spare_room_is_short(&data->dataplane, ROOM_FOR_WRITES));
	slots->chunk_max = 0;
	CU_ASSERT(spare_room_is_short(&data->dataplane, ROOM_FOR_WRITES));
	slots->chunk_max = chunk_max;
}

/* The owner does not hear of the lack, so the copy is not dismissed. */
SCENE(one_lack_of_memory_costs_one_shelf, .copies = 2, .layout = &pair)
{
	const uint32_t other = 1 - begin_new_copies(sim), shelved = count_shelved(sim, other);
	const struct sim_node *node = sim->servers[other].node;
	const struct replica *replica = node->migrator->manager->replica;
	uint32_t p = sim->partition_count - 1;

	while (p > 0 &&
	       (replica[p].spare_bytes == 0 || !replica_is(&replica[p], MANAGER_FOLLOWING)))
		p--;
	replication_apply_note_starved(node->dataplane.node.cores[0]->replication->apply, p);
	sim_run_for(sim, 500 * MS, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, other), shelved - 1);
}

SCENE(a_full_node_without_writes_keeps_its_old_copies, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	const uint32_t alone = break_link(sim);

	CU_ASSERT(squeeze_old_copies(sim, 1 - alone) > 0);
	sim_crash_node(sim, alone);
}

SCENE(a_last_copy_does_not_give_way, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_run_for(sim, 15 * SECOND_US, NULL);
	spare_room_make(sim->servers[1 - alone].node->migrator->manager, NULL, true);
	CU_ASSERT(squeeze_old_copies(sim, 1 - alone) > 0);
}

/* A store would keep them at first, as old_copies_give_way_to_writes shows. */
SCENE(old_copies_give_way_to_eviction, .copies = 2, .layout = &pair, .is_filling = true)
{
	const uint32_t other = return_one_copy(sim);

	sim->servers[other].node->dataplane.node.cores[0]->shard->policy = EVICTION_ON;
	CU_ASSERT_EQUAL(squeeze_old_copies(sim, other), 0);
	return_the_rest(sim, 1 - other);
}

SCENE(an_old_copy_outlives_an_unfinished_new_one, .copies = 2, .layout = &pair)
{
	sim_crash_node(sim, begin_new_copies(sim));
}

SCENE(an_old_copy_comes_back_without_a_majority, .copies = 2, .layout = &pair)
{
	const uint32_t alone = begin_new_copies(sim);

	sim->servers[2].paused_us = sim->now_us + 60 * SECOND_US;
	sim_crash_node(sim, alone);
	sim_run_for(sim, 59 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, 1 - alone), 0);
}

SCENE(a_stop_saves_an_old_copy_from_its_shelf, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = begin_new_copies(sim);
	const struct cluster *cluster = cluster_at(sim, 1 - alone);

	sim_stall_worker(sim, 1 - alone, 0, 40 * SECOND_US);
	sim_prove_death(sim, alone);
	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT(recovery_awaits_old_copy(cluster));
	CU_ASSERT(sim_tell_to_stop(sim, 1 - alone, 40000));
	/* A node that loses its majority only now has no other reason to wait. */
	join_of(cluster)->leaving.saw_majority = true;
	sim->servers[2].paused_us = sim->now_us + 30 * SECOND_US;
	sim_run_for(sim, 19 * SECOND_US, NULL);
	CU_ASSERT(sim->servers[1 - alone].node && count_shelved(sim, 1 - alone) > 0);
	sim_run_for(sim, 5 * SECOND_US, NULL);
	CU_ASSERT(!sim->servers[1 - alone].node ||
		  !cluster_intent(cluster_at(sim, 1 - alone))->is_stopping);
}

SCENE(a_new_copy_in_step_clears_the_shelf, .copies = 2, .layout = &pair)
{
	const uint32_t alone = begin_new_copies(sim);

	sim_run_for(sim, 20 * SECOND_US, NULL);
	CU_ASSERT_EQUAL(count_shelved(sim, 1 - alone), 0);
}

/* Returns the bytes of the smallest copy that does not fit. */
static uint64_t find_misfit(const struct room *room, enum room_use use)
{
	for (uint64_t bytes = 0;; bytes += 8) {
		struct room left = *room;

		if (room_take(&left, room_need_of(1, bytes), use) != ROOM_NO_LIMIT)
			return bytes;
	}
}

/* Offers a new copy for an old one, and returns its partition. Beside the old copies, the new one
 * lacks that share of their bytes. With a share of 0 its items are empty.
 */
static const struct replica *invite(struct sim *sim, uint32_t percent, uint64_t items)
{
	const uint32_t other = 1 - break_link(sim);
	struct replica_manager *manager = sim->servers[other].node->migrator->manager;
	struct replica *replica = manager->replica;
	struct room room;
	uint64_t bytes;

	dataplane_room(manager->options.dataplane, DATAPLANE_ANY_PARTITION, &room);
	while (replica < manager->replica + sim->partition_count - 1 &&
	       replica->spare.kind != SPARE_OLD)
		replica++;
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
	bytes = find_misfit(&room, refill_covers(manager, replica->partition) ? ROOM_FOR_REFILL
									      : ROOM_FOR_COPY);
	backup_hear(
		manager, replica, sim_node_id(1 - other),
		&(struct copy_note){
			.kind = COPY_NOTE_INVITE,
			.partition = replica->partition,
			.copy = 1,
			.kind_of_copy = COPY_BACKUP,
			.epoch = cluster_entry(cluster_at(sim, other), replica->partition)->epoch,
			.items = items,
			.bytes = percent > 0 ? bytes + manager->spare.bytes * percent / 100 : 0 });
	sim_run_for(sim, SECOND_US, NULL);
	return replica;
}

SCENE(an_old_copy_goes_if_only_one_copy_fits, .copies = 2, .layout = &pair, .is_filling = true)
{
	const struct replica *replica = invite(sim, 1, 1);

	CU_ASSERT(replica->spare.kind == SPARE_NONE);
}

SCENE(an_old_copy_stays_if_the_new_one_cannot_fit, .copies = 2, .layout = &pair, .is_filling = true)
{
	const struct replica *replica = invite(sim, 110, 1);

	CU_ASSERT_EQUAL(replica->move->target.obstacle, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
}

SCENE(an_old_copy_stays_if_the_index_cannot_take_the_new_one, .copies = 2, .layout = &pair,
      .is_filling = true)
{
	const struct replica *replica;

	for (uint32_t i = 0; i < 2; i++) {
		struct shard *shard = sim->servers[i].node->dataplane.node.cores[0]->shard;

		shard->slots.chunk_max = 3 * shard->owned_count;
	}
	replica = invite(sim, 0, (uint64_t)2 * sim->partition_count * SLOT_CHUNK_SLOTS);
	CU_ASSERT_EQUAL(replica->move->target.obstacle, MIGRATION_OUT_OF_MEMORY);
	CU_ASSERT(replica->spare.kind == SPARE_OLD);
}

SCENE(an_old_copy_goes_before_an_older_file, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	const uint32_t alone = break_link(sim);

	sim_crash_node(sim, alone);
	sim_wipe(sim, alone);
}

SCENE(a_newer_file_goes_before_an_old_copy, .copies = 2, .layout = &pair,
      .faults = SIM_FAULT_SNAPSHOT)
{
	sim_crash_node(sim, break_link(sim));
}

SCENE(a_cache_keeps_no_old_copy, .copies = 2, .layout = &pair, .is_cache = true)
{
	const uint32_t alone = break_link(sim);

	CU_ASSERT_FALSE(cluster_self(cluster_at(sim, 1 - alone))->health.has_old_copies);
	sim_crash_node(sim, alone);
}

SCENE(an_old_copy_goes_when_it_is_replaced, .copies = 2)
{
	sim_make_sick(sim, 2, SIM_LOSES_INBOUND);
	sim_run_for(sim, 20 * SECOND_US, NULL);
	for (uint32_t p = 0; p < sim->partition_count; p++)
		CU_ASSERT_EQUAL(sim_count_copies(sim, p), 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_old_copy_outlives_the_end_that_went_on),
		UNIT_TEST(an_old_copy_behind_a_broken_link_is_awaited),
		UNIT_TEST(a_stop_saves_the_last_old_copy),
		UNIT_TEST(a_node_that_evicts_shelves_while_it_has_room),
		UNIT_TEST(old_copies_give_way_to_writes),
		UNIT_TEST(one_full_worker_makes_room_short),
		UNIT_TEST(one_lack_of_memory_costs_one_shelf),
		UNIT_TEST(an_old_copy_stays_if_the_index_cannot_take_the_new_one),
		UNIT_TEST(a_full_node_without_writes_keeps_its_old_copies),
		UNIT_TEST(a_last_copy_does_not_give_way),
		UNIT_TEST(old_copies_give_way_to_eviction),
		UNIT_TEST(an_old_copy_outlives_an_unfinished_new_one),
		UNIT_TEST(an_old_copy_comes_back_without_a_majority),
		UNIT_TEST(a_stop_saves_an_old_copy_from_its_shelf),
		UNIT_TEST(a_new_copy_in_step_clears_the_shelf),
		UNIT_TEST(an_old_copy_goes_if_only_one_copy_fits),
		UNIT_TEST(an_old_copy_stays_if_the_new_one_cannot_fit),
		UNIT_TEST(an_old_copy_goes_before_an_older_file),
		UNIT_TEST(a_newer_file_goes_before_an_old_copy),
		UNIT_TEST(a_cache_keeps_no_old_copy),
		UNIT_TEST(an_old_copy_goes_when_it_is_replaced),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("old_copies", tests);
}
