/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /v1/keys: each page comes from the node that owns the partition it is about. */
#include <event2/buffer.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "controlplane/admin/admin_gather.h"
#include "controlplane/admin/routes/key_json.h"
#include "controlplane/admin/routes/key_page.h"
#include "controlplane/admin/routes/migration_routes_parts.h"
#include "controlplane/admin/number_json.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/dataplane_copies.h"
#include "dataplane/resp/resp_key.h"

/* A partition that is changing its owner is asked for again after so long. */
#define MOVING_WAIT_MS 100

/* What a page tells beside its keys: where the next one begins, null = there is none. */
static void add_next(json_t *page, const struct key_cursor *cursor, uint32_t partition_count)
{
	char text[KEY_CURSOR_TEXT_SIZE];

	key_cursor_write(cursor, text);
	json_object_set_new(page, "next",
			    cursor->partition < partition_count ? json_string(text) : json_null());
}

static json_t *empty_page(const struct key_query *query)
{
	json_t *page = query->is_count ? json_pack("{si}", "count", 0) : json_pack("{s[]}", "keys");

	json_object_set_new(page, "retry_after_ms", json_integer(MOVING_WAIT_MS));
	return page;
}

/* To own a partition is not enough: the map also names a restarted node, while the items are in a backup or in another node's file. */
static bool is_served_here(const struct migration_routes *routes, uint32_t partition)
{
	return cluster_table_owner(routes_owners(routes), partition) == routes_self(routes)->id &&
	       cluster_service_of(routes->cluster, partition) == CLUSTER_SERVED;
}

static bool may_send_values(const struct migration_routes *routes, uint32_t partition)
{
	return dataplane_has_stream_leases(routes->dataplane, partition,
					   world_now_ms(routes->world));
}

static const struct partition *find_partition(const void *context, const struct key_query *query,
					      uint32_t *epoch)
{
	const struct migration_routes *routes = context;
	const uint32_t partition = query->cursor.partition;

	if (partition >= routes_owners(routes)->partition_count ||
	    !is_served_here(routes, partition) ||
	    (query->has_values && !may_send_values(routes, partition)))
		return NULL;
	*epoch = cluster_table_epoch(routes_owners(routes), partition);
	return dataplane_partition(routes->dataplane, partition);
}

static json_t *make_page(const struct migration_routes *routes, struct key_query *query)
{
	const struct key_source source = {
		.find = find_partition,
		.context = routes,
		.reader = routes->reader,
		.now_ms = item_clock_now_ms(cluster_clock(routes->cluster)),
	};

	query->has_values = query->has_values && !query->is_count &&
			    may_send_values(routes, query->cursor.partition);
	return key_page_make(&source, query);
}

/* The page, if this node serves the partition; else an empty one, after which the same is to be asked again. */
static void answer(const struct migration_routes *routes, struct key_query *query,
		   struct admin_reply *reply)
{
	const struct cluster_table *owners = routes_owners(routes);

	reply->json = is_served_here(routes, query->cursor.partition) ? make_page(routes, query)
								      : empty_page(query);
	if (query->is_undecided) {
		admin_reply_error(reply, 400,
				  "the prefix cannot be decided for a long Redis key, whose end is "
				  "not stored: give a prefix of at most %u bytes",
				  RESP_KEY_KEPT_SIZE);
	} else if (query->is_outdated) {
		admin_reply_error(reply, 410,
				  "a partition has moved while its keys were being counted: count "
				  "again from the start");
	} else if (reply->json) {
		add_next(reply->json, &query->cursor, owners->partition_count);
	}
}

/* Takes packed keys out of the page; NULL if it has none. */
static json_t *take_packed(json_t *page)
{
	json_t *packed = json_incref(json_object_get(page, "packed"));

	json_object_del(page, "packed");
	return packed;
}

/* ---- the count of all items ---- */

/* Returns {"counts": [...]}, with null for each partition that this node does not serve. */
static json_t *count_served(const struct migration_routes *routes)
{
	json_t *counts = json_array();

	for (uint32_t p = 0; p < routes_owners(routes)->partition_count; p++) {
		json_t *count = json_null();
		struct partition_stats stats;

		if (is_served_here(routes, p)) {
			partition_stats(dataplane_partition(routes->dataplane, p), &stats);
			count = json_integer((json_int_t)stats.client_items);
		}
		if (json_array_append_new(counts, count) != 0)
			break;
	}
	return json_pack("{so}", "counts", counts);
}

/* The node itself may have left its cluster while it waited for the answers. */
static uint32_t partition_count_of(const json_t *answers)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(answers); i++)
		count = MAX(count, json_array_size(admin_gather_field(json_array_get(answers, i),
								      "counts")));
	return (uint32_t)count;
}

/* Returns the partition's count from any member that has served it, or NULL. */
static const json_t *find_count(const json_t *answers, uint32_t partition)
{
	for (size_t i = 0; i < json_array_size(answers); i++) {
		const json_t *count = json_array_get(
			admin_gather_field(json_array_get(answers, i), "counts"), partition);

		if (json_is_integer(count))
			return count;
	}
	return NULL;
}

/* The page ends before the first partition that no member has counted, for example because it is
 * moving. The further pages come from the owners, and wait or fail as those of a list do.
 */
static void add_counts_up(void *, json_t *answers, struct admin_reply *reply)
{
	const uint32_t partition_count = partition_count_of(answers);
	struct key_cursor cursor = { 0 };
	const json_t *count;
	json_int_t sum = 0;

	for (; (count = find_count(answers, cursor.partition)); cursor.partition++)
		sum += json_integer_value(count);
	reply->json = json_pack("{sI}", "count", sum);
	add_next(reply->json, &cursor, partition_count);
}

static void count_all(struct migration_routes *routes, struct admin_reply *reply)
{
	const struct admin_question question = { .relay = routes->relay,
						 .members = routes_members(routes),
						 .method = ADMIN_GET,
						 .path = PATH_KEY_COUNTS,
						 .finish = add_counts_up };

	admin_gather(&question, count_served(routes), reply);
}

void routes_key_counts_here(void *context, const struct admin_request *, struct admin_reply *reply)
{
	reply->json = count_served(context);
}

/* ---- from the operator ---- */

/* They follow the JSON as they are. */
static void append_packed(struct admin_reply *reply)
{
	json_t *packed = take_packed(reply->json);
	char *head;

	if (!packed)
		return;
	head = json_dumps(reply->json, JSON_COMPACT);
	json_decref(reply->json);
	reply->json = NULL;
	if (head && evbuffer_add(reply->text, head, strlen(head)) == 0 &&
	    admin_reply_add_bytes(reply, json_string_value(packed), json_string_length(packed)))
		reply->content_type = "application/octet-stream";
	free(head);
	json_decref(packed);
}

/* Replaces a page with packed keys by its text. Other replies stay as they are. */
static void spell_out(struct admin_reply *reply)
{
	size_t size;
	char *text;

	if (!json_object_get(reply->json, "now_ms"))
		return;
	text = key_json_print(reply->json, &size);
	json_decref(reply->json);
	reply->json = NULL;
	if (text && admin_reply_give_bytes(reply, text, size))
		reply->content_type = "application/json";
}

static void take_relayed_keys(void *context, int status, const json_t *body)
{
	struct admin_reply *reply = context;

	reply->status = status;
	reply->json = json_incref((json_t *)(uintptr_t)body);
	spell_out(reply);
	admin_reply_finish(reply);
}

static bool read_parameter(const struct evkeyval *parameter, struct key_query *query)
{
	if (strcmp(parameter->key, "prefix") == 0) {
		query->prefix = parameter->value;
		query->prefix_size = strlen(parameter->value);
		return true;
	}
	if (strcmp(parameter->key, "after") == 0) {
		query->is_continued = true;
		return key_cursor_read(&query->cursor, parameter->value);
	}
	if (strcmp(parameter->key, "count") == 0)
		query->is_count = true;
	else if (strcmp(parameter->key, "packed") == 0)
		query->is_packed = true;
	else if (strcmp(parameter->key, "values") == 0)
		query->has_values = query->is_packed = true;
	else
		return false;
	return strcmp(parameter->value, "1") == 0;
}

/* The query borrows from 'parameters'. */
static bool read_query(const struct admin_request *request, struct evkeyvalq *parameters,
		       struct key_query *query)
{
	const struct evkeyval *parameter;
	bool is_good;

	TAILQ_INIT(parameters);
	if (!request->query || !request->query[0])
		return true;
	/* libevent takes a zero for the end of a value */
	is_good = !strstr(request->query, "%00") &&
		  evhttp_parse_query_str(request->query, parameters) == 0;
	TAILQ_FOREACH (parameter, parameters, next)
		is_good = is_good && read_parameter(parameter, query);
	return is_good;
}

static void relay_query(const struct migration_routes *routes, const struct node *owner,
			const struct key_query *query, struct admin_reply *reply)
{
	char after[KEY_CURSOR_TEXT_SIZE];
	json_t *body;

	key_cursor_write(&query->cursor, after);
	/* A page that is passed on as JSON must come in base64. */
	body = json_pack("{ss sb sb sb}", "after", after, "count", query->is_count, "packed", true,
			 "takes_bytes", !query->is_packed);
	if (json_bytes_set(body, "prefix", query->prefix, query->prefix_size) != 0) {
		admin_reply_error(reply, 500, "out of memory");
	} else if (query->is_packed) {
		routes_relay(routes, owner, ADMIN_GET, PATH_KEYS, body, reply);
	} else {
		reply->is_deferred = true;
		admin_relay_ask(routes->relay, owner, ADMIN_GET, PATH_KEYS, body, take_relayed_keys,
				reply);
	}
	json_decref(body);
}

static void find_page(struct migration_routes *routes, struct key_query *query,
		      struct admin_reply *reply)
{
	const struct cluster_table *owners = routes_owners(routes);
	uint32_t partition = query->cursor.partition;
	const struct member *owner;
	uint64_t id;

	if (owners->partition_count == 0) {
		admin_reply_error(reply, 409, "this node is not in a cluster at present");
		return;
	}
	if (partition >= owners->partition_count) {
		admin_reply_error(reply, 400,
				  "a list cannot begin at partition %u: this cluster has 0 to %u",
				  partition, owners->partition_count - 1);
		return;
	}
	if (query->is_count && query->prefix_size == 0 && !query->is_continued) {
		count_all(routes, reply);
		return;
	}
	id = cluster_table_owner(owners, partition);
	owner = membership_find(routes_members(routes), id);
	if (id == routes_self(routes)->id) {
		answer(routes, query, reply);
		if (query->is_packed && reply->status < 400)
			json_object_set_new(
				reply->json, "cluster_id",
				hex_json(gossip_cluster_id(cluster_gossip(routes->cluster))));
		if (query->is_packed)
			append_packed(reply);
		else
			spell_out(reply);
		return;
	}
	if (member_is_present(owner) && routes->relay)
		relay_query(routes, &owner->node, query, reply);
	else
		admin_reply_error(reply, 503,
				  "the owner of partition %u is not alive, so its keys cannot be "
				  "listed; godwitctl cluster check says what to do",
				  partition);
}

static void handle_keys(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	struct key_query query = { .prefix = "" };
	struct evkeyvalq parameters;

	if (read_query(request, &parameters, &query))
		find_page(context, &query, reply);
	else
		admin_reply_error(
			reply, 400,
			"expected parameters like ?prefix=user:&after=NEXT, where NEXT is "
			"'next' of the page before, or &count=1");
	evhttp_clear_headers(&parameters);
}

const struct admin_route key_routes[] = {
	{ ADMIN_GET, PATH_KEYS, handle_keys },
	{ ADMIN_GET, NULL, NULL },
};

/* ---- from another member ---- */

static void encode_packed(struct admin_reply *reply)
{
	json_t *packed = take_packed(reply->json);

	if (packed && json_bytes_set_base64(reply->json, "packed", json_string_value(packed),
					    json_string_length(packed)) != 0) {
		json_decref(reply->json);
		reply->json = NULL;
	}
	json_decref(packed);
}

/* A member of release 0.7.0 passes the answer on as it is, and so asks for the client's form. */
static void unpack(struct admin_reply *reply)
{
	size_t size;
	char *text;

	if (!json_object_get(reply->json, "packed"))
		return;
	text = key_json_print(reply->json, &size);
	json_decref(reply->json);
	reply->json = text ? json_loadb(text, size, 0, NULL) : NULL;
	free(text);
}

void routes_keys_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct migration_routes *routes = context;
	const char *after = json_string_value(json_object_get(request->body, "after"));
	struct key_query query = {
		.is_count = json_is_true(json_object_get(request->body, "count")),
		.is_packed = json_is_true(json_object_get(request->body, "packed")),
	};
	char *prefix = json_bytes_get(request->body, "prefix", &query.prefix_size);

	query.prefix = prefix;
	if (after && prefix && key_cursor_read(&query.cursor, after) &&
	    query.cursor.partition < routes_owners(routes)->partition_count)
		answer(routes, &query, reply);
	else
		admin_reply_error(reply, 400,
				  "expected {\"after\": \"NEXT\", \"prefix\": \"...\"}");
	if (!query.is_packed)
		unpack(reply);
	else if (!json_is_true(json_object_get(request->body, "takes_bytes")))
		encode_packed(reply);
	free(prefix);
}
