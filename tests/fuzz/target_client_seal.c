/* SPDX-License-Identifier: BSD-3-Clause */
/* Tickets and sealed sessions: any bytes from an intruder at either end, and any text that a user has sealed with a right key. */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/unit_login.h"
#include "tests/unit/unit_node.h"
#include "tests/unit/unit_session.h"

#define WORKERS 2u
#define KEY "bank:1" /* the user has only keys that begin with "shop:" */
#define SECRET_VALUE "a value of somebody else"

/* An input is a list of steps: u8 kind, u8 age of the stamp in seconds, u16 size, and the bytes. */
enum step_kind {
	STEP_SEALED,  /* the user seals kind, op_count and body */
	STEP_CHANGED, /* an intruder XORs the bytes into a sealed SET */
	STEP_HELLO,   /* likewise into a HELLO, from its end on */
	STEP_TICKET,  /* likewise into a ticket */
	STEP_RAW, /* the bytes follow the magic and the version, to the node and to the client */
	STEP_KINDS,
};

static struct unit_node node;
static struct unit_client client;
static struct client_key key;
static struct godwit_ticket ticket;
static struct unit_datagram hello;
static uint8_t payload[2048];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	fuzz_eal_init();
	return 0;
}

/* Returns the size of the answer in 'payload'; 0: there is none. */
static size_t exchange(const struct unit_client *from, const struct unit_datagram *datagram)
{
	uint8_t frame[2048];
	const uint8_t *frames[] = { frame };
	size_t size = unit_frame(frame, from, 0, datagram);

	unit_node_advance(&node, 1);
	unit_node_receive(&node, 0, frames, &size, 1);
	size = unit_node_take(&node, frame);
	FUZZ_CHECK(node.reply_count == 0 && size <= PACKET_HEADERS_SIZE + UNIT_NODE_PAYLOAD_MAX);
	size -= size ? PACKET_HEADERS_SIZE : 0;
	memcpy(payload, frame + PACKET_AT_UDP_PAYLOAD, size);
	return size;
}

static void make_request(struct unit_datagram *datagram, struct unit_client *from, uint8_t opcode,
			 const char *name, const char *value)
{
	const struct wire_request_op op = unit_operation(opcode, name, value);

	unit_request_begin(datagram, from);
	unit_request_add(datagram, &op);
}

/* A client in clear stores the item that the user must not reach. */
static struct unit_client begin(void)
{
	const struct user shop = unit_user("shop", USER_WRITE, "shop:");
	struct unit_client owner = { .ipv4 = 0x0a010165, .port = 40000 };
	struct session_greeting greeting = { owner.ipv4, owner.port, 1, 0, 0, NULL, false };
	struct session_answer answer;
	struct unit_datagram set;
	size_t size;

	unit_node_create(&node, &(struct unit_node_options){ .worker_count = WORKERS });
	unit_set_users(node.shared, node.period, &shop, 1, 1, 2);
	session_hello(node.cores[0]->sessions, &greeting, node.cores[0]->now_ms, &answer);
	greeting.challenge = answer.challenge;
	session_hello(node.cores[0]->sessions, &greeting, node.cores[0]->now_ms, &answer);
	owner.session_id = answer.session_id;
	owner.token = answer.token;
	make_request(&set, &owner, WIRE_SET, KEY, SECRET_VALUE);
	exchange(&owner, &set);

	client = (struct unit_client){ .ipv4 = 0x0a010164, .port = 40000 };
	ticket = unit_ticket(node.cores[0], "shop", 3600);
	hello.size = unit_sealed_hello(hello.payload, &key, &ticket, 1, 0);
	FUZZ_CHECK(exchange(&client, &hello) > 0);
	hello.size = unit_sealed_hello(hello.payload, &key, &ticket, 1,
				       wire_get_u64(payload + WIRE_HEADER_SIZE + 8));
	size = exchange(&client, &hello);
	FUZZ_CHECK(client_key_open(&key, unit_security(), payload, size) > 0);
	client.session_id = wire_get_u32(payload + WIRE_AT_SESSION_ID);
	client.token = wire_get_u64(payload + WIRE_AT_TOKEN);
	return owner;
}

/* XORs 'bytes' into the end of 'to'. Returns whether that has changed anything. */
static bool change(uint8_t *to, size_t room, const uint8_t *bytes, size_t size)
{
	uint8_t any = 0;

	for (size_t i = 0; i < size && i < room; i++) {
		to[room - 1 - i] ^= bytes[i];
		any |= bytes[i];
	}
	return any != 0;
}

static void send_sealed(uint8_t age_s, const uint8_t *bytes, size_t size)
{
	struct unit_datagram datagram;

	unit_request_begin(&datagram, &client);
	memcpy(datagram.payload + WIRE_AT_KIND, bytes, RTE_MIN(size, 2u));
	size -= RTE_MIN(size, 2u);
	memcpy(datagram.payload + WIRE_HEADER_SIZE, bytes + 2, size);
	datagram.size = client_key_seal(&key, unit_security(), datagram.payload,
					WIRE_HEADER_SIZE + size, key.stamp - age_s);
	size = exchange(&client, &datagram);
	if (size <= WIRE_HEADER_SIZE) /* nothing, or NEED_HELLO */
		return;
	size = client_key_open(&key, unit_security(), payload, size);
	FUZZ_CHECK(size > 0);
	FUZZ_CHECK(!memmem(payload, size, SECRET_VALUE, strlen(SECRET_VALUE)));
}

/* An intruder gets no session, executes nothing, and gets no more bytes back than it has sent. */
static void intrude(const struct unit_datagram *datagram)
{
	const uint64_t before =
		unit_node_counter(&node, "requests") + unit_node_counter(&node, "hellos_granted");

	FUZZ_CHECK(exchange(&client, datagram) <= datagram->size);
	FUZZ_CHECK(unit_node_counter(&node, "requests") +
			   unit_node_counter(&node, "hellos_granted") ==
		   before);
}

static void step(struct fuzz_reader *reader)
{
	const uint8_t kind = fuzz_u8(reader) % STEP_KINDS, age_s = fuzz_u8(reader);
	size_t size = fuzz_u16(reader) % (UNIT_NODE_DATAGRAM_MAX - WIRE_HEADER_SIZE + 3);
	const uint8_t *bytes = fuzz_bytes(reader, size, &size);
	struct unit_datagram datagram = hello;
	struct godwit_ticket changed = ticket;
	struct ticket opened;

	if (kind == STEP_SEALED) {
		send_sealed(age_s, bytes, size);
	} else if (kind == STEP_TICKET) {
		FUZZ_CHECK(change(changed.bytes, TICKET_SIZE, bytes, size) ==
			   !!client_access_check(node.shared->access, unit_cipher(), changed.bytes,
						 node.cores[0]->now_ms, &opened));
	} else if (kind == STEP_RAW) {
		datagram.payload[WIRE_AT_VERSION] = WIRE_CLIENT_SEAL_VERSION;
		memcpy(datagram.payload + WIRE_AT_KIND, bytes, size);
		datagram.size = WIRE_AT_KIND + size;
		intrude(&datagram);
		FUZZ_CHECK(client_key_open(&key, unit_security(), datagram.payload,
					   datagram.size) == 0);
	} else {
		if (kind == STEP_CHANGED) {
			make_request(&datagram, &client, WIRE_SET, "shop:1", "a");
			datagram.size = client_key_seal(&key, unit_security(), datagram.payload,
							datagram.size, key.stamp);
		}
		if (change(datagram.payload, datagram.size, bytes, size))
			intrude(&datagram);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	struct unit_client owner = begin();
	struct rte_mempool *pool = node.pool;
	struct unit_datagram get;

	while (fuzz_left(&reader) > 0)
		step(&reader);
	make_request(&get, &owner, WIRE_GET, KEY, NULL);
	FUZZ_CHECK(exchange(&owner, &get) ==
		   WIRE_HEADER_SIZE + WIRE_REPLY_OP_SIZE + strlen(SECRET_VALUE));
	client_key_fini(&key, unit_security());
	unit_node_destroy(&node);
	FUZZ_CHECK(rte_mempool_in_use_count(pool) == 0);
	return 0;
}
