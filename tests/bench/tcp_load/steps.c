/* SPDX-License-Identifier: BSD-3-Clause */
/* Does what godwit-bench --steps --verify does, for a cluster in Redis' protocol: it
 * stores the keys, sends requests at planned times, and reads every key at the end of its input. It
 * follows redirections. A request that fails is counted as such, and not as answered.
 */
#include <err.h>
#include <poll.h>
#include <sys/param.h>

#include "dataplane/loadgen/arrival.h"
#include "dataplane/loadgen/bench_step.h"
#include "tests/bench/tcp_load/load.h"

#define SERVERS_MAX 4u
#define ALL_KEYS_WINDOW 256u
#define REST_NS_MAX 1000000u
#define OVERDUE_NS UINT64_C(1000000000)

struct steps {
	const struct load *load;
	struct tally *tally;
	struct rng rng;
	uint64_t told_ns, answered_ns;
	uint32_t waiting;
	uint8_t owners[SLOTS];
	struct client clients[SERVERS_MAX];
};

static uint64_t now_ns(void)
{
	return clock_read_ns(CLOCK_MONOTONIC);
}

static void ask(struct client *client, struct awaited asked)
{
	resp_command(client, *asked.start == '$' ? "GET KEY" : "SET KEY VALUE", asked.key, NULL);
	client->awaited[(client->head - 1) % AWAITED_MAX] = asked;
}

/* A server need not run before it has keys, or before the first load begins. */
static struct client *client_of(struct steps *steps, uint32_t server)
{
	if (!steps->clients[server].load)
		client_connect(&steps->clients[server], steps->load, steps->load->servers[server]);
	return &steps->clients[server];
}

static void ask_owner(struct steps *steps, struct awaited asked)
{
	if (steps->waiting++ == 0)
		steps->answered_ns = now_ns();
	ask(client_of(steps, steps->owners[key_slot(steps->load, asked.key)]), asked);
}

/* Follows a redirection. Returns false if 'line' is none. */
static bool follow(struct steps *steps, struct awaited asked, const char *line)
{
	const bool is_moved = strncmp(line, "-MOVED ", 7) == 0;
	char address[64];
	uint8_t other = 0;

	if ((!is_moved && strncmp(line, "-ASK ", 5) != 0) ||
	    sscanf(line, "%*s %*s %63s", address) != 1)
		return false;
	while (strcmp(address, steps->load->servers[other]) != 0) {
		if (++other == steps->load->server_count)
			errx(1, "a redirection names %s, which is no --server", address);
	}
	if (is_moved)
		steps->owners[key_slot(steps->load, asked.key)] = other;
	else
		resp_command(client_of(steps, other), "ASKING", 0, NULL);
	ask(client_of(steps, other), asked);
	steps->tally->put_off++;
	steps->tally->not_owner++;
	return true;
}

static void count(struct steps *steps, const struct awaited *asked, struct reply reply)
{
	struct tally *tally = steps->tally;

	steps->waiting--;
	steps->answered_ns = now_ns();
	tally->checked += reply.line[0] != '-';
	if (reply_is_right(steps->load, asked, reply))
		histogram_record(&tally->latency[OPERATION_GET], now_ns() - asked->planned_ns, 1);
	else if (reply.line[0] == '-')
		tally->statuses[OPERATION_GET][WIRE_UNAVAILABLE]++;
	else if (reply.value)
		tally->wrong++;
	else
		tally->missing++;
}

/* Sends, and sleeps until replies come or 'ns' are over. Returns whether 'input' is readable. */
static bool turn(struct steps *steps, int input, uint64_t ns)
{
	struct client *clients = steps->clients;
	struct pollfd polled[SERVERS_MAX + 1] = { [SERVERS_MAX] = { input, POLLIN, 0 } };
	const struct awaited *asked;
	struct reply reply;

	for (uint32_t i = 0; i < SERVERS_MAX; i++) {
		polled[i] = (struct pollfd){ clients[i].load ? clients[i].fd : -1, POLLIN, 0 };
		if (clients[i].load)
			client_transmit(&clients[i]);
	}
	ppoll(polled, SERVERS_MAX + 1, &(struct timespec){ .tv_nsec = (long)MIN(ns, REST_NS_MAX) },
	      NULL);
	for (uint32_t i = 0; i < SERVERS_MAX; i++) {
		if (!polled[i].revents)
			continue;
		client_receive(&clients[i]);
		while ((asked = client_take(&clients[i], &reply)) != NULL) {
			if (asked->start && !follow(steps, *asked, reply.line))
				count(steps, asked, reply);
		}
	}
	if (steps->waiting > 0 && now_ns() - steps->answered_ns > PATIENCE_S * OVERDUE_NS)
		errx(1, "a server does not answer");
	return polled[SERVERS_MAX].revents != 0;
}

static void tell(struct steps *steps)
{
	if (!step_write(stdout, steps->tally, (double)(now_ns() - steps->told_ns) / 1e9,
			OVERDUE_NS))
		err(1, "cannot write the figures of a step");
	memset(steps->tally, 0, sizeof(*steps->tally));
	steps->told_ns = now_ns();
}

static void ask_all_keys(struct steps *steps, const char *start)
{
	for (uint64_t key = 0; key < steps->load->keys || steps->waiting > 0;) {
		while (key < steps->load->keys && steps->waiting < ALL_KEYS_WINDOW)
			ask_owner(steps, (struct awaited){ start, key++, now_ns() });
		turn(steps, -1, REST_NS_MAX);
	}
	tell(steps);
}

/* Asks what is planned up to 'until_ns', and returns the time from then to the next request. */
static uint64_t ask_planned(struct steps *steps, struct arrival *plan, uint64_t until_ns)
{
	for (; arrival_peek(plan) <= until_ns; arrival_advance(plan)) {
		const char *start = rng_below(&steps->rng, 100) < steps->load->writes ? "+OK" : "$";

		if (steps->waiting >= AWAITED_MAX / 2) /* Each may need an ASKING. */
			return REST_NS_MAX;
		ask_owner(steps, (struct awaited){ start, rng_below(&steps->rng, steps->load->keys),
						   arrival_peek(plan) });
	}
	return arrival_peek(plan) - until_ns;
}

/* Keeps up the load of 'step' until the input asks for another one, and returns that. */
static struct step run_step(struct steps *steps, struct step_reader *reader, struct step step)
{
	struct arrival plan = { .start = UINT64_MAX };
	char error[256] = "steps have no peak";

	if (step.kind == STEP_RATE) {
		for (uint32_t i = 0; i < steps->load->server_count; i++)
			client_of(steps, i);
		arrival_init(&plan, now_ns(), 1e9 / step.ops_per_second, 1, 0);
	}
	for (step.kind = STEP_NONE; step.kind == STEP_NONE || step.kind == STEP_MARK;) {
		if (!turn(steps, reader->fd, ask_planned(steps, &plan, now_ns())))
			continue;
		step = step_read(reader, error, sizeof(error));
		if (step.kind == STEP_MARK)
			tell(steps);
	}
	if (step.kind == STEP_WRONG || step.kind == STEP_PEAK)
		errx(2, "%s", error);
	for (const uint64_t end_ns = now_ns(); steps->waiting > 0 || arrival_peek(&plan) <= end_ns;)
		turn(steps, -1, ask_planned(steps, &plan, end_ns));
	tell(steps);
	return step;
}

void steps_run(const struct load *load)
{
	static struct tally tally;
	static struct steps steps;
	struct step_reader reader = { .fd = fileno(stdin) };

	if (load->server_count > SERVERS_MAX || load->protocol != protocol_named("resp"))
		errx(2, "steps need Redis' protocol, and at most %u servers", SERVERS_MAX);
	steps.load = load;
	steps.tally = &tally;
	steps.told_ns = now_ns();
	rng_init(&steps.rng, 1, 0);
	ask_all_keys(&steps, "+OK");
	for (struct step step = { STEP_PAUSE, 0 }; step.kind != STEP_END;)
		step = run_step(&steps, &reader, step);
	ask_all_keys(&steps, "$");
}
