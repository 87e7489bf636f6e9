/* SPDX-License-Identifier: BSD-3-Clause */
/* Lines to users, each as clients say it: "NAME PASSWORD". */
#include "controlplane/config/memcached_users.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/util/secret_file.h"
#include "dataplane/access/access_text_file.h"

static bool add_user(struct users *users, const struct secret_line *line)
{
	const char *colon = memchr(line->text, ':', line->size);
	struct user user = { .right = USER_WRITE, .has_all_keys = true };
	char text[USER_LOGIN_SIZE_MAX];

	if (line->size > sizeof(text) || !colon || colon == line->text ||
	    colon + 1 == line->text + line->size)
		return false;
	memcpy(text, line->text, line->size);
	text[colon - line->text] = ' ';
	user.proof = user_proof_of(USER_BY_PASSWORD, text, line->size);
	explicit_bzero(text, sizeof(text));
	return users_add(users, &user);
}

/* Returns why the line probably does not say what was meant, or NULL. */
static const char *doubt_line(const struct secret_line *line)
{
	const char *colon = memchr(line->text, ':', line->size);
	const char *password = colon + 1, *last = line->text + line->size - 1;

	for (const char *at = line->text; at < last; at++) {
		if (!isblank((unsigned char)*at))
			continue;
		if (at <= password)
			return "expected NAME:PASSWORD without a blank in the name or beside the "
			       "colon";
		if (at[1] == '#')
			return "the comment would be part of the password: put it in a line of its "
			       "own";
	}
	if (password < last && (*password == '"' || *password == '\'') && *last == *password)
		return "the quotation marks would be part of the password: remove them";
	if (*password == '$' && password < last &&
	    (password[1] == '{' || memchr(password + 1, '$', (size_t)(last - password))))
		return "expected the password itself, not a variable or a hash";
	return NULL;
}

static int read_lines(struct users *users, const struct secret_file *file, const char *path,
		      char *error, size_t error_size)
{
	struct secret_line line = { 0 };
	uint32_t count = 0;

	while (secret_line_next(&line, file->text, file->size)) {
		const char *problem;

		if (text_file_is_pasted(line.text, line.size)) {
			problem = TEXT_FILE_PASTED;
		} else if (count++ < MEMCACHED_USERS_MAX && add_user(users, &line)) {
			problem = doubt_line(&line);
		} else {
			snprintf(error, error_size,
				 "%.200s:%u: expected NAME:PASSWORD, at most %u characters, and at "
				 "most %u users",
				 path, line.number, USER_LOGIN_SIZE_MAX, MEMCACHED_USERS_MAX);
			return -EINVAL;
		}
		if (problem) {
			snprintf(error, error_size, "%.200s:%u: %s", path, line.number, problem);
			return -EINVAL;
		}
	}
	if (count > 0)
		return 0;
	snprintf(error, error_size, "%.200s: expected a line NAME:PASSWORD for each user", path);
	return -EINVAL;
}

int memcached_users_read(struct users *users, const char *path, uint32_t ms_max, char *error,
			 size_t error_size)
{
	struct secret_file file;
	int result = secret_file_read(&file, path, ms_max);

	if (result != 0)
		snprintf(error, error_size, "cannot read %.200s: %s", path, file.problem);
	else
		result = read_lines(users, &file, path, error, error_size);
	secret_file_forget(&file);
	return result;
}
