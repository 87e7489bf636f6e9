/* SPDX-License-Identifier: BSD-3-Clause */
/* SipHash-2-4: a keyed 64-bit hash whose outputs cannot be told from random without the key. */
#ifndef DATAPLANE_CRYPTO_SIPHASH_H
#define DATAPLANE_CRYPTO_SIPHASH_H

#include <endian.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* J.-P. Aumasson, D. J. Bernstein: "SipHash: a fast short-input PRF", INDOCRYPT 2012. */

struct siphash_key {
	uint64_t low;
	uint64_t high;
};

static inline uint64_t siphash_load(const void *at)
{
	uint64_t v;

	memcpy(&v, at, sizeof(v));
	return le64toh(v);
}

/* A key is 16 bytes, little-endian. */
static inline struct siphash_key siphash_key_load(const void *bytes)
{
	return (struct siphash_key){ siphash_load(bytes), siphash_load((const char *)bytes + 8) };
}

/* The hash of 'size' bytes under 'key'. Pure; time depends on 'size' alone. */
static inline uint64_t siphash(struct siphash_key key, const void *bytes, size_t size)
{
	const uint64_t key_bytes[] = { htole64(key.low), htole64(key.high) };
	uint8_t hash[crypto_shorthash_siphash24_BYTES];

	crypto_shorthash_siphash24(hash, bytes, size, (const uint8_t *)key_bytes);
	return siphash_load(hash);
}

#endif
