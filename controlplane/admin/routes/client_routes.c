/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers the questions about clients. The node that is asked gathers the lists of the other members,
 * and then adds its own.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/admin/routes/client_json.h"
#include "controlplane/admin/routes/inspection_parts.h"

/* The list of all clients has at most so many rows. The members share them equally, so that the
 * memory for their answers does not grow with the cluster.
 */
static constexpr uint32_t ROWS_OF_ALL = 5000;

/* A request waits for the survey of this node. */
struct waiting_request {
	struct admin_reply *reply;
	/* These are the answers of all members, or NULL if the request is only about this node. */
	json_t *answers;
	/* This is clients_json() or clients_member_json(). */
	json_t *(*list_own)(const struct client_findings *findings, uint32_t rows_max);
	uint32_t own_rows_max;
	uint32_t rows_max;
	bool is_outside;
};

static json_t *make_reply(const struct waiting_request *request,
			  const struct client_findings *findings)
{
	json_t *own = request->list_own(findings, request->own_rows_max);

	if (!request->answers)
		return own;
	if (json_object_set_new(json_array_get(request->answers, 0), "body", own) != 0 ||
	    json_object_set_new(own, "is_outside", json_boolean(request->is_outside)) != 0)
		return nullptr;
	return clients_merge_json(request->answers, request->rows_max);
}

static void on_surveyed(void *context, const struct client_findings *findings)
{
	struct waiting_request *request = context;

	if (findings)
		request->reply->json = make_reply(request, findings);
	else
		admin_reply_error(request->reply, 503, "this node is stopping, or out of memory");
	admin_reply_finish(request->reply);
	json_decref(request->answers);
	free(request);
}

static void await_survey(const struct inspection *inspection, struct waiting_request request)
{
	struct waiting_request *kept = malloc(sizeof(*kept));

	request.reply->is_deferred = true;
	if (!kept) {
		admin_reply_finish(request.reply);
		return;
	}
	*kept = request;
	json_incref(kept->answers);
	client_survey_ask(inspection->clients, on_surveyed, kept);
}

void inspect_clients_here(void *context, const struct admin_request *, struct admin_reply *reply)
{
	await_survey(context, (struct waiting_request){ .reply = reply,
							.list_own = clients_json,
							.own_rows_max = CLIENT_ROWS_DEFAULT });
}

void inspect_clients_for_member(void *context, const struct admin_request *request,
				struct admin_reply *reply)
{
	const json_int_t asked = json_integer_value(json_object_get(request->body, "rows"));
	const uint32_t rows_max = (uint32_t)MIN(MAX(asked, CLIENT_ROWS_DEFAULT), ROWS_OF_ALL);

	await_survey(context, (struct waiting_request){ .reply = reply,
							.list_own = clients_member_json,
							.own_rows_max = rows_max });
}

/* ---- all members ---- */

/* Adds an error for the member to 'answers', unless it has been asked. Returns false without memory. */
static bool add_if_unasked(json_t *answers, const struct membership *members, uint64_t id)
{
	char name[NODE_NAME_SIZE];

	membership_name(members, id, name);
	for (size_t i = 0; i < json_array_size(answers); i++) {
		const json_t *asked = json_object_get(json_array_get(answers, i), "name");

		if (strcmp(json_string_value(asked), name) == 0)
			return true;
	}
	return json_array_append_new(answers, json_pack("{ss ss}", "name", name, "error",
							"it is down or cut off")) == 0;
}

/* A member that is cut off may still serve clients, and those of a stopped one may come back with it.
 * After a restart of the whole cluster, only the table knows such a member. Returns false without
 * memory.
 */
static bool add_absent_members(json_t *answers, const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	const struct cluster_table *table = cluster_table_of(cluster);
	bool is_whole = true;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (member_is_counted(member) ||
		    (member_has_left(member) && member->node.is_returning))
			is_whole &= add_if_unasked(answers, members, member->node.id);
	}
	for (uint32_t i = 0; table && i < table->member_end; i++) {
		const uint64_t id = table->members[i].instance.id;

		if (id != 0 && !membership_find(members, id))
			is_whole &= add_if_unasked(answers, members, id);
	}
	return is_whole;
}

/* Returns how many rows each member may add to a list of 'rows_max'. */
static uint32_t share_of(const struct inspection *inspection, uint32_t rows_max)
{
	const struct membership *members = cluster_members(inspection->cluster);
	uint32_t count = 1;

	for (uint32_t i = 1; i < membership_index_end(members); i++)
		count += member_is_present(membership_at(members, i));
	return MAX(rows_max / count, CLIENT_ROWS_DEFAULT);
}

static void add_own_list(const struct inspection *inspection, json_t *answers,
			 struct admin_reply *reply, uint32_t rows_max)
{
	const struct cluster *cluster = inspection->cluster;
	const struct waiting_request request = {
		.reply = reply,
		.answers = answers,
		.list_own = clients_member_json,
		.own_rows_max = share_of(inspection, rows_max),
		.rows_max = rows_max,
		.is_outside = cluster_is_in(cluster, CLUSTER_WAITING) ||
			      cluster_is_in(cluster, CLUSTER_JOINING) ||
			      cluster_awaits_first_table(cluster),
	};

	if (add_absent_members(answers, cluster))
		await_survey(inspection, request);
	else
		admin_reply_finish(reply);
}

static void finish_first(void *context, json_t *answers, struct admin_reply *reply)
{
	add_own_list(context, answers, reply, CLIENT_ROWS_DEFAULT);
}

static void finish_all(void *context, json_t *answers, struct admin_reply *reply)
{
	add_own_list(context, answers, reply, ROWS_OF_ALL);
}

void inspect_clients(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const bool wants_all = strcmp(request->path, PATH_CLIENTS_ALL) == 0;
	json_t *body = wants_all ? json_pack("{si}", "rows", share_of(context, ROWS_OF_ALL)) : NULL;
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_CLIENTS_HERE,
					      .body = body,
					      .finish = wants_all ? finish_all : finish_first,
					      .is_sent_by_finish = true };

	inspection_ask_all(context, &about, json_object(), reply);
	json_decref(body);
}
