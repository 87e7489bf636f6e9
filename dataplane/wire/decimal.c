/* SPDX-License-Identifier: BSD-3-Clause */
/* Decimal text of 64-bit numbers. */
#include "dataplane/wire/decimal.h"

#include <stdckdint.h>
#include <string.h>

bool decimal_read(const uint8_t *text, uint32_t size, int64_t *value)
{
	bool negative = size > 0 && text[0] == '-';
	uint32_t at = negative ? 1 : 0;
	int64_t number = 0;

	if (at == size || size > DECIMAL_SIZE_MAX)
		return false;
	/* Counted downwards, because the smallest number has no positive counterpart. */
	for (; at < size; at++) {
		uint8_t digit = (uint8_t)(text[at] - '0');

		if (digit > 9 || ckd_mul(&number, number, 10) || ckd_sub(&number, number, digit))
			return false;
	}
	if (!negative && number == INT64_MIN)
		return false;
	*value = negative ? number : -number;
	return true;
}

bool decimal_read_unsigned(const uint8_t *text, uint32_t size, uint64_t *value)
{
	uint64_t number = 0;
	uint32_t at = 0;

	while (size > 0 && text[size - 1] == ' ')
		size--;
	if (size == 0 || size > DECIMAL_SIZE_MAX)
		return false;
	for (; at < size; at++) {
		uint8_t digit = (uint8_t)(text[at] - '0');

		if (digit > 9 || ckd_mul(&number, number, 10) || ckd_add(&number, number, digit))
			return false;
	}
	*value = number;
	return true;
}

static bool is_space(uint8_t byte)
{
	return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

bool decimal_read_loosely(const uint8_t *text, uint32_t size, uint64_t *value)
{
	uint32_t first = 0, end;

	while (first < size && is_space(text[first]))
		first++;
	first += first < size && text[first] == '+';
	for (end = first; end < size && !is_space(text[end]) && text[end] != '\0';)
		end++;
	return decimal_read_unsigned(text + first, end - first, value);
}

uint32_t decimal_write_unsigned(uint8_t *text, uint64_t value)
{
	uint8_t digits[DECIMAL_SIZE_MAX];
	uint32_t at = DECIMAL_SIZE_MAX;

	do {
		digits[--at] = (uint8_t)('0' + value % 10);
		value /= 10;
	} while (value > 0);
	memcpy(text, digits + at, DECIMAL_SIZE_MAX - at);
	return DECIMAL_SIZE_MAX - at;
}

uint32_t decimal_write(uint8_t *text, int64_t value)
{
	if (value >= 0)
		return decimal_write_unsigned(text, (uint64_t)value);
	text[0] = '-';
	return 1 + decimal_write_unsigned(text + 1, 0 - (uint64_t)value);
}
