/* SPDX-License-Identifier: BSD-3-Clause */
/* The server's side of TLS on a socket that does not block, and that an edge-triggered epoll
 * watches.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_TLS_STREAM_H
#define DATAPLANE_ACCESS_ACCESS_TLS_STREAM_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "dataplane/access/access_users.h"

/* Bytes that a stream may take: OpenSSL's state, and one record for each direction. */
#define TLS_STREAM_SIZE_MAX (64u << 10)

/* A connection fails if its client changes the TLS keys more than this often in one read, because
 * each change costs far more than a command.
 */
#define TLS_STREAM_KEY_UPDATES_MAX 4u

/* Holds the server's side of one TLS connection. One thread at a time may use it. */
struct tls_stream;

/* Returns a TLS stream on the socket 'fd', or NULL without memory. The caller closes 'fd' after
 * destroying the stream.
 */
struct tls_stream *tls_stream_create(SSL_CTX *context, int fd);
/* Frees the stream, after sending TLS's closing alert if the socket has room. Accepts NULL. */
void tls_stream_destroy(struct tls_stream *stream);

/* Goes on with the handshake, which may take milliseconds. Returns 0 when it is complete, -EAGAIN
 * when it waits for the socket, or -EPROTO after setting '*failure' to a constant that says why it
 * has failed.
 */
int tls_stream_shake(struct tls_stream *stream, const char **failure);

/* These work like recv() and send(), after the handshake. A read does a limited amount of work.
 * Bytes that a write has not taken must begin the next write.
 */
ssize_t tls_stream_read(struct tls_stream *stream, void *bytes, size_t size);
ssize_t tls_stream_write(struct tls_stream *stream, const void *bytes, size_t size);

/* Hands over a few KB that the caller has received from the socket. 'is_drained' says that the socket
 * had no more. A tls_stream_read() with room for TLS_STREAM_SIZE_MAX bytes must follow at once.
 */
void tls_stream_give(struct tls_stream *stream, const uint8_t *bytes, size_t size, bool is_drained);

/* Encrypts a few KB into 'records', for a send() of the caller, and returns their new size. If that
 * is 0, the caller must use tls_stream_write() instead. It reports what the socket has taken by
 * tls_stream_note_sent(). The rest of 'records' must begin the next write, which sends it unchanged.
 */
size_t tls_stream_encrypt(struct tls_stream *stream, const void *bytes, size_t size,
			  uint8_t *records, size_t room);
void tls_stream_note_sent(struct tls_stream *stream, size_t size);

/* Returns whether another read may get somewhere although no event of the socket has come since the
 * last one.
 */
bool tls_stream_has_more(const struct tls_stream *stream);

/* Frees the buffers that hold no part of a record, and returns the bytes that the stream still
 * takes. The next read or write allocates them again, so this is not for workers.
 */
size_t tls_stream_shrink(struct tls_stream *stream);

/* Returns the name of the client's verified certificate as a proof: its only common name, or, if it
 * has none, its first URI or else its first DNS name. USER_BY_NOTHING: there is no such name.
 */
struct user_proof tls_stream_proof(const struct tls_stream *stream);

#endif
