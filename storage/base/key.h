/* SPDX-License-Identifier: BSD-3-Clause */
/* A key as a request names it: its bytes, its keyed digest, its partition. */
#ifndef STORAGE_KEY_H
#define STORAGE_KEY_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#if defined(__x86_64__)
#include <emmintrin.h>
#elif defined(__aarch64__) && !defined(__AARCH64EB__)
#include <arm_neon.h>
#else
#error "Godwit runs on x86-64 and on little-endian aarch64"
#endif

#include "storage/base/limits.h"

/* 128 bits under a per-boot secret, so that nobody outside the process can aim collisions. They never leave the process.
 * They are two digests of 64 bits: the index stores a key under 'low', and under 'high' when
 * another key already has its 'low'.
 */
struct key_digest {
	uint64_t low;
	uint64_t high;
};

/* The secret of key_digest(): random bytes drawn at start, the same for all shards of one node.
 * 192 bytes, the length of XXH3's own default secret; XXH3 needs at least 136.
 */
#define KEY_SECRET_SIZE 192u
struct key_secret {
	uint8_t bytes[KEY_SECRET_SIZE];
};

/* A borrowed key. 'bytes' must outlive the reference. */
struct key_ref {
	struct key_digest digest;
	const uint8_t *bytes;
	uint16_t size; /* bytes, 1..KEY_SIZE_MAX */
	uint16_t partition;
};

/* Sizes of keys that two words cover. */
#define KEY_SHORT_MIN 9u
#define KEY_SHORT_MAX 16u
#define KEY_SHORT_ROUNDS 5u

/* For key_digest(): XXH3. */
struct key_digest key_digest_any(const struct key_secret *secret, const void *bytes, uint32_t size);

static inline uint64_t key_word(const uint8_t *at)
{
	uint64_t word;

	memcpy(&word, at, sizeof(word));
	return word;
}

#ifdef __x86_64__

/* Whether the CPU has the instructions that key_digest_short() needs. */
static inline bool key_has_aes(void)
{
	return __builtin_cpu_supports("aes");
}

static inline __m128i key_secret_block(const struct key_secret *secret, size_t offset)
{
	return _mm_loadu_si128((const __m128i *)(const void *)(secret->bytes + offset));
}

/* For key_digest(): five rounds of AES, each with a key of its own. After two, every bit depends on all bits of the key and of the block.
 * The size chooses the first key: keys of two sizes can have the same two words, and then nobody knows how their blocks differ.
 */
static inline struct key_digest key_digest_short(const struct key_secret *secret,
						 const uint8_t *bytes, uint32_t size)
{
	__m128i block = _mm_set_epi64x((int64_t)(key_word(bytes + size - 8) ^ size),
				       (int64_t)key_word(bytes));
	struct key_digest digest;

	block = _mm_xor_si128(block, key_secret_block(secret, size));
	/* not the intrinsic: that needs a function of its own in a program that runs without AES, too */
	for (size_t i = 0; i < KEY_SHORT_ROUNDS; i++)
		__asm__ volatile("aesenc %1, %0"
				 : "+x"(block)
				 : "x"(key_secret_block(secret, 2 * KEY_SHORT_MAX + 16 * i)));
	memcpy(&digest, &block, sizeof(digest));
	return digest;
}

#else

/* Set before main(), and constant from then on. */
extern bool key_cpu_has_aes;

static inline bool key_has_aes(void)
{
	return key_cpu_has_aes;
}

/* The same rounds. Arm's instruction adds its key before a round, where x86's adds it after. */
static inline struct key_digest key_digest_short(const struct key_secret *secret,
						 const uint8_t *bytes, uint32_t size)
{
	uint8x16_t block = vcombine_u8(vcreate_u8(key_word(bytes)),
				       vcreate_u8(key_word(bytes + size - 8) ^ size));
	uint8x16_t key = vld1q_u8(secret->bytes + size);
	struct key_digest digest;

	for (size_t i = 0; i < KEY_SHORT_ROUNDS; i++) {
		__asm__ volatile(".arch_extension aes\n\taese %0.16b, %1.16b\n\taesmc %0.16b, %0.16b"
				 : "+w"(block)
				 : "w"(key));
		key = vld1q_u8(secret->bytes + 2 * KEY_SHORT_MAX + 16 * i);
	}
	block = veorq_u8(block, key);
	memcpy(&digest, &block, sizeof(digest));
	return digest;
}

#endif

/* Digest of 'size' bytes at 'bytes' under 'secret'. Pure on one machine; any thread. */
static inline struct key_digest key_digest(const struct key_secret *secret, const void *bytes,
					   uint32_t size)
{
	if (size >= KEY_SHORT_MIN && size <= KEY_SHORT_MAX && key_has_aes())
		return key_digest_short(secret, bytes, size);
	return key_digest_any(secret, bytes, size);
}

/* The rte_hash signature of either half of a digest. */
static inline uint32_t key_digest_signature(uint64_t half)
{
	return (uint32_t)half;
}

/* Whether two keys are the same bytes. Keys are short: words compared inline cost less than a call
 * to memcmp().
 */
static inline bool key_bytes_equal(const uint8_t *a, uint32_t a_size, const uint8_t *b,
				   uint32_t b_size)
{
	uint64_t difference;

	if (a_size != b_size)
		return false;
	if (__builtin_expect(a_size < 8, 0))
		return memcmp(a, b, a_size) == 0;
	/* the first word, the last one, those between: up to 16 bytes need no loop */
	difference =
		(key_word(a) ^ key_word(b)) | (key_word(a + a_size - 8) ^ key_word(b + a_size - 8));
	for (size_t i = 8; __builtin_expect(i + 8 < a_size, 0) && difference == 0; i += 8)
		difference = key_word(a + i) ^ key_word(b + i);
	return difference == 0;
}

#endif
