/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs memcached's clients in, and checks their rights. It accepts the text protocol's login by
 * set, and SASL PLAIN. A denied command never reaches an item.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_login.h"

#include <rte_branch_prediction.h>

#include "dataplane/memcached/memcached_number.h"

#define MECHANISM "PLAIN"

/* Tries to log in with "name password". A 'size' of 0 always fails. A failure logs the client out.
 */
static void try_users(struct memcached_session *session, const struct users *users,
		      const uint8_t *text, uint32_t size)
{
	if (front_session_log_in(&session->front, users, text, size))
		session->has_tried_set = true;
	else
		front_session_log_out(&session->front);
}

static bool may_be_login(const struct memcached_command *command)
{
	return command->verb == MEMCACHED_SET && !command->is_meta && !command->is_binary &&
	       !command->is_too_large;
}

static void skip_keys(struct memcached_session *session)
{
	session->parser.position.skips_line |= session->parser.position.has_keys;
	session->parser.position.has_keys = false;
}

/* ---- before the user is known ---- */

static void judge_text(struct memcached_session *session, const struct users *users,
		       struct memcached_command *command)
{
	if (command->verb == MEMCACHED_QUIT)
		return;
	if (may_be_login(command))
		try_users(session, users, command->value, command->value_size);
	command->verb = MEMCACHED_SAY;
	command->text = session->front.is_known ? "STORED\r\n" : "CLIENT_ERROR unauthenticated\r\n";
	command->is_quiet = false;
	command->refusal_kind = FRONT_REFUSAL_LOGIN;
	command->breaks_reply = false;
	skip_keys(session);
}

static void judge_binary(struct memcached_command *command)
{
	bool is_malformed = command->verb == MEMCACHED_QUIT && command->binary.status != BINARY_OK;

	if (is_malformed || command->verb == MEMCACHED_SASL ||
	    command->binary.opcode == BINARY_VERSION)
		return;
	command->verb = MEMCACHED_QUIT;
	command->refusal_kind = FRONT_REFUSAL_LOGIN;
	command->text = NULL;
	command->is_quiet = false;
	command->binary.status = BINARY_AUTH_FAILED;
}

/* ---- rights ---- */

static bool changes_item(const struct memcached_command *command)
{
	return command->has_expiry ||
	       (command->is_meta && (command->creates || command->meta_flags.renewal != 0));
}

static bool is_allowed(const struct user *user, const struct memcached_command *command)
{
	switch (command->verb) {
	case MEMCACHED_SAY:
	case MEMCACHED_GET_END:
	case MEMCACHED_QUIT:
	case MEMCACHED_SASL:
	case MEMCACHED_SERVERS:
		return true;
	case MEMCACHED_STATS:
		return strncmp(command->text, "reset", strlen("reset")) != 0 ||
		       user_may_use_all_keys(user, USER_WRITE);
	case MEMCACHED_LIST:
		return user_may_use_all_keys(user, USER_READ);
	case MEMCACHED_FLUSH:
		return user_may_use_all_keys(user, USER_WRITE);
	case MEMCACHED_GET:
	case MEMCACHED_DEBUG:
		return user_may_use_key(user, changes_item(command) ? USER_WRITE : USER_READ,
					command->key, command->key_size);
	default:
		return user_may_use_key(user, USER_WRITE, command->key, command->key_size);
	}
}

/* Turns the command into "permission denied". In a get of several keys, that error replaces the
 * whole reply.
 */
static void deny(struct memcached_session *session, struct memcached_command *command)
{
	bool is_classic = !command->is_meta && !command->is_binary;

	command->breaks_reply = is_classic && command->verb == MEMCACHED_GET;
	command->verb = MEMCACHED_SAY;
	command->refusal_kind = FRONT_REFUSAL_DENIED;
	command->is_quiet &= is_classic;
	command->text = command->is_binary ? NULL : "CLIENT_ERROR permission denied\r\n";
	command->binary.status = BINARY_AUTH_FAILED;
	skip_keys(session);
}

/* Whether the first set of a client that needs no login is a login anyway. Its secret would
 * otherwise be stored as an item.
 */
static bool is_needless_login(struct memcached_session *session, const struct users *users,
			      const struct memcached_command *command)
{
	if (likely(session->has_tried_set) || !may_be_login(command))
		return false;
	session->has_tried_set = true;
	return users_find_by_login(users, command->value, command->value_size) != NULL;
}

void memcached_judge(struct memcached_session *session, const struct users *users,
		     struct memcached_command *command)
{
	const struct user *user = front_session_user(&session->front, users);

	command->refused_verb = command->verb;
	if (!user && command->is_binary)
		judge_binary(command);
	else if (!user || is_needless_login(session, users, command))
		judge_text(session, users, command);
	else if (!is_allowed(user, command))
		deny(session, command);
}

/* ---- SASL ---- */

/* Converts a message of SASL PLAIN (role, NUL, name, NUL, password) to "name password" in 'text'.
 * Returns its size, or 0 if the message is malformed or the role names another user.
 */
static uint32_t read_plain(const struct memcached_command *command,
			   uint8_t text[USER_LOGIN_SIZE_MAX])
{
	const uint8_t *role = command->value;
	const uint8_t *end = role + command->value_size;
	const uint8_t *name = memchr(role, '\0', command->value_size);
	const uint8_t *name_end = name ? memchr(name + 1, '\0', (size_t)(end - name - 1)) : NULL;
	size_t role_size, name_size, size;

	if (!name_end)
		return 0;
	role_size = (size_t)(name++ - role);
	name_size = (size_t)(name_end - name);
	size = (size_t)(end - name);
	if (size > USER_LOGIN_SIZE_MAX ||
	    (role_size > 0 && (role_size != name_size || memcmp(role, name, name_size) != 0)))
		return 0;
	memcpy(text, name, size);
	text[name_size] = ' ';
	return (uint32_t)size;
}

/* Checks the credentials of SASL PLAIN. If the AUTH request has none, the client is asked to send
 * them in a STEP request.
 */
static enum binary_status authenticate(struct memcached_session *session, const struct users *users,
				       const struct memcached_command *command)
{
	const struct memcached_word mechanism = { command->key, command->key_size };
	bool is_first = command->binary.opcode == BINARY_SASL_AUTH;
	bool is_plain = memcached_word_is(mechanism, MECHANISM) && !command->is_too_large &&
			(is_first || session->awaits_step);
	uint8_t text[USER_LOGIN_SIZE_MAX] = { 0 };

	session->awaits_step = is_plain && is_first && command->value_size == 0;
	if (session->awaits_step) {
		front_session_log_out(&session->front);
		return BINARY_AUTH_GOES_ON;
	}
	try_users(session, users, text, is_plain ? read_plain(command, text) : 0);
	return session->front.is_known ? BINARY_OK : BINARY_AUTH_FAILED;
}

void memcached_sasl(struct memcached_session *session, const struct users *users,
		    struct memcached_command *command)
{
	if (!users) {
		command->binary.status = BINARY_UNKNOWN_COMMAND;
	} else if (command->binary.opcode == BINARY_SASL_LIST) {
		command->text = MECHANISM;
	} else {
		command->binary.status = (uint8_t)authenticate(session, users, command);
		command->text = session->front.is_known ? "Authenticated" : NULL;
		command->refusal_kind = FRONT_REFUSAL_LOGIN;
	}
	command->verb = MEMCACHED_SAY;
}
