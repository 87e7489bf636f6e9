/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the commands for hashes on a key's working copy. A command unpacks fields into a list that
 * borrows their bytes, and a write packs that list anew. Fields keep their order.
 *
 * A command for a single field unpacks only that one, and a write copies the others as bytes. The
 * whole hash is then checked once for all commands that share the working copy.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_hash.h"

#include <stdckdint.h>

#include "dataplane/resp/resp_float.h"
#include "dataplane/resp/resp_key.h"
#include "dataplane/wire/wire_hash.h"

#define FIELDS_MAX WIRE_HASH_FIELDS_MAX
static_assert(FIELDS_MAX == 1000, "the errors name the limit");
#define BUCKET_COUNT 2048u
#define ONE_FIELD_BUCKET_COUNT 2u
static_assert(BUCKET_COUNT > FIELDS_MAX, "each search ends at a free slot");
/* HSCAN matches all names in one turn. This limits their bytes times those of the pattern. */
#define MATCH_STEPS_MAX (1u << 23)

struct fields {
	/* These fields of the hash stay packed. They stand before and behind those of the list. */
	struct resp_word before, behind;
	uint32_t packed_count;
	/* The list has so many fields. */
	uint32_t count;
	/* The table uses only the buckets up to this one, which is a power of two minus 1. */
	uint32_t bucket_mask;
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

/* Empties the list. It may then get fewer fields than 'bucket_count'. */
static void clear(struct fields *fields, uint32_t bucket_count)
{
	fields->count = 0;
	fields->bucket_mask = bucket_count - 1;
	memset(fields->buckets, 0, bucket_count * sizeof(fields->buckets[0]));
}

/* Appends a field to the hash's list. Returns false if the hash is full. */
static bool add_field(struct fields *fields, struct resp_word name, struct resp_word value)
{
	uint32_t at = wire_key_hash(name.at, name.size);

	if (fields->packed_count + fields->count == FIELDS_MAX)
		return false;
	assert(fields->count < fields->bucket_mask);
	pair_at(fields, fields->count)[0] = name;
	pair_at(fields, fields->count)[1] = value;
	fields->digests[fields->count++] = at;
	while (fields->buckets[at & fields->bucket_mask] != 0)
		at++;
	fields->buckets[at & fields->bucket_mask] = (uint16_t)fields->count;
	return true;
}

/* Returns a pointer to the value of the field 'name', or NULL if the hash lacks it. */
static struct resp_word *find_value(struct fields *fields, struct resp_word name)
{
	const uint32_t digest = wire_key_hash(name.at, name.size);

	for (uint32_t at = digest; fields->buckets[at & fields->bucket_mask] != 0; at++) {
		const uint32_t i = fields->buckets[at & fields->bucket_mask] - 1u;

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

/* Reads the name and value at '*at', and moves behind them. Returns false if they are malformed. */
static inline bool read_field(const uint8_t **at, const uint8_t *end, struct resp_word *name,
			      struct resp_word *value)
{
	name->at = wire_hash_read(at, end, &name->size);
	value->at = wire_hash_read(at, end, &value->size);
	return name->at && value->at;
}

/* Parses a stored hash into 'fields'. Returns false if it is malformed, since a UDP client can
 * store any bytes as a hash.
 */
static bool unpack(struct fields *fields, struct resp_word packed)
{
	const uint8_t *at = packed.at, *end = at ? at + packed.size : NULL;

	clear(fields, BUCKET_COUNT);
	fields->before = fields->behind = (struct resp_word){ (const uint8_t *)"", 0 };
	fields->packed_count = 0;
	while (at != end) {
		struct resp_word name, value;

		if (!read_field(&at, end, &name, &value) || !add_field(fields, name, value))
			return false;
	}
	return !packed.at || fields->count > 0;
}

/* Returns the number of fields, or 0 if the bytes are not what pack() would write. That includes a
 * size with a leading zero, which must not be copied into a reply, because clients may refuse it.
 */
static uint16_t count_usual_fields(struct resp_word packed)
{
	const uint8_t *at = packed.at, *end = at + packed.size;
	uint32_t count = 0, size;

	for (; at != end; count++) {
		const uint8_t *head = at;

		if (count == 2 * FIELDS_MAX || !wire_hash_read(&at, end, &size) ||
		    (head[1] == '0' && head[2] != '\r'))
			return 0;
	}
	return count % 2 == 0 ? (uint16_t)(count / 2) : 0;
}

/* Most names of one size differ in their last byte, such as numbered ones. That spares memcmp(). */
static inline bool is_same_name(struct resp_word a, struct resp_word b)
{
	return a.size == b.size && (a.size == 0 || (a.at[a.size - 1] == b.at[a.size - 1] &&
						    !memcmp(a.at, b.at, a.size)));
}

/* Lists only the field 'wanted' of a hash with a 'field_count'. If the hash lacks that field, or
 * 'wanted' is NULL, all fields are in 'before', so that a new one is added at the end.
 */
static void unpack_one(struct fields *fields, const struct resp_working_copy *working,
		       const struct resp_word *wanted)
{
	const uint8_t *begin = working->value.at, *end = begin + working->value.size;
	const uint8_t *at = wanted ? begin : end, *field = at;
	struct resp_word name = { 0 }, value = { 0 };

	while (at != end && read_field(&at, end, &name, &value) && !is_same_name(name, *wanted))
		field = at;
	clear(fields, ONE_FIELD_BUCKET_COUNT);
	fields->before = (struct resp_word){ begin, (uint32_t)(field - begin) };
	fields->behind = (struct resp_word){ at, (uint32_t)(end - at) };
	fields->packed_count = working->field_count - (uint32_t)(field != at);
	if (field != at)
		add_field(fields, name, value);
}

/* Returns whether the command needs no more than the field that its third word names, if any. */
static bool needs_one_field_at_most(const struct resp_action *action)
{
	if (RESP_VERB(action->verb) & RESP_VERBS(RESP_HKEYS, RESP_HSCAN))
		return false;
	return action->word_count <=
	       (action->verb == RESP_HMGET || action->verb == RESP_HDEL ? 3 : 4);
}

/* Unpacks the fields that the command needs. Returns false if the hash is malformed. */
static bool unpack_for(struct fields *fields, const struct resp_action *action,
		       struct resp_working_copy *working)
{
	if (!working->value.at || !needs_one_field_at_most(action))
		return unpack(fields, working->value);
	if (working->field_count == 0)
		working->field_count = count_usual_fields(working->value);
	if (working->field_count == 0)
		return unpack(fields, working->value);
	unpack_one(fields, working, action->word_count > 2 ? &action->words[2] : NULL);
	return true;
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

static size_t packed_size(const struct fields *fields)
{
	return fields->before.size + encoded_size(fields->words, 2 * fields->count) +
	       fields->behind.size;
}

/* Writes all fields in their stored form, and returns their end. */
static uint8_t *encode_fields(uint8_t *at, const struct fields *fields)
{
	at = mempcpy(at, fields->before.at, fields->before.size);
	at = encode(at, fields->words, 2 * fields->count, false);
	return mempcpy(at, fields->behind.at, fields->behind.size);
}

/* Encodes 'fields' as the key's value, or deletes the key if there are none. Returns 'reply', or an
 * error if the hash is too large or memory is lacking.
 */
static struct resp_reply pack(const struct fields *fields, struct resp_working_copy *working,
			      struct resp_reply reply)
{
	const size_t size = packed_size(fields);
	uint8_t *block;

	if (size == 0) {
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
	encode_fields(block, fields);
	resp_working_copy_adopt(working, block, size, true);
	working->field_count = (uint16_t)(fields->packed_count + fields->count);
	return reply;
}

/* ---- reads ---- */

static struct resp_reply send_words(const struct resp_action *action,
				    struct resp_working_copy *working,
				    const struct resp_word *words, uint32_t count)
{
	const bool is_resp3 = action->options & RESP_IN_RESP3;
	const struct resp_reply head = resp_number(RESP_ARRAY, count);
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

/* Answers HGETALL, whose reply has the fields in their stored form. */
static struct resp_reply send_all(const struct resp_action *action,
				  struct resp_working_copy *working, const struct fields *fields)
{
	const struct resp_reply head = resp_number(RESP_MAP, fields->packed_count + fields->count);
	struct resp_buffer buffer = { 0 };
	uint8_t *at;

	buffer.bytes =
		resp_working_copy_allocate(working, RESP_HEAD_SIZE_MAX + packed_size(fields));
	if (!buffer.bytes)
		return resp_no_memory();
	at = resp_reply_put(buffer.bytes, head, action->options & RESP_IN_RESP3);
	buffer.size = (uint32_t)(encode_fields(at, fields) - buffer.bytes);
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
	clear(fields, fields->bucket_mask + 1);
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
	if (ckd_add(&number, number, action->number))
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
	unpack_one(fields, working, &words[2]);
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
	if (!unpack_for(&fields, action, working))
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
		return resp_integer(fields.packed_count + fields.count);
	case RESP_HGETALL:
		return send_all(action, working, &fields);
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
