/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes the CRC of eight bytes at a time by shifts, so that no table takes room in the cache. */
#include "dataplane/wire/wire_slot.h"

#include "dataplane/wire/wire_codec.h"
#include "storage/limits.h"

#define EACH_BYTE UINT64_C(0x0101010101010101)

static_assert(PARTITION_COUNT_MAX <= WIRE_SLOT_COUNT, "each partition has a slot");

/* Returns the CRC of a word in the low 16 bits.
 *
 * The divisor x^16 + x^12 + x^5 + 1 is x^16 (1 + u), with u = x^-4 + x^-11 + x^-16. Within 64 bits,
 * dividing by 1 + u is multiplying by (1 + u)(1 + u^2)(1 + u^4)(1 + u^8), and squaring u doubles
 * its shifts. That gives the quotient. The remainder is the low end of quotient times divisor.
 */
static inline uint64_t crc_of_word(uint64_t word)
{
	word ^= word >> 4 ^ word >> 11 ^ word >> 16;
	word ^= word >> 8 ^ word >> 22 ^ word >> 32;
	word ^= word >> 16 ^ word >> 44;
	word ^= word >> 32;
	return word ^ word << 5 ^ word << 12;
}

static inline bool has_brace(uint64_t word)
{
	word ^= '{' * EACH_BYTE;
	return (word - EACH_BYTE) & ~word & 0x80 * EACH_BYTE;
}

/* Returns the slot of all bytes, or WIRE_SLOT_COUNT if it 'stops_at_brace' and meets one.
 * Leading zeros do not change this CRC, so the first word is the short one.
 */
static inline uint32_t hash(const uint8_t *at, size_t size, bool stops_at_brace)
{
	const uint8_t *end = at + size;
	uint64_t word = 0, crc = 0;

	if (size >= 8) {
		word = wire_get_u64(at) >> (-size % 8 * 8);
		at += 8 - -size % 8;
	}
	while (size < 8 && at < end)
		word = word << 8 | *at++;
	for (; !stops_at_brace || !has_brace(word); at += 8) {
		crc = crc_of_word(crc << 48 ^ word);
		if (at == end)
			return crc % WIRE_SLOT_COUNT;
		word = wire_get_u64(at);
	}
	return WIRE_SLOT_COUNT;
}

const uint8_t *wire_slot_tag(const uint8_t *key, size_t *size)
{
	const uint8_t *open = memchr(key, '{', *size);
	const uint8_t *close = open ? memchr(open, '}', *size - (size_t)(open - key)) : NULL;

	if (!close || close == open + 1)
		return key;
	*size = (size_t)(close - open - 1);
	return open + 1;
}

static __attribute__((noinline)) uint32_t hash_tag(const uint8_t *key, size_t size)
{
	const uint8_t *tag = wire_slot_tag(key, &size);

	return hash(tag, size, false);
}

uint32_t wire_slot_of(const uint8_t *key, size_t size)
{
	const uint32_t slot = hash(key, size, true);

	return slot < WIRE_SLOT_COUNT ? slot : hash_tag(key, size);
}

__attribute__((flatten)) uint32_t wire_slot_partition_of(const void *key, size_t size,
							 uint32_t partition_count)
{
	const uint8_t *bytes = key;
	const size_t skipped = size >= 2 && bytes[0] == 0xff ? 2 : 0;

	return wire_slot_partition(wire_slot_of(bytes + skipped, size - skipped), partition_count);
}
