/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests of a node as JSON, and what several nodes say put together. */
#ifndef CONTROLPLANE_ADMIN_REQUEST_JSON_H
#define CONTROLPLANE_ADMIN_REQUEST_JSON_H

#include <jansson.h>

#include "controlplane/admin/request_log.h"

struct cluster_table;

/* Keys that an answer lists at most. */
#define HOT_KEYS_MAX 100u

/* Each returns a new object, NULL when out of memory. */

/* {"recent": {"ms", "times"}, "total": {"times"}}; of each operation "name", "count" and microseconds. */
json_t *request_times_json(const struct request_log *log);

/* {"operations_per_s", "keys"} of one node. */
json_t *hot_keys_json(const struct request_log *log, const struct cluster_table *table);

/* Returns what a slow request of a TCP client has as its "client". The worker that executes a
 * request does not know its protocol, so the name follows from the ports that are open.
 */
const char *slow_requests_tcp_name(bool serves_memcached, bool serves_resp);

/* {"limit_us", "requests"} of one node. */
json_t *slow_requests_json(const struct request_log *log, const char *tcp_name);

/* The same of all nodes: from the answers of admin_gather() the hottest keys, or the latest requests, each with its "node", and in "nodes" why
 * one has said nothing.
 */
json_t *hot_keys_merge_json(const json_t *answers);
json_t *slow_requests_merge_json(const json_t *answers);

/* The share of reads that found their key, or JSON's null if there was no read. */
json_t *request_hit_ratio_json(double gets_per_s, double misses_per_s);

/* The field of a node's overview that has what request_rates_json() returns. */
#define REQUEST_RATES_FIELD "request_rates"

/* What a node tells so that its requests can be added to those of other nodes: the reads and misses of a second, and the buckets of
 * 'times', which has the requests of the last 'ms' milliseconds.
 */
json_t *request_rates_json(const struct request_histogram *times, uint64_t ms, double gets_per_s,
			   double misses_per_s);

/* Returns {"p50_us", "p99_us", "hit_ratio", "nodes_unmeasured"} of the requests of all 'nodes', which is [{"name", REQUEST_RATES_FIELD}].
 * A figure is null if there was no such request. "nodes_unmeasured" names the nodes that lack the field, and are therefore left out.
 */
json_t *request_rates_merge_json(const json_t *nodes);

#endif
