/* SPDX-License-Identifier: BSD-3-Clause */
/* No reply tells of a write that the backup may lack, and no later owner executes a write that was
 * queried.
 */
#include "dataplane/replication/replication_state.h"
#include "tests/unit/dataplane/replication/backed_pair.h"

/* The owner executes the write, and the backup's acknowledgement does not arrive. */
static void begin_with_waiting_write(uint8_t opcode, const char *value)
{
	begin();
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(opcode, KEY, value)));
}

static void a_repeated_write_waits_like_the_first(void)
{
	begin_with_waiting_write(WIRE_SET, "2");
	CU_ASSERT_FALSE(send_request());
	unit_cluster_destroy(&cluster);
}

static void a_miss_waits_for_the_removal(void)
{
	begin_with_waiting_write(WIRE_DELETE, NULL);
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_GET, KEY, NULL)));
	unit_cluster_destroy(&cluster);
}

static void a_former_owner_drops_waiting_replies(void)
{
	begin_with_waiting_write(WIRE_SET, "2");
	order(OWNER, PARTITION_DEMOTE);
	CU_ASSERT_FALSE(take());
	unit_cluster_destroy(&cluster);
}

static void a_hand_over_fails_without_the_backup(void)
{
	struct partition_command drain = { .kind = PARTITION_COPY_DRAIN };

	begin_with_waiting_write(WIRE_SET, "2");
	drain.partition = partition;
	unit_node_submit(&cluster.nodes[OWNER], &drain);
	pass(600);
	CU_ASSERT(partition_command_is_done(&drain) && !drain.is_ok);
	CU_ASSERT_FALSE(take());
	unit_cluster_destroy(&cluster);
}

static uint64_t owners_version(void)
{
	return partition_version(shard_partition(cluster.nodes[OWNER].cores[0]->shard, partition));
}

static void an_owner_whose_lease_is_over_executes_no_write(void)
{
	uint64_t version;

	begin();
	withholds = true;
	pass(1600);
	version = owners_version();
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_RETRY);
	pass(1500);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_UNAVAILABLE);
	CU_ASSERT_EQUAL(owners_version(), version);
	withholds = false;
	pass(1000);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_OK);
	unit_cluster_destroy(&cluster);
}

/* The stream was last answered while no reply waited for it. */
static void a_backup_that_becomes_needed_without_a_lease_stops_writes(void)
{
	struct partition_command need = { .kind = PARTITION_COPY_NEED };

	begin_alone();
	order(BACKUP, PARTITION_BEGIN_COPY);
	order(OWNER, PARTITION_COPY_TO);
	order(OWNER, PARTITION_COPY_SYNCED);
	withholds = true;
	pass(1600);
	need.partition = partition;
	unit_node_submit(&cluster.nodes[OWNER], &need);
	pass(600);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_RETRY);
	unit_cluster_destroy(&cluster);
}

static void a_full_backup_stops_writes_until_it_has_room(void)
{
	begin();
	added_flags = WIRE_COPIED_FULL;
	pass(200);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_OK);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "a value that needs a larger block")));
	CU_ASSERT_EQUAL(reply.status, WIRE_NO_SPACE);
	added_flags = 0;
	pass(200);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "a value that needs a larger block")));
	CU_ASSERT_EQUAL(reply.status, WIRE_OK);
	unit_cluster_destroy(&cluster);
}

static void an_idle_owner_keeps_its_lease(void)
{
	begin();
	pass(10000);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(reply.status, WIRE_OK);
	unit_cluster_destroy(&cluster);
}

/* The owner has never seen this write. */
static const struct wire_query late = {
	.token = 77, .session_id = 5, .sequence = 1, .opcode = WIRE_SET
};

static void query_late_write(void)
{
	const struct wire_request_op write = unit_operation(WIRE_SET, KEY, NULL);
	uint8_t value[WIRE_QUERY_SIZE];

	CU_ASSERT(ask(wire_query_operation(&write, &late, value)));
	CU_ASSERT(reply.flags & WIRE_REPLY_NOT_SEEN);
}

/* Returns how far back an owner says that it knows all writes, 3 s after its log began. Its
 * monotonic and its raw clock make the given steps meanwhile.
 */
static uint64_t find_reach_ms(uint32_t step_ms, uint32_t raw_step_ms)
{
	const struct core *core;

	begin_alone();
	core = cluster.nodes[OWNER].cores[0];
	pass(1);
	answer_log_confirm(replication_apply_answers(core->replication->apply, partition),
			   core->steady_ms);
	pass(2900);
	unit_node_advance_slewed(&cluster.nodes[OWNER], step_ms, raw_step_ms);
	pass(100);
	query_late_write();
	unit_cluster_destroy(&cluster);
	return wire_get_u64(reply.value);
}

static void a_jump_of_the_clock_adds_nothing_to_the_known_time(void)
{
	CU_ASSERT_EQUAL(find_reach_ms(0, 0), 3000);
	CU_ASSERT_EQUAL(find_reach_ms(6000, 6000), 100);
	/* The raw clock may show the jump later than the monotonic one. */
	CU_ASSERT_EQUAL(find_reach_ms(6000, 0), 100);
}

static bool would_backup_execute_late_write(void)
{
	struct core *core = cluster.nodes[BACKUP].cores[0];
	struct dedup_slot dedup_slot;

	return replay_begin(core->replay, late.session_id, late.token, late.sequence, core->now_ms,
			    &dedup_slot) == REPLAY_NEW;
}

static void a_backup_drops_a_queried_write(void)
{
	begin();
	query_late_write();
	CU_ASSERT_FALSE(would_backup_execute_late_write());
	unit_cluster_destroy(&cluster);
}

static void a_new_copy_drops_a_write_that_was_queried_before(void)
{
	begin_alone();
	query_late_write();
	copy_empty_partition();
	CU_ASSERT_FALSE(would_backup_execute_late_write());
	unit_cluster_destroy(&cluster);
}

static void a_jump_of_the_clock_expires_no_queried_write(void)
{
	begin_alone();
	query_late_write();
	unit_cluster_advance(&cluster, 2 * QUERY_LIST_MS);
	copy_empty_partition();
	CU_ASSERT_FALSE(would_backup_execute_late_write());
	unit_cluster_destroy(&cluster);
}

static void a_slew_adds_nothing_to_the_known_time(void)
{
	CU_ASSERT_EQUAL(find_reach_ms(240, 0), 3000);
}

static void a_new_backup_that_lags_slows_writers_but_not_readers(void)
{
	static char value[1000];
	uint32_t count = 0;

	memset(value, 'v', sizeof(value) - 1);
	begin_alone();
	slows_writers = true;
	order(BACKUP, PARTITION_BEGIN_COPY);
	order(OWNER, PARTITION_COPY_TO);
	withholds = true;
	do {
		CU_ASSERT_FATAL(ask(unit_operation(WIRE_SET, KEY, value)));
	} while (reply.status == WIRE_OK && ++count < 500);
	CU_ASSERT(count > 50 && reply.status == WIRE_RETRY);
	CU_ASSERT(ask(unit_operation(WIRE_GET, KEY, NULL)) && reply.status == WIRE_OK);
	withholds = cluster.holds_delayed = false;
	pass(1000);
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "last")) && reply.status == WIRE_OK);
	/* No write was left to another scan, so the copy is whole at once. */
	order(OWNER, PARTITION_COPY_SYNCED);
	order(OWNER, PARTITION_COPY_NEED);
	CU_ASSERT_EQUAL(cluster.nodes[OWNER].cores[0]->replication->slowing_count, 0);
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_backup_that_lags_slows_writers_but_not_readers),
		UNIT_TEST(a_repeated_write_waits_like_the_first),
		UNIT_TEST(a_miss_waits_for_the_removal),
		UNIT_TEST(a_former_owner_drops_waiting_replies),
		UNIT_TEST(a_hand_over_fails_without_the_backup),
		UNIT_TEST(an_owner_whose_lease_is_over_executes_no_write),
		UNIT_TEST(a_backup_that_becomes_needed_without_a_lease_stops_writes),
		UNIT_TEST(a_full_backup_stops_writes_until_it_has_room),
		UNIT_TEST(an_idle_owner_keeps_its_lease),
		UNIT_TEST(a_jump_of_the_clock_adds_nothing_to_the_known_time),
		UNIT_TEST(a_backup_drops_a_queried_write),
		UNIT_TEST(a_new_copy_drops_a_write_that_was_queried_before),
		UNIT_TEST(a_jump_of_the_clock_expires_no_queried_write),
		UNIT_TEST(a_slew_adds_nothing_to_the_known_time),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_replies", tests);
}
