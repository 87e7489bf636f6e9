/* SPDX-License-Identifier: BSD-3-Clause */
/* Every signal there is, sent to a process of its own. */
#include "controlplane/daemon/process/signals.h"
#include "tests/unit/unit.h"

#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define SURVIVED 7

/* The signal that ends a prepared process that gets 'signal', 0 when it lives on. */
static int end_by(int signal, void (*handler)(int))
{
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		prctl(PR_SET_DUMPABLE, 0);
		/* ASan has handlers of its own for faults, and a shell starts its background jobs
		 * with SIGINT and SIGQUIT ignored.
		 */
		if (handler || signal == SIGBUS || signal == SIGFPE || signal == SIGSEGV ||
		    signal == SIGINT || signal == SIGQUIT)
			(void)!sigaction(signal, &(struct sigaction){ .sa_handler = handler },
					 NULL);
		signals_prepare();
		raise(signal);
		_exit(SURVIVED);
	}
	waitpid(pid, &status, WUNTRACED);
	if (WIFSTOPPED(status)) {
		kill(pid, SIGKILL);
		waitpid(pid, NULL, 0);
		return WSTOPSIG(status);
	}
	CU_ASSERT(WIFSIGNALED(status) || WEXITSTATUS(status) == SURVIVED);
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static bool is_in(int signal, const int *signals)
{
	while (*signals && *signals != signal)
		signals++;
	return *signals != 0;
}

/* As this program starts: whoever sends it does not know how far the start is. */
static void a_closed_terminal_ends_no_program_that_is_starting(void)
{
	static const int early[] = { SIGHUP, SIGUSR1, SIGUSR2 };
	struct sigaction present;

	for (size_t i = 0; i < sizeof(early) / sizeof(early[0]); i++) {
		CU_ASSERT_EQUAL(sigaction(early[i], NULL, &present), 0);
		CU_ASSERT_TRUE(present.sa_handler == SIG_IGN);
	}
}

static void only_those_meant_to_end_a_node_do(void)
{
	static const int ending[] = { SIGINT,  SIGTERM, SIGKILL, SIGSTOP, SIGQUIT, SIGILL, SIGTRAP,
				      SIGABRT, SIGBUS,  SIGFPE,  SIGSEGV, SIGSYS,  0 };

	for (int signal = 1; signal <= SIGRTMAX; signal++) {
		if (signal > SIGSYS && signal < SIGRTMIN)
			continue; /* the C library's own */
		CU_ASSERT_EQUAL(end_by(signal, NULL), is_in(signal, ending) ? signal : 0);
	}
}

static void exit_by_profiler(int signal)
{
	(void)signal;
	_exit(SURVIVED);
}

static void a_handler_that_is_there_stays(void)
{
	CU_ASSERT_EQUAL(end_by(SIGSEGV, exit_by_profiler), 0);
}

static void signals_that_were_blocked_come(void)
{
	pid_t pid = fork();
	sigset_t all;
	int status;

	if (pid == 0) {
		sigfillset(&all);
		pthread_sigmask(SIG_BLOCK, &all, NULL);
		signals_prepare();
		raise(SIGTERM);
		_exit(SURVIVED);
	}
	waitpid(pid, &status, 0);
	CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_closed_terminal_ends_no_program_that_is_starting),
		UNIT_TEST(only_those_meant_to_end_a_node_do),
		UNIT_TEST(a_handler_that_is_there_stays),
		UNIT_TEST(signals_that_were_blocked_come),
		{ NULL, NULL },
	};

	return unit_run("signals", tests);
}
