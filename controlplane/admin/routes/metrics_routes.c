/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /metrics: everything that a node measures, for Prometheus. */
#include <inttypes.h>
#include <stdlib.h>

#include "controlplane/admin/routes/inspection.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/admin/routes/metrics_details.h"
#include "controlplane/admin/routes/metrics_health.h"
#include "controlplane/admin/metrics_page.h"
#include "controlplane/admin/metrics_text.h"
#include "controlplane/admin/routes/security_routes.h"
#include "controlplane/cluster/contract.h"
#include "storage/partition.h"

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

/* The load of this node's busiest partitions, and moves by load, for /metrics. */

/* A node may own thousands, and Prometheus drops a page that has more series than its sample_limit. */
#define SHOWN_MAX 50u

struct row {
	uint32_t partition;
	uint64_t load;
	struct partition_traffic traffic;
};

/* The busiest now come first, then those that were. */
static int compare_rows(const void *a, const void *b)
{
	const struct row *left = a, *right = b;

	if (left->load != right->load)
		return left->load > right->load ? -1 : 1;
	if (left->traffic.operations != right->traffic.operations)
		return left->traffic.operations > right->traffic.operations ? -1 : 1;
	return (int)left->partition - (int)right->partition;
}

static uint32_t find_busiest(const struct inspection *inspection, struct row *rows)
{
	const struct partition_set *held = cluster_held(inspection->cluster);
	uint32_t count = 0;

	for (uint32_t p = partition_set_next(held, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(held, p + 1))
		rows[count++] = (struct row){ p, balancer_own_load(inspection->balancer, p),
					      dataplane_traffic(inspection->dataplane, p) };
	qsort(rows, count, sizeof(*rows), compare_rows);
	return count < SHOWN_MAX ? count : SHOWN_MAX;
}

static void metrics_load_write(const struct inspection *inspection, struct metrics_text *text)
{
	const struct balancer_view view = balancer_view(inspection->balancer);
	struct row rows[PARTITION_COUNT_MAX] = { 0 };
	uint32_t count = find_busiest(inspection, rows);

	metrics_begin(
		text, "godwit_partition_operations_total", "counter",
		"Operations executed here, for the 50 busiest partitions that this node owns.");
	for (uint32_t i = 0; i < count; i++)
		metrics_print(text,
			      "godwit_partition_operations_total{partition=\"%u\"} %" PRIu64 "\n",
			      rows[i].partition, rows[i].traffic.operations);
	metrics_begin(text, "godwit_partition_bytes_total", "counter",
		      "Bytes of values that these operations read and wrote.");
	for (uint32_t i = 0; i < count; i++)
		metrics_print(text, "godwit_partition_bytes_total{partition=\"%u\"} %" PRIu64 "\n",
			      rows[i].partition, rows[i].traffic.bytes);
	metrics_begin(text, "godwit_balance_moves", "gauge",
		      "Moves by load of the whole cluster in the last hour, and their limit.");
	metrics_print(text, "godwit_balance_moves{kind=\"planned\"} %u\n", view.moves_last_hour);
	metrics_print(text, "godwit_balance_moves{kind=\"limit\"} %u\n", view.moves_per_hour);
}

static void write_owned_items(const struct inspection *inspection, struct metrics_text *text)
{
	const struct partition_set *held = cluster_held(inspection->cluster);
	uint64_t items = 0;

	for (uint32_t p = partition_set_next(held, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(held, p + 1)) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(inspection->dataplane, p), &stats);
		items += stats.client_items;
	}
	metrics_begin(
		text, "godwit_owned_items", "gauge",
		"Items of the partitions that this node owns. Their sum counts each key once.");
	metrics_print(text, "godwit_owned_items %" PRIu64 "\n", items);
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
	write_owned_items(inspection, &text);
	if (inspection->balancer)
		metrics_load_write(inspection, &text);
	metrics_health_write(inspection->cluster, inspection->snapshots, &text);
	if (inspection->security)
		security_metrics_write(inspection->security, &text);
	free(measured);
	if (!text.has_failed)
		reply->content_type = METRICS_PAGE_CONTENT_TYPE;
}
