/* SPDX-License-Identifier: BSD-3-Clause */
/* memcached's protocol, text and binary: however the bytes of a client are cut into reads, they are the same commands, and the parser keeps within them. */
#include <stdlib.h>
#include <string.h>

#include "dataplane/memcached/memcached_parser.h"
#include "tests/fuzz/fuzz.h"

#define VALUE_SIZE_MAX 1000u
#define COMMANDS_MAX 4096u

/* What was read: a digest of each command. */
struct reading {
	uint32_t count;
	uint64_t digests[COMMANDS_MAX];
};

static uint64_t add_bytes(uint64_t digest, const void *bytes, size_t size)
{
	const uint8_t *at = bytes;

	for (size_t i = 0; i < size; i++)
		digest = (digest ^ at[i]) * UINT64_C(0x100000001b3);
	return digest;
}

static uint64_t digest_of(const struct memcached_command *command)
{
	const uint64_t numbers[] = {
		command->verb,         command->is_quiet,     command->wants_cas,
		command->breaks_reply, command->has_cas,      command->is_too_large,
		command->value_size,   command->client_flags, (uint64_t)command->expiry,
		command->cas,          command->delta
	};
	uint64_t digest = UINT64_C(0xcbf29ce484222325);

	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		digest = (digest ^ numbers[i]) * UINT64_C(0x100000001b3);
	if (command->is_binary) {
		const uint64_t more[] = {
			command->binary.opaque, command->binary.opcode,
			command->binary.status, command->binary.wants_key,
			command->is_down,       command->creates,
			command->initial,       (uint64_t)command->initial_expiry
		};

		digest = add_bytes(digest, more, sizeof(more));
	}
	if (command->is_meta) {
		const struct memcached_meta_flags *meta_flags = &command->meta_flags;
		const uint64_t more[] = { meta_flags->peeks, meta_flags->invalidates,
					  meta_flags->empties, meta_flags->new_cas,
					  (uint64_t)meta_flags->renewal };

		FUZZ_CHECK(command->meta.return_count <= MEMCACHED_RETURNS_MAX);
		digest = add_bytes(digest, more, sizeof(more));
	}
	digest = add_bytes(digest, command->key, command->key_size);
	if (command->value)
		digest = add_bytes(digest, command->value, command->value_size);
	return command->text ? add_bytes(digest, command->text, strlen(command->text)) : digest;
}

/* Nothing but the protocol's own refusals, and no operation without a key. */
static void check_binary(const struct memcached_command *command)
{
	bool is_answer = command->verb == MEMCACHED_SAY || command->verb == MEMCACHED_QUIT;

	FUZZ_CHECK(!command->is_meta);
	FUZZ_CHECK(is_answer || command->binary.status == BINARY_OK);
	if (command->verb >= MEMCACHED_GET && command->verb <= MEMCACHED_TOUCH)
		FUZZ_CHECK(command->key_size > 0);
	FUZZ_CHECK(command->is_too_large == (command->value_size > VALUE_SIZE_MAX));
}

static void check_command(const struct memcached_command *command)
{
	FUZZ_CHECK(command->verb <= MEMCACHED_SERVERS);
	FUZZ_CHECK(command->key_size <= MEMCACHED_KEY_SIZE_MAX);
	FUZZ_CHECK(!command->value || command->value_size <= VALUE_SIZE_MAX);
	if (command->is_meta && command->verb != MEMCACHED_SAY)
		FUZZ_CHECK(command->meta.return_count <= MEMCACHED_RETURNS_MAX &&
			   command->meta.opaque_size <= MEMCACHED_OPAQUE_MAX);
	if (command->is_binary)
		check_binary(command);
	else if (command->verb == MEMCACHED_SAY)
		FUZZ_CHECK(strlen(command->text) > 2 &&
			   strcmp(command->text + strlen(command->text) - 2, "\r\n") == 0);
}

/* Gives the parser 'step' more bytes whenever it wants more, each time in memory of exactly their size. */
static void read_all(struct reading *reading, const uint8_t *data, size_t size, size_t step)
{
	struct memcached_parser parser;
	size_t given = step < size ? step : size;
	size_t at = 0;

	reading->count = 0;
	memcached_parser_init(&parser, MEMCACHED_LINE_SIZE_MAX, VALUE_SIZE_MAX);
	while (reading->count < COMMANDS_MAX) {
		uint8_t *bytes = malloc(given - at + (given == at));
		struct memcached_command command;
		size_t taken;

		if (!bytes)
			abort();
		memcpy(bytes, data + at, given - at);
		taken = memcached_parse(&parser, bytes, given - at, &command);
		FUZZ_CHECK(taken <= given - at);
		at += taken;
		if (command.verb != MEMCACHED_NOTHING) {
			check_command(&command);
			reading->digests[reading->count++] = digest_of(&command);
		}
		free(bytes);
		if (command.is_binary && command.verb == MEMCACHED_QUIT) /* the connection ends */
			return;
		if (command.verb != MEMCACHED_NOTHING)
			continue;
		FUZZ_CHECK(parser.need > given - at);
		/* what a connection's input has room for */
		FUZZ_CHECK(parser.need <= MEMCACHED_LINE_SIZE_MAX + VALUE_SIZE_MAX + 2);
		if (given == size)
			return;
		given = given + step < size ? given + step : size;
	}
}

/* An input: how it is cut, then what a client sends. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct reading whole, pieces;

	if (size < 2)
		return 0;
	read_all(&whole, data + 1, size - 1, size);
	read_all(&pieces, data + 1, size - 1, 1u + data[0]);
	FUZZ_CHECK(whole.count == pieces.count);
	FUZZ_CHECK(memcmp(whole.digests, pieces.digests, whole.count * sizeof(uint64_t)) == 0);
	return 0;
}
