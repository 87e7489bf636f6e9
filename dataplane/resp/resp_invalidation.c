/* SPDX-License-Identifier: BSD-3-Clause */
/* When a cache refuses a write, this deletes its keys, so that nobody reads the old values. It
 * keeps only one key at a time, so a command of any length needs no further memory.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_invalidation.h"

#include <stdlib.h>

#include "dataplane/resp/resp_slot.h"

/* A word up to this size waits in the connection's input until it is whole. A longer one is
 * skipped.
 */
#define WORD_SIZE_MAX (RESP_LINE_SIZE_MAX - RESP_HEAD_SIZE_MAX)

/* Returns whether a declined write of the kind 'write' must delete its key. */
static bool removes(const struct resp_session *session, enum front_write write)
{
	return front_removes_key(session->front.host, write, FRONT_REFUSAL_MISSING);
}

/* Whether all writes of the session's transaction depend on a watched key. */
static bool is_watching(const struct resp_session *session)
{
	if (session->batch)
		return session->batch->watched_size > 0;
	return session->watch.key_size > 0 || session->watch.has_failed;
}

void resp_invalidation_begin(struct resp_session *session, struct resp_command *commands,
			     const struct resp_reply *error, bool is_transaction)
{
	const bool may_be_delete = !is_transaction && error->refusal == FRONT_REFUSAL_NO_MEMORY;
	const enum front_write at_most =
		is_transaction && is_watching(session) ? FRONT_WRITE_DEPENDS : FRONT_WRITE_REPLACES;
	struct front_host *host = session->front.host;

	assert(!session->invalidation);
	/* The invalidation's state is allocated outside the memory budget, because it is needed
	 * when that budget is used up.
	 */
	if (removes(session, at_most) || may_be_delete)
		session->invalidation = calloc(1, sizeof(*session->invalidation));
	if (!session->invalidation) {
		resp_commands_destroy(host, commands);
		resp_buffer_clear(host, &session->text);
		return;
	}
	session->invalidation->may_be_delete = may_be_delete;
	session->invalidation->commands = commands;
	session->invalidation->text = session->text;
	session->text = (struct resp_buffer){ 0 };
}

uint64_t resp_invalidation_size(const struct resp_session *session)
{
	const struct resp_invalidation *invalidation = session->invalidation;

	return invalidation
		       ? invalidation->text.capacity + resp_commands_size(invalidation->commands)
		       : 0;
}

void resp_invalidation_destroy(struct resp_session *session)
{
	if (!session->invalidation)
		return;
	resp_commands_destroy(session->front.host, session->invalidation->commands);
	resp_buffer_clear(session->front.host, &session->invalidation->text);
	free(session->invalidation);
	session->invalidation = NULL;
}

/* ---- reading a declined command's words. A word that was too long has 'at' NULL. ---- */

static void read_name(struct resp_session *session, struct resp_word name)
{
	const struct resp_rule *rule = resp_rule_find(name);
	struct resp_invalidation *invalidation = session->invalidation;

	/* The options are judged when the command is whole, because its words can change them. */
	if (rule && resp_write_of(rule->verb, 0) == FRONT_WRITE_DEPENDS)
		return;
	/* A command with a wrong number of words deletes no key, because Redis would refuse it too.
	 */
	if (rule && (!resp_rule_takes(rule, invalidation->parser.count) ||
		     (rule->fold == RESP_FOLD_OK && invalidation->parser.count % 2 == 0)))
		return;
	invalidation->rule = rule ? rule : resp_rule_of_missing_write(name);
	invalidation->options = invalidation->rule ? invalidation->rule->options : 0;
	invalidation->awaits_time = invalidation->options & RESP_HAS_TIME;
	invalidation->is_delete =
		invalidation->may_be_delete && rule && rule->fold == RESP_FOLD_SUM;
}

static bool may_write(struct front_session *front, struct resp_word key)
{
	const struct users *users = front_users_of(front->host);
	const struct user *user = users ? front_session_user(front, users) : NULL;

	return !users || (user && user_may_use_key(user, USER_WRITE, key.at, key.size));
}

static void read_key(struct resp_session *session, struct resp_word key)
{
	struct resp_invalidation *invalidation = session->invalidation;

	if (!key.at || !may_write(&session->front, key)) {
		invalidation->is_incomplete = true;
		invalidation->rule = NULL;
		return;
	}
	invalidation->key_size =
		(uint8_t)resp_key_build(session->database, key, invalidation->key).size;
	invalidation->is_due = invalidation->rule->fold != RESP_FOLD_NONE;
}

/* Reads one option or expiry time of a declined SET. Returns whether the SET would still overwrite
 * any value. It would not after a malformed word, NX, or a condition such as IFEQ.
 */
static bool read_set_option(struct resp_invalidation *invalidation, struct resp_word word)
{
	uint16_t option;
	int64_t time;

	if (invalidation->awaits_time) {
		invalidation->awaits_time = false;
		return resp_word_number(word, &time) && time > 0;
	}
	option = resp_option_read(word, RESP_XX | RESP_RETURNS_OLD | RESP_KEEPS_TTL,
				  invalidation->options);
	invalidation->options |= option;
	invalidation->awaits_time = option & RESP_HAS_TIME;
	return option && !(invalidation->awaits_time &&
			   invalidation->parser.begun == invalidation->parser.count);
}

static void read_argument(struct resp_session *session, struct resp_word word, uint32_t index)
{
	struct resp_invalidation *invalidation = session->invalidation;
	const struct resp_rule *rule = invalidation->rule;

	if (index == resp_rule_written_word(rule) || rule->fold == RESP_FOLD_SUM ||
	    (rule->fold == RESP_FOLD_OK && index % 2 == 1)) {
		read_key(session, word);
	} else if (invalidation->awaits_time || (index > 2 && strcmp(rule->name, "set") == 0)) {
		if (!word.at || !read_set_option(invalidation, word))
			invalidation->options |= RESP_NX;
	} else if (index > 3 && rule->verb == RESP_RESTORE && resp_word_is(word, "replace")) {
		/* The option REPLACE makes RESTORE overwrite its key. */
		invalidation->options = 0;
	}
}

/* Reads a declined command's count of words, or one word, or a piece of a long word. Returns the
 * bytes consumed, or 0 if it needs more.
 */
static size_t read_piece(struct resp_session *session, const uint8_t *bytes, size_t size)
{
	struct resp_parser *parser = &session->invalidation->parser;
	struct resp_parser one = { .count = 1,
				   .begun = parser->missing > 0,
				   .missing = parser->missing };
	struct resp_word word = { 0 };
	size_t taken;

	if (parser->count == 0) {
		const uint8_t *end = memchr(bytes, '\n', size);

		return resp_parse(parser, bytes, end ? (size_t)(end + 1 - bytes) : size, NULL, 0);
	}
	if (parser->begun > 0 && !session->invalidation->rule)
		return resp_parse(parser, bytes, size, NULL, 0);
	taken = resp_parse(&one, bytes, size, &word, 1);
	parser->error = one.error;
	if (one.error || (word.at && !one.is_whole && word.size <= WORD_SIZE_MAX))
		return 0;
	if (word.at) {
		word = word.size <= WORD_SIZE_MAX ? word : (struct resp_word){ 0 };
		if (parser->begun++ == 0)
			read_name(session, word);
		else
			read_argument(session, word, parser->begun - 1);
	}
	parser->missing = one.missing;
	parser->is_whole = one.is_whole && parser->begun == parser->count;
	return taken;
}

/* ---- deletes ---- */

/* Deletes the key last read from a declined command, once no option such as NX can follow. Returns
 * false if it has to wait.
 */
static bool delete_due(struct resp_session *session)
{
	struct resp_invalidation *invalidation = session->invalidation;

	if (invalidation->key_size == 0 || !(invalidation->is_due || invalidation->parser.is_whole))
		return true;
	if (!invalidation->is_delete &&
	    !removes(session, resp_write_of(invalidation->rule->verb, invalidation->options))) {
		invalidation->key_size = 0;
		return true;
	}
	if (!front_slot_has_room(&session->front, false) ||
	    !resp_slot_add_invalidation(
		    session, resp_key_listed((struct resp_word){ invalidation->key,
								 invalidation->key_size })))
		return false;
	invalidation->key_size = 0;
	return true;
}

static void drop_first_command(struct front_host *host, struct resp_invalidation *invalidation)
{
	struct resp_command *first = invalidation->commands;

	invalidation->commands = first->next;
	first->next = NULL;
	resp_commands_destroy(host, first);
	invalidation->parser = (struct resp_parser){ 0 };
	invalidation->rule = NULL;
	invalidation->done_size = 0;
}

bool resp_invalidation_read_kept(struct resp_session *session)
{
	struct resp_invalidation *invalidation = session->invalidation;

	while (delete_due(session)) {
		const uint8_t *bytes = invalidation->commands ? invalidation->commands->text
							      : invalidation->text.bytes;
		const size_t size = invalidation->commands ? invalidation->commands->text_size
							   : invalidation->text.size;

		if (invalidation->done_size < size) {
			const size_t taken = read_piece(session, bytes + invalidation->done_size,
							size - invalidation->done_size);

			/* A copied command was parsed when it arrived, so reading it again cannot
			 * stall.
			 */
			assert(taken > 0);
			invalidation->done_size += taken;
		} else if (invalidation->commands) {
			drop_first_command(session->front.host, invalidation);
		} else {
			resp_buffer_clear(session->front.host, &invalidation->text);
			return true;
		}
	}
	return false;
}

size_t resp_invalidation_parse(struct resp_session *session, const uint8_t *bytes, size_t size)
{
	size_t taken;

	if (!resp_invalidation_read_kept(session))
		return 0;
	taken = read_piece(session, bytes, size);
	session->parser.is_whole = session->invalidation->parser.is_whole;
	session->parser.error = session->invalidation->parser.error;
	if (taken == 0)
		session->need = (uint32_t)size + 1;
	return taken;
}

bool resp_invalidation_finish(struct resp_session *session)
{
	const struct resp_invalidation *invalidation = session->invalidation;

	if (!resp_invalidation_read_kept(session) || session->front.first)
		return false;
	if (invalidation->is_delete && !invalidation->is_incomplete)
		session->pending_reply = resp_integer(invalidation->removed_count);
	else if (invalidation->is_delete && invalidation->removed_count > 0)
		session->pending_reply = resp_failure(PROXY_UNKNOWN, 0);
	resp_invalidation_destroy(session);
	return true;
}
