/* SPDX-License-Identifier: BSD-3-Clause */
/* Routes about the load of partitions. The planner answers them. */
#include <math.h>

#include "controlplane/admin/routes/migration_routes_parts.h"
#include "controlplane/admin/routes/order_reply.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"

/* ---- the load ---- */

static void add_to(json_t *object, const char *key, uint64_t value)
{
	json_object_set_new(
		object, key,
		json_integer(json_integer_value(json_object_get(object, key)) + (json_int_t)value));
}

static void add_load(json_t *object, const struct load_row *row)
{
	add_to(object, "operations_per_s", row->operations_per_s);
	add_to(object, "bytes_per_s", row->bytes_per_s);
	add_to(object, "load", load_of(row));
}

/* The last report of an owner stays in the balancer for some seconds after the owner is gone. */
static const struct load_row *find_load(const struct migration_routes *routes, uint32_t partition)
{
	if (cluster_service_of(routes->cluster, partition) == CLUSTER_OWNER_LOST)
		return NULL;
	return balancer_load(routes->balancer, partition);
}

static json_t *partitions_json(const struct migration_routes *routes)
{
	json_t *array = json_array();

	for (uint32_t p = 0; p < routes_owners(routes)->partition_count; p++) {
		const struct load_row *row = find_load(routes, p);
		json_t *json = json_pack("{si sn sn sn}", "partition", p, "operations_per_s",
					 "bytes_per_s", "load");

		if (row)
			add_load(json, row);
		json_array_append_new(array, json);
	}
	return array;
}

static json_t *node_json(const struct migration_routes *routes, const struct node *node)
{
	const struct cluster_table *owners = routes_owners(routes);
	json_t *json = json_pack("{ss}", "name", node->name);

	add_load(json, &(struct load_row){ 0 });
	for (uint32_t p = 0; p < owners->partition_count; p++) {
		const struct load_row *row =
			cluster_table_owner(owners, p) == node->id ? find_load(routes, p) : NULL;

		if (row)
			add_load(json, row);
	}
	return json;
}

void routes_load_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct migration_routes *routes = context;
	const struct balancer_view view = balancer_view(routes->balancer);
	json_t *nodes = json_array();

	(void)request;
	for (uint32_t i = 0; i < membership_index_end(routes_members(routes)); i++) {
		const struct member *member = membership_living_at(routes_members(routes), i);

		if (member && member->node.balance.mode != BALANCE_UNKNOWN)
			json_array_append_new(nodes, node_json(routes, &member->node));
	}
	reply->json = json_pack(
		"{ss ss ss si si so so}", "planner", routes_self(routes)->name, "balance",
		placement_balances_load(routes->cluster) ? "load" : "count", "state", view.state,
		"moves_last_hour", view.moves_last_hour, "moves_per_hour", view.moves_per_hour,
		"nodes", nodes, "partitions", partitions_json(routes));
}

void routes_load(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	if (!routes_ask_planner(context, ADMIN_GET, PATH_LOAD, request, reply))
		routes_load_here(context, request, reply);
}

/* ---- a plan ---- */

static json_t *busiest_json(const struct migration_routes *routes, const struct balance_case *facts)
{
	char name[NODE_NAME_SIZE];

	if (facts->before.node == 0)
		return json_null();
	return json_pack("{ss si sf sf}", "node",
			 membership_name(routes_members(routes), facts->before.node, name),
			 "worker", facts->before.worker, "before", facts->before.level, "after",
			 facts->after.level);
}

static json_t *answer_json(struct migration_routes *routes, const struct balance_answer *answer)
{
	const struct migration_names names = routes_names(routes);
	const struct balance_case *facts = answer->facts;
	json_t *json = migration_plan_json(&facts->plan.owners, &names);

	for (uint32_t i = 0; i < facts->plan.owners.move_count; i++) {
		const struct rebalance_move *move = &facts->plan.owners.moves[i];
		const struct plan_partition *partition =
			&facts->cluster.partitions[move->partition];
		bool is_swap = plan_holders_have(&partition->now,
						 plan_find_member(&facts->cluster, move->to));

		json_object_update_new(
			json_array_get(json_object_get(json, "moves"), i),
			json_pack("{sI sI sb}", "load", llround(facts->loads[move->partition]),
				  "copy_bytes", (json_int_t)(is_swap ? 0 : partition->size), "swap",
				  is_swap));
	}
	json_object_update_new(json, json_pack("{ss sI so ss?}", "by", "load", "plan",
					       (json_int_t)answer->number, "busiest",
					       busiest_json(routes, facts), "reason",
					       answer->finding == BALANCE_MOVES
						       ? NULL
						       : balance_finding_text(answer->finding)));
	return json;
}

void routes_level_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply)
{
	bool is_dry = json_is_true(json_object_get(request->body, "dry_run"));
	struct migration_routes *routes = context;
	char error[REFUSAL_TEXT_SIZE];
	struct balance_answer answer;

	if (balancer_ask(routes->balancer, is_dry, &answer, error) != 0) {
		admin_reply_error(reply, 409, "%s", error);
		return;
	}
	reply->status = is_dry ? 200 : 202;
	reply->json = answer_json(routes, &answer);
	if (!is_dry && answer.number != 0)
		order_reply_hold(reply, routes->cluster,
				 &(struct cluster_order){ .kind = CLUSTER_ORDER_PLAN,
							  .number = answer.number });
}

void routes_level(struct migration_routes *routes, const struct admin_request *request,
		  struct admin_reply *reply)
{
	if (!routes_ask_planner(routes, ADMIN_POST, PATH_LOAD, request, reply))
		routes_level_here(routes, request, reply);
}
