/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends any requests in Redis' protocol to one server, with the keys that a file lists.
 *
 * Usage: resp_load ADDRESS PORT FILE CLIENTS SIZE RATE SECONDS WORD...
 *
 *      FILE      has a key in each line. No two clients use the same key.
 *      RATE      is the number of requests a second. With 0, no client pauses.
 *      SECONDS   is the time of the run. With 0, it ends when each key was used.
 *      WORD...   are the commands of a request, and these words have a meaning:
 *
 *          KEY...   the client's present key, followed by the rest of the word
 *          VALUE    SIZE bytes, which differ each time
 *          ;        ends a command
 *          NEXT     ends a command, and takes the next key, as the end of the request does
 *          THEN     ends a command, and waits for all replies
 *
 * It prints the number of requests. It fails at an error, at a redirection, at the number 0, and at
 * a value that is missing or has another size.
 */
#include <arpa/inet.h>
#include <err.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define CLIENTS_MAX 64u
#define KEYS_MAX 65536u
#define VALUE_SIZE_MAX (1u << 20)
#define PATIENCE_MS 20000
#define FIRST_WORD 8
#define NS_PER_S UINT64_C(1000000000)

struct client {
	FILE *out;
	/* This is the next word to send, or NULL between two requests. */
	char **word;
	uint32_t key;
	bool has_used_all_keys;
	/* So many replies and elements of arrays have not begun to arrive. */
	long awaited;
	/* So many bytes of a value are still to arrive. */
	size_t value_left;
	size_t line_size;
	char line[256];
	char output[2 * VALUE_SIZE_MAX];
};

struct load {
	char **words;
	uint32_t client_count, key_count, size, rate;
	uint64_t began_ns, duration_ns, requests, stamp;
	struct pollfd sockets[CLIENTS_MAX];
	struct client clients[CLIENTS_MAX];
	char keys[KEYS_MAX][64];
	char value[VALUE_SIZE_MAX], input[VALUE_SIZE_MAX];
};

static uint64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

static void write_word(struct load *load, struct client *client, const char *word)
{
	const char *key = strncmp(word, "KEY", 3) == 0 ? load->keys[client->key] : "";

	if (strcmp(word, "VALUE") == 0) {
		load->stamp++;
		memcpy(load->value, &load->stamp, sizeof(load->stamp));
		fprintf(client->out, "$%u\r\n", load->size);
		fwrite(load->value, 1, load->size, client->out);
		fputs("\r\n", client->out);
		return;
	}
	word += key[0] ? 3 : 0;
	fprintf(client->out, "$%zu\r\n%s%s\r\n", strlen(key) + strlen(word), key, word);
}

static bool ends_command(const char *word)
{
	return !word || !strcmp(word, ";") || !strcmp(word, "NEXT") || !strcmp(word, "THEN");
}

static void take_next_key(const struct load *load, struct client *client)
{
	client->key += load->client_count;
	if (client->key < load->key_count)
		return;
	client->key %= load->client_count;
	client->has_used_all_keys = true;
}

static void send_commands(struct load *load, struct client *client)
{
	const char *end;

	do {
		int count = 0;

		while (!ends_command(client->word[count]))
			count++;
		fprintf(client->out, "*%d\r\n", count);
		while (count-- > 0)
			write_word(load, client, *client->word++);
		client->awaited++;
		end = *client->word;
		client->word = end ? client->word + 1 : NULL;
		if (!end || strcmp(end, "NEXT") == 0)
			take_next_key(load, client);
	} while (end && strcmp(end, "THEN") != 0);
	if (fflush(client->out) != 0)
		err(1, "cannot send");
}

/* Returns false if the client has made its last request. */
static bool begin_request(struct load *load, struct client *client)
{
	const uint64_t due_ns =
		load->rate ? load->began_ns + load->requests * NS_PER_S / load->rate : now_ns();
	const struct timespec due = { (time_t)(due_ns / NS_PER_S), (long)(due_ns % NS_PER_S) };

	if (load->duration_ns ? load->requests > 0 && due_ns >= load->began_ns + load->duration_ns
			      : client->has_used_all_keys)
		return false;
	if (load->rate)
		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
	load->requests++;
	client->word = load->words;
	return true;
}

static void take_line(const struct load *load, struct client *client)
{
	const char kind = client->line[0];
	const long number = strtol(client->line + 1, NULL, 10);

	if (!strchr("+:*$", kind) || (kind == '$' && number != load->size) ||
	    (kind == ':' && number == 0))
		errx(1, "the server answers %.*s", (int)client->line_size, client->line);
	client->awaited += (kind == '*' ? number : 0) - 1;
	client->value_left = kind == '$' ? load->size + 2 : 0;
	client->line_size = 0;
}

static void receive(struct load *load, struct client *client)
{
	const ssize_t size = read(fileno(client->out), load->input, sizeof(load->input));

	if (size <= 0)
		errx(1, "the server has closed a connection");
	for (size_t at = 0; at < (size_t)size;) {
		const size_t skipped = MIN(client->value_left, (size_t)size - at);

		at += skipped;
		client->value_left -= skipped;
		if (skipped > 0)
			continue;
		if (client->line_size + 1 < sizeof(client->line))
			client->line[client->line_size++] = load->input[at];
		if (load->input[at++] == '\n')
			take_line(load, client);
	}
}

/* Returns whether a client waits for a reply. */
static bool serve_clients(struct load *load)
{
	bool is_waiting = false;

	for (uint32_t i = 0; i < load->client_count; i++) {
		struct client *client = &load->clients[i];

		if (load->sockets[i].revents)
			receive(load, client);
		if (client->awaited == 0 && client->value_left == 0) {
			if (!client->word && !begin_request(load, client))
				continue;
			send_commands(load, client);
		}
		is_waiting = true;
	}
	return is_waiting;
}

static uint32_t read_number(const char *text, uint32_t most)
{
	char *end;
	const unsigned long number = strtoul(text, &end, 10);

	if (*end || number > most)
		errx(2, "'%s' is no number up to %u", text, most);
	return (uint32_t)number;
}

static void read_keys(struct load *load, const char *path)
{
	FILE *file = fopen(path, "r");

	if (!file)
		err(2, "cannot read %s", path);
	while (load->key_count < KEYS_MAX && fscanf(file, "%63s", load->keys[load->key_count]) == 1)
		load->key_count++;
	fclose(file);
	if (load->key_count < load->client_count)
		errx(2, "%s needs a key for each client", path);
}

static void connect_clients(struct load *load, const char *address, uint16_t port)
{
	struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(port) };

	for (uint32_t i = 0; i < load->client_count; i++) {
		const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
		struct client *client = &load->clients[i];

		if (fd < 0 || inet_pton(AF_INET, address, &to.sin_addr) != 1 ||
		    connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0 ||
		    !(client->out = fdopen(fd, "w")))
			err(1, "cannot connect to %s", address);
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
		setvbuf(client->out, client->output, _IOFBF, sizeof(client->output));
		client->key = i;
		load->sockets[i] = (struct pollfd){ .fd = fd, .events = POLLIN };
	}
}

int main(int argc, char **argv)
{
	static struct load load;

	if (argc <= FIRST_WORD)
		errx(2, "usage: ADDRESS PORT FILE CLIENTS SIZE RATE SECONDS WORD...");
	load.client_count = read_number(argv[4], CLIENTS_MAX);
	load.size = read_number(argv[5], VALUE_SIZE_MAX);
	load.rate = read_number(argv[6], UINT32_MAX);
	load.duration_ns = (uint64_t)(strtod(argv[7], NULL) * 1e9);
	load.words = argv + FIRST_WORD;
	memset(load.value, 'v', load.size);
	read_keys(&load, argv[3]);
	connect_clients(&load, argv[1], (uint16_t)read_number(argv[2], UINT16_MAX));
	load.stamp = load.began_ns = now_ns();
	while (serve_clients(&load)) {
		if (poll(load.sockets, load.client_count, PATIENCE_MS) <= 0)
			errx(1, "%s does not answer", argv[1]);
	}
	printf("%" PRIu64 "\n", load.requests);
	return 0;
}
