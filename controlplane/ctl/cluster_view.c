/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters as text. */
#include "controlplane/ctl/cluster_view.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "controlplane/ctl/json_path.h"
#include "controlplane/ctl/paragraph.h"
#include "controlplane/ctl/table.h"

#define LABEL_WIDTH 12u

/* A node of an earlier release, or one beside it, has no table. */
static void print_voters(const json_t *cluster, FILE *out)
{
	const json_t *voters = json_value_at(cluster, "table.voters"), *voter;
	const char *leader = json_string_value(json_value_at(cluster, "table.leader"));
	char names[256] = "";
	size_t i;

	json_array_foreach(voters, i, voter)
	{
		snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s",
			 i > 0 ? ", " : "", json_is_string(voter) ? json_string_value(voter) : "?");
	}
	if (json_array_size(voters) > 0)
		paragraph_print_field(out, "voters", LABEL_WIDTH, "%s; %s leads", names,
				      leader ? leader : "none");
}

void cluster_view_status(const json_t *cluster, FILE *out)
{
	paragraph_print_field(out, "cluster", LABEL_WIDTH, "%s, id %s, this node is %s",
		       json_text_at(cluster, "cluster.name"), json_text_at(cluster, "cluster.id"),
		       json_text_at(cluster, "cluster.phase"));
	fprintf(out, "nodes       %" PRIu64 " alive, %" PRIu64 " suspect, %" PRIu64 " dead\n",
		json_integer_at(cluster, "cluster.alive"),
		json_integer_at(cluster, "cluster.suspect"),
		json_integer_at(cluster, "cluster.dead"));
	paragraph_print_field(out, "partitions", LABEL_WIDTH, "%" PRIu64 ", %" PRIu64 " of this node, map version %s",
		       json_integer_at(cluster, "cluster.partitions"),
		       json_integer_at(cluster, "node.partitions"),
		       json_text_at(cluster, "cluster.map_version"));
	if (json_integer_at(cluster, "cluster.copies") > 1)
		fprintf(out, "%-12s%" PRIu64 " of each partition\n", "copies",
			json_integer_at(cluster, "cluster.copies"));
	print_voters(cluster, out);
	paragraph_print_field(out, "node", LABEL_WIDTH, "%s, generation %s, bus %s, %s a majority, %s",
		       json_text_at(cluster, "node.name"), json_text_at(cluster, "node.generation"),
		       json_value_at(cluster, "bus.port") ? json_text_at(cluster, "node.control")
							  : "off",
		       json_is_true_at(cluster, "node.sees_majority") ? "sees" : "does not see",
		       json_is_true_at(cluster, "node.serving") ? "serves" : "does not serve");
}

static uint32_t print_findings(const json_t *findings, const char *label, FILE *out)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(findings, i, finding)
	{
		paragraph_print_field(out, label, LABEL_WIDTH, "%s", json_text_at(finding, "text"));
	}
	return (uint32_t)json_array_size(findings);
}

uint32_t cluster_view_problems(const json_t *cluster, FILE *out)
{
	return print_findings(json_value_at(cluster, "problems"), "problem", out);
}

void cluster_view_advice(const json_t *cluster, FILE *out)
{
	print_findings(json_value_at(cluster, "advice"), "advice", out);
}

void cluster_view_margin(const json_t *cluster, FILE *out)
{
	uint64_t failures = json_integer_at(cluster, "survives.failures");

	if (json_value_at(cluster, "survives"))
		paragraph_print_field(
			out, "survives", LABEL_WIDTH, "%" PRIu64 " more failure%s; %s", failures,
			failures == 1 ? "" : "s", json_text_at(cluster, "survives.text"));
}

void cluster_view_room(const json_t *reply, FILE *out)
{
	const char *needed = json_text_at(reply, "room.no_room_without");

	if (!json_text_at(reply, "room.fills_first")[0])
		return;
	paragraph_print_field(out, "memory", LABEL_WIDTH,
			      "%s fills first: it is %" PRIu64 " %% full, and is full when the cluster is at %" PRIu64 " %%. %s%s",
			      json_text_at(reply, "room.fills_first"),
			      json_integer_at(reply, "room.fill_percent"),
			      json_integer_at(reply, "room.usable_percent"),
			      needed[0] ? "There is no room to lose " : "There is room to lose a node", needed);
}

const char *cluster_view_state(const json_t *node)
{
	const char *state = json_text_at(node, "state");

	return strcmp(state, "alive") == 0 && strcmp(json_text_at(node, "says"), "leaving") == 0
		       ? "leaving"
		       : state;
}

/* What a member told before it fell silent is not shown. */
static int add_node(struct table *table, const json_t *node)
{
	char items[TABLE_NUMBER_SIZE] = "", bytes[TABLE_NUMBER_SIZE] = "";
	char rate[TABLE_NUMBER_SIZE] = "", moves[2 * TABLE_NUMBER_SIZE] = "\t";

	if (strcmp(json_text_at(node, "state"), "alive") == 0) {
		snprintf(moves, sizeof(moves), "%" PRIu64 "\t%" PRIu64,
			 json_integer_at(node, "importing"), json_integer_at(node, "migrating"));
		table_count(items, json_number_at(node, "items"));
		table_bytes(bytes, json_number_at(node, "item_bytes"));
		table_count(rate, json_number_at(node, "operations_per_s"));
	}
	return table_add(table, "%s\t%s\t%s\t%" PRIu64 "\t%s\t%s\t%s\t%s\t%" PRIu64 "\t%" PRIu64 "\t%s",
			 json_text_at(node, "name"), cluster_view_state(node),
			 json_text_at(node, "data"), json_integer_at(node, "partitions"), moves,
			 items, bytes, rate, json_integer_at(node, "workers"),
			 json_integer_at(node, "weight"), json_text_at(node, "control"));
}

static int print_nodes(const json_t *nodes, bool is_wide, FILE *out)
{
	static const char *const heads[] = { "NODE",   "STATE",  "DATA",   ">OWNS",    ">IN",     ">OUT",
					     ">ITEMS", ">BYTES", ">OPS/S", ">WORKERS", ">WEIGHT", "BUS" };
	struct table *table =
		table_create(heads, sizeof(heads) / sizeof(heads[0]) - (is_wide ? 0 : 3));
	const json_t *node;
	int result = 0;
	size_t i;

	if (!table)
		return -ENOMEM;
	json_array_foreach(json_value_at(nodes, "nodes"), i, node)
	{
		if (result == 0)
			result = add_node(table, node);
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}

int cluster_view_nodes(const json_t *nodes, FILE *out)
{
	return print_nodes(nodes, false, out);
}

int cluster_view_nodes_wide(const json_t *nodes, FILE *out)
{
	return print_nodes(nodes, true, out);
}

#define BACKUPS_TEXT_SIZE 96u

/* Two cells of a row, "2/2" and "b"; nothing in a cluster without copies. Returns 'text'. */
static const char *backups_cells(const json_t *partition, uint64_t copies,
				 char text[BACKUPS_TEXT_SIZE])
{
	const json_t *backups = json_value_at(partition, "backups");
	const char *first = json_string_value(json_array_get(backups, 0));
	const char *second = json_string_value(json_array_get(backups, 1));
	bool has_owner = strcmp(json_text_at(partition, "state"), "lost") != 0;

	text[0] = '\0';
	if (copies > 1)
		snprintf(text, BACKUPS_TEXT_SIZE, "\t%zu/%" PRIu64 "\t%s%s%s",
			 has_owner + json_array_size(backups), copies, first ? first : "-",
			 second ? "," : "", second ? second : "");
	return text;
}

static int add_partition(struct table *table, const json_t *partition, uint64_t copies)
{
	char operations[TABLE_NUMBER_SIZE] = "", bytes[TABLE_NUMBER_SIZE] = "";
	char backups[BACKUPS_TEXT_SIZE];

	if (json_is_number(json_value_at(partition, "operations_per_s"))) {
		table_count(operations, json_number_at(partition, "operations_per_s"));
		table_bytes(bytes, json_number_at(partition, "bytes_per_s"));
	}
	return table_add(table, "%" PRIu64 "\t%s\t%" PRIu64 "\t%s\t%s%s\t%s\t%s",
			 json_integer_at(partition, "partition"), json_text_at(partition, "owner"),
			 json_integer_at(partition, "epoch"), json_text_at(partition, "state"),
			 json_text_at(partition, "importer"),
			 backups_cells(partition, copies, backups), operations, bytes);
}

static struct table *create_partition_table(uint64_t copies)
{
	const char *heads[TABLE_COLUMN_MAX] = { ">PARTITION", "OWNER", ">EPOCH", "STATE",
						"MOVES-TO" };
	uint32_t count = 5;

	if (copies > 1) {
		heads[count++] = "COPIES";
		heads[count++] = "IN-STEP";
	}
	heads[count++] = ">OPS/S";
	heads[count++] = ">BYTES/S";
	return table_create(heads, count);
}

int cluster_view_partitions(const json_t *partitions, FILE *out)
{
	uint64_t copies = json_integer_at(partitions, "copies");
	struct table *table = create_partition_table(copies);
	const json_t *partition;
	int result = 0;
	size_t i;

	if (!table)
		return -ENOMEM;
	json_array_foreach(json_value_at(partitions, "partitions"), i, partition)
	{
		if (result == 0)
			result = add_partition(table, partition, copies);
	}
	if (result == 0)
		table_print(table, out);
	table_destroy(table);
	return result;
}
