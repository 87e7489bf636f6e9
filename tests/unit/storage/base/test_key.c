/* SPDX-License-Identifier: BSD-3-Clause */
/* Digests and the comparison of keys. */
#include "storage/base/key.h"

#include "storage/base/bytes.h"
#include "tests/unit/unit.h"

static void random_bytes(uint8_t *bytes, uint32_t size, uint64_t *random)
{
	for (uint32_t i = 0; i < size; i++)
		bytes[i] = (uint8_t)unit_random(random);
}

static void the_secret_decides_the_digest(void)
{
	static const uint8_t key[] = "a key";
	struct key_secret one, other;
	struct key_digest a, b, c;
	uint64_t random = 1;

	random_bytes(one.bytes, sizeof(one.bytes), &random);
	random_bytes(other.bytes, sizeof(other.bytes), &random);
	a = key_digest(&one, key, sizeof(key));
	b = key_digest(&one, key, sizeof(key));
	c = key_digest(&other, key, sizeof(key));
	CU_ASSERT_EQUAL(a.low, b.low);
	CU_ASSERT_EQUAL(a.high, b.high);
	CU_ASSERT_NOT_EQUAL(a.low, c.low);
	CU_ASSERT_NOT_EQUAL(a.high, c.high);
	CU_ASSERT_NOT_EQUAL(a.low, a.high);
}

static void a_prefix_has_another_digest(void)
{
	struct key_secret secret;
	uint8_t key[KEY_SIZE_MAX] = { 0 };
	struct key_digest last = { 0 };
	uint64_t random = 2;

	random_bytes(secret.bytes, sizeof(secret.bytes), &random);
	for (uint32_t size = 1; size <= KEY_SIZE_MAX; size++) {
		struct key_digest digest = key_digest(&secret, key, size);

		CU_ASSERT_NOT_EQUAL(digest.low, last.low);
		last = digest;
	}
}

static uint32_t bits_between(struct key_digest a, struct key_digest b)
{
	return (uint32_t)(__builtin_popcountll(a.low ^ b.low) +
			  __builtin_popcountll(a.high ^ b.high));
}

/* Of 128 bits 64 differ by chance, and fewer than 28 once in 10^10 times. */
static void each_bit_of_a_short_key_changes_all_of_its_digest(void)
{
	uint8_t key[KEY_SHORT_MAX + 1] = { 0 };
	struct key_secret secret;
	uint64_t random = 4;

	random_bytes(secret.bytes, sizeof(secret.bytes), &random);
	for (uint32_t size = KEY_SHORT_MIN; size <= KEY_SHORT_MAX; size++) {
		const struct key_digest before = key_digest(&secret, key, size);

		for (uint32_t bit = 0; bit < 8 * (size + 1); bit++) {
			uint32_t changed;

			key[bit / 8] ^= (uint8_t)(1 << bit % 8);
			changed = bits_between(before, key_digest(&secret, key, size));
			key[bit / 8] = 0;
			CU_ASSERT(bit < 8 * size ? changed >= 28 : changed == 0);
		}
	}
}

/* Both have the same first word, and last words that differ as their sizes do. */
static void sizes_cannot_be_made_up_for(void)
{
	const uint8_t shorter[15] = { 0 };
	const uint8_t longer[16] = { [8] = 15 ^ 16 };
	struct key_secret secret;
	uint64_t random = 5;

	random_bytes(secret.bytes, sizeof(secret.bytes), &random);
	CU_ASSERT(bits_between(key_digest(&secret, shorter, sizeof(shorter)),
			       key_digest(&secret, longer, sizeof(longer))) >= 28);
}

/* Keys that share a bucket under one secret, as somebody might have found out, are spread under the next. */
static void keys_of_one_bucket_part_under_another_secret(void)
{
	enum { BUCKETS = 256, KEYS = 4 * BUCKETS };
	uint32_t counts[BUCKETS] = { 0 };
	struct key_secret one, other;
	uint64_t key[2] = { 0 };
	uint64_t random = 6;

	random_bytes(one.bytes, sizeof(one.bytes), &random);
	random_bytes(other.bytes, sizeof(other.bytes), &random);
	for (uint32_t found = 0; found < KEYS && key[1] < 4 * KEYS * BUCKETS; key[1]++) {
		if (key_digest(&one, key, sizeof(key)).low % BUCKETS != 0)
			continue;
		found++;
		CU_ASSERT(++counts[key_digest(&other, key, sizeof(key)).low % BUCKETS] <= 20);
	}
	CU_ASSERT(key[1] > KEYS * BUCKETS / 2 && key[1] < KEYS * BUCKETS * 2);
}

static void a_copy_takes_its_bytes_and_no_others(void)
{
	uint8_t from[100], to[sizeof(from) + 2], expected[sizeof(to)];
	uint64_t random = 7;

	for (uint32_t size = 0; size <= sizeof(from); size++) {
		random_bytes(from, sizeof(from), &random);
		random_bytes(to, sizeof(to), &random);
		memcpy(expected, to, sizeof(to));
		memcpy(expected + 1, from, size);
		bytes_copy(to + 1, from, size);
		CU_ASSERT_EQUAL(memcmp(to, expected, sizeof(to)), 0);
	}
}

/* Every size, and a difference in every byte of it. */
static void comparison_sees_every_byte(void)
{
	uint8_t a[KEY_SIZE_MAX], b[KEY_SIZE_MAX];
	uint64_t random = 3;
	uint32_t unseen = 0;

	random_bytes(a, sizeof(a), &random);
	memcpy(b, a, sizeof(b));
	for (uint32_t size = 1; size <= KEY_SIZE_MAX; size++) {
		CU_ASSERT(key_bytes_equal(a, size, b, size));
		CU_ASSERT_FALSE(key_bytes_equal(a, size, b, size - 1));
		for (uint32_t i = 0; i < size; i++) {
			b[i] ^= 0x40;
			unseen += key_bytes_equal(a, size, b, size);
			b[i] ^= 0x40;
		}
	}
	CU_ASSERT_EQUAL(unseen, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_secret_decides_the_digest),
		UNIT_TEST(a_prefix_has_another_digest),
		UNIT_TEST(each_bit_of_a_short_key_changes_all_of_its_digest),
		UNIT_TEST(sizes_cannot_be_made_up_for),
		UNIT_TEST(keys_of_one_bucket_part_under_another_secret),
		UNIT_TEST(a_copy_takes_its_bytes_and_no_others),
		UNIT_TEST(comparison_sees_every_byte),
		{ NULL, NULL },
	};

	return unit_run("key", tests);
}
