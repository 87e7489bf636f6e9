/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements memcached's protocols as a dialect of the front. It turns commands into requests,
 * whose answers memcached_slot.c handles. A command that has to wait stays in the input, and is
 * parsed again.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_session.h"

#include <rte_branch_prediction.h>
#include <sys/param.h>

#include "dataplane/front/front_large.h"
#include "dataplane/memcached/memcached_direct.h"
#include "dataplane/memcached/memcached_expiry.h"
#include "dataplane/memcached/memcached_login.h"
#include "dataplane/memcached/memcached_slot.h"
#include "dataplane/memcached/memcached_stats.h"
#include "dataplane/memcached/memcached_transfer.h"
#include "dataplane/wire/wire_date.h"

/* ---- asking ---- */

/* A plan has the operation for a command, and the kind of slot that handles its answer. */
struct plan {
	const struct memcached_command *command;
	struct wire_request_op op;
	enum memcached_slot_kind kind;
	/* The item would expire at once, so a DELETE or EXISTS replaces the store. */
	bool is_over;
};

/* Adds a reply slot, and gives the plan's operation to the proxy. Returns false if the command has
 * to wait.
 */
static bool ask(struct memcached_session *session, const struct plan *plan)
{
	struct memcached_slot *slot = memcached_slot_add(session, plan->kind, plan->command);

	slot->is_over = plan->is_over;
	/* The per-partition requests of flush_all (SLOT_SILENT) need no ordering, because it begins
	 * when all earlier commands are finished.
	 */
	return front_slot_ask(&session->front, &plan->op,
			      plan->kind == SLOT_SILENT ? FRONT_SAME_COMMAND : 0) == FRONT_ASKED;
}

static struct plan plan_of(const struct memcached_command *command, uint8_t opcode)
{
	return (struct plan){
		.command = command,
		.kind = SLOT_REPLY,
		.op = { .opcode = opcode, .key = command->key, .key_size = command->key_size },
	};
}

/* Returns the expiry by the item clock if the client gave a date, and otherwise 0. */
static uint64_t date_of(const struct memcached_session *session, struct memcached_expiry expiry)
{
	return expiry.until_date_ms ? front_item_ms(session->front.host) + expiry.until_date_ms : 0;
}

static void set_expiry(const struct memcached_session *session, struct wire_request_op *op,
		       const struct memcached_expiry *expiry)
{
	if (unlikely(expiry->until_date_ms != 0)) {
		wire_set_date(op, date_of(session, *expiry));
		return;
	}
	op->flags |= expiry->flags;
	op->ttl_ms = expiry->ttl;
}

static struct memcached_expiry expiry_of(const struct memcached_session *session, int64_t said)
{
	/* The calendar is read only if the expiry is not a number of seconds from now. */
	const uint64_t now_ms = (uint64_t)said <= MEMCACHED_RELATIVE_S_MAX
					? 0
					: front_calendar_ms(session->front.host);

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

/* Returns the time to live in seconds, rounded up, or -1 if the item never expires. */
static int64_t seconds_of(const struct memcached_expiry *expiry)
{
	if (expiry->ttl == 0)
		return expiry->is_over ? 0 : -1;
	return expiry->flags & WIRE_TTL_SECONDS ? expiry->ttl : (expiry->ttl + INT64_C(999)) / 1000;
}

static bool refuse(struct memcached_session *session, const struct memcached_command *command,
		   enum memcached_result refusal)
{
	memcached_slot_add(session, SLOT_RESULT, command)->refusal = (uint8_t)refusal;
	return true;
}

/* ---- meta ---- */

static int64_t seconds_said(const struct memcached_session *session, int64_t said)
{
	const struct memcached_expiry expiry = expiry_of(session, said);

	return seconds_of(&expiry);
}

/* Translates the command's flags for a WIRE_META operation. The owner ignores those that do not
 * apply.
 */
static struct wire_meta meta_of(const struct memcached_session *session,
				const struct memcached_command *command)
{
	const struct memcached_meta_flags *meta_flags = &command->meta_flags;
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
		meta.initial_date_ms =
			date_of(session, expiry_of(session, command->initial_expiry));
	}
	if (!command->is_meta)
		return meta;
	meta.mode |= (meta_flags->peeks ? WIRE_META_PEEK : 0) |
		     (meta_flags->renews_later ? WIRE_META_RENEW_LATER : 0) |
		     (meta_flags->empties ? WIRE_META_EMPTY : 0);
	if (meta_flags->invalidates && !memcached_verb_extends(command->verb))
		meta.mode |= WIRE_META_INVALIDATE;
	meta.renew_s = (uint32_t)MAX(seconds_said(session, meta_flags->renewal), 0);
	meta.cas = meta_flags->new_cas;
	return meta;
}

/* Wraps the plan's operation in a WIRE_META, and gives it to the proxy. Returns false if the
 * command has to wait.
 */
static bool ask_in_meta(struct memcached_session *session, struct plan *plan,
			const struct wire_meta *meta)
{
	struct wire_request_op *op = &plan->op;

	if (op->value_size > 0)
		memmove(session->front.host->scratch, op->value, op->value_size);
	wire_meta_wrap(op, session->front.host->scratch, meta);
	return ask(session, plan);
}

/* Records in the newest reply slot which time to live the meta flag t is to report. That is the new
 * one if a flag that sets it (T or N) stands before t.
 */
static void note_times(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_slot *slot = memcached_slot_of(session->front.last);

	slot->knows_ttl = command->is_meta && command->meta_flags.returns_touch;
	if (!command->is_meta)
		return;
	slot->ttl_s = seconds_said(session, command->expiry);
	slot->initial_ttl_s = seconds_said(session, command->meta_flags.reported_initial_expiry);
}

/* ---- reads ---- */

/* Requests the item's time to live for the command's reply, unless an earlier attempt has done so.
 */
static bool ask_ttl(struct memcached_session *session, const struct memcached_command *command)
{
	struct plan plan = plan_of(command, WIRE_TTL);

	if (session->step > 0)
		return true;
	plan.kind = SLOT_TTL;
	if (!ask(session, &plan))
		return false;
	note_times(session, command);
	session->step = 1;
	return true;
}

static bool wants_ttl(const struct memcached_command *command)
{
	return command->is_meta && command->meta.wants_ttl;
}

/* Whether the read needs WIRE_META, because a plain GET or GET_AND_TOUCH cannot carry out its
 * flags.
 */
static bool needs_meta(const struct memcached_command *command,
		       const struct memcached_expiry *expiry)
{
	const struct memcached_meta_flags *meta_flags = &command->meta_flags;

	if (likely(!command->is_meta))
		return expiry->is_over;
	return command->creates || meta_flags->renewal != 0 || meta_flags->wants_use ||
	       command->has_expiry || meta_flags->peeks;
}

static bool ask_found(struct memcached_session *session, struct plan *plan)
{
	const struct memcached_command *command = plan->command;
	struct wire_meta meta = meta_of(session, command);

	if (command->is_meta ? command->meta.wants_value : command->verb == MEMCACHED_GET)
		meta.mode |= WIRE_META_VALUE;
	if (!ask_in_meta(session, plan, &meta))
		return false;
	note_times(session, command);
	return true;
}

static bool ask_value(struct memcached_session *session, struct plan *plan)
{
	const struct memcached_command *command = plan->command;

	if (wants_ttl(command) && !ask_ttl(session, command))
		return false;
	if (plan->op.flags & WIRE_HAS_TTL)
		plan->op.opcode = WIRE_GET_AND_TOUCH;
	plan->op.flags |= WIRE_CLIENT_FLAGS;
	if (plan->kind == SLOT_REPLY || command->wants_cas || command->has_expiry)
		plan->op.flags |= WIRE_BY_CAS;
	return ask(session, plan);
}

/* Begins a read, or returns false if it has to wait. A read that sets a past expiry also removes
 * the item.
 */
static bool act_get(struct memcached_session *session, const struct memcached_command *command)
{
	struct plan plan = plan_of(command, WIRE_GET);
	struct memcached_expiry expiry = { 0 };

	if (command->has_expiry) {
		expiry = expiry_of(session, command->expiry);
		set_expiry(session, &plan.op, &expiry);
	}
	plan.kind = command->is_meta || command->is_binary ? SLOT_REPLY : SLOT_KEY;
	if (unlikely(needs_meta(command, &expiry)) ? !ask_found(session, &plan)
						   : !ask_value(session, &plan))
		return false;
	memcached_slot_of(session->front.last)->removes_after = expiry.is_over;
	return true;
}

static bool act_debug(struct memcached_session *session, const struct memcached_command *command)
{
	struct plan plan = plan_of(command, WIRE_GET);

	return ask_ttl(session, command) && ask_value(session, &plan);
}

/* ---- writes ---- */

/* Gives 'op' the command's value. Client flags other than 0 are appended, in the host's scratch
 * buffer.
 */
static void set_value(const struct memcached_session *session, struct wire_request_op *op,
		      const struct memcached_command *command)
{
	op->value = command->value;
	op->value_size = command->value_size;
	if (command->client_flags == 0)
		return;
	op->value = session->front.host->scratch;
	op->value_size += (uint32_t)sizeof(command->client_flags);
	op->flags |= WIRE_CLIENT_FLAGS;
	memcpy(session->front.host->scratch, command->value, command->value_size);
	wire_put_u32(session->front.host->scratch + command->value_size, command->client_flags);
}

/* Returns whether the item needs extended metadata: the command chooses its CAS value (flag E), or
 * may store it as stale (ms with the flags I and C).
 */
static bool stores_xmeta(const struct memcached_command *command)
{
	return command->is_meta && (command->meta_flags.new_cas != 0 ||
				    (command->meta_flags.invalidates && command->has_cas &&
				     command->verb == MEMCACHED_SET));
}

/* Whether the command's value fits an item and a request: no parts are needed. */
static bool is_storable(const struct memcached_session *session,
			const struct memcached_command *command)
{
	const struct front_host *host = session->front.host;
	/* 8 + 4 + 4 bytes are for a version, a time to live and client flags. */
	uint32_t size = WIRE_HEADER_SIZE + WIRE_REQUEST_OP_SIZE + 8 + 4 + 4 + command->key_size +
			(stores_xmeta(command) ? WIRE_META_SIZE : 0);

	return !command->is_too_large &&
	       command->value_size + (command->client_flags ? 4 : 0) <= host->value_size_max &&
	       size + command->value_size <= proxy_datagram_size(session->front.host->proxy);
}

/* Whether the value is within the limit for values that are stored in parts. */
static bool is_divisible(const struct memcached_session *session,
			 const struct memcached_command *command)
{
	return command->value_size <= session->front.host->large_value_size_max;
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

/* Begins a store whose expiry is past by deleting the key, or for add by checking that it is
 * absent. Returns false if the command has to wait.
 */
static bool act_store_expired(struct memcached_session *session,
			      const struct memcached_command *command)
{
	bool is_add = command->verb == MEMCACHED_ADD;
	struct plan plan = plan_of(command, is_add ? WIRE_EXISTS : WIRE_DELETE);

	plan.is_over = true;
	if (!is_add)
		set_cas(&plan.op, command);
	return ask(session, &plan);
}

static bool act_refuse_value(struct memcached_session *session,
			     const struct memcached_command *command, enum memcached_result refusal)
{
	struct plan plan = plan_of(command, WIRE_DELETE);

	if (!memcached_removes_key(session, command->verb, command->has_cas, refusal))
		return refuse(session, command, refusal);
	if (!ask(session, &plan))
		return false;
	memcached_slot_of(session->front.last)->refusal = (uint8_t)refusal;
	return true;
}

/* Whether a large store may begin while earlier commands are under way. append and prepend need
 * memory for a value of unknown size.
 */
static bool may_store_ahead(const struct memcached_session *session,
			    const struct memcached_command *command)
{
	return !memcached_verb_extends(command->verb) &&
	       front_slot_is_key_queue_empty(&session->front, command->key, command->key_size) &&
	       front_large_fits_budget(&session->front, command->value_size);
}

/* Begins a store that takes several requests, or returns false if it has to wait. If the value is
 * still to come, memcached_transfer.c receives it instead of the parser.
 */
static bool act_store_large(struct memcached_session *session, const struct plan *plan)
{
	const struct memcached_command *command = plan->command;
	struct memcached_transfer *transfer;
	struct memcached_slot *slot;
	enum front_verdict verdict;

	if (session->front.first && !may_store_ahead(session, command))
		return false;
	transfer = memcached_transfer_begin_store(session, &plan->op, command, &verdict);
	if (!transfer)
		return verdict == FRONT_REFUSED &&
		       act_refuse_value(session, command, MEMCACHED_NO_MEMORY);
	if (stores_xmeta(command) || command->creates)
		transfer->meta = meta_of(session, command);
	transfer->is_wrapped = stores_xmeta(command);
	slot = memcached_slot_add(session, SLOT_REPLY, command);
	memcached_transfer_attach(transfer, slot);
	if (command->is_too_large)
		session->parser.position.skip = 0;
	else
		memcached_transfer_fill(transfer, command->value, transfer->missing);
	return true;
}

static bool act_extend(struct memcached_session *session, struct plan *plan)
{
	plan->op.value = plan->command->value;
	plan->op.value_size = plan->command->value_size;
	return ask(session, plan);
}

/* Returns whether one APPEND or PREPEND operation can carry out the command. These check no CAS
 * value, create no item, and return no size.
 */
static bool is_plain_extension(const struct memcached_command *command)
{
	return !command->has_cas && !command->creates && !stores_xmeta(command) &&
	       !(command->is_meta && command->meta.wants_size);
}

static bool act_store(struct memcached_session *session, const struct memcached_command *command)
{
	bool extends = memcached_verb_extends(command->verb);
	struct plan plan = plan_of(command, opcode_of(command));
	struct memcached_expiry expiry = { 0 };
	bool is_large = !is_storable(session, command);
	bool is_wrapped = stores_xmeta(command);
	struct wire_meta meta;

	if (is_large && !is_divisible(session, command))
		return act_refuse_value(session, command, MEMCACHED_TOO_LARGE);
	/* An append or prepend with further options reads the item, and writes it back by CAS. */
	if (extends && !is_plain_extension(command))
		return act_store_large(session, &plan);
	if (extends)
		return is_large ? act_store_large(session, &plan) : act_extend(session, &plan);
	if (command->has_expiry)
		expiry = expiry_of(session, command->expiry);
	if (expiry.is_over && !is_wrapped)
		return act_store_expired(session, command);
	if (expiry.ttl > 0)
		set_expiry(session, &plan.op, &expiry);
	if (plan.op.opcode == WIRE_CAS)
		set_cas(&plan.op, command);
	if (is_large)
		return act_store_large(session, &plan);
	set_value(session, &plan.op, command);
	if (likely(!is_wrapped))
		return ask(session, &plan);
	meta = meta_of(session, command);
	return ask_in_meta(session, &plan, &meta);
}

static bool act_delete(struct memcached_session *session, const struct memcached_command *command)
{
	struct plan plan = plan_of(command, WIRE_DELETE);
	struct wire_meta meta;

	set_cas(&plan.op, command);
	if (!command->is_meta || !(command->meta_flags.invalidates || command->meta_flags.empties))
		return ask(session, &plan);
	if (command->has_expiry) {
		const struct memcached_expiry expiry = expiry_of(session, command->expiry);

		set_expiry(session, &plan.op, &expiry);
	}
	meta = meta_of(session, command);
	return ask_in_meta(session, &plan, &meta);
}

static bool act_touch(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_expiry expiry = expiry_of(session, command->expiry);
	struct plan plan = plan_of(command, expiry.is_over ? WIRE_DELETE : WIRE_TOUCH);

	/* A binary touch returns the client flags, which only a read finds. */
	if (command->is_binary)
		return act_get(session, command);
	set_expiry(session, &plan.op, &expiry);
	plan.op.flags |= WIRE_BY_CAS;
	return ask(session, &plan);
}

/* Whether the command needs WIRE_META. A plain WIRE_COUNT has only one time to live, which cannot
 * be past.
 */
static bool counts_in_meta(const struct memcached_command *command,
			   const struct memcached_expiry *expiry)
{
	bool has_two_times = command->creates && command->has_expiry &&
			     command->initial_expiry != command->expiry;

	return stores_xmeta(command) || has_two_times || expiry->is_over;
}

static bool act_count(struct memcached_session *session, const struct memcached_command *command)
{
	struct plan plan = plan_of(command, WIRE_COUNT);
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
	set_expiry(session, &plan.op, &expiry);
	set_cas(&plan.op, command);
	plan.op.flags |= WIRE_BY_CAS;
	wire_put_u64(value, command->delta);
	value[WIRE_AT_COUNT_MODE] = (uint8_t)((command->is_down ? WIRE_COUNT_DOWN : 0) |
					      (command->has_expiry ? WIRE_COUNT_SETS_TTL : 0));
	wire_put_u64(value + WIRE_COUNT_SIZE, command->initial);
	plan.op.value = value;
	plan.op.value_size = command->creates ? WIRE_COUNT_INITIAL_SIZE : WIRE_COUNT_SIZE;
	if (likely(!is_wrapped))
		return ask(session, &plan);
	meta = meta_of(session, command);
	return ask_in_meta(session, &plan, &meta);
}

/* Sends one flush for each partition, without waiting between them. */
static bool act_flush(struct memcached_session *session, const struct memcached_command *command)
{
	const struct front_host *host = session->front.host;
	struct memcached_expiry delay = { 0 };

	if (session->step == 0 && (session->front.open_count > 0 || session->front.large_count > 0))
		return false;
	if (session->step == 0)
		front_note_flush(&session->front, "flush_all");
	if (command->expiry > 0)
		delay = expiry_of(session, command->expiry);
	session->is_flushing = true;
	session->flush_expiry =
		command->expiry > 0 ? (uint32_t)RTE_MIN(command->expiry, (int64_t)UINT32_MAX) : 0;
	for (; session->step < host->partition_count; session->step++) {
		struct plan plan = plan_of(command, WIRE_FLUSH);

		if (host->free_count < (session->front.first ? FRONT_SLOTS_RESERVE : 2))
			return false;
		plan.op.key = host->partition_keys[session->step];
		plan.op.key_size = WIRE_PARTITION_KEY_SIZE;
		plan.kind = SLOT_SILENT;
		if (delay.ttl > 0)
			set_expiry(session, &plan.op, &delay);
		if (!ask(session, &plan))
			return false;
	}
	session->is_flushing = false;
	front_slot_hold(&session->front, &memcached_slot_add(session, SLOT_RESULT, command)->front);
	front_count(session->front.counters, MEMCACHED_COUNT_CMD_FLUSH);
	return true;
}

/* ---- others ---- */

/* Adds a fixed reply. A quiet command gets a slot too, so that its error is counted. refresh_certs
 * only says OK, because a node reloads its certificates by itself.
 */
static bool act_say(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_command said = *command;

	if (said.text == memcached_no_tls && session->front.host->has_tls)
		said.text = "OK\r\n";
	memcached_slot_add(session, SLOT_TEXT, &said)->refused_verb = said.refused_verb;
	return true;
}

static bool act_list(struct memcached_session *session, const struct memcached_command *command)
{
	session->listing = (struct memcached_listing){ .left = command->delta,
						       .form = command->list_form,
						       .is_open = true };
	memcached_slot_add(session, SLOT_LIST, command);
	return true;
}

static bool act_servers(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_slot_add(session, SLOT_SERVERS, command);
	return true;
}

static bool act_end_keys(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_slot_add(session, SLOT_KEYS_END, command);
	return true;
}

static bool act_stats(struct memcached_session *session, const struct memcached_command *command)
{
	memcached_slot_add(session, SLOT_STATS, command);
	return true;
}

static bool act_quit(struct memcached_session *session, const struct memcached_command *command)
{
	if (command->is_binary)
		memcached_slot_add(session, SLOT_TEXT, command)->refused_verb =
			command->refused_verb;
	else if (command->text)
		front_count_refusal(&session->front, FRONT_REFUSAL_COMMAND, command->text, NULL);
	front_session_end(&session->front);
	return true;
}

static bool act_sasl(struct memcached_session *session, const struct memcached_command *command)
{
	struct memcached_command answer = *command;

	memcached_sasl(session, front_users_of(session->front.host), &answer);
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
static void forbid(const struct front_host *host, struct memcached_command *command)
{
	if (command->verb == MEMCACHED_FLUSH && host->forbids_flush)
		command->text = "CLIENT_ERROR flush_all not allowed\r\n";
	else if (command->verb == MEMCACHED_LIST && host->forbids_listing)
		command->text = command->list_form == MEMCACHED_LIST_CACHEDUMP
					? "CLIENT_ERROR stats cachedump not allowed\r\n"
					: "ERROR metadump not allowed\r\n";
	else
		return;
	command->refused_verb = command->verb;
	command->verb = MEMCACHED_SAY;
	command->refusal_kind = FRONT_REFUSAL_FORBIDDEN;
	if (!command->is_binary)
		return;
	command->text = NULL;
	command->is_quiet = false;
	command->binary.status = BINARY_AUTH_FAILED;
}

static bool act(struct memcached_session *session, struct memcached_command *command)
{
	const struct users *users = front_users_of(session->front.host);

	/* Rights are checked only once, and not again when a half-begun command resumes. */
	if (unlikely(users) && session->step == 0)
		memcached_judge(session, users, command);
	if (unlikely(command->verb == MEMCACHED_FLUSH || command->verb == MEMCACHED_LIST))
		forbid(session->front.host, command);
	if (!acts[command->verb](session, command))
		return false;
	session->step = 0;
	front_session_count(&session->front, 1);
	return true;
}

/* Returns whether to stop parsing. A closing session still finishes the keys of a begun get. */
static bool has_ended(const struct memcached_session *session)
{
	return unlikely(session->front.is_over) && !session->parser.position.has_keys;
}

/* Parses and begins commands until one has to wait or is incomplete. Returns the bytes consumed. */
static size_t parse_commands(struct memcached_session *session, const uint8_t *bytes, size_t size)
{
	struct memcached_parser *parser = &session->parser;
	size_t done = 0;

	if (unlikely(session->store))
		return memcached_transfer_fill(session->store, bytes, size);
	while (!has_ended(session) && !session->store && !session->front.is_held &&
	       !session->listing.is_open && front_slot_has_room(&session->front, done > 0)) {
		struct memcached_position before = parser->position;
		struct memcached_command command;
		size_t taken = memcached_parse(parser, bytes + done, size - done, &command);

		if (command.verb == MEMCACHED_NOTHING)
			return done + taken;
		if (!act(session, &command)) {
			parser->position = before;
			break;
		}
		done += taken;
	}
	return has_ended(session) ? size : done;
}

/* ---- the dialect ---- */

static struct front_parsed parse(struct front_session *front, const uint8_t *bytes, size_t size)
{
	struct memcached_session *session = (struct memcached_session *)front;
	size_t done = parse_commands(session, bytes, size);

	return (struct front_parsed){ done, MAX(session->parser.need, 1) };
}

static void open_session(struct front_session *front)
{
	struct memcached_session *session = (struct memcached_session *)front;

	session->stats = memcached_stats_write;
	session->aside_ttl_s = -1;
	memcached_parser_init(&session->parser, front->host->line_size_max,
			      front->host->value_size_max);
}

static bool is_filling(const struct front_session *front)
{
	const struct memcached_session *session = (const struct memcached_session *)front;

	return session->store && memcached_transfer_is_filling(session->store);
}

static bool leave(struct front_session *front)
{
	struct memcached_session *session = (struct memcached_session *)front;
	const bool are_slots_done = memcached_slots_leave(front);

	if (!session->is_flushing)
		return are_slots_done;
	/* The input that held the rest of the flush is gone, so its command is made again. */
	act_flush(session, &(struct memcached_command){ .verb = MEMCACHED_FLUSH,
							.expiry = session->flush_expiry });
	return false;
}

const struct front_dialect memcached_dialect = {
	.name = "memcached",
	.index = DIALECT_MEMCACHED,
	.variant = DIALECT_MEMCACHED,
	.too_many = "ERROR Too many open connections\r\n",
	.fenced = "SERVER_ERROR " FRONT_FENCED_TEXT "\r\n",
	.needs_tls = "SERVER_ERROR " FRONT_NEEDS_TLS_TEXT "\r\n",
	.session_size = sizeof(struct memcached_session),
	.state_size = sizeof(struct memcached_host),
	.open = open_session,
	.close = memcached_slots_forget,
	.parse = parse,
	.read_directly = memcached_direct_read,
	.answered = memcached_slot_done,
	.send = memcached_slots_send,
	.settle = memcached_slots_settle,
	.is_filling = is_filling,
	.fill = memcached_transfers_fill,
	.held_size = memcached_transfers_size,
	.leave = leave,
};
