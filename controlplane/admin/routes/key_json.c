/* SPDX-License-Identifier: BSD-3-Clause */
/* The text is written directly, because an object of jansson for each key would cost many times as
 * much as finding the key. jansson writes only the keys that need an escape or base64.
 */
#include "controlplane/admin/routes/key_json.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"
#include "dataplane/wire/decimal.h"

/* The text of an entry has at most this many bytes beside those of its key. So has the frame of a
 * page beside its "next".
 */
static constexpr size_t FRAME_SIZE_MAX = 80 + 2 * DECIMAL_SIZE_MAX;
/* A byte of a key takes this many bytes in the longest escape, such as \u001F. */
static constexpr size_t ESCAPE_SIZE_MAX = 6;
static_assert(KEY_PACK_HEAD_SIZE * ESCAPE_SIZE_MAX >= FRAME_SIZE_MAX,
	      "no entry grows more than a key of escapes does");

static bool is_plain(const struct key_entry *entry)
{
	for (size_t i = 0; i < entry->key_size; i++) {
		const uint8_t byte = entry->key[i];

		if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\')
			return false;
	}
	return true;
}

/* The functions below write at 'at', and return the end of their text, or nullptr if they fail. */

static char *print_json(char *at, const char *end, const json_t *json, size_t flags)
{
	const size_t size = json_dumpb(json, at, (size_t)(end - at), flags);

	return size > 0 && size + FRAME_SIZE_MAX <= (size_t)(end - at) ? at + size : nullptr;
}

/* Prints the member "key" or "key_base64". */
static char *print_key(char *at, const char *end, const struct key_entry *entry)
{
	json_t *object;

	if (is_plain(entry))
		return stpcpy(mempcpy(stpcpy(at, "\"key\": \""), entry->key, entry->key_size),
			      "\"");
	object = json_object();
	at = json_bytes_set(object, "key", entry->key, entry->key_size) == 0
		     ? print_json(at, end, object, JSON_EMBED)
		     : nullptr;
	json_decref(object);
	return at;
}

static char *print_number(char *at, uint64_t number)
{
	return at + decimal_write_unsigned((uint8_t *)at, number);
}

static char *print_entry(char *at, const char *end, const struct key_entry *entry, uint64_t now_ms)
{
	at = print_key(stpcpy(at, "\n    {\n      "), end, entry);
	if (!at)
		return nullptr;
	at = print_number(stpcpy(at, ",\n      \"size\": "), entry->value_size);
	at = stpcpy(at, ",\n      \"ttl_ms\": ");
	at = entry->expires_at_ms ? print_number(at, entry->expires_at_ms - now_ms)
				  : stpcpy(at, "null");
	return stpcpy(at, "\n    }");
}

static char *print_page(char *at, const char *end, const json_t *page, const uint8_t *packed,
			size_t packed_size)
{
	const uint64_t now_ms = (uint64_t)json_integer_value(json_object_get(page, "now_ms"));
	const uint8_t *packed_end = packed + packed_size;

	at = stpcpy(at, "{\n  \"keys\": [");
	while (packed < packed_end) {
		struct key_entry entry;

		packed = key_pack_read(packed, packed_end, &entry);
		at = packed ? print_entry(at, end, &entry, now_ms) : nullptr;
		if (!at)
			return nullptr;
		at = stpcpy(at, packed < packed_end ? "," : "\n  ");
	}
	at = print_json(stpcpy(at, "],\n  \"next\": "), end, json_object_get(page, "next"),
			JSON_ENCODE_ANY);
	return at ? stpcpy(at, "\n}\n") : nullptr;
}

char *key_json_print(const json_t *page, size_t *size)
{
	size_t packed_size = 0;
	uint8_t *packed = json_bytes_get(page, "packed", &packed_size);
	const size_t next_size = json_string_length(json_object_get(page, "next"));
	const size_t room = (packed_size + next_size) * ESCAPE_SIZE_MAX + 2 * FRAME_SIZE_MAX;
	char *text = packed ? malloc(room) : nullptr;
	const char *end = text ? print_page(text, text + room, page, packed, packed_size) : nullptr;

	free(packed);
	if (!end) {
		free(text);
		return nullptr;
	}
	*size = (size_t)(end - text);
	assert(*size < room);
	return text;
}
