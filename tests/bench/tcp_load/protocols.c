/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the requests of each protocol, says which replies they need, and parses those. */
#include <arpa/inet.h>
#include <ctype.h>
#include <err.h>
#include <string.h>

#include "dataplane/client_tls/godwit_tls.h"
#include "tests/bench/tcp_load/load.h"

static void put_text(struct client *client, const char *text)
{
	client_put(client, text, strlen(text));
}

/* Writes a line that ends with a number. With printf(), pipelines would wait for this program. */
static void put_line(struct client *client, const char *start, size_t number)
{
	char text[24] = { [21] = '\r', '\n' }, *at = &text[21];

	do
		*--at = (char)('0' + number % 10);
	while ((number /= 10) > 0);
	put_text(client, start);
	put_text(client, at);
}

static void put_value(struct client *client, const char *start, uint64_t key)
{
	put_line(client, start, client->load->size);
	client_put_value(client, key);
	put_text(client, "\r\n");
}

/* Parses a line of Redis or memcached. One that announces a value ends with its size. */
static size_t parse_line(const char *at, size_t size, struct reply *reply)
{
	const char *end = memchr(at, '\n', size);

	if (!end++)
		return SIZE_MAX;
	size = (size_t)(end - at);
	*reply = (struct reply){ .line = strncmp(at, "$-1", 3) == 0 ? "miss" : at };
	if (reply->line[0] != '$' && strncmp(at, "VALUE ", 6) != 0)
		return size;
	reply->value = end;
	reply->size = (uint32_t)strtoul(*at == '$' ? at + 1 : memrchr(at, ' ', size), NULL, 10);
	return size + reply->size + 2;
}

static void resp_word(struct client *client, const char *word, size_t size)
{
	put_line(client, "$", size);
	client_put(client, word, size);
	put_text(client, "\r\n");
}

static void resp_key(struct client *client, uint64_t key)
{
	char text[KEY_ROOM];

	resp_word(client, text, key_write(client->load, key, text));
}

void resp_command(struct client *client, const char *words, uint64_t key, const char *start)
{
	size_t count = 1;

	for (const char *at = words; *at; at++)
		count += *at == ' ';
	put_line(client, "*", count);
	for (size_t size; count-- > 0; words += size + 1) {
		size = strcspn(words, " ");
		if (size == 3 && memcmp(words, "KEY", 3) == 0)
			resp_key(client, key);
		else if (size == 5 && memcmp(words, "VALUE", 5) == 0)
			put_value(client, "$", key);
		else
			resp_word(client, words, size);
	}
	client_await(client, start, key);
}

void resp_read_slots(const char *line, uint8_t *owners, uint8_t owner)
{
	char *at = memmem(line, strcspn(line, "\n"), "connected", strlen("connected"));

	if (!at)
		return;
	for (at += strlen("connected"); at[0] == ' ' && isdigit((unsigned char)at[1]);) {
		const uint64_t first = strtoul(at + 1, &at, 10);
		const uint64_t last = *at == '-' ? strtoul(at + 1, &at, 10) : first;

		for (uint64_t slot = first; slot <= last && slot < SLOTS; slot++)
			owners[slot] = owner;
	}
}

static void resp_log_in(struct client *client)
{
	put_text(client, "*3\r\n$4\r\nAUTH\r\n");
	resp_word(client, client->load->user, strlen(client->load->user));
	resp_word(client, client->load->secret, strlen(client->load->secret));
	client_await(client, "+OK", 0);
}

static void resp_get(struct client *client, const uint64_t *keys, uint32_t count)
{
	put_line(client, "*", 1 + count);
	put_text(client, count > 1 ? "$4\r\nMGET\r\n" : "$3\r\nGET\r\n");
	if (count > 1)
		client_await(client, "*", 0);
	for (uint32_t i = 0; i < count; i++) {
		resp_key(client, keys[i]);
		client_await(client, keys[i] & KEY_ABSENT ? "miss" : "$", keys[i]);
	}
}

static void resp_set(struct client *client, uint64_t key)
{
	resp_command(client, "SET KEY VALUE", key, "+OK");
}

static void text_log_in(struct client *client)
{
	const struct load *load = client->load;
	char text[512];

	snprintf(text, sizeof(text), "%.200s %s\r\n", load->user, load->secret);
	put_line(client, "set login 0 0 ", strlen(text) - 2);
	put_text(client, text);
	client_await(client, "STORED", 0);
}

static void text_get(struct client *client, const uint64_t *keys, uint32_t count)
{
	char text[KEY_ROOM];

	for (uint32_t i = 0; i < count; i++) {
		put_text(client, i == 0 ? "get " : " ");
		client_put(client, text, key_write(client->load, keys[i], text));
		if (!(keys[i] & KEY_ABSENT))
			client_await(client, "VALUE ", keys[i]);
	}
	put_text(client, "\r\n");
	client_await(client, "END", 0);
}

static void text_set(struct client *client, uint64_t key)
{
	char text[KEY_ROOM];

	put_text(client, "set ");
	client_put(client, text, key_write(client->load, key, text));
	put_value(client, " 0 0 ", key);
	client_await(client, "STORED", key);
}

enum { BINARY_GET = 0, BINARY_SET = 1, BINARY_SASL_AUTH = 0x21, BINARY_REQUEST = 0x80 };

struct binary_header {
	uint8_t magic, opcode;
	uint16_t key_size;
	uint8_t extras_size, type;
	uint16_t status;
	uint32_t body_size, opaque;
	uint64_t cas;
};

/* Writes a request up to its value. */
static void binary_begin(struct client *client, uint8_t opcode, const char *key, size_t value_size)
{
	struct binary_header header = { .magic = BINARY_REQUEST, .opcode = opcode };
	const uint64_t flags_and_ttl = 0;

	header.key_size = htons((uint16_t)strlen(key));
	header.extras_size = opcode == BINARY_SET ? sizeof(flags_and_ttl) : 0;
	header.body_size = htonl((uint32_t)(header.extras_size + strlen(key) + value_size));
	client_put(client, &header, sizeof(header));
	client_put(client, &flags_and_ttl, header.extras_size);
	put_text(client, key);
}

static void binary_log_in(struct client *client)
{
	const struct load *load = client->load;
	char text[512];
	const int size =
		snprintf(text, sizeof(text), "%c%.200s%c%s", 0, load->user, 0, load->secret);

	binary_begin(client, BINARY_SASL_AUTH, "PLAIN", (size_t)size);
	client_put(client, text, (size_t)size);
	client_await(client, "ok", 0);
}

static void binary_get(struct client *client, const uint64_t *keys, uint32_t count)
{
	char text[KEY_ROOM];

	for (uint32_t i = 0; i < count; i++) {
		key_write(client->load, keys[i], text);
		binary_begin(client, BINARY_GET, text, 0);
		client_await(client, keys[i] & KEY_ABSENT ? "miss" : "ok", keys[i]);
	}
}

static void binary_set(struct client *client, uint64_t key)
{
	char text[KEY_ROOM];

	key_write(client->load, key, text);
	binary_begin(client, BINARY_SET, text, client->load->size);
	client_put_value(client, key);
	client_await(client, "ok", key);
}

static size_t binary_parse(const char *at, size_t size, struct reply *reply)
{
	struct binary_header header;

	if (size < sizeof(header))
		return SIZE_MAX;
	memcpy(&header, at, sizeof(header));
	*reply = (struct reply){ "ok", NULL, ntohl(header.body_size) - header.extras_size };
	if (header.status != 0)
		reply->line = ntohs(header.status) == 1 ? "miss" : "an error";
	else if (header.opcode == BINARY_GET)
		reply->value = at + sizeof(header) + header.extras_size;
	return sizeof(header) + ntohl(header.body_size);
}

static void library_expect(enum godwit_status status, enum godwit_status expected)
{
	if (status != expected)
		errx(1, "libgodwit answers unexpectedly: %s", godwit_status_text(status));
}

static void library_get(struct client *client, const uint64_t *keys, uint32_t count)
{
	struct godwit_result results[BATCH_MAX];
	struct godwit_key names[BATCH_MAX] = { 0 };
	char text[BATCH_MAX][KEY_ROOM];

	for (uint32_t i = 0; i < count; i++) {
		const size_t size = key_write(client->load, keys[i], text[i]);

		names[i] = (struct godwit_key){ text[i], size };
	}
	godwit_get_many(client->handle, names, count, results);
	for (uint32_t i = 0; i < count; i++) {
		const struct reply reply = { "ok", results[i].value, results[i].value_size };

		library_expect(results[i].status,
			       keys[i] & KEY_ABSENT ? GODWIT_NOT_FOUND : GODWIT_OK);
		if (results[i].status == GODWIT_OK)
			reply_check(client->load,
				    &(struct awaited){ .start = "ok", .key = keys[i] }, reply);
	}
}

static void library_set(struct client *client, uint64_t key)
{
	char text[KEY_ROOM];

	client_put_value(client, key);
	library_expect(godwit_set(client->handle, text, key_write(client->load, key, text),
				  client->out.bytes, client->out.size, GODWIT_NO_TTL, NULL),
		       GODWIT_OK);
	client->out.size = 0;
}

/* The handle opens a session at its first request to each node, which is not to be timed. */
void library_open(struct client *client, const char *server)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit_login login = GODWIT_LOGIN_INIT;
	uint64_t keys[BATCH_MAX];

	options.timeout_ms = PATIENCE_S * 1000;
	login.admin = client->load->admin;
	login.ca_file = client->load->ca_file;
	login.secret = client->load->secret;
	if (godwit_tls_create(&client->security, &login) != GODWIT_OK)
		errx(2, "libgodwit needs --admin and a login: %s",
		     godwit_tls_error(client->security));
	library_expect(godwit_open_sealed(&client->handle, server, &options, client->security),
		       GODWIT_OK);
	for (uint32_t i = 0; i < BATCH_MAX; i++)
		keys[i] = KEY_ABSENT + i;
	library_get(client, keys, BATCH_MAX);
}

const struct protocol *protocol_named(const char *name)
{
	static const struct protocol protocols[] = {
		{ "resp", SOCK_STREAM, resp_log_in, resp_get, resp_set, parse_line },
		{ "text", SOCK_STREAM, text_log_in, text_get, text_set, parse_line },
		{ "udp", SOCK_DGRAM, text_log_in, text_get, text_set, parse_line },
		{ "binary", SOCK_STREAM, binary_log_in, binary_get, binary_set, binary_parse },
		{ "library", 0, NULL, library_get, library_set, NULL },
	};

	for (size_t i = 0; i < sizeof(protocols) / sizeof(protocols[0]); i++) {
		if (strcmp(name, protocols[i].name) == 0)
			return &protocols[i];
	}
	errx(2, "there is no protocol '%s'; --help lists them", name);
}
