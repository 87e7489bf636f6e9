/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the value of an item that is a hash. Only a mark beside the value makes an item a hash,
 * never its bytes. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_HASH_H
#define DATAPLANE_WIRE_WIRE_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Names and values alternate, each written as a string of Redis' protocol:
 *   $4 CRLF user CRLF $1 CRLF 7 CRLF
 *
 * So the value never reads as a number, and a program at another port can decode it. Snapshots and
 * exports hold these bytes.
 */
#define WIRE_HASH_FIELDS_MAX 1000u
#define WIRE_HASH_DIGITS_MAX 8

/* Reads the string at '*at', and moves '*at' behind it. Returns its bytes, or NULL if no whole
 * string is there.
 */
static inline const uint8_t *wire_hash_read(const uint8_t **at, const uint8_t *end, uint32_t *size)
{
	const uint8_t *next = *at, *digits;

	*size = 0;
	if (next == end || *next != '$')
		return NULL;
	for (digits = ++next;
	     next < end && (uint8_t)(*next - '0') <= 9 && next - digits < WIRE_HASH_DIGITS_MAX;
	     next++)
		*size = *size * 10 + (uint8_t)(*next - '0');
	if (next == digits || (size_t)(end - next) < (size_t)*size + 4 || next[0] != '\r' ||
	    next[1] != '\n' || next[*size + 2] != '\r' || next[*size + 3] != '\n')
		return NULL;
	*at = next + *size + 4;
	return next + 2;
}

static inline bool wire_hash_is_valid(const uint8_t *at, size_t size)
{
	const uint8_t *end = at + size;
	uint32_t count = 0, string_size;

	while (count < 2 * WIRE_HASH_FIELDS_MAX && wire_hash_read(&at, end, &string_size))
		count++;
	return at == end && count > 0 && count % 2 == 0;
}

#endif
