/* SPDX-License-Identifier: BSD-3-Clause */
/* The library http-parser knows the syntax. It is never given more bytes than there is room for, so its callbacks only copy. */
#include "controlplane/admin/http_request.h"

#include <assert.h>
#include <ctype.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

/* The room for a head grows in such steps. */
#define HEAD_PIECE_SIZE 512u
#define NO_MEMORY "out of memory"

/* ---- the parser's callbacks ---- */

/* Names have odd numbers. Trailers are ignored, so that none can stand in for a header that was judged. */
static int add_text(struct http_request *request, bool is_name, const char *bytes, size_t size)
{
	if (request->path)
		return 0;
	if (memchr(bytes, '\0', size))
		return -1;
	if (is_name != (request->word % 2 == 1)) {
		request->word++;
		request->text_size++;
	}
	/* Each zero stands for a separator of the head, so the text is no longer than the head. */
	assert(request->text_size + size < request->text_capacity);
	memcpy(request->text + request->text_size, bytes, size);
	request->text_size += size;
	request->text[request->text_size] = '\0';
	return 0;
}

static int on_name(http_parser *parser, const char *bytes, size_t size)
{
	return add_text(parser->data, true, bytes, size);
}

static int on_value(http_parser *parser, const char *bytes, size_t size)
{
	return add_text(parser->data, false, bytes, size);
}

static int on_body(http_parser *parser, const char *bytes, size_t size)
{
	struct http_request *request = parser->data;

	assert(request->call.body_size + size <= request->body_size_allowed + 1);
	memcpy(request->body + request->call.body_size, bytes, size);
	request->call.body_size += size;
	return 0;
}

static int on_end_of_part(http_parser *parser)
{
	struct http_request *request = parser->data;

	request->step = request->path ? HTTP_STEP_END : HTTP_STEP_HEAD;
	http_parser_pause(parser, 1);
	return 0;
}

static size_t parse(struct http_request *request, const char *bytes, size_t size)
{
	static const http_parser_settings callbacks = { .on_header_field = on_name,
							.on_header_value = on_value,
							.on_headers_complete = on_end_of_part,
							.on_body = on_body,
							.on_message_complete = on_end_of_part };

	return http_parser_execute(&request->parser, &callbacks, bytes, size);
}

/* ---- the first line ---- */

/* A key may stand in the target with its blanks, which the parser refuses. So the target ends at the last blank, and the parser gets "/". */
static void end_first_line(struct http_request *request)
{
	char *text = request->text, *end = text + request->text_size, *version;

	while (end > text && isspace((unsigned char)end[-1]))
		end--;
	version = memrchr(text, ' ', (size_t)(end - text));
	if (!version || memchr(text, '\r', (size_t)(end - text))) {
		request->problem = "expected a path and HTTP/1.0 or HTTP/1.1 behind the method";
		return;
	}
	parse(request, "/", 1);
	parse(request, version, (size_t)(end - version));
	parse(request, "\r\n", 2);
	*version = '\0';
	request->text_size = (size_t)(version - text);
	request->place = HTTP_BEHIND_TARGET;
}

static size_t take_first_line(struct http_request *request, const char *bytes, size_t size)
{
	const char *end = memchr(bytes, request->place == HTTP_IN_METHOD ? ' ' : '\n', size);

	if (end)
		size = (size_t)(end + 1 - bytes);
	if (request->place == HTTP_IN_METHOD) {
		request->place = end ? HTTP_IN_TARGET : HTTP_IN_METHOD;
		return parse(request, bytes, size);
	}
	if (add_text(request, false, bytes, size) != 0)
		request->problem = "write a zero byte in a path as %00";
	else if (end)
		end_first_line(request);
	return size;
}

/* ---- the head ---- */

static bool list_fields(struct http_request *request)
{
	char *at = request->text + strlen(request->text) + 1;

	request->fields = calloc(request->word / 2 + 1, sizeof(*request->fields));
	for (uint32_t i = 0; request->fields && i < request->word / 2; i++) {
		struct evkeyval *field = &request->fields[i];

		field->key = at;
		field->value = at + strlen(at) + 1;
		at = field->value + strlen(field->value) + 1;
		for (char *end = at - 1; end > field->value && isblank((unsigned char)end[-1]);)
			*--end = '\0';
		TAILQ_INSERT_TAIL(&request->headers, field, next);
	}
	return request->fields != NULL;
}

static void read_method(struct http_request *request)
{
	static const enum http_method methods[] = { [ADMIN_GET] = HTTP_GET,
						    [ADMIN_POST] = HTTP_POST,
						    [ADMIN_PUT] = HTTP_PUT,
						    [ADMIN_DELETE] = HTTP_DELETE };
	const enum http_method method = request->parser.method;

	request->method_name = http_method_str(method);
	request->is_head = method == HTTP_HEAD;
	for (enum admin_method i = ADMIN_GET; i <= ADMIN_DELETE; i++) {
		if (methods[i] == (request->is_head ? HTTP_GET : method)) {
			request->call.method = i;
			request->call.is_method_known = true;
		}
	}
}

/* These return NULL, or what is wrong. */

static const char *read_target(struct http_request *request)
{
	const char *raw;

	request->uri = evhttp_uri_parse_with_flags(request->text, EVHTTP_URI_NONCONFORMANT);
	if (!request->uri)
		return "expected a path behind the method";
	raw = evhttp_uri_get_path(request->uri);
	request->path = evhttp_uridecode(raw ? raw : "", 0, &request->call.path_size);
	request->call.path = request->path;
	request->call.query = evhttp_uri_get_query(request->uri);
	return request->path ? NULL : NO_MEMORY;
}

static const char *read_head(struct http_request *request)
{
	const struct evkeyvalq *headers = &request->headers;
	const http_parser *parser = &request->parser;
	const char *encoding, *expectation;

	read_method(request);
	if (parser->http_major != 1)
		return "expected HTTP/1.0 or HTTP/1.1";
	if (!list_fields(request))
		return NO_MEMORY;
	encoding = evhttp_find_header(headers, "Transfer-Encoding");
	if (encoding && strcasecmp(encoding, "chunked") != 0)
		return "the only Transfer-Encoding is chunked";
	expectation = evhttp_find_header(headers, "Expect");
	request->is_chunked = parser->flags & F_CHUNKED;
	request->announced_size = parser->flags & F_CONTENTLENGTH ? parser->content_length : 0;
	request->is_version_1_0 = parser->http_minor == 0;
	request->keeps_alive = http_should_keep_alive(parser);
	request->awaits_continue = !request->is_version_1_0 && expectation &&
				   strcasecmp(expectation, "100-continue") == 0;
	request->call.headers = headers;
	request->call.host = evhttp_find_header(headers, "Host");
	request->call.authorization = evhttp_find_header(headers, "Authorization");
	request->call.content_type = evhttp_find_header(headers, "Content-Type");
	return read_target(request);
}

static const char *make_room_for_head(struct http_request *request)
{
	char *text;

	if (request->head_size < request->text_capacity)
		return NULL;
	/* Release 0.3.0 did not count the two bytes that end each header, and a header has two words. */
	if (request->head_size >= HTTP_HEAD_SIZE_MAX + MIN(request->word, HTTP_HEAD_SIZE_MAX))
		return "the path and the headers may have at most 16384 bytes";
	text = realloc(request->text, request->text_capacity + HEAD_PIECE_SIZE);
	if (!text)
		return NO_MEMORY;
	request->text = text;
	request->text_capacity += HEAD_PIECE_SIZE;
	return NULL;
}

/* ---- the request ---- */

/* The body has room for one byte more than is allowed, by which a body that is too large shows. */
enum http_step http_request_take(struct http_request *request, const char *bytes, size_t size,
				 size_t *taken)
{
	http_parser *parser = &request->parser;
	size_t room;

	*taken = 0;
	request->problem = request->path ? NULL : make_room_for_head(request);
	if (request->problem)
		return HTTP_STEP_BAD;
	room = request->path ? request->body_size_allowed + 1 - request->call.body_size
			     : request->text_capacity - request->head_size;
	assert(size > 0 && room > 0);
	request->step = HTTP_STEP_MORE;
	*taken = request->place == HTTP_BEHIND_TARGET
			 ? parse(request, bytes, MIN(size, room))
			 : take_first_line(request, bytes, MIN(size, room));
	request->head_size += request->path ? 0 : *taken;
	if (HTTP_PARSER_ERRNO(parser) == HPE_PAUSED)
		http_parser_pause(parser, 0);
	if (HTTP_PARSER_ERRNO(parser) != HPE_OK)
		request->problem = http_errno_description(HTTP_PARSER_ERRNO(parser));
	else if (request->step == HTTP_STEP_HEAD)
		request->problem = read_head(request);
	if (request->problem)
		return HTTP_STEP_BAD;
	return request->step == HTTP_STEP_MORE &&
			       request->call.body_size > request->body_size_allowed
		       ? HTTP_STEP_FULL
		       : request->step;
}

bool http_request_allow_body(struct http_request *request, size_t size)
{
	char *body = realloc(request->body, size + 1);

	if (!body)
		return false;
	request->call.body = request->body = body;
	request->body_size_allowed = size;
	return true;
}

void http_request_drop_body(struct http_request *request)
{
	free(request->body);
	request->call.body = request->body = NULL;
	request->call.body_size = request->body_size_allowed = 0;
}

/* The target is there twice more: in 'uri' and in 'path'. */
size_t http_request_head_memory(const struct http_request *request)
{
	if (!request->fields)
		return request->text_capacity;
	return request->text_capacity + 2 * strlen(request->text) +
	       request->word / 2 * sizeof(*request->fields);
}

void http_request_init(struct http_request *request)
{
	*request = (struct http_request){ .method_name = "-" };
	http_parser_init(&request->parser, HTTP_REQUEST);
	request->parser.data = request;
	TAILQ_INIT(&request->headers);
}

/* The text may have a user's secret. */
void http_request_fini(struct http_request *request)
{
	if (request->text)
		explicit_bzero(request->text, request->text_size);
	if (request->uri)
		evhttp_uri_free(request->uri);
	free(request->text);
	free(request->fields);
	free(request->path);
	free(request->body);
}
