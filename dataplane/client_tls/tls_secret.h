/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the secret of a login, and follows the changes of its file.
 *
 * A file that cannot be used changes nothing, because it may be in the middle of its replacement.
 *
 * Thread safety: one thread at a time calls these functions.
 */
#ifndef DATAPLANE_CLIENT_TLS_TLS_SECRET_H
#define DATAPLANE_CLIENT_TLS_TLS_SECRET_H

#include "dataplane/access/access_secret_text.h"

/* All zeros are a login without a secret. */
struct tls_secret {
	/* This is NULL if the secret never changes. */
	char *path;
	/* The file had this secret when it was last usable. */
	struct secret_token newest;
	/* The running request for a ticket sends this secret. */
	struct secret_token sent;
	/* The last ticket was granted for this secret. */
	struct secret_token granted;
	/* This numbers the values of 'granted' from 1 on. It is 0 without a file. */
	uint32_t serial;
	/* This says why the file was unusable at the last reading, or is "". */
	char problem[448];
};

/* Takes the first line of 'text', which has at most SECRET_TOKEN_MAX bytes. */
void tls_secret_init(struct tls_secret *secret, const char *text);

/* Returns false, with '->problem', if the file has no secret now. */
[[nodiscard]] bool tls_secret_init_by_file(struct tls_secret *secret, const char *path);

/* Wipes the secrets. */
void tls_secret_fini(struct tls_secret *secret);

/* Reads the file. Returns the serial that a ticket would have if it were fetched now. */
uint32_t tls_secret_check(struct tls_secret *secret);

/* Reads the file, and chooses 'sent' for a new request for a ticket. */
void tls_secret_begin_fetch(struct tls_secret *secret);

/* Notes that 'sent' has got a ticket. */
void tls_secret_on_ticket(struct tls_secret *secret);

#endif
