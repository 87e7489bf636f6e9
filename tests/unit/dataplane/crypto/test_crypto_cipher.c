/* SPDX-License-Identifier: BSD-3-Clause */
/* Both libraries give the bytes that other implementations give, accept nothing that was changed, and allocate nothing for a datagram. */
#include "dataplane/crypto/crypto_cipher.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <sodium.h>
#include <stdlib.h>

#include "tests/unit/unit.h"

#define TEXT "a value that is private"
#define TEXT_SIZE (sizeof(TEXT) - 1)
#define LARGEST_SIZE 8972u

/* Python's hmac has derived the key from the bytes 0 to 31 and "info", and libsodium has sealed TEXT with it. */
#define KEY_HEX "cccad7895238973b7b227c5216571c432f4602b7264e8e35cde4d3249e93720e"
#define HEADER_HEX "47810c036553f1000102030405060708"
#define SEALED_HEX "67bd399d9b69e727a0bbc7be382646ac537ee0864d08aa3e06191dda590f045efdd9c4fefeb3e2"

struct end {
	struct seal_cipher *cipher;
	struct seal_key *key;
	uint8_t header[WIRE_SEAL_HEADER_SIZE];
	struct wire_seal_context context;
};

static uint64_t allocations; /* by OpenSSL */

static bool is_hex(const uint8_t *bytes, size_t size, const char *expected)
{
	char text[128];

	return strcmp(sodium_bin2hex(text, sizeof(text), bytes, size), expected) == 0;
}

static struct end begin(enum seal_library library)
{
	uint8_t secret[WIRE_SEAL_KEY_SIZE], key[WIRE_SEAL_KEY_SIZE];
	struct end end = { .cipher = seal_cipher_create(library) };

	for (size_t i = 0; i < sizeof(secret); i++)
		secret[i] = (uint8_t)i;
	CU_ASSERT_PTR_NOT_NULL_FATAL(end.cipher);
	CU_ASSERT_FATAL(seal_derive(key, secret, (const uint8_t *)"info", 4));
	CU_ASSERT(is_hex(key, sizeof(key), KEY_HEX));
	end.key = seal_key_create(end.cipher, key);
	CU_ASSERT_PTR_NOT_NULL_FATAL(end.key);
	wire_seal_header_write(end.header, &(struct wire_seal_header){ WIRE_COPY, 3, 1700000000,
								       0x0102030405060708 });
	end.context = wire_seal_context_of(end.header, 7703, 7701);
	return end;
}

static void finish(const struct end *end)
{
	seal_key_destroy(end->key);
	seal_cipher_destroy(end->cipher);
}

static bool seals(const struct end *end, const void *plain, size_t size, uint8_t *sealed)
{
	return seal_encrypt(end->cipher, end->key, &end->context, plain, size, sealed);
}

static bool opens(const struct end *end, const uint8_t *sealed, size_t size, uint8_t *plain)
{
	return seal_decrypt(end->cipher, end->key, &end->context, sealed, size, plain);
}

static void all_libraries_give_the_known_bytes(void)
{
	for (int library = SEAL_FASTEST; library <= SEAL_OPENSSL; library++) {
		struct end end = begin((enum seal_library)library);
		uint8_t sealed[TEXT_SIZE + WIRE_SEAL_TAG_SIZE];

		CU_ASSERT(is_hex(end.header, sizeof(end.header), HEADER_HEX));
		CU_ASSERT(seals(&end, TEXT, TEXT_SIZE, sealed));
		CU_ASSERT(is_hex(sealed, sizeof(sealed), SEALED_HEX));
		finish(&end);
	}
}

static void each_library_opens_what_the_other_has_sealed(void)
{
	static uint8_t plain[LARGEST_SIZE], sealed[LARGEST_SIZE + WIRE_SEAL_TAG_SIZE],
		opened[LARGEST_SIZE];
	const struct end ends[] = { begin(SEAL_FASTEST), begin(SEAL_SODIUM), begin(SEAL_OPENSSL) };

	for (size_t i = 0; i < sizeof(plain); i++)
		plain[i] = (uint8_t)(i * 7 + i / 256);
	for (size_t size = 0; size <= LARGEST_SIZE; size += size < 1500 ? 1 : 467) {
		for (int from = 0; from < 3; from++) {
			memset(opened, 0, size);
			CU_ASSERT(seals(&ends[from], plain, size, sealed));
			CU_ASSERT(opens(&ends[(from + 1) % 3], sealed, size, opened));
			CU_ASSERT(memcmp(opened, plain, size) == 0);
		}
	}
	for (int i = 0; i < 3; i++)
		finish(&ends[i]);
}

/* Each key is used three times in a row, and has the address of the previous one. */
static void a_cipher_follows_each_change_of_its_key(void)
{
	alignas(64) uint8_t memory[SEAL_KEY_BYTES];
	const struct end first = begin(SEAL_OPENSSL);
	struct end end = first;

	for (uint32_t turn = 0; turn < 3 * (WIRE_SEAL_KEY_SIZE + 1); turn++) {
		uint8_t bytes[WIRE_SEAL_KEY_SIZE] = {}, opened[TEXT_SIZE];
		uint8_t sealed[TEXT_SIZE + WIRE_SEAL_TAG_SIZE], expected[sizeof(sealed)];
		struct end fresh = end;

		/* The first key is all zeros, and each later one differs in one more byte. */
		memset(bytes, 1, turn / 3);
		end.context.nonce[0] = fresh.context.nonce[0] = (uint8_t)turn;
		end.key = fresh.key = seal_key_init(memory, end.cipher, bytes);
		fresh.cipher = seal_cipher_copy(end.cipher);
		CU_ASSERT_PTR_NOT_NULL_FATAL(fresh.cipher);
		CU_ASSERT(seals(&fresh, TEXT, TEXT_SIZE, expected));
		seal_cipher_destroy(fresh.cipher);

		CU_ASSERT(seals(&end, TEXT, TEXT_SIZE, sealed));
		CU_ASSERT(memcmp(sealed, expected, sizeof(sealed)) == 0);
		CU_ASSERT(opens(&end, expected, TEXT_SIZE, opened));
		CU_ASSERT(memcmp(opened, TEXT, TEXT_SIZE) == 0);
	}
	finish(&first);
}

static void libsodium_is_used_wherever_it_has_aes(void)
{
	const bool has_aes = sodium_init() >= 0 && crypto_aead_aes256gcm_is_available();

	CU_ASSERT_STRING_EQUAL(seal_library_name(SEAL_SODIUM), has_aes ? "libsodium" : "openssl");
	CU_ASSERT_STRING_EQUAL(seal_library_name(SEAL_OPENSSL), "openssl");
}

static void check_each_bit(const struct end *end, const uint8_t *sealed, uint8_t *changed,
			   size_t size)
{
	uint8_t plain[TEXT_SIZE];

	for (size_t bit = 0; bit < 8 * size; bit++) {
		changed[bit / 8] ^= (uint8_t)(1u << bit % 8);
		CU_ASSERT_FALSE(opens(end, sealed, TEXT_SIZE, plain));
		changed[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	CU_ASSERT(opens(end, sealed, TEXT_SIZE, plain));
}

/* A refusal must not leave an error either, which the thread's TLS connections would take for theirs. */
static void a_changed_bit_is_refused_and_nothing_is_allocated(void)
{
	for (int library = SEAL_FASTEST; library <= SEAL_OPENSSL; library++) {
		struct end end = begin((enum seal_library)library);
		uint8_t sealed[TEXT_SIZE + WIRE_SEAL_TAG_SIZE];
		uint64_t before = allocations;

		CU_ASSERT(before > 0);
		CU_ASSERT(seals(&end, TEXT, TEXT_SIZE, sealed));
		check_each_bit(&end, sealed, sealed, sizeof(sealed));
		check_each_bit(&end, sealed, end.context.nonce, sizeof(end.context.nonce));
		check_each_bit(&end, sealed, end.context.associated,
			       sizeof(end.context.associated));
		CU_ASSERT_EQUAL(allocations, before);
		CU_ASSERT_EQUAL(ERR_peek_error(), 0);
		finish(&end);
	}
}

static void a_stamp_is_fresh_for_less_than_four_seconds(void)
{
	const uint64_t now_ms = UINT64_C(1700000000000);
	const uint32_t stamp = wire_seal_stamp_of(now_ms);

	CU_ASSERT(wire_seal_is_fresh(stamp, now_ms + WIRE_SEAL_FRESH_MS - 1));
	CU_ASSERT_FALSE(wire_seal_is_fresh(stamp, now_ms + WIRE_SEAL_FRESH_MS));
	CU_ASSERT(wire_seal_is_fresh(stamp, now_ms - 3000));
	CU_ASSERT_FALSE(wire_seal_is_fresh(stamp, now_ms - 3001));
	CU_ASSERT(wire_seal_is_fresh(UINT32_MAX, ((uint64_t)UINT32_MAX + 3) * 1000));
	CU_ASSERT_FALSE(wire_seal_is_fresh(0, 1000));
}

static void *count_malloc(size_t size, const char *file, int line)
{
	(void)file, (void)line;
	allocations++;
	return malloc(size);
}

static void *count_realloc(void *bytes, size_t size, const char *file, int line)
{
	(void)file, (void)line;
	allocations++;
	return realloc(bytes, size);
}

static void plain_free(void *bytes, const char *file, int line)
{
	(void)file, (void)line;
	free(bytes);
}

static void a_text_may_lie_in_two_places(void)
{
	for (size_t i = 0; i < 3 * (TEXT_SIZE - 1); i++) {
		const struct end end = begin((enum seal_library)(i % 3));
		uint8_t plain[] = TEXT, sealed[TEXT_SIZE + WIRE_SEAL_TAG_SIZE];
		const size_t cut = 1 + i / 3;
		const struct seal_halves text = { { plain, plain + cut },
						  { cut, TEXT_SIZE - cut },
						  sealed };

		CU_ASSERT(seal_run_halves(end.cipher, end.key, &end.context, &text, true));
		CU_ASSERT(is_hex(sealed, sizeof(sealed), SEALED_HEX));
		memset(plain, 0, sizeof(plain));
		CU_ASSERT(seal_run_halves(end.cipher, end.key, &end.context, &text, false));
		CU_ASSERT_STRING_EQUAL(plain, TEXT);
		sealed[i % sizeof(sealed)] ^= 1;
		CU_ASSERT_FALSE(seal_run_halves(end.cipher, end.key, &end.context, &text, false));
		finish(&end);
	}
}

static void a_part_of_a_datagram_may_lie_elsewhere(void)
{
	uint8_t clear[400], expected[sizeof(clear)], datagram[sizeof(clear)];
	const size_t text_end = sizeof(clear) - WIRE_SEAL_TAG_SIZE;
	uint64_t random = 1;

	for (size_t i = 0; i < sizeof(clear); i++)
		clear[i] = (uint8_t)unit_random(&random);
	for (size_t i = 0; i < 900; i++) {
		const struct end end = begin((enum seal_library)(i % 3));
		const size_t offset = WIRE_AT_CLIENT_TEXT + i / 3 % 40;
		const struct seal_insert insert = { clear + offset, offset,
						    text_end - offset - i / 3 };

		memcpy(expected, clear, sizeof(clear));
		memcpy(datagram, clear, sizeof(clear));
		memset(datagram + offset, 0, insert.size);
		CU_ASSERT(seal_encrypt_datagram(end.cipher, end.key, expected, sizeof(clear)));
		CU_ASSERT(seal_encrypt_datagram_with(end.cipher, end.key, datagram, sizeof(clear),
						     &insert));
		CU_ASSERT_EQUAL(memcmp(datagram, expected, sizeof(clear)), 0);
		finish(&end);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(all_libraries_give_the_known_bytes),
		UNIT_TEST(a_cipher_follows_each_change_of_its_key),
		UNIT_TEST(libsodium_is_used_wherever_it_has_aes),
		UNIT_TEST(each_library_opens_what_the_other_has_sealed),
		UNIT_TEST(a_changed_bit_is_refused_and_nothing_is_allocated),
		UNIT_TEST(a_stamp_is_fresh_for_less_than_four_seconds),
		UNIT_TEST(a_text_may_lie_in_two_places),
		UNIT_TEST(a_part_of_a_datagram_may_lie_elsewhere),
		{ NULL, NULL },
	};

	CRYPTO_set_mem_functions(count_malloc, count_realloc, plain_free);
	return unit_run("crypto_cipher", tests);
}
