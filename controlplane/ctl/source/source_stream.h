/* SPDX-License-Identifier: BSD-3-Clause */
/* A blocking connection to a source, in clear or with TLS. The hiredis of Debian 12 has no TLS, so
 * both protocols use this.
 */
#ifndef CONTROLPLANE_CTL_SOURCE_SOURCE_STREAM_H
#define CONTROLPLANE_CTL_SOURCE_SOURCE_STREAM_H

#include <event2/buffer.h>
#include <openssl/types.h>

#include "controlplane/ctl/source/source_url.h"

#define SOURCE_PROBLEM_SIZE 768u

/* All connections to the servers of one URL share this. */
struct source_access {
	struct source_url url;
	/* This is NULL without TLS. */
	SSL_CTX *tls;
	/* A certificate of the trusted CA is accepted whichever host it names. */
	bool accepts_any_name;
	/* It limits a connect, and each read and write. */
	uint32_t timeout_ms;
	/* This says why the last call has failed. */
	char problem[SOURCE_PROBLEM_SIZE];
	/* The cause was the connection, and not a reply, so another attempt may succeed. */
	bool is_broken;
	/* Some server has sent a reply, so the URL's scheme and the files for TLS are right. */
	bool has_answered;
};

/* The caller sets the first four fields, and zeroes the rest. */
struct source_stream {
	struct source_access *access;
	char host[SOURCE_HOST_SIZE];
	uint16_t port;
	/* The certificate has to name the host, the URL's host, or this name, which may be empty. */
	char name[SOURCE_HOST_SIZE];

	/* This is NULL while the stream is closed. */
	BIO *bio;
	struct evbuffer *input;
	struct evbuffer *output;
};

/* After any failure the stream is closed, and may be opened again. */
bool source_stream_open(struct source_stream *stream);
void source_stream_close(struct source_stream *stream);

/* Sends all output, and then waits until it can add something to the input. */
bool source_stream_exchange(struct source_stream *stream);

/* Notes the problem with the server's address, closes the stream, and returns false. */
bool source_stream_fail(struct source_stream *stream, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
