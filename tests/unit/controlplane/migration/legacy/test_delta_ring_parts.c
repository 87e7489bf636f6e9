/* SPDX-License-Identifier: BSD-3-Clause */
/* The ring of deltas holds the parts of large values back. */
#include "controlplane/migration/legacy/delta_ring.h"
#include "tests/unit/storage/large_fixture.h"

#define TOTAL 100000u
#define PIECE 1400u

/* Parts wait while half of the ring is taken; other writes do not, and the export loses nothing. */
static void a_half_full_ring_slows_parts_alone(void)
{
	const struct fixture_options options = { .memory_bytes = 16 << 20,
						 .partition_count = 1,
						 .value_size_max = LARGE_FIXTURE_SIZE_MAX };
	struct delta_ring *ring;
	struct fixture fixture;
	struct record record;
	uint32_t offset = 0;
	uint64_t random = 8;

	fixture_open(&fixture, &options);
	fixture_turn(&fixture);
	CU_ASSERT_EQUAL_FATAL(delta_ring_create(&ring, DELTA_RING_SIZE_MIN), 0);
	partition_begin_export(fixture_partition(&fixture), delta_ring_export(ring), 0);
	while (large_put_piece(&fixture, 1, 1, TOTAL, PIECE, offset) == STATUS_OK)
		offset += PIECE;
	CU_ASSERT(offset > 20000 && offset < 50000);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, TOTAL, PIECE, offset), STATUS_RETRY);
	CU_ASSERT_EQUAL(fixture_put(&fixture, 2, 1), STATUS_OK);
	CU_ASSERT_FALSE(delta_ring_is_dirty(ring));
	while (delta_ring_take(ring, &record))
		;
	delta_ring_release(ring);
	CU_ASSERT_EQUAL(large_put_piece(&fixture, 1, 1, TOTAL, PIECE, offset), STATUS_OK);
	partition_end_export(fixture_partition(&fixture));
	CU_ASSERT_EQUAL(large_put_pieces(&fixture, 1, 1, TOTAL, PIECE, &random), STATUS_OK);
	delta_ring_destroy(ring);
	fixture_close(&fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_half_full_ring_slows_parts_alone),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("delta_ring_parts", tests);
}
