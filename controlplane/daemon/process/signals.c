/* SPDX-License-Identifier: BSD-3-Clause */
/* Two lists of signals and their dispositions. */
#include "controlplane/daemon/process/signals.h"

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <time.h>
#include <unistd.h>

/* The log's thread needs far less on a machine that is not busy. */
#define LAST_LINES_NS 50000000

/* What a closed terminal, `reload` and the rotation of logs send, perhaps while the program still starts. */
static const int requests[] = { SIGHUP, SIGUSR1, SIGUSR2 };

static const int ignored[] = {
	SIGPIPE, SIGALRM, SIGVTALRM, SIGPROF, SIGIO,     SIGPWR,
	SIGXCPU, SIGXFSZ, SIGTSTP,   SIGTTIN, SIGSTKFLT, SIGTTOU,
};

static const int fatal[] = { SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS };

/* The kernel drops a signal for process 1 of a container unless there is a handler for it. */
static bool is_process_1(void)
{
	return getpid() == 1;
}

static void exit_by(int signal)
{
	_exit(128 + signal);
}

void signals_let_end(int signal)
{
	const struct sigaction end = { .sa_handler = is_process_1() ? exit_by : SIG_DFL };

	sigaction(signal, &end, NULL);
}

/* The faulting instruction runs again after the handler. That ends process 1 too, with a core dump. */
static bool comes_again(const siginfo_t *about)
{
	return about->si_code > 0 && (about->si_signo == SIGSEGV || about->si_signo == SIGBUS ||
				      about->si_signo == SIGILL || about->si_signo == SIGFPE);
}

/* The kernel has set the signal's default action before it called this, and delivers the signal again when this returns. */
static void wait_for_last_lines(int signal, siginfo_t *about, void *context)
{
	const struct timespec moment = { 0, LAST_LINES_NS };

	(void)context;
	nanosleep(&moment, NULL);
	if (is_process_1() && !comes_again(about))
		exit_by(signal);
	raise(signal);
}

static void set_default_to(int signal, const struct sigaction *action)
{
	struct sigaction present;

	if (sigaction(signal, NULL, &present) == 0 && present.sa_handler == SIG_DFL)
		sigaction(signal, action, NULL);
}

static void prepare_early(void)
{
	const struct sigaction ignore = { .sa_handler = SIG_IGN };

	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
		set_default_to(requests[i], &ignore);
	if (!is_process_1())
		return;
	signals_let_end(SIGTERM);
	signals_let_end(SIGINT);
	/* Process 1 inherits all orphans, such as those of a health check. The kernel now reaps them. */
	sigaction(SIGCHLD, &ignore, NULL);
}

/* The loader calls this before it starts the libraries, so that a signal that comes early does what it should. */
static void (*const before_libraries)(void)
	__attribute__((section(".preinit_array"), used)) = prepare_early;

/* Programs that start others may have blocked signals, and leave it so: SIGTERM would then never come. */
static void unblock_all(void)
{
	sigset_t all;

	sigfillset(&all);
	pthread_sigmask(SIG_UNBLOCK, &all, NULL);
}

void signals_prepare(void)
{
	const struct sigaction ignore = { .sa_handler = SIG_IGN };
	const struct sigaction wait = { .sa_sigaction = wait_for_last_lines,
					.sa_flags = (int)SA_RESETHAND | SA_SIGINFO };

	for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
		set_default_to(ignored[i], &ignore);
	for (int signal = SIGRTMIN; signal <= SIGRTMAX; signal++)
		set_default_to(signal, &ignore);
	for (size_t i = 0; i < sizeof(fatal) / sizeof(fatal[0]); i++)
		set_default_to(fatal[i], &wait);
	unblock_all();
}

void signals_hold_stop(void)
{
	sigset_t stops;

	sigemptyset(&stops);
	sigaddset(&stops, SIGTERM);
	sigaddset(&stops, SIGINT);
	pthread_sigmask(SIG_BLOCK, &stops, NULL);
}
