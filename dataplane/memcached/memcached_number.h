/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and writes the words and numbers of memcached's text protocol. It accepts what memcached
 * accepts.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_NUMBER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_NUMBER_H

#include <stdbool.h>
#include <stdckdint.h>
#include <stdint.h>
#include <string.h>

/* A word points to one space-separated token of a command's line, without a final NUL. */
struct memcached_word {
	const uint8_t *at;
	uint32_t size;
};

static inline bool memcached_word_is(struct memcached_word word, const char *text)
{
	return word.size == strlen(text) && memcmp(word.at, text, word.size) == 0;
}

static inline uint8_t *memcached_write_text(uint8_t *at, const char *text)
{
	return mempcpy(at, text, strlen(text));
}

/* Whether the byte is white space. A word never contains the space character itself. */
static inline bool memcached_is_blank(uint8_t byte)
{
	return byte >= '\t' && byte <= '\r';
}

/* Reads a decimal number. As in memcached, white space and a '+' may precede it, and anything after
 * further white space is ignored.
 */
static inline bool memcached_read_u64(struct memcached_word word, uint64_t *number)
{
	const uint8_t *end = word.at + word.size;
	const uint8_t *at = word.at;
	const uint8_t *digits;
	uint64_t sum = 0;

	while (at < end && memcached_is_blank(*at))
		at++;
	if (at < end && *at == '+')
		at++;
	digits = at;
	for (; at < end && (uint8_t)(*at - '0') <= 9; at++) {
		if (ckd_mul(&sum, sum, (uint64_t)10) || ckd_add(&sum, sum, (uint64_t)(*at - '0')))
			return false;
	}
	if (at == digits || (at < end && !memcached_is_blank(*at)))
		return false;
	*number = sum;
	return true;
}

/* Parses a decimal number that may be negative. Returns false if it is malformed or too large. */
static inline bool memcached_read_i64(struct memcached_word word, int64_t *number)
{
	bool is_negative = word.size > 0 && word.at[0] == '-';
	uint64_t size;

	if (is_negative) {
		word.at++;
		word.size--;
		if (word.size == 0 || (uint8_t)(word.at[0] - '0') > 9)
			return false;
	}
	if (!memcached_read_u64(word, &size) || size > INT64_MAX)
		return false;
	*number = is_negative ? -(int64_t)size : (int64_t)size;
	return true;
}

#define MEMCACHED_NUMBER_SIZE_MAX 20u

/* Writes decimal digits; returns the byte behind them. */
static inline uint8_t *memcached_write_u64(uint8_t *at, uint64_t number)
{
	uint8_t digits[MEMCACHED_NUMBER_SIZE_MAX];
	uint32_t count = 0;

	do {
		digits[count++] = (uint8_t)('0' + number % 10);
		number /= 10;
	} while (number > 0);
	while (count > 0)
		*at++ = digits[--count];
	return at;
}

#endif
