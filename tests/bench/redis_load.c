/* SPDX-License-Identifier: BSD-3-Clause */
/* godwit-bench --steps --verify for a cluster of two Redis or Valkey servers on this host: the same
 * keys and values, GETs at planned times, one pipelined connection to each server.
 *
 * Usage: redis_load PORT PORT KEYS VALUE_SIZE
 *
 * It stores the keys, takes the steps pause, rate and mark, and reads every key at the end of its
 * input. It follows MOVED and ASK, which count as NOT_OWNER.
 */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/loadgen/arrival.h"
#include "dataplane/loadgen/bench_argument.h"
#include "dataplane/loadgen/bench_step.h"
#include "dataplane/loadgen/clock.h"
#include "dataplane/loadgen/value_pattern.h"

#define SERVERS 2u
#define SLOTS 16384u
#define KEY_SIZE 16u
#define VALUE_SIZE_MAX 4096u
#define WAITING_MAX 32768u /* commands without answer, of both connections */
#define ALL_KEYS_WINDOW 256u
#define BUFFER_SIZE (4u << 20)
#define COMMAND_SIZE_MAX (VALUE_SIZE_MAX + 128u)
#define TIMEOUT_SECONDS 1.0
#define SILENCE_SECONDS_MAX 30.0
#define REST_NS_MAX 1000000u

enum command_kind { COMMAND_GET, COMMAND_SET, COMMAND_ASKING };

struct command {
	enum command_kind kind;
	uint64_t key;
	uint64_t planned; /* ticks */
};

struct connection {
	int fd;
	uint32_t head, tail; /* of 'waiting': all ever sent, and answered */
	size_t in_size, out_size;
	struct command waiting[2 * WAITING_MAX]; /* each may come with an ASKING */
	char in[BUFFER_SIZE], out[BUFFER_SIZE];
};

struct load {
	struct clock_rate clock;
	uint64_t keys;
	uint32_t value_size;
	uint32_t waiting;
	uint64_t heard_at, told_at; /* ticks */
	struct tally *tally;
	struct rng rng;
	uint8_t owners[SLOTS];
	struct connection connections[SERVERS];
};

/* CRC-16/XMODEM of the key, which has no hash tag. */
static uint32_t slot_of(uint64_t key)
{
	uint8_t text[KEY_SIZE];
	uint32_t crc = 0;

	operation_key_write(text, KEY_SIZE, KEY_SPACE_PLAIN, key);
	for (uint32_t i = 0; i < KEY_SIZE; i++) {
		crc ^= (uint32_t)text[i] << 8;
		for (unsigned bit = 0; bit < 8; bit++)
			crc = crc & 0x8000 ? crc << 1 ^ 0x1021 : crc << 1;
	}
	return crc % SLOTS;
}

static void put(struct load *load, uint32_t server, struct command command)
{
	struct connection *to = &load->connections[server];
	char *at = to->out + to->out_size;

	if (to->out_size + COMMAND_SIZE_MAX > BUFFER_SIZE)
		errx(1, "server %u does not read its commands", server + 1);
	if (command.kind == COMMAND_ASKING) {
		at = stpcpy(at, "*1\r\n$6\r\nASKING");
	} else {
		at = stpcpy(at, command.kind == COMMAND_GET ? "*2\r\n$3\r\nGET\r\n$16\r\n"
							    : "*3\r\n$3\r\nSET\r\n$16\r\n");
		operation_key_write((uint8_t *)at, KEY_SIZE, KEY_SPACE_PLAIN, command.key);
		at += KEY_SIZE;
	}
	if (command.kind == COMMAND_SET) {
		at += sprintf(at, "\r\n$%u\r\n", load->value_size);
		value_pattern_write((uint8_t *)at, load->value_size, command.key, 1);
		at += load->value_size;
	}
	to->out_size = (size_t)(stpcpy(at, "\r\n") - to->out);
	to->waiting[to->head++ % (2 * WAITING_MAX)] = command;
	load->waiting++;
}

static void ask_owner(struct load *load, struct command command)
{
	put(load, load->owners[slot_of(command.key)], command);
}

/* Of two servers, a redirect can only name the other one. False when 'line' is none. */
static bool follow(struct load *load, uint32_t server, struct command command, const char *line)
{
	uint32_t other = 1 - server;

	if (strncmp(line, "-MOVED ", 7) == 0)
		load->owners[slot_of(command.key)] = (uint8_t)other;
	else if (strncmp(line, "-ASK ", 5) == 0)
		put(load, other, (struct command){ .kind = COMMAND_ASKING });
	else
		return false;
	put(load, other, command);
	load->tally->put_off++;
	load->tally->not_owner++;
	return true;
}

/* 'value' is NULL unless 'line' announces one. */
static void take(struct load *load, uint32_t server, struct command command, const char *line,
		 const char *value, uint32_t size)
{
	uint64_t waited = clock_now() - command.planned;
	struct tally *tally = load->tally;

	if (command.kind == COMMAND_ASKING)
		return;
	if (waited < clock_ticks(&load->clock, SILENCE_SECONDS_MAX) &&
	    follow(load, server, command, line))
		return;
	if (command.kind == COMMAND_SET && line[0] != '+')
		errx(1, "a SET is answered %.*s", (int)strcspn(line, "\r"), line);
	histogram_record(&tally->latency[OPERATION_GET], clock_ns(&load->clock, waited), 1);
	if (line[0] == '-')
		tally->statuses[OPERATION_GET][WIRE_UNAVAILABLE]++;
	if (line[0] != '$')
		return;
	tally->checked++;
	if (!value)
		tally->missing++;
	else if (!value_pattern_matches((const uint8_t *)value, size, command.key, load->value_size,
					load->value_size))
		tally->wrong++;
}

/* Takes the answer at 'at'; returns the byte behind it, or NULL when it is not whole yet. */
static const char *take_answer(struct load *load, uint32_t server, const char *at, const char *end)
{
	struct connection *from = &load->connections[server];
	const char *next = memchr(at, '\n', (size_t)(end - at));
	long size = next && *at == '$' ? strtol(at + 1, NULL, 10) : -1;

	if (!next++ || (size >= 0 && end - next - 2 < size))
		return NULL;
	if (from->tail == from->head)
		errx(1, "server %u answers more than it was asked", server + 1);
	load->waiting--;
	take(load, server, from->waiting[from->tail++ % (2 * WAITING_MAX)], at,
	     size >= 0 ? next : NULL, (uint32_t)size);
	return size >= 0 ? next + size + 2 : next;
}

static void receive(struct load *load, uint32_t server)
{
	struct connection *from = &load->connections[server];
	ssize_t size =
		recv(from->fd, from->in + from->in_size, BUFFER_SIZE - from->in_size, MSG_DONTWAIT);
	const char *at = from->in, *end, *next;

	if (size <= 0)
		errx(1, "server %u has closed the connection", server + 1);
	end = from->in + from->in_size + size;
	while ((next = take_answer(load, server, at, end)) != NULL)
		at = next;
	from->in_size = (size_t)(end - at);
	memmove(from->in, at, from->in_size);
	load->heard_at = clock_now();
}

static void flush(struct connection *to)
{
	ssize_t sent =
		to->out_size ? send(to->fd, to->out, to->out_size, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;

	if (sent < 0 && errno != EAGAIN)
		err(1, "cannot send");
	if (sent <= 0)
		return;
	to->out_size -= (size_t)sent;
	memmove(to->out, to->out + sent, to->out_size);
}

/* Sends, and sleeps until answers come or 'ns' are over. Returns whether 'input' is readable. */
static bool turn(struct load *load, int input, uint64_t ns)
{
	const struct timespec time = { .tv_nsec = (long)(ns < REST_NS_MAX ? ns : REST_NS_MAX) };
	struct pollfd polled[SERVERS + 1] = { [SERVERS] = { .fd = input, .events = POLLIN } };

	for (uint32_t i = 0; i < SERVERS; i++) {
		flush(&load->connections[i]);
		polled[i] = (struct pollfd){ .fd = load->connections[i].fd, .events = POLLIN };
	}
	ppoll(polled, SERVERS + 1, &time, NULL);
	for (uint32_t i = 0; i < SERVERS; i++) {
		if (polled[i].revents)
			receive(load, i);
	}
	if (load->waiting == 0)
		load->heard_at = clock_now();
	else if (clock_now() - load->heard_at > clock_ticks(&load->clock, SILENCE_SECONDS_MAX))
		errx(1, "no answer for %.0f seconds", SILENCE_SECONDS_MAX);
	return polled[SERVERS].revents != 0;
}

static void tell(struct load *load)
{
	uint64_t now = clock_now();

	if (load->tally &&
	    !step_write(stdout, load->tally, clock_seconds(&load->clock, now - load->told_at),
			(uint64_t)(TIMEOUT_SECONDS * 1e9)))
		err(1, "cannot write the figures of a step");
	free(load->tally);
	load->tally = tally_create();
	load->told_at = now;
	if (!load->tally)
		errx(1, "no memory");
}

static void ask_all_keys(struct load *load, enum command_kind kind)
{
	for (uint64_t key = 0; key < load->keys || load->waiting > 0;) {
		while (key < load->keys && load->waiting < ALL_KEYS_WINDOW)
			ask_owner(load, (struct command){ kind, key++, clock_now() });
		turn(load, -1, REST_NS_MAX);
	}
	tell(load);
}

/* Asks what is planned up to 'until' (ticks). Returns the nanoseconds from then to the next. */
static uint64_t ask_planned(struct load *load, struct arrival *arrival, uint64_t until)
{
	for (; arrival_peek(arrival) <= until; arrival_advance(arrival)) {
		if (load->waiting >= WAITING_MAX)
			return REST_NS_MAX;
		ask_owner(load, (struct command){ COMMAND_GET, rng_below(&load->rng, load->keys),
						  arrival_peek(arrival) });
	}
	return clock_ns(&load->clock, arrival_peek(arrival) - until);
}

/* The load of 'step', until another step asks for a different one, which is returned. */
static struct step run_step(struct load *load, struct step_reader *reader, struct step step)
{
	bool asks = step.kind == STEP_RATE;
	struct step next = { STEP_NONE, 0 };
	struct arrival arrival;
	char error[256];
	uint64_t until;

	arrival_init(&arrival, clock_now(),
		     load->clock.ticks_per_second / (asks ? step.ops_per_second : 1), 1, 0);
	while (next.kind == STEP_NONE || next.kind == STEP_MARK) {
		uint64_t ns = asks ? ask_planned(load, &arrival, clock_now()) : REST_NS_MAX;

		if (!turn(load, reader->fd, ns))
			continue;
		next = step_read(reader, error, sizeof(error));
		if (next.kind == STEP_MARK)
			tell(load);
	}
	if (next.kind == STEP_WRONG || next.kind == STEP_PEAK)
		errx(2, "%s", next.kind == STEP_PEAK ? "there is no closed loop" : error);
	for (until = clock_now(); load->waiting > 0 || (asks && arrival_peek(&arrival) <= until);)
		turn(load, -1, asks ? ask_planned(load, &arrival, until) : REST_NS_MAX);
	tell(load);
	return next;
}

static uint32_t number_of(const char *name, const char *text, uint32_t min, uint32_t max)
{
	char error[256];
	const struct bench_argument argument = { name, error, sizeof(error) };
	uint32_t number = 0;

	if (!bench_argument_u32(&argument, text, min, max, &number))
		errx(2, "%s", error);
	return number;
}

static int connect_to(uint32_t port)
{
	const struct sockaddr_in address = { .sin_family = AF_INET,
					     .sin_port = htons((uint16_t)port),
					     .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	const int on = 1;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		err(1, "cannot connect to port %u", port);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	return fd;
}

int main(int argc, char **argv)
{
	static struct load load;
	struct step_reader reader = { .fd = STDIN_FILENO };

	if (argc != 5)
		errx(2, "usage: redis_load PORT PORT KEYS VALUE_SIZE");
	load.keys = number_of("keys", argv[3], 1, UINT32_MAX);
	load.value_size = number_of("value-size", argv[4], 1, VALUE_SIZE_MAX);
	for (uint32_t i = 0; i < SERVERS; i++)
		load.connections[i].fd = connect_to(number_of("port", argv[1 + i], 1, UINT16_MAX));
	clock_rate_measure(&load.clock);
	rng_init(&load.rng, 1, 0);
	load.heard_at = clock_now();
	tell(&load);
	ask_all_keys(&load, COMMAND_SET);
	for (struct step step = { STEP_PAUSE, 0 }; step.kind != STEP_END;)
		step = run_step(&load, &reader, step);
	ask_all_keys(&load, COMMAND_GET);
	return 0;
}
