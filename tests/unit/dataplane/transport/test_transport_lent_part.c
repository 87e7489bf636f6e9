/* SPDX-License-Identifier: BSD-3-Clause */
/* A reply that points to its item has the item's bytes, also if it is cut or has to wait. */
#include "dataplane/transport/transport_lent_part.h"

#include "dataplane/wire/wire_segment.h"
#include "tests/unit/dataplane/replication/backed_pair.h"
#include "tests/unit/unit_login.h"

#define PIECE_SIZE 1000u

static uint8_t value[20 * PIECE_SIZE];
static bool is_encrypted;
static struct client_key key;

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

/* Sends a HELLO, with a ticket once it has a challenge. Returns the size of the answer. */
static size_t greet(const struct unit_client *reader, uint64_t challenge)
{
	const struct godwit_ticket ticket = unit_ticket(cluster.nodes[OWNER].cores[0], "app", 60);

	wire_header_write(request.payload, &(struct wire_header){ .kind = WIRE_HELLO });
	wire_hello_write(request.payload + WIRE_HEADER_SIZE,
			 &(struct wire_hello){ .client_nonce = reader->port,
					       .challenge = challenge,
					       .takes_segments = true });
	request.size = challenge ? client_key_prove(&key, unit_security(), &ticket, request.payload)
				 : WIRE_HELLO_SIZE;
	return unit_cluster_exchange(&cluster, reader, 0, &request, payload);
}

static void log_in(struct unit_client *reader)
{
	struct wire_hello_reply answer = {};

	CU_ASSERT_FATAL(greet(reader, 0) > 0);
	wire_hello_reply_read(payload + WIRE_HEADER_SIZE, WIRE_HELLO_BODY_SIZE, &answer);
	const size_t size = greet(reader, answer.challenge);

	CU_ASSERT_FATAL(size > 0 && client_key_open(&key, unit_security(), payload, size) > 0);
	reader->session_id = wire_get_u32(payload + WIRE_AT_SESSION_ID);
	reader->token = wire_get_u64(payload + WIRE_AT_TOKEN);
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
	if (is_encrypted) {
		reader.port += (uint16_t)offset;
		log_in(&reader);
	} else {
		unit_cluster_hello(&cluster, &reader);
	}
	unit_request_begin(&request, &reader);
	unit_request_add(&request, &op);
	if (is_encrypted)
		request.size = client_key_seal(&key, unit_security(), request.payload, request.size,
					       key.stamp);
	unit_cluster_send(&cluster, frame, unit_frame(frame, &reader, 0, &request));
	pass(2);
	return reader;
}

static bool has_got_part(const struct unit_client *reader, uint32_t offset)
{
	uint8_t joined[WIRE_JOINED_SIZE_MAX] = { 0 };
	struct wire_fragment fragment = {};
	size_t size;

	while ((size = unit_cluster_take(&cluster, reader, 0, payload)) > 0 &&
	       wire_fragment_read(payload + WIRE_SEGMENT_HEADER_SIZE, payload + size, &fragment))
		memcpy(joined + fragment.offset, fragment.bytes, fragment.size);
	if (is_encrypted && (fragment.total == 0 ||
			     !client_key_open(&key, unit_security(), joined, fragment.total)))
		return false;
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

static void an_encrypted_part_arrives_whole(void)
{
	const struct user app = unit_user("app", USER_READ, nullptr);

	begin();
	unit_node_use_segments(&cluster.nodes[OWNER], true);
	unit_node_use_segments(&cluster.nodes[BACKUP], true);
	CU_ASSERT(upload(1));
	unit_set_users(cluster.nodes[OWNER].shared, cluster.nodes[OWNER].period, &app, 1, 0x11, 0);
	is_encrypted = true;
	for (uint32_t offset = 0; offset <= WIRE_PART_SIZE_BEST;
	     offset += WIRE_PART_SIZE_BEST / 2) {
		const struct unit_client reader = ask_for_part(offset);

		CU_ASSERT(has_got_part(&reader, offset));
		client_key_fini(&key, unit_security());
	}
	is_encrypted = false;
	unit_cluster_destroy(&cluster);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_part_arrives_whole_whether_it_waits_or_not),
		UNIT_TEST(an_encrypted_part_arrives_whole),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_lent_part", tests);
}
