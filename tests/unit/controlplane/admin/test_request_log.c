/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node knows of its requests, and tells of them, over workers that the test plays. */
#include "controlplane/admin/request_log.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/routes/request_json.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/core/request_local.h"
#include "tests/unit/unit.h"

#define WORKERS 2u

/* What the played data plane says. Stands behind the 'dataplane' pointer. */
struct played {
	struct request_times times;
	uint64_t executed[WORKERS];
	uint32_t note_count[WORKERS];
	struct request_note notes[WORKERS][REQUEST_NOTES_MAX];
	uint32_t slow_us;
};

struct fixture {
	uint64_t now_ms;
	struct world world;
	struct played played;
	struct request_log *log;
};

static void played_times(const struct dataplane *dataplane, struct request_times *sums)
{
	*sums = ((const struct played *)(const void *)dataplane)->times;
}

static uint64_t played_executed(const struct dataplane *dataplane, uint32_t worker)
{
	return ((const struct played *)(const void *)dataplane)->executed[worker];
}

static uint32_t played_notes(struct dataplane *dataplane, uint32_t worker,
			     struct request_note *notes)
{
	struct played *played = (struct played *)(void *)dataplane;
	uint32_t count = played->note_count[worker];

	memcpy(notes, played->notes[worker], count * sizeof(*notes));
	played->note_count[worker] = 0;
	return count;
}

static void played_slow(struct dataplane *dataplane, uint32_t us)
{
	((struct played *)(void *)dataplane)->slow_us = us;
}

static uint64_t clock_read(void *context)
{
	return *(uint64_t *)context;
}

static void random_read(void *context, void *bytes, size_t size)
{
	(void)context;
	memset(bytes, 7, size);
}

static struct fixture *fixture_create(void)
{
	struct fixture *f = calloc(1, sizeof(*f));
	const struct request_source source = {
		.times = played_times,
		.take_notes = played_notes,
		.executed = played_executed,
		.set_slow = played_slow,
		.dataplane = (struct dataplane *)(void *)&f->played,
		.worker_count = WORKERS,
	};

	f->now_ms = 100000;
	f->world = (struct world){ .now_ms = clock_read,
				   .random_bytes = random_read,
				   .context = &f->now_ms };
	f->log = request_log_create(&source, &f->world);
	CU_ASSERT_PTR_NOT_NULL_FATAL(f->log);
	return f;
}

static void fixture_destroy(struct fixture *f)
{
	request_log_destroy(f->log);
	free(f);
}

static struct request_note *note(struct fixture *f, uint32_t worker, enum request_note_kind kind,
				 const char *key)
{
	struct request_note *new = &f->played.notes[worker][f->played.note_count[worker]++];

	*new = (struct request_note){ .kind = (uint8_t)kind,
				      .opcode = WIRE_GET,
				      .request_count = 1,
				      .client = node_address_ipv4(0x0a4d0001, 4000),
				      .key_size = (uint8_t)strlen(key) };
	memcpy(new->key, key, new->key_size);
	return new;
}

static void answer(struct fixture *f, uint64_t ns, uint64_t count)
{
	request_histogram_record(&f->played.times.of[0], request_time_bucket(ns), ns, count);
}

static void pass(struct fixture *f, uint32_t seconds)
{
	for (; seconds > 0; seconds--) {
		f->now_ms += 1000;
		request_log_look(f->log);
	}
}

/* ---- times ---- */

static void recent_times_are_those_of_the_last_seconds(void)
{
	struct fixture *f = fixture_create();
	static struct request_times recent;

	answer(f, 1000, 10);
	CU_ASSERT_EQUAL(request_log_recent(f->log, &recent), 0);
	CU_ASSERT_EQUAL(request_histogram_count(&recent.of[0]), 10);
	pass(f, 7);
	answer(f, 5000000, 3);
	CU_ASSERT_EQUAL(request_log_recent(f->log, &recent), 7000);
	CU_ASSERT_EQUAL(request_histogram_count(&recent.of[0]), 13);
	pass(f, 3);
	CU_ASSERT_EQUAL(request_log_recent(f->log, &recent), 5000);
	CU_ASSERT_EQUAL(request_histogram_count(&recent.of[0]), 3);
	pass(f, 20);
	request_log_recent(f->log, &recent);
	CU_ASSERT_EQUAL(request_histogram_count(&recent.of[0]), 0);
	request_log_total(f->log, &recent);
	CU_ASSERT_EQUAL(request_histogram_count(&recent.of[0]), 13);
	fixture_destroy(f);
}

static void times_are_told_in_microseconds(void)
{
	struct fixture *f = fixture_create();
	json_t *json, *times;

	answer(f, 2000, 99);
	answer(f, 10000000, 1);
	json = request_times_json(f->log);
	times = json_object_get(json_object_get(json, "recent"), "times");
	CU_ASSERT_EQUAL_FATAL(json_array_size(times), 2);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(json_array_get(times, 0), "name")),
			       "all");
	times = json_array_get(times, 1);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(times, "name")), "get");
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(times, "count")), 100);
	CU_ASSERT_DOUBLE_EQUAL(json_number_value(json_object_get(times, "mean_us")), 101.98, 0.01);
	CU_ASSERT_DOUBLE_EQUAL(json_number_value(json_object_get(times, "p99_us")), 2, 0.01);
	CU_ASSERT_TRUE(json_number_value(json_object_get(times, "p999_us")) > 8000);
	json_decref(json);
	fixture_destroy(f);
}

/* ---- slow requests ---- */

static void slow_requests_are_kept_and_forgotten(void)
{
	struct fixture *f = fixture_create();

	CU_ASSERT_EQUAL(f->played.slow_us, SLOW_LIMIT_US_DEFAULT);
	CU_ASSERT_PTR_NULL(request_log_slow(f->log, 0));
	for (uint32_t i = 0; i < SLOW_REQUESTS_MAX + 2; i++) {
		note(f, i % WORKERS, REQUEST_NOTE_WORKER, "key")->us = i;
		pass(f, 1);
	}
	CU_ASSERT_EQUAL(request_log_slow(f->log, 0)->us, SLOW_REQUESTS_MAX + 1);
	CU_ASSERT_EQUAL(request_log_slow(f->log, SLOW_REQUESTS_MAX - 1)->us, 2);
	CU_ASSERT_PTR_NULL(request_log_slow(f->log, SLOW_REQUESTS_MAX));
	request_log_clear_slow(f->log);
	CU_ASSERT_PTR_NULL(request_log_slow(f->log, 0));
	request_log_set_limit_us(f->log, 0);
	CU_ASSERT_EQUAL(f->played.slow_us, 0);
	CU_ASSERT_EQUAL(request_log_limit_us(f->log), 0);
	fixture_destroy(f);
}

static const char *text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

static void slow_requests_say_who_asked_for_what(void)
{
	struct fixture *f = fixture_create();
	struct request_note *slow = note(f, 0, REQUEST_NOTE_MOVE, "\xff\n");
	json_t *json, *requests;
	size_t size;
	char *key;

	slow->opcode = WIRE_SET;
	note(f, 0, REQUEST_NOTE_WORKER, "key")->client =
		node_address_ipv4(REQUEST_LOCAL_IPV4, 4000);
	note(f, 0, REQUEST_NOTE_WORKER, "")->request_count = 32; /* nobody knows any more */
	pass(f, 1);
	json = slow_requests_json(f->log, slow_requests_tcp_name(false, true));
	requests = json_object_get(json, "requests");
	CU_ASSERT_EQUAL_FATAL(json_array_size(requests), 3);
	CU_ASSERT_TRUE(json_is_null(json_object_get(json_array_get(requests, 0), "operation")));
	CU_ASSERT_TRUE(json_is_null(json_object_get(json_array_get(requests, 0), "client")));
	CU_ASSERT_PTR_NULL(json_object_get(json_array_get(requests, 0), "key"));
	CU_ASSERT_EQUAL(
		json_integer_value(json_object_get(json_array_get(requests, 0), "requests")), 32);
	CU_ASSERT_STRING_EQUAL(text_of(json_array_get(requests, 1), "client"), "Redis");
	CU_ASSERT_STRING_EQUAL(slow_requests_tcp_name(true, false), "memcached");
	CU_ASSERT_STRING_EQUAL(slow_requests_tcp_name(true, true), "TCP");
	CU_ASSERT_STRING_EQUAL(text_of(json_array_get(requests, 1), "cause"), "worker");
	CU_ASSERT_STRING_EQUAL(text_of(json_array_get(requests, 2), "client"), "10.77.0.1:4000");
	CU_ASSERT_STRING_EQUAL(text_of(json_array_get(requests, 2), "operation"), "set");
	CU_ASSERT_STRING_EQUAL(text_of(json_array_get(requests, 2), "cause"), "move");
	key = json_bytes_get(json_array_get(requests, 2), "key", &size);
	CU_ASSERT_TRUE(key && size == 2 && memcmp(key, "\xff\n", 2) == 0);
	free(key);
	json_decref(json);
	fixture_destroy(f);
}

static void a_slow_request_with_an_unknown_opcode_has_no_name(void)
{
	static const uint8_t opcodes[] = { 0, WIRE_OPCODE_COUNT, UINT8_MAX };
	struct fixture *f = fixture_create();
	json_t *json;

	for (size_t i = 0; i < sizeof(opcodes); i++)
		note(f, 0, REQUEST_NOTE_WORKER, "key")->opcode = opcodes[i];
	pass(f, 1);
	json = slow_requests_json(f->log, slow_requests_tcp_name(false, true));
	for (size_t i = 0; i < sizeof(opcodes); i++) {
		const json_t *request = json_array_get(json_object_get(json, "requests"), i);

		CU_ASSERT_TRUE(json_is_null(json_object_get(request, "operation")));
	}
	json_decref(json);
	fixture_destroy(f);
}

/* ---- hot keys ---- */

/* Worker 0 executes 1,000 operations a second and 3 of 4 for one key, worker 1 executes 100 for another one. */
static void work(struct fixture *f, uint32_t seconds)
{
	for (; seconds > 0; seconds--) {
		f->played.executed[0] += 1000;
		f->played.executed[1] += 100;
		for (uint32_t i = 0; i < 4; i++)
			note(f, 0, REQUEST_NOTE_KEY, i < 3 ? "hot" : "warm");
		note(f, 1, REQUEST_NOTE_KEY, "lonely");
		pass(f, 1);
	}
}

static void a_sample_stands_for_as_many_requests_as_its_worker_had(void)
{
	struct fixture *f = fixture_create();
	struct hot_key keys[8];

	CU_ASSERT_EQUAL(request_log_hot(f->log, keys, 8), 0);
	work(f, 30);
	CU_ASSERT_EQUAL_FATAL(request_log_hot(f->log, keys, 8), 3);
	CU_ASSERT_EQUAL(memcmp(keys[0].key.key, "hot", 3), 0);
	CU_ASSERT_DOUBLE_EQUAL(keys[0].per_second, 750, 0.1);
	CU_ASSERT_DOUBLE_EQUAL(keys[1].per_second, 250, 0.1);
	CU_ASSERT_DOUBLE_EQUAL(keys[2].per_second, 100, 0.1);
	CU_ASSERT_DOUBLE_EQUAL(request_log_operations_per_s(f->log), 1100, 0.1);
	CU_ASSERT_EQUAL(request_log_hot(f->log, keys, 1), 1);
	fixture_destroy(f);
}

static void what_was_hot_is_forgotten(void)
{
	struct fixture *f = fixture_create();
	struct hot_key keys[8];

	work(f, 10);
	pass(f, 60);
	CU_ASSERT_TRUE(request_log_hot(f->log, keys, 8) == 0 || keys[0].per_second < 10);
	for (uint32_t i = 0; i < 30; i++) {
		f->played.executed[0] += 1000;
		note(f, 0, REQUEST_NOTE_KEY, "new");
		pass(f, 1);
	}
	CU_ASSERT_TRUE_FATAL(request_log_hot(f->log, keys, 8) >= 1);
	CU_ASSERT_EQUAL(memcmp(keys[0].key.key, "new", 3), 0);
	fixture_destroy(f);
}

/* Worker 0 executes 1,000 operations a second, all for 'key', and takes a sample every 3 ms. */
static void be_busy(struct fixture *f, const char *key, uint32_t seconds)
{
	for (; seconds > 0; seconds--) {
		f->played.executed[0] += 1000;
		for (uint32_t i = 0; i < 333; i++)
			note(f, 0, REQUEST_NOTE_KEY, key);
		pass(f, 1);
	}
}

static void a_key_that_becomes_hot_leads_within_seconds(void)
{
	struct fixture *f = fixture_create();
	struct hot_key key;

	be_busy(f, "old", 60);
	be_busy(f, "new", 3);
	CU_ASSERT_EQUAL_FATAL(request_log_hot(f->log, &key, 1), 1);
	CU_ASSERT_EQUAL(memcmp(key.key.key, "new", 3), 0);
	be_busy(f, "new", 7);
	CU_ASSERT_EQUAL_FATAL(request_log_hot(f->log, &key, 1), 1);
	CU_ASSERT_DOUBLE_EQUAL(key.per_second, 1000, 100);
	fixture_destroy(f);
}

/* ---- several nodes ---- */

static void answers_of_nodes_become_one_list(void)
{
	json_t *answers = json_loads(
		"[{\"name\": \"a\", \"body\": {\"operations_per_s\": 10, \"keys\": ["
		"   {\"key\": \"x\", \"per_second\": 7}, {\"key\": \"y\", \"per_second\": 1}]}},"
		" {\"name\": \"b\", \"error\": \"it is older\"},"
		" {\"name\": \"c\", \"body\": {\"operations_per_s\": 5, \"keys\": ["
		"   {\"key\": \"z\", \"per_second\": 5}]}}]",
		0, NULL);
	json_t *expected = json_loads(
		"{\"operations_per_s\": 15.0, \"keys\": ["
		"   {\"key\": \"x\", \"per_second\": 7, \"node\": \"a\"},"
		"   {\"key\": \"z\", \"per_second\": 5, \"node\": \"c\"},"
		"   {\"key\": \"y\", \"per_second\": 1, \"node\": \"a\"}],"
		" \"nodes\": [{\"name\": \"a\", \"error\": null}, {\"name\": \"b\", \"error\": "
		"\"it is older\"}, {\"name\": \"c\", \"error\": null}]}",
		0, NULL);
	json_t *merged = hot_keys_merge_json(answers);

	CU_ASSERT_TRUE(expected && json_equal(merged, expected));
	json_decref(merged);
	json_decref(expected);
	json_decref(answers);
}

/* A node with 'count' requests of 'ns' each in the last 'ms'. */
static json_t *node_with(uint64_t count, uint64_t ns, uint64_t ms, double gets, double misses)
{
	struct request_histogram times = { 0 };

	request_histogram_record(&times, request_time_bucket(ns), ns, count);
	return json_pack("{ss so}", "name", "new", REQUEST_RATES_FIELD,
			 request_rates_json(&times, ms, gets, misses));
}

static double figure(const json_t *merged, const char *name)
{
	return json_real_value(json_object_get(merged, name));
}

/* The slow node has 0.8 % of the requests of a second, but 1.6 % of those that the two nodes tell of. */
static void each_request_counts_the_same_in_the_figures_of_a_cluster(void)
{
	json_t *nodes = json_pack("[o o]", node_with(4960, 10000, 5000, 900, 0),
				  node_with(80, 1000000, 10000, 100, 100));
	json_t *merged = request_rates_merge_json(nodes);

	CU_ASSERT_DOUBLE_EQUAL(figure(merged, "p50_us"), 9, 0.02);
	CU_ASSERT_DOUBLE_EQUAL(figure(merged, "p99_us"), 10, 0.02);
	CU_ASSERT_DOUBLE_EQUAL(figure(merged, "hit_ratio"), 0.9, 1e-9);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(merged, "nodes_unmeasured")), 0);
	json_decref(merged);

	json_array_append_new(nodes, node_with(5000, 1000000, 5000, 0, 0));
	merged = request_rates_merge_json(nodes);
	CU_ASSERT_DOUBLE_EQUAL(figure(merged, "p99_us"), 996, 1);
	json_decref(merged);
	json_decref(nodes);
}

static void nodes_without_rates_are_named(void)
{
	json_t *nodes =
		json_pack("[o {ss sf sf} {ss ss}]", node_with(0, 1, 0, 0, 0), "name", "old",
			  "p99_us", 5.0, "hit_ratio", 1.0, "name", "silent", "error", "no answer");
	json_t *expected = json_pack("{sn sn sn s[ss]}", "p50_us", "p99_us", "hit_ratio",
				     "nodes_unmeasured", "old", "silent");
	json_t *merged = request_rates_merge_json(nodes);

	CU_ASSERT_TRUE(json_equal(merged, expected));
	json_decref(merged);
	json_decref(expected);
	json_decref(nodes);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(recent_times_are_those_of_the_last_seconds),
		UNIT_TEST(times_are_told_in_microseconds),
		UNIT_TEST(slow_requests_are_kept_and_forgotten),
		UNIT_TEST(slow_requests_say_who_asked_for_what),
		UNIT_TEST(a_slow_request_with_an_unknown_opcode_has_no_name),
		UNIT_TEST(a_sample_stands_for_as_many_requests_as_its_worker_had),
		UNIT_TEST(what_was_hot_is_forgotten),
		UNIT_TEST(a_key_that_becomes_hot_leads_within_seconds),
		UNIT_TEST(answers_of_nodes_become_one_list),
		UNIT_TEST(each_request_counts_the_same_in_the_figures_of_a_cluster),
		UNIT_TEST(nodes_without_rates_are_named),
		{ 0 },
	};

	return unit_run("request_log", tests);
}
