/* SPDX-License-Identifier: BSD-3-Clause */
/* Names and passwords of clients. */
#include "dataplane/memcached/memcached_login.h"

#include "dataplane/memcached/memcached_number.h"

#define MECHANISM "PLAIN"

/* Takes the same time whatever the first difference is. */
static bool is_user(const struct memcached_user *user, const uint8_t *text, uint32_t size)
{
	uint8_t difference = user->size != size;

	for (uint32_t i = 0; i < size && i < user->size; i++)
		difference |= (uint8_t)(user->text[i] ^ text[i]);
	return difference == 0;
}

/* One attempt with "name password"; no user has a 'size' of 0. */
static void try_users(struct memcached_session *session, const struct memcached_users *users,
		      const uint8_t *text, uint32_t size)
{
	memcached_count(session->host->counters, MEMCACHED_COUNT_AUTH_CMDS);
	session->is_known = false;
	for (uint32_t i = 0; i < users->count; i++)
		session->is_known |= is_user(&users->items[i], text, size);
	if (!session->is_known)
		memcached_count(session->host->counters, MEMCACHED_COUNT_AUTH_ERRORS);
}

/* ---- before the user is known ---- */

static void judge_text(struct memcached_session *session, const struct memcached_users *users,
		       struct memcached_command *command)
{
	if (command->verb == MEMCACHED_QUIT)
		return;
	if (command->verb == MEMCACHED_SET && !command->is_meta && !command->is_too_large)
		try_users(session, users, command->value, command->value_size);
	command->verb = MEMCACHED_SAY;
	command->text = session->is_known ? "STORED\r\n" : "CLIENT_ERROR unauthenticated\r\n";
	command->is_quiet = false;
	command->refusal_kind = MEMCACHED_REFUSAL_LOGIN;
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
	command->refusal_kind = MEMCACHED_REFUSAL_LOGIN;
	command->text = NULL;
	command->is_quiet = false;
	command->binary.status = BINARY_AUTH_FAILED;
}

void memcached_log_in(struct memcached_session *session, const struct memcached_users *users,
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
static uint32_t read_plain(const struct memcached_command *command, struct memcached_user *user)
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
				       const struct memcached_users *users,
				       const struct memcached_command *command)
{
	const struct memcached_word mechanism = { command->key, command->key_size };
	bool is_first = command->binary.opcode == BINARY_SASL_AUTH;
	bool is_plain = memcached_word_is(mechanism, MECHANISM) && !command->is_too_large &&
			(is_first || session->awaits_step);
	struct memcached_user user = { 0 };

	session->awaits_step = is_plain && is_first && command->value_size == 0;
	if (session->awaits_step) {
		session->is_known = false;
		return BINARY_AUTH_GOES_ON;
	}
	try_users(session, users, (const uint8_t *)user.text,
		  is_plain ? read_plain(command, &user) : 0);
	return session->is_known ? BINARY_OK : BINARY_AUTH_FAILED;
}

void memcached_sasl(struct memcached_session *session, const struct memcached_users *users,
		    struct memcached_command *command)
{
	if (!users) {
		command->binary.status = BINARY_UNKNOWN_COMMAND;
	} else if (command->binary.opcode == BINARY_SASL_LIST) {
		command->text = MECHANISM;
	} else {
		command->binary.status = (uint8_t)authenticate(session, users, command);
		command->text = session->is_known ? "Authenticated" : NULL;
		command->refusal_kind = MEMCACHED_REFUSAL_LOGIN;
	}
	command->verb = MEMCACHED_SAY;
}
