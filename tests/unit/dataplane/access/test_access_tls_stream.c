/* SPDX-License-Identifier: BSD-3-Clause */
/* Who gets through a handshake, and how bytes pass afterwards. Both ends are in this thread. */
#include "dataplane/access/access_tls_stream.h"

#include <errno.h>
#include <openssl/err.h>
#include <signal.h>
#include <sys/socket.h>

#include "tests/unit/tls_fixture.h"

static struct tls_fixture fixture;

struct pair {
	int fd;
	struct tls_stream *stream;
	SSL *client;
	const char *failure;
};

static struct pair open_pair(enum pem own, bool admits_anonymous)
{
	struct tls_files files = tls_fixture_files(&fixture, PEM_NODE);
	SSL_CTX *context;
	struct pair pair;
	int fds[2];

	files.admits_anonymous = admits_anonymous;
	context = tls_fixture_context(&fixture, files);
	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	pair = (struct pair){ fds[0], tls_stream_create(context, fds[0]),
			      tls_fixture_client(&fixture, own, fds[1]), NULL };
	SSL_CTX_free(context);
	return pair;
}

static int shake(struct pair *pair)
{
	int result = -EAGAIN;

	for (uint32_t i = 0; i < 5 && result == -EAGAIN; i++) {
		SSL_do_handshake(pair->client);
		result = tls_stream_shake(pair->stream, &pair->failure);
	}
	return result;
}

static void close_pair(struct pair *pair)
{
	tls_stream_destroy(pair->stream);
	close(pair->fd);
	SSL_free(pair->client);
}

static struct pair open_stream(void)
{
	struct pair pair = open_pair(PEM_ANN, false);

	CU_ASSERT_EQUAL_FATAL(shake(&pair), 0);
	return pair;
}

static void only_signed_certificates_get_in(void)
{
	static const struct {
		enum pem own;
		bool admits_anonymous;
		int result;
	} rows[] = { { PEM_ANN, false, 0 },
		     { PEM_COUNT, false, -EPROTO },
		     { PEM_COUNT, true, 0 },
		     { PEM_STRANGER, false, -EPROTO },
		     { PEM_STRANGER, true, -EPROTO } };

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct pair pair = open_pair(rows[i].own, rows[i].admits_anonymous);

		CU_ASSERT_EQUAL(shake(&pair), rows[i].result);
		CU_ASSERT(rows[i].result == 0 ||
			  (pair.failure && strstr(pair.failure, "certificate")));
		close_pair(&pair);
	}
}

static void older_versions_and_clear_text_are_refused(void)
{
	struct pair pair = open_pair(PEM_ANN, false);

	SSL_set_min_proto_version(pair.client, TLS1_2_VERSION);
	SSL_set_max_proto_version(pair.client, TLS1_2_VERSION);
	CU_ASSERT_EQUAL(shake(&pair), -EPROTO);
	close_pair(&pair);
	pair = open_pair(PEM_ANN, false);
	CU_ASSERT_EQUAL(write(SSL_get_fd(pair.client), "get key\r\n", 9), 9);
	CU_ASSERT_EQUAL(tls_stream_shake(pair.stream, &pair.failure), -EPROTO);
	close_pair(&pair);
}

static void a_read_tells_what_it_leaves_behind(void)
{
	struct pair pair = open_stream();
	char bytes[16];

	CU_ASSERT(tls_stream_read(pair.stream, bytes, 16) == -1 && errno == EAGAIN);
	CU_ASSERT_FALSE(tls_stream_has_more(pair.stream));
	CU_ASSERT(SSL_write(pair.client, "abcd", 4) == 4 && SSL_write(pair.client, "ef", 2) == 2);
	CU_ASSERT_EQUAL(tls_stream_read(pair.stream, bytes, 3), 3);
	CU_ASSERT_TRUE(tls_stream_has_more(pair.stream));
	CU_ASSERT_EQUAL(tls_stream_read(pair.stream, bytes + 3, 13), 3);
	CU_ASSERT_FALSE(tls_stream_has_more(pair.stream));
	CU_ASSERT_EQUAL(memcmp(bytes, "abcdef", 6), 0);
	close_pair(&pair);
}

static void a_client_that_has_closed_its_direction_gets_its_reply(void)
{
	struct pair pair = open_stream();
	char bytes[16];

	CU_ASSERT_EQUAL(SSL_write(pair.client, "ask", 3), 3);
	shutdown(SSL_get_fd(pair.client), SHUT_WR);
	CU_ASSERT_EQUAL(tls_stream_read(pair.stream, bytes, 16), 3);
	CU_ASSERT_EQUAL(tls_stream_read(pair.stream, bytes, 16), 0);
	CU_ASSERT_EQUAL(tls_stream_write(pair.stream, "reply", 5), 5);
	CU_ASSERT_EQUAL(SSL_read(pair.client, bytes, 16), 5);
	close_pair(&pair);
}

static void a_full_socket_loses_no_byte(void)
{
	enum { SIZE = 2 << 20 };
	static uint8_t sent[SIZE], heard[SIZE];
	struct pair pair = open_stream();
	size_t sent_size = 0, heard_size = 0, count;
	uint32_t turns = 0;
	uint64_t seed = 1;

	for (size_t i = 0; i < SIZE; i++)
		sent[i] = (uint8_t)unit_random(&seed);
	for (; heard_size < SIZE && turns < SIZE / 100; turns++) {
		ssize_t taken = tls_stream_write(pair.stream, sent + sent_size, SIZE - sent_size);

		sent_size += taken > 0 ? (size_t)taken : 0;
		if (SSL_read_ex(pair.client, heard + heard_size, SIZE - heard_size, &count))
			heard_size += count;
	}
	CU_ASSERT(turns > 1 && heard_size == SIZE && memcmp(sent, heard, SIZE) == 0);
	close_pair(&pair);
}

/* Reads up to 'room' bytes as a batch does, and changes the last one by 'damage'. Another connection has left an error. */
static ssize_t read_batched(const struct pair *pair, size_t room, uint8_t damage)
{
	static uint8_t received[64], bytes[TLS_STREAM_SIZE_MAX];
	const ssize_t size = read(pair->fd, received, room);

	CU_ASSERT_FATAL(size > 0);
	received[size - 1] ^= damage;
	ERR_raise(ERR_LIB_SSL, SSL_R_BAD_LENGTH);
	tls_stream_give(pair->stream, received, (size_t)size, true);
	return tls_stream_read(pair->stream, bytes, sizeof(bytes));
}

/* The socket cuts a request and its reply at each byte. The reply begins with a change of keys. */
static void a_batch_may_end_within_a_record(void)
{
	static uint8_t bytes[TLS_STREAM_SIZE_MAX];
	struct pair pair = open_stream();

	for (size_t cut = 1, size; cut < 52; cut++) {
		SSL_key_update(pair.client, SSL_KEY_UPDATE_REQUESTED);
		CU_ASSERT_EQUAL(SSL_write(pair.client, "ask", 3), 3);
		CU_ASSERT(read_batched(&pair, cut, 0) == -1 && errno == EAGAIN);
		CU_ASSERT_EQUAL(read_batched(&pair, 64, 0), 3);
		size = tls_stream_encrypt(pair.stream, "one", 3, bytes, sizeof(bytes));
		CU_ASSERT_FATAL(size > cut);
		tls_stream_note_sent(pair.stream, (size_t)write(pair.fd, bytes, cut));
		strcpy((char *)bytes + size, "two");
		size += 3 - cut;
		CU_ASSERT_EQUAL(tls_stream_write(pair.stream, bytes + cut, size), (ssize_t)size);
		CU_ASSERT(SSL_read(pair.client, bytes, 9) == 3 && memcmp(bytes, "one", 3) == 0);
		CU_ASSERT(SSL_read(pair.client, bytes, 9) == 3 && memcmp(bytes, "two", 3) == 0);
	}
	CU_ASSERT_EQUAL(SSL_write(pair.client, "ask", 3), 3);
	CU_ASSERT(read_batched(&pair, 64, 1) == -1 && errno == EPROTO);
	CU_ASSERT_EQUAL(tls_stream_encrypt(pair.stream, "one", 3, bytes, sizeof(bytes)), 0);
	close_pair(&pair);
}

static ssize_t read_after_key_updates(uint32_t count)
{
	struct pair pair = open_stream();
	char bytes[16];
	ssize_t result;

	for (uint32_t i = 0; i < count; i++)
		CU_ASSERT(SSL_key_update(pair.client, SSL_KEY_UPDATE_REQUESTED) &&
			  SSL_do_handshake(pair.client) == 1);
	CU_ASSERT_EQUAL(SSL_write(pair.client, "ask", 3), 3);
	result = tls_stream_read(pair.stream, bytes, 16);
	close_pair(&pair);
	return result;
}

static void changes_of_keys_are_limited(void)
{
	CU_ASSERT_EQUAL(read_after_key_updates(1), 3);
	CU_ASSERT_EQUAL(read_after_key_updates(TLS_STREAM_KEY_UPDATES_MAX + 1), -1);
}

static int load(struct tls_files files)
{
	SSL_CTX *context = NULL;
	int result =
		tls_context_create(&context, &files, 60000, fixture.error, sizeof(fixture.error));

	SSL_CTX_free(context);
	return result;
}

static void unusable_files_are_named(void)
{
	struct tls_files files = tls_fixture_files(&fixture, PEM_NODE);
	FILE *chain;

	files.key.path = fixture.paths[PEM_ANN];
	CU_ASSERT(load(files) == -EINVAL && strstr(fixture.error, "does not belong"));
	files.key.path = "/dev/null";
	CU_ASSERT(load(files) == -EINVAL && strstr(fixture.error, "key: /dev/null: expected"));
	files.certificate.path = "/nonexistent";
	CU_ASSERT(load(files) == -ENOENT && strstr(fixture.error, "certificate: cannot read"));
	chain = fopen(fixture.paths[PEM_STRANGER], "a");
	CU_ASSERT_PTR_NOT_NULL_FATAL(chain);
	fputs("-----BEGIN CERTIFICATE-----\nMIIB\n", chain);
	fclose(chain);
	CU_ASSERT(load(tls_fixture_files(&fixture, PEM_STRANGER)) == -EINVAL &&
		  strstr(fixture.error, "whole certificates"));
	chain = fopen(fixture.paths[PEM_STRANGER], "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(chain);
	fwrite(u"\ufeff-----BEGIN", 2, 11, chain);
	fclose(chain);
	CU_ASSERT(load(tls_fixture_files(&fixture, PEM_STRANGER)) == -EINVAL &&
		  strstr(fixture.error, "line 1: the line is not text in UTF-8"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_signed_certificates_get_in),
		UNIT_TEST(older_versions_and_clear_text_are_refused),
		UNIT_TEST(a_read_tells_what_it_leaves_behind),
		UNIT_TEST(a_client_that_has_closed_its_direction_gets_its_reply),
		UNIT_TEST(a_full_socket_loses_no_byte),
		UNIT_TEST(a_batch_may_end_within_a_record),
		UNIT_TEST(changes_of_keys_are_limited),
		UNIT_TEST(unusable_files_are_named),
		{ NULL, NULL },
	};
	int code;

	signal(SIGPIPE, SIG_IGN);
	tls_fixture_init(&fixture);
	code = unit_run("access_tls_stream", tests);
	tls_fixture_fini(&fixture);
	return code;
}
