/* SPDX-License-Identifier: BSD-3-Clause */
/* Certificates in a temporary folder, and clients that use them. */
#ifndef TESTS_UNIT_TLS_FIXTURE_H
#define TESTS_UNIT_TLS_FIXTURE_H

#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/util/certificate.h"
#include "controlplane/util/tls_context.h"
#include "tests/unit/unit.h"

enum pem { PEM_AUTHORITY, PEM_NODE, PEM_ANN, PEM_STRANGER, PEM_COUNT };

/* Each file has a certificate and its key. The authority has signed all but the stranger's. */
struct tls_fixture {
	char folder[32];
	char paths[PEM_COUNT][48];
	char error[512];
};

/* It is called before the tests run, so it aborts if it fails. */
static inline void tls_fixture_init(struct tls_fixture *fixture)
{
	static const struct certificate_request requests[PEM_COUNT] = {
		{ CERTIFICATE_AUTHORITY, "authority", 9, NULL, 0 },
		{ CERTIFICATE_SERVER, "node", 5, NULL, 0 },
		{ CERTIFICATE_CLIENT, "ann", 5, NULL, 0 },
		{ CERTIFICATE_CLIENT, "ann", 5, NULL, 0 },
	};
	struct certificate made[PEM_COUNT];
	char folder[sizeof(fixture->folder)] = "/tmp/godwit-tls-XXXXXX";

	if (!mkdtemp(folder))
		abort();
	memcpy(fixture->folder, folder, sizeof(folder));
	for (enum pem i = 0; i < PEM_COUNT; i++) {
		FILE *file;

		if (!certificate_init(&made[i], &requests[i],
				      i == PEM_NODE || i == PEM_ANN ? made : NULL))
			abort();
		snprintf(fixture->paths[i], sizeof(fixture->paths[i]), "%s/%d", folder, (int)i);
		file = fopen(fixture->paths[i], "w");
		if (!file || !PEM_write_X509(file, made[i].x509) ||
		    !PEM_write_PrivateKey(file, made[i].key, NULL, NULL, 0, NULL, NULL))
			abort();
		fclose(file);
	}
	for (enum pem i = 0; i < PEM_COUNT; i++)
		certificate_fini(&made[i]);
}

static inline void tls_fixture_fini(const struct tls_fixture *fixture)
{
	for (enum pem i = 0; i < PEM_COUNT; i++)
		unlink(fixture->paths[i]);
	rmdir(fixture->folder);
}

/* The files of who shows 'own', or nothing if that is PEM_COUNT. */
static inline struct tls_files tls_fixture_files(const struct tls_fixture *fixture, enum pem own)
{
	const char *path = own < PEM_COUNT ? fixture->paths[own] : NULL;

	return (struct tls_files){ .certificate = { path, "certificate" },
				   .key = { path, "key" },
				   .authorities = { fixture->paths[PEM_AUTHORITY], "authorities" },
				   .is_server = own == PEM_NODE };
}

static inline SSL_CTX *tls_fixture_context(struct tls_fixture *fixture, struct tls_files files)
{
	SSL_CTX *context = NULL;

	CU_ASSERT_EQUAL_FATAL(
		tls_context_create(&context, &files, 60000, fixture->error, sizeof(fixture->error)),
		0);
	return context;
}

/* A client on the socket 'fd', which has not sent anything yet. SSL_free() closes the socket. */
static inline SSL *tls_fixture_client(struct tls_fixture *fixture, enum pem own, int fd)
{
	SSL_CTX *context = tls_fixture_context(fixture, tls_fixture_files(fixture, own));
	SSL *client = SSL_new(context);
	BIO *socket = BIO_new_socket(fd, BIO_CLOSE);

	SSL_CTX_free(context);
	CU_ASSERT_FATAL(client && socket);
	SSL_set_bio(client, socket, socket);
	SSL_set_connect_state(client);
	return client;
}

#endif
