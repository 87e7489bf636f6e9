/* SPDX-License-Identifier: BSD-3-Clause */
/* Gossip packets and whole states as bytes: round trips, limits, hostile input. */
#include "controlplane/membership/gossip_message.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/table/table_message.h"
#include "tests/unit/unit.h"

static uint8_t record_bytes[NODE_RECORD_SIZE_MAX];

static struct gossip_packet sample_packet(void)
{
	struct gossip_packet packet = {
		.sender = 11,
		.generation = 12,
		.kind = GOSSIP_PING_REQ,
		.sequence = 13,
		.target = 14,
		.target_address = node_address_ipv4(0x0a000001, 7800),
		.table_stamp = 15,
		.record_count = 2,
		.rumor_count = 1,
		.records = { { record_bytes, 5 }, { record_bytes, 100 } },
		.rumors = { { .id = 3,
			      .generation = 4,
			      .incarnation = 5,
			      .kind = RUMOR_DEAD,
			      .from_count = 2,
			      .from = { 6, 7 } } },
	};

	for (uint32_t i = 0; i < sizeof(record_bytes); i++)
		record_bytes[i] = (uint8_t)(i * 7);
	return packet;
}

static void test_packets_survive_the_wire(void)
{
	struct gossip_packet packet = sample_packet(), back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size = gossip_packet_encode(&packet, bytes, sizeof(bytes));

	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
	CU_ASSERT_EQUAL(back.sender, 11);
	CU_ASSERT_EQUAL(back.generation, 12);
	CU_ASSERT_EQUAL(back.kind, GOSSIP_PING_REQ);
	CU_ASSERT_EQUAL(back.sequence, 13);
	CU_ASSERT_EQUAL(back.target, 14);
	CU_ASSERT_EQUAL(back.table_stamp, 15);
	CU_ASSERT_TRUE(node_address_equals(&back.target_address, &packet.target_address));
	CU_ASSERT_EQUAL_FATAL(back.record_count, 2);
	CU_ASSERT_EQUAL(back.records[1].size, 100);
	CU_ASSERT_EQUAL(memcmp(back.records[1].bytes, record_bytes, 100), 0);
	CU_ASSERT_EQUAL_FATAL(back.rumor_count, 1);
	CU_ASSERT_EQUAL(memcmp(&back.rumors[0], &packet.rumors[0], sizeof(back.rumors[0])), 0);
	gossip_packet_release(&back);
}

static void test_the_largest_of_everything_stays_within_its_bound(void)
{
	struct gossip_packet packet = { .sender = UINT64_MAX,
					.generation = UINT64_MAX,
					.kind = GOSSIP_NACK,
					.sequence = UINT32_MAX,
					.target = UINT64_MAX,
					.cluster_id = UINT64_MAX,
					.table_stamp = UINT64_MAX };
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int header, with_record, with_rumor;

	memset(&packet.target_address, 0xff, sizeof(packet.target_address));
	header = gossip_packet_encode(&packet, bytes, sizeof(bytes));
	CU_ASSERT_TRUE(header > 0 && header <= (int)GOSSIP_HEADER_SIZE_MAX);
	packet.records[packet.record_count++] =
		(struct gossip_slice){ record_bytes, NODE_RECORD_SIZE_MAX };
	with_record = gossip_packet_encode(&packet, bytes, sizeof(bytes));
	CU_ASSERT_TRUE(with_record - header <=
		       (int)(GOSSIP_RECORD_OVERHEAD + NODE_RECORD_SIZE_MAX));
	packet.record_count = 0;
	packet.rumors[packet.rumor_count++] = (struct membership_rumor){
		.id = UINT64_MAX,
		.generation = UINT64_MAX,
		.incarnation = UINT64_MAX,
		.kind = RUMOR_REMOVED,
		.from_count = MEMBERSHIP_RUMOR_FROM_MAX,
	};
	with_rumor = gossip_packet_encode(&packet, bytes, sizeof(bytes));
	CU_ASSERT_TRUE(with_rumor - header <= (int)GOSSIP_RUMOR_SIZE_MAX);
}

static void test_too_much_for_a_packet_is_refused(void)
{
	struct gossip_packet packet = sample_packet();
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX + 1] = { 0 };
	int size = gossip_packet_encode(&packet, bytes, sizeof(bytes));

	CU_ASSERT_EQUAL(gossip_packet_encode(&packet, bytes, (size_t)size - 1), -EMSGSIZE);
	CU_ASSERT_EQUAL(gossip_packet_decode(&packet, bytes, sizeof(bytes)), -EMSGSIZE);
	/* 600 empty records: field 8, length 0 */
	for (size_t i = 0; i + 1 < 1200; i += 2) {
		bytes[i] = 8 << 3 | 2;
		bytes[i + 1] = 0;
	}
	CU_ASSERT_EQUAL(gossip_packet_decode(&packet, bytes, 1200), -EMSGSIZE);
}

static void refuse(struct gossip_packet *packet)
{
	struct gossip_packet back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size = gossip_packet_encode(packet, bytes, sizeof(bytes));

	CU_ASSERT_TRUE(size > 0);
	CU_ASSERT_EQUAL(gossip_packet_decode(&back, bytes, (size_t)size), -EINVAL);
}

static void test_values_out_of_range_are_refused(void)
{
	struct gossip_packet packet = sample_packet();

	packet.sender = 0;
	refuse(&packet);
	packet = sample_packet();
	packet.kind = (enum gossip_packet_kind)GOSSIP_TABLE + 1;
	refuse(&packet);
	packet = sample_packet();
	packet.rumors[0].kind = (enum membership_rumor_kind)4;
	refuse(&packet);
	packet = sample_packet();
	packet.rumors[0].id = 0;
	refuse(&packet);
}

static void test_truncated_and_mutated_packets_never_break_the_decoder(void)
{
	struct gossip_packet packet = sample_packet(), back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX], mutated[GOSSIP_PACKET_SIZE_MAX];
	size_t size = (size_t)gossip_packet_encode(&packet, bytes, sizeof(bytes));
	uint64_t seed = 3;
	uint32_t accepted = 0;

	for (uint32_t i = 0; i < 20000; i++) {
		size_t cut = i < size ? i : size;

		memcpy(mutated, bytes, size);
		for (uint64_t j = 0; i >= size && j <= unit_random(&seed) % 3; j++)
			mutated[unit_random(&seed) % size] = (uint8_t)unit_random(&seed);
		if (gossip_packet_decode(&back, mutated, cut) != 0)
			continue;
		accepted++;
		CU_ASSERT_TRUE(back.sender != 0);
		gossip_packet_release(&back);
	}
	CU_ASSERT_TRUE(accepted > 1000);
}

/* ---- whole states ---- */

static struct partition_owner owners[PARTITION_COUNT_MAX];
static uint8_t state_bytes[GOSSIP_STATE_SIZE_MAX];

static struct gossip_state sample_state(struct gossip_slice *records,
					struct membership_rumor *rumors)
{
	struct gossip_state state = {
		.sender = 1,
		.generation = 2,
		.is_request = true,
		.has_had_lease = true,
		.scope = GOSSIP_SCOPE_ALL,
		.reply_to = node_address_ipv4(0x0a000001, 7800),
		.records = records,
		.rumors = rumors,
		.owners = owners,
	};

	return state;
}

static void test_states_survive_the_wire(void)
{
	struct gossip_slice records[2] = { { record_bytes, 10 }, { record_bytes, 20 } };
	struct membership_rumor rumors[1] = { { .id = 9, .kind = RUMOR_REMOVED } };
	struct gossip_state state = sample_state(records, rumors), back;
	int size;

	state.record_count = 2;
	state.rumor_count = 1;
	state.partition_count = 64;
	for (uint32_t p = 0; p < 64; p++)
		owners[p] = (struct partition_owner){ p, p % 5 ? p : 0, p % 5 ? 1 + p % 3 : 0 };
	size = gossip_state_encode(&state, state_bytes, sizeof(state_bytes));
	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_state_decode(&back, state_bytes, (size_t)size), 0);
	CU_ASSERT_EQUAL(back.sender, 1);
	CU_ASSERT_EQUAL(back.generation, 2);
	CU_ASSERT_TRUE(back.is_request);
	CU_ASSERT_TRUE(back.has_had_lease);
	CU_ASSERT_EQUAL(back.scope, GOSSIP_SCOPE_ALL);
	CU_ASSERT_TRUE(node_address_equals(&back.reply_to, &state.reply_to));
	CU_ASSERT_EQUAL(back.record_count, 2);
	CU_ASSERT_EQUAL(back.records[1].size, 20);
	CU_ASSERT_EQUAL(back.rumors[0].id, 9);
	CU_ASSERT_EQUAL(back.partition_count, 64);
	CU_ASSERT_EQUAL(memcmp(back.owners, owners, 64 * sizeof(owners[0])), 0);
	gossip_state_release(&back);
}

/* 4,096 partitions spread over 1,024 owners with the greatest epochs, 1,024 of the largest records
 * and rumors.
 */
static void test_the_largest_cluster_fits_a_state(void)
{
	struct gossip_slice *records = calloc(NODE_COUNT_MAX, sizeof(*records));
	struct membership_rumor *rumors = calloc(NODE_COUNT_MAX, sizeof(*rumors));
	static struct membership_absence absences[NODE_COUNT_MAX];
	struct gossip_state state = sample_state(records, rumors), back;
	int map_size, size;

	for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++)
		owners[p] = (struct partition_owner){ p, PARTITION_EPOCH_MAX,
						      UINT64_MAX - p % NODE_COUNT_MAX };
	for (uint32_t i = 0; i < NODE_COUNT_MAX; i++) {
		records[i] = (struct gossip_slice){ record_bytes, NODE_RECORD_SIZE_MAX };
		rumors[i] = (struct membership_rumor){ .id = UINT64_MAX,
						       .generation = UINT64_MAX,
						       .incarnation = UINT64_MAX,
						       .kind = RUMOR_DEAD,
						       .from_count = MEMBERSHIP_RUMOR_FROM_MAX };
		absences[i] = (struct membership_absence){ UINT64_MAX, UINT64_MAX, UINT64_MAX,
							   MEMBER_DEAD, UINT64_MAX };
	}
	state.partition_count = PARTITION_COUNT_MAX;
	map_size = gossip_state_encode(&state, state_bytes, sizeof(state_bytes));
	CU_ASSERT_TRUE(map_size > 0 && map_size < 40000);
	state.record_count = NODE_COUNT_MAX;
	state.rumor_count = NODE_COUNT_MAX;
	state.absences = absences;
	state.absence_count = NODE_COUNT_MAX;
	size = gossip_state_encode(&state, state_bytes, sizeof(state_bytes));
	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_state_decode(&back, state_bytes, (size_t)size), 0);
	CU_ASSERT_EQUAL(back.record_count, NODE_COUNT_MAX);
	CU_ASSERT_EQUAL(back.absence_count, NODE_COUNT_MAX);
	CU_ASSERT(size + (int)TABLE_STATE_SIZE(PARTITION_COUNT_MAX) +
			  11 * (int)PARTITION_COUNT_MAX <
		  (int)GOSSIP_STATE_SIZE_MAX);
	CU_ASSERT_EQUAL(memcmp(back.owners, owners, sizeof(owners)), 0);
	gossip_state_release(&back);
	CU_ASSERT_EQUAL(gossip_state_encode(&state, state_bytes, (size_t)size - 1), -EMSGSIZE);
	state.record_count++;
	CU_ASSERT_EQUAL(gossip_state_encode(&state, state_bytes, sizeof(state_bytes)), -EMSGSIZE);
	free(records);
	free(rumors);
}

/* A map of a fresh cluster: everybody's epoch is small, runs belong to one owner. */
static void test_a_usual_map_is_small(void)
{
	struct gossip_state state = sample_state(NULL, NULL);

	state.scope = GOSSIP_SCOPE_MAP;
	state.partition_count = PARTITION_COUNT_MAX;
	for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++)
		owners[p] = (struct partition_owner){ p, 1 + p % 100, 1 + p % 100 };
	CU_ASSERT_TRUE(gossip_state_encode(&state, state_bytes, sizeof(state_bytes)) < 10000);
}

static void test_truncated_and_mutated_states_never_break_the_decoder(void)
{
	struct gossip_slice records[2] = { { record_bytes, 10 }, { record_bytes, 20 } };
	struct membership_rumor rumors[1] = { { .id = 9, .kind = RUMOR_REMOVED } };
	struct gossip_state state = sample_state(records, rumors), back;
	uint64_t seed = 8;
	uint32_t accepted = 0;
	uint8_t mutated[2048];
	size_t size;

	state.record_count = 2;
	state.rumor_count = 1;
	state.partition_count = 64;
	for (uint32_t p = 0; p < 64; p++)
		owners[p] = (struct partition_owner){ p, 2, 1 + p % 3 };
	size = (size_t)gossip_state_encode(&state, state_bytes, sizeof(state_bytes));
	CU_ASSERT_TRUE_FATAL(size < sizeof(mutated));
	for (uint32_t i = 0; i < 20000; i++) {
		size_t cut = i < size ? i : size;

		memcpy(mutated, state_bytes, size);
		for (uint64_t j = 0; i >= size && j <= unit_random(&seed) % 3; j++)
			mutated[unit_random(&seed) % size] = (uint8_t)unit_random(&seed);
		if (gossip_state_decode(&back, mutated, cut) != 0)
			continue;
		accepted++;
		CU_ASSERT_TRUE(back.partition_count <= PARTITION_COUNT_MAX);
		gossip_state_release(&back);
	}
	CU_ASSERT_TRUE(accepted > 1000);
	CU_ASSERT_EQUAL(gossip_state_decode(&back, state_bytes, GOSSIP_STATE_SIZE_MAX + 1),
			-EMSGSIZE);
}

/* ---- the table, which gossip only carries ---- */

static uint8_t table_bytes[TABLE_STATE_SIZE(PARTITION_COUNT_MAX)];

static struct gossip_slice sample_table(size_t size)
{
	for (size_t i = 0; i < size; i++)
		table_bytes[i] = (uint8_t)(i * 11 + 1);
	return (struct gossip_slice){ table_bytes, size };
}

static bool is_sample_table(struct gossip_slice table, size_t size)
{
	return table.size == size && (size == 0 || memcmp(table.bytes, table_bytes, size) == 0);
}

/* An empty one tells the receiver to fetch the table. */
static void test_packets_of_the_table_survive_the_wire(void)
{
	static const size_t sizes[] = { 0, 1, TABLE_PACKET_SIZE_MAX };

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		struct gossip_packet back, packet = { .sender = UINT64_MAX,
						      .generation = UINT64_MAX,
						      .cluster_id = UINT64_MAX,
						      .kind = GOSSIP_TABLE,
						      .table_stamp = UINT64_MAX - i,
						      .table = sample_table(sizes[i]) };
		uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
		int size = gossip_packet_encode(&packet, bytes, sizeof(bytes));

		CU_ASSERT_TRUE_FATAL(size > 0);
		CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
		CU_ASSERT_EQUAL(back.kind, 8);
		CU_ASSERT_EQUAL(back.table_stamp, UINT64_MAX - i);
		CU_ASSERT_TRUE(is_sample_table(back.table, sizes[i]));
		gossip_packet_release(&back);
	}
}

/* Decodes the sample packet, which has no table, with the bytes of 'tail' behind it. */
static int decode_packet_with(struct gossip_packet *back, const char *tail, size_t tail_size)
{
	static uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	struct gossip_packet packet = sample_packet();
	int size = gossip_packet_encode(&packet, bytes, sizeof(bytes));

	CU_ASSERT_TRUE_FATAL(size > 0);
	memcpy(bytes + size, tail, tail_size);
	return gossip_packet_decode(back, bytes, (size_t)size + tail_size);
}

static void test_a_packet_has_the_stamp_in_field_18_and_the_table_in_19(void)
{
	struct gossip_packet back;

	CU_ASSERT_EQUAL_FATAL(decode_packet_with(&back, "", 0), 0);
	CU_ASSERT_EQUAL(back.table.size, 0);
	gossip_packet_release(&back);
	CU_ASSERT_EQUAL_FATAL(
		decode_packet_with(&back, "\x91\x01\x07\0\0\0\0\0\0\0\x9a\x01\x02xy", 15), 0);
	CU_ASSERT_EQUAL(back.table_stamp, 7);
	CU_ASSERT_TRUE(back.table.size == 2 && memcmp(back.table.bytes, "xy", 2) == 0);
	gossip_packet_release(&back);
}

static void test_a_packet_with_a_malformed_table_is_refused(void)
{
	struct gossip_packet back;

	/* The stamp is cut off, the table is cut off, and the table is a number. */
	CU_ASSERT_EQUAL(decode_packet_with(&back, "\x91\x01\x07", 3), -EINVAL);
	CU_ASSERT_EQUAL(decode_packet_with(&back, "\x9a\x01\x03xy", 5), -EINVAL);
	CU_ASSERT_EQUAL(decode_packet_with(&back, "\x98\x01\x03", 3), -EINVAL);
}

static void test_the_largest_table_survives_in_a_state(void)
{
	struct gossip_state state = sample_state(NULL, NULL), back;
	int size;

	state.table = sample_table(sizeof(table_bytes));
	size = gossip_state_encode(&state, state_bytes, sizeof(state_bytes));
	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_state_decode(&back, state_bytes, (size_t)size), 0);
	CU_ASSERT_TRUE(is_sample_table(back.table, sizeof(table_bytes)));
	gossip_state_release(&back);
	CU_ASSERT_EQUAL(gossip_state_encode(&state, state_bytes, (size_t)size - 1), -EMSGSIZE);
}

/* Decodes the sample state, which has no table, with the bytes of 'tail' behind it. */
static int decode_state_with(struct gossip_state *back, const char *tail)
{
	struct gossip_state state = sample_state(NULL, NULL);
	int size = gossip_state_encode(&state, state_bytes, sizeof(state_bytes));

	CU_ASSERT_TRUE_FATAL(size > 0);
	memcpy(state_bytes + size, tail, strlen(tail) + 1);
	return gossip_state_decode(back, state_bytes, (size_t)size + strlen(tail));
}

static void test_a_state_has_the_table_in_field_17(void)
{
	struct gossip_state back;

	CU_ASSERT_EQUAL_FATAL(decode_state_with(&back, ""), 0);
	CU_ASSERT_EQUAL(back.table.size, 0);
	gossip_state_release(&back);
	CU_ASSERT_EQUAL_FATAL(decode_state_with(&back, "\x8a\x01\x02xy"), 0);
	CU_ASSERT_TRUE(back.table.size == 2 && memcmp(back.table.bytes, "xy", 2) == 0);
	gossip_state_release(&back);
	/* The table is cut off, and the table is a number. */
	CU_ASSERT_EQUAL(decode_state_with(&back, "\x8a\x01\x03xy"), -EINVAL);
	CU_ASSERT_EQUAL(decode_state_with(&back, "\x88\x01\x03"), -EINVAL);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_packets_survive_the_wire),
		UNIT_TEST(test_the_largest_of_everything_stays_within_its_bound),
		UNIT_TEST(test_too_much_for_a_packet_is_refused),
		UNIT_TEST(test_values_out_of_range_are_refused),
		UNIT_TEST(test_truncated_and_mutated_packets_never_break_the_decoder),
		UNIT_TEST(test_states_survive_the_wire),
		UNIT_TEST(test_the_largest_cluster_fits_a_state),
		UNIT_TEST(test_a_usual_map_is_small),
		UNIT_TEST(test_truncated_and_mutated_states_never_break_the_decoder),
		UNIT_TEST(test_packets_of_the_table_survive_the_wire),
		UNIT_TEST(test_a_packet_has_the_stamp_in_field_18_and_the_table_in_19),
		UNIT_TEST(test_a_packet_with_a_malformed_table_is_refused),
		UNIT_TEST(test_the_largest_table_survives_in_a_state),
		UNIT_TEST(test_a_state_has_the_table_in_field_17),
		{ NULL, NULL },
	};

	return unit_run("gossip_message", tests);
}
