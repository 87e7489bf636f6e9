/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds to a node's findings what only a client can find, and judges them once or until they pass. */
#include "controlplane/ctl/commands/ctl_check.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/duration.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/text/table.h"
#include "controlplane/ctl/views/cluster_view.h"
#include "controlplane/ctl/views/request_view.h"
#include "controlplane/util/secret_file.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/client/client_default.h"

static constexpr uint32_t POLL_MS = 200;
/* News reaches the other members within this time. */
static constexpr uint64_t NEWS_MS_MAX = 3000;
/* A node that does not answer in clear is tried with TLS once in so many looks. */
static constexpr uint32_t LOOKS_PER_TLS_PROBE = 10;
/* The time between two lines of progress grows with the wait, within these bounds. */
static constexpr uint64_t PROGRESS_MS_MIN = 1000;
static constexpr uint64_t PROGRESS_MS_MAX = 30000;

struct check_options {
	bool is_strict;
	bool is_loss_accepted;
	bool is_mix_accepted;
};

/* Removes the findings of one kind from a list. */
static void drop_problems(json_t *problems, const char *kind)
{
	for (size_t i = json_array_size(problems); i-- > 0;) {
		if (strcmp(json_text_at(json_array_get(problems, i), "kind"), kind) == 0)
			json_array_remove(problems, i);
	}
}

enum ctl_exit ctl_check_get_settled(struct ctl *ctl, bool (*is_unsettled)(const json_t *cluster),
				    json_t **cluster)
{
	for (uint64_t waited_ms = 0;;) {
		enum ctl_exit code = admin_get(ctl, "/v1/cluster", cluster);

		if (code != CTL_OK || waited_ms >= NEWS_MS_MAX || !is_unsettled(*cluster))
			return code;
		json_decref(*cluster);
		command_pause_between_looks(ctl, &waited_ms, POLL_MS);
	}
}

/* The problems that are no notices, of one kind or (NULL) of all. */
static size_t count_faults(const json_t *cluster, const char *kind)
{
	const json_t *problem;
	size_t i, count = 0;

	json_array_foreach(json_object_get(cluster, "problems"), i, problem)
	{
		count += !json_is_true(json_object_get(problem, "notice")) &&
			 (!kind || strcmp(json_text_at(problem, "kind"), kind) == 0);
	}
	return count;
}

/* A member that has just joined may serve already: the news of that comes a moment later. */
static bool awaits_only_members(const json_t *cluster)
{
	size_t fenced = count_faults(cluster, "member_fenced");

	return fenced > 0 &&
	       count_faults(cluster, NULL) == fenced + count_faults(cluster, "unserved");
}

static void advise(json_t *advice, const json_t *node, const char *kind, const char *text)
{
	json_array_append_new(advice,
			      json_pack("{ss so*}", "kind", kind, "text",
					json_sprintf("%s: %s", json_text_at(node, "name"), text)));
}

/* Only a client knows which CAs it trusts, so nodes cannot judge this. If no certificate is trusted,
 * this program just lacks the CA, as it may when it speaks plain HTTP.
 */
static void check_authorities(const struct ctl *ctl, const json_t *nodes, json_t *problems)
{
	const struct tls_files files = { .authorities = { ctl->ca_file, "--ca-file" } };
	json_t *found = json_array(), *node;
	SSL_CTX *context = NULL;
	bool trusts_any = false;
	char error[512];
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		const char *chain = json_string_value(json_object_get(node, "certificate_chain"));

		if (!chain)
			continue;
		if (!context && tls_context_create(&context, &files, SECRET_FILE_START_MS, error,
						   sizeof(error)) != 0)
			break;
		if (tls_context_trusts(context, chain))
			trusts_any = true;
		else
			advise(found, node, "certificate_untrusted",
			       "its certificate comes from another CA, so clients refuse it: "
			       "give it one of the cluster's CA, or add its CA to --ca-file "
			       "and to all clients");
	}
	for (i = 0; i < json_array_size(found); i++)
		json_object_set_new(json_array_get(found, i), "notice", json_true());
	if (trusts_any)
		json_array_extend(problems, found);
	json_decref(found);
	SSL_CTX_free(context);
}

/* Adds what the nodes say of their secrets and ports to the problems and the advice. */
static void advise_on_security(struct ctl *ctl, json_t *cluster, bool is_strict)
{
	json_t *advice = json_object_get(cluster, "advice");
	/* A strict check does not pass what it could not look at. */
	json_t *doubts = is_strict ? json_object_get(cluster, "problems") : advice;
	json_t *all = NULL, *node, *finding;
	size_t i, k;

	if (admin_get_quietly(ctl, "/v1/security", &all) != CTL_OK)
		json_array_append_new(doubts,
				      json_pack("{ss ss}", "kind", "ports_unknown", "text",
						"the nodes' ports and certificates are not known: "
						"try again with a longer --timeout"));
	json_array_foreach(json_value_at(all, "nodes"), i, node)
	{
		if (json_is_string(json_object_get(node, "error")))
			advise(doubts, node, "ports_unknown",
			       "its ports and certificates are not known: it does not answer");
		json_array_foreach(json_value_at(node, "findings"), k, finding)
		{
			const char *kind = json_text_at(finding, "kind");
			const bool is_notice = strcmp(kind, "secret_file_unusable") == 0;
			json_t *list = is_notice || json_is_true_at(finding, "is_problem")
					       ? json_object_get(cluster, "problems")
					       : advice;

			advise(list, node, kind, json_text_at(finding, "text"));
			if (is_notice)
				json_object_set_new(json_array_get(list, json_array_size(list) - 1),
						    "notice", json_true());
		}
	}
	check_authorities(ctl, json_value_at(all, "nodes"), json_object_get(cluster, "problems"));
	json_decref(all);
}

static void advise_on_tags(struct ctl *ctl, json_t *cluster)
{
	json_t *all = NULL, *node, *tag;
	size_t i, k;

	if (json_is_true_at(cluster, "cluster.slots"))
		admin_get_quietly(ctl, "/v1/tags", &all);
	json_array_foreach(json_value_at(all, "nodes"), i, node)
	{
		json_array_foreach(json_value_at(node, "tags"), k, tag)
		{
			char *text = request_view_tag_advice(tag);

			if (text)
				advise(json_object_get(cluster, "advice"), node,
				       json_text_at(tag, "kind"), text);
			free(text);
		}
	}
	json_decref(all);
}

/* Prints one list: the problems, and then the advice and the notes, which are marked as advice. */
static enum ctl_exit print_check_json(struct ctl *ctl, const json_t *cluster)
{
	json_t *all = json_array(), *notes = cluster_view_notes(cluster), *entry;
	enum ctl_exit code;
	size_t i;

	json_array_extend(all, json_object_get(cluster, "problems"));
	i = json_array_size(all);
	json_array_extend(all, json_object_get(cluster, "advice"));
	json_array_extend(all, notes);
	for (; (entry = json_array_get(all, i)); i++)
		json_object_set_new(entry, "advice", json_true());
	code = command_print_json(ctl, all);
	json_decref(notes);
	json_decref(all);
	return code;
}

static void drop_accepted(json_t *cluster, const struct check_options *options)
{
	json_t *problems = json_object_get(cluster, "problems");

	if (options->is_loss_accepted)
		drop_problems(problems, "items_lost");
	if (options->is_mix_accepted) {
		drop_problems(problems, "settings_differ");
		drop_problems(problems, "users_differ");
		drop_problems(problems, "certificate_untrusted");
	}
}

/* Adds this program's own findings, for which it asks all members. */
static void complete(struct ctl *ctl, json_t *cluster, const struct check_options *options)
{
	json_t *problem;
	size_t i;

	advise_on_security(ctl, cluster, options->is_strict);
	advise_on_tags(ctl, cluster);
	drop_accepted(cluster, options);
	json_array_foreach(json_object_get(cluster, "problems"), i, problem)
	{
		json_object_set_new(problem, "weight", json_string(cluster_view_weight(problem)));
	}
}

static bool passes(const json_t *cluster, const struct check_options *options)
{
	return (options->is_strict ? json_array_size(json_object_get(cluster, "problems"))
				   : count_faults(cluster, nullptr)) == 0;
}

static enum ctl_exit report(struct ctl *ctl, const json_t *cluster,
			    const struct check_options *options)
{
	enum ctl_exit code = CTL_OK;

	if (ctl->output == CTL_OUTPUT_JSON) {
		code = print_check_json(ctl, cluster);
	} else {
		const uint32_t count = cluster_view_problems(cluster, ctl->out);

		if (count > 0)
			cluster_view_progress(cluster, command_remarks(ctl));
		cluster_view_advice(cluster, command_remarks(ctl));
		cluster_view_print_notes(cluster, command_remarks(ctl));
		fputs(count == 0 ? "all is well\n" : "", ctl->out);
	}
	return code == CTL_OK && !passes(cluster, options) ? CTL_NO : code;
}

static enum ctl_exit check_once(struct ctl *ctl, const struct check_options *options)
{
	json_t *cluster;
	enum ctl_exit code = ctl_check_get_settled(ctl, awaits_only_members, &cluster);

	if (code != CTL_OK)
		return code;
	complete(ctl, cluster, options);
	code = report(ctl, cluster, options);
	json_decref(cluster);
	return code;
}

/* ---- waiting ---- */

/* Holds what a wait has printed so far. */
struct told {
	/* The keys of this object are the gists of the last look's findings. */
	json_t *findings;
	/* This is the message of the last look if it got no answer, or nullptr. */
	char *failure;
	/* So many looks in a row have got not even a refusal. */
	uint32_t silent_count;
	uint64_t next_progress_ms;
	json_t *progress;
};

/* Returns the finding's weight and text without its counts, which change at every look. Digits in
 * names and addresses stay. The caller frees the result, which is nullptr without memory.
 */
static char *find_gist(const json_t *finding)
{
	char *gist, *to;

	if (asprintf(&gist, "%s %s", cluster_view_weight(finding), json_text_at(finding, "text")) <
	    0)
		return nullptr;
	to = strchr(gist, ' ');
	for (const char *from = to; *from;) {
		*to = *from++;
		if (*to++ == ' ' && strspn(from, "0123456789") == strcspn(from, " ,:;)"))
			from += strspn(from, "0123456789");
	}
	*to = '\0';
	return gist;
}

/* Prints the findings that the last look did not have. Those that another one explains are left to
 * the final report.
 */
static void tell_findings(struct ctl *ctl, struct told *told, const json_t *cluster)
{
	json_t *gists = json_object(), *finding;
	size_t i;

	json_array_foreach(json_object_get(cluster, "problems"), i, finding)
	{
		char *gist = json_value_at(finding, "cause") ? nullptr : find_gist(finding);

		if (gist && !json_object_get(told->findings, gist))
			cluster_view_finding(finding, ctl->err);
		if (gist)
			json_object_set_new_nocheck(gists, gist, json_true());
		free(gist);
	}
	json_decref(told->findings);
	told->findings = gists;
}

static void tell_progress(struct ctl *ctl, struct told *told, const json_t *cluster,
			  uint64_t elapsed_ms)
{
	json_t *now = json_pack("[ssII]", json_text_at(cluster, "progress.kind"),
				json_text_at(cluster, "progress.node"),
				(json_int_t)json_integer_at(cluster, "progress.bytes"),
				(json_int_t)json_integer_at(cluster, "progress.partitions_left"));

	if (json_is_object(json_object_get(cluster, "progress")) &&
	    elapsed_ms >= told->next_progress_ms && !json_equal(now, told->progress)) {
		cluster_view_progress(cluster, ctl->err);
		told->next_progress_ms =
			elapsed_ms + MIN(MAX(elapsed_ms / 4, PROGRESS_MS_MIN), PROGRESS_MS_MAX);
		json_decref(told->progress);
		told->progress = json_incref(now);
	}
	json_decref(now);
}

/* Returns whether this program speaks in clear, although the node is there and speaks TLS. Without a
 * named admin address, that may also be at the port of `init`.
 */
static bool lacks_ca(const struct ctl *ctl)
{
	return !admin_is_secure(ctl) &&
	       (admin_finds_tls(ctl, 0) || (ctl->admin_origin == CTL_BY_DEFAULT &&
					    admin_finds_tls(ctl, CLIENT_ADMIN_PORT_OF_INIT)));
}

/* Gets /v1/cluster, and prints a failure only if it differs from the last one. '*cluster' is nullptr
 * after a failure that may pass, and the result is CTL_OK then.
 */
static enum ctl_exit look(struct ctl *ctl, struct told *told, json_t **cluster)
{
	/* This comes before the request, so that a node which has just started answers that. */
	const bool needs_tls = told->silent_count % LOOKS_PER_TLS_PROBE == 1 && lacks_ca(ctl);
	FILE *err = ctl->err;
	char *failure = nullptr;
	enum ctl_exit code;
	size_t size;

	*cluster = nullptr;
	ctl->err = open_memstream(&failure, &size);
	if (!ctl->err) {
		ctl->err = err;
		return command_fail(ctl, CTL_ERROR, "out of memory");
	}
	ctl->may_failure_pass = true;
	ctl->has_admin_answered = false;
	code = told->failure ? admin_choose_again(ctl) : CTL_OK;
	if (code == CTL_OK)
		code = admin_get(ctl, "/v1/cluster", cluster);
	fclose(ctl->err);
	ctl->err = err;
	if (failure && (!told->failure || strcmp(failure, told->failure) != 0))
		fputs(failure, err);
	free(told->failure);
	told->failure = code == CTL_OK ? nullptr : failure;
	if (code == CTL_OK)
		free(failure);
	told->silent_count = ctl->has_admin_answered ? 0 : told->silent_count + 1;
	if (needs_tls && !ctl->has_admin_answered)
		return code;
	/* A node that has refused with 503 has answered. An unreadable file also gives CTL_ERROR. */
	return ctl->may_failure_pass && (code == CTL_UNREACHABLE ||
					 (code == CTL_ERROR && ctl->has_admin_answered))
		       ? CTL_OK
		       : code;
}

/* Whether the check passes. The members are asked for the rest only when the node itself has no
 * objection, or when the time is over.
 */
static bool judge_look(struct ctl *ctl, json_t *cluster, const struct check_options *options,
		       bool is_last)
{
	drop_accepted(cluster, options);
	if (is_last || passes(cluster, options))
		complete(ctl, cluster, options);
	return passes(cluster, options);
}

static enum ctl_exit check_until_passed(struct ctl *ctl, const struct check_options *options,
					uint32_t wait_ms)
{
	const uint64_t begun_ms = command_steady_ms();
	struct told told = { .next_progress_ms = PROGRESS_MS_MIN };
	char wait_text[TABLE_NUMBER_SIZE];
	json_t *cluster = nullptr;
	enum ctl_exit code;

	table_duration(wait_text, wait_ms);
	for (uint64_t paused_ms = 0;; command_pause_between_looks(ctl, &paused_ms, POLL_MS)) {
		uint64_t elapsed_ms;

		json_decref(cluster);
		code = look(ctl, &told, &cluster);
		elapsed_ms = MAX(command_steady_ms() - begun_ms, paused_ms);
		if (code != CTL_OK ||
		    (cluster && judge_look(ctl, cluster, options, elapsed_ms >= wait_ms)) ||
		    elapsed_ms >= wait_ms)
			break;
		tell_findings(ctl, &told, cluster);
		tell_progress(ctl, &told, cluster, elapsed_ms);
	}
	if (code == CTL_OK && !cluster) {
		code = command_fail(ctl, CTL_UNREACHABLE, "%s does not answer after %s of waiting",
				    ctl->admin, wait_text);
	} else if (code == CTL_OK) {
		if (!passes(cluster, options))
			command_fail(ctl, CTL_NO, "the check still fails after %s of waiting",
				     wait_text);
		code = report(ctl, cluster, options);
	}
	json_decref(cluster);
	json_decref(told.findings);
	json_decref(told.progress);
	free(told.failure);
	return code;
}

enum ctl_exit ctl_check_run(struct ctl *ctl, int argc, char **argv)
{
	const char *wait = command_take_option(&argc, argv, "--wait");
	struct check_options options;
	uint32_t wait_ms;

	options.is_loss_accepted = command_take_word(&argc, argv, "--accept-data-loss");
	options.is_mix_accepted = command_take_word(&argc, argv, "--accept-mixed-settings");
	options.is_strict = command_take_word(&argc, argv, "--strict");
	if (wait ? duration_parse(wait, &wait_ms) != 0 : command_take_word(&argc, argv, "--wait"))
		return command_usage(ctl, "--wait needs a time with " DURATION_FORM_TEXT
					  ", such as 90s or 30m, at most " DURATION_MAX_TEXT);
	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	return wait ? check_until_passed(ctl, &options, wait_ms) : check_once(ctl, &options);
}
