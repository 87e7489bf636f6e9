/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that a direct read answers only what no failover can undo, at the owner and beside it. */
#include "dataplane/worker/worker_direct_read.h"
#include "tests/unit/dataplane/replication/backed_pair.h"

#define NOT_READ '?'
#define ABSENT '-'

/* Returns the first byte of the key's value, or one of the two marks above. */
static int read_at(struct core *core)
{
	struct shard_batch batch = { 0 };

	if (!direct_read_add(core->route, &core->shared->key_secret, &batch, (const uint8_t *)KEY,
			     1, partition) ||
	    direct_read(core, &batch) == 0)
		return NOT_READ;
	return batch.items[0] ? item_value(batch.items[0])[0] : ABSENT;
}

static struct core *owner(uint32_t node)
{
	return cluster.nodes[node].cores[0];
}

/* A TCP thread reads the key, whose clock is so far ahead of the worker's last turn. */
static int read_beside(uint64_t later_ms)
{
	static struct core thread;

	thread.shared = owner(OWNER)->shared;
	thread.route = owner(OWNER)->route;
	thread.now_ms = owner(OWNER)->now_ms + later_ms;
	return read_at(&thread);
}

static void a_write_is_read_only_when_the_replica_has_it(void)
{
	begin();
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), '1');
	CU_ASSERT_EQUAL(read_beside(0), '1');
	CU_ASSERT_EQUAL(read_at(owner(BACKUP)), NOT_READ);
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	CU_ASSERT_EQUAL(read_beside(0), NOT_READ);
	withholds = false;
	pass(500);
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), '2');
	unit_cluster_destroy(&cluster);
}

static void a_miss_is_read_only_when_the_replica_has_the_delete(void)
{
	begin();
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_DELETE, KEY, NULL)));
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	CU_ASSERT_EQUAL(read_beside(0), NOT_READ);
	withholds = false;
	pass(500);
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), ABSENT);
	unit_cluster_destroy(&cluster);
}

static void nothing_is_read_without_both_leases(void)
{
	begin();
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), '1');
	CU_ASSERT_EQUAL(read_beside(1500), NOT_READ);
	owner(OWNER)->shared->serves_until_ms = owner(OWNER)->now_ms;
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	owner(OWNER)->shared->serves_until_ms = 0;
	withholds = true;
	pass(1500);
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	unit_cluster_destroy(&cluster);
}

static void an_expired_item_is_left_to_a_request(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, KEY, "2");

	begin();
	set.flags = WIRE_HAS_TTL;
	set.ttl_ms = 100;
	CU_ASSERT(ask(set));
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), '2');
	unit_cluster_advance(&cluster, 100);
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_write_is_read_only_when_the_replica_has_it),
		UNIT_TEST(a_miss_is_read_only_when_the_replica_has_the_delete),
		UNIT_TEST(nothing_is_read_without_both_leases),
		UNIT_TEST(an_expired_item_is_left_to_a_request),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("worker_direct_read", tests);
}
