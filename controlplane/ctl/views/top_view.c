/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster in a few lines, its nodes, what moves, the hottest keys, and the workers. */
#include "controlplane/ctl/views/top_view.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#include "controlplane/ctl/views/cluster_view.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/views/migration_view.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/views/request_view.h"
#include "controlplane/ctl/text/table.h"

#define MOVES_MAX 5u
#define KEYS_MAX 5u
#define FAILOVERS_MAX 3u
#define FAILOVER_MS_MAX 600000u /* older ones are no news */
#define FAILOVER_SAME_MS 5000u  /* between the nodes that take over from one */

/* What the node of that name says of itself; NULL: nothing. */
static const json_t *find_overview(const json_t *replies, const char *name)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_value_at(replies, "overview.nodes"), i, node)
	{
		if (strcmp(json_text_at(node, "name"), name) == 0 &&
		    !json_text_at(node, "error")[0])
			return node;
	}
	return NULL;
}

static double sum_of(const json_t *nodes, const char *field)
{
	const json_t *node;
	double sum = 0;
	size_t i;

	json_array_foreach(nodes, i, node) sum += json_number_at(node, field);
	return sum;
}

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

static void print_sums(const json_t *replies, FILE *out)
{
	const json_t *nodes = json_value_at(replies, "overview.nodes");
	char a[TABLE_NUMBER_SIZE], b[TABLE_NUMBER_SIZE], c[TABLE_NUMBER_SIZE], d[TABLE_NUMBER_SIZE];

	fprintf(out, "%s operations/s, %s items, %s of %s used\n",
		table_count(a, sum_of(nodes, "operations_per_s")),
		table_count(b, json_number_at(replies, "overview.cluster.items")),
		table_bytes(c, sum_of(nodes, "allocated_bytes")),
		table_bytes(d, sum_of(nodes, "limit_bytes")));
}

static void print_troubles(const json_t *replies, FILE *out)
{
	uint64_t uncounted = json_integer_at(replies, "overview.cluster.partitions_uncounted");
	uint64_t lacking = json_integer_at(replies, "overview.cluster.partitions_lacking_copies");
	uint64_t copies = json_integer_at(replies, "cluster.cluster.copies");
	size_t problems = json_array_size(json_value_at(replies, "cluster.problems"));

	request_view_silent(json_value_at(replies, "overview"), out);
	if (uncounted > 0)
		fprintf(out, "not counted: the items of %" PRIu64 " partition%s\n", uncounted,
			plural(uncounted));
	if (lacking > 0 && copies > 1)
		fprintf(out, "fewer than %" PRIu64 " copies: %" PRIu64 " partition%s\n", copies,
			lacking, plural(lacking));
	if (problems > 0)
		fprintf(out, "%zu problem%s, see godwitctl cluster check\n", problems,
			plural(problems));
}

/* What the nodes tell of their failovers, each with its node as "to". A new reference. */
static json_t *gather_failovers(const json_t *nodes)
{
	json_t *all = json_array(), *node, *told;
	size_t i, j;

	json_array_foreach(nodes, i, node)
	{
		json_array_foreach(json_value_at(node, "failovers"), j, told)
		{
			json_t *copy = json_copy(told);

			json_object_set(copy, "to", json_object_get(node, "name"));
			json_array_append_new(all, copy);
		}
	}
	return all;
}

/* NULL: none is news. */
static json_t *find_latest(const json_t *all)
{
	uint64_t ms_ago = FAILOVER_MS_MAX;
	json_t *latest = NULL, *told;
	size_t i;

	json_array_foreach(all, i, told)
	{
		if (json_integer_at(told, "ms_ago") <= ms_ago) {
			ms_ago = json_integer_at(told, "ms_ago");
			latest = told;
		}
	}
	return latest;
}

/* One line for all nodes that took part in 'latest'. They leave 'all'. */
static void print_failover(json_t *all, json_t *latest, FILE *out)
{
	uint64_t ms_ago = json_integer_at(latest, "ms_ago"), partitions = 0;
	const char *from = json_text_at(json_incref(latest), "from");
	char ago[TABLE_NUMBER_SIZE], takers[TABLE_NUMBER_SIZE];
	uint32_t count = 0;

	for (size_t i = json_array_size(all); i-- > 0;) {
		const json_t *told = json_array_get(all, i);

		if (strcmp(json_text_at(told, "from"), from) != 0 ||
		    json_integer_at(told, "ms_ago") > ms_ago + FAILOVER_SAME_MS)
			continue;
		partitions += json_integer_at(told, "partitions");
		count++;
		json_array_remove(all, i);
	}
	snprintf(takers, sizeof(takers), "%" PRIu32 " nodes", count);
	printable_line(out, "failover %s ago: %s took over %" PRIu64 " partition%s from %s",
		       table_duration(ago, ms_ago), count > 1 ? takers : json_text_at(latest, "to"),
		       partitions, plural(partitions), from);
	json_decref(latest);
}

static void print_failovers(const json_t *nodes, FILE *out)
{
	json_t *all = gather_failovers(nodes), *latest;

	for (uint32_t i = 0; i < FAILOVERS_MAX && (latest = find_latest(all)); i++)
		print_failover(all, latest, out);
	json_decref(all);
}

static void print_head(const json_t *replies, FILE *out)
{
	printable_line(out, "%s: %" PRIu64 " alive, %" PRIu64 " suspect, %" PRIu64 " dead",
		       json_text_at(replies, "cluster.cluster.name"),
		       json_integer_at(replies, "cluster.cluster.alive"),
		       json_integer_at(replies, "cluster.cluster.suspect"),
		       json_integer_at(replies, "cluster.cluster.dead"));
	print_sums(replies, out);
	print_troubles(replies, out);
	print_failovers(json_value_at(replies, "overview.nodes"), out);
}

/* ---- nodes ---- */

/* A row has the cluster's record of a member as "node", and its own answer, if any, as "says". */
static bool has_answered(const json_t *row)
{
	return json_value_at(row, "says") != NULL;
}

/* It takes the cluster some seconds to suspect a node. */
static void format_state(const struct json_cell *cell)
{
	if (!has_answered(cell->row) && strcmp(json_text_at(cell->value, "state"), "alive") == 0)
		fputs("no answer", cell->out);
	else if (strcmp(json_text_at(cell->row, "says.state"), "stalled") == 0)
		fputs("stalled", cell->out);
	else
		fputs(cluster_view_state(cell->value), cell->out);
}

/* A node without requests says 0. */
static void format_time(const struct json_cell *cell)
{
	if (json_number_value(cell->value) > 0)
		json_cell_latency(cell);
}

static void format_share(const struct json_cell *cell)
{
	if (json_is_number(cell->value))
		json_cell_percent(cell);
}

static void format_fill(const struct json_cell *cell)
{
	double limit = json_number_at(cell->row, "says.limit_bytes");

	fprintf(cell->out, "%.0f%%", limit > 0 ? json_number_value(cell->value) / limit * 100 : 0);
}

static const struct json_column node_columns[] = {
	{ "NODE", "node.name", .format = json_cell_text },
	{ "STATE", "node", .format = format_state },
	{ ">OWNS", "node.partitions", .format = json_cell_integer },
	{ ">OPS/S", "says.operations_per_s", .format = json_cell_count, .is_known = has_answered },
	{ ">HITS", "says.hit_ratio", .format = format_share },
	{ ">P50", "says.p50_us", .format = format_time },
	{ ">P99", "says.p99_us", .format = format_time },
	{ ">ITEMS", "says.items", .format = json_cell_count, .is_known = has_answered },
	{ ">MEMORY", "says.allocated_bytes", .format = json_cell_bytes, .is_known = has_answered },
	{ ">FULL", "says.allocated_bytes", .format = format_fill, .is_known = has_answered },
	{ ">BUSY", "says.busy_share", .format = format_share },
	{ 0 },
};

static int print_nodes(const json_t *replies, FILE *out)
{
	json_t *rows = json_array(), *node;
	const struct json_table table = { .columns = node_columns, .rows = rows };
	int result = 0;
	size_t i;

	json_array_foreach(json_value_at(replies, "nodes.nodes"), i, node)
	{
		const json_t *says = find_overview(replies, json_text_at(node, "name"));

		if (json_array_append_new(rows,
					  json_pack("{sO sO*}", "node", node, "says", says)) != 0)
			result = -ENOMEM;
	}
	if (result == 0)
		result = json_table_print(&table, out);
	json_decref(rows);
	return result;
}

/* ---- below them ---- */

static int print_moves(const json_t *replies, FILE *out)
{
	const json_t *jobs = json_value_at(replies, "migrations.jobs");
	size_t count = json_array_size(jobs);

	if (count > 0)
		fprintf(out, "\n%zu partition%s on the way\n", count, plural(count));
	return migration_view_jobs(jobs, MOVES_MAX, out);
}

static void format_worker(const struct json_cell *cell)
{
	fprintf(cell->out, "%s/%" PRIu64, json_text_at(cell->row, "node"),
		json_integer_at(cell->row, "worker"));
}

static void format_burst(const struct json_cell *cell)
{
	if (json_number_value(cell->value) > 0)
		fprintf(cell->out, "%.1f", json_number_value(cell->value));
}

static const struct json_column worker_columns[] = {
	{ "WORKER", "", .format = format_worker },
	{ ">BUSY", "says.busy_share", .format = json_cell_percent },
	{ ">OPS/S", "says.operations_per_s", .format = json_cell_count },
	{ ">BURST", "says.mean_burst", .format = format_burst },
	{ 0 },
};

/* The busiest workers stand first, because a screen may not have room for all. */
static int insert_worker(json_t *rows, json_t *row)
{
	double share = json_number_at(row, "says.busy_share");
	size_t low = 0, high = json_array_size(rows);

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (json_number_at(json_array_get(rows, middle), "says.busy_share") >= share)
			low = middle + 1;
		else
			high = middle;
	}
	return json_array_insert_new(rows, low, row);
}

static int print_workers(const json_t *replies, FILE *out)
{
	json_t *rows = json_array(), *node, *says;
	const struct json_table table = { .columns = worker_columns, .rows = rows };
	int result = 0;
	size_t i, worker;

	json_array_foreach(json_value_at(replies, "overview.nodes"), i, node)
	{
		json_array_foreach(json_value_at(node, "workers"), worker, says)
		{
			if (insert_worker(rows, json_pack("{ss si sO}", "node",
							  json_text_at(node, "name"), "worker",
							  (int)worker, "says", says)) != 0)
				result = -ENOMEM;
		}
	}
	if (result == 0 && json_array_size(rows) > 0) {
		fputc('\n', out);
		result = json_table_print(&table, out);
	}
	json_decref(rows);
	return result;
}

int top_view(const json_t *replies, FILE *out)
{
	const json_t *hot = json_value_at(replies, "hot");
	int result;

	print_head(replies, out);
	fputc('\n', out);
	result = print_nodes(replies, out);
	if (result == 0)
		result = print_moves(replies, out);
	if (result == 0 && json_array_size(json_value_at(hot, "keys")) > 0) {
		fputc('\n', out);
		result = request_view_hot(hot, KEYS_MAX, out);
	}
	return result == 0 ? print_workers(replies, out) : result;
}
