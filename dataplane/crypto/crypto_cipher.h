/* SPDX-License-Identifier: BSD-3-Clause */
/* AES-256-GCM and HKDF-SHA256 for sealed datagrams, by the fastest library that this build and this
 * CPU have.
 */
#ifndef DATAPLANE_CRYPTO_CRYPTO_CIPHER_H
#define DATAPLANE_CRYPTO_CRYPTO_CIPHER_H

#include "dataplane/wire/wire_client_seal.h"

/* Chooses the library that implements AES-256-GCM. All choices give the same bytes. */
enum seal_library {
	/* This is intel-ipsec-mb if the build has it and the CPU has AES-NI, otherwise the next. */
	SEAL_FASTEST,
	/* This is libsodium for short messages if it has AES for this CPU, otherwise OpenSSL. */
	SEAL_SODIUM,
	SEAL_OPENSSL,
};

/* Returns the name of the library that this choice gives for short messages on this machine. */
const char *seal_library_name(enum seal_library library);

/* Holds one thread's state for encrypting and decrypting. Other threads may only pass it to the
 * functions that make keys.
 */
struct seal_cipher;

/* Returns a new cipher, or NULL without memory or if OpenSSL offers no AES-256-GCM. */
struct seal_cipher *seal_cipher_create(enum seal_library library);
/* Returns a cipher for another thread that works with the keys of 'cipher', or NULL without memory. */
struct seal_cipher *seal_cipher_copy(const struct seal_cipher *cipher);
/* Frees the cipher. Accepts NULL. */
void seal_cipher_destroy(struct seal_cipher *cipher);

/* A key, prepared for all ciphers that were created with the same 'library'. Thread safety: it is
 * read-only.
 */
struct seal_key;

/* Returns a key made of 'bytes' and prepared for the cipher's library, or NULL without memory. */
struct seal_key *seal_key_create(const struct seal_cipher *cipher,
				 const uint8_t bytes[WIRE_SEAL_KEY_SIZE]);
/* seal_key_init() makes a key in so many bytes of the caller, who aligns them to 64 and wipes them.
 * Version 2.0 of intel-ipsec-mb needs that many.
 */
#define SEAL_KEY_BYTES 1344u
struct seal_key *seal_key_init(void *memory, const struct seal_cipher *cipher,
			       const uint8_t bytes[WIRE_SEAL_KEY_SIZE]);
/* Wipes the key. Accepts NULL. */
void seal_key_destroy(struct seal_key *key);

/* Derives 'bytes' from 'secret' by HKDF-SHA256 without a salt. Returns false if OpenSSL fails, as
 * it does without memory.
 */
bool seal_derive(uint8_t bytes[WIRE_SEAL_KEY_SIZE], const uint8_t secret[WIRE_SEAL_KEY_SIZE],
		 const uint8_t *info, size_t info_size);

/* Returns a new key, derived from 'secret' and 'info' by HKDF-SHA256, or NULL on failure. */
struct seal_key *seal_key_derive(const struct seal_cipher *cipher,
				 const uint8_t secret[WIRE_SEAL_KEY_SIZE], const void *info,
				 size_t info_size);

/* Prefetches the part of the key that the cipher reads for a short datagram. */
void seal_key_prefetch(const struct seal_cipher *cipher, const struct seal_key *key);

/* seal_encrypt() and seal_decrypt() neither allocate nor call the kernel. Their buffers 'plain' and
 * 'sealed' must be the same, or not overlap.
 */

/* Writes 'size' encrypted bytes and the tag to 'sealed'. If it returns false, the library has
 * failed and nothing may be sent.
 */
bool seal_encrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *plain, size_t size,
		  uint8_t *sealed);

/* Decrypts 'size' bytes at 'sealed', which the tag follows, into 'plain'. Returns whether they are
 * authentic; otherwise 'plain' must not be read.
 */
bool seal_decrypt(struct seal_cipher *cipher, const struct seal_key *key,
		  const struct wire_seal_context *context, const uint8_t *sealed, size_t size,
		  uint8_t *plain);

/* These encrypt and decrypt a datagram of wire_client_seal.h in place. 'size' includes the tag. */
bool seal_encrypt_datagram(struct seal_cipher *cipher, const struct seal_key *key,
			   uint8_t *datagram, size_t size);
bool seal_decrypt_datagram(struct seal_cipher *cipher, const struct seal_key *key,
			   uint8_t *datagram, size_t size);

/* The clear form of 'size' bytes of a datagram, from 'offset' on, lies at 'bytes' instead. */
struct seal_insert {
	const uint8_t *bytes;
	size_t offset, size;
};

/* Gives the same result as copying 'insert' into the datagram and calling seal_encrypt_datagram(). */
bool seal_encrypt_datagram_with(struct seal_cipher *cipher, const struct seal_key *key,
				uint8_t *datagram, size_t size, const struct seal_insert *insert);

/* A text whose clear form lies in two places. Its encrypted form and the tag are in one. */
struct seal_halves {
	uint8_t *plain[2];
	size_t sizes[2];
	uint8_t *sealed;
};

/* Encrypts from, or decrypts into, the two clear buffers of 'text'. Returns false if the library
 * fails or the text is not authentic.
 */
bool seal_run_halves(struct seal_cipher *cipher, const struct seal_key *key,
		     const struct wire_seal_context *context, const struct seal_halves *text,
		     bool encrypts);

#endif
