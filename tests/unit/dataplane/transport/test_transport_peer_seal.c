/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes that seal, on a network where somebody records, changes, delays and replays their datagrams. */
#include "dataplane/transport/transport_peer_seal.h"

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/replication/replication_core.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

/* A owns all partitions, and the client asks B. */
enum { A, B, C, NODE_COUNT };

#define WORKERS 2u
#define KEY "a-private-key"
#define MARK "a-private-value"
#define TAPE_MAX 512u
#define OLD_KEY 0x11u
#define NEW_KEY 0x22u

static struct unit_cluster cluster;
static struct unit_client client;
static struct unit_datagram request;
static uint8_t payload[2048];
static struct wire_reply_op reply;
static uint32_t partition; /* of KEY */

/* All datagrams between nodes since it was last emptied. */
static struct unit_flight tape[TAPE_MAX];
static uint32_t tape_count;
static bool withholds_forwards;

static const uint8_t *datagram_of(const struct unit_flight *flight)
{
	return flight->frame + PACKET_AT_UDP_PAYLOAD;
}

static enum unit_fate record(struct unit_cluster *network, uint32_t from, uint32_t to,
			     const uint8_t *frame, size_t size)
{
	(void)network, (void)from;
	if (to == UINT32_MAX || wire_get_u16(frame + PACKET_AT_ETHERTYPE) != PACKET_ETHERTYPE_IPV4)
		return UNIT_DELIVER;
	CU_ASSERT_FATAL(tape_count < TAPE_MAX);
	tape[tape_count].size = size;
	memcpy(tape[tape_count++].frame, frame, size);
	return withholds_forwards && unit_frame_kind(frame, size) == WIRE_FORWARD ? UNIT_LOSE
										  : UNIT_DELIVER;
}

static struct unit_flight last_of(enum wire_kind kind)
{
	uint32_t i = tape_count;

	while (i > 0 && datagram_of(&tape[i - 1])[WIRE_AT_KIND] != kind)
		i--;
	CU_ASSERT_FATAL(i > 0);
	return tape[i - 1];
}

static bool tape_shows(const char *text)
{
	for (uint32_t i = 0; i < tape_count; i++) {
		if (memmem(tape[i].frame, tape[i].size, text, strlen(text)))
			return true;
	}
	return false;
}

static uint64_t counter(uint32_t node, const char *name)
{
	return unit_node_counter(&cluster.nodes[node], name);
}

static void publish_all(void)
{
	for (uint32_t node = 0; node < NODE_COUNT; node++)
		unit_cluster_publish(&cluster, node);
}

/* Each key is 32 times that byte; 0 = none. */
static void give_keys(uint32_t node, uint8_t first, uint8_t second)
{
	struct peer_secrets *secrets = &cluster.secrets[node];

	secrets->key_count = (uint32_t)(first != 0) + (second != 0);
	memset(secrets->keys[0], first, sizeof(secrets->keys[0]));
	memset(secrets->keys[1], second, sizeof(secrets->keys[1]));
}

static void give_instance(uint32_t node, uint8_t secret)
{
	uint8_t *bytes = cluster.secrets[node].self.bytes;

	memset(bytes, secret, sizeof(cluster.secrets[node].self.bytes));
	wire_put_u64(bytes, node + 1);
}

static void pass(uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		unit_cluster_advance(&cluster, 1);
		/* A node sends no COPY while one of its workers seems stalled. */
		for (uint32_t worker = 0; worker < WORKERS; worker++)
			core_count(&cluster.nodes[A].cores[worker]->counters, COUNT_HEARTBEATS);
		for (uint32_t node = 0; node < NODE_COUNT; node++)
			unit_node_turn(&cluster.nodes[node]);
		unit_cluster_pump(&cluster);
	}
}

static void skip(uint64_t ms)
{
	unit_cluster_advance(&cluster, ms);
	unit_cluster_introduce(&cluster);
}

static struct unit_client open_client(uint32_t node, uint16_t port)
{
	struct unit_client opened = { .ipv4 = 0x0a010164, .port = port, .node = node };

	unit_cluster_hello(&cluster, &opened);
	return opened;
}

/* Bit n of 'sealing' says that node n seals. B's clock is an hour ahead of the others. */
static void begin_with(uint32_t sealing)
{
	unit_cluster_create(&cluster, NODE_COUNT, WORKERS);
	cluster.decide = record;
	tape_count = 0;
	withholds_forwards = false;
	partition = wire_partition_of(KEY, strlen(KEY), UNIT_CLUSTER_PARTITIONS);
	for (uint32_t node = 0; node < NODE_COUNT; node++) {
		give_instance(node, (uint8_t)(0x50 + node));
		give_keys(node, sealing >> node & 1 ? OLD_KEY : 0, 0);
	}
	publish_all();
	unit_node_advance(&cluster.nodes[B], 3600000);
	unit_cluster_introduce(&cluster);
	client = open_client(B, 40000);
}

static void begin(void)
{
	begin_with(1u << A | 1u << B | 1u << C);
}

static void finish(void)
{
	unit_cluster_destroy(&cluster);
}

/* Sends the last request, and returns whether a reply has come. */
static bool send_request(const struct unit_client *from, uint32_t worker)
{
	size_t size = unit_cluster_exchange(&cluster, from, worker, &request, payload);

	if (size == 0 && cluster.keeps_copies) {
		pass(2);
		size = unit_cluster_take(&cluster, from, worker, payload);
	}
	return size > 0 && wire_reply_op_read(payload + WIRE_HEADER_SIZE, payload + size, &reply);
}

/* A node answers RETRY once, while it asks a new peer for its clock. */
static bool ask_as(struct unit_client *from, uint32_t worker, struct wire_request_op op)
{
	unit_request_begin(&request, from);
	unit_request_add(&request, &op);
	return send_request(from, worker) &&
	       (reply.status != WIRE_RETRY || send_request(from, worker)) &&
	       reply.status == WIRE_OK;
}

static bool ask(struct wire_request_op op)
{
	return ask_as(&client, 0, op);
}

static bool has_value(const char *value)
{
	return ask(unit_operation(WIRE_GET, KEY, NULL)) && reply.value_size == strlen(value) &&
	       memcmp(reply.value, value, reply.value_size) == 0;
}

static bool round_trip(const char *value)
{
	return ask(unit_operation(WIRE_SET, KEY, value)) && has_value(value);
}

/* Sends a frame as an intruder would, and throws away what reaches clients. */
static void inject(struct unit_flight flight)
{
	wire_put_u16(flight.frame + PACKET_AT_UDP_CHECKSUM, 0);
	unit_cluster_send(&cluster, flight.frame, flight.size);
	unit_cluster_pump(&cluster);
	cluster.inbox_count = 0;
}

static void order(uint32_t node, enum partition_command_kind kind)
{
	struct partition_command command = { .kind = kind,
					     .partition = partition,
					     .copy = 1,
					     .token = cluster.nodes[A].route->peers[C].token_out,
					     .ipv4 = UNIT_NODE_IPV4 + (node == A ? C : A) };

	unit_node_submit(&cluster.nodes[node], &command);
	while (!partition_command_is_done(&command))
		pass(1);
	CU_ASSERT_FATAL(command.is_ok);
	pass(10);
}

/* C becomes the backup of KEY's partition, which is still empty. */
static void add_backup(void)
{
	const struct copy_settings settings = { 1500, false, 65536 };

	cluster.keeps_copies = true;
	for (uint32_t i = 0; i < NODE_COUNT * WORKERS; i++)
		CU_ASSERT_EQUAL_FATAL(
			replication_core_prepare(cluster.nodes[i / WORKERS].cores[i % WORKERS],
						 &settings, true),
			0);
	publish_all();
	pass(1);
	order(C, PARTITION_BEGIN_COPY);
	order(A, PARTITION_COPY_TO);
	order(A, PARTITION_COPY_SYNCED);
	order(A, PARTITION_COPY_NEED);
}

/* ---- what the network sees ---- */

static void no_key_or_value_crosses_in_clear(void)
{
	begin();
	add_backup();
	CU_ASSERT(round_trip(MARK));
	CU_ASSERT_FALSE(tape_shows(KEY) || tape_shows(MARK));
	for (uint32_t i = 0; i < tape_count; i++)
		CU_ASSERT_EQUAL(datagram_of(&tape[i])[WIRE_AT_VERSION], WIRE_SEAL_VERSION);
	CU_ASSERT(counter(A, "replies_held") > 0);
	CU_ASSERT_EQUAL(counter(A, "datagrams_sealed") + counter(B, "datagrams_sealed") +
				counter(C, "datagrams_sealed"),
			tape_count);
	CU_ASSERT_EQUAL(counter(A, "datagrams_opened") + counter(B, "datagrams_opened") +
				counter(C, "datagrams_opened"),
			tape_count);
	finish();
}

static void a_member_that_does_not_seal_is_served_in_clear(void)
{
	struct unit_client other;

	begin_with(1u << A | 1u << B);
	CU_ASSERT(round_trip(MARK));
	CU_ASSERT_FALSE(tape_shows(MARK));
	other = open_client(C, 40001);
	CU_ASSERT(ask_as(&other, 0, unit_operation(WIRE_GET, KEY, NULL)));
	CU_ASSERT(tape_shows(KEY) && tape_shows(MARK));
	CU_ASSERT_EQUAL(counter(A, "datagrams_unsealed"), 1);
	finish();
}

static void the_largest_datagrams_fit_the_mtu(void)
{
	const size_t get_size = UNIT_NODE_DATAGRAM_MAX - WIRE_HEADER_SIZE - WIRE_REPLY_OP_SIZE;
	const size_t set_size =
		UNIT_NODE_DATAGRAM_MAX - WIRE_HEADER_SIZE - WIRE_REQUEST_OP_SIZE - strlen(KEY);
	char value[UNIT_NODE_DATAGRAM_MAX] = "";
	size_t largest[WIRE_COPIED + 1] = { 0 };

	begin();
	add_backup();
	memset(value, 'v', set_size);
	CU_ASSERT(round_trip(value));
	memset(value, 'v', get_size);
	CU_ASSERT(ask(unit_operation(WIRE_APPEND, KEY, value + set_size)));
	CU_ASSERT(has_value(value));
	for (uint32_t i = 0; i < tape_count; i++) {
		uint8_t kind = datagram_of(&tape[i])[WIRE_AT_KIND];

		largest[kind] = RTE_MAX(largest[kind], tape[i].size - PACKET_HEADERS_SIZE);
	}
	CU_ASSERT_EQUAL(largest[WIRE_FORWARD], UNIT_NODE_PAYLOAD_MAX);
	CU_ASSERT_EQUAL(largest[WIRE_FORWARD_REPLY], UNIT_NODE_PAYLOAD_MAX);
	CU_ASSERT_EQUAL(largest[WIRE_COPY], UNIT_NODE_PAYLOAD_MAX);
	finish();
}

/* The key is made here as crypto_peer_keys.h says, without the code under test. */
static void a_sealed_forward_has_the_documented_bytes(void)
{
	uint8_t info[18 + 2 * 24] = "godwit node seal 1";
	uint8_t bytes[WIRE_SEAL_KEY_SIZE], plain[256];
	struct seal_cipher *cipher = seal_cipher_create(SEAL_OPENSSL);
	struct wire_seal_context context = { 0 };
	struct unit_flight forward;
	struct seal_key *key;

	begin();
	CU_ASSERT(ask_as(&client, 1, unit_operation(WIRE_SET, KEY, MARK)));
	forward = last_of(WIRE_FORWARD);
	memcpy(info + 18, &cluster.secrets[B].self, 24);
	memcpy(info + 42, &cluster.secrets[A].self, 24);
	CU_ASSERT_FATAL(seal_derive(bytes, cluster.secrets[B].keys[0], info, sizeof(info)));
	key = seal_key_create(cipher, bytes);
	context.nonce[3] = datagram_of(&forward)[3];
	memcpy(context.nonce + 4, datagram_of(&forward) + 8, 8);
	memcpy(context.associated, datagram_of(&forward), 16);
	memcpy(context.associated + 16, forward.frame + PACKET_AT_UDP_SOURCE, 4);
	CU_ASSERT_EQUAL(wire_get_u32(datagram_of(&forward) + 4),
			cluster.nodes[A].cores[0]->now_ms / 1000);
	CU_ASSERT_EQUAL_FATAL(forward.size, PACKET_HEADERS_SIZE + 48 + request.size);
	CU_ASSERT_FATAL(seal_decrypt(cipher, key, &context, datagram_of(&forward) + 16,
				     19 + request.size - 3, plain));
	CU_ASSERT_EQUAL(wire_get_u32(plain), client.ipv4);
	CU_ASSERT_EQUAL(plain[14], WIRE_FORWARD_WRITES);
	CU_ASSERT_EQUAL(wire_get_u32(plain + 15), 1);
	CU_ASSERT(memcmp(plain + 19, request.payload + 3, request.size - 3) == 0);
	seal_key_destroy(key);
	seal_cipher_destroy(cipher);
	finish();
}

/* The reply was built while B was a peer, and has waited for the backup. */
static void a_held_reply_for_a_lost_peer_does_not_leave(void)
{
	const struct wire_request_op set = unit_operation(WIRE_SET, KEY, "2");
	const struct wire_request_op get = unit_operation(WIRE_GET, KEY, NULL);
	uint8_t frame[2048];

	begin();
	add_backup();
	CU_ASSERT(round_trip(MARK));
	cluster.is_lost[A] = true;
	unit_cluster_publish(&cluster, C);
	unit_request_begin(&request, &client);
	unit_request_add(&request, &get);
	unit_request_add(&request, &set);
	unit_cluster_send(&cluster, frame, unit_frame(frame, &client, 0, &request));
	pass(2);
	cluster.is_lost[A] = false;
	cluster.is_lost[B] = true;
	publish_all();
	pass(300);
	CU_ASSERT_EQUAL(counter(A, "drop_seal_no_key"), 1);
	CU_ASSERT_FALSE(tape_shows(MARK));
	finish();
}

/* ---- forgeries ---- */

static void every_changed_bit_is_dropped(void)
{
	struct unit_flight forward;
	uint64_t opened;

	begin();
	CU_ASSERT(round_trip(MARK));
	forward = last_of(WIRE_FORWARD);
	opened = counter(A, "datagrams_opened");
	for (size_t bit = (size_t)8 * PACKET_HEADERS_SIZE; bit < 8 * forward.size; bit++) {
		struct unit_flight changed = forward;

		changed.frame[bit / 8] ^= (uint8_t)(1u << bit % 8);
		inject(changed);
		tape_count = 0;
	}
	CU_ASSERT_EQUAL(counter(A, "datagrams_opened"), opened);
	CU_ASSERT_EQUAL(counter(A, "drop_seal_forged"),
			8 * (forward.size - PACKET_HEADERS_SIZE - WIRE_AT_KIND));
	inject(forward);
	CU_ASSERT_EQUAL(counter(A, "datagrams_opened"), opened + 1);
	finish();
}

static void a_datagram_is_bound_to_its_ports(void)
{
	struct unit_flight changed;

	begin();
	CU_ASSERT(round_trip(MARK));
	changed = last_of(WIRE_FORWARD);
	changed.frame[PACKET_AT_UDP_DESTINATION + 1] ^= 1;
	inject(changed);
	changed.frame[PACKET_AT_UDP_DESTINATION + 1] ^= 1;
	changed.frame[PACKET_AT_UDP_SOURCE + 1] ^= 1;
	inject(changed);
	CU_ASSERT_EQUAL(counter(A, "drop_seal_forged"), 2);
	finish();
}

/* Gives the frame other nodes' addresses, and leaves its ports. */
static struct unit_flight readdressed(struct unit_flight flight, uint32_t from, uint32_t to)
{
	unit_node_mac(flight.frame + PACKET_AT_SOURCE_MAC, from);
	unit_node_mac(flight.frame + PACKET_AT_DESTINATION_MAC, to);
	wire_put_u32(flight.frame + PACKET_AT_IPV4_SOURCE, UNIT_NODE_IPV4 + from);
	wire_put_u32(flight.frame + PACKET_AT_IPV4_DESTINATION, UNIT_NODE_IPV4 + to);
	packet_build_resized(flight.frame, flight.size - PACKET_HEADERS_SIZE, UDP_CHECKSUM_ABSENT);
	return flight;
}

static void a_datagram_is_bound_to_its_nodes_and_its_direction(void)
{
	struct unit_flight forward;

	begin();
	CU_ASSERT(round_trip(MARK));
	forward = last_of(WIRE_FORWARD);
	inject(readdressed(forward, A, B));
	inject(readdressed(forward, B, C));
	inject(readdressed(forward, C, A));
	for (uint32_t node = 0; node < NODE_COUNT; node++)
		CU_ASSERT_EQUAL(counter(node, "drop_seal_forged"), 1);
	finish();
}

/* The nodes of these tests keep their tokens when they begin to seal, so the intruder even has the right one. */
static void clear_datagrams_of_a_sealed_peer_are_dropped(void)
{
	static const uint8_t kinds[] = { WIRE_FORWARD, WIRE_FORWARD_REPLY, WIRE_COPY,
					 WIRE_COPIED,  WIRE_PING,          WIRE_PONG };
	struct unit_flight clear;

	begin_with(0);
	withholds_forwards = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_SET, KEY, "forged")));
	clear = last_of(WIRE_FORWARD);
	withholds_forwards = false;
	for (uint32_t node = 0; node < NODE_COUNT; node++)
		give_keys(node, OLD_KEY, 0);
	publish_all();
	CU_ASSERT(round_trip(MARK));
	for (size_t i = 0; i < sizeof(kinds); i++) {
		clear.frame[PACKET_AT_UDP_PAYLOAD + WIRE_AT_KIND] = kinds[i];
		if (kinds[i] == WIRE_PONG)
			wire_put_u64(clear.frame + PACKET_AT_UDP_PAYLOAD + WIRE_AT_TOKEN,
				     cluster.nodes[A].route->peers[B].token_out);
		inject(clear);
	}
	CU_ASSERT_EQUAL(counter(A, "drop_seal_missing"), sizeof(kinds));
	CU_ASSERT(has_value(MARK));
	finish();
}

static void a_clients_ping_is_answered_in_clear(void)
{
	begin();
	wire_header_write(request.payload, &(struct wire_header){ .kind = WIRE_PING, .token = 7 });
	request.size = WIRE_HEADER_SIZE;
	CU_ASSERT_EQUAL(unit_cluster_exchange(&cluster, &client, 0, &request, payload),
			WIRE_HEADER_SIZE);
	CU_ASSERT_EQUAL(payload[WIRE_AT_KIND], WIRE_PONG);
	finish();
}

/* ---- time ---- */

/* More sessions write than A has windows, so it reuses each window that has been idle for 30 seconds. */
static void crowd_the_owner(void)
{
	for (uint16_t i = 0; i < 80; i++) {
		struct unit_client other = open_client(i % 2 ? A : C, (uint16_t)(41000 + i));

		ask_as(&other, 0, unit_operation(WIRE_APPEND, KEY, ""));
	}
}

static void a_replayed_forward_repeats_no_write(void)
{
	struct unit_flight forward;

	begin();
	CU_ASSERT(round_trip("1"));
	CU_ASSERT(ask(unit_operation(WIRE_APPEND, KEY, "2")));
	forward = last_of(WIRE_FORWARD);
	skip(1000);
	inject(forward);
	CU_ASSERT_EQUAL(counter(A, "requests_repeated"), 1);
	skip(28000);
	inject(forward);
	skip(31000);
	crowd_the_owner();
	CU_ASSERT(counter(A, "replay_windows_full") > 0);
	inject(forward);
	skip(31000); /* now there is room for a new window, too */
	inject(forward);
	CU_ASSERT(has_value("12"));
	CU_ASSERT_EQUAL(counter(A, "drop_seal_stale"), 3);
	finish();
}

/* The client repeats its write for 25 seconds. The intruder keeps the last copy until the owner may have forgotten the first. */
static void the_last_copy_is_stale_before_the_owner_forgets(void)
{
	begin();
	CU_ASSERT(round_trip("1"));
	withholds_forwards = true;
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_APPEND, KEY, "2")));
	skip(WIRE_RETRANSMIT_MS_MAX);
	CU_ASSERT_FALSE(send_request(&client, 0));
	skip(REPLAY_IDLE_MIN_MS - WIRE_RETRANSMIT_MS_MAX - REPLAY_TOUCH_MS - PARKED_MS_MAX);
	inject(last_of(WIRE_FORWARD));
	CU_ASSERT_EQUAL(counter(A, "drop_seal_stale"), 1);
	finish();
}

static void a_clock_that_has_jumped_costs_one_datagram_each_way(void)
{
	begin();
	CU_ASSERT(round_trip("1"));
	unit_node_advance(&cluster.nodes[A], 20000);
	skip(1);
	CU_ASSERT_FALSE(ask(unit_operation(WIRE_APPEND, KEY, "2")));
	CU_ASSERT_EQUAL(counter(A, "drop_seal_stale"), 1);
	CU_ASSERT_FALSE(send_request(&client, 0));
	CU_ASSERT(send_request(&client, 0));
	CU_ASSERT(has_value("12"));
	finish();
}

static void a_replayed_probe_neither_sets_a_clock_back_nor_is_answered(void)
{
	struct unit_flight ping, pong;

	begin();
	CU_ASSERT(round_trip(MARK));
	ping = last_of(WIRE_PING);
	pong = last_of(WIRE_PONG);
	skip(60000);
	inject(ping);
	inject(pong);
	CU_ASSERT_EQUAL(counter(A, "pings"), 1);
	CU_ASSERT(has_value(MARK));
	finish();
}

/* ---- keys ---- */

static void check_that_no_nonce_is_repeated(void)
{
	for (uint32_t i = 0; i < tape_count; i++) {
		for (uint32_t k = 0; k < i; k++) {
			const struct wire_seal_context one =
				wire_seal_context_of(datagram_of(&tape[i]), 0, 0);
			const struct wire_seal_context other =
				wire_seal_context_of(datagram_of(&tape[k]), 0, 0);

			CU_ASSERT_FATAL(memcmp(tape[i].frame + PACKET_AT_IPV4_SOURCE,
					       tape[k].frame + PACKET_AT_IPV4_SOURCE, 8) != 0 ||
					memcmp(one.nonce, other.nonce, sizeof(one.nonce)) != 0);
		}
	}
}

/* One node after the other takes each of the three steps. Both workers of B forward after each. */
static void rotate(uint8_t old, uint8_t new)
{
	const uint8_t steps[3][2] = { { old, new }, { new, old }, { new, 0 } };
	char key[16];

	for (uint32_t i = 0; i < 3 * NODE_COUNT; i++) {
		give_keys(i % NODE_COUNT, steps[i / NODE_COUNT][0], steps[i / NODE_COUNT][1]);
		unit_cluster_publish(&cluster, i % NODE_COUNT);
		for (uint32_t worker = 0; worker < WORKERS; worker++)
			CU_ASSERT(ask_as(&client, worker,
					 unit_operation(WIRE_SET, key_in(worker, key), MARK)));
	}
}

static void a_rotation_loses_no_datagram_and_ends_the_old_key(void)
{
	struct unit_flight forward;

	begin();
	CU_ASSERT(round_trip(MARK));
	forward = last_of(WIRE_FORWARD);
	rotate(OLD_KEY, NEW_KEY);
	CU_ASSERT_EQUAL(counter(B, "status_retry"), 1);
	CU_ASSERT_EQUAL(counter(A, "drop_seal_forged"), 0);
	inject(forward);
	CU_ASSERT_EQUAL(counter(A, "drop_seal_forged"), 1);
	finish();
}

static void no_nonce_is_repeated_when_a_key_returns(void)
{
	begin();
	rotate(OLD_KEY, NEW_KEY);
	rotate(NEW_KEY, OLD_KEY);
	CU_ASSERT(tape_count > 70);
	check_that_no_nonce_is_repeated();
	finish();
}

/* A new instance begins its counters anew. So its keys must be others, whichever of the two nodes
 * has restarted.
 */
static void a_new_instance_has_other_keys(void)
{
	for (uint32_t node = A; node <= B; node++) {
		struct unit_flight forward;

		begin();
		CU_ASSERT(round_trip(MARK));
		forward = last_of(WIRE_FORWARD);
		give_instance(node, 0x77);
		publish_all();
		inject(forward);
		CU_ASSERT_EQUAL(counter(A, "drop_seal_forged"), 1);
		finish();
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(no_key_or_value_crosses_in_clear),
		UNIT_TEST(a_member_that_does_not_seal_is_served_in_clear),
		UNIT_TEST(the_largest_datagrams_fit_the_mtu),
		UNIT_TEST(a_sealed_forward_has_the_documented_bytes),
		UNIT_TEST(a_held_reply_for_a_lost_peer_does_not_leave),
		UNIT_TEST(every_changed_bit_is_dropped),
		UNIT_TEST(a_datagram_is_bound_to_its_ports),
		UNIT_TEST(a_datagram_is_bound_to_its_nodes_and_its_direction),
		UNIT_TEST(clear_datagrams_of_a_sealed_peer_are_dropped),
		UNIT_TEST(a_clients_ping_is_answered_in_clear),
		UNIT_TEST(a_replayed_forward_repeats_no_write),
		UNIT_TEST(the_last_copy_is_stale_before_the_owner_forgets),
		UNIT_TEST(a_clock_that_has_jumped_costs_one_datagram_each_way),
		UNIT_TEST(a_replayed_probe_neither_sets_a_clock_back_nor_is_answered),
		UNIT_TEST(a_rotation_loses_no_datagram_and_ends_the_old_key),
		UNIT_TEST(no_nonce_is_repeated_when_a_key_returns),
		UNIT_TEST(a_new_instance_has_other_keys),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_peer_seal", tests);
}
