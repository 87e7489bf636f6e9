/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the flags of meta commands. A flag is one letter, perhaps with a token behind it, and may
 * appear once.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/memcached/memcached_meta.h"

#include "dataplane/memcached/memcached_base64.h"

#define BAD_FLAG "CLIENT_ERROR invalid flag\r\n"
#define BAD_TOKEN "CLIENT_ERROR bad token in command line format\r\n"
#define BAD_MODE_SIZE "CLIENT_ERROR incorrect length for M token\r\n"

/* This is the state while one command's flags are parsed. */
struct reading {
	struct memcached_command *command;
	uint8_t *key;
	/* Bit c is set once the flag with the ASCII code c has appeared in the command. */
	uint64_t seen[2];
	/* This letter follows the flag M, and chooses a mode such as append. It is 0 without that
	 * flag.
	 */
	char mode;
};

static bool has_seen(const struct reading *reading, char letter)
{
	return reading->seen[letter >> 6] >> (letter & 63) & 1;
}

/* Returns the letters of the flags whose values a reply to 'verb' can include. */
static const char *returns_of(uint8_t verb)
{
	switch (verb) {
	case MEMCACHED_GET:
		return "tfsckOhl";
	case MEMCACHED_COUNT:
		return "tckO";
	case MEMCACHED_DELETE:
		return "kO";
	default:
		return "ckOs";
	}
}

static const char *give_back(const struct reading *reading, char letter)
{
	struct memcached_command *command = reading->command;

	if (!strchr(returns_of(command->verb), letter))
		return NULL;
	command->meta.returns[command->meta.return_count++] = letter;
	command->meta.wants_size |= letter == 's';
	command->meta_flags.wants_use |= letter == 'h';
	if (letter != 't')
		return NULL;
	command->meta.wants_ttl = true;
	command->meta_flags.returns_touch = command->has_expiry;
	command->meta_flags.reported_initial_expiry = command->initial_expiry;
	return NULL;
}

static const char *read_opaque(const struct reading *reading, struct memcached_word token)
{
	struct memcached_meta *meta = &reading->command->meta;

	if (token.size > MEMCACHED_OPAQUE_MAX)
		return "CLIENT_ERROR opaque token too long\r\n";
	memcpy(meta->opaque, token.at, token.size);
	meta->opaque_size = (uint8_t)token.size;
	return give_back(reading, 'O');
}

static const char *decode_key(const struct reading *reading)
{
	struct memcached_command *command = reading->command;
	size_t size = memcached_base64_read(command->key, command->key_size, reading->key);

	if (size == 0)
		return "CLIENT_ERROR error decoding key\r\n";
	command->key = reading->key;
	command->key_size = (uint8_t)size;
	command->meta.has_binary_key = true;
	return NULL;
}

/* Parses the client flags, which it cuts to 32 bits like memcached. Returns an error line, or NULL
 * on success.
 */
static const char *read_client_flags(struct memcached_command *command, struct memcached_word token)
{
	uint64_t flags;

	if (!memcached_read_u64(token, &flags))
		return "CLIENT_ERROR bad command line format\r\n";
	command->client_flags = (uint32_t)flags;
	return NULL;
}

/* Parses a flag that has a number. Returns an error line, or NULL on success. Except in ms, the
 * later one of the flags T and N gives a new item its expiry.
 */
static const char *read_numbers(struct memcached_command *command, char letter,
				struct memcached_word token)
{
	bool is_good = false;

	switch (letter) {
	case 'T':
		command->has_expiry = true;
		is_good = memcached_read_i64(token, &command->expiry);
		if (command->verb != MEMCACHED_SET)
			command->initial_expiry = command->expiry;
		break;
	case 'N':
		command->creates = true;
		is_good = memcached_read_i64(token, &command->initial_expiry);
		break;
	case 'C':
		command->has_cas = true;
		is_good = memcached_read_u64(token, &command->cas);
		break;
	case 'D':
		is_good = memcached_read_u64(token, &command->delta);
		break;
	case 'J':
		is_good = memcached_read_u64(token, &command->initial);
		break;
	case 'R':
		command->meta_flags.renews_later = command->has_expiry;
		is_good = memcached_read_i64(token, &command->meta_flags.renewal);
		break;
	case 'E':
		is_good = memcached_read_u64(token, &command->meta_flags.new_cas);
		break;
	default:
		break;
	}
	return is_good ? NULL : BAD_TOKEN;
}

static const char *read_flag(struct reading *reading, struct memcached_word flag)
{
	struct memcached_command *command = reading->command;
	const struct memcached_word token = { flag.at + 1, flag.size - 1 };
	char letter = (char)flag.at[0];

	switch (letter) {
	case 'b':
		return decode_key(reading);
	case 'q':
		command->is_quiet = true;
		return NULL;
	case 'v':
		command->meta.wants_value = true;
		return NULL;
	case 'c':
	case 'f':
	case 'h':
	case 'k':
	case 'l':
	case 's':
	case 't':
		return give_back(reading, letter);
	case 'u':
		command->meta_flags.peeks = true;
		return NULL;
	case 'I':
		command->meta_flags.invalidates = true;
		return NULL;
	case 'x':
		command->meta_flags.empties = true;
		return NULL;
	/* L and P are hints for memcached's proxies, and are ignored. */
	case 'L':
	case 'P':
		return NULL;
	case 'O':
		return read_opaque(reading, token);
	case 'F':
		return read_client_flags(command, token);
	case 'M':
		reading->mode = (char)(token.size == 1 ? token.at[0] : 0);
		return token.size == 1 ? NULL : BAD_MODE_SIZE;
	case 'T':
	case 'N':
	case 'C':
	case 'D':
	case 'J':
	case 'R':
	case 'E':
		return read_numbers(command, letter, token);
	default:
		return BAD_FLAG;
	}
}

static const char *set_mode(struct memcached_command *command, char mode)
{
	switch (mode) {
	case 0:
	case 'S':
		return NULL;
	case 'E':
		command->verb = MEMCACHED_ADD;
		return NULL;
	case 'A':
		command->verb = MEMCACHED_APPEND;
		return NULL;
	case 'P':
		command->verb = MEMCACHED_PREPEND;
		return NULL;
	case 'R':
		command->verb = command->has_cas ? MEMCACHED_SET : MEMCACHED_REPLACE;
		return NULL;
	default:
		return "CLIENT_ERROR invalid mode for ms M token\r\n";
	}
}

static const char *set_direction(struct memcached_command *command, char mode)
{
	command->is_down = mode == 'D' || mode == '-';
	return mode == 0 || strchr("I+D-", mode) ? NULL
						 : "CLIENT_ERROR invalid mode for ma M token\r\n";
}

static const char *read_flags(struct reading *reading, const struct memcached_word *flags,
			      uint32_t count)
{
	struct memcached_command *command = reading->command;
	const char *refusal = NULL;

	for (uint32_t i = 0; i < count && !refusal; i++) {
		uint8_t letter = flags[i].at[0];

		if (letter >= 127)
			return BAD_FLAG;
		if (has_seen(reading, (char)letter))
			return "CLIENT_ERROR duplicate flag\r\n";
		reading->seen[letter >> 6] |= UINT64_C(1) << (letter & 63);
		refusal = read_flag(reading, flags[i]);
	}
	if (!refusal && command->verb == MEMCACHED_SET)
		refusal = set_mode(command, reading->mode);
	if (!refusal && command->verb == MEMCACHED_COUNT)
		refusal = set_direction(command, reading->mode);
	/* For counters, append and prepend, a CAS value of 0 means no condition. */
	if (command->verb == MEMCACHED_COUNT || memcached_verb_extends(command->verb))
		command->has_cas = command->cas != 0;
	return refusal;
}

const char *memcached_meta_read(struct memcached_command *command,
				const struct memcached_word *flags, uint32_t count, uint8_t *key)
{
	struct reading reading = { .command = command, .key = key };
	bool is_terse = command->verb == MEMCACHED_DELETE || command->verb == MEMCACHED_COUNT;
	const char *refusal;

	command->is_meta = true;
	command->delta = 1;
	command->meta = (struct memcached_meta){ 0 };
	command->meta_flags = (struct memcached_meta_flags){ 0 };
	refusal = read_flags(&reading, flags, count);
	return refusal && is_terse && !strstr(refusal, "invalid mode")
		       ? "CLIENT_ERROR invalid or duplicate flag\r\n"
		       : refusal;
}
