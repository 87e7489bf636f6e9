/* SPDX-License-Identifier: BSD-3-Clause */
/* Submits requests to libgodwit at a rate that does not depend on the answers, and counts their
 * outcomes. One thread serves all handles, which log in and have the default options.
 */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/client_tls/godwit_tls.h"
#include "dataplane/loadgen/arrival.h"

#define HANDLES_MAX 3000u
#define KEYS 4000u
#define VALUE_SIZE 1000u
#define WRITES_PERCENT 10u
/* The loop sleeps this long in each turn, to leave the CPUs to the nodes. */
#define TURN_US 500u
#define SECOND_US 1000000u

static const char usage[] = "usage: bench_overload SERVER ADMIN CA_FILE SECRET_FILE HANDLES -\n"
			    "Each line of the input is a turn, which prints a line of JSON:\n"
			    "  fill                       stores each key\n"
			    "  pending N WARM_S SECONDS   keeps N requests pending\n"
			    "  rate N WARM_S SECONDS      submits N requests a second";

struct handle {
	struct godwit *client;
	uint64_t due_us;
};

/* 'offered' and 'good' cover the measured time. The writes cover the whole turn, with the start of
 * the load and the requests that are pending at its end.
 */
struct tally {
	uint64_t offered, good, writes_confirmed, writes_unknown;
};

struct bench {
	struct handle handles[HANDLES_MAX];
	uint32_t handle_count;
	int poller;
	struct rng rng;
	uint64_t now_us, measure_from_us, until_us;
	uint64_t pending;
	struct tally tally;
};

static void read_clock(struct bench *bench)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	bench->now_us = (uint64_t)now.tv_sec * SECOND_US + (uint64_t)now.tv_nsec / 1000;
}

static bool is_measured(const struct bench *bench)
{
	return bench->now_us >= bench->measure_from_us && bench->now_us < bench->until_us;
}

static void take_result(void *context, const struct godwit_result *result)
{
	struct bench *bench = context;

	bench->pending--;
	bench->tally.good += result->status == GODWIT_OK && is_measured(bench);
	if (result->status != GODWIT_OK && result->status != GODWIT_TIMEOUT &&
	    result->status != GODWIT_UNKNOWN && result->status != GODWIT_RETRY &&
	    result->status != GODWIT_NO_SERVER && result->status != GODWIT_UNAVAILABLE)
		errx(1, "libgodwit answers unexpectedly: %s", godwit_status_text(result->status));
}

static void take_write(void *context, const struct godwit_result *result)
{
	struct bench *bench = context;

	bench->tally.writes_confirmed += result->status == GODWIT_OK;
	bench->tally.writes_unknown += result->status == GODWIT_UNKNOWN;
	take_result(context, result);
}

static void submit(struct bench *bench, uint32_t key, bool is_write)
{
	static const uint8_t value[VALUE_SIZE];
	struct handle *handle = &bench->handles[rng_next(&bench->rng) % bench->handle_count];
	struct godwit_operation operation = { .opcode = GODWIT_OP_GET,
					      .key = &key,
					      .key_size = sizeof(key) };
	enum godwit_status status;

	if (is_write) {
		operation.opcode = GODWIT_OP_SET;
		operation.value = value;
		operation.value_size = sizeof(value);
	}
	status = godwit_submit(handle->client, &operation, is_write ? take_write : take_result,
			       bench);
	if (status != GODWIT_OK && status != GODWIT_BUSY)
		errx(1, "cannot submit: %s", godwit_status_text(status));
	handle->due_us = 0;
	bench->pending += status == GODWIT_OK;
	bench->tally.offered += is_measured(bench);
}

static void submit_any(struct bench *bench)
{
	const bool is_write = rng_next(&bench->rng) % 100 < WRITES_PERCENT;

	submit(bench, (uint32_t)(rng_next(&bench->rng) % KEYS), is_write);
}

static void serve_handles(struct bench *bench)
{
	struct epoll_event events[HANDLES_MAX];
	const int count = epoll_wait(bench->poller, events, HANDLES_MAX, 0);

	for (int i = 0; i < count; i++)
		bench->handles[events[i].data.u32].due_us = 0;
	for (uint32_t i = 0; i < bench->handle_count; i++) {
		struct handle *handle = &bench->handles[i];
		int timeout_ms;

		if (handle->due_us > bench->now_us)
			continue;
		godwit_process(handle->client);
		timeout_ms = godwit_timeout_ms(handle->client);
		handle->due_us =
			timeout_ms < 0 ? UINT64_MAX : bench->now_us + (uint64_t)timeout_ms * 1000;
	}
	usleep(TURN_US);
	read_clock(bench);
}

static void fill(struct bench *bench)
{
	/* With many handles, this also gives nearly each one a session with each node. */
	for (uint32_t i = 0; i < KEYS + 16 * bench->handle_count; i++) {
		submit(bench, i % KEYS, true);
		while (bench->pending >= 64)
			serve_handles(bench);
	}
}

static void keep_pending(struct bench *bench, uint64_t count)
{
	while (bench->now_us < bench->until_us) {
		for (uint64_t i = bench->pending; i < count; i++)
			submit_any(bench);
		serve_handles(bench);
	}
}

static void offer(struct bench *bench, double rate)
{
	struct arrival arrival;

	arrival_init(&arrival, bench->now_us, SECOND_US / rate, bench->now_us, 0);
	while (bench->now_us < bench->until_us) {
		for (; arrival_peek(&arrival) <= bench->now_us; arrival_advance(&arrival))
			submit_any(bench);
		serve_handles(bench);
	}
}

static void run_turn(struct bench *bench, char *line)
{
	char *at = line + strcspn(line, " ");
	const double number = strtod(at, &at), warm_s = strtod(at, &at), seconds = strtod(at, &at);
	const bool is_timed = number >= 1 && warm_s >= 0 && seconds > 0;

	read_clock(bench);
	bench->tally = (struct tally){ 0 };
	bench->measure_from_us = bench->now_us + (uint64_t)(warm_s * SECOND_US);
	bench->until_us = bench->measure_from_us + (uint64_t)(seconds * SECOND_US);
	if (strcmp(line, "fill\n") == 0)
		fill(bench);
	else if (is_timed && strncmp(line, "pending ", 8) == 0)
		keep_pending(bench, (uint64_t)number);
	else if (is_timed && strncmp(line, "rate ", 5) == 0)
		offer(bench, number);
	else
		errx(2, "%s", usage);
	while (bench->pending > 0)
		serve_handles(bench);
	printf("{\"offered\": %" PRIu64 ", \"good\": %" PRIu64 ", \"writes_confirmed\": %" PRIu64
	       ", \"writes_unknown\": %" PRIu64 "}\n",
	       bench->tally.offered, bench->tally.good, bench->tally.writes_confirmed,
	       bench->tally.writes_unknown);
	fflush(stdout);
}

static void open_handles(struct bench *bench, const char *server, const struct godwit_login *login)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 ||
	    setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max }) != 0)
		err(1, "cannot raise the limit of open files");
	bench->poller = epoll_create1(0);
	for (uint32_t i = 0; i < bench->handle_count; i++) {
		struct epoll_event event = { .events = EPOLLIN, .data.u32 = i };
		struct godwit **client = &bench->handles[i].client;
		struct godwit_security *security;
		enum godwit_status status = godwit_tls_create(&security, login);

		if (status == GODWIT_OK)
			status = godwit_open_sealed(client, server, NULL, security);
		if (status != GODWIT_OK)
			errx(1, "cannot open a handle: %s; %s", godwit_status_text(status),
			     godwit_tls_error(security));
		if (epoll_ctl(bench->poller, EPOLL_CTL_ADD, godwit_fd(*client), &event) != 0)
			err(1, "epoll_ctl");
	}
}

int main(int argc, char **argv)
{
	static struct bench bench;
	struct godwit_login login = GODWIT_LOGIN_INIT;
	char secret[256], line[128];
	FILE *file;

	if (argc == 7)
		bench.handle_count = (uint32_t)strtoul(argv[5], NULL, 10);
	if (bench.handle_count == 0 || bench.handle_count > HANDLES_MAX)
		errx(2, "%s", usage);
	file = fopen(argv[4], "r");
	if (!file || fscanf(file, "%255s", secret) != 1)
		errx(2, "cannot read a secret from %s", argv[4]);
	fclose(file);
	login.admin = argv[2];
	login.ca_file = argv[3];
	login.secret = secret;
	rng_init(&bench.rng, 1, 0);
	open_handles(&bench, argv[1], &login);
	while (fgets(line, sizeof(line), stdin))
		run_turn(&bench, line);
	return 0;
}
