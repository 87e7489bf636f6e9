/* SPDX-License-Identifier: BSD-3-Clause */
/* From PEM files to OpenSSL's contexts, for the node and for godwitctl. Both speak only TLS 1.3. */
#ifndef CONTROLPLANE_UTIL_TLS_CONTEXT_H
#define CONTROLPLANE_UTIL_TLS_CONTEXT_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

#define TLS_FILE_SIZE_MAX (1u << 20)

struct tls_file {
	const char *path;   /* NULL or "": there is none */
	const char *option; /* that names the file; an error begins with it */
};

struct tls_files {
	struct tls_file certificate; /* the own one, followed by its chain */
	struct tls_file key;         /* without a passphrase */
	/* The authorities that may sign the other side's certificate. Without them a server asks for no certificate, and a client
	 * trusts those of the system.
	 */
	struct tls_file authorities;
	bool is_server;
	bool admits_anonymous; /* a server lets clients in that show no certificate at all */
};

/* Reading a file may take 'ms_max'. Returns 0 and a context for SSL_CTX_free(), or -errno after writing what is wrong into 'error'. */
int tls_context_create(SSL_CTX **context, const struct tls_files *files, uint32_t ms_max,
		       char *error, size_t error_size);

/* Returns the Unix time at which the first certificate of the context's own chain expires. */
int64_t tls_context_expiry_s(SSL_CTX *context);
/* Returns the Unix time from which all of them are valid. */
int64_t tls_context_begin_s(SSL_CTX *context);

#endif
