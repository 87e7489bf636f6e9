/* SPDX-License-Identifier: BSD-3-Clause */
/* Ranks the clients of a node, and finds the nodes whose lists cannot be relied on. An empty list of
 * old secrets lets an operator remove them, so a list that lacks memory is never returned.
 */
#include "controlplane/admin/routes/client_json.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/admin/admin_gather.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/front/front.h"

/* ---- one node ---- */

static json_t *client_json(const struct census_client *client)
{
	static const char *const secrets[] = { [CENSUS_SECRET_NEWEST] = "newest",
					       [CENSUS_SECRET_OLD] = "old",
					       [CENSUS_SECRET_REMOVED] = "removed" };
	char text[FRONT_CLIENT_TEXT_SIZE];
	json_t *object = json_pack(
		"{ss ss si sI sI sI ss?}", "address", front_client_text(client->address, text),
		"protocol", client->protocol, "connections", client->connection_count,
		"requests_per_s", (json_int_t)client->requests, "held_bytes",
		(json_int_t)client->held_size, "idle_s", (json_int_t)(client->idle_ms / 1000),
		"secret", secrets[client->secret]);

	json_bytes_set(object, "user", client->user, strlen(client->user));
	return object;
}

static int larger_first(uint64_t a, uint64_t b)
{
	return (a < b) - (a > b);
}

/* Of two clients with equal rates, the one that was active last comes first. */
static int compare_requests(const void *first, const void *second)
{
	const struct census_client *a = first, *b = second;

	return a->requests != b->requests ? larger_first(a->requests, b->requests)
					  : larger_first(b->idle_ms, a->idle_ms);
}

static int compare_memory(const void *first, const void *second)
{
	const struct census_client *a = first, *b = second;

	return larger_first(a->held_size, b->held_size);
}

/* Appends the client to 'list'. Returns that, or frees it and returns NULL without memory. */
static json_t *append_client(json_t *list, const struct census_client *client)
{
	if (json_array_append_new(list, client_json(client)) == 0)
		return list;
	json_decref(list);
	return nullptr;
}

/* A client whose secret was removed has missed the change too. */
static bool is_old(const struct census_client *client, bool is_silent)
{
	return client->secret >= CENSUS_SECRET_OLD && client->is_silent == is_silent;
}

static json_t *list_old(const struct client_findings *findings, bool is_silent, uint32_t rows_max)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < findings->count && json_array_size(list) < rows_max; i++) {
		const struct census_client *client = &findings->clients[i];

		if (is_old(client, is_silent))
			list = append_client(list, client);
	}
	return list;
}

/* Lists the first 'rows_max' clients, which are sorted by requests, and as many of the others. These
 * are the ones with most memory.
 */
static json_t *list_heaviest(const struct client_findings *findings, uint32_t rows_max)
{
	const uint32_t busy_count = MIN(findings->count, rows_max);
	json_t *list = json_array();

	qsort(findings->clients + busy_count, findings->count - busy_count,
	      sizeof(*findings->clients), compare_memory);
	for (uint32_t i = 0; i < findings->count && i < 2 * rows_max; i++)
		list = append_client(list, &findings->clients[i]);
	return list;
}

static uint32_t count_old(const struct client_findings *findings, bool is_silent)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < findings->count; i++)
		count += is_old(&findings->clients[i], is_silent);
	return count;
}

static bool has_dropped_clients(const struct client_findings *findings)
{
	for (uint32_t i = 0; i < findings->count; i++) {
		if (findings->clients[i].is_crowded)
			return true;
	}
	return false;
}

static uint32_t count_old_secrets(const struct users *users)
{
	uint32_t count = 0;

	for (uint32_t i = 0; users && i < users->count; i++)
		count += users->items[i].has_old_secret;
	return count;
}

/* Returns the names of the users who have an old secret, each once, or NULL without memory. */
static json_t *list_old_users(const struct users *users)
{
	json_t *names = json_array();
	int result = 0;

	for (uint32_t i = 0; users && i < users->count; i++) {
		const struct user *user = &users->items[i];
		bool is_first = user->has_old_secret;

		for (const struct user *other = users->items; is_first && other < user; other++)
			is_first = !other->has_old_secret || strcmp(other->name, user->name) != 0;
		if (is_first)
			result |= json_array_append_new(names, json_string(user->name));
	}
	if (result == 0)
		return names;
	json_decref(names);
	return nullptr;
}

json_t *clients_json(const struct client_findings *findings, uint32_t rows_max)
{
	json_t *old, *silent;

	qsort(findings->clients, findings->count, sizeof(*findings->clients), compare_requests);
	old = list_old(findings, false, rows_max);
	silent = list_old(findings, true, rows_max);
	return json_pack(
		"{so so so si sI si so si si sb}", "clients", list_heaviest(findings, rows_max),
		"with_old_secret", old, "silent_with_old_secret", silent, "client_count",
		findings->count, "history_s", (json_int_t)(findings->history_ms / 1000),
		"old_secret_count", count_old_secrets(findings->users), "old_secret_users",
		list_old_users(findings->users), "with_old_secret_count",
		count_old(findings, false), "silent_with_old_secret_count",
		count_old(findings, true), "has_dropped_clients", has_dropped_clients(findings));
}

/* users_digest() ignores the order of the lines, which decides which secrets are old. */
static void digest_users(const struct users *users, uint8_t digest[USER_DIGEST_SIZE])
{
	users_digest(users, digest);
	for (uint32_t i = 0; i < users->count; i++) {
		if (users->items[i].has_old_secret)
			sodium_add(digest, users->items[i].proof.digest, USER_DIGEST_SIZE);
	}
}

json_t *clients_member_json(const struct client_findings *findings, uint32_t rows_max)
{
	json_t *object = clients_json(findings, rows_max);
	uint8_t digest[USER_DIGEST_SIZE] = {};
	char text[2 * USER_DIGEST_SIZE + 1];

	if (findings->users)
		digest_users(findings->users, digest);
	sodium_bin2hex(text, sizeof(text), digest, sizeof(digest));
	if (json_object_set_new(object, "users_digest", json_string(text)) == 0 &&
	    json_object_set_new(object, "is_settled", json_boolean(findings->is_settled)) == 0 &&
	    json_object_set_new(object, "has_unread_users",
				json_boolean(findings->has_unread_users)) == 0)
		return object;
	json_decref(object);
	return nullptr;
}

/* ---- several nodes ---- */

/* Holds the figures of all nodes together. */
struct totals {
	json_int_t client_count;
	json_int_t with_old_secret_count;
	json_int_t silent_with_old_secret_count;
	bool has_dropped_clients;
	json_int_t history_s;
	/* These describe the first node with most old secrets. The pointers are NULL if none has any. */
	json_int_t old_secret_count;
	const json_t *old_secret_users;
	const json_t *users_digest;
};

/* Returns how many rows the node has for 'list'. One of release 0.7.0 does not send 'count'. */
static json_int_t count_rows(const json_t *answer, const char *list, const char *count)
{
	return MAX(json_integer_value(admin_gather_field(answer, count)),
		   (json_int_t)json_array_size(admin_gather_field(answer, list)));
}

static struct totals add_up_figures(const json_t *answers)
{
	struct totals totals = { .history_s = json_integer_value(admin_gather_field(
					 json_array_get(answers, 0), "history_s")) };

	for (size_t i = 0; i < json_array_size(answers); i++) {
		const json_t *answer = json_array_get(answers, i);
		const json_t *history_s = admin_gather_field(answer, "history_s");
		const json_int_t old_count =
			json_integer_value(admin_gather_field(answer, "old_secret_count"));

		totals.client_count += count_rows(answer, "clients", "client_count");
		totals.with_old_secret_count +=
			count_rows(answer, "with_old_secret", "with_old_secret_count");
		totals.silent_with_old_secret_count += count_rows(answer, "silent_with_old_secret",
								  "silent_with_old_secret_count");
		totals.has_dropped_clients |=
			json_is_true(admin_gather_field(answer, "has_dropped_clients"));
		if (!history_s)
			continue;
		totals.history_s = MIN(totals.history_s, json_integer_value(history_s));
		if (old_count > totals.old_secret_count) {
			totals.old_secret_count = old_count;
			totals.old_secret_users = admin_gather_field(answer, "old_secret_users");
			totals.users_digest = admin_gather_field(answer, "users_digest");
		}
	}
	return totals;
}

/* Returns why the node may overlook a client with an old secret, or NULL. */
static const char *find_gap(const json_t *answer, const struct totals *totals)
{
	if (!admin_gather_field(answer, "with_old_secret"))
		return "does not answer";
	if (!admin_gather_field(answer, "history_s"))
		return "is of release 0.7.0, which lists only Redis and memcached clients";
	if (json_is_true(admin_gather_field(answer, "is_outside")))
		return "has not joined its cluster, and does not know the other members";
	if (json_is_true(admin_gather_field(answer, "has_unread_users")))
		return "has not read its changed users.file: ask again in a few seconds, and then "
		       "see cluster check";
	if (totals->old_secret_count == 0)
		return nullptr;
	if (!json_equal(admin_gather_field(answer, "users_digest"), totals->users_digest))
		return "has other users than another member: give all nodes the same users.file, "
		       "and ask again in a few seconds";
	if (!json_is_true(admin_gather_field(answer, "is_settled")))
		return "has just read its users again: ask again in a few seconds";
	return nullptr;
}

/* Sets "gap" in each row of 'nodes'. Returns the names of those that have one, or NULL without
 * memory.
 */
static json_t *note_gaps(json_t *nodes, const json_t *answers, const struct totals *totals)
{
	json_t *names = json_array();
	int result = 0;

	for (size_t i = 0; i < json_array_size(answers); i++) {
		const json_t *answer = json_array_get(answers, i);
		const char *gap = find_gap(answer, totals);

		result |=
			json_object_set_new(json_array_get(nodes, i), "gap", json_pack("s?", gap));
		if (gap)
			result |= json_array_append(names, json_object_get(answer, "name"));
	}
	if (result == 0)
		return names;
	json_decref(names);
	return nullptr;
}

static json_t *merge_list(const json_t *answers, const char *list, const char *by,
			  uint32_t rows_max)
{
	return inspection_merge_lists(answers, list, by, "idle_s", rows_max);
}

json_t *clients_merge_json(const json_t *answers, uint32_t rows_max)
{
	const struct totals totals = add_up_figures(answers);
	json_t *nodes = inspection_nodes_json(answers);
	json_t *unchecked = note_gaps(nodes, answers, &totals);
	json_t *old_users =
		totals.old_secret_users ? json_deep_copy(totals.old_secret_users) : json_array();

	return json_pack("{so so so so sI sI sI sb sI sI so so so}", "by_requests",
			 merge_list(answers, "clients", "requests_per_s", rows_max), "by_memory",
			 merge_list(answers, "clients", "held_bytes", rows_max), "with_old_secret",
			 merge_list(answers, "with_old_secret", "requests_per_s", rows_max),
			 "silent_with_old_secret",
			 merge_list(answers, "silent_with_old_secret", "requests_per_s", rows_max),
			 "client_count", totals.client_count, "with_old_secret_count",
			 totals.with_old_secret_count, "silent_with_old_secret_count",
			 totals.silent_with_old_secret_count, "has_dropped_clients",
			 totals.has_dropped_clients, "history_s", totals.history_s,
			 "old_secret_count", totals.old_secret_count, "old_secret_users", old_users,
			 "secrets_unchecked", unchecked, "nodes", nodes);
}
