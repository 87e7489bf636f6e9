/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node did in the last ten minutes, and what its cluster did as far as the node knows. */
#ifndef CONTROLPLANE_ADMIN_NODE_HISTORY_H
#define CONTROLPLANE_ADMIN_NODE_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/health/node_report.h"
#include "controlplane/membership/membership.h"
#include "controlplane/table/cluster_table.h"
#include "dataplane/worker/request_times.h"

struct cluster;

/* How often node_history_add() is called, and how many samples are kept. */
#define NODE_HISTORY_INTERVAL_MS 2000u
#define NODE_HISTORY_SAMPLES 300u

/* What was counted until a moment. */
struct history_reading {
	uint64_t uptime_ms;
	uint64_t operations;
	uint64_t gets;
	uint64_t get_misses;
	uint64_t epochs; /* their sum grows by one when a partition changes its owner */
	struct request_histogram times; /* of all operations */
	struct history_level {
		uint64_t items;
		uint64_t item_bytes;
		uint32_t moving;         /* partitions on their way in the cluster */
		struct node_load others; /* of all other living members, as they last told it */
	} now;
};

/* Thread safety: control thread only. All zero is an empty history. */
struct node_history {
	uint64_t started_unix_ms;
	uint64_t count; /* samples ever taken; the latest ones are there */
	struct history_reading last;
	struct history_sample {
		uint64_t uptime_ms;
		uint64_t operations_per_s; /* since the sample before, as all up to 'moved' */
		uint64_t gets;
		uint64_t misses; /* of these */
		uint64_t p50_ns; /* 0 = there was no request */
		uint64_t p99_ns;
		uint64_t moved; /* partitions that changed their owner */
		struct history_level level;
	} samples[NODE_HISTORY_SAMPLES];
};

/* What 'report', the members and the partition map say now; 'times' are for the caller. */
void history_reading_make(struct history_reading *reading, const struct node_report *report,
			  const struct cluster *cluster, const struct membership *members,
			  const struct cluster_table *owners);

/* Adds what happened since the last reading; the first one has nothing before it, and only begins the history. */
void node_history_add(struct node_history *history, const struct history_reading *reading);

/* {"started_unix_ms", "interval_ms", "samples": [{"uptime_ms", "operations_per_s", ...}]}, the
 * oldest first, of those taken after the uptime 'after_ms'; all if that has not come yet, as it is
 * of an earlier instance. A new reference, NULL when out of memory.
 */
json_t *node_history_json(const struct node_history *history, uint64_t after_ms);

/* GET /v1/history, for admin_http_add_raw_routes(); the context is a struct node_history. */
extern const struct admin_route node_history_routes[];

#endif
