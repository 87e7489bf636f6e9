/* SPDX-License-Identifier: BSD-3-Clause */
/* The text of files with secrets, as people write them. Nodes, tools and clients share these rules. */
#ifndef DATAPLANE_ACCESS_ACCESS_SECRET_TEXT_H
#define DATAPLANE_ACCESS_ACCESS_SECRET_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define SECRET_FILE_SIZE_MAX 16384u

/* A file's text in UTF-8, without a byte order mark. */
struct secret_file {
	size_t size;
	bool is_open_to_all; /* others than its user and group may read or change it */
	char problem[128];   /* why it could not be read: "No such file or directory" */
	char text[SECRET_FILE_SIZE_MAX];
};

/* Checks the 'size' bytes that were read into '->text'. A negative size is the -errno of that reading.
 * Returns 0, or -errno and '->problem'. A file that fails text_file_check() gives -EINVAL.
 */
int secret_file_take(struct secret_file *file, ssize_t size);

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
