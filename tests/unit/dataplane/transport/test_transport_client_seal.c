/* SPDX-License-Identifier: BSD-3-Clause */
/* Sealed sessions at a node, for a client whose datagrams somebody records, changes, delays and replays. */
#include "dataplane/transport/transport_client_seal.h"

#include "dataplane/worker/request_control.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"
#include "tests/unit/unit_login.h"

/* A owns all partitions. B forwards. */
enum { A, B, NODE_COUNT };

#define WORKERS 2u
#define OLD_KEY 0x11u
#define NEW_KEY 0x22u
#define NO_REPLY 0xffu

struct sealed_client {
	struct unit_client at;
	struct godwit_ticket ticket;
	struct client_key key;
	struct unit_datagram hello; /* the last one with a ticket */
};

static struct unit_cluster cluster;
static struct sealed_client client;
static struct unit_datagram sealed; /* the last request */
static uint8_t payload[2048];
static size_t payload_size;
static struct wire_reply_op reply;

static uint64_t counter(uint32_t node, const char *name)
{
	return unit_node_counter(&cluster.nodes[node], name);
}

static void give_users(uint32_t node, enum user_right shop_right, uint8_t first, uint8_t second)
{
	const struct user users[] = { unit_user("root", USER_ADMIN, NULL),
				      unit_user("shop", shop_right, "shop:") };

	unit_set_users(cluster.nodes[node].shared, cluster.nodes[node].period, users, 2, first,
		       second);
}

static bool exchange(const struct sealed_client *from, uint32_t worker,
		     const struct unit_datagram *datagram)
{
	payload_size = unit_cluster_exchange(&cluster, &from->at, worker, datagram, payload);
	return payload_size > 0;
}

static bool is_sealed_reply(struct sealed_client *to)
{
	if (payload_size == 0 || payload[WIRE_AT_VERSION] != WIRE_CLIENT_SEAL_VERSION)
		return false;
	payload_size = client_key_open(&to->key, unit_security(), payload, payload_size);
	return payload_size > 0;
}

static void make_hello(struct sealed_client *who, uint64_t nonce)
{
	struct wire_hello_reply answer = { 0 };

	who->hello.size = unit_sealed_hello(who->hello.payload, &who->key, &who->ticket, nonce, 0);
	CU_ASSERT_FATAL(exchange(who, 0, &who->hello));
	wire_hello_reply_read(payload + WIRE_HEADER_SIZE, WIRE_HELLO_BODY_SIZE, &answer);
	who->hello.size = unit_sealed_hello(who->hello.payload, &who->key, &who->ticket, nonce,
					    answer.challenge);
}

/* Returns whether the client has got a grant that it can open. */
static bool shake_hands(struct sealed_client *who, uint64_t nonce)
{
	make_hello(who, nonce);
	if (!exchange(who, 0, &who->hello) || !is_sealed_reply(who))
		return false;
	who->at.session_id = wire_get_u32(payload + WIRE_AT_SESSION_ID);
	who->at.token = wire_get_u64(payload + WIRE_AT_TOKEN);
	who->at.sequence = 0;
	return true;
}

static void begin(uint32_t node, const char *user)
{
	unit_cluster_create(&cluster, NODE_COUNT, WORKERS);
	unit_cluster_introduce(&cluster);
	give_users(A, USER_WRITE, OLD_KEY, 0);
	give_users(B, USER_WRITE, OLD_KEY, 0);
	client = (struct sealed_client){ .at = { .ipv4 = 0x0a010164, .port = 40000, .node = node },
					 .ticket = unit_ticket(cluster.nodes[A].cores[0], user,
							       3600) };
	CU_ASSERT_FATAL(shake_hands(&client, 1));
}

static void finish(void)
{
	client_key_fini(&client.key, unit_security());
	unit_cluster_destroy(&cluster);
}

static void skip(uint64_t ms)
{
	unit_cluster_advance(&cluster, ms);
	unit_cluster_introduce(&cluster);
}

static void seal_all(const struct wire_request_op *ops, uint32_t count)
{
	unit_request_begin(&sealed, &client.at);
	for (uint32_t i = 0; i < count; i++)
		unit_request_add(&sealed, &ops[i]);
	sealed.size = client_key_seal(&client.key, unit_security(), sealed.payload, sealed.size,
				      client.key.stamp);
}

/* Sends the last request. Returns the status of its first operation, or NO_REPLY without a sealed reply. */
static uint8_t send_to(uint32_t worker)
{
	exchange(&client, worker, &sealed);
	return is_sealed_reply(&client) && wire_reply_op_read(payload + WIRE_HEADER_SIZE,
							      payload + payload_size, &reply)
		       ? reply.status
		       : NO_REPLY;
}

static uint8_t ask(uint8_t opcode, const char *key, const char *value)
{
	const struct wire_request_op op = unit_operation(opcode, key, value);

	seal_all(&op, 1);
	return send_to(0);
}

/* Both hosts have the client's alias and port. */
static void a_sealed_session_of_ipv6_is_of_one_address(void)
{
	static const uint8_t hosts[2][NODE_ADDRESS_IP_SIZE] = { { 0xfd, 1 }, { 0xfd, 2 } };

	begin(B, "shop");
	cluster.nodes[A].shared->local.is_ipv6 = true;
	cluster.nodes[A].sender_ipv6 = hosts[0];
	CU_ASSERT_EQUAL(session_table_use_ipv6(cluster.nodes[A].cores[0]->sessions), 0);
	client.at.node = A;
	CU_ASSERT_FATAL(shake_hands(&client, 2));
	CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_NOT_FOUND);
	cluster.nodes[A].sender_ipv6 = hosts[1];
	CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
	finish();
}

/* ---- exactly once ---- */

/* A node may give a window to another session when it was idle for REPLAY_IDLE_MIN_MS. */
static void reuse_windows(void)
{
	for (uint32_t i = 0; i < NODE_COUNT * WORKERS; i++)
		replay_forget(cluster.nodes[i / WORKERS].cores[i % WORKERS]->replay,
			      client.at.session_id, client.at.token);
}

static void a_write_replayed_after_1_29_and_60_seconds_is_not_repeated(void)
{
	for (uint32_t node = A; node <= B; node++) {
		begin(node, "root");
		CU_ASSERT_EQUAL(ask(WIRE_SET, "list", "a"), WIRE_OK);
		CU_ASSERT_EQUAL(ask(WIRE_APPEND, "list", "b"), WIRE_OK);
		skip(1000);
		CU_ASSERT_EQUAL(send_to(0), WIRE_OK);
		skip(28000);
		CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
		skip(31000);
		reuse_windows();
		CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
		CU_ASSERT_EQUAL(counter(node, "drop_seal_stale"), 2);
		CU_ASSERT_EQUAL(counter(A, "op_append"), 1);

		/* A read with the old stamp is answered, and its reply makes the next write fresh. */
		CU_ASSERT_EQUAL(ask(WIRE_GET, "list", NULL), WIRE_OK);
		CU_ASSERT_EQUAL(reply.value_size, 2);
		CU_ASSERT_EQUAL(ask(WIRE_APPEND, "list", "c"), WIRE_OK);
		finish();
	}
}

static void a_stamp_is_fresh_for_as_long_as_a_client_repeats(void)
{
	CU_ASSERT(wire_client_seal_is_fresh(1000, 1000000 + WIRE_RETRANSMIT_MS_MAX - 1));
	CU_ASSERT_FALSE(wire_client_seal_is_fresh(1000, 1000000 + WIRE_RETRANSMIT_MS_MAX));
	CU_ASSERT(wire_client_seal_is_fresh(1000, 999999));
	CU_ASSERT_FALSE(wire_client_seal_is_fresh(1000, 998999));
}

/* Each worker executes its own part of a datagram for several, and the client asks for the rest anew. */
static void a_session_is_valid_only_at_the_port_that_granted_it(void)
{
	char keys[WORKERS][16];
	const struct wire_request_op ops[] = { unit_operation(WIRE_SET, key_in(0, keys[0]), "a"),
					       unit_operation(WIRE_SET, key_in(1, keys[1]), "b") };

	begin(A, "root");
	seal_all(ops, WORKERS);
	CU_ASSERT_EQUAL(send_to(0), WIRE_OK);
	CU_ASSERT_EQUAL(send_to(1), NO_REPLY);
	CU_ASSERT_EQUAL(counter(A, "op_set"), 1);
	finish();
}

/* The same HELLO gives the same key, but another token. The worker's counter goes on. */
static void a_replayed_hello_revives_no_write_and_no_nonce(void)
{
	struct unit_datagram write;
	uint64_t counter_before;

	begin(A, "root");
	CU_ASSERT_EQUAL(ask(WIRE_SET, "once", "a"), WIRE_OK);
	write = sealed;
	CU_ASSERT_FATAL(exchange(&client, 0, &client.hello));
	counter_before = wire_client_seal_counter(payload);
	unit_request_begin(&sealed, &client.at);
	sealed.payload[WIRE_AT_KIND] = WIRE_GOODBYE;
	sealed.size = client_key_seal(&client.key, unit_security(), sealed.payload, sealed.size, 0);
	CU_ASSERT_FALSE(exchange(&client, 0, &sealed));
	CU_ASSERT_EQUAL(counter(A, "goodbyes"), 1);

	CU_ASSERT_FATAL(exchange(&client, 0, &client.hello));
	CU_ASSERT(wire_client_seal_counter(payload) > counter_before);
	CU_ASSERT(is_sealed_reply(&client));
	sealed = write;
	CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
	CU_ASSERT_EQUAL(counter(A, "op_set"), 1);
	finish();
}

/* Somebody holds the client's GOODBYE back, and delivers it while a copy of a write waits for a hand-over. */
static void a_late_goodbye_does_not_make_a_parked_copy_new(void)
{
	const uint32_t p = wire_partition_of("list", 4, UNIT_CLUSTER_PARTITIONS);

	begin(A, "root");
	CU_ASSERT_EQUAL(ask(WIRE_SET, "list", "a"), WIRE_OK);
	CU_ASSERT_EQUAL(ask(WIRE_APPEND, "list", "b"), WIRE_OK);
	unit_node_set_access(&cluster.nodes[A], p, ROUTE_WRITES_PARKED);
	CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
	unit_request_begin(&sealed, &client.at);
	sealed.payload[WIRE_AT_KIND] = WIRE_GOODBYE;
	sealed.size = client_key_seal(&client.key, unit_security(), sealed.payload, sealed.size, 0);
	exchange(&client, 0, &sealed);
	CU_ASSERT_EQUAL(counter(A, "goodbyes"), 1);
	unit_node_set_access(&cluster.nodes[A], p, ROUTE_SERVED);
	unit_cluster_pump(&cluster);
	CU_ASSERT_EQUAL(counter(A, "op_append"), 1);
	CU_ASSERT_EQUAL(counter(A, "drop_session_over"), 1);
	finish();
}

/* ---- forgery ---- */

static void flip(uint8_t *bytes, size_t bit)
{
	bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
}

static void every_changed_bit_is_dropped(void)
{
	const struct wire_request_op set =
		unit_operation(WIRE_SET, "a-private-key", "a-private-value");
	uint8_t answer[sizeof(payload)];

	begin(A, "root");
	seal_all(&set, 1);
	CU_ASSERT_PTR_NULL(memmem(sealed.payload, sealed.size, "private", 7));
	for (size_t bit = 0; bit < 8 * sealed.size; bit++) {
		flip(sealed.payload, bit);
		CU_ASSERT_EQUAL(send_to(0), NO_REPLY);
		flip(sealed.payload, bit);
	}
	CU_ASSERT_EQUAL(counter(A, "requests"), 0);
	CU_ASSERT_EQUAL(send_to(0), WIRE_OK);

	CU_ASSERT_EQUAL(ask(WIRE_GET, "a-private-key", NULL), WIRE_OK);
	CU_ASSERT_FATAL(exchange(&client, 0, &sealed));
	CU_ASSERT_PTR_NULL(memmem(payload, payload_size, "private", 7));
	for (size_t bit = 0; bit < 8 * payload_size; bit++) {
		flip(memcpy(answer, payload, payload_size), bit);
		CU_ASSERT_EQUAL(client_key_open(&client.key, unit_security(), answer, payload_size),
				0);
	}
	CU_ASSERT_EQUAL(client_key_open(&client.key, unit_security(), sealed.payload, sealed.size),
			0);
	finish();
}

static void a_hello_with_a_changed_bit_gets_no_session(void)
{
	begin(A, "root");
	make_hello(&client, 2);
	for (size_t bit = 0; bit < 8 * client.hello.size; bit++) {
		unit_cluster_advance(&cluster, 1);
		flip(client.hello.payload, bit);
		exchange(&client, 0, &client.hello);
		flip(client.hello.payload, bit);
	}
	CU_ASSERT_EQUAL(counter(A, "hellos_granted"), 1);
	CU_ASSERT(shake_hands(&client, 2));
	finish();
}

static void a_sealed_session_cannot_be_used_or_ended_in_clear(void)
{
	const struct wire_request_op set = unit_operation(WIRE_SET, "bank:1", "a");
	struct unit_client clear;

	begin(A, "shop");
	clear = client.at;
	for (uint32_t i = 0; i < 2; i++, clear.session_id &= ~WIRE_SESSION_SEALED) {
		unit_request_begin(&sealed, &clear);
		unit_request_add(&sealed, &set);
		exchange(&client, 0, &sealed);
	}
	CU_ASSERT_EQUAL(counter(A, "op_set"), 0);
	unit_cluster_hello(&cluster, &clear);
	CU_ASSERT_EQUAL(session_count(cluster.nodes[A].cores[0]->sessions), 2);
	CU_ASSERT_EQUAL(session_clear_count(cluster.nodes[A].cores[0]->sessions), 1);
	CU_ASSERT_EQUAL(ask(WIRE_SET, "shop:1", "a"), WIRE_OK);
	finish();
}

static void another_user_cannot_take_a_session_over(void)
{
	struct sealed_client thief;

	begin(A, "root");
	thief = (struct sealed_client){
		.at = client.at, .ticket = unit_ticket(cluster.nodes[A].cores[0], "shop", 60)
	};
	CU_ASSERT_FALSE(shake_hands(&thief, 1));
	CU_ASSERT_EQUAL(ask(WIRE_SET, "bank:1", "a"), WIRE_OK);

	/* A reply that comes back after the session was replaced is for nobody. */
	client_key_fini(&client.key, unit_security());
	client.at.node = thief.at.node = B;
	CU_ASSERT_FATAL(shake_hands(&client, 1));
	unit_node_set_access(&cluster.nodes[A],
			     wire_partition_of("bank:1", 6, UNIT_CLUSTER_PARTITIONS), ROUTE_PARKED);
	CU_ASSERT_EQUAL(ask(WIRE_GET, "bank:1", NULL), NO_REPLY);
	CU_ASSERT_FATAL(shake_hands(&thief, 2));
	unit_node_set_access(&cluster.nodes[A],
			     wire_partition_of("bank:1", 6, UNIT_CLUSTER_PARTITIONS), ROUTE_SERVED);
	unit_cluster_pump(&cluster);
	CU_ASSERT_EQUAL(counter(B, "forward_replies"), 1);
	CU_ASSERT_EQUAL(cluster.inbox_count, 0);
	CU_ASSERT_EQUAL(counter(B, "drop_seal_no_key"), 1);
	client_key_fini(&thief.key, unit_security());
	finish();
}

/* ---- tickets ---- */

static bool is_refused(uint64_t nonce)
{
	const uint64_t before = counter(client.at.node, "hellos_refused");

	return !shake_hands(&client, nonce) &&
	       counter(client.at.node, "hellos_refused") == before + 1;
}

static void a_ticket_is_valid_while_its_key_is(void)
{
	begin(B, "root");
	give_users(B, USER_WRITE, NEW_KEY, OLD_KEY);
	CU_ASSERT(shake_hands(&client, 2));
	give_users(B, USER_WRITE, NEW_KEY, 0);
	CU_ASSERT_EQUAL(ask(WIRE_SET, "key", "a"), WIRE_OK);
	CU_ASSERT(is_refused(3));

	client.ticket = unit_ticket(cluster.nodes[B].cores[0], "root", 60);
	client.at.node = A;
	CU_ASSERT(is_refused(4));
	give_users(A, USER_WRITE, OLD_KEY, NEW_KEY);
	CU_ASSERT(shake_hands(&client, 5));
	client.ticket = unit_ticket(cluster.nodes[A].cores[0], "nobody", 60);
	CU_ASSERT(is_refused(6));
	finish();
}

static void a_session_ends_with_its_ticket(void)
{
	struct wire_header hint = { 0 };

	begin(A, "root");
	skip(3599999);
	CU_ASSERT_EQUAL(ask(WIRE_GET, "key", NULL), WIRE_NOT_FOUND);
	skip(1);
	CU_ASSERT_EQUAL(ask(WIRE_GET, "key", NULL), NO_REPLY);
	CU_ASSERT(wire_header_read(payload, payload_size, &hint));
	CU_ASSERT(client_key_is_refused(&client.key, &hint));
	CU_ASSERT(is_refused(2));
	finish();
}

static void handshakes_are_limited(void)
{
	begin(A, "root");
	for (uint32_t i = 1; i < CLIENT_SEAL_GRANTS_PER_MS; i++)
		CU_ASSERT(shake_hands(&client, 1 + i));
	CU_ASSERT_FALSE(shake_hands(&client, 100));
	CU_ASSERT_EQUAL(counter(A, "drop_hello_limited"), 1);
	skip(1);
	CU_ASSERT(shake_hands(&client, 100));
	finish();
}

static void clear_clients_can_be_refused(void)
{
	struct unit_client clear = { .ipv4 = 0x0a010165, .port = 40000 };

	begin(B, "root");
	cluster.nodes[A].shared->gate.has_users = true;
	CU_ASSERT_FALSE(unit_client_hello(&cluster.nodes[A], &clear, 0));
	CU_ASSERT_EQUAL(session_count(cluster.nodes[A].cores[0]->sessions), 0);
	CU_ASSERT_EQUAL(cluster.nodes[A].cores[0]->refusals[CORE_REFUSAL_CLEAR].count, 1);
	CU_ASSERT_EQUAL(ask(WIRE_SET, "key", "forwarded"), WIRE_OK);
	finish();
}

static void only_guests_get_a_session_in_clear(void)
{
	struct unit_client inside = { .ipv4 = 0x0a010165, .port = 40000 };
	struct unit_client outside = { .ipv4 = 0x0a010166, .port = 40000 };
	struct core_shared *shared;

	begin(B, "root");
	shared = cluster.nodes[A].shared;
	shared->gate.has_users = true;
	network_list_add(&shared->gate.guests, node_address_ipv4(0x0b000000, 0), 8);
	network_list_add(&shared->gate.guests, node_address_ipv4(0x0a010164, 0), 31);
	CU_ASSERT_FALSE(unit_client_hello(&cluster.nodes[A], &outside, 0));
	CU_ASSERT_EQUAL(session_count(cluster.nodes[A].cores[0]->sessions), 0);
	CU_ASSERT_TRUE(unit_client_hello(&cluster.nodes[A], &inside, 0));
	CU_ASSERT_EQUAL(ask(WIRE_SET, "key", "sealed"), WIRE_OK);
	finish();
}

/* Lets the workers of node A judge their sessions, and returns how many are in clear. */
static uint32_t count_clear_after(const struct user *users, uint32_t count)
{
	uint32_t clear = 0;

	unit_set_users(cluster.nodes[A].shared, cluster.nodes[A].period, users, count, OLD_KEY, 0);
	for (uint32_t worker = 0; worker < WORKERS; worker++) {
		request_follow_users(cluster.nodes[A].cores[worker]);
		clear += session_clear_count(cluster.nodes[A].cores[worker]->sessions);
	}
	return clear;
}

static void a_session_in_clear_ends_with_the_line_that_admitted_it(void)
{
	const struct user users[] = { unit_user("root", USER_ADMIN, NULL),
				      { .right = USER_WRITE, .has_all_keys = true } };
	struct unit_client clear = { .ipv4 = 0x0a010165, .port = 40000 };

	begin(A, "root");
	cluster.nodes[A].shared->gate.has_users = true;
	CU_ASSERT_EQUAL(count_clear_after(users, 2), 0);
	CU_ASSERT_TRUE(unit_client_hello(&cluster.nodes[A], &clear, 0));
	CU_ASSERT_EQUAL(count_clear_after(users, 2), 1);
	CU_ASSERT_EQUAL(count_clear_after(users, 1), 0);
	CU_ASSERT_FALSE(unit_client_hello(&cluster.nodes[A], &clear, 0));
	CU_ASSERT_EQUAL(ask(WIRE_SET, "key", "sealed"), WIRE_OK);
	finish();
}

/* ---- rights ---- */

static void each_operation_needs_its_right_and_its_key(void)
{
	for (uint32_t node = A; node <= B; node++) {
		begin(node, "shop");
		for (uint8_t opcode = WIRE_GET; opcode < (uint8_t)WIRE_OPCODE_COUNT; opcode++) {
			const bool only_reads = opcode == WIRE_GET || opcode == WIRE_EXISTS ||
						opcode == WIRE_TTL || opcode == WIRE_GET_PART;
			const bool needs_all_keys = opcode == WIRE_FLUSH || opcode == WIRE_KEYS;

			give_users(node, USER_WRITE, OLD_KEY, 0);
			CU_ASSERT_EQUAL(ask(opcode, "shop", NULL), WIRE_DENIED);
			CU_ASSERT_EQUAL(ask(opcode, "shop:1", NULL) == WIRE_DENIED, needs_all_keys);
			give_users(node, USER_READ, OLD_KEY, 0);
			CU_ASSERT_EQUAL(ask(opcode, "shop:1", NULL) != WIRE_DENIED, only_reads);
		}
		finish();
	}
}

static void remove_shop(uint32_t node)
{
	const struct user root = unit_user("root", USER_ADMIN, NULL);

	unit_set_users(cluster.nodes[node].shared, cluster.nodes[node].period, &root, 1, OLD_KEY,
		       0);
}

static void a_change_of_rights_changes_no_outcome(void)
{
	begin(B, "shop");
	CU_ASSERT_EQUAL(ask(WIRE_SET, "shop:1", "a"), WIRE_OK);
	give_users(B, USER_READ, OLD_KEY, 0);
	CU_ASSERT_EQUAL(send_to(0), WIRE_OK);
	CU_ASSERT_EQUAL(ask(WIRE_SET, "shop:1", "b"), WIRE_DENIED);
	give_users(B, USER_WRITE, OLD_KEY, 0);
	CU_ASSERT_EQUAL(send_to(0), WIRE_DENIED);
	CU_ASSERT_EQUAL(counter(A, "op_set"), 1);
	remove_shop(B);
	CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_DENIED);
	finish();
}

/* A request counts once the client has had a reply from a later second than the removal. */
static void a_removed_users_requests_count_as_failed(void)
{
	const struct wire_request_op ops[] = { unit_operation(WIRE_GET, "shop:1", NULL),
					       unit_operation(WIRE_SET, "shop:2", "a") };

	for (uint32_t node = A; node <= B; node++) {
		begin(node, "shop");
		for (uint32_t second = 0; second < 3; second++) {
			CU_ASSERT_EQUAL(ask(WIRE_GET, "bank:1", NULL), WIRE_DENIED);
			skip(1000);
		}
		remove_shop(node);
		CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_DENIED);
		skip(1000);
		CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_DENIED);
		CU_ASSERT_EQUAL(counter(node, "removed_user_denials"), 0);
		remove_shop(node);
		seal_all(ops, 2);
		CU_ASSERT_EQUAL(send_to(0), WIRE_DENIED);
		CU_ASSERT_EQUAL(counter(A, "removed_user_denials"), node == A ? 2 : 0);
		CU_ASSERT_EQUAL(counter(B, "removed_user_denials"), node == B ? 2 : 0);
		finish();
	}
}

static void replayed_and_forged_requests_do_not_count_as_failed(void)
{
	struct unit_datagram recorded[3];

	begin(A, "shop");
	for (uint32_t i = 0; i < 3; i++) {
		skip(1000);
		CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_NOT_FOUND);
		recorded[i] = sealed;
	}
	remove_shop(A);
	for (uint32_t i = 0; i < 3; i++) {
		sealed = recorded[i];
		CU_ASSERT_EQUAL(send_to(0), WIRE_DENIED);
		skip(1000);
	}
	CU_ASSERT_EQUAL(counter(A, "removed_user_denials"), 0);
	CU_ASSERT_EQUAL(ask(WIRE_GET, "shop:1", NULL), WIRE_DENIED);
	CU_ASSERT_EQUAL(send_to(0), WIRE_DENIED);
	for (size_t bit = 0; bit < 8 * sealed.size; bit++) {
		flip(sealed.payload, bit);
		exchange(&client, 0, &sealed);
		flip(sealed.payload, bit);
	}
	CU_ASSERT_EQUAL(counter(A, "removed_user_denials"), 1);
	finish();
}

/* ---- sizes ---- */

static void the_largest_datagrams_of_clear_sessions_fit(void)
{
	char value[UNIT_NODE_DATAGRAM_MAX - WIRE_HEADER_SIZE - WIRE_REPLY_OP_SIZE + 1] = "";

	memset(value, 'v', sizeof(value) - 1);
	for (uint32_t node = A; node <= B; node++) {
		begin(node, "root");
		CU_ASSERT_EQUAL(ask(WIRE_SET, "8 bytes.", value), WIRE_OK);
		CU_ASSERT_EQUAL(sealed.size, UNIT_NODE_DATAGRAM_MAX + WIRE_CLIENT_SEAL_GROWTH);
		CU_ASSERT_EQUAL_FATAL(ask(WIRE_GET, "8 bytes.", NULL), WIRE_OK);
		CU_ASSERT_EQUAL(payload_size, UNIT_NODE_DATAGRAM_MAX);
		CU_ASSERT_EQUAL(memcmp(reply.value, value, sizeof(value) - 1), 0);
		finish();
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_write_replayed_after_1_29_and_60_seconds_is_not_repeated),
		UNIT_TEST(a_stamp_is_fresh_for_as_long_as_a_client_repeats),
		UNIT_TEST(a_session_is_valid_only_at_the_port_that_granted_it),
		UNIT_TEST(a_replayed_hello_revives_no_write_and_no_nonce),
		UNIT_TEST(a_late_goodbye_does_not_make_a_parked_copy_new),
		UNIT_TEST(every_changed_bit_is_dropped),
		UNIT_TEST(a_hello_with_a_changed_bit_gets_no_session),
		UNIT_TEST(a_sealed_session_cannot_be_used_or_ended_in_clear),
		UNIT_TEST(another_user_cannot_take_a_session_over),
		UNIT_TEST(a_ticket_is_valid_while_its_key_is),
		UNIT_TEST(a_session_ends_with_its_ticket),
		UNIT_TEST(handshakes_are_limited),
		UNIT_TEST(clear_clients_can_be_refused),
		UNIT_TEST(only_guests_get_a_session_in_clear),
		UNIT_TEST(a_session_in_clear_ends_with_the_line_that_admitted_it),
		UNIT_TEST(each_operation_needs_its_right_and_its_key),
		UNIT_TEST(a_change_of_rights_changes_no_outcome),
		UNIT_TEST(a_removed_users_requests_count_as_failed),
		UNIT_TEST(replayed_and_forged_requests_do_not_count_as_failed),
		UNIT_TEST(the_largest_datagrams_of_clear_sessions_fit),
		UNIT_TEST(a_sealed_session_of_ipv6_is_of_one_address),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_client_seal", tests);
}
