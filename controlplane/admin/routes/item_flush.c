/* SPDX-License-Identifier: BSD-3-Clause */
/* One request for each partition, a few at a time. */
#include "controlplane/admin/routes/item_flush.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "controlplane/admin/http/admin_body.h"
#include "dataplane/wire/wire_partition.h"

/* It waits so long for its last requests. With copies they may take longer. */
#define LAST_REQUESTS_MS_MAX 4000u

static_assert(ITEM_FLUSH_MS_MAX + LAST_REQUESTS_MS_MAX < ADMIN_TIMEOUT_S * 1000,
	      "the reply comes before the connection is closed");

struct flush {
	TAILQ_ENTRY(flush) link;
	struct item_flushes *flushes;
	struct admin_reply *reply; /* NULL: it was sent */
	uint64_t end_ms;           /* no request is made from then on */
	uint32_t delay_ms;
	uint32_t next;    /* partition to be asked */
	uint32_t open;    /* requests */
	uint32_t flushed; /* partitions */
	bool lacks_copies;
};

TAILQ_HEAD(flush_list, flush);

struct item_flushes {
	struct flush_list list;
	uint32_t open; /* requests of all flushes */
	uint32_t partition_count;
	uint8_t keys[][WIRE_PARTITION_KEY_SIZE]; /* by partition */
};

/* ---- replies ---- */

static void reply_incomplete(const struct flush *flush, struct admin_reply *reply)
{
	admin_reply_error(
		reply, 503,
		"only %" PRIu32 " of %" PRIu32
		" partitions were flushed: %s; see /v1/cluster, then send the request again",
		flush->flushed, flush->flushes->partition_count,
		flush->lacks_copies ? "others have fewer copies in step than cluster.copies_min"
				    : "the others have no node that serves them now, or it did not "
				      "answer in time");
	json_object_set_new(json_object_get(reply->json, "error"), "partitions",
			    json_integer(flush->flushed));
	admin_reply_header(reply, "Retry-After", "1");
}

static void send_reply(struct flush *flush)
{
	struct admin_reply *reply = flush->reply;

	if (!reply)
		return;
	if (flush->flushed == flush->flushes->partition_count)
		reply->json = json_pack("{sI}", "partitions", (json_int_t)flush->flushed);
	else
		reply_incomplete(flush, reply);
	flush->reply = NULL;
	admin_reply_finish(reply);
}

static void finish(struct flush *flush)
{
	send_reply(flush);
	TAILQ_REMOVE(&flush->flushes->list, flush, link);
	free(flush);
}

/* ---- requests ---- */

static void on_answer(void *context, const struct proxy_control_answer *answer)
{
	struct flush *flush = context;

	flush->open--;
	flush->flushes->open--;
	if (answer->outcome != PROXY_ANSWERED)
		return;
	flush->flushed += answer->status == WIRE_OK;
	flush->lacks_copies |= answer->status == WIRE_TOO_FEW_COPIES;
}

/* False: not now. */
static bool send_next(struct flush *flush, struct proxy_control *client, uint64_t now_ms)
{
	struct item_flushes *flushes = flush->flushes;
	const struct wire_request_op op = {
		.opcode = WIRE_FLUSH,
		.flags = flush->delay_ms ? WIRE_HAS_TTL : 0,
		.ttl_ms = flush->delay_ms,
		.key = flushes->keys[flush->next],
		.key_size = WIRE_PARTITION_KEY_SIZE,
	};
	const struct proxy_control_caller caller = { .done = on_answer, .context = flush };

	if (flushes->open == ITEM_FLUSH_OPEN_MAX ||
	    proxy_control_send(client, &op, now_ms, &caller) != 0)
		return false;
	flush->next++;
	flush->open++;
	flushes->open++;
	return true;
}

/* Whether there is another partition to be asked. */
static bool has_next(const struct flush *flush, uint64_t now_ms)
{
	return flush->next < flush->flushes->partition_count && now_ms < flush->end_ms;
}

bool item_flushes_poll(struct item_flushes *flushes, struct proxy_control *client, uint64_t now_ms)
{
	struct flush *flush = TAILQ_FIRST(&flushes->list);

	while (flush) {
		struct flush *next = TAILQ_NEXT(flush, link);

		while (has_next(flush, now_ms) && send_next(flush, client, now_ms))
			;
		if (flush->open == 0 && !has_next(flush, now_ms))
			finish(flush);
		else if (now_ms >= flush->end_ms + LAST_REQUESTS_MS_MAX)
			send_reply(flush);
		flush = next;
	}
	return !TAILQ_EMPTY(&flushes->list);
}

/* ---- life ---- */

struct item_flushes *item_flushes_create(uint32_t partition_count, bool has_slots)
{
	struct item_flushes *flushes =
		calloc(1, sizeof(*flushes) + (size_t)partition_count * WIRE_PARTITION_KEY_SIZE);

	if (!flushes)
		return NULL;
	TAILQ_INIT(&flushes->list);
	flushes->partition_count = partition_count;
	wire_partition_keys(flushes->keys, partition_count, has_slots);
	return flushes;
}

void item_flushes_destroy(struct item_flushes *flushes)
{
	struct flush *flush = flushes ? TAILQ_FIRST(&flushes->list) : NULL;

	while (flush) {
		struct flush *next = TAILQ_NEXT(flush, link);

		finish(flush);
		flush = next;
	}
	free(flushes);
}

bool item_flushes_start(struct item_flushes *flushes, const struct admin_request *request,
			uint64_t now_ms, struct admin_reply *reply)
{
	static const char expected[] =
		"{} or {\"delay_ms\": N}, with N from 0 to 4294967295 milliseconds";
	json_int_t delay_ms = 0;
	struct flush *flush;

	if (!admin_body_read(request, reply, expected, "{s?I !}", "delay_ms", &delay_ms))
		return false;
	if (delay_ms < 0 || delay_ms > UINT32_MAX) {
		admin_reply_error(reply, 400, "expected %s", expected);
		return false;
	}
	flush = calloc(1, sizeof(*flush));
	if (!flush)
		return false; /* an empty reply tells that memory is out */
	flush->flushes = flushes;
	flush->reply = reply;
	flush->end_ms = now_ms + ITEM_FLUSH_MS_MAX;
	flush->delay_ms = (uint32_t)delay_ms;
	TAILQ_INSERT_TAIL(&flushes->list, flush, link);
	reply->is_deferred = true;
	return true;
}
