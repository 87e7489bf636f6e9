/* SPDX-License-Identifier: BSD-3-Clause */
/* A reply that points to its item has the item's bytes, also if it is cut or has to wait. */
#include "dataplane/transport/transport_lent_part.h"

#include "dataplane/wire/wire_segment.h"
#include "tests/unit/dataplane/replication/backed_pair.h"

#define PIECE_SIZE 1000u

static uint8_t value[20 * PIECE_SIZE];

/* Returns whether the write was answered. */
static bool upload(uint32_t number)
{
	struct wire_request_op op = unit_operation(WIRE_PUT_PART, KEY, NULL);
	uint8_t bytes[WIRE_PUT_PART_SIZE + PIECE_SIZE];
	uint64_t random = number;

	for (uint32_t i = 0; i < sizeof(value); i++)
		value[i] = (uint8_t)unit_random(&random);
	op.value = bytes;
	op.value_size = sizeof(bytes);
	for (uint32_t at = 0; at < sizeof(value); at += PIECE_SIZE) {
		wire_put_part_write(
			bytes, &(struct wire_put_part){ number, sizeof(value), at, PIECE_SIZE });
		memcpy(bytes + WIRE_PUT_PART_SIZE, value + at, PIECE_SIZE);
		CU_ASSERT_FATAL(ask(op) && reply.status == WIRE_OK);
	}
	wire_upload_write(bytes, &(struct wire_upload){ number, sizeof(value) });
	op.opcode = WIRE_SET;
	op.flags = WIRE_UPLOAD;
	op.value_size = WIRE_UPLOAD_SIZE;
	return ask(op);
}

static struct unit_client ask_for_part(uint32_t offset)
{
	struct unit_client reader = { .ipv4 = client.ipv4,
				      .port = client.port + 1,
				      .takes_segments = true };
	struct wire_request_op op = unit_operation(WIRE_GET_PART, KEY, NULL);
	uint8_t bytes[WIRE_GET_PART_SIZE], frame[2048];

	wire_get_part_write(bytes, &(struct wire_get_part){ offset, WIRE_PART_SIZE_BEST });
	op.value = bytes;
	op.value_size = sizeof(bytes);
	unit_cluster_hello(&cluster, &reader);
	unit_request_begin(&request, &reader);
	unit_request_add(&request, &op);
	unit_cluster_send(&cluster, frame, unit_frame(frame, &reader, 0, &request));
	pass(2);
	return reader;
}

static bool has_got_part(const struct unit_client *reader, uint32_t offset)
{
	uint8_t joined[WIRE_JOINED_SIZE_MAX] = { 0 };
	struct wire_fragment fragment;
	size_t size;

	while ((size = unit_cluster_take(&cluster, reader, 0, payload)) > 0 &&
	       wire_fragment_read(payload + WIRE_SEGMENT_HEADER_SIZE, payload + size, &fragment))
		memcpy(joined + fragment.offset, fragment.bytes, fragment.size);
	return memcmp(joined + LENT_PART_AT, value + offset, WIRE_PART_SIZE_BEST) == 0;
}

static void a_part_arrives_whole_whether_it_waits_or_not(void)
{
	struct unit_client reader;

	begin();
	unit_node_use_segments(&cluster.nodes[OWNER], true);
	unit_node_use_segments(&cluster.nodes[BACKUP], true);
	CU_ASSERT(upload(1));
	for (uint32_t offset = 0; offset <= WIRE_PART_SIZE_BEST;
	     offset += WIRE_PART_SIZE_BEST / 2) {
		reader = ask_for_part(offset);
		CU_ASSERT(has_got_part(&reader, offset));
	}
	withholds = true;
	CU_ASSERT(!upload(2));
	reader = ask_for_part(0);
	CU_ASSERT_EQUAL(cluster.inbox_count, 0);
	withholds = cluster.holds_delayed = false;
	pass(100);
	CU_ASSERT(has_got_part(&reader, 0));
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_part_arrives_whole_whether_it_waits_or_not),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_lent_part", tests);
}
