/* SPDX-License-Identifier: BSD-3-Clause */
/* A table names the members of an item, and the function that reads each of them. */
#include "controlplane/ctl/bulk/item_reader.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/printable.h"
#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hash.h"
#include "dataplane/wire/wire_transfer.h"

#define DIGITS "0123456789"
#define NOT_ASCII UINT64_C(0x8080808080808080)
/* March 1973. A time before that counts seconds, or is a time to live. */
#define EXPIRES_AT_MS_MIN UINT64_C(100000000000)
/* By so much the clock of the export may be ahead. */
#define CLOCK_SLACK_MS 86400000u

/* No member has a longer name, and a message shows so much of an unknown one. */
constexpr size_t NAME_SIZE_MAX = 40;
/* Every valid number has fewer digits, and so many cannot overflow. */
constexpr ptrdiff_t USUAL_DIGITS_MAX = 15;

struct member {
	const char *name;
	bool (*read)(struct item_reader *reader, const struct member *member,
		     struct item_line *item);
	bool is_key;
	bool is_base64;
	enum item_backup_member backup;
};

/* Base64 comes in lines, without padding, and with the alphabet for URLs. */
static void init_base64(int8_t values[UINT8_MAX + 1])
{
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS "+/";

	memset(values, -1, UINT8_MAX + 1);
	for (int8_t i = 0; digits[i]; i++)
		values[(uint8_t)digits[i]] = i;
	values['-'] = values['+'];
	values['_'] = values['/'];
}

struct item_reader *item_reader_create(int fd, uint64_t now_ms)
{
	struct item_reader *reader = calloc(1, sizeof(*reader));

	if (!reader)
		return NULL;
	reader->now_ms = now_ms;
	reader->start_line = 1;
	init_base64(reader->base64_values);
	json_scan_init(&reader->scan, fd);
	return reader;
}

void item_reader_destroy(struct item_reader *reader)
{
	if (!reader)
		return;
	free(reader->key.bytes);
	free(reader->value.bytes);
	free(reader->other.bytes);
	free(reader);
}

bool item_reader_start_at(struct item_reader *reader, uint64_t line)
{
	reader->start_line = line;
	return json_scan_skip_to(&reader->scan, line);
}

bool item_reader_is_dry(const struct item_reader *reader)
{
	const struct text_input *input = &reader->scan.input;

	for (const uint8_t *at = input->at; at < input->end; at++) {
		if (*at == '{')
			return false;
	}
	return text_input_is_dry(input);
}

/* ---- keys and values ---- */

/* Decodes groups of four digits in place, up to the first other byte. Returns their number. */
static size_t decode_groups(const int8_t *values, uint8_t *bytes, size_t size)
{
	size_t count = 0;

	for (; count < size / 4; count++) {
		const uint8_t *at = bytes + 4 * count;
		const uint32_t bits = (uint32_t)values[at[0]] << 18 |
				      (uint32_t)values[at[1]] << 12 | (uint32_t)values[at[2]] << 6 |
				      (uint32_t)values[at[3]];

		if (bits >> 24)
			break;
		wire_put_u32(bytes + 3 * count, bits << 8);
	}
	return count;
}

/* Decodes in place, since no byte is written behind the digits that it is made of. Bits that are
 * left over are 0 unless digits are missing.
 */
static bool decode_base64(struct item_reader *reader, struct json_scan_text *text)
{
	const size_t groups = decode_groups(reader->base64_values, text->bytes, text->size);
	uint32_t bits = 0, bit_count = 0;
	size_t size = 3 * groups;
	bool is_padded = false;

	for (size_t i = 4 * groups; i < text->size; i++) {
		const uint8_t c = text->bytes[i];

		is_padded |= c == '=';
		if (c == '=' || isspace(c))
			continue;
		if (is_padded || reader->base64_values[c] < 0)
			return json_scan_fail(&reader->scan,
					      "it is not base64: byte %zu (0x%02x) %s", i + 1, c,
					      is_padded ? "is behind a '='" : "is no digit of it");
		bits = bits << 6 | (uint8_t)reader->base64_values[c];
		bit_count += 6;
		if (bit_count >= 8) {
			bit_count -= 8;
			text->bytes[size++] = (uint8_t)(bits >> bit_count);
		}
	}
	text->size = size;
	return (bit_count < 6 && bits % (1u << bit_count) == 0) ||
	       json_scan_fail(&reader->scan, "it is not base64: its end is missing");
}

/* Only null may stand in place of a text. Nobody knows which bytes 1.50 or true should become. */
static bool read_null(struct json_scan *scan)
{
	char word[JSON_SCAN_WORD_SIZE];
	int c = json_scan_peek(scan);

	if (c == '{' || c == '[')
		return json_scan_fail(scan,
				      "expected text, not %s: turn it into text first, as with "
				      "json.dumps() or jq's tojson",
				      c == '{' ? "an object" : "an array");
	json_scan_word(scan, word);
	if (!word[0])
		return json_scan_expected(scan, "text in double quotation marks");
	return strcmp(word, "null") == 0 ||
	       json_scan_fail(scan, "expected text in double quotation marks, not %s", word);
}

static bool read_quoted_bytes(struct item_reader *reader, const struct member *member,
			      struct json_scan_text *text)
{
	size_t size_max = member->is_key ? GODWIT_KEY_SIZE_MAX : WIRE_TRANSFER_SIZE_MAX;
	size_t text_size_max = member->is_base64 ? size_max / 2 * 3 : size_max; /* with line ends */
	struct json_scan *scan = &reader->scan;

	if (!json_scan_text(scan, text, text_size_max))
		return false;
	if (member->is_base64 && text->size <= text_size_max && !decode_base64(reader, text))
		return false;
	return text->size <= size_max ||
	       json_scan_fail(scan, "it has more than %zu bytes, the most that a %s can have",
			      size_max, member->is_key ? "key" : "value");
}

static bool read_bytes(struct item_reader *reader, const struct member *member,
		       struct item_line *item)
{
	const uint8_t **bytes = member->is_key ? &item->key : &item->value;
	size_t *size = member->is_key ? &item->key_size : &item->value_size;
	struct json_scan_text *text = member->is_key ? &reader->key : &reader->value;
	struct json_scan *scan = &reader->scan;

	if (json_scan_peek(scan) != '"')
		return read_null(scan);
	if (*bytes)
		return json_scan_fail(scan, "another member has given the %s: remove one of them",
				      member->is_key ? "key" : "value");
	if (!read_quoted_bytes(reader, member, text))
		return false;
	*bytes = text->bytes;
	*size = text->size;
	return true;
}

static bool read_hash(struct item_reader *reader, const struct member *member,
		      struct item_line *item)
{
	if (json_scan_peek(&reader->scan) != '"')
		return read_null(&reader->scan);
	if (!read_bytes(reader, member, item))
		return false;
	item->is_hash = true;
	return wire_hash_is_valid(item->value, item->value_size) ||
	       json_scan_fail(
		       &reader->scan,
		       "expected the names and values of 1 to %u fields, as an export prints them",
		       WIRE_HASH_FIELDS_MAX);
}

/* ---- numbers ---- */

struct number {
	bool is_given;     /* false for null */
	bool has_fraction; /* other than zeros */
	uint64_t value;    /* rounded up; UINT64_MAX if it is larger */
};

/* Takes digits that stand whole in the input and end their member, as an export writes them. */
static bool take_usual_number(struct text_input *input, uint64_t *value)
{
	const uint8_t *at = input->at;
	uint64_t sum = 0;

	if (input->end - at <= USUAL_DIGITS_MAX)
		return false;
	for (; at < input->at + USUAL_DIGITS_MAX && *at >= '0' && *at <= '9'; at++)
		sum = sum * 10 + (uint64_t)(*at - '0');
	if (at == input->at || (*at != ',' && *at != '}'))
		return false;
	input->at = at;
	*value = sum;
	return true;
}

/* A text may have only digits, because the point in "60.000" may separate thousands or decimals. */
static bool read_quoted_number(struct item_reader *reader, struct number *number)
{
	struct json_scan_text *text = &reader->other;
	char word[JSON_SCAN_WORD_SIZE];

	if (!json_scan_text(&reader->scan, text, sizeof(word)))
		return false;
	printable_ascii(word, sizeof(word), text->bytes, text->size);
	if (text->size == 0 || strspn(word, DIGITS) != text->size)
		return json_scan_fail(&reader->scan,
				      "expected only digits in the quotation marks, or null for "
				      "none, not \"%s\"",
				      word);
	number->value = strtoull(word, nullptr, 10);
	return true;
}

/* Reads null, or digits with an optional fraction. A number with an exponent may have lost digits. */
static bool read_bare_number(struct json_scan *scan, struct number *number)
{
	char word[JSON_SCAN_WORD_SIZE];
	const char *fraction;

	json_scan_word(scan, word);
	if (!word[0])
		return json_scan_expected(scan, "a number");
	number->is_given = strcmp(word, "null") != 0;
	if (!number->is_given)
		return true;
	fraction = word + strspn(word, DIGITS);
	fraction += *fraction == '.';
	if (!isdigit((uint8_t)word[0]) || fraction[strspn(fraction, DIGITS)])
		return json_scan_fail(scan,
				      "expected a number without a sign, an exponent or a unit, or "
				      "null for none, not %s",
				      word);
	number->has_fraction = fraction[strspn(fraction, "0")] != '\0';
	number->value = strtoull(word, nullptr, 10);
	number->value += number->has_fraction && number->value < UINT64_MAX;
	return true;
}

[[nodiscard]] static bool read_number(struct item_reader *reader, struct number *number)
{
	struct json_scan *scan = &reader->scan;

	*number = (struct number){ .is_given = true };
	if (json_scan_peek(scan) == '"')
		return read_quoted_number(reader, number);
	return take_usual_number(&scan->input, &number->value) || read_bare_number(scan, number);
}

/* 0 is 'never' in all of Godwit, but 'now' to Redis. */
static bool read_duration(struct item_reader *reader, uint64_t *ms)
{
	struct number number;

	if (!read_number(reader, &number))
		return false;
	if (number.is_given && number.value == 0)
		return json_scan_fail(&reader->scan,
				      "0 may mean 'never expires' or 'has expired': write null, "
				      "or leave the item out");
	if (number.value > GODWIT_TTL_MS_MAX)
		return json_scan_fail(&reader->scan,
				      "expected milliseconds up to %" PRIu64
				      " (136 years), or null for never",
				      GODWIT_TTL_MS_MAX);
	*ms = number.value;
	return true;
}

static bool read_ttl(struct item_reader *reader, const struct member *member,
		     struct item_line *item)
{
	(void)member;
	return read_duration(reader, &item->ttl_ms);
}

static bool read_ttl_at_export(struct item_reader *reader, const struct member *member,
			       struct item_line *item)
{
	(void)member;
	(void)item;
	return read_duration(reader, &reader->ttl_at_export_ms);
}

static bool read_expiry(struct item_reader *reader, const struct member *member,
			struct item_line *item)
{
	const uint64_t latest_ms = reader->now_ms + GODWIT_TTL_MS_MAX + CLOCK_SLACK_MS;
	struct number number;

	(void)member;
	if (!read_number(reader, &number))
		return false;
	if (number.is_given && (number.value < EXPIRES_AT_MS_MIN || number.value > latest_ms))
		return json_scan_fail(&reader->scan,
				      "expected milliseconds since 1970, such as %" PRIu64
				      ", or null for never, not %" PRIu64,
				      reader->now_ms, number.value);
	item->expires_at_ms = number.value;
	return true;
}

static bool read_flags(struct item_reader *reader, const struct member *member,
		       struct item_line *item)
{
	struct number number;

	(void)member;
	if (!read_number(reader, &number))
		return false;
	if (number.has_fraction || number.value > UINT32_MAX)
		return json_scan_fail(&reader->scan, "expected a whole number from 0 to %" PRIu32,
				      UINT32_MAX);
	item->flags = (uint32_t)number.value;
	return true;
}

static bool read_backup(struct item_reader *reader, const struct member *member,
			struct item_line *item)
{
	struct number number;

	(void)item;
	if (!read_number(reader, &number))
		return false;
	if (number.is_given)
		reader->backup[member->backup] = number.value;
	return true;
}

/* ---- objects ---- */

/* These are the bits of the first two members. */
#define KEY_AND_VALUE 3u

static const struct member members[] = {
	{ .name = "key", .read = read_bytes, .is_key = true },
	{ .name = "value", .read = read_bytes },
	{ .name = "backup_check", .read = read_backup, .backup = ITEM_BACKUP_CHECK },
	{ .name = "expires_at_ms", .read = read_expiry },
	{ .name = "ttl_ms", .read = read_ttl },
	{ .name = "ttl_at_export_ms", .read = read_ttl_at_export },
	{ .name = "flags", .read = read_flags },
	{ .name = "key_base64", .read = read_bytes, .is_key = true, .is_base64 = true },
	{ .name = "value_base64", .read = read_bytes, .is_base64 = true },
	{ .name = "packed_hash", .read = read_hash },
	{ .name = "packed_hash_base64", .read = read_hash, .is_base64 = true },
	{ .name = "godwit_backup", .read = read_backup, .backup = ITEM_BACKUP_FORMAT },
	{ .name = "backup_begun_ms", .read = read_backup, .backup = ITEM_BACKUP_BEGUN_MS },
	{ .name = "backup_items", .read = read_backup, .backup = ITEM_BACKUP_ITEMS },
};

static const struct member *find_member(const struct json_scan_text *name)
{
	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		if (strlen(members[i].name) == name->size &&
		    memcmp(members[i].name, name->bytes, name->size) == 0)
			return &members[i];
	}
	return NULL;
}

/* Takes a name that stands whole in the input as an export spells it, which needs no copy. */
static const struct member *take_usual_name(struct text_input *input)
{
	const uint8_t *name = input->at + 1;

	if (input->end - name <= (ptrdiff_t)NAME_SIZE_MAX)
		return NULL;
#pragma GCC unroll 32
	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		const size_t size = strlen(members[i].name);

		if (name[size] == '"' && memcmp(name, members[i].name, size) == 0) {
			input->at = name + size + 1;
			return &members[i];
		}
	}
	return NULL;
}

static bool read_name(struct item_reader *reader, const struct member **member)
{
	struct json_scan *scan = &reader->scan;
	struct json_scan_text *name = &reader->other;
	char shown[PRINTABLE_ASCII_SIZE(NAME_SIZE_MAX)];

	if (json_scan_peek(scan) != '"')
		return json_scan_expected(scan, "the name of a member in double quotation marks");
	*member = take_usual_name(&scan->input);
	if (*member)
		return true;
	if (!json_scan_text(scan, name, NAME_SIZE_MAX))
		return false;
	*member = find_member(name);
	return *member ||
	       json_scan_fail(scan,
			      "unknown member \"%s\": rename or remove it; godwitctl help import "
			      "lists the members",
			      printable_ascii(shown, sizeof(shown), name->bytes, name->size));
}

/* '*seen' has a bit for each member that the object has had. */
static bool read_member(struct item_reader *reader, struct item_line *item, uint32_t *seen)
{
	struct json_scan *scan = &reader->scan;
	const struct member *member = NULL;

	reader->member = NULL;
	if (!read_name(reader, &member))
		return false;
	reader->member = member->name;
	if (json_scan_peek(scan) != ':')
		return json_scan_expected(scan, "':'");
	json_scan_take(scan);
	if (*seen & 1u << (member - members))
		return json_scan_fail(scan, "it is given twice");
	*seen |= 1u << (member - members);
	return member->read(reader, member, item);
}

static bool check_item(struct item_reader *reader, const struct item_line *item)
{
	reader->member = item->key_size == 0 ? "key" : !item->value ? "value" : NULL;
	if (!reader->member)
		return true;
	return json_scan_fail(&reader->scan, item->key && item->key_size == 0
						     ? "it is empty"
						     : "it is missing or null");
}

static bool is_mark(const struct item_reader *reader, const struct item_line *item)
{
	return !item->key && !item->value &&
	       (reader->backup[ITEM_BACKUP_FORMAT] != ITEM_BACKUP_ABSENT ||
		reader->backup[ITEM_BACKUP_ITEMS] != ITEM_BACKUP_ABSENT);
}

/* Copies the plain ASCII that follows 'lead' up to a quotation mark, if 'text' has the room.
 * Returns the place behind that mark, or NULL.
 */
static inline const uint8_t *copy_usual_text(const uint8_t *at, const uint8_t *end,
					     const char *lead, struct json_scan_text *text)
{
	uint64_t all = 0;

	if (!at || (size_t)(end - at) < strlen(lead) || memcmp(at, lead, strlen(lead)) != 0)
		return NULL;
	at += strlen(lead);
	text->size = (size_t)(json_scan_end_of_run(at, end, &all) - at);
	if (at + text->size == end || at[text->size] != '"' || all & NOT_ASCII ||
	    text->size >= text->room)
		return NULL;
	memcpy(text->bytes, at, text->size);
	return at + text->size + 1;
}

/* Takes the key, the value and the comma in one step, if they stand as an export writes texts. */
static void take_usual_start(struct item_reader *reader, struct item_line *item, uint32_t *seen)
{
	struct text_input *input = &reader->scan.input;
	const uint8_t *at = copy_usual_text(input->at, input->end, "\"key\":\"", &reader->key);

	at = copy_usual_text(at, input->end, ",\"value\":\"", &reader->value);
	if (!at || at == input->end || (*at != ',' && *at != '}') ||
	    reader->key.size > GODWIT_KEY_SIZE_MAX)
		return;
	input->at = at + (*at == ',');
	item->key = reader->key.bytes;
	item->key_size = reader->key.size;
	item->value = reader->value.bytes;
	item->value_size = reader->value.size;
	*seen = KEY_AND_VALUE;
}

/* The brace is next. */
static bool read_object(struct item_reader *reader, struct item_line *item)
{
	struct json_scan *scan = &reader->scan;
	uint32_t seen = 0;

	*item = (struct item_line){ 0 };
	reader->ttl_at_export_ms = 0;
	json_scan_take(scan);
	take_usual_start(reader, item, &seen);
	while (json_scan_peek(scan) != '}') {
		uint64_t line;
		int c;

		if (!read_member(reader, item, &seen))
			return false;
		line = scan->line;
		c = json_scan_peek(scan);
		if (c == ',') {
			json_scan_take(scan);
		} else if (c != '}') {
			scan->line = line; /* the next line is not to blame */
			return json_scan_expected(scan, "',' or '}' after it");
		}
	}
	json_scan_take(scan);
	reader->end_line = scan->line;
	if (reader->ttl_at_export_ms != 0 && reader->ttl_at_export_ms != item->ttl_ms)
		item->expires_at_ms = 0; /* a script has changed or removed ttl_ms */
	return is_mark(reader, item) || check_item(reader, item);
}

/* ---- between objects ---- */

/* Skips blanks and the byte order marks of UTF-8: files that were joined have one before each part.
 * A mark may be split between two reads, so each byte is taken before the next one is seen.
 */
static bool skip_to_object(struct json_scan *scan)
{
	while (json_scan_peek(scan) == 0xef) {
		for (const char *mark = "\ufeff"; *mark; mark++, json_scan_take(scan)) {
			if (text_input_peek(&scan->input) != (uint8_t)*mark)
				return json_scan_fail(scan, "expected JSON, not the byte 0xef");
		}
	}
	return true;
}

/* Reads the object that is next, or says what stands in its place. */
static bool read_item(struct item_reader *reader, struct item_line *item)
{
	struct json_scan *scan = &reader->scan;
	const int c = json_scan_peek(scan);

	if (c == '{')
		return read_object(reader, item);
	if (c == '[')
		return json_scan_fail(scan, "expected one object for each item, not an array: pipe "
					    "the input through jq -c '.[]'");
	return json_scan_expected(scan, "JSON like {\"key\": ..., \"value\": ...}");
}

static void note_start(struct item_reader *reader)
{
	reader->member = NULL;
	for (size_t i = 0; i < ITEM_BACKUP_MEMBERS; i++)
		reader->backup[i] = ITEM_BACKUP_ABSENT;
	reader->line = reader->scan.line;
	reader->place = reader->line == reader->end_line ? reader->place + 1 : 1;
	if (reader->place == 1)
		reader->start_line = reader->line;
}

enum item_reader_outcome item_reader_next_or_mark(struct item_reader *reader,
						  struct item_line *item)
{
	struct json_scan *scan = &reader->scan;
	const bool is_skipped = skip_to_object(scan);

	note_start(reader);
	if (is_skipped && json_scan_peek(scan) == TEXT_INPUT_END)
		return scan->input.error != 0 ? ITEM_READER_UNREADABLE : ITEM_READER_END;
	if (is_skipped && read_item(reader, item))
		return is_mark(reader, item) ? ITEM_READER_MARK : ITEM_READER_ITEM;
	return scan->input.error != 0 ? ITEM_READER_UNREADABLE : ITEM_READER_BAD;
}

enum item_reader_outcome item_reader_next(struct item_reader *reader, struct item_line *item)
{
	enum item_reader_outcome outcome;

	do
		outcome = item_reader_next_or_mark(reader, item);
	while (outcome == ITEM_READER_MARK);
	return outcome;
}
