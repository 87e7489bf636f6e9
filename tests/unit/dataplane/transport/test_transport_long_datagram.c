/* SPDX-License-Identifier: BSD-3-Clause */
/* Long datagrams between two nodes and to clients: cut, gathered, lost, sealed, and beside a node that takes none. */
#include <stdlib.h>

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/proxy/proxy.h"
#include "storage/large_value.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

/* Requests enter at ENTRY, and OWNER owns all keys. */
enum { OWNER, ENTRY };

enum form {
	SEALED = 1,
	GATHERS = 2,
	NARROW_ENTRY = 4,
	/* That node has no buffers for long datagrams. */
	SHORT_OWNER = 8,
	SHORT_ENTRY = 16,
};

#define NARROW_SIZE 500u
#define SIZE_MAX_TRIED 30000u

static struct unit_cluster cluster;
static struct story {
	struct proxy_control *client;
	uint64_t now_ms;
	uint64_t random;          /* 0 = the network has no faults */
	uint32_t replies_to_lose; /* frames of the owner */
	size_t frame_size_max;
	uint32_t answers;
	struct proxy_control_answer answer;
	uint8_t got[SIZE_MAX_TRIED];
	uint8_t value[SIZE_MAX_TRIED];
} story;

static enum unit_fate decide(struct unit_cluster *unused, uint32_t from, uint32_t to,
			     const uint8_t *frame, size_t size)
{
	const uint64_t lot = story.random ? unit_random(&story.random) % 30 : 0;

	(void)unused, (void)to, (void)frame;
	story.frame_size_max = RTE_MAX(story.frame_size_max, size);
	if (from == OWNER && story.replies_to_lose > 0) {
		story.replies_to_lose--;
		return UNIT_LOSE;
	}
	return lot <= UNIT_DELAY ? (enum unit_fate)lot : UNIT_DELIVER;
}

static void begin(unsigned form)
{
	story = (struct story){ .now_ms = 1000 };
	unit_cluster_create(&cluster, 2, 1);
	cluster.decide = decide;
	if (form & NARROW_ENTRY)
		long_datagram_set_sizes(cluster.nodes[ENTRY].shared, NARROW_SIZE);
	for (uint32_t node = OWNER; node <= ENTRY; node++) {
		if (!(form & (node == OWNER ? SHORT_OWNER : SHORT_ENTRY)))
			unit_node_use_segments(&cluster.nodes[node], form & GATHERS);
		cluster.secrets[node].key_count = form & SEALED ? 1 : 0;
		cluster.secrets[node].self.bytes[0] = (uint8_t)node;
	}
	unit_cluster_agree(&cluster, 0, OWNER, 1);
	unit_cluster_introduce(&cluster);
	CU_ASSERT_EQUAL_FATAL(proxy_control_create(&story.client, cluster.nodes[ENTRY].shared), 0);
}

static void end(void)
{
	proxy_control_destroy(story.client);
	unit_cluster_destroy(&cluster);
	CU_ASSERT_EQUAL(rte_mempool_in_use_count(rte_mempool_lookup("unit_node")), 0);
	CU_ASSERT_EQUAL(rte_mempool_in_use_count(rte_mempool_lookup("unit_node_long")), 0);
}

static uint64_t counter(uint32_t node, const char *name)
{
	return unit_node_counter(&cluster.nodes[node], name);
}

static void take_answer(void *context, const struct proxy_control_answer *answer)
{
	(void)context;
	story.answers++;
	story.answer = *answer;
	if (answer->value_size > 0)
		memcpy(story.got, answer->value, answer->value_size);
}

static enum wire_status ask(struct wire_request_op op)
{
	story.answers = 0;
	CU_ASSERT_EQUAL_FATAL(
		proxy_control_send(story.client, &op, story.now_ms,
				   &(struct proxy_control_caller){ .done = take_answer }),
		0);
	while (proxy_control_poll(story.client, ++story.now_ms)) {
		unit_cluster_advance(&cluster, 1);
		unit_node_turn(&cluster.nodes[OWNER]);
		unit_node_turn(&cluster.nodes[ENTRY]);
		unit_cluster_pump(&cluster);
	}
	CU_ASSERT(story.answers == 1 && story.answer.outcome == PROXY_ANSWERED);
	return (enum wire_status)story.answer.status;
}

static enum wire_status set(const char *key, uint32_t size)
{
	struct wire_request_op op = unit_operation(WIRE_SET, key, NULL);

	for (uint32_t i = 0; i < size; i++)
		story.value[i] = (uint8_t)(i * 7 + (i >> 8) + story.now_ms);
	op.value = story.value;
	op.value_size = size;
	return ask(op);
}

static void check_read(struct wire_request_op op, uint32_t size)
{
	CU_ASSERT_EQUAL(ask(op), WIRE_OK);
	CU_ASSERT(story.answer.value_size == size && memcmp(story.got, story.value, size) == 0);
}

static void store_and_read(uint32_t size)
{
	CU_ASSERT_EQUAL(set("k", size), WIRE_OK);
	check_read(unit_operation(WIRE_GET, "k", NULL), size);
}

static struct wire_request_op get_and_touch(void)
{
	struct wire_request_op op = unit_operation(WIRE_GET_AND_TOUCH, "k", NULL);

	op.flags = WIRE_HAS_TTL;
	op.ttl_ms = 100000;
	return op;
}

/* ---- between nodes ---- */

static void values_up_to_8_kib_take_one_round_trip(void)
{
	for (unsigned form = 0; form <= (SEALED | GATHERS | NARROW_ENTRY); form++) {
		uint64_t requests = 0;

		begin(form);
		for (uint32_t size = VALUE_SIZE_MAX; size > 1300; size -= size > 1500 ? 97 : 1) {
			store_and_read(size);
			check_read(get_and_touch(), size);
			requests += 3;
		}
		CU_ASSERT_EQUAL(counter(OWNER, "forwards_received"), requests);
		CU_ASSERT_EQUAL(
			story.frame_size_max,
			PACKET_HEADERS_SIZE + WIRE_FORWARD_SIZE +
				(form & NARROW_ENTRY ? NARROW_SIZE : UNIT_NODE_DATAGRAM_MAX));
		end();
	}
}

static void lost_doubled_and_late_segments_change_no_byte(void)
{
	for (unsigned form = 0; form <= (SEALED | GATHERS); form++) {
		begin(form);
		story.random = form + 1;
		for (uint32_t size = 1000; size < SIZE_MAX_TRIED; size += 701)
			store_and_read(size);
		CU_ASSERT(counter(OWNER, "drop_segment_missing") > 0);
		CU_ASSERT_EQUAL(counter(OWNER, "drop_seal_forged"), 0);
		end();
	}
}

static void the_long_reply_to_a_write_is_repeated(void)
{
	begin(0);
	store_and_read(8000);
	story.replies_to_lose = 1;
	check_read(get_and_touch(), 8000);
	CU_ASSERT_EQUAL(counter(OWNER, "requests_repeated"), 1);
	end();
}

/* ---- storage ---- */

static uint64_t stored_bytes(void)
{
	struct shard_stats stats;

	unit_node_settle(&cluster.nodes[OWNER]);
	shard_stats(cluster.nodes[OWNER].cores[0]->shard, &stats);
	return stats.item_bytes;
}

/* Fills the owner, renews and deletes all its values, and returns how many there were. */
static uint32_t fill_and_renew(unsigned form, uint32_t size)
{
	uint32_t count = 0;
	char key[16];

	begin(form);
	do
		snprintf(key, sizeof(key), "%05u", count);
	while (set(key, size) == WIRE_OK && ++count);
	CU_ASSERT_EQUAL(story.answer.status, WIRE_NO_SPACE);
	for (uint32_t i = 0; i < 2 * count; i++) {
		snprintf(key, sizeof(key), "%05u", i % count);
		CU_ASSERT_EQUAL(i < count ? set(key, size)
					  : ask(unit_operation(WIRE_DELETE, key, NULL)),
				WIRE_OK);
	}
	CU_ASSERT_EQUAL(stored_bytes(), 0);
	end();
	return count;
}

static void a_store_holds_as_many_values_as_by_uploads_and_renews_them(void)
{
	const uint32_t count = fill_and_renew(0, 7300);

	CU_ASSERT(count > 500);
	CU_ASSERT_EQUAL(count, fill_and_renew(SHORT_ENTRY, 7300));
}

static void a_lower_limit_of_values_holds(void)
{
	begin(0);
	cluster.nodes[OWNER].shared->large_value_size_max = 2000;
	store_and_read(2000);
	CU_ASSERT_EQUAL(set("k", 2001), WIRE_TOO_LARGE);
	end();
}

/* ---- clients ---- */

static struct unit_client greet(uint32_t node, uint16_t port, bool takes_segments)
{
	struct unit_client client = {
		.ipv4 = 0x0a010180, .port = port, .node = node, .takes_segments = takes_segments
	};

	unit_cluster_hello(&cluster, &client);
	return client;
}

static size_t frame_of(struct unit_client *client, struct wire_request_op op, uint8_t *frame)
{
	struct unit_datagram datagram;

	unit_request_begin(&datagram, client);
	unit_request_add(&datagram, &op);
	return unit_frame(frame, client, 0, &datagram);
}

/* Returns the number of frames that the reply has. */
static uint32_t frames_for(struct unit_client *client, struct wire_request_op op)
{
	uint8_t frame[2048];

	cluster.inbox_count = 0;
	unit_cluster_send(&cluster, frame, frame_of(client, op, frame));
	unit_cluster_pump(&cluster);
	for (uint32_t i = 0; i < cluster.inbox_count; i++)
		CU_ASSERT(cluster.inbox[i].size <= PACKET_HEADERS_SIZE + UNIT_NODE_DATAGRAM_MAX);
	return cluster.inbox_count;
}

static void only_reads_of_clients_that_asked_get_segments(void)
{
	begin(0);
	store_and_read(4096);
	for (uint16_t i = 0; i < 32; i++) {
		struct unit_client client = greet(i % 2, 40000 + i, i & 2);

		CU_ASSERT_EQUAL(frames_for(&client, unit_operation(WIRE_GET, "k", NULL)),
				client.takes_segments ? 3 : 1);
		CU_ASSERT_EQUAL(frames_for(&client, get_and_touch()), 1);
	}
	end();
}

/* Appends 'count' letters by one burst at the entry node, which keeps the frames for the owner. */
static void append_letters(struct unit_client *client, uint32_t count, uint32_t *length)
{
	static uint8_t bytes[PORT_BURST_MAX][2048];
	const uint8_t *frames[PORT_BURST_MAX];
	size_t sizes[PORT_BURST_MAX];

	for (uint32_t i = 0; i < count; i++, ++*length) {
		const char letter[2] = { (char)('0' + *length) };

		story.value[*length] = (uint8_t)letter[0];
		frames[i] = bytes[i];
		sizes[i] = frame_of(client, unit_operation(WIRE_APPEND, "k", letter), bytes[i]);
	}
	unit_node_receive(&cluster.nodes[ENTRY], 0, frames, sizes, count);
}

/* The owner gets 64 datagrams in segments, and then a plain one, all in one burst. */
static void gathered_datagrams_keep_their_order(void)
{
	static uint8_t bytes[PORT_BURST_MAX][2048];
	const uint8_t *frames[PORT_BURST_MAX];
	uint32_t count = 0, length = 0;
	size_t sizes[PORT_BURST_MAX];
	struct unit_client client;

	begin(GATHERS);
	client = greet(ENTRY, 40000, false);
	store_and_read(0);
	append_letters(&client, PORT_BURST_MAX, &length);
	append_letters(&client, PORT_BURST_MAX, &length);
	append_letters(&client, 1, &length);
	CU_ASSERT_EQUAL_FATAL(cluster.nodes[ENTRY].reply_count, 5);
	for (; (sizes[count] = unit_node_take(&cluster.nodes[ENTRY], bytes[count])); count++)
		frames[count] = bytes[count];
	unit_node_receive(&cluster.nodes[OWNER], 0, frames, sizes, count);
	unit_cluster_pump(&cluster);
	CU_ASSERT_EQUAL(cluster.inbox_count, length);
	check_read(unit_operation(WIRE_GET, "k", NULL), length);
	end();
}

/* Sends the next segment of a datagram to the sender's node. */
static void send_segment(const struct unit_client *sender, struct wire_fragment *rest, size_t size)
{
	struct unit_datagram segment;
	uint8_t *at = wire_segment_begin(segment.payload, 0), frame[2048];

	segment.size =
		(size_t)(wire_fragment_write(at, segment.payload + size, rest) - segment.payload);
	unit_cluster_send(&cluster, frame, unit_frame(frame, sender, 0, &segment));
	unit_cluster_pump(&cluster);
}

static enum wire_status set_in_segments(struct unit_client *client, uint32_t size)
{
	struct wire_request_op op = unit_operation(WIRE_SET, "k", NULL);
	uint8_t bytes[WIRE_JOINED_SIZE_MAX];
	struct wire_fragment rest = { .bytes = bytes };
	struct unit_datagram head;

	op.value = memset(story.value, (int)size + 1, size);
	op.value_size = size;
	unit_request_begin(&head, client);
	memcpy(bytes, head.payload, WIRE_HEADER_SIZE);
	bytes[WIRE_AT_OP_COUNT] = 1;
	wire_request_op_write(bytes + WIRE_HEADER_SIZE, &op);
	rest.size = rest.total = (uint16_t)(WIRE_HEADER_SIZE + wire_request_op_size(&op));
	while (rest.size > 0)
		send_segment(client, &rest, 1000);
	CU_ASSERT(unit_cluster_take(&cluster, client, 0, bytes) > WIRE_HEADER_SIZE);
	return (enum wire_status)bytes[WIRE_HEADER_SIZE + WIRE_AT_REPLY_STATUS];
}

static void the_long_write_of_a_client_reaches_only_an_owner_that_takes_it(void)
{
	struct unit_client client;

	for (uint32_t node = OWNER; node <= ENTRY; node++) {
		begin(0);
		client = greet(node, 40000, true);
		CU_ASSERT_EQUAL(set_in_segments(&client, WIRE_LONG_VALUE_SIZE + 1), WIRE_TOO_LARGE);
		CU_ASSERT_EQUAL(set_in_segments(&client, WIRE_LONG_SIZE), WIRE_TOO_LARGE);
		CU_ASSERT_EQUAL(set_in_segments(&client, WIRE_LONG_VALUE_SIZE), WIRE_OK);
		check_read(unit_operation(WIRE_GET, "k", NULL), WIRE_LONG_VALUE_SIZE);
		end();
	}
	begin(SHORT_OWNER);
	client = greet(ENTRY, 40000, true);
	CU_ASSERT_EQUAL(set_in_segments(&client, 2000), WIRE_NOT_OWNER);
	end();
}

/* The datagram is a FORWARD with a wrong token, which is counted when it was joined. */
static void strangers_displace_no_datagram_of_a_member(void)
{
	const struct unit_client member = { .ipv4 = UNIT_NODE_IPV4 + ENTRY,
					    .port = UNIT_NODE_PORT };
	const struct unit_client stranger = { .ipv4 = member.ipv4, .port = 40000 };
	const uint8_t forward[100] = { WIRE_MAGIC, WIRE_VERSION, WIRE_FORWARD };
	struct wire_fragment rest = { 0, sizeof(forward), 0, sizeof(forward), forward }, other;

	begin(0);
	send_segment(&member, &rest, 70);
	for (uint32_t i = 0; i < 2 * WIRE_JOINER_PLACES; i++) {
		other = (struct wire_fragment){ i, sizeof(forward), 0, sizeof(forward), forward };
		send_segment(&stranger, &other, 70);
	}
	send_segment(&stranger, &other, 70);
	CU_ASSERT_EQUAL(counter(OWNER, "drop_segment_bad"), 1);
	send_segment(&member, &rest, 70);
	CU_ASSERT_EQUAL(counter(OWNER, "drop_forward_foreign"), 1);
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(values_up_to_8_kib_take_one_round_trip),
		UNIT_TEST(lost_doubled_and_late_segments_change_no_byte),
		UNIT_TEST(the_long_reply_to_a_write_is_repeated),
		UNIT_TEST(a_store_holds_as_many_values_as_by_uploads_and_renews_them),
		UNIT_TEST(a_lower_limit_of_values_holds),
		UNIT_TEST(only_reads_of_clients_that_asked_get_segments),
		UNIT_TEST(gathered_datagrams_keep_their_order),
		UNIT_TEST(the_long_write_of_a_client_reaches_only_an_owner_that_takes_it),
		UNIT_TEST(strangers_displace_no_datagram_of_a_member),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_long_datagram", tests);
}
