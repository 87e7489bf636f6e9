/* SPDX-License-Identifier: BSD-3-Clause */
/* Flushing all partitions, with a stand-in for the client that answers as it is told. */
#include "controlplane/admin/routes/item_flush.h"

#include <errno.h>
#include <string.h>

#include "dataplane/wire/wire_partition.h"
#include "tests/unit/unit.h"

#define PARTITIONS 64u

struct asked {
	struct proxy_control_caller caller;
	uint32_t partition;
};

static struct stage {
	uint32_t room; /* requests that are taken */
	uint32_t open_count;
	struct asked open[PARTITIONS];
	uint32_t asked_count[PARTITIONS]; /* by partition */
	uint32_t ttl_ms;                  /* of the last request */
	uint32_t finished;
	struct item_flushes *flushes;
	struct admin_reply reply;
} stage;

int proxy_control_send(struct proxy_control *client, const struct wire_request_op *op,
		       uint64_t now_ms, const struct proxy_control_caller *caller)
{
	uint32_t partition = wire_partition_of(op->key, op->key_size, PARTITIONS);

	(void)client;
	(void)now_ms;
	if (stage.open_count == stage.room)
		return -EAGAIN;
	CU_ASSERT_EQUAL(op->opcode, WIRE_FLUSH);
	CU_ASSERT_EQUAL(op->flags, op->ttl_ms ? WIRE_HAS_TTL : 0);
	stage.ttl_ms = (uint32_t)op->ttl_ms;
	stage.asked_count[partition]++;
	stage.open[stage.open_count++] = (struct asked){ *caller, partition };
	return 0;
}

static void on_finished(struct admin_reply *reply)
{
	(void)reply;
	stage.finished++;
}

static void begin(void)
{
	memset(&stage, 0, sizeof(stage));
	stage.room = PARTITIONS;
	stage.reply.finished = on_finished;
	stage.flushes = item_flushes_create(PARTITIONS, false);
	CU_ASSERT_PTR_NOT_NULL_FATAL(stage.flushes);
}

static void end(void)
{
	item_flushes_destroy(stage.flushes);
	json_decref(stage.reply.json);
}

static bool start(const char *body)
{
	json_t *json = body ? json_loads(body, 0, NULL) : NULL;
	const struct admin_request request = { .method = ADMIN_POST, .body = json };
	bool is_started = item_flushes_start(stage.flushes, &request, 0, &stage.reply);

	json_decref(json);
	return is_started;
}

static bool poll_at(uint64_t now_ms)
{
	return item_flushes_poll(stage.flushes, NULL, now_ms);
}

/* Answers all that is open; partitions from 'first_bad' on with 'bad'. */
static void answer_all(uint32_t first_bad, struct proxy_control_answer bad)
{
	const struct proxy_control_answer good = { PROXY_ANSWERED, .status = WIRE_OK,
						   .version = 1 };
	uint32_t count = stage.open_count;

	stage.open_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		const struct asked *asked = &stage.open[i];

		asked->caller.done(asked->caller.context,
				   asked->partition < first_bad ? &good : &bad);
	}
}

static void run(uint32_t first_bad, struct proxy_control_answer bad)
{
	for (uint32_t turn = 0; turn < PARTITIONS && poll_at(turn); turn++) {
		CU_ASSERT(stage.open_count <= ITEM_FLUSH_OPEN_MAX);
		answer_all(first_bad, bad);
	}
	CU_ASSERT_EQUAL(stage.finished, 1);
}

static const char *message(void)
{
	const char *text = json_string_value(
		json_object_get(json_object_get(stage.reply.json, "error"), "message"));

	return text ? text : "";
}

static void each_partition_is_flushed_once(void)
{
	static const struct {
		const char *body;
		uint32_t ttl_ms;
	} rows[] = {
		{ NULL, 0 },
		{ "{}", 0 },
		{ "{\"delay_ms\": 0}", 0 },
		{ "{\"delay_ms\": 4294967295}", UINT32_MAX },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		begin();
		CU_ASSERT(start(rows[i].body));
		CU_ASSERT(stage.reply.is_deferred);
		run(PARTITIONS, (struct proxy_control_answer){ 0 });
		for (uint32_t partition = 0; partition < PARTITIONS; partition++)
			CU_ASSERT_EQUAL(stage.asked_count[partition], 1);
		CU_ASSERT_EQUAL(stage.ttl_ms, rows[i].ttl_ms);
		CU_ASSERT_EQUAL(stage.reply.status, 0);
		CU_ASSERT_EQUAL(json_integer_value(json_object_get(stage.reply.json, "partitions")),
				PARTITIONS);
		end();
	}
}

static void a_wrong_body_is_refused(void)
{
	static const char *const bodies[] = {
		"{\"delay_ms\": -1}",     "{\"delay_ms\": 4294967296}",
		"{\"delay_ms\": \"1s\"}", "{\"delay_ms\": 1.5}",
		"{\"delay\": 1}",
	};

	for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
		begin();
		CU_ASSERT_FALSE(start(bodies[i]));
		CU_ASSERT_FALSE(stage.reply.is_deferred);
		CU_ASSERT_EQUAL(stage.reply.status, 400);
		CU_ASSERT_PTR_NOT_NULL(strstr(message(), "{\"delay_ms\": N}"));
		CU_ASSERT_FALSE(poll_at(0));
		end();
	}
}

static void partitions_that_were_not_flushed_are_told(void)
{
	static const struct proxy_control_answer bad[] = {
		{ PROXY_ANSWERED, .status = WIRE_UNAVAILABLE },
		{ PROXY_NOT_APPLIED, .status = WIRE_RETRY },
		{ PROXY_UNKNOWN, .status = WIRE_OK },
	};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		begin();
		CU_ASSERT(start("{}"));
		run(40, bad[i]);
		CU_ASSERT_EQUAL(stage.reply.status, 503);
		CU_ASSERT_PTR_NOT_NULL(strstr(message(), "only 40 of 64 partitions were flushed"));
		CU_ASSERT_EQUAL(json_integer_value(json_object_get(
					json_object_get(stage.reply.json, "error"), "partitions")),
				40);
		end();
	}
}

/* The local client has no room, or answers come late: the reply comes all the same. */
static void time_ends_a_flush(void)
{
	begin();
	stage.room = 3;
	CU_ASSERT(start("{}"));
	CU_ASSERT(poll_at(ITEM_FLUSH_MS_MAX - 1));
	CU_ASSERT_EQUAL(stage.open_count, 3);
	CU_ASSERT(poll_at(ITEM_FLUSH_MS_MAX));
	CU_ASSERT_EQUAL(stage.finished, 0);
	answer_all(PARTITIONS, (struct proxy_control_answer){ 0 });
	CU_ASSERT_FALSE(poll_at(ITEM_FLUSH_MS_MAX));
	CU_ASSERT_EQUAL(stage.finished, 1);
	CU_ASSERT_PTR_NOT_NULL(strstr(message(), "only 3 of 64"));
	end();
}

/* With copies, requests wait for a failover. */
static void the_reply_comes_before_the_connection_is_closed(void)
{
	begin();
	CU_ASSERT(start("{}"));
	CU_ASSERT(poll_at(0));
	CU_ASSERT(poll_at(ADMIN_TIMEOUT_S * 1000 - 500));
	CU_ASSERT_EQUAL(stage.finished, 1);
	CU_ASSERT_EQUAL(stage.reply.status, 503);
	answer_all(PARTITIONS, (struct proxy_control_answer){ 0 });
	CU_ASSERT_FALSE(poll_at(ADMIN_TIMEOUT_S * 1000));
	CU_ASSERT_EQUAL(stage.finished, 1);
	end();
}

static void a_node_that_ends_replies(void)
{
	begin();
	CU_ASSERT(start("{}"));
	CU_ASSERT(poll_at(0));
	answer_all(0, (struct proxy_control_answer){ .outcome = PROXY_UNKNOWN });
	item_flushes_destroy(stage.flushes);
	stage.flushes = NULL;
	CU_ASSERT_EQUAL(stage.finished, 1);
	CU_ASSERT_EQUAL(stage.reply.status, 503);
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_partition_is_flushed_once),
		UNIT_TEST(a_wrong_body_is_refused),
		UNIT_TEST(partitions_that_were_not_flushed_are_told),
		UNIT_TEST(time_ends_a_flush),
		UNIT_TEST(the_reply_comes_before_the_connection_is_closed),
		UNIT_TEST(a_node_that_ends_replies),
		{ NULL, NULL },
	};

	return unit_run("item_flush", tests);
}
