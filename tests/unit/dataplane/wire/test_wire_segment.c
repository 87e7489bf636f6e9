/* SPDX-License-Identifier: BSD-3-Clause */
/* The bytes of fragments, and which of them a joiner puts together. */
#include "dataplane/wire/wire_segment.h"
#include "tests/unit/unit.h"

static struct wire_joiner joiner;
static struct node_address from;
static uint64_t now_ms;

enum outcome { REFUSED, WAITS, COMPLETES };

static void begin(void)
{
	memset(&joiner, 0, sizeof(joiner));
	from = node_address_ipv4(0x0a000001, 7700);
	now_ms = 5000;
}

static enum outcome add_of(uint8_t sender, struct wire_fragment fragment)
{
	const int place = wire_joiner_add(&joiner, &from, sender, &fragment, now_ms);

	if (place < 0)
		return REFUSED;
	return wire_joiner_uses(&joiner, place) ? WAITS : COMPLETES;
}

/* Adds a fragment of a datagram of 300 bytes. */
static enum outcome add(uint32_t number, uint16_t offset, uint16_t size)
{
	return add_of(0, (struct wire_fragment){ number, 300, offset, size, NULL });
}

static void a_fragment_has_the_documented_bytes(void)
{
	static const uint8_t expected[] = { 0x47, 0x41, 5, 0, 1, 2, 3, 4, 0, 26, 0, 20, 'u', 'v' };
	struct wire_fragment rest = { 0x01020304, 26, 20, 6, (const uint8_t *)"uvwxyz" }, read;
	uint8_t segment[sizeof(expected)], *end = segment + sizeof(segment);
	uint8_t *at = wire_segment_begin(segment, 5);

	CU_ASSERT_PTR_EQUAL(wire_fragment_write(at, end, &rest), end);
	CU_ASSERT_EQUAL(memcmp(segment, expected, sizeof(expected)), 0);
	CU_ASSERT(rest.offset == 22 && rest.size == 4 && rest.bytes[0] == 'w');
	CU_ASSERT_PTR_EQUAL(wire_fragment_read(at, end, &read), end);
	CU_ASSERT(read.number == 0x01020304 && read.total == 26 && read.offset == 20 &&
		  read.size == 2);
}

static void impossible_sizes_are_refused(void)
{
	static const uint16_t rows[][2] = { { WIRE_JOINED_SIZE_MAX + 1, 0 },
					    { 100, 100 },
					    { WIRE_HEADER_SIZE - 1, 0 } };
	struct wire_fragment fragment;
	uint8_t bytes[40] = { 0 };

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		wire_put_u16(bytes + 4, rows[i][0]);
		wire_put_u16(bytes + 6, rows[i][1]);
		CU_ASSERT_PTR_NULL(wire_fragment_read(bytes, bytes + sizeof(bytes), &fragment));
	}
}

static void a_repeated_or_overlapping_fragment_fills_no_gap(void)
{
	begin();
	CU_ASSERT_EQUAL(add(1, 200, 100), WAITS);
	CU_ASSERT_EQUAL(add(1, 0, 100), WAITS);
	CU_ASSERT_EQUAL(add(1, 0, 100), REFUSED);
	CU_ASSERT_EQUAL(add(1, 101, 100), REFUSED);
	CU_ASSERT_EQUAL(add_of(0, (struct wire_fragment){ 1, 900, 800, 100, NULL }), REFUSED);
	CU_ASSERT(wire_joiner_waits_for(&joiner, &from, now_ms));
	CU_ASSERT_EQUAL(add(1, 100, 100), COMPLETES);
	CU_ASSERT_FALSE(wire_joiner_waits_for(&joiner, &from, now_ms));
}

static void fragments_of_other_senders_and_times_stay_apart(void)
{
	begin();
	CU_ASSERT_EQUAL(add(1, 0, 200), WAITS);
	CU_ASSERT_EQUAL(add(2, 200, 100), WAITS);
	CU_ASSERT_EQUAL(add_of(1, (struct wire_fragment){ 1, 300, 200, 100, NULL }), WAITS);
	from.port++;
	CU_ASSERT_EQUAL(add(1, 200, 100), WAITS);
	from.port--;
	now_ms += WIRE_JOINER_WAIT_MS;
	CU_ASSERT_EQUAL(add(1, 200, 100), WAITS);
	CU_ASSERT_EQUAL(joiner.lost, 4);
}

static void the_oldest_datagram_gives_up_its_place(void)
{
	begin();
	for (uint32_t i = 0; i < WIRE_JOINER_PLACES + 2; i++)
		CU_ASSERT_EQUAL(add(i, 0, 200), WAITS);
	CU_ASSERT_EQUAL(joiner.lost, 2);
	for (uint32_t i = WIRE_JOINER_PLACES + 2; i-- > 0;)
		CU_ASSERT_EQUAL(add(i, 200, 100), i < 2 ? WAITS : COMPLETES);
}

static void a_datagram_has_only_so_many_fragments(void)
{
	begin();
	for (uint16_t i = 0; i < WIRE_JOINER_FRAGMENTS_MAX; i++)
		CU_ASSERT_EQUAL(add(1, i, 1), WAITS);
	CU_ASSERT_EQUAL(add(1, 100, 1), REFUSED);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_fragment_has_the_documented_bytes),
		UNIT_TEST(impossible_sizes_are_refused),
		UNIT_TEST(a_repeated_or_overlapping_fragment_fills_no_gap),
		UNIT_TEST(fragments_of_other_senders_and_times_stay_apart),
		UNIT_TEST(the_oldest_datagram_gives_up_its_place),
		UNIT_TEST(a_datagram_has_only_so_many_fragments),
		{ NULL, NULL },
	};

	return unit_run("wire_segment", tests);
}
