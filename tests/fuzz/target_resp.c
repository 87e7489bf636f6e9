/* SPDX-License-Identifier: BSD-3-Clause */
/* Redis' protocol: however the bytes of a client are cut into reads, they are the same commands, and these keep within their words. */
#include <stdlib.h>

#include "dataplane/resp/resp_command.h"
#include "dataplane/resp/resp_key.h"
#include "dataplane/resp/resp_node.h"
#include "tests/fuzz/fuzz.h"
#include "dataplane/front/front_host.h"

#define WORDS_MAX 64u

/* Gives the parser 'step' more bytes whenever it wants more, each time in memory of exactly their size. */
static size_t parse_in_pieces(struct resp_parser *parser, const uint8_t *data, size_t size,
			      size_t step)
{
	size_t at = 0;

	for (size_t given = 0; given < size && !parser->is_whole && !parser->error;) {
		uint8_t *bytes;

		given = RTE_MIN(given + step, size);
		bytes = malloc(given - at);
		if (!bytes)
			abort();
		memcpy(bytes, data + at, given - at);
		at += resp_parse(parser, bytes, given - at, NULL, 0);
		free(bytes);
		/* What is left in a connection's input is at most one length. */
		FUZZ_CHECK(at <= given && (parser->is_whole || parser->error || given - at < 16));
	}
	return at;
}

/* A key that a pattern matches must also be among those that the owners are asked for. */
static void check_key(struct resp_word key, struct resp_word pattern, uint8_t database)
{
	uint8_t room[WIRE_KEY_SIZE_MAX], other[WIRE_KEY_SIZE_MAX];
	const struct resp_word stored = resp_key_stored(database, key, room);
	const struct resp_word listed = resp_key_listed(stored);
	struct wire_keys selection;

	FUZZ_CHECK(stored.size > 0 && stored.size <= WIRE_KEY_SIZE_MAX);
	FUZZ_CHECK(resp_word_compare(resp_key_stored(database, listed, other), stored) == 0);
	resp_key_select(&selection, database, pattern, other);
	if (pattern.size <= RESP_PATTERN_SIZE_MAX) {
		const enum resp_key_match match = resp_key_match_stored(database, stored, pattern);

		FUZZ_CHECK(match == RESP_KEY_UNDECIDED ||
			   (match == RESP_KEY_MATCHES) == resp_key_matches(key, pattern));
	}
	if (resp_key_matches(key, pattern))
		FUZZ_CHECK(stored.size >= selection.prefix_size &&
			   memcmp(stored.at, other, selection.prefix_size) == 0);
}

static void check_command(struct resp_command *command)
{
	static struct core_shared shared;
	static struct route_table route;
	static struct core core;
	static struct resp_node state = { .settings.marks_missing_types = true };
	static struct front_node node = { .states[DIALECT_RESP] = &state };
	static struct front_host host = { .node = &node };
	struct resp_working_copy image = { .host = &host,
					   .value = command->words[command->count - 1],
					   .ttl_ms = 1000 };
	struct resp_action action;
	struct resp_reply reply;
	struct resp_word key;

	core.shared = &shared;
	core.now_ms = UINT64_C(1700000000000);
	core.route = &route;
	shared.large_value_size_max = 1000;
	host.core = &core;
	front_host_read_core(&host);
	host.pools.memory.has_stages = true;
	check_key(command->words[command->count / 2], image.value, command->count % 2);
	reply = resp_command_identify(&host, command);
	if (reply.kind == RESP_NOTHING && command->rule->verb < RESP_EVAL) {
		reply = resp_command_read(&host, command, resp_command_key_count(command) - 1, &key,
					  &action);
		if (reply.kind == RESP_NOTHING)
			reply = resp_action_apply(&action, &image);
		FUZZ_CHECK(reply.kind != RESP_NOTHING);
		FUZZ_CHECK(!image.is_changed ||
			   (reply.kind != RESP_ERROR && !resp_action_is_read(&action)));
	}
	FUZZ_CHECK(reply.kind != RESP_ERROR ||
		   (reply.size > 0 && !memchr(reply.bytes, '\n', reply.size)));
	resp_reply_replace(&host, &reply, resp_nothing());
	front_block_free(&host, image.made);
	FUZZ_CHECK(host.large_size == 0);
}

/* Returns the size of the array; 0 if it is not whole. */
static size_t check_array(const uint8_t *data, size_t size, size_t step)
{
	struct resp_parser whole = { 0 }, pieces = { 0 };
	struct resp_word words[WORDS_MAX];
	size_t taken = resp_parse(&whole, data, size, words, WORDS_MAX);

	FUZZ_CHECK(parse_in_pieces(&pieces, data, size, step) == taken);
	FUZZ_CHECK(whole.is_whole == pieces.is_whole && !whole.error == !pieces.error &&
		   whole.count == pieces.count);
	if (whole.is_whole && whole.count > 0 && whole.count <= WORDS_MAX)
		check_command(&(struct resp_command){ .words = words, .count = whole.count });
	return whole.is_whole ? taken : 0;
}

/* An input: how it is cut, then what a client sends. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t array[RESP_LINE_ARRAY_SIZE];
	const char *error = NULL;

	for (size_t at = 1, taken = 1; at < size && taken > 0; at += taken) {
		if (data[at] == '*') {
			taken = check_array(data + at, size - at, 1u + data[0]);
			continue;
		}
		taken = resp_parse_line(data + at, size - at, array, &error);
		FUZZ_CHECK(taken == 0 || check_array(array, sizeof(array), 1u + data[0]) > 0);
	}
	return 0;
}
