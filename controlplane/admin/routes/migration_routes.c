/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests about single partitions: checked where they come in, and carried out by the node they concern. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/routes/migration_routes_parts.h"
#include "controlplane/admin/routes/order_reply.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/config/options.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/partition_claim.h"
#include "controlplane/recovery/contract.h"

static int status_of(int result)
{
	switch (result) {
	case -EHOSTDOWN:
		return 503;
	case -ENOMEM:
		return 507;
	default:
		return admin_status_of(result);
	}
}

static void reply_refusal(struct admin_reply *reply, int result, const char *error)
{
	admin_reply_error(reply, status_of(result), "%s", error);
}

/* ---- what is known ---- */

static bool is_living(const struct member *member)
{
	return member_is_present(member);
}

static bool need_partition(const struct migration_routes *routes, uint64_t number,
			   struct admin_reply *reply)
{
	uint32_t count = routes_owners(routes)->partition_count;

	if (number < count)
		return true;
	if (count == 0)
		admin_reply_error(reply, 409, "this node is not in a cluster at present");
	else
		admin_reply_error(reply, 404,
				  "there are partitions 0 to %u; godwitctl partitions lists them",
				  count - 1);
	return false;
}

/* A partition's number in a body; negative when it is none. */
static json_int_t number_in(const json_t *body)
{
	const json_t *number = json_object_get(body, "partition");

	return json_is_integer(number) ? json_integer_value(number) : -1;
}

/* Whether this node works on a job of the partition. */
static bool has_job(const struct migration_routes *routes, uint32_t partition)
{
	struct migration_view *views = calloc(PARTITION_COUNT_MAX, sizeof(*views));
	uint32_t count = views ? migrator_list(routes->migrator, views, PARTITION_COUNT_MAX) : 0;
	bool is_found = false;

	for (uint32_t i = 0; i < count; i++)
		is_found = is_found || (views[i].partition == partition && !views[i].is_backup);
	free(views);
	return is_found;
}

/* ---- requests to one other node ---- */

/* ---- migrate ---- */

/* The living member of that name that may take partitions, or NULL after making the reply. */
static const struct node *find_target(const struct migration_routes *routes, const char *name,
				      struct admin_reply *reply)
{
	const struct member *member =
		node_name_is_valid(name)
			? membership_find(routes_members(routes), node_id_of_name(name))
			: NULL;

	if (!member_is_counted(member))
		admin_reply_error(reply, 404,
				  "no member is named %.64s; godwitctl nodes lists them", name);
	else if (member_is_unreached(member))
		admin_reply_error(reply, 503, "%s is dead: start it again, or name another node",
				  name);
	else if (member->node.state != NODE_ACTIVE)
		admin_reply_error(reply, 409, "%s is leaving: name another node", name);
	return admin_reply_is_error(reply) ? NULL : &member->node;
}

static bool need_owner(const struct migration_routes *routes, uint32_t partition,
		       const struct node *to, struct admin_reply *reply)
{
	uint64_t id = cluster_table_owner(routes_owners(routes), partition);
	const struct member *owner = membership_find(routes_members(routes), id);

	if (id == to->id)
		admin_reply_error(reply, 409, "partition %u is already owned by %s", partition,
				  to->name);
	else if (!is_living(owner))
		admin_reply_error(
			reply, 503,
			"partition %u's owner %s is not alive: start it again, or give the data up "
			"with godwitctl partition claim %u --accept-data-loss",
			partition, owner ? owner->node.name : "(nobody)", partition);
	return !admin_reply_is_error(reply);
}

/* Moves by hand would mix with what the cluster is doing. */
static bool need_no_resize(const struct migration_routes *routes, uint32_t partition,
			   struct admin_reply *reply)
{
	const struct node *leaving = resize_find_leaving(routes_members(routes));
	struct resize_move move;

	if (leaving)
		admin_reply_error(reply, 409,
				  "%s is leaving, and its partitions are on their way: wait until "
				  "it has left",
				  leaving->name);
	for (uint32_t p = 0;
	     !admin_reply_is_error(reply) &&
	     resize_find_move(routes_members(routes), routes_owners(routes), 0, p, &move);
	     p = move.partition + 1) {
		char way[RESIZE_WAY_SIZE];

		resize_describe_way(&move, way);
		if (move.partition == partition)
			admin_reply_error(reply, 409, "partition %u is on its way %s already",
					  partition, way);
		else if (move.to &&
			 rebalance_driver_has_move(routes->rebalancer, move.partition, move.to->id))
			admin_reply_error(
				reply, 409,
				"the cluster is being rebalanced, and partition %u is on its way "
				"%s: wait until that is done (see godwitctl migrations)",
				move.partition, way);
	}
	return !admin_reply_is_error(reply);
}

/* This node takes 'partition' over. */
static void import(struct migration_routes *routes, uint32_t partition, struct admin_reply *reply)
{
	const struct node *self = routes_self(routes);
	uint64_t owner = cluster_table_owner(routes_owners(routes), partition);
	char error[MIGRATOR_ERROR_SIZE], name[NODE_NAME_SIZE];
	int result;

	if (!need_owner(routes, partition, self, reply) ||
	    !need_no_resize(routes, partition, reply))
		return;
	result = cluster_need_majority(routes->cluster, error);
	if (result == 0)
		result = migrator_import_by_hand(routes->migrator, partition, error);
	if (result != 0) {
		reply_refusal(reply, result, error);
		return;
	}
	reply->status = 202;
	reply->json =
		json_pack("{si ss ss}", "partition", partition, "from",
			  membership_name(routes_members(routes), owner, name), "to", self->name);
}

static void handle_migrate(void *context, const struct admin_request *request,
			   struct admin_reply *reply)
{
	static const char expected[] = "{\"partition\": NUMBER, \"node\": \"NAME\"}";
	struct migration_routes *routes = context;
	const struct node *to;
	json_int_t number;
	const char *name;

	if (!admin_body_read(request, reply, expected, "{sI ss !}", "partition", &number, "node",
			     &name))
		return;
	if (number < 0) {
		admin_reply_error(reply, 400, "expected %s", expected);
		return;
	}
	if (!routes_need_cluster(routes, reply) || !need_partition(routes, (uint64_t)number, reply))
		return;
	to = find_target(routes, name, reply);
	if (!to || !need_owner(routes, (uint32_t)number, to, reply))
		return;
	if (to->id == routes_self(routes)->id)
		import(routes, (uint32_t)number, reply);
	else
		routes_relay(routes, to, ADMIN_POST, PATH_IMPORT, request->body, reply);
}

static void handle_import(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	json_int_t number = number_in(request->body);

	if (routes_need_cluster(context, reply) && need_partition(context, (uint64_t)number, reply))
		import(context, (uint32_t)number, reply);
}

/* ---- cancel ---- */

/* The number at the end of a path; false after making the reply when it is none. */
static bool read_partition(const struct migration_routes *routes,
			   const struct admin_request *request, uint32_t *partition,
			   struct admin_reply *reply)
{
	unsigned long number;
	char *end;

	errno = 0;
	number = strtoul(request->rest, &end, 10);
	if (request->rest[0] < '0' || request->rest[0] > '9' || *end || errno != 0)
		admin_reply_error(reply, 400, "expected " PATH_MIGRATIONS "/NUMBER");
	else if (need_partition(routes, number, reply))
		*partition = (uint32_t)number;
	return !admin_reply_is_error(reply);
}

static void cancel(struct migration_routes *routes, uint32_t partition, struct admin_reply *reply)
{
	char error[MIGRATOR_ERROR_SIZE];
	int result = migrator_cancel(routes->migrator, partition, error);

	if (result != 0)
		reply_refusal(reply, result, error);
	else
		reply->json = json_pack("{si sb}", "partition", partition, "cancelled", true);
}

/* Who is to be asked about a job on 'partition': the end that takes it, or else the one that gives it; this
 * node when nobody announces any.
 */
static const struct node *find_worker(const struct migration_routes *routes, uint32_t partition)
{
	struct resize_move move;

	if (!resize_find_move(routes_members(routes), routes_owners(routes), 0, partition, &move) ||
	    move.partition != partition)
		return routes_self(routes);
	if (move.to)
		return move.to;
	return node_is_migrating(move.from, partition) ? move.from : routes_self(routes);
}

static void handle_cancel(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	struct migration_routes *routes = context;
	const struct node *worker;
	uint32_t partition = 0;

	if (!read_partition(routes, request, &partition, reply))
		return;
	worker = find_worker(routes, partition);
	if (worker->id == routes_self(routes)->id || !routes->relay)
		cancel(routes, partition, reply);
	else
		routes_relay(routes, worker, ADMIN_DELETE, request->path, NULL, reply);
}

static void handle_cancel_here(void *context, const struct admin_request *request,
			       struct admin_reply *reply)
{
	uint32_t partition = 0;

	if (read_partition(context, request, &partition, reply))
		cancel(context, partition, reply);
}

/* ---- how fast ---- */

#define RATE_FOR_MS_MAX 86400000

static uint64_t rate_in_force(const struct migration_routes *routes, struct ordered_rate *ordered)
{
	if (ordered->ends_ms != 0 && world_now_ms(routes->world) >= ordered->ends_ms)
		ordered->ends_ms = 0;
	return ordered->ends_ms != 0 ? ordered->passing : ordered->lasting;
}

void migration_routes_look(struct migration_routes *routes)
{
	migrator_set_rate(routes->migrator, rate_in_force(routes, &routes->rate));
	migrator_set_total_rate(routes->migrator, rate_in_force(routes, &routes->total_rate));
}

/* Reads the request's rate as a value of the option 'key', and puts it in force. */
static void order_rate(struct migration_routes *routes, const char *key,
		       struct ordered_rate *ordered, const struct admin_request *request,
		       struct admin_reply *reply)
{
	char expected[OPTION_EXPECTED_SIZE];
	json_int_t for_ms = 0;
	const char *text;
	uint64_t rate;

	if (!admin_body_read(request, reply, "{\"rate\": \"SIZE\"}, and optionally \"for_ms\": MILLISECONDS", "{ss s?I !}", "rate", &text, "for_ms", &for_ms))
		return;
	if (json_object_get(request->body, "for_ms") && (for_ms < 1 || for_ms > RATE_FOR_MS_MAX)) {
		admin_reply_error(reply, 400, "for_ms: expected a number from 1 to %d", RATE_FOR_MS_MAX);
		return;
	}
	/* In an option, an empty text means the default. Here it would lift the limit by mistake. */
	if (text[0] == '\0' || options_read_size(key, text, &rate) != 0) {
		admin_reply_error(reply, 400, "rate: expected %s, not '%.64s'",
				  options_expected(key, expected), text);
		return;
	}
	if (for_ms == 0)
		ordered->lasting = rate;
	ordered->passing = rate;
	ordered->ends_ms = for_ms == 0 ? 0 : world_now_ms(routes->world) + (uint64_t)for_ms;
	migration_routes_look(routes);
	reply->json = json_pack("{ss}", "rate", text);
}

static void handle_rate(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	struct migration_routes *routes = context;

	order_rate(routes, "migration.rate", &routes->rate, request, reply);
}

static void handle_total_rate(void *context, const struct admin_request *request,
			      struct admin_reply *reply)
{
	struct migration_routes *routes = context;

	order_rate(routes, "migration.total_rate", &routes->total_rate, request, reply);
}

static void show_total_rate(void *context, const struct admin_request *request,
			    struct admin_reply *reply)
{
	struct migration_routes *routes = context;
	const uint64_t rate = rate_in_force(routes, &routes->total_rate);

	(void)request;
	reply->json = json_pack("{so}", "bytes_per_s",
				rate != 0 ? json_integer((json_int_t)rate) : json_null());
}

/* ---- claim ---- */

static void reply_claim_refusal(struct admin_reply *reply, int result,
				const struct partition_claims *claims)
{
	reply_refusal(reply, result, claims->error);
	if (claims->wait_s != 0)
		admin_reply_retry_after(reply, claims->wait_s);
}

static void claim(struct migration_routes *routes, const struct admin_request *request,
		  struct admin_reply *reply)
{
	const char *of = json_string_value(json_object_get(request->body, "of"));
	struct partition_claims claims;
	int result;

	if (of)
		result = partition_claim_all_of(routes->cluster, routes->migrator, of, &claims);
	else
		result = partition_claim(routes->cluster, routes->migrator,
					 (uint32_t)number_in(request->body), &claims);
	if (result != 0)
		reply_claim_refusal(reply, result, &claims);
	else
		reply->json = json_pack("{ss si si}", "phase",
					cluster_phase_name(cluster_phase(routes->cluster)),
					"claimed", claims.count, "claims_pending",
					(int)recovery_claims_pending(routes->cluster));
	order_reply_hold(reply, routes->cluster,
			 &(struct cluster_order){ .kind = CLUSTER_ORDER_CLAIM,
						  .partitions = claims.partitions });
}

static bool is_claim(const struct migration_routes *routes, const struct admin_request *request,
		     struct admin_reply *reply)
{
	static const char expected[] = "{\"partition\": NUMBER, \"accept_data_loss\": true}, or "
				       "\"of\": \"NODE\" for all of a node";
	json_int_t number = -1;
	const char *of = NULL;
	int is_accepted = false;

	if (!admin_body_read(request, reply, expected, "{s?I s?s s?b !}", "partition", &number,
			     "of", &of, "accept_data_loss", &is_accepted))
		return false;
	if (!is_accepted)
		admin_reply_error(reply, 400,
				  "a claimed partition loses its data: set \"accept_data_loss\": "
				  "true if you accept that");
	else if (!of == !json_object_get(request->body, "partition"))
		admin_reply_error(reply, 400, "expected %s", expected);
	else if (!of)
		return need_partition(routes, (uint64_t)number, reply);
	return !admin_reply_is_error(reply);
}

/* Who is to claim: who has a job of it, or a living owner, which alone knows whether it has the data. */
static const struct node *find_claimer(const struct migration_routes *routes, uint32_t partition)
{
	const struct node *worker = find_worker(routes, partition);
	const struct member *owner = membership_find(
		routes_members(routes), cluster_table_owner(routes_owners(routes), partition));

	if (worker->id == routes_self(routes)->id && !has_job(routes, partition) &&
	    member_is_present(owner))
		return &owner->node;
	return worker;
}

static void handle_claim(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	struct migration_routes *routes = context;
	const struct node *worker = routes_self(routes);

	if (!is_claim(routes, request, reply))
		return;
	if (!json_object_get(request->body, "of"))
		worker = find_claimer(routes, (uint32_t)number_in(request->body));
	if (worker->id == routes_self(routes)->id || !routes->relay)
		claim(routes, request, reply);
	else
		routes_relay(routes, worker, ADMIN_POST, PATH_CLAIM, request->body, reply);
}

static void handle_claim_here(void *context, const struct admin_request *request,
			      struct admin_reply *reply)
{
	if (is_claim(context, request, reply))
		claim(context, request, reply);
}

const struct admin_route migration_routes[] = {
	{ ADMIN_GET, PATH_MIGRATIONS, routes_list },
	{ ADMIN_GET, PATH_LOCAL, routes_list_here },
	{ ADMIN_POST, PATH_MIGRATIONS, handle_migrate },
	{ ADMIN_POST, PATH_RATE, handle_rate },
	{ ADMIN_GET, PATH_TOTAL_RATE, show_total_rate },
	{ ADMIN_POST, PATH_TOTAL_RATE, handle_total_rate },
	{ ADMIN_DELETE, PATH_MIGRATIONS "/*", handle_cancel },
	{ ADMIN_POST, PATH_REBALANCE, routes_rebalance },
	{ ADMIN_GET, PATH_LOAD, routes_load },
	{ ADMIN_POST, PATH_CLAIM, handle_claim },
	{ ADMIN_POST, PATH_ROOM, routes_room },
	{ ADMIN_GET, NULL, NULL },
};

const struct admin_route migration_relay_routes[] = {
	{ ADMIN_GET, PATH_LOCAL, routes_list_here },
	{ ADMIN_POST, PATH_IMPORT, handle_import },
	{ ADMIN_DELETE, PATH_MIGRATIONS "/*", handle_cancel_here },
	{ ADMIN_POST, PATH_BEGIN, routes_rebalance_begin },
	{ ADMIN_GET, PATH_LOAD, routes_load_here },
	{ ADMIN_POST, PATH_LOAD, routes_level_here },
	{ ADMIN_POST, PATH_CLAIM, handle_claim_here },
	{ ADMIN_POST, PATH_ROOM, routes_room_here },
	{ ADMIN_GET, PATH_KEYS, routes_keys_here },
	{ ADMIN_GET, PATH_KEY_COUNTS, routes_key_counts_here },
	{ ADMIN_GET, NULL, NULL },
};
