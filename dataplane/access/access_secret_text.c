/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the lines and tokens in the text of a file with secrets. No message quotes a file. */
#include "dataplane/access/access_secret_text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/access/access_text_file.h"

/* ---- text ---- */

static int fail(struct secret_file *file, int result, const char *problem)
{
	snprintf(file->problem, sizeof(file->problem), "%s", problem);
	return result;
}

static int fail_at(struct secret_file *file, uint32_t line, const char *problem)
{
	snprintf(file->problem, sizeof(file->problem), "line %u: %s", line, problem);
	return -EINVAL;
}

static int take_text(struct secret_file *file, size_t size)
{
	const size_t mark_size = text_file_mark_size(file->text, size);
	uint32_t line;
	const char *problem = text_file_check(file->text, size, &line);

	if (problem)
		return fail_at(file, line, problem);
	file->size = size - mark_size;
	memmove(file->text, file->text + mark_size, file->size);
	return 0;
}

int secret_file_take(struct secret_file *file, ssize_t size)
{
	file->size = 0;
	if (size == -ETIMEDOUT)
		return fail(
			file, -ETIMEDOUT,
			"reading took too long: it is a FIFO, or its file system does not answer");
	if (size == -EFBIG)
		return fail(file, -EFBIG, "it has more than 16 KiB: is it the right file?");
	if (size < 0)
		return fail(file, (int)size, strerror((int)-size));
	return take_text(file, (size_t)size);
}

void secret_file_forget(struct secret_file *file)
{
	explicit_bzero(file, sizeof(*file));
}

/* ---- lines ---- */

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Takes away what people and tools put around a secret without meaning it. */
static void trim(const char **text, size_t *size)
{
	while (*size > 0 && is_blank((*text)[*size - 1]))
		--*size;
	while (*size > 0 && is_blank(**text)) {
		++*text;
		--*size;
	}
	if (*size >= 2 && (**text == '"' || **text == '\'') && (*text)[*size - 1] == **text) {
		++*text;
		*size -= 2;
	}
}

/* The next line that is not empty, comments included. */
static bool next_line(struct secret_line *line, const char *text, size_t size)
{
	const char *end = text + size;
	const char *at = line->next ? line->next : text;

	while (at < end) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));

		line->text = at;
		line->size = (size_t)((newline ? newline : end) - at);
		line->number++;
		at = line->next = newline ? newline + 1 : end;
		trim(&line->text, &line->size);
		if (line->size > 0)
			return true;
	}
	return false;
}

bool secret_line_next(struct secret_line *line, const char *text, size_t size)
{
	while (next_line(line, text, size)) {
		if (*line->text != '#')
			return true;
	}
	return false;
}

/* ---- tokens ---- */

static bool copy_token(struct secret_token *token, const char *text, size_t size)
{
	memset(token, 0, sizeof(*token));
	if (size > SECRET_TOKEN_MAX)
		return false;
	memcpy(token->text, text, size);
	token->size = size;
	return true;
}

bool secret_token_set(struct secret_token *token, const char *text, size_t size)
{
	const size_t mark_size = text_file_mark_size(text, size);

	text += mark_size;
	size -= mark_size;
	trim(&text, &size);
	return copy_token(token, text, size);
}

/* A token may begin with '#', too; then it stands alone, and no blank follows the '#'. */
static bool find_line(struct secret_line *line, const struct secret_file *file)
{
	if (secret_line_next(line, file->text, file->size))
		return true;
	memset(line, 0, sizeof(*line));
	return next_line(line, file->text, file->size) && line->size > 1 &&
	       !is_blank(line->text[1]);
}

int secret_token_find(struct secret_token *token, struct secret_file *file, bool *more)
{
	struct secret_line line = { 0 };

	*more = false;
	if (!find_line(&line, file))
		return fail(file, -EINVAL, "it is empty, or has only comments");
	if (text_file_is_pasted(line.text, line.size))
		return fail_at(file, line.number, TEXT_FILE_PASTED);
	if (!copy_token(token, line.text, line.size))
		return fail(file, -EINVAL, "its token is longer than 4096 characters");
	*more = secret_line_next(&line, file->text, file->size);
	return 0;
}
