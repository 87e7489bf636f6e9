/* SPDX-License-Identifier: BSD-3-Clause */
/* A table of members, and for each the forms that leave no doubt. */
#include "controlplane/ctl/bulk/item_reader.h"

#include <ctype.h>
#include <float.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/spelling.h"
#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hash.h"
#include "dataplane/wire/wire_transfer.h"

#define NAME_SIZE_MAX 4096u
#define DIGITS "0123456789"
#define NOT_ASCII UINT64_C(0x8080808080808080)
/* March 1973. A time before that counts seconds, or is a time to live. */
#define EXPIRES_AT_MS_MIN 1e11
/* By so much the clock of the export may be ahead. */
#define CLOCK_SLACK_MS 86400000u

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
	free(reader->name.bytes);
	free(reader->key.bytes);
	free(reader->value.bytes);
	free(reader->other.bytes);
	free(reader);
}

bool item_reader_start_at(struct item_reader *reader, uint64_t line)
{
	reader->start_line = line;
	reader->may_be_in_array = line > 1;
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

static bool is_whole_number(const char *word)
{
	word += *word == '-';
	return *word && word[strspn(word, DIGITS)] == '\0';
}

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

/* Digits stand for themselves. Of 1.50 or true nobody knows which bytes they were. '*is_given' is false for null. */
static bool read_bare_bytes(struct json_scan *scan, const struct member *member,
			    struct json_scan_text *text, bool *is_given)
{
	char word[JSON_SCAN_WORD_SIZE];
	int c = json_scan_peek(scan);

	if (c == '{' || c == '[')
		return json_scan_fail(scan,
				      "expected text, not %s: turn it into text first, as with "
				      "json.dumps() or jq's tojson",
				      c == '{' ? "an object" : "an array");
	json_scan_word(scan, word);
	*is_given = strcmp(word, "null") != 0;
	if (!word[0])
		return json_scan_expected(scan, "text in quotation marks");
	if (!*is_given)
		return true;
	if (member->is_base64 || !is_whole_number(word) || strlen(word) == sizeof(word) - 1)
		return json_scan_fail(scan, "expected text in quotation marks, not %s", word);
	free(text->bytes);
	text->bytes = (uint8_t *)strdup(word);
	text->size = text->room = text->bytes ? strlen(word) : 0;
	return text->bytes || json_scan_fail(scan, "there is no memory to read it");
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

/* A table has columns for both forms, of which one is empty. */
static bool read_bytes(struct item_reader *reader, const struct member *member,
		       struct item_line *item)
{
	const uint8_t **bytes = member->is_key ? &item->key : &item->value;
	size_t *size = member->is_key ? &item->key_size : &item->value_size;
	struct json_scan_text *text = member->is_key ? &reader->key : &reader->value;
	struct json_scan *scan = &reader->scan;
	bool is_given = true;

	if (*size > 0)
		text = &reader->other;
	if (json_scan_peek(scan) == '"' ? !read_quoted_bytes(reader, member, text)
					: !read_bare_bytes(scan, member, text, &is_given))
		return false;
	if (!is_given)
		return true;
	if (*size > 0)
		return text->size == 0 ||
		       (text->size == *size && memcmp(text->bytes, *bytes, *size) == 0) ||
		       json_scan_fail(scan, "the %s is given both as text and in base64",
				      member->is_key ? "key" : "value");
	*bytes = text->bytes;
	*size = text->size;
	return true;
}

/* An empty cell of a table leaves the item a string. */
static bool read_hash(struct item_reader *reader, const struct member *member,
		      struct item_line *item)
{
	const struct item_line before = *item;

	if (!read_bytes(reader, member, item))
		return false;
	if (item->value_size == before.value_size) {
		item->value = before.value ? item->value : NULL;
		return true;
	}
	item->is_hash = true;
	return wire_hash_is_valid(item->value, item->value_size) ||
	       json_scan_fail(
		       &reader->scan,
		       "expected the names and values of 1 to %u fields, as an export prints them",
		       WIRE_HASH_FIELDS_MAX);
}

/* ---- numbers ---- */

struct number {
	char word[JSON_SCAN_WORD_SIZE];
	bool is_quoted;
	bool is_given;
	double value;
};

static bool read_quoted_word(struct item_reader *reader, char word[JSON_SCAN_WORD_SIZE])
{
	struct json_scan_text *text = &reader->other;
	size_t start = 0, end;

	if (!json_scan_text(&reader->scan, text, JSON_SCAN_WORD_SIZE - 1))
		return false;
	end = text->size;
	if (end >= JSON_SCAN_WORD_SIZE || memchr(text->bytes, 0, end))
		return json_scan_fail(&reader->scan, "expected a number, not such a text");
	while (start < end && isspace(text->bytes[start]))
		start++;
	while (start < end && isspace(text->bytes[end - 1]))
		end--;
	memcpy(word, text->bytes + start, end - start);
	word[end - start] = '\0';
	return true;
}

static bool read_word(struct item_reader *reader, struct number *number)
{
	number->is_quoted = json_scan_peek(&reader->scan) == '"';
	if (number->is_quoted)
		return read_quoted_word(reader, number->word);
	json_scan_word(&reader->scan, number->word);
	return number->word[0] || json_scan_expected(&reader->scan, "a number");
}

/* "60.000" is sixty thousand in half of the world's spreadsheets. */
static bool may_have_thousands(const char *word)
{
	size_t before = strspn(word, DIGITS);

	return before >= 1 && before <= 3 && word[0] != '0' && word[before] == '.' &&
	       strspn(word + before + 1, DIGITS) == 3 && word[before + 4] == '\0';
}

static bool says_none(const char *word)
{
	return !word[0] || strcmp(word, "null") == 0 || strcasecmp(word, "none") == 0 ||
	       strcasecmp(word, "false") == 0 || strcasecmp(word, "never") == 0;
}

/* Takes digits that stand whole in the input, and end their member. So what an export has written
 * needs no strtod(), which would take a fifth of the time of an import.
 */
static bool take_usual_number(struct text_input *input, uint64_t *value)
{
	const uint8_t *at = input->at;
	uint64_t sum = 0;

	if (input->end - at <= DBL_DIG)
		return false;
	for (; at < input->at + DBL_DIG && *at >= '0' && *at <= '9'; at++)
		sum = sum * 10 + (uint64_t)(*at - '0');
	if (at == input->at || (*at != ',' && *at != '}'))
		return false;
	input->at = at;
	*value = sum;
	return true;
}

/* NaN may be an empty cell, or what a calculation has left. */
static bool read_number(struct item_reader *reader, struct number *number)
{
	const char *word = number->word;
	const uint8_t *start;
	uint64_t value;
	char *end;

	json_scan_peek(&reader->scan);
	start = reader->scan.input.at;
	if (take_usual_number(&reader->scan.input, &value)) {
		memcpy(number->word, start, DBL_DIG);
		number->word[reader->scan.input.at - start] = '\0';
		number->value = (double)value;
		number->is_given = true;
		return true;
	}
	if (!read_word(reader, number))
		return false;
	number->is_given = !says_none(word);
	if (!number->is_given)
		return true;
	if (strcasecmp(word, "NaN") == 0)
		return json_scan_fail(&reader->scan, "NaN is no number: write null for none");
	number->value = strtod(word, &end);
	if (*end || (word[strspn(word, DIGITS ".eE+-")] && strcmp(word, "Infinity") != 0))
		return json_scan_fail(&reader->scan,
				      "expected a number without a unit or commas, not '%s'", word);
	if (number->is_quoted && may_have_thousands(word))
		return json_scan_fail(&reader->scan,
				      "the point in '%s' may separate thousands or decimals: write "
				      "the number without it",
				      word);
	return true;
}

/* Redis says -1 of a key that never expires, and Godwit's Python package infinity. */
static bool is_time(const struct number *number)
{
	return number->is_given && number->value != -1 && strcmp(number->word, "Infinity") != 0;
}

static uint64_t rounded_up(double value)
{
	return (uint64_t)value + ((double)(uint64_t)value < value);
}

/* 0 is 'never' in all of Godwit, but 'now' to Redis. */
static bool read_duration(struct item_reader *reader, uint64_t *ms)
{
	struct number number = { 0 };

	if (!read_number(reader, &number))
		return false;
	if (!is_time(&number))
		return true;
	if (number.value == 0)
		return json_scan_fail(&reader->scan,
				      "0 may mean 'never expires' or 'has expired': write null, "
				      "or leave the item out");
	if (number.value < 0 || number.value > (double)GODWIT_TTL_MS_MAX)
		return json_scan_fail(&reader->scan,
				      "expected milliseconds up to %" PRIu64
				      " (136 years), or null or -1 for never, not %s",
				      GODWIT_TTL_MS_MAX, number.word);
	*ms = rounded_up(number.value);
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
	struct number number = { 0 };

	(void)member;
	if (!read_number(reader, &number))
		return false;
	if (!is_time(&number))
		return true;
	if (number.value < EXPIRES_AT_MS_MIN ||
	    number.value > (double)(reader->now_ms + GODWIT_TTL_MS_MAX + CLOCK_SLACK_MS))
		return json_scan_fail(&reader->scan,
				      "expected milliseconds since 1970, such as %" PRIu64
				      ", or null for never, not %s",
				      reader->now_ms, number.word);
	if (strchr(number.word, 'E') && strlen(number.word) <= strlen("1.23456E+12"))
		return json_scan_fail(
			&reader->scan,
			"%s is rounded to hours, as a spreadsheet shows it: write all "
			"its digits",
			number.word);
	item->expires_at_ms = rounded_up(number.value);
	return true;
}

static bool read_flags(struct item_reader *reader, const struct member *member,
		       struct item_line *item)
{
	struct number number = { 0 };

	(void)member;
	if (!read_number(reader, &number))
		return false;
	if (!number.is_given)
		return true;
	if (number.value < 0 || number.value > UINT32_MAX ||
	    (double)(uint32_t)number.value != number.value)
		return json_scan_fail(&reader->scan,
				      "expected a whole number from 0 to %" PRIu32 ", not %s",
				      UINT32_MAX, number.word);
	item->flags = (uint32_t)number.value;
	return true;
}

/* What `keys` and `get` print beside an item says nothing that could be stored. */
static bool skip_remark(struct item_reader *reader, const struct member *member,
			struct item_line *item)
{
	(void)member;
	(void)item;
	return json_scan_skip_value(&reader->scan, &reader->other, WIRE_TRANSFER_SIZE_MAX);
}

/* Whatever is not a backup's number counts as absent, because an import has no use for it. */
static bool read_backup(struct item_reader *reader, const struct member *member,
			struct item_line *item)
{
	char word[JSON_SCAN_WORD_SIZE];

	if (take_usual_number(&reader->scan.input, &reader->backup[member->backup]))
		return true;
	if (!isdigit(json_scan_peek(&reader->scan)))
		return skip_remark(reader, member, item);
	json_scan_word(&reader->scan, word);
	if (strlen(word) <= DBL_DIG && is_whole_number(word))
		reader->backup[member->backup] = strtoull(word, NULL, 10);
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
	{ .name = "size", .read = skip_remark },
	{ .name = "version", .read = skip_remark },
	{ .name = "status", .read = skip_remark },
	{ .name = "godwit_backup", .read = read_backup, .backup = ITEM_BACKUP_FORMAT },
	{ .name = "backup_begun_ms", .read = read_backup, .backup = ITEM_BACKUP_BEGUN_MS },
	{ .name = "backup_items", .read = read_backup, .backup = ITEM_BACKUP_ITEMS },
};

/* PowerShell writes Key and Value. */
static const struct member *find_member(const struct json_scan_text *name)
{
	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		if (strlen(members[i].name) == name->size &&
		    strncasecmp(members[i].name, (const char *)name->bytes, name->size) == 0)
			return &members[i];
	}
	return NULL;
}

/* What was seen of an object. */
struct seen {
	uint32_t members; /* a bit for each */
	bool has_time;
	bool has_flags;
	char like_time[ITEM_READER_NAME_SIZE]; /* unknown members; "" = none */
	char like_flags[ITEM_READER_NAME_SIZE];
};

static bool is_like(const char *name, const char *known)
{
	return spelling_is_close(spelling_distance(name, known), known);
}

/* What other servers and their clients call it. */
static bool is_like_time(const char *name)
{
	static const char *const parts[] = { "expir",   "exptime", "to_live", "tolive", "lifetime",
					     "max_age", "maxage",  "timeout", "until" };
	static const char *const names[] = { "ex", "px", "exat", "pxat", "exp", "pttl" };

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		if (strcasestr(name, parts[i]))
			return true;
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (strcasecmp(name, names[i]) == 0)
			return true;
	}
	return (strcasestr(name, "ttl") && !strcasestr(name, "ttle")) || is_like(name, "ttl_ms");
}

static void note_unknown(struct item_reader *reader, const char name[ITEM_READER_NAME_SIZE])
{
	size_t i = 0;

	while (i < reader->unknown_count && strcmp(reader->unknown[i].name, name) != 0)
		i++;
	if (i < reader->unknown_count || i == ITEM_READER_UNKNOWN_MAX)
		return;
	reader->unknown[i].line = reader->scan.line;
	memcpy(reader->unknown[i].name, name, ITEM_READER_NAME_SIZE);
	reader->unknown_count++;
}

/* Older releases left out all that they did not know, and scripts rely on that. */
static bool skip_unknown(struct item_reader *reader, struct seen *seen)
{
	bool is_null = json_scan_peek(&reader->scan) == 'n';
	char name[ITEM_READER_NAME_SIZE];

	snprintf(name, sizeof(name), "%.*s", (int)reader->name.size,
		 (const char *)reader->name.bytes);
	note_unknown(reader, name);
	if (!is_null && is_like_time(name))
		memcpy(seen->like_time, name, sizeof(name));
	else if (!is_null && (strcasestr(name, "flag") || spelling_distance(name, "flags") == 1))
		memcpy(seen->like_flags, name, sizeof(name));
	return skip_remark(reader, NULL, NULL);
}

/* Takes a name that stands whole in the input as an export spells it, which needs no copy. */
static const struct member *take_usual_name(struct text_input *input)
{
	const uint8_t *name = input->at + 1;

	if (input->end - name < ITEM_READER_NAME_SIZE)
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

/* '*member' becomes NULL for an unknown name, which is then in 'reader->name'. */
static bool read_name(struct item_reader *reader, const struct member **member)
{
	struct json_scan *scan = &reader->scan;

	if (json_scan_peek(scan) != '"')
		return json_scan_expected(scan, "the name of a member in quotation marks");
	*member = take_usual_name(&scan->input);
	if (*member)
		return true;
	if (!json_scan_text(scan, &reader->name, NAME_SIZE_MAX))
		return false;
	*member = find_member(&reader->name);
	return reader->name.size <= NAME_SIZE_MAX ||
	       json_scan_fail(scan, "the name of a member has more than %u bytes", NAME_SIZE_MAX);
}

static bool read_member(struct item_reader *reader, struct item_line *item, struct seen *seen)
{
	struct json_scan *scan = &reader->scan;
	const struct member *member = NULL;

	reader->member = NULL;
	if (!read_name(reader, &member))
		return false;
	reader->member = member ? member->name : NULL;
	if (json_scan_peek(scan) != ':')
		return json_scan_expected(scan, "':'");
	json_scan_take(scan);
	if (!member)
		return skip_unknown(reader, seen);
	if (seen->members & 1u << (member - members))
		return json_scan_fail(scan, "it is given twice");
	seen->members |= 1u << (member - members);
	seen->has_time |= member->read == read_ttl || member->read == read_expiry;
	seen->has_flags |= member->read == read_flags;
	return member->read(reader, member, item);
}

/* An item must not lose its time or its flags because they have another name. */
static bool check_unknown(struct item_reader *reader, const struct seen *seen)
{
	if (seen->like_time[0] && !seen->has_time)
		return json_scan_fail(&reader->scan,
				      "unknown member \"%s\": write a time as ttl_ms or "
				      "expires_at_ms, or add \"ttl_ms\": null for none",
				      seen->like_time);
	if (seen->like_flags[0] && !seen->has_flags)
		return json_scan_fail(&reader->scan,
				      "unknown member \"%s\": write client flags as flags, or add "
				      "\"flags\": 0 for none",
				      seen->like_flags);
	return true;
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
static void take_usual_start(struct item_reader *reader, struct item_line *item, struct seen *seen)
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
	seen->members = KEY_AND_VALUE;
}

/* The brace is next. */
static bool read_object(struct item_reader *reader, struct item_line *item)
{
	struct json_scan *scan = &reader->scan;
	struct seen seen;

	/* Clearing the whole names would take a twentieth of the time for an item. */
	memset(&seen, 0, offsetof(struct seen, like_time));
	seen.like_time[0] = seen.like_flags[0] = '\0';
	*item = (struct item_line){ 0 };
	reader->ttl_at_export_ms = 0;
	for (size_t i = 0; i < ITEM_BACKUP_MEMBERS; i++)
		reader->backup[i] = ITEM_BACKUP_ABSENT;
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
	return is_mark(reader, item) || (check_item(reader, item) && check_unknown(reader, &seen));
}

/* ---- between objects ---- */

/* Files that were joined have one before each part. */
static bool take_byte_order_mark(struct json_scan *scan)
{
	for (const char *mark = "\xef\xbb\xbf"; *mark; mark++, json_scan_take(scan)) {
		if (text_input_peek(&scan->input) != (uint8_t)*mark)
			return false;
	}
	return true;
}

/* Takes what only frames items. Returns the byte after that, or TEXT_INPUT_END. */
static int skip_frame(struct item_reader *reader)
{
	struct json_scan *scan = &reader->scan;

	for (;;) {
		int c = json_scan_peek(scan);

		if (c == 0xef && take_byte_order_mark(scan))
			continue;
		if (c == '[' && !reader->is_in_array) {
			reader->is_in_array = true;
		} else if (c == ']' && (reader->is_in_array || reader->may_be_in_array)) {
			reader->is_in_array = reader->may_be_in_array = false;
		} else if (c != ',' && c != 0x1e && c != 0x1a) { /* of jq --seq, and of DOS */
			return c;
		}
		json_scan_take(scan);
	}
}

static void note_start(struct item_reader *reader)
{
	reader->member = NULL;
	reader->line = reader->scan.line;
	reader->place = reader->line == reader->end_line ? reader->place + 1 : 1;
	if (reader->place == 1)
		reader->start_line = reader->line;
}

enum item_reader_outcome item_reader_next_or_mark(struct item_reader *reader,
						  struct item_line *item)
{
	struct json_scan *scan = &reader->scan;
	size_t unknown_before = reader->unknown_count;
	int c = skip_frame(reader);

	note_start(reader);
	if (c == '{' && read_object(reader, item))
		return is_mark(reader, item) ? ITEM_READER_MARK : ITEM_READER_ITEM;
	reader->unknown_count = unknown_before; /* the whole item is refused */
	if (scan->input.error != 0)
		return ITEM_READER_UNREADABLE;
	if (c == TEXT_INPUT_END && !reader->is_in_array)
		return ITEM_READER_END;
	if (c != '{')
		json_scan_expected(scan, c == TEXT_INPUT_END
						 ? "']'"
						 : "JSON like {\"key\": ..., \"value\": ...}");
	return ITEM_READER_BAD;
}

enum item_reader_outcome item_reader_next(struct item_reader *reader, struct item_line *item)
{
	enum item_reader_outcome outcome;

	do
		outcome = item_reader_next_or_mark(reader, item);
	while (outcome == ITEM_READER_MARK);
	return outcome;
}
