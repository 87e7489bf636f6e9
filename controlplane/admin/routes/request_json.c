/* SPDX-License-Identifier: BSD-3-Clause */
/* Keys are users' bytes: see json_bytes.h. */
#include "controlplane/admin/routes/request_json.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/admin/admin_gather.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/util/json_bytes.h"
#include "controlplane/table/contract.h"
#include "dataplane/core/request_local.h"

/* ---- times ---- */

static double percentile_us(const struct request_histogram *histogram, double percent)
{
	return (double)request_histogram_percentile_ns(histogram, percent) / 1000;
}

static void add_times(json_t *array, const char *name, const struct request_histogram *histogram)
{
	uint64_t count = request_histogram_count(histogram);

	if (count > 0)
		json_array_append_new(array,
				      json_pack("{ss sI sf sf sf sf sf}", "name", name, "count",
						(json_int_t)count, "mean_us",
						(double)histogram->sum_ns / (double)count / 1000,
						"p50_us", percentile_us(histogram, 50), "p90_us",
						percentile_us(histogram, 90), "p99_us",
						percentile_us(histogram, 99), "p999_us",
						percentile_us(histogram, 99.9)));
}

static json_t *times_json(const struct request_times *times)
{
	struct request_histogram all;
	json_t *array = json_array();

	request_times_sum(times, &all);
	add_times(array, "all", &all);
	for (uint32_t i = 0; i <= REQUEST_TIME_PAUSE; i++)
		add_times(array, request_time_name(i), &times->of[i]);
	return array;
}

json_t *request_times_json(const struct request_log *log)
{
	struct request_times *times = malloc(sizeof(*times));
	json_t *recent, *total;
	uint64_t ms;

	if (!times)
		return NULL;
	ms = request_log_recent(log, times);
	recent = times_json(times);
	request_log_total(log, times);
	total = times_json(times);
	free(times);
	return json_pack("{s{sI so} s{so}}", "recent", "ms", (json_int_t)ms, "times", recent,
			 "total", "times", total);
}

/* ---- hot keys ---- */

json_t *hot_keys_json(const struct request_log *log, const struct cluster_table *table)
{
	struct hot_key *keys = calloc(HOT_KEYS_MAX, sizeof(*keys));
	uint32_t count = keys ? request_log_hot(log, keys, HOT_KEYS_MAX) : 0;
	json_t *array = json_array();

	for (uint32_t i = 0; i < count; i++) {
		const struct ranked_key *key = &keys[i].key;
		json_t *object = json_pack(
			"{si sf}", "partition",
			table->partition_count
				? cluster_table_partition_of(table, key->key, key->key_size)
				: 0,
			"per_second", keys[i].per_second);

		json_bytes_set(object, "key", key->key, key->key_size);
		json_array_append_new(array, object);
	}
	free(keys);
	return json_pack("{sf so}", "operations_per_s", request_log_operations_per_s(log), "keys",
			 array);
}

/* ---- slow requests ---- */

const char *slow_requests_tcp_name(bool serves_memcached, bool serves_resp)
{
	if (serves_memcached == serves_resp)
		return "TCP";
	return serves_resp ? "Redis" : "memcached";
}

/* Who asked, as far as one can tell. */
static json_t *client_json(const struct request_note *note, const char *tcp_name)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	if (note->key_size == 0)
		return json_null();
	if (node_address_is_wildcard(&note->client))
		return json_string(note->client.port == REQUEST_LOCAL_CONTROL ? "HTTP" : tcp_name);
	return json_string(node_address_format(&note->client, text));
}

static json_t *slow_request_json(const struct request_note *note, const char *tcp_name)
{
	bool is_known = note->key_size > 0;
	/* A refused request is noted too, so the opcode is any byte that a client has sent. */
	const uint32_t time = note->opcode - (uint32_t)WIRE_GET;
	json_t *object = json_pack(
		"{sI sI ss ss? so si}", "at_unix_ms", (json_int_t)note->at_ms, "us",
		(json_int_t)note->us, "cause", note->kind == REQUEST_NOTE_MOVE ? "move" : "worker",
		"operation",
		is_known && time < REQUEST_TIME_OPERATIONS ? request_time_name(time) : NULL,
		"client", client_json(note, tcp_name), "requests", note->request_count);

	if (is_known)
		json_bytes_set(object, "key", note->key, note->key_size);
	return object;
}

json_t *slow_requests_json(const struct request_log *log, const char *tcp_name)
{
	json_t *array = json_array();
	const struct request_note *note;

	for (uint32_t i = 0; (note = request_log_slow(log, i)) != NULL; i++)
		json_array_append_new(array, slow_request_json(note, tcp_name));
	return json_pack("{sI so}", "limit_us", (json_int_t)request_log_limit_us(log), "requests",
			 array);
}

/* ---- several nodes ---- */

json_t *hot_keys_merge_json(const json_t *answers)
{
	double per_second = 0;
	const json_t *answer;
	size_t i;

	json_array_foreach(answers, i, answer) per_second +=
		json_number_value(admin_gather_field(answer, "operations_per_s"));
	return json_pack(
		"{sf so so}", "operations_per_s", per_second, "keys",
		inspection_merge_lists(answers, "keys", "per_second", nullptr, HOT_KEYS_MAX),
		"nodes", inspection_nodes_json(answers));
}

json_t *slow_requests_merge_json(const json_t *answers)
{
	const json_t *own = json_object_get(json_array_get(answers, 0), "body");

	return json_pack("{sO so so}", "limit_us", json_object_get(own, "limit_us"), "requests",
			 inspection_merge_lists(answers, "requests", "at_unix_ms", nullptr,
						SLOW_REQUESTS_MAX),
			 "nodes", inspection_nodes_json(answers));
}

/* ---- the requests of a whole cluster ---- */

/* The nodes' histograms cover times of different lengths, so each is scaled to this one before it is added. */
#define COMMON_MS 1e7

struct request_rates {
	struct request_histogram times;
	double gets_per_s;
	double misses_per_s;
};

json_t *request_rates_json(const struct request_histogram *times, uint64_t ms, double gets_per_s,
			   double misses_per_s)
{
	json_t *buckets = json_array();

	for (uint32_t i = 0; buckets && i < REQUEST_TIME_BUCKETS; i++)
		json_array_append_new(buckets, json_integer((json_int_t)times->buckets[i]));
	return json_pack("{sI so sf sf}", "ms", (json_int_t)ms, "buckets", buckets, "gets_per_s",
			 gets_per_s, "misses_per_s", misses_per_s);
}

/* Returns false, and adds nothing, if 'told' is NULL or has other buckets than this release. */
static bool add_rates(struct request_rates *sum, const json_t *told)
{
	const json_t *buckets = json_object_get(told, "buckets");
	json_int_t ms = json_integer_value(json_object_get(told, "ms"));

	if (json_array_size(buckets) != REQUEST_TIME_BUCKETS)
		return false;
	for (uint32_t i = 0; ms > 0 && i < REQUEST_TIME_BUCKETS; i++) {
		double count =
			json_number_value(json_array_get(buckets, i)) * COMMON_MS / (double)ms;

		if (count > 0 && count < (double)INT64_MAX)
			sum->times.buckets[i] += (uint64_t)count;
	}
	sum->gets_per_s += json_number_value(json_object_get(told, "gets_per_s"));
	sum->misses_per_s += json_number_value(json_object_get(told, "misses_per_s"));
	return true;
}

static json_t *percentile_json(const struct request_histogram *times, double percent)
{
	return request_histogram_count(times) > 0 ? json_real(percentile_us(times, percent))
						  : json_null();
}

json_t *request_hit_ratio_json(double gets_per_s, double misses_per_s)
{
	if (gets_per_s <= 0)
		return json_null();
	/* The two counters are not read at the same instant, so there can be more misses than reads. */
	return json_real(misses_per_s < gets_per_s ? 1 - misses_per_s / gets_per_s : 0);
}

json_t *request_rates_merge_json(const json_t *nodes)
{
	struct request_rates sum = { 0 };
	json_t *unmeasured = json_array();
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		if (!add_rates(&sum, json_object_get(node, REQUEST_RATES_FIELD)))
			json_array_append(unmeasured, json_object_get(node, "name"));
	}
	return json_pack("{so so so so}", "p50_us", percentile_json(&sum.times, 50), "p99_us",
			 percentile_json(&sum.times, 99), "hit_ratio",
			 request_hit_ratio_json(sum.gets_per_s, sum.misses_per_s),
			 "nodes_unmeasured", unmeasured);
}
