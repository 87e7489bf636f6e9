/* SPDX-License-Identifier: BSD-3-Clause */
/* When a write that finds its stream full is dropped, and when it is answered RETRY. */
#include "dataplane/replication/replication_wait.h"

#include "tests/unit/unit.h"

#define T0 UINT64_C(1000000)

static struct core core;
static struct replication replication;

static void begin(void)
{
	static struct stream_slot stream_slot;

	replication = (struct replication){ .stream_slots = &stream_slot, .stream_slot_count = 1 };
	replication.stream_slots[0] = (struct stream_slot){
		.stream = replication_stream_create(1472), .copies = 1, .needed = 1
	};
	CU_ASSERT_PTR_NOT_NULL_FATAL(replication.stream_slots[0].stream);
	core.replication = &replication;
	core.behind_ms = 0;
}

static bool sheds_at(uint64_t now_ms, bool is_local)
{
	const struct packet_view view = { .is_local = is_local };

	core.now_ms = now_ms;
	return replication_wait_sheds(&core, &(struct request){ .view = &view });
}

static void only_a_worker_that_is_behind_sheds_and_goes_on_for_a_while(void)
{
	begin();
	CU_ASSERT_FALSE(sheds_at(T0, false));
	core.behind_ms = T0;
	CU_ASSERT_FALSE(sheds_at(T0 + 1, false));
	CU_ASSERT_FALSE(sheds_at(T0 + 5, true));
	CU_ASSERT_TRUE(sheds_at(T0 + 5, false));
	core.behind_ms = 0;
	CU_ASSERT_TRUE(sheds_at(T0 + 50, false));
	CU_ASSERT_FALSE(sheds_at(T0 + 200, false));
	CU_ASSERT_EQUAL(core_counter_read(&core.counters, COUNT_WRITES_SHED), 2);
	replication_stream_destroy(replication.stream_slots[0].stream);
}

static void clients_are_told_while_a_backup_is_silent(void)
{
	uint32_t size;

	begin();
	core.behind_ms = T0;
	CU_ASSERT(replication_stream_ask(replication.stream_slots[0].stream, 1));
	CU_ASSERT_PTR_NOT_NULL(
		replication_stream_next(replication.stream_slots[0].stream, T0, &size));
	replication_stream_tick(replication.stream_slots[0].stream, T0 + 300);
	CU_ASSERT_FALSE(sheds_at(T0 + 300, false));
	replication_stream_destroy(replication.stream_slots[0].stream);
}

/* No write waits for it, so it explains no full stream. */
static void a_silent_copy_that_is_not_needed_changes_nothing(void)
{
	uint32_t size;

	begin();
	replication.stream_slots[0].needed = 0;
	core.behind_ms = T0;
	CU_ASSERT(replication_stream_ask(replication.stream_slots[0].stream, 1));
	CU_ASSERT_PTR_NOT_NULL(
		replication_stream_next(replication.stream_slots[0].stream, T0, &size));
	replication_stream_tick(replication.stream_slots[0].stream, T0 + 300);
	CU_ASSERT_TRUE(sheds_at(T0 + 300, false));
	replication_stream_destroy(replication.stream_slots[0].stream);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_a_worker_that_is_behind_sheds_and_goes_on_for_a_while),
		UNIT_TEST(clients_are_told_while_a_backup_is_silent),
		UNIT_TEST(a_silent_copy_that_is_not_needed_changes_nothing),
		{ NULL, NULL },
	};

	return unit_run("replication_wait", tests);
}
