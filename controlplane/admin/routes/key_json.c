/* SPDX-License-Identifier: BSD-3-Clause */
/* The text is written directly, because an object of jansson for each key would cost many times as
 * much as finding the key. jansson writes only the keys that need an escape or base64.
 */
#include "controlplane/admin/routes/key_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/util/json_bytes.h"
#include "controlplane/util/key_pack.h"

static bool is_plain(const struct key_entry *entry)
{
	for (size_t i = 0; i < entry->key_size; i++) {
		const uint8_t byte = entry->key[i];

		if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\')
			return false;
	}
	return true;
}

/* Prints the member "key" or "key_base64". Returns false without memory. */
static bool print_key(const struct key_entry *entry, FILE *out)
{
	json_t *object;
	bool is_done;

	if (is_plain(entry)) {
		fputs_unlocked("\"key\": \"", out);
		fwrite_unlocked(entry->key, 1, entry->key_size, out);
		putc_unlocked('"', out);
		return true;
	}
	object = json_object();
	is_done = json_bytes_set(object, "key", entry->key, entry->key_size) == 0 &&
		  json_dumpf(object, out, JSON_EMBED) == 0;
	json_decref(object);
	return is_done;
}

static bool print_entry(const struct key_entry *entry, uint64_t now_ms, FILE *out)
{
	fputs_unlocked("\n    {\n      ", out);
	if (!print_key(entry, out))
		return false;
	fprintf(out, ",\n      \"size\": %" PRIu32 ",\n      \"ttl_ms\": ", entry->value_size);
	if (entry->expires_at_ms == 0)
		fputs_unlocked("null", out);
	else
		fprintf(out, "%" PRIu64, entry->expires_at_ms - now_ms);
	fputs_unlocked("\n    }", out);
	return true;
}

static bool print_page(const json_t *page, const uint8_t *packed, size_t packed_size, FILE *out)
{
	const uint64_t now_ms = (uint64_t)json_integer_value(json_object_get(page, "now_ms"));
	const uint8_t *end = packed + packed_size;

	fputs("{\n  \"keys\": [", out);
	for (const uint8_t *at = packed; at < end;) {
		struct key_entry entry;

		at = key_pack_read(at, end, &entry);
		if (!at || !print_entry(&entry, now_ms, out))
			return false;
		fputs_unlocked(at < end ? "," : "\n  ", out);
	}
	fputs("],\n  \"next\": ", out);
	return json_dumpf(json_object_get(page, "next"), out, JSON_ENCODE_ANY) == 0 &&
	       fputs("\n}\n", out) >= 0 && !ferror(out);
}

char *key_json_print(const json_t *page, size_t *size)
{
	size_t packed_size = 0;
	uint8_t *packed = json_bytes_get(page, "packed", &packed_size);
	char *text = nullptr;
	FILE *out = packed ? open_memstream(&text, size) : nullptr;
	bool is_done = out && print_page(page, packed, packed_size, out);

	if (out && fclose(out) != 0)
		is_done = false;
	free(packed);
	if (is_done)
		return text;
	free(text);
	return nullptr;
}
