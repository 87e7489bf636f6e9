/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests of the control thread: made, repeated, and matched with their answers. */
#include "dataplane/local_client.h"

#include <errno.h>
#include <rte_mbuf.h>
#include <rte_ring.h>
#include <stdlib.h>
#include <sys/random.h>

#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_recall.h"
#include "dataplane/worker/core_mailbox.h"
#include "dataplane/worker/core_state.h"
#include "dataplane/worker/request_local.h"

/* Refused by a node that is not the owner, or not any more: who is it will be known soon. The wait doubles, because each question
 * takes a sequence, and those of a failover would soon be too many for a write that is still open.
 */
#define REFUSED_WAIT_MS 10u
#define REFUSED_WAIT_MS_MAX 80u
#define ANSWERS_PER_POLL_MAX 64u
#define RECALL_SIZE_MAX \
	(WIRE_HEADER_SIZE + WIRE_REQUEST_OP_SIZE + WIRE_KEY_SIZE_MAX + WIRE_RECALL_SIZE)

struct local_request {
	uint32_t sequence; /* 0 = free */
	uint32_t worker;   /* the same for all copies */
	uint64_t due_ms;   /* when it is sent again */
	uint64_t deadline_ms;
	uint32_t interval_ms;
	uint32_t refused_wait_ms;
	uint32_t recalled;    /* sequence of the write, while a RECALL asks about it; else 0 */
	uint32_t map_version; /* when the operation got its sequence, ... */
	uint64_t opened_ms;   /* ... which was then */
	bool is_unanswered;  /* a copy of this sequence is on its way */
	bool is_ambiguous;   /* so were two at a time: an answer may be to either */
	uint8_t last_status; /* why it was put off */
	uint32_t size;       /* of 'datagram' */
	uint8_t *datagram;   /* room for a header, and the operation */
	local_done *done;
	void *context;
};

struct local_client {
	struct core_shared *shared;
	uint64_t token;
	uint32_t sequence; /* of the last request */
	uint32_t open_count;
	uint8_t *datagrams; /* of all requests */
	struct local_request requests[LOCAL_REQUESTS_MAX];
};

/* ---- life ---- */

int local_client_create(struct local_client **result, struct core_shared *shared)
{
	struct local_client *client = calloc(1, sizeof(*client));

	if (client)
		client->datagrams = calloc(LOCAL_REQUESTS_MAX, shared->datagram_size_max);
	if (!client || !client->datagrams) {
		free(client);
		return -ENOMEM;
	}
	if (getrandom(&client->token, sizeof(client->token), 0) != (ssize_t)sizeof(client->token)) {
		local_client_destroy(client);
		return -EIO;
	}
	client->token |= client->token == 0;
	client->shared = shared;
	for (uint32_t i = 0; i < LOCAL_REQUESTS_MAX; i++)
		client->requests[i].datagram =
			client->datagrams + (size_t)i * shared->datagram_size_max;
	*result = client;
	return 0;
}

static void end_request(struct local_client *client, struct local_request *request,
			const struct local_answer *answer)
{
	request->sequence = 0;
	client->open_count--;
	request->done(request->context, answer);
}

/* Without a final answer. */
static void give_up(struct local_client *client, struct local_request *request)
{
	struct local_answer answer = { .outcome = LOCAL_NOT_APPLIED,
				       .status = request->last_status };

	if (request->is_unanswered || request->is_ambiguous || request->recalled != 0)
		answer.outcome = LOCAL_UNKNOWN;
	else if (request->last_status == WIRE_UNAVAILABLE)
		answer.outcome = LOCAL_ANSWERED; /* as at once without copies */
	end_request(client, request, &answer);
}

void local_client_destroy(struct local_client *client)
{
	if (!client)
		return;
	for (uint32_t i = 0; i < LOCAL_REQUESTS_MAX; i++) {
		if (client->requests[i].sequence != 0)
			give_up(client, &client->requests[i]);
	}
	free(client->datagrams);
	free(client);
}

/* ---- sending ---- */

static struct wire_request_op operation_of(const struct local_request *request)
{
	struct wire_request_op op = { 0 };

	wire_request_op_read(request->datagram + WIRE_HEADER_SIZE,
			     request->datagram + request->size, &op);
	return op;
}

/* Returns the size of the datagram. */
static uint16_t write_recall(const struct local_client *client, const struct local_request *request,
			     uint8_t datagram[RECALL_SIZE_MAX])
{
	const struct wire_request_op write = operation_of(request);
	const struct wire_recall recall = { client->token, REQUEST_LOCAL_SESSION_ID,
					    request->recalled, 0, write.opcode };
	uint8_t value[WIRE_RECALL_SIZE];
	const struct wire_request_op op = wire_recall_operation(&write, &recall, value);

	return (uint16_t)(wire_request_op_write(datagram + WIRE_HEADER_SIZE, &op) - datagram);
}

static struct rte_mbuf *make_packet(const struct local_client *client,
				    const struct local_request *request)
{
	uint8_t recall[RECALL_SIZE_MAX];
	struct request_local made = {
		.worker = request->worker,
		.port = REQUEST_LOCAL_CONTROL,
		.size = (uint16_t)request->size,
		.datagram = request->datagram,
		.header = { .kind = WIRE_REQUEST,
			    .op_count = 1,
			    .session_id = REQUEST_LOCAL_SESSION_ID,
			    .token = client->token,
			    .sequence = request->sequence },
	};

	if (request->recalled != 0) {
		made.size = write_recall(client, request, recall);
		made.datagram = recall;
	}
	return request_local_packet(client->shared, &made);
}

/* Sends a copy. Without memory or room in the mailbox it is lost, as on any way. */
static void send_copy(struct local_client *client, struct local_request *request, uint64_t now_ms)
{
	struct rte_mbuf *mbuf = make_packet(client, request);

	request->due_ms = now_ms + request->interval_ms;
	request->interval_ms *= 2;
	if (request->interval_ms > REQUEST_LOCAL_REPEAT_MS_MAX)
		request->interval_ms = REQUEST_LOCAL_REPEAT_MS_MAX;
	if (!mbuf)
		return;
	if (mailbox_send(client->shared->mailboxes, request->worker, request->worker, &mbuf, 1) ==
	    1) {
		request->is_ambiguous |= request->is_unanswered;
		request->is_unanswered = true;
	} else {
		rte_pktmbuf_free(mbuf);
	}
}

static void take_sequence(struct local_client *client, struct local_request *request,
			  uint64_t now_ms)
{
	client->sequence += client->sequence == UINT32_MAX ? 2 : 1;
	request->sequence = client->sequence;
	request->is_unanswered = false;
	request->is_ambiguous = false;
	if (request->recalled != 0)
		return;
	request->map_version = client->shared->route->map_version;
	request->opened_ms = now_ms;
}

static bool is_too_old(const struct local_client *client, const struct local_request *request)
{
	uint32_t oldest = request->recalled != 0 ? request->recalled : request->sequence;

	return request->sequence != 0 && client->sequence - oldest >= REQUEST_LOCAL_SPAN_MAX;
}

/* A free request if another sequence may be used; else NULL. */
static struct local_request *find_free(struct local_client *client)
{
	struct local_request *found = NULL;

	for (uint32_t i = 0; i < LOCAL_REQUESTS_MAX; i++) {
		if (is_too_old(client, &client->requests[i]))
			return NULL;
		if (client->requests[i].sequence == 0)
			found = &client->requests[i];
	}
	return found;
}

bool local_client_fits(const struct local_client *client, const struct wire_request_op *op)
{
	const struct core_shared *shared = client->shared;

	return WIRE_HEADER_SIZE + wire_request_op_size(op) <= shared->datagram_size_max &&
	       op->value_size <= shared->value_size_max;
}

int local_client_send(struct local_client *client, const struct wire_request_op *op,
		      uint64_t now_ms, local_done *done, void *context)
{
	const struct core_shared *shared = client->shared;
	struct local_request *request;

	if (!local_client_fits(client, op))
		return -EMSGSIZE;
	request = find_free(client);
	if (!request)
		return -EAGAIN;
	request->worker = shared->worker_of[wire_partition_of(op->key, op->key_size,
							      shared->partition_count)];
	request->deadline_ms =
		now_ms + (shared->route->keeps_copies ? REQUEST_LOCAL_FAILOVER_MS : LOCAL_DEADLINE_MS);
	request->interval_ms = REQUEST_LOCAL_REPEAT_MS;
	request->refused_wait_ms = REFUSED_WAIT_MS;
	request->recalled = 0;
	request->last_status = WIRE_RETRY;
	request->size = (uint32_t)(wire_request_op_write(request->datagram + WIRE_HEADER_SIZE, op) -
				   request->datagram);
	request->done = done;
	request->context = context;
	take_sequence(client, request, now_ms);
	client->open_count++;
	send_copy(client, request, now_ms);
	return 0;
}

uint32_t local_client_value_size_max(const struct local_client *client, uint32_t key_size)
{
	const struct core_shared *shared = client->shared;
	uint32_t room =
		shared->datagram_size_max - WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE - key_size;

	return room < shared->value_size_max ? room : shared->value_size_max;
}

uint32_t local_client_large_value_size_max(const struct local_client *client)
{
	return client->shared->large_value_size_max;
}

uint32_t local_client_partition_count(const struct local_client *client)
{
	return client->shared->partition_count;
}

/* ---- answers ---- */

static struct local_request *find_open(struct local_client *client,
				       const struct wire_header *header)
{
	if (header->session_id != REQUEST_LOCAL_SESSION_ID || header->token != client->token ||
	    header->sequence == 0)
		return NULL;
	for (uint32_t i = 0; i < LOCAL_REQUESTS_MAX; i++) {
		if (client->requests[i].sequence == header->sequence)
			return &client->requests[i];
	}
	return NULL;
}

/* The same datagram after a while. */
static void put_off(struct local_request *request, uint64_t now_ms, uint64_t wait_ms)
{
	request->is_unanswered = false;
	request->interval_ms = REQUEST_LOCAL_REPEAT_MS;
	request->due_ms = now_ms + wait_ms;
}

/* No copy of this sequence was executed or will be: a refusal stays, so the question needs another one. */
static void ask_anew(struct local_client *client, struct local_request *request, uint64_t now_ms)
{
	take_sequence(client, request, now_ms);
	put_off(request, now_ms, request->refused_wait_ms);
	if (request->refused_wait_ms < REFUSED_WAIT_MS_MAX)
		request->refused_wait_ms *= 2;
}

/* Takes the client flags off the end of the value. */
static void split_client_flags(const struct wire_reply_op *reply, struct local_answer *answer)
{
	if (!(reply->flags & WIRE_REPLY_CLIENT_FLAGS) || reply->value_size < WIRE_CLIENT_FLAGS_SIZE)
		return;
	answer->value_size -= WIRE_CLIENT_FLAGS_SIZE;
	answer->client_flags = wire_get_u32(answer->value + answer->value_size);
}

static void take_reply(struct local_client *client, struct local_request *request,
		       const struct wire_reply_op *reply, uint64_t now_ms)
{
	struct local_answer answer = {
		.outcome = LOCAL_ANSWERED,
		.status = reply->status,
		.version = reply->version,
		.value = reply->value,
		.value_size = reply->value_size,
	};

	split_client_flags(reply, &answer);
	request->last_status = reply->status;
	if (reply->status == WIRE_RETRY)
		put_off(request, now_ms, request_local_wait_ms(reply));
	else if (reply->status == WIRE_NOT_OWNER ||
		 (reply->status == WIRE_UNAVAILABLE && client->shared->route->keeps_copies))
		ask_anew(client, request, now_ms);
	else
		end_request(client, request, &answer);
}

/* The reply of a RECALL, which is no refusal. */
static void take_recalled(struct local_client *client, struct local_request *request,
			  struct wire_reply_op *reply, uint64_t now_ms)
{
	if (!wire_recall_conclude(reply, operation_of(request).opcode,
				  now_ms - request->opened_ms)) {
		give_up(client, request);
		return;
	}
	request->recalled = 0;
	if (reply->status == WIRE_RETRY) /* the write's own sequence is dropped from now on */
		take_sequence(client, request, now_ms);
	take_reply(client, request, reply, now_ms);
}

static void take_answer(struct local_client *client, const struct rte_mbuf *mbuf, uint64_t now_ms)
{
	const uint8_t *payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	size_t size = mbuf->data_len - PACKET_AT_UDP_PAYLOAD;
	struct local_request *request;
	struct wire_reply_op reply;
	struct wire_header header;

	if (!wire_header_read(payload, size, &header))
		return;
	request = find_open(client, &header);
	if (!request || !wire_reply_op_read(payload + WIRE_HEADER_SIZE, payload + size, &reply))
		return;
	if (request->recalled != 0 && !wire_status_is_refusal(reply.status))
		take_recalled(client, request, &reply, now_ms);
	else
		take_reply(client, request, &reply, now_ms);
}

static void take_answers(struct local_client *client, struct core *core, uint64_t now_ms)
{
	struct rte_mbuf *mbuf;

	for (uint32_t i = 0; i < ANSWERS_PER_POLL_MAX; i++) {
		if (rte_ring_sc_dequeue(core->local_answers, (void **)&mbuf) != 0)
			return;
		take_answer(client, mbuf, now_ms);
		rte_pktmbuf_free(mbuf);
	}
}

/* Whether time does something about it. */
static bool is_due(const struct local_request *request, uint64_t now_ms)
{
	return request->sequence != 0 &&
	       (now_ms >= request->due_ms || now_ms >= request->deadline_ms);
}

static bool needs_recall(const struct local_client *client, const struct local_request *request,
			 uint64_t now_ms)
{
	return request->recalled == 0 && request->is_unanswered &&
	       request_local_needs_recall(client->shared->route, request->map_version,
					  now_ms - request->opened_ms) &&
	       wire_opcode_rule(operation_of(request).opcode)->is_write;
}

static void repeat(struct local_client *client, struct local_request *request, uint64_t now_ms)
{
	if (needs_recall(client, request, now_ms)) {
		request->recalled = request->sequence;
		request->interval_ms = REQUEST_LOCAL_REPEAT_MS;
		take_sequence(client, request, now_ms);
	}
	send_copy(client, request, now_ms);
}

bool local_client_poll(struct local_client *client, uint64_t now_ms)
{
	for (uint32_t i = 0; i < client->shared->worker_count; i++)
		take_answers(client, client->shared->cores[i], now_ms);
	for (uint32_t i = 0; i < LOCAL_REQUESTS_MAX; i++) {
		struct local_request *request = &client->requests[i];

		if (!is_due(request, now_ms))
			continue;
		if (now_ms >= request->deadline_ms)
			give_up(client, request);
		else
			repeat(client, request, now_ms);
	}
	return client->open_count > 0;
}
