/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the state machine of MULTI, EXEC, DISCARD and WATCH. Only this file changes a transaction's
 * state. EXEC hands the queued commands to resp_batch.c.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_transaction.h"

#include "dataplane/resp/resp_access.h"
#include "dataplane/resp/resp_atomicity.h"
#include "dataplane/resp/resp_batch.h"
#include "dataplane/resp/resp_invalidation.h"
#include "dataplane/resp/resp_redirect.h"
#include "dataplane/resp/resp_script.h"
#include "dataplane/resp/resp_slot.h"

#define ABORTED "EXECABORT Transaction discarded because of previous errors."

/* ---- failures ---- */

void resp_transaction_end(struct resp_session *session)
{
	resp_commands_destroy(session->front.host, session->transaction.first);
	session->transaction = (struct resp_transaction){ 0 };
	session->watch = (struct resp_watch){ 0 };
}

void resp_transaction_fail(struct resp_session *session)
{
	if (!resp_in_transaction(session))
		return;
	resp_transaction_end(session);
	session->transaction.state = RESP_TRANSACTION_FAILED;
}

/* Whether the client looks like php-redis' cluster client. That client matches replies to commands
 * correctly only if a transaction fails at EXEC, and a DISCARD then succeeds.
 */
static bool must_fail_at_exec(const struct resp_session *session)
{
	return session->is_stepwise && !session->is_resp3 &&
	       resp_is_cluster_client(&session->front);
}

void resp_transaction_decline(struct resp_session *session, const struct resp_rule *rule,
			      struct resp_reply error)
{
	const bool is_queued = resp_in_transaction(session);
	/* The commands that follow a declined one get QUEUED in place of an error, and do not
	 * change the reply of EXEC.
	 */
	const char *exec_error =
		error.kind == RESP_ERROR ? ABORTED : session->transaction.exec_error;

	resp_invalidation_begin(session, session->transaction.first, &error, is_queued);
	session->transaction =
		(struct resp_transaction){ .state = is_queued ? RESP_TRANSACTION_DECLINED
							      : RESP_TRANSACTION_NONE,
					   .exec_error = is_queued ? exec_error : NULL };
	session->watch.has_failed |= rule && rule->verb == RESP_WATCH;
	/* The error of a DEL is not counted yet, because the invalidation may still carry it out.
	 */
	session->pending_reply =
		rule && rule->verb == RESP_DEL ? error : resp_counted(session, rule, error);
}

static struct resp_reply as_exec_error(struct resp_session *session, struct resp_reply error)
{
	return session->is_stepwise && !session->is_resp3
		       ? resp_exec_error(session->front.host, error)
		       : error;
}

void resp_transaction_decline_batch(struct resp_session *session, struct resp_command *commands,
				    bool is_transaction, struct resp_reply error)
{
	const struct resp_rule *rule =
		is_transaction ? resp_rule_of_verb(RESP_EXEC) : commands->rule;

	resp_invalidation_begin(session, commands, &error, is_transaction);
	if (rule->verb != RESP_DEL)
		error = resp_counted(session, rule, error);
	session->pending_reply = is_transaction ? as_exec_error(session, error) : error;
	session->parser.is_whole = true;
}

void resp_transaction_defer_error(struct resp_session *session)
{
	if (session->pending_reply.kind != RESP_ERROR || !resp_in_transaction(session) ||
	    !must_fail_at_exec(session))
		return;
	assert(session->transaction.state == RESP_TRANSACTION_DECLINED);
	session->transaction.exec_error =
		session->pending_reply.is_owned
			? "EXECABORT the transaction has a command that Godwit cannot run in it"
			: (const char *)session->pending_reply.bytes;
	resp_reply_replace(session->front.host, &session->pending_reply, resp_status("QUEUED"));
}

/* ---- queuing ---- */

/* Sets '*key' to the command's first key, or to NULL if it has none or is invalid or forbidden.
 * With a key, '*action' gets the command's verb and options. Returns false if it must wait to
 * compile a script.
 */
static bool find_first_key(struct front_session *front, const struct resp_command *command,
			   const struct resp_word **key, struct resp_action *action)
{
	struct resp_reply error;
	struct resp_word word;

	*action = (struct resp_action){ .verb = command->rule->verb };
	if (command->rule->verb == RESP_EVAL)
		return resp_script_find_key(front, command, key);
	*key = NULL;
	if (command->rule->verb > RESP_EVAL)
		return true;
	error = resp_command_read(front->host, command, 0, &word, action);
	if (error.kind == RESP_NOTHING)
		*key = &command->words[1];
	resp_reply_replace(front->host, &error, resp_nothing());
	return true;
}

/* Whether the last queued command, whose first key is 'key', names only the watched key or the
 * first key of its transaction.
 */
static bool keeps_to_one_key(struct resp_session *session, const struct resp_word *key)
{
	const struct resp_word watched = { session->watch.key, session->watch.key_size };
	struct resp_transaction *transaction = &session->transaction;
	const struct resp_command *command = transaction->last;
	uint8_t room[WIRE_KEY_SIZE_MAX];

	if (watched.size > 0 &&
	    resp_word_compare(resp_key_stored(session->database, *key, room), watched) != 0)
		return false;
	if (!transaction->key)
		transaction->key = key;
	for (size_t i = 0; i < resp_command_key_count(command); i++) {
		if (resp_word_compare(key[command->rule->fold == RESP_FOLD_OK ? 2 * i : i],
				      *transaction->key) != 0)
			return false;
	}
	return true;
}

static bool check_last_keys(struct resp_session *session, struct resp_reply *error)
{
	struct resp_transaction *transaction = &session->transaction;
	const struct resp_word *key;
	struct resp_action action;

	*error = resp_nothing();
	if (resp_host_of(session->front.host)->node->settings.allows_several_keys &&
	    session->watch.key_size == 0)
		return true;
	if (!find_first_key(&session->front, transaction->last, &key, &action))
		return false;
	if (!key)
		return true;
	transaction->reliance = RTE_MAX(transaction->reliance, resp_reliance_of(&action));
	transaction->has_other_key |= !keeps_to_one_key(session, key);
	if (transaction->has_other_key)
		*error = resp_atomicity_check_queued(session);
	return true;
}

static bool counts_as_script(uint8_t verb)
{
	return verb == RESP_EVAL || verb == RESP_SCRIPT || verb == RESP_INFO;
}

/* StackExchange.Redis selects its database again after each script of a transaction. */
static bool selects_same(const struct resp_session *session, const struct resp_command *command)
{
	int64_t database;

	return command->rule->verb == RESP_SELECT &&
	       resp_word_number(command->words[1], &database) && database == session->database;
}

struct resp_reply resp_transaction_check_limits(struct resp_session *session,
						const struct resp_command *command)
{
	const struct resp_rule *rule = command->rule;
	const struct resp_transaction *transaction = &session->transaction;
	struct resp_reply error = resp_nothing();

	static_assert(RESP_QUEUED_SCRIPTS_MAX < UINT8_MAX, "the count has one byte");
	if (rule->verb >= RESP_HELLO && !selects_same(session, command))
		error = resp_line(session->front.host, RESP_ERROR,
				  "ERR Godwit cannot run '%s' in a transaction: "
				  "send it before MULTI or after EXEC",
				  rule->name);
	else if (transaction->count == RESP_QUEUED_MAX ||
		 (transaction->script_count == RESP_QUEUED_SCRIPTS_MAX &&
		  counts_as_script(rule->verb)))
		error = resp_line(session->front.host, RESP_ERROR,
				  "ERR a transaction may have at most %u commands, "
				  "and %u scripts or INFOs",
				  RESP_QUEUED_MAX, RESP_QUEUED_SCRIPTS_MAX);
	error.refusal = FRONT_REFUSAL_MISSING;
	return error;
}

bool resp_transaction_queue(struct resp_session *session, struct resp_command *command, size_t size)
{
	struct resp_transaction *transaction = &session->transaction;

	*(transaction->first ? &transaction->last->next : &transaction->first) = command;
	transaction->last = command;
	transaction->size += size;
	transaction->script_count += counts_as_script(command->rule->verb);
	transaction->count++;
	assert(transaction->state == RESP_TRANSACTION_QUEUING);
	transaction->state = RESP_TRANSACTION_CHECKING;
	session->pending_reply = resp_status("QUEUED");
	session->parser.is_whole = true;
	return true;
}

bool resp_transaction_check_last(struct resp_session *session)
{
	struct resp_reply error;

	if (!check_last_keys(session, &error))
		return false;
	session->transaction.state = RESP_TRANSACTION_QUEUING;
	if (error.kind == RESP_NOTHING)
		return true;
	resp_transaction_decline(session, resp_rule_of_verb(RESP_EXEC), error);
	/* EXEC repeats the error, so that a client which reads only that reply learns the cause.
	 * The error's text is a constant.
	 */
	assert(!error.is_owned);
	session->transaction.exec_error = (const char *)error.bytes;
	return true;
}

bool resp_transaction_is_empty(const struct resp_session *session)
{
	const struct resp_transaction *transaction = &session->transaction;

	return resp_in_transaction(session) && !transaction->first &&
	       transaction->state != RESP_TRANSACTION_DECLINED && session->parser.count == 0;
}

/* ---- MULTI, EXEC, DISCARD and WATCH ---- */

/* Returns RESP_NOTHING if EXEC may run the queued commands. Returns an error if WATCH has failed, a
 * command was declined, or the user has since lost a needed right.
 */
static struct resp_reply check_queued(struct resp_session *session)
{
	struct resp_reply error = resp_nothing();

	if (session->watch.has_failed || session->watch.is_unanswered)
		return resp_error(ABORTED);
	if (session->transaction.state == RESP_TRANSACTION_DECLINED)
		return resp_error(session->transaction.exec_error);
	for (const struct resp_command *command = session->transaction.first;
	     command && error.kind == RESP_NOTHING; command = command->next)
		error = resp_access_check(session, command, command->count);
	return error;
}

static struct resp_reply execute(struct resp_session *session)
{
	struct resp_command *commands = session->transaction.first;
	const struct resp_watch watch = session->watch;
	const uint8_t kind = front_block_kind(session->transaction.last);
	struct resp_reply error;

	if (session->transaction.state == RESP_TRANSACTION_FAILED)
		return resp_error(ABORTED);
	error = check_queued(session);
	if (error.kind != RESP_NOTHING)
		return as_exec_error(session, error);
	session->transaction.first = NULL;
	if (!resp_batch_create(session, commands, &watch))
		resp_transaction_decline_batch(session, commands, true, resp_no_memory());
	front_block_assign(session->front.host, session->batch, kind);
	return resp_nothing();
}

struct resp_reply resp_transaction_control(struct resp_session *session, uint8_t verb)
{
	struct resp_reply reply = resp_status("OK");

	if (verb == RESP_MULTI) {
		if (resp_in_transaction(session))
			return resp_error("ERR MULTI calls can not be nested");
		session->transaction.state = RESP_TRANSACTION_QUEUING;
		session->is_unfinished = true;
		session->is_stepwise = false;
	} else {
		if (!resp_in_transaction(session) && verb == RESP_EXEC)
			return resp_error("ERR EXEC without MULTI");
		if (!resp_in_transaction(session))
			return must_fail_at_exec(session) ? reply
							  : resp_error("ERR DISCARD without MULTI");
		if (verb == RESP_EXEC)
			reply = execute(session);
		resp_transaction_end(session);
	}
	return reply;
}

bool resp_transaction_watch(struct resp_session *session, const struct resp_command *command)
{
	uint8_t room[WIRE_KEY_SIZE_MAX];
	const struct resp_word key = resp_key_stored(session->database, command->words[1], room);
	const struct resp_word watched = { session->watch.key, session->watch.key_size };
	bool is_watching = watched.size > 0 && !session->watch.is_unanswered;
	bool is_other = watched.size > 0 && resp_word_compare(key, watched) != 0;

	if (resp_in_transaction(session))
		return resp_slot_say(session, resp_error("ERR WATCH inside MULTI is not allowed"));
	if (command->count > 2 || (is_watching && is_other)) {
		session->watch.has_failed = true;
		return resp_slot_say(
			session,
			resp_counted(session, command->rule,
				     resp_refusal(FRONT_REFUSAL_MISSING,
						  "CROSSSLOT only one key can be watched, because "
						  "Godwit cannot use several keys atomically")));
	}
	if (is_watching)
		return resp_slot_say(session, resp_status("OK"));
	if (resp_slot_ask(session, command->words[1], &(struct resp_action){ .verb = RESP_WATCH },
			  0) != FRONT_ASKED)
		return false;
	front_slot_hold(&session->front, session->front.last);
	session->watch.has_failed |= is_other;
	memcpy(session->watch.key, key.at, key.size);
	session->watch.key_size = (uint8_t)key.size;
	return true;
}
