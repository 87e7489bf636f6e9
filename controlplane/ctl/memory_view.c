/* SPDX-License-Identifier: BSD-3-Clause */
/* Bytes by kind, and by partition. */
#include "controlplane/ctl/memory_view.h"

#include <errno.h>
#include <inttypes.h>

#include "controlplane/ctl/json_path.h"
#include "controlplane/ctl/request_view.h"
#include "controlplane/ctl/table.h"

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

/* 'others' tells what OTHER is. Nodes of earlier versions do not say. */
struct tables {
	struct table *all;
	struct table *others;
	bool has_others;
};

static int add_rows(struct tables *tables, const char *name, const double *bytes)
{
	char text[KIND_COUNT][TABLE_NUMBER_SIZE];
	int result;

	for (size_t i = 0; i < KIND_COUNT; i++)
		table_bytes(text[i], bytes[i]);
	tables->has_others |= bytes[PROGRAM] > 0;
	result = table_add(tables->all, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s", name, text[DATA],
			   text[OVERHEAD], text[FREE], text[INDEX], text[PACKETS], text[OTHER],
			   text[RESIDENT]);
	if (result != 0)
		return result;
	return table_add(tables->others, "%s\t%s\t%s\t%s\t%s", name, text[READY], text[PROGRAM],
			 text[HEAP], text[UNKNOWN]);
}

static int add_nodes(struct tables *tables, const json_t *nodes)
{
	double sums[KIND_COUNT] = { 0 };
	const json_t *node;
	size_t i, answers = 0;
	int result = 0;

	json_array_foreach(nodes, i, node)
	{
		double bytes[KIND_COUNT];

		if (result != 0 || json_text_at(node, "error")[0])
			continue;
		read_kinds(node, bytes);
		for (size_t kind = 0; kind < KIND_COUNT; kind++)
			sums[kind] += bytes[kind];
		result = add_rows(tables, json_text_at(node, "name"), bytes);
		answers++;
	}
	return result != 0 || answers < 2 ? result : add_rows(tables, "all", sums);
}

int memory_view_nodes(const json_t *memory, FILE *out)
{
	static const char *const heads[] = { "NODE",   ">DATA",    ">OVERHEAD", ">FREE",
					     ">INDEX", ">PACKETS", ">OTHER",    ">RESIDENT" };
	static const char *const others[] = { "OTHER-OF", ">READY", ">PROGRAM", ">HEAP",
					      ">UNKNOWN" };
	struct tables tables = { table_create(heads, sizeof(heads) / sizeof(heads[0])),
				 table_create(others, sizeof(others) / sizeof(others[0])), false };
	int result = tables.all && tables.others ? 0 : -ENOMEM;

	if (result == 0)
		result = add_nodes(&tables, json_value_at(memory, "nodes"));
	if (result == 0)
		table_print(tables.all, out);
	if (result == 0 && tables.has_others) {
		fputc('\n', out);
		table_print(tables.others, out);
	}
	table_destroy(tables.all);
	table_destroy(tables.others);
	return result;
}

static int add_partition(struct table *table, const json_t *partition, const char *node)
{
	char bytes[TABLE_NUMBER_SIZE], mean[TABLE_NUMBER_SIZE];
	double items = json_number_at(partition, "items");

	return table_add(
		table, "%" PRIu64 "\t%s\t%" PRIu64 "\t%s\t%s",
		json_integer_at(partition, "partition"), node, json_integer_at(partition, "items"),
		table_bytes(bytes, json_number_at(partition, "bytes")),
		table_bytes(mean, items > 0 ? json_number_at(partition, "bytes") / items : 0));
}

int memory_view_partitions(const json_t *memory, FILE *out)
{
	static const char *const heads[] = { ">PARTITION", "NODE", ">ITEMS", ">DATA", ">PER ITEM" };
	struct table *table = table_create(heads, sizeof(heads) / sizeof(heads[0]));
	const json_t *node, *partition;
	int result = 0;
	size_t i, p;

	if (!table)
		return -ENOMEM;
	json_array_foreach(json_value_at(memory, "nodes"), i, node)
	{
		json_array_foreach(json_value_at(node, "partitions"), p, partition)
		{
			if (result == 0)
				result =
					add_partition(table, partition, json_text_at(node, "name"));
		}
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}
