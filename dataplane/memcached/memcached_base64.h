/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes the binary keys of meta commands. It uses the alphabet and the padding of RFC
 * 4648.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BASE64_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BASE64_H

#include <stddef.h>
#include <stdint.h>

/* Gives the number of characters that 'size' bytes take in base64. */
#define MEMCACHED_BASE64_SIZE(size) (((size) + 2) / 3 * 4)

/* Decodes 'size' characters, with their padding, into 'bytes', which has room for three quarters of
 * them. Returns how many bytes they are; 0 when they are not base64, or empty.
 */
size_t memcached_base64_read(const uint8_t *text, size_t size, uint8_t *bytes);

/* Encodes 'bytes' as MEMCACHED_BASE64_SIZE(size) characters and a NUL. Returns the NUL's address.
 */
uint8_t *memcached_base64_write(uint8_t *text, const uint8_t *bytes, size_t size);

#endif
