/* SPDX-License-Identifier: BSD-3-Clause */
/* Sums over a report. */
#include "controlplane/health/node_report.h"

#include <string.h>

void node_report_totals(const struct node_report *report, struct report_totals *totals)
{
	*totals = (struct report_totals){ 0 };
	for (uint32_t i = 0; i < report->worker_count; i++) {
		const struct worker_status *status = &report->workers[i].status;

		totals->items += status->shard.items;
		totals->item_bytes += status->shard.item_bytes;
		totals->allocated_bytes += status->shard.pool.bytes_allocated;
		totals->sessions += status->sessions;
		totals->evicted += status->shard.evicted;
	}
}

struct report_counter node_report_counter(const struct node_report *report, const char *name)
{
	for (uint32_t i = 0; i < report->counter_count; i++) {
		if (strcmp(report->counters[i].name, name) == 0)
			return report->counters[i];
	}
	return (struct report_counter){ 0 };
}

uint64_t node_report_removed_user_denials(const struct node_report *report)
{
	return node_report_counter(report, "removed_user_denials").value +
	       node_report_counter(report, "http_removed_user_denials").value;
}
