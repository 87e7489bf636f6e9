/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes the binary keys of meta commands. libsodium does the work. Text without its
 * padding is refused.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/memcached/memcached_base64.h"

#include <sodium/utils.h>
#include <stdbool.h>
#include <string.h>

static bool decode(const void *text, size_t size, uint8_t *bytes)
{
	return sodium_base642bin(bytes, size / 4 * 3, text, size, NULL, NULL, NULL,
				 sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0;
}

size_t memcached_base64_read(const uint8_t *text, size_t size, uint8_t *bytes)
{
	size_t padding = 0;
	uint8_t last[4];

	if (size == 0 || size % 4 != 0)
		return 0;
	/* libsodium 1.0.18 does not reject bytes beyond ASCII. */
	for (size_t i = 0; i < size; i++) {
		if (text[i] > 127)
			return 0;
	}
	/* Unused bits before the padding may be set, which libsodium would reject. So the padding
	 * is decoded as zero bits, and its bytes are dropped.
	 */
	memcpy(last, text + size - 4, sizeof(last));
	while (padding < 2 && last[3 - padding] == '=')
		last[3 - padding++] = 'A';
	if (!decode(text, size - 4, bytes) || !decode(last, 4, bytes + size / 4 * 3 - 3))
		return 0;
	return size / 4 * 3 - padding;
}

uint8_t *memcached_base64_write(uint8_t *text, const uint8_t *bytes, size_t size)
{
	sodium_bin2base64((char *)text, MEMCACHED_BASE64_SIZE(size) + 1, bytes, size,
			  sodium_base64_VARIANT_ORIGINAL);
	return text + MEMCACHED_BASE64_SIZE(size);
}
