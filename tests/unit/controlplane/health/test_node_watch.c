/* SPDX-License-Identifier: BSD-3-Clause */
/* Rates and stalled workers, and the pages made of them, over a data plane that the test plays. */
#include "controlplane/admin/routes/admin_routes.h"
#include "controlplane/admin/metrics_page.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/membership/node_health.h"
#include "storage/base/key.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define WORKERS 2u

/* What the played data plane says. Stands behind the 'dataplane' pointer. */
struct played {
	struct worker_status workers[WORKERS];
	uint64_t counters[7];
	uint64_t unsegmented;
	bool fails_to_wake;
};

static const struct played *played_of(const struct dataplane *dataplane)
{
	return (const struct played *)(const void *)dataplane;
}

static void played_worker(const struct dataplane *dataplane, uint32_t worker,
			  struct worker_status *status)
{
	*status = played_of(dataplane)->workers[worker];
}

static void played_port(const struct dataplane *dataplane, struct dataplane_port_status *status)
{
	*status = (struct dataplane_port_status){ .device = "godwit0",
						  .mac = { 2, 0, 0, 0, 0, 10 },
						  .mtu = 1500,
						  .queues = 2,
						  .link_up = true,
						  .rx_missed = 7 };
	status->unsegmented = played_of(dataplane)->unsegmented;
	status->fails_to_wake = played_of(dataplane)->fails_to_wake;
}

static const struct counter_row played_rows[] = {
	{ "op_get", offsetof(struct played, counters[0]), "GETs" },
	{ "op_set", offsetof(struct played, counters[1]), "SETs" },
	{ "drop_vlan", offsetof(struct played, counters[2]), "a VLAN tag" },
	{ "frames_received", offsetof(struct played, counters[3]), "frames" },
	{ "get_misses", offsetof(struct played, counters[4]), "not found" },
	{ "status_too_few_copies", offsetof(struct played, counters[5]), "refused" },
	{ "resp_scripts", offsetof(struct played, counters[6]), "scripts" },
};
static const struct counter_table played_table = { played_rows, 7 };

static void read_played(const void *context, uint64_t *values)
{
	counter_table_read(&played_table, context, values);
}

/* A second table behind the first one. */
static const struct counter_row more_rows[] = { { "bus_in", 0, "In." },
						{ "bus_out", sizeof(uint64_t), "Out." } };
static const struct counter_table more_table = { more_rows, 2 };

static void read_more(const void *context, uint64_t *values)
{
	static const uint64_t counts[] = { 70, 71 };

	(void)context;
	counter_table_read(&more_table, counts, values);
}

static uint64_t clock_read(void *context)
{
	return *(uint64_t *)context;
}

struct fixture {
	uint64_t now_ms;
	struct world world;
	struct log log;
	char *lines;
	size_t size;
	struct options options;
	struct played played;
	struct node_watch *watch;
	struct node_report report;
};

static void fixture_init_idling(struct fixture *f, enum idle_mode idle)
{
	memset(f, 0, sizeof(*f));
	f->now_ms = 5000;
	f->world = (struct world){ .now_ms = clock_read,
				   .unix_ms = clock_read,
				   .context = &f->now_ms };
	f->log = (struct log){ open_memstream(&f->lines, &f->size), LOG_LEVEL_INFO, &f->world };
	options_init(&f->options);
	f->watch = node_watch_create(
		&(struct node_facts){ &f->options, &f->world, &f->log, idle, true },
		&(struct node_source){ .worker_status = played_worker,
				       .port_status = played_port,
				       .dataplane =
					       (const struct dataplane *)(const void *)&f->played,
				       .worker_count = WORKERS,
				       .cipher = "openssl",
				       .counters = { { &played_table, read_played, &f->played },
						     { &more_table, read_more, NULL } } });
	CU_ASSERT_PTR_NOT_NULL_FATAL(f->watch);
}

static void fixture_init(struct fixture *f)
{
	fixture_init_idling(f, IDLE_SPIN);
}

static void fixture_fini(struct fixture *f)
{
	node_watch_destroy(f->watch);
	fclose(f->log.stream);
	free(f->lines);
}

/* Lets 'ms' pass with worker 0 beating and worker 1 beating if 'both', then samples. */
static void pass(struct fixture *f, uint64_t ms, bool both)
{
	f->now_ms += ms;
	f->played.workers[0].heartbeats += 1000;
	f->played.workers[0].busy_turns += 250;
	f->played.workers[0].busy_us += 400000;
	f->played.workers[0].packets += 2000;
	f->played.workers[0].operations += 3000;
	f->played.workers[1].heartbeats += both ? 1000 : 0;
	node_watch_sample(f->watch);
}

static bool is_in_status(struct fixture *f, const char *path)
{
	bool is_found = false;
	const json_t *entry;
	json_t *json;
	size_t i;

	node_watch_report(f->watch, &f->report);
	json = admin_status_json(&f->report);
	json_array_foreach(json_object_get(json, "slow_paths"), i, entry)
	{
		is_found |= strcmp(json_string_value(json_object_get(entry, "name")), path) == 0;
	}
	json_decref(json);
	return is_found;
}

static uint32_t times_logged(struct fixture *f, const char *text)
{
	uint32_t count = 0;

	fflush(f->log.stream);
	for (const char *at = f->lines; (at = strstr(at, text)); at++)
		count++;
	return count;
}

static void a_fast_path_that_is_off_is_logged_once_and_shown(void)
{
	struct fixture f;

	fixture_init(&f);
	pass(&f, 1000, true);
	CU_ASSERT_EQUAL(is_in_status(&f, "aes"), !key_has_aes());
	CU_ASSERT(!is_in_status(&f, "index") && !is_in_status(&f, "udp_segmentation"));
	f.played.workers[0].shard.is_index_plain = true;
	f.played.unsegmented = 1;
	pass(&f, 1000, true);
	pass(&f, 59000, true);
	CU_ASSERT(is_in_status(&f, "index") && is_in_status(&f, "udp_segmentation"));
	pass(&f, 1000, true);
	CU_ASSERT(is_in_status(&f, "index") && !is_in_status(&f, "udp_segmentation"));
	CU_ASSERT_STRING_EQUAL(f.report.uses.index, "plain");
	CU_ASSERT_EQUAL(times_logged(&f, "is off path=index"), 1);
	CU_ASSERT_EQUAL(times_logged(&f, "is off path=udp_segmentation"), 1);
	CU_ASSERT_EQUAL(times_logged(&f, "is on again path=udp_segmentation"), 1);
	fixture_fini(&f);
}

static void a_port_that_fails_to_wake_is_shown_if_workers_sleep(void)
{
	static const enum idle_mode modes[] = { IDLE_ADAPTIVE, IDLE_SPIN };

	for (uint32_t i = 0; i < 2; i++) {
		bool sleeps = modes[i] == IDLE_ADAPTIVE;
		struct fixture f;

		fixture_init_idling(&f, modes[i]);
		pass(&f, 1000, true);
		CU_ASSERT_FALSE(is_in_status(&f, "port_wake"));
		f.played.fails_to_wake = true;
		pass(&f, 1000, true);
		pass(&f, 1000, true);
		CU_ASSERT_EQUAL(is_in_status(&f, "port_wake"), sleeps);
		CU_ASSERT_EQUAL(times_logged(&f, "is off path=port_wake"), sleeps);
		fixture_fini(&f);
	}
}

static void a_worker_near_its_limit_of_items_is_told_once(void)
{
	const char *line;
	struct fixture f;

	fixture_init(&f);
	f.played.workers[0].shard.pool.items = 200000000;
	f.played.workers[1].shard.pool.items = 230000000;
	pass(&f, 1000, true);
	pass(&f, 1000, true);
	fflush(f.log.stream);
	line = strstr(f.lines, "raise data.workers");
	CU_ASSERT_PTR_NOT_NULL_FATAL(line);
	CU_ASSERT_PTR_NOT_NULL(strstr(line, "worker=1 items=230000000 limit=268435455"));
	CU_ASSERT_PTR_NULL(strstr(line + 1, "raise data.workers"));
	fixture_fini(&f);
}

static void rates_are_those_of_the_last_interval(void)
{
	struct fixture f;

	fixture_init(&f);
	pass(&f, 1000, true);
	f.played.counters[0] = 500;
	f.played.counters[1] = 100;
	pass(&f, 500, true);
	f.played.counters[0] = 501; /* after the sample: in the value, not in the rate */
	node_watch_report(f.watch, &f.report);
	CU_ASSERT_EQUAL(f.report.counters[0].value, 501);
	CU_ASSERT_EQUAL(f.report.counter_count, 9);
	CU_ASSERT_STRING_EQUAL(f.report.counters[7].name, "bus_in");
	CU_ASSERT_EQUAL(f.report.counters[7].value, 70);
	CU_ASSERT_STRING_EQUAL(f.report.counters[8].help, "Out.");
	CU_ASSERT_EQUAL(f.report.counters[8].value, 71);
	CU_ASSERT_DOUBLE_EQUAL(f.report.counters[0].per_second, 1000, 0.01);
	CU_ASSERT_DOUBLE_EQUAL(f.report.operations_per_s, 1200, 0.01);
	CU_ASSERT_DOUBLE_EQUAL(f.report.workers[0].turns_per_s, 2000, 0.01);
	CU_ASSERT_DOUBLE_EQUAL(f.report.workers[0].busy_share, 0.8, 0.001);
	CU_ASSERT_DOUBLE_EQUAL(f.report.workers[0].mean_burst, 8, 0.001);
	CU_ASSERT_DOUBLE_EQUAL(f.report.workers[0].operations_per_s, 6000, 0.01);
	CU_ASSERT_DOUBLE_EQUAL(f.report.workers[1].mean_burst, 0, 0.001);
	CU_ASSERT_EQUAL(f.report.uptime_ms, 1500);
	CU_ASSERT_STRING_EQUAL(f.report.state, "ready");
	fixture_fini(&f);
}

static void before_the_first_interval_rates_are_zero(void)
{
	struct fixture f;

	fixture_init(&f);
	f.played.counters[0] = 10;
	node_watch_report(f.watch, &f.report);
	CU_ASSERT_EQUAL(f.report.counters[0].value, 10);
	CU_ASSERT_DOUBLE_EQUAL(f.report.counters[0].per_second, 0, 0);
	fixture_fini(&f);
}

static void a_worker_without_heartbeat_is_told_once_and_its_return_too(void)
{
	struct fixture f;

	fixture_init(&f);
	pass(&f, 1000, true);
	pass(&f, 1000, false);
	node_watch_report(f.watch, &f.report);
	CU_ASSERT_EQUAL(f.report.workers[1].stalled_ms, 0);
	pass(&f, 1000, false);
	pass(&f, 1000, false);
	node_watch_report(f.watch, &f.report);
	CU_ASSERT_EQUAL(f.report.workers[1].stalled_ms, 3000);
	CU_ASSERT_EQUAL(f.report.workers[0].stalled_ms, 0);
	CU_ASSERT_STRING_EQUAL(f.report.state, "stalled");
	pass(&f, 1000, true);
	node_watch_report(f.watch, &f.report);
	CU_ASSERT_STRING_EQUAL(f.report.state, "ready");
	CU_ASSERT_STRING_EQUAL(
		f.lines,
		"1970-01-01T00:00:08.000Z error worker: is stalled and answers no requests: check "
		"whether another program uses its CPU, otherwise restart the node worker=1 "
		"for_ms=2000\n"
		"1970-01-01T00:00:10.000Z warning worker: runs again worker=1 stalled_ms=4000\n");
	fixture_fini(&f);
}

static void a_counter_that_grows_is_told_once_and_when_it_is_over(void)
{
	struct fixture f;

	fixture_init(&f);
	pass(&f, 1000, true);
	for (uint32_t i = 0; i < 100; i++) {
		f.played.counters[5] += 10;
		pass(&f, 1000, true);
	}
	for (uint32_t i = 0; i < 100; i++)
		pass(&f, 1000, true);
	CU_ASSERT_STRING_EQUAL(
		f.lines,
		"1970-01-01T00:00:07.000Z warning copies: too few are in step, so writes are "
		"refused: run godwitctl cluster check count=10 cluster.copies_min=1\n"
		"1970-01-01T00:02:16.000Z info copies: has refused no write lately count=1000 "
		"for_s=99\n");
	fixture_fini(&f);
}

static void the_share_of_reads_that_found_something_is_told(void)
{
	struct fixture f;
	json_t *json;

	fixture_init(&f);
	node_watch_report(f.watch, &f.report);
	json = admin_status_json(&f.report);
	CU_ASSERT_TRUE(json_is_null(json_object_get(json_object_get(json, "gets"), "hit_ratio")));
	json_decref(json);
	f.played.counters[0] = 40;
	f.played.counters[4] = 10;
	node_watch_report(f.watch, &f.report);
	json = admin_status_json(&f.report);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_object_get(json, "gets"), "hits")),
			30);
	CU_ASSERT_DOUBLE_EQUAL(
		json_real_value(json_object_get(json_object_get(json, "gets"), "hit_ratio")), 0.75,
		0.001);
	json_decref(json);
	fixture_fini(&f);
}

static void the_status_page_holds_every_number(void)
{
	struct fixture f;
	json_t *json;
	const json_t *worker;

	fixture_init(&f);
	f.played.workers[1].sessions = 3;
	f.played.workers[1].shard.items = 42;
	f.played.workers[1].shard.pool.bytes_allocated = 4096;
	node_watch_report(f.watch, &f.report);
	json = admin_status_json(&f.report);
	CU_ASSERT_PTR_NOT_NULL_FATAL(json);
	CU_ASSERT_STRING_EQUAL(
		json_string_value(json_object_get(json_object_get(json, "data"), "address")),
		"10.77.0.2");
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(json, "sessions")), 3);
	CU_ASSERT_EQUAL(
		json_integer_value(json_object_get(json_object_get(json, "items"), "count")), 42);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_object_get(json, "memory"),
							   "allocated_bytes")),
			4096);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(json, "workers")), WORKERS);
	worker = json_array_get(json_object_get(json, "workers"), 1);
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(worker, "lcore")), 2);
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(worker, "state")), "ok");
	json_decref(json);
	json = admin_counters_json(&f.report);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(json, "counters")), 9);
	json_decref(json);
	fixture_fini(&f);
}

static void the_metrics_page_groups_counters_by_prefix(void)
{
	struct evbuffer *page = evbuffer_new();
	struct fixture f;
	const char *text;

	fixture_init(&f);
	f.played.counters[0] = 11;
	f.played.counters[2] = 22;
	f.played.counters[3] = 33;
	f.played.workers[1].shard.items = 8000001;
	node_watch_report(f.watch, &f.report);
	metrics_page_write(&f.report, &(struct metrics_text){ .buffer = page });
	evbuffer_add(page, "", 1);
	text = (const char *)evbuffer_pullup(page, -1);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "# HELP godwit_operations_total Operations executed.\n"
					    "# TYPE godwit_operations_total counter\n"
					    "godwit_operations_total{operation=\"get\"} 11\n"
					    "godwit_operations_total{operation=\"set\"} 0\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "godwit_dropped_total{reason=\"vlan\"} 22\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "# TYPE godwit_frames_received_total counter\n"
					    "godwit_frames_received_total 33\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "godwit_items{worker=\"1\"} 8000001\n"));
	CU_ASSERT_PTR_NOT_NULL(
		strstr(text, "godwit_info{node=\"godwit\",version=\"" GODWIT_VERSION "\"} 1\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "godwit_port_missed_total 7\n"));
	evbuffer_free(page);
	fixture_fini(&f);
}

static void only_busy_workers_beside_free_cpus_are_too_few(void)
{
	struct fixture f;

	fixture_init(&f);
	for (uint32_t second = 1; second <= 40; second++) {
		f.played.workers[0].busy_us += 600000;
		f.played.workers[1].busy_us += second <= 10 ? 900000 : 0;
		pass(&f, 1000, true);
		CU_ASSERT_EQUAL(node_watch_lacks_workers(f.watch, 1), second >= 10 && second <= 32);
		CU_ASSERT_FALSE(node_watch_lacks_workers(f.watch, 0));
	}
	fixture_fini(&f);
}

/* Plays a second in which a worker makes 'turns' turns for 'operations', in 'busy_us'. */
static void work(struct fixture *f, uint32_t worker, uint64_t busy_us, uint64_t turns,
		 uint64_t operations)
{
	f->played.workers[worker].busy_us += busy_us;
	f->played.workers[worker].heartbeats += turns;
	f->played.workers[worker].operations += operations;
}

static void a_node_is_saturated_while_requests_queue_at_all_its_workers(void)
{
	static struct node_report report;
	struct fixture f;

	fixture_init(&f);
	for (uint32_t second = 1; second <= 80; second++) {
		work(&f, 0, 950000, 1000, 100000);
		if (second > 30 && second <= 60)
			work(&f, 1, 950000, 1000, 100000);
		else if (second <= 30) /* It polls, and is always busy with single requests. */
			work(&f, 1, 990000, 1000000, 1500000);
		else /* It sleeps between large batches. */
			work(&f, 1, 500000, 1000, 100000);
		f.now_ms += 1000;
		node_watch_sample(f.watch);
		node_watch_report(f.watch, &report);
		CU_ASSERT_EQUAL(report.workers[0].is_saturated, second >= 24);
		CU_ASSERT_EQUAL(node_watch_is_saturated(f.watch), second >= 54 && second <= 68);
	}
	fixture_fini(&f);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_busy_workers_beside_free_cpus_are_too_few),
		UNIT_TEST(a_node_is_saturated_while_requests_queue_at_all_its_workers),
		UNIT_TEST(a_fast_path_that_is_off_is_logged_once_and_shown),
		UNIT_TEST(a_port_that_fails_to_wake_is_shown_if_workers_sleep),
		UNIT_TEST(a_worker_near_its_limit_of_items_is_told_once),
		UNIT_TEST(rates_are_those_of_the_last_interval),
		UNIT_TEST(before_the_first_interval_rates_are_zero),
		UNIT_TEST(a_worker_without_heartbeat_is_told_once_and_its_return_too),
		UNIT_TEST(a_counter_that_grows_is_told_once_and_when_it_is_over),
		UNIT_TEST(the_share_of_reads_that_found_something_is_told),
		UNIT_TEST(the_status_page_holds_every_number),
		UNIT_TEST(the_metrics_page_groups_counters_by_prefix),
		{ NULL, NULL },
	};

	return unit_run("node_watch", tests);
}
