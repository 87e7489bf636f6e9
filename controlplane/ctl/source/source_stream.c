/* SPDX-License-Identifier: BSD-3-Clause */
/* The socket's own time-outs end every wait. OpenSSL's BIO hides whether there is TLS. */
#include "controlplane/ctl/source/source_stream.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/transfer.h"
#include "controlplane/util/tls_context.h"
#include "dataplane/wire/wire_node_address.h"

#define PIECE_SIZE 16384

void source_stream_close(struct source_stream *stream)
{
	BIO_free_all(stream->bio);
	if (stream->input)
		evbuffer_free(stream->input);
	if (stream->output)
		evbuffer_free(stream->output);
	stream->bio = NULL;
	stream->input = stream->output = NULL;
	ERR_clear_error();
}

bool source_stream_fail(struct source_stream *stream, const char *format, ...)
{
	char address[SOURCE_HOST_SIZE + 8], *problem = stream->access->problem;
	const int size = snprintf(
		problem, SOURCE_PROBLEM_SIZE,
		"%s: ", node_address_join(stream->host, stream->port, address, sizeof(address)));
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(problem + size, SOURCE_PROBLEM_SIZE - (size_t)size, format, arguments);
	va_end(arguments);
	stream->access->is_broken = false;
	source_stream_close(stream);
	return false;
}

static const char *find_reason(void)
{
	const char *of_tls = ERR_reason_error_string(ERR_peek_error());

	if (errno == EAGAIN || errno == EINPROGRESS)
		return "no answer within --timeout";
	return of_tls ?: errno ? strerror(errno) : "it has closed the connection";
}

static bool fail_as_broken(struct source_stream *stream, const char *what, const char *advice)
{
	source_stream_fail(stream, "%s%s%s", what, find_reason(), advice);
	stream->access->is_broken = true;
	return false;
}

static bool fail_to_talk(struct source_stream *stream)
{
	const char *advice =
		stream->access->tls
			? "; check that this port has TLS, and whether it demands --from-cert-file"
			: "; check the URL's scheme, which ends in s for a port with TLS";

	return fail_as_broken(stream, "", stream->access->has_answered ? "" : advice);
}

static BIO *connect_to(const struct addrinfo *to, uint32_t timeout_ms)
{
	const struct timeval timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000L };
	const int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
	BIO *bio = NULL;

	if (fd < 0)
		return NULL;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) == 0 &&
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0 &&
	    connect(fd, to->ai_addr, to->ai_addrlen) == 0)
		bio = BIO_new_socket(fd, BIO_CLOSE);
	if (!bio)
		close(fd);
	return bio;
}

/* SSL_set_verify() cannot remove a callback, so this one replaces the check of names. */
static int keep_verdict(int is_good, X509_STORE_CTX *store)
{
	(void)store;
	return is_good;
}

static bool shake_hands(struct source_stream *stream)
{
	BIO *filter = BIO_new_ssl(stream->access->tls, 1);
	SSL *ssl = NULL;
	bool is_done;

	if (!filter)
		return source_stream_fail(stream, "out of memory");
	stream->bio = BIO_push(filter, stream->bio);
	BIO_get_ssl(filter, &ssl);
	if (!tls_expect_host(ssl, stream->name) || !tls_expect_host(ssl, stream->host) ||
	    !tls_expect_host(ssl, stream->access->url.host))
		return source_stream_fail(stream, "cannot prepare TLS");
	if (stream->access->accepts_any_name) {
		SSL_set1_host(ssl, NULL);
		SSL_set_verify(ssl, SSL_VERIFY_PEER, keep_verdict);
	}
	errno = 0;
	is_done = BIO_do_handshake(filter) == 1;
	if (SSL_get_verify_result(ssl) == X509_V_ERR_HOSTNAME_MISMATCH)
		return source_stream_fail(stream, "its certificate is for another host: give the "
						  "URL a name that it has, or add --from-any-name");
	if (SSL_get_verify_result(ssl) != X509_V_OK)
		return source_stream_fail(
			stream, "its certificate is not trusted: %s; check --from-ca-file",
			X509_verify_cert_error_string(SSL_get_verify_result(ssl)));
	return is_done || fail_to_talk(stream);
}

static bool connect_to_host(struct source_stream *stream, const char *host)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	struct addrinfo *found;
	char service[8];
	int error;

	snprintf(service, sizeof(service), "%u", stream->port);
	error = getaddrinfo(host, service, &hints, &found);
	if (error != 0)
		return source_stream_fail(stream, "cannot resolve %s: %s", host,
					  gai_strerror(error));
	for (const struct addrinfo *to = found; to && !stream->bio; to = to->ai_next)
		stream->bio = connect_to(to, stream->access->timeout_ms);
	freeaddrinfo(found);
	return stream->bio || fail_as_broken(stream, "cannot connect: ", "");
}

/* A cluster in a private network announces names, because clients cannot reach its addresses. */
bool source_stream_open(struct source_stream *stream)
{
	if (!connect_to_host(stream, stream->host) &&
	    !(stream->name[0] && connect_to_host(stream, stream->name)))
		return false;
	stream->input = evbuffer_new();
	stream->output = evbuffer_new();
	if (!stream->input || !stream->output)
		return source_stream_fail(stream, "out of memory");
	return !stream->access->tls || shake_hands(stream);
}

/* A call on a socket with a time-out fails when the process is suspended and resumed. */
static bool was_suspended(const struct source_stream *stream)
{
	return errno == EINTR && BIO_should_retry(stream->bio) && !command_is_interrupted();
}

bool source_stream_exchange(struct source_stream *stream)
{
	char bytes[PIECE_SIZE];
	int size;

	errno = 0;
	while ((size = (int)evbuffer_copyout(stream->output, bytes, sizeof(bytes))) > 0) {
		size = BIO_write(stream->bio, bytes, size);
		if (size > 0)
			evbuffer_drain(stream->output, (size_t)size);
		else if (!was_suspended(stream))
			return fail_to_talk(stream);
	}
	while ((size = BIO_read(stream->bio, bytes, sizeof(bytes))) <= 0) {
		if (!was_suspended(stream))
			return fail_to_talk(stream);
	}
	stream->access->has_answered = true;
	return evbuffer_add(stream->input, bytes, (size_t)size) == 0 ||
	       source_stream_fail(stream, "out of memory");
}
