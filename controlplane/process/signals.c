/* SPDX-License-Identifier: BSD-3-Clause */
/* Two lists of signals and their dispositions. */
#include "controlplane/process/signals.h"

#include <signal.h>
#include <stddef.h>
#include <time.h>

/* The log's thread needs far less on a machine that is not busy. */
#define LAST_LINES_NS 50000000

/* What a closed terminal, `reload` and the rotation of logs send, perhaps while the program still starts. */
static const int requests[] = { SIGHUP, SIGUSR1, SIGUSR2 };

static const int ignored[] = {
	SIGPIPE, SIGALRM, SIGVTALRM, SIGPROF, SIGIO,     SIGPWR,
	SIGXCPU, SIGXFSZ, SIGTSTP,   SIGTTIN, SIGSTKFLT, SIGTTOU,
};

static const int fatal[] = { SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS };

/* The kernel has set the signal's default action before it called this, and delivers the signal again when this returns. */
static void wait_for_last_lines(int signal)
{
	const struct timespec moment = { 0, LAST_LINES_NS };

	nanosleep(&moment, NULL);
	raise(signal);
}

static void set_default_to(int signal, const struct sigaction *action)
{
	struct sigaction present;

	if (sigaction(signal, NULL, &present) == 0 && present.sa_handler == SIG_DFL)
		sigaction(signal, action, NULL);
}

static void ignore_requests(void)
{
	const struct sigaction ignore = { .sa_handler = SIG_IGN };

	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
		set_default_to(requests[i], &ignore);
}

/* The loader calls this before it starts the libraries, so that a signal that comes early does not end the program. */
static void (*const before_libraries)(void)
	__attribute__((section(".preinit_array"), used)) = ignore_requests;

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
	const struct sigaction wait = { .sa_handler = wait_for_last_lines,
					.sa_flags = (int)SA_RESETHAND };

	for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
		set_default_to(ignored[i], &ignore);
	for (int signal = SIGRTMIN; signal <= SIGRTMAX; signal++)
		set_default_to(signal, &ignore);
	for (size_t i = 0; i < sizeof(fatal) / sizeof(fatal[0]); i++)
		set_default_to(fatal[i], &wait);
	unblock_all();
}
