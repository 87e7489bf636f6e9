/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread's requests: each is one question, a transfer, or a GET that becomes one. */
#include "dataplane/own_client/core_client.h"

#include <errno.h>
#include <rte_ring.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/random.h>

#include "dataplane/core/core_mailbox.h"
#include "dataplane/core/core_outbox.h"
#include "dataplane/core/request_local.h"
#include "dataplane/wire/wire_meta.h"

/* Large values whose parts are under way, while the others wait; and those parts of one. */
#define TRANSFERS_MAX 8u
#define WINDOW_MAX 16u
#define GONE_LOOK_MS 100u

static_assert(CONTROL_SMALL_MAX + TRANSFERS_MAX * WINDOW_MAX <= REQUEST_LOCAL_ANSWERS_MAX,
	      "all answers find room");

enum request_state {
	REQUEST_ASKED,   /* by 'question' */
	REQUEST_WAITING, /* for its turn to transfer */
	REQUEST_TRANSFERRING,
};

struct control_request {
	struct core_question question; /* first, so that it leads to the request */
	TAILQ_ENTRY(control_request) link;
	struct control_caller caller;
	enum request_state state;
	uint64_t deadline_ms; /* of its transfer */
	uint64_t look_ms;     /* when to ask whether the caller has gone */
	struct wire_request_op op;
	struct wire_outline outline;
	struct core_transfer parts;
	/* This owned block holds a large value, or is NULL. */
	uint8_t *bytes;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

TAILQ_HEAD(control_requests, control_request);

struct control_client {
	const struct core_shared *shared;
	const struct route_table *route;
	uint64_t now_ms;
	struct core_client *client;
	struct control_requests requests;
	uint32_t count;
	uint32_t asked_count;
	uint32_t upload_count; /* waiting ones too */
	uint32_t transfer_count;
	struct core_transfers transfers;
};

static uint32_t client_flags_size(const struct wire_request_op *op)
{
	return op->opcode != WIRE_GET && op->flags & WIRE_CLIENT_FLAGS ? WIRE_CLIENT_FLAGS_SIZE : 0;
}

static bool is_upload(const struct control_request *request)
{
	return request->state != REQUEST_ASKED && request->op.opcode != WIRE_GET;
}

/* ---- the world of its core_client ---- */

static void post(void *context, struct rte_mbuf *mbuf, uint32_t worker)
{
	const struct control_client *client = context;

	core_post(client->shared, mbuf, worker);
}

/* As core_question_done. The next poll finds the answer, and no other operation follows it. */
static uint8_t on_answer(void *context, struct core_question *question)
{
	(void)context;
	if (question->is_part)
		core_transfers_note_answer(question);
	return 0;
}

static void set_time(struct control_client *client, uint64_t now_ms)
{
	client->now_ms = now_ms;
	client->route = client->shared->route;
}

int control_client_create(struct control_client **result, const struct core_shared *shared)
{
	struct control_client *client = calloc(1, sizeof(*client));
	struct core_client_world world = {
		.shared = shared, .index = CORE_CLIENT_CONTROL, .send = post, .context = client
	};
	uint64_t seed;
	int error = -EIO;

	if (!client)
		return -ENOMEM;
	world.route = &client->route;
	world.now_ms = &client->now_ms;
	if (getrandom(&seed, sizeof(seed), 0) == (ssize_t)sizeof(seed))
		error = core_client_create(&client->client, &world, seed, on_answer, NULL);
	if (error != 0) {
		free(client);
		return error;
	}
	client->shared = shared;
	TAILQ_INIT(&client->requests);
	core_transfers_init(&client->transfers, client->client, NULL);
	client->transfers.parts_max = WINDOW_MAX;
	*result = client;
	return 0;
}

/* ---- answers ---- */

static void finish(struct control_client *client, struct control_request *request,
		   struct control_answer answer)
{
	assert(answer.outcome != CORE_OPEN);
	if (answer.outcome == CORE_NOT_APPLIED && answer.status == WIRE_UNAVAILABLE)
		answer.outcome = CORE_ANSWERED;
	TAILQ_REMOVE(&client->requests, request, link);
	client->count--;
	client->asked_count -= request->state == REQUEST_ASKED;
	client->upload_count -= is_upload(request);
	client->transfer_count -= request->state == REQUEST_TRANSFERRING;
	request->caller.done(request->caller.context, &answer);
	if (request->question.parcel)
		core_question_end(client->client, &request->question);
	core_transfer_fini(&request->parts);
	free(request->bytes);
	free(request);
}

static struct control_answer answer_of_question(const struct core_question *question)
{
	const struct wire_reply_op *reply = &question->reply;
	struct control_answer answer = { (enum core_outcome)question->outcome,
					 .status = reply->status };

	if (answer.outcome != CORE_ANSWERED) {
		if (!question->is_write && reply->opcode == 0) /* nobody has refused it */
			answer.outcome = CORE_UNKNOWN;
		return answer;
	}
	answer.version = reply->version;
	answer.value = reply->value;
	answer.value_size = reply->value_size;
	if (reply->flags & WIRE_REPLY_CLIENT_FLAGS && reply->value_size >= WIRE_CLIENT_FLAGS_SIZE) {
		answer.value_size -= WIRE_CLIENT_FLAGS_SIZE;
		answer.client_flags = wire_get_u32(answer.value + answer.value_size);
	}
	return answer;
}

static struct control_answer answer_of_transfer(const struct control_request *request)
{
	const struct wire_transfer *machine = &request->parts.machine;
	struct control_answer answer = { (enum core_outcome)request->parts.outcome,
					 .status = machine->status };

	if (answer.outcome != CORE_ANSWERED)
		return answer;
	answer.version = machine->version;
	if (answer.status == WIRE_RETRY) {
		answer.outcome = CORE_NOT_APPLIED;
	} else if (answer.status == WIRE_OK && !is_upload(request)) {
		answer.value = request->bytes;
		answer.value_size = machine->total;
		answer.client_flags =
			request->op.flags & WIRE_CLIENT_FLAGS ? machine->client_flags : 0;
	}
	return answer;
}

void control_client_destroy(struct control_client *client)
{
	struct control_request *next;

	if (!client)
		return;
	for (struct control_request *request = TAILQ_FIRST(&client->requests); request;
	     request = next) {
		bool is_sent = request->state == REQUEST_ASKED ||
			       request->parts.machine.state == WIRE_TRANSFER_PUBLISHING;

		next = TAILQ_NEXT(request, link);
		finish(client, request,
		       (struct control_answer){ is_sent ? CORE_UNKNOWN : CORE_NOT_APPLIED,
						.status = WIRE_RETRY });
	}
	core_client_destroy(client->client);
	free(client);
}

/* ---- steps ---- */

static void take_question(struct control_client *client, struct control_request *request)
{
	const struct core_question *question = &request->question;

	if (question->outcome == CORE_OPEN)
		return;
	if (question->outcome != CORE_ANSWERED || question->reply.status != CORE_STATUS_IN_PARTS) {
		finish(client, request, answer_of_question(question));
		return;
	}
	request->outline = core_question_outline(question);
	core_question_end(client->client, &request->question);
	client->asked_count--;
	request->state = REQUEST_WAITING;
}

static bool is_abandoned(const struct control_client *client, struct control_request *request)
{
	if (is_upload(request) || !request->caller.has_gone || client->now_ms < request->look_ms)
		return false;
	request->look_ms = client->now_ms + GONE_LOOK_MS;
	return request->caller.has_gone(request->caller.context);
}

static void run_transfer(struct control_client *client, struct control_request *request)
{
	struct core_transfer *transfer = &request->parts;

	if (is_abandoned(client, request))
		core_transfer_cancel(transfer);
	if (core_transfer_is_over(transfer))
		finish(client, request, answer_of_transfer(request));
}

static bool has_room(const struct control_request *request)
{
	return is_upload(request) || request->caller.wants_only_size || !request->caller.reserve ||
	       request->caller.reserve(request->caller.context, request->outline.size) == 0;
}

/* Gives a read the buffer for its value. WIRE_RETRY tells the caller that there was no memory. */
static uint8_t *allocate_value(struct core_transfer *parts, uint32_t size)
{
	struct control_request *request = container_of(parts, struct control_request, parts);

	if (request->caller.wants_only_size) {
		wire_transfer_stop(&parts->machine, WIRE_OK);
		return NULL;
	}
	free(request->bytes);
	request->bytes = malloc((size_t)size + WIRE_TRAILER_SIZE_MAX);
	if (!request->bytes)
		parts->machine.status = WIRE_RETRY;
	return request->bytes;
}

static void begin_reading(struct control_request *request)
{
	const struct wire_request_op get = { .opcode = WIRE_GET,
					     .flags = WIRE_CLIENT_FLAGS,
					     .key = request->key,
					     .key_size = request->op.key_size };
	const struct wire_transfer_range range = { 0, request->caller.wants_only_size
							      ? 0
							      : UINT32_MAX };

	core_transfer_read(&request->parts, &get, &request->outline, range, request->deadline_ms);
}

static void wait_for_turn(struct control_client *client, struct control_request *request)
{
	if (client->now_ms >= request->deadline_ms || is_abandoned(client, request) ||
	    !has_room(request)) {
		finish(client, request,
		       (struct control_answer){ CORE_NOT_APPLIED, .status = WIRE_RETRY });
		return;
	}
	if (client->transfer_count == TRANSFERS_MAX)
		return;
	if (!is_upload(request))
		begin_reading(request);
	else
		core_transfer_write(&request->parts, &request->op, request->deadline_ms);
	request->state = REQUEST_TRANSFERRING;
	client->transfer_count++;
	run_transfer(client, request);
}

static void take_answers(struct control_client *client, struct rte_ring *answers)
{
	struct rte_mbuf *mbuf;

	for (uint32_t i = 0; i < REQUEST_LOCAL_ANSWERS_MAX; i++) {
		if (rte_ring_sc_dequeue(answers, (void **)&mbuf) != 0)
			return;
		core_client_answer(client->client, mbuf);
	}
}

bool control_client_poll(struct control_client *client, uint64_t now_ms)
{
	struct control_request *next;

	set_time(client, now_ms);
	for (uint32_t i = 0; i < client->shared->worker_count; i++)
		take_answers(client, client->shared->cores[i]->local_answers);
	core_client_poll(client->client);
	core_transfers_run(&client->transfers);
	for (struct control_request *request = TAILQ_FIRST(&client->requests); request;
	     request = next) {
		next = TAILQ_NEXT(request, link);
		if (request->state == REQUEST_ASKED)
			take_question(client, request);
		else if (request->state == REQUEST_WAITING)
			wait_for_turn(client, request);
		else
			run_transfer(client, request);
	}
	core_client_send(client->client, CORE_CLIENT_ALL);
	return client->count > 0;
}

/* ---- beginnings ---- */

uint32_t control_client_value_size_max(const struct control_client *client, uint32_t key_size)
{
	const struct core_shared *shared = client->shared;
	uint32_t room = route_datagram_size(shared->route, shared->datagram_size_max) -
			WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE - key_size;

	return MAX(MIN(room, shared->value_size_max), shared->large_value_size_max);
}

uint32_t control_client_partition_count(const struct control_client *client)
{
	return client->shared->partition_count;
}

bool control_client_has_slots(const struct control_client *client)
{
	return client->shared->has_slots;
}

static int begin_upload(struct control_client *client, struct control_request *request)
{
	if (client->upload_count == CONTROL_UPLOADS_MAX)
		return -EAGAIN;
	request->bytes = malloc((size_t)request->op.value_size + WIRE_TRAILER_SIZE_MAX);
	if (!request->bytes)
		return -ENOMEM;
	request->op.value = memcpy(request->bytes, request->op.value, request->op.value_size);
	request->state = REQUEST_WAITING;
	client->upload_count++;
	return 0;
}

static int begin_question(struct control_client *client, struct control_request *request)
{
	request->question.reply.status = WIRE_RETRY;
	if (client->asked_count == CONTROL_SMALL_MAX ||
	    !core_client_ask_alone(client->client, &request->question, &request->op, 0))
		return -EAGAIN;
	request->op.value = NULL;
	client->asked_count++;
	core_client_send(client->client, CORE_CLIENT_ALL);
	return 0;
}

int control_client_send(struct control_client *client, const struct wire_request_op *op,
			uint64_t now_ms, const struct control_caller *caller)
{
	struct control_request *request;
	int error;

	set_time(client, now_ms);
	if (op->value_size - client_flags_size(op) >
	    control_client_value_size_max(client, op->key_size))
		return -EMSGSIZE;
	if (client->count == CONTROL_REQUESTS_MAX)
		return -EAGAIN;
	request = calloc(1, sizeof(*request));
	if (!request)
		return -ENOMEM;
	request->caller = *caller;
	request->deadline_ms = now_ms + CONTROL_LARGE_MS_MAX;
	request->look_ms = now_ms + CONTROL_GONE_MS;
	request->op = *op;
	request->op.key = memcpy(request->key, op->key, op->key_size);
	request->parts.all = &client->transfers;
	request->parts.room = allocate_value;
	error = core_client_fits(client->client, op) ? begin_question(client, request)
						     : begin_upload(client, request);
	if (error != 0) {
		free(request);
		return error;
	}
	TAILQ_INSERT_TAIL(&client->requests, request, link);
	client->count++;
	return 0;
}
