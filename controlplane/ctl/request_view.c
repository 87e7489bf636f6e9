/* SPDX-License-Identifier: BSD-3-Clause */
/* Times, slow requests and hot keys as tables. */
#include "controlplane/ctl/request_view.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/json_path.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/table.h"
#include "controlplane/util/json_bytes.h"
#include "controlplane/util/utc_text.h"

/* ---- times ---- */

/* What is no operation has a longer name here. */
static const char *describe(const char *name)
{
	if (strcmp(name, "parked") == 0)
		return "(waiting for a move)";
	return strcmp(name, "pause") == 0 ? "(pause of a worker)" : name;
}

static int add_times(struct table *table, const json_t *times)
{
	char mean[TABLE_NUMBER_SIZE], p50[TABLE_NUMBER_SIZE], p90[TABLE_NUMBER_SIZE];
	char p99[TABLE_NUMBER_SIZE], p999[TABLE_NUMBER_SIZE];

	return table_add(table, "%s\t%" PRIu64 "\t%s\t%s\t%s\t%s\t%s",
			 describe(json_text_at(times, "name")), json_integer_at(times, "count"),
			 table_latency(mean, json_number_at(times, "mean_us")),
			 table_latency(p50, json_number_at(times, "p50_us")),
			 table_latency(p90, json_number_at(times, "p90_us")),
			 table_latency(p99, json_number_at(times, "p99_us")),
			 table_latency(p999, json_number_at(times, "p999_us")));
}

int request_view_times(const json_t *latency, bool is_total, FILE *out)
{
	static const char *const heads[] = { "OPERATION", ">COUNT", ">MEAN", ">P50",
					     ">P90",      ">P99",   ">P99.9" };
	const json_t *array = json_value_at(latency, is_total ? "total.times" : "recent.times");
	char span[TABLE_NUMBER_SIZE];
	struct table *table;
	const json_t *times;
	int result = 0;
	size_t i;

	if (!is_total)
		fprintf(out, "last %s\n",
			table_duration(span, json_integer_at(latency, "recent.ms")));
	if (strcmp(json_text_at(json_array_get(array, 0), "name"), "all") != 0)
		fprintf(out, "no requests%s\n",
			is_total ? "" : "; --total shows all since the node started");
	if (json_array_size(array) == 0)
		return 0;
	table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	if (!table)
		return -ENOMEM;
	json_array_foreach(array, i, times)
	{
		if (result == 0)
			result = add_times(table, times);
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}

/* ---- keys of users ---- */

static char *printable_at(const json_t *object, const char *name)
{
	size_t size = 0, text_size;
	char *bytes = json_bytes_get(object, name, &size);
	char *text = NULL;
	FILE *out = open_memstream(&text, &text_size);

	if (out) {
		printable_write(bytes ? bytes : "", size, "", out);
		fclose(out);
	}
	free(bytes);
	return text;
}

char *request_view_key(const json_t *object)
{
	return printable_at(object, "key");
}

void request_view_silent(const json_t *reply, FILE *out)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_value_at(reply, "nodes"), i, node)
	{
		if (json_text_at(node, "error")[0])
			printable_line(out, "no answer from %s: %s", json_text_at(node, "name"),
				       json_text_at(node, "error"));
	}
}

/* ---- slow requests ---- */

static int add_slow(struct table *table, const json_t *slow)
{
	bool is_move = strcmp(json_text_at(slow, "cause"), "move") == 0;
	char when[UTC_TEXT_SIZE], took[TABLE_NUMBER_SIZE];
	const char *client = json_text_at(slow, "client");
	const char *port = strrchr(client, ':');
	char *key = request_view_key(slow);
	int result;

	if (!key)
		return -ENOMEM;
	result = table_add(
		table, "%s\t%s\t%" PRIu64 "\t%s\t%s\t%.*s\t%s\t%s",
		utc_text(when, json_integer_at(slow, "at_unix_ms"), UTC_SECONDS) + strlen("2025-"),
		table_latency(took, json_number_at(slow, "us")), json_integer_at(slow, "requests"),
		json_text_at(slow, "node"), is_move ? "move" : "busy",
		port ? (int)(port - client) : (int)strlen(client), client,
		json_text_at(slow, "operation"), key);
	free(key);
	return result;
}

int request_view_slow(const json_t *slow, FILE *out)
{
	static const char *const heads[] = { "WHEN",  ">TOOK",  ">COUNT", "NODE",
					     "CAUSE", "CLIENT", "OP",     "KEY" };
	const json_t *array = json_value_at(slow, "requests");
	uint64_t limit_us = json_integer_at(slow, "limit_us");
	char limit[TABLE_NUMBER_SIZE];
	struct table *table;
	const json_t *request;
	int result = 0;
	size_t i;

	request_view_silent(slow, out);
	if (json_array_size(array) == 0) {
		if (limit_us > 0)
			fprintf(out, "no request took %s or longer\n",
				table_latency(limit, (double)limit_us));
		else
			fputs("slow requests are not noted; --limit 10ms begins it\n", out);
		return 0;
	}
	table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	if (!table)
		return -ENOMEM;
	json_array_foreach(array, i, request)
	{
		if (result == 0)
			result = add_slow(table, request);
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}

/* ---- clients ---- */

static int add_client(struct table *table, const json_t *client)
{
	char rate[TABLE_NUMBER_SIZE], size[TABLE_NUMBER_SIZE];
	char *user = printable_at(client, "user");
	int result = -ENOMEM;

	if (user)
		result = table_add(table, "%s\t%s\t%" PRIu64 "\t%s\t%s\t%s\t%s",
				   table_count(rate, json_number_at(client, "requests_per_s")),
				   table_bytes(size, json_number_at(client, "held_bytes")),
				   json_integer_at(client, "connections"),
				   json_text_at(client, "node"), json_text_at(client, "protocol"),
				   json_text_at(client, "address"), user[0] ? user : "-");
	free(user);
	return result;
}

int request_view_clients(const json_t *clients, const char *order, FILE *out)
{
	static const char *const heads[] = { ">REQUESTS/S", ">MEMORY", ">CONNECTIONS", "NODE",
					     "PROTOCOL",    "ADDRESS", "USER" };
	const json_t *array = json_value_at(clients, order);
	struct table *table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	int result = table ? 0 : -ENOMEM;

	request_view_silent(clients, out);
	for (size_t i = 0; i < json_array_size(array) && result == 0; i++)
		result = add_client(table, json_array_get(array, i));
	if (json_array_size(array) == 0)
		fputs("no client has used memcached's or Redis' port in the last second\n", out);
	else if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}

/* ---- hot keys ---- */

static int add_hot(struct table *table, const json_t *hot, double all)
{
	double per_second = json_number_at(hot, "per_second");
	char rate[TABLE_NUMBER_SIZE];
	char *key = request_view_key(hot);
	int result;

	if (!key)
		return -ENOMEM;
	result = table_add(table, "%s\t%.1f%%\t%" PRIu64 "\t%s\t%s", table_count(rate, per_second),
			   all > 0 ? per_second / all * 100 : 0, json_integer_at(hot, "partition"),
			   json_text_at(hot, "node"), key);
	free(key);
	return result;
}

int request_view_hot(const json_t *hot, size_t count_max, FILE *out)
{
	static const char *const heads[] = { ">OPS/S", ">SHARE", ">PARTITION", "NODE", "KEY" };
	double all = json_number_at(hot, "operations_per_s");
	const json_t *array = json_value_at(hot, "keys");
	struct table *table;
	const json_t *key;
	int result = 0;
	size_t i;

	request_view_silent(hot, out);
	if (json_array_size(array) == 0) {
		fputs("no key stands out: none had a thousandth of the last requests, or "
		      "admin.hot_keys is off\n",
		      out);
		return 0;
	}
	table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	if (!table)
		return -ENOMEM;
	json_array_foreach(array, i, key)
	{
		if (result == 0 && i < count_max)
			result = add_hot(table, key, all);
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}
