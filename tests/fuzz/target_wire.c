/* SPDX-License-Identifier: BSD-3-Clause */
/* The codecs of the data-plane protocol: whatever can be read is written and read the same. */
#include <string.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_map.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/wire/wire_transfer.h"
#include "storage/base/limits.h"
#include "tests/fuzz/fuzz.h"

#define BODY_SIZE_MAX 65536u
/* Larger maps are the same, and slow. */
#define RETOLD_PARTITION_COUNT_MAX 64u

static void check_header(const uint8_t *data, size_t size)
{
	uint8_t copy[WIRE_HEADER_SIZE];
	struct wire_header header;

	if (!wire_header_read(data, size, &header))
		return;
	wire_header_write(copy, &header);
	FUZZ_CHECK(memcmp(copy, data, sizeof(copy)) == 0);
}

static void check_request_ops(const uint8_t *data, size_t size)
{
	static uint8_t copy[BODY_SIZE_MAX];
	const uint8_t *end = data + size;
	struct wire_request_op op;
	const uint8_t *next;

	for (const uint8_t *at = data; (next = wire_request_op_read(at, end, &op)) != NULL;
	     at = next) {
		size_t op_size = wire_request_op_size(&op);

		FUZZ_CHECK(next > at && next <= end && op_size == (size_t)(next - at));
		FUZZ_CHECK(op.key_size >= 1 && op.key_size <= WIRE_KEY_SIZE_MAX);
		FUZZ_CHECK(op.key > at && op.key + op.key_size == op.value);
		FUZZ_CHECK(wire_request_op_write(copy, &op) == copy + op_size);
		FUZZ_CHECK(memcmp(copy, at, op_size) == 0);
	}
}

static void check_descriptor(const struct wire_reply_op *op)
{
	const struct wire_descriptor descriptor = wire_descriptor_of(op);
	uint8_t copy[WIRE_DESCRIPTOR_SIZE];

	FUZZ_CHECK((descriptor.version == 0) == (descriptor.size == 0));
	FUZZ_CHECK(descriptor.size <= WIRE_TRANSFER_SIZE_MAX);
	wire_descriptor_write(copy, &descriptor);
	FUZZ_CHECK(descriptor.version == 0 || memcmp(copy, op->value, sizeof(copy)) == 0);
}

static void check_reply_ops(const uint8_t *data, size_t size)
{
	const uint8_t *end = data + size;
	struct wire_reply_op again;
	struct wire_reply_op op;
	const uint8_t *next;

	for (const uint8_t *at = data; (next = wire_reply_op_read(at, end, &op)) != NULL;
	     at = next) {
		uint8_t copy[WIRE_REPLY_OP_SIZE];

		FUZZ_CHECK(next > at && next <= end && op.value + op.value_size == next);
		FUZZ_CHECK(wire_reply_op_write(copy, op.opcode, op.status, op.version, 0) ==
			   copy + sizeof(copy));
		FUZZ_CHECK(wire_reply_op_read(copy, copy + sizeof(copy), &again) ==
			   copy + sizeof(copy));
		FUZZ_CHECK(again.opcode == op.opcode && again.status == op.status &&
			   again.version == op.version);
		check_descriptor(&op);
	}
}

static void check_hello(const uint8_t *data, size_t size)
{
	uint8_t copy[WIRE_HELLO_BODY_SIZE];
	struct wire_hello_reply reply;
	struct wire_hello hello;

	FUZZ_CHECK(wire_hello_read(data, size, &hello) == (size >= WIRE_HELLO_BODY_SIZE));
	if (!wire_hello_reply_read(data, size, &reply))
		return;
	wire_hello_write(copy, &hello);
	FUZZ_CHECK(memcmp(copy, data, 16) == 0);
	wire_hello_reply_write(copy, &reply);
	FUZZ_CHECK(memcmp(copy, data, 44) == 0);
}

static void check_forward(const uint8_t *data, size_t size)
{
	uint8_t copy[WIRE_FORWARD_BODY_SIZE];
	struct wire_forward forward;

	if (size < WIRE_FORWARD_BODY_SIZE)
		return;
	wire_forward_read(data, &forward);
	wire_forward_write(copy, &forward);
	FUZZ_CHECK(memcmp(copy, data, 20) == 0);
}

/* The map that the reply tells of: it must say the same when it is told again. */
static void check_map_again(const struct wire_map_reply *reply)
{
	static uint8_t body[BODY_SIZE_MAX];
	static struct wire_map_node nodes[BODY_SIZE_MAX / WIRE_MAP_NODE_SIZE];
	static uint16_t owners[PARTITION_COUNT_MAX];
	const struct wire_map map = { owners, nodes, reply->partition_count, reply->node_count };
	struct wire_map_reply again;
	size_t size;

	for (uint16_t i = 0; i < reply->node_count; i++)
		nodes[i] = wire_map_reply_node(reply, i);
	for (uint16_t i = 0; i < reply->owner_count; i++)
		owners[reply->first_partition + i] = wire_map_reply_owner(reply, i);
	for (uint32_t p = (uint32_t)reply->first_partition + reply->owner_count;
	     p < reply->partition_count; p++)
		owners[p] = WIRE_MAP_NO_OWNER;
	size = wire_map_reply_write(body, sizeof(body), &map, reply->first_partition);
	FUZZ_CHECK(wire_map_reply_read(body, size, &again));
	FUZZ_CHECK(again.owner_count >= reply->owner_count);
	for (uint16_t i = 0; i < reply->owner_count; i++) {
		uint16_t owner = owners[reply->first_partition + i];
		uint16_t number = wire_map_reply_owner(&again, i);
		struct wire_map_node node;

		FUZZ_CHECK((owner == WIRE_MAP_NO_OWNER) == (number == WIRE_MAP_NO_OWNER));
		if (owner == WIRE_MAP_NO_OWNER)
			continue;
		node = wire_map_reply_node(&again, number);
		FUZZ_CHECK(memcmp(&node, &nodes[owner], sizeof(node)) == 0);
	}
}

/* An owner that was read is written as the same one, both as bytes and as text. */
static void check_owner(const uint8_t *data, size_t size)
{
	const struct node_address owner = wire_owner_read(data, size);
	uint8_t value[WIRE_OWNER_IPV6_SIZE];
	char text[NODE_ADDRESS_TEXT_SIZE];
	struct node_address again;

	if (node_address_is_none(&owner))
		return;
	wire_owner_write(value, &owner, 1);
	again = wire_owner_read(value, wire_owner_size(&owner));
	FUZZ_CHECK(node_address_equals(&owner, &again));
	FUZZ_CHECK((node_address_parse(&again, node_address_format(&owner, text)) != 0) ==
		   node_address_is_link_local(&owner));
	FUZZ_CHECK(node_address_equals(&owner, &again));
}

static void check_host(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	char host[64];
	uint16_t port = 1;

	/* Callers give texts that end with a NUL. */
	if (size > 0 && data[size - 1] == 0 &&
	    node_address_split(text, text + strlen(text), host, sizeof(host), &port))
		FUZZ_CHECK(host[0] != '\0' && port != 0 && strstr(text, host));
}

static void check_map(const uint8_t *data, size_t size)
{
	struct wire_map_reply reply;
	uint16_t first_partition;

	check_owner(data, size);
	check_host(data, size);
	FUZZ_CHECK(wire_map_request_read(data, size, &first_partition) ==
		   (size >= WIRE_MAP_REQUEST_BODY_SIZE));
	if (!wire_map_reply_read(data, size, &reply))
		return;
	FUZZ_CHECK(reply.owner_count >= 1 &&
		   (uint32_t)reply.first_partition + reply.owner_count <= reply.partition_count);
	for (uint16_t i = 0; i < reply.owner_count; i++) {
		uint16_t owner = wire_map_reply_owner(&reply, i);

		FUZZ_CHECK(owner < reply.node_count || owner == WIRE_MAP_NO_OWNER);
	}
	if (reply.partition_count <= RETOLD_PARTITION_COUNT_MAX)
		check_map_again(&reply);
}

/* A read with any guess gets any replies. It must place each byte of the value exactly once. */
static void check_read(const uint8_t *data, size_t size)
{
	enum { UNIT = 64, PART_SIZE = 8 * UNIT, WINDOW = 8 };
	static const uint8_t statuses[] = { WIRE_OK, WIRE_RETRY, WIRE_BAD_REQUEST,
					    WIRE_VERSION_MISMATCH };
	struct fuzz_reader reader = fuzz_reader(data, size);
	uint8_t value[WIRE_PART_TOTAL_SIZE + 2 * PART_SIZE] = { 0 };
	struct wire_transfer_part open[WINDOW + 1];
	struct wire_transfer read;
	uint64_t missing = 0;

	wire_transfer_init_read(&read, (struct wire_transfer_limits){ PART_SIZE, WINDOW, 1 });
	read.guess = fuzz_u8(&reader) * UNIT;
	while (fuzz_left(&reader) > 0 && !wire_transfer_is_over(&read)) {
		const uint8_t choice = fuzz_u8(&reader), total = fuzz_u8(&reader);
		const struct wire_reply_op reply = { .status = statuses[total / 64],
						     .version = 1u + choice / 128,
						     .value = value,
						     .value_size = WIRE_PART_TOTAL_SIZE +
								   choice % 16u * UNIT };
		struct wire_transfer_bytes bytes = { 0 };
		uint32_t i;

		while (wire_transfer_next(&read, 0, &open[read.open]))
			;
		FUZZ_CHECK(read.open > 0);
		i = choice / 16u % read.open;
		wire_put_u32(value, total % 64u * UNIT);
		if (wire_transfer_take(&read, &open[i], &reply, &bytes) == WIRE_TRANSFER_SIZED)
			missing = (UINT64_C(1) << read.total / UNIT) - 1;
		open[i] = open[read.open];
		FUZZ_CHECK(bytes.offset + bytes.size <= read.total);
		for (uint32_t at = bytes.offset; at < bytes.offset + bytes.size; at += UNIT) {
			FUZZ_CHECK(missing >> at / UNIT & 1);
			missing ^= UINT64_C(1) << at / UNIT;
		}
	}
	FUZZ_CHECK(!wire_transfer_is_over(&read) || read.status != WIRE_OK || missing == 0);
}

static void (*const checks[])(const uint8_t *data, size_t size) = {
	check_header, check_request_ops, check_reply_ops, check_hello, check_forward, check_map,
};
#define CHECK_COUNT (sizeof(checks) / sizeof(checks[0]))

/* An input: which codec, then its bytes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size >= 1 && size <= BODY_SIZE_MAX)
		checks[data[0] % CHECK_COUNT](data + 1, size - 1);
	check_read(data, size);
	return 0;
}
