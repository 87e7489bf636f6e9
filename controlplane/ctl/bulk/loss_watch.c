/* SPDX-License-Identifier: BSD-3-Clause */
/* It compares what the admin address reports at the two moments. */
#include "controlplane/ctl/bulk/loss_watch.h"

#include <inttypes.h>
#include <string.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/json_path.h"

/* A loss is in the table before its partition is served. In this time, four heartbeats of the leader bring it to the member that is asked. */
#define NEWS_MS 1000u
/* The clock of this host may differ so much from the cluster's. */
#define CLOCK_ERROR_MS_MAX 5000u

/* A backup has dates by this host's clock, so a wrong one would make living items count as expired. */
static enum ctl_exit check_clock(struct ctl *ctl, const json_t *cluster, uint64_t asked_ms)
{
	uint64_t there_ms = json_integer_at(cluster, "cluster.now_unix_ms");
	uint64_t answered_ms = command_unix_ms();
	bool is_ahead = asked_ms > there_ms + CLOCK_ERROR_MS_MAX;

	if (!is_ahead && answered_ms + CLOCK_ERROR_MS_MAX >= there_ms)
		return CTL_OK;
	return command_fail(ctl, CTL_ERROR,
			    "the clock of this host is %" PRIu64 " s %s the cluster's, so items "
			    "would expire at the wrong time: set the clock that is wrong, or run "
			    "this command on a node's machine",
			    (is_ahead ? asked_ms - there_ms : there_ms - answered_ms) / 1000,
			    is_ahead ? "ahead of" : "behind");
}

enum ctl_exit loss_watch_open(struct loss_watch *watch, struct ctl *ctl)
{
	const uint64_t asked_ms = command_unix_ms();
	struct ctl patient;
	enum ctl_exit code;

	*watch = (struct loss_watch){ 0 };
	code = admin_get(ctl, "/v1/cluster", &watch->cluster);
	if (code == CTL_OK)
		code = check_clock(ctl, watch->cluster, asked_ms);
	if (code == CTL_OK)
		code = admin_get(ctl, "/v1/nodes", &watch->nodes);
	patient = *ctl;
	patient.timeout_ms = ADMIN_RETRY_MS; /* the node waits for members that do not answer */
	if (code == CTL_OK)
		code = admin_get(&patient, "/v1/overview", &watch->overview);
	admin_retry_init(&watch->retry, ctl, watch->cluster, watch->nodes, watch->overview);
	return code;
}

void loss_watch_close(struct loss_watch *watch)
{
	json_decref(watch->cluster);
	json_decref(watch->nodes);
	json_decref(watch->overview);
}

static size_t count_reports(const json_t *cluster)
{
	const json_t *problems = json_value_at(cluster, "problems");
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const char *kind = json_text_at(json_array_get(problems, i), "kind");

		count += strcmp(kind, "items_lost") == 0;
	}
	return count;
}

bool loss_watch_has_earlier_loss(const struct loss_watch *watch)
{
	return count_reports(watch->cluster) > 0;
}

static bool differs(const json_t *before, const json_t *now, const char *path)
{
	return strcmp(json_text_at(before, path), json_text_at(now, path)) != 0;
}

/* Returns NULL if nothing speaks of a loss. */
static const char *find_loss(const json_t *before, const json_t *now)
{
	if (!json_is_object(json_value_at(now, "bus")) && differs(before, now, "node.generation"))
		return "the node has restarted meanwhile";
	if (differs(before, now, "cluster.id"))
		return "the nodes have formed a new cluster meanwhile";
	if (count_reports(now) > count_reports(before) ||
	    json_integer_at(now, "loss.last_unix_ms") >
		    json_integer_at(before, "loss.last_unix_ms"))
		return "the cluster may have lost items meanwhile";
	return NULL;
}

/* A cache reports no loss. It may have had one if as many of its nodes have ended as it keeps copies. */
static enum ctl_exit check_cache(struct loss_watch *watch)
{
	const json_t *members = json_value_at(watch->nodes, "nodes");
	uint64_t ended = 0;
	json_t *nodes = NULL;
	enum ctl_exit code;

	if (strcmp(json_text_at(watch->cluster, "cluster.mode"), "cache") != 0)
		return CTL_OK;
	code = admin_retry_get(&watch->retry, "/v1/nodes", &nodes);
	for (size_t i = 0; code == CTL_OK && i < json_array_size(members); i++) {
		const json_t *before = json_array_get(members, i);
		const json_t *now = json_find_named(nodes, "nodes", json_text_at(before, "name"));

		ended += differs(before, now, "generation") || differs(before, now, "state");
	}
	json_decref(nodes);
	if (code != CTL_OK || ended < json_integer_at(watch->cluster, "cluster.copies"))
		return code;
	return command_fail(
		watch->retry.ctl, CTL_ERROR,
		"the cache may have lost items meanwhile, because nodes have ended: run "
		"godwitctl cluster check");
}

enum ctl_exit loss_watch_check(struct loss_watch *watch)
{
	uint64_t end_ms = command_steady_ms() + ADMIN_RETRY_MS;
	struct ctl *ctl = watch->retry.ctl;

	for (bool has_waited = false; command_steady_ms() < end_ms; has_waited = true) {
		json_t *now = NULL;
		enum ctl_exit code = admin_retry_get(&watch->retry, "/v1/cluster", &now);
		bool is_serving = json_is_true_at(now, "node.serving");
		bool has_new_owners = differs(watch->cluster, now, "cluster.map_version");
		const char *loss = find_loss(watch->cluster, now);

		json_decref(now);
		if (code != CTL_OK)
			return code;
		if (is_serving && loss)
			return command_fail(ctl, CTL_ERROR, "%s: run godwitctl cluster check",
					    loss);
		if (is_serving && (has_waited || !has_new_owners))
			return has_new_owners ? check_cache(watch) : CTL_OK;
		ctl->pause(ctl, NEWS_MS);
		if (!is_serving)
			admin_retry_turn(&watch->retry);
	}
	return command_fail(ctl, CTL_ERROR,
			    "%s does not serve, so it cannot tell whether items were lost "
			    "meanwhile: run godwitctl cluster check",
			    ctl->admin);
}

enum ctl_exit loss_watch_check_evictions(struct loss_watch *watch)
{
	json_t *overview = NULL;
	enum ctl_exit code = admin_retry_get(&watch->retry, "/v1/overview", &overview);
	const json_t *nodes = json_value_at(overview, "nodes");

	for (size_t i = 0; code == CTL_OK && i < json_array_size(nodes); i++) {
		const json_t *node = json_array_get(nodes, i);
		const char *name = json_text_at(node, "name");
		const json_t *before = json_find_named(watch->overview, "nodes", name);

		if (json_integer_at(node, "evicted") > json_integer_at(before, "evicted"))
			code = command_fail(watch->retry.ctl, CTL_ERROR,
					    "all items were sent, but %s is full and has evicted "
					    "some: raise storage.memory, or add nodes",
					    name);
	}
	json_decref(overview);
	return code;
}
