/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs TLS on a client's socket. OpenSSL reaches the socket through a BIO of this file, so that a
 * command costs one recv() and one send(), as it does in clear. The caller can also make these calls
 * itself, together with those for other sockets.
 */
#include "dataplane/access/access_tls_stream.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

/* One tls_stream_read() calls recv() at most this often, each time for up to one TLS record's size.
 */
#define RECEIVES_MAX 4u
/* Bytes of a stream without its buffers, and what a client's certificate adds. */
#define STATE_SIZE (16u << 10)
#define CERTIFICATE_SIZE (8u << 10)
/* Encryption adds at most so many bytes to a short text. OpenSSL's configuration can pad a record to
 * its full size.
 */
#define GROWTH_MAX SSL3_RT_MAX_PACKET_SIZE
#define SEND_FLAGS (MSG_NOSIGNAL | MSG_DONTWAIT)

struct tls_stream {
	SSL *ssl;
	int fd;
	/* The present read may call recv() so many more times. */
	uint32_t receives_left;
	/* The client has changed its keys so often in this read. */
	uint32_t key_updates;
	/* The handshake is complete, and nothing has failed since. */
	bool is_open;
	/* A write has failed. What the peer has sent before can still be read. */
	bool has_write_failed;
	/* The socket had no more bytes in this read. */
	bool is_drained;
	/* The client sends nothing more. */
	bool has_ended;
	bool has_more;
	/* OpenSSL has to send something before it reads on. */
	bool read_awaits_write;
	/* The caller has received these bytes, and OpenSSL has yet to take them. */
	const uint8_t *given;
	size_t given_size;
	/* During tls_stream_encrypt(), records go to this buffer instead of the socket. */
	uint8_t *records;
	size_t records_room;
	/* The caller holds so many bytes of records. Nothing else may be sent before them. */
	size_t unsent_size;
};

/* ---- the socket ---- */

static ssize_t fail_with(int error)
{
	errno = error;
	return -1;
}

/* Reads from the socket for OpenSSL. It reports the end of the input as "try again", or OpenSSL
 * would refuse to send the replies that the client still waits for.
 */
static int receive_bytes(BIO *bio, char *bytes, int size)
{
	struct tls_stream *stream = BIO_get_data(bio);
	ssize_t count;

	BIO_clear_retry_flags(bio);
	if (stream->given_size > 0) {
		const size_t taken = MIN(stream->given_size, (size_t)size);

		memcpy(bytes, stream->given, taken);
		stream->given += taken;
		stream->given_size -= taken;
		return (int)taken;
	}
	if (stream->is_open && (stream->is_drained || stream->receives_left == 0)) {
		BIO_set_retry_read(bio);
		return -1;
	}
	count = recv(stream->fd, bytes, (size_t)size, MSG_DONTWAIT);
	stream->receives_left--;
	stream->is_drained = count < size;
	if (count > 0)
		return (int)count;
	stream->has_ended = count == 0 || errno != EAGAIN;
	BIO_set_retry_read(bio);
	return -1;
}

static int send_bytes(BIO *bio, const char *bytes, int size)
{
	struct tls_stream *stream = BIO_get_data(bio);
	ssize_t count;

	BIO_clear_retry_flags(bio);
	if (stream->records) {
		if (stream->unsent_size + (size_t)size > stream->records_room)
			return -1;
		memcpy(stream->records + stream->unsent_size, bytes, (size_t)size);
		stream->unsent_size += (size_t)size;
		return size;
	}
	count = stream->unsent_size > 0 ? fail_with(EAGAIN)
					: send(stream->fd, bytes, (size_t)size, SEND_FLAGS);
	if (count < 0 && errno == EAGAIN)
		BIO_set_retry_write(bio);
	return (int)count;
}

static long control(BIO *bio, int command, long number, void *pointer)
{
	(void)bio, (void)number, (void)pointer;
	return command == BIO_CTRL_FLUSH;
}

/* This table gives OpenSSL the socket functions of this file. It is made once, or NULL without
 * memory.
 */
static BIO_METHOD *socket_method;

static void make_socket_method(void)
{
	socket_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "tls_stream");
	if (!socket_method)
		return;
	BIO_meth_set_read(socket_method, receive_bytes);
	BIO_meth_set_write(socket_method, send_bytes);
	BIO_meth_set_ctrl(socket_method, control);
}

/* ---- setting up and ending ---- */

struct tls_stream *tls_stream_create(SSL_CTX *context, int fd)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct tls_stream *stream = calloc(1, sizeof(*stream));
	BIO *bio;

	if (!stream)
		return NULL;
	pthread_once(&once, make_socket_method);
	stream->fd = fd;
	stream->ssl = SSL_new(context);
	bio = stream->ssl && socket_method ? BIO_new(socket_method) : NULL;
	if (!bio) {
		tls_stream_destroy(stream);
		return NULL;
	}
	BIO_set_data(bio, stream);
	SSL_set_bio(stream->ssl, bio, bio);
	SSL_set_accept_state(stream->ssl);
	SSL_set_mode(stream->ssl,
		     SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	return stream;
}

void tls_stream_destroy(struct tls_stream *stream)
{
	if (!stream)
		return;
	if (stream->is_open && !stream->has_write_failed)
		SSL_shutdown(stream->ssl);
	SSL_free(stream->ssl);
	ERR_clear_error();
	free(stream);
}

/* Counts the client's changes of TLS keys, and stops reading after too many. OpenSSL calls it from
 * its state machine, which after the handshake runs only for such a change.
 */
static void count_key_update(const SSL *ssl, int where, int result)
{
	struct tls_stream *stream = BIO_get_data(SSL_get_rbio(ssl));

	(void)result;
	if (where == SSL_CB_ACCEPT_EXIT && ++stream->key_updates > TLS_STREAM_KEY_UPDATES_MAX)
		stream->receives_left = 0;
}

int tls_stream_shake(struct tls_stream *stream, const char **failure)
{
	int error;

	ERR_clear_error();
	error = SSL_get_error(stream->ssl, SSL_do_handshake(stream->ssl));
	/* Acknowledge at once, because no data answers the client's last handshake message. With
	 * Nagle's algorithm the client would hold its first command until the delayed ACK.
	 */
	setsockopt(stream->fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 1 }, sizeof(int));
	if (error == SSL_ERROR_NONE) {
		/* Reading ahead begins only now, so the first command is still in the socket, where
		 * epoll sees it.
		 */
		SSL_set_read_ahead(stream->ssl, 1);
		SSL_set_info_callback(stream->ssl, count_key_update);
		stream->is_open = true;
		return 0;
	}
	if ((error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) && !stream->has_ended)
		return -EAGAIN;
	*failure = error == SSL_ERROR_SSL ? ERR_reason_error_string(ERR_peek_error()) : NULL;
	if (SSL_get_verify_result(stream->ssl) != X509_V_OK)
		*failure = X509_verify_cert_error_string(SSL_get_verify_result(stream->ssl));
	if (!*failure)
		*failure = "the client has closed the connection";
	return -EPROTO;
}

/* ---- bytes ---- */

/* Empties OpenSSL's queue of errors, as SSL_get_error() requires. Looking first is much cheaper. */
static void forget_errors(void)
{
	if (ERR_peek_error() != 0)
		ERR_clear_error();
}

/* A batched read empties the queue of errors only when it fails, so a broken record shows as
 * SSL_ERROR_SYSCALL. The read cannot pause for TLS's own answers, because the given bytes do not last.
 */
static int error_of_batched_read(const struct tls_stream *stream)
{
	int error;

	forget_errors();
	error = SSL_get_error(stream->ssl, 0);
	return error == SSL_ERROR_WANT_WRITE ? SSL_ERROR_SSL : error;
}

/* Decrypts records until 'bytes' is full or none is left. Returns SSL_get_error() of the last
 * attempt.
 */
static int read_records(struct tls_stream *stream, uint8_t *bytes, size_t size, size_t *done)
{
	const bool is_batched = stream->given_size > 0;
	size_t count;

	if (!is_batched)
		forget_errors();
	for (; *done < size; *done += count) {
		if (stream->is_drained && stream->given_size == 0 && !SSL_has_pending(stream->ssl))
			return SSL_ERROR_WANT_READ;
		if (!SSL_read_ex(stream->ssl, bytes + *done, size - *done, &count))
			return is_batched ? error_of_batched_read(stream)
					  : SSL_get_error(stream->ssl, 0);
	}
	return SSL_ERROR_NONE;
}

void tls_stream_give(struct tls_stream *stream, const uint8_t *bytes, size_t size, bool is_drained)
{
	stream->given = bytes;
	stream->given_size = size;
	stream->is_drained = is_drained;
}

ssize_t tls_stream_read(struct tls_stream *stream, void *bytes, size_t size)
{
	size_t done = 0;
	int error;

	stream->has_more = false;
	if (!stream->is_open || stream->has_ended)
		return 0;
	/* A batched read takes no more, because the caller may lack the memory to hold it. */
	stream->receives_left = stream->given_size > 0 ? 0 : RECEIVES_MAX;
	stream->key_updates = 0;
	stream->is_drained &= stream->given_size > 0;
	error = read_records(stream, bytes, size, &done);
	stream->has_ended |= error == SSL_ERROR_ZERO_RETURN;
	stream->read_awaits_write = error == SSL_ERROR_WANT_WRITE;
	if (error == SSL_ERROR_SSL || error == SSL_ERROR_SYSCALL ||
	    (stream->given_size > 0 && !stream->has_ended) ||
	    stream->key_updates > TLS_STREAM_KEY_UPDATES_MAX) {
		stream->is_open = false;
		return fail_with(EPROTO);
	}
	if (done == 0 && stream->has_ended)
		return 0;
	stream->has_more = done == size || stream->has_ended ||
			   (!stream->is_drained && !stream->read_awaits_write);
	return done > 0 ? (ssize_t)done : fail_with(EAGAIN);
}

/* Returns how many of the bytes OpenSSL has taken. */
static size_t write_records(const struct tls_stream *stream, const uint8_t *bytes, size_t size)
{
	size_t done = 0, count;

	while (done < size && SSL_write_ex(stream->ssl, bytes + done, size - done, &count))
		done += count;
	return done;
}

ssize_t tls_stream_write(struct tls_stream *stream, const void *bytes, size_t size)
{
	size_t done = 0;

	if (!stream->is_open || stream->has_write_failed)
		return fail_with(EPIPE);
	if (stream->unsent_size > 0) {
		const ssize_t sent =
			send(stream->fd, bytes, MIN(size, stream->unsent_size), SEND_FLAGS);

		done = (size_t)MAX(sent, 0);
		stream->unsent_size -= done;
		if (stream->unsent_size > 0)
			return sent;
	}
	forget_errors();
	done += write_records(stream, (const uint8_t *)bytes + done, size - done);
	if (done < size && SSL_get_error(stream->ssl, 0) != SSL_ERROR_WANT_WRITE) {
		stream->has_write_failed = true;
		return fail_with(EPIPE);
	}
	stream->has_more |= stream->read_awaits_write && done > 0;
	return done > 0 ? (ssize_t)done : fail_with(EAGAIN);
}

size_t tls_stream_encrypt(struct tls_stream *stream, const void *bytes, size_t size,
			  uint8_t *records, size_t room)
{
	if (!stream->is_open || stream->unsent_size > 0 || stream->read_awaits_write ||
	    room < size + GROWTH_MAX)
		return 0;
	stream->records = records;
	stream->records_room = room;
	stream->is_open = write_records(stream, bytes, size) == size;
	stream->records = NULL;
	return stream->is_open ? stream->unsent_size : 0;
}

void tls_stream_note_sent(struct tls_stream *stream, size_t size)
{
	assert(size <= stream->unsent_size);
	stream->unsent_size -= size;
}

bool tls_stream_has_more(const struct tls_stream *stream)
{
	return stream->has_more;
}

/* Frees idle buffers, and returns the bytes that the stream still takes. It checks the read state,
 * because OpenSSL before 3.0.14 would free the buffer of a record of which only the header has
 * come.
 */
size_t tls_stream_shrink(struct tls_stream *stream)
{
	if (SSL_has_pending(stream->ssl) || strcmp(SSL_rstate_string(stream->ssl), "RH") != 0 ||
	    !SSL_free_buffers(stream->ssl))
		return TLS_STREAM_SIZE_MAX;
	return STATE_SIZE + (SSL_get0_peer_certificate(stream->ssl) ? CERTIFICATE_SIZE : 0);
}

/* ---- the client ---- */

static const ASN1_STRING *first_of_type(const GENERAL_NAMES *names, int wanted)
{
	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		int type;
		const void *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

		if (type == wanted)
			return value;
	}
	return NULL;
}

static struct user_proof proof_of_alternative_name(const X509 *certificate)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	const ASN1_STRING *name = first_of_type(names, GEN_URI);
	struct user_proof proof = { USER_BY_NOTHING, { 0 } };

	if (!name)
		name = first_of_type(names, GEN_DNS);
	if (name)
		proof = user_proof_of_alternative_name(ASN1_STRING_get0_data(name),
						       (size_t)ASN1_STRING_length(name));
	GENERAL_NAMES_free(names);
	return proof;
}

struct user_proof tls_stream_proof(const struct tls_stream *stream)
{
	const X509 *certificate = SSL_get0_peer_certificate(stream->ssl);
	struct user_proof proof = { USER_BY_NOTHING, { 0 } };
	const X509_NAME *subject;
	unsigned char *name;
	int at, size;

	if (!certificate || SSL_get_verify_result(stream->ssl) != X509_V_OK)
		return proof;
	subject = X509_get_subject_name(certificate);
	at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	if (at < 0)
		return proof_of_alternative_name(certificate);
	if (X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
		return proof;
	size = ASN1_STRING_to_UTF8(&name,
				   X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	if (size < 0)
		return proof;
	proof = user_proof_of(USER_BY_CERTIFICATE, name, (size_t)size);
	OPENSSL_free(name);
	return proof;
}
