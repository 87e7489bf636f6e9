/* SPDX-License-Identifier: BSD-3-Clause */
/* When a growing counter reaches the log and the node's health, and when that ends. */
#include "controlplane/health/counter_watch.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/membership/node_health.h"
#include "tests/unit/unit.h"

struct stage {
	uint64_t now_ms;
	struct world world;
	struct log log;
	char *lines;
	size_t size;
	struct options options;
	struct counter_watch watch;
	const char *counter;
	uint64_t value;
};

static uint64_t clock_read(void *context)
{
	return *(uint64_t *)context;
}

static void stage_init(struct stage *stage, const char *counter)
{
	*stage = (struct stage){ .now_ms = 5000, .counter = counter };
	stage->world = (struct world){ .now_ms = clock_read,
				       .unix_ms = clock_read,
				       .context = &stage->now_ms };
	stage->log = (struct log){ .stream = open_memstream(&stage->lines, &stage->size),
				   .level = LOG_LEVEL_INFO,
				   .world = &stage->world };
	options_init(&stage->options);
	counter_watch_init(&stage->watch, &stage->log, &stage->options);
}

static void stage_fini(struct stage *stage)
{
	fclose(stage->log.stream);
	free(stage->lines);
}

/* The counter grows by 'growth' in each of 'seconds'. Returns the troubles after that. */
static uint32_t grow(struct stage *stage, uint32_t seconds, uint64_t growth)
{
	for (uint32_t i = 0; i < seconds; i++) {
		stage->now_ms += 1000;
		stage->value += growth;
		counter_watch_look(&stage->watch, stage->counter, stage->value);
	}
	fflush(stage->log.stream);
	return counter_watch_troubles(&stage->watch);
}

static void a_limit_that_shuts_clients_out_is_told_at_once_and_for_30_seconds(void)
{
	struct stage stage;

	stage_init(&stage, "replay_windows_full");
	CU_ASSERT_EQUAL(grow(&stage, 5, 0), 0);
	CU_ASSERT_EQUAL(grow(&stage, 1, 1), NODE_TROUBLE_LIMIT_FIRST);
	CU_ASSERT_PTR_NOT_NULL(strstr(stage.lines, "raise data.sessions"));
	CU_ASSERT_EQUAL(grow(&stage, 29, 0), NODE_TROUBLE_LIMIT_FIRST);
	CU_ASSERT_EQUAL(grow(&stage, 1, 0), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(stage.lines, "all can write again"));
	stage_fini(&stage);
}

static void full_sessions_keep_the_bit_that_older_releases_know(void)
{
	struct stage stage;

	stage_init(&stage, "drop_session_table_full");
	CU_ASSERT_EQUAL(grow(&stage, 1, 1), NODE_TROUBLE_SESSIONS);
	stage_fini(&stage);
}

static void back_pressure_is_told_only_when_it_lasts(void)
{
	struct stage stage;

	stage_init(&stage, "parked_refused");
	CU_ASSERT_EQUAL(grow(&stage, 9, 5000), 0);
	CU_ASSERT_EQUAL(grow(&stage, 60, 99), 0);
	CU_ASSERT_EQUAL(grow(&stage, 9, 5000), 0);
	CU_ASSERT_EQUAL(stage.size, 0);
	CU_ASSERT_NOT_EQUAL(grow(&stage, 1, 5000), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(stage.lines, "count=50000 migration.jobs=4"));
	stage_fini(&stage);
}

static void a_limit_that_its_module_logs_is_not_logged_again(void)
{
	struct stage stage;

	stage_init(&stage, "http_connections_full");
	CU_ASSERT_NOT_EQUAL(grow(&stage, 1, 1), 0);
	CU_ASSERT_EQUAL(grow(&stage, 30, 0), 0);
	CU_ASSERT_EQUAL(stage.size, 0);
	stage_fini(&stage);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_limit_that_shuts_clients_out_is_told_at_once_and_for_30_seconds),
		UNIT_TEST(full_sessions_keep_the_bit_that_older_releases_know),
		UNIT_TEST(back_pressure_is_told_only_when_it_lasts),
		UNIT_TEST(a_limit_that_its_module_logs_is_not_logged_again),
		{ NULL, NULL },
	};

	return unit_run("counter_watch", tests);
}
