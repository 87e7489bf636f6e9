/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies of keys and values, most of which are short. */
#ifndef STORAGE_BYTES_H
#define STORAGE_BYTES_H

#include <stdint.h>
#include <string.h>

/* As memcpy(), and without a call for 8 to 64 bytes: pieces from both ends, which may overlap. */
static inline void bytes_copy(uint8_t *to, const uint8_t *from, size_t size)
{
	if (__builtin_expect(size >= 16 && size <= 64, 1)) {
		memcpy(to, from, 16);
		memcpy(to + size - 16, from + size - 16, 16);
		if (size > 32) {
			memcpy(to + 16, from + 16, 16);
			memcpy(to + size - 32, from + size - 32, 16);
		}
	} else if (size >= 8 && size < 16) {
		memcpy(to, from, 8);
		memcpy(to + size - 8, from + size - 8, 8);
	} else {
		memcpy(to, from, size);
	}
}

#endif
