/* SPDX-License-Identifier: BSD-3-Clause */
/* Reading secrets: encodings, lines, what stands around them. */
#include "controlplane/util/secret_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "controlplane/util/text_file.h"
#include "controlplane/util/timed_read.h"

/* ---- text ---- */

/* UTF-16 is what some editors and shells of Windows write. Secrets are ASCII, so each second byte is a zero. */
static bool narrow(struct secret_file *file, size_t high)
{
	size_t size = 0;

	for (size_t i = 2; i + 1 < file->size; i += 2) {
		if (file->text[i + high] != '\0' || (unsigned char)file->text[i + 1 - high] >= 0x80)
			return false;
		file->text[size++] = file->text[i + 1 - high];
	}
	file->size = size;
	return true;
}

static bool make_plain(struct secret_file *file)
{
	if (file->size >= 2 && memcmp(file->text, "\xff\xfe", 2) == 0)
		return narrow(file, 1);
	if (file->size >= 2 && memcmp(file->text, "\xfe\xff", 2) == 0)
		return narrow(file, 0);
	if (file->size >= 3 && memcmp(file->text, "\xef\xbb\xbf", 3) == 0) {
		file->size -= 3;
		memmove(file->text, file->text + 3, file->size);
	}
	return !memchr(file->text, '\0', file->size);
}

static int fail(struct secret_file *file, int result, const char *problem)
{
	snprintf(file->problem, sizeof(file->problem), "%s", problem);
	return result;
}

int secret_file_read(struct secret_file *file, const char *path, uint32_t ms_max)
{
	struct stat about;
	ssize_t size = timed_read(path, file->text, sizeof(file->text), ms_max, &about);

	file->size = 0;
	if (size == -ETIMEDOUT)
		return fail(
			file, -ETIMEDOUT,
			"reading took too long: it is a FIFO, or its file system does not answer");
	if (size == -EFBIG)
		return fail(file, -EFBIG, "it has more than 16 KiB: is it the right file?");
	if (size < 0)
		return fail(file, (int)size, strerror((int)-size));
	file->size = (size_t)size;
	file->is_open_to_all = S_ISREG(about.st_mode) && (about.st_mode & S_IRWXO) != 0;
	if (!make_plain(file))
		return fail(file, -EINVAL, "it is not a text file: save it as UTF-8");
	text_file_mend_line_ends(file->text, file->size);
	return 0;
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
	if (size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0) {
		text += 3;
		size -= 3;
	}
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
	if (!copy_token(token, line.text, line.size))
		return fail(file, -EINVAL, "its token is longer than 4096 characters");
	*more = secret_line_next(&line, file->text, file->size);
	return 0;
}
