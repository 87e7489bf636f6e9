/* SPDX-License-Identifier: BSD-3-Clause */
/* The C application of scripts/benchmark/applications.py, which describes its arguments and turns.
 *
 * Debian 12's hiredis knows neither TLS nor clusters. So hiredis formats the commands and parses the
 * replies, and this file routes them by slot, over one connection of OpenSSL for each primary.
 */
#include <err.h>
#include <hiredis/hiredis.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/client_tls/godwit_tls.h"
#include "dataplane/wire/wire_slot.h"

#define KEY_COUNT 3000u
#define KEY_SIZE 16u
#define VALUE_SIZE 100u
#define STAMP_AT (VALUE_SIZE - sizeof(uint64_t))
#define PATIENCE_S 20
/* The clock is read once for so many calls. */
#define CALLS_PER_CHECK 50

struct connection {
	char address[64];
	BIO *stream;
	redisReader *reader;
};

struct application {
	/* This is NULL with hiredis. */
	struct godwit *handle;
	struct connection *by_slot[WIRE_SLOT_COUNT];
	struct connection connections[WIRE_SLOT_COUNT];
	/* Each value begins with its key. */
	char values[KEY_COUNT][VALUE_SIZE];
};

/* Sends what one of hiredis' functions has formatted, and frees it. */
static void transmit(struct connection *connection, char *command, int size)
{
	if (size < 0 || BIO_write(connection->stream, command, size) != size)
		errx(1, "cannot send to %s", connection->address);
	redisFreeCommand(command);
}

/* Returns the next reply, which must have this type. The caller frees it. */
static redisReply *receive(struct connection *connection, int type)
{
	redisReply *reply = NULL;
	char bytes[16384];

	while (redisReaderGetReply(connection->reader, (void **)&reply) == REDIS_OK && !reply) {
		const int size = BIO_read(connection->stream, bytes, sizeof(bytes));

		if (size <= 0)
			errx(1, "%s has closed the connection", connection->address);
		redisReaderFeed(connection->reader, bytes, (size_t)size);
	}
	if (!reply || reply->type != type)
		errx(1, "%s answers unexpectedly: %s", connection->address,
		     reply && reply->str ? reply->str : "no text");
	return reply;
}

static void receive_ok(struct connection *connection)
{
	redisReply *reply = receive(connection, REDIS_REPLY_STATUS);

	if (strcmp(reply->str, "OK") != 0)
		errx(1, "%s answers %s", connection->address, reply->str);
	freeReplyObject(reply);
}

/* Returns the connection to 'address', which it opens if there is none yet. */
static struct connection *connection_to(struct application *application, const char *address,
					SSL_CTX *tls, const char *secret)
{
	struct connection *connection = application->connections;
	char *command;
	int size;

	for (; connection->stream; connection++) {
		if (strcmp(connection->address, address) == 0)
			return connection;
	}
	snprintf(connection->address, sizeof(connection->address), "%s", address);
	connection->reader = redisReaderCreate();
	connection->stream = BIO_new_ssl_connect(tls);
	if (!connection->reader || !connection->stream ||
	    BIO_set_conn_hostname(connection->stream, connection->address) != 1 ||
	    BIO_set_conn_mode(connection->stream, BIO_SOCK_NODELAY) != 1 ||
	    BIO_do_handshake(connection->stream) != 1)
		errx(1, "cannot connect to %s with TLS", address);
	size = redisFormatCommand(&command, "AUTH app %s", secret);
	transmit(connection, command, size);
	receive_ok(connection);
	return connection;
}

static void open_hiredis(struct application *application, const char *server,
			 const struct godwit_login *login)
{
	SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
	struct connection *connection;
	char *command, address[64];
	const int size = redisFormatCommand(&command, "CLUSTER SLOTS");
	redisReply *ranges;

	if (!tls || !SSL_CTX_load_verify_file(tls, login->ca_file))
		errx(2, "cannot read a CA from %s", login->ca_file);
	SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_read_ahead(tls, 1);
	connection = connection_to(application, server, tls, login->secret);
	transmit(connection, command, size);
	ranges = receive(connection, REDIS_REPLY_ARRAY);
	for (size_t i = 0; i < ranges->elements; i++) {
		redisReply **range = ranges->element[i]->element, **primary = range[2]->element;

		snprintf(address, sizeof(address), "%s:%lld", primary[0]->str, primary[1]->integer);
		connection = connection_to(application, address, tls, login->secret);
		for (long long slot = range[0]->integer; slot <= range[1]->integer; slot++)
			application->by_slot[slot] = connection;
	}
	freeReplyObject(ranges);
}

static struct connection *primary_of(const struct application *application, const char *key)
{
	struct connection *connection =
		application->by_slot[wire_slot_of((const uint8_t *)key, KEY_SIZE)];

	if (!connection)
		errx(1, "the slot of %s has no primary", key);
	return connection;
}

static void check_status(enum godwit_status status)
{
	if (status != GODWIT_OK)
		errx(1, "libgodwit fails: %s", godwit_status_text(status));
}

static void check_value(const char *expected, const void *found, size_t size)
{
	if (size != VALUE_SIZE || memcmp(found, expected, STAMP_AT) != 0)
		errx(1, "%s has a wrong value", expected);
}

static void get(struct application *application, const char *value)
{
	struct connection *connection;
	struct godwit_result result;
	redisReply *reply;
	char *command;
	int size;

	if (application->handle) {
		check_status(godwit_get(application->handle, value, KEY_SIZE, &result));
		check_value(value, result.value, result.value_size);
		return;
	}
	connection = primary_of(application, value);
	size = redisFormatCommand(&command, "GET %b", value, (size_t)KEY_SIZE);
	transmit(connection, command, size);
	reply = receive(connection, REDIS_REPLY_STRING);
	check_value(value, reply->str, reply->len);
	freeReplyObject(reply);
}

static void set(struct application *application, const char *value, bool waits)
{
	static const char wait[] = "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n";
	struct connection *connection;
	redisReply *reply;
	char *command;
	int size;

	if (application->handle) {
		check_status(godwit_set(application->handle, value, KEY_SIZE, value, VALUE_SIZE,
					GODWIT_NO_TTL, NULL));
		return;
	}
	connection = primary_of(application, value);
	size = redisFormatCommand(&command, "SET %b %b", value, (size_t)KEY_SIZE, value,
				  (size_t)VALUE_SIZE);
	if (waits && size > 0) {
		/* Both commands go into one TLS record. */
		char *grown = realloc(command, (size_t)size + sizeof(wait));

		if (!grown)
			err(1, "realloc");
		command = grown;
		size = (int)(stpcpy(command + size, wait) - command);
	}
	transmit(connection, command, size);
	receive_ok(connection);
	if (!waits)
		return;
	reply = receive(connection, REDIS_REPLY_INTEGER);
	if (reply->integer != 1)
		errx(1, "WAIT answers %lld", reply->integer);
	freeReplyObject(reply);
}

static double seconds_of(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void turn(struct application *application, const char *operation, double seconds)
{
	const bool reads = strcmp(operation, "get") == 0, fills = strcmp(operation, "fill") == 0;
	const bool waits = strcmp(operation, "set_wait") == 0;
	const double end = seconds_of(CLOCK_MONOTONIC) + seconds;
	const double before = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
	uint64_t stamp = (uint64_t)(end * 1e9);
	size_t requests = 0;

	alarm((unsigned int)seconds + 3 * PATIENCE_S);
	while (seconds_of(CLOCK_MONOTONIC) < end || (fills && requests < KEY_COUNT)) {
		for (int i = 0; i < CALLS_PER_CHECK; i++, stamp++) {
			char *value = application->values[requests++ % KEY_COUNT];

			if (reads) {
				get(application, value);
			} else {
				memcpy(value + STAMP_AT, &stamp, sizeof(stamp));
				set(application, value, waits);
			}
		}
	}
	printf("{\"requests\": %zu, \"cpu_us\": %.0f}\n", requests,
	       (seconds_of(CLOCK_PROCESS_CPUTIME_ID) - before) * 1e6);
	fflush(stdout);
	alarm(0);
}

int main(int argc, char **argv)
{
	static struct application application;
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit_login login = GODWIT_LOGIN_INIT;
	char secret[256], operation[16], seconds[32];
	FILE *file = argc == 6 ? fopen(argv[5], "r") : NULL;
	struct godwit_security *security;

	if (!file || fscanf(file, "%255s", secret) != 1)
		errx(2, "usage: bench_application CLIENT SERVER ADMIN CA_FILE SECRET_FILE");
	fclose(file);
	login.admin = argv[3];
	login.ca_file = argv[4];
	login.secret = secret;
	options.timeout_ms = PATIENCE_S * 1000;
	if (strcmp(argv[1], "godwit") == 0) {
		check_status(godwit_tls_create(&security, &login));
		check_status(godwit_open_sealed(&application.handle, argv[2], &options, security));
	} else {
		open_hiredis(&application, argv[2], &login);
	}
	for (unsigned int i = 0; i < KEY_COUNT; i++)
		snprintf(application.values[i], VALUE_SIZE, "key:%012u", i);
	while (scanf("%15s %31s", operation, seconds) == 2)
		turn(&application, operation, strtod(seconds, NULL));
	return 0;
}
