/* SPDX-License-Identifier: BSD-3-Clause */
/* Derives the keys of sessions, and encrypts and decrypts with them. */
#include "dataplane/client_tls/tls_key.h"

#include <stdlib.h>

#include "dataplane/client_tls/tls_exit.h"

struct tls_key {
	struct seal_cipher *cipher;
	struct seal_key *key;
};

void tls_key_destroy(void *opaque)
{
	struct tls_key *key = opaque;

	if (key && tls_exit_enter()) {
		seal_key_destroy(key->key);
		seal_cipher_destroy(key->cipher);
		tls_exit_leave();
	}
	free(key);
}

void *tls_key_create(const struct seal_cipher *cipher, const uint8_t secret[32], const void *info,
		     size_t info_size)
{
	struct tls_key *key = calloc(1, sizeof(*key));

	if (!key || !tls_exit_enter()) {
		free(key);
		return NULL;
	}
	key->cipher = seal_cipher_copy(cipher);
	if (key->cipher)
		key->key = seal_key_derive(key->cipher, secret, info, info_size);
	tls_exit_leave();
	if (key->key)
		return key;
	tls_key_destroy(key);
	return NULL;
}

static bool use_key(const struct tls_key *key, uint8_t *bytes, size_t size, bool encrypts)
{
	bool is_done;

	if (!tls_exit_enter())
		return false;
	is_done = encrypts ? seal_encrypt_datagram(key->cipher, key->key, bytes, size)
			   : seal_decrypt_datagram(key->cipher, key->key, bytes, size);
	tls_exit_leave();
	return is_done;
}

bool tls_key_seal(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size)
{
	(void)security;
	return use_key(key, bytes, size, true);
}

bool tls_key_open(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size)
{
	(void)security;
	return use_key(key, bytes, size, false);
}
