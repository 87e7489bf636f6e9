/* SPDX-License-Identifier: BSD-3-Clause */
/* Bytes by kind, and by partition. */
#include "controlplane/ctl/views/memory_view.h"

#include <errno.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/views/request_view.h"
#include "controlplane/ctl/text/table.h"

static const char *const kinds[] = { "data_bytes",     "overhead_bytes", "free_bytes",
				     "index_bytes",    "packet_bytes",   "other_bytes",
				     "resident_bytes", "ready_bytes",    "program_bytes",
				     "heap_bytes",     "unknown_bytes" };
#define KIND_COUNT (sizeof(kinds) / sizeof(kinds[0]))
enum { DATA, OVERHEAD, FREE, INDEX, PACKETS, OTHER, RESIDENT, READY, PROGRAM, HEAP, UNKNOWN };

static double rest_of(double all, double known)
{
	return all > known ? all - known : 0;
}

static void read_kinds(const json_t *node, double *bytes)
{
	for (size_t kind = 0; kind < KIND_COUNT; kind++)
		bytes[kind] = json_number_at(node, kinds[kind]);
	bytes[OTHER] = rest_of(bytes[RESIDENT],
			       bytes[DATA] + bytes[OVERHEAD] + bytes[INDEX] + bytes[PACKETS]);
	bytes[UNKNOWN] = rest_of(bytes[OTHER], bytes[READY] + bytes[PROGRAM] + bytes[HEAP]);
}

static const struct json_column node_columns[] = {
	{ "NODE", "name", .format = json_cell_text },
	{ ">DATA", "data_bytes", .format = json_cell_bytes },
	{ ">OVERHEAD", "overhead_bytes", .format = json_cell_bytes },
	{ ">FREE", "free_bytes", .format = json_cell_bytes },
	{ ">INDEX", "index_bytes", .format = json_cell_bytes },
	{ ">PACKETS", "packet_bytes", .format = json_cell_bytes },
	{ ">OTHER", "other_bytes", .format = json_cell_bytes },
	{ ">RESIDENT", "resident_bytes", .format = json_cell_bytes },
	{ 0 },
};

/* This table tells what OTHER is. */
static const struct json_column other_columns[] = {
	{ "OTHER-OF", "name", .format = json_cell_text },
	{ ">READY", "ready_bytes", .format = json_cell_bytes },
	{ ">PROGRAM", "program_bytes", .format = json_cell_bytes },
	{ ">HEAP", "heap_bytes", .format = json_cell_bytes },
	{ ">UNKNOWN", "unknown_bytes", .format = json_cell_bytes },
	{ 0 },
};

static int add_row(json_t *rows, const char *name, const double *bytes)
{
	json_t *row = json_pack("{ss}", "name", name);

	for (size_t kind = 0; kind < KIND_COUNT; kind++)
		json_object_set_new(row, kinds[kind], json_real(bytes[kind]));
	return json_array_append_new(rows, row) == 0 ? 0 : -ENOMEM;
}

/* Adds a row for each node that has answered, and one with 'sums' if there are several. */
static int add_nodes(json_t *rows, const json_t *nodes, double sums[KIND_COUNT])
{
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		double bytes[KIND_COUNT];

		if (json_text_at(node, "error")[0])
			continue;
		read_kinds(node, bytes);
		for (size_t kind = 0; kind < KIND_COUNT; kind++)
			sums[kind] += bytes[kind];
		if (add_row(rows, json_text_at(node, "name"), bytes) != 0)
			return -ENOMEM;
	}
	return json_array_size(rows) < 2 ? 0 : add_row(rows, "all", sums);
}

int memory_view_nodes(const json_t *memory, FILE *out)
{
	json_t *rows = json_array();
	const struct json_table table = { .columns = node_columns, .rows = rows };
	const struct json_table others = { .columns = other_columns, .rows = rows };
	double sums[KIND_COUNT] = { 0 };
	int result = add_nodes(rows, json_value_at(memory, "nodes"), sums);

	if (result == 0)
		result = json_table_print(&table, out);
	if (result == 0 && sums[PROGRAM] > 0) {
		fputc('\n', out);
		result = json_table_print(&others, out);
	}
	json_decref(rows);
	return result;
}

static void format_mean(const struct json_cell *cell)
{
	double items = json_number_at(cell->value, "items");
	char mean[TABLE_NUMBER_SIZE];

	fputs(table_bytes(mean, items > 0 ? json_number_at(cell->value, "bytes") / items : 0),
	      cell->out);
}

static const struct json_column partition_columns[] = {
	{ ">PARTITION", "copy.partition", .format = json_cell_integer },
	{ "NODE", "node.name", .format = json_cell_text },
	{ ">ITEMS", "copy.items", .format = json_cell_integer },
	{ ">DATA", "copy.bytes", .format = json_cell_bytes },
	{ ">PER-ITEM", "copy", .format = format_mean },
	{ 0 },
};

int memory_view_partitions(const json_t *memory, FILE *out)
{
	json_t *rows = json_array(), *node, *copy;
	const struct json_table table = { .columns = partition_columns, .rows = rows };
	int result = 0;
	size_t i, p;

	json_array_foreach(json_value_at(memory, "nodes"), i, node)
	{
		json_array_foreach(json_value_at(node, "partitions"), p, copy)
		{
			if (json_array_append_new(
				    rows, json_pack("{sO sO}", "node", node, "copy", copy)) != 0)
				result = -ENOMEM;
		}
	}
	if (result == 0)
		result = json_table_print(&table, out);
	json_decref(rows);
	return result;
}
