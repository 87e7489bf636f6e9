/* SPDX-License-Identifier: BSD-3-Clause */
/* Each node knows of its own requests; whoever is asked asks the others. */
#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/admin/routes/request_json.h"
#include "controlplane/cluster/contract.h"

void inspect_latency(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct inspection *inspection = context;

	(void)request;
	reply->json = request_times_json(inspection->log);
}

/* ---- hot keys ---- */

static json_t *hot_here(const struct inspection *inspection)
{
	return hot_keys_json(inspection->log, cluster_owners(inspection->cluster));
}

static void finish_hot(void *context, json_t *answers, struct admin_reply *reply)
{
	(void)context;
	reply->json = hot_keys_merge_json(answers);
}

void inspect_hot(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_HOT_HERE,
					      .finish = finish_hot };

	(void)request;
	inspection_ask_all(context, &about, hot_here(context), reply);
}

void inspect_hot_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	reply->json = hot_here(context);
}

/* ---- slow requests ---- */

static json_t *slow_here(const struct inspection *inspection)
{
	return slow_requests_json(
		inspection->log,
		slow_requests_tcp_name(inspection->serves_memcached, inspection->serves_resp));
}

static void finish_slow(void *context, json_t *answers, struct admin_reply *reply)
{
	(void)context;
	reply->json = slow_requests_merge_json(answers);
}

void inspect_slow(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct inspection *inspection = context;
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_SLOW_HERE,
					      .finish = finish_slow };

	(void)request;
	inspection_ask_all(context, &about, slow_here(inspection), reply);
}

void inspect_slow_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply)
{
	const struct inspection *inspection = context;

	(void)request;
	reply->json = slow_here(inspection);
}

/* False after making the reply: the body is wrong, and nothing has changed. */
static bool apply(const struct inspection *inspection, const struct admin_request *request,
		  struct admin_reply *reply)
{
	static const char expected[] = "{\"limit_us\": MICROSECONDS, \"clear\": true} or one of "
				       "them; 0 = no request is slow";
	json_int_t limit_us = -1;
	int clears = false;

	if (!admin_body_read(request, reply, expected, "{s?I s?b !}", "limit_us", &limit_us,
			     "clear", &clears))
		return false;
	if (json_object_get(request->body, "limit_us") && (limit_us < 0 || limit_us > UINT32_MAX)) {
		admin_reply_error(reply, 400, "\"limit_us\" is a number from 0 to %u", UINT32_MAX);
		return false;
	}
	if (limit_us >= 0)
		request_log_set_limit_us(inspection->log, (uint32_t)limit_us);
	if (clears)
		request_log_clear_slow(inspection->log);
	return true;
}

void set_slow(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct inspection *inspection = context;
	const struct admin_question about = { .method = ADMIN_POST,
					      .path = PATH_SLOW,
					      .body = request->body,
					      .finish = finish_slow };

	if (apply(inspection, request, reply))
		inspection_ask_all(context, &about, slow_here(inspection), reply);
}

void set_slow_here(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct inspection *inspection = context;

	if (apply(inspection, request, reply))
		reply->json = slow_here(inspection);
}
