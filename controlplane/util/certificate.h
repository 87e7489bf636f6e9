/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes certificates with new P-256 keys: of a private authority, of nodes, and of clients. */
#ifndef CONTROLPLANE_UTIL_CERTIFICATE_H
#define CONTROLPLANE_UTIL_CERTIFICATE_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

enum certificate_use {
	CERTIFICATE_AUTHORITY,
	CERTIFICATE_SERVER,
	CERTIFICATE_CLIENT,
};

struct certificate {
	X509 *x509;
	EVP_PKEY *key;
};

struct certificate_request {
	enum certificate_use use;
	const char *name; /* the common name, of at most 64 bytes */
	int32_t days;     /* from now to its expiry */
	/* The DNS names and IP addresses at which clients reach a server. */
	const char *const *hosts;
	uint32_t host_count;
};

/* 'authority' signs it; NULL: it signs itself. False: OpenSSL has failed. certificate_fini() follows in both cases. */
bool certificate_init(struct certificate *certificate, const struct certificate_request *request,
		      const struct certificate *authority);
void certificate_fini(struct certificate *certificate);

#endif
