/* SPDX-License-Identifier: BSD-3-Clause */
/* Packed hashes: commands accept exactly the valid ones, leave only valid ones, and find what they have stored.
 * Unpacking one field gives the same results as unpacking all.
 */
#include <stdlib.h>

#include "dataplane/resp/resp_command.h"
#include "dataplane/wire/wire_hash.h"
#include "tests/fuzz/fuzz.h"
#include "dataplane/front/front_host.h"

static struct resp_reply run(struct resp_working_copy *image, const char *name,
			     struct resp_word field, struct resp_word value)
{
	const struct resp_word words[] = {
		{ (const uint8_t *)name, (uint32_t)strlen(name) }, field, field, value
	};
	struct resp_command command = { .rule = resp_rule_find(words[0]), .words = words };
	struct resp_action action;
	struct resp_reply reply;
	struct resp_word key;

	command.count = (uint32_t)abs(command.rule->arity);
	reply = resp_command_read(image->host, &command, 0, &key, &action);
	return reply.kind == RESP_NOTHING ? resp_action_apply(&action, image) : reply;
}

static bool is_same_reply(struct resp_reply a, struct resp_reply b)
{
	static uint8_t bytes[2][4u << 20];
	const size_t size = (size_t)(resp_reply_put(bytes[0], a, false) - bytes[0]);

	return resp_reply_put(bytes[1], b, false) == bytes[1] + size &&
	       memcmp(bytes[0], bytes[1], size) == 0;
}

/* Runs the command also on a twin whose first size has a leading zero, which is unpacked whole. */
static struct resp_reply run_with_twin(struct resp_working_copy *image, const char *name,
				       struct resp_word field, struct resp_word value)
{
	const struct resp_word packed = image->value;
	struct resp_working_copy twin = { .host = image->host, .is_hash = true };
	struct resp_reply reply, expected;
	uint8_t *bytes;

	/* One more digit would turn no digits into a size, or make the size too long. */
	if (packed.size < 3 || packed.at[1] == '\r' ||
	    !memchr(packed.at, '\r', RTE_MIN(packed.size, WIRE_HASH_DIGITS_MAX + 1u)))
		return run(image, name, field, value);
	bytes = malloc(packed.size + 1);
	FUZZ_CHECK(bytes);
	memcpy(bytes + 1, packed.at, packed.size);
	bytes[0] = packed.at[0];
	bytes[1] = '0';
	twin.value = (struct resp_word){ bytes, packed.size + 1 };
	expected = run(&twin, name, field, value);
	reply = run(image, name, field, value);
	FUZZ_CHECK(is_same_reply(reply, expected) && image->is_changed == twin.is_changed);
	FUZZ_CHECK(!twin.is_changed || image->value.size == twin.value.size);
	FUZZ_CHECK(!twin.is_changed || !twin.value.at ||
		   resp_word_compare(image->value, twin.value) == 0);
	resp_reply_replace(image->host, &expected, resp_nothing());
	front_block_free(image->host, twin.made);
	free(bytes);
	return reply;
}

static void check_commands(struct resp_working_copy *image, struct resp_word field,
			   struct resp_word value)
{
	static const char *const names[] = { "hgetall", "hkeys",   "hvals",   "hmget",
					     "hstrlen", "hexists", "hincrby", "hincrbyfloat",
					     "hlen",    "hdel",    "hlen",    "hsetnx",
					     "hget",    "hlen" };
	struct resp_reply reply = run(image, "hlen", field, value);

	FUZZ_CHECK((reply.kind == RESP_INTEGER) ==
		   wire_hash_is_valid(image->value.at, image->value.size));
	for (size_t i = 0; i < RTE_DIM(names); i++) {
		image->is_changed = false;
		resp_reply_replace(image->host, &reply,
				   run_with_twin(image, names[i], field, value));
		FUZZ_CHECK(!image->is_changed || reply.kind != RESP_ERROR);
		FUZZ_CHECK(!image->is_changed || !image->value.at ||
			   wire_hash_is_valid(image->value.at, image->value.size));
	}
	if (run(image, "hset", field, value).kind == RESP_ERROR)
		return;
	reply = run(image, "hget", field, value);
	FUZZ_CHECK(reply.kind == RESP_STRING &&
		   resp_word_compare(value, (struct resp_word){ reply.bytes, reply.size }) == 0);
}

/* An input: a line with a field's name, a line with a value, and the packed hash. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct core_shared shared = { .large_value_size_max = 1u << 20 };
	static struct route_table route;
	static struct core core = { .shared = &shared, .route = &route };
	static struct front_host host = { .core = &core, .pools.memory.has_stages = true };
	struct resp_working_copy image = { .host = &host,
					   .value = { data, (uint32_t)size },
					   .is_hash = true };
	struct resp_word lines[2];

	front_host_read_core(&host);
	for (size_t i = 0; i < RTE_DIM(lines); i++) {
		const uint8_t *end =
			size > 0 ? memchr(image.value.at, '\n', image.value.size) : NULL;

		if (!end)
			return 0;
		lines[i] = (struct resp_word){ image.value.at, (uint32_t)(end - image.value.at) };
		image.value = (struct resp_word){ end + 1, image.value.size - lines[i].size - 1 };
	}
	check_commands(&image, lines[0], lines[1]);
	front_block_free(&host, image.made);
	FUZZ_CHECK(host.large_size == 0);
	return 0;
}
