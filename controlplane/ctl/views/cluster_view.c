/* SPDX-License-Identifier: BSD-3-Clause */
/* Clusters as text. */
#include "controlplane/ctl/views/cluster_view.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/text/paragraph.h"
#include "controlplane/ctl/text/table.h"

#define LABEL_WIDTH 12u

static void write_names(const json_t *names, const char *separator, FILE *out)
{
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));

		fprintf(out, "%s%s", i > 0 ? separator : "", name ? name : "?");
	}
}

/* A node has no table until it has joined, or while its cluster starts from snapshots without one. */
static void print_voters(const json_t *cluster, FILE *out)
{
	const char *leader = json_string_value(json_value_at(cluster, "table.leader"));
	const bool is_answered = json_is_true(json_value_at(cluster, "node.sees_majority"));
	char *names = NULL;
	size_t size;
	FILE *list = open_memstream(&names, &size);

	if (!list)
		return;
	write_names(json_value_at(cluster, "table.voters"), ", ", list);
	if (fclose(list) == 0 && names && size > 0)
		paragraph_print_field(out, "voters", LABEL_WIDTH, "%s; %s leads%s", names,
				      leader ? leader : "none",
				      !leader && is_answered ? ", or this node does not hear it"
							     : "");
	free(names);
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

/* Prints the findings that the one at 'index' explains, if it is the first of its kind. */
static void print_effects(const json_t *findings, size_t index, FILE *out)
{
	const char *kind = json_text_at(json_array_get(findings, index), "kind");

	for (size_t i = 0; i < index; i++) {
		if (strcmp(json_text_at(json_array_get(findings, i), "kind"), kind) == 0)
			return;
	}
	for (size_t i = 0; kind[0] && i < json_array_size(findings); i++) {
		const json_t *effect = json_array_get(findings, i);

		if (strcmp(json_text_at(effect, "cause"), kind) == 0)
			paragraph_print_field(out, "  related", LABEL_WIDTH, "%s",
					      json_text_at(effect, "text"));
	}
}

const char *cluster_view_weight(const json_t *finding)
{
	return json_string_value(json_object_get(finding, "weight"))
		       ?: json_is_true_at(finding, "notice") ? "notice"
							     : "problem";
}

void cluster_view_finding(const json_t *finding, FILE *out)
{
	paragraph_print_field(out, cluster_view_weight(finding), LABEL_WIDTH, "%s",
			      json_text_at(finding, "text"));
}

uint32_t cluster_view_problems(const json_t *cluster, FILE *out)
{
	const json_t *findings = json_value_at(cluster, "problems"), *finding;
	size_t i;

	json_array_foreach(findings, i, finding)
	{
		if (json_value_at(finding, "cause"))
			continue;
		cluster_view_finding(finding, out);
		print_effects(findings, i, out);
	}
	return (uint32_t)json_array_size(findings);
}

void cluster_view_progress(const json_t *cluster, FILE *out)
{
	const json_t *progress = json_object_get(cluster, "progress");
	const char *node = json_text_at(progress, "node");
	const uint64_t left = json_integer_at(progress, "partitions_left");
	const uint64_t eta_s = (json_integer_at(progress, "eta_ms") + 999) / 1000;
	char done[TABLE_NUMBER_SIZE], all[TABLE_NUMBER_SIZE], rate[TABLE_NUMBER_SIZE];
	char time[TABLE_NUMBER_SIZE], amounts[5 * TABLE_NUMBER_SIZE] = "";
	char pace[2 * TABLE_NUMBER_SIZE] = "";

	if (!json_is_object(progress))
		return;
	if (json_integer_at(progress, "bytes_per_s") > 0)
		snprintf(pace, sizeof(pace), " at %s/s",
			 table_bytes(rate, json_number_at(progress, "bytes_per_s")));
	if (json_integer_at(progress, "bytes_expected") > 0)
		snprintf(amounts, sizeof(amounts), "%s of %s%s, ",
			 table_bytes(done, json_number_at(progress, "bytes")),
			 table_bytes(all, json_number_at(progress, "bytes_expected")), pace);
	paragraph_print_field(out, "progress", LABEL_WIDTH,
			      "%s%s%s: %s%" PRIu64 " partition%s%s%s left",
			      json_text_at(progress, "kind"), node[0] ? " of " : "", node, amounts,
			      left, left == 1 ? "" : "s", eta_s > 0 ? " and about " : "",
			      eta_s > 0 ? table_duration(time, 1000 * eta_s) : "");
}

void cluster_view_advice(const json_t *cluster, FILE *out)
{
	const json_t *advice;
	size_t i;

	json_array_foreach(json_value_at(cluster, "advice"), i, advice)
	{
		paragraph_print_field(out, "advice", LABEL_WIDTH, "%s", json_text_at(advice, "text"));
	}
}

/* Adds a note that has 'text', which it takes, and the members of 'facts'. */
static void add_note(json_t *notes, const char *kind, const json_t *facts, json_t *text)
{
	json_t *note = json_deep_copy(facts);

	json_object_update_new(note, json_pack("{ss so}", "kind", kind, "text", text));
	json_array_append_new(notes, note);
}

static void add_margin(json_t *notes, const json_t *margin)
{
	const uint64_t failures = json_integer_at(margin, "failures");
	const json_t *zones = json_value_at(margin, "zones");

	add_note(notes, "survives", margin,
		 json_sprintf("%" PRIu64 " more failure%s; %s", failures, failures == 1 ? "" : "s",
			      json_text_at(margin, "text")));
	for (size_t i = 0; i < json_array_size(zones); i++) {
		const json_t *zone = json_array_get(zones, i);
		const json_t *nodes = json_value_at(zone, "nodes");
		const size_t count = json_array_size(nodes);

		add_note(notes, "zone", zone,
			 json_sprintf("of %s (%zu node%s) %s",
				      json_string_value(json_array_get(nodes, 0)) ?: "", count,
				      count == 1 ? "" : "s", json_text_at(zone, "text")));
	}
}

static void add_room(json_t *notes, const json_t *room)
{
	const char *needed = json_text_at(room, "no_room_without");

	add_note(notes, "memory", room,
		 json_sprintf("node %s has used %" PRIu64 " %% of its memory for items. It will be "
			      "the first to fill up, when %" PRIu64 " %% of the cluster's memory is "
			      "used. %s%s",
			      json_text_at(room, "fills_first"),
			      json_integer_at(room, "fill_percent"),
			      json_integer_at(room, "usable_percent"),
			      needed[0] ? "The cluster could not hold all items and replicas "
					  "without node "
					: "The items would also fit without any one node",
			      needed));
}

json_t *cluster_view_notes(const json_t *reply)
{
	json_t *notes = json_array();

	if (json_value_at(reply, "survives"))
		add_margin(notes, json_value_at(reply, "survives"));
	if (json_text_at(reply, "room.fills_first")[0])
		add_room(notes, json_value_at(reply, "room"));
	return notes;
}

void cluster_view_print_notes(const json_t *reply, FILE *out)
{
	json_t *notes = cluster_view_notes(reply), *note;
	size_t i;

	json_array_foreach(notes, i, note)
	{
		paragraph_print_field(out, json_text_at(note, "kind"), LABEL_WIDTH, "%s",
				      json_text_at(note, "text"));
	}
	json_decref(notes);
}

const char *cluster_view_state(const json_t *node)
{
	const char *state = json_text_at(node, "state");

	return strcmp(state, "alive") == 0 && strcmp(json_text_at(node, "says"), "leaving") == 0
		       ? "leaving"
		       : state;
}

/* What a member told before it fell silent is not shown. */
static bool is_alive(const json_t *node)
{
	return strcmp(json_text_at(node, "state"), "alive") == 0;
}

static void format_state(const struct json_cell *cell)
{
	fputs(cluster_view_state(cell->row), cell->out);
}

static const struct json_column node_columns[] = {
	{ "NODE", "name", .format = json_cell_text },
	{ "STATE", "", .format = format_state },
	{ "DATA", "data", .format = json_cell_text },
	{ ">OWNS", "partitions", .format = json_cell_integer },
	{ ">IN", "importing", .format = json_cell_integer, .is_known = is_alive },
	{ ">OUT", "migrating", .format = json_cell_integer, .is_known = is_alive },
	{ ">ITEMS", "items", .format = json_cell_count, .is_known = is_alive },
	{ ">BYTES", "item_bytes", .format = json_cell_bytes, .is_known = is_alive },
	{ ">OPS/S", "operations_per_s", .format = json_cell_count, .is_known = is_alive },
	{ ">WORKERS", "workers", .format = json_cell_integer, .is_optional = true },
	{ ">WEIGHT", "weight", .format = json_cell_integer, .is_optional = true },
	{ "BUS", "control", .format = json_cell_text, .is_optional = true },
	{ "RELEASE", "release", .format = json_cell_text, .is_optional = true },
	{ "PORT", "port_kind", .format = json_cell_text, .is_optional = true },
	{ 0 },
};

static int print_nodes(const json_t *nodes, bool is_wide, FILE *out)
{
	const struct json_table table = { .columns = node_columns,
					  .rows = json_value_at(nodes, "nodes"),
					  .has_optional_columns = is_wide };

	return json_table_print(&table, out);
}

int cluster_view_nodes(const json_t *nodes, FILE *out)
{
	return print_nodes(nodes, false, out);
}

int cluster_view_nodes_wide(const json_t *nodes, FILE *out)
{
	return print_nodes(nodes, true, out);
}

static void format_copies(const struct json_cell *cell)
{
	bool has_owner = strcmp(json_text_at(cell->row, "state"), "lost") != 0;

	fprintf(cell->out, "%zu/%" PRIu64, has_owner + json_array_size(cell->value),
		json_integer_at(cell->reply, "copies"));
}

static void format_names(const struct json_cell *cell)
{
	write_names(cell->value, ",", cell->out);
}

static bool has_load(const json_t *partition)
{
	return json_is_number(json_value_at(partition, "operations_per_s"));
}

static const struct json_column partition_columns[] = {
	{ ">PARTITION", "partition", .format = json_cell_integer },
	{ "OWNER", "owner", .format = json_cell_text },
	{ ">EPOCH", "epoch", .format = json_cell_integer },
	{ "STATE", "state", .format = json_cell_text },
	{ "MOVES-TO", "importer", .format = json_cell_text },
	{ "COPIES", "backups", .format = format_copies, .is_optional = true },
	{ "IN-STEP", "backups", .format = format_names, .is_optional = true },
	{ ">OPS/S", "operations_per_s", .format = json_cell_count, .is_known = has_load },
	{ ">BYTES/S", "bytes_per_s", .format = json_cell_bytes, .is_known = has_load },
	{ 0 },
};

int cluster_view_partitions(const json_t *partitions, FILE *out)
{
	const struct json_table table = {
		.columns = partition_columns,
		.rows = json_value_at(partitions, "partitions"),
		.has_optional_columns = json_integer_at(partitions, "copies") > 1,
		.reply = partitions,
	};

	return json_table_print(&table, out);
}
