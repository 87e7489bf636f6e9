/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the commands for hashes on a key's working copy. Each command unpacks the hash into a list
 * of borrowed fields, and a write packs that list anew. Fields keep their order.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_hash.h"

#include "dataplane/resp/resp_float.h"
#include "dataplane/resp/resp_key.h"
#include "dataplane/wire/wire_hash.h"

#define FIELDS_MAX WIRE_HASH_FIELDS_MAX
static_assert(FIELDS_MAX == 1000, "the errors name the limit");
#define BUCKET_COUNT 2048u
static_assert(BUCKET_COUNT > FIELDS_MAX, "each search ends at a free slot");
/* HSCAN matches all names in one turn. This limits their bytes times those of the pattern. */
#define MATCH_STEPS_MAX (1u << 23)

struct fields {
	uint32_t count;
	/* This hash table has open addressing. A bucket holds a field's index plus 1, or 0. */
	uint16_t buckets[BUCKET_COUNT];
	/* These hashes of the names spare a search most comparisons. */
	uint32_t digests[FIELDS_MAX];
	/* Names and values alternate. */
	struct resp_word words[2 * FIELDS_MAX];
	/* HINCRBY and HINCRBYFLOAT write their result here as text. */
	char sum[RESP_FLOAT_SIZE_MAX];
};

/* ---- the list of a hash's fields ---- */

static struct resp_word *pair_at(struct fields *fields, size_t index)
{
	return &fields->words[2 * index];
}

static void clear(struct fields *fields)
{
	fields->count = 0;
	memset(fields->buckets, 0, sizeof(fields->buckets));
}

/* Appends a field to the hash's list. Returns false if the list is full. */
static bool add_field(struct fields *fields, struct resp_word name, struct resp_word value)
{
	uint32_t at = wire_key_hash(name.at, name.size);

	if (fields->count == FIELDS_MAX)
		return false;
	pair_at(fields, fields->count)[0] = name;
	pair_at(fields, fields->count)[1] = value;
	fields->digests[fields->count++] = at;
	while (fields->buckets[at % BUCKET_COUNT] != 0)
		at++;
	fields->buckets[at % BUCKET_COUNT] = (uint16_t)fields->count;
	return true;
}

/* Returns a pointer to the value of the field 'name', or NULL if the hash lacks it. */
static struct resp_word *find_value(struct fields *fields, struct resp_word name)
{
	const uint32_t digest = wire_key_hash(name.at, name.size);

	for (uint32_t at = digest; fields->buckets[at % BUCKET_COUNT] != 0; at++) {
		const uint32_t i = fields->buckets[at % BUCKET_COUNT] - 1u;

		if (fields->digests[i] == digest &&
		    resp_word_compare(*pair_at(fields, i), name) == 0)
			return pair_at(fields, i) + 1;
	}
	return NULL;
}

static struct resp_word value_of(struct fields *fields, struct resp_word name)
{
	const struct resp_word *value = find_value(fields, name);

	return value ? *value : (struct resp_word){ 0 };
}

/* Parses a stored hash into 'fields'. Returns false if it is malformed, since a UDP client can
 * store any bytes as a hash.
 */
static bool unpack(struct fields *fields, struct resp_word packed)
{
	const uint8_t *at = packed.at, *end = at ? at + packed.size : NULL;

	clear(fields);
	while (at != end) {
		struct resp_word name, value;

		name.at = wire_hash_read(&at, end, &name.size);
		value.at = wire_hash_read(&at, end, &value.size);
		if (!name.at || !value.at || !add_field(fields, name, value))
			return false;
	}
	return !packed.at || fields->count > 0;
}

bool resp_hash_is_valid(struct resp_word packed)
{
	struct fields fields;
	bool is_valid = unpack(&fields, packed);

	for (uint32_t i = 0; is_valid && i < fields.count; i++)
		is_valid = find_value(&fields, *pair_at(&fields, i)) == pair_at(&fields, i) + 1;
	return is_valid;
}

/* ---- words as strings of the protocol, for the value and for replies ---- */

static size_t encoded_size(const struct resp_word *words, uint32_t count)
{
	size_t size = 0;

	for (uint32_t i = 0; i < count; i++) {
		size += strlen("$0\r\n\r\n") + words[i].size;
		for (uint32_t rest = words[i].size; rest > 9; rest /= 10)
			size++;
	}
	return size;
}

static uint8_t *encode(uint8_t *at, const struct resp_word *words, uint32_t count, bool is_resp3)
{
	for (uint32_t i = 0; i < count; i++)
		at = resp_reply_put(at, resp_string_or_null(words[i]), is_resp3);
	return at;
}

/* Encodes 'fields' as the key's value, or deletes the key if there are none. Returns 'reply', or an
 * error if the hash is too large or memory is lacking.
 */
static struct resp_reply pack(const struct fields *fields, struct resp_working_copy *working,
			      struct resp_reply reply)
{
	const size_t size = encoded_size(fields->words, 2 * fields->count);
	uint8_t *block;

	if (fields->count == 0) {
		resp_working_copy_set_ttl(working, 0);
		return reply;
	}
	if (size > front_value_size_max(working->host))
		return resp_refusal(
			FRONT_REFUSAL_TOO_LARGE,
			"ERR hash exceeds maximum allowed size (storage.value_size_max)");
	block = resp_working_copy_allocate(working, size);
	if (!block)
		return resp_no_memory();
	encode(block, fields->words, 2 * fields->count, false);
	resp_working_copy_adopt(working, block, size, true);
	return reply;
}

/* ---- reads ---- */

static struct resp_reply send_words(const struct resp_action *action,
				    struct resp_working_copy *working,
				    const struct resp_word *words, uint32_t count)
{
	const bool is_resp3 = action->options & RESP_IN_RESP3;
	const struct resp_reply head = action->verb == RESP_HGETALL
					       ? resp_number(RESP_MAP, count / 2)
					       : resp_number(RESP_ARRAY, count);
	const char *cursor = action->verb == RESP_HSCAN ? "*2\r\n$1\r\n0\r\n" : "";
	struct resp_buffer buffer = { 0 };
	uint8_t *at;

	buffer.bytes = resp_working_copy_allocate(working, strlen(cursor) + RESP_HEAD_SIZE_MAX +
								   encoded_size(words, count));
	if (!buffer.bytes)
		return resp_no_memory();
	at = resp_reply_put(mempcpy(buffer.bytes, cursor, strlen(cursor)), head, is_resp3);
	buffer.size = (uint32_t)(encode(at, words, count, is_resp3) - buffer.bytes);
	return resp_reply_of_buffer(working->host, &buffer);
}

/* Answers HMGET, HKEYS and HVALS. */
static struct resp_reply send_some(const struct resp_action *action,
				   struct resp_working_copy *working, struct fields *fields)
{
	const uint32_t count = action->verb == RESP_HMGET ? action->word_count - 2 : fields->count;
	struct resp_word words[FIELDS_MAX];

	assert(count <= FIELDS_MAX);
	for (uint32_t i = 0; i < count; i++)
		words[i] = action->verb == RESP_HMGET
				   ? value_of(fields, action->words[2 + i])
				   : pair_at(fields, i)[action->verb == RESP_HVALS];
	/* A command that repeats a large field could otherwise hold the thread for long. */
	if (encoded_size(words, count) > (size_t)working->value.size + FRONT_STAGE_SIZE)
		return resp_refusal(
			FRONT_REFUSAL_MISSING,
			"ERR the reply is much larger than the hash: name each field once");
	return send_words(action, working, words, count);
}

/* HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]
 * One reply has all matching fields, as Redis' has for a small hash. It overwrites 'fields'.
 */
static struct resp_reply send_matching(const struct resp_action *action,
				       struct resp_working_copy *working, struct fields *fields)
{
	const struct resp_word *end = action->words + action->word_count, *pattern = NULL;
	bool has_values = true;
	uint64_t steps = 0;
	uint32_t count = 0;
	int64_t hint;

	for (const struct resp_word *word = action->words + 3; word < end; word++) {
		if (resp_word_is(*word, "novalues")) {
			has_values = false;
		} else if (resp_word_is(*word, "match") && word + 1 < end) {
			pattern = ++word;
		} else if (resp_word_is(*word, "count") && word + 1 < end) {
			if (!resp_word_number(*++word, &hint))
				return resp_error(RESP_NO_INTEGER);
			if (hint < 1)
				return resp_error(RESP_SYNTAX);
		} else {
			return resp_error(RESP_SYNTAX);
		}
	}
	for (uint32_t i = 0; i < fields->count; i++) {
		const struct resp_word *pair = pair_at(fields, i);

		steps += pattern ? (uint64_t)pattern->size * (pair->size + 1) : 0;
		if (steps > MATCH_STEPS_MAX)
			return resp_refusal(
				FRONT_REFUSAL_MISSING,
				"ERR the pattern is too long for this hash: leave out MATCH");
		if (pattern && !resp_key_matches(pair[0], *pattern))
			continue;
		fields->words[count++] = pair[0];
		if (has_values)
			fields->words[count++] = pair[1];
	}
	return send_words(action, working, fields->words, count);
}

/* ---- writes ---- */

static struct resp_reply too_many_fields(void)
{
	return resp_refusal(
		FRONT_REFUSAL_MISSING,
		"ERR a hash may have at most 1000 fields: spread them over several keys");
}

/* Replaces or adds a field. Returns false if the hash would have too many fields. */
static bool set_field(struct fields *fields, struct resp_word name, struct resp_word value)
{
	struct resp_word *place = find_value(fields, name);

	if (place)
		*place = value;
	return place || add_field(fields, name, value);
}

static struct resp_reply set_fields(const struct resp_action *action,
				    struct resp_working_copy *working, struct fields *fields)
{
	const uint32_t count_before = fields->count;

	if ((action->options & RESP_NX) && find_value(fields, action->words[2]))
		return resp_integer(0);
	for (uint32_t i = 2; i < action->word_count; i += 2) {
		if (i / 2 > FIELDS_MAX ||
		    !set_field(fields, action->words[i], action->words[i + 1]))
			return too_many_fields();
	}
	return pack(fields, working,
		    action->options & RESP_RETURNS_COUNT
			    ? resp_integer(fields->count - count_before)
			    : resp_status("OK"));
}

static struct resp_reply delete_fields(const struct resp_action *action,
				       struct resp_working_copy *working, struct fields *fields)
{
	const uint32_t count_before = fields->count;

	for (uint32_t i = 2; i < action->word_count; i++) {
		struct resp_word *value = find_value(fields, action->words[i]);

		if (value)
			value->at = NULL;
	}
	clear(fields);
	for (uint32_t i = 0; i < count_before; i++) {
		if (pair_at(fields, i)[1].at)
			add_field(fields, pair_at(fields, i)[0], pair_at(fields, i)[1]);
	}
	if (fields->count == count_before)
		return resp_integer(0);
	return pack(fields, working, resp_integer(count_before - fields->count));
}

static struct resp_reply add_integer(const struct resp_action *action,
				     struct resp_working_copy *working, struct fields *fields)
{
	const struct resp_word name = action->words[2], old = value_of(fields, name);
	uint8_t *digits = (uint8_t *)fields->sum;
	int64_t number = 0;

	if (old.at && !resp_word_number(old, &number))
		return resp_error("ERR hash value is not an integer");
	if (__builtin_add_overflow(number, action->number, &number))
		return resp_error(RESP_OVERFLOW);
	if (!set_field(fields, name, (struct resp_word){ digits, decimal_write(digits, number) }))
		return too_many_fields();
	return pack(fields, working, resp_integer(number));
}

static struct resp_reply add_float(const struct resp_word *words, struct resp_working_copy *working,
				   struct fields *fields)
{
	long double number, delta;
	struct resp_reply error;
	struct resp_word sum;

	if (!resp_float_read(value_of(fields, words[2]), &number) ||
	    !resp_float_read(words[3], &delta))
		return resp_error("ERR hash value is not a float");
	sum = resp_float_write(number + delta, fields->sum);
	if (!sum.at)
		return resp_error(RESP_NOT_FINITE);
	error = set_field(fields, words[2], sum) ? pack(fields, working, resp_nothing())
						 : too_many_fields();
	if (error.kind != RESP_NOTHING)
		return error;
	/* The reply points to the field in the new hash, which outlives this call. */
	unpack(fields, working->value);
	return resp_string_or_null(value_of(fields, words[2]));
}

/* ---- all commands ---- */

struct resp_reply resp_hash_apply(const struct resp_action *action,
				  struct resp_working_copy *working)
{
	const struct resp_word *words = action->words;
	struct fields fields;

	assert(working->is_hash || !working->value.at);
	if (action->verb == RESP_HMGET && action->word_count - 2 > FIELDS_MAX)
		return resp_refusal(FRONT_REFUSAL_MISSING,
				    "ERR a command may name at most 1000 fields");
	if (!unpack(&fields, working->value))
		return resp_error(
			"ERR another client has stored this hash in a wrong form: delete it");
	switch (action->verb) {
	case RESP_HGET:
		return resp_string_or_null(value_of(&fields, words[2]));
	case RESP_HEXISTS:
		return resp_integer(find_value(&fields, words[2]) != NULL);
	case RESP_HSTRLEN:
		return resp_integer(value_of(&fields, words[2]).size);
	case RESP_HLEN:
		return resp_integer(fields.count);
	case RESP_HGETALL:
		return send_words(action, working, fields.words, 2 * fields.count);
	case RESP_HSCAN:
		return send_matching(action, working, &fields);
	case RESP_HSET:
		return set_fields(action, working, &fields);
	case RESP_HDEL:
		return delete_fields(action, working, &fields);
	case RESP_HINCR:
		return add_integer(action, working, &fields);
	case RESP_HINCR_FLOAT:
		return add_float(words, working, &fields);
	default:
		return send_some(action, working, &fields);
	}
}
