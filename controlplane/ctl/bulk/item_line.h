/* SPDX-License-Identifier: BSD-3-Clause */
/* An item as a line of JSON: what the exports print and the import reads. */
#ifndef CONTROLPLANE_CTL_ITEM_LINE_H
#define CONTROLPLANE_CTL_ITEM_LINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Key and value are borrowed. */
struct item_line {
	const uint8_t *key;
	size_t key_size;
	const uint8_t *value;
	size_t value_size;
	uint32_t flags;
	uint64_t expires_at_ms; /* unix; 0 = not given */
	uint64_t ttl_ms;        /* 0 = not given. Counts only without expires_at_ms */
	bool is_hash;           /* the value is a Redis hash, and its member is packed_hash */
};

/* Bytes that are UTF-8 without zeros are written as text, others in base64. ferror() tells of failures.
 *
 * A line with both times also has ttl_at_export_ms, a copy of ttl_ms. By that copy the reader sees that a script has changed or
 * removed ttl_ms, and then ignores expires_at_ms.
 */
void item_line_write(const struct item_line *item, FILE *out);

/* The same without the closing brace and the end of the line, so that more members can follow. */
void item_line_write_open(const struct item_line *item, FILE *out);

/* Writes 'start' and the digits of the number, several times as fast as fprintf() does. */
void item_line_write_number(const char *start, uint64_t number, FILE *out);

/* Writes a member with these bytes, as text or else in base64. 'start' is what stands before the end
 * of its name.
 */
void item_line_write_bytes(const char *start, const uint8_t *bytes, size_t size, FILE *out);

#endif
