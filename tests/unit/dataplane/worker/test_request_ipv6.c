/* SPDX-License-Identifier: BSD-3-Clause */
/* A node of IPv6 among hosts that have the same alias as its client, or as its peer. */
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_seal.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

#define TOKEN_IN 0x11U
#define TOKEN_OUT 0x22U
#define OWN 0U /* partitions */
#define FOREIGN 1U

static const uint8_t client_ip[16] = { 0xfd, [15] = 0xc1 };
static const uint8_t twin_ip[16] = { 0xfd, [15] = 0xc2 };
static const uint8_t far_twin_ip[16] = { 0xfd, 1, [15] = 0xc1 };
static const uint8_t peer_ip[16] = { 0xfd, [15] = 2 };

static struct unit_node node;
static struct unit_client client;
static const struct unit_client peer = { .ipv4 = UNIT_NODE_IPV4 + 1, .port = UNIT_NODE_PORT };
static struct unit_datagram answer;

static void begin(void)
{
	const struct wire_map_node nodes[] = {
		{ UNIT_NODE_IPV4, UNIT_NODE_PORT, 2, { 0xfd, [15] = 1 } },
		{ peer.ipv4, UNIT_NODE_PORT, 1, { 0xfd, [15] = 2 } },
	};
	struct route_table *table = route_table_create(UNIT_CLUSTER_PARTITIONS, nodes, 2, 0);
	uint8_t mac[PACKET_MAC_SIZE];

	unit_node_create(&node,
			 &(struct unit_node_options){ .worker_count = 2,
						      .partition_count = UNIT_CLUSTER_PARTITIONS });
	node.shared->local.is_ipv6 = node.shared->local.is_shared = true;
	node.shared->forward_tail_size = WIRE_FORWARD_TAIL_SIZE;
	node.buffer_noise = 0xee;
	for (uint32_t i = 0; i < 2; i++)
		CU_ASSERT_EQUAL(session_table_use_ipv6(node.cores[i]->sessions), 0);
	table->owners[FOREIGN] = 1;
	table->peers[1] = (struct route_peer){ .token_in = TOKEN_IN, .token_out = TOKEN_OUT };
	unit_node_set_routes(&node, table);
	unit_node_mac(mac, 1);
	route_learn(node.route, peer.ipv4, mac, node.cores[0]->now_ms);
	client = (struct unit_client){ .ipv4 = 0x80000001, .port = 4000 };
	node.sender_ipv6 = client_ip;
	CU_ASSERT_TRUE(unit_client_hello(&node, &client, 0));
}

/* Leaves what the node sends in 'answer'. Returns whether it goes to 'to'; for NULL, whether nothing is sent. */
static bool pass(const struct unit_client *sender, const uint8_t *from, uint32_t worker,
		 const struct unit_datagram *datagram, const uint8_t *to)
{
	uint8_t frame[2048];
	const uint8_t *frames[] = { frame };
	const size_t size = unit_frame(frame, sender, worker, datagram);
	bool is_right;

	node.sender_ipv6 = from;
	unit_node_receive(&node, worker, frames, &size, 1);
	if (node.reply_count == 0)
		return !to;
	is_right = to && memcmp(packet_remote_ipv6(rte_pktmbuf_mtod(node.replies[0], uint8_t *)),
				to, NODE_ADDRESS_IP_SIZE) == 0;
	answer.size = unit_node_take(&node, frame) - PACKET_HEADERS_SIZE;
	memcpy(answer.payload, frame + PACKET_HEADERS_SIZE, answer.size);
	return is_right;
}

static struct unit_datagram request(struct unit_client *sender, uint8_t opcode, uint32_t partition,
				    const char *value)
{
	char key[16];
	const struct wire_request_op op = unit_operation(opcode, key_in(partition, key), value);
	struct unit_datagram datagram;

	unit_request_begin(&datagram, sender);
	unit_request_add(&datagram, &op);
	return datagram;
}

static bool is_served(struct unit_client *sender, const uint8_t *from, uint32_t worker)
{
	const struct unit_datagram datagram = request(sender, WIRE_GET, OWN, NULL);

	CU_ASSERT_TRUE(pass(sender, from, worker, &datagram, from));
	return answer.payload[WIRE_AT_OP_COUNT] == 1;
}

static void a_session_is_of_one_address(void)
{
	struct unit_client twin;

	begin();
	for (uint32_t worker = 0; worker < 2; worker++) {
		CU_ASSERT_TRUE(is_served(&client, client_ip, worker));
		CU_ASSERT_FALSE(is_served(&client, twin_ip, worker));
		CU_ASSERT_FALSE(is_served(&client, far_twin_ip, worker));
	}
	twin = client;
	node.sender_ipv6 = twin_ip;
	CU_ASSERT_TRUE(unit_client_hello(&node, &twin, 0));
	CU_ASSERT_NOT_EQUAL(twin.session_id, client.session_id);
	CU_ASSERT_TRUE(is_served(&twin, twin_ip, 0));
	CU_ASSERT_TRUE(is_served(&client, client_ip, 0));
	unit_node_destroy(&node);
}

/* The stage of the answer; 0 if there is none. */
static uint8_t greet(const uint8_t *from, uint64_t *challenge)
{
	struct unit_datagram hello = { .size = WIRE_HELLO_SIZE };
	struct wire_hello_reply reply;

	wire_header_write(hello.payload, &(struct wire_header){ .kind = WIRE_HELLO });
	wire_hello_write(hello.payload + WIRE_HEADER_SIZE,
			 &(struct wire_hello){ 5, *challenge, 0, false, false, false });
	if (!pass(&client, from, 0, &hello, from))
		return 0;
	wire_hello_reply_read(answer.payload + WIRE_HEADER_SIZE, WIRE_HELLO_BODY_SIZE, &reply);
	*challenge = reply.challenge;
	return reply.stage;
}

static void a_challenge_proves_one_address(void)
{
	uint64_t challenge = 0, stolen;

	begin();
	network_list_add(&node.shared->gate.data_allow.networks, node_address_of_ip(client_ip, 0),
			 64);
	CU_ASSERT_EQUAL(greet(far_twin_ip, &challenge), 0);
	CU_ASSERT_EQUAL(greet(twin_ip, &challenge), WIRE_HELLO_CHALLENGE);
	stolen = challenge;
	CU_ASSERT_EQUAL(greet(client_ip, &stolen), WIRE_HELLO_CHALLENGE);
	CU_ASSERT_EQUAL(greet(twin_ip, &challenge), WIRE_HELLO_GRANTED);
	unit_node_destroy(&node);
}

static bool ends_with_client(void)
{
	return memcmp(answer.payload + answer.size - sizeof(client_ip), client_ip,
		      sizeof(client_ip)) == 0;
}

/* Returns the FORWARD that the node makes of a GET, as if it came from the peer. */
static struct unit_datagram forward(void)
{
	const struct unit_datagram get = request(&client, WIRE_GET, FOREIGN, NULL);

	CU_ASSERT_TRUE(pass(&client, client_ip, 0, &get, peer_ip));
	CU_ASSERT_EQUAL(answer.size, WIRE_FORWARD_SIZE + get.size + WIRE_FORWARD_TAIL_SIZE);
	CU_ASSERT_TRUE(ends_with_client());
	wire_put_u64(answer.payload + WIRE_AT_TOKEN, TOKEN_IN);
	return answer;
}

static void a_forwarded_answer_finds_its_client(void)
{
	static const char value[] = "a value that overwrites the tail of the request";
	struct unit_datagram datagram, set;
	struct route_table *table;

	begin();
	datagram = forward();
	table = route_table_copy(node.route);
	table->owners[FOREIGN] = 0; /* the same node plays the owner now */
	unit_node_set_routes(&node, table);
	set = request(&client, WIRE_SET, FOREIGN, value);
	CU_ASSERT_TRUE(pass(&client, client_ip, 0, &set, client_ip));
	CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, peer_ip));
	CU_ASSERT_TRUE(answer.payload[WIRE_AT_KIND] == WIRE_FORWARD_REPLY && ends_with_client());
	datagram = answer;
	wire_put_u64(datagram.payload + WIRE_AT_TOKEN, TOKEN_IN);
	CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, client_ip));
	CU_ASSERT_EQUAL(answer.size, WIRE_HEADER_SIZE + WIRE_REPLY_OP_SIZE + strlen(value));
	unit_node_destroy(&node);
}

/* The peer's own datagram gets as far as the cipher, which refuses it. */
static void a_sealed_datagram_needs_its_node(void)
{
	struct unit_datagram datagram;
	struct route_table *table;

	begin();
	datagram = forward();
	datagram.payload[WIRE_AT_VERSION] = WIRE_SEAL_VERSION;
	table = route_table_copy(node.route);
	table->secrets = (struct peer_secrets){ .key_count = 1, .keys = { "a key" } };
	unit_node_set_routes(&node, table);
	CU_ASSERT_TRUE(pass(&peer, twin_ip, 0, &datagram, NULL));
	CU_ASSERT_EQUAL(unit_node_counter(&node, "drop_ipv6_bad_source"), 1);
	CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, NULL));
	CU_ASSERT_EQUAL(unit_node_counter(&node, "drop_seal_forged"), 1);
	unit_node_destroy(&node);
}

static void a_forward_needs_its_tail_and_its_node(void)
{
	const size_t size_min = WIRE_FORWARD_SIZE + WIRE_HEADER_SIZE + WIRE_FORWARD_TAIL_SIZE;
	struct unit_datagram datagram;

	begin();
	datagram = forward();
	CU_ASSERT_TRUE(pass(&peer, twin_ip, 0, &datagram, NULL));
	CU_ASSERT_EQUAL(unit_node_counter(&node, "drop_ipv6_bad_source"), 1);
	CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, peer_ip));
	CU_ASSERT_EQUAL(answer.payload[WIRE_FORWARD_SIZE + WIRE_HEADER_SIZE + 1], WIRE_NOT_OWNER);
	CU_ASSERT_EQUAL(answer.size, size_min + WIRE_REPLY_OP_SIZE + WIRE_OWNER_IPV6_SIZE);
	for (datagram.size = 0; datagram.size < size_min; datagram.size++) {
		datagram.payload[WIRE_AT_KIND] = WIRE_FORWARD;
		datagram.payload[WIRE_FORWARD_SIZE + WIRE_AT_KIND] = WIRE_REQUEST;
		CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, NULL));
		datagram.payload[WIRE_AT_KIND] = WIRE_FORWARD_REPLY;
		datagram.payload[WIRE_FORWARD_SIZE + WIRE_AT_KIND] = WIRE_REPLY;
		CU_ASSERT_TRUE(pass(&peer, peer_ip, 0, &datagram, NULL));
	}
	unit_node_destroy(&node);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_session_is_of_one_address),
		UNIT_TEST(a_challenge_proves_one_address),
		UNIT_TEST(a_forwarded_answer_finds_its_client),
		UNIT_TEST(a_sealed_datagram_needs_its_node),
		UNIT_TEST(a_forward_needs_its_tail_and_its_node),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("request_ipv6", tests);
}
