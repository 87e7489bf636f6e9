/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's own report as JSON. */
#include "controlplane/admin/routes/admin_routes.h"

#include <inttypes.h>
#include <stdlib.h>

static json_t *host_json(const struct node_address *address)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	return json_string(node_address_format_host(address, text));
}

static const char *steering_name(enum dataplane_steering steering)
{
	static const char *const names[] = { [STEERING_UNKNOWN] = "unknown",
					     [STEERING_RIGHT] = "right",
					     [STEERING_MIXED] = "mixed" };

	return names[steering];
}

static json_t *port_json(const struct node_report *report)
{
	const struct dataplane_port_status *port = &report->port;
	const uint8_t *m = port->mac;
	char mac[24];

	snprintf(mac, sizeof(mac), "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4],
		 m[5]);
	return json_pack("{ss ss ss si si sb sb ss sI ss ss}", "kind", report->port_kind, "device",
			 port->device, "mac", mac, "mtu", port->mtu, "queues", port->queues,
			 "link_up", port->link_up, "steers_by_flow_rule", port->steers_by_flow_rule,
			 "steering", steering_name(port->steering), "rx_missed",
			 (json_int_t)port->rx_missed, "driver", port->driver, "steered_by",
			 dataplane_steered_by(port));
}

static json_t *worker_json(const struct node_report *report, uint32_t index)
{
	const struct report_worker *worker = &report->workers[index];
	const struct shard_stats *shard = &worker->status.shard;

	return json_pack(
		"{si si ss sI sI sf sf sf sf sI sI sI sI sI sI sI sb sI sI sI sI sI}", "worker",
		index, "lcore", worker->lcore, "state", worker->stalled_ms ? "stalled" : "ok",
		"stalled_ms", (json_int_t)worker->stalled_ms, "heartbeats",
		(json_int_t)worker->status.heartbeats, "turns_per_s", worker->turns_per_s,
		"busy_share", worker->busy_share, "operations_per_s", worker->operations_per_s,
		"mean_burst", worker->mean_burst, "busy_us", (json_int_t)worker->status.busy_us,
		"operations", (json_int_t)worker->status.operations, "sessions",
		(json_int_t)worker->status.sessions, "items", (json_int_t)shard->items,
		"item_bytes", (json_int_t)shard->item_bytes, "allocated_bytes",
		(json_int_t)shard->pool.bytes_allocated, "index_capacity",
		(json_int_t)shard->index_capacity, "is_growing", shard->is_growing, "index_grown",
		(json_int_t)shard->index_grown, "expired", (json_int_t)shard->expired, "evicted",
		(json_int_t)shard->evicted, "relocated", (json_int_t)shard->relocated,
		"retired_pending", (json_int_t)shard->retired_pending);
}

static json_t *slow_paths_json(const struct node_report *report)
{
	json_t *paths = json_array();

	for (uint32_t i = 0; paths && i < report->slow_path_count; i++)
		json_array_append_new(paths,
				      json_pack("{ss ss}", "name", report->slow_paths[i].name,
						"text", report->slow_paths[i].text));
	return paths;
}

json_t *admin_status_json(const struct node_report *report)
{
	json_t *workers = json_array();
	uint64_t hits = report->gets > report->get_misses ? report->gets - report->get_misses : 0;
	struct report_totals totals;

	node_report_totals(report, &totals);
	for (uint32_t i = 0; workers && i < report->worker_count; i++)
		json_array_append_new(workers, worker_json(report, i));
	return json_pack(
		"{s{ss ss sb ss si sI sI} s{so si si ss so so} s{sI sI sb} s{sI sI} s{sf} s{sI sI so} "
		"sI "
		"si so so s{so? so? so? so? so? so?} s{ss ss ss}}",
		"node", "name", report->name, "state", report->state, "serving", report->is_serving,
		"version", report->version, "pid", report->pid, "started_unix_ms",
		(json_int_t)report->started_unix_ms, "uptime_ms", (json_int_t)report->uptime_ms,
		"data", "address", host_json(&report->address), "prefix", report->prefix,
		"udp_port", report->udp_port, "idle", report->idle, "port", port_json(report),
		"boot_id", json_sprintf("%016" PRIx64, report->port.boot_id),
		"memory", "limit_bytes", (json_int_t)report->memory_limit_bytes, "allocated_bytes",
		(json_int_t)totals.allocated_bytes, "huge_pages", report->huge_pages, "items",
		"count", (json_int_t)totals.items, "bytes", (json_int_t)totals.item_bytes, "rates",
		"operations_per_s", report->operations_per_s, "gets", "hits", (json_int_t)hits,
		"misses", (json_int_t)report->get_misses, "hit_ratio",
		report->gets ? json_real((double)hits / (double)report->gets) : json_null(),
		"sessions", (json_int_t)totals.sessions, "partitions", report->partitions,
		"slow_paths", slow_paths_json(report), "workers", workers, "listen", "memcached",
		json_string(report->memcached_listen), "resp", json_string(report->resp_listen),
		"memcached_tls", json_string(report->memcached_tls_listen), "resp_tls",
		json_string(report->resp_tls_listen), "resp_cluster",
		json_string(report->resp_cluster_listen), "resp_cluster_tls",
		json_string(report->resp_cluster_tls_listen), "uses", "cipher", report->uses.cipher,
		"index", report->uses.index, "io_uring", report->uses.io_uring);
}

static json_t *driver_counters_json(const struct port_counters *counters)
{
	json_t *values = json_object();

	for (uint32_t i = 0; counters && i < counters->count; i++)
		json_object_set_new(values, counters->items[i].name,
				    json_integer((json_int_t)counters->items[i].value));
	return values;
}

json_t *admin_counters_json(const struct node_report *report)
{
	json_t *counters = json_array();

	for (uint32_t i = 0; counters && i < report->counter_count; i++) {
		const struct report_counter *counter = &report->counters[i];

		json_array_append_new(counters,
				      json_pack("{ss sI sf ss}", "name", counter->name, "value",
						(json_int_t)counter->value, "per_second",
						counter->per_second, "help", counter->help));
	}
	return json_pack("{sI so so}", "uptime_ms", (json_int_t)report->uptime_ms, "counters",
			 counters, "driver_counters",
			 driver_counters_json(report->port.driver_counters));
}

/* Reports are large: kept off the stack. */
static struct node_report *report_create(const struct node_watch *watch)
{
	struct node_report *report = malloc(sizeof(*report));

	if (report)
		node_watch_report(watch, report);
	return report;
}

static void handle_status(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	struct node_report *report = report_create(context);

	(void)request;
	if (report)
		reply->json = admin_status_json(report);
	free(report);
}

static void handle_counters(void *context, const struct admin_request *request,
			    struct admin_reply *reply)
{
	struct node_report *report = report_create(context);

	(void)request;
	if (report)
		reply->json = admin_counters_json(report);
	free(report);
}

const struct admin_route admin_routes_node[] = {
	{ ADMIN_GET, "/v1/status", handle_status },
	{ ADMIN_GET, "/v1/counters", handle_counters },
	{ ADMIN_GET, NULL, NULL },
};
