/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads a small file without waiting for ever for whoever provides it. */
#ifndef CONTROLPLANE_UTIL_TIMED_READ_H
#define CONTROLPLANE_UTIL_TIMED_READ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Reads the whole file at 'path', of at most 'size_max' bytes, into 'bytes', and what the kernel says of it into '*about'.
 *
 * Returns the size, or -errno: -EFBIG when there is more, -ETIMEDOUT after 'ms_max'. Then a FIFO had no writer, or its writer did not end,
 * or the file system does not answer. open() and read() of such a file system cannot be interrupted, so a thread calls them; it is left
 * alone when it does not come back.
 */
ssize_t timed_read(const char *path, void *bytes, size_t size_max, uint32_t ms_max,
		   struct stat *about);

/* These let an event loop read without waiting. It begins each file with timed_read_ahead(), and
 * asks timed_read_is_ready() now and then. Once that is true, its timed_read() of the same path and
 * size returns at once. timed_read_forget() discards the files that it has not read.
 */
void timed_read_ahead(const char *path, size_t size_max, uint32_t ms_max);
bool timed_read_is_ready(void);
void timed_read_forget(void);

#endif
