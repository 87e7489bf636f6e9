/* SPDX-License-Identifier: BSD-3-Clause */
/* Supplies the cipher's functions of struct godwit_security. Each key has a copy of the cipher, so
 * threads can use different keys at the same time.
 */
#ifndef DATAPLANE_CLIENT_TLS_TLS_KEY_H
#define DATAPLANE_CLIENT_TLS_TLS_KEY_H

#include "dataplane/client/godwit.h"
#include "dataplane/crypto/crypto_cipher.h"

void *tls_key_create(const struct seal_cipher *cipher, const uint8_t secret[32], const void *info,
		     size_t info_size);
void tls_key_destroy(void *opaque);
bool tls_key_seal(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size);
bool tls_key_open(struct godwit_security *security, const void *key, uint8_t *bytes, size_t size);

#endif
