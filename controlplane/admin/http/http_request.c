/* SPDX-License-Identifier: BSD-3-Clause */
/* This file splits a head into its lines. The parser library gets the version and the headers that say where the body and the connection
 * end, and then reads the body. It does not see the target and the other headers, because it refuses some that clients send, such as a key
 * with blanks. It is never given more bytes than there is room for, so its callbacks only copy.
 */
#include "controlplane/admin/http/http_request.h"

#include <assert.h>
#include <ctype.h>
#include <event2/http.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

/* The room for a head grows in such steps. */
#define HEAD_PIECE_SIZE 512u
/* This limits a chunk's extensions, and the trailers. llhttp has no limit of its own. */
#define CHUNK_GAP_SIZE_MAX (80u << 10)
#define NO_MEMORY "out of memory"

/* ---- the parser's callbacks ---- */

static int on_body(http_parser *parser, const char *bytes, size_t size)
{
	struct http_request *request = parser->data;

	assert(request->call.body_size + size <= request->body_size_allowed + 1);
	memcpy(request->body + request->call.body_size, bytes, size);
	request->call.body_size += size;
	return 0;
}

static int on_chunk_size(http_parser *parser)
{
	struct http_request *request = parser->data;

	request->chunk_left = parser->content_length;
	request->is_in_trailer = request->chunk_left == 0;
	return 0;
}

static int on_end(http_parser *parser)
{
	struct http_request *request = parser->data;

	request->step = HTTP_STEP_END;
	return http_library_stop(parser);
}

/* Trailers have no callback, so that none can stand in for a header that was judged. */
static const http_parser_settings callbacks = { .on_body = on_body,
						.on_chunk_header = on_chunk_size,
						.on_message_complete = on_end };

static size_t parse(struct http_request *request, const char *bytes, size_t size)
{
	return http_library_parse(&request->parser, &callbacks, bytes, size, &request->problem);
}

/* Gives the parser one line of the head, unless 'rest' is absent or empty. */
static void parse_line(struct http_request *request, const char *start, const char *rest)
{
	if (!rest || !rest[0])
		return;
	parse(request, start, strlen(start));
	parse(request, rest, strlen(rest));
	parse(request, "\r\n", 2);
}

/* ---- the whole head; functions that return a string return NULL, or what is wrong ---- */

static void read_method(struct http_request *request, const char *name)
{
	static const struct {
		const char *name;
		enum admin_method method;
	} rows[] = { { "GET", ADMIN_GET },
		     { "HEAD", ADMIN_GET },
		     { "POST", ADMIN_POST },
		     { "PUT", ADMIN_PUT },
		     { "DELETE", ADMIN_DELETE } };

	request->method_name = "other";
	request->call.is_head = strcmp(name, "HEAD") == 0;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (strcmp(name, rows[i].name) == 0) {
			request->method_name = rows[i].name;
			request->call.method = rows[i].method;
			request->call.is_method_known = true;
		}
	}
}

static const char *list_fields(struct http_request *request)
{
	char *line = request->text + strlen(request->text) + 1;

	request->fields = calloc(request->line_count, sizeof(*request->fields));
	if (!request->fields)
		return NO_MEMORY;
	for (uint32_t i = 1; i < request->line_count; i++) {
		struct evkeyval *field = &request->fields[i];
		char *colon = strchr(line, ':');

		if (!colon)
			return "expected a colon behind the name of a header";
		field->key = line;
		field->value = colon + 1 + strspn(colon + 1, " \t");
		line += strlen(line) + 1;
		*colon = '\0';
		TAILQ_INSERT_TAIL(&request->headers, field, next);
	}
	return NULL;
}

/* Refuses a blank or a control character in the name of a header that can change what a request
 * does. The node would overlook that header, while its sender or a proxy relies on it.
 */
static const char *check_names(const struct http_request *request)
{
	static const char *const starts[] = {
		"Host", "Transfer-Encoding", "Content-Length", "Content-Range", "If-", "Godwit-"
	};
	const struct evkeyval *field;

	TAILQ_FOREACH (field, &request->headers, next) {
		const char *odd = field->key;

		while (isgraph((unsigned char)*odd))
			odd++;
		for (size_t i = 0; *odd && i < sizeof(starts) / sizeof(starts[0]); i++) {
			if (strncasecmp(field->key, starts[i], strlen(starts[i])) == 0)
				return "expected the colon directly behind the name of a header";
		}
	}
	return NULL;
}

/* Finds the value of a header, or NULL. Returns false if a proxy could read another value, because
 * the header is repeated with a different one.
 */
static bool find_sure_value(const struct http_request *request, const char *name,
			    const char **value)
{
	const struct evkeyval *field;

	*value = NULL;
	TAILQ_FOREACH (field, &request->headers, next) {
		if (strcasecmp(field->key, name) != 0)
			continue;
		if (*value && strcasecmp(*value, field->value) != 0)
			return false;
		*value = field->value;
	}
	return true;
}

static const char *read_framing(struct http_request *request)
{
	const http_parser *parser = &request->parser;
	const char *length, *encoding;

	if (!find_sure_value(request, "Content-Length", &length) ||
	    !find_sure_value(request, "Transfer-Encoding", &encoding) ||
	    (length && (encoding || !length[0])))
		return "the length of the body is unclear: send one Content-Length, or chunks";
	if (encoding && strcasecmp(encoding, "chunked") != 0)
		return "the only Transfer-Encoding is chunked";
	parse_line(request, "Transfer-Encoding: ", encoding);
	parse_line(request, "Content-Length: ", length);
	parse_line(request, "Connection: ", evhttp_find_header(&request->headers, "Connection"));
	parse(request, "\r", 1);
	request->step = HTTP_STEP_HEAD;
	request->is_chunked = encoding != NULL;
	request->expected = '\n'; /* The body begins with the newline that ends the head. */
	request->announced_size = length ? parser->content_length : 0;
	request->keeps_alive = http_library_keeps_alive(parser);
	return request->problem;
}

/* A range that covers the whole value, as `curl -C -` sends it, does no harm. */
static const char *check_range(const struct http_request *request)
{
	const char *range = evhttp_find_header(&request->headers, "Content-Range");
	char whole[64];

	if (!range || request->call.method != ADMIN_PUT)
		return NULL;
	snprintf(whole, sizeof(whole), "bytes 0-%" PRId64 "/%" PRIu64,
		 (int64_t)(request->announced_size - 1), request->announced_size);
	if (strcasecmp(range, whole) != 0)
		return "a PUT replaces the whole value: send all of it, without Content-Range";
	return NULL;
}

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
	const char *problem = list_fields(request) ?: check_names(request) ?: read_framing(request) ?: check_range(request);
	const char *expectation = evhttp_find_header(headers, "Expect");

	if (problem)
		return problem;
	if (!find_sure_value(request, "Host", &request->call.host))
		return "the request names two hosts: send one Host header";
	request->awaits_continue = !request->is_version_1_0 && expectation &&
				   strcasecmp(expectation, "100-continue") == 0;
	request->call.headers = headers;
	request->call.authorization = evhttp_find_header(headers, "Authorization");
	request->call.content_type = evhttp_find_header(headers, "Content-Type");
	return read_target(request);
}

/* ---- the lines of the head; these return NULL or what is wrong, too ---- */

/* Keeps only the target. It reaches to the last blank, because a key may stand in it with its blanks. */
static const char *read_first_line(struct http_request *request)
{
	char *text = request->text, *target = strchr(text, ' '), *version = strrchr(text, ' ');

	if (!target || target == version)
		return "expected a path and HTTP/1.0 or HTTP/1.1 behind the method";
	*target++ = '\0';
	*version++ = '\0';
	read_method(request, text);
	parse_line(request, "PUT / ", version);
	if (request->problem || request->parser.http_major != 1)
		return "expected HTTP/1.0 or HTTP/1.1";
	request->is_version_1_0 = request->parser.http_minor == 0;
	request->line_start = request->text_size = (size_t)(version - target);
	memmove(text, target, request->text_size);
	return NULL;
}

/* The text ends with a newline, which leaves room for the line's zero. */
static const char *end_line(struct http_request *request)
{
	char *line = request->text + request->line_start;
	size_t size = request->text_size - request->line_start - 1;
	const bool is_folded = isblank((unsigned char)line[0]);

	size -= size > 0 && line[size - 1] == '\r';
	if (memchr(line, '\r', size))
		return "a carriage return may only end a line";
	request->text_size = request->line_start;
	if (size == 0)
		return request->line_count > 0 ? read_head(request) : NULL;
	if (is_folded && request->line_count < 2)
		return "only a line that continues a header may begin with a blank";
	while (size > 0 && isblank((unsigned char)line[size - 1]))
		size--;
	if (is_folded) /* It takes the place of the zero before it. */
		line = memmove(line - 1, line, size);
	line[size] = '\0';
	request->line_start = request->text_size = (size_t)(line + size + 1 - request->text);
	request->line_count += !is_folded;
	return request->line_count == 1 ? read_first_line(request) : NULL;
}

static const char *make_room_for_head(struct http_request *request)
{
	char *text;

	if (request->head_size < request->text_capacity)
		return NULL;
	/* The limit does not count the two bytes that end each header. */
	if (request->head_size >=
	    HTTP_HEAD_SIZE_MAX + MIN(2 * request->line_count, HTTP_HEAD_SIZE_MAX))
		return "the path and the headers may have at most 16384 bytes";
	text = realloc(request->text, request->text_capacity + HEAD_PIECE_SIZE);
	if (!text)
		return NO_MEMORY;
	request->text = text;
	request->text_capacity += HEAD_PIECE_SIZE;
	return NULL;
}

static const char *take_line(struct http_request *request, const char *bytes, size_t size,
			     size_t *taken)
{
	const char *end, *problem;

	assert(request->text_size <= request->head_size);
	size = MIN(size, request->text_capacity - request->head_size);
	end = memchr(bytes, '\n', size);
	*taken = end ? (size_t)(end + 1 - bytes) : size;
	if (memchr(bytes, '\0', *taken))
		return "the path and the headers may have no zero byte: write it as %00 in a path";
	memcpy(request->text + request->text_size, bytes, *taken);
	request->text_size += *taken;
	request->head_size += *taken;
	problem = end ? end_line(request) : NULL;
	/* The parser gets the newline that ends the head with the body. */
	*taken -= request->step == HTTP_STEP_HEAD;
	return problem;
}

/* ---- chunks ---- */

/* http-parser takes any two bytes for the end of a chunk, and reads past a line feed behind a
 * chunk's size. A proxy could find another end of such a body, so the line ends are checked here.
 */
static size_t parse_chunks(struct http_request *request, const char *bytes, size_t size)
{
	if (request->chunk_left > 0) {
		size = parse(request, bytes, MIN(size, request->chunk_left));
		request->chunk_left -= size;
		request->expected = '\r';
		request->chunk_gap_size = 0;
		return size;
	}
	if (++request->chunk_gap_size > CHUNK_GAP_SIZE_MAX) {
		request->problem = "a chunk's extensions and the trailers may have at most 80 KiB";
		return 0;
	}
	if (request->expected ? bytes[0] != request->expected
			      : bytes[0] == '\n' && !request->is_in_trailer) {
		request->problem = "expected CR LF behind the size and the data of each chunk";
		return 0;
	}
	request->expected = bytes[0] == '\r' ? '\n' : '\0';
	/* Extensions mean nothing here. The parser gets none, because llhttp refuses their blanks. */
	if (bytes[0] == ';' || bytes[0] == '\r')
		request->is_in_extension = bytes[0] == ';' && !request->is_in_trailer;
	return request->is_in_extension ? 1 : parse(request, bytes, 1);
}

/* ---- the request ---- */

/* The body has room for one byte more than is allowed, by which a body that is too large shows. */
enum http_step http_request_take(struct http_request *request, const char *bytes, size_t size,
				 size_t *taken)
{
	const size_t room = request->body_size_allowed + 1 - request->call.body_size;

	assert(size > 0 && room > 0);
	*taken = 0;
	request->step = HTTP_STEP_MORE;
	if (request->is_chunked)
		*taken = parse_chunks(request, bytes, MIN(size, room));
	else if (request->path)
		*taken = parse(request, bytes, MIN(size, room));
	else
		request->problem =
			make_room_for_head(request) ?: take_line(request, bytes, size, taken);
	if (request->problem)
		return HTTP_STEP_BAD;
	return request->step == HTTP_STEP_MORE &&
			       request->call.body_size > request->body_size_allowed
		       ? HTTP_STEP_FULL
		       : request->step;
}

/* The library skips empty lines, and fails at the first byte that fits no method. */
bool http_request_lacks_length(const struct http_request *request, const char *bytes, size_t size)
{
	static const http_parser_settings no_callbacks;
	const char *blank = memchr(bytes, ' ', size);
	const char *problem = NULL;
	http_parser next;

	if (request->call.method == ADMIN_GET || request->is_chunked ||
	    evhttp_find_header(&request->headers, "Content-Length"))
		return false;
	http_library_init(&next, &no_callbacks);
	http_library_parse(&next, &no_callbacks, bytes, blank ? (size_t)(blank + 1 - bytes) : size,
			   &problem);
	return problem != NULL;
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
	       request->line_count * sizeof(*request->fields);
}

void http_request_init(struct http_request *request)
{
	*request = (struct http_request){ .method_name = "-" };
	http_library_init(&request->parser, &callbacks);
	request->parser.data = request;
	TAILQ_INIT(&request->headers);
}

/* The text may have a user's secret. */
void http_request_fini(struct http_request *request)
{
	if (request->text)
		explicit_bzero(request->text, request->text_capacity);
	if (request->uri)
		evhttp_uri_free(request->uri);
	free(request->text);
	free(request->fields);
	free(request->path);
	free(request->body);
}
