/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands about snapshots: those of the running nodes, and files. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/json_table.h"
#include "controlplane/ctl/bulk/progress.h"
#include "controlplane/util/printable.h"
#include "controlplane/ctl/views/request_view.h"
#include "controlplane/ctl/bulk/snapshot_set.h"

#define PATH "/v1/snapshot"
#define POLL_MS 100u
#define FORMER_TEXT "which have moved since they were saved, so another file may have newer items"

/* ---- nodes ---- */

static bool is_in_state(const json_t *node, const char *state)
{
	return strcmp(json_text_at(node, "state"), state) == 0;
}

static bool has_answered(const json_t *node)
{
	return !json_text_at(node, "error")[0];
}

static bool has_file(const json_t *node)
{
	return json_value_at(node, "file.age_ms") != NULL;
}

static const struct json_column node_columns[] = {
	{ "NODE", "name", .format = json_cell_text },
	{ "STATE", "state", .format = json_cell_text },
	{ ">AGE", "file.age_ms", .format = json_cell_duration, .is_known = has_file },
	{ ">PARTITIONS", "file.all_partitions", .format = json_cell_integer },
	{ ">ITEMS", "file.all_items", .format = json_cell_integer },
	{ ">SIZE", "file.bytes", .format = json_cell_bytes },
	{ "FILE", "path", .format = json_cell_text },
	{ 0 },
};

static enum ctl_exit print_nodes(struct ctl *ctl, const json_t *reply)
{
	const json_t *nodes = json_value_at(reply, "nodes");
	const struct json_table table = { .columns = node_columns,
					  .rows = nodes,
					  .has_row = has_answered };
	int result;

	if (ctl->output == CTL_OUTPUT_JSON)
		return command_print_json(ctl, reply);
	request_view_silent(reply, ctl->out);
	result = json_table_print(&table, ctl->out);
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const uint64_t all = json_integer_at(node, "file.all_partitions");
		const uint64_t own = json_integer_at(node, "file.partitions");

		if (all > own)
			printable_line(ctl->out,
				       "former partitions at %s: %" PRIu64 ", " FORMER_TEXT,
				       json_text_at(node, "name"), all - own);
		if (json_text_at(node, "failure")[0])
			printable_line(ctl->out, "failure at %s: %s", json_text_at(node, "name"),
				       json_text_at(node, "failure"));
	}
	return result == 0 ? CTL_OK : command_fail(ctl, CTL_ERROR, "out of memory");
}

static enum ctl_exit run_status(struct ctl *ctl, int argc, char **argv)
{
	json_t *reply = NULL;
	enum ctl_exit code;

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_get(ctl, PATH, &reply);
	if (code == CTL_OK)
		code = print_nodes(ctl, reply);
	json_decref(reply);
	return code;
}

/* Why the node has not saved and is not going to; "" = it has, or is at it. */
static const char *find_obstacle(const json_t *node)
{
	if (json_is_false(json_value_at(node, "is_needed")))
		return "";
	if (is_in_state(node, "off"))
		return "set storage.snapshot to the path of a file, and restart it";
	if (is_in_state(node, "waiting"))
		return "it waits for its cluster: run godwitctl cluster check";
	return json_text_at(node, is_in_state(node, "idle") ? "failure" : "error");
}

struct tally {
	uint32_t saving; /* nodes */
	uint64_t partitions;
	bool has_failed; /* some node, in any reply so far; it was told */
};

static void count_nodes(struct ctl *ctl, const json_t *reply, struct tally *tally)
{
	const json_t *nodes = json_value_at(reply, "nodes");
	bool is_told = tally->has_failed;

	*tally = (struct tally){ .has_failed = is_told };
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const char *obstacle = find_obstacle(node);

		tally->saving += is_in_state(node, "saving");
		tally->partitions += json_integer_at(node, "file.partitions");
		tally->has_failed |= obstacle[0] != '\0';
		if (obstacle[0] && !is_told)
			command_fail(ctl, CTL_ERROR, "%s has not saved: %s",
				     json_text_at(node, "name"), obstacle);
	}
}

static enum ctl_exit conclude_save(struct ctl *ctl, const json_t *reply, const struct tally *tally)
{
	uint64_t partitions = json_integer_at(reply, "partitions");

	if (print_nodes(ctl, reply) != CTL_OK || tally->has_failed)
		return CTL_ERROR;
	if (tally->partitions >= partitions)
		return CTL_OK;
	return command_fail(ctl, CTL_ERROR,
			    "%" PRIu64
			    " partitions were not saved, because they were moving or their "
			    "node is down: run godwitctl cluster check, then save again",
			    partitions - tally->partitions);
}

static enum ctl_exit run_save(struct ctl *ctl, int argc, char **argv)
{
	struct tally tally = { 0 };
	json_t *order, *reply = NULL;
	uint64_t waited_ms = 0;
	enum ctl_exit code;

	if (argc > 1)
		return command_usage(
			ctl, "unexpected argument '%s': each node saves to its storage.snapshot",
			argv[1]);
	order = json_object();
	code = admin_post(ctl, PATH, order, &reply);
	json_decref(order);
	for (; code == CTL_OK; code = admin_get(ctl, PATH, &reply)) {
		count_nodes(ctl, reply, &tally);
		if (tally.saving == 0)
			code = conclude_save(ctl, reply, &tally);
		json_decref(reply);
		if (tally.saving == 0)
			break;
		command_pause_between_looks(ctl, &waited_ms, POLL_MS);
	}
	return code;
}

/* ---- files ---- */

/* The partitions of several files are part of the result, because they decide the exit code. */
static void print_coverage(struct ctl *ctl, const struct snapshot_set *set, const char *state,
			   uint64_t items)
{
	FILE *out;

	if (ctl->output == CTL_OUTPUT_JSON) {
		json_t *members = json_array(), *result;

		for (size_t i = 0; i < set->count; i++)
			json_array_append_new(members,
					      json_string(set->files[i].member) ?: json_null());
		result = json_pack("{ss sI si si si so}", "state", state, "items",
				   (json_int_t)items, "partitions", set->found,
				   "cluster_partitions", set->partition_count, "former_partitions",
				   set->former, "members", members);
		json_dumpf(result, ctl->out, 0);
		fputc('\n', ctl->out);
		json_decref(result);
		return;
	}
	fprintf(ctl->out, "%s: %" PRIu64 " items can be read\n", state, items);
	out = set->count > 1 ? ctl->out : command_remarks(ctl);
	fprintf(out, "%s %u of %u partitions. For a complete backup, run godwitctl backup.\n",
		set->count > 1 ? "The files have" : "The file has", set->found,
		set->partition_count);
	if (set->former > 0)
		fprintf(out, "%u are former partitions, " FORMER_TEXT ".\n", set->former);
}

static enum ctl_exit check_files(struct ctl *ctl, const struct snapshot_set *set)
{
	struct snapshot_salvage salvage = { .now_ms = command_unix_ms() };
	const char *flaw = NULL;
	uint64_t items = 0;

	for (const struct snapshot_set_file *file = set->files; file < set->files + set->count;
	     file++) {
		const enum ctl_exit code = snapshot_set_read(file, ctl, &salvage);

		if (code == CTL_ERROR)
			return code;
		if (code != CTL_OK)
			flaw = "damaged";
		else if (file->member[0] && ctl->output == CTL_OUTPUT_TABLE)
			printable_line(command_remarks(ctl), "%s was saved under node.name %s.",
				       file->name, file->member);
		items += salvage.items;
	}
	if (!flaw && set->count > 1 && set->found < set->partition_count)
		flaw = "incomplete";
	print_coverage(ctl, set, flaw ? flaw : "whole", items);
	return flaw ? CTL_NO : CTL_OK;
}

struct printer {
	FILE *out;
	uint64_t now_ms;
	int error; /* 0 or an errno */
	struct progress progress;
};

static void print_record(void *context, const struct snapshot_record *record)
{
	struct printer *printer = context;
	const struct item_line item = {
		.key = record->key,
		.key_size = record->key_size,
		.value = record->value,
		.value_size = record->value_size,
		.flags = record->client_flags,
		.is_hash = record->is_hash,
		.expires_at_ms = record->expires_at_ms,
		.ttl_ms = record->expires_at_ms ? record->expires_at_ms - printer->now_ms : 0,
	};

	if (printer->error != 0)
		return;
	item_line_write(&item, printer->out);
	if (ferror(printer->out))
		printer->error = errno;
	printer->progress.count++;
	progress_show(&printer->progress);
}

static enum ctl_exit export_files(struct ctl *ctl, const struct snapshot_set *set)
{
	struct printer printer = { .out = ctl->out, .now_ms = command_unix_ms() };
	struct snapshot_salvage salvage = { .now_ms = printer.now_ms,
					    .take = print_record,
					    .context = &printer };
	enum ctl_exit code = CTL_OK;

	if (set->former > 0)
		command_fail(ctl, CTL_OK, "the export includes %u former partitions, " FORMER_TEXT,
			     set->former);
	progress_init(&printer.progress, ctl, "exported", true);
	for (uint32_t i = 0; i < set->count && code != CTL_ERROR && printer.error == 0; i++) {
		const enum ctl_exit read = snapshot_set_read(&set->files[i], ctl, &salvage);

		code = read == CTL_OK ? code : read;
	}
	if (fflush(ctl->out) != 0)
		printer.error = errno;
	if (printer.error != 0)
		return command_fail(ctl, CTL_ERROR, "cannot write the output: %s",
				    strerror(printer.error));
	if (code != CTL_ERROR)
		progress_end(&printer.progress, 0);
	return code;
}

static enum ctl_exit run_on_files(struct ctl *ctl, int argc, char **argv,
				  enum ctl_exit (*run)(struct ctl *, const struct snapshot_set *))
{
	struct snapshot_set set;
	enum ctl_exit code;

	if (argc < 2)
		return command_usage(ctl, "expected one file, or several");
	code = snapshot_set_open(&set, ctl, argv + 1, (uint32_t)argc - 1);
	if (code == CTL_OK)
		code = run(ctl, &set);
	snapshot_set_close(&set);
	return code;
}

static enum ctl_exit run_check(struct ctl *ctl, int argc, char **argv)
{
	return run_on_files(ctl, argc, argv, check_files);
}

static enum ctl_exit run_export(struct ctl *ctl, int argc, char **argv)
{
	return run_on_files(ctl, argc, argv, export_files);
}

#define SET_DETAILS                                                                                \
	"It reads what a start would use: former partitions count, and of several files of one "   \
	"cluster, each partition comes from the one with its newest items.\n"
#define PIPE_DETAILS                                                                               \
	"FILE may be a pipe, or - for standard input. A pipe is copied to $TMPDIR or /var/tmp "    \
	"first. The copy is encrypted, and takes half of the free space at most.\n"

const struct command commands_snapshots[] = {
	{ "snapshot save", "", "save the items of all nodes to their disks, and wait for it",
	  "Each node writes the file that its storage.snapshot names, and serves meanwhile.\n"
	  "The exit code is 0 only if all partitions were saved.\n",
	  run_save, COMMAND_CHANGES },
	{ "snapshot status", "", "show the last snapshot of each node",
	  "STATE is idle, saving, waiting (for the cluster) or off (no storage.snapshot).\n"
	  "Lines below the table count the former partitions in a file, and say why the last save "
	  "of a node has failed.\n",
	  run_status, COMMAND_LOOKS },
	{ "snapshot check", "FILE...", "verify snapshot files and count their items",
	  "Needs no node. The exit code is 1 if a file is damaged, or if several files are given "
	  "and none of them has some partition.\n"
	  "It names the member that has saved each file: on standard error, with --wide on "
	  "standard output, and in JSON under \"members\".\n"
	  "A whole file is not a complete backup: it has only what its node has owned. "
	  "Use godwitctl backup for that.\n" SET_DETAILS PIPE_DETAILS,
	  run_check, COMMAND_LOOKS },
	{ "snapshot export", "FILE...", "print the items of snapshot files, a line of JSON each",
	  "  godwitctl snapshot export FILE | godwitctl import --keep\n"
	  "Needs no node. Of a damaged file it prints what can be read, and exits with "
	  "1.\n" SET_DETAILS PIPE_DETAILS,
	  run_export, COMMAND_LOOKS },
	{ 0 },
};
