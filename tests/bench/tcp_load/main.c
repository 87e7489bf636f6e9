/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the arguments of tcp_load, which loads servers of Redis' or memcached's protocols. */
#include <err.h>
#include <signal.h>
#include <string.h>

#include "dataplane/loadgen/bench_argument.h"
#include "dataplane/loadgen/value_pattern.h"
#include "tests/bench/tcp_load/load.h"

static const char usage[] =
	"usage: tcp_load OPTION... TURN...\n"
	"A turn is 'fill', which stores each key, or a number of seconds. Each prints a line of\n"
	"JSON. '-' reads turns from the input, and 'steps' acts as godwit-bench --steps.\n"
	"An error, a wrong value and an unplanned miss end the run; 'steps' counts them.\n"
	"  --server IP:PORT    gets a thread, clients and a share of the keys; repeat it\n"
	"  --protocol NAME     resp; memcached's text, binary or udp; library for libgodwit\n"
	"  --ca-file FILE      use TLS\n"
	"  --secret-file FILE  log in as --user NAME (app); libgodwit does at --admin IP:PORT\n"
	"  --clients N         connections for each --server (1)\n"
	"  --keys N            keys (10000), which have 16 bytes behind --prefix TEXT\n"
	"  --size N            bytes of a value (32)\n"
	"  --batch N           keys of a read (1)\n"
	"  --depth N           requests of a pipeline (1)\n"
	"  --writes N          percent of the requests that write (0)\n"
	"  --misses N          percent of the reads that ask for an absent key (0)\n"
	"  --rate N            most requests a second\n"
	"  --pid N             count this process's CPU time in cost_us; repeat it\n"
	"  --cluster 1         resp: ask each server only for keys of its own slots\n"
	"  --wait 1            resp: send WAIT for one replica after writes\n"
	"  --command WORDS     resp: send this, with KEY and VALUE replaced; repeat it for a\n"
	"                      request of several commands\n"
	"  --one-key 1         all clients send their --command for the same key\n"
	"  --overdue-ms N      steps: count the answers that take longer as overdue (1000)";

uint64_t clock_read_ns(clockid_t clock)
{
	struct timespec now;

	if (clock_gettime(clock, &now) != 0)
		errx(1, "a server has ended");
	return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

void *allocate(size_t size)
{
	void *memory = calloc(1, size);

	if (!memory)
		err(1, "calloc");
	return memory;
}

static double number_of(const char *name, const char *text, double min, double max)
{
	char error[256];
	const struct bench_argument argument = { name, error, sizeof(error) };
	double number = 0;

	if (!bench_argument_number(&argument, text, min, max, &number))
		errx(2, "%s", error);
	return number;
}

static void read_option(struct load *load, const char *name, const char *value)
{
	const struct option {
		const char *name, **text;
		/* Beside a text, this counts how often the option was given. */
		uint32_t *number, min, max;
	} options[] = {
		{ "server", &load->servers[load->server_count], &load->server_count, 0, 0 },
		{ "command", &load->commands[load->command_count], &load->command_count, 0, 0 },
		{ "pid", &load->pids[load->pid_count], &load->pid_count, 0, 0 },
		{ "protocol", .text = &load->protocol_name },
		{ "ca-file", .text = &load->ca_file },
		{ "secret-file", .text = &load->secret_file },
		{ "user", .text = &load->user },
		{ "admin", .text = &load->admin },
		{ "prefix", .text = &load->prefix },
		{ "clients", NULL, &load->clients, 1, 1024 },
		{ "keys", NULL, &load->keys, 1, 1u << 28 },
		{ "size", NULL, &load->size, 16, 16u << 20 },
		{ "batch", NULL, &load->batch, 1, BATCH_MAX },
		{ "depth", NULL, &load->depth, 1, 10000 },
		{ "writes", NULL, &load->writes, 0, 100 },
		{ "misses", NULL, &load->misses, 0, 100 },
		{ "rate", NULL, &load->rate, 0, UINT32_MAX },
		{ "cluster", NULL, &load->is_cluster, 0, 1 },
		{ "one-key", NULL, &load->has_one_key, 0, 1 },
		{ "overdue-ms", NULL, &load->overdue_ms, 1, 1000000 },
		{ "wait", NULL, &load->waits, 0, 1 },
		{ 0 },
	}, *option = options;

	while (option->name && strcmp(name, option->name) != 0)
		option++;
	if (!option->name || !value)
		errx(2, "%s", usage);
	if (option->text)
		*option->text = value;
	else
		*option->number = (uint32_t)number_of(name, value, option->min, option->max);
	if (option->text && option->number && ++*option->number == LIST_MAX)
		errx(2, "--%s is given too often", name);
}

static void prepare_security(struct load *load)
{
	if (load->secret_file) {
		FILE *file = fopen(load->secret_file, "r");

		if (!file || fscanf(file, "%255s", load->secret) != 1)
			errx(2, "cannot read a secret from %s", load->secret_file);
		fclose(file);
	}
	if (!load->ca_file)
		return;
	load->tls = SSL_CTX_new(TLS_client_method());
	if (!load->tls || !SSL_CTX_load_verify_file(load->tls, load->ca_file))
		errx(2, "cannot read a CA from %s", load->ca_file);
	SSL_CTX_set_verify(load->tls, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_read_ahead(load->tls, 1);
	/* A client's buffer may grow while a write waits for the socket. */
	SSL_CTX_set_mode(load->tls, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
}

static void prepare(struct load *load)
{
	load->protocol = protocol_named(load->protocol_name);
	if (load->protocol != protocol_named("resp") &&
	    (load->is_cluster || load->waits || load->command_count))
		errx(2, "--cluster, --wait and --command need Redis' protocol");
	if (load->has_one_key && !load->command_count)
		errx(2, "--one-key needs --command");
	if (!load->protocol->socket_type && load->clients > 1)
		errx(2, "each client of libgodwit needs a thread: repeat --server instead");
	if (strlen(load->prefix) > KEY_ROOM / 2 || strchr(load->prefix, '{'))
		errx(2, "--prefix has at most %u bytes, and no hash tag", KEY_ROOM / 2);
	for (uint32_t i = 0; i < load->pid_count; i++) {
		if (clock_getcpuclockid((pid_t)number_of("pid", load->pids[i], 1, INT32_MAX),
					&load->cpu_clocks[i]) != 0)
			errx(2, "there is no process %s", load->pids[i]);
	}
	load->has_tags = load->is_cluster && load->batch > 1;
	load->pattern = allocate(load->size);
	value_pattern_write((uint8_t *)load->pattern, load->size, 0, 0);
	prepare_security(load);
}

static void run_turn(struct load *load, const char *turn)
{
	groups_run(load, strcmp(turn, "fill") == 0 ? 0 : number_of("seconds", turn, 0.001, 86400));
}

int main(int argc, char **argv)
{
	static struct load load = { .protocol_name = "resp", .user = "app", .prefix = "" };
	char turn[32];
	int at = 1;

	load.clients = load.batch = load.depth = 1;
	load.keys = 10000;
	load.size = 32;
	load.overdue_ms = 1000;
	for (; at < argc && strncmp(argv[at], "--", 2) == 0; at += 2)
		read_option(&load, argv[at] + 2, argv[at + 1]);
	if (at == argc || load.server_count == 0)
		errx(2, "%s", usage);
	prepare(&load);
	signal(SIGPIPE, SIG_IGN);
	if (strcmp(argv[at], "steps") == 0) {
		steps_run(&load);
		return 0;
	}
	groups_open(&load);
	for (; at < argc && strcmp(argv[at], "-") != 0; at++)
		run_turn(&load, argv[at]);
	while (at < argc && scanf("%31s", turn) == 1)
		run_turn(&load, turn);
	return 0;
}
