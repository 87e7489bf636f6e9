/* SPDX-License-Identifier: BSD-3-Clause */
/* Nothing here knows a connection, so tests and fuzzers call it directly. */
#include "controlplane/admin/http/admin_router.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <event2/http.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/admin/http/admin_access.h"
#include "controlplane/util/printable.h"

/* Probes and the page need no login, and have no use for a body. */
#define PUBLIC_BODY_SIZE_MAX (16u << 10)
/* Each element of parsed JSON takes up to 250 bytes. No route accepts nearly so many. */
#define JSON_ELEMENTS_MAX 8192u

/* ---- replies ---- */

void admin_reply_finish(struct admin_reply *reply)
{
	reply->finished(reply);
}

static void free_copy(const void *bytes, size_t size, void *copy)
{
	(void)bytes, (void)size;
	free(copy);
}

bool admin_reply_give_bytes(struct admin_reply *reply, void *bytes, size_t size)
{
	if (evbuffer_add_reference(reply->text, bytes, size, free_copy, bytes) == 0)
		return true;
	free(bytes);
	return false;
}

bool admin_reply_add_bytes(struct admin_reply *reply, const void *bytes, size_t size)
{
	void *copy = size > 0 ? malloc(size) : NULL;

	return copy ? admin_reply_give_bytes(reply, memcpy(copy, bytes, size), size) : size == 0;
}

int admin_status_of(int result)
{
	switch (result) {
	case -EINVAL:
		return 400;
	case -ENOENT:
		return 404;
	default:
		return 409;
	}
}

void admin_reply_retry_after(struct admin_reply *reply, uint32_t wait_s)
{
	json_object_set_new(json_object_get(reply->json, "error"), "retry_after_s",
			    json_integer(wait_s));
	admin_reply_header(reply, "Retry-After", "%u", wait_s);
}

void admin_reply_error(struct admin_reply *reply, int status, const char *format, ...)
{
	char message[512];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	printable_mend_utf8(message);
	json_decref(reply->json);
	reply->status = status;
	reply->json = json_pack("{s{siss}}", "error", "code", status, "message", message);
}

static struct admin_reply_header *add_header(struct admin_reply *reply, const char *name)
{
	struct admin_reply_header *header = &reply->headers[reply->header_count++];

	assert(reply->header_count <= ADMIN_REPLY_HEADERS_MAX);
	header->name = name;
	return header;
}

void admin_reply_constant_header(struct admin_reply *reply, const char *name, const char *value)
{
	add_header(reply, name)->constant = value;
}

void admin_reply_header(struct admin_reply *reply, const char *name, const char *format, ...)
{
	struct admin_reply_header *header = add_header(reply, name);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(header->value, sizeof(header->value), format, arguments);
	va_end(arguments);
}

/* ---- requests ---- */

/* Whether 'path' of 'path_size' bytes is the route's; '*rest' = what stands for its '*'. */
static bool route_matches(const struct admin_route *route, const char *path, size_t path_size,
			  const char **rest)
{
	size_t size = strlen(route->path);
	bool is_open = route->path[size - 1] == '*';
	size_t fixed = is_open ? size - 1 : size;

	*rest = path + fixed;
	return (is_open ? path_size > fixed : path_size == fixed) &&
	       memcmp(route->path, path, fixed) == 0;
}

const struct admin_route *admin_route_find(const struct admin_route *routes,
					   enum admin_method method, const char *path,
					   const char **rest)
{
	for (const struct admin_route *route = routes; route->path; route++) {
		if (route->method == method && route_matches(route, path, strlen(path), rest))
			return route;
	}
	return NULL;
}

static const char *method_name(enum admin_method method)
{
	static const char *const names[] = { "GET", "POST", "PUT", "DELETE" };

	return names[method];
}

/* A page of another site that the operator's browser shows can send requests to a loopback address;
 * by naming its own host in DNS it could even read the replies. It cannot make the browser name an
 * IP address or localhost as host.
 */
static bool is_local_host(const char *host)
{
	char name[64];
	struct in6_addr address;
	size_t size;

	if (!host)
		return true; /* no browser */
	size = host[0] == '[' ? strcspn(++host, "]") : strcspn(host, ":");
	if (size >= sizeof(name))
		return false;
	memcpy(name, host, size);
	name[size] = '\0';
	return strcmp(name, "localhost") == 0 || inet_pton(AF_INET, name, &address) == 1 ||
	       inet_pton(AF_INET6, name, &address) == 1;
}

static bool is_token_right(const struct admin_router *router, const char *authorization)
{
	const char *token = admin_access_credentials(authorization, "Bearer");
	struct secret_token given;
	bool is_right;

	is_right = token && secret_token_set(&given, token, strlen(token)) &&
		   sodium_memcmp(given.text, router->token.text, sizeof(given.text)) == 0;
	sodium_memzero(&given, sizeof(given));
	return is_right;
}

static bool asks_for_page(const struct admin_router *router, const struct admin_call *call)
{
	const char *accept = call->headers ? evhttp_find_header(call->headers, "Accept") : NULL;

	return router->page && call->is_method_known && call->method == ADMIN_GET &&
	       strcmp(call->path, "/") == 0 && accept && strcasestr(accept, "text/html");
}

/* A load balancer or a supervisor should not need the token, which also allows it to flush. */
static bool is_probe(const struct admin_call *call)
{
	return call->is_method_known && call->method == ADMIN_GET &&
	       (strcmp(call->path, "/v1/live") == 0 || strcmp(call->path, "/v1/health") == 0 ||
		strcmp(call->path, "/v1/ready") == 0) &&
	       (!call->path_size || call->path_size == strlen(call->path));
}

static bool admit_user(const struct users *users, const struct admin_call *call,
		       struct admin_request *request, struct admin_reply *reply)
{
	const struct user *user = request->user = admin_access_user(users, call);

	if (!user)
		admin_reply_error(reply, 401,
				  "expected the header 'Authorization: Bearer SECRET' with the "
				  "secret of a user of users.file");
	else if (!admin_access_allows(user, call))
		admin_reply_error(reply, 403,
				  "users.file does not give the user %s the right or the keys for "
				  "this request",
				  user->name);
	else
		return true;
	return false;
}

/* Whether the caller may ask at all; the reply is made when not. */
static bool admit(const struct admin_router *router, const struct admin_call *call, bool is_public,
		  struct admin_request *request, struct admin_reply *reply)
{
	const enum gate_port port = call->tls ? GATE_PORT_HTTPS : GATE_PORT_HTTP;

	if (router->users)
		return is_public ||
		       (router->token.size && is_token_right(router, call->authorization)) ||
		       admit_user(router->users, call, request, reply);
	if (router->token.size && !is_public && !is_token_right(router, call->authorization)) {
		admin_reply_error(reply, 401,
				  "expected the header 'Authorization: Bearer TOKEN' with the "
				  "token of admin.token_file");
		return false;
	}
	if (!router->token.size && !is_public &&
	    gate_judge(&router->gate, port, NULL, (struct gate_client){}) != GATE_OPEN) {
		admin_reply_error(
			reply, 403,
			"a password, a certificate or a private socket guards this node's "
			"items, so HTTP needs a login too: set admin.token_file and send "
			"that token. admin.anonymous: allow would open the items to all "
			"programs of this host. Commands on single items also need the "
			"data port, which only users of users.file can log in to");
		return false;
	}
	if (!router->token.size && router->is_loopback && !call->tls &&
	    !is_local_host(call->host)) {
		admin_reply_error(reply, 403, "expected an IP address or localhost as host");
		return false;
	}
	return true;
}

/* Where a request leads. */
struct destination {
	struct admin_request request;
	const struct admin_route_table *table;
	const struct admin_route *route; /* NULL: there is none for path and method */
	const char *pattern;             /* of a route for the path; NULL: there is none */
	char allowed[64];                /* the other methods of the path */
};

static void find_route(const struct admin_router *router, const struct admin_call *call,
		       struct destination *to)
{
	for (uint32_t t = 0; t < router->table_count; t++) {
		to->table = &router->tables[t];
		for (const struct admin_route *route = to->table->routes; route->path; route++) {
			size_t used = strlen(to->allowed);

			if (!route_matches(route, call->path, to->request.path_size,
					   &to->request.rest))
				continue;
			to->pattern = route->path;
			if (call->is_method_known && route->method == call->method) {
				to->route = route;
				return;
			}
			snprintf(to->allowed + used, sizeof(to->allowed) - used, "%s%s",
				 used ? ", " : "", method_name(route->method));
		}
	}
}

/* False after making the reply. True without a route: the request is for the page. */
static bool find_destination(const struct admin_router *router, const struct admin_call *call,
			     struct destination *to, struct admin_reply *reply)
{
	const bool is_page = asks_for_page(router, call);

	*to = (struct destination){
		.request.method = call->method,
		.request.path = call->path,
		.request.path_size = call->path_size ? call->path_size : strlen(call->path),
		.request.is_over_tls = call->tls != NULL,
		.request.is_head = call->is_head,
	};
	if (!is_page)
		find_route(router, call, to);
	if (!admit(router, call, is_page || is_probe(call), &to->request, reply))
		return false;
	if (is_page || to->route)
		return true;
	if (to->pattern) {
		admin_reply_error(reply, 405, "this path takes %s", to->allowed);
		admin_reply_header(reply, "Allow", "%s%s", to->allowed,
				   strstr(to->allowed, "GET") ? ", HEAD" : "");
	} else {
		admin_reply_error(
			reply, 404,
			"no such path; there are /v1/status, /v1/counters, /metrics, ...");
	}
	return false;
}

/* Programs repeat these two by themselves, and neither changes anything that lasts. */
static bool is_routine(const struct admin_route *route)
{
	return strcmp(route->path, "/v1/tickets") == 0 ||
	       strcmp(route->path, "/v1/cluster/restore-notice") == 0;
}

static void name_removed_user(const struct users *users, const struct admin_call *call,
			      struct admin_verdict *verdict)
{
	const struct user *user =
		users && users->removed ? admin_access_user(users->removed, call) : nullptr;

	verdict->is_user_removed = user != nullptr;
	if (user)
		memcpy(verdict->user, user->name, sizeof(verdict->user));
}

bool admin_router_judge(const struct admin_router *router, const struct admin_call *call,
			struct admin_verdict *verdict, struct admin_reply *reply)
{
	struct destination to;
	const bool is_admitted = find_destination(router, call, &to, reply);

	*verdict = (struct admin_verdict){
		.route = to.pattern,
		.body_size_max = to.route && !is_probe(call)
					 ? MAX(router->value_size_max, ADMIN_BODY_SIZE_MIN)
					 : PUBLIC_BODY_SIZE_MAX,
		.is_json = to.route && !to.table->is_raw,
		.is_probe = is_probe(call),
		.is_command = to.route && !to.table->is_raw && call->method != ADMIN_GET &&
			      !is_routine(to.route),
	};
	if (to.request.user)
		verdict->proof = to.request.user->proof;
	if (to.request.user || (router->token.size && is_token_right(router, call->authorization)))
		snprintf(verdict->user, sizeof(verdict->user), "%s",
			 to.request.user ? to.request.user->name : ADMIN_TOKEN_USER);
	else if (!is_admitted && reply->status == 401)
		name_removed_user(router->users, call, verdict);
	return is_admitted;
}

void admin_router_refuse_body(const struct admin_router *router,
			      const struct admin_verdict *verdict, struct admin_reply *reply)
{
	const bool is_value = verdict->route && !verdict->is_json;

	admin_reply_error(reply, 413, "the body is too large: at most %zu bytes are allowed%s",
			  is_value ? router->value_size_max : verdict->body_size_max,
			  is_value ? " (storage.value_size_max)" : "");
}

/* An element of an array or an object follows a bracket or a comma. */
static size_t count_elements(const char *json, size_t size)
{
	bool is_in_string = false;
	size_t count = 0;

	for (size_t i = 0; i < size; i++) {
		if (json[i] == '\\')
			i++;
		else if (json[i] == '"')
			is_in_string = !is_in_string;
		else if (!is_in_string)
			count += json[i] == ',' || json[i] == '[' || json[i] == '{';
	}
	return count;
}

/* The body as JSON; false after making the reply when it is none. A browser cannot send this
 * content type, or a DELETE, to another site without asking it first.
 */
static bool read_body(const struct admin_call *call, json_t **body, struct admin_reply *reply)
{
	json_error_t error;

	*body = NULL;
	if (call->body_size == 0 && (call->method == ADMIN_GET || call->method == ADMIN_DELETE))
		return true;
	if (call->method == ADMIN_GET) {
		admin_reply_error(reply, 400, "a GET takes no body");
		return false;
	}
	if (!call->content_type || strncmp(call->content_type, "application/json", 16) != 0) {
		admin_reply_error(reply, 415, "expected Content-Type: application/json");
		return false;
	}
	if (call->body_size == 0)
		return true;
	if (count_elements(call->body, call->body_size) > JSON_ELEMENTS_MAX) {
		admin_reply_error(reply, 400, "JSON may have at most %u elements",
				  JSON_ELEMENTS_MAX);
		return false;
	}
	*body = json_loadb(call->body, call->body_size, JSON_REJECT_DUPLICATES, &error);
	if (!*body)
		admin_reply_error(reply, 400, "not valid JSON, line %d: %s", error.line,
				  error.text);
	else if (!json_is_object(*body))
		admin_reply_error(reply, 400, "expected a JSON object");
	return json_is_object(*body);
}

static void call_json(const struct admin_route *route, void *context, const struct admin_call *call,
		      struct admin_request *request, struct admin_reply *reply)
{
	json_t *body;

	if (call->query && call->query[0]) {
		admin_reply_error(reply, 400, "this path takes no parameters");
		return;
	}
	if (read_body(call, &body, reply)) {
		request->body = body;
		route->handle(context, request, reply);
	}
	json_decref(body);
}

static void call_raw(const struct admin_route *route, void *context, const struct admin_call *call,
		     struct admin_request *request, struct admin_reply *reply)
{
	request->rest_size = request->path_size - (size_t)(request->rest - request->path);
	request->query = call->query;
	request->bytes = (const uint8_t *)call->body;
	request->size = call->body_size;
	route->handle(context, request, reply);
}

void admin_router_call(const struct admin_router *router, const struct admin_call *call,
		       struct admin_reply *reply)
{
	struct destination to;

	if (!find_destination(router, call, &to, reply))
		return;
	to.request.headers = call->headers;
	if (!to.route)
		router->page(router->page_context, reply);
	else if (to.table->is_raw)
		call_raw(to.route, to.table->context, call, &to.request, reply);
	else
		call_json(to.route, to.table->context, call, &to.request, reply);
	if (!reply->json && !reply->content_type && !reply->is_deferred)
		admin_reply_error(reply, 500, "out of memory");
}
