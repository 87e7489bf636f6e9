/* SPDX-License-Identifier: BSD-3-Clause */
/* Sealed datagrams at a node: any bytes from an intruder, and any text that a member has sealed with a right key. */
#include "dataplane/net/packet/packet_build.h"
#include "dataplane/transport/transport_part_copy.h"
#include "dataplane/wire/wire_segment.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/unit_cluster.h"

enum { NODE, PEER };

#define WORKERS 2u
#define TEXT_SIZE_MAX (UNIT_NODE_PAYLOAD_MAX - WIRE_SEAL_OVERHEAD)

/* An input is a list of datagrams: u8 of these flags, u8 kind, u8 age in seconds plus 128, u16 size, and the text. */
enum step_flag {
	STEP_IS_SEALED =
		0x01, /* otherwise the text is sent in the place of what is encrypted and the tag */
	STEP_TO_WORKER_1 = 0x02,
	STEP_BY_QUEUE_1 = 0x04,
	/* Zeros make the datagram a COPY as long as that of a full part, and it comes in segments. */
	STEP_IS_PART = 0x08,
};

static struct unit_cluster cluster;
static struct seal_cipher *cipher;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	fuzz_eal_init();
	cipher = seal_cipher_create(SEAL_FASTEST);
	FUZZ_CHECK(cipher);
	return 0;
}

static void begin(void)
{
	unit_cluster_create(&cluster, 2, WORKERS);
	for (uint32_t node = NODE; node <= PEER; node++) {
		cluster.secrets[node].key_count = 2;
		cluster.secrets[node].keys[node][0] = 1; /* they are in the middle of a rotation */
		cluster.secrets[node].self.bytes[0] = (uint8_t)node;
	}
	unit_node_use_segments(&cluster.nodes[NODE], false);
	unit_cluster_publish(&cluster, NODE);
	unit_cluster_publish(&cluster, PEER);
}

static uint64_t counter(const char *name)
{
	return unit_node_counter(&cluster.nodes[NODE], name);
}

/* Returns the size of the frame. */
static size_t make_frame(uint8_t *frame, uint8_t flags, const struct wire_seal_header *header,
			 const uint8_t *text, size_t size)
{
	struct packet_flow flow = {
		.source_ipv4 = UNIT_NODE_IPV4 + PEER,
		.destination_ipv4 = UNIT_NODE_IPV4 + NODE,
		.source_port = UNIT_NODE_PORT,
		.destination_port = flags & STEP_TO_WORKER_1 ? UNIT_NODE_PORT + 1 : UNIT_NODE_PORT,
	};
	uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	struct wire_seal_context context;

	unit_node_mac(flow.source_mac, PEER);
	unit_node_mac(flow.destination_mac, NODE);
	wire_seal_header_write(datagram, header);
	context = wire_seal_context_of(datagram, flow.source_port, flow.destination_port);
	if (flags & STEP_IS_SEALED) {
		FUZZ_CHECK(seal_encrypt(cipher, cluster.nodes[PEER].route->peers[NODE].keys->out,
					&context, text, size, datagram + WIRE_SEAL_HEADER_SIZE));
		size += WIRE_SEAL_TAG_SIZE;
	} else {
		memcpy(datagram + WIRE_SEAL_HEADER_SIZE, text, size);
	}
	return packet_build_udp(frame, &flow, WIRE_SEAL_HEADER_SIZE + size, UDP_CHECKSUM_ABSENT);
}

/* What leaves in clear is a reply for a client. The peer opens all the rest. Returns how many frames have left. */
static uint32_t check_answers(void)
{
	struct unit_node *peer = &cluster.nodes[PEER];
	uint8_t frame[2048];
	uint32_t count = 0;

	for (size_t size; (size = unit_node_take(&cluster.nodes[NODE], frame)) > 0; count++) {
		const uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;

		FUZZ_CHECK(size <= PACKET_HEADERS_SIZE + UNIT_NODE_PAYLOAD_MAX);
		FUZZ_CHECK(size > PACKET_HEADERS_SIZE);
		if (unit_frame_kind(frame, size) == WIRE_REPLY)
			continue;
		FUZZ_CHECK(datagram[WIRE_AT_VERSION] == WIRE_SEAL_VERSION);
		unit_cluster_send(&cluster, frame, size);
		FUZZ_CHECK(unit_node_counter(peer, "drop_seal_forged") == 0);
		while (unit_node_take(peer, frame) > 0)
			;
	}
	return count;
}

/* The node takes no copy, so it must give back the item into which it has decrypted. */
static void send_as_part(uint8_t flags, const struct wire_seal_header *header, const uint8_t *text,
			 size_t size)
{
	uint8_t padded[PART_COPY_SIZE + WIRE_SEAL_TAG_SIZE] = { 0 }, frame[2048];
	uint8_t whole[PACKET_HEADERS_SIZE + WIRE_SEAL_OVERHEAD + PART_COPY_SIZE];
	const struct shard *shard = cluster.nodes[NODE].cores[!!(flags & STEP_TO_WORKER_1)]->shard;
	struct wire_fragment rest = { .total = sizeof(whole) - PACKET_HEADERS_SIZE,
				      .size = sizeof(whole) - PACKET_HEADERS_SIZE,
				      .bytes = whole + PACKET_HEADERS_SIZE };
	uint8_t *segment = frame + PACKET_HEADERS_SIZE;
	const uint64_t forged = counter("drop_seal_forged");
	struct shard_stats before, after;

	shard_stats(shard, &before);
	memcpy(padded, text, size);
	make_frame(whole, flags, header, padded,
		   flags & STEP_IS_SEALED ? PART_COPY_SIZE : sizeof(padded));
	while (rest.size > 0) {
		const uint8_t *end = wire_fragment_write(wire_segment_begin(segment, 0),
							 segment + UNIT_NODE_PAYLOAD_MAX, &rest);

		size = packet_build_resized(memcpy(frame, whole, PACKET_HEADERS_SIZE),
					    (size_t)(end - segment), UDP_CHECKSUM_ABSENT);
		unit_node_receive(&cluster.nodes[NODE], !!(flags & STEP_BY_QUEUE_1),
				  (const uint8_t *[]){ frame }, &size, 1);
	}
	shard_stats(shard, &after);
	FUZZ_CHECK(counter("drop_seal_forged") == forged + !(flags & STEP_IS_SEALED));
	FUZZ_CHECK(after.pool.bytes_allocated <= before.pool.bytes_allocated);
}

static void step(struct fuzz_reader *reader)
{
	const uint8_t flags = fuzz_u8(reader), kind = fuzz_u8(reader);
	const int age_s = fuzz_u8(reader) - 128;
	const uint32_t now_s = wire_seal_stamp_of(cluster.nodes[NODE].cores[0]->now_ms);
	const struct wire_seal_header header = { .kind = kind, .stamp = now_s - (uint32_t)age_s };
	const uint64_t opened = counter("datagrams_opened");
	size_t size = fuzz_u16(reader) % (TEXT_SIZE_MAX + 1);
	const uint8_t *text = fuzz_bytes(reader, size, &size);
	uint8_t frame[2048];
	const uint8_t *frames[1] = { frame };
	uint32_t answers;

	if ((flags & STEP_IS_PART) && kind == WIRE_COPY) {
		send_as_part(flags, &header, text, size);
	} else {
		size = make_frame(frame, flags, &header, text, size);
		unit_node_receive(&cluster.nodes[NODE], !!(flags & STEP_BY_QUEUE_1), frames, &size,
				  1);
	}
	answers = check_answers();
	FUZZ_CHECK(answers <= (flags & STEP_IS_SEALED ? 1 : 0));
	if (counter("datagrams_opened") == opened)
		return;
	FUZZ_CHECK(flags & STEP_IS_SEALED);
	FUZZ_CHECK(kind == WIRE_PING || abs(age_s) <= (int)WIRE_SEAL_STAMP_AGE_S_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	struct rte_mempool *pool;

	begin();
	pool = cluster.nodes[NODE].pool;
	while (fuzz_left(&reader) > 0)
		step(&reader);
	unit_cluster_destroy(&cluster);
	FUZZ_CHECK(rte_mempool_in_use_count(pool) == 0);
	return 0;
}
