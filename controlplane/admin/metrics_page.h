/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's report in Prometheus' text format. */
#ifndef CONTROLPLANE_ADMIN_METRICS_PAGE_H
#define CONTROLPLANE_ADMIN_METRICS_PAGE_H

#include "controlplane/admin/metrics_text.h"
#include "controlplane/health/node_report.h"

#define METRICS_PAGE_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

/* Writes what the report has. Counters whose names share a prefix become one metric with a label:
 * op_get is godwit_operations_total{operation="get"}.
 */
void metrics_page_write(const struct node_report *report, struct metrics_text *text);

#endif
