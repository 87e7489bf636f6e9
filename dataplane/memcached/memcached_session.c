/* SPDX-License-Identifier: BSD-3-Clause */
/* From commands to operations. What becomes of their answers is in memcached_entry.c. */
#include "dataplane/memcached/memcached_session.h"

#include <errno.h>
#include <rte_branch_prediction.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/memcached/memcached_entry.h"
#include "dataplane/memcached/memcached_expiry.h"
#include "dataplane/memcached/memcached_login.h"
#include "dataplane/memcached/memcached_transfer.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"

#define BATCH_ENTRIES CORE_PARCEL_OPERATIONS_MAX

/* ---- life ---- */

/* Numbers as text, one for each partition. */
static void find_partition_keys(struct memcached_host *host, uint32_t partition_count)
{
	uint32_t missing = partition_count;
	char key[12];

	for (uint32_t i = 0; missing > 0; i++) {
		size_t size = (size_t)snprintf(key, sizeof(key), "%u", i);
		uint32_t partition = wire_partition_of(key, size, partition_count);

		if (host->partition_keys[partition][0])
			continue;
		memcpy(host->partition_keys[partition], key, sizeof(key));
		missing--;
	}
}

int memcached_host_init(struct memcached_host *host, uint64_t seed)
{
	const struct core_shared *shared = host->core->shared;
	const struct core_client_world world = core_client_world_of(host->core);

	host->entries = calloc(MEMCACHED_ENTRIES_MAX, sizeof(*host->entries));
	host->partition_keys = calloc(shared->partition_count, sizeof(*host->partition_keys));
	host->scratch = malloc(shared->datagram_size_max);
	if (!host->entries || !host->partition_keys || !host->scratch ||
	    core_client_create(&host->client, &world, seed, memcached_entry_done, host) != 0) {
		memcached_host_fini(host);
		return -ENOMEM;
	}
	host->free_count = MEMCACHED_ENTRIES_MAX;
	for (uint32_t i = 0; i < MEMCACHED_UPLOADS_MAX; i++)
		host->uploads[i].token = core_client_draw_token(host->client);
	find_partition_keys(host, shared->partition_count);
	return 0;
}

void memcached_host_fini(struct memcached_host *host)
{
	core_client_destroy(host->client);
	free(host->scratch);
	free(host->partition_keys);
	free(host->entries);
}

void memcached_session_init(struct memcached_session *session, struct memcached_host *host,
			    uint32_t line_size_max, uint32_t value_size_max)
{
	memset(session, 0, sizeof(*session));
	session->host = host;
	session->aside_ttl_s = -1;
	memcached_parser_init(&session->parser, line_size_max, value_size_max);
}

/* ---- waiting ---- */

/* The bit of a key: others may have it too, and then wait without need. */
static uint32_t bit_of(const struct wire_request_op *op)
{
	uint64_t end = 0;
	size_t size = op->key_size < sizeof(end) ? op->key_size : sizeof(end);

	memcpy(&end, op->key + op->key_size - size, size);
	return (uint32_t)((end + op->key_size) * UINT64_C(0x9e3779b97f4a7c15) >> 56);
}

/* Whether the operation may be on its way together with those that are. */
static bool may_ask(const struct memcached_session *session, uint32_t destination, bool is_write,
		    const struct wire_request_op *op, uint32_t bit)
{
	/* a large value is not yet read when its GET was answered */
	if (is_write && unlikely(session->large_count > 0))
		return false;
	if (likely(session->open_count == 0) || (!is_write && !session->has_write))
		return true;
	return session->parcel != 0 && !(session->touched[bit / 64] >> bit % 64 & 1) &&
	       session->parcel == core_client_parcel(session->host->client, destination, op);
}

static void note_open(struct memcached_session *session, uint64_t parcel, bool is_write,
		      uint32_t bit)
{
	if (session->open_count++ == 0)
		session->parcel = parcel;
	else if (session->parcel != parcel)
		session->parcel = 0;
	session->has_write |= is_write;
	session->touched[bit / 64] |= UINT64_C(1) << bit % 64;
}

/* ---- asking ---- */

/* What is asked for a command, and how its answer is told. */
struct question {
	const struct memcached_command *command;
	struct wire_request_op op;
	enum memcached_entry_kind kind;
	bool is_over; /* the item expires at once, so another operation stands for the command's */
	bool is_barrier_passed; /* it may be on its way together with others of its command */
	bool removes_if_refused;
};

/* False: it has to wait. */
static bool ask(struct memcached_session *session, const struct question *question)
{
	struct core_client *client = session->host->client;
	const struct wire_request_op *op = &question->op;
	bool is_write = wire_opcode_rule(op->opcode)->is_write;
	uint32_t destination = core_client_destination(client, op);
	uint32_t bit = bit_of(op);
	struct memcached_entry *entry;
	uint64_t parcel;

	if (!question->is_barrier_passed && !may_ask(session, destination, is_write, op, bit))
		return false;
	entry = memcached_entry_add(session, question->kind, question->command);
	parcel = core_client_ask(client, destination, &entry->question, op);
	if (unlikely(parcel == 0)) {
		memcached_entry_take_back(session, entry);
		return false;
	}
	entry->is_over = question->is_over;
	entry->removes_if_refused = question->removes_if_refused;
	note_open(session, parcel, is_write, bit);
	return true;
}

static struct question question_of(const struct memcached_command *command, uint8_t opcode)
{
	return (struct question){
		.command = command,
		.kind = ENTRY_REPLY,
		.op = { .opcode = opcode, .key = command->key, .key_size = command->key_size },
	};
}

static void set_expiry(struct wire_request_op *op, const struct memcached_expiry *expiry)
{
	op->flags |= expiry->flags;
	op->ttl_ms = expiry->ttl;
}

static struct memcached_expiry expiry_of(const struct memcached_session *session, int64_t said)
{
	uint64_t now_ms = session->host->core->now_ms;

	return session->parser.dialect == MEMCACHED_DIALECT_BINARY
		       ? memcached_expiry_of_seconds(said, now_ms)
		       : memcached_expiry_read(said, now_ms);
}

static void set_cas(struct wire_request_op *op, const struct memcached_command *command)
{
	if (!command->has_cas)
		return;
	op->flags |= WIRE_BY_CAS | WIRE_HAS_VERSION;
	op->version = command->cas;
}

/* Seconds that an item has from now on; -1 = it never expires. */
static int64_t seconds_of(const struct memcached_expiry *expiry)
{
	if (expiry->ttl == 0)
		return expiry->is_over ? 0 : -1;
	return expiry->flags & WIRE_TTL_SECONDS ? expiry->ttl : (expiry->ttl + INT64_C(999)) / 1000;
}

static bool refuse(struct memcached_session *session, const struct memcached_command *command,
		   enum memcached_result refusal)
{
	memcached_entry_add(session, ENTRY_RESULT, command)->refusal = (uint8_t)refusal;
	return true;
}

/* ---- meta ---- */

static int64_t seconds_said(const struct memcached_session *session, int64_t said)
{
	const struct memcached_expiry expiry = expiry_of(session, said);

	return seconds_of(&expiry);
}

/* What a META adds to the command's operation. The owner looks only at what that operation takes. */
static struct wire_meta meta_of(const struct memcached_session *session,
				const struct memcached_command *command)
{
	const struct memcached_wishes *wishes = &command->wishes;
	struct wire_meta meta = { .client_flags = command->client_flags };

	if (command->has_expiry && !memcached_verb_extends(command->verb) &&
	    expiry_of(session, command->expiry).is_over)
		meta.mode |= WIRE_META_EXPIRE;
	if (command->creates &&
	    (command->verb == MEMCACHED_GET || command->verb == MEMCACHED_COUNT ||
	     memcached_verb_extends(command->verb))) {
		int64_t seconds = seconds_said(session, command->initial_expiry);

		meta.mode |= WIRE_META_CREATE;
		meta.initial_ttl_s = seconds == 0 ? WIRE_META_OVER : (uint32_t)MAX(seconds, 0);
	}
	if (!command->is_meta)
		return meta;
	meta.mode |= (wishes->peeks ? WIRE_META_PEEK : 0) |
		     (wishes->renews_later ? WIRE_META_RENEW_LATER : 0) |
		     (wishes->empties ? WIRE_META_EMPTY : 0);
	if (wishes->invalidates && !memcached_verb_extends(command->verb))
		meta.mode |= WIRE_META_INVALIDATE;
	meta.renew_s = (uint32_t)MAX(seconds_said(session, wishes->renewal), 0);
	meta.cas = wishes->new_cas;
	return meta;
}

/* Asks the question's operation in a META. */
static bool ask_in_meta(struct memcached_session *session, struct question *question,
			const struct wire_meta *meta)
{
	struct wire_request_op *op = &question->op;

	if (op->value_size > 0)
		memmove(session->host->scratch, op->value, op->value_size);
	wire_meta_wrap(op, session->host->scratch, meta);
	return ask(session, question);
}

/* For the last entry: t tells what the flags before it have made of the item's time. */
static void note_times(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_entry *entry = session->last;

	entry->knows_ttl = command->is_meta && command->wishes.tells_touch;
	if (!command->is_meta)
		return;
	entry->ttl_s = seconds_said(session, command->expiry);
	entry->initial_ttl_s = seconds_said(session, command->wishes.told_initial_expiry);
}

/* ---- reads ---- */

/* The first step of a command: asks for the time that the item has left, which the next reply is to tell. */
static bool ask_ttl(struct memcached_session *session, const struct memcached_command *command)
{
	struct question question = question_of(command, WIRE_TTL);

	if (session->step > 0)
		return true;
	question.kind = ENTRY_TTL;
	if (!ask(session, &question))
		return false;
	note_times(session, command);
	session->step = 1;
	return true;
}

static bool wants_ttl(const struct memcached_command *command)
{
	return command->is_meta && command->meta.wants_ttl;
}

/* Whether the owner has more to do than a GET or a GET_AND_TOUCH does. */
static bool needs_meta(const struct memcached_command *command,
		       const struct memcached_expiry *expiry)
{
	const struct memcached_wishes *wishes = &command->wishes;

	if (likely(!command->is_meta))
		return expiry->is_over;
	return command->creates || wishes->renewal != 0 || wishes->wants_use ||
	       command->has_expiry || wishes->peeks;
}

static bool ask_found(struct memcached_session *session, struct question *question)
{
	const struct memcached_command *command = question->command;
	struct wire_meta meta = meta_of(session, command);

	if (command->is_meta ? command->meta.wants_value : command->verb == MEMCACHED_GET)
		meta.mode |= WIRE_META_VALUE;
	if (!ask_in_meta(session, question, &meta))
		return false;
	note_times(session, command);
	return true;
}

static bool ask_value(struct memcached_session *session, struct question *question)
{
	const struct memcached_command *command = question->command;

	if (wants_ttl(command) && !ask_ttl(session, command))
		return false;
	if (question->op.flags & WIRE_HAS_TTL)
		question->op.opcode = WIRE_GET_AND_TOUCH;
	question->op.flags |= WIRE_CLIENT_FLAGS;
	if (question->kind == ENTRY_REPLY || command->wants_cas || command->has_expiry)
		question->op.flags |= WIRE_BY_CAS;
	return ask(session, question);
}

/* With a time that is past, the owner reads and removes. A transfer does it if the value is large. */
static bool act_get(struct memcached_session *session, const struct memcached_command *command)
{
	struct question question = question_of(command, WIRE_GET);
	struct memcached_expiry expiry = { 0 };

	if (command->has_expiry) {
		expiry = expiry_of(session, command->expiry);
		set_expiry(&question.op, &expiry);
	}
	question.kind = command->is_meta || command->is_binary ? ENTRY_REPLY : ENTRY_KEY;
	if (unlikely(needs_meta(command, &expiry)) ? !ask_found(session, &question)
						   : !ask_value(session, &question))
		return false;
	if (unlikely(expiry.is_over)) {
		session->last->removes_after = true;
		session->last->holds = true;
		session->is_held = true;
	}
	return true;
}

static bool act_debug(struct memcached_session *session, const struct memcached_command *command)
{
	struct question question = question_of(command, WIRE_GET);

	return ask_ttl(session, command) && ask_value(session, &question);
}

/* ---- writes ---- */

/* Client flags stand behind the value. */
static void set_value(const struct memcached_session *session, struct wire_request_op *op,
		      const struct memcached_command *command)
{
	op->value = command->value;
	op->value_size = command->value_size;
	if (command->client_flags == 0)
		return;
	op->value = session->host->scratch;
	op->value_size += (uint32_t)sizeof(command->client_flags);
	op->flags |= WIRE_CLIENT_FLAGS;
	memcpy(session->host->scratch, command->value, command->value_size);
	wire_put_u32(session->host->scratch + command->value_size, command->client_flags);
}

/* ms with E, or with I and C. */
static bool stores_stamp(const struct memcached_command *command)
{
	return command->is_meta &&
	       (command->wishes.new_cas != 0 || (command->wishes.invalidates && command->has_cas &&
						 command->verb == MEMCACHED_SET));
}

/* Whether the command's value fits an item and a request: no parts are needed. */
static bool is_storable(const struct memcached_session *session,
			const struct memcached_command *command)
{
	const struct core_shared *shared = session->host->core->shared;
	/* with a version, a time to live and client flags */
	uint32_t size = WIRE_HEADER_SIZE + WIRE_REQUEST_OP_SIZE + 8 + 4 + 4 + command->key_size +
			(stores_stamp(command) ? WIRE_META_SIZE : 0);

	return !command->is_too_large &&
	       command->value_size + (command->client_flags ? 4 : 0) <= shared->value_size_max &&
	       size + command->value_size <= core_client_datagram_size(session->host->client);
}

/* Whether it can be stored in parts. */
static bool is_divisible(const struct memcached_session *session,
			 const struct memcached_command *command)
{
	return command->value_size <= session->host->core->shared->large_value_size_max;
}

static uint8_t opcode_of(const struct memcached_command *command)
{
	switch (command->verb) {
	case MEMCACHED_ADD:
		return WIRE_ADD;
	case MEMCACHED_REPLACE:
		return command->has_cas ? WIRE_CAS : WIRE_REPLACE;
	case MEMCACHED_APPEND:
		return WIRE_APPEND;
	case MEMCACHED_PREPEND:
		return WIRE_PREPEND;
	default:
		return command->has_cas ? WIRE_CAS : WIRE_SET;
	}
}

/* An item that expires at once is not stored. What its key had is gone, and add needs to know whether it had anything. */
static bool act_store_expired(struct memcached_session *session,
			      const struct memcached_command *command)
{
	bool is_add = command->verb == MEMCACHED_ADD;
	struct question question = question_of(command, is_add ? WIRE_EXISTS : WIRE_DELETE);

	question.is_over = true;
	if (!is_add)
		set_cas(&question.op, command);
	return ask(session, &question);
}

/* memcached removes what the key had when it cannot store what replaces it: better nothing than what is old. */
static bool act_refuse_value(struct memcached_session *session,
			     const struct memcached_command *command, enum memcached_result refusal)
{
	struct question question = question_of(command, WIRE_DELETE);

	if (command->verb != MEMCACHED_SET || command->has_cas)
		return refuse(session, command, refusal);
	if (!ask(session, &question))
		return false;
	session->last->refusal = (uint8_t)refusal;
	return true;
}

/* Whether a value that found no memory waits for it a little longer. */
static bool may_wait_for_memory(struct memcached_session *session)
{
	uint64_t now_ms = session->host->core->now_ms;

	if (session->short_since_ms == 0)
		session->short_since_ms = now_ms;
	return now_ms < session->short_since_ms + CORE_CLIENT_DEADLINE_MS;
}

/* The bytes of the value are behind the command, or still to come: then the session takes them instead of the parser, which would throw them
 * away.
 */
static bool act_store_large(struct memcached_session *session, const struct question *question)
{
	const struct memcached_command *command = question->command;
	struct memcached_transfer *transfer;
	struct memcached_entry *entry;

	/* a client has one large value in memory at a time */
	if (session->first)
		return false;
	transfer = memcached_transfer_begin_store(session, &question->op, command);
	if (!transfer && may_wait_for_memory(session)) {
		session->is_starved = true;
		return false;
	}
	if (!transfer && !act_refuse_value(session, command, MEMCACHED_NO_MEMORY))
		return false;
	session->short_since_ms = 0;
	if (!transfer)
		return true;
	if (stores_stamp(command) || command->creates)
		transfer->meta = meta_of(session, command);
	transfer->is_wrapped = stores_stamp(command);
	entry = memcached_entry_add(session, ENTRY_REPLY, command);
	entry->removes_if_refused = question->removes_if_refused;
	memcached_transfer_attach(transfer, entry);
	if (command->is_too_large)
		session->parser.place.skip = 0;
	else
		memcached_transfer_fill(transfer, command->value, transfer->missing);
	return true;
}

/* The result may turn out to be large and take more operations, so no later command goes along with this one. */
static bool act_extend(struct memcached_session *session, struct question *question)
{
	question->op.value = question->command->value;
	question->op.value_size = question->command->value_size;
	if (!ask(session, question))
		return false;
	session->parcel = 0;
	return true;
}

/* An owner's append has no condition, makes no item, and tells no size. */
static bool is_plain_extension(const struct memcached_command *command)
{
	return !command->has_cas && !command->creates && !stores_stamp(command) &&
	       !(command->is_meta && command->meta.wants_size);
}

static bool act_store(struct memcached_session *session, const struct memcached_command *command)
{
	bool extends = memcached_verb_extends(command->verb);
	struct question question = question_of(command, opcode_of(command));
	struct memcached_expiry expiry = { 0 };
	bool is_large = !is_storable(session, command);
	bool is_wrapped = stores_stamp(command);
	struct wire_meta meta;

	if (is_large && !is_divisible(session, command))
		return act_refuse_value(session, command, MEMCACHED_TOO_LARGE);
	/* The way of large values reads the item and stores it by CAS. */
	if (extends && !is_plain_extension(command))
		return act_store_large(session, &question);
	if (extends)
		return is_large ? act_store_large(session, &question)
				: act_extend(session, &question);
	if (command->has_expiry)
		expiry = expiry_of(session, command->expiry);
	if (expiry.is_over && !is_wrapped)
		return act_store_expired(session, command);
	if (expiry.ttl > 0)
		set_expiry(&question.op, &expiry);
	if (question.op.opcode == WIRE_CAS)
		set_cas(&question.op, command);
	question.removes_if_refused = question.op.opcode == WIRE_SET;
	if (is_large)
		return act_store_large(session, &question);
	set_value(session, &question.op, command);
	if (likely(!is_wrapped))
		return ask(session, &question);
	meta = meta_of(session, command);
	return ask_in_meta(session, &question, &meta);
}

static bool act_delete(struct memcached_session *session, const struct memcached_command *command)
{
	struct question question = question_of(command, WIRE_DELETE);
	struct wire_meta meta;

	set_cas(&question.op, command);
	if (!command->is_meta || !(command->wishes.invalidates || command->wishes.empties))
		return ask(session, &question);
	if (command->has_expiry) {
		const struct memcached_expiry expiry = expiry_of(session, command->expiry);

		set_expiry(&question.op, &expiry);
	}
	meta = meta_of(session, command);
	return ask_in_meta(session, &question, &meta);
}

static bool act_touch(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_expiry expiry = expiry_of(session, command->expiry);
	struct question question = question_of(command, expiry.is_over ? WIRE_DELETE : WIRE_TOUCH);

	/* its answer has the client flags, which only a read tells */
	if (command->is_binary)
		return act_get(session, command);
	set_expiry(&question.op, &expiry);
	question.op.flags |= WIRE_BY_CAS;
	return ask(session, &question);
}

/* COUNT has one ttl, and none that is over. */
static bool counts_in_meta(const struct memcached_command *command,
			   const struct memcached_expiry *expiry)
{
	bool has_two_times = command->creates && command->has_expiry &&
			     command->initial_expiry != command->expiry;

	return stores_stamp(command) || has_two_times || expiry->is_over;
}

static bool act_count(struct memcached_session *session, const struct memcached_command *command)
{
	struct question question = question_of(command, WIRE_COUNT);
	struct memcached_expiry expiry = { 0 };
	uint8_t value[WIRE_COUNT_INITIAL_SIZE];
	struct wire_meta meta;
	bool is_wrapped;

	if (wants_ttl(command) && !ask_ttl(session, command))
		return false;
	if (command->creates || command->has_expiry)
		expiry = expiry_of(session,
				   command->has_expiry ? command->expiry : command->initial_expiry);
	is_wrapped = counts_in_meta(command, &expiry);
	if (expiry.is_over)
		expiry = memcached_expiry_after_ms(1);
	set_expiry(&question.op, &expiry);
	set_cas(&question.op, command);
	question.op.flags |= WIRE_BY_CAS;
	wire_put_u64(value, command->delta);
	value[WIRE_AT_COUNT_MODE] = (uint8_t)((command->is_down ? WIRE_COUNT_DOWN : 0) |
					      (command->has_expiry ? WIRE_COUNT_SETS_TTL : 0));
	wire_put_u64(value + WIRE_COUNT_SIZE, command->initial);
	question.op.value = value;
	question.op.value_size = command->creates ? WIRE_COUNT_INITIAL_SIZE : WIRE_COUNT_SIZE;
	if (likely(!is_wrapped))
		return ask(session, &question);
	meta = meta_of(session, command);
	return ask_in_meta(session, &question, &meta);
}

/* One operation for each partition, all on their way together. */
static bool act_flush(struct memcached_session *session, const struct memcached_command *command)
{
	const struct memcached_host *host = session->host;
	struct memcached_expiry delay = { 0 };

	if (session->step == 0 && (session->open_count > 0 || session->large_count > 0))
		return false;
	if (command->expiry > 0)
		delay = expiry_of(session, command->expiry);
	for (; session->step < host->core->shared->partition_count; session->step++) {
		struct question question = question_of(command, WIRE_FLUSH);

		if (host->free_count < 2)
			return false;
		question.op.key = (const uint8_t *)host->partition_keys[session->step];
		question.op.key_size = (uint16_t)strlen(host->partition_keys[session->step]);
		question.kind = ENTRY_SILENT;
		question.is_barrier_passed = true;
		if (delay.ttl > 0)
			set_expiry(&question.op, &delay);
		if (!ask(session, &question))
			return false;
	}
	memcached_entry_add(session, ENTRY_RESULT, command)->refusal = MEMCACHED_DONE;
	memcached_count(host->counters, MEMCACHED_COUNT_CMD_FLUSH);
	return true;
}

/* ---- others ---- */

/* Also what is quiet has an entry, so that an error is counted. */
static bool act_say(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_entry_add(session, ENTRY_TEXT, command);
	return true;
}

static bool act_list(struct memcached_session *session, const struct memcached_command *command)
{
	session->listing = (struct memcached_listing){ .left = command->delta,
						       .form = command->list_form,
						       .is_open = true };
	memcached_entry_add(session, ENTRY_LIST, command);
	return true;
}

static bool act_servers(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_entry_add(session, ENTRY_SERVERS, command);
	return true;
}

static bool act_end_keys(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_entry_add(session, ENTRY_KEYS_END, command);
	return true;
}

static bool act_stats(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_entry_add(session, ENTRY_STATS, command);
	return true;
}

static bool act_quit(struct memcached_session *session, const struct memcached_command *command)
{
	if (command->is_binary)
		memcached_entry_add(session, ENTRY_TEXT, command);
	else if (command->text)
		memcached_count_refusal(session, MEMCACHED_REFUSAL_COMMAND, command->text);
	session->is_over = true;
	return true;
}

/* NULL: nobody has to log in. */
static const struct memcached_users *users_of(const struct memcached_host *host)
{
	return unlikely(host->users) ? __atomic_load_n(host->users, __ATOMIC_ACQUIRE) : NULL;
}

static bool act_sasl(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_command answer = *command;

	memcached_sasl(session, users_of(session->host), &answer);
	return act_say(session, &answer);
}

typedef bool act_fn(struct memcached_session *session, const struct memcached_command *command);

static act_fn *const acts[] = {
	[MEMCACHED_SAY] = act_say,          [MEMCACHED_GET] = act_get,
	[MEMCACHED_GET_END] = act_end_keys, [MEMCACHED_SET] = act_store,
	[MEMCACHED_ADD] = act_store,        [MEMCACHED_REPLACE] = act_store,
	[MEMCACHED_APPEND] = act_store,     [MEMCACHED_PREPEND] = act_store,
	[MEMCACHED_DELETE] = act_delete,    [MEMCACHED_COUNT] = act_count,
	[MEMCACHED_TOUCH] = act_touch,      [MEMCACHED_DEBUG] = act_debug,
	[MEMCACHED_FLUSH] = act_flush,      [MEMCACHED_STATS] = act_stats,
	[MEMCACHED_QUIT] = act_quit,        [MEMCACHED_SASL] = act_sasl,
	[MEMCACHED_LIST] = act_list,        [MEMCACHED_SERVERS] = act_servers,
};

/* ---- all ---- */

/* Turns a command that the operator has switched off into memcached's answer to it. */
static void forbid(const struct memcached_host *host, struct memcached_command *command)
{
	if (command->verb == MEMCACHED_FLUSH && host->forbids_flush)
		command->text = "CLIENT_ERROR flush_all not allowed\r\n";
	else if (command->verb == MEMCACHED_LIST && host->forbids_listing)
		command->text = command->list_form == MEMCACHED_LIST_CACHEDUMP
					? "CLIENT_ERROR stats cachedump not allowed\r\n"
					: "ERROR metadump not allowed\r\n";
	else
		return;
	command->verb = MEMCACHED_SAY;
	command->refusal_kind = MEMCACHED_REFUSAL_FORBIDDEN;
	if (!command->is_binary)
		return;
	command->text = NULL;
	command->is_quiet = false;
	command->binary.status = BINARY_AUTH_FAILED;
}

static bool act(struct memcached_session *session, struct memcached_command *command)
{
	const struct memcached_users *users = users_of(session->host);

	if (unlikely(users && !session->is_known))
		memcached_log_in(session, users, command);
	if (unlikely(command->verb == MEMCACHED_FLUSH || command->verb == MEMCACHED_LIST))
		forbid(session->host, command);
	if (!acts[command->verb](session, command))
		return false;
	session->step = 0;
	return true;
}

/* After each batch, what this core can answer is answered and told. So only a session that waits for others gets many entries, and none whose
 * replies wait behind a large value. 'done' is what take() has taken so far.
 */
static bool may_ask_ahead(const struct memcached_session *session, size_t done)
{
	return session->entry_count < MEMCACHED_SESSION_ENTRIES_MAX && session->large_count == 0 &&
	       (done == 0 || session->entry_count % BATCH_ENTRIES != 0);
}

static bool has_room(const struct memcached_session *session, size_t done)
{
	return session->host->free_count >= MEMCACHED_COMMAND_ENTRIES_MAX &&
	       (likely(session->entry_count < BATCH_ENTRIES) || may_ask_ahead(session, done));
}

/* Asks what commands ask, until one has to wait, or is not whole. Returns how many bytes are done with. */
static size_t take(struct memcached_session *session, const uint8_t *bytes, size_t size)
{
	struct memcached_parser *parser = &session->parser;
	size_t done = 0;

	if (unlikely(session->store))
		return memcached_transfer_fill(session->store, bytes, size);
	while (!session->is_over && !session->store && !session->is_held &&
	       !session->listing.is_open && has_room(session, done)) {
		struct memcached_place before = parser->place;
		struct memcached_command command;
		size_t taken = memcached_parse(parser, bytes + done, size - done, &command);

		if (command.verb == MEMCACHED_NOTHING)
			return done + taken;
		if (!act(session, &command)) {
			parser->place = before;
			break;
		}
		done += taken;
	}
	return session->is_over ? size : done;
}

bool memcached_session_run(struct memcached_session *session, const uint8_t *bytes, size_t size,
			   size_t *done, struct memcached_output *output)
{
	session->is_starved = false;
	for (;;) {
		size_t taken = take(session, bytes + *done, size - *done);
		uint32_t open_count = session->open_count;
		uint32_t large_count = session->large_count;
		bool is_held = session->is_held;

		*done += taken;
		if (open_count > 0 &&
		    !(session->host->is_gathering && open_count == 1 && *done == size))
			core_client_send(session->host->client, CORE_CLIENT_SELF);
		if (!memcached_entries_tell(session, output))
			return false;
		if (taken == 0 && session->open_count >= open_count &&
		    session->large_count >= large_count && session->is_held >= is_held)
			return true;
	}
}

bool memcached_session_is_filling(const struct memcached_session *session)
{
	return session->store && memcached_transfer_is_filling(session->store);
}
