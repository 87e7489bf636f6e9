/* SPDX-License-Identifier: BSD-3-Clause */
/* intel-ipsec-mb works with keys that were expanded once. OpenSSL has one context for each thread, and expands a key for each datagram. */
#include "dataplane/core/seal_cipher.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <stdlib.h>

#ifdef GODWIT_HAS_IPSEC_MB
#define NO_COMPAT_IMB_API_053 /* the old names of its macros collide with OpenSSL's */
#include <intel-ipsec-mb.h>
#endif

struct seal_cipher {
	EVP_CIPHER_CTX *openssl; /* NULL: intel-ipsec-mb does the work */
#ifdef GODWIT_HAS_IPSEC_MB
	aes_gcm_pre_t expand;
	aes_gcm_enc_dec_t encrypt;
	aes_gcm_enc_dec_t decrypt;
#endif
};

struct seal_key {
#ifdef GODWIT_HAS_IPSEC_MB
	_Alignas(64) struct gcm_key_data expanded;
#endif
	_Alignas(64) uint8_t bytes[WIRE_SEAL_KEY_SIZE];
};

/* ---- ciphers ---- */

/* The library's manager chooses the functions for this CPU. They do not use it, and it is large, so it is freed at once. */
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
	}
	if (manager)
		free_mb_mgr(manager);
	return is_usable && cipher->expand && cipher->encrypt && cipher->decrypt;
#else
	(void)cipher;
	return false;
#endif
}

struct seal_cipher *seal_cipher_create(enum seal_library library)
{
	struct seal_cipher *cipher = calloc(1, sizeof(*cipher));

	if (!cipher || (library == SEAL_FASTEST && choose_ipsec_mb(cipher)))
		return cipher;
	cipher->openssl = EVP_CIPHER_CTX_new();
	if (cipher->openssl &&
	    EVP_CipherInit_ex2(cipher->openssl, EVP_aes_256_gcm(), NULL, NULL, 1, NULL) == 1)
		return cipher;
	seal_cipher_destroy(cipher);
	return NULL;
}

void seal_cipher_destroy(struct seal_cipher *cipher)
{
	if (!cipher)
		return;
	EVP_CIPHER_CTX_free(cipher->openssl);
	free(cipher);
}

/* ---- keys ---- */

struct seal_key *seal_key_create(const struct seal_cipher *cipher,
				 const uint8_t bytes[WIRE_SEAL_KEY_SIZE])
{
	struct seal_key *key = aligned_alloc(_Alignof(struct seal_key), sizeof(*key));

	if (!key)
		return NULL;
	memcpy(key->bytes, bytes, sizeof(key->bytes));
#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl)
		cipher->expand(bytes, &key->expanded);
#else
	(void)cipher;
#endif
	return key;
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

/* ---- datagrams ---- */

/* Does all of a message but its tag. */
static bool run_openssl(EVP_CIPHER_CTX *openssl, const struct seal_key *key,
			const struct wire_seal_context *context, const uint8_t *from, size_t size,
			uint8_t *to, bool encrypts)
{
	int written;

	return EVP_CipherInit_ex2(openssl, NULL, key->bytes, context->nonce, encrypts, NULL) == 1 &&
	       EVP_CipherUpdate(openssl, NULL, &written, context->associated,
				sizeof(context->associated)) == 1 &&
	       EVP_CipherUpdate(openssl, to, &written, from, (int)size) == 1;
}

bool seal_encrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *plain, size_t size,
		  uint8_t *sealed)
{
	int written;

#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl) {
		_Alignas(64) struct gcm_context_data state;

		cipher->encrypt(&key->expanded, &state, sealed, plain, size, context->nonce,
				context->associated, sizeof(context->associated), sealed + size,
				WIRE_SEAL_TAG_SIZE);
		return true;
	}
#endif
	return run_openssl(cipher->openssl, key, context, plain, size, sealed, true) &&
	       EVP_CipherFinal_ex(cipher->openssl, sealed + size, &written) == 1 &&
	       EVP_CIPHER_CTX_ctrl(cipher->openssl, EVP_CTRL_AEAD_GET_TAG, WIRE_SEAL_TAG_SIZE,
				   sealed + size) == 1;
}

bool seal_decrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *sealed, size_t size,
		  uint8_t *plain)
{
	uint8_t tag[WIRE_SEAL_TAG_SIZE];
	int written;

#ifdef GODWIT_HAS_IPSEC_MB
	if (!cipher->openssl) {
		_Alignas(64) struct gcm_context_data state;

		cipher->decrypt(&key->expanded, &state, plain, sealed, size, context->nonce,
				context->associated, sizeof(context->associated), tag, sizeof(tag));
		return CRYPTO_memcmp(tag, sealed + size, sizeof(tag)) == 0;
	}
#endif
	memcpy(tag, sealed + size, sizeof(tag));
	return run_openssl(cipher->openssl, key, context, sealed, size, plain, false) &&
	       EVP_CIPHER_CTX_ctrl(cipher->openssl, EVP_CTRL_AEAD_SET_TAG, sizeof(tag), tag) == 1 &&
	       EVP_CipherFinal_ex(cipher->openssl, plain + size, &written) == 1;
}
