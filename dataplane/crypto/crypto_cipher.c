/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements the cipher with three libraries. intel-ipsec-mb and libsodium work with keys that were
 * expanded once. OpenSSL has a context for each thread and direction, and expands a key whenever it
 * differs from the previous one. The client library is built with OpenSSL alone.
 */
#include "dataplane/crypto/crypto_cipher.h"

#include <assert.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <stdlib.h>

#ifdef GODWIT_HAS_IPSEC_MB
#define NO_COMPAT_IMB_API_053 /* the old names of its macros collide with OpenSSL's */
#include <intel-ipsec-mb.h>
#endif
#ifdef GODWIT_HAS_SODIUM
#include <sodium.h>
#endif

/* libsodium gets messages of up to this size. OpenSSL takes long to begin one, but is then faster. */
#define SHORT_SIZE_MAX 1200u

/* So many bytes at the start of a key are always prefetched: the round keys, and some powers of the
 * hash key.
 */
#define KEY_HOT_SIZE_MIN 384u
/* An expanded key of up to this size is prefetched whole. A short message needs only a small part
 * of the larger ones of AVX-512, and fetching unused lines takes time.
 */
#define KEY_HOT_SIZE_MAX 768u

/* A context of OpenSSL that only encrypts or only decrypts, and the key that it has expanded. */
struct openssl_direction {
	EVP_CIPHER_CTX *context;
	bool has_key;
	uint8_t key[WIRE_SEAL_KEY_SIZE];
};

struct seal_cipher {
	/* Index 1 encrypts, and index 0 decrypts. This is NULL if intel-ipsec-mb is used instead. */
	struct openssl_direction *openssl;
	bool uses_sodium;
	/* Keys are prefetched up to this size, or up to KEY_HOT_SIZE_MIN if that is more. */
	uint32_t key_hot_size;
#ifdef GODWIT_HAS_IPSEC_MB
	aes_gcm_pre_t expand;
	aes_gcm_enc_dec_t encrypt;
	aes_gcm_enc_dec_t decrypt;
	/* These functions process a message in pieces. Index 1 encrypts, and index 0 decrypts. */
	aes_gcm_init_t begin;
	aes_gcm_enc_dec_update_t update[2];
	aes_gcm_enc_dec_finalize_t finalize[2];
	/* This is the state of the present message. */
	struct gcm_context_data state;
#endif
};

struct seal_key {
	union {
#ifdef GODWIT_HAS_IPSEC_MB
		_Alignas(64) struct gcm_key_data expanded;
#endif
#ifdef GODWIT_HAS_SODIUM
		crypto_aead_aes256gcm_state sodium;
#endif
	};
	_Alignas(64) uint8_t bytes[WIRE_SEAL_KEY_SIZE];
};

/* ---- ciphers ---- */

#ifdef GODWIT_HAS_IPSEC_MB
/* Returns how many bytes of a key 'expand' fills. That depends on the library's version and on the
 * code that it has chosen for this CPU, so a sample key is expanded to find out.
 */
static uint32_t expanded_size(aes_gcm_pre_t expand)
{
	static const uint8_t sample[WIRE_SEAL_KEY_SIZE];
	struct seal_key key;
	uint32_t size = sizeof(key.expanded);

	memset(&key, 0, sizeof(key));
	expand(sample, &key.expanded);
	while (size > 0 && ((const uint8_t *)&key.expanded)[size - 1] == 0)
		size--;
	return size;
}
#endif

/* Takes intel-ipsec-mb's functions for this CPU, and returns false if it has none. The library's
 * manager is large and only needed for the choice, so it is freed at once.
 */
static bool choose_ipsec_mb(struct seal_cipher *cipher)
{
#ifdef GODWIT_HAS_IPSEC_MB
	IMB_MGR *manager = alloc_mb_mgr(0);
	bool is_usable = manager && (manager->features & IMB_CPUFLAGS_SSE) == IMB_CPUFLAGS_SSE;

	if (is_usable) {
		init_mb_mgr_auto(manager, NULL);
		cipher->expand = manager->gcm256_pre;
		cipher->encrypt = manager->gcm256_enc;
		cipher->decrypt = manager->gcm256_dec;
		cipher->begin = manager->gcm256_init;
		cipher->update[false] = manager->gcm256_dec_update;
		cipher->update[true] = manager->gcm256_enc_update;
		cipher->finalize[false] = manager->gcm256_dec_finalize;
		cipher->finalize[true] = manager->gcm256_enc_finalize;
	}
	if (manager)
		free_mb_mgr(manager);
	if (!is_usable || !cipher->expand || !cipher->encrypt || !cipher->decrypt)
		return false;
	cipher->key_hot_size = expanded_size(cipher->expand);
	if (cipher->key_hot_size > KEY_HOT_SIZE_MAX)
		cipher->key_hot_size = KEY_HOT_SIZE_MIN;
	return true;
#else
	(void)cipher;
	return false;
#endif
}

static bool open_direction(struct openssl_direction *direction, bool encrypts)
{
	direction->context = EVP_CIPHER_CTX_new();
	return direction->context && EVP_CipherInit_ex2(direction->context, EVP_aes_256_gcm(),
							nullptr, nullptr, encrypts, nullptr) == 1;
}

/* Gives 'cipher' its contexts of OpenSSL. Frees it and returns NULL on failure. */
static struct seal_cipher *add_openssl(struct seal_cipher *cipher)
{
	cipher->openssl = calloc(2, sizeof(*cipher->openssl));
	if (cipher->openssl && open_direction(&cipher->openssl[false], false) &&
	    open_direction(&cipher->openssl[true], true))
		return cipher;
	seal_cipher_destroy(cipher);
	return NULL;
}

struct seal_cipher *seal_cipher_create(enum seal_library library)
{
	struct seal_cipher *cipher = calloc(1, sizeof(*cipher));

	if (!cipher || (library == SEAL_FASTEST && choose_ipsec_mb(cipher)))
		return cipher;
#ifdef GODWIT_HAS_SODIUM
	cipher->uses_sodium = library != SEAL_OPENSSL && sodium_init() >= 0 &&
			      crypto_aead_aes256gcm_is_available();
#endif
	return add_openssl(cipher);
}

struct seal_cipher *seal_cipher_copy(const struct seal_cipher *cipher)
{
	struct seal_cipher *copy = malloc(sizeof(*copy));

	if (!copy)
		return NULL;
	*copy = *cipher;
	return cipher->openssl ? add_openssl(copy) : copy;
}

void seal_cipher_destroy(struct seal_cipher *cipher)
{
	if (!cipher)
		return;
	for (size_t i = 0; cipher->openssl && i < 2; i++) {
		EVP_CIPHER_CTX_free(cipher->openssl[i].context);
		OPENSSL_cleanse(&cipher->openssl[i], sizeof(cipher->openssl[i]));
	}
	free(cipher->openssl);
	free(cipher);
}

const char *seal_library_name(enum seal_library library)
{
	struct seal_cipher *cipher = seal_cipher_create(library);
	const char *name = "none";

	if (cipher && cipher->openssl)
		name = cipher->uses_sodium ? "libsodium" : "openssl";
	else if (cipher)
		name = "intel-ipsec-mb";
	seal_cipher_destroy(cipher);
	return name;
}

/* ---- keys ---- */

struct seal_key *seal_key_init(void *memory, const struct seal_cipher *cipher,
			       const uint8_t bytes[WIRE_SEAL_KEY_SIZE])
{
	struct seal_key *key = memory;

	static_assert(sizeof(*key) <= SEAL_KEY_BYTES, "a key fits");
	memcpy(key->bytes, bytes, sizeof(key->bytes));
#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl)
		cipher->expand(bytes, &key->expanded);
#endif
#ifdef GODWIT_HAS_SODIUM
	if (cipher->uses_sodium)
		crypto_aead_aes256gcm_beforenm(&key->sodium, bytes);
#endif
	(void)cipher;
	return key;
}

struct seal_key *seal_key_create(const struct seal_cipher *cipher,
				 const uint8_t bytes[WIRE_SEAL_KEY_SIZE])
{
	void *memory = aligned_alloc(_Alignof(struct seal_key), sizeof(struct seal_key));

	return memory ? seal_key_init(memory, cipher, bytes) : NULL;
}

void seal_key_destroy(struct seal_key *key)
{
	if (key)
		OPENSSL_cleanse(key, sizeof(*key));
	free(key);
}

bool seal_derive(uint8_t bytes[WIRE_SEAL_KEY_SIZE], const uint8_t secret[WIRE_SEAL_KEY_SIZE],
		 const uint8_t *info, size_t info_size)
{
	char digest[] = "SHA256";
	const OSSL_PARAM parameters[] = {
		OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
		OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, (void *)secret,
						  WIRE_SEAL_KEY_SIZE),
		OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, (void *)info, info_size),
		OSSL_PARAM_construct_end(),
	};
	EVP_KDF *hkdf = EVP_KDF_fetch(NULL, "HKDF", NULL);
	EVP_KDF_CTX *context = hkdf ? EVP_KDF_CTX_new(hkdf) : NULL;
	bool is_done =
		context && EVP_KDF_derive(context, bytes, WIRE_SEAL_KEY_SIZE, parameters) == 1;

	EVP_KDF_CTX_free(context);
	EVP_KDF_free(hkdf);
	return is_done;
}

struct seal_key *seal_key_derive(const struct seal_cipher *cipher,
				 const uint8_t secret[WIRE_SEAL_KEY_SIZE], const void *info,
				 size_t info_size)
{
	uint8_t bytes[WIRE_SEAL_KEY_SIZE];
	struct seal_key *key =
		seal_derive(bytes, secret, info, info_size) ? seal_key_create(cipher, bytes) : NULL;

	OPENSSL_cleanse(bytes, sizeof(bytes));
	return key;
}

/* The first loop has a constant length, so the compiler unrolls it. */
void seal_key_prefetch(const struct seal_cipher *cipher, const struct seal_key *key)
{
	for (size_t at = 0; at < sizeof(*key) && at < KEY_HOT_SIZE_MIN; at += 64)
		__builtin_prefetch((const uint8_t *)key + at);
	for (size_t at = KEY_HOT_SIZE_MIN; at < cipher->key_hot_size; at += 64)
		__builtin_prefetch((const uint8_t *)key + at);
}

/* ---- datagrams ---- */

struct message {
	const uint8_t *nonce;
	const uint8_t *associated;
	size_t associated_size;
	const uint8_t *from;
	uint8_t *to;
	/* The text has so many bytes. The tag follows the encrypted text. */
	size_t size;
};

/* Gives the context a nonce, and the key unless it has that already. Keys are compared by their
 * bytes, because a new key may have the address of an old one.
 */
static bool begin_openssl(struct openssl_direction *direction, const struct seal_key *key,
			  const uint8_t *nonce, bool encrypts)
{
	const bool is_same = direction->has_key &&
			     CRYPTO_memcmp(direction->key, key->bytes, sizeof(key->bytes)) == 0;

	memcpy(direction->key, key->bytes, sizeof(key->bytes));
	direction->has_key =
		EVP_CipherInit_ex2(direction->context, nullptr, is_same ? nullptr : key->bytes,
				   nonce, encrypts, nullptr) == 1;
	return direction->has_key;
}

/* Encrypts or decrypts a message of 'count' pieces. Returns false if OpenSSL fails or the tag is
 * wrong. The first piece has the nonce and the associated bytes, and the tag follows the last.
 */
static bool run_openssl(struct seal_cipher *cipher, const struct seal_key *key,
			const struct message *pieces, size_t count, bool encrypts)
{
	EVP_CIPHER_CTX *openssl = cipher->openssl[encrypts].context;
	const struct message *last = &pieces[count - 1];
	uint8_t *tag = encrypts ? last->to + last->size : (uint8_t *)last->from + last->size;
	OSSL_PARAM tag_parameters[] = {
		OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag, WIRE_SEAL_TAG_SIZE),
		OSSL_PARAM_END,
	};
	int written;
	bool is_ok = begin_openssl(&cipher->openssl[encrypts], key, pieces->nonce, encrypts) &&
		     EVP_CipherUpdate(openssl, NULL, &written, pieces->associated,
				      (int)pieces->associated_size) == 1;

	for (const struct message *m = pieces; m <= last && is_ok; m++)
		is_ok = EVP_CipherUpdate(openssl, m->to, &written, m->from, (int)m->size) == 1;
	return is_ok && (encrypts || EVP_CIPHER_CTX_set_params(openssl, tag_parameters) == 1) &&
	       EVP_CipherFinal_ex(openssl, last->to + last->size, &written) == 1 &&
	       (!encrypts || EVP_CIPHER_CTX_get_params(openssl, tag_parameters) == 1);
}

static __attribute__((noinline)) bool run_without_ipsec_mb(struct seal_cipher *cipher,
							   const struct seal_key *key,
							   const struct message *m, bool encrypts)
{
#ifdef GODWIT_HAS_SODIUM
	if (cipher->uses_sodium && m->size <= SHORT_SIZE_MAX) {
		if (encrypts)
			return crypto_aead_aes256gcm_encrypt_detached_afternm(
				       m->to, m->to + m->size, NULL, m->from, m->size,
				       m->associated, m->associated_size, NULL, m->nonce,
				       &key->sodium) == 0;
		return crypto_aead_aes256gcm_decrypt_detached_afternm(
			       m->to, NULL, m->from, m->size, m->from + m->size, m->associated,
			       m->associated_size, m->nonce, &key->sodium) == 0;
	}
#endif
	return run_openssl(cipher, key, m, 1, encrypts);
}

static inline bool encrypt_message(struct seal_cipher *cipher, const struct seal_key *key,
				   struct message m)
{
#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl) {
		cipher->encrypt(&key->expanded, &cipher->state, m.to, m.from, m.size, m.nonce,
				m.associated, m.associated_size, m.to + m.size, WIRE_SEAL_TAG_SIZE);
		return true;
	}
#endif
	return run_without_ipsec_mb(cipher, key, (struct message[]){ m }, true);
}

static inline bool decrypt_message(struct seal_cipher *cipher, const struct seal_key *key,
				   struct message m)
{
#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl) {
		uint8_t tag[WIRE_SEAL_TAG_SIZE];

		cipher->decrypt(&key->expanded, &cipher->state, m.to, m.from, m.size, m.nonce,
				m.associated, m.associated_size, tag, sizeof(tag));
		return CRYPTO_memcmp(tag, m.from + m.size, sizeof(tag)) == 0;
	}
#endif
	return run_without_ipsec_mb(cipher, key, (struct message[]){ m }, false);
}

static inline struct message message_of(const struct wire_seal_context *context,
					const uint8_t *from, uint8_t *to, size_t size)
{
	return (struct message){
		context->nonce, context->associated, sizeof(context->associated), from, to, size
	};
}

static inline struct message message_in(uint8_t *datagram, size_t size)
{
	uint8_t *text = datagram + WIRE_AT_CLIENT_TEXT;

	return (struct message){
		datagram + WIRE_AT_CLIENT_NONCE, datagram, WIRE_AT_CLIENT_TEXT, text, text,
		wire_client_seal_text_size(size)
	};
}

bool seal_encrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *plain, size_t size,
		  uint8_t *sealed)
{
	return encrypt_message(cipher, key, message_of(context, plain, sealed, size));
}

bool seal_decrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *sealed, size_t size,
		  uint8_t *plain)
{
	return decrypt_message(cipher, key, message_of(context, sealed, plain, size));
}

bool seal_encrypt_datagram(struct seal_cipher *cipher, const struct seal_key *key,
			   uint8_t *datagram, size_t size)
{
	return encrypt_message(cipher, key, message_in(datagram, size));
}

bool seal_decrypt_datagram(struct seal_cipher *cipher, const struct seal_key *key,
			   uint8_t *datagram, size_t size)
{
	return decrypt_message(cipher, key, message_in(datagram, size));
}

/* Does what run_openssl() does, by the cipher's library. */
static bool run_pieces(struct seal_cipher *cipher, const struct seal_key *key,
		       const struct message *pieces, size_t count, bool encrypts)
{
#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl) {
		const struct message *last = &pieces[count - 1];
		uint8_t tag[WIRE_SEAL_TAG_SIZE];

		cipher->begin(&key->expanded, &cipher->state, pieces->nonce, pieces->associated,
			      pieces->associated_size);
		for (const struct message *m = pieces; m <= last; m++)
			cipher->update[encrypts](&key->expanded, &cipher->state, m->to, m->from,
						 m->size);
		cipher->finalize[encrypts](&key->expanded, &cipher->state,
					   encrypts ? last->to + last->size : tag, sizeof(tag));
		return encrypts || CRYPTO_memcmp(tag, last->from + last->size, sizeof(tag)) == 0;
	}
#endif
	return run_openssl(cipher, key, pieces, count, encrypts);
}

bool seal_encrypt_datagram_with(struct seal_cipher *cipher, const struct seal_key *key,
				uint8_t *datagram, size_t size, const struct seal_insert *insert)
{
	const struct message whole = message_in(datagram, size);
	uint8_t *gap = datagram + insert->offset, *rest = gap + insert->size;
	const struct message pieces[] = {
		{ whole.nonce, whole.associated, whole.associated_size, whole.from, whole.to,
		  (size_t)(gap - whole.to) },
		{ .from = insert->bytes, .to = gap, .size = insert->size },
		{ .from = rest, .to = rest, .size = (size_t)(whole.to + whole.size - rest) },
	};

	assert(whole.to <= gap && rest <= whole.to + whole.size);
	return run_pieces(cipher, key, pieces, 3, true);
}

bool seal_run_halves(struct seal_cipher *cipher, const struct seal_key *key,
		     const struct wire_seal_context *context, const struct seal_halves *text,
		     bool encrypts)
{
	uint8_t *sealed = text->sealed;
	struct message halves[2];

	for (size_t i = 0; i < 2; sealed += text->sizes[i++])
		halves[i] = encrypts ? message_of(context, text->plain[i], sealed, text->sizes[i])
				     : message_of(context, sealed, text->plain[i], text->sizes[i]);
	return run_pieces(cipher, key, halves, 2, encrypts);
}
