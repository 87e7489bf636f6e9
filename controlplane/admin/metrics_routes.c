/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /metrics: everything that a node measures, for Prometheus. */
#include <inttypes.h>
#include <stdlib.h>

#include "controlplane/admin/inspection_parts.h"
#include "controlplane/admin/metrics_details.h"
#include "controlplane/admin/metrics_health.h"
#include "controlplane/admin/metrics_page.h"

/* Too large for the stack. */
struct measured {
	struct node_report report;
	struct metrics_details details;
};

static void measure(const struct inspection *inspection, struct measured *measured)
{
	struct metrics_details *details = &measured->details;

	node_watch_report(inspection->watch, &measured->report);
	details->gets = measured->report.gets;
	details->get_misses = measured->report.get_misses;
	request_log_total(inspection->log, &details->times);
	dataplane_memory(inspection->dataplane, &details->memory);
	dataplane_link(inspection->dataplane, &details->link);
	details->phases = *migrator_phases(inspection->migrator);
	details->move_count =
		migrator_list(inspection->migrator, details->moves, PARTITION_COUNT_MAX);
}

/* Only of the partitions that this node serves, so the cluster has one series for each. */
static void write_traffic(const struct inspection *inspection, struct metrics_text *text,
			  bool is_bytes)
{
	const char *name =
		is_bytes ? "godwit_partition_bytes_total" : "godwit_partition_operations_total";
	const struct partition_set *held = cluster_held(inspection->cluster);

	metrics_begin(
		text, name, "counter",
		is_bytes ? "Bytes of values read and written here, for each partition that this "
			   "node owns."
			 : "Operations executed here, for each partition that this node owns.");
	for (uint32_t p = partition_set_next(held, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(held, p + 1)) {
		const struct partition_traffic traffic =
			dataplane_traffic(inspection->dataplane, p);

		metrics_print(text, "%s{partition=\"%u\"} %" PRIu64 "\n", name, p,
			      is_bytes ? traffic.bytes : traffic.operations);
	}
}

static void write_balancing(const struct balancer *balancer, struct metrics_text *text)
{
	const struct balancer_view view = balancer_view(balancer);

	metrics_begin(text, "godwit_balance_moves", "gauge",
		      "Moves by load of the whole cluster in the last hour, and their limit.");
	metrics_print(text, "godwit_balance_moves{kind=\"planned\"} %u\n", view.moves_last_hour);
	metrics_print(text, "godwit_balance_moves{kind=\"limit\"} %u\n", view.moves_per_hour);
}

void inspect_metrics(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct inspection *inspection = context;
	struct measured *measured = malloc(sizeof(*measured));
	struct metrics_text text = { .buffer = reply->text };

	(void)request;
	if (!measured)
		return;
	measure(inspection, measured);
	metrics_page_write(&measured->report, &text);
	metrics_details_write(&measured->details, &text);
	write_traffic(inspection, &text, false);
	write_traffic(inspection, &text, true);
	if (inspection->balancer)
		write_balancing(inspection->balancer, &text);
	metrics_health_write(inspection->cluster, inspection->snapshots, &text);
	free(measured);
	if (!text.has_failed)
		reply->content_type = METRICS_PAGE_CONTENT_TYPE;
}
