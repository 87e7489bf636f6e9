/* SPDX-License-Identifier: BSD-3-Clause */
/* Passes requests on to other nodes, and finds the names for replies. */
#include "controlplane/admin/routes/migration_routes_parts.h"

#include "controlplane/placement/contract.h"

#include "controlplane/cluster/contract.h"

bool routes_need_cluster(const struct migration_routes *routes, struct admin_reply *reply)
{
	enum cluster_phase phase = cluster_phase(routes->cluster);

	if (!routes->relay)
		admin_reply_error(reply, 409,
				  "this node has no cluster bus: start it with cluster.listen");
	else if (phase != CLUSTER_MEMBER && phase != CLUSTER_LEAVING)
		admin_reply_error(reply, 409, "this node is not in a cluster at present");
	return !admin_reply_is_error(reply);
}

static void pass_on(void *context, int status, const json_t *body)
{
	struct admin_reply *reply = context;

	reply->status = status;
	reply->json = json_incref((json_t *)(uintptr_t)body);
	admin_reply_finish(reply);
}

void routes_relay(const struct migration_routes *routes, const struct node *to,
		  enum admin_method method, const char *path, const json_t *body,
		  struct admin_reply *reply)
{
	reply->is_deferred = true;
	admin_relay_ask(routes->relay, to, method, path, body, pass_on, reply);
}

static const char *name_of(void *context, uint64_t id, char text[NODE_NAME_SIZE])
{
	return membership_name(routes_members(context), id, text);
}

struct migration_names routes_names(struct migration_routes *routes)
{
	return (struct migration_names){ name_of, routes,
					 membership_self(routes_members(routes))->id };
}

bool routes_ask_planner(const struct migration_routes *routes, enum admin_method method,
			const char *path, const struct admin_request *request,
			struct admin_reply *reply)
{
	const struct node *planner = placement_planner(routes->cluster);

	if (planner->id == routes_self(routes)->id)
		return false;
	routes_relay(routes, planner, method, path, request->body, reply);
	return true;
}
