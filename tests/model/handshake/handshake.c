/* SPDX-License-Identifier: BSD-3-Clause */
/* libgodwit with a login and a real node, on a network that belongs to an attacker.
 *
 * In each run the client connects and increments two keys, one after the other. Datagrams arrive in order, but for a few moves of the
 * attacker. The search tries every kind of move before every datagram and after the last, in all combinations of --moves moves.
 * The functions of client_socket.h stand in for the kernel.
 */
#include <stdio.h>

#include "dataplane/client/client.h"
#include "dataplane/net/packet/packet_format.h"
#include "tests/model/model_options.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_login.h"
#include "tests/unit/unit_node.h"
#include "tests/unit/unit_session.h"

#define WRITES 2u
#define MOVES_MAX 4u
#define TAPE_MAX 512u
#define KEYS_MAX 256u
#define DATAGRAM_SIZE 1500u
#define TURNS_MAX 2000u
#define CLIENT_IPV4 0x0a010164u
#define LIFETIME_S 150u /* the second pause makes the client renew its ticket */

enum move_kind {
	MOVE_DROP,        /* the next datagram; with a later replay, that is a delay */
	MOVE_NEED_HELLO,  /* forges one for the client's last sealed datagram */
	MOVE_CLEAR_REPLY, /* forges an answer in clear to the next datagram, with the right token */
	MOVE_PAUSE,   /* 30 seconds pass, and the node gives the replay window to another session */
	MOVE_RESTART, /* of the node */
	MOVE_ROTATE,  /* the cluster has only a new key */
	MOVE_FORK,    /* the client goes on as a child process */
	MOVE_REPLAY_FIRST, /* and above: sends that datagram of the tape again */
};

static const char *const move_names[] = { "drop",  "NEED_HELLO", "reply in clear",
					  "pause", "restart",    "rotate",
					  "fork" };

struct move {
	uint32_t step;
	uint32_t kind;
};

struct recorded {
	bool is_for_node;
	size_t size;
	uint8_t bytes[DATAGRAM_SIZE];
};

struct made_key {
	uint8_t bytes[WIRE_SEAL_KEY_SIZE];
	bool is_of_parent;
};

static struct run {
	struct move moves[MOVES_MAX];
	uint32_t move_count;
	uint32_t moves_made;
	uint32_t step;
	uint32_t tape_sizes[TURNS_MAX]; /* before each step */

	struct unit_node node;
	uint8_t cluster_key;
	uint32_t executed[WRITES]; /* by the instances of the node that have ended */

	struct godwit *client;
	uint8_t is_own_socket;
	uint16_t port;
	uint64_t now_us;
	uint64_t random;
	uint32_t submitted;
	uint32_t answered;
	enum godwit_status outcomes[WRITES];
	uint32_t key_count;
	uint32_t tape_count;
	uint32_t tape_next; /* the first that is neither delivered nor dropped */
} run;

static struct made_key made_keys[KEYS_MAX];
static struct recorded tape[TAPE_MAX];
static struct recorded inbox; /* size 0: empty */
static struct recorded pongs[8];
static uint32_t pong_count;
static const char *const item_keys[WRITES] = { "private 1", "private 2" };
static uint64_t run_count, step_count, unknown_count;

static void check(bool holds, const char *what)
{
	if (holds)
		return;
	printf("violated: %s\n", what);
	for (uint32_t i = 0; i < run.move_count; i++) {
		const struct move *move = &run.moves[i];

		if (move->kind < MOVE_REPLAY_FIRST)
			printf("  before step %u: %s\n", move->step, move_names[move->kind]);
		else
			printf("  before step %u: replay datagram %u\n", move->step,
			       move->kind - MOVE_REPLAY_FIRST);
	}
	exit(EXIT_FAILURE);
}

/* ---- the tape ---- */

/* Returns the index of the first key that opens it. */
static uint32_t key_of(const struct recorded *datagram)
{
	bool is_open = false;
	uint32_t i = 0;

	for (; i < run.key_count && !is_open; i++) {
		struct seal_key *key = seal_key_create(unit_cipher(), made_keys[i].bytes);
		struct recorded copy = *datagram;

		is_open = seal_decrypt_datagram(unit_cipher(), key, copy.bytes, copy.size);
		seal_key_destroy(key);
	}
	check(is_open, "a datagram is sealed with a key that the client has not made");
	return i - 1;
}

static bool is_sealed(const struct recorded *datagram)
{
	return datagram->bytes[WIRE_AT_VERSION] == WIRE_CLIENT_SEAL_VERSION;
}

static void check_nonce(const struct recorded *datagram)
{
	const uint32_t key = key_of(datagram);

	check(!datagram->is_for_node || !made_keys[key].is_of_parent,
	      "a child seals with a key of its parent");
	for (const struct recorded *other = tape; other < datagram; other++)
		check(!is_sealed(other) ||
			      memcmp(other->bytes + WIRE_AT_CLIENT_NONCE,
				     datagram->bytes + WIRE_AT_CLIENT_NONCE,
				     WIRE_SEAL_NONCE_SIZE) != 0 ||
			      key_of(other) != key,
		      "a key and a nonce are used twice");
}

static void record(bool is_for_node, const uint8_t *bytes, size_t size)
{
	struct recorded *datagram = &tape[run.tape_count++];

	check(run.tape_count < TAPE_MAX, "client and node talk without end");
	check(!memmem(bytes, size, "private", 7), "a key crosses the network in clear");
	datagram->is_for_node = is_for_node;
	datagram->size = size;
	memcpy(datagram->bytes, bytes, size);
	if (is_sealed(datagram))
		check_nonce(datagram);
}

/* ---- the client's world ---- */

enum godwit_status client_socket_open(struct client_socket *sock, const struct node_address *local,
				      uint32_t buffer_bytes)
{
	(void)local;
	*sock = (struct client_socket){ .fd = -1,
					.room = buffer_bytes,
					.is_own = &run.is_own_socket };
	client_socket_renew(sock);
	return GODWIT_OK;
}

bool client_socket_renew(struct client_socket *sock)
{
	run.port++;
	*sock->is_own = true;
	return true;
}

void client_socket_close(struct client_socket *sock)
{
	(void)sock;
}

/* PINGs only find the size of the path, so they are answered at once. */
int client_socket_send(struct client_socket *sock, const struct client_datagram *datagrams,
		       size_t count)
{
	for (size_t i = 0; i < count && *sock->is_own; i++) {
		if (datagrams[i].bytes[WIRE_AT_KIND] != WIRE_PING) {
			record(true, datagrams[i].bytes, datagrams[i].size);
		} else if (pong_count < RTE_DIM(pongs)) {
			pongs[pong_count].size = datagrams[i].size;
			memcpy(pongs[pong_count].bytes, datagrams[i].bytes, datagrams[i].size);
			pongs[pong_count++].bytes[WIRE_AT_KIND] = WIRE_PONG;
		}
	}
	return *sock->is_own ? (int)count : -EAGAIN;
}

size_t client_socket_receive(struct client_socket *sock, struct client_datagram *datagrams)
{
	static struct recorded received;

	(void)sock;
	if (inbox.size == 0 && pong_count == 0)
		return 0;
	received = inbox.size ? inbox : pongs[--pong_count];
	inbox.size = 0;
	datagrams[0] = (struct client_datagram){ node_address_ipv4(UNIT_NODE_IPV4, UNIT_NODE_PORT),
						 received.bytes, .size = received.size };
	return 1;
}

static uint64_t now_us(void *context)
{
	(void)context;
	return run.now_us;
}

static uint64_t draw(void *context)
{
	(void)context;
	return unit_random(&run.random);
}

static enum godwit_status fetch(struct godwit_security *security, struct godwit_ticket *ticket)
{
	(void)security;
	*ticket = unit_ticket(run.node.cores[0], "root", LIFETIME_S);
	return GODWIT_OK;
}

static void *(*create_real_key)(struct godwit_security *security, const uint8_t secret[32],
				const void *info, size_t info_size);

static void *create_key(struct godwit_security *security, const uint8_t secret[32],
			const void *info, size_t info_size)
{
	struct made_key *made = &made_keys[run.key_count++];

	check(run.key_count < KEYS_MAX && seal_derive(made->bytes, secret, info, info_size),
	      "the client makes keys without end");
	made->is_of_parent = false;
	return create_real_key(security, secret, info, info_size);
}

static void on_result(void *context, const struct godwit_result *result)
{
	(void)context;
	run.outcomes[run.answered++] = result->status;
}

/* ---- the node ---- */

static void give_users(void)
{
	const struct user root = unit_user("root", USER_WRITE, NULL);

	unit_set_users(run.node.shared, run.node.period, &root, 1, run.cluster_key, 0);
}

static void start_node(void)
{
	const struct unit_node_options options = { .partition_count = 1,
						   .memory_limit_bytes = 8 << 20,
						   .instance = unit_random(&run.random) };

	unit_node_create(&run.node, &options);
	unit_node_advance(&run.node, run.now_us / 1000);
	run.node.shared->boot_id = options.instance;
	run.node.shared->started_ms = run.node.cores[0]->now_ms;
	give_users();
}

/* Adds what this instance of the node has executed, as a client in clear reads it. */
static void end_node(void)
{
	struct unit_client reader = { .ipv4 = CLIENT_IPV4, .port = 9 };
	struct session_greeting greeting = { reader.ipv4, reader.port, 1, 0, 0, NULL, false };
	struct core *core = run.node.cores[0];
	struct session_answer answer;
	uint8_t frame[2048];

	session_hello(core->sessions, &greeting, core->now_ms, &answer);
	greeting.challenge = answer.challenge;
	session_hello(core->sessions, &greeting, core->now_ms, &answer);
	reader.session_id = answer.session_id;
	reader.token = answer.token;
	for (uint32_t i = 0; i < WRITES; i++) {
		const struct wire_request_op get = unit_operation(WIRE_GET, item_keys[i], NULL);
		const uint8_t *frames[] = { frame };
		struct wire_reply_op reply = { 0 };
		struct unit_datagram datagram;
		size_t size;

		unit_request_begin(&datagram, &reader);
		unit_request_add(&datagram, &get);
		size = unit_frame(frame, &reader, 0, &datagram);
		unit_node_receive(&run.node, 0, frames, &size, 1);
		size = unit_node_take(&run.node, frame);
		check(size > 0 &&
			      wire_reply_op_read(frame + PACKET_AT_UDP_PAYLOAD + WIRE_HEADER_SIZE,
						 frame + size, &reply),
		      "the node does not answer a GET");
		run.executed[i] += reply.value_size ? (uint32_t)(reply.value[0] - '0') : 0;
	}
	unit_node_destroy(&run.node);
}

/* ---- the network ---- */

static void pass(uint64_t ms)
{
	run.now_us += ms * 1000;
	unit_node_advance(&run.node, ms);
}

static void deliver(const struct recorded *datagram)
{
	const struct unit_client from = { .ipv4 = CLIENT_IPV4, .port = run.port };
	struct unit_datagram copy = { .size = datagram->size };
	uint8_t frame[2048];
	const uint8_t *frames[] = { frame };
	size_t size;

	pass(3); /* more than the clocks of client and node may be apart */
	if (!datagram->is_for_node) {
		inbox = *datagram;
		godwit_process(run.client);
		return;
	}
	memcpy(copy.payload, datagram->bytes, datagram->size);
	size = unit_frame(frame, &from, 0, &copy);
	unit_node_receive(&run.node, 0, frames, &size, 1);
	while ((size = unit_node_take(&run.node, frame)) > 0)
		record(false, frame + PACKET_AT_UDP_PAYLOAD, size - PACKET_HEADERS_SIZE);
}

static const struct client_session *session_now(void)
{
	static const struct client_session none;
	const struct client_session *session = client_session_lookup(
		run.client, node_address_ipv4(UNIT_NODE_IPV4, UNIT_NODE_PORT));

	return session ? session : &none;
}

static void forge_need_hello(void)
{
	struct recorded forged = { .size = WIRE_HEADER_SIZE };

	wire_header_write(forged.bytes,
			  &(struct wire_header){ .kind = WIRE_REPLY,
						 .token = session_now()->key.counter - 1 });
	deliver(&forged);
}

/* The attacker is told the token here. Even so, neither a grant nor a reply in clear may be believed. */
static void forge_clear_reply(void)
{
	const struct client_session *session = session_now();
	const bool is_open = session->state == CLIENT_SESSION_OPEN;
	const struct wire_hello_reply grant = { .client_nonce = session->nonce,
						.stage = WIRE_HELLO_GRANTED,
						.worker_count = 1,
						.datagram_size_max = 1000,
						.replay_window_size = 1024,
						.boot_id = 1,
						.uptime_ms = (uint32_t)(run.now_us / 1000),
						.ipv4 = UNIT_NODE_IPV4 };
	struct recorded forged = { .size = is_open ? WIRE_HEADER_SIZE + WIRE_REPLY_OP_SIZE
						   : WIRE_HELLO_SIZE };

	wire_header_write(forged.bytes,
			  &(struct wire_header){ .kind = is_open ? WIRE_REPLY : WIRE_HELLO_REPLY,
						 .op_count = is_open,
						 .session_id = session->id,
						 .token = session->token,
						 .sequence = session->next_sequence - 1 });
	if (is_open)
		wire_reply_op_write(forged.bytes + WIRE_HEADER_SIZE, WIRE_INCREMENT, WIRE_NO_SPACE,
				    0, 0);
	else
		wire_hello_reply_write(forged.bytes + WIRE_HEADER_SIZE, &grant);
	deliver(&forged);
}

static void make_move(uint32_t kind)
{
	switch (kind) {
	case MOVE_DROP:
		run.tape_next += run.tape_next < run.tape_count;
		break;
	case MOVE_NEED_HELLO:
		forge_need_hello();
		break;
	case MOVE_CLEAR_REPLY:
		forge_clear_reply();
		break;
	case MOVE_PAUSE:
		pass(REPLAY_IDLE_MIN_MS);
		replay_forget(run.node.cores[0]->replay, session_now()->id, session_now()->token);
		break;
	case MOVE_RESTART:
		end_node();
		start_node();
		break;
	case MOVE_ROTATE:
		run.cluster_key++;
		give_users();
		break;
	case MOVE_FORK:
		run.is_own_socket = false;
		for (uint32_t i = 0; i < run.key_count; i++)
			made_keys[i].is_of_parent = true;
		break;
	default:
		deliver(&tape[kind - MOVE_REPLAY_FIRST]);
		break;
	}
}

/* ---- runs ---- */

static void attack(void)
{
	run.tape_sizes[run.step] = run.tape_next;
	while (run.moves_made < run.move_count && run.moves[run.moves_made].step == run.step)
		make_move(run.moves[run.moves_made++].kind);
	run.step++;
}

/* Returns false when all is over. */
static bool take_turn(void)
{
	if (run.submitted == run.answered && run.submitted < WRITES) {
		const struct godwit_operation increment = { .opcode = GODWIT_OP_INCREMENT,
							    .key = item_keys[run.submitted],
							    .key_size = strlen(item_keys[0]),
							    .has_initial = true,
							    .delta = 1,
							    .initial = 1 };

		run.submitted++;
		check(godwit_submit(run.client, &increment, on_result, NULL) == GODWIT_OK,
		      "the client takes no operation");
	}
	do
		godwit_process(run.client);
	while (pong_count > 0);
	if (run.tape_next < run.tape_count) {
		attack();
		if (run.tape_next < run.tape_count)
			deliver(&tape[run.tape_next++]);
	} else if (run.answered == WRITES) {
		return false;
	} else if (run.answered < run.submitted) {
		pass((uint64_t)RTE_MAX(godwit_timeout_ms(run.client), 1));
	}
	return true;
}

static void judge(void)
{
	for (uint32_t i = 0; i < WRITES; i++) {
		check(run.executed[i] <= 1, "a write is executed twice");
		check(run.outcomes[i] == GODWIT_UNKNOWN || run.outcomes[i] == GODWIT_OK ||
			      run.executed[i] == 0,
		      "a write is executed, but the client is told that it was not");
		check(run.outcomes[i] != GODWIT_OK || run.executed[i] == 1,
		      "a write is not executed, but the client is told that it was");
		unknown_count += run.outcomes[i] == GODWIT_UNKNOWN;
	}
	/* One move may cost the write that it meets, and no more. */
	check(run.move_count > 1 ||
		      (uint32_t)(run.outcomes[0] != GODWIT_OK) + (run.outcomes[1] != GODWIT_OK) <=
			      run.move_count,
	      "writes fail without need");
}

static void play(const struct move *moves, uint32_t count)
{
	const struct client_world world = { .now_us = now_us, .random = draw };
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit_security *security = unit_security();

	run = (struct run){
		.move_count = count, .cluster_key = 1, .port = 40000, .now_us = 1000000
	};
	memcpy(run.moves, moves, count * sizeof(*moves));
	pong_count = 0;
	security->fetch = fetch;
	if (!create_real_key)
		create_real_key = security->create_key;
	security->create_key = create_key;
	options.no_wait = true;
	start_node();
	check(client_open_sealed(&run.client, "10.1.1.1", &options, &world, security) == GODWIT_OK,
	      "the client cannot be opened");
	for (uint32_t turns = 0; take_turn(); turns++)
		check(turns < TURNS_MAX - 2, "the writes never end");
	attack();
	godwit_close(run.client);
	end_node();
	judge();
	run_count++;
	step_count += run.step;
}

/* Plays these moves, and then each way to add 'left' more behind them. */
static void search(struct move *moves, uint32_t count,
		   uint32_t left) /* NOLINT(misc-no-recursion) */
{
	uint32_t tape_sizes[TURNS_MAX], steps;

	play(moves, count);
	steps = run.step;
	memcpy(tape_sizes, run.tape_sizes, steps * sizeof(tape_sizes[0]));
	for (uint32_t step = count ? moves[count - 1].step : 0; left > 0 && step < steps; step++) {
		for (uint32_t kind = 0; kind < MOVE_REPLAY_FIRST + tape_sizes[step]; kind++) {
			moves[count] = (struct move){ step, kind };
			search(moves, count + 1, left - 1);
		}
	}
}

int main(int argc, char **argv)
{
	uint32_t move_count = 1;
	const struct model_option options[] = { { "--moves", &move_count, 0, MOVES_MAX }, { 0 } };
	struct move moves[MOVES_MAX] = { 0 };

	if (!model_read_options(options, argc, argv))
		return 2;
	unit_eal_init();
	search(moves, 0, move_count);
	printf("%lu states, %lu runs, %lu writes with an unknown outcome\n", step_count, run_count,
	       unknown_count);
	return EXIT_SUCCESS;
}
