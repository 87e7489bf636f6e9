/* SPDX-License-Identifier: BSD-3-Clause */
/* The last ten minutes: what samples say, how many are kept, and which ones a program gets. */
#include "controlplane/admin/node_history.h"

#include <string.h>

#include "tests/unit/controlplane/membership/unit_member.h"
#include "tests/unit/controlplane/table/owners_of.h"
#include "controlplane/cluster/contract.h"
#include "tests/unit/unit.h"

static struct node_history history;

/* A node that serves 'rate' operations a second, half of them reads of which every fourth finds nothing. */
static struct history_reading reading_at(uint64_t uptime_ms, uint64_t rate)
{
	uint64_t operations = uptime_ms * rate / 1000;

	return (struct history_reading){ .uptime_ms = uptime_ms,
					 .operations = operations,
					 .gets = operations / 2,
					 .get_misses = operations / 8,
					 .epochs = 64,
					 .now = { .items = 70, .item_bytes = 7000 } };
}

/* Samples until 'count' are taken, at 1000 operations a second. */
static void run(uint32_t count)
{
	memset(&history, 0, sizeof(history));
	for (uint32_t i = 0; i <= count; i++) {
		const struct history_reading reading = reading_at((i + 1) * UINT64_C(2000), 1000);

		node_history_add(&history, &reading);
	}
}

static json_int_t integer_of(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);

	CU_ASSERT_TRUE(json_is_integer(value));
	return json_integer_value(value);
}

static void a_sample_says_what_happened_since_the_one_before(void)
{
	struct history_reading reading = reading_at(2000, 1000);
	const json_t *sample, *cluster;
	json_t *json;

	memset(&history, 0, sizeof(history));
	node_history_add(&history, &reading);
	CU_ASSERT_EQUAL(history.count, 0);
	reading = reading_at(4000, 1000);
	reading.now.moving = 2;
	reading.epochs = 67;
	reading.now.others = (struct node_load){ 30, 3000, 500 };
	node_history_add(&history, &reading);
	json = node_history_json(&history, 0);
	sample = json_array_get(json_object_get(json, "samples"), 0);
	cluster = json_object_get(sample, "cluster");
	CU_ASSERT_EQUAL(integer_of(sample, "uptime_ms"), 4000);
	CU_ASSERT_EQUAL(integer_of(sample, "operations_per_s"), 1000);
	CU_ASSERT_DOUBLE_EQUAL(json_real_value(json_object_get(sample, "hit_ratio")), 0.75, 0.001);
	CU_ASSERT_EQUAL(integer_of(sample, "items"), 70);
	CU_ASSERT_EQUAL(integer_of(sample, "moving"), 2);
	CU_ASSERT_EQUAL(integer_of(sample, "moved"), 3);
	CU_ASSERT_EQUAL(integer_of(cluster, "operations_per_s"), 1500);
	CU_ASSERT_EQUAL(integer_of(cluster, "items"), 100);
	CU_ASSERT_EQUAL(integer_of(cluster, "item_bytes"), 10000);
	json_decref(json);
}

/* Of 100 new requests 98 took 9 us and 2 took 2 ms; what was before does not count. */
static void times_are_those_since_the_sample_before(void)
{
	struct history_reading reading = reading_at(2000, 1000);
	struct request_histogram *times = &reading.times;
	const struct history_sample *sample = &history.samples[0];

	memset(&history, 0, sizeof(history));
	request_histogram_record(times, request_time_bucket(50000000), 50000000, 1000);
	node_history_add(&history, &reading);
	reading.uptime_ms = 4000;
	request_histogram_record(times, request_time_bucket(9000), 9000, 98);
	request_histogram_record(times, request_time_bucket(2000000), 2000000, 2);
	node_history_add(&history, &reading);
	CU_ASSERT(sample->p50_ns > 8000 && sample->p50_ns <= 10000);
	CU_ASSERT(sample->p99_ns > 1500000 && sample->p99_ns <= 2000000);
	reading.uptime_ms = 6000;
	node_history_add(&history, &reading);
	CU_ASSERT_EQUAL(history.samples[1].p99_ns, 0);
}

static void without_reads_there_is_no_hit_ratio(void)
{
	struct history_reading reading = { .uptime_ms = 1000 };
	json_t *json;

	memset(&history, 0, sizeof(history));
	node_history_add(&history, &reading);
	reading.uptime_ms = 3000;
	node_history_add(&history, &reading);
	json = node_history_json(&history, 0);
	CU_ASSERT_TRUE(json_is_null(
		json_object_get(json_array_get(json_object_get(json, "samples"), 0), "hit_ratio")));
	json_decref(json);
}

/* The uptimes of the first and the last sample behind 'after_ms'; returns how many there are. */
static size_t samples_after(uint64_t after_ms, json_int_t *first, json_int_t *last)
{
	json_t *json = node_history_json(&history, after_ms);
	const json_t *samples = json_object_get(json, "samples");
	size_t count = json_array_size(samples);

	*first = count ? integer_of(json_array_get(samples, 0), "uptime_ms") : 0;
	*last = count ? integer_of(json_array_get(samples, count - 1), "uptime_ms") : 0;
	json_decref(json);
	return count;
}

static void ten_minutes_are_kept(void)
{
	json_int_t first, last;

	run(NODE_HISTORY_SAMPLES + 5);
	CU_ASSERT_EQUAL(samples_after(0, &first, &last), NODE_HISTORY_SAMPLES);
	CU_ASSERT_EQUAL(first, 7 * 2000);
	CU_ASSERT_EQUAL(last, (NODE_HISTORY_SAMPLES + 6) * 2000);
	CU_ASSERT_EQUAL(last - first + NODE_HISTORY_INTERVAL_MS, 600000);
}

static void a_program_gets_what_it_has_not_yet(void)
{
	json_int_t first, last;

	run(10);
	CU_ASSERT_EQUAL(samples_after(18000, &first, &last), 2);
	CU_ASSERT_EQUAL(first, 20000);
	CU_ASSERT_EQUAL(samples_after(22000, &first, &last), 0);
	/* of a time before the node was started again */
	CU_ASSERT_EQUAL(samples_after(22001, &first, &last), 10);
}

/* The status of a request with 'query'; 0 is success. */
static int status_of(const char *query)
{
	const struct admin_request request = { .path = "/v1/history", .query = query };
	struct admin_reply reply = { 0 };

	node_history_routes[0].handle(&history, &request, &reply);
	CU_ASSERT_PTR_NOT_NULL(reply.json);
	json_decref(reply.json);
	return reply.status;
}

static void parameters_are_read_strictly(void)
{
	run(1);
	CU_ASSERT_EQUAL(status_of(NULL), 0);
	CU_ASSERT_EQUAL(status_of(""), 0);
	CU_ASSERT_EQUAL(status_of("after=2000"), 0);
	CU_ASSERT_EQUAL(status_of("after="), 400);
	CU_ASSERT_EQUAL(status_of("after=-1"), 400);
	CU_ASSERT_EQUAL(status_of("after=1x"), 400);
	CU_ASSERT_EQUAL(status_of("after=99999999999999999999"), 400);
	CU_ASSERT_EQUAL(status_of("before=1"), 400);
}

/* ---- what a node and its members say ---- */

static void step(struct membership *members, const struct membership_event *event)
{
	struct membership_actions actions;

	membership_step(members, 1000, event, &actions);
}

/* It says that it has a load, and that it gives partition 3 away. */
static struct node node_of(const char *name)
{
	struct node node = unit_member(name);

	node.load = (struct node_load){ 10, 100, 1000 };
	partition_set_add(&node.migrating_partitions, 3);
	return node;
}

static void hear(struct membership *members, const char *name)
{
	const struct node node = node_of(name);

	step(members, &(struct membership_event){ .kind = MEMBERSHIP_RECORD,
						  .node = &node,
						  .record = (const uint8_t *)"r",
						  .record_size = 1 });
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_instance *instance)
{
	(void)cluster;
	return instance->id == node_id_of_name("d");
}

/* Of four members one is dead, and the process of another has ended. What they said no longer counts. */
static void the_living_members_are_counted(void)
{
	const struct membership_options options = { .seed = 1, .node_count_max = 16 };
	const struct node self = node_of("a");
	const struct membership_rumor dead = { .id = node_id_of_name("c"),
					       .generation = 1,
					       .incarnation = 1,
					       .kind = RUMOR_DEAD,
					       .from_count = 1,
					       .from = { self.id } };
	static struct node_report report = { .uptime_ms = 5000,
					     .operations = 9,
					     .worker_count = 1 };
	struct membership *members;
	struct history_reading reading;
	struct partition_map map;

	CU_ASSERT_EQUAL_FATAL(membership_create(&members, &options, &self, 1000), 0);
	hear(members, "b");
	hear(members, "c");
	hear(members, "d");
	step(members, &(struct membership_event){ .kind = MEMBERSHIP_RUMOR, .rumor = &dead });
	partition_map_init(&map, 64);
	partition_map_bootstrap(&map, self.id);
	partition_map_set(&map, &(struct partition_owner){ 7, 6, node_id_of_name("b") });
	report.workers[0].status.shard.items = 42;
	history_reading_make(&reading, &report, NULL, members, owners_of(&map));
	CU_ASSERT_EQUAL(reading.uptime_ms, 5000);
	CU_ASSERT_EQUAL(reading.operations, 9);
	CU_ASSERT_EQUAL(reading.now.items, 42);
	CU_ASSERT_EQUAL(reading.now.moving, 2);
	CU_ASSERT_EQUAL(reading.now.others.items, 10);
	CU_ASSERT_EQUAL(reading.now.others.operations_per_s, 1000);
	CU_ASSERT_EQUAL(reading.epochs, 63 + partition_map_epoch(&map, 7));
	membership_destroy(members);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_sample_says_what_happened_since_the_one_before),
		UNIT_TEST(times_are_those_since_the_sample_before),
		UNIT_TEST(without_reads_there_is_no_hit_ratio),
		UNIT_TEST(ten_minutes_are_kept),
		UNIT_TEST(a_program_gets_what_it_has_not_yet),
		UNIT_TEST(parameters_are_read_strictly),
		UNIT_TEST(the_living_members_are_counted),
		{ NULL, NULL },
	};

	return unit_run("node_history", tests);
}
