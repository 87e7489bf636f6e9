/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks which PINGs a path gets, and when it is lossy. The simulation's test_sick.c checks the verdicts on nodes. */
#include "dataplane/core/core_peer_path.h"

#include "tests/unit/unit.h"

#define SILENT 0u
#define TINY (1u << PEER_SHAPE_TINY)
#define FULL (1u << PEER_SHAPE_FULL)
#define SERIES (1u << PEER_SHAPE_SERIES)

/* Runs one trial, a second after the last, in which the shapes in 'lost' get no answer. Returns its
 * shapes.
 */
static uint32_t try_once(struct peer_path *path, uint32_t round_trip_ms, uint32_t lost)
{
	const uint64_t now_ms = path->tried_ms + 1000;
	const uint32_t shapes = peer_path_plan(path, false, now_ms);

	peer_path_begin(path, shapes, now_ms);
	for (enum peer_shape shape = 0; shape < PEER_SHAPE_COUNT; shape++) {
		if (round_trip_ms != SILENT && ((shapes & ~lost) >> shape & 1))
			peer_path_answered(path, peer_path_sequence(shape, now_ms),
					   now_ms + round_trip_ms);
	}
	peer_path_conclude(path, now_ms + 999);
	return shapes;
}

/* Runs so many trials. Returns the shapes of the last one. */
static uint32_t try_path(struct peer_path *path, uint32_t count, uint32_t round_trip_ms)
{
	uint32_t shapes = 0;

	for (uint32_t i = 0; i < count; i++)
		shapes = try_once(path, round_trip_ms, 0);
	return shapes;
}

/* Lets every third trial lose a frame, until the path counts as lossy. */
static void make_lossy(struct peer_path *path)
{
	for (uint32_t i = 0; i < 200; i++)
		try_once(path, 1, i % 3 == 0 ? TINY : 0);
	CU_ASSERT_EQUAL(peer_path_symptom(path), PEER_LOSSY);
}

static void a_silent_peer_gets_tiny_pings_until_it_answers(void)
{
	struct peer_path path = { 0 };

	CU_ASSERT_EQUAL(try_path(&path, 10, SILENT), TINY);
	CU_ASSERT_EQUAL(try_path(&path, 2, 1), TINY | FULL | SERIES);
}

static void a_delayed_path_gets_no_series_until_it_proves_longer(void)
{
	struct peer_path path = { 0 };

	CU_ASSERT_EQUAL(try_path(&path, 2, 1), TINY | FULL | SERIES);
	CU_ASSERT_EQUAL(try_path(&path, 2, 100), TINY | FULL);
	CU_ASSERT_EQUAL(try_path(&path, 32, 100), TINY | FULL | SERIES);
}

/* A throttled container answers like this. */
static void late_answers_now_and_then_hide_no_repair(void)
{
	struct peer_path path = { .loses_series = true };

	for (uint32_t i = 0; i < 8; i++) {
		CU_ASSERT_EQUAL(try_path(&path, 2, 1), TINY | FULL | SERIES);
		try_path(&path, 1, 100);
	}
	CU_ASSERT_EQUAL(peer_path_shape(&path), PEER_SHAPE_SERIES);
}

static void only_a_lasting_queue_makes_a_path_full(void)
{
	struct peer_path path = { 0 };

	for (uint32_t i = 0; i < 8; i++) {
		try_path(&path, 2, 1);
		try_path(&path, 1, 100);
		CU_ASSERT_FALSE(peer_path_was_full(&path, 3000));
	}
	try_path(&path, 3, 100);
	CU_ASSERT(peer_path_was_full(&path, 3000));
}

static void a_path_stays_lossy_until_its_trials_pass(void)
{
	struct peer_path path = { 0 };
	uint32_t lossy_count = 0;

	make_lossy(&path);
	for (uint32_t i = 0; i < 200; i++) {
		try_once(&path, 1, i % 3 == 0 ? TINY : 0);
		lossy_count += peer_path_symptom(&path) == PEER_LOSSY;
	}
	CU_ASSERT_EQUAL(lossy_count, 200);
	try_path(&path, 500, 1);
	CU_ASSERT_EQUAL(peer_path_symptom(&path), PEER_SOUND);
}

static void a_peer_is_blamed_only_beside_a_path_that_works(void)
{
	struct peer_path path = { 0 }, lossy = { 0 }, sound = { 0 };

	make_lossy(&path);
	make_lossy(&lossy);
	try_path(&sound, 10, 1);
	peer_path_compare(&path, &lossy);
	CU_ASSERT_EQUAL(peer_path_symptom(&path), PEER_LOSSY);
	peer_path_compare(&path, &sound);
	CU_ASSERT_EQUAL(peer_path_symptom(&path), PEER_LOSSY_ALONE);
	peer_path_compare(&path, &lossy);
	CU_ASSERT_EQUAL(peer_path_symptom(&path), PEER_LOSSY);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_silent_peer_gets_tiny_pings_until_it_answers),
		UNIT_TEST(a_delayed_path_gets_no_series_until_it_proves_longer),
		UNIT_TEST(late_answers_now_and_then_hide_no_repair),
		UNIT_TEST(only_a_lasting_queue_makes_a_path_full),
		UNIT_TEST(a_path_stays_lossy_until_its_trials_pass),
		UNIT_TEST(a_peer_is_blamed_only_beside_a_path_that_works),
		{ NULL, NULL },
	};

	return unit_run("core_peer_path", tests);
}
