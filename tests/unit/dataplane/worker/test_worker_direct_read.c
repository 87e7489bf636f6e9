/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that a read tells only what no failover can undo, at its worker and beside it. */
#include "dataplane/worker/worker_direct_read.h"

#include <pthread.h>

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
	return cluster.nodes[node].cores[partition % worker_count];
}

/* Asks worker 0, which does not own the key, in one request with a key of its own. */
static int request_beside(void)
{
	char own[16];
	const struct wire_request_op ops[] = { unit_operation(WIRE_GET, KEY, NULL),
					       unit_operation(WIRE_GET, key_in(0, own), NULL) };

	CU_ASSERT_FATAL(owner(OWNER)->index != 0);
	cluster.inbox_count = 0;
	unit_request_begin(&request, &client);
	unit_request_add(&request, &ops[0]);
	unit_request_add(&request, &ops[1]);
	CU_ASSERT_FATAL(send_request());
	if (reply.status == WIRE_OK)
		return reply.value[0];
	return reply.status == WIRE_NOT_FOUND ? ABSENT : NOT_READ;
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
	CU_ASSERT_EQUAL(request_beside(), '1');
	CU_ASSERT_EQUAL(read_at(owner(BACKUP)), NOT_READ);
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, KEY, "2")));
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	CU_ASSERT_EQUAL(read_beside(0), NOT_READ);
	CU_ASSERT_EQUAL(request_beside(), NOT_READ);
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
	CU_ASSERT_EQUAL(request_beside(), NOT_READ);
	withholds = false;
	pass(500);
	CU_ASSERT_EQUAL(request_beside(), ABSENT);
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
	CU_ASSERT_EQUAL(request_beside(), NOT_READ);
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
	CU_ASSERT_EQUAL(request_beside(), NOT_READ);
	CU_ASSERT_EQUAL(read_at(owner(OWNER)), NOT_READ);
	unit_cluster_destroy(&cluster);
}

static void a_flush_is_read_only_when_the_replica_has_it(void)
{
	begin();
	withholds = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_FLUSH, KEY, NULL)));
	for (uint32_t i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(request_beside(), NOT_READ);
	withholds = false;
	pass(500);
	CU_ASSERT_EQUAL(request_beside(), ABSENT);
	unit_cluster_destroy(&cluster);
}

static void a_parked_partition_is_not_read_by_older_routes(void)
{
	static struct core thread;
	struct route_table *older;

	begin();
	older = route_table_copy(owner(OWNER)->route);
	older->access[partition] = ROUTE_SERVED;
	unit_node_set_access(&cluster.nodes[OWNER], partition, ROUTE_PARKED);
	CU_ASSERT_EQUAL(read_beside(0), NOT_READ);
	thread.shared = owner(OWNER)->shared;
	thread.route = older;
	CU_ASSERT_EQUAL(read_at(&thread), NOT_READ);
	route_table_destroy(older);
	unit_cluster_destroy(&cluster);
}

/* ---- a reader in a thread of its own ---- */

/* The key goes through this cycle. No time and no grace period passes, so nothing is freed. */
static const char states[] = "1-23";
#define STEPS 200u
/* The replica may have the writes up to step 'sent', and the reader has seen those up to 'seen'. */
static uint32_t sent, seen;
static bool has_read_wrong;

static void *read_all_steps(void *core)
{
	for (uint32_t step = 0; step < STEPS; sched_yield()) {
		const int state = read_at(core);

		if (state == NOT_READ || state == states[step % 4])
			continue;
		step++;
		has_read_wrong |= state != states[step % 4] ||
				  step > __atomic_load_n(&sent, __ATOMIC_RELAXED);
		__atomic_store_n(&seen, step, __ATOMIC_RELAXED);
	}
	return NULL;
}

static void another_thread_reads_each_write_once_it_is_acknowledged(void)
{
	static struct core thread;
	const time_t deadline = time(NULL) + 60;
	pthread_t reader;

	begin();
	thread.shared = owner(OWNER)->shared;
	thread.route = owner(OWNER)->route;
	thread.now_ms = owner(OWNER)->now_ms;
	CU_ASSERT_FATAL(pthread_create(&reader, NULL, read_all_steps, &thread) == 0);
	for (uint32_t step = 1; step <= STEPS; step++) {
		const char value[] = { states[step % 4], 0 };
		const struct wire_request_op op = value[0] == ABSENT
							  ? unit_operation(WIRE_DELETE, KEY, NULL)
							  : unit_operation(WIRE_SET, KEY, value);

		withholds = true;
		unit_request_begin(&request, &client);
		unit_request_add(&request, &op);
		CU_ASSERT_EQUAL(unit_cluster_exchange(&cluster, &client, 0, &request, payload), 0);
		CU_ASSERT_EQUAL(read_beside(0), NOT_READ);
		__atomic_store_n(&sent, step, __ATOMIC_RELAXED);
		withholds = false;
		unit_cluster_release(&cluster, 0);
		unit_cluster_pump(&cluster);
		CU_ASSERT_FATAL(take() && read_beside(0) == value[0]);
		while (__atomic_load_n(&seen, __ATOMIC_RELAXED) < step && time(NULL) < deadline)
			sched_yield();
	}
	CU_ASSERT_FATAL(time(NULL) < deadline);
	pthread_join(reader, NULL);
	CU_ASSERT_FALSE(has_read_wrong);
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_write_is_read_only_when_the_replica_has_it),
		UNIT_TEST(a_miss_is_read_only_when_the_replica_has_the_delete),
		UNIT_TEST(nothing_is_read_without_both_leases),
		UNIT_TEST(an_expired_item_is_left_to_a_request),
		UNIT_TEST(a_flush_is_read_only_when_the_replica_has_it),
		UNIT_TEST(a_parked_partition_is_not_read_by_older_routes),
		UNIT_TEST(another_thread_reads_each_write_once_it_is_acknowledged),
		{ NULL, NULL },
	};

	worker_count = 4;
	unit_eal_init();
	return unit_run("worker_direct_read", tests);
}
