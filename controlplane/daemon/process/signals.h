/* SPDX-License-Identifier: BSD-3-Clause */
/* What signals do to a node that runs, those apart that end it: control_loop.h has them. */
#ifndef CONTROLPLANE_DAEMON_PROCESS_SIGNALS_H
#define CONTROLPLANE_DAEMON_PROCESS_SIGNALS_H

/* Most signals end a process that does not expect them, and a node's data with it. A program with this file ignores SIGHUP, SIGUSR1 and
 * SIGUSR2 from its start on.
 *
 * From this call on it also ignores signals that come from job control, a timer, a limit or a profiler, and all real-time signals. Signals
 * that report a fault in the program (and SIGQUIT, which asks for a core dump) still end it, but give other threads a moment to write the
 * last log lines. Signals that the starting program had blocked are let in. A signal that already has a handler keeps it: a profiler or a
 * debugger has installed it.
 *
 * The same signals end process 1 of a container, which then exits with 128 plus the signal's number.
 */
void signals_prepare(void);

/* Lets 'signal' end the process, also if that is process 1. It may be called in a handler. */
void signals_let_end(int signal);

/* Keeps SIGTERM and SIGINT pending until the next signals_prepare(), so that none is lost while the process loads its program anew. */
void signals_hold_stop(void);

#endif
