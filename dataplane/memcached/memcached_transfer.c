/* SPDX-License-Identifier: BSD-3-Clause */
/* Windows of parts. */
#include "dataplane/memcached/memcached_transfer.h"

#include <stdlib.h>

#include "dataplane/memcached/memcached_expiry.h"
#include "dataplane/wire/wire_part.h"

#define VALUE_END "\r\n"
#define VALUE_END_SIZE 2u
/* Uploads of one value that may be lost to moves, however long each of them took. */
#define LOST_UPLOADS_MAX 8u

static_assert(MEMCACHED_TRANSFER_PARTS_MAX == 32, "a bit for each");

static uint32_t smaller(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

static struct memcached_host *host_of(const struct memcached_transfer *transfer)
{
	return transfer->session->host;
}

/* ---- memory ---- */

/* A value that has all memory for itself may be of any size. */
static bool make_room(struct memcached_transfer *transfer, uint32_t total)
{
	struct memcached_host *host = host_of(transfer);
	uint64_t size = (uint64_t)total + transfer->added_size + VALUE_END_SIZE;

	if (host->large_size == transfer->added_size ||
	    host->large_size + size <= host->large_size_max)
		transfer->bytes = malloc(size);
	if (!transfer->bytes) {
		host->lacks_memory = true;
		return false;
	}
	host->large_size += size;
	transfer->room = (uint32_t)size;
	transfer->total = total;
	return true;
}

static void drop_bytes(struct memcached_transfer *transfer)
{
	if (!transfer->bytes)
		return;
	host_of(transfer)->large_size -= transfer->room;
	free(transfer->bytes);
	transfer->bytes = NULL;
}

static struct memcached_transfer *create(struct memcached_session *session, const uint8_t *key,
					 uint32_t key_size)
{
	struct memcached_transfer *transfer = calloc(1, sizeof(*transfer));

	if (!transfer)
		return NULL;
	transfer->session = session;
	memcpy(transfer->key, key, key_size);
	transfer->op.key = transfer->key;
	transfer->op.key_size = (uint16_t)key_size;
	return transfer;
}

/* ---- the client's bytes ---- */

struct memcached_transfer *memcached_transfer_begin_store(struct memcached_session *session,
							  const struct wire_request_op *op,
							  const struct memcached_command *command)
{
	struct memcached_transfer *transfer = create(session, op->key, op->key_size);

	if (!transfer)
		return NULL;
	if (!make_room(transfer, command->value_size)) {
		free(transfer);
		return NULL;
	}
	transfer->op = *op;
	transfer->op.key = transfer->key;
	transfer->is_store = true;
	transfer->is_total_known = true;
	transfer->missing = command->value_size + VALUE_END_SIZE;
	transfer->client_flags = command->client_flags;
	transfer->part_size =
		wire_put_part_room(session->host->core->shared->datagram_size_max, op->key_size);
	return transfer;
}

void memcached_transfer_attach(struct memcached_transfer *transfer, struct memcached_entry *entry)
{
	transfer->entry = entry;
	entry->transfer = transfer;
	entry->is_large = true;
	/* in case it is never asked */
	entry->question.outcome = CORE_ANSWERED;
	entry->question.reply = (struct wire_reply_op){ .opcode = transfer->op.opcode };
	transfer->session->large_count++;
	transfer->session->store = transfer;
}

size_t memcached_transfer_fill(struct memcached_transfer *transfer, const uint8_t *bytes,
			       size_t size)
{
	uint8_t *end = transfer->bytes + transfer->total + VALUE_END_SIZE;

	if (size > transfer->missing)
		size = transfer->missing;
	if (size == 0)
		return 0;
	memcpy(end - transfer->missing, bytes, size);
	transfer->missing -= (uint32_t)size;
	if (transfer->missing == 0 &&
	    memcmp(transfer->bytes + transfer->total, VALUE_END, VALUE_END_SIZE) != 0)
		transfer->entry->refusal = MEMCACHED_BAD_DATA;
	return size;
}

bool memcached_transfer_is_filling(const struct memcached_transfer *transfer)
{
	return transfer->missing > 0 && transfer->session->first == transfer->entry;
}

/* ---- asking ---- */

/* Waits for what others use: nothing of its own will wake the session. Returns false. */
static bool starve(const struct memcached_transfer *transfer)
{
	transfer->session->is_starved |= transfer->open == 0;
	return false;
}

static bool ask(const struct memcached_transfer *transfer, struct core_question *question,
		const struct wire_request_op *op)
{
	uint64_t token = transfer->upload ? transfer->upload->token : 0;

	if (!core_client_ask_alone(host_of(transfer)->client, question, op, token))
		return starve(transfer);
	transfer->session->open_count++;
	transfer->session->parcel = 0;
	return true;
}

/* The request for 'size' bytes at 'offset', or with them. */
static struct wire_request_op part_op(const struct memcached_transfer *transfer, uint32_t offset,
				      uint32_t size)
{
	uint8_t *value = host_of(transfer)->scratch;
	struct wire_request_op op = { .key = transfer->key,
				      .key_size = transfer->op.key_size,
				      .value = value };

	if (transfer->is_store) {
		const struct wire_put_part put = { transfer->upload->number, transfer->total,
						   offset, (uint16_t)transfer->part_size };

		op.opcode = WIRE_PUT_PART;
		op.value_size = WIRE_PUT_PART_SIZE + size;
		wire_put_part_write(value, &put);
		memcpy(value + WIRE_PUT_PART_SIZE, transfer->bytes + offset, size);
	} else {
		const struct wire_get_part get = { offset, size };

		op.opcode = WIRE_GET_PART;
		op.flags = transfer->is_total_known ? WIRE_HAS_VERSION : WIRE_CLIENT_FLAGS;
		op.version = transfer->version;
		op.value_size = WIRE_GET_PART_SIZE;
		wire_get_part_write(value, &get);
	}
	return op;
}

static bool ask_part(struct memcached_transfer *transfer, uint32_t offset, uint32_t size)
{
	const struct wire_request_op op = part_op(transfer, offset, size);
	uint32_t i = (uint32_t)__builtin_ctz(~transfer->open);
	struct memcached_part *part = &transfer->parts[i];

	if (host_of(transfer)->part_count >= MEMCACHED_PARTS_MAX)
		return starve(transfer);
	part->question.is_part = true;
	part->transfer = transfer;
	part->offset = offset;
	part->size = size;
	if (!ask(transfer, &part->question, &op))
		return false;
	transfer->open |= UINT32_C(1) << i;
	host_of(transfer)->part_count++;
	return true;
}

static void ask_parts(struct memcached_transfer *transfer)
{
	while (transfer->next < transfer->total && ~transfer->open != 0) {
		uint32_t size = smaller(transfer->total - transfer->next, transfer->part_size);

		if (!ask_part(transfer, transfer->next, size))
			return;
		transfer->next += size;
	}
}

/* ---- answers ---- */

static void refuse(const struct memcached_transfer *transfer, enum memcached_result refusal)
{
	transfer->entry->refusal = (uint8_t)refusal;
}

/* The first part tells how large the value is, and of which version. False: there is no memory, now. */
static bool learn(struct memcached_transfer *transfer, const struct wire_reply_op *reply,
		  uint32_t total, uint32_t part_size)
{
	transfer->version = reply->version;
	transfer->part_size = part_size;
	transfer->next = part_size;
	if (transfer->wants_bytes && !make_room(transfer, total)) {
		transfer->wait_until_ms = host_of(transfer)->core->now_ms + 1;
		return false;
	}
	transfer->total = total;
	transfer->is_total_known = true;
	if (transfer->wants_bytes)
		memcpy(transfer->bytes + total, VALUE_END, VALUE_END_SIZE);
	return true;
}

static bool is_sane(uint32_t total, uint32_t size)
{
	return size <= total && (size > 0 || total == 0);
}

static void take_bytes(struct memcached_transfer *transfer, const struct memcached_part *part)
{
	const struct wire_reply_op *reply = &part->question.reply;
	uint32_t total, size;

	if (reply->value_size < WIRE_PART_TOTAL_SIZE) {
		refuse(transfer, MEMCACHED_REFUSED);
		return;
	}
	total = wire_get_u32(reply->value);
	size = reply->value_size - WIRE_PART_TOTAL_SIZE;
	if ((reply->flags & WIRE_REPLY_CLIENT_FLAGS) && size >= WIRE_CLIENT_FLAGS_SIZE) {
		size -= WIRE_CLIENT_FLAGS_SIZE;
		transfer->client_flags = wire_get_u32(reply->value + WIRE_PART_TOTAL_SIZE + size);
	}
	if (!transfer->is_total_known)
		transfer->begins_anew =
			!is_sane(total, size) || !learn(transfer, reply, total, size);
	else
		transfer->begins_anew =
			total != transfer->total ||
			size != part->size; /* another owner may give less at a time */
	if (transfer->begins_anew)
		return;
	if (transfer->wants_bytes)
		memcpy(transfer->bytes + part->offset, reply->value + WIRE_PART_TOTAL_SIZE, size);
	transfer->done += size;
}

static void take_part(struct memcached_transfer *transfer, const struct memcached_part *part)
{
	uint8_t status = part->question.reply.status;

	if (transfer->begins_anew || transfer->entry->refusal != MEMCACHED_DONE)
		return;
	if (part->question.outcome != CORE_ANSWERED)
		refuse(transfer, MEMCACHED_NOT_YET);
	else if (status == WIRE_VERSION_MISMATCH)
		transfer->begins_anew = true;
	else if (status != WIRE_OK)
		refuse(transfer, memcached_result_of_status(status));
	else if (transfer->is_store)
		transfer->done += part->size;
	else
		take_bytes(transfer, part);
}

static void forget_part(struct memcached_transfer *transfer, uint32_t i)
{
	core_question_end(host_of(transfer)->client, &transfer->parts[i].question);
	host_of(transfer)->part_count--;
	transfer->open &= ~(UINT32_C(1) << i);
}

static void take_parts(struct memcached_transfer *transfer)
{
	for (uint32_t left = transfer->open; left != 0; left &= left - 1) {
		uint32_t i = (uint32_t)__builtin_ctz(left);

		if (transfer->parts[i].question.outcome == CORE_OPEN)
			continue;
		take_part(transfer, &transfer->parts[i]);
		forget_part(transfer, i);
	}
}

/* ---- steps ---- */

static void begin_anew(struct memcached_transfer *transfer)
{
	transfer->begins_anew = false;
	transfer->next = 0;
	transfer->done = 0;
	if (!transfer->is_store) {
		drop_bytes(transfer);
		transfer->is_total_known = false;
		transfer->client_flags = 0;
	}
	if (host_of(transfer)->core->now_ms >= transfer->deadline_ms)
		refuse(transfer, MEMCACHED_NOT_YET);
}

/* What the key had goes, if the refused value was to replace it whatever it was. Returns whether that is done. */
static bool end_refused(struct memcached_transfer *transfer)
{
	struct memcached_entry *entry = transfer->entry;
	const struct wire_request_op op = { .opcode = WIRE_DELETE,
					    .key = transfer->key,
					    .key_size = transfer->op.key_size };

	if (entry->removes_if_refused &&
	    (entry->refusal == MEMCACHED_TOO_LARGE || entry->refusal == MEMCACHED_NO_MEMORY)) {
		transfer->is_asked = ask(transfer, &entry->question, &op);
		entry->removes_if_refused = !transfer->is_asked;
		return false;
	}
	return !transfer->is_asked || entry->question.outcome != CORE_OPEN;
}

static bool find_upload(struct memcached_transfer *transfer)
{
	struct memcached_upload *uploads = host_of(transfer)->uploads;

	for (uint32_t i = 0; i < MEMCACHED_UPLOADS_MAX && !transfer->upload; i++) {
		if (uploads[i].is_taken)
			continue;
		uploads[i].is_taken = true;
		uploads[i].number++;
		transfer->upload = &uploads[i];
	}
	return transfer->upload;
}

/* Makes a value of the parts. */
static void publish(struct memcached_transfer *transfer)
{
	const struct wire_upload upload = { transfer->upload->number, transfer->total };
	uint8_t value[WIRE_UPLOAD_SIZE + WIRE_CLIENT_FLAGS_SIZE];
	struct wire_request_op op = transfer->op;

	op.flags |= WIRE_UPLOAD;
	op.value = value;
	op.value_size = WIRE_UPLOAD_SIZE;
	wire_upload_write(value, &upload);
	if (transfer->expires_at_ms != 0) {
		int64_t left_ms =
			(int64_t)(transfer->expires_at_ms - host_of(transfer)->core->now_ms);
		struct memcached_expiry expiry =
			memcached_expiry_after_ms(left_ms > 0 ? left_ms : 1);

		op.flags |= expiry.flags;
		op.ttl_ms = expiry.ttl;
	}
	if (transfer->client_flags != 0) {
		op.flags |= WIRE_CLIENT_FLAGS;
		op.value_size = sizeof(value);
		wire_put_u32(value + WIRE_UPLOAD_SIZE, transfer->client_flags);
	}
	transfer->is_asked = ask(transfer, &transfer->entry->question, &op);
}

static void end_question(struct memcached_transfer *transfer)
{
	core_question_end(host_of(transfer)->client, &transfer->entry->question);
	transfer->is_asked = false;
}

/* The partition has moved, or its owner has waited too long. */
static void forget_publication(struct memcached_transfer *transfer)
{
	end_question(transfer);
	if (++transfer->upload_count <= LOST_UPLOADS_MAX)
		transfer->deadline_ms = host_of(transfer)->core->now_ms + CORE_CLIENT_DEADLINE_MS;
	begin_anew(transfer);
}

static bool go_on_storing(struct memcached_transfer *transfer)
{
	const struct core_question *question = &transfer->entry->question;

	if (transfer->is_asked) {
		if (question->outcome != CORE_ANSWERED || question->reply.status != WIRE_NO_UPLOAD)
			return question->outcome != CORE_OPEN;
		forget_publication(transfer);
		if (transfer->entry->refusal != MEMCACHED_DONE)
			return true;
	}
	if (!find_upload(transfer))
		return starve(transfer);
	ask_parts(transfer);
	if (transfer->done == transfer->total)
		publish(transfer);
	return false;
}

static bool go_on_reading(struct memcached_transfer *transfer)
{
	if (transfer->is_total_known &&
	    (transfer->done == transfer->total || !transfer->wants_bytes))
		return true;
	if (transfer->is_total_known)
		ask_parts(transfer);
	else if (host_of(transfer)->core->now_ms < transfer->wait_until_ms)
		starve(transfer);
	else if (transfer->open == 0)
		ask_part(transfer, 0, transfer->wants_bytes ? 0 : 1);
	return false;
}

/* ---- append and prepend ---- */

static void read_anew(struct memcached_transfer *transfer)
{
	if (transfer->upload)
		transfer->upload->is_taken = false;
	transfer->upload = NULL;
	transfer->is_store = false;
	transfer->wants_bytes = true;
	begin_anew(transfer);
}

/* Takes the client's bytes: those that have gathered, or those of the operation that was refused. False: there is no memory. */
static bool begin_extending(struct memcached_transfer *transfer)
{
	const uint8_t *bytes = transfer->bytes;
	uint32_t size = transfer->total;

	if (!transfer->is_store)
		bytes = core_question_value(&transfer->entry->question, &size);
	transfer->added = malloc((size_t)size + 1);
	if (!transfer->added)
		return false;
	memcpy(transfer->added, bytes, size);
	transfer->added_size = size;
	host_of(transfer)->large_size += size;
	if (!transfer->is_store)
		end_question(transfer);
	read_anew(transfer);
	return true;
}

/* Turns the value that was read into the one to be stored. */
static void extend(struct memcached_transfer *transfer, uint64_t ttl_ms)
{
	const struct core *core = host_of(transfer)->core;
	uint8_t *at = transfer->bytes + transfer->total;

	if (transfer->entry->form.verb == MEMCACHED_PREPEND) {
		at = transfer->bytes;
		memmove(at + transfer->added_size, at, transfer->total);
	}
	memcpy(at, transfer->added, transfer->added_size);
	transfer->total += transfer->added_size;
	transfer->expires_at_ms = ttl_ms == WIRE_TTL_NEVER ? 0 : core->now_ms + ttl_ms;
	transfer->op.opcode = WIRE_CAS;
	transfer->op.flags = WIRE_HAS_VERSION;
	transfer->op.version = transfer->version;
	transfer->part_size =
		wire_put_part_room(core->shared->datagram_size_max, transfer->op.key_size);
	transfer->is_store = true;
	transfer->next = 0;
	transfer->done = 0;
}

/* Reads the value, then its time to live. Returns whether the command ends here. */
static bool go_on_preparing(struct memcached_transfer *transfer)
{
	struct core_question *question = &transfer->entry->question;
	const struct wire_request_op op = { .opcode = WIRE_TTL,
					    .key = transfer->key,
					    .key_size = transfer->op.key_size };

	if (!transfer->is_asked) {
		transfer->is_asked = go_on_reading(transfer) && ask(transfer, question, &op);
		return false;
	}
	if (question->outcome != CORE_ANSWERED)
		return question->outcome != CORE_OPEN;
	if (question->reply.status != WIRE_OK || transfer->added_size == 0)
		return true;
	extend(transfer, wire_get_u64(question->reply.value));
	end_question(transfer);
	return go_on_storing(transfer);
}

static bool go_on_extending(struct memcached_transfer *transfer)
{
	const struct core_question *question = &transfer->entry->question;

	if (!transfer->added && !begin_extending(transfer)) {
		refuse(transfer, MEMCACHED_NO_MEMORY);
		return true;
	}
	if (transfer->is_asked && question->outcome == CORE_ANSWERED &&
	    question->reply.status == WIRE_VERSION_MISMATCH) {
		end_question(transfer);
		read_anew(transfer);
	}
	if (transfer->entry->refusal != MEMCACHED_DONE)
		return true;
	return transfer->is_store ? go_on_storing(transfer) : go_on_preparing(transfer);
}

/* ---- all kinds ---- */

static struct memcached_transfer *begin_read(struct memcached_entry *entry)
{
	uint32_t key_size;
	const uint8_t *key = core_question_key(&entry->question, &key_size);
	struct memcached_transfer *transfer = create(entry->session, key, key_size);

	if (!transfer)
		return NULL;
	transfer->entry = entry;
	transfer->wants_bytes = entry->form.is_meta ? entry->form.meta.wants_value
						    : entry->form.verb == MEMCACHED_GET;
	entry->transfer = transfer;
	return transfer;
}

bool memcached_transfer_run(struct memcached_entry *entry)
{
	struct memcached_transfer *transfer = entry->transfer;

	if (!transfer)
		transfer = begin_read(entry);
	if (!transfer) {
		entry->session->is_starved = true;
		return false;
	}
	if (transfer->is_told)
		return true;
	if (transfer->missing > 0)
		return false;
	if (transfer->deadline_ms == 0)
		transfer->deadline_ms = host_of(transfer)->core->now_ms + CORE_CLIENT_DEADLINE_MS;
	take_parts(transfer);
	if (transfer->begins_anew && transfer->open == 0)
		begin_anew(transfer);
	if (transfer->begins_anew || (entry->refusal != MEMCACHED_DONE && transfer->open != 0))
		return false;
	if (entry->refusal != MEMCACHED_DONE)
		return end_refused(transfer);
	if (memcached_entry_extends(entry))
		return go_on_extending(transfer);
	return transfer->is_store ? go_on_storing(transfer) : go_on_reading(transfer);
}

/* ---- telling ---- */

void memcached_transfer_answer(const struct memcached_transfer *transfer,
			       struct memcached_answer *answer)
{
	answer->key = transfer->key;
	answer->key_size = transfer->op.key_size;
	answer->client_flags = transfer->client_flags;
	if (transfer->is_store || transfer->added)
		return;
	answer->is_value_apart = true;
	answer->value_size = transfer->total;
	answer->cas = transfer->version;
}

bool memcached_transfer_write(struct memcached_transfer *transfer, struct memcached_output *output)
{
	/* a line may follow */
	size_t room = smaller((uint32_t)output->size, MEMCACHED_TRANSFER_OUTPUT_SIZE) - 16;
	uint32_t left = transfer->total + VALUE_END_SIZE - transfer->told;

	if (transfer->is_store || transfer->added || !transfer->bytes ||
	    transfer->entry->refusal != MEMCACHED_DONE)
		return true;
	transfer->session->gathered = 0;
	room = output->used < room ? room - output->used : 0;
	if (left < room)
		room = left;
	memcpy(output->bytes + output->used, transfer->bytes + transfer->told, room);
	output->used += room;
	transfer->told += (uint32_t)room;
	return room == left;
}

/* ---- the end ---- */

void memcached_transfer_end(struct memcached_transfer *transfer)
{
	if (!transfer)
		return;
	while (transfer->open != 0)
		forget_part(transfer, (uint32_t)__builtin_ctz(transfer->open));
	if (transfer->upload)
		transfer->upload->is_taken = false;
	if (transfer->session->store == transfer)
		transfer->session->store = NULL;
	drop_bytes(transfer);
	host_of(transfer)->large_size -= transfer->added_size;
	free(transfer->added);
	free(transfer);
}
