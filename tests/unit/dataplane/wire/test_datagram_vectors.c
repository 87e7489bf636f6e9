/* SPDX-License-Identifier: BSD-3-Clause */
/* docs/examples/datagrams.txt has the datagrams that the code makes, and one of each kind. Runs in the project's top folder. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/session/replay_window.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_copy.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_map.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/base/limits.h"
#include "tests/unit/unit.h"

#define VERSION_OF(epoch, write) (UINT64_C(epoch) << VERSION_SEQUENCE_BITS | (write))

static char vectors[16384];

static void load_vectors(void)
{
	FILE *file = fopen("docs/examples/datagrams.txt", "r");

	if (!file) {
		perror("docs/examples/datagrams.txt");
		exit(EXIT_FAILURE);
	}
	vectors[fread(vectors, 1, sizeof(vectors) - 1, file)] = '\0';
	fclose(file);
}

struct datagram {
	uint8_t bytes[512];
	size_t size;
};

static void is_shown(const char *name, const struct datagram *made)
{
	char line[1200];
	int length = snprintf(line, sizeof(line), "\n%s ", name);

	for (size_t i = 0; i < made->size; i++)
		length += snprintf(line + length, sizeof(line) - (size_t)length, "%02x",
				   made->bytes[i]);
	snprintf(line + length, sizeof(line) - (size_t)length, "\n");
	if (!strstr(vectors, line)) {
		printf("docs/examples/datagrams.txt does not have:%s", line);
		CU_FAIL("missing");
	}
}

static void every_kind_has_a_vector(void)
{
	for (int kind = WIRE_HELLO; kind <= WIRE_COPIED; kind++) {
		char start[16];

		snprintf(start, sizeof(start), " %02x%02x%02x", WIRE_MAGIC, WIRE_VERSION, kind);
		CU_ASSERT_PTR_NOT_NULL(strstr(vectors, start));
	}
}

/* ---- what the code makes ---- */

/* A datagram of the session that the vectors open, with room for a body. */
static struct datagram datagram_of(enum wire_kind kind, uint8_t op_count, uint32_t sequence)
{
	struct wire_header header = { .kind = (uint8_t)kind,
				      .op_count = op_count,
				      .session_id = 1,
				      .token = 0x5d1c8f0e7a3b2946,
				      .sequence = sequence,
				      .map_version = 7 };
	struct datagram made = { .size = WIRE_HEADER_SIZE };

	wire_header_write(made.bytes, &header);
	return made;
}

static void add_request(struct datagram *made, struct wire_request_op op, const char *key,
			const void *value, uint32_t value_size)
{
	op.key = (const uint8_t *)key;
	op.key_size = (uint16_t)strlen(key);
	op.value = value;
	op.value_size = value_size;
	made->size = (size_t)(wire_request_op_write(made->bytes + made->size, &op) - made->bytes);
}

static void add_reply(struct datagram *made, enum wire_opcode opcode, enum wire_status status,
		      uint64_t version, const void *value, uint32_t value_size)
{
	uint8_t *at = wire_reply_op_write(made->bytes + made->size, (uint8_t)opcode,
					  (uint8_t)status, version, value_size);

	if (value_size)
		memcpy(at, value, value_size);
	made->size = (size_t)(at - made->bytes) + value_size;
}

static void hello_vector(void)
{
	struct wire_header header = { .kind = WIRE_HELLO };
	struct wire_hello hello = { 0x1122334455667788, 0, 0, false, true, false };
	struct datagram made = { .size = WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE };

	wire_header_write(made.bytes, &header);
	wire_hello_write(made.bytes + WIRE_HEADER_SIZE, &hello);
	is_shown("hello", &made);
}

static void hello_reply_vector(void)
{
	struct wire_header header = { .kind = WIRE_HELLO_REPLY, .map_version = 7 };
	struct wire_hello_reply reply = { .client_nonce = 0x1122334455667788,
					  .challenge = 0xa1b2c3d4e5f60718,
					  .boot_id = 0x662f1c0d9e8b7a55,
					  .stage = WIRE_HELLO_CHALLENGE,
					  .version_max = WIRE_VERSION,
					  .worker_count = 4,
					  .partition_count = 64,
					  .value_size_max = 1384,
					  .datagram_size_max = 1424,
					  .base_port = WIRE_PORT_DEFAULT,
					  .replay_window_size = REPLAY_WINDOW_SIZE,
					  .uptime_ms = 3600000,
					  .ipv4 = 0x0a4d0002 };
	struct datagram made = { .size = WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE };

	wire_header_write(made.bytes, &header);
	wire_hello_reply_write(made.bytes + WIRE_HEADER_SIZE, &reply);
	is_shown("hello_reply", &made);
}

static void request_and_reply_vectors(void)
{
	struct datagram request = datagram_of(WIRE_REQUEST, 2, 1),
			reply = datagram_of(WIRE_REPLY, 2, 1);
	uint8_t numbers[16];

	wire_put_u64(numbers, 1);
	wire_put_u64(numbers + 8, 100);
	add_request(&request,
		    (struct wire_request_op){
			    .opcode = WIRE_SET, .flags = WIRE_HAS_TTL, .ttl_ms = 60000 },
		    "city", "Delft", 5);
	add_request(&request, (struct wire_request_op){ .opcode = WIRE_INCREMENT }, "visits",
		    numbers, sizeof(numbers));
	is_shown("request", &request);
	CU_ASSERT_EQUAL(wire_partition_of("city", 4, 64), 52);
	CU_ASSERT_EQUAL(wire_partition_of("visits", 6, 64), 41);

	add_reply(&reply, WIRE_SET, WIRE_OK, VERSION_OF(1, 42), NULL, 0);
	add_reply(&reply, WIRE_INCREMENT, WIRE_OK, VERSION_OF(1, 17), numbers + 8, 8);
	is_shown("reply", &reply);
}

static void get_and_cas_vectors(void)
{
	struct datagram request = datagram_of(WIRE_REQUEST, 2, 2),
			reply = datagram_of(WIRE_REPLY, 2, 2);

	add_request(&request, (struct wire_request_op){ .opcode = WIRE_GET }, "city", NULL, 0);
	add_request(&request,
		    (struct wire_request_op){ .opcode = WIRE_CAS,
					      .flags = WIRE_HAS_VERSION | WIRE_HAS_TTL,
					      .version = VERSION_OF(1, 42),
					      .ttl_ms = 60000 },
		    "city", "Utrecht", 7);
	is_shown("get_and_cas", &request);

	add_reply(&reply, WIRE_GET, WIRE_OK, VERSION_OF(1, 42), "Delft", 5);
	add_reply(&reply, WIRE_CAS, WIRE_OK, VERSION_OF(1, 43), NULL, 0);
	is_shown("get_and_cas_reply", &reply);
}

static void features_request_vector(void)
{
	const struct wire_request_op set = { .opcode = WIRE_SET,
					     .flags = WIRE_HAS_TTL | WIRE_TTL_SECONDS |
						      WIRE_CLIENT_FLAGS,
					     .ttl_ms = 3600 };
	const struct wire_request_op get = { .opcode = WIRE_GET, .flags = WIRE_CLIENT_FLAGS };
	struct datagram request = datagram_of(WIRE_REQUEST, 4, 3);

	add_request(&request, set, "city", "10\0\0\0 ", 6);
	add_request(&request, (struct wire_request_op){ .opcode = WIRE_COUNT }, "city",
		    "\0\0\0\0\0\0\0\3\1", WIRE_COUNT_SIZE);
	add_request(&request, (struct wire_request_op){ .opcode = WIRE_PREPEND }, "city", "1", 1);
	add_request(&request, get, "city", NULL, 0);
	is_shown("features_request", &request);
}

static void features_reply_vector(void)
{
	struct datagram reply = datagram_of(WIRE_REPLY, 4, 3);
	uint8_t number[8];
	size_t get_at;

	wire_put_u64(number, 7);
	add_reply(&reply, WIRE_SET, WIRE_OK, VERSION_OF(1, 43), NULL, 0);
	add_reply(&reply, WIRE_COUNT, WIRE_OK, VERSION_OF(1, 44), number, sizeof(number));
	add_reply(&reply, WIRE_PREPEND, WIRE_OK, VERSION_OF(1, 45), NULL, 0);
	get_at = reply.size;
	add_reply(&reply, WIRE_GET, WIRE_OK, VERSION_OF(1, 45), "17\0\0\0 ", 6);
	reply.bytes[get_at + WIRE_AT_REPLY_FLAGS] = WIRE_REPLY_CLIENT_FLAGS;
	is_shown("features_reply", &reply);
}

static void refusal_vectors(void)
{
	struct datagram refusals = datagram_of(WIRE_REPLY, 2, 3),
			need_hello = datagram_of(WIRE_REPLY, 0, 3);
	uint8_t owner[12] = { 0 }, wait[4];

	wire_put_u32(owner, 0x0a4d0003);
	wire_put_u16(owner + 4, 7701);
	wire_put_u32(owner + 8, 2);
	wire_put_u32(wait, 500);
	add_reply(&refusals, WIRE_SET, WIRE_NOT_OWNER, 0, owner, sizeof(owner));
	add_reply(&refusals, WIRE_SET, WIRE_RETRY, 0, wait, sizeof(wait));
	is_shown("refusals", &refusals);
	is_shown("need_hello", &need_hello);
}

static void map_vectors(void)
{
	static const uint16_t owners[4] = { 0, 1, WIRE_MAP_NO_OWNER, 0 };
	static const struct wire_map_node nodes[2] = { { 0x0a000001, 7700, 4, { 0 } },
						       { 0x0a000002, 7700, 2, { 0 } } };
	struct wire_map map = { owners, nodes, 4, 2 };
	struct datagram request = datagram_of(WIRE_MAP_REQUEST, 0, 4),
			reply = datagram_of(WIRE_MAP_REPLY, 0, 4);

	wire_map_request_write(request.bytes + request.size, 0);
	request.size += WIRE_MAP_REQUEST_BODY_SIZE;
	is_shown("map_request", &request);
	reply.size += wire_map_reply_write(reply.bytes + reply.size, 100, &map, 0);
	is_shown("map_reply", &reply);
}

static void ping_and_goodbye_vectors(void)
{
	struct datagram ping = datagram_of(WIRE_PING, 0, 5), pong = datagram_of(WIRE_PONG, 0, 5);
	struct datagram goodbye = datagram_of(WIRE_GOODBYE, 0, 6);

	is_shown("ping", &ping);
	is_shown("pong", &pong);
	is_shown("goodbye", &goodbye);
}

static void forward_vectors(void)
{
	struct wire_header header = { .kind = WIRE_FORWARD,
				      .token = 0x0123456789abcdef,
				      .map_version = 7 };
	struct wire_forward forward = { .client_ipv4 = 0x0a4d0001,
					.client_port = 50000,
					.entry_port = 7700,
					.client_mac = { 2, 0, 0, 0, 0, 1 },
					.hop_count = 1,
					.flags = WIRE_FORWARD_WRITES,
					.ownership = 3 };
	struct datagram made = { .size = WIRE_FORWARD_SIZE };

	wire_header_write(made.bytes, &header);
	wire_forward_write(made.bytes + WIRE_HEADER_SIZE, &forward);
	is_shown("forward", &made);
	header.kind = WIRE_FORWARD_REPLY;
	header.token = 0xfedcba9876543210;
	wire_header_write(made.bytes, &header);
	is_shown("forward_reply", &made);
}

static void copy_vectors(void)
{
	struct wire_header header = { .kind = WIRE_COPY,
				      .token = 0x0123456789abcdef,
				      .map_version = 7 };
	const struct wire_copy_head head = { 5, 4, 1700000000000, 1 };
	const struct wire_copy_section section = { 9, 52, 2 };
	const struct wire_copy_record set = { .kind = WIRE_COPY_PUT,
					      .key_size = 4,
					      .value_size = 5,
					      .version = (UINT64_C(1) << 40) + 42,
					      .expires_at_ms = 1700000060000,
					      .key = (const uint8_t *)"city",
					      .value = (const uint8_t *)"Delft" };
	const struct wire_copy_record removal = { .kind = WIRE_COPY_REMOVE,
						  .key_size = 6,
						  .version = (UINT64_C(1) << 40) + 43,
						  .key = (const uint8_t *)"visits" };
	const struct wire_copied copied = { .number = 5,
					    .stream = 1,
					    .refusal_count = 1,
					    .refusals = { { 8, 51, WIRE_REFUSED_UNKNOWN } } };
	struct datagram made;
	uint8_t *at;

	wire_header_write(made.bytes, &header);
	wire_copy_head_write(made.bytes + WIRE_HEADER_SIZE, &head);
	at = wire_copy_section_write(made.bytes + WIRE_HEADER_SIZE + WIRE_COPY_HEAD_SIZE, &section);
	at = wire_copy_record_write(wire_copy_record_write(at, &set), &removal);
	made.size = (size_t)(at - made.bytes);
	is_shown("copy", &made);
	header.kind = WIRE_COPIED;
	header.token = 0xfedcba9876543210;
	wire_header_write(made.bytes, &header);
	made.size = WIRE_HEADER_SIZE + wire_copied_write(made.bytes + WIRE_HEADER_SIZE, &copied);
	is_shown("copied", &made);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(every_kind_has_a_vector),
		UNIT_TEST(hello_vector),
		UNIT_TEST(hello_reply_vector),
		UNIT_TEST(request_and_reply_vectors),

		UNIT_TEST(get_and_cas_vectors),
		UNIT_TEST(features_request_vector),
		UNIT_TEST(features_reply_vector),
		UNIT_TEST(refusal_vectors),
		UNIT_TEST(map_vectors),
		UNIT_TEST(ping_and_goodbye_vectors),
		UNIT_TEST(forward_vectors),
		UNIT_TEST(copy_vectors),
		{ NULL, NULL },
	};

	load_vectors();
	return unit_run("datagram_vectors", tests);
}
