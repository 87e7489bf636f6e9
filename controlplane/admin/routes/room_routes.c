/* SPDX-License-Identifier: BSD-3-Clause */
/* POST /v1/cluster/restore-room: the member that plans says whether items of given sizes will fit. */
#include <stdckdint.h>

#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/routes/migration_routes_parts.h"
#include "controlplane/placement/contract.h"
#include "dataplane/access/access_users.h"

/* The sum of all copies of all partitions then stays far below 2^63. */
#define AMOUNT_MAX (INT64_C(1) << 46)

/* The array has a unit, and then a number of units for each partition. That keeps a body short. */
static bool read_amount(const json_t *array, uint32_t partition, uint64_t *amount)
{
	const json_int_t unit = json_integer_value(json_array_get(array, 0));
	const json_t *units = json_array_get(array, 1 + partition);

	return unit > 0 && json_is_integer(units) &&
	       !ckd_mul(amount, unit, json_integer_value(units)) && *amount <= AMOUNT_MAX;
}

static json_t *full_node_json(const struct restore_room *room)
{
	if (!room->lack.node)
		return json_null();
	return json_pack(
		"{ss ss ss sb sI sI}", "name", room->lack.node->name, "lacks",
		room_limit_lack(room->lack.limit), "option", room_limit_option(room->lack.limit),
		"evicts", room->lack.node->health.settings.evicts, "needed_bytes",
		(json_int_t)room->needed_bytes, "free_bytes", (json_int_t)room->free_bytes);
}

void routes_room_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct migration_routes *routes = context;
	const uint32_t count = routes_owners(routes)->partition_count;
	struct room_need needs[PARTITION_COUNT_MAX];
	struct restore_room room;
	json_t *bytes, *entries;
	int may_move = false;
	bool is_good;

	if (!admin_body_read(request, reply,
			     "{\"bytes\": [UNIT, ...], \"entries\": [UNIT, ...], \"move\": false}",
			     "{so so s?b !}", "bytes", &bytes, "entries", &entries, "move",
			     &may_move))
		return;
	is_good = json_array_size(bytes) == 1 + count && json_array_size(entries) == 1 + count;
	for (uint32_t p = 0; p < count && is_good; p++)
		is_good = read_amount(bytes, p, &needs[p].bytes) &&
			  read_amount(entries, p, &needs[p].entries);
	if (!is_good) {
		admin_reply_error(reply, 400,
				  "expected a unit and the sizes of %u partitions in each list",
				  count);
		return;
	}
	room = restore_room_find(routes->cluster, needs, may_move);
	if (room.lack.is_unknown)
		admin_reply_error(
			reply, 503,
			"this node cannot check at present whether the items fit: try again");
	else
		reply->json = json_pack("{so sb sb si}", "full_node", full_node_json(&room),
					"tight", room.is_tight, "needs_moves", room.needs_moves,
					"moves_left", (int)room.moves_left);
}

static void refuse_needed_moves(struct admin_reply *reply)
{
	if (json_is_true(json_object_get(reply->json, "needs_moves")))
		admin_reply_error(
			reply, 403,
			"the items fit only if partitions move, which needs the right admin");
}

static void pass_on_without_moves(void *context, int status, const json_t *body)
{
	struct admin_reply *reply = context;

	reply->status = status;
	reply->json = json_deep_copy(body);
	refuse_needed_moves(reply);
	admin_reply_finish(reply);
}

/* A restore asks for moves whenever the room is tight, so it is refused only if it needs them. The
 * member that plans does not learn who asks, so "move" is taken out here.
 */
static void answer_without_moves(struct migration_routes *routes, const json_t *asked,
				 struct admin_reply *reply)
{
	const struct node *planner = placement_planner(routes->cluster);
	json_t *body = json_deep_copy(asked);

	if (!body)
		return;
	json_object_del(body, "move");
	if (planner->id == routes_self(routes)->id) {
		routes_room_here(routes, &(struct admin_request){ .body = body }, reply);
		refuse_needed_moves(reply);
	} else {
		reply->is_deferred = true;
		admin_relay_ask(routes->relay, planner, ADMIN_POST, PATH_ROOM, body,
				pass_on_without_moves, reply);
	}
	json_decref(body);
}

void routes_room(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	if (json_is_true(json_object_get(request->body, "move")) && request->user &&
	    !user_may_use_all_keys(request->user, USER_ADMIN))
		answer_without_moves(context, request->body, reply);
	else if (!routes_ask_planner(context, ADMIN_POST, PATH_ROOM, request, reply))
		routes_room_here(context, request, reply);
}
