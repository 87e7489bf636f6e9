/* SPDX-License-Identifier: BSD-3-Clause */
/* Only its owner has series for a partition. */
#include "controlplane/admin/metrics_load.h"

#include <inttypes.h>
#include <stdlib.h>

#include "controlplane/cluster/contract.h"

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

void metrics_load_write(const struct inspection *inspection, struct metrics_text *text)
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
