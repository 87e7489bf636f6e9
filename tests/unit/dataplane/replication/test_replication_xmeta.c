/* SPDX-License-Identifier: BSD-3-Clause */
/* A reply may tell a CAS value. What waits for the backup, and what the backup remembers, goes by the version all the same. */
#include "dataplane/wire/wire_meta.h"
#include "tests/unit/dataplane/replication/backed_pair.h"

#define HUGE_CAS (UINT64_MAX - 1)

static struct wire_request_op in_meta(uint8_t opcode, const char *text, struct wire_meta meta)
{
	static uint8_t value[64];
	struct wire_request_op op = unit_operation(opcode, KEY, text);

	if (text)
		memcpy(value, text, op.value_size);
	wire_meta_wrap(&op, value, &meta);
	return op;
}

static struct wire_request_op by_cas(uint8_t opcode)
{
	struct wire_request_op op = unit_operation(opcode, KEY, NULL);

	op.flags = WIRE_BY_CAS;
	if (wire_opcode_rule(opcode)->is_write) {
		op.flags |= WIRE_HAS_TTL;
		op.ttl_ms = 99000;
	}
	return op;
}

/* ---- replies ---- */

static void check_held(struct wire_request_op op, uint32_t count)
{
	withholds = true;
	CU_ASSERT_FALSE(ask_times(op, count));
	withholds = false;
	while (cluster.flight_count > 0)
		unit_cluster_release(&cluster, 0);
	pass(2);
	CU_ASSERT(take());
	CU_ASSERT_EQUAL(reply.status, WIRE_OK);
}

static void a_write_waits_whatever_cas_value_it_tells(void)
{
	begin();
	check_held(in_meta(WIRE_GET, NULL, (struct wire_meta){ .renew_s = 60 }), 1);
	CU_ASSERT(reply.flags & WIRE_REPLY_WON);
	check_held(by_cas(WIRE_TOUCH), 1);
	check_held(by_cas(WIRE_TOUCH), SHARD_BATCH_MAX + 1);
	check_held(by_cas(WIRE_GET_AND_TOUCH), 1);
	check_held(in_meta(WIRE_SET, "2", (struct wire_meta){ .cas = 1 }), 1);
	check_held(in_meta(WIRE_GET, NULL, (struct wire_meta){ .mode = WIRE_META_EXPIRE }), 1);
	check_held(
		in_meta(WIRE_GET, NULL, (struct wire_meta){ .mode = WIRE_META_CREATE, .cas = 1 }),
		1);
	unit_cluster_destroy(&cluster);
}

static void a_read_waits_only_for_its_own_item(void)
{
	char other[8] = "a";

	begin();
	while (wire_partition_of(other, 1, UNIT_CLUSTER_PARTITIONS) != partition ||
	       other[0] == KEY[0])
		other[0]++;
	CU_ASSERT(ask(in_meta(WIRE_SET, "2", (struct wire_meta){ .cas = HUGE_CAS })));
	CU_ASSERT(ask(by_cas(WIRE_GET)));
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, other, "1")));
	CU_ASSERT(ask(by_cas(WIRE_GET)));
	CU_ASSERT_EQUAL(reply.version, HUGE_CAS);
	CU_ASSERT_FALSE(ask(in_meta(WIRE_SET, "3", (struct wire_meta){ .cas = 1 })));
	CU_ASSERT_FALSE(ask(by_cas(WIRE_GET)));
	CU_ASSERT_FALSE(ask(by_cas(WIRE_EXISTS)));
	unit_cluster_destroy(&cluster);
}

/* ---- the answer log ---- */

/* The backup takes over, and is asked about the client's last datagram. */
static void query(uint8_t opcode)
{
	const struct wire_request_op write = unit_operation(opcode, KEY, NULL);
	const struct wire_query last = { client.token, client.session_id, client.sequence, 0,
					 opcode };
	uint8_t value[WIRE_QUERY_SIZE];

	order(BACKUP, PARTITION_FINALIZE);
	unit_cluster_believe(&cluster, BACKUP, partition, BACKUP, 2);
	client = (struct unit_client){ .ipv4 = 0x0a000063, .port = 5001, .node = BACKUP };
	unit_cluster_hello(&cluster, &client);
	CU_ASSERT_FATAL(ask(wire_query_operation(&write, &last, value)));
}

static void the_next_owner_tells_the_cas_value(void)
{
	uint8_t value[WIRE_COUNT_SIZE + WIRE_META_SIZE] = { [7] = 5 };
	struct wire_request_op count = unit_operation(WIRE_COUNT, KEY, NULL);

	begin();
	count.value_size = WIRE_COUNT_SIZE;
	wire_meta_wrap(&count, value, &(struct wire_meta){ .cas = HUGE_CAS });
	CU_ASSERT(ask(count));
	query(WIRE_META);
	CU_ASSERT_FALSE(reply.flags & WIRE_REPLY_NOT_SEEN);
	CU_ASSERT_EQUAL(reply.version, HUGE_CAS);
	CU_ASSERT_EQUAL(wire_get_u64(reply.value), 6);
	unit_cluster_destroy(&cluster);
}

static void a_set_carries_its_answer_to_the_backup(void)
{
	uint64_t version;

	begin();
	CU_ASSERT(ask(unit_operation(WIRE_SET, KEY, "22")));
	version = reply.version;
	CU_ASSERT_EQUAL(answered_count, 2);
	CU_ASSERT_EQUAL(answer_size_max, 0);
	query(WIRE_SET);
	CU_ASSERT(reply.status == WIRE_OK && !(reply.flags & WIRE_REPLY_NOT_SEEN));
	CU_ASSERT_EQUAL(reply.version, version);
	CU_ASSERT(ask(unit_operation(WIRE_GET, KEY, NULL)));
	CU_ASSERT(reply.value_size == 2 && memcmp(reply.value, "22", 2) == 0);
	unit_cluster_destroy(&cluster);
}

static struct answer_log *backup_log(void)
{
	return replication_apply_answers(cluster.nodes[BACKUP].cores[0]->replication->apply,
					 partition);
}

static void a_touch_that_the_copy_lacks_is_forgotten(void)
{
	begin();
	CU_ASSERT(ask(by_cas(WIRE_TOUCH)));
	/* as if the copy had stayed at the version before, which is the CAS value */
	answer_log_close(backup_log(), reply.version);
	query(WIRE_TOUCH);
	CU_ASSERT(reply.flags & WIRE_REPLY_NOT_SEEN);
	unit_cluster_destroy(&cluster);
}

static void a_removal_without_its_answer_may_be_of_a_meta(void)
{
	static const uint8_t opcodes[] = { WIRE_SET, WIRE_DELETE, WIRE_META };

	for (size_t i = 0; i < sizeof(opcodes); i++) {
		begin();
		client.sequence++;
		order(BACKUP, PARTITION_STOP_COPY);
		backup_log()->open_removal_ms = cluster.nodes[BACKUP].cores[0]->steady_ms;
		query(opcodes[i]);
		CU_ASSERT(reply.flags & WIRE_REPLY_NOT_SEEN);
		CU_ASSERT_EQUAL(wire_get_u64(reply.value) >= 1000, opcodes[i] == WIRE_SET);
		unit_cluster_destroy(&cluster);
	}
}

static void a_miss_waits_for_the_write_that_has_expired(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, KEY, "2");
	struct replication_stream_stats *stream;

	begin();
	set.flags = WIRE_HAS_TTL;
	set.ttl_ms = 5;
	withholds = true;
	CU_ASSERT_FALSE(ask(set));
	unit_cluster_advance(&cluster, 10);
	/* On a slow link, an earlier COPY leaves only now, and is acknowledged. */
	stream = (struct replication_stream_stats *)replication_stream_stats(
		cluster.nodes[OWNER].cores[0]->replication->stream_slots[0].stream);
	stream->acked_item_ms = core_item_ms(cluster.nodes[OWNER].cores[0]);
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_GET, KEY, NULL)));
	withholds = false;
	pass(200);
	CU_ASSERT(take() && reply.status == WIRE_OK);
	CU_ASSERT(take() && reply.status == WIRE_NOT_FOUND);
	unit_cluster_destroy(&cluster);
}

/* Fails over, and returns for how long the new owner knows that it has not seen a delete. */
static uint64_t find_reach_of_deletes_ms(void)
{
	client.sequence++;
	order(BACKUP, PARTITION_STOP_COPY);
	query(WIRE_DELETE);
	CU_ASSERT(reply.flags & WIRE_REPLY_NOT_SEEN);
	unit_cluster_destroy(&cluster);
	return wire_get_u64(reply.value);
}

static uint64_t backups_version(void)
{
	return partition_version(shard_partition(cluster.nodes[BACKUP].cores[0]->shard, partition));
}

static void an_expiry_or_a_due_flush_is_no_unanswered_write(void)
{
	static const uint8_t opcodes[] = { WIRE_TOUCH, WIRE_FLUSH };

	for (size_t i = 0; i < sizeof(opcodes); i++) {
		struct wire_request_op op = unit_operation(opcodes[i], KEY, NULL);

		begin();
		op.flags = WIRE_HAS_TTL;
		op.ttl_ms = 50;
		CU_ASSERT(ask(op) && reply.status == WIRE_OK);
		for (uint32_t ms = 0; ms < 60000 && backups_version() == reply.version; ms++)
			pass(1);
		CU_ASSERT(backups_version() > reply.version);
		CU_ASSERT(find_reach_of_deletes_ms() >= 1000);
	}
}

/* The owner removes the key as for a request, but sends no answer. */
static void an_unanswered_removal_casts_no_doubt_on_later_deletes(void)
{
	struct core *owner;
	uint64_t version, reach_ms;

	begin();
	pass(200); /* A CHECK is due about now, and must not come during the test. */
	owner = cluster.nodes[OWNER].cores[0];
	/* The worker's batch still has the key of its last request. */
	owner->batch.keys.count = 1;
	owner->batch.keys.keys[0].bytes = (const uint8_t *)KEY;
	shard_lookup(owner->shard, &owner->batch.keys);
	CU_ASSERT_EQUAL(shard_remove(owner->shard, &owner->batch.keys, 0, &version), STATUS_OK);
	owner->batch.keys.count = 0;
	/* The owner's next CHECK, after a second, would end the doubt. */
	pass(500);
	reach_ms = find_reach_of_deletes_ms();
	CU_ASSERT(reach_ms >= 500 && reach_ms < 600);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_write_waits_whatever_cas_value_it_tells),
		UNIT_TEST(a_read_waits_only_for_its_own_item),
		UNIT_TEST(the_next_owner_tells_the_cas_value),
		UNIT_TEST(a_touch_that_the_copy_lacks_is_forgotten),
		UNIT_TEST(a_removal_without_its_answer_may_be_of_a_meta),
		UNIT_TEST(a_set_carries_its_answer_to_the_backup),
		UNIT_TEST(a_miss_waits_for_the_write_that_has_expired),
		UNIT_TEST(an_expiry_or_a_due_flush_is_no_unanswered_write),
		UNIT_TEST(an_unanswered_removal_casts_no_doubt_on_later_deletes),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("replication_xmeta", tests);
}
