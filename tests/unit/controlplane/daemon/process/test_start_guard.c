/* SPDX-License-Identifier: BSD-3-Clause */
/* Starts that take long, hang, and are told to stop; those with signals each in a process of its own. */
#include "controlplane/daemon/process/start_guard.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define T0 UINT64_C(1000)

/* ---- what to do ---- */

static void a_step_that_takes_long_is_told_ever_more_rarely(void)
{
	struct start_watch watch = { 0 };
	uint32_t told = 0;

	for (uint64_t ms = 0; ms < 100000; ms += 100)
		told += start_watch_look(&watch, "dpdk", NULL, 0, T0 + ms) == START_TELL;
	CU_ASSERT_EQUAL(told, 5); /* after 5, 10, 20, 40 and 80 s */
	/* the next step has its own time */
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dataplane", NULL, 0, T0 + 100000), START_GO_ON);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dataplane", "open", 0, T0 + 104000), START_GO_ON);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dataplane", "open", 0, T0 + 108000), START_GO_ON);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dataplane", "open", 0, T0 + 109000), START_TELL);
}

static void a_signal_stops_the_start_and_ends_it_when_it_hangs(void)
{
	struct start_watch watch = { 0 };

	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, 0, T0), START_GO_ON);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, SIGTERM, T0 + 100), START_STOP);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, 0, T0 + START_STOP_MS - 1),
			START_GO_ON);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, 0, T0 + 100 + START_STOP_MS),
			START_GIVE_UP);
}

static void a_second_signal_ends_it_at_once(void)
{
	struct start_watch watch = { 0 };

	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, SIGTERM, T0), START_STOP);
	CU_ASSERT_EQUAL(start_watch_look(&watch, "dpdk", NULL, SIGINT, T0 + 1), START_GIVE_UP);
}

/* ---- signals ---- */

struct scene {
	struct world world;
	struct log log;
	struct start_guard guard;
};

static void clean(void)
{
	_exit(42); /* shows that it was called */
}

/* How the process that runs 'child' ends: its exit code, or minus the signal that killed it. */
static int outcome_of(void (*child)(struct start_guard *guard))
{
	pid_t pid = fork();
	struct scene scene;
	int status;

	if (pid == 0) {
		alarm(20);
		world_os_init(&scene.world);
		scene.log = (struct log){ fopen("/dev/null", "w"), LOG_LEVEL_ERROR, &scene.world };
		start_guard_begin(&scene.guard, &scene.log, clean);
		child(&scene.guard);
		_exit(99);
	}
	waitpid(pid, &status, 0);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

/* Starts module after module until a signal stops it. */
static void start_for_ever(struct start_guard *guard)
{
	while (start_guard_enter(guard, "module"))
		usleep(1000);
}

static void child_is_stopped(struct start_guard *guard)
{
	kill(getpid(), SIGTERM);
	start_for_ever(guard);
	_exit(start_guard_end(guard));
}

static void a_start_is_told_to_stop(void)
{
	CU_ASSERT_EQUAL(outcome_of(child_is_stopped), SIGTERM);
}

static void child_hangs(struct start_guard *guard)
{
	kill(getpid(), SIGTERM);
	start_for_ever(guard);
	kill(getpid(), SIGINT);
	for (;;)
		pause();
}

static void a_process_that_exits_in_the_middle_cleans_up(void)
{
	CU_ASSERT_EQUAL(outcome_of(child_hangs), 42);
}

static void on_signal(int signal)
{
	_exit(signal);
}

/* The signal comes when nobody asks any more. */
static void child_has_started(struct start_guard *guard)
{
	signal(SIGINT, on_signal);
	kill(getpid(), SIGINT);
	start_for_ever(guard);
	start_guard_hand_over(guard);
}

static void a_signal_of_the_last_moment_is_handed_over(void)
{
	CU_ASSERT_EQUAL(outcome_of(child_has_started), SIGINT);
}

static void child_runs(struct start_guard *guard)
{
	signal(SIGTERM, on_signal);
	start_guard_enter(guard, "module");
	start_guard_hand_over(guard);
	if (start_guard_end(guard) != 0)
		_exit(1);
	kill(getpid(), SIGTERM);
	pause();
}

static void signals_are_the_nodes_once_it_has_started(void)
{
	CU_ASSERT_EQUAL(outcome_of(child_runs), SIGTERM);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_step_that_takes_long_is_told_ever_more_rarely),
		UNIT_TEST(a_signal_stops_the_start_and_ends_it_when_it_hangs),
		UNIT_TEST(a_second_signal_ends_it_at_once),
		UNIT_TEST(a_start_is_told_to_stop),
		UNIT_TEST(a_process_that_exits_in_the_middle_cleans_up),
		UNIT_TEST(a_signal_of_the_last_moment_is_handed_over),
		UNIT_TEST(signals_are_the_nodes_once_it_has_started),
		{ NULL, NULL },
	};

	return unit_run("start_guard", tests);
}
