/* SPDX-License-Identifier: BSD-3-Clause */
/* From PEM files to OpenSSL's contexts, for the node and for godwitctl. */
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
	/* The authorities that may sign the other side's certificate; they need not be roots. Without them a server asks for no
	 * certificate, and a client trusts those of the system.
	 */
	struct tls_file authorities;
	bool is_server;
	bool admits_anonymous; /* a server lets clients in that show no certificate at all */
	bool admits_tls_1_2;   /* otherwise only TLS 1.3 is spoken */
};

/* Reading a file may take 'ms_max'. Returns 0 and a context for SSL_CTX_free(), or -errno after writing what is wrong into 'error'. */
int tls_context_create(SSL_CTX **context, const struct tls_files *files, uint32_t ms_max,
		       char *error, size_t error_size);

/* Adds a name or an IP address, unless it is empty. The handshake fails with
 * X509_V_ERR_HOSTNAME_MISMATCH if the server's certificate has none of them. If the first one is a
 * name, the server is told it. Returns false if the host is too long, or without memory.
 */
bool tls_expect_host(SSL *ssl, const char *host);

/* Returns whether the context's own certificate has that name or IP address. */
bool tls_context_names_host(const SSL_CTX *context, const char *host);

/* Returns the context's own certificate and its chain as PEM text for free(), or NULL without memory. */
char *tls_context_chain_text(SSL_CTX *context);

/* Returns whether a CA of the context has signed the chain in 'text'. Dates and hosts do not count. */
bool tls_context_trusts(const SSL_CTX *context, const char *text);

/* In Unix time. */
struct tls_validity {
	int64_t begin_s;
	int64_t expiry_s;
	int64_t path_expiry_s; /* also counts the certificates further up, which clients may not need */
};

/* Returns when the context's own certificate and the intermediate one that has signed it are valid. One that signs nothing in the chain
 * does not count at all.
 */
struct tls_validity tls_context_validity(SSL_CTX *context);
/* Returns when the first authority expires that no other of its name outlasts. 0: the context has none. */
int64_t tls_context_authority_expiry_s(const SSL_CTX *context);

#endif
