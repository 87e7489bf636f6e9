/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node can tell of itself at one moment: the source of status page, counters and metrics. */
#ifndef CONTROLPLANE_HEALTH_NODE_REPORT_H
#define CONTROLPLANE_HEALTH_NODE_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/config/options.h"
#include "dataplane/dataplane.h"

#define REPORT_COUNTER_MAX 320u

struct report_worker {
	struct worker_status status;
	uint32_t lcore;
	uint64_t stalled_ms; /* since its heartbeat stopped; 0 = it beats */
	double turns_per_s;
	double operations_per_s;
	/* The worker has worked for this share of the last second, from 0 to 1. */
	double busy_share;
	/* The last second's turns with packets found so many on average. */
	double mean_burst;
	/* Requests have queued at the worker for most of the last half minute. */
	bool is_saturated;
};

struct report_counter {
	const char *name;
	const char *help;
	uint64_t value; /* since the node started */
	double per_second;
};

/* What runs in place of a fast path that has switched itself off. */
enum slow_path {
	SLOW_PATH_INDEX,
	SLOW_PATH_AES,
	SLOW_PATH_SEGMENTATION,
	SLOW_PATH_WAKE,
	SLOW_PATH_COUNT,
};

struct report_slow_path {
	const char *name;
	const char *text; /* why, and what it costs */
};

/* Names the implementations that depend on the build and the machine. */
struct report_uses {
	const char *cipher;
	const char *index;
	const char *io_uring;
};

/* A copy; strings are constants or borrowed from the options. */
struct node_report {
	const char *name;
	const char *version;
	const char *state; /* "ready", "stalled" when a worker is */
	bool is_serving;   /* see cluster_is_serving() */
	uint32_t pid;
	uint64_t started_unix_ms;
	uint64_t uptime_ms;

	struct node_address address; /* without a port */
	uint32_t prefix;
	uint32_t udp_port;
	struct node_address admin_listen; /* port 0 = off */
	struct node_address admin_tls_listen;
	char memcached_listen[OPTION_VALUE_SIZE]; /* as in the configuration */
	char resp_listen[OPTION_VALUE_SIZE];
	char memcached_tls_listen[OPTION_VALUE_SIZE];
	char resp_tls_listen[OPTION_VALUE_SIZE];
	char resp_cluster_listen[OPTION_VALUE_SIZE];
	char resp_cluster_tls_listen[OPTION_VALUE_SIZE];
	const char *port_kind;
	const char *idle;
	struct dataplane_port_status port;

	uint32_t partitions;
	uint64_t memory_limit_bytes;
	bool huge_pages;
	struct report_uses uses;
	uint32_t slow_path_count;
	struct report_slow_path slow_paths[SLOW_PATH_COUNT];

	double operations_per_s;
	uint64_t operations; /* since the start */
	uint64_t gets;       /* GETs and GET_AND_TOUCHes since the start */
	uint64_t get_misses;
	uint32_t worker_count;
	uint32_t counter_count;
	struct report_worker workers[WORKER_COUNT_MAX];
	struct report_counter counters[REPORT_COUNTER_MAX];
};

/* Sums over the workers. */
struct report_totals {
	uint64_t items;
	uint64_t item_bytes;      /* keys and values */
	uint64_t allocated_bytes; /* blocks handed out for items */
	uint64_t sessions;
	uint64_t evicted; /* items, since the start */
};

void node_report_totals(const struct node_report *report, struct report_totals *totals);

/* All zero when there is no such counter. */
struct report_counter node_report_counter(const struct node_report *report, const char *name);

/* Returns how many requests all ports have denied because their secret or user was removed. */
uint64_t node_report_removed_user_denials(const struct node_report *report);

#endif
