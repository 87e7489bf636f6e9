/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /metrics: everything that a node measures, for Prometheus. */
#include <stdlib.h>

#include "controlplane/admin/inspection_parts.h"
#include "controlplane/admin/metrics_details.h"
#include "controlplane/admin/metrics_health.h"
#include "controlplane/admin/metrics_load.h"
#include "controlplane/admin/metrics_page.h"
#include "controlplane/admin/security_routes.h"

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
	details->throttled_s = inspection->read_throttled_s ? inspection->read_throttled_s() : 0;
	request_log_total(inspection->log, &details->times);
	dataplane_memory(inspection->dataplane, &details->memory);
	dataplane_link(inspection->dataplane, &details->link);
	details->phases = *migrator_phases(inspection->migrator);
	details->move_count =
		migrator_list(inspection->migrator, details->moves, PARTITION_COUNT_MAX);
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
	if (inspection->balancer)
		metrics_load_write(inspection, &text);
	metrics_health_write(inspection->cluster, inspection->snapshots, &text);
	if (inspection->security)
		security_metrics_write(inspection->security, &text);
	free(measured);
	if (!text.has_failed)
		reply->content_type = METRICS_PAGE_CONTENT_TYPE;
}
