/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses whom to ask, and fills parcels. */
#include "dataplane/own_client/core_client_ask.h"

#include <rte_branch_prediction.h>
#include <string.h>

#include "dataplane/core/request_local.h"
#include "dataplane/own_client/core_client_deadline.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_terms.h"

/* ---- whom to ask ---- */

/* With copies a reply may have to wait for the backup, and only the owner knows. */
static uint32_t destination_of_read(const struct core_client *client, uint32_t worker)
{
	if (worker == client->world.index || !route_of(client)->keeps_copies)
		return TO_SELF;
	return TO_READ_AT_OWNER | worker;
}

static inline uint32_t destination_of(const struct core_client *client, uint32_t partition,
				      bool is_write)
{
	const struct core_shared *shared = client->world.shared;
	const struct route_table *route = route_of(client);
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

/* ---- filling parcels ---- */

/* Bytes of a reply, with a value if it returns one. One that finds no room is asked for again, alone. */
static uint32_t reply_size_of(const struct core_client *client, const struct wire_request_op *op)
{
	const struct wire_opcode_rule *rule = wire_opcode_rule(op->opcode);

	if (unlikely(op->opcode == WIRE_GET_PART))
		return WIRE_REPLY_OP_SIZE + wire_get_part_read(op->value).size;
	if (unlikely(op->opcode == WIRE_META) && wire_meta_opcode(op) == WIRE_GET)
		return WIRE_REPLY_OP_SIZE + rule->number_size + client->value_room;
	return WIRE_REPLY_OP_SIZE + rule->number_size +
	       (rule->returns_value ? client->value_room : 0);
}

static bool has_room(const struct core_client *client, const struct core_parcel *parcel,
		     const struct wire_request_op *op)
{
	uint32_t size_max =
		route_datagram_size(route_of(client), client->world.shared->datagram_size_max);

	return parcel->count < CORE_PARCEL_OPERATIONS_MAX &&
	       parcel->size + wire_request_op_size(op) <= size_max &&
	       parcel->reply_size + reply_size_of(client, op) <= size_max;
}

static void renew_token(struct core_client *client)
{
	client->token = core_client_draw(client) | WIRE_TOKEN_IS_SHARED;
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
	client->used_count++;
	core_client_add_parcel(client);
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

void core_client_renumber(struct core_client *client, struct core_parcel *parcel)
{
	assert(!parcel->is_sent);
	client->places[parcel->sequence % PLACES] = NULL;
	parcel->sequence = next_sequence(client);
	client->places[parcel->sequence % PLACES] = parcel;
}

void core_client_close_parcel(struct core_client *client, uint32_t index)
{
	struct core_parcel *parcel = client->filling[index];

	parcel->takes_followers = false;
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

static uint32_t partition_of(const struct core_client *client, const struct wire_request_op *op)
{
	return core_partition_of(client->world.shared, op->key, op->key_size);
}

uint32_t core_client_destination(struct core_client *client, const struct wire_request_op *op)
{
	return destination_of(client, partition_of(client, op),
			      wire_opcode_rule(op->opcode)->is_write);
}

void core_client_put_into(struct core_client *client, struct core_parcel *parcel,
			  struct core_question *question, const struct wire_request_op *op)
{
	question->outcome = CORE_OPEN;
	question->becomes = 0;
	question->parcel = parcel;
	question->at = parcel->size;
	parcel->reply_size = (uint16_t)(parcel->reply_size + reply_size_of(client, op));
	if (unlikely(op->opcode == WIRE_PUT_PART))
		memcpy(mempcpy(wire_request_op_write_head(parcel->bytes + parcel->size, op),
			       op->key, op->key_size),
		       op->value, WIRE_PUT_PART_SIZE);
	else
		wire_request_op_write(parcel->bytes + parcel->size, op);
	parcel->size = (uint16_t)(parcel->size + wire_request_op_size(op));
	parcel->questions[parcel->count++] = question;
	parcel->held++;
	parcel->has_write |= question->is_write;
}

struct core_parcel *core_client_parcel_for(struct core_client *client, uint32_t destination,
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
		core_client_close_parcel(client, 0);
	client->filling[client->filling_count++] = parcel;
	parcel->takes_followers = true;
	return parcel;
}

/* ---- asking ---- */

static void begin_question(struct core_client *client, struct core_question *question,
			   uint8_t opcode, uint32_t partition)
{
	core_client_begin_time(client, question, opcode, partition);
	question->unanswered = NULL;
	question->refusal_count = 0;
	client->open_count++;
}

void core_client_ask_again(struct core_client *client, struct core_question *question,
			   uint64_t delay_ms)
{
	client->has_more |= delay_ms == 0;
	question->due_ms = core_client_now_ms(client) + delay_ms;
	question->next = client->again;
	client->again = question;
}

static bool is_silent(const struct core_client *client, uint32_t partition)
{
	return unlikely(client->probe_count > 0) && client->probes[partition].question.parcel &&
	       client->probes[partition].epoch == route_of(client)->epochs[partition];
}

bool core_client_keep(struct core_client *client, struct core_question *question,
		      const struct wire_request_op *op)
{
	if (!client->keeping || !has_room(client, client->keeping, op)) {
		client->keeping = open_parcel(client, TO_NOBODY_YET);
		if (!client->keeping)
			return false;
		client->places[client->keeping->sequence % PLACES] = NULL;
	}
	question->token = 0;
	question->is_alone = false;
	question->reply =
		(struct wire_reply_op){ .opcode = op->opcode, .status = WIRE_UNAVAILABLE };
	core_client_put_into(client, client->keeping, question, op);
	return true;
}

/* The question goes into its parcel at once, so that others can follow it. */
void core_client_ask_kept(struct core_client *client, struct core_question *question)
{
	const struct wire_request_op op = core_client_operation_of(question);
	const uint32_t partition = partition_of(client, &op);
	struct core_parcel *kept = question->parcel, *parcel = NULL;

	begin_question(client, question, op.opcode, partition);
	if (is_silent(client, partition))
		core_question_limit(question, 0);
	else
		parcel = core_client_parcel_for(
			client, destination_of(client, partition, question->is_write), &op);
	if (!parcel) {
		core_client_ask_again(client, question, 0);
		return;
	}
	core_client_put_into(client, parcel, question, &op);
	core_client_release(client, kept);
	client->has_more = true;
}

static void ask_with_others(struct core_client *client, struct core_parcel *parcel,
			    uint32_t partition, struct core_question *question,
			    const struct wire_request_op *op)
{
	question->token = 0;
	question->is_alone = false;
	begin_question(client, question, op->opcode, partition);
	core_client_put_into(client, parcel, question, op);
}

__attribute__((flatten)) bool core_client_ask_in(struct core_client *client,
						 struct core_parcel *parcel, uint32_t partition,
						 struct core_question *question,
						 const struct wire_request_op *op)
{
	if (parcel->destination != destination_of(client, partition, true) ||
	    !has_room(client, parcel, op) || is_silent(client, partition))
		return false;
	ask_with_others(client, parcel, partition, question, op);
	return true;
}

/* The question is for a silent partition. It ends at the next core_client_send(), without having been sent. */
static __attribute__((noinline)) bool ask_in_vain(struct core_client *client,
						  struct core_question *question,
						  const struct wire_request_op *op)
{
	if (!core_client_keep(client, question, op))
		return false;
	core_client_ask_kept(client, question);
	return true;
}

__attribute__((flatten)) bool core_client_ask(struct core_client *client, uint32_t hash,
					      struct core_question *question,
					      const struct wire_request_op *op)
{
	uint32_t partition = hash & (client->world.shared->partition_count - 1);
	bool is_write = wire_opcode_rule(op->opcode)->is_write;
	struct core_parcel *parcel;

	if (is_silent(client, partition))
		return ask_in_vain(client, question, op);
	parcel = core_client_parcel_for(client, destination_of(client, partition, is_write), op);
	if (unlikely(!parcel))
		return false;
	ask_with_others(client, parcel, partition, question, op);
	return true;
}

struct core_parcel *core_client_open_alone(struct core_client *client, uint64_t token,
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
	uint32_t partition = partition_of(client, op);
	struct core_parcel *parcel;

	if (is_silent(client, partition))
		return ask_in_vain(client, question, op);
	parcel = core_client_open_alone(client, token, op);
	if (!parcel)
		return false;
	question->token = token;
	question->is_alone = true;
	begin_question(client, question, op->opcode, partition);
	core_client_put_into(client, parcel, question, op);
	return true;
}
