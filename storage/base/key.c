/* SPDX-License-Identifier: BSD-3-Clause */
/* The keyed digest of any key: XXH3 of 128 bits under the node's secret. */
#include "storage/base/key.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static_assert(KEY_SECRET_SIZE >= XXH3_SECRET_SIZE_MIN, "XXH3 asks for a longer secret");

#ifdef __aarch64__
#include <sys/auxv.h>

bool key_cpu_has_aes;

__attribute__((constructor)) static void look_for_aes(void)
{
	key_cpu_has_aes = getauxval(AT_HWCAP) & HWCAP_AES;
}
#endif

struct key_digest key_digest_any(const struct key_secret *secret, const void *bytes, uint32_t size)
{
	XXH128_hash_t hash = XXH3_128bits_withSecret(bytes, size, secret->bytes, KEY_SECRET_SIZE);

	return (struct key_digest){ .low = hash.low64, .high = hash.high64 };
}
