/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses memcached's binary protocol into commands. A malformed packet gets the same answer as from
 * memcached 1.6.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/memcached/memcached_binary_parser.h"

#include <sys/param.h>

#include "dataplane/wire/wire_codec.h"

/* Extras are the fixed fields before a request's key. Each constant is their size in bytes. */
enum extras {
	EXTRAS_NONE = 0,
	/* These extras are an expiry or the delay of a flush, as u32. */
	EXTRAS_TIME = 4,
	/* A store's extras are the client flags and the expiry, each as u32. */
	EXTRAS_STORE = 8,
	/* A counter's extras are the delta and the initial value as u64, and the expiry as u32. */
	EXTRAS_COUNT = 20,
};

/* With this expiry, a missing counter is not created. */
#define NO_INITIAL UINT32_MAX

enum trait {
	/* The request needs a key. */
	KEY = 1 << 0,
	/* The request may have a value. */
	VALUE = 1 << 1,
	/* The request may lack its key or its extras. */
	OPTIONAL = 1 << 2,
	/* The item must have the request's CAS value, unless that is 0. */
	CAS = 1 << 3,
	QUIET = 1 << 4,
	RETURNS_KEY = 1 << 5,
	DOWN = 1 << 6,
};

/* clang-format off */
static const struct rule {
	/* This is the opcode's enum memcached_verb, or MEMCACHED_NOTHING if it is unknown. */
	uint8_t verb;
	uint8_t extras;
	uint8_t traits;
} rules[UINT8_MAX + 1] = {
	[BINARY_GET] =        { MEMCACHED_GET,     EXTRAS_NONE,  KEY },
	[BINARY_GETQ] =       { MEMCACHED_GET,     EXTRAS_NONE,  KEY | QUIET },
	[BINARY_GETK] =       { MEMCACHED_GET,     EXTRAS_NONE,  KEY | RETURNS_KEY },
	[BINARY_GETKQ] =      { MEMCACHED_GET,     EXTRAS_NONE,  KEY | RETURNS_KEY | QUIET },
	[BINARY_GAT] =        { MEMCACHED_GET,     EXTRAS_TIME,  KEY },
	[BINARY_GATQ] =       { MEMCACHED_GET,     EXTRAS_TIME,  KEY | QUIET },
	[BINARY_GATK] =       { MEMCACHED_GET,     EXTRAS_TIME,  KEY | RETURNS_KEY },
	[BINARY_GATKQ] =      { MEMCACHED_GET,     EXTRAS_TIME,  KEY | RETURNS_KEY | QUIET },
	[BINARY_TOUCH] =      { MEMCACHED_TOUCH,   EXTRAS_TIME,  KEY },
	[BINARY_SET] =        { MEMCACHED_SET,     EXTRAS_STORE, KEY | VALUE | CAS },
	[BINARY_SETQ] =       { MEMCACHED_SET,     EXTRAS_STORE, KEY | VALUE | CAS | QUIET },
	[BINARY_ADD] =        { MEMCACHED_ADD,     EXTRAS_STORE, KEY | VALUE | CAS },
	[BINARY_ADDQ] =       { MEMCACHED_ADD,     EXTRAS_STORE, KEY | VALUE | CAS | QUIET },
	[BINARY_REPLACE] =    { MEMCACHED_REPLACE, EXTRAS_STORE, KEY | VALUE | CAS },
	[BINARY_REPLACEQ] =   { MEMCACHED_REPLACE, EXTRAS_STORE, KEY | VALUE | CAS | QUIET },
	[BINARY_APPEND] =     { MEMCACHED_APPEND,  EXTRAS_NONE,  KEY | VALUE | CAS },
	[BINARY_APPENDQ] =    { MEMCACHED_APPEND,  EXTRAS_NONE,  KEY | VALUE | CAS | QUIET },
	[BINARY_PREPEND] =    { MEMCACHED_PREPEND, EXTRAS_NONE,  KEY | VALUE | CAS },
	[BINARY_PREPENDQ] =   { MEMCACHED_PREPEND, EXTRAS_NONE,  KEY | VALUE | CAS | QUIET },
	[BINARY_DELETE] =     { MEMCACHED_DELETE,  EXTRAS_NONE,  KEY | CAS },
	[BINARY_DELETEQ] =    { MEMCACHED_DELETE,  EXTRAS_NONE,  KEY | CAS | QUIET },
	[BINARY_INCREMENT] =  { MEMCACHED_COUNT,   EXTRAS_COUNT, KEY | CAS },
	[BINARY_INCREMENTQ] = { MEMCACHED_COUNT,   EXTRAS_COUNT, KEY | CAS | QUIET },
	[BINARY_DECREMENT] =  { MEMCACHED_COUNT,   EXTRAS_COUNT, KEY | CAS | DOWN },
	[BINARY_DECREMENTQ] = { MEMCACHED_COUNT,   EXTRAS_COUNT, KEY | CAS | DOWN | QUIET },
	[BINARY_FLUSH] =      { MEMCACHED_FLUSH,   EXTRAS_TIME,  OPTIONAL },
	[BINARY_FLUSHQ] =     { MEMCACHED_FLUSH,   EXTRAS_TIME,  OPTIONAL | QUIET },
	[BINARY_STAT] =       { MEMCACHED_STATS,   EXTRAS_NONE,  KEY | OPTIONAL },
	[BINARY_NOOP] =       { MEMCACHED_SAY,     EXTRAS_NONE,  0 },
	[BINARY_VERSION] =    { MEMCACHED_SAY,     EXTRAS_NONE,  0 },
	[BINARY_QUIT] =       { MEMCACHED_QUIT,    EXTRAS_NONE,  0 },
	[BINARY_QUITQ] =      { MEMCACHED_QUIT,    EXTRAS_NONE,  QUIET },
	[BINARY_SASL_LIST] =  { MEMCACHED_SASL,    EXTRAS_NONE,  0 },
	[BINARY_SASL_AUTH] =  { MEMCACHED_SASL,    EXTRAS_NONE,  KEY | VALUE },
	[BINARY_SASL_STEP] =  { MEMCACHED_SASL,    EXTRAS_NONE,  KEY | VALUE },
};
/* clang-format on */

/* These are the sizes of the three parts of a packet's body. */
struct sizes {
	uint32_t extras;
	uint32_t key;
	uint32_t value;
};

static bool fits(const struct rule *rule, const struct sizes *sizes)
{
	bool may_lack = rule->traits & OPTIONAL;

	if (sizes->extras != rule->extras && !(may_lack && sizes->extras == 0))
		return false;
	if (rule->traits & KEY ? sizes->key == 0 && !may_lack : sizes->key > 0)
		return false;
	return sizes->value == 0 || (rule->traits & VALUE);
}

/* Makes the command an error with 'status'. Returns the bytes consumed, which are the header's. */
static size_t refuse(struct memcached_command *command, enum memcached_verb verb,
		     enum binary_status status)
{
	command->verb = (uint8_t)verb;
	command->binary.status = (uint8_t)status;
	return BINARY_HEADER_SIZE;
}

static void read_extras(struct memcached_command *command, const uint8_t *extras, uint32_t size)
{
	switch (size) {
	case EXTRAS_TIME:
		command->has_expiry = true;
		command->expiry = wire_get_u32(extras);
		break;
	case EXTRAS_STORE:
		command->client_flags = wire_get_u32(extras);
		command->has_expiry = true;
		command->expiry = wire_get_u32(extras + 4);
		break;
	case EXTRAS_COUNT:
		command->delta = wire_get_u64(extras);
		command->initial = wire_get_u64(extras + 8);
		command->initial_expiry = wire_get_u32(extras + 16);
		command->creates = command->initial_expiry != NO_INITIAL;
		break;
	default:
		break;
	}
}

/* Reads the header's CAS value. With a CAS value, set and add do what replace does. */
static void read_cas(struct memcached_command *command, const uint8_t *header)
{
	command->cas = wire_get_u64(header + BINARY_AT_CAS);
	command->has_cas = command->cas != 0;
	if (command->has_cas && (command->verb == MEMCACHED_SET || command->verb == MEMCACHED_ADD))
		command->verb = MEMCACHED_REPLACE;
}

/* Copies the key of a binary stat request to 'command->text', as the argument of "stats". */
static void read_argument(struct memcached_parser *parser, struct memcached_command *command)
{
	size_t size = MIN(command->key_size, sizeof(parser->argument) - 1);

	memcpy(parser->argument, command->key, size);
	parser->argument[size] = '\0';
	command->text = parser->argument;
}

/* Parses the body behind a valid header. Returns the bytes consumed, or 0 if more must arrive
 * first. It does not wait for a value that is too large for the parser.
 */
static size_t read_request(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			   const struct sizes *sizes, struct memcached_command *command)
{
	const struct rule *rule = &rules[command->binary.opcode];
	bool is_too_large = sizes->value > parser->value_size_max;
	size_t value_at = BINARY_HEADER_SIZE + sizes->extras + sizes->key;
	size_t taken = value_at + (is_too_large ? 0 : sizes->value);

	if (size < taken) {
		parser->need = taken;
		return 0;
	}
	command->verb = rule->verb;
	command->is_quiet = rule->traits & QUIET;
	command->is_down = rule->traits & DOWN;
	command->binary.wants_key = rule->traits & RETURNS_KEY;
	command->key = bytes + value_at - sizes->key;
	command->key_size = (uint8_t)sizes->key;
	command->value_size = sizes->value;
	command->is_too_large = is_too_large;
	if (is_too_large)
		parser->position.skip = sizes->value;
	else if (rule->traits & VALUE)
		command->value = bytes + value_at;
	read_extras(command, bytes + BINARY_HEADER_SIZE, sizes->extras);
	if (rule->traits & CAS)
		read_cas(command, bytes);
	if (rule->verb == MEMCACHED_STATS)
		read_argument(parser, command);
	else if (command->binary.opcode == BINARY_VERSION)
		command->text = MEMCACHED_VERSION;
	return taken;
}

size_t memcached_binary_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			      struct memcached_command *command)
{
	const struct rule *rule;
	struct sizes sizes;
	uint32_t body_size;

	if (size < BINARY_HEADER_SIZE) {
		parser->need = BINARY_HEADER_SIZE;
		return 0;
	}
	command->is_binary = true;
	command->binary = (struct memcached_binary){
		.opaque = wire_get_u32(bytes + BINARY_AT_OPAQUE),
		.opcode = bytes[BINARY_AT_OPCODE],
	};
	if (bytes[BINARY_AT_MAGIC] != BINARY_REQUEST) {
		/* A packet with a wrong magic byte closes the connection without a response. */
		command->is_quiet = true;
		return refuse(command, MEMCACHED_QUIT, BINARY_INVALID);
	}
	body_size = wire_get_u32(bytes + BINARY_AT_BODY_SIZE);
	sizes.extras = bytes[BINARY_AT_EXTRAS_SIZE];
	sizes.key = wire_get_u16(bytes + BINARY_AT_KEY_SIZE);
	if (sizes.extras + sizes.key > body_size)
		return refuse(command, MEMCACHED_QUIT, BINARY_UNKNOWN_COMMAND);
	sizes.value = body_size - sizes.extras - sizes.key;
	if (sizes.key > MEMCACHED_KEY_SIZE_MAX)
		return refuse(command, MEMCACHED_QUIT, BINARY_INVALID);
	rule = &rules[command->binary.opcode];
	if (rule->verb == MEMCACHED_NOTHING) {
		parser->position.skip = body_size;
		return refuse(command, MEMCACHED_SAY, BINARY_UNKNOWN_COMMAND);
	}
	if (!fits(rule, &sizes))
		return refuse(command, MEMCACHED_QUIT, BINARY_INVALID);
	return read_request(parser, bytes, size, &sizes, command);
}
