/* SPDX-License-Identifier: BSD-3-Clause */
/* Names and passwords of clients. */
#include "dataplane/memcached/memcached_login.h"

#include "dataplane/memcached/memcached_number.h"

#define MECHANISM "PLAIN"

/* One attempt with "name password"; no user has a 'size' of 0. */
static void try_users(struct memcached_session *session, const struct front_users *users,
		      const uint8_t *text, uint32_t size)
{
	session->front.is_known = front_session_try_users(&session->front, users, text, size);
}

/* ---- before the user is known ---- */

static void judge_text(struct memcached_session *session, const struct front_users *users,
		       struct memcached_command *command)
{
	if (command->verb == MEMCACHED_QUIT)
		return;
	if (command->verb == MEMCACHED_SET && !command->is_meta && !command->is_too_large)
		try_users(session, users, command->value, command->value_size);
	command->verb = MEMCACHED_SAY;
	command->text = session->front.is_known ? "STORED\r\n" : "CLIENT_ERROR unauthenticated\r\n";
	command->is_quiet = false;
	command->refusal_kind = FRONT_REFUSAL_LOGIN;
	command->breaks_reply = false;
	session->parser.place.skips_line |= session->parser.place.has_keys;
	session->parser.place.has_keys = false;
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

void memcached_log_in(struct memcached_session *session, const struct front_users *users,
		      struct memcached_command *command)
{
	if (command->is_binary)
		judge_binary(command);
	else
		judge_text(session, users, command);
}

/* ---- SASL ---- */

/* PLAIN's message is: whom the client acts for, NUL, its name, NUL, its password. Nobody may act for another. Writes "name password" and returns
 * its size; 0: the message is wrong.
 */
static uint32_t read_plain(const struct memcached_command *command, struct front_user *user)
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
	if (size > sizeof(user->text) ||
	    (role_size > 0 && (role_size != name_size || memcmp(role, name, name_size) != 0)))
		return 0;
	memcpy(user->text, name, size);
	user->text[name_size] = ' ';
	return (uint32_t)size;
}

/* The message comes with the auth request. If that has none, the client is asked for it, and sends it by a step. */
static enum binary_status authenticate(struct memcached_session *session,
				       const struct front_users *users,
				       const struct memcached_command *command)
{
	const struct memcached_word mechanism = { command->key, command->key_size };
	bool is_first = command->binary.opcode == BINARY_SASL_AUTH;
	bool is_plain = memcached_word_is(mechanism, MECHANISM) && !command->is_too_large &&
			(is_first || session->awaits_step);
	struct front_user user = { 0 };

	session->awaits_step = is_plain && is_first && command->value_size == 0;
	if (session->awaits_step) {
		session->front.is_known = false;
		return BINARY_AUTH_GOES_ON;
	}
	try_users(session, users, (const uint8_t *)user.text,
		  is_plain ? read_plain(command, &user) : 0);
	return session->front.is_known ? BINARY_OK : BINARY_AUTH_FAILED;
}

void memcached_sasl(struct memcached_session *session, const struct front_users *users,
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
