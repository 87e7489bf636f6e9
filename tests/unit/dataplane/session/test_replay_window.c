/* SPDX-License-Identifier: BSD-3-Clause */
/* Replay windows: each write once, the same reply to its copies, honesty where memory ends. */
#include "dataplane/session/replay_window.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_format.h"
#include "tests/unit/unit.h"

#define ID 0x01000005u
#define TOKEN UINT64_C(0x1122334455667788)
#define T0 UINT64_C(1000000)

static struct replay_table *make(uint32_t windows, uint32_t blocks)
{
	struct replay_options options = { windows, blocks };
	struct replay_table *table = NULL;

	if (replay_table_create(&table, &options) != 0)
		abort();
	return table;
}

/* The reply of a write: bytes that depend on session and sequence. */
static void make_reply(uint8_t *bytes, size_t size, uint64_t token, uint32_t sequence)
{
	uint64_t random = token ^ sequence;

	for (size_t i = 0; i < size; i++)
		bytes[i] = (uint8_t)unit_random(&random);
}

static enum replay_verdict begin(struct replay_table *table, uint32_t sequence,
				 struct dedup_slot *dedup_slot)
{
	return replay_begin(table, ID, TOKEN, sequence, T0, dedup_slot);
}

/* Begins and commits a write with a reply of 'size' bytes; the verdict of the begin. */
static enum replay_verdict write_once(struct replay_table *table, uint64_t token, uint32_t sequence,
				      size_t size, uint64_t now_ms)
{
	uint8_t reply[REPLAY_RING_SIZE];
	struct dedup_slot dedup_slot;
	enum replay_verdict verdict = replay_begin(table, ID, token, sequence, now_ms, &dedup_slot);

	make_reply(reply, size, token, sequence);
	if (verdict == REPLAY_NEW)
		replay_commit(table, dedup_slot, (uint8_t)(sequence % 255 + 1), reply, size);
	return verdict;
}

/* Sends a copy; true when it is answered by the very bytes of the first answer. */
static bool copy_answered(struct replay_table *table, uint64_t token, uint32_t sequence,
			  size_t size, uint64_t now_ms)
{
	uint8_t wanted[REPLAY_RING_SIZE], got[REPLAY_RING_SIZE];
	struct dedup_slot dedup_slot;
	uint8_t op_count = 0;

	if (replay_begin(table, ID, token, sequence, now_ms, &dedup_slot) != REPLAY_KNOWN)
		return false;
	make_reply(wanted, size, token, sequence);
	return replay_reply_copy(table, dedup_slot, got, &op_count) == size &&
	       memcmp(got, wanted, size) == 0 && op_count == sequence % 255 + 1;
}

static void copy_gets_the_same_bytes(void)
{
	static const size_t sizes[] = { 16, 24,  25,   28,   32,
					48, 256, 1400, 8900, REPLAY_RING_SIZE / 2 };
	struct replay_table *table = make(0, 0);

	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		CU_ASSERT_EQUAL(write_once(table, TOKEN, i + 1, sizes[i], T0), REPLAY_NEW);
		CU_ASSERT_TRUE(copy_answered(table, TOKEN, i + 1, sizes[i], T0));
		CU_ASSERT_TRUE(copy_answered(table, TOKEN, i + 1, sizes[i], T0));
	}
	replay_table_destroy(table);
}

static void copy_of_a_running_write_waits(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot first, copy;
	uint8_t reply[16] = { 0 };

	CU_ASSERT_EQUAL(begin(table, 1, &first), REPLAY_NEW);
	CU_ASSERT_EQUAL(begin(table, 1, &copy), REPLAY_IN_PROGRESS);
	CU_ASSERT_EQUAL(begin(table, 2, &copy), REPLAY_NEW);
	replay_commit(table, first, 1, reply, sizeof(reply));
	CU_ASSERT_EQUAL(begin(table, 1, &copy), REPLAY_KNOWN);
	CU_ASSERT_EQUAL(begin(table, 2, &copy), REPLAY_IN_PROGRESS);
	replay_table_destroy(table);
}

static void write_with_a_lost_reply_is_not_executed_again(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	CU_ASSERT_EQUAL(begin(table, 1, &dedup_slot), REPLAY_NEW);
	replay_commit_unknown(table, dedup_slot);
	CU_ASSERT_EQUAL(begin(table, 1, &dedup_slot), REPLAY_FORGOTTEN);
	replay_table_destroy(table);
}

static void refused_write_may_come_again(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	for (uint32_t sequence = 1; sequence < 5000; sequence += 700) {
		CU_ASSERT_EQUAL(begin(table, sequence, &dedup_slot), REPLAY_NEW);
		replay_cancel(table, dedup_slot);
		CU_ASSERT_EQUAL(begin(table, sequence, &dedup_slot), REPLAY_NEW);
		replay_cancel(table, dedup_slot);
		CU_ASSERT_EQUAL(write_once(table, TOKEN, sequence, 16, T0), REPLAY_NEW);
		CU_ASSERT_TRUE(copy_answered(table, TOKEN, sequence, 16, T0));
	}
	replay_table_destroy(table);
}

static void refused_write_does_not_revive_an_older_one(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	CU_ASSERT_EQUAL(write_once(table, TOKEN, 5, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(begin(table, 5 + REPLAY_WINDOW_SIZE, &dedup_slot), REPLAY_NEW);
	replay_cancel(table, dedup_slot);
	CU_ASSERT_EQUAL(begin(table, 5, &dedup_slot), REPLAY_FORGOTTEN);
	CU_ASSERT_EQUAL(begin(table, 5 + REPLAY_WINDOW_SIZE, &dedup_slot), REPLAY_NEW);
	replay_table_destroy(table);
}

static void sequence_zero_is_never_executed(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	CU_ASSERT_EQUAL(begin(table, 0, &dedup_slot), REPLAY_OLD);
	CU_ASSERT_EQUAL(begin(table, UINT32_MAX, &dedup_slot), REPLAY_NEW);
	CU_ASSERT_EQUAL(begin(table, 0, &dedup_slot), REPLAY_OLD);
	replay_table_destroy(table);
}

static void write_behind_the_window_is_old(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	for (uint32_t sequence = 1; sequence <= 2 * REPLAY_WINDOW_SIZE; sequence++)
		CU_ASSERT_EQUAL(write_once(table, TOKEN, sequence, 16, T0), REPLAY_NEW);
	for (uint32_t sequence = 1; sequence <= REPLAY_WINDOW_SIZE; sequence++)
		CU_ASSERT_EQUAL(begin(table, sequence, &dedup_slot), REPLAY_OLD);
	for (uint32_t sequence = REPLAY_WINDOW_SIZE + 1; sequence <= 2 * REPLAY_WINDOW_SIZE;
	     sequence++)
		CU_ASSERT_TRUE(copy_answered(table, TOKEN, sequence, 16, T0));
	replay_table_destroy(table);
}

/* A parked write whose slot a newer one took must not touch it when it ends. */
static void overtaken_write_leaves_its_slot_alone(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot parked, dedup_slot;
	uint8_t reply[16] = { 1 };

	CU_ASSERT_EQUAL(begin(table, 5, &parked), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, TOKEN, 5 + REPLAY_WINDOW_SIZE, 16, T0), REPLAY_NEW);
	replay_commit(table, parked, 1, reply, sizeof(reply));
	CU_ASSERT_TRUE(copy_answered(table, TOKEN, 5 + REPLAY_WINDOW_SIZE, 16, T0));
	CU_ASSERT_EQUAL(begin(table, 5, &dedup_slot), REPLAY_OLD);
	CU_ASSERT_EQUAL(begin(table, 6, &parked), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, TOKEN, 6 + REPLAY_WINDOW_SIZE, 16, T0), REPLAY_NEW);
	replay_cancel(table, parked);
	CU_ASSERT_TRUE(copy_answered(table, TOKEN, 6 + REPLAY_WINDOW_SIZE, 16, T0));
	CU_ASSERT_EQUAL(begin(table, 7, &parked), REPLAY_NEW);
	CU_ASSERT_EQUAL(begin(table, 7 + REPLAY_WINDOW_SIZE, &dedup_slot), REPLAY_NEW);
	replay_commit(table, parked, 1, reply, sizeof(reply));
	CU_ASSERT_EQUAL(begin(table, 7 + REPLAY_WINDOW_SIZE, &dedup_slot), REPLAY_IN_PROGRESS);
	replay_table_destroy(table);
}

static void overwritten_reply_is_forgotten_not_invented(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;
	uint32_t kept = REPLAY_RING_SIZE / 256;

	for (uint32_t sequence = 1; sequence <= 500; sequence++)
		CU_ASSERT_EQUAL(write_once(table, TOKEN, sequence, 256, T0), REPLAY_NEW);
	for (uint32_t sequence = 1; sequence <= 500 - kept; sequence++)
		CU_ASSERT_EQUAL(begin(table, sequence, &dedup_slot), REPLAY_FORGOTTEN);
	for (uint32_t sequence = 501 - kept; sequence <= 500; sequence++)
		CU_ASSERT_TRUE(copy_answered(table, TOKEN, sequence, 256, T0));
	replay_table_destroy(table);
}

static void oversized_reply_is_forgotten_at_once(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	CU_ASSERT_EQUAL(write_once(table, TOKEN, 1, REPLAY_RING_SIZE / 2 + 1, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(begin(table, 1, &dedup_slot), REPLAY_FORGOTTEN);
	replay_table_destroy(table);
}

static void sessions_do_not_meet(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot;

	for (uint64_t token = 1; token <= 100; token++)
		CU_ASSERT_EQUAL(write_once(table, token, 1, 16 + token, T0), REPLAY_NEW);
	for (uint64_t token = 1; token <= 100; token++)
		CU_ASSERT_TRUE(copy_answered(table, token, 1, 16 + token, T0));
	/* The same token under another id is another session. */
	CU_ASSERT_EQUAL(replay_begin(table, ID + 1, 1, 1, T0, &dedup_slot), REPLAY_NEW);
	replay_table_destroy(table);
}

/* ---- memory ---- */

static void windows_run_out_and_come_back(void)
{
	struct replay_table *table = make(8, 0);
	uint64_t later = T0 + REPLAY_IDLE_MIN_MS;

	for (uint64_t token = 1; token <= 8; token++)
		CU_ASSERT_EQUAL(write_once(table, token, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, 9, 1, 16, later - 1), REPLAY_NO_WINDOW);
	CU_ASSERT_EQUAL(write_once(table, 1, 2, 16, later - 1),
			REPLAY_NEW); /* number 1 stays in use */
	CU_ASSERT_EQUAL(write_once(table, 9, 1, 16, later), REPLAY_NEW);
	CU_ASSERT_TRUE(copy_answered(table, 1, 1, 16, later));
	CU_ASSERT_TRUE(copy_answered(table, 9, 1, 16, later));
	CU_ASSERT_TRUE(copy_answered(table, 3, 1, 16, later));
	CU_ASSERT_FALSE(copy_answered(table, 2, 1, 16, later)); /* the longest idle one went */
	replay_table_destroy(table);
}

static void own_clients_have_windows_in_reserve(void)
{
	struct replay_table *table = make(REPLAY_OWN_SHARE, 0);
	uint64_t windows_full = 0, evictions = 0;
	struct dedup_slot dedup_slot;

	replay_count_in(table, &windows_full, &evictions);
	for (uint64_t token = 1; token < REPLAY_OWN_SHARE; token++)
		CU_ASSERT_EQUAL(write_once(table, token, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, TOKEN, 1, 16, T0), REPLAY_NO_WINDOW);
	CU_ASSERT_EQUAL(windows_full, 1);
	CU_ASSERT_EQUAL(replay_begin(table, 0, TOKEN, 1, T0, &dedup_slot), REPLAY_NEW);
	CU_ASSERT_EQUAL(replay_begin(table, 0, TOKEN + 1, 1, T0, &dedup_slot), REPLAY_NO_WINDOW);
	replay_table_destroy(table);
}

/* The memory is that of one of four workers under node.memory_max=256M. The sequences go around the window twice. */
static void all_sessions_write_steadily_in_little_memory(void)
{
	enum { SESSIONS = 16384, STEP = 61 };
	const struct replay_options options = replay_options_within(3 << 20, SESSIONS, 4);
	struct replay_table *table = make(options.window_count, options.block_count);
	unsigned refused = 0, unanswered = 0;

	for (uint32_t sequence = 1; sequence < 2 * REPLAY_WINDOW_SIZE; sequence += STEP) {
		for (uint64_t token = 1; token <= SESSIONS; token++)
			refused += write_once(table, token, sequence, 24, T0 + sequence) != REPLAY_NEW;
		for (uint64_t token = 1; token <= SESSIONS; token++)
			unanswered += !copy_answered(table, token, sequence, 24, T0 + sequence);
	}
	CU_ASSERT_EQUAL(refused, 0);
	CU_ASSERT_EQUAL(unanswered, 0);
	replay_table_destroy(table);
}

static void an_evicted_write_is_not_executed_again(void)
{
	struct replay_table *table = make(16, 1);
	uint64_t windows_full = 0, evictions = 0;

	replay_count_in(table, &windows_full, &evictions);
	CU_ASSERT_EQUAL(write_once(table, 1, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, 1, 3, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, 1, 4, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, 2, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(evictions, 1);
	CU_ASSERT_EQUAL(write_once(table, 1, 1, 16, T0), REPLAY_EVICTED);
	CU_ASSERT_EQUAL(write_once(table, 1, 3, 16, T0), REPLAY_EVICTED);
	CU_ASSERT_TRUE(copy_answered(table, 1, 4, 16, T0));
	/* The first datagram of this write was lost. */
	CU_ASSERT_EQUAL(write_once(table, 1, 2, 16, T0), REPLAY_NEW);
	replay_table_destroy(table);
}

static void a_pool_does_not_grow_while_the_node_exceeds_its_limit(void)
{
	struct replay_table *table = make(2000, 4000);

	replay_bar_growth(table, true);
	for (uint64_t token = 1; token <= 1000; token++)
		CU_ASSERT_EQUAL(write_once(table, token, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT_EQUAL(table->pool.touched, 256);
	replay_bar_growth(table, false);
	for (uint64_t token = 1001; token <= 1100; token++)
		CU_ASSERT_EQUAL(write_once(table, token, 1, 16, T0), REPLAY_NEW);
	CU_ASSERT(table->pool.touched > 256);
	replay_table_destroy(table);
}

static void an_open_write_outlives_its_block(void)
{
	struct replay_table *table = make(16, 1);
	struct dedup_slot dedup_slot;
	uint8_t reply[16];

	CU_ASSERT_EQUAL(begin(table, 1, &dedup_slot), REPLAY_NEW);
	CU_ASSERT_EQUAL(write_once(table, 2, 1, 16, T0), REPLAY_NEW);
	replay_cancel(table, dedup_slot);
	CU_ASSERT_EQUAL(begin(table, 1, &dedup_slot), REPLAY_NEW);
	replay_bind(table, dedup_slot, &(struct replay_binding){ .token = 77 });
	CU_ASSERT_TRUE(copy_answered(table, 2, 1, 16, T0));
	CU_ASSERT_TRUE(replay_is_forwarded(table, ID, TOKEN, 1, &dedup_slot));
	CU_ASSERT_EQUAL(replay_binding(table, dedup_slot).token, 77);
	make_reply(reply, sizeof(reply), TOKEN, 1);
	replay_commit(table, dedup_slot, 2, reply, sizeof(reply));
	CU_ASSERT_TRUE(copy_answered(table, 2, 1, 16, T0));
	CU_ASSERT_TRUE(copy_answered(table, TOKEN, 1, 16, T0));
	replay_table_destroy(table);
}

static void long_replies_give_their_blocks_back(void)
{
	struct replay_table *table = make(16, 8);

	for (uint64_t token = 1; token <= 10; token++) {
		CU_ASSERT_EQUAL(write_once(table, token, 1, 700, T0), REPLAY_NEW);
		CU_ASSERT_TRUE(copy_answered(table, token, 1, 700, T0));
	}
	CU_ASSERT_TRUE(copy_answered(table, 9, 1, 700, T0));
	CU_ASSERT_EQUAL(write_once(table, 1, 1, 700, T0), REPLAY_EVICTED);
	replay_table_destroy(table);
}

static void old_blocks_are_reused_before_new_ones(void)
{
	struct replay_table *table = make(0, 0);
	uint64_t windows_full = 0, evictions = 0;
	uint64_t now = T0;

	replay_count_in(table, &windows_full, &evictions);
	for (uint32_t sequence = 1; sequence < 1000; sequence++, now += 1000)
		CU_ASSERT_EQUAL(write_once(table, 1, sequence, 16, now), REPLAY_NEW);
	CU_ASSERT(table->pool.touched <= 6);
	CU_ASSERT_EQUAL(evictions, 0);
	for (uint32_t sequence = 975; sequence < 1000; sequence++)
		CU_ASSERT_TRUE(copy_answered(table, 1, sequence, 16, now));
	for (uint32_t sequence = 1; sequence < 900; sequence++)
		CU_ASSERT_EQUAL(write_once(table, 1, sequence, 16, now), REPLAY_FORGOTTEN);
	replay_table_destroy(table);
}

static void memory_is_divided_by_the_sessions(void)
{
	for (uint64_t bytes = 2 << 20; bytes <= 1 << 30; bytes *= 2) {
		for (uint32_t sessions = 16; sessions <= 1 << 20; sessions *= 4) {
			const struct replay_options got = replay_options_within(bytes, sessions, 1);
			const uint64_t pool = (uint64_t)got.block_count * REPLAY_BLOCK_BYTES;

			CU_ASSERT(pool + (uint64_t)got.window_count * REPLAY_WINDOW_BYTES <= bytes);
			CU_ASSERT(pool > bytes / 4);
			CU_ASSERT(replay_writers_max(got.window_count) >= sessions ||
				  bytes < sessions * 192ull);
		}
	}
}

static void many_sessions_pass_through_a_small_table(void)
{
	struct replay_table *table = make(32, 40);
	uint64_t now = T0;
	unsigned wrong = 0;

	for (uint64_t token = 1; token <= 20000; token++) {
		uint32_t first = (uint32_t)(token * 37);

		now += REPLAY_IDLE_MIN_MS / 8;
		wrong += write_once(table, token, first, 16, now) != REPLAY_NEW;
		wrong += write_once(table, token, first + 1, 100, now) != REPLAY_NEW;
		wrong += !copy_answered(table, token, first, 16, now);
		wrong += token > 1 && !copy_answered(table, token - 1, first - 37, 16, now);
	}
	CU_ASSERT_EQUAL(wrong, 0);
	replay_table_destroy(table);
}

static void a_forgotten_window_makes_room_at_once(void)
{
	struct replay_table *table = make(1, 2);
	struct dedup_slot dedup_slot;

	for (uint64_t token = 1; token <= 20; token++) {
		uint8_t reply[100] = { (uint8_t)token };

		CU_ASSERT_EQUAL(replay_begin(table, ID, token, 1, T0, &dedup_slot), REPLAY_NEW);
		replay_commit(table, dedup_slot, 5, reply, sizeof(reply));
		CU_ASSERT_EQUAL(replay_begin(table, ID, token, 1, T0, &dedup_slot), REPLAY_KNOWN);
		CU_ASSERT_EQUAL(replay_begin(table, ID, 99, 1, T0, &dedup_slot), REPLAY_NO_WINDOW);
		replay_forget(table, ID, token);
		replay_forget(table, ID, token); /* there is none any more */
	}
	replay_table_destroy(table);
}

static void bad_options_are_refused(void)
{
	struct replay_options windows = { REPLAY_COUNT_MAX + 1, 0 };
	struct replay_options blocks = { 0, REPLAY_COUNT_MAX + 1 };
	struct replay_table *table = NULL;

	CU_ASSERT_EQUAL(replay_table_create(&table, &windows), -EINVAL);
	CU_ASSERT_EQUAL(replay_table_create(&table, &blocks), -EINVAL);
	CU_ASSERT_PTR_NULL(table);
	replay_table_destroy(NULL);
}

/* ---- a model ---- */

enum { MODEL_SESSIONS = 5, MODEL_SPAN = 6000 };

/* What really happened to every sequence. */
struct model {
	bool executed[MODEL_SESSIONS][MODEL_SPAN];
	uint16_t size[MODEL_SESSIONS][MODEL_SPAN];
	uint32_t newest[MODEL_SESSIONS]; /* highest sequence executed */
	bool is_short;                   /* the pool cannot hold all replies */
	uint32_t evicted_count;
};

/* Whether the answer to (session, sequence) is right; executes it when it is new. */
static bool model_step(struct replay_table *table, struct model *model, uint32_t session,
		       uint32_t sequence, uint16_t size)
{
	bool executed = model->executed[session][sequence];
	bool in_window = sequence + REPLAY_WINDOW_SIZE > model->newest[session];
	enum replay_verdict verdict = write_once(table, session + 1, sequence, size, T0);

	switch (verdict) {
	case REPLAY_NEW:
		if (executed)
			return false;
		model->executed[session][sequence] = true;
		model->size[session][sequence] = size;
		if (sequence > model->newest[session])
			model->newest[session] = sequence;
		return true;
	case REPLAY_KNOWN:
		return executed && copy_answered(table, session + 1, sequence,
						 model->size[session][sequence], T0);
	case REPLAY_FORGOTTEN:
		return executed && model->size[session][sequence] > REPLAY_SLOT_REPLY_SIZE;
	case REPLAY_EVICTED:
		model->evicted_count++;
		return model->is_short && (sequence != model->newest[session] ||
					   model->size[session][sequence] > REPLAY_SLOT_REPLY_SIZE);
	case REPLAY_OLD:
		return !in_window;
	default:
		return false;
	}
}

/* Senders move forward with reordering, and repeat anything they sent within two windows. */
static void match_the_model(uint32_t blocks)
{
	struct replay_table *table = make(0, blocks);
	struct model *model = calloc(1, sizeof(*model));
	uint32_t head[MODEL_SESSIONS] = { 0 };
	uint64_t random = 12;
	unsigned wrong = 0;

	if (!model)
		abort();
	model->is_short = blocks != 0;
	for (int i = 0; i < 200000; i++) {
		uint32_t session = (uint32_t)(unit_random(&random) % MODEL_SESSIONS);
		uint16_t size =
			(uint16_t)(unit_random(&random) % 4 ? 16 : 16 + unit_random(&random) % 500);
		uint32_t reach = unit_random(&random) % 8 ? 60 : 2 * REPLAY_WINDOW_SIZE;
		uint32_t back = (uint32_t)(unit_random(&random) % reach);

		if (unit_random(&random) % 7 == 0 && head[session] < MODEL_SPAN - 1)
			head[session]++;
		if (head[session] > back)
			wrong += !model_step(table, model, session, head[session] - back, size);
	}
	CU_ASSERT_EQUAL(wrong, 0);
	CU_ASSERT(head[0] > 3 * REPLAY_WINDOW_SIZE);
	CU_ASSERT_EQUAL(model->evicted_count > 0, model->is_short);
	free(model);
	replay_table_destroy(table);
}

static void random_copies_and_reordering_match_a_model(void)
{
	match_the_model(0);
}

static void no_write_is_executed_twice_in_a_pool_that_is_too_small(void)
{
	for (uint32_t blocks = 4; blocks < 1000; blocks *= 3)
		match_the_model(blocks);
}

/* ---- forwarded writes ---- */

static const struct replay_binding there = { .token = 77, .ipv4 = 0x0a000002, .ownership = 5, .port = 7701 };

static void a_forwarded_write_stays_bound_until_it_is_answered(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot, found;
	struct replay_binding binding;
	uint8_t reply[40], got[64];
	uint8_t op_count;

	CU_ASSERT_EQUAL(begin(table, 9, &dedup_slot), REPLAY_NEW);
	CU_ASSERT_FALSE(replay_is_forwarded(table, ID, TOKEN, 9, &found));
	replay_bind(table, dedup_slot, &there);
	for (int copy = 0; copy < 3; copy++) {
		CU_ASSERT_EQUAL(begin(table, 9, &dedup_slot), REPLAY_FORWARDED);
		binding = replay_binding(table, dedup_slot);
		CU_ASSERT_EQUAL(memcmp(&binding, &there, sizeof(there)), 0);
	}
	CU_ASSERT_TRUE(replay_is_forwarded(table, ID, TOKEN, 9, &found));
	CU_ASSERT_FALSE(replay_is_forwarded(table, ID, TOKEN, 10, &found));
	CU_ASSERT_FALSE(replay_is_forwarded(table, ID, TOKEN + 1, 9, &found));
	CU_ASSERT_TRUE(replay_is_forwarded(table, ID, TOKEN, 9, &found));
	memset(reply, 7, sizeof(reply));
	replay_commit(table, found, 2, reply, sizeof(reply));
	CU_ASSERT_FALSE(replay_is_forwarded(table, ID, TOKEN, 9, &found));
	CU_ASSERT_EQUAL(begin(table, 9, &dedup_slot), REPLAY_KNOWN);
	CU_ASSERT_EQUAL(replay_reply_copy(table, dedup_slot, got, &op_count), sizeof(reply));
	CU_ASSERT_EQUAL(memcmp(got, reply, sizeof(reply)), 0);
	CU_ASSERT_EQUAL(op_count, 2);
	replay_table_destroy(table);
}

static void a_binding_ends_with_its_slot_or_is_taken_back(void)
{
	struct replay_table *table = make(0, 0);
	struct dedup_slot dedup_slot, newer, found;
	uint8_t reply[8] = { 0 };

	(void)begin(table, 9, &dedup_slot);
	replay_bind(table, dedup_slot, &there);
	replay_cancel(table, dedup_slot);
	CU_ASSERT_EQUAL(begin(table, 9, &dedup_slot), REPLAY_NEW);
	replay_bind(table, dedup_slot, &there);
	CU_ASSERT_EQUAL(begin(table, 9 + REPLAY_WINDOW_SIZE, &newer), REPLAY_NEW);
	CU_ASSERT_FALSE(replay_is_forwarded(table, ID, TOKEN, 9, &found));
	replay_commit(table, dedup_slot, 1, reply, sizeof(reply)); /* too late: nothing */
	replay_bind(table, dedup_slot, &there);
	CU_ASSERT_EQUAL(begin(table, 9, &dedup_slot), REPLAY_OLD);
	CU_ASSERT_EQUAL(begin(table, 9 + REPLAY_WINDOW_SIZE, &newer), REPLAY_IN_PROGRESS);
	replay_table_destroy(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(copy_gets_the_same_bytes),
		UNIT_TEST(copy_of_a_running_write_waits),
		UNIT_TEST(write_with_a_lost_reply_is_not_executed_again),
		UNIT_TEST(refused_write_may_come_again),
		UNIT_TEST(refused_write_does_not_revive_an_older_one),
		UNIT_TEST(sequence_zero_is_never_executed),
		UNIT_TEST(write_behind_the_window_is_old),
		UNIT_TEST(overtaken_write_leaves_its_slot_alone),
		UNIT_TEST(overwritten_reply_is_forgotten_not_invented),
		UNIT_TEST(oversized_reply_is_forgotten_at_once),
		UNIT_TEST(sessions_do_not_meet),
		UNIT_TEST(windows_run_out_and_come_back),
		UNIT_TEST(own_clients_have_windows_in_reserve),
		UNIT_TEST(all_sessions_write_steadily_in_little_memory),
		UNIT_TEST(an_evicted_write_is_not_executed_again),
		UNIT_TEST(a_pool_does_not_grow_while_the_node_exceeds_its_limit),
		UNIT_TEST(an_open_write_outlives_its_block),
		UNIT_TEST(long_replies_give_their_blocks_back),
		UNIT_TEST(old_blocks_are_reused_before_new_ones),
		UNIT_TEST(memory_is_divided_by_the_sessions),
		UNIT_TEST(many_sessions_pass_through_a_small_table),
		UNIT_TEST(a_forgotten_window_makes_room_at_once),
		UNIT_TEST(bad_options_are_refused),
		UNIT_TEST(random_copies_and_reordering_match_a_model),
		UNIT_TEST(no_write_is_executed_twice_in_a_pool_that_is_too_small),
		UNIT_TEST(a_forwarded_write_stays_bound_until_it_is_answered),
		UNIT_TEST(a_binding_ends_with_its_slot_or_is_taken_back),
		{ NULL, NULL },
	};

	return unit_run("replay_window", tests);
}
