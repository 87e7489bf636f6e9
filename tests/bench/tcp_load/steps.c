/* SPDX-License-Identifier: BSD-3-Clause */
/* Does what godwit-bench --steps --verify does, for a cluster in Redis' protocol: it stores the
 * keys, sends requests at planned times, and reads every key at the end of its input.
 *
 * It acts as a cluster client does, so servers may start and end meanwhile. It follows
 * redirections, and reloads the map of slots after them. It repeats a request that meets a broken
 * connection or a temporary error, and the request's latency runs on. A request fails if it gets
 * another error, or is still being repeated after GIVE_UP_NS. It then does not count as answered.
 */
#include <err.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/loadgen/arrival.h"
#include "dataplane/loadgen/bench_step.h"
#include "tests/bench/tcp_load/load.h"

#define SERVERS_MAX 8u
#define ALL_KEYS_WINDOW 256u
#define REST_NS_MAX 1000000u

constexpr uint64_t NS_PER_MS = 1'000'000;
constexpr uint64_t REPEAT_NS = 10 * NS_PER_MS;
constexpr uint64_t GIVE_UP_NS = 10'000 * NS_PER_MS;
/* Redirections cause at most one reload of the map in this time. */
constexpr uint64_t RELOAD_NS = 100 * NS_PER_MS;
/* Each waiting request may need an ASKING, and a connection also awaits its login and maps. */
constexpr uint32_t WAITING_MAX = AWAITED_MAX / 4;

enum link_state : uint8_t {
	/* The next request opens the connection. */
	LINK_CLOSED,
	LINK_OPEN,
	/* The connection has broken. The server's requests are held until the next repetition. */
	LINK_BROKEN,
};

struct steps {
	const struct load *load;
	struct tally *tally;
	struct rng rng;
	uint64_t told_ns, answered_ns, repeat_due_ns, reload_due_ns;
	/* 'waiting' counts the requests without a final answer, which includes the held ones. */
	uint32_t waiting, held_count;
	/* This server was the last to be asked for the map before a repetition. */
	uint32_t map_server;
	uint8_t owners[SLOTS];
	enum link_state links[SERVERS_MAX];
	struct client clients[SERVERS_MAX];
	struct awaited held[WAITING_MAX];
};

static uint64_t now_ns(void)
{
	return clock_read_ns(CLOCK_MONOTONIC);
}

static bool begins_with(const char *text, const char *start)
{
	return strncmp(text, start, strlen(start)) == 0;
}

/* Keeps a request until the next repetition. */
static void hold(struct steps *steps, struct awaited asked)
{
	if (steps->held_count == 0)
		steps->repeat_due_ns = now_ns() + REPEAT_NS;
	steps->tally->retried += !asked.is_repeated;
	asked.is_repeated = true;
	steps->held[steps->held_count++] = asked;
}

/* Sends a request to 'server'. After the redirection ASK, it needs an ASKING before it. */
static void ask(struct steps *steps, uint32_t server, struct awaited asked, bool needs_asking)
{
	struct client *client = &steps->clients[server];

	if (steps->links[server] == LINK_BROKEN) {
		hold(steps, asked);
		return;
	}
	if (steps->links[server] == LINK_CLOSED)
		client_begin_connection(client, steps->load, steps->load->servers[server]);
	steps->links[server] = LINK_OPEN;
	if (needs_asking)
		resp_command(client, "ASKING", 0, NULL);
	resp_command(client, *asked.start == '$' ? "GET KEY" : "SET KEY VALUE", asked.key, NULL);
	client->awaited[(client->head - 1) % AWAITED_MAX] = asked;
}

static void ask_owner(struct steps *steps, struct awaited asked)
{
	ask(steps, steps->owners[key_slot(steps->load, asked.key)], asked, false);
}

/* Begins a GET if 'start' is "$", and otherwise a SET. */
static void begin_request(struct steps *steps, const char *start, uint64_t key, uint64_t planned_ns)
{
	if (steps->waiting++ == 0)
		steps->answered_ns = now_ns();
	ask_owner(steps, (struct awaited){ .start = start, .key = key, .planned_ns = planned_ns });
}

/* Returns the number of the --server whose address begins 'text', or SERVERS_MAX. */
static uint8_t find_server(const struct load *load, const char *text)
{
	const size_t size = strcspn(text, "@, \r\n");

	for (uint32_t server = 0; server < load->server_count; server++) {
		if (strlen(load->servers[server]) == size &&
		    begins_with(text, load->servers[server]))
			return (uint8_t)server;
	}
	return SERVERS_MAX;
}

static void ask_for_map(struct steps *steps, uint32_t server)
{
	resp_command(&steps->clients[server], "CLUSTER NODES", 0, NULL);
	steps->reload_due_ns = now_ns() + RELOAD_NS;
}

/* Reads the reply to CLUSTER NODES. Each line has a name, an address, and at its end the slots. */
static void take_map(struct steps *steps, struct reply reply)
{
	char *text = memcpy(allocate(reply.size + 1), reply.value, reply.size);

	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != nullptr;) {
		const char *space = strchr(line, ' ');
		const uint8_t server = space ? find_server(steps->load, space + 1) : SERVERS_MAX;

		if (server < SERVERS_MAX)
			resp_read_slots(line, steps->owners, server);
	}
	free(text);
}

/* Sends the held requests again. A dead server cannot redirect them, so the connected servers are
 * asked in turn for the map, which the next repetition then uses.
 */
static void repeat_held(struct steps *steps)
{
	const uint32_t count = steps->held_count;

	for (uint32_t i = 0; i < SERVERS_MAX; i++) {
		steps->map_server = (steps->map_server + 1) % SERVERS_MAX;
		if (steps->links[steps->map_server] == LINK_OPEN) {
			ask_for_map(steps, steps->map_server);
			break;
		}
	}
	for (uint32_t server = 0; server < SERVERS_MAX; server++) {
		if (steps->links[server] == LINK_BROKEN)
			steps->links[server] = LINK_CLOSED;
	}
	/* No link is broken now, so the loop holds no request anew. */
	steps->held_count = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (now_ns() - steps->held[i].planned_ns < GIVE_UP_NS) {
			ask_owner(steps, steps->held[i]);
		} else {
			steps->waiting--;
			steps->tally->lost++;
		}
	}
}

static void break_link(struct steps *steps, uint32_t server)
{
	struct client *client = &steps->clients[server];

	for (uint32_t at = client->tail; at != client->head; at++) {
		if (client->awaited[at % AWAITED_MAX].planned_ns != 0)
			hold(steps, client->awaited[at % AWAITED_MAX]);
	}
	client_end_connection(client);
	steps->links[server] = LINK_BROKEN;
}

/* Follows a redirection by 'server'. Returns false if 'line' is none. */
static bool follow(struct steps *steps, uint32_t server, struct awaited asked, const char *line)
{
	const bool is_moved = begins_with(line, "-MOVED ");
	char address[64];
	uint8_t other;

	if ((!is_moved && !begins_with(line, "-ASK ")) ||
	    sscanf(line, "%*s %*s %63s", address) != 1)
		return false;
	other = find_server(steps->load, address);
	if (other == SERVERS_MAX)
		errx(1, "a redirection names %s, which is no --server", address);
	if (is_moved)
		steps->owners[key_slot(steps->load, asked.key)] = other;
	if (is_moved && now_ns() >= steps->reload_due_ns)
		ask_for_map(steps, server);
	ask(steps, other, asked, !is_moved);
	steps->tally->put_off++;
	steps->tally->not_owner++;
	return true;
}

/* Cluster clients repeat a command after these errors. */
static bool is_temporary_error(const char *line)
{
	return begins_with(line, "-TRYAGAIN") || begins_with(line, "-CLUSTERDOWN") ||
	       begins_with(line, "-LOADING");
}

static void count(struct steps *steps, const struct awaited *asked, struct reply reply)
{
	struct tally *tally = steps->tally;

	steps->waiting--;
	steps->answered_ns = now_ns();
	tally->checked += reply.line[0] != '-';
	if (reply.line[0] == '-' && tally->statuses[OPERATION_GET][WIRE_UNAVAILABLE] == 0)
		warnx("a request has failed: %.*s", (int)strcspn(reply.line, "\r\n"), reply.line);
	if (reply_is_right(steps->load, asked, reply))
		histogram_record(&tally->latency[OPERATION_GET], now_ns() - asked->planned_ns, 1);
	else if (reply.line[0] == '-')
		tally->statuses[OPERATION_GET][WIRE_UNAVAILABLE]++;
	else if (reply.value)
		tally->wrong++;
	else
		tally->missing++;
}

static void receive(struct steps *steps, uint32_t server)
{
	struct client *client = &steps->clients[server];
	const bool is_connected = client_try_receive(client);
	const struct awaited *asked;
	struct reply reply;

	while ((asked = client_take(client, &reply)) != NULL) {
		if (asked->planned_ns == 0) {
			/* Of the replies to a login, ASKING and a map, only the last has a value. */
			if (reply.value)
				take_map(steps, reply);
		} else if (is_temporary_error(reply.line)) {
			hold(steps, *asked);
		} else if (!follow(steps, server, *asked, reply.line)) {
			count(steps, asked, reply);
		}
	}
	if (!is_connected)
		break_link(steps, server);
}

/* Sends, and sleeps until replies come or 'ns' are over. Returns whether 'input' is readable. */
static bool turn(struct steps *steps, int input, uint64_t ns)
{
	struct client *clients = steps->clients;
	struct pollfd polled[SERVERS_MAX + 1] = { [SERVERS_MAX] = { input, POLLIN, 0 } };

	if (steps->held_count > 0 && now_ns() >= steps->repeat_due_ns)
		repeat_held(steps);
	for (uint32_t i = 0; i < SERVERS_MAX; i++) {
		if (steps->links[i] == LINK_OPEN && !client_try_transmit(&clients[i]))
			break_link(steps, i);
		polled[i].fd = steps->links[i] == LINK_OPEN ? clients[i].fd : -1;
		polled[i].events = POLLIN;
	}
	ppoll(polled, SERVERS_MAX + 1, &(struct timespec){ .tv_nsec = (long)MIN(ns, REST_NS_MAX) },
	      NULL);
	for (uint32_t i = 0; i < SERVERS_MAX; i++) {
		if (polled[i].revents)
			receive(steps, i);
	}
	if (steps->waiting > 0 && now_ns() - steps->answered_ns > PATIENCE_S * 1000 * NS_PER_MS)
		errx(1, "a server does not answer");
	return polled[SERVERS_MAX].revents != 0;
}

static void tell(struct steps *steps)
{
	if (!step_write(stdout, steps->tally, (double)(now_ns() - steps->told_ns) / 1e9,
			steps->load->overdue_ms * NS_PER_MS))
		err(1, "cannot write the figures of a step");
	memset(steps->tally, 0, sizeof(*steps->tally));
	steps->told_ns = now_ns();
}

static void ask_all_keys(struct steps *steps, const char *start)
{
	for (uint64_t key = 0; key < steps->load->keys || steps->waiting > 0;) {
		while (key < steps->load->keys && steps->waiting < ALL_KEYS_WINDOW)
			begin_request(steps, start, key++, now_ns());
		turn(steps, -1, REST_NS_MAX);
	}
	tell(steps);
}

/* Asks what is planned up to 'until_ns', and returns the time from then to the next request. */
static uint64_t ask_planned(struct steps *steps, struct arrival *plan, uint64_t until_ns)
{
	for (; arrival_peek(plan) <= until_ns; arrival_advance(plan)) {
		const char *start = rng_below(&steps->rng, 100) < steps->load->writes ? "+OK" : "$";

		if (steps->waiting >= WAITING_MAX)
			return REST_NS_MAX;
		begin_request(steps, start, rng_below(&steps->rng, steps->load->keys),
			      arrival_peek(plan));
	}
	return arrival_peek(plan) - until_ns;
}

/* Keeps up the load of 'step' until the input asks for another one, and returns that. */
static struct step run_step(struct steps *steps, struct step_reader *reader, struct step step)
{
	struct arrival plan = { .start = UINT64_MAX };
	char error[256] = "steps have no peak";

	if (step.kind == STEP_RATE)
		arrival_init(&plan, now_ns(), 1e9 / step.ops_per_second, 1, 0);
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
