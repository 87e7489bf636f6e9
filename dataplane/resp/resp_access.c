/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a user may send a command. The needed right follows from the command's verb.
 * Errors begin as those of Redis' ACL do.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_access.h"

static bool may_use_keys(const struct user *user, const struct resp_command *command,
			 uint32_t word_count)
{
	const struct resp_rule *rule = command->rule;
	const struct resp_key_words keys = resp_command_key_words(command);
	const enum user_right right = rule->verb <= RESP_WATCH ? USER_READ : USER_WRITE;

	for (int32_t i = keys.first; i <= keys.last && i < (int32_t)word_count; i += keys.step) {
		if (!user_may_use_key(user, right, command->words[i].at, command->words[i].size))
			return false;
	}
	return true;
}

static bool may_evaluate(const struct user *user, const struct resp_command *command)
{
	const enum user_right right =
		command->rule->options & RESP_ONLY_READS ? USER_READ : USER_WRITE;
	int64_t key_count;

	if (command->count > 3 && resp_word_number(command->words[2], &key_count) && key_count > 0)
		return user_may_use_key(user, right, command->words[3].at, command->words[3].size);
	/* A reader without keys is meant for monitoring, and has no use for Lua. */
	return user->right >= (user->has_all_keys || user->prefix_count > 0 ? right : USER_WRITE);
}

static bool is_allowed(const struct user *user, const struct resp_command *command,
		       uint32_t word_count)
{
	switch (command->rule->verb) {
	case RESP_EVAL:
		return may_evaluate(user, command);
	case RESP_SCRIPT:
		return resp_word_is(command->words[1], "flush")
			       ? user_may_use_all_keys(user, USER_WRITE)
			       : user->right >= USER_WRITE;
	case RESP_RENAME:
		return may_use_keys(user, command, word_count);
	case RESP_SCAN:
	case RESP_KEYS:
	case RESP_DBSIZE:
		return user_may_use_all_keys(user, USER_READ);
	case RESP_FLUSHDB:
	case RESP_FLUSHALL:
		return user_may_use_all_keys(user, USER_WRITE);
	default:
		return command->rule->verb > RESP_EVAL || may_use_keys(user, command, word_count);
	}
}

struct resp_reply resp_access_judge(const struct user *user, const struct resp_command *command,
				    uint32_t word_count)
{
	const uint8_t verb = command->rule->verb;

	if (verb == RESP_AUTH || verb == RESP_HELLO || verb == RESP_QUIT)
		return resp_nothing();
	if (!user)
		return resp_refusal(FRONT_REFUSAL_LOGIN, "NOAUTH Authentication required.");
	if (is_allowed(user, command, word_count))
		return resp_nothing();
	return resp_refusal(
		FRONT_REFUSAL_DENIED,
		"NOPERM this user lacks the right for this command, or for one of its keys");
}

struct resp_reply resp_access_check(struct resp_session *session,
				    const struct resp_command *command, uint32_t word_count)
{
	const struct users *users = front_users_of(session->front.host);

	return users ? resp_access_judge(front_session_user(&session->front, users), command,
					 RTE_MIN(word_count, command->count))
		     : resp_nothing();
}
