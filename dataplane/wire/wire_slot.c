/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes the CRC of Redis' hash slots by carry-less multiplication or by shifts, so that no table
 * burdens the cache.
 */
#include "dataplane/wire/wire_slot.h"

#ifdef __x86_64__
#include <tmmintrin.h>
#include <wmmintrin.h>
#endif

#include "dataplane/wire/wire_codec.h"
#include "storage/base/limits.h"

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

/* Returns the hash slot of the bytes, computed in words of 8 bytes. Leading zeros do not change
 * this CRC, so the first word is the short one.
 */
static uint32_t hash_by_shifts(const uint8_t *at, size_t size)
{
	const uint8_t *end = at + size;
	uint64_t word = 0;

	while ((size_t)(end - at) % 8 != 0)
		word = word << 8 | *at++;
	for (; at < end; at += 8)
		word = crc_of_word(word) << 48 ^ wire_get_u64(at);
	return crc_of_word(word) % WIRE_SLOT_COUNT;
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

static __attribute__((noinline)) uint32_t hash_any_key(const uint8_t *key, size_t size)
{
	const uint8_t *tag = wire_slot_tag(key, &size);

	return hash_by_shifts(tag, size);
}

#ifdef __x86_64__
/* Hashes a key of over 8 bytes, 16 at a time, unless it has a brace. 'folds' has x^192 and x^128
 * modulo the divisor, which move the sum so far behind the next block. 'inverse' is x^144 divided
 * by it, without its highest bit. Multiplying by that gives the low bits of the quotient.
 */
static __attribute__((target("pclmul,ssse3"))) uint32_t hash_long_key(const uint8_t *key,
								      size_t size)
{
	const __m128i reversed = _mm_set_epi8(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
	const __m128i folds = _mm_set_epi64x(0x650b, 0xaefc);
	const __m128i inverse =
		_mm_set_epi64x((int64_t)0x11303471a041b343, (int64_t)0xe569d503417ca4a2);
	const __m128i brace = _mm_set1_epi8('{');
	const size_t zeros = -size % 16;
	__m128i sum, braces, middle;
	uint32_t quotient;

	if (size <= 16)
		sum = _mm_set_epi64x((int64_t)(wire_get_u64(key) >> 8 * zeros),
				     (int64_t)wire_get_u64(key + size - 8));
	else
		sum = _mm_shuffle_epi8(_mm_loadu_si128((const void *)key),
				       _mm_sub_epi8(reversed, _mm_set1_epi8((char)zeros)));
	braces = _mm_cmpeq_epi8(sum, brace);
	for (size_t at = 16 - zeros; size > 16 && at < size; at += 16) {
		const __m128i block = _mm_loadu_si128((const void *)(key + at));

		braces |= _mm_cmpeq_epi8(block, brace);
		sum = _mm_clmulepi64_si128(sum, folds, 0x11) ^
		      _mm_clmulepi64_si128(sum, folds, 0x00) ^ _mm_shuffle_epi8(block, reversed);
	}
	if (_mm_movemask_epi8(braces) != 0)
		return hash_any_key(key, size);
	middle =
		_mm_clmulepi64_si128(sum, inverse, 0x01) ^ _mm_clmulepi64_si128(sum, inverse, 0x10);
	sum ^= _mm_clmulepi64_si128(sum, inverse, 0x11) ^ _mm_srli_si128(middle, 8);
	quotient = (uint32_t)_mm_cvtsi128_si32(sum);
	return (quotient ^ quotient << 5 ^ quotient << 12) % WIRE_SLOT_COUNT;
}
#endif

uint32_t wire_slot_of(const uint8_t *key, size_t size)
{
#ifdef __x86_64__
	if (size > 8 && __builtin_cpu_supports("pclmul"))
		return hash_long_key(key, size);
#endif
	return hash_any_key(key, size);
}

uint32_t wire_slot_of_stored(const void *key, size_t size)
{
	const uint8_t *bytes = key;

	if (__builtin_expect(size >= 2 && bytes[0] == 0xff, 0))
		return hash_any_key(bytes + 2, size - 2);
	return wire_slot_of(bytes, size);
}

uint32_t wire_slot_partition_of(const void *key, size_t size, uint32_t partition_count)
{
	return wire_slot_partition(wire_slot_of_stored(key, size), partition_count);
}
