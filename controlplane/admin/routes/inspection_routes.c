/* SPDX-License-Identifier: BSD-3-Clause */
/* Who asks whom; and a node in a few numbers, for those who look at all of them. */
#include <stdlib.h>

#include "controlplane/admin/cluster_json.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/admin/item_census.h"
#include "controlplane/admin/routes/request_json.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/util/process_usage.h"
#include "dataplane/core/core_counters.h"

/* ---- /v1/overview ---- */

static double counter_rate(const struct node_report *report, const char *name)
{
	return node_report_counter(report, name).per_second;
}

static json_t *listener_json(const struct node_address *address)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	return address->port != 0 ? json_string(node_address_format(address, text)) : json_null();
}

static double busiest_worker(const struct node_report *report)
{
	double share = 0;

	for (uint32_t i = 0; i < report->worker_count; i++) {
		if (report->workers[i].busy_share > share)
			share = report->workers[i].busy_share;
	}
	return share;
}

static json_t *worker_loads_json(const struct node_report *report)
{
	json_t *array = json_array();

	for (uint32_t i = 0; array && i < report->worker_count; i++) {
		const struct report_worker *worker = &report->workers[i];

		json_array_append_new(array,
				      json_pack("{sf sf sf}", "busy_share", worker->busy_share,
						"operations_per_s", worker->operations_per_s,
						"mean_burst", worker->mean_burst));
	}
	return array;
}

/* 'times' has the requests of the last 'ms' milliseconds. */
static json_t *overview_of(const struct node_report *report, const struct request_histogram *times,
			   uint64_t ms)
{
	double gets = counter_rate(report, "op_get") + counter_rate(report, "op_get_and_touch");
	double misses = counter_rate(report, "get_misses");
	struct report_totals totals;

	node_report_totals(report, &totals);
	return json_pack(
		"{ss sI sf so sf sf sI sI sI sI sf sI sI so so so}", "state", report->state,
		"uptime_ms", (json_int_t)report->uptime_ms, "operations_per_s",
		report->operations_per_s, "hit_ratio", request_hit_ratio_json(gets, misses),
		"p50_us", (double)request_histogram_percentile_ns(times, 50) / 1000, "p99_us",
		(double)request_histogram_percentile_ns(times, 99) / 1000, "items",
		(json_int_t)totals.items, "item_bytes", (json_int_t)totals.item_bytes,
		"allocated_bytes", (json_int_t)totals.allocated_bytes, "limit_bytes",
		(json_int_t)report->memory_limit_bytes, "busy_share", busiest_worker(report),
		"sessions", (json_int_t)totals.sessions, "evicted", (json_int_t)totals.evicted,
		"admin_listen", listener_json(&report->admin_listen), "admin_tls_listen",
		listener_json(&report->admin_tls_listen), REQUEST_RATES_FIELD,
		request_rates_json(times, ms, gets, misses));
}

static json_t *failovers_json(const struct migrator *migrator)
{
	uint64_t now_ms;
	const struct failover_log *log = manager_failovers(migrator_manager(migrator), &now_ms);
	json_t *array = json_array();

	for (uint32_t i = 0; array && i < log->count; i++) {
		const struct failover *failover = &log->failovers[i];

		json_array_append_new(array,
				      json_pack("{ss sI sI}", "from", failover->from, "partitions",
						(json_int_t)failover->partitions, "ms_ago",
						(json_int_t)(now_ms - failover->at_ms)));
	}
	return array;
}

static json_t *partition_items_json(const struct dataplane *dataplane, uint32_t partition_count)
{
	json_t *array = json_array();

	for (uint32_t p = 0; array && p < partition_count; p++) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(dataplane, p), &stats);
		if (json_array_append_new(array, json_integer((json_int_t)stats.client_items)) !=
		    0) {
			json_decref(array);
			return NULL;
		}
	}
	return array;
}

/* Counts the operations that this node has failed for lack of memory, an owner, copies or time, or
 * because their secret was removed. Each attempt counts. The mistakes of clients do not, nor do the
 * redirections and waits of a migration.
 */
static uint64_t count_failed(const struct dataplane *dataplane, const struct node_report *report)
{
	struct core_counters sums;

	dataplane_counters(dataplane, &sums);
	return sums.values[COUNT_STATUS_NO_SPACE] + sums.values[COUNT_STATUS_UNAVAILABLE] +
	       sums.values[COUNT_STATUS_TOO_FEW_COPIES] + sums.values[COUNT_TCP_TIMEOUTS] +
	       node_report_removed_user_denials(report);
}

static json_t *overview_here(const struct inspection *inspection)
{
	struct node_report *report = malloc(sizeof(*report));
	struct request_times *recent = malloc(sizeof(*recent));
	struct request_histogram times;
	json_t *json = NULL;

	if (report && recent) {
		uint64_t ms = request_log_recent(inspection->log, recent);

		node_watch_report(inspection->watch, report);
		request_times_sum(recent, &times);
		json = overview_of(report, &times, ms);
		json_object_set_new(json, "resident_bytes",
				    json_integer((json_int_t)process_resident_bytes()));
		json_object_set_new(json, "release", json_string(report->version));
		json_object_set_new(json, "port_kind", json_string(report->port_kind));
		json_object_set_new(
			json, "failed",
			json_integer((json_int_t)count_failed(inspection->dataplane, report)));
		json_object_set_new(json, "workers", worker_loads_json(report));
		json_object_set_new(json, "failovers", failovers_json(inspection->migrator));
		json_object_set_new(
			json, ITEM_CENSUS_FIELD,
			partition_items_json(inspection->dataplane, report->partitions));
	}
	free(report);
	free(recent);
	return json;
}

static void finish_overview(void *context, json_t *answers, struct admin_reply *reply)
{
	const struct inspection *inspection = context;
	json_t *map = cluster_partitions_json(inspection->cluster);
	json_t *nodes, *node, *cluster;
	size_t i;

	inspection_list_nodes(context, answers, reply);
	nodes = json_object_get(reply->json, "nodes");
	cluster = item_census(nodes, map);
	json_object_update_new(cluster, request_rates_merge_json(nodes));
	json_object_set_new(reply->json, "cluster", cluster);
	json_array_foreach(nodes, i, node)
	{
		json_object_del(node, ITEM_CENSUS_FIELD);
		json_object_del(node, REQUEST_RATES_FIELD);
	}
	json_decref(map);
}

static void inspect_overview(void *context, const struct admin_request *request,
			     struct admin_reply *reply)
{
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_OVERVIEW_HERE,
					      .finish = finish_overview };

	(void)request;
	inspection_ask_all(context, &about, overview_here(context), reply);
}

static void inspect_overview_here(void *context, const struct admin_request *request,
				  struct admin_reply *reply)
{
	(void)request;
	reply->json = overview_here(context);
}

/* ---- the tables ---- */

#define INSPECTIONS_HERE                                                                           \
	{ ADMIN_GET, PATH_HOT_HERE, inspect_hot_here },                                            \
		{ ADMIN_GET, PATH_TAGS_HERE, inspect_tags_here },                                  \
		{ ADMIN_GET, PATH_SLOW_HERE, inspect_slow_here },                                  \
		{ ADMIN_GET, PATH_SNAPSHOT_HERE, inspect_snapshot_here },                          \
		{ ADMIN_POST, PATH_SNAPSHOT_HERE, save_snapshot_here },                            \
		{ ADMIN_GET, PATH_MEMORY_HERE, inspect_memory_here },                              \
	{                                                                                          \
		ADMIN_GET, PATH_OVERVIEW_HERE, inspect_overview_here                               \
	}

const struct admin_route inspection_routes[] = {
	INSPECTIONS_HERE,
	{ ADMIN_GET, "/metrics", inspect_metrics },
	{ ADMIN_GET, "/v1/latency", inspect_latency },
	{ ADMIN_GET, PATH_HOT, inspect_hot },
	{ ADMIN_GET, PATH_TAGS, inspect_tags },
	{ ADMIN_GET, PATH_CLIENTS, inspect_clients },
	{ ADMIN_GET, PATH_CLIENTS_ALL, inspect_clients },
	{ ADMIN_GET, PATH_CLIENTS_HERE, inspect_clients_here },
	{ ADMIN_GET, PATH_SLOW, inspect_slow },
	{ ADMIN_POST, PATH_SLOW, set_slow },
	{ ADMIN_GET, PATH_MEMORY, inspect_memory },
	{ ADMIN_GET, PATH_OVERVIEW, inspect_overview },
	{ ADMIN_GET, PATH_SNAPSHOT, inspect_snapshot },
	{ ADMIN_POST, PATH_SNAPSHOT, save_snapshot },
	{ ADMIN_GET, NULL, NULL },
};

const struct admin_route inspection_relay_routes[] = {
	INSPECTIONS_HERE,
	{ ADMIN_GET, PATH_CLIENTS_HERE, inspect_clients_for_member },
	{ ADMIN_POST, PATH_SLOW, set_slow_here },
	{ ADMIN_GET, NULL, NULL },
};
