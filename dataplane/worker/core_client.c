/* SPDX-License-Identifier: BSD-3-Clause */
/* Parcels: open while they are filled, on their way, and kept until the last answer in them was read. */
#include "dataplane/worker/core_client.h"

#include <errno.h>
#include <rte_branch_prediction.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_recall.h"
#include "dataplane/worker/core_loop.h"
#include "dataplane/core/core_outbox.h"
#include "dataplane/worker/request_dispatch.h"
#include "dataplane/worker/request_forward.h"
#include "dataplane/core/request_local.h"
#include "storage/prng.h"

/* Parcels in use, and those of them that are being filled. */
#define PARCELS_MAX CORE_CLIENT_PARCELS_MAX
#define FILLING_MAX 32u

#define PLACES (2 * PARCELS_MAX) /* by sequence */

/* Refused by a node that is not the owner, or not any more: who is it will be known soon. */
#define REFUSED_WAIT_MS 5u

/* Whom the operations of a parcel are for. */
enum destination {
	TO_SELF = 0,                /* this worker, and reads of all partitions of this node */
	TO_WORKER = 1 << 24,        /* | worker: writes */
	TO_READ_AT_OWNER = 6 << 24, /* | worker: with copies, the reads of its partitions */
	TO_NODE = 2 << 24,          /* | node, with copies also the worker there: reads */
	TO_NODE_WORKER = 3 << 24, /* | node, worker there and worker here that it passes: writes */
	TO_NOBODY_YET = 4 << 24,  /* | partition: changes its owner */
};

struct core_parcel {
	struct core_parcel *next; /* that is free, or as open */
	uint64_t token;
	uint32_t sequence;
	uint32_t destination;
	uint32_t interval_ms;
	uint32_t map_version; /* when it was opened, ... */
	uint64_t opened_ms;   /* ... which was then */
	uint64_t sent_ms;     /* for the last time */
	uint64_t due_ms;
	uint16_t size;       /* of 'bytes' */
	uint16_t reply_size; /* that its answers are expected to take */
	uint8_t count;
	uint8_t held; /* questions that still need it */
	bool has_write;
	bool is_sent;
	bool is_unanswered; /* a copy is on its way */
	bool is_ambiguous;  /* so were two at a time: an answer may be to either */
	struct rte_mbuf *reply;
	struct core_question *questions[CORE_PARCEL_OPERATIONS_MAX];
	uint8_t *bytes; /* of the datagram */
};

struct core_client {
	struct core_client_world world;
	core_question_done *done;
	void *context;
	struct prng random;
	uint64_t token;
	uint32_t sequence;       /* of the last parcel */
	uint32_t wraps;          /* of 'sequence': tokens of askers change with it */
	uint32_t sequence_first; /* no parcel of this token before it is open */
	uint32_t open_count;     /* questions */
	uint32_t value_size;     /* that answers are likely to have */
	uint32_t filling_count;
	struct core_parcel *filling[FILLING_MAX];
	struct core_parcel *closed; /* full, not sent */
	struct core_parcel *free;
	size_t parcel_size;
	uint32_t made_count; /* parcels after so many were never used, and need not be resident */
	struct core_question *again;
	bool has_more; /* of these, to be asked at once */
	uint64_t looked_ms;
	struct core_parcel
		*places[PLACES]; /* by sequence: those that are sent and have no final answer */
	struct core_parcel parcels[PARCELS_MAX];
};

/* ---- the world ---- */

static const struct route_table *route_of(const struct core_client *client)
{
	return *client->world.route;
}

uint64_t core_client_now_ms(const struct core_client *client)
{
	return *client->world.now_ms;
}

static bool is_control(const struct core_client *client)
{
	return client->world.index == CORE_CLIENT_CONTROL;
}

uint32_t core_client_datagram_size(const struct core_client *client)
{
	return route_datagram_size(route_of(client), client->world.shared->datagram_size_max);
}

bool core_client_fits(const struct core_client *client, const struct wire_request_op *op)
{
	uint32_t room = core_client_datagram_size(client) - WIRE_HEADER_SIZE;

	return wire_request_op_size(op) <= room && WIRE_REPLY_OP_SIZE + op->value_size <= room &&
	       op->value_size <= client->world.shared->value_size_max;
}

static void send_by_core(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher)
{
	struct core *core = context;

	/* each packet makes one frame at most, and a question for a station */
	if (unlikely(core->tx_count + 2 > CORE_TX_MAX))
		core_transmit(core);
	if (dispatcher != core->index)
		core_hand_over(core, mbuf, &core_mail(mbuf)->view, MAIL_REQUEST, dispatcher);
	else
		request_dispatch(core, mbuf, &core_mail(mbuf)->view);
}

static void flush_core(void *context)
{
	request_flush(context);
}

struct core_client_world core_client_world_of(struct core *core)
{
	return (struct core_client_world){ .shared = core->shared,
					   .route = &core->route,
					   .now_ms = &core->now_ms,
					   .index = core->index,
					   .send = send_by_core,
					   .flush = flush_core,
					   .context = core };
}

/* ---- life ---- */

static uint64_t draw(struct core_client *client)
{
	uint64_t token = prng_next(&client->random);

	return token ? token : 1;
}

/* The last free parcel is replaced as long as there are new ones. */
static void add_parcel(struct core_client *client)
{
	if (client->free || client->made_count == PARCELS_MAX)
		return;
	client->free = &client->parcels[client->made_count];
	client->free->bytes = client->parcels[0].bytes + client->made_count++ * client->parcel_size;
}

int core_client_create(struct core_client **result, const struct core_client_world *world,
		       uint64_t seed, core_question_done *done, void *context)
{
	size_t size = world->shared->datagram_size_max;
	struct core_client *client = calloc(1, sizeof(*client));
	uint8_t *bytes = calloc(PARCELS_MAX, size); /* touched as far as it is needed */

	if (!client || !bytes) {
		free(client);
		free(bytes);
		return -ENOMEM;
	}
	client->world = *world;
	client->done = done;
	client->context = context;
	prng_init(&client->random, seed);
	client->token = draw(client);
	client->parcels[0].bytes = bytes;
	client->parcel_size = size;
	add_parcel(client);
	*result = client;
	return 0;
}

void core_client_destroy(struct core_client *client)
{
	if (!client)
		return;
	for (uint32_t i = 0; i < client->made_count; i++)
		rte_pktmbuf_free(client->parcels[i].reply);
	free(client->parcels[0].bytes);
	free(client);
}

/* ---- whom to ask ---- */

/* With copies a reply may have to wait for the backup, and only the owner knows. */
static uint32_t destination_of_read(const struct core_client *client, uint32_t worker)
{
	if (worker == client->world.index || !route_of(client)->keeps_copies)
		return TO_SELF;
	return TO_READ_AT_OWNER | worker;
}

static uint32_t destination_of(struct core_client *client, const struct wire_request_op *op,
			       bool is_write)
{
	const struct core_shared *shared = client->world.shared;
	const struct route_table *route = route_of(client);
	uint32_t partition = wire_partition_of(op->key, op->key_size, shared->partition_count);
	uint32_t worker = shared->worker_of[partition];
	uint32_t node = route->owners[partition];

	if (unlikely(route->access[partition] >= ROUTE_WRITES_PARKED))
		return TO_NOBODY_YET | partition;
	if (likely(node == route->self || node == WIRE_MAP_NO_OWNER))
		return !is_write                       ? destination_of_read(client, worker)
		       : worker != client->world.index ? TO_WORKER | worker
						       : TO_SELF;
	if (!is_write)
		return TO_NODE | node |
		       (route->keeps_copies ? partition % route->nodes[node].worker_count << 12
					    : 0);
	return TO_NODE_WORKER | node << 12 | partition % route->nodes[node].worker_count << 6 |
	       worker;
}

static bool is_remote(const struct core_parcel *parcel)
{
	return parcel->destination >> 24 == TO_NODE_WORKER >> 24;
}

/* ---- filling parcels ---- */

/* Bytes of a reply, with a value if it returns one. One that finds no room is asked for again, alone. */
static uint32_t reply_size_of(const struct core_client *client, const struct wire_request_op *op)
{
	const struct wire_opcode_rule *rule = wire_opcode_rule(op->opcode);

	return WIRE_REPLY_OP_SIZE + rule->number_size +
	       (rule->returns_value ? client->value_size + client->value_size / 4 : 0);
}

static bool has_room(const struct core_client *client, const struct core_parcel *parcel,
		     const struct wire_request_op *op)
{
	uint32_t size_max = core_client_datagram_size(client);

	return parcel->count < CORE_PARCEL_OPERATIONS_MAX &&
	       parcel->size + wire_request_op_size(op) <= size_max &&
	       parcel->reply_size + reply_size_of(client, op) <= size_max;
}

static void renew_token(struct core_client *client)
{
	client->token = draw(client);
	client->sequence_first = client->sequence;
}

/* A sequence that no open parcel has; those of one token only grow. */
static uint32_t next_sequence(struct core_client *client)
{
	do {
		if (unlikely(++client->sequence == 0)) {
			client->sequence = 1;
			client->wraps++;
			renew_token(client);
		}
	} while (client->places[client->sequence % PLACES]);
	while (client->sequence_first != client->sequence &&
	       !client->places[client->sequence_first % PLACES])
		client->sequence_first++;
	if (unlikely(client->sequence - client->sequence_first >= REQUEST_LOCAL_SPAN_MAX))
		renew_token(client);
	return client->sequence;
}

static struct core_parcel *open_parcel(struct core_client *client, uint32_t destination)
{
	struct core_parcel *parcel = client->free;
	uint8_t *bytes;

	if (unlikely(!parcel))
		return NULL;
	client->free = parcel->next;
	add_parcel(client);
	bytes = parcel->bytes;
	memset(parcel, 0, offsetof(struct core_parcel, questions));
	parcel->bytes = bytes;
	parcel->sequence = next_sequence(client);
	parcel->token = client->token;
	parcel->destination = destination;
	parcel->map_version = route_of(client)->map_version;
	parcel->opened_ms = core_client_now_ms(client);
	parcel->size = WIRE_HEADER_SIZE;
	parcel->reply_size = WIRE_HEADER_SIZE;
	parcel->interval_ms = REQUEST_LOCAL_REPEAT_MS;
	client->places[parcel->sequence % PLACES] = parcel;
	return parcel;
}

/* Nothing more is put into it. */
static void close_parcel(struct core_client *client, uint32_t index)
{
	struct core_parcel *parcel = client->filling[index];

	client->filling[index] = client->filling[--client->filling_count];
	parcel->next = client->closed;
	client->closed = parcel;
}

/* The one to 'destination' that has room, by its index; FILLING_MAX: none. */
static uint32_t find_filling(const struct core_client *client, uint32_t destination,
			     const struct wire_request_op *op)
{
	for (uint32_t i = 0; i < client->filling_count; i++) {
		if (client->filling[i]->destination == destination &&
		    likely(has_room(client, client->filling[i], op)))
			return i;
	}
	return FILLING_MAX;
}

static uint64_t serial_of(const struct core_parcel *parcel)
{
	return parcel->token ^ parcel->sequence;
}

uint32_t core_client_destination(struct core_client *client, const struct wire_request_op *op)
{
	return destination_of(client, op, wire_opcode_rule(op->opcode)->is_write);
}

uint64_t core_client_parcel(const struct core_client *client, uint32_t destination,
			    const struct wire_request_op *op)
{
	uint32_t index = find_filling(client, destination, op);

	return index < FILLING_MAX ? serial_of(client->filling[index]) : 0;
}

static void put_into(struct core_client *client, struct core_parcel *parcel,
		     struct core_question *question, const struct wire_request_op *op)
{
	question->outcome = CORE_OPEN;
	question->becomes = 0;
	question->parcel = parcel;
	question->at = parcel->size;
	parcel->reply_size = (uint16_t)(parcel->reply_size + reply_size_of(client, op));
	parcel->size =
		(uint16_t)(wire_request_op_write(parcel->bytes + parcel->size, op) - parcel->bytes);
	parcel->questions[parcel->count++] = question;
	parcel->held++;
	parcel->has_write |= question->is_write;
}

/* Full parcels to the same destination stay where they are until all are sent. */
static struct core_parcel *parcel_for(struct core_client *client, uint32_t destination,
				      const struct wire_request_op *op)
{
	uint32_t index = find_filling(client, destination, op);
	struct core_parcel *parcel;

	if (likely(index < FILLING_MAX))
		return client->filling[index];
	parcel = open_parcel(client, destination);
	if (unlikely(!parcel))
		return NULL;
	if (client->filling_count == FILLING_MAX)
		close_parcel(client, 0);
	client->filling[client->filling_count++] = parcel;
	return parcel;
}

static uint32_t silence_ms(const struct core_client *client)
{
	return route_of(client)->keeps_copies ? REQUEST_LOCAL_FAILOVER_MS : CORE_CLIENT_SILENCE_MS;
}

/* 'opcode' is asked for the first time. */
static void begin_time(const struct core_client *client, struct core_question *question,
		       uint8_t opcode)
{
	uint64_t now_ms = core_client_now_ms(client);

	question->is_write = wire_opcode_rule(opcode)->is_write;
	question->deadline_ms = now_ms + silence_ms(client);
	question->end_ms =
		is_control(client) ? question->deadline_ms : now_ms + CORE_CLIENT_DEADLINE_MS;
}

static void begin_question(struct core_client *client, struct core_parcel *parcel,
			   struct core_question *question, const struct wire_request_op *op)
{
	begin_time(client, question, op->opcode);
	question->unanswered = NULL;
	client->open_count++;
	put_into(client, parcel, question, op);
}

uint64_t core_client_ask(struct core_client *client, uint32_t destination,
			 struct core_question *question, const struct wire_request_op *op)
{
	struct core_parcel *parcel = parcel_for(client, destination, op);

	if (unlikely(!parcel))
		return 0;
	question->token = 0;
	question->is_alone = false;
	begin_question(client, parcel, question, op);
	return serial_of(parcel);
}

/* Nothing else is put into it. */
static struct core_parcel *open_alone(struct core_client *client, uint64_t token,
				      const struct wire_request_op *op)
{
	struct core_parcel *parcel = open_parcel(client, core_client_destination(client, op));

	if (unlikely(!parcel))
		return NULL;
	if (token != 0)
		parcel->token = token ^ client->wraps;
	parcel->next = client->closed;
	client->closed = parcel;
	return parcel;
}

bool core_client_ask_alone(struct core_client *client, struct core_question *question,
			   const struct wire_request_op *op, uint64_t token)
{
	struct core_parcel *parcel = open_alone(client, token, op);

	if (!parcel)
		return false;
	question->token = token;
	question->is_alone = true;
	begin_question(client, parcel, question, op);
	return true;
}

uint64_t core_client_draw_token(struct core_client *client)
{
	return draw(client);
}

/* ---- sending ---- */

/* The operation as it stands in its parcel. */
static struct wire_request_op operation_of(const struct core_question *question)
{
	const struct core_parcel *parcel = question->parcel;
	struct wire_request_op op = { 0 };

	wire_request_op_read(parcel->bytes + question->at, parcel->bytes + parcel->size, &op);
	return op;
}

/* The worker whose port and queue the parcel takes if it leaves the node; the same for all its copies. */
static uint32_t entry_worker(const struct core_client *client, const struct core_parcel *parcel)
{
	const struct core_shared *shared = client->world.shared;
	struct wire_request_op op;

	if (client->world.index < shared->worker_count)
		return client->world.index;
	op = operation_of(parcel->questions[0]);
	return shared->worker_of[wire_partition_of(op.key, op.key_size, shared->partition_count)];
}

/* The core that dispatches a copy. One that is no worker cannot forward, so it keeps only reads that the routes of this turn serve here. */
static uint32_t dispatcher_of(const struct core_client *client, const struct core_parcel *parcel,
			      uint32_t worker)
{
	if (unlikely(parcel->destination >> 24 == TO_READ_AT_OWNER >> 24))
		return parcel->destination & 0xff;
	return parcel->destination == TO_SELF && !parcel->is_sent && !is_control(client)
		       ? client->world.index
		       : worker;
}

static struct rte_mbuf *make_packet(const struct core_client *client,
				    const struct core_parcel *parcel, uint32_t worker)
{
	const struct request_local request = {
		.worker = worker,
		.port = is_control(client) ? REQUEST_LOCAL_CONTROL
					   : request_local_port(client->world.index),
		.size = parcel->size,
		.datagram = parcel->bytes,
		.header = { .kind = WIRE_REQUEST,
			    .op_count = parcel->count,
			    .session_id = REQUEST_LOCAL_SESSION_ID,
			    .token = parcel->token,
			    .sequence = parcel->sequence },
	};

	return request_local_packet(client->world.shared, &request);
}

/* Without memory it is lost, as on any way. */
static void transmit(struct core_client *client, struct core_parcel *parcel)
{
	uint32_t worker = entry_worker(client, parcel);
	uint32_t dispatcher = dispatcher_of(client, parcel, worker);
	struct rte_mbuf *mbuf = make_packet(client, parcel, worker);

	parcel->is_sent = true;
	parcel->sent_ms = core_client_now_ms(client);
	parcel->due_ms = parcel->sent_ms + parcel->interval_ms;
	parcel->interval_ms *= 2;
	if (parcel->interval_ms > REQUEST_LOCAL_REPEAT_MS_MAX)
		parcel->interval_ms = REQUEST_LOCAL_REPEAT_MS_MAX;
	if (unlikely(!mbuf))
		return;
	parcel->is_ambiguous |= parcel->is_unanswered;
	parcel->is_unanswered = true;
	client->world.send(client->world.context, mbuf, dispatcher);
}

/* ---- answers ---- */

static void release(struct core_client *client, struct core_parcel *parcel)
{
	if (--parcel->held > 0)
		return;
	rte_pktmbuf_free(parcel->reply);
	parcel->reply = NULL;
	parcel->next = client->free;
	client->free = parcel;
}

static void ask_again(struct core_client *client, struct core_question *question, uint64_t wait_ms)
{
	client->has_more |= wait_ms == 0;
	question->due_ms = core_client_now_ms(client) + wait_ms;
	question->next = client->again;
	client->again = question;
}

/* The question is its write again. */
static void end_recall(struct core_client *client, struct core_question *question)
{
	release(client, question->parcel);
	question->parcel = question->unanswered;
	question->at = question->unanswered_at;
	question->unanswered = NULL;
	question->is_write = true;
}

static void finish(struct core_client *client, struct core_question *question,
		   enum core_outcome outcome)
{
	if (unlikely(question->unanswered)) {
		end_recall(client, question);
		outcome = CORE_UNKNOWN;
	}
	question->outcome = (uint8_t)outcome;
	question->becomes = client->done(client->context, question);
	if (likely(question->becomes == 0)) {
		client->open_count--;
		return;
	}
	question->outcome = CORE_OPEN;
	begin_time(client, question, question->becomes);
	ask_again(client, question, 0);
}

static uint32_t partition_of(const struct core_client *client, const struct core_question *question)
{
	const struct wire_request_op op = operation_of(question);

	return wire_partition_of(op.key, op.key_size, client->world.shared->partition_count);
}

/* Whether somebody is there who can do it, by the routes of this turn. */
static bool has_owner(const struct core_client *client, const struct core_question *question)
{
	const struct route_table *route = route_of(client);
	uint16_t node = route->owners[partition_of(client, question)];

	return node != WIRE_MAP_NO_OWNER &&
	       (node == route->self || request_forward_reaches(&route->peers[node]));
}

/* Its owner lives, and puts it off. */
static void note_sign(const struct core_client *client, struct core_question *question)
{
	question->deadline_ms =
		MIN(core_client_now_ms(client) + silence_ms(client), question->end_ms);
}

/* Put off or refused: not executed. */
static void take_refusal(struct core_client *client, struct core_question *question,
			 uint64_t wait_ms)
{
	if (core_client_now_ms(client) + wait_ms >= question->deadline_ms)
		finish(client, question, CORE_NOT_APPLIED);
	else
		ask_again(client, question, wait_ms);
}

/* What answers are likely to take: a moving average that is quick to grow. */
static void learn_value_size(struct core_client *client, const struct core_question *question)
{
	uint32_t size = question->reply.value_size;

	if (!wire_opcode_rule(question->reply.opcode)->returns_value ||
	    question->reply.status != WIRE_OK || wire_opcode_is_part(question->reply.opcode))
		return;
	client->value_size = size > client->value_size
				     ? (client->value_size + size + 1) / 2
				     : client->value_size - (client->value_size - size) / 16;
}

/* Makes the reply of a RECALL that of its write. False: the outcome stays unknown. */
static bool take_recalled(struct core_client *client, struct core_question *question)
{
	const struct core_parcel *write = question->unanswered;
	struct wire_reply_op *reply = &question->reply;
	struct wire_request_op op = { 0 };

	wire_request_op_read(write->bytes + question->unanswered_at, write->bytes + write->size,
			     &op);
	if (!wire_recall_conclude(reply, wire_meta_opcode(&op),
				  core_client_now_ms(client) - write->opened_ms))
		return false;
	reply->opcode = op.opcode;
	reply->value = memcpy(question->number, reply->value, sizeof(question->number));
	end_recall(client, question);
	return true;
}

static void take_reply(struct core_client *client, struct core_question *question)
{
	const struct wire_reply_op *reply = &question->reply;

	if (unlikely(question->unanswered) && !wire_status_is_refusal(reply->status) &&
	    !take_recalled(client, question)) {
		finish(client, question, CORE_UNKNOWN);
		return;
	}
	switch (reply->status) {
	case WIRE_RETRY:
		note_sign(client, question);
		take_refusal(client, question, request_local_wait_ms(reply));
		break;
	case WIRE_NOT_OWNER:
		/* two nodes may each think for a while that the other one has it */
		if (has_owner(client, question))
			note_sign(client, question);
		take_refusal(client, question, REFUSED_WAIT_MS);
		break;
	case WIRE_UNAVAILABLE:
		if ((is_control(client) && !route_of(client)->keeps_copies) ||
		    route_of(client)->is_lost[partition_of(client, question)])
			core_question_limit(question, 0);
		take_refusal(client, question, REFUSED_WAIT_MS);
		break;
	case WIRE_TOO_LARGE:
		/* perhaps only beside the others: then its answer teaches how much they take */
		if (!question->is_write && !question->is_alone && question->parcel->count > 1) {
			question->is_alone = true;
			ask_again(client, question, 0);
			break;
		}
		/* fall through */
	default:
		learn_value_size(client, question);
		finish(client, question, CORE_ANSWERED);
	}
}

/* Whether the node remembers nothing of the request, and another copy may be on its way: it must be asked by the same bytes. */
static bool is_open_still(const struct core_parcel *parcel)
{
	if (!parcel->has_write || !(parcel->is_ambiguous || is_remote(parcel)))
		return false;
	for (uint32_t i = 0; i < parcel->count; i++) {
		if (parcel->questions[i]->is_write &&
		    parcel->questions[i]->reply.status != WIRE_RETRY)
			return false;
	}
	return true;
}

/* One answer for each question; or one for the whole request, which is a mistake of this node. */
static bool read_replies(const struct core_parcel *parcel, const uint8_t *payload, size_t size)
{
	const uint8_t *at = payload + WIRE_HEADER_SIZE;
	bool is_refused = payload[WIRE_AT_OP_COUNT] != parcel->count;

	for (uint32_t i = 0; i < parcel->count && at; i++) {
		at = wire_reply_op_read(is_refused ? payload + WIRE_HEADER_SIZE : at,
					payload + size, &parcel->questions[i]->reply);
	}
	return at != NULL;
}

static void settle(struct core_client *client, struct core_parcel *parcel)
{
	client->places[parcel->sequence % PLACES] = NULL;
	parcel->held++; /* until all were told */
	for (uint32_t i = 0; i < parcel->count; i++)
		take_reply(client, parcel->questions[i]);
	release(client, parcel);
}

static struct core_parcel *find_parcel(const struct core_client *client,
				       const struct wire_header *header)
{
	struct core_parcel *parcel = client->places[header->sequence % PLACES];

	return parcel && parcel->is_sent && parcel->sequence == header->sequence &&
			       parcel->token == header->token
		       ? parcel
		       : NULL;
}

void core_client_answer(struct core_client *client, struct rte_mbuf *mbuf)
{
	const uint8_t *payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	size_t size = mbuf->data_len - PACKET_AT_UDP_PAYLOAD;
	struct core_parcel *parcel;
	struct wire_header header;

	parcel = wire_header_read(payload, size, &header) ? find_parcel(client, &header) : NULL;
	if (!parcel || !read_replies(parcel, payload, size)) {
		rte_pktmbuf_free(mbuf);
		return;
	}
	parcel->is_unanswered = false;
	if (unlikely(is_open_still(parcel))) {
		for (uint32_t i = 0; i < parcel->count; i++)
			note_sign(client, parcel->questions[i]);
		parcel->interval_ms = REQUEST_LOCAL_REPEAT_MS;
		parcel->due_ms = core_client_now_ms(client) +
				 request_local_wait_ms(&parcel->questions[0]->reply);
		rte_pktmbuf_free(mbuf);
		return;
	}
	parcel->reply = mbuf;
	settle(client, parcel);
}

/* ---- time ---- */

static void give_up(struct core_client *client, struct core_parcel *parcel)
{
	bool is_known = !parcel->is_unanswered && !parcel->is_ambiguous;

	client->places[parcel->sequence % PLACES] = NULL;
	parcel->held++;
	for (uint32_t i = 0; i < parcel->count; i++) {
		struct core_question *question = parcel->questions[i];

		finish(client, question,
		       is_known || !question->is_write ? CORE_NOT_APPLIED : CORE_UNKNOWN);
	}
	release(client, parcel);
}

/* Whether the parcel's writes may wait for a node that does not own them any more. */
static bool has_successor(struct core_client *client, const struct core_parcel *parcel)
{
	return parcel->has_write && parcel->is_unanswered &&
	       request_local_needs_recall(route_of(client), parcel->map_version,
					  core_client_now_ms(client) - parcel->opened_ms);
}

static void recall_all(struct core_client *client, struct core_parcel *parcel)
{
	client->places[parcel->sequence % PLACES] = NULL;
	for (uint8_t i = 0; i < parcel->count; i++) {
		struct core_question *question = parcel->questions[i];

		if (question->is_write) {
			parcel->held++;
			question->unanswered = parcel;
			question->unanswered_at = question->at;
			question->unanswered_index = i;
			question->is_write = false;
		}
		ask_again(client, question, 0);
	}
}

static void look_at_parcels(struct core_client *client)
{
	uint64_t now_ms = core_client_now_ms(client);

	for (uint32_t i = 0; i < PLACES; i++) {
		struct core_parcel *parcel = client->places[i];

		if (!parcel || !parcel->is_sent)
			continue;
		if (now_ms >= parcel->questions[0]->deadline_ms) {
			/* the answer to a write that has just left tells more than "unknown" */
			if (!parcel->has_write || !parcel->is_unanswered ||
			    now_ms >= parcel->sent_ms + REQUEST_LOCAL_REPEAT_MS)
				give_up(client, parcel);
			continue;
		}
		if (now_ms < parcel->due_ms)
			continue;
		if (has_successor(client, parcel))
			recall_all(client, parcel);
		else
			transmit(client, parcel);
	}
}

/* What follows 'op', on the same key. */
static struct wire_request_op successor(const struct wire_request_op *op, uint8_t opcode)
{
	struct wire_request_op next = { .opcode = opcode,
					.key = op->key,
					.key_size = op->key_size };

	if (opcode == WIRE_TOUCH) {
		next.flags = op->flags & (WIRE_HAS_TTL | WIRE_TTL_SECONDS | WIRE_BY_CAS);
		next.ttl_ms = op->ttl_ms;
	}
	return next;
}

static struct wire_request_op recall_of(const struct core_question *question,
					uint8_t value[WIRE_RECALL_SIZE])
{
	const struct wire_request_op write = operation_of(question);
	const struct wire_recall recall = { question->parcel->token, REQUEST_LOCAL_SESSION_ID,
					    question->parcel->sequence, question->unanswered_index,
					    write.opcode };

	return wire_recall_operation(&write, &recall, value);
}

/* Puts the question into another parcel. False: there is none. */
static bool move_question(struct core_client *client, struct core_question *question)
{
	struct wire_request_op op = operation_of(question);
	struct core_parcel *before = question->parcel;
	uint8_t recall[WIRE_RECALL_SIZE];
	struct core_parcel *parcel;

	if (question->becomes)
		op = successor(&op, question->becomes);
	else if (question->unanswered == before)
		op = recall_of(question, recall);
	parcel = question->is_alone ? open_alone(client, question->token, &op)
				    : parcel_for(client, core_client_destination(client, &op), &op);
	if (!parcel)
		return false;
	put_into(client, parcel, question, &op);
	release(client, before);
	return true;
}

static void look_at_questions(struct core_client *client)
{
	struct core_question *question = client->again;
	uint64_t now_ms = core_client_now_ms(client);

	client->has_more = false;
	client->again = NULL;
	while (question) {
		struct core_question *next = question->next;

		if (now_ms >= question->deadline_ms) {
			finish(client, question, CORE_NOT_APPLIED);
		} else if (now_ms < question->due_ms || !move_question(client, question)) {
			question->next = client->again;
			client->again = question;
		}
		question = next;
	}
}

/* ---- turns ---- */

static void send_filled(struct core_client *client, enum core_client_whom whom)
{
	for (uint32_t i = client->filling_count; i-- > 0;) {
		uint32_t destination = client->filling[i]->destination;

		if (whom == CORE_CLIENT_ALL || destination == TO_SELF)
			close_parcel(client, i);
	}
	while (client->closed) {
		struct core_parcel *parcel = client->closed;

		client->closed = parcel->next;
		transmit(client, parcel);
	}
	if (client->world.flush)
		client->world.flush(client->world.context);
}

void core_client_send(struct core_client *client, enum core_client_whom whom)
{
	send_filled(client, whom);
	while (unlikely(client->has_more)) {
		look_at_questions(client);
		send_filled(client, whom);
	}
}

void core_client_poll(struct core_client *client)
{
	if (client->open_count == 0)
		return;
	if (core_client_now_ms(client) != client->looked_ms) {
		client->looked_ms = core_client_now_ms(client);
		look_at_parcels(client);
	}
	if (client->again)
		look_at_questions(client);
}

/* ---- what askers see ---- */

uint32_t core_client_open(const struct core_client *client)
{
	return client->open_count;
}

bool core_client_is_full(const struct core_client *client)
{
	return !client->free;
}

void core_question_limit(struct core_question *question, uint64_t end_ms)
{
	question->end_ms = MIN(question->end_ms, end_ms);
	question->deadline_ms = MIN(question->deadline_ms, end_ms);
}

const uint8_t *core_question_key(const struct core_question *question, uint32_t *size)
{
	const struct wire_request_op op = operation_of(question);

	*size = op.key_size;
	return op.key;
}

const uint8_t *core_question_value(const struct core_question *question, uint32_t *size)
{
	const struct wire_request_op op = operation_of(question);

	*size = op.value_size;
	return op.value;
}

void core_question_end(struct core_client *client, struct core_question *question)
{
	release(client, question->parcel);
	question->parcel = NULL;
}
