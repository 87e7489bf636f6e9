/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests to calls of the cluster, and their outcomes to replies. */
#include "controlplane/admin/routes/cluster_routes.h"

#include <errno.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/cluster_json.h"
#include "controlplane/admin/routes/order_reply.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"

/* The reply to something done or refused. */
static void reply_outcome(struct admin_reply *reply, int result, const char *error,
			  const struct cluster *cluster)
{
	if (result != 0)
		admin_reply_error(reply, admin_status_of(result), "%s", error);
	else
		reply->json =
			json_pack("{ss}", "phase", cluster_phase_name(cluster_phase(cluster)));
}

static void describe_cluster(struct cluster *cluster, struct admin_reply *reply)
{
	reply->json = cluster_json(cluster);
	/* Without this field, godwitctl 0.7.0 skips all findings on certificates. */
	json_object_set_new(reply->json, "reports_security", json_true());
}

struct phase_watch {
	struct cluster *cluster;
	struct admin_reply *reply;
};

static void finish_watch(void *context, enum cluster_outcome outcome)
{
	const struct phase_watch watch = *(struct phase_watch *)context;

	free(context);
	if (outcome == CLUSTER_ORDER_UNKNOWN) {
		admin_reply_error(watch.reply, 503, "this node is stopping");
	} else {
		describe_cluster(watch.cluster, watch.reply);
		json_object_set_new(watch.reply->json, "has_waited", json_true());
	}
	admin_reply_finish(watch.reply);
}

/* With the header "Prefer: wait" (RFC 7240), the reply waits for the end of a join or a leave. */
static void handle_cluster(void *context, const struct admin_request *request,
			   struct admin_reply *reply)
{
	const char *preference =
		request->headers ? evhttp_find_header(request->headers, "Prefer") : nullptr;
	struct phase_watch *watch =
		preference && strcasestr(preference, "wait") ? malloc(sizeof(*watch)) : nullptr;

	if (!watch) {
		describe_cluster(context, reply);
		return;
	}
	*watch = (struct phase_watch){ context, reply };
	reply->is_deferred = true;
	cluster_await_order(context, &(struct cluster_order){ .kind = CLUSTER_ORDER_WATCH },
			    finish_watch, watch);
}

static void handle_nodes(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	(void)request;
	reply->json = cluster_nodes_json(context);
}

static void handle_partitions(void *context, const struct admin_request *request,
			      struct admin_reply *reply)
{
	(void)request;
	reply->json = cluster_partitions_json(context);
}

static void handle_create(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];
	int result;

	if (!admin_body_read(request, reply, "{}", "{!}"))
		return;
	result = cluster_found(context, error);
	reply_outcome(reply, result, error, context);
	if (result == -EAGAIN)
		admin_reply_retry_after(reply, 1);
}

/* The addresses in 'array'; their count, or 0 when there is something else in it. */
static uint32_t read_seeds(const json_t *array, struct node_address *seeds)
{
	size_t count = json_array_size(array);

	if (count > GOSSIP_SEED_COUNT_MAX)
		return 0;
	for (size_t i = 0; i < count; i++) {
		const char *text = json_string_value(json_array_get(array, i));

		if (!text || node_address_parse(&seeds[i], text) != 0)
			return 0;
	}
	return (uint32_t)count;
}

static void handle_join(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	struct node_address seeds[GOSSIP_SEED_COUNT_MAX];
	const json_t *only_seeds = json_object_size(request->body) == 1
					   ? json_object_get(request->body, "seeds")
					   : NULL;
	uint32_t count = read_seeds(only_seeds, seeds);
	char error[CLUSTER_ERROR_SIZE];

	if (count == 0)
		admin_reply_error(reply, 400,
				  "expected {\"seeds\": [\"ADDRESS:PORT\", ...]}, 1 to %u bus "
				  "addresses of members",
				  GOSSIP_SEED_COUNT_MAX);
	else
		reply_outcome(reply, cluster_join(context, seeds, count, error), error, context);
}

static void handle_leave(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];
	int is_cancel = false;

	if (!admin_body_read(request, reply, "{} or {\"cancel\": true}", "{s?b !}", "cancel",
			     &is_cancel))
		return;
	reply_outcome(reply, cluster_order_leave(context, !is_cancel, error), error, context);
	order_reply_hold(reply, context, &(struct cluster_order){ .kind = CLUSTER_ORDER_LEAVE });
}

static void handle_remove(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];
	const char *name;
	int is_off = false;

	if (!admin_body_read(request, reply,
			     "{\"node\": \"NAME\"} or {\"node\": \"NAME\", \"is_off\": true}",
			     "{ss s?b !}", "node", &name, "is_off", &is_off))
		return;
	reply_outcome(reply,
		      is_off ? cluster_give_up(context, name, error)
			     : cluster_remove(context, name, error),
		      error, context);
	order_reply_hold(reply, context, &(struct cluster_order){ .kind = CLUSTER_ORDER_REMOVAL });
}

static void handle_copies(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];
	json_int_t copies;

	if (!admin_body_read(request, reply, "{\"copies\": NUMBER}", "{sI !}", "copies", &copies))
		return;
	reply_outcome(reply, placement_set_copies(context, copies, error), error, context);
	order_reply_hold(reply, context,
			 &(struct cluster_order){ .kind = CLUSTER_ORDER_COPIES,
						  .number = (uint32_t)copies });
}

static void handle_accept_loss(void *context, const struct admin_request *request,
			       struct admin_reply *reply)
{
	if (!admin_body_read(request, reply, "{}", "{!}"))
		return;
	recovery_accept_losses(context);
	reply_outcome(reply, 0, "", context);
	order_reply_hold(reply, context,
			 &(struct cluster_order){ .kind = CLUSTER_ORDER_ACCEPT_LOSS });
}

static void handle_restore_notice(void *context, const struct admin_request *request,
				  struct admin_reply *reply)
{
	if (!admin_body_read(request, reply, "{}", "{!}"))
		return;
	restore_notice_give(context);
	reply->json = json_pack("{si}", "holds_ms", RESTORE_NOTICE_MS);
}

static void handle_reload_keys(void *context, const struct admin_request *request,
			       struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];

	if (admin_body_read(request, reply, "{}", "{!}"))
		reply_outcome(reply, cluster_reload_keys(context, error), error, context);
}

const struct admin_route cluster_routes[] = {
	{ ADMIN_GET, "/v1/cluster", handle_cluster },
	{ ADMIN_GET, "/v1/nodes", handle_nodes },
	{ ADMIN_GET, "/v1/partitions", handle_partitions },
	{ ADMIN_POST, "/v1/cluster/create", handle_create },
	{ ADMIN_POST, "/v1/cluster/join", handle_join },
	{ ADMIN_POST, "/v1/cluster/leave", handle_leave },
	{ ADMIN_POST, "/v1/cluster/remove", handle_remove },
	{ ADMIN_POST, "/v1/cluster/copies", handle_copies },
	{ ADMIN_POST, "/v1/cluster/accept-loss", handle_accept_loss },
	{ ADMIN_POST, "/v1/cluster/restore-notice", handle_restore_notice },
	{ ADMIN_POST, "/v1/cluster/reload-keys", handle_reload_keys },
	{ ADMIN_GET, NULL, NULL },
};
