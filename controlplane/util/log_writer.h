/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes log lines from whoever logs and writes them in a thread of its own. */
#ifndef CONTROLPLANE_UTIL_LOG_WRITER_H
#define CONTROLPLANE_UTIL_LOG_WRITER_H

#include <stdint.h>

#include "controlplane/util/log.h"
#include "dataplane/core/counter_table.h"

/* Whoever reads the log may stop reading for as long as he likes: a terminal after Ctrl-S, a paused `docker attach`, a log shipper that
 * hangs, a file system that does not answer. A write() would then hold up the thread that logs, and with the control thread the node.
 *
 * O_NONBLOCK would not help: it belongs to the open file, which the shell and other processes share, and files do not know it. Nor would a
 * poll() before each write(): another process may fill the pipe in between. So only this thread ever waits. Lines that come while
 * LOG_WRITER_LINES wait are lost and counted; once writing works again, a line says how many were.
 *
 * Repeated lines are left out as log_limit.h decides, and a line says how many of each kind.
 *
 * Thread safety: lines may come from all threads. Create and destroy from one.
 */
struct log_writer;

#define LOG_WRITER_LINES 256u

/* From here on lines of 'log' go to 'fd' this way. 0, or -errno. */
int log_writer_create(struct log_writer **writer, struct log *log, int fd);

/* Writes what has come, but waits for it no longer than 'ms_max'. Nothing may be logged afterwards. When the thread still hangs in a
 * write(), it is left alone, and frees the writer when it comes back. Accepts NULL.
 */
void log_writer_destroy(struct log_writer *writer, uint32_t ms_max);

/* Lets the thread run on the CPUs of the caller alone, so that it never disturbs a worker. */
void log_writer_follow(struct log_writer *writer);

/* Lines lost and lines left out since the start, for those who show counters; 'writer' is a struct log_writer. */
extern const struct counter_table log_counter_table;
void log_counters(const void *writer, uint64_t *values);

#endif
