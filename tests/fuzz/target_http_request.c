/* SPDX-License-Identifier: BSD-3-Clause */
/* The bytes of an HTTP connection, in pieces of any size. */
#include <string.h>
#include <sys/param.h>

#include "controlplane/admin/http/http_request.h"
#include "tests/fuzz/fuzz.h"

#define BODY_SIZE_MAX 64u

static void check_whole(const struct http_request *request)
{
	const struct admin_call *call = &request->call;

	FUZZ_CHECK(call->path && call->path_size < request->head_size);
	FUZZ_CHECK(request->head_size <= (size_t)2 * HTTP_HEAD_SIZE_MAX);
	FUZZ_CHECK(call->body_size <= BODY_SIZE_MAX + 1);
	FUZZ_CHECK(request->announced_size == (request->is_chunked ? 0 : call->body_size));
	FUZZ_CHECK(!call->authorization || strlen(call->authorization) < request->head_size);
}

/* An input: the size of a piece, less one; then the bytes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct http_request request;
	size_t taken;

	http_request_init(&request);
	for (size_t at = 1; at < size; at += taken) {
		const enum http_step step = http_request_take(&request, (const char *)data + at,
							      MIN(size - at, data[0] + 1u), &taken);

		FUZZ_CHECK(taken <= size - at && (taken > 0 || step != HTTP_STEP_MORE));
		if (step == HTTP_STEP_BAD ||
		    (step == HTTP_STEP_FULL && request.body_size_allowed == BODY_SIZE_MAX))
			break;
		if (step == HTTP_STEP_HEAD || step == HTTP_STEP_FULL)
			FUZZ_CHECK(http_request_allow_body(
				&request, step == HTTP_STEP_HEAD ? 4 : BODY_SIZE_MAX));
		if (step == HTTP_STEP_END) {
			check_whole(&request);
			http_request_fini(&request);
			http_request_init(&request);
		}
	}
	http_request_fini(&request);
	return 0;
}
