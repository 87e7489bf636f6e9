/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps what a pipe has given for a node that starts anew in the same process, because a pipe can
 * be read only once. A copy is in memory only. The next instance reads it once in place of the
 * pipe, so a reload reads the pipe again.
 *
 * Thread safety: different threads may use different paths.
 */
#ifndef CONTROLPLANE_UTIL_PIPE_COPY_H
#define CONTROLPLANE_UTIL_PIPE_COPY_H

#include <stdio.h>

/* Replaces the copy of 'path'. If that fails, the next instance opens the path itself. */
void pipe_copy_keep(const char *path, const void *bytes, size_t size);

/* Returns a new descriptor of the copy that the former instance has passed on, or -1. */
int pipe_copy_take(const char *path);

/* Opens a file for reading as fopen() does, and takes or keeps a copy. "-" is standard input. */
FILE *pipe_copy_fopen(const char *path);

/* Lets all copies outlive the next exec. */
void pipe_copy_pass_on(void);

#endif
