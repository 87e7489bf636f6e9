/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's status and counters as text. */
#include "controlplane/ctl/views/node_view.h"

#include <inttypes.h>
#include <string.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/text/paragraph.h"
#include "controlplane/ctl/text/table.h"

#define LABEL_WIDTH 10u

static void print_head(const json_t *status, FILE *out)
{
	const char *state = json_text_at(status, "node.state");
	bool is_refusing = json_is_false(json_value_at(status, "node.serving"));
	char a[TABLE_NUMBER_SIZE];

	if (is_refusing && strcmp(state, "ready") == 0)
		state = "does not serve";
	paragraph_print_field(out, "node", LABEL_WIDTH, "%s, %s, version %s, up %s, pid %" PRIu64,
		       json_text_at(status, "node.name"), state,
		       json_text_at(status, "node.version"),
		       table_duration(a, json_integer_at(status, "node.uptime_ms")),
		       json_integer_at(status, "node.pid"));
	if (is_refusing)
		paragraph_print_field(out, "problem", LABEL_WIDTH, "godwitctl cluster check says why it does not serve");
	paragraph_print_field(out, "data", LABEL_WIDTH, "%s UDP %" PRIu64 ", port %s %s, mac %s, MTU %" PRIu64 ", link %s",
		json_text_at(status, "data.address"), json_integer_at(status, "data.udp_port"),
		json_text_at(status, "data.port.kind"), json_text_at(status, "data.port.device"),
		json_text_at(status, "data.port.mac"), json_integer_at(status, "data.port.mtu"),
		json_is_true_at(status, "data.port.link_up") ? "up" : "down");
}

static void print_items(const json_t *status, FILE *out)
{
	char a[TABLE_NUMBER_SIZE], b[TABLE_NUMBER_SIZE], c[TABLE_NUMBER_SIZE], hits[64] = "";

	if (json_is_real(json_value_at(status, "gets.hit_ratio")))
		snprintf(hits, sizeof(hits), ", %.0f%% of reads found their key",
			 json_number_at(status, "gets.hit_ratio") * 100);
	paragraph_print_field(out, "items", LABEL_WIDTH, "%s, %s/s operations, %" PRIu64 " sessions%s",
		       table_count(a, json_number_at(status, "items.count")),
		       table_count(b, json_number_at(status, "rates.operations_per_s")),
		       json_integer_at(status, "sessions"), hits);
	paragraph_print_field(out, "memory", LABEL_WIDTH, "%s of %s for items, %s asked for by them, partitions %" PRIu64,
		       table_bytes(a, json_number_at(status, "memory.allocated_bytes")),
		       table_bytes(b, json_number_at(status, "memory.limit_bytes")),
		       table_bytes(c, json_number_at(status, "items.bytes")),
		       json_integer_at(status, "partitions"));
}

static void print_slow_paths(const json_t *paths, FILE *out)
{
	for (size_t i = 0; i < json_array_size(paths); i++)
		paragraph_print_field(out, "slower", LABEL_WIDTH, "%s", json_text_at(json_array_get(paths, i), "text"));
}

static void format_index(const struct json_cell *cell)
{
	json_cell_count(cell);
	if (json_is_true_at(cell->row, "is_growing"))
		fputc('+', cell->out);
}

static const struct json_column worker_columns[] = {
	{ ">WORKER", "worker", .format = json_cell_integer },
	{ ">LCORE", "lcore", .format = json_cell_integer },
	{ "STATE", "state", .format = json_cell_text },
	{ ">BUSY", "busy_share", .format = json_cell_percent },
	{ ">ITEMS", "items", .format = json_cell_count },
	{ ">BYTES", "item_bytes", .format = json_cell_bytes },
	{ ">INDEX", "index_capacity", .format = format_index },
	{ ">SESSIONS", "sessions", .format = json_cell_integer },
	{ ">EVICTED", "evicted", .format = json_cell_integer },
	{ ">EXPIRED", "expired", .format = json_cell_integer },
	{ 0 },
};

int node_view_status(const json_t *status, FILE *out)
{
	const struct json_table table = { .columns = worker_columns,
					  .rows = json_value_at(status, "workers") };

	print_head(status, out);
	print_items(status, out);
	if (json_value_at(status, "uses"))
		paragraph_print_field(out, "uses", LABEL_WIDTH, "cipher %s, index %s, io_uring %s",
				      json_text_at(status, "uses.cipher"),
				      json_text_at(status, "uses.index"),
				      json_text_at(status, "uses.io_uring"));
	print_slow_paths(json_value_at(status, "slow_paths"), out);
	fputc('\n', out);
	return json_table_print(&table, out);
}

static void format_rounded(const struct json_cell *cell)
{
	fprintf(cell->out, "%.0f", json_number_value(cell->value));
}

static const struct json_column counter_columns[] = {
	{ "COUNTER", "name", .format = json_cell_text },
	{ ">VALUE", "value", .format = json_cell_integer },
	{ ">PER-S", "per_second", .format = format_rounded },
	{ "WHAT", "help", .format = json_cell_text },
	{ 0 },
};

static bool has_counted(const json_t *counter)
{
	return json_integer_at(counter, "value") != 0;
}

int node_view_counters(const json_t *counters, bool all, FILE *out)
{
	const struct json_table table = { .columns = counter_columns,
					  .rows = json_value_at(counters, "counters"),
					  .has_row = all ? NULL : has_counted };

	return json_table_print(&table, out);
}
