/* SPDX-License-Identifier: BSD-3-Clause */
/* Streams that share a narrow link use it well and keep its queue short; on a quick link a loss
 * costs little.
 */
#include "dataplane/replication/replication_stream.h"

#include <string.h>

#include "tests/unit/unit.h"

#define STREAM_COUNT 4u
#define FRAMES_MAX 4096u
#define VALUE_SIZE 800u
#define FRAME_MORE 42u /* bytes of headers */
#define LEASE_MS 1500u

struct frame {
	uint32_t stream;
	uint64_t number;
	uint32_t size;
	uint64_t arrives_ms;
};

/* COPYs wait in one queue, or find it full. Each that arrives is answered at once. */
struct link {
	uint32_t bytes_per_ms;
	uint32_t queue_ms_max;
	uint32_t delay_ms; /* behind the queue */
	uint32_t backlog;  /* writes that each stream has to do, at any time */
	bool is_hesitant; /* the other end does a COPY only when it comes again, as a full node may */
	bool has_put_off[STREAM_COUNT];

	uint64_t now_ms;
	uint64_t busy_until; /* in bytes since time 0 */
	uint32_t first, end;
	struct frame frames[FRAMES_MAX];
	struct replication_stream *streams[STREAM_COUNT];
	uint64_t numbers[STREAM_COUNT]; /* done at the other end */
	uint64_t turns[STREAM_COUNT];   /* one for each write */

	/* Of the last run. */
	uint64_t offered; /* bytes */
	uint64_t useful;
	uint64_t queued_ms_max;
	uint64_t silent_ms_max;
};

static struct link way;

static void begin(void)
{
	memset(&way, 0, sizeof(way));
	way.now_ms = 1000;
	way.bytes_per_ms = 1000000;
	way.queue_ms_max = 100;
	for (uint32_t i = 0; i < STREAM_COUNT; i++) {
		way.streams[i] = replication_stream_create(1400);
		CU_ASSERT_PTR_NOT_NULL_FATAL(way.streams[i]);
	}
}

static void end(void)
{
	for (uint32_t i = 0; i < STREAM_COUNT; i++)
		replication_stream_destroy(way.streams[i]);
}

static void put(uint32_t i)
{
	static const uint8_t bytes[VALUE_SIZE];
	const struct wire_copy_record record = { .kind = WIRE_COPY_PUT,
						 .key = bytes,
						 .key_size = 16,
						 .value = bytes,
						 .value_size = VALUE_SIZE };

	CU_ASSERT_FATAL(replication_stream_put(way.streams[i], (struct copy_name){ 1, 0 }, &record,
					       ++way.turns[i]));
}

static uint64_t count_waiting(uint32_t i)
{
	uint64_t done = replication_stream_done(way.streams[i]);

	return done == UINT64_MAX ? 0 : way.turns[i] - done;
}

static void enqueue(uint32_t i, uint64_t number, uint32_t size)
{
	uint64_t now = way.now_ms * way.bytes_per_ms;
	uint64_t until = (way.busy_until > now ? way.busy_until : now) + size;
	uint64_t queued_ms = (until - now) / way.bytes_per_ms;

	way.offered += size;
	if (queued_ms > way.queue_ms_max)
		return;
	CU_ASSERT_FATAL(way.end - way.first < FRAMES_MAX);
	way.busy_until = until;
	way.frames[way.end++ % FRAMES_MAX] =
		(struct frame){ i, number, size, way.now_ms + queued_ms + way.delay_ms };
	if (queued_ms > way.queued_ms_max)
		way.queued_ms_max = queued_ms;
}

static void send_all(uint32_t i)
{
	const uint8_t *payload;
	uint32_t size;

	while (count_waiting(i) < way.backlog)
		put(i);
	replication_stream_tick(way.streams[i], way.now_ms);
	while ((payload = replication_stream_next(way.streams[i], way.now_ms, &size)))
		enqueue(i, wire_copy_head_read(payload + WIRE_HEADER_SIZE).number,
			size + FRAME_MORE);
}

static void arrive(const struct frame *frame)
{
	uint64_t *number = &way.numbers[frame->stream];
	uint8_t flags = 0;

	if (frame->number != *number + 1) {
		flags = frame->number > *number ? WIRE_COPIED_GAP : WIRE_COPIED_DOUBLE;
	} else if (!way.is_hesitant || way.has_put_off[frame->stream]) {
		++*number;
		way.useful += frame->size;
		way.has_put_off[frame->stream] = false;
	} else {
		way.has_put_off[frame->stream] = true;
	}
	replication_stream_acknowledge(way.streams[frame->stream], *number, flags, way.now_ms);
}

static void note_silence(uint32_t i)
{
	uint64_t silent_ms = way.now_ms - replication_stream_stats(way.streams[i])->answered_ms;

	if (count_waiting(i) > 0 && silent_ms > way.silent_ms_max)
		way.silent_ms_max = silent_ms;
}

static void run(uint32_t ms)
{
	way.offered = way.useful = way.queued_ms_max = way.silent_ms_max = 0;
	for (; ms > 0; ms--, way.now_ms++) {
		for (uint32_t i = 0; i < STREAM_COUNT; i++)
			send_all((uint32_t)((i + way.now_ms) % STREAM_COUNT));
		while (way.first != way.end &&
		       way.frames[way.first % FRAMES_MAX].arrives_ms <= way.now_ms)
			arrive(&way.frames[way.first++ % FRAMES_MAX]);
		for (uint32_t i = 0; i < STREAM_COUNT; i++)
			note_silence(i);
	}
}

/* The streams have known it as a quick one. Returns the percentage of it that they use, once they
 * have had time to learn.
 */
static uint64_t narrow(uint32_t bytes_per_ms, uint32_t queue_ms_max, uint32_t backlog)
{
	way.backlog = backlog;
	run(100);
	way.bytes_per_ms = bytes_per_ms;
	way.queue_ms_max = queue_ms_max;
	way.busy_until = 0;
	run(30000);
	run(20000);
	return 100 * way.useful / (20000 * (uint64_t)bytes_per_ms);
}

static void a_narrow_link_carries_mostly_news(void)
{
	for (uint32_t backlog = 2; backlog <= 128; backlog *= 8) {
		begin();
		CU_ASSERT(narrow(32, 200, backlog) >= 60);
		CU_ASSERT(way.offered < 2 * way.useful);
		CU_ASSERT(way.silent_ms_max < LEASE_MS);
		way.backlog = 0;
		run(1000 + backlog * 200);
		run(1000);
		CU_ASSERT_EQUAL(way.offered, 0);
		end();
	}
}

/* PINGs wait in it, too. */
static void a_deep_queue_is_not_filled(void)
{
	for (uint32_t bytes_per_ms = 8; bytes_per_ms <= 128; bytes_per_ms *= 4) {
		begin();
		CU_ASSERT(narrow(bytes_per_ms, 3000, 128) >= 90);
		CU_ASSERT(way.queued_ms_max < 1000);
		CU_ASSERT(way.silent_ms_max < LEASE_MS);
		end();
	}
}

static void a_long_way_is_no_queue(void)
{
	for (uint32_t quick_ms = 0; quick_ms <= 100; quick_ms += 100) {
		begin();
		way.backlog = 32;
		run(quick_ms); /* then the way becomes longer */
		way.delay_ms = 300;
		run(quick_ms ? 12000 : 5000);
		run(3000);
		CU_ASSERT_EQUAL(way.offered / VALUE_SIZE / 20, way.useful / VALUE_SIZE / 20);
		CU_ASSERT(way.useful >= (uint64_t)9 * STREAM_COUNT * way.backlog * VALUE_SIZE);
		end();
	}
}

static void a_way_that_has_become_longer_takes_a_burst(void)
{
	begin();
	way.backlog = 1;
	run(100);
	way.delay_ms = 60;
	run(1000);
	CU_ASSERT_EQUAL(replication_stream_round_trip_ms(way.streams[0]), 60);
	way.backlog = 128;
	run(5 * 61);
	CU_ASSERT(way.useful >= (uint64_t)STREAM_COUNT * way.backlog * VALUE_SIZE);
	end();
}

static void long_copies_stay_within_the_bytes_of_a_flight(void)
{
	begin();
	replication_stream_destroy(way.streams[0]);
	way.streams[0] = replication_stream_create(8900);
	replication_stream_limit_flight(way.streams[0], 50000);
	way.backlog = 200;
	send_all(0);
	CU_ASSERT(way.offered > 40000 && way.offered < 60000);
	end();
}

/* How long a write takes whose COPY is lost. */
static uint32_t lose_one(void)
{
	uint32_t size, ms = 0;

	way.backlog = 0;
	run(1);
	put(0);
	CU_ASSERT_PTR_NOT_NULL(replication_stream_next(way.streams[0], way.now_ms, &size));
	for (; count_waiting(0) > 0 && ms < 2000; ms++)
		run(1);
	return ms;
}

static void a_link_that_is_quick_again_repeats_quickly(void)
{
	begin();
	way.backlog = 1;
	run(100);
	CU_ASSERT(lose_one() <= 3);
	narrow(8, 3000, 2);
	way.backlog = 0;
	run(3000);
	way.bytes_per_ms = 1000000;
	way.backlog = 1;
	run(15);
	CU_ASSERT(lose_one() <= 51);
	end();
}

static void late_answers_after_a_pause_cost_no_lease(void)
{
	uint32_t size;

	begin();
	put(0);
	run(1);
	for (uint32_t i = 0; i < 3; i++) {
		put(0);
		CU_ASSERT_PTR_NOT_NULL(replication_stream_next(way.streams[0], way.now_ms, &size));
	}
	way.now_ms += 1200;
	for (uint64_t number = 2; number <= 4; number++)
		arrive(&(struct frame){ .number = number });
	CU_ASSERT(lose_one() < LEASE_MS / 3);
	end();
}

/* Else a few losses in a row would cost the lease. */
static void losses_are_not_taken_for_a_long_round_trip(void)
{
	uint32_t size;

	begin();
	for (uint32_t round = 0; round < 5; round++) {
		uint32_t sent = 0;

		put(0);
		for (uint32_t ms = 0; ms < 500; ms++, way.now_ms++) {
			replication_stream_tick(way.streams[0], way.now_ms);
			sent += replication_stream_next(way.streams[0], way.now_ms, &size) != NULL;
		}
		CU_ASSERT(sent >= 10);
		run(51);
		CU_ASSERT_EQUAL(count_waiting(0), 0);
	}
	end();
}

/* Its answers have no news, but they are not late. */
static void a_node_that_wants_each_copy_twice_is_no_long_way(void)
{
	begin();
	narrow(8, 3000, 2);
	way.bytes_per_ms = 1000000;
	way.busy_until = 0;
	way.backlog = 1;
	way.is_hesitant = true;
	run(10000);
	run(5000);
	CU_ASSERT(way.silent_ms_max <= 100);
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_narrow_link_carries_mostly_news),
		UNIT_TEST(a_deep_queue_is_not_filled),
		UNIT_TEST(a_long_way_is_no_queue),
		UNIT_TEST(a_way_that_has_become_longer_takes_a_burst),
		UNIT_TEST(long_copies_stay_within_the_bytes_of_a_flight),
		UNIT_TEST(a_link_that_is_quick_again_repeats_quickly),
		UNIT_TEST(late_answers_after_a_pause_cost_no_lease),
		UNIT_TEST(losses_are_not_taken_for_a_long_round_trip),
		UNIT_TEST(a_node_that_wants_each_copy_twice_is_no_long_way),
		{ NULL, NULL },
	};

	return unit_run("replication_window", tests);
}
