/* SPDX-License-Identifier: BSD-3-Clause */
/* Any segments, at a node that takes them from a member and a stranger, and at a handle of libgodwit. */
#include "dataplane/client/client.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/unit_cluster.h"

enum { NODE, PEER };

/* An input is a list of segments: u8 tens of milliseconds that pass, u16 size, and the bytes from 'sender' on. An odd time marks the stranger's. */
#define BYTES_MAX (UNIT_NODE_PAYLOAD_MAX - WIRE_AT_SEGMENT_SENDER)

static struct unit_cluster cluster;
static uint64_t bytes_sent, bytes_joined;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	fuzz_eal_init();
	return 0;
}

/* A datagram with a gap would have more bytes than were sent for it. */
static bool check_joined(struct godwit *client, struct client_datagram *datagram)
{
	(void)client;
	bytes_joined += datagram->size;
	FUZZ_CHECK(datagram->size <= WIRE_JOINED_SIZE_MAX && bytes_joined <= bytes_sent);
	return true;
}

static void step(struct fuzz_reader *reader, struct godwit *client, struct node_address address)
{
	const uint64_t passed_ms = UINT64_C(10) * fuzz_u8(reader);
	const struct unit_client peer = { .ipv4 = UNIT_NODE_IPV4 + PEER,
					  .port = passed_ms % 20 ? 40000 : UNIT_NODE_PORT };
	size_t size = fuzz_u16(reader) % (BYTES_MAX + 1);
	const uint8_t *bytes = fuzz_bytes(reader, size, &size);
	struct unit_datagram segment = { WIRE_AT_SEGMENT_SENDER + size,
					 { WIRE_MAGIC, WIRE_SEGMENT_VERSION } };
	uint8_t frame[2048];

	memcpy(segment.payload + WIRE_AT_SEGMENT_SENDER, bytes, size);
	bytes_sent += size;
	client->now_us += 1000 * passed_ms;
	if (wire_is_segment(segment.payload, segment.size))
		client_segment_take(
			client,
			&(struct client_datagram){ address, segment.payload, .size = segment.size },
			check_joined);
	unit_cluster_advance(&cluster, passed_ms);
	unit_cluster_send(&cluster, frame, unit_frame(frame, &peer, 0, &segment));
	while ((size = unit_node_take(&cluster.nodes[NODE], frame)) > 0)
		FUZZ_CHECK(size <= PACKET_HEADERS_SIZE + UNIT_NODE_PAYLOAD_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct node_address address = node_address_ipv4(UNIT_NODE_IPV4, UNIT_NODE_PORT);
	struct fuzz_reader reader = fuzz_reader(data, size);
	static struct godwit client;

	memset(&client, 0, sizeof(client));
	FUZZ_CHECK(client_session_find(&client, address));
	bytes_sent = bytes_joined = 0;
	unit_cluster_create(&cluster, 2, 1);
	unit_node_use_segments(&cluster.nodes[NODE], true);
	unit_node_use_segments(&cluster.nodes[PEER], true);
	unit_cluster_publish(&cluster, NODE);
	while (fuzz_left(&reader) > 0)
		step(&reader, &client, address);
	unit_cluster_destroy(&cluster);
	client_session_destroy_all(&client);
	free(client.joiner);
	FUZZ_CHECK(rte_mempool_in_use_count(rte_mempool_lookup("unit_node")) == 0);
	FUZZ_CHECK(rte_mempool_in_use_count(rte_mempool_lookup("unit_node_long")) == 0);
	return 0;
}
