/* SPDX-License-Identifier: BSD-3-Clause */
/* Every reply has its length, so that a client can tell a whole one from one that was cut off. */
#include "controlplane/admin/http/http_reply.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/front/front.h"

/* A page of another site can then neither run an item as a script nor learn whether it exists. */
#define HEADERS_OF_ALL                                                                             \
	"Cache-Control: no-store\r\nCross-Origin-Resource-Policy: same-origin\r\n"                 \
	"X-Content-Type-Options: nosniff\r\n"

static int status_of(const struct admin_reply *reply)
{
	return reply->status ? reply->status : 200;
}

static bool turn_json_into_text(struct admin_reply *reply)
{
	char *text = json_dumps(reply->json, JSON_INDENT(2));
	const size_t size = text ? strlen(text) : 0;
	bool is_done;

	if (text)
		text[size] = '\n';
	evbuffer_drain(reply->text, evbuffer_get_length(reply->text));
	is_done = text && admin_reply_add_bytes(reply, text, size + 1);
	reply->content_type = "application/json";
	free(text);
	return is_done;
}

/* HTTP allows an empty reason, which a status without a row gets. */
static const char *reason_of(int status)
{
	static const struct {
		int status;
		const char *reason;
	} rows[] = { { 200, "OK" },
		     { 201, "Created" },
		     { 202, "Accepted" },
		     { 204, "No Content" },
		     { 304, "Not Modified" },
		     { 400, "Bad Request" },
		     { 401, "Unauthorized" },
		     { 403, "Forbidden" },
		     { 404, "Not Found" },
		     { 405, "Method Not Allowed" },
		     { 409, "Conflict" },
		     { 410, "Gone" },
		     { 411, "Length Required" },
		     { 412, "Precondition Failed" },
		     { 413, "Payload Too Large" },
		     { 415, "Unsupported Media Type" },
		     { 422, "Unprocessable Entity" },
		     { 429, "Too Many Requests" },
		     { 500, "Internal Server Error" },
		     { 501, "Not Implemented" },
		     { 502, "Bad Gateway" },
		     { 503, "Service Unavailable" },
		     { 504, "Gateway Timeout" },
		     { 507, "Insufficient Storage" } };

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (rows[i].status == status)
			return rows[i].reason;
	}
	return "";
}

static bool write_head(const struct admin_reply *reply, const struct http_request *request,
		       bool is_last, struct evbuffer *output)
{
	const char *staying = request->is_version_1_0 ? "Connection: keep-alive\r\n" : "";
	const int status = status_of(reply);
	char date[32];
	bool is_done;

	evutil_date_rfc1123(date, sizeof(date), NULL);
	is_done = evbuffer_add_printf(
			  output, "HTTP/1.%d %d %s\r\n" HEADERS_OF_ALL "Content-Type: %s\r\n%s%s",
			  !request->is_version_1_0, status, reason_of(status),
			  reply->content_type ? reply->content_type : "text/plain",
			  is_last ? "Connection: close\r\n" : staying,
			  status == 401 ? "WWW-Authenticate: Bearer\r\n" : "") > 0;
	for (uint32_t i = 0; i < reply->header_count; i++) {
		const struct admin_reply_header *header = &reply->headers[i];

		is_done &= evbuffer_add_printf(output, "%s: %s\r\n", header->name,
					       header->constant ? header->constant
								: header->value) > 0;
	}
	if (status != 204)
		is_done &= evbuffer_add_printf(output, "Content-Length: %zu\r\n",
					       evbuffer_get_length(reply->text) +
						       reply->omitted_size) > 0;
	return is_done && evbuffer_add_printf(output, "Date: %s\r\n\r\n", date) > 0;
}

void http_reply_clear(struct admin_reply *reply)
{
	json_decref(reply->json);
	evbuffer_drain(reply->text, evbuffer_get_length(reply->text));
	*reply = (struct admin_reply){ .text = reply->text, .finished = reply->finished };
}

bool http_reply_write(struct admin_reply *reply, const struct http_request *request, bool is_last,
		      struct evbuffer *output)
{
	const bool is_done =
		(!reply->json || turn_json_into_text(reply)) &&
		write_head(reply, request, is_last, output) &&
		(request->call.is_head || evbuffer_add_buffer(output, reply->text) == 0);

	http_reply_clear(reply);
	return is_done;
}

/* A refused path or body may have a key in it, so the line has only the route. A command that its handler has understood has no key. */
void http_reply_log(const struct admin_reply *reply, const struct http_request *request,
		    const struct admin_verdict *verdict, struct node_address client,
		    const struct log *log)
{
	const struct admin_call *call = &request->call;
	const char *user = verdict->user[0] ? verdict->user : "-";
	const int status = reply->is_deferred ? 0 : status_of(reply);
	char text[FRONT_CLIENT_TEXT_SIZE];

	if (verdict->is_command && call->body && status / 100 != 4)
		log_info(log, "admin", "a client has given a command",
			 "client=%s user=%s method=%s path=\"%s\" status=%d body=%.*s",
			 front_client_text(client, text), user, request->method_name, call->path,
			 status, (int)MIN(call->body_size, LOG_LINE_SIZE), call->body);
	else if (status >= 400 && !reply->is_routine)
		log_info(log, "admin", "refused",
			 "status=%d path=\"%s\" method=%s client=%s user=%s", status,
			 verdict->route ? verdict->route : "-", request->method_name,
			 front_client_text(client, text), user);
}
