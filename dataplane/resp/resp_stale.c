/* SPDX-License-Identifier: BSD-3-Clause */
/* At most one key waits here, so a command of any length needs no further memory. */
#include "dataplane/resp/resp_stale.h"

#include <stdlib.h>

#include "dataplane/resp/resp_entry.h"
#include "dataplane/resp/resp_script.h"
#include "dataplane/resp/resp_writes.h"

/* A word up to this size waits in the connection's input until it is whole. A longer one is skipped. */
#define WORD_SIZE_MAX (RESP_LINE_SIZE_MAX - RESP_HEAD_SIZE_MAX)

void resp_stale_begin(struct resp_session *session, struct resp_command *commands,
		      const struct resp_reply *error, bool is_transaction)
{
	const bool may_be_delete = !is_transaction && error->refusal == FRONT_REFUSAL_NO_MEMORY;
	struct front_host *host = session->front.host;

	assert(!session->stale);
	/* These few bytes belong to the connection, because they are needed when the room is used up. */
	if (host->core->route->is_cache || may_be_delete)
		session->stale = calloc(1, sizeof(*session->stale));
	if (!session->stale) {
		resp_commands_destroy(host, commands);
		resp_buffer_clear(host, &session->text);
		return;
	}
	session->stale->may_be_delete = may_be_delete;
	session->stale->commands = commands;
	session->stale->text = session->text;
	session->text = (struct resp_buffer){ 0 };
}

uint64_t resp_stale_size(const struct resp_session *session)
{
	const struct resp_stale *stale = session->stale;

	return stale ? stale->text.capacity + resp_commands_size(stale->commands) : 0;
}

void resp_stale_destroy(struct resp_session *session)
{
	if (!session->stale)
		return;
	resp_commands_destroy(session->front.host, session->stale->commands);
	resp_buffer_clear(session->front.host, &session->stale->text);
	free(session->stale);
	session->stale = NULL;
}

/* ---- words; one that was skipped is absent ---- */

static void read_name(struct resp_session *session, struct resp_word name)
{
	const struct resp_rule *rule = resp_rule_of_write(name);
	struct resp_stale *stale = session->stale;

	if (!rule || (rule->verb == RESP_EVAL && !resp_script_is_allowed(&session->front)))
		return;
	stale->is_spared = rule->options & RESP_NX;
	stale->is_delete = stale->may_be_delete && rule->fold == RESP_FOLD_SUM;
	if (stale->is_delete || session->front.host->core->route->is_cache)
		stale->rule = rule;
}

static bool may_write(struct front_session *front, struct resp_word key)
{
	const struct users *users = front_users_of(front->host);
	const struct user *user = users ? front_session_user(front, users) : NULL;

	return !users || (user && user_may_use_key(user, USER_WRITE, key.at, key.size));
}

static void read_key(struct resp_session *session, struct resp_word key)
{
	struct resp_stale *stale = session->stale;

	if (!key.at || !may_write(&session->front, key)) {
		stale->is_incomplete = true;
		stale->rule = NULL;
		return;
	}
	stale->key_size = (uint8_t)resp_key_build(session->database, key, stale->key).size;
	stale->is_due = stale->rule->fold != RESP_FOLD_NONE || stale->rule->verb == RESP_EVAL;
}

/* Reads a later word of COPY, RESTORE or BITFIELD, which change an existing key only if they say so. COPY with DB writes elsewhere. */
static void read_condition(struct resp_stale *stale, struct resp_word word)
{
	if (resp_word_is(word, "db"))
		stale->key_size = 0;
	if (resp_word_is(word, "replace") || resp_word_is(word, "set") ||
	    resp_word_is(word, "incrby"))
		stale->is_spared = false;
}

static void read_argument(struct resp_session *session, struct resp_word word, uint32_t index)
{
	struct resp_stale *stale = session->stale;
	const struct resp_rule *rule = stale->rule;

	if (rule->verb == RESP_EVAL) {
		if ((index == 1 &&
		     !resp_is_writing_script(session->front.host, word, rule->options)) ||
		    (index == 2 && !(word.at && resp_word_number(word, &stale->key_count))))
			stale->rule = NULL;
		else if (index > 2 && index - 2 <= stale->key_count)
			read_key(session, word);
	} else if (index == (rule->verb == RESP_RENAME ? 2 : 1) || rule->fold == RESP_FOLD_SUM ||
		   (rule->fold == RESP_FOLD_OK && index % 2 == 1)) {
		read_key(session, word);
	} else if (index > 2 && strcmp(rule->name, "set") == 0 && resp_word_is(word, "nx")) {
		stale->is_spared = true;
	} else if (index > 1 && (rule->options & RESP_NX)) {
		read_condition(stale, word);
	}
}

/* Reads the head of the command, or one word, or a piece of a long word. Returns 0 if it needs more bytes. */
static size_t read_piece(struct resp_session *session, const uint8_t *bytes, size_t size)
{
	struct resp_parser *parser = &session->stale->parser;
	struct resp_parser one = { .count = 1,
				   .begun = parser->missing > 0,
				   .missing = parser->missing };
	struct resp_word word = { 0 };
	size_t taken;

	if (parser->count == 0) {
		const uint8_t *end = memchr(bytes, '\n', size);

		return resp_parse(parser, bytes, end ? (size_t)(end + 1 - bytes) : size, NULL, 0);
	}
	if (parser->begun > 0 && !session->stale->rule)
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

/* False: a key that is due has to wait. */
static bool delete_due(struct resp_session *session)
{
	struct resp_stale *stale = session->stale;

	if (stale->is_spared && stale->parser.is_whole)
		stale->key_size = 0;
	if (stale->key_size == 0 || !(stale->is_due || stale->parser.is_whole))
		return true;
	if (!front_entry_has_room(&session->front, false) ||
	    !resp_entry_add_stale(
		    session, resp_key_listed((struct resp_word){ stale->key, stale->key_size })))
		return false;
	stale->key_size = 0;
	return true;
}

static void drop_first_command(struct front_host *host, struct resp_stale *stale)
{
	struct resp_command *first = stale->commands;

	stale->commands = first->next;
	first->next = NULL;
	resp_commands_destroy(host, first);
	stale->parser = (struct resp_parser){ 0 };
	stale->rule = NULL;
	stale->done_size = 0;
}

/* Reads the commands that are in memory. False: it has to wait. */
static bool read_kept(struct resp_session *session)
{
	struct resp_stale *stale = session->stale;

	while (delete_due(session)) {
		const uint8_t *bytes = stale->commands ? stale->commands->text : stale->text.bytes;
		const size_t size = stale->commands ? stale->commands->text_size : stale->text.size;

		if (stale->done_size < size) {
			const size_t taken = read_piece(session, bytes + stale->done_size,
							size - stale->done_size);

			assert(taken > 0); /* These bytes have been parsed before. */
			stale->done_size += taken;
		} else if (stale->commands) {
			drop_first_command(session->front.host, stale);
		} else {
			resp_buffer_clear(session->front.host, &stale->text);
			return true;
		}
	}
	return false;
}

size_t resp_stale_take(struct resp_session *session, const uint8_t *bytes, size_t size)
{
	size_t taken;

	if (!read_kept(session))
		return 0;
	taken = read_piece(session, bytes, size);
	session->parser.is_whole = session->stale->parser.is_whole;
	session->parser.error = session->stale->parser.error;
	if (taken == 0)
		session->front.need = size + 1;
	return taken;
}

bool resp_stale_finish(struct resp_session *session)
{
	const struct resp_stale *stale = session->stale;

	if (!read_kept(session) || session->front.first)
		return false;
	if (stale->is_delete && !stale->is_incomplete)
		session->refusal = resp_integer(stale->removed_count);
	else if (stale->is_delete && stale->removed_count > 0)
		session->refusal = resp_failure(CORE_UNKNOWN, 0);
	resp_stale_destroy(session);
	return true;
}
