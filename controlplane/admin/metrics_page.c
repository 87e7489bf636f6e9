/* SPDX-License-Identifier: BSD-3-Clause */
/* Prometheus' text format: one family after the other, each with its help and type once. */
#include "controlplane/admin/metrics_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Counters that are one metric with a label. */
static const struct family {
	const char *prefix;
	const char *metric;
	const char *label;
	const char *help;
} families[] = {
	{ "op_", "godwit_operations_total", "operation", "Operations executed." },
	{ "status_", "godwit_replies_total", "status", "Operations by result." },
	{ "drop_", "godwit_dropped_total", "reason", "Dropped frames by reason." },
};
#define FAMILY_COUNT (sizeof(families) / sizeof(families[0]))

static const struct family *family_of(const char *counter)
{
	for (size_t i = 0; i < FAMILY_COUNT; i++) {
		if (strncmp(counter, families[i].prefix, strlen(families[i].prefix)) == 0)
			return &families[i];
	}
	return NULL;
}

static void print_family(struct metrics_text *text, const struct node_report *report,
			 const struct family *family)
{
	metrics_begin(text, family->metric, "counter", family->help);
	for (uint32_t i = 0; i < report->counter_count; i++) {
		const struct report_counter *counter = &report->counters[i];

		if (family_of(counter->name) == family)
			metrics_print(text, "%s{%s=\"%s\"} %" PRIu64 "\n", family->metric,
				      family->label, counter->name + strlen(family->prefix),
				      counter->value);
	}
}

static void print_counters(struct metrics_text *text, const struct node_report *report)
{
	char name[128];

	for (size_t i = 0; i < FAMILY_COUNT; i++)
		print_family(text, report, &families[i]);
	for (uint32_t i = 0; i < report->counter_count; i++) {
		const struct report_counter *counter = &report->counters[i];

		if (family_of(counter->name))
			continue;
		snprintf(name, sizeof(name), "godwit_%s_total", counter->name);
		metrics_begin(text, name, "counter", counter->help);
		metrics_print(text, "%s %" PRIu64 "\n", name, counter->value);
	}
}

/* Numbers each worker has. */
#define GAUGE_VALUE(function, expression)                                                          \
	static double function(const struct report_worker *worker)                                 \
	{                                                                                          \
		return (double)(expression);                                                       \
	}
GAUGE_VALUE(items, worker->status.shard.items)
GAUGE_VALUE(item_bytes, worker->status.shard.item_bytes)
GAUGE_VALUE(allocated_bytes, worker->status.shard.pool.bytes_allocated)
GAUGE_VALUE(index_capacity, worker->status.shard.index_capacity)
GAUGE_VALUE(retired, worker->status.shard.retired_pending)
GAUGE_VALUE(sessions, worker->status.sessions)
GAUGE_VALUE(clear_sessions, worker->status.clear_sessions)
GAUGE_VALUE(busy_s, (double)worker->status.busy_us / 1e6)
GAUGE_VALUE(operations, worker->status.operations)
GAUGE_VALUE(mean_burst, worker->mean_burst)
GAUGE_VALUE(saturated, worker->is_saturated)
GAUGE_VALUE(stalled_s, (double)worker->stalled_ms / 1000)
GAUGE_VALUE(expired, worker->status.shard.expired)
GAUGE_VALUE(evicted, worker->status.shard.evicted)

static const struct {
	const char *name;
	const char *type;
	const char *help;
	double (*value)(const struct report_worker *worker);
} gauges[] = {
	{ "godwit_items", "gauge", "Items stored, including replicas.", items },
	{ "godwit_item_bytes", "gauge", "Bytes of keys and values stored.", item_bytes },
	{ "godwit_item_allocated_bytes", "gauge", "Bytes of memory that items use.",
	  allocated_bytes },
	{ "godwit_index_capacity", "gauge", "Items the index has room for.", index_capacity },
	{ "godwit_retired_items", "gauge", "Items waiting to be freed.", retired },
	{ "godwit_sessions", "gauge", "Client sessions.", sessions },
	{ "godwit_clear_sessions", "gauge", "Client sessions that are not sealed.",
	  clear_sessions },
	{ "godwit_worker_busy_seconds_total", "counter", "Time that the worker has worked.",
	  busy_s },
	{ "godwit_worker_operations_total", "counter", "Operations that the worker has executed.",
	  operations },
	{ "godwit_worker_burst_packets", "gauge",
	  "Mean number of packets in the last second's polls that found any.", mean_burst },
	{ "godwit_worker_saturated", "gauge",
	  "1 if requests have queued at the worker in 24 of the last 32 seconds.", saturated },
	{ "godwit_worker_stalled_seconds", "gauge",
	  "Seconds since the worker stopped polling; 0 while it polls.", stalled_s },
	{ "godwit_expired_total", "counter", "Items removed because they expired.", expired },
	{ "godwit_evicted_total", "counter", "Items evicted to make room.", evicted },
};

static void print_workers(struct metrics_text *text, const struct node_report *report)
{
	for (size_t i = 0; i < sizeof(gauges) / sizeof(gauges[0]); i++) {
		metrics_begin(text, gauges[i].name, gauges[i].type, gauges[i].help);
		for (uint32_t worker = 0; worker < report->worker_count; worker++)
			metrics_print(text, "%s{worker=\"%u\"} %.17g\n", gauges[i].name, worker,
				      gauges[i].value(&report->workers[worker]));
	}
}

static void print_node(struct metrics_text *text, const struct node_report *report)
{
	metrics_begin(text, "godwit_info", "gauge", "The node; the value is always 1.");
	metrics_print(text, "godwit_info{node=\"%s\",version=\"%s\"} 1\n", report->name,
		      report->version);
	metrics_begin(text, "godwit_start_time_seconds", "gauge", "Unix time of the start.");
	metrics_print(text, "godwit_start_time_seconds %.3f\n",
		      (double)report->started_unix_ms / 1000);
	metrics_begin(text, "godwit_memory_limit_bytes", "gauge", "Memory available for items.");
	metrics_print(text, "godwit_memory_limit_bytes %" PRIu64 "\n", report->memory_limit_bytes);
	metrics_begin(text, "godwit_port_up", "gauge", "Whether the port's link is up.");
	metrics_print(text, "godwit_port_up %d\n", report->port.link_up);
	metrics_begin(text, "godwit_port_missed_total", "counter",
		      "Frames that the device lost before a worker received them.");
	metrics_print(text, "godwit_port_missed_total %" PRIu64 "\n", report->port.rx_missed);
}

/* Most of these only grow, but a driver does not say which. */
static void print_driver_counters(struct metrics_text *text, const struct port_counters *counters)
{
	metrics_begin(text, "godwit_port_driver_value", "gauge",
		      "Extended counters of the driver of a pci or af_xdp port.");
	for (uint32_t i = 0; counters && i < counters->count; i++)
		metrics_print(text, "godwit_port_driver_value{name=\"%s\"} %" PRIu64 "\n",
			      counters->items[i].name, counters->items[i].value);
}

void metrics_page_write(const struct node_report *report, struct metrics_text *text)
{
	print_node(text, report);
	print_driver_counters(text, report->port.driver_counters);
	print_workers(text, report);
	print_counters(text, report);
}
