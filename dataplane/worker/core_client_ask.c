/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses whom to ask, and fills parcels. */
#include "dataplane/worker/core_client_ask.h"

#include <rte_branch_prediction.h>
#include <string.h>

#include "dataplane/core/request_local.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"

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
	client->token = core_client_draw(client);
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

void core_client_close_parcel(struct core_client *client, uint32_t index)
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

void core_client_put_into(struct core_client *client, struct core_parcel *parcel,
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
	return parcel;
}

uint32_t core_client_silence_ms(const struct core_client *client)
{
	return route_of(client)->keeps_copies ? REQUEST_LOCAL_FAILOVER_MS : CORE_CLIENT_SILENCE_MS;
}

void core_client_begin_time(const struct core_client *client, struct core_question *question,
			    uint8_t opcode)
{
	uint64_t now_ms = core_client_now_ms(client);

	question->is_write = wire_opcode_rule(opcode)->is_write;
	question->deadline_ms = now_ms + core_client_silence_ms(client);
	question->end_ms =
		is_control(client) ? question->deadline_ms : now_ms + CORE_CLIENT_DEADLINE_MS;
}

static void begin_question(struct core_client *client, struct core_parcel *parcel,
			   struct core_question *question, const struct wire_request_op *op)
{
	core_client_begin_time(client, question, op->opcode);
	question->unanswered = NULL;
	client->open_count++;
	core_client_put_into(client, parcel, question, op);
}

uint64_t core_client_ask(struct core_client *client, uint32_t destination,
			 struct core_question *question, const struct wire_request_op *op)
{
	struct core_parcel *parcel = core_client_parcel_for(client, destination, op);

	if (unlikely(!parcel))
		return 0;
	question->token = 0;
	question->is_alone = false;
	begin_question(client, parcel, question, op);
	return serial_of(parcel);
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
	struct core_parcel *parcel = core_client_open_alone(client, token, op);

	if (!parcel)
		return false;
	question->token = token;
	question->is_alone = true;
	begin_question(client, parcel, question, op);
	return true;
}

uint64_t core_client_draw_token(struct core_client *client)
{
	return core_client_draw(client);
}
