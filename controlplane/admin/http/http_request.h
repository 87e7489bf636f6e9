/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads one request of HTTP/1.0 or 1.1 from pieces of any size, and stops between its head and its body. It knows no socket. */
#ifndef CONTROLPLANE_ADMIN_HTTP_REQUEST_H
#define CONTROLPLANE_ADMIN_HTTP_REQUEST_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/admin/http/http_library.h"

/* The ends of the lines do not count, and may have as many bytes again. */
#define HTTP_HEAD_SIZE_MAX (16u << 10)

enum [[nodiscard]] http_step {
	HTTP_STEP_MORE,
	HTTP_STEP_HEAD, /* 'call' has all but the body; http_request_allow_body() must follow */
	HTTP_STEP_FULL, /* the body is larger than was allowed; likewise */
	HTTP_STEP_END,  /* 'call' is whole */
	HTTP_STEP_BAD,  /* 'problem' says why */
};

/* It must not move. Thread safety: one thread at a time. */
struct http_request {
	struct admin_call call; /* its path is NULL until the head is whole */
	const char *method_name;
	const char *problem;
	uint64_t announced_size; /* of the body, unless it is chunked */
	bool is_chunked;
	bool is_version_1_0;
	bool keeps_alive;
	bool awaits_continue;
	size_t head_size; /* bytes of the head that were taken */
	size_t body_size_allowed;

	/* The rest is private. */
	http_parser parser;
	enum http_step step;
	char *text; /* the target and the line of each header, all with a zero behind them */
	size_t text_size, text_capacity;
	size_t line_start;   /* where the unfinished line begins in 'text' */
	uint32_t line_count; /* of the finished lines */
	struct evkeyvalq headers;
	struct evkeyval *fields;
	struct evhttp_uri *uri;
	char *path;
	char *body;
	/* So many bytes of the current chunk's data have yet to come. */
	uint64_t chunk_left;
	/* So many bytes have come since the last data of a chunk. */
	uint32_t chunk_gap_size;
	/* The next byte outside a chunk's data must be this one, unless it is 0. */
	char expected;
	bool is_in_extension;
	bool is_in_trailer;
};

void http_request_init(struct http_request *request);
void http_request_fini(struct http_request *request);

/* Takes bytes up to the next step, which may be fewer than 'size' also for HTTP_STEP_MORE. 'size' is not 0. */
enum http_step http_request_take(struct http_request *request, const char *bytes, size_t size,
				 size_t *taken);

/* Whether a write announces no body, although the 'bytes' behind its head begin no request. */
bool http_request_lacks_length(const struct http_request *request, const char *bytes, size_t size);

/* Allocates room for a body of 'size' bytes, which is more than was allowed before. False without memory. */
bool http_request_allow_body(struct http_request *request, size_t size);
void http_request_drop_body(struct http_request *request);

/* Returns the bytes of memory that the head takes. */
size_t http_request_head_memory(const struct http_request *request);

#endif
