/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that bytes are UTF-8. */
#ifndef DATAPLANE_ACCESS_ACCESS_UTF8_H
#define DATAPLANE_ACCESS_ACCESS_UTF8_H

#include <stddef.h>

/* Bytes of a character that begins with 'lead'; 0 = none does. */
static inline size_t utf8_size_by_lead(unsigned char lead)
{
	if (lead < 0x80)
		return 1;
	if (lead < 0xc2 || lead > 0xf4)
		return 0;
	return lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
}

/* Whether the second byte makes a character in a longer form than it needs, half of a pair, or beyond Unicode. */
static inline bool utf8_is_out_of_range(const unsigned char *at)
{
	switch (at[0]) {
	case 0xe0:
		return at[1] < 0xa0;
	case 0xed:
		return at[1] >= 0xa0;
	case 0xf0:
		return at[1] < 0x90;
	case 0xf4:
		return at[1] >= 0x90;
	default:
		return false;
	}
}

/* Bytes of the character of UTF-8 at 'at'; 0 = it is none. */
static inline size_t utf8_character_size(const unsigned char *at, size_t size)
{
	size_t needed = utf8_size_by_lead(*at);

	if (needed == 0 || needed > size || (needed > 1 && utf8_is_out_of_range(at)))
		return 0;
	for (size_t i = 1; i < needed; i++) {
		if ((at[i] & 0xc0) != 0x80)
			return 0;
	}
	return needed;
}

/* Returns how many of the bytes, from the first on, are UTF-8. */
static inline size_t utf8_valid_size(const void *bytes, size_t size)
{
	const unsigned char *text = bytes;
	unsigned char all = 0;
	size_t good = 0;

	for (size_t i = 0; i < size; i++)
		all |= text[i];
	if (all < 0x80)
		return size;
	while (good < size) {
		size_t step = utf8_character_size(text + good, size - good);

		if (step == 0)
			break;
		good += step;
	}
	return good;
}

#endif
