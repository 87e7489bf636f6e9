/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the URL of a server that items are copied from. */
#ifndef CONTROLPLANE_CTL_SOURCE_SOURCE_URL_H
#define CONTROLPLANE_CTL_SOURCE_SOURCE_URL_H

#include "controlplane/util/secret_file.h"

#define SOURCE_HOST_SIZE 256u
#define SOURCE_ALL_DATABASES (-1)

struct source_url {
	bool is_memcached;
	bool has_tls;
	char host[SOURCE_HOST_SIZE];
	uint16_t port;
	int32_t database;
	/* These two are empty if they are not given. */
	char user[256];
	char password[SECRET_TOKEN_MAX + 1];
};

/* Returns NULL, or a constant that says what is wrong. That never repeats a password. */
const char *source_url_read(struct source_url *url, const char *text);

/* Whether a word looks like a URL, even a malformed one. No message may repeat such a word. */
bool source_url_is_likely(const char *word);

#endif
