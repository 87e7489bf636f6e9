/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads or writes values of one size as an application does: each client is a thread that waits for its reply. It compares each value
 * that it reads, and ends at the first failure. The first 8 bytes differ with each write, and are
 * not compared.
 *
 * Usage: sized_load resp|resp-wait|memcached|library get|set SIZE BATCH KEYS CLIENTS SECONDS ADDRESS PREFIX [ADDRESS PREFIX]...
 *
 *      resp-wait   Redis' protocol, with a WAIT for one replica behind each SET
 *      BATCH       keys of one get; a set has one
 *      KEYS        keys for each prefix. A key is the prefix and 12 digits, as those of valkey-benchmark are
 *      SECONDS     with 0, the clients of each address use each key once
 *      ADDRESS     of a server with the usual ports. Each gets CLIENTS clients
 *
 * Prints the number of requests, and their mean time, as one line of JSON.
 */
#include <arpa/inet.h>
#include <err.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/client/godwit.h"

#define BATCH_MAX 64u
#define CLIENTS_MAX 256u
#define KEY_ROOM 64u
#define LINE_ROOM 256u
#define VALUE_SIZE_MAX (16u << 20)
#define PATIENCE_S 20
#define FIRST_ADDRESS 8 /* among the arguments */

struct client;

struct way {
	const char *name;
	uint16_t tcp_port; /* 0: it uses libgodwit */
	void (*get)(struct client *client);
	void (*set)(struct client *client);
};

struct load {
	const struct way *way;
	bool is_writing;
	uint32_t size, batch, keys, clients;
	double seconds;
	char *value;
	pthread_barrier_t connected;
};

struct client {
	struct load *load;
	const char *address, *prefix;
	uint32_t number; /* among those of its address */
	pthread_t thread;
	struct godwit *handle;
	FILE *in, *out;
	char *value; /* as it was read; the buffers of the streams follow it */
	char *written;
	char keys[BATCH_MAX][KEY_ROOM];
	uint64_t requests;
	double seconds;
};

static double now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void *allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (!memory)
		err(1, "calloc");
	return memory;
}

static void check_value(const struct client *client, const void *value, size_t size)
{
	const size_t stamp = MIN(size, sizeof(double));

	if (size != client->load->size ||
	    memcmp((const char *)value + stamp, client->load->value + stamp, size - stamp) != 0)
		errx(1, "%s sent a wrong value", client->address);
}

/* ---- TCP ---- */

/* The buffers hold a whole request or value, so that each takes one system call. */
static FILE *open_stream(int fd, const char *mode, char *buffer, size_t size)
{
	FILE *stream = fdopen(fd, mode);

	if (!stream || setvbuf(stream, buffer, _IOFBF, size) != 0)
		err(1, "fdopen");
	return stream;
}

static void connect_by_tcp(struct client *client)
{
	const struct load *load = client->load;
	const struct timeval patience = { .tv_sec = PATIENCE_S };
	struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(load->way->tcp_port) };
	const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
	const size_t room = load->size + BATCH_MAX * LINE_ROOM;

	if (fd < 0 || inet_pton(AF_INET, client->address, &to.sin_addr) != 1 ||
	    connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0)
		err(1, "cannot connect to %s", client->address);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	client->value = allocate(3 * room);
	client->in = open_stream(fd, "r", client->value + room, room);
	client->out = open_stream(dup(fd), "w", client->value + 2 * room, room);
}

/* Sends what was written, and reads a line that has to begin with 'start'. */
static void expect(struct client *client, const char *start)
{
	char line[LINE_ROOM];

	if (fflush(client->out) != 0 || !fgets(line, sizeof(line), client->in))
		errx(1, "%s does not answer", client->address);
	if (strncmp(line, start, strlen(start)) != 0 || strncmp(line, "$-1", 3) == 0)
		errx(1, "%s answers %s", client->address, line);
}

static void expect_values(struct client *client, const char *start)
{
	for (uint32_t i = 0; i < client->load->batch; i++) {
		expect(client, start);
		check_value(client, client->value,
			    fread(client->value, 1, client->load->size, client->in));
		expect(client, "\r\n");
	}
}

static void write_value(struct client *client)
{
	fprintf(client->out, "%u\r\n", client->load->size);
	fwrite(client->written, 1, client->load->size, client->out);
	fputs("\r\n", client->out);
}

static void write_command(struct client *client, const char *name, uint32_t words)
{
	fprintf(client->out, "*%u\r\n$%zu\r\n%s\r\n", words, strlen(name), name);
	for (uint32_t i = 0; i < client->load->batch; i++)
		fprintf(client->out, "$%zu\r\n%s\r\n", strlen(client->keys[i]), client->keys[i]);
}

static void get_by_resp(struct client *client)
{
	const uint32_t batch = client->load->batch;

	write_command(client, batch > 1 ? "MGET" : "GET", 1 + batch);
	if (batch > 1)
		expect(client, "*");
	expect_values(client, "$");
}

static void set_before(struct client *client, const char *next_command)
{
	write_command(client, "SET", 3);
	fputc('$', client->out);
	write_value(client);
	fputs(next_command, client->out);
	expect(client, "+OK");
}

static void set_by_resp(struct client *client)
{
	set_before(client, "");
}

static void set_and_wait(struct client *client)
{
	set_before(client, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
	expect(client, ":1");
}

static void get_by_memcached(struct client *client)
{
	fputs("get", client->out);
	for (uint32_t i = 0; i < client->load->batch; i++)
		fprintf(client->out, " %s", client->keys[i]);
	fputs("\r\n", client->out);
	expect_values(client, "VALUE ");
	expect(client, "END");
}

static void set_by_memcached(struct client *client)
{
	fprintf(client->out, "set %s 0 0 ", client->keys[0]);
	write_value(client);
	expect(client, "STORED");
}

/* ---- libgodwit ---- */

static void check_status(const struct client *client, enum godwit_status status)
{
	if (status != GODWIT_OK)
		errx(1, "%s: %s", client->address, godwit_status_text(status));
}

/* The handle opens a session at its first request to each node, which is not to be timed. */
static void open_handle(struct client *client)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit_result results[BATCH_MAX];
	struct godwit_key keys[BATCH_MAX];

	options.timeout_ms = PATIENCE_S * 1000;
	check_status(client, godwit_open(&client->handle, client->address, &options));
	for (uint32_t i = 0; i < BATCH_MAX; i++)
		keys[i] = (struct godwit_key){ client->keys[0], i + 1 };
	godwit_get_many(client->handle, keys, BATCH_MAX, results);
}

static void get_by_library(struct client *client)
{
	struct godwit_result results[BATCH_MAX];
	struct godwit_key keys[BATCH_MAX] = { 0 };
	const uint32_t batch = client->load->batch;

	for (uint32_t i = 0; i < batch; i++)
		keys[i] = (struct godwit_key){ client->keys[i], strlen(client->keys[i]) };
	godwit_get_many(client->handle, keys, batch, results);
	for (uint32_t i = 0; i < batch; i++) {
		check_status(client, results[i].status);
		check_value(client, results[i].value, results[i].value_size);
	}
}

static void set_by_library(struct client *client)
{
	check_status(client, godwit_set(client->handle, client->keys[0], strlen(client->keys[0]),
					client->written, client->load->size, GODWIT_NO_TTL, NULL));
}

/* ---- the run ---- */

static const struct way ways[] = {
	{ "resp", 6379, get_by_resp, set_by_resp },
	{ "resp-wait", 6379, get_by_resp, set_and_wait },
	{ "memcached", 11211, get_by_memcached, set_by_memcached },
	{ "library", 0, get_by_library, set_by_library },
};

/* Each client begins at its own share of the keys, and goes through all in a circle. */
static void *run_client(void *context)
{
	struct client *client = context;
	struct load *load = client->load;
	uint64_t next = (uint64_t)load->keys * client->number / load->clients;
	const uint64_t end = (uint64_t)load->keys * (client->number + 1) / load->clients;
	double began;

	if (load->way->tcp_port)
		connect_by_tcp(client);
	else
		open_handle(client);
	client->written = memcpy(allocate(load->size), load->value, load->size);
	pthread_barrier_wait(&load->connected);
	began = now_s();
	while (load->seconds > 0 ? client->seconds < load->seconds : next < end) {
		const double stamp = began + client->seconds;

		memcpy(client->written, &stamp, MIN(load->size, sizeof(stamp)));
		for (uint32_t i = 0; i < load->batch; i++)
			snprintf(client->keys[i], KEY_ROOM, "%.40s%012" PRIu64, client->prefix,
				 next++ % load->keys);
		(load->is_writing ? load->way->set : load->way->get)(client);
		client->requests++;
		client->seconds = now_s() - began;
	}
	if (client->in) {
		fclose(client->in);
		fclose(client->out);
	}
	free(client->written);
	godwit_close(client->handle);
	return NULL;
}

static uint32_t read_number(const char *text, uint32_t most)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	if (*end || number == 0 || number > most)
		errx(2, "'%s' is no number from 1 to %u", text, most);
	return (uint32_t)number;
}

static void read_load(struct load *load, char **argv)
{
	for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
		if (strcmp(argv[1], ways[i].name) == 0)
			load->way = &ways[i];
	}
	load->is_writing = strcmp(argv[2], "set") == 0;
	if (!load->way || (!load->is_writing && strcmp(argv[2], "get") != 0))
		errx(2, "there is no load '%s %s'", argv[1], argv[2]);
	load->size = read_number(argv[3], VALUE_SIZE_MAX);
	load->batch = read_number(argv[4], load->is_writing ? 1 : BATCH_MAX);
	load->keys = read_number(argv[5], UINT32_MAX);
	load->clients = read_number(argv[6], CLIENTS_MAX);
	load->seconds = strtod(argv[7], NULL);
	load->value = allocate(load->size);
	for (uint32_t i = 0; i < load->size; i++)
		load->value[i] = (char)(i * 2654435761u >> 24);
}

int main(int argc, char **argv)
{
	struct load load = { 0 };
	struct client *clients;
	uint64_t requests = 0;
	double seconds = 0;
	uint32_t count;

	if (argc <= FIRST_ADDRESS || (argc - FIRST_ADDRESS) % 2 != 0)
		errx(2, "usage: WAY get|set SIZE BATCH KEYS CLIENTS SECONDS ADDRESS PREFIX...");
	read_load(&load, argv);
	count = load.clients * (uint32_t)(argc - FIRST_ADDRESS) / 2;
	clients = allocate(count * sizeof(*clients));
	pthread_barrier_init(&load.connected, NULL, count);
	for (uint32_t i = 0; i < count; i++) {
		char **target = &argv[FIRST_ADDRESS + i / load.clients * 2];

		clients[i] = (struct client){ .load = &load,
					      .address = target[0],
					      .prefix = target[1],
					      .number = i % load.clients };
		if (pthread_create(&clients[i].thread, NULL, run_client, &clients[i]) != 0)
			errx(1, "cannot start a thread");
	}
	for (uint32_t i = 0; i < count; i++) {
		pthread_join(clients[i].thread, NULL);
		requests += clients[i].requests;
		seconds += clients[i].seconds;
		free(clients[i].value);
	}
	printf("{\"requests\": %" PRIu64 ", \"mean_us\": %.1f}\n", requests,
	       seconds * 1e6 / (double)requests);
	free(clients);
	free(load.value);
	return 0;
}
