/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands on single items, and on the data port itself, over libgodwit. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/ctl/item_arguments.h"
#include "controlplane/ctl/item_view.h"
#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hash.h"

/* More than any value may have: whoever pipes a large file in is told so by the library. */
#define VALUE_READ_MAX ((16u << 20) + 1)

/* How the words of a command become an operation. */
struct item_command {
	const char *name;
	enum godwit_opcode opcode;
	unsigned int options;
	uint32_t word_min;
	uint32_t word_max;
	int version_at; /* which word is what; -1 = none */
	int value_at;
	int delta_at;
	int ttl_at;
};

static const struct item_command item_commands[] = {
	{ "get", GODWIT_OP_GET, ITEM_OPTION_RAW, 1, 1, -1, -1, -1, -1 },
	{ "set", GODWIT_OP_SET, ITEM_OPTION_TTL | ITEM_OPTION_FLAGS, 2, 2, -1, 1, -1, -1 },
	{ "add", GODWIT_OP_ADD, ITEM_OPTION_TTL | ITEM_OPTION_FLAGS, 2, 2, -1, 1, -1, -1 },
	{ "replace", GODWIT_OP_REPLACE, ITEM_OPTION_TTL | ITEM_OPTION_FLAGS, 2, 2, -1, 1, -1, -1 },
	{ "cas", GODWIT_OP_CAS, ITEM_OPTION_TTL | ITEM_OPTION_FLAGS, 3, 3, 1, 2, -1, -1 },
	{ "delete", GODWIT_OP_DELETE, ITEM_OPTION_VERSION, 1, 1, -1, -1, -1, -1 },
	{ "increment", GODWIT_OP_INCREMENT, ITEM_OPTION_INITIAL | ITEM_OPTION_TTL, 1, 2, -1, -1, 1,
	  -1 },
	{ "append", GODWIT_OP_APPEND, 0, 2, 2, -1, 1, -1, -1 },
	{ "prepend", GODWIT_OP_PREPEND, 0, 2, 2, -1, 1, -1, -1 },
	{ "touch", GODWIT_OP_TOUCH, 0, 2, 2, -1, -1, -1, 1 },
	{ "get-and-touch", GODWIT_OP_GET_AND_TOUCH, ITEM_OPTION_RAW, 2, 2, -1, -1, -1, 1 },
	{ "exists", GODWIT_OP_EXISTS, 0, 1, 1, -1, -1, -1, -1 },
	{ "flags", GODWIT_OP_GET_FLAGS, 0, 1, 1, -1, -1, -1, -1 },
	{ "ttl", GODWIT_OP_TTL, 0, 1, 1, -1, -1, -1, -1 },
};

static const struct item_command *find_item_command(const char *name)
{
	const struct item_command *command = item_commands;

	while (strcmp(command->name, name) != 0)
		command++;
	return command;
}

/* ---- from words to an operation ---- */

/* Reads standard input to its end into '*bytes', which the caller frees. */
static enum ctl_exit read_input(struct ctl *ctl, char **bytes, size_t *size)
{
	*bytes = malloc(VALUE_READ_MAX);
	if (!*bytes)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	*size = fread(*bytes, 1, VALUE_READ_MAX, stdin);
	if (ferror(stdin))
		return command_fail(ctl, CTL_ERROR, "cannot read the value from standard input: %s",
				    strerror(errno));
	return CTL_OK;
}

static enum ctl_exit set_value(struct ctl *ctl, const char *word,
			       struct godwit_operation *operation, char **input)
{
	enum ctl_exit code = CTL_OK;

	operation->value = word;
	operation->value_size = strlen(word);
	if (strcmp(word, "-") == 0) {
		code = read_input(ctl, input, &operation->value_size);
		operation->value = *input;
	}
	return code;
}

static enum ctl_exit fill_operation(struct ctl *ctl, const struct item_command *command,
				    struct item_arguments *arguments,
				    struct godwit_operation *operation, char **input)
{
	const char *const *words = arguments->words;

	operation->opcode = command->opcode;
	operation->key = words[0];
	operation->key_size = strlen(words[0]);
	operation->version = arguments->version;
	operation->has_initial = arguments->has_initial;
	operation->initial = arguments->initial;
	operation->delta = 1;
	if (arguments->client_flags != 0) {
		operation->opcode |= GODWIT_OP_SET_FLAGS ^ GODWIT_OP_SET; /* the same bit for all */
		operation->delta = arguments->client_flags;
	}
	if (operation->key_size == 0 || operation->key_size > GODWIT_KEY_SIZE_MAX)
		return command_usage(ctl, "a key has 1 to %d bytes, not %zu", GODWIT_KEY_SIZE_MAX,
				     operation->key_size);
	if (command->version_at > 0 &&
	    !item_version_read(words[command->version_at], &operation->version))
		return command_usage(ctl, "'%s' is not a version", words[command->version_at]);
	if (command->delta_at > 0 && words[command->delta_at] &&
	    !item_number_read(words[command->delta_at], &operation->delta))
		return command_usage(ctl, "'%s' is not a number", words[command->delta_at]);
	if (command->ttl_at > 0 && !item_ttl_read(words[command->ttl_at], &arguments->ttl_ms))
		return command_usage(ctl, "%s: expected " ITEM_TTL_TEXT, words[command->ttl_at]);
	if (arguments->ttl_ms && operation->opcode == GODWIT_OP_INCREMENT &&
	    !operation->has_initial)
		return command_usage(ctl,
				     "--ttl needs --initial: an existing item keeps its expiry");
	return command->value_at > 0 ? set_value(ctl, words[command->value_at], operation, input)
				     : CTL_OK;
}

/* ---- running it ---- */

/* The largest value that may be stored; of an append, which takes a datagram, both parts together. */
static size_t value_size_max(const struct godwit *client, const struct godwit_operation *operation)
{
	const struct wire_request_op op = {
		.flags = (uint8_t)((operation->ttl_ms ? WIRE_HAS_TTL : 0) |
				   (operation->version ? WIRE_HAS_VERSION : 0)),
		.key_size = (uint16_t)operation->key_size,
	};
	struct godwit_info info;
	size_t room;

	godwit_info(client, &info);
	room = info.datagram_size_max - WIRE_HEADER_SIZE - wire_request_op_size(&op);
	if (info.value_size_max > info.datagram_size_max && operation->opcode != GODWIT_OP_APPEND &&
	    operation->opcode != GODWIT_OP_PREPEND)
		return info.value_size_max;
	return room < info.value_size_max ? room : info.value_size_max;
}

static enum ctl_exit execute(struct ctl *ctl, const struct godwit_operation *operation,
			     const struct item_arguments *arguments)
{
	struct godwit_operation timed = *operation; /* its opcode may get another bit */
	struct godwit_result result;
	struct godwit *client;
	enum ctl_exit code = data_client_open(ctl, false, &client);

	if (code != CTL_OK)
		return code;
	godwit_operation_set_ttl(&timed, arguments->ttl_ms);
	godwit_execute(client, &timed, 1, &result);
	if (result.status == GODWIT_TOO_LARGE)
		result.value_size = value_size_max(client, &timed);
	/* Only a mark makes an item a hash, and GET does not return it. */
	if (!ctl->is_redirected && !arguments->is_raw && ctl->output == CTL_OUTPUT_TABLE &&
	    result.value && wire_hash_is_valid(result.value, result.value_size)) {
		timed = (struct godwit_operation){ .opcode = GODWIT_OP_GET_ITEM,
						   .key = timed.key,
						   .key_size = timed.key_size };
		godwit_execute(client, &timed, 1, &result);
	}
	code = item_view_result(ctl, operation, &result, arguments->is_raw);
	data_client_explain(ctl, client, result.status);
	godwit_close(client);
	return code;
}

/* godwitctl set KEY <file. A file that somebody else has begun to read is not meant for this command, nor is a terminal or a pipe that it
 * may have inherited.
 */
static bool is_value_in_file(const struct item_command *command,
			     const struct item_arguments *arguments)
{
	struct stat status;

	return command->value_at > 0 && arguments->word_count == (uint32_t)command->value_at &&
	       fstat(STDIN_FILENO, &status) == 0 && S_ISREG(status.st_mode) &&
	       lseek(STDIN_FILENO, 0, SEEK_CUR) == 0;
}

/* Names the first word that is missing, as the command's usage does. */
static enum ctl_exit fail_for_missing(struct ctl *ctl, uint32_t word_count)
{
	const char *name = ctl->command->arguments;
	int size;

	for (uint32_t i = 0; i < word_count; i++)
		name += strcspn(name, " ") + 1;
	size = (int)strcspn(name, " ");
	if (strncmp(name, "VALUE", (size_t)size) != 0)
		return command_usage(ctl, "%.*s is missing", size, name);
	return command_usage(ctl,
			     "VALUE is missing: '-' reads it from standard input; put a value that "
			     "looks like an option after '--'");
}

static enum ctl_exit run_item(struct ctl *ctl, int argc, char **argv)
{
	const struct item_command *command = find_item_command(argv[0]);
	struct godwit_operation operation = { 0 };
	struct item_arguments arguments;
	char *input = NULL;
	enum ctl_exit code = item_arguments_read(ctl, argc, argv, command->options, &arguments);

	if (code != CTL_OK)
		return code;
	if (is_value_in_file(command, &arguments))
		arguments.words[arguments.word_count++] = "-";
	if (arguments.word_count < command->word_min)
		return fail_for_missing(ctl, arguments.word_count);
	if (arguments.word_count > command->word_max)
		return command_usage(ctl, "unexpected argument '%s'",
				     arguments.words[command->word_max]);
	code = fill_operation(ctl, command, &arguments, &operation, &input);
	if (code == CTL_OK)
		code = execute(ctl, &operation, &arguments);
	free(input);
	return code;
}

static enum ctl_exit run_flush(struct ctl *ctl, int argc, char **argv)
{
	enum godwit_status status;
	struct godwit *client;
	uint32_t delay_ms = 0;
	enum ctl_exit code;

	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc > 2)
		return command_usage(ctl, "unexpected argument '%s'", argv[2]);
	if (argc == 2 && (duration_parse(argv[1], &delay_ms) != 0 || delay_ms == 0))
		return command_usage(ctl,
				     "%s: expected a time with " DURATION_FORM_TEXT
				     ", such as 10s or 5m, at most " DURATION_MAX_TEXT,
				     argv[1]);
	code = data_client_open(ctl, false, &client);
	if (code != CTL_OK)
		return code;
	command_fail(ctl, CTL_OK, "deleting all items of the cluster at %s%s%s", ctl->server,
		     delay_ms ? " after " : "", delay_ms ? argv[1] : "");
	status = godwit_remove_all(client, delay_ms);
	data_client_explain(ctl, client, status);
	godwit_close(client);
	if (status == GODWIT_OK)
		return CTL_OK;
	if (status == GODWIT_TOO_FEW_COPIES)
		return command_fail(ctl, item_view_exit(status),
				    "not all partitions were emptied, because some have fewer copies "
				    "than cluster.copies_min: run the command again when godwitctl "
				    "cluster check finds none missing");
	return command_fail(ctl, item_view_exit(status),
			    "%s: not all partitions were emptied: run the command again",
			    godwit_status_text(status));
}

static enum ctl_exit run_ping(struct ctl *ctl, int argc, char **argv)
{
	uint64_t round_trip_us = 0;
	enum godwit_status status;
	struct godwit *client;
	enum ctl_exit code;

	if (argc != 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = data_client_open(ctl, true, &client);
	if (code != CTL_OK)
		return code;
	status = godwit_ping(client, NULL, &round_trip_us);
	godwit_close(client);
	if (status != GODWIT_OK)
		return command_fail(ctl, item_view_exit(status), "%s: %s", ctl->server,
				    godwit_status_text(status));
	item_view_ping(ctl, round_trip_us);
	return CTL_OK;
}

static enum ctl_exit run_info(struct ctl *ctl, int argc, char **argv)
{
	struct godwit *client;
	enum ctl_exit code;

	if (argc != 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	code = data_client_open(ctl, false, &client);
	if (code != CTL_OK)
		return code;
	code = item_view_info(ctl, client);
	godwit_close(client);
	return code;
}

#define BYTES_DETAILS                                                                              \
	"On a terminal, control characters are shown as \\xNN, and a hash as its fields. Files "   \
	"and "                                                                                     \
	"programs get the\nbytes unchanged, with a newline after text; --raw never adds one.\n"
#define TIME_DETAILS                                                                               \
	"TIME is 250ms, 10s, 5m, 1h, 30d, a number of seconds, or never; at "                      \
	"most " ITEM_TTL_MAX_TEXT ".\n"
#define INPUT_DETAILS                                                                              \
	"VALUE '-' is read from standard input. It may be left out when that is a file: "          \
	"godwitctl set KEY <file reads it from there.\n"
#define FLAGS_DETAILS "--flags NUMBER stores client flags with the value; without it they are 0.\n"
#define VALUE_DETAILS                                                                              \
	INPUT_DETAILS "Without --ttl the item never expires, also if it replaces one that does.\n" \
	TIME_DETAILS FLAGS_DETAILS
#define TOUCH_DETAILS                                                                              \
	"The item gets a new version, which later cas and delete commands need. touch prints it; " \
	"get-and-touch does so with -o json.\n"

const struct command commands_items[] = {
	{ "get", "KEY [--raw]", "print the value of a key", BYTES_DETAILS, run_item,
	  COMMAND_LOOKS },
	{ "set", "KEY VALUE [--ttl TIME] [--flags NUMBER]", "store a value", VALUE_DETAILS,
	  run_item, COMMAND_CHANGES },
	{ "add", "KEY VALUE [--ttl TIME] [--flags NUMBER]", "store a value if the key is absent",
	  VALUE_DETAILS, run_item, COMMAND_CHANGES },
	{ "replace", "KEY VALUE [--ttl TIME] [--flags NUMBER]",
	  "store a value if the key is present", VALUE_DETAILS, run_item, COMMAND_CHANGES },
	{ "cas", "KEY VERSION VALUE [--ttl TIME] [--flags NUMBER]",
	  "store a value if the item has this version", VALUE_DETAILS, run_item, COMMAND_CHANGES },
	{ "delete", "KEY [--version VERSION]", "delete a key, or only if its item has this version",
	  NULL, run_item, COMMAND_CHANGES },
	{ "increment", "KEY [DELTA] [--initial NUMBER [--ttl TIME]]",
	  "add DELTA (1) to a number and print it",
	  "If the key is absent, --initial stores that number and DELTA is not added; without "
	  "--initial it is an error.\n" TIME_DETAILS,
	  run_item, COMMAND_CHANGES },
	{ "append", "KEY VALUE", "add bytes at the end of a value", INPUT_DETAILS, run_item,
	  COMMAND_CHANGES },
	{ "prepend", "KEY VALUE", "add bytes at the beginning of a value", INPUT_DETAILS, run_item,
	  COMMAND_CHANGES },
	{ "flush", "[TIME]", "delete all items of the cluster, at once or after TIME",
	  "Items that are stored until then are deleted, too. The last flush counts.\n", run_flush,
	  COMMAND_CHANGES },
	{ "touch", "KEY TIME", "set the TTL of a key", TOUCH_DETAILS TIME_DETAILS, run_item,
	  COMMAND_CHANGES },
	{ "get-and-touch", "KEY TIME [--raw]", "print a value and set its TTL",
	  TOUCH_DETAILS TIME_DETAILS BYTES_DETAILS, run_item, COMMAND_CHANGES },
	{ "exists", "KEY", "tell whether a key exists, and its version", NULL, run_item,
	  COMMAND_LOOKS },
	{ "flags", "KEY", "print the client flags of an item",
	  "Many memcached clients note the type of a value in them.\n", run_item, COMMAND_LOOKS },
	{ "ttl", "KEY", "print the remaining TTL of a key", NULL, run_item, COMMAND_LOOKS },
	{ "ping", "", "measure a round trip to the data port", NULL, run_ping, COMMAND_LOOKS },
	{ "info", "", "show the partition map and the limits of the data port", NULL, run_info,
	  COMMAND_LOOKS },
	{ 0 },
};
