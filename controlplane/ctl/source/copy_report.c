/* SPDX-License-Identifier: BSD-3-Clause */
/* Sorts the source's commands by the table that the nodes use, and prints lines or JSON. */
#include "controlplane/ctl/source/copy_report.h"

#include <inttypes.h>

#include "controlplane/ctl/text/json_path.h"
#include "controlplane/util/printable.h"
#include "dataplane/resp/resp_rule_table.h"

/* Each list has a blank before and behind every name. */
#define SUBCOMMANDS                                                                                \
	" client|setname client|getname client|setinfo client|id script|load script|exists "       \
	"script|flush "
/* Cluster clients send these, and so does the copy itself. */
#define OF_CLIENTS                                                                                 \
	" cluster|slots cluster|nodes cluster|info cluster|myid cluster|keyslot command|count "    \
	"cluster|shards command|info command|getkeys readwrite asking "
#define OF_OPERATORS                                                                               \
	" acl bgrewriteaof bgsave client cluster command commandlog config debug failover hpttl "  \
	"lastsave latency memory migrate module monitor psync replconf replicaof restore-asking "  \
	"lolwut object pubsub role save shutdown slaveof slowlog sync "
#define OF_APPLICATIONS " client|tracking client|caching client|reply "
/* Applications send these, but so does Sentinel. */
#define OF_SENTINEL " publish subscribe script|kill "

static bool is_among(const char *names, const char *name, size_t size)
{
	char word[64];

	snprintf(word, sizeof(word), " %.*s ", (int)size, name);
	return strstr(names, word);
}

/* Returns NULL for a command that has no limit worth telling. */
static const char *limit_of(const struct resp_rule *rule)
{
	if (strcmp(rule->name, "restore") == 0 || strcmp(rule->name, "dump") == 0)
		return "Godwit's payloads have their own format, and RESTORE refuses those of "
		       "Redis or Valkey";
	if (rule->verb == RESP_EVAL)
		return "a script may use one key, and only a part of Lua's libraries";
	if (rule->verb == RESP_WATCH || strcmp(rule->name, "msetnx") == 0)
		return "it takes one key";
	if (rule->verb == RESP_MULTI)
		return "most transactions on several keys need resp.several_keys, and none is "
		       "atomic, even with one hash tag: other clients can see half of a "
		       "transaction or write in "
		       "between, and a failure can leave it half done";
	if (rule->verb == RESP_RENAME || rule->fold == RESP_FOLD_OK)
		return "several keys may need resp.several_keys, and are not changed atomically";
	return NULL;
}

/* Returns the member of the report in which the command belongs, or NULL if it simply works. */
static const char *sort_command(const char *name, const char **limit)
{
	*limit = NULL;
	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
		if (strcmp(rules[i].name, name) == 0) {
			*limit = limit_of(&rules[i]);
			return *limit ? "limited" : NULL;
		}
	}
	if (is_among(SUBCOMMANDS OF_CLIENTS, name, strlen(name)))
		return NULL;
	return is_among(OF_OPERATORS, name, strcspn(name, "|")) &&
			       !is_among(OF_APPLICATIONS, name, strlen(name))
		       ? "missing_for_tools"
		       : "missing";
}

/* The statistics tell neither the client nor the key. Returns why the application may not need a
 * missing command, or NULL.
 */
static const char *doubt_of(const struct copy_report *report, const char *name)
{
	if (report->may_have_sentinel && is_among(OF_SENTINEL, name, strlen(name)))
		return "the calls may be Sentinel's";
	return report->is_partial ? "the calls may be for keys that stay in the source" : NULL;
}

/* Sets '*is_lacking' if a command that is certainly needed is missing. */
static json_t *commands_json(const struct copy_report *report, bool *is_lacking)
{
	json_t *sorted = json_pack("{s[] s[] s[] s[]}", "missing", "limited", "missing_for_tools",
				   "to_test"),
	       *count;
	const char *name, *limit;

	json_object_foreach(report->commands, name, count)
	{
		const char *kind = sort_command(name, &limit);
		const bool is_missing = kind && strcmp(kind, "missing") == 0;
		const char *doubt = is_missing ? doubt_of(report, name) : NULL;

		*is_lacking |= is_missing && !doubt;
		if (limit || doubt)
			json_array_append_new(json_object_get(sorted, "to_test"),
					      json_string(name));
		if (kind)
			json_array_append_new(json_object_get(sorted, kind),
					      json_pack("{ss sO ss* ss*}", "name", name, "calls",
							count, "limit", limit, "doubt", doubt));
	}
	return sorted;
}

static void print_commands(FILE *out, const json_t *commands, const char *verdict)
{
	for (size_t i = 0; i < json_array_size(commands); i++) {
		const json_t *command = json_array_get(commands, i);
		const char *doubt = json_text_at(command, "doubt");

		printable_line(out, "%" PRIu64 " calls of %s: %s%s%s%s",
			       json_integer_at(command, "calls"), json_text_at(command, "name"),
			       verdict, json_text_at(command, "limit"), doubt[0] ? ", but " : "",
			       doubt);
	}
}

static void print_counts(FILE *out, json_t *counts, const char *what)
{
	const char *name;
	json_t *count;

	json_object_foreach(counts, name, count)
	{
		printable_line(out, "%lld keys %s%s", json_integer_value(count), what, name);
	}
}

static void print_tests(FILE *out, const json_t *names)
{
	fputs("test your application on a node for what statistics cannot show: ", out);
	for (size_t i = 0; i < json_array_size(names); i++) {
		const json_t *name = json_array_get(names, i);

		fputs(i == 0 ? "its use of " : "", out);
		printable_write(json_string_value(name), json_string_length(name), "", out);
		fputs(i + 1 < json_array_size(names) ? ", " : "; ", out);
	}
	fputs("its client library, and the options of its commands\n", out);
}

static void print_lines(const struct copy_report *report, const json_t *commands, const char *state,
			FILE *out)
{
	const char *deleted = report->is_check ? ", and would be deleted" : ", and were deleted";

	print_commands(out, json_value_at(commands, "missing"), "Godwit lacks this command");
	print_commands(out, json_value_at(commands, "limited"), "");
	print_commands(out, json_value_at(commands, "missing_for_tools"),
		       "Godwit lacks it, but usually only tools and replicas send it");
	print_counts(out, report->obstacles, "left out: ");
	print_counts(out, report->changes, "changed: ");
	print_counts(out, report->other_databases, "not read: the URL leaves out database ");
	if (report->surplus > 0)
		fprintf(out, "%" PRIu64 " keys of the cluster did not come from the source%s\n",
			report->surplus, report->deletes ? deleted : ", and stay");
	if (report->kept > 0)
		fprintf(out,
			"%" PRIu64
			" keys kept their values, because the cluster had them already\n",
			report->kept);
	if (report->expired > 0)
		fprintf(out, "%" PRIu64 " keys expired on their way\n", report->expired);
	fprintf(out,
		"the %s %s: %" PRIu64 " items %s, %" PRIu64 " overwritten, %" PRIu64 " left out\n",
		report->is_check ? "check has" : "import is", state, report->copied,
		report->is_check ? "would be copied" : "copied", report->replaced,
		report->left_out);
	if (report->is_check)
		print_tests(out, json_value_at(commands, "to_test"));
}

enum ctl_exit copy_report_print(const struct copy_report *report, struct ctl *ctl)
{
	static const char *const states[2][2] = { { "incomplete", "complete" },
						  { "failed", "passed" } };
	bool is_lacking = false;
	json_t *commands = report->is_check ? commands_json(report, &is_lacking) : NULL;
	const bool is_good = report->left_out == 0 && !report->lacks_room && !is_lacking;
	const bool is_open = is_good && json_array_size(json_value_at(commands, "to_test")) > 0;
	const char *state = states[report->is_check][is_good];
	json_t *json = json_pack(
		"{ss sI sI sI sI sI sI sI sb sO sO sO sO*}", "state", state, "copied",
		(json_int_t)report->copied, "replaced", (json_int_t)report->replaced, "kept",
		(json_int_t)report->kept, "expired", (json_int_t)report->expired, "left_out",
		(json_int_t)report->left_out, "only_in_cluster", (json_int_t)report->surplus,
		"deleted", (json_int_t)(report->deletes && !report->is_check ? report->surplus : 0),
		"lacks_room", report->lacks_room, "reasons", report->obstacles, "changes",
		report->changes, "other_databases", report->other_databases, "commands", commands);
	enum ctl_exit code = CTL_OK;

	if (ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, json);
	else
		print_lines(report, commands, is_open ? "found no certain obstacle" : state,
			    ctl->out);
	json_decref(commands);
	json_decref(json);
	return code == CTL_OK && !is_good ? CTL_NO : code;
}
