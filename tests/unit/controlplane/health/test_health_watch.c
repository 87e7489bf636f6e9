/* SPDX-License-Identifier: BSD-3-Clause */
/* Events that are counted: happening while they were counted lately, with how often. */
#include "controlplane/health/health_watch.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/core/core_counters.h"
#include "tests/unit/unit.h"

static void an_event_happens_until_it_was_not_counted_for_a_while(void)
{
	struct health_event event = { 0 };

	CU_ASSERT_FALSE(health_event_happens(&event, 0, 1000));
	CU_ASSERT_TRUE(health_event_happens(&event, 5, 2000));
	CU_ASSERT_TRUE(health_event_happens(&event, 5, 2000 + HEALTH_WATCH_MS - 1));
	CU_ASSERT_TRUE(health_event_happens(&event, 9, 2000 + HEALTH_WATCH_MS));
	CU_ASSERT_EQUAL(event.value - event.before, 9);
	CU_ASSERT_FALSE(health_event_happens(&event, 9, 2000 + 2 * HEALTH_WATCH_MS));
	CU_ASSERT_TRUE(health_event_happens(&event, 10, 2000 + 3 * HEALTH_WATCH_MS));
	CU_ASSERT_EQUAL(event.value - event.before, 1);
}

struct stage {
	struct world world;
	struct log log;
	char *lines;
	size_t size;
	struct options options;
	struct full_watch watch;
	struct refusal_facts facts;
	struct node_health health;
};

static uint64_t read_clock(void *context)
{
	return ((const struct stage *)context)->facts.now_ms;
}

static void stage_begin(struct stage *stage)
{
	*stage = (struct stage){
		.world = { .context = stage, .now_ms = read_clock, .unix_ms = read_clock }
	};
	stage->log = (struct log){ .stream = open_memstream(&stage->lines, &stage->size),
				   .level = LOG_LEVEL_INFO,
				   .world = &stage->world };
	options_init(&stage->options);
	stage->facts = (struct refusal_facts){ .options = &stage->options, .log = &stage->log };
}

/* Each second the workers refuse 'own' writes for this node's limit, and 'for_backup' writes for a backup. */
static void pass(struct stage *stage, uint32_t seconds, uint64_t own, uint64_t for_backup)
{
	while (seconds-- > 0) {
		stage->facts.now_ms += 1000;
		stage->facts.no_space += own + for_backup;
		stage->facts.for_backup += for_backup;
		stage->facts.backup = for_backup > 0 ? 77 : 0;
		stage->facts.backup_name = "c";
		stage->health = (struct node_health){ 0 };
		full_watch_look(&stage->watch, &stage->facts, &stage->health);
	}
	fflush(stage->log.stream);
}

static uint32_t times_logged(const struct stage *stage, const char *text)
{
	uint32_t count = 0;

	for (const char *at = stage->lines; (at = strstr(at, text)); at++)
		count++;
	return count;
}

static void stage_end(struct stage *stage)
{
	fclose(stage->log.stream);
	free(stage->lines);
}

static void an_owner_names_its_full_backup_and_is_not_full_itself(void)
{
	struct stage stage;

	stage_begin(&stage);
	pass(&stage, 50, 0, 10);
	stage.facts.for_backup++; /* read before its answer was counted */
	pass(&stage, 1, 0, 0);
	stage.facts.no_space++;
	pass(&stage, 1, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 77);
	pass(&stage, 40, 0, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "backup=c"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "full last has room again count=501"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "storage.memory"), 0);
	stage_end(&stage);
}

/* A large value was refused, so the node is at no limit when the watch looks. */
static void a_node_that_its_container_binds_names_that(void)
{
	struct stage stage;

	stage_begin(&stage);
	stage.facts.process_limit = ROOM_GROUP;
	pass(&stage, 50, 10, 3);
	CU_ASSERT_EQUAL(stage.health.limit, ROOM_GROUP);
	CU_ASSERT_EQUAL(times_logged(&stage, "more memory in its container"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "storage.memory"), 0);
	stage_end(&stage);
}

static void a_full_node_names_the_option_that_helps(void)
{
	struct stage stage;

	stage_begin(&stage);
	stage.facts.limit = ROOM_INDEX;
	pass(&stage, 50, 10, 3);
	CU_ASSERT_EQUAL(stage.health.troubles, NODE_TROUBLE_FULL);
	CU_ASSERT_EQUAL(stage.health.limit, ROOM_INDEX);
	CU_ASSERT_EQUAL(stage.health.writes_refused, 500);
	CU_ASSERT_EQUAL(times_logged(&stage, "full: writes are refused; raise node.memory_max"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "storage.memory"), 0);
	stage.facts.limit = ROOM_MEMORY;
	pass(&stage, 50, 10, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "full: writes are refused; raise storage.memory"), 1);
	pass(&stage, 40, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "but is still nearly full count=1000"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "there is room again"), 0);
	stage_end(&stage);
}

static void a_node_is_full_only_until_it_has_freed_a_reserve(void)
{
	struct stage stage;

	stage_begin(&stage);
	stage.facts.used_bytes = 16000;
	pass(&stage, 2, 10, 0);
	stage.facts.used_bytes = 15500;
	pass(&stage, 2, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, NODE_TROUBLE_FULL);
	stage.facts.used_bytes = 14000;
	pass(&stage, 1, 10, 0); /* a large value still does not fit */
	CU_ASSERT_EQUAL(stage.health.troubles, NODE_TROUBLE_FULL);
	stage.facts.limit = ROOM_MEMORY; /* the deletes have freed no slab */
	pass(&stage, 2, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, NODE_TROUBLE_FULL);
	stage.facts.limit = ROOM_NO_LIMIT;
	pass(&stage, 1, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "there is room again count=30"), 1);
	pass(&stage, 1, 10, 0); /* what was freed before this refusal does not end it */
	pass(&stage, 5, 0, 0);
	CU_ASSERT_EQUAL(stage.health.troubles, NODE_TROUBLE_FULL);
	stage_end(&stage);
}

static void a_backup_is_full_only_until_it_has_freed_a_reserve(void)
{
	struct stage stage;

	stage_begin(&stage);
	stage.facts.backup_used_bytes = 16000;
	pass(&stage, 2, 0, 10);
	stage.facts.backup_used_bytes = 15500;
	pass(&stage, 2, 0, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 77);
	stage.facts.backup_used_bytes = 14000;
	stage.facts.backup_limit = ROOM_INDEX;
	pass(&stage, 1, 0, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 77);
	stage.facts.backup_limit = ROOM_NO_LIMIT;
	pass(&stage, 1, 0, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "full last has room again"), 1);

	stage.facts.backup_limit = ROOM_INDEX;
	pass(&stage, 1, 0, 10);
	pass(&stage, 40, 0, 0);
	CU_ASSERT_EQUAL(stage.health.full_backup, 0);
	CU_ASSERT_EQUAL(times_logged(&stage, "a replica is still nearly full"), 1);
	CU_ASSERT_EQUAL(times_logged(&stage, "full last has room again"), 1);
	stage_end(&stage);
}

static void an_address_on_loopback_hides_no_traffic(void)
{
	static struct health_watch watch;
	const struct node_address address = node_address_ipv4(0x7f000001, 7700);
	struct core_counters sums = { 0 };

	health_watch_measure_traffic(&watch, &address, &sums, 1000);
	sums.values[COUNT_BYTES_TRANSMITTED] = 4000000000;
	CU_ASSERT_EQUAL(health_watch_measure_traffic(&watch, &address, &sums, 3000), 2000000000);
}

/* For 100 s, an idle port misses frames in the first 'bad_s' of every ten seconds. Returns for how
 * many seconds that is reported.
 */
static uint32_t count_alarms(uint32_t bad_s, uint32_t missed_per_s)
{
	struct outcome_watch watch = { 0 };
	struct core_counters sums = { 0 };
	uint32_t missed = 0, count = 0;

	for (uint32_t second = 0; second < 200; second++) {
		if (second < 100 && second % 10 < bad_s)
			missed += missed_per_s;
		else
			sums.values[COUNT_STATUS_OK] += 100;
		outcome_watch_judge_self(&watch, &sums, missed, 0);
		count += watch.histories[0].is_failing;
	}
	return count;
}

static void lasting_and_recurring_drops_are_reported(void)
{
	CU_ASSERT_EQUAL(count_alarms(10, 100), 104 - 5);
	CU_ASSERT_EQUAL(count_alarms(5, 100), 104 - 34);
	CU_ASSERT_EQUAL(count_alarms(3, 100), 0);
	CU_ASSERT_EQUAL(count_alarms(8, 1), 0);
}

static bool raises_alarm(uint32_t counter, uint32_t per_s)
{
	struct outcome_watch watch = { 0 };
	struct core_counters sums = { 0 };

	for (uint32_t second = 0; second < 10; second++) {
		sums.values[COUNT_STATUS_OK] += 200;
		sums.values[counter] += per_s;
		outcome_watch_judge_self(&watch, &sums, 0, 0);
	}
	return watch.histories[0].is_failing;
}

static void own_drops_count_and_early_copies_do_not(void)
{
	CU_ASSERT(raises_alarm(COUNT_PACKET_BUFFERS_FULL, 40));
	CU_ASSERT(raises_alarm(COUNT_DROP_FIRST + DROP_MAILBOX_FULL - 1, 40));
	CU_ASSERT(raises_alarm(COUNT_DROP_FIRST + DROP_TX_FULL - 1, 40));
	CU_ASSERT(raises_alarm(COUNT_DROP_FIRST + DROP_REPLAY_EVICTED - 1, 40));
	CU_ASSERT_FALSE(raises_alarm(COUNT_DROP_FIRST + DROP_REPLAY_IN_PROGRESS - 1, 200));
	CU_ASSERT_FALSE(raises_alarm(COUNT_REQUESTS_REPEATED, 200));
	/* One waiting write makes 500 attempts a second. */
	CU_ASSERT_FALSE(raises_alarm(COUNT_REQUESTS_PUT_OFF, 500));
	CU_ASSERT(raises_alarm(COUNT_REQUESTS_PUT_OFF, 4 * 500));
	CU_ASSERT_FALSE(raises_alarm(COUNT_WRITES_AWAITING_MEMORY, 500));
	CU_ASSERT(raises_alarm(COUNT_WRITES_AWAITING_MEMORY, 4 * 500));
	CU_ASSERT_FALSE(raises_alarm(COUNT_STATUS_RETRY, 4 * 500));
}

static void refused_clients_count_under_any_load(void)
{
	struct outcome_watch watch = { 0 };
	struct core_counters sums = { 0 };

	for (uint32_t second = 1; second <= 20; second++) {
		sums.values[COUNT_STATUS_OK] += 1000000;
		outcome_watch_judge_self(&watch, &sums, 0, second < 10 ? second : 10);
		CU_ASSERT_EQUAL(watch.histories[0].is_failing, second >= 6 && second < 15);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_event_happens_until_it_was_not_counted_for_a_while),
		UNIT_TEST(an_owner_names_its_full_backup_and_is_not_full_itself),
		UNIT_TEST(a_node_that_its_container_binds_names_that),
		UNIT_TEST(a_full_node_names_the_option_that_helps),
		UNIT_TEST(a_node_is_full_only_until_it_has_freed_a_reserve),
		UNIT_TEST(a_backup_is_full_only_until_it_has_freed_a_reserve),
		UNIT_TEST(an_address_on_loopback_hides_no_traffic),
		UNIT_TEST(lasting_and_recurring_drops_are_reported),
		UNIT_TEST(own_drops_count_and_early_copies_do_not),
		UNIT_TEST(refused_clients_count_under_any_load),
		{ NULL, NULL },
	};

	return unit_run("health_watch", tests);
}
