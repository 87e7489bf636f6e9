/* SPDX-License-Identifier: BSD-3-Clause */
/* Times, slow requests and hot keys as tables. */
#include "controlplane/ctl/views/request_view.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/text/table.h"
#include "controlplane/util/json_bytes.h"
#include "controlplane/util/utc_text.h"

/* ---- times ---- */

/* What is no operation has a longer name here. */
static void format_operation(const struct json_cell *cell)
{
	const char *name = json_text_at(cell->value, "");

	if (strcmp(name, "parked") == 0)
		name = "(waiting for a move)";
	else if (strcmp(name, "pause") == 0)
		name = "(pause of a worker)";
	fputs(name, cell->out);
}

static const struct json_column time_columns[] = {
	{ "OPERATION", "name", .format = format_operation },
	{ ">COUNT", "count", .format = json_cell_integer },
	{ ">MEAN", "mean_us", .format = json_cell_latency },
	{ ">P50", "p50_us", .format = json_cell_latency },
	{ ">P90", "p90_us", .format = json_cell_latency },
	{ ">P99", "p99_us", .format = json_cell_latency },
	{ ">P99.9", "p999_us", .format = json_cell_latency },
	{ 0 },
};

int request_view_times(const json_t *latency, bool is_total, FILE *out)
{
	const json_t *array = json_value_at(latency, is_total ? "total.times" : "recent.times");
	const struct json_table table = { .columns = time_columns, .rows = array };
	char span[TABLE_NUMBER_SIZE];

	if (!is_total)
		fprintf(out, "last %s\n",
			table_duration(span, json_integer_at(latency, "recent.ms")));
	if (strcmp(json_text_at(json_array_get(array, 0), "name"), "all") != 0)
		fprintf(out, "no requests%s\n",
			is_total ? "" : "; --total shows all since the node started");
	return json_array_size(array) > 0 ? json_table_print(&table, out) : 0;
}

/* ---- keys of users ---- */

static void write_bytes_at(const json_t *object, const char *name, FILE *out)
{
	size_t size = 0;
	char *bytes = json_bytes_get(object, name, &size);

	printable_write(bytes ? bytes : "", size, "", out);
	free(bytes);
}

static void format_key(const struct json_cell *cell)
{
	write_bytes_at(cell->row, "key", cell->out);
}

char *request_view_tag_advice(const json_t *tag)
{
	const bool is_hot = strcmp(json_text_at(tag, "kind"), "hot_tag") == 0;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	fputs("the hash tag \"", out);
	write_bytes_at(tag, "tag", out);
	fprintf(out,
		"\" %s partition %lld with about %lld %% of the %s, and no move can divide a tag: "
		"give these keys many different tags, or none",
		is_hot ? "loads" : "fills", json_integer_value(json_object_get(tag, "partition")),
		json_integer_value(json_object_get(tag, "percent")),
		is_hot ? "node's operations" : "bytes that the node owns");
	fclose(out);
	return text;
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

static void format_when(const struct json_cell *cell)
{
	char when[UTC_TEXT_SIZE];

	utc_text(when, (uint64_t)json_integer_value(cell->value), UTC_SECONDS);
	fputs(when + strlen("2025-"), cell->out);
}

static void format_cause(const struct json_cell *cell)
{
	fputs(strcmp(json_text_at(cell->value, ""), "move") == 0 ? "move" : "busy", cell->out);
}

static void format_host(const struct json_cell *cell)
{
	const char *address = json_text_at(cell->value, "");
	const char *port = strrchr(address, ':');

	fwrite(address, 1, port ? (size_t)(port - address) : strlen(address), cell->out);
}

static const struct json_column slow_columns[] = {
	{ "WHEN", "at_unix_ms", .format = format_when },
	{ ">TOOK", "us", .format = json_cell_latency },
	{ ">COUNT", "requests", .format = json_cell_integer },
	{ "NODE", "node", .format = json_cell_text },
	{ "CAUSE", "cause", .format = format_cause },
	{ "CLIENT", "client", .format = format_host },
	{ "OP", "operation", .format = json_cell_text },
	{ "KEY", "", .format = format_key },
	{ 0 },
};

int request_view_slow(const json_t *slow, FILE *out)
{
	const struct json_table table = { .columns = slow_columns,
					  .rows = json_value_at(slow, "requests") };
	uint64_t limit_us = json_integer_at(slow, "limit_us");
	char limit[TABLE_NUMBER_SIZE];

	request_view_silent(slow, out);
	if (json_array_size(table.rows) > 0)
		return json_table_print(&table, out);
	if (limit_us > 0)
		fprintf(out, "no request took %s or longer\n",
			table_latency(limit, (double)limit_us));
	else
		fputs("slow requests are not noted; --limit 10ms begins it\n", out);
	return 0;
}

/* ---- clients ---- */

static void format_user(const struct json_cell *cell)
{
	write_bytes_at(cell->row, "user", cell->out);
}

static const char *seconds_text(char text[TABLE_NUMBER_SIZE], uint64_t seconds)
{
	return seconds > 0 ? table_duration(text, seconds * 1000) : "0s";
}

static void format_idle(const struct json_cell *cell)
{
	char text[TABLE_NUMBER_SIZE];

	if (cell->value)
		fputs(seconds_text(text, json_integer_at(cell->value, "")), cell->out);
}

static const struct json_column client_columns[] = {
	{ ">REQUESTS/S", "requests_per_s", .format = json_cell_count },
	{ ">MEMORY", "held_bytes", .format = json_cell_bytes },
	{ ">CONNECTIONS", "connections", .format = json_cell_integer },
	{ "NODE", "node", .format = json_cell_text },
	{ "PROTOCOL", "protocol", .format = json_cell_text },
	{ "ADDRESS", "address", .format = json_cell_text },
	{ "USER", "", .format = format_user },
	{ "SECRET", "secret", .format = json_cell_text, .is_optional = true },
	{ ">IDLE", "idle_s", .format = format_idle },
	{ 0 },
};

/* Prints the rows of the reply's 'list', if it has any. */
static int print_client_rows(const json_t *clients, const char *list, bool is_wide, FILE *out)
{
	const struct json_table table = { .columns = client_columns,
					  .has_optional_columns = is_wide,
					  .rows = json_value_at(clients, list) };

	return json_array_size(table.rows) > 0 ? json_table_print(&table, out) : 0;
}

/* Prints a line for each node whose clients may be missing. */
static void print_gaps(const json_t *clients, FILE *out)
{
	const json_t *nodes = json_value_at(clients, "nodes");

	request_view_silent(clients, out);
	if (!json_value_at(clients, "history_s"))
		fputs("this node is of release 0.7.0, which lists only Redis and memcached "
		      "clients\n",
		      out);
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);

		if (json_text_at(node, "gap")[0] && !json_text_at(node, "error")[0])
			printable_line(out, "node %s %s", json_text_at(node, "name"),
				       json_text_at(node, "gap"));
	}
}

int request_view_clients(const json_t *clients, const char *order, bool is_wide, FILE *out)
{
	print_gaps(clients, out);
	if (json_array_size(json_value_at(clients, order)) == 0)
		fputs("no client is connected\n", out);
	return print_client_rows(clients, order, is_wide, out);
}

/* Says that no client has an old secret, and of which clients the nodes cannot know that. */
static void print_all_clear(const json_t *clients, bool has_silent, FILE *out)
{
	const json_t *users = json_value_at(clients, "old_secret_users");
	char history[TABLE_NUMBER_SIZE];

	fprintf(out, "no connection or %ssession has an old secret\n", has_silent ? "active " : "");
	if (json_array_size(users) == 0) {
		fputs("no node knows an old secret; if you have added a secret, copy users.file to "
		      "the nodes\n",
		      out);
		return;
	}
	for (size_t i = 0; i < json_array_size(users); i++)
		printable_line(out, "the nodes know an old secret of the user %s",
			       json_text_at(json_array_get(users, i), ""));
	fprintf(out,
		"the nodes do not know programs that are not connected now, and may have "
		"forgotten sessions that have been idle for over %s\n",
		seconds_text(history, json_integer_at(clients, "history_s")));
}

static bool has_removed_secret(const json_t *rows)
{
	for (size_t i = 0; i < json_array_size(rows); i++) {
		if (strcmp(json_text_at(json_array_get(rows, i), "secret"), "removed") == 0)
			return true;
	}
	return false;
}

int request_view_old_secrets(const json_t *clients, FILE *out)
{
	const bool has_silent =
		json_array_size(json_value_at(clients, "silent_with_old_secret")) > 0;
	int result;

	print_gaps(clients, out);
	if (json_array_size(json_value_at(clients, "with_old_secret")) == 0)
		print_all_clear(clients, has_silent, out);
	result = print_client_rows(clients, "with_old_secret", true, out);
	if (has_removed_secret(json_value_at(clients, "with_old_secret")))
		fputs("the clients whose secret was removed are denied: give them a valid secret, "
		      "put theirs back, or stop them\n",
		      out);
	if (result != 0 || !has_silent)
		return result;
	fputs("\nthese clients with an old secret have been silent for over an hour; they have "
	      "crashed, or else will be refused once it is removed:\n",
	      out);
	return print_client_rows(clients, "silent_with_old_secret", true, out);
}

/* ---- hot keys ---- */

static void format_share(const struct json_cell *cell)
{
	double all = json_number_at(cell->reply, "operations_per_s");

	fprintf(cell->out, "%.1f%%", all > 0 ? json_number_value(cell->value) / all * 100 : 0);
}

static const struct json_column hot_columns[] = {
	{ ">OPS/S", "per_second", .format = json_cell_count },
	{ ">SHARE", "per_second", .format = format_share },
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "NODE", "node", .format = json_cell_text },
	{ "KEY", "", .format = format_key },
	{ 0 },
};

int request_view_hot(const json_t *hot, size_t count_max, FILE *out)
{
	const struct json_table table = { .columns = hot_columns,
					  .rows = json_value_at(hot, "keys"),
					  .row_count_max = count_max,
					  .reply = hot };

	request_view_silent(hot, out);
	if (json_array_size(table.rows) > 0)
		return json_table_print(&table, out);
	fputs("no key stands out: none had a thousandth of the last requests, or "
	      "admin.hot_keys is off\n",
	      out);
	return 0;
}
