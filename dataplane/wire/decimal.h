/* SPDX-License-Identifier: BSD-3-Clause */
/* 64-bit numbers as decimal text: what INCREMENT and COUNT store. */
#ifndef DATAPLANE_WIRE_DECIMAL_H
#define DATAPLANE_WIRE_DECIMAL_H

#include <stdbool.h>
#include <stdint.h>

/* "-9223372036854775808", "18446744073709551615" */
#define DECIMAL_SIZE_MAX 20u

/* Reads [-]digits, nothing around them, at most DECIMAL_SIZE_MAX bytes. False when that is not what stands there, or it does
 * not fit 64 bits.
 */
bool decimal_read(const uint8_t *text, uint32_t size, int64_t *value);

/* Writes 'value' without padding; 'text' has room for DECIMAL_SIZE_MAX bytes. Returns the bytes written. */
uint32_t decimal_write(uint8_t *text, int64_t value);

/* The same for unsigned numbers, without a sign. When it reads, any number of blanks may stand behind the digits: memcached leaves them
 * where a number got shorter.
 */
bool decimal_read_unsigned(const uint8_t *text, uint32_t size, uint64_t *value);

/* As memcached reads a counter: white space and a '+' may come first, and anything may follow white space or a zero byte. */
bool decimal_read_loosely(const uint8_t *text, uint32_t size, uint64_t *value);
uint32_t decimal_write_unsigned(uint8_t *text, uint64_t value);

#endif
