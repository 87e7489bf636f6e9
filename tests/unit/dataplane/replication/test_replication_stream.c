/* SPDX-License-Identifier: BSD-3-Clause */
/* Records arrive once and in order, whatever becomes of the datagrams. */
#include "dataplane/replication/replication_stream.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

#define PAYLOAD_MAX 1472u
#define FLIGHTS_MAX 4096u
#define STREAM 3u

struct flight {
	uint32_t size;
	uint8_t payload[PAYLOAD_MAX];
};

/* A stream, what is on its way, and the other end as COPY's description has it. */
struct road {
	struct replication_stream *stream;
	uint64_t now_ms;
	uint64_t turn;
	uint64_t random;
	uint32_t flight_count;
	struct flight *flights;

	uint64_t number; /* done there */
	bool has_gap;
	uint64_t records; /* that arrived; each has its own number as its version */
	uint32_t piece_size;
	uint8_t pieces[16384];
};

static void road_begin(struct road *road)
{
	memset(road, 0, sizeof(*road));
	road->stream = replication_stream_create(PAYLOAD_MAX);
	road->flights = malloc(FLIGHTS_MAX * sizeof(*road->flights));
	CU_ASSERT_PTR_NOT_NULL_FATAL(road->stream);
	replication_stream_begin(road->stream, STREAM, 0);
	road->now_ms = 1000;
	road->turn = 1;
	road->random = 7;
}

static void road_end(struct road *road)
{
	replication_stream_destroy(road->stream);
	free(road->flights);
}

/* ---- records that tell whether they are whole ---- */

static uint8_t letter(uint64_t version, uint32_t at)
{
	return (uint8_t)(version * 31 + at * 7);
}

static bool put_sized(struct road *road, uint64_t version, uint8_t key_size, uint32_t value_size)
{
	uint8_t key[250];
	uint8_t value[8192];
	struct wire_copy_record record = {
		.kind = WIRE_COPY_PUT,
		.key_size = key_size,
		.value_size = (uint16_t)value_size,
		.version = version,
		.expires_at_ms = version * 3,
		.client_flags = (uint32_t)version,
		.key = key,
		.value = value,
	};
	struct copy_name name = { 100 + version % 3, (uint16_t)(version % 3) };

	for (uint32_t i = 0; i < key_size; i++)
		key[i] = letter(version, i + 1);
	for (uint32_t i = 0; i < value_size; i++)
		value[i] = letter(version, i);
	return replication_stream_put(road->stream, name, &record, road->turn);
}

static bool put(struct road *road, uint64_t version)
{
	uint64_t state = version;
	uint64_t random = unit_random(&state);
	uint32_t size = (uint32_t)(random % 100);

	if (random % 50 == 0)
		size = (uint32_t)(random % 8192);
	return put_sized(road, version, (uint8_t)(1 + random % 250), size);
}

static void arrive_record(struct road *road, const struct wire_copy_section *section,
			  const struct wire_copy_record *record)
{
	uint64_t version = road->records + 1;
	bool is_right = record->version == version && section->copy == 100 + version % 3 &&
			section->partition == version % 3;

	memcpy(road->pieces + road->piece_size, record->value, record->value_size);
	road->piece_size += record->value_size;
	for (uint32_t i = 0; i < road->piece_size; i++)
		is_right &= road->pieces[i] == letter(version, i);
	if (!is_right)
		CU_FAIL_FATAL("a record came out of order, or changed");
	if (record->kind == WIRE_COPY_PIECE)
		return;
	for (uint32_t i = 0; i < record->key_size; i++)
		is_right &= record->key[i] == letter(version, i + 1);
	if (!is_right || record->expires_at_ms != version * 3 ||
	    record->client_flags != (uint32_t)version)
		CU_FAIL_FATAL("a record changed");
	road->piece_size = 0;
	road->records++;
}

static void arrive(struct road *road, const struct flight *flight)
{
	const uint8_t *at = flight->payload + WIRE_HEADER_SIZE;
	const uint8_t *end = flight->payload + flight->size;
	struct wire_copy_head head = wire_copy_head_read(at);
	struct wire_copy_section section = { 0 };
	struct wire_copy_record record = { 0 };

	CU_ASSERT_EQUAL(head.stream, STREAM);
	road->has_gap |= head.number > road->number + 1;
	if (head.number != road->number + 1)
		return;
	road->number++;
	for (at += WIRE_COPY_HEAD_SIZE; at < end;) {
		at = wire_copy_section_read(at, end, &section);
		CU_ASSERT_FATAL(at && section.record_count > 0);
		for (uint32_t i = 0; i < section.record_count; i++) {
			at = wire_copy_record_read(at, end, &record);
			CU_ASSERT_PTR_NOT_NULL_FATAL(at);
			arrive_record(road, &section, &record);
		}
	}
	CU_ASSERT_PTR_EQUAL(at, end);
}

/* ---- the network ---- */

/* What the stream has to send is on its way; returns how many datagrams that are. */
static uint32_t depart(struct road *road)
{
	uint32_t count = 0;
	uint8_t *payload;
	uint32_t size;

	while ((payload = replication_stream_next(road->stream, road->now_ms, &size))) {
		CU_ASSERT_FATAL(size <= PAYLOAD_MAX && road->flight_count < FLIGHTS_MAX);
		road->flights[road->flight_count].size = size;
		memcpy(road->flights[road->flight_count++].payload, payload, size);
		count++;
	}
	road->turn++;
	return count;
}

static void answer(struct road *road)
{
	replication_stream_acknowledge(road->stream, road->number,
				       road->has_gap ? WIRE_COPIED_GAP : 0, road->now_ms);
	road->has_gap = false;
}

/* All that is on its way arrives in order, and is answered at once. */
static void travel(struct road *road)
{
	for (uint32_t i = 0; i < road->flight_count; i++)
		arrive(road, &road->flights[i]);
	road->flight_count = 0;
	answer(road);
}

/* Some of it arrives, some of that twice, some late, some never, and so do answers. */
static void travel_badly(struct road *road)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < road->flight_count; i++) {
		uint64_t fate = unit_random(&road->random) % 20;

		if (fate > 1)
			arrive(road, &road->flights[i]);
		if (fate == 1 || fate == 2) /* later, or once more */
			road->flights[kept++] = road->flights[i];
	}
	road->flight_count = kept;
	if (unit_random(&road->random) % 4 != 0)
		answer(road);
}

/* ---- tests ---- */

static void a_burst_is_one_datagram(void)
{
	struct road road;

	road_begin(&road);
	CU_ASSERT_EQUAL(depart(&road), 0);
	for (uint64_t version = 1; version <= 8; version++)
		CU_ASSERT_TRUE(put_sized(&road, version, 16, 32));
	CU_ASSERT_EQUAL(depart(&road), 1);
	CU_ASSERT_EQUAL(depart(&road), 0);
	travel(&road);
	CU_ASSERT_EQUAL(road.records, 8);
	for (uint64_t version = 9; version <= 48; version++)
		CU_ASSERT_TRUE(put_sized(&road, version, 16, 32));
	CU_ASSERT_EQUAL(depart(&road), 3);
	travel(&road);
	CU_ASSERT_EQUAL(road.records, 48);
	CU_ASSERT_EQUAL(replication_stream_stats(road.stream)->repeated, 0);
	road_end(&road);
}

static void values_larger_than_a_datagram_go_in_pieces(void)
{
	struct road road;
	uint64_t version = 0;

	road_begin(&road);
	for (uint32_t size = 1000; size <= 8192; size += 199) {
		CU_ASSERT_TRUE(put_sized(&road, ++version, 250, size));
		CU_ASSERT_TRUE(put_sized(&road, ++version, 1, 0));
		depart(&road);
		travel(&road);
	}
	CU_ASSERT_EQUAL(road.records, version);
	road_end(&road);
}

static void a_turn_is_done_when_all_of_it_is_acknowledged(void)
{
	struct road road;

	road_begin(&road);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), UINT64_MAX);
	put(&road, 1);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), 0);
	depart(&road); /* turn 1 ends */
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), 0);
	put(&road, 2);
	replication_stream_acknowledge(road.stream, 1, 0, road.now_ms);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), 1);
	replication_stream_acknowledge(road.stream, 2, 0, road.now_ms); /* it was not even sent */
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), 1);
	depart(&road);
	travel(&road);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), UINT64_MAX);
	CU_ASSERT_TRUE(replication_stream_ask(road.stream, road.turn));
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), road.turn - 1);
	CU_ASSERT_EQUAL(depart(&road), 1);
	travel(&road);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), UINT64_MAX);
	road_end(&road);
}

static void a_gap_is_closed_at_once_and_a_lost_end_in_time(void)
{
	struct road road;

	road_begin(&road);
	for (uint64_t version = 1; version <= 5; version++) {
		put(&road, version);
		depart(&road);
	}
	road.flights[1].size = 0; /* lost */
	for (uint32_t i = 0; i < 5; i++) {
		if (road.flights[i].size > 0)
			arrive(&road, &road.flights[i]);
	}
	road.flight_count = 0;
	CU_ASSERT_EQUAL(road.records, 1);
	answer(&road);
	CU_ASSERT_EQUAL(depart(&road), 4);
	road.has_gap = true; /* an older answer comes late */
	answer(&road);
	CU_ASSERT_EQUAL(depart(&road), 0);
	travel(&road);
	CU_ASSERT_EQUAL(road.records, 5);

	put(&road, 6);
	depart(&road);
	road.flight_count = 0;
	replication_stream_tick(road.stream, road.now_ms + 1);
	CU_ASSERT_EQUAL(depart(&road), 0);
	road.now_ms += 2;
	replication_stream_tick(road.stream, road.now_ms);
	CU_ASSERT_EQUAL(depart(&road), 1);
	travel(&road);
	CU_ASSERT_EQUAL(road.records, 6);
	road_end(&road);
}

static void a_silent_node_is_asked_less_and_less(void)
{
	struct road road;
	uint32_t sent = 0;

	road_begin(&road);
	put(&road, 1);
	for (uint32_t ms = 0; ms < 1000; ms++, road.now_ms++) {
		replication_stream_tick(road.stream, road.now_ms);
		sent += depart(&road);
	}
	CU_ASSERT(sent >= 20 && sent <= 30);
	road_end(&road);
}

/* What does not fit is refused whole, and room_max() bytes fit an empty stream. */
static void a_full_stream_takes_no_more_until_it_is_acknowledged(void)
{
	struct road road;
	uint64_t version = 0;

	road_begin(&road);
	for (uint32_t round = 0; round < 20; round++) {
		uint64_t before = version;
		uint32_t room = replication_stream_room(road.stream);
		uint64_t bytes = 0;

		CU_ASSERT_EQUAL(room, replication_stream_room_max(road.stream));
		while (put(&road, version + 1))
			version++;
		CU_ASSERT_FALSE(put_sized(&road, version + 1, 250, 8192));
		CU_ASSERT(replication_stream_room(road.stream) < 10000);
		while (road.number < version && road.records < version) {
			depart(&road);
			travel(&road);
		}
		for (uint64_t v = before + 1; v <= version; v++) {
			uint64_t state = v, random = unit_random(&state);

			bytes += 1 + random % 250 + WIRE_COPY_RECORD_SIZE + WIRE_COPY_SECTION_SIZE +
				 (random % 50 == 0 ? random % 8192 : random % 100);
		}
		CU_ASSERT(bytes >= room);
	}
	CU_ASSERT_EQUAL(road.records, version);
	road_end(&road);
}

static void nothing_is_lost_on_a_bad_network(void)
{
	struct road road;
	uint64_t version = 0;

	road_begin(&road);
	for (uint32_t turn = 0; turn < 20000; turn++) {
		uint32_t count = (uint32_t)(unit_random(&road.random) % 12);

		while (count-- > 0 && put(&road, version + 1))
			version++;
		depart(&road);
		travel_badly(&road);
		if (unit_random(&road.random) % 3 == 0)
			replication_stream_tick(road.stream, ++road.now_ms);
	}
	CU_ASSERT(version > 30000);
	CU_ASSERT(replication_stream_stats(road.stream)->repeated > 1000);
	for (uint32_t turn = 0; turn < 200; turn++) {
		replication_stream_tick(road.stream, ++road.now_ms);
		depart(&road);
		travel(&road);
	}
	CU_ASSERT_EQUAL(road.records, version);
	CU_ASSERT_EQUAL(replication_stream_done(road.stream), UINT64_MAX);
	road_end(&road);
}

/* The backup may have acknowledged the first of its datagrams, and that answer may have been on its way since. */
static void a_lease_counts_from_the_first_sending(void)
{
	struct replication_stream *stream = replication_stream_create(1472);
	uint32_t size;

	CU_ASSERT_PTR_NOT_NULL_FATAL(stream);
	CU_ASSERT(replication_stream_ask(stream, 1));
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(stream, 1000, &size));
	replication_stream_tick(stream, 3000);
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(stream, 3000, &size));
	replication_stream_acknowledge(stream, 1, 0, 5000);
	CU_ASSERT_EQUAL(replication_stream_stats(stream)->acked_sent_ms, 1000);
	replication_stream_destroy(stream);
}

static void a_stream_without_answers_only_repeats(void)
{
	struct replication_stream *stream = replication_stream_create(1472);
	uint32_t size;

	CU_ASSERT_PTR_NOT_NULL_FATAL(stream);
	CU_ASSERT(replication_stream_ask(stream, 1));
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(stream, 1000, &size));
	replication_stream_tick(stream, 1300);
	CU_ASSERT(replication_stream_ask(stream, 2));
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(stream, 1300, &size));
	CU_ASSERT_PTR_NULL(replication_stream_next(stream, 1300, &size));
	replication_stream_acknowledge(stream, 1, 0, 1400);
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(stream, 1400, &size));
	replication_stream_destroy(stream);
}

/* ---- size ---- */

#define POOL_BLOCKS 256u
#define DELAY_MS_MAX 8u

static const uint8_t thousand[1000];
static const struct wire_copy_record kilobyte = { .kind = WIRE_COPY_PUT,
						  .value = thousand,
						  .value_size = sizeof(thousand) };

/* Writes come as fast as the stream lets them in, and the other end does 'rate' COPYs each
 * millisecond. Returns how many were done in the last 100 ms.
 */
static uint64_t carry(struct road *road, struct block_pool *pool, uint32_t round_trip_ms,
		      uint32_t rate)
{
	uint64_t sent[DELAY_MS_MAX] = { 0 }, last = road->number, before = 0;
	const uint8_t *payload;
	uint32_t size;

	for (uint32_t ms = 0; ms < 300; ms++, road->now_ms++) {
		uint64_t arrived = sent[(ms + DELAY_MS_MAX - round_trip_ms) % DELAY_MS_MAX];

		if (arrived > road->number)
			road->number =
				arrived < road->number + rate ? arrived : road->number + rate;
		answer(road);
		replication_stream_tick(road->stream, road->now_ms);
		block_pool_grow(pool);
		while (rate > 0 && replication_stream_room(road->stream) >= 1036)
			CU_ASSERT_FATAL(replication_stream_put(
				road->stream, (struct copy_name){ 1, 0 }, &kilobyte, 1));
		while ((payload = replication_stream_next(road->stream, road->now_ms, &size)))
			last = wire_copy_head_read(payload + WIRE_HEADER_SIZE).number;
		sent[ms % DELAY_MS_MAX] = last;
		before = ms == 199 ? road->number : before;
	}
	return road->number - before;
}

static void a_stream_grows_with_its_round_trip_and_not_with_overload(void)
{
	struct block_pool pool = { .count_max = POOL_BLOCKS };
	struct road road;
	uint64_t own;

	road_begin(&road);
	replication_stream_set_pool(road.stream, &pool);
	own = replication_stream_stats(road.stream)->limit;
	CU_ASSERT_EQUAL(carry(&road, &pool, 1, 40), 100 * 40);
	CU_ASSERT(replication_stream_stats(road.stream)->limit == own && pool.made == 0);

	replication_stream_begin(road.stream, STREAM, 0);
	road.number = 0;
	CU_ASSERT_EQUAL(carry(&road, &pool, 4, 400), 100 * 400);
	CU_ASSERT(replication_stream_stats(road.stream)->limit < 5000000);
	replication_stream_begin(road.stream, STREAM, 0);
	CU_ASSERT(replication_stream_stats(road.stream)->limit == own && pool.lent == 0);
	road_end(&road);
	block_pool_free(&pool);
}

static void a_backlog_takes_no_room_while_the_pool_lasts(void)
{
	struct block_pool pool = { .count_max = POOL_BLOCKS };
	const struct copy_name name = { 1, 0 };
	struct road road;
	uint32_t room, size;

	road_begin(&road);
	replication_stream_set_pool(road.stream, &pool);
	room = replication_stream_room(road.stream);
	while (!replication_stream_is_cramped(road.stream, 2)) {
		CU_ASSERT_FATAL(replication_stream_put_backlog(road.stream, name, &kilobyte, 1));
		block_pool_grow(&pool);
		if (pool.lent > 0 && pool.lent < POOL_BLOCKS)
			CU_ASSERT_EQUAL_FATAL(replication_stream_room(road.stream), room);
	}
	CU_ASSERT(replication_stream_stats(road.stream)->backlog >
		  POOL_BLOCKS * BLOCK_SIZE_BYTES / 10 * 9);
	CU_ASSERT(replication_stream_room(road.stream) > room / 3);
	while (replication_stream_next(road.stream, road.now_ms, &size)) {
		road.number++;
		answer(&road);
	}
	CU_ASSERT_EQUAL(replication_stream_stats(road.stream)->backlog, 0);
	replication_stream_tick(road.stream, road.now_ms);
	CU_ASSERT_EQUAL(pool.lent, 0);
	road_end(&road);
	block_pool_free(&pool);
}

/* The other end pauses, so the stream wants less than it holds. */
static void a_backlog_borrows_beside_what_a_slowed_stream_still_holds(void)
{
	struct block_pool pool = { .count_max = POOL_BLOCKS };
	const struct copy_name name = { 1, 0 };
	struct road road;
	uint64_t grown;

	road_begin(&road);
	replication_stream_set_pool(road.stream, &pool);
	carry(&road, &pool, 4, 100);
	grown = replication_stream_stats(road.stream)->limit;
	while (replication_stream_room(road.stream) > 0)
		CU_ASSERT_FATAL(replication_stream_put(road.stream, name, &kilobyte, 1));
	for (uint32_t ms = 0; ms < 60; ms++)
		replication_stream_tick(road.stream, ++road.now_ms);
	CU_ASSERT_FATAL(replication_stream_stats(road.stream)->limit < grown / 2);
	for (uint32_t i = 0; i < 500; i++) {
		CU_ASSERT_FATAL(replication_stream_put_backlog(road.stream, name, &kilobyte, 1));
		block_pool_grow(&pool);
	}
	road_end(&road);
	block_pool_free(&pool);
}

static void lost_answers_do_not_lengthen_the_wait(void)
{
	struct road road;
	uint32_t size;

	road_begin(&road);
	for (uint64_t number = 1; number <= 3; number++) {
		CU_ASSERT(put_sized(&road, number, 8, 1200));
		CU_ASSERT_PTR_NOT_NULL(replication_stream_next(road.stream, 1000, &size));
	}
	/* A round trip takes 200 ms, and only the first answer arrives. */
	replication_stream_acknowledge(road.stream, 1, 0, 1200);
	CU_ASSERT_EQUAL(replication_stream_repeat_ms(road.stream), 1200 + 400);
	replication_stream_tick(road.stream, 1600);
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(road.stream, 1600, &size));
	replication_stream_acknowledge(road.stream, 3, WIRE_COPIED_DOUBLE, 1800);
	CU_ASSERT_EQUAL(replication_stream_repeat_ms(road.stream), 1800 + 400);
	road_end(&road);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_burst_is_one_datagram),
		UNIT_TEST(values_larger_than_a_datagram_go_in_pieces),
		UNIT_TEST(a_turn_is_done_when_all_of_it_is_acknowledged),
		UNIT_TEST(a_gap_is_closed_at_once_and_a_lost_end_in_time),
		UNIT_TEST(a_silent_node_is_asked_less_and_less),
		UNIT_TEST(a_full_stream_takes_no_more_until_it_is_acknowledged),
		UNIT_TEST(a_lease_counts_from_the_first_sending),
		UNIT_TEST(nothing_is_lost_on_a_bad_network),
		UNIT_TEST(a_stream_without_answers_only_repeats),
		UNIT_TEST(a_stream_grows_with_its_round_trip_and_not_with_overload),
		UNIT_TEST(a_backlog_takes_no_room_while_the_pool_lasts),
		UNIT_TEST(a_backlog_borrows_beside_what_a_slowed_stream_still_holds),
		UNIT_TEST(lost_answers_do_not_lengthen_the_wait),
		{ NULL, NULL },
	};

	return unit_run("replication_stream", tests);
}
