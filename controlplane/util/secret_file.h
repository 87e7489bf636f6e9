/* SPDX-License-Identifier: BSD-3-Clause */
/* Files with secrets, keys of the cluster and tokens of the admin address alike, as people write them. */
#ifndef CONTROLPLANE_UTIL_SECRET_FILE_H
#define CONTROLPLANE_UTIL_SECRET_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SECRET_FILE_SIZE_MAX 16384u

/* How long to wait for one that is a FIFO, or on a file system that is slow. While a node starts nobody else waits; once it runs, all its
 * control thread does waits with it.
 */
#define SECRET_FILE_START_MS 30000u
#define SECRET_FILE_RUNNING_MS 300u

/* A file's text in UTF-8, without a byte order mark. */
struct secret_file {
	size_t size;
	bool is_open_to_all; /* others than its user and group may read or change it */
	char problem[128];   /* why it could not be read: "No such file or directory" */
	char text[SECRET_FILE_SIZE_MAX];
};

/* 0, or -errno and '->problem'. A file that fails text_file_check() gives -EINVAL. */
int secret_file_read(struct secret_file *file, const char *path, uint32_t ms_max);

/* Overwrites what was read. */
void secret_file_forget(struct secret_file *file);

/* One line that holds something: without blanks and quotation marks around it. */
struct secret_line {
	const char *text;
	size_t size;
	uint32_t number; /* in the file, from 1 */
	const char *next;
};

/* Steps to the next such line of 'text', which is 'size' bytes; '*line' is all zeros at first. Empty lines, and those that start with '#',
 * are skipped. False at the end.
 */
bool secret_line_next(struct secret_line *line, const char *text, size_t size);

/* Characters of a token, at most. */
#define SECRET_TOKEN_MAX 4096u

struct secret_token {
	size_t size;
	char text[SECRET_TOKEN_MAX + 1]; /* zeros behind the token */
};

/* The token in a file: its first line that holds something. 0, or -EINVAL and '->problem'. '*more' = whether lines follow that hold something
 * as well.
 */
int secret_token_find(struct secret_token *token, struct secret_file *file, bool *more);

/* A token as somebody shows it, who may have read it from the same file together with blanks and quotation marks. False when it is too long. */
bool secret_token_set(struct secret_token *token, const char *text, size_t size);

#endif
