/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands that look at requests: how long they take, slow ones, keys with the most requests, and who asks. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/text/duration.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/views/request_view.h"

#define HOT_COUNT_DEFAULT 20u

/* Prints 'reply', which is taken. */
static enum ctl_exit print(struct ctl *ctl, json_t *reply,
			   int (*view)(const json_t *reply, FILE *out))
{
	enum ctl_exit code = CTL_OK;

	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, reply);
	else if (view(reply, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(reply);
	return code;
}

/* What the node says at 'path'. */
static enum ctl_exit show(struct ctl *ctl, const char *path,
			  int (*view)(const json_t *reply, FILE *out))
{
	json_t *reply = NULL;
	enum ctl_exit code = admin_get(ctl, path, &reply);

	return code == CTL_OK ? print(ctl, reply, view) : code;
}

/* ---- latency ---- */

static int view_recent(const json_t *latency, FILE *out)
{
	return request_view_times(latency, false, out);
}

static int view_total(const json_t *latency, FILE *out)
{
	return request_view_times(latency, true, out);
}

static enum ctl_exit run_latency(struct ctl *ctl, int argc, char **argv)
{
	bool is_total = command_take_word(&argc, argv, "--total");

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	return show(ctl, "/v1/latency", is_total ? view_total : view_recent);
}

/* ---- slow ---- */

/* Microseconds; godwitctl's other times are no shorter than a millisecond. */
static bool read_limit(const char *text, json_int_t *us)
{
	char *end;
	uint32_t ms;

	errno = 0;
	*us = strtoll(text, &end, 10);
	if (errno == 0 && text[0] >= '0' && text[0] <= '9' && strcmp(end, "us") == 0)
		return *us <= UINT32_MAX;
	if (duration_parse(text, &ms) != 0 || ms > UINT32_MAX / 1000)
		return false;
	*us = (json_int_t)ms * 1000;
	return true;
}

static enum ctl_exit run_slow(struct ctl *ctl, int argc, char **argv)
{
	const char *limit = command_take_option(&argc, argv, "--limit");
	bool clears = command_take_word(&argc, argv, "--clear");
	json_t *order, *slow = NULL;
	json_int_t limit_us = 0;
	enum ctl_exit code;

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (limit && !read_limit(limit, &limit_us))
		return command_usage(ctl,
				     "--limit: expected a time with one number and one unit, like "
				     "500us, 10ms or 1s, at most 71m, not '%s'",
				     limit);
	if (!limit && !clears)
		return show(ctl, "/v1/slow", request_view_slow);
	order = json_pack("{sb}", "clear", clears);
	if (limit)
		json_object_set_new(order, "limit_us", json_integer(limit_us));
	code = admin_post(ctl, "/v1/slow", order, &slow);
	json_decref(order);
	return code == CTL_OK ? print(ctl, slow, request_view_slow) : code;
}

/* ---- hot ---- */

static int view_some(const json_t *hot, FILE *out)
{
	return request_view_hot(hot, HOT_COUNT_DEFAULT, out);
}

static int view_all(const json_t *hot, FILE *out)
{
	return request_view_hot(hot, SIZE_MAX, out);
}

static enum ctl_exit run_hot(struct ctl *ctl, int argc, char **argv)
{
	bool all = command_take_word(&argc, argv, "--all");

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	return show(ctl, "/v1/hot", all ? view_all : view_some);
}

/* ---- clients ---- */

/* An empty list would let an operator remove a secret, so it counts only if all nodes have looked. */
static enum ctl_exit judge_old_secrets(struct ctl *ctl, const json_t *reply)
{
	const json_t *unchecked = json_value_at(reply, "secrets_unchecked");
	const char *name = json_string_value(json_array_get(unchecked, 0));

	if (json_array_size(json_value_at(reply, "with_old_secret")) > 0)
		return CTL_OK;
	if (!unchecked || !json_value_at(reply, "history_s"))
		return command_fail(ctl, CTL_ERROR,
				    "cannot tell who has an old secret, because this node is of "
				    "release 0.7.0, which lists only Redis and memcached clients");
	if (!name)
		return CTL_OK;
	return command_fail(ctl, CTL_ERROR, "cannot tell who has an old secret, because node %s %s",
			    name, json_text_at(json_find_named(reply, "nodes", name), "gap"));
}

/* Says so if the nodes have more clients than the 'shown' rows. They have counted 'count'. */
static void remark_on_missing_rows(struct ctl *ctl, const json_t *reply, size_t shown,
				   uint64_t count, bool is_all)
{
	const bool has_dropped = json_is_true(json_value_at(reply, "has_dropped_clients"));

	if (shown < count)
		fprintf(command_remarks(ctl), "these are %zu of %s%" PRIu64 " rows; %s\n", shown,
			has_dropped ? "at least " : "", count,
			is_all ? "the members share 5,000 equally" : "--all shows up to 5,000");
	if (has_dropped && shown > 0)
		fputs("a node has more clients than it can tell apart, so some may be missing\n",
		      command_remarks(ctl));
}

static enum ctl_exit print_clients(struct ctl *ctl, const json_t *reply, const char *list,
				   bool is_all)
{
	const bool by_secret = strcmp(list, "with_old_secret") == 0;
	uint64_t count =
		json_integer_at(reply, by_secret ? "with_old_secret_count" : "client_count");
	size_t shown = json_array_size(json_value_at(reply, list));

	if (ctl->output == CTL_OUTPUT_JSON)
		return command_print_json(ctl, reply);
	if ((by_secret ? request_view_old_secrets(reply, ctl->out)
		       : request_view_clients(reply, list, ctl->is_wide, ctl->out)) != 0)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	if (by_secret) {
		count += json_integer_at(reply, "silent_with_old_secret_count");
		shown += json_array_size(json_value_at(reply, "silent_with_old_secret"));
	}
	remark_on_missing_rows(ctl, reply, shown, count, is_all);
	return CTL_OK;
}

static enum ctl_exit run_clients(struct ctl *ctl, int argc, char **argv)
{
	bool by_memory = command_take_word(&argc, argv, "--memory");
	bool by_secret = command_take_word(&argc, argv, "--old-secrets");
	bool all = command_take_word(&argc, argv, "--all");
	const char *list = by_secret ? "with_old_secret" : by_memory ? "by_memory" : "by_requests";
	json_t *reply = NULL;
	enum ctl_exit code;

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (by_memory && by_secret)
		return command_usage(ctl, "choose either --memory or --old-secrets");
	code = admin_get(ctl, all ? "/v1/clients/all" : "/v1/clients", &reply);
	if (code == CTL_OK && by_secret)
		code = judge_old_secrets(ctl, reply);
	if (code == CTL_OK)
		code = print_clients(ctl, reply, list, all);
	json_decref(reply);
	return code;
}

const struct command commands_requests[] = {
	{ "latency", "[--total]", "show the latency of a node, by operation",
	  "From the arrival of a request at the node to its reply, in the last seconds; --total: "
	  "since the node started.\n"
	  "P99 is the time that 99 of 100 requests did not exceed. What the network and the client "
	  "need comes on top.\n",
	  run_latency, COMMAND_LOOKS },
	{ "slow", "[--limit TIME] [--clear]", "show the last slow requests of the cluster",
	  "--limit sets the time from which on a request is slow, on all nodes until they are "
	  "restarted: 10ms, 500us, ...;\n"
	  "0 ends the notes. --clear forgets the requests that were noted. A row stands for as "
	  "many "
	  "requests as COUNT says,\n"
	  "which waited together, and shows one of them.\n"
	  "CAUSE is move: its partition moved; or busy: the worker was busy or had no CPU.\n"
	  "CLIENT is an address, HTTP, Redis or memcached. It is TCP for both of the latter if "
	  "the node has ports for both.\n"
	  "-o json also has the client's port, and the time in milliseconds.\n",
	  run_slow, COMMAND_LOOKS },
	{ "hot", "[--all]", "show the keys of the cluster with the most requests",
	  "Estimated from samples of the last 15 seconds at most; a busy node uses only the last 1 "
	  "to 5.\n"
	  "The first 20 keys, or with --all up to 100 that have at least 0.2 % of their node's "
	  "requests.\n",
	  run_hot, COMMAND_LOOKS },
	{ "clients", "[--memory | --old-secrets] [--all]",
	  "show the clients of all ports, the busiest first",
	  "The 20 clients that sent most in the last second, or with --all up to 5,000;\n"
	  "--memory: those for which a node holds the most commands, replies, values and "
	  "sessions.\n"
	  "A row adds up the connections or sessions of one host, user and secret to one node and "
	  "protocol.\n"
	  "ADDRESS has the port of the one that weighs most. The rates of the protocol data are "
	  "estimated from samples.\n"
	  "--wide adds SECRET, which is old if users.file has a later secret for that user, and "
	  "otherwise newest. "
	  "--old-secrets lists the clients with an old or removed one, also idle ones. It fails if "
	  "it finds none while a member cannot tell.\n",
	  run_clients, COMMAND_LOOKS },
	{ 0 },
};
