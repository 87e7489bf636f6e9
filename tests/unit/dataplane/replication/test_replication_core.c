/* SPDX-License-Identifier: BSD-3-Clause */
/* What the replica manager asks of the workers during a full sync and at a hand-over, with a stream
 * and without one.
 */
#include "dataplane/replication/replication_core.h"

#include "dataplane/replication/replication_send.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/partition_export.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

#define OWNER 0u
#define MOVE_TARGET 1u
#define KEY "k"
#define BACKLOG_MAX 16384u

static struct unit_cluster cluster;
static struct unit_client client;
static uint32_t partition;
static bool withholds; /* all that the owner sends to the migration target */

static enum unit_fate decide(struct unit_cluster *network, uint32_t from, uint32_t to,
			     const uint8_t *frame, size_t size)
{
	(void)network, (void)frame, (void)size;
	return withholds && from == OWNER && to == MOVE_TARGET ? UNIT_LOSE : UNIT_DELIVER;
}

static void pass(uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		unit_cluster_advance(&cluster, 1);
		unit_node_turn(&cluster.nodes[OWNER]);
		unit_node_turn(&cluster.nodes[MOVE_TARGET]);
		unit_cluster_pump(&cluster);
	}
}

static struct partition *partition_at(uint32_t node)
{
	return shard_partition(cluster.nodes[node].cores[0]->shard, partition);
}

static struct partition_stats stats_at(uint32_t node)
{
	struct partition_stats stats;

	partition_stats(partition_at(node), &stats);
	return stats;
}

static void finish(const struct partition_command *command)
{
	for (uint32_t ms = 0; ms < 10000 && !partition_command_is_done(command); ms++)
		pass(1);
	CU_ASSERT_FATAL(partition_command_is_done(command));
}

static struct partition_command run(uint32_t node, struct partition_command command)
{
	command.partition = partition;
	unit_node_submit(&cluster.nodes[node], &command);
	finish(&command);
	return command;
}

static struct partition_command about_copy(uint32_t node, enum partition_command_kind kind,
					   bool is_cold)
{
	return run(node, (struct partition_command){
				 .kind = kind,
				 .copy = 1,
				 .token = cluster.nodes[OWNER].route->peers[MOVE_TARGET].token_out,
				 .ipv4 = UNIT_NODE_IPV4 + (node == OWNER ? MOVE_TARGET : OWNER),
				 .is_cold = is_cold });
}

/* What the owner would say at a hand-over. */
static struct partition_command verify_of_owner(void)
{
	const struct partition_stats stats = stats_at(OWNER);

	return (struct partition_command){ .kind = PARTITION_VERIFY,
					   .partition = partition,
					   .version = stats.version_last,
					   .items = stats.items,
					   .digest = stats.digest };
}

/* It is answered at once. */
static void set(void)
{
	static const uint8_t value[1000];
	struct wire_request_op op = unit_operation(WIRE_SET, KEY, NULL);
	struct unit_datagram datagram;
	uint8_t payload[2048];

	op.value = value;
	op.value_size = sizeof(value);
	unit_request_begin(&datagram, &client);
	unit_request_add(&datagram, &op);
	CU_ASSERT_FATAL(unit_cluster_exchange(&cluster, &client, 0, &datagram, payload) >
			WIRE_HEADER_SIZE);
	CU_ASSERT_EQUAL_FATAL(payload[WIRE_HEADER_SIZE + 1], WIRE_OK);
}

/* The scan finds KEY, and the migration target's worker gets it. */
static struct partition_command send_batch(void)
{
	const struct item *items[8];
	struct record record;

	CU_ASSERT_EQUAL_FATAL(partition_export_take(partition_at(OWNER), 8, items), 1);
	record = record_of_item(items[0]);
	return run(MOVE_TARGET, (struct partition_command){ .kind = PARTITION_APPLY,
							    .records = &record,
							    .record_count = 1 });
}

/* The owner has KEY, and its export has begun. */
static void begin(bool has_backups, bool is_cold)
{
	const struct copy_settings settings = { .lease_ms = 1500, .backlog_max = BACKLOG_MAX };

	unit_cluster_create(&cluster, 2, 1);
	cluster.keeps_copies = has_backups;
	cluster.decide = decide;
	withholds = false;
	partition = wire_partition_of(KEY, 1, UNIT_CLUSTER_PARTITIONS);
	for (uint32_t node = 0; node < 2; node++)
		CU_ASSERT_EQUAL_FATAL(replication_core_prepare(cluster.nodes[node].cores[0],
							       &settings, has_backups),
				      0);
	unit_cluster_agree(&cluster, partition, OWNER, 1);
	unit_cluster_introduce(&cluster);
	client = (struct unit_client){ .ipv4 = 0x0a000063, .port = 5000 };
	unit_cluster_hello(&cluster, &client);
	set();
	CU_ASSERT_FATAL(about_copy(MOVE_TARGET, PARTITION_BEGIN_COPY, false).is_ok);
	CU_ASSERT_FATAL(about_copy(OWNER, PARTITION_COPY_TO, is_cold).is_ok);
}

static void make_whole(void)
{
	struct partition_command synced;

	CU_ASSERT_TRUE(send_batch().is_ok);
	synced = about_copy(OWNER, PARTITION_COPY_SYNCED, false);
	CU_ASSERT_TRUE(synced.is_ok && synced.is_done);
	pass(10);
	CU_ASSERT_FALSE(partition_is_merging(partition_at(MOVE_TARGET)));
	CU_ASSERT_PTR_NULL(partition_export_of(partition_at(OWNER)));
}

/* With backups, requests pass the hooks that put writes off. These are several streams full. */
static void no_write_waits_for_a_new_backup_that_is_silent(void)
{
	struct partition_command synced;

	begin(true, false);
	CU_ASSERT_TRUE(send_batch().is_ok);
	withholds = true;
	for (uint32_t i = 0; i < 5000; i++) {
		set();
		unit_node_settle_once(&cluster.nodes[OWNER]);
	}
	CU_ASSERT_FALSE(about_copy(OWNER, PARTITION_COPY_SYNCED, false).is_ok);
	withholds = false;
	pass(1000);
	synced = about_copy(OWNER, PARTITION_COPY_SYNCED, false);
	CU_ASSERT_TRUE(synced.is_ok);
	CU_ASSERT_FALSE(synced.is_done);
	make_whole();
	CU_ASSERT_EQUAL(stats_at(MOVE_TARGET).digest, stats_at(OWNER).digest);
	unit_cluster_destroy(&cluster);
}

static void verify_waits_for_the_last_write_and_takes_no_later_one(void)
{
	struct partition_command verify;

	begin(false, false);
	make_whole();
	withholds = true;
	set();
	verify = verify_of_owner();
	unit_node_submit(&cluster.nodes[MOVE_TARGET], &verify);
	pass(5);
	CU_ASSERT_FALSE(partition_command_is_done(&verify));
	withholds = false;
	finish(&verify);
	CU_ASSERT_TRUE(verify.is_ok && verify.is_done);
	set();
	pass(10);
	CU_ASSERT_EQUAL(stats_at(MOVE_TARGET).version_last, verify.version);
	CU_ASSERT_EQUAL(stats_at(OWNER).version_last, verify.version + 1);
	unit_cluster_destroy(&cluster);
}

/* Count and digest are those that the migration target has. */
static void verify_fails_when_the_last_write_does_not_come(void)
{
	struct partition_command verify;

	begin(false, false);
	make_whole();
	verify = verify_of_owner();
	verify.version++;
	verify = run(MOVE_TARGET, verify);
	CU_ASSERT_FALSE(verify.is_ok);
	CU_ASSERT_FALSE(verify.is_done);
	unit_cluster_destroy(&cluster);
}

static void verify_fails_when_count_or_digest_differ(void)
{
	for (uint32_t i = 0; i < 2; i++) {
		struct partition_command verify;

		begin(false, false);
		make_whole();
		verify = verify_of_owner();
		verify.items += i;
		verify.digest += 1 - i;
		verify = run(MOVE_TARGET, verify);
		CU_ASSERT_FALSE(verify.is_ok);
		CU_ASSERT_TRUE(verify.is_done);
		unit_cluster_destroy(&cluster);
	}
}

static void a_stream_without_copies_gives_its_memory_back(void)
{
	const struct replication *replication;

	begin(true, false);
	replication = cluster.nodes[OWNER].cores[0]->replication;
	about_copy(OWNER, PARTITION_COPY_END, false);
	pass(STREAM_SLOT_UNUSED_MS / 2);
	CU_ASSERT_PTR_NOT_NULL(replication->stream_slots[0].stream);
	pass(STREAM_SLOT_UNUSED_MS);
	CU_ASSERT_TRUE(!replication->stream_slots[0].stream && !replication->retired_stream);
	CU_ASSERT_EQUAL(replication->pool.lent, 0);
	CU_ASSERT_TRUE(about_copy(OWNER, PARTITION_COPY_TO, false).is_ok);
	unit_cluster_destroy(&cluster);
}

/* The stream is moved to a place that shares its bit with an empty one. */
static void a_reply_waits_for_a_stream_beyond_the_bits(void)
{
	const struct wire_request_op op = unit_operation(WIRE_SET, KEY, "value");
	struct replication *replication;
	struct unit_datagram datagram;
	struct stream_slot *stream_slots = calloc(HELD_STREAM_BITS + 1, sizeof(*stream_slots));
	uint8_t payload[2048];

	begin(true, false);
	make_whole();
	CU_ASSERT_TRUE(about_copy(OWNER, PARTITION_COPY_NEED, false).is_ok);
	replication = cluster.nodes[OWNER].cores[0]->replication;
	stream_slots[HELD_STREAM_BITS] = replication->stream_slots[0];
	free(replication->stream_slots);
	replication->stream_slots = stream_slots;
	replication->stream_slot_count = replication->stream_slot_max = HELD_STREAM_BITS + 1;
	replication->out[partition].slots[0].stream_slot = HELD_STREAM_BITS;
	withholds = true;
	unit_request_begin(&datagram, &client);
	unit_request_add(&datagram, &op);
	CU_ASSERT_EQUAL(unit_cluster_exchange(&cluster, &client, 0, &datagram, payload), 0);
	stream_slots[HELD_STREAM_BITS].is_changed =
		true; /* as when another copy of the stream has ended */
	pass(20);
	CU_ASSERT_EQUAL(stream_slots[HELD_STREAM_BITS].held->count, 1);
	withholds = false;
	pass(200);
	CU_ASSERT_EQUAL(stream_slots[HELD_STREAM_BITS].held->count, 0);
	unit_cluster_destroy(&cluster);
}

/* It would bring a key back whose tombstone is swept. */
static void a_whole_copy_takes_no_batch(void)
{
	const struct record record = { .version = 99,
				       .key = (const uint8_t *)KEY,
				       .key_size = 1,
				       .value = (const uint8_t *)"" };

	begin(false, false);
	make_whole();
	CU_ASSERT_FALSE(run(MOVE_TARGET, (struct partition_command){ .kind = PARTITION_APPLY,
								     .records = &record,
								     .record_count = 1 })
				.is_ok);
	CU_ASSERT_EQUAL(stats_at(MOVE_TARGET).digest, stats_at(OWNER).digest);
	unit_cluster_destroy(&cluster);
}

/* The owner's last write may be a removal, which no batch tells of. */
static void a_cold_copy_is_frozen_scanned_and_verified_without_a_stream(void)
{
	struct partition_command command;

	begin(false, true);
	CU_ASSERT_TRUE(partition_is_frozen(partition_at(OWNER)));
	CU_ASSERT_TRUE(send_batch().is_ok);
	command = about_copy(OWNER, PARTITION_COPY_SYNCED, true);
	CU_ASSERT_TRUE(command.is_ok && command.is_done);
	CU_ASSERT_PTR_NULL(partition_export_of(partition_at(OWNER)));
	CU_ASSERT_TRUE(partition_is_frozen(partition_at(OWNER)));
	command = verify_of_owner();
	command.version++;
	CU_ASSERT_TRUE(run(MOVE_TARGET, command).is_ok);
	CU_ASSERT_FALSE(partition_is_merging(partition_at(MOVE_TARGET)));
	CU_ASSERT_EQUAL(cluster.delivered, 0);
	unit_cluster_destroy(&cluster);
}

static void a_cold_copy_that_lacks_a_batch_is_not_verified_and_its_end_thaws(void)
{
	begin(false, true);
	CU_ASSERT_FALSE(run(MOVE_TARGET, verify_of_owner()).is_ok);
	CU_ASSERT_FALSE(about_copy(MOVE_TARGET, PARTITION_COPY_TO, true).is_ok);
	CU_ASSERT_TRUE(about_copy(OWNER, PARTITION_COPY_END, true).is_ok);
	CU_ASSERT_FALSE(partition_is_frozen(partition_at(OWNER)));
	CU_ASSERT_PTR_NULL(partition_export_of(partition_at(OWNER)));
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(no_write_waits_for_a_new_backup_that_is_silent),
		UNIT_TEST(verify_waits_for_the_last_write_and_takes_no_later_one),
		UNIT_TEST(verify_fails_when_the_last_write_does_not_come),
		UNIT_TEST(verify_fails_when_count_or_digest_differ),
		UNIT_TEST(a_stream_without_copies_gives_its_memory_back),
		UNIT_TEST(a_reply_waits_for_a_stream_beyond_the_bits),
		UNIT_TEST(a_whole_copy_takes_no_batch),
		UNIT_TEST(a_cold_copy_is_frozen_scanned_and_verified_without_a_stream),
		UNIT_TEST(a_cold_copy_that_lacks_a_batch_is_not_verified_and_its_end_thaws),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_core", tests);
}
