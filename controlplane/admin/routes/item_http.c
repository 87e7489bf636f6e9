/* SPDX-License-Identifier: BSD-3-Clause */
/* Tables from methods and headers to operations, and from outcomes to status codes. */
#include "controlplane/admin/routes/item_http.h"

#include <errno.h>
#include <event2/http.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "dataplane/wire/wire_ttl.h"

/* ---- what is asked ---- */

/* A decimal number of digits alone, at most 'max'. */
static bool read_number(const char *text, size_t size, uint64_t max, uint64_t *number)
{
	char digits[24];
	char *end;

	if (size == 0 || size >= sizeof(digits) || text[0] < '0' || text[0] > '9')
		return false;
	memcpy(digits, text, size);
	digits[size] = '\0';
	errno = 0;
	*number = strtoull(digits, &end, 10);
	return errno == 0 && *end == '\0' && *number <= max;
}

/* A version as ETag tells it, in quotes or without. */
static bool read_version(const char *text, uint64_t *version)
{
	size_t size = strlen(text);

	if (size >= 2 && text[0] == '"' && text[size - 1] == '"') {
		text++;
		size -= 2;
	}
	return read_number(text, size, UINT64_MAX, version);
}

static bool read_key(const struct admin_request *request, struct wire_request_op *op,
		     struct admin_reply *reply)
{
	if (request->rest_size == 0 || request->rest_size > WIRE_KEY_SIZE_MAX) {
		admin_reply_error(reply, 400,
				  "expected a key of 1 to %u bytes after /v1/items/, not %zu",
				  WIRE_KEY_SIZE_MAX, request->rest_size);
		return false;
	}
	op->key = (const uint8_t *)request->rest;
	op->key_size = (uint16_t)request->rest_size;
	return true;
}

static const char *header_of(const struct admin_request *request, const char *name)
{
	return request->headers ? evhttp_find_header(request->headers, name) : NULL;
}

static bool set_version(const char *match, struct wire_request_op *op, struct admin_reply *reply)
{
	if (!read_version(match, &op->version)) {
		admin_reply_error(reply, 400,
				  "expected If-Match: * or If-Match: \"VERSION\" with the version "
				  "from an ETag");
		return false;
	}
	op->flags |= WIRE_HAS_VERSION;
	return true;
}

static bool read_put_conditions(const struct admin_request *request, struct wire_request_op *op,
				struct admin_reply *reply)
{
	const char *match = header_of(request, "If-Match");
	const char *none_match = header_of(request, "If-None-Match");

	op->opcode = WIRE_SET;
	if (none_match) {
		op->opcode = WIRE_ADD;
		if (strcmp(none_match, "*") == 0 && !match)
			return true;
		admin_reply_error(reply, 400, "expected If-None-Match: * without If-Match");
		return false;
	}
	if (!match)
		return true;
	op->opcode = strcmp(match, "*") == 0 ? WIRE_REPLACE : WIRE_CAS;
	return op->opcode == WIRE_REPLACE || set_version(match, op, reply);
}

static bool read_delete_conditions(const struct admin_request *request, struct wire_request_op *op,
				   struct admin_reply *reply)
{
	const char *match = header_of(request, "If-Match");

	op->opcode = WIRE_DELETE;
	if (header_of(request, "If-None-Match")) {
		admin_reply_error(reply, 400, "a DELETE takes no If-None-Match");
		return false;
	}
	if (request->size > 0) {
		admin_reply_error(reply, 400, "a DELETE takes no body");
		return false;
	}
	return !match || strcmp(match, "*") == 0 || set_version(match, op, reply);
}

static bool set_ttl(const char *text, const char *where, struct wire_request_op *op,
		    struct admin_reply *reply)
{
	struct wire_ttl ttl;
	uint64_t ttl_ms;

	if (!read_number(text, strlen(text), WIRE_TTL_MS_MAX, &ttl_ms)) {
		admin_reply_error(reply, 400,
				  "expected %s to be milliseconds, 0 (never) to %" PRIu64, where,
				  WIRE_TTL_MS_MAX);
		return false;
	}
	ttl = wire_ttl_of(ttl_ms);
	op->ttl_ms = ttl.count;
	op->flags &= (uint8_t)~WIRE_TTL_SECONDS; /* of a header that the parameter overrides */
	op->flags |= WIRE_HAS_TTL | (ttl.is_seconds ? WIRE_TTL_SECONDS : 0);
	return true;
}

/* All parameters are known and right. */
static bool read_parameters(const struct evkeyvalq *parameters, struct wire_request_op *op,
			    struct admin_reply *reply)
{
	const struct evkeyval *parameter;

	TAILQ_FOREACH(parameter, parameters, next)
	{
		if (op->opcode == WIRE_GET || op->opcode == WIRE_DELETE ||
		    strcmp(parameter->key, "ttl_ms") != 0) {
			admin_reply_error(reply, 400,
					  "unknown parameter: PUT takes only ttl_ms, in "
					  "milliseconds, and GET and DELETE take none");
			return false;
		}
		if (!set_ttl(parameter->value, "ttl_ms", op, reply))
			return false;
	}
	return true;
}

static bool read_query(const struct admin_request *request, struct wire_request_op *op,
		       struct admin_reply *reply)
{
	struct evkeyvalq parameters;
	bool is_good;

	if (!request->query || !request->query[0])
		return true;
	if (evhttp_parse_query_str(request->query, &parameters) != 0) {
		admin_reply_error(reply, 400, "expected parameters like ?ttl_ms=60000");
		return false;
	}
	is_good = read_parameters(&parameters, op, reply);
	evhttp_clear_headers(&parameters);
	return is_good;
}

static bool read_client_flags(const struct admin_request *request, uint32_t *client_flags,
			      struct admin_reply *reply)
{
	const char *text = header_of(request, ITEM_HTTP_FLAGS_HEADER);
	uint64_t number = 0;

	if (text && !read_number(text, strlen(text), UINT32_MAX, &number)) {
		admin_reply_error(reply, 400,
				  "expected " ITEM_HTTP_FLAGS_HEADER
				  " to be a number from 0 to %" PRIu32,
				  UINT32_MAX);
		return false;
	}
	*client_flags = (uint32_t)number;
	return true;
}

static bool read_put(const struct admin_request *request, struct wire_request_op *op,
		     uint32_t *client_flags, struct admin_reply *reply)
{
	const char *ttl = header_of(request, ITEM_HTTP_TTL_HEADER);

	op->value = request->bytes;
	op->value_size = (uint32_t)request->size;
	return read_put_conditions(request, op, reply) &&
	       read_client_flags(request, client_flags, reply) &&
	       (!ttl || set_ttl(ttl, ITEM_HTTP_TTL_HEADER, op, reply));
}

static bool read_get(const struct admin_request *request, struct wire_request_op *op,
		     struct admin_reply *reply)
{
	op->opcode = WIRE_GET;
	op->flags = WIRE_CLIENT_FLAGS;
	if (request->size > 0)
		admin_reply_error(reply, 400, "a GET takes no body");
	return request->size == 0;
}

bool item_http_read(const struct admin_request *request, struct wire_request_op *op,
		    uint32_t *client_flags, struct admin_reply *reply)
{
	bool is_good = false;

	memset(op, 0, sizeof(*op));
	*client_flags = 0;
	if (!read_key(request, op, reply))
		return false;
	switch (request->method) {
	case ADMIN_GET:
		is_good = read_get(request, op, reply);
		break;
	case ADMIN_PUT:
		is_good = read_put(request, op, client_flags, reply);
		break;
	case ADMIN_DELETE:
		is_good = read_delete_conditions(request, op, reply);
		break;
	case ADMIN_POST:
		admin_reply_error(reply, 405, "items take GET, PUT, DELETE");
		break;
	}
	return is_good && read_query(request, op, reply);
}

/* ---- what is told ---- */

static bool is_write(enum wire_opcode opcode)
{
	return opcode != WIRE_GET;
}

static const char *nothing_done(enum wire_opcode opcode)
{
	return is_write(opcode) ? "not applied" : "not read";
}

/* 503: ask again later. 'outcome' is for programs. */
static void reply_unavailable(struct admin_reply *reply, const char *outcome, const char *message)
{
	admin_reply_error(reply, 503, "%s", message);
	json_object_set_new(json_object_get(reply->json, "error"), "outcome", json_string(outcome));
	admin_reply_header(reply, "Retry-After", "1");
}

static void reply_unknown(enum wire_opcode opcode, struct admin_reply *reply)
{
	if (is_write(opcode))
		reply_unavailable(reply, "unknown",
				  "no answer in time: the write may have been applied, or may "
				  "still be applied; read the item before you try again");
	else
		reply_unavailable(reply, "not read", "no answer in time: try again");
}

static void reply_put_off(enum wire_opcode opcode, enum wire_status status,
			  struct admin_reply *reply)
{
	if (status == WIRE_NOT_OWNER)
		reply_unavailable(reply, nothing_done(opcode),
				  "nothing was done: the node that owns the key cannot be reached "
				  "from this one; try again, or ask that node");
	else
		reply_unavailable(reply, nothing_done(opcode),
				  "nothing was done: the key's partition is changing its owner, or "
				  "its node frees memory or is busy with large values; try again");
}

/* An answer about the item, though no good one: nobody is refused. */
static void reply_about(struct admin_reply *reply, int status, uint64_t version,
			const char *message)
{
	admin_reply_error(reply, status, "%s", message);
	if (version != 0)
		admin_reply_header(reply, "ETag", "\"%" PRIu64 "\"", version);
	reply->is_routine = true;
}

static void reply_ok(enum wire_opcode opcode, const struct proxy_control_answer *answer,
		     struct admin_reply *reply)
{
	if (answer->version != 0)
		admin_reply_header(reply, "ETag", "\"%" PRIu64 "\"", answer->version);
	if (answer->client_flags != 0)
		admin_reply_header(reply, ITEM_HTTP_FLAGS_HEADER, "%" PRIu32, answer->client_flags);
	if (opcode == WIRE_DELETE) {
		reply->status = 204;
		reply->content_type = "text/plain";
	} else if (is_write(opcode)) {
		reply->json = json_pack("{sI}", "version", (json_int_t)answer->version);
	} else if (!answer->value ||
		   admin_reply_add_bytes(reply, answer->value, answer->value_size)) {
		reply->omitted_size = answer->value ? 0 : answer->value_size;
		reply->content_type = "application/octet-stream";
	}
}

static void reply_status(enum wire_opcode opcode, const struct proxy_control_answer *answer,
			 struct admin_reply *reply)
{
	switch ((enum wire_status)answer->status) {
	case WIRE_OK:
		reply_ok(opcode, answer, reply);
		break;
	case WIRE_NOT_FOUND:
		reply_about(reply, 404, 0, "there is no item with this key");
		break;
	case WIRE_EXISTS_ALREADY:
		reply_about(reply, 409, answer->version,
			    "an item with this key exists; ETag has its version");
		break;
	case WIRE_VERSION_MISMATCH:
		reply_about(reply, 409, answer->version, "the item has another version; see ETag");
		break;
	case WIRE_TOO_LARGE:
		admin_reply_error(
			reply, 413,
			"the value has more bytes than its node takes (storage.value_size_max)");
		break;
	case WIRE_NO_SPACE:
		admin_reply_error(reply, 507,
				  "the key's node or one of its replicas is full: godwitctl cluster "
				  "check names the node and the option to raise");
		break;
	case WIRE_TOO_FEW_COPIES:
		reply_unavailable(reply, nothing_done(opcode),
				  "nothing was done: this key has fewer copies in step than "
				  "cluster.copies_min; see godwitctl cluster check");
		json_object_set_new(json_object_get(reply->json, "error"), "reason",
				    json_string("too_few_copies"));
		break;
	case WIRE_UNAVAILABLE:
		reply_unavailable(
			reply, nothing_done(opcode),
			"nothing was done: no node serves this key at present; see /v1/cluster");
		break;
	default:
		admin_reply_error(reply, 500, "the node answered with the unexpected status %u",
				  answer->status);
		break;
	}
}

void item_http_answer(enum wire_opcode opcode, const struct proxy_control_answer *answer,
		      struct admin_reply *reply)
{
	switch (answer->outcome) {
	case PROXY_ANSWERED:
		reply_status(opcode, answer, reply);
		break;
	case PROXY_NOT_APPLIED:
		reply_put_off(opcode, (enum wire_status)answer->status, reply);
		break;
	case PROXY_OPEN:
	case PROXY_UNKNOWN:
		reply_unknown(opcode, reply);
		break;
	}
}

void item_http_too_large(uint32_t value_size, uint32_t value_size_max, struct admin_reply *reply)
{
	admin_reply_error(reply, 413,
			  "a value of %" PRIu32 " bytes is too large: at most %" PRIu32
			  " are allowed (storage.value_size_max)",
			  value_size, value_size_max);
}

void item_http_too_many(enum wire_opcode opcode, struct admin_reply *reply)
{
	reply_unavailable(reply, nothing_done(opcode),
			  "too many requests are open here: try again");
}
