/* SPDX-License-Identifier: BSD-3-Clause */
/* Lines are written straight to the stream: a value of 16 MB needs no copy, and a small one no allocation. */
#include "controlplane/ctl/bulk/item_line.h"

#include <openssl/evp.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/bulk/json_scan.h"
#include "controlplane/util/printable.h"

/* Bytes that are encoded at once; a multiple of 3, so that only the last piece is padded. */
#define PIECE_SIZE 3072u

static void write_escape(uint8_t byte, FILE *out)
{
	static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
	const char *found = strchr(special, byte);

	if (!found) {
		fprintf(out, "\\u%04X", byte);
		return;
	}
	putc_unlocked('\\', out);
	putc_unlocked(letters[found - special], out);
}

static void write_text(const uint8_t *text, size_t size, FILE *out)
{
	const uint8_t *end = text + size;
	uint64_t bits = 0;

	while (text < end) {
		const uint8_t *special = json_scan_end_of_run(text, end, &bits);

		fwrite_unlocked(text, 1, (size_t)(special - text), out);
		if (special == end)
			break;
		write_escape(*special, out);
		text = special + 1;
	}
}

static void write_base64(const uint8_t *bytes, size_t size, FILE *out)
{
	uint8_t text[PIECE_SIZE / 3 * 4 + 1];

	for (size_t at = 0; at < size; at += PIECE_SIZE) {
		int written = EVP_EncodeBlock(text, bytes + at, (int)MIN(size - at, PIECE_SIZE));

		fwrite_unlocked(text, 1, (size_t)written, out);
	}
}

void item_line_write_bytes(const char *start, const uint8_t *bytes, size_t size, FILE *out)
{
	fputs_unlocked(start, out);
	if (size == 0) {
		fputs_unlocked("\":\"", out);
	} else if (!memchr(bytes, 0, size) && printable_utf8_size(bytes, size) == size) {
		fputs_unlocked("\":\"", out);
		write_text(bytes, size, out);
	} else {
		fputs_unlocked("_base64\":\"", out);
		write_base64(bytes, size, out);
	}
	putc_unlocked('"', out);
}

void item_line_write_number(const char *start, uint64_t number, FILE *out)
{
	char digits[20];
	size_t at = sizeof(digits);

	do
		digits[--at] = (char)('0' + number % 10);
	while ((number /= 10) > 0);
	fputs_unlocked(start, out);
	fwrite_unlocked(digits + at, 1, sizeof(digits) - at, out);
}

/* Nothing for 0. */
static void write_number(const char *start, uint64_t number, FILE *out)
{
	if (number != 0)
		item_line_write_number(start, number, out);
}

void item_line_write_open(const struct item_line *item, FILE *out)
{
	item_line_write_bytes("{\"key", item->key, item->key_size, out);
	write_number(",\"expires_at_ms\":", item->expires_at_ms, out);
	if (item->expires_at_ms != 0)
		write_number(",\"ttl_at_export_ms\":", item->ttl_ms, out);
	write_number(",\"ttl_ms\":", item->ttl_ms, out);
	write_number(",\"flags\":", item->flags, out);
	item_line_write_bytes(item->is_hash ? ",\"packed_hash" : ",\"value", item->value,
			      item->value_size, out);
}

void item_line_write(const struct item_line *item, FILE *out)
{
	item_line_write_open(item, out);
	fputs_unlocked("}\n", out);
}
