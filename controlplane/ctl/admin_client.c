/* SPDX-License-Identifier: BSD-3-Clause */
/* The admin address's client over libevent's HTTP, driven until one reply is there. */
#include "controlplane/ctl/admin_client.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/admin_reach.h"
#include "controlplane/util/secret_file.h"
#include "dataplane/wire/text_value.h"

#define ADMIN_PORT_DEFAULT 7780u
#define ADMIN_REPLY_SIZE_MAX (64u << 20)
#define HOST_SIZE_MAX 256u

/* One request on its way. */
struct exchange {
	struct event_base *base;
	bool was_connected;
	enum evhttp_request_error failure; /* why there is no answer */
	int status;                        /* HTTP; 0 = no answer */
	json_t *body;                      /* NULL = none, or not JSON */
};

int admin_address_parse(const char *text, char *host, size_t host_size, uint16_t *port)
{
	const char *colon, *end, *host_end;

	if (strncasecmp(text, "http://", 7) == 0)
		text += 7;
	end = text + strcspn(text, "/");
	if (*end && end[1])
		return -EINVAL;
	colon = memrchr(text, ':', (size_t)(end - text));
	host_end = colon ? colon : end;
	if (text[0] == '[') {
		text++;
		host_end = memchr(text, ']', (size_t)(end - text));
		if (!host_end || (host_end + 1 != end && host_end[1] != ':'))
			return -EINVAL;
		colon = host_end + 1 != end ? host_end + 1 : NULL;
	}
	if (host_end == text || (size_t)(host_end - text) >= host_size)
		return -EINVAL;
	memcpy(host, text, (size_t)(host_end - text));
	host[host_end - text] = '\0';
	return !colon || text_port(colon + 1, end, port) ? 0 : -EINVAL;
}

/* Before on_reply(), when a connection was made and then no answer came. */
static void on_failure(enum evhttp_request_error failure, void *context)
{
	struct exchange *exchange = context;

	exchange->failure = failure;
}

/* Bytes that follow the JSON of a reply that is not of that type become its member "packed". */
static json_t *read_body(struct evhttp_request *request, const char *bytes, size_t size)
{
	const char *type =
		evhttp_find_header(evhttp_request_get_input_headers(request), "Content-Type");
	json_error_t end;
	json_t *body;

	if (!type || strcmp(type, "application/octet-stream") != 0)
		return json_loadb(bytes, size, 0, NULL);
	body = json_loadb(bytes, size, JSON_DISABLE_EOF_CHECK, &end);
	if (body)
		json_object_set_new(
			body, "packed",
			json_stringn_nocheck(bytes + end.position, size - (size_t)end.position));
	return body;
}

/* With no request the connection was made and then failed; with a status of 0 it was never made. */
static void on_reply(struct evhttp_request *request, void *context)
{
	struct exchange *exchange = context;
	struct evbuffer *input;
	size_t size;

	exchange->was_connected = !request || evhttp_request_get_response_code(request) != 0;
	if (request && exchange->was_connected) {
		exchange->status = evhttp_request_get_response_code(request);
		input = evhttp_request_get_input_buffer(request);
		size = evbuffer_get_length(input);
		if (size > 0)
			exchange->body =
				read_body(request, (const char *)evbuffer_pullup(input, -1), size);
	}
	event_base_loopbreak(exchange->base);
}

/* Adds the token in 'file' as a bearer token. */
static enum ctl_exit add_token_of(struct ctl *ctl, struct evkeyvalq *headers,
				  struct secret_file *file)
{
	char value[SECRET_TOKEN_MAX + sizeof("Bearer ")];
	struct secret_token token;
	bool has_more;

	if (secret_token_find(&token, file, &has_more) != 0)
		return command_fail(ctl, CTL_USAGE,
				    "the token file %s has no token in its first line: %s",
				    ctl->token_file, file->problem);
	snprintf(value, sizeof(value), "Bearer %s", token.text);
	evhttp_add_header(headers, "Authorization", value);
	return CTL_OK;
}

static enum ctl_exit add_token(struct ctl *ctl, struct evkeyvalq *headers)
{
	struct secret_file file;
	enum ctl_exit code;

	if (!ctl->token_file)
		return CTL_OK;
	if (secret_file_read(&file, ctl->token_file, SECRET_FILE_START_MS) != 0)
		return command_fail(ctl, CTL_USAGE, "cannot read the token file %s: %s",
				    ctl->token_file, file.problem);
	code = add_token_of(ctl, headers, &file);
	secret_file_forget(&file);
	return code;
}

/* What the request names as its host: a node on loopback refuses names, as web pages could bring them. */
static const char *host_to_name(const char *host, const char *address)
{
	bool is_loopback = strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;

	return is_loopback ? address : host;
}

static void add_host(struct evkeyvalq *headers, const char *host, uint16_t port)
{
	bool is_ipv6 = strchr(host, ':') != NULL;
	char value[HOST_SIZE_MAX + 8];

	snprintf(value, sizeof(value), "%s%s%s:%u", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "",
		 port);
	evhttp_add_header(headers, "Host", value);
}

/* Builds the request for 'host', as the user spelled it, and hands it to 'connection', which then owns it. */
static enum ctl_exit send_request(struct ctl *ctl, struct exchange *exchange,
				  struct evhttp_connection *connection, const char *host,
				  enum evhttp_cmd_type method, const char *path, const json_t *json)
{
	struct evhttp_request *request = evhttp_request_new(on_reply, exchange);
	struct evkeyvalq *headers;
	enum ctl_exit code;
	char *body, *address;
	uint16_t port;

	if (!request)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	evhttp_request_set_error_cb(request, on_failure);
	headers = evhttp_request_get_output_headers(request);
	evhttp_connection_get_peer(connection, &address, &port);
	add_host(headers, host_to_name(host, address), port);
	evhttp_add_header(headers, "Connection", "close");
	code = add_token(ctl, headers);
	if (code != CTL_OK) {
		evhttp_request_free(request);
		return code;
	}
	body = json ? json_dumps(json, JSON_COMPACT) : NULL;
	if (body) {
		evhttp_add_header(headers, "Content-Type", "application/json");
		evbuffer_add(evhttp_request_get_output_buffer(request), body, strlen(body));
		free(body);
	}
	if (evhttp_make_request(connection, request, method, path) != 0)
		return command_fail(ctl, CTL_UNREACHABLE, "cannot send to %s", ctl->admin);
	return CTL_OK;
}

static enum ctl_exit run_exchange(struct ctl *ctl, struct exchange *exchange,
				  enum evhttp_cmd_type method, const char *path, const json_t *json)
{
	struct timeval timeout = { ctl->timeout_ms / 1000, (ctl->timeout_ms % 1000) * 1000 };
	struct evhttp_connection *connection;
	uint16_t port = ADMIN_PORT_DEFAULT;
	enum ctl_exit code;
	char address[INET6_ADDRSTRLEN];
	char host[HOST_SIZE_MAX];

	if (admin_address_parse(ctl->admin, host, sizeof(host), &port) != 0)
		return command_fail(ctl, CTL_USAGE, "--admin %s: expected HOST:PORT", ctl->admin);
	if (admin_reach(host, port, ctl->timeout_ms, address) != 0)
		return command_fail(ctl, CTL_UNREACHABLE,
				    "cannot resolve '%s': check --admin HOST:PORT", host);
	connection = evhttp_connection_base_new(exchange->base, NULL, address, port);
	if (!connection)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	evhttp_connection_set_timeout_tv(connection, &timeout);
	evhttp_connection_set_max_body_size(connection, ADMIN_REPLY_SIZE_MAX);
	code = send_request(ctl, exchange, connection, host, method, path, json);
	if (code == CTL_OK)
		event_base_dispatch(exchange->base);
	evhttp_connection_free(connection);
	return code;
}

static const char *error_message(const struct exchange *exchange)
{
	const char *message = json_string_value(
		json_object_get(json_object_get(exchange->body, "error"), "message"));

	return message ? message : "no reason given";
}

static enum ctl_exit code_of_status(int status)
{
	switch (status) {
	case 404:
	case 409:
		return CTL_NO;
	case 504:
		return CTL_UNKNOWN;
	default:
		return CTL_ERROR;
	}
}

/* There was a connection, and no answer that can be read. */
static enum ctl_exit fail_without_answer(struct ctl *ctl, enum evhttp_request_error failure)
{
	switch (failure) {
	case EVREQ_HTTP_TIMEOUT:
		return command_fail(ctl, CTL_UNKNOWN, "%s did not answer within %u ms", ctl->admin,
				    ctl->timeout_ms);
	case EVREQ_HTTP_INVALID_HEADER:
	case EVREQ_HTTP_DATA_TOO_LONG:
		return command_fail(ctl, CTL_UNKNOWN,
				    "%s sent an answer that is not HTTP, or is too long",
				    ctl->admin);
	default:
		return command_fail(ctl, CTL_UNKNOWN, "%s closed the connection before it answered",
				    ctl->admin);
	}
}

/* What a finished exchange means for the caller. */
static enum ctl_exit judge(struct ctl *ctl, struct exchange *exchange, json_t **reply)
{
	if (!exchange->was_connected)
		return command_fail(ctl, CTL_UNREACHABLE,
				    "cannot reach %s: is godwitd running there? --admin HOST:PORT "
				    "names another node",
				    ctl->admin);
	if (exchange->status == 0)
		return fail_without_answer(ctl, exchange->failure);
	if (exchange->status == 401 && ctl->token_file)
		return command_fail(ctl, CTL_ERROR,
				    "%s answered 401: the token in %s is not this node's: give "
				    "--token-file a copy of the node's admin.token_file",
				    ctl->admin, ctl->token_file);
	if (exchange->status == 401)
		return command_fail(ctl, CTL_ERROR,
				    "%s answered 401: expected the header with its token: add "
				    "--token-file FILE, or set GODWIT_TOKEN_FILE, where FILE is a "
				    "copy of the node's admin.token_file",
				    ctl->admin);
	if (exchange->status >= 400)
		return command_fail(ctl, code_of_status(exchange->status), "%s answered %d: %s",
				    ctl->admin, exchange->status, error_message(exchange));
	if (!exchange->body)
		return command_fail(ctl, CTL_ERROR, "%s did not answer with JSON", ctl->admin);
	*reply = json_incref(exchange->body);
	return CTL_OK;
}

/* How long to wait before the same may be asked again with success; 0: the answer does not say. */
static uint32_t read_wait_s(const struct exchange *exchange)
{
	json_int_t wait_s = json_integer_value(
		json_object_get(json_object_get(exchange->body, "error"), "retry_after_s"));

	return wait_s > 0 && wait_s <= ADMIN_WAIT_S_MAX ? (uint32_t)wait_s : 0;
}

/* '*wait_s' is read_wait_s(). */
static enum ctl_exit request(struct ctl *ctl, enum evhttp_cmd_type method, const char *path,
			     const json_t *json, json_t **reply, uint32_t *wait_s)
{
	struct exchange exchange = { .base = event_base_new() };
	enum ctl_exit code;

	if (!exchange.base)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	code = run_exchange(ctl, &exchange, method, path, json);
	if (code == CTL_OK)
		code = judge(ctl, &exchange, reply);
	*wait_s = code == CTL_NO ? read_wait_s(&exchange) : 0;
	json_decref(exchange.body);
	event_base_free(exchange.base);
	return code;
}

enum ctl_exit admin_get(struct ctl *ctl, const char *path, json_t **reply)
{
	uint32_t wait_s;
	enum ctl_exit code = request(ctl, EVHTTP_REQ_GET, path, NULL, reply, &wait_s);

	return code == CTL_UNKNOWN ? CTL_UNREACHABLE : code;
}

enum ctl_exit admin_get_quietly(struct ctl *ctl, const char *path, json_t **reply)
{
	FILE *err = ctl->err, *nowhere = fopen("/dev/null", "we");
	enum ctl_exit code;

	if (nowhere)
		ctl->err = nowhere;
	code = admin_get(ctl, path, reply);
	ctl->err = err;
	if (nowhere)
		fclose(nowhere);
	return code;
}

enum ctl_exit admin_get_if_known(struct ctl *ctl, const char *path, json_t **reply)
{
	struct exchange exchange = { .base = event_base_new() };
	enum ctl_exit code;

	if (!exchange.base)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	code = run_exchange(ctl, &exchange, EVHTTP_REQ_GET, path, NULL);
	if (code == CTL_OK && exchange.status != HTTP_BADREQUEST)
		code = judge(ctl, &exchange, reply);
	json_decref(exchange.body);
	event_base_free(exchange.base);
	return code == CTL_UNKNOWN ? CTL_UNREACHABLE : code;
}

enum ctl_exit admin_post(struct ctl *ctl, const char *path, const json_t *json, json_t **reply)
{
	uint32_t waited_s = 0, wait_s = 0;

	for (;;) {
		enum ctl_exit code = request(ctl, EVHTTP_REQ_POST, path, json, reply, &wait_s);

		waited_s += wait_s;
		if (wait_s == 0 || waited_s > ADMIN_WAIT_S_MAX)
			return code;
		command_fail(ctl, code, "waiting for %u s, then trying again", wait_s);
		ctl->pause(ctl, 1000 * wait_s);
	}
}

enum ctl_exit admin_delete(struct ctl *ctl, const char *path, json_t **reply)
{
	uint32_t wait_s;

	return request(ctl, EVHTTP_REQ_DELETE, path, NULL, reply, &wait_s);
}
