/* SPDX-License-Identifier: BSD-3-Clause */
/* An output that takes the place of an older file only when it is finished and on the disk. */
#ifndef CONTROLPLANE_CTL_OUTPUT_FILE_H
#define CONTROLPLANE_CTL_OUTPUT_FILE_H

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>

struct output_file {
	FILE *stream;
	bool is_standard; /* the stream is the caller's */
	char path[PATH_MAX];
	char unfinished[PATH_MAX + 32]; /* "" = a pipe or a device, which is written directly */
};

/* 'name' may be "-" for 'standard'. A new file has mode 0600; otherwise it inherits owner and mode as far as that is allowed.
 * 0 or -errno. Close it whatever the outcome is.
 */
int output_file_open(struct output_file *file, const char *name, FILE *standard);

/* Syncs the file, and gives it its name. 0 or -errno. */
int output_file_finish(struct output_file *file);

/* Deletes the file unless it is finished. */
void output_file_close(struct output_file *file);

#endif
