/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that move partitions over the admin address of any node. */
#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/views/cluster_view.h"
#include "controlplane/ctl/views/migration_view.h"
#include "controlplane/ctl/text/table.h"
#include "controlplane/util/printable.h"

#define POLL_MS 200
/* A migration that is not listed for so long is given up. */
#define BLIND_MS_MAX 5000u
/* Looks in a row at which nothing is to be seen of what was begun, until it is given up. */
#define IDLE_LOOKS_MAX 100
#define MAP_LOOKS_MAX 15

/* ---- migrations ---- */

static enum ctl_exit run_migrations(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code;
	json_t *list;

	if (argc != 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = admin_get(ctl, "/v1/migrations", &list);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, list);
	else if (migration_view_list(list, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(list);
	return code;
}

/* ---- migrate ---- */

/* One migration that is waited for. */
struct wait {
	json_int_t partition;
	const char *to;
	uint64_t since_ms;
	/* These are sums of the pauses: up to now, and up to the last look that has seen it. */
	uint64_t waited_ms;
	uint64_t seen_ms;
};

static enum ctl_exit tell_end(struct ctl *ctl, const json_t *past)
{
	bool is_ok = json_is_true_at(past, "ok");

	command_begin_progress(ctl);
	if (ctl->output == CTL_OUTPUT_JSON)
		command_print_json(ctl, past);
	else
		migration_view_end(past, is_ok ? ctl->out : ctl->err);
	return is_ok ? CTL_OK : CTL_ERROR;
}

/* One look at how it goes; false: go on waiting. */
static bool look(struct ctl *ctl, struct wait *wait, const json_t *list, enum ctl_exit *code)
{
	uint64_t partition = (uint64_t)wait->partition;
	const json_t *job =
		migration_view_find(json_value_at(list, "jobs"), partition, wait->to, UINT64_MAX);
	const json_t *past = migration_view_find(json_value_at(list, "past"), partition, wait->to,
						 command_steady_ms() - wait->since_ms);

	if (job) {
		wait->seen_ms = wait->waited_ms;
		if (command_begin_progress(ctl))
			migration_view_job(job, ctl->out);
		fflush(ctl->out);
		return false;
	}
	if (past) {
		*code = tell_end(ctl, past);
		return true;
	}
	if (wait->waited_ms - wait->seen_ms < BLIND_MS_MAX)
		return false;
	*code = command_fail(ctl, CTL_UNKNOWN,
			     "the migration is not listed any longer: run godwitctl partitions to "
			     "see which node owns the partition");
	return true;
}

static enum ctl_exit wait_for_migration(struct ctl *ctl, struct wait *wait)
{
	enum ctl_exit code;
	bool is_over;

	do {
		json_t *list;

		code = admin_get(ctl, "/v1/migrations", &list);
		if (code != CTL_OK)
			return code == CTL_UNREACHABLE ? CTL_UNKNOWN : code;
		is_over = look(ctl, wait, list, &code);
		json_decref(list);
		if (!is_over)
			command_pause_between_looks(ctl, &wait->waited_ms, POLL_MS);
	} while (!is_over);
	return code;
}

static enum ctl_exit begin_migration(struct ctl *ctl, const struct wait *wait, bool is_waiting)
{
	json_t *request = json_pack("{sI ss}", "partition", wait->partition, "node", wait->to);
	json_t *reply = NULL;
	enum ctl_exit code = admin_post(ctl, "/v1/migrations", request, &reply);

	if (code == CTL_OK && !is_waiting) {
		if (ctl->output == CTL_OUTPUT_JSON)
			code = command_print_json(ctl, reply);
		else
			printable_line(ctl->out, "begun: partition %" PRIu64 " from %s to %s",
				       json_integer_at(reply, "partition"),
				       json_text_at(reply, "from"), json_text_at(reply, "to"));
	}
	json_decref(request);
	json_decref(reply);
	return code;
}

static enum ctl_exit run_migrate(struct ctl *ctl, int argc, char **argv)
{
	bool is_waiting = !command_take_word(&argc, argv, "--no-wait");
	struct wait wait = { .since_ms = command_steady_ms() };
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 3 || !command_read_partition(argv[1], &wait.partition))
		return command_usage(ctl, "expected a partition's number and a node's name");
	wait.to = argv[2];
	code = begin_migration(ctl, &wait, is_waiting);
	return code == CTL_OK && is_waiting ? wait_for_migration(ctl, &wait) : code;
}

/* ---- cancel ---- */

static enum ctl_exit run_cancel(struct ctl *ctl, int argc, char **argv)
{
	json_int_t partition;
	enum ctl_exit code;
	char path[64];
	json_t *reply;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc != 2 || !command_read_partition(argv[1], &partition))
		return command_usage(ctl, "expected a partition's number");
	snprintf(path, sizeof(path), "/v1/migrations/%" JSON_INTEGER_FORMAT, partition);
	code = admin_delete(ctl, path, &reply);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, reply);
	else
		fprintf(ctl->out,
			"cancelled: partition %" JSON_INTEGER_FORMAT " stays where it is\n",
			partition);
	json_decref(reply);
	return code;
}

/* ---- rate ---- */

static enum ctl_exit order_rate(struct ctl *ctl, const char *path, const char *key, int argc,
				char **argv)
{
	enum ctl_exit code;
	json_t *request, *reply;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	request = argc == 2 ? json_pack("{ss}", "rate", argv[1]) : NULL;
	if (!request)
		return command_usage(ctl, "expected a size, or none");
	code = admin_post(ctl, path, request, &reply);
	json_decref(request);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, reply);
	else
		printable_line(ctl->out, "set: %s is %s at this node until it ends", key,
			       json_text_at(reply, "rate"));
	json_decref(reply);
	return code;
}

static enum ctl_exit run_rate(struct ctl *ctl, int argc, char **argv)
{
	return order_rate(ctl, "/v1/migrations/rate", "migration.rate", argc, argv);
}

static enum ctl_exit run_total_rate(struct ctl *ctl, int argc, char **argv)
{
	static const char path[] = "/v1/migrations/total-rate";
	char rate[TABLE_NUMBER_SIZE];
	enum ctl_exit code;
	json_t *reply;

	if (argc > 1)
		return order_rate(ctl, path, "migration.total_rate", argc, argv);
	code = admin_get(ctl, path, &reply);
	if (code != CTL_OK)
		return code;
	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, reply);
	else if (json_integer_at(reply, "bytes_per_s") == 0)
		fputs("migration.total_rate is none at this node\n", ctl->out);
	else
		fprintf(ctl->out, "migration.total_rate is %s/s at this node\n",
			table_bytes(rate, json_number_at(reply, "bytes_per_s")));
	json_decref(reply);
	return code;
}

/* ---- rebalance ---- */

/* One look; false: go on waiting. */
static bool look_at_rebalance(struct ctl *ctl, const json_t *list, uint64_t moves,
			      uint32_t *idle_looks, enum ctl_exit *code)
{
	uint64_t left = json_integer_at(list, "rebalance.moves_left");
	const char *state = json_text_at(list, "rebalance.state");
	bool is_moving = strcmp(state, "moving") == 0;
	char bar[MIGRATION_BAR_SIZE];

	if (command_begin_progress(ctl) && is_moving)
		fprintf(ctl->out, "%s  %" PRIu64 " moves left",
			migration_view_bar(bar, 1 - (double)left / (double)moves), left);
	fflush(ctl->out);
	if (strcmp(state, "idle") == 0)
		return true;
	*idle_looks = migration_view_has_move(json_value_at(list, "jobs")) ? 0 : *idle_looks + 1;
	if (*idle_looks < IDLE_LOOKS_MAX)
		return false;
	*code = command_fail(
		ctl, CTL_NO,
		"%" PRIu64
		" moves are left, but none is running: run godwitctl migrations to see why",
		left);
	return true;
}

static enum ctl_exit wait_for_rebalance(struct ctl *ctl, uint64_t moves, bool is_by_load)
{
	uint32_t idle_looks = 0;
	enum ctl_exit code;
	bool is_over;

	do {
		json_t *list;

		ctl->pause(ctl, POLL_MS);
		code = admin_get(ctl, "/v1/migrations", &list);
		if (code != CTL_OK)
			return code == CTL_UNREACHABLE ? CTL_UNKNOWN : code;
		is_over =
			(is_by_load && strcmp(json_text_at(list, "rebalance.by"), "count") == 0) ||
			look_at_rebalance(ctl, list, moves, &idle_looks, &code);
		json_decref(list);
	} while (!is_over);
	return code;
}

static enum ctl_exit wait_by_count(struct ctl *ctl, const json_t *moves)
{
	enum ctl_exit code = wait_for_rebalance(ctl, json_array_size(moves), false);

	if (code == CTL_OK && ctl->output == CTL_OUTPUT_TABLE)
		fprintf(ctl->out, "rebalanced: %zu partitions were to move\n",
			json_array_size(moves));
	return code;
}

/* Counts the moves whose target does not own the partition. */
static enum ctl_exit count_missing(struct ctl *ctl, const json_t *moves, size_t *missing)
{
	json_t *map, *move;
	enum ctl_exit code = admin_get(ctl, "/v1/partitions", &map);
	size_t i;

	if (code != CTL_OK)
		return code == CTL_UNREACHABLE ? CTL_UNKNOWN : code;
	*missing = 0;
	json_array_foreach(moves, i, move)
	{
		const json_t *partition = json_array_get(json_value_at(map, "partitions"),
							 json_integer_at(move, "partition"));

		*missing += strcmp(json_text_at(partition, "owner"), json_text_at(move, "to")) != 0;
	}
	json_decref(map);
	return CTL_OK;
}

/* Such a plan can end early, so the map decides. The node may hear late of the plan, and of its last move. */
static enum ctl_exit wait_by_load(struct ctl *ctl, const json_t *moves)
{
	size_t count = json_array_size(moves), missing = count;

	for (int looks = 0; missing > 0 && looks < MAP_LOOKS_MAX; looks++) {
		enum ctl_exit code = wait_for_rebalance(ctl, count, true);

		if (code == CTL_OK)
			code = count_missing(ctl, moves, &missing);
		if (code != CTL_OK)
			return code;
	}
	command_begin_progress(ctl);
	if (missing > 0)
		return command_fail(ctl, CTL_NO,
				    "the plan ended early, and %zu of %zu partitions did not "
				    "arrive: look at godwitctl migrations, then try again",
				    missing, count);
	if (ctl->output == CTL_OUTPUT_TABLE)
		fprintf(ctl->out, "rebalanced: %zu partition%s moved\n", count,
			count == 1 ? " has" : "s have");
	return CTL_OK;
}

static void warn_of_unreached(struct ctl *ctl, const json_t *reply)
{
	const json_t *node;
	size_t i;

	json_array_foreach(json_value_at(reply, "unreached"), i, node)
	{
		printable_line(ctl->err, "godwitctl: %s", json_text_at(node, "error"));
	}
}

static enum ctl_exit show_moves(struct ctl *ctl, const json_t *reply)
{
	if (ctl->output == CTL_OUTPUT_JSON)
		return command_print_json(ctl, reply);
	if (migration_view_moves(reply, ctl->out) != 0)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	cluster_view_print_notes(reply, command_remarks(ctl));
	return CTL_OK;
}

static enum ctl_exit run_rebalance(struct ctl *ctl, int argc, char **argv)
{
	bool is_dry = command_take_word(&argc, argv, "--dry-run");
	bool is_waiting = !command_take_word(&argc, argv, "--no-wait");
	const char *by = command_take_option(&argc, argv, "--by");
	bool is_by_load = by && strcmp(by, "load") == 0;
	enum ctl_exit code;
	json_t *request, *reply;
	const json_t *moves;

	if (argc != 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (by && !is_by_load && strcmp(by, "count") != 0)
		return command_usage(ctl, "--by %s: expected count or load", by);
	request = json_pack("{sb ss*}", "dry_run", is_dry, "by", is_by_load ? by : NULL);
	code = admin_post(ctl, "/v1/rebalance", request, &reply);
	json_decref(request);
	if (code != CTL_OK)
		return code;
	moves = json_value_at(reply, "moves");
	is_waiting = is_waiting && !is_dry && json_array_size(moves) > 0;
	warn_of_unreached(ctl, reply);
	if (is_by_load || !is_waiting || ctl->output == CTL_OUTPUT_JSON)
		code = show_moves(ctl, reply);
	if (code == CTL_OK && is_waiting)
		code = is_by_load ? wait_by_load(ctl, moves) : wait_by_count(ctl, moves);
	json_decref(reply);
	return code;
}

const struct command commands_migrations[] = {
	{ "migrations", "",
	  "show the migrations that run in the whole cluster, and the last ones that ended",
	  "LEFT is the estimated time until everything is copied. NOTE says why a migration does "
	  "not proceed. --watch shows progress.\n"
	  "With the NOTE \"new replica\" the partition is copied, and keeps its owner.\n",
	  run_migrations, COMMAND_LOOKS },
	{ "migrations rate", "SIZE | none",
	  "limit how fast each partition is copied away from this node",
	  "Bytes per second, such as 20M, also for migrations that are running. It takes the place "
	  "of migration.rate\nuntil the node ends. Many partitions are copied at once, so the node's "
	  "traffic is a multiple of it.\n",
	  run_rate, COMMAND_CHANGES_NODE },
	{ "migrations total-rate", "[SIZE | none]",
	  "show or limit how fast this node sends and receives all its copies together",
	  "Bytes per second in each direction, such as 50M, also for migrations that are running. "
	  "It takes the place of migration.total_rate until the node ends.\n",
	  run_total_rate, COMMAND_CHANGES_NODE },
	{ "migrate", "PARTITION NODE [--no-wait]", "move a partition to a node",
	  "The partition is served as usual while it moves. The command waits until it has moved, "
	  "unless --no-wait is given;\n"
	  "an interrupt ends only the waiting. Exit code 1: refused, nothing was started; 5: "
	  "started but failed, and the\n"
	  "partition stays where it was.\n",
	  run_migrate, COMMAND_CHANGES },
	{ "cancel", "PARTITION", "end a migration; the partition stays where it is", NULL,
	  run_cancel, COMMAND_CHANGES },
	{ "rebalance", "[--by count|load] [--dry-run | --no-wait]",
	  "give every node its share of partitions or load",
	  "Shares follow storage.memory, or cluster.weight if any node has one other than 100 or "
	  "0.\n"
	  "With replicas that holds for the copies, and the owners follow data.workers.\n"
	  "It moves as few partitions as possible. --dry-run only shows the plan. With\n"
	  "cluster.auto_rebalance this happens automatically when the members change.\n"
	  "--by load relieves the busiest worker instead, and says what the migrations gain and "
	  "copy. "
	  "LOAD is operations plus KiB, per second. Such a plan gives way to repairs, joins and "
	  "leaves: exit code 1 if not all its partitions arrive. With cluster.balance: load this "
	  "happens automatically.\n",
	  run_rebalance, COMMAND_CHANGES },
	{ 0 },
};
