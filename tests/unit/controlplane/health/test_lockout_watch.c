/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests when denials of removed users begin and end a report. */
#include "controlplane/health/lockout_watch.h"

#include <string.h>

#include "tests/unit/unit.h"

constexpr uint64_t SELF = 7;

/* The log takes no line of these levels. */
static const struct log silent_log = { .level = LOG_LEVEL_ERROR };

/* Each 'x' of 'seconds' is a second with denials. Each '!' of 'reports' is one with a report. */
static void expect_reports(const char *seconds, const char *reports)
{
	struct lockout_watch watch = {};
	uint64_t denials = 0;

	CU_ASSERT_EQUAL_FATAL(strlen(seconds), strlen(reports));
	for (size_t i = 0; seconds[i]; i++) {
		struct node_health health = {};

		denials += seconds[i] == 'x';
		lockout_watch_look(&watch, denials, SELF, &silent_log, &health);
		CU_ASSERT_EQUAL(node_ids_has(&health.failing, SELF), reports[i] == '!');
		CU_ASSERT_EQUAL(health.traits, reports[i] == '!' ? NODE_TRAIT_LOCKS_OUT : 0);
	}
}

static void lasting_denials_are_reported_until_they_end(void)
{
	expect_reports("..xxxxxxx...............x..", /* The last denial begins a new series. */
		       ".......!!!!!!!!!!!!!!!!....");
}

static void a_client_that_seldom_tries_is_reported_without_a_gap(void)
{
	expect_reports("x.........x.........x.........x..............x", /* It tries each 10 s. */
		       "....................!!!!!!!!!!!!!!!!!!!!!!!!!!");
}

static void a_few_denials_are_not_reported(void)
{
	expect_reports("xxxxx...............x........x...............x", /* Each is a series. */
		       "..............................................");
}

static void other_failures_of_the_node_are_not_blamed_on_secrets(void)
{
	struct lockout_watch watch = { .is_reported = true };
	struct node_health health = { .failing.ids = { SELF } };

	lockout_watch_look(&watch, 1, SELF, &silent_log, &health);
	CU_ASSERT_EQUAL(node_ids_count(&health.failing), 1);
	CU_ASSERT_EQUAL(health.traits, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(lasting_denials_are_reported_until_they_end),
		UNIT_TEST(a_client_that_seldom_tries_is_reported_without_a_gap),
		UNIT_TEST(a_few_denials_are_not_reported),
		UNIT_TEST(other_failures_of_the_node_are_not_blamed_on_secrets),
		{ NULL, NULL },
	};

	return unit_run("lockout_watch", tests);
}
