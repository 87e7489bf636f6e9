/* SPDX-License-Identifier: BSD-3-Clause */
/* Routes about all partitions: the list of migrations, and rebalancing. Each asks every living member. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/admin_gather.h"
#include "controlplane/admin/cluster_json.h"
#include "controlplane/admin/routes/migration_routes_parts.h"
#include "controlplane/admin/routes/order_reply.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/join/contract.h"

static void ask_all(struct migration_routes *routes, enum admin_method method, const char *path,
		    json_t *own,
		    void (*finish)(void *context, json_t *answers, struct admin_reply *reply),
		    struct admin_reply *reply)
{
	const struct admin_question question = { .relay = routes->relay,
						 .members = routes_members(routes),
						 .method = method,
						 .path = path,
						 .finish = finish,
						 .is_sent_by_finish = method == ADMIN_POST,
						 .context = routes };

	admin_gather(&question, own, reply);
}

/* ---- list ---- */

static json_t *list_here(struct migration_routes *routes)
{
	struct migration_names names = routes_names(routes);

	return migration_node_json(routes->migrator, &names);
}

static json_t *rebalance_json(const struct migration_routes *routes)
{
	if (!routes->rebalancer)
		return json_null();
	return json_pack("{ss ss si}", "by",
			 rebalance_driver_is_by_load(routes->rebalancer) ? "load" : "count",
			 "state", rebalance_driver_state(routes->rebalancer), "moves_left",
			 rebalance_driver_moves_left(routes->rebalancer));
}

static void finish_list(void *context, json_t *answers, struct admin_reply *reply)
{
	reply->json = migration_merge_json(answers);
	json_object_set_new(reply->json, "rebalance", rebalance_json(context));
}

void routes_list(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	ask_all(context, ADMIN_GET, PATH_LOCAL, list_here(context), finish_list, reply);
}

void routes_list_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	reply->json = list_here(context);
}

/* ---- rebalance ---- */

/* The plan as JSON, NULL after making the reply when there is none. */
static json_t *plan_json(struct migration_routes *routes, struct admin_reply *reply)
{
	struct rebalance_plan *plan = malloc(sizeof(*plan));
	struct migration_names names = routes_names(routes);
	int result = plan ? rebalance_driver_plan(routes->rebalancer, plan) : -ENOMEM;
	json_t *json = NULL;

	if (result == 0)
		json = migration_plan_json(plan, &names);
	else if (result == -EINVAL)
		admin_reply_error(reply, 409,
				  "no living member has a cluster.weight above 0, so no node can "
				  "take partitions: start one that has");
	else
		admin_reply_error(reply, 500, "out of memory");
	free(plan);
	return json;
}

static void finish_rebalance(void *context, json_t *answers, struct admin_reply *reply)
{
	const struct migration_routes *routes = context;
	json_t *unreached = json_array(), *moves = NULL;
	const json_t *answer;
	size_t i;

	json_array_foreach(answers, i, answer)
	{
		const json_t *body = json_object_get(answer, "body");

		if (json_object_get(body, "moves"))
			moves = json_object_get(body, "moves");
		if (json_object_get(answer, "error"))
			json_array_append(unreached, (json_t *)(uintptr_t)answer);
	}
	reply->status = 202;
	reply->json = json_pack("{sO so}", "moves", moves, "unreached", unreached);
	order_reply_hold(reply, routes->cluster,
			 &(struct cluster_order){ .kind = CLUSTER_ORDER_REBALANCE });
}

static void begin_everywhere(struct migration_routes *routes, json_t *plan,
			     struct admin_reply *reply)
{
	char error[CLUSTER_ERROR_SIZE];

	if (resize_check(routes_members(routes), routes_owners(routes), 0, NULL, error,
			 sizeof(error)) != 0 ||
	    cluster_need_majority(routes->cluster, error) != 0) {
		json_decref(plan);
		admin_reply_error(reply, 409, "%s", error);
		return;
	}
	rebalance_driver_ask(routes->rebalancer);
	ask_all(routes, ADMIN_POST, PATH_BEGIN, plan, finish_rebalance, reply);
}

void routes_rebalance(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	struct migration_routes *routes = context;
	const char *by = "count";
	int is_dry = false;
	json_t *plan;

	if (!admin_body_read(request, reply,
			     "{} or {\"dry_run\": true}, and perhaps \"by\": \"load\"",
			     "{s?b s?s !}", "dry_run", &is_dry, "by", &by) ||
	    !routes_need_cluster(routes, reply))
		return;
	if (strcmp(by, "load") == 0) {
		routes_level(routes, request, reply);
		return;
	}
	if (strcmp(by, "count") != 0) {
		admin_reply_error(reply, 400, "expected {\"by\": \"count\"} or {\"by\": \"load\"}");
		return;
	}
	plan = plan_json(routes, reply);
	if (!plan)
		return;
	if (!is_dry) {
		begin_everywhere(routes, plan, reply);
		return;
	}
	json_object_set_new(plan, "room", cluster_room_json(routes->cluster, true));
	reply->json = plan;
}

void routes_rebalance_begin(void *context, const struct admin_request *request,
			    struct admin_reply *reply)
{
	struct migration_routes *routes = context;

	(void)request;
	if (!routes_need_cluster(routes, reply))
		return;
	rebalance_driver_ask(routes->rebalancer);
	reply->json = json_object();
}
