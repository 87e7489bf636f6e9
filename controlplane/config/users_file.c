/* SPDX-License-Identifier: BSD-3-Clause */
/* Messages never quote the file, because a secret may stand where its digest should. */
#include "controlplane/config/users_file.h"

#include <ctype.h>
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/access/access_text_file.h"
#include "storage/memory/database.h"

struct word {
	const char *text;
	size_t size;
};

/* Takes the next word off the line. It is empty at the line's end. */
static struct word next_word(struct word *line)
{
	const char *at = line->text, *end = at + line->size, *begin;

	while (at < end && isblank((unsigned char)*at))
		at++;
	for (begin = at; at < end && !isblank((unsigned char)*at);)
		at++;
	*line = (struct word){ at, (size_t)(end - at) };
	return (struct word){ begin, (size_t)(at - begin) };
}

static bool word_is(struct word word, const char *text)
{
	return word.size == strlen(text) && memcmp(word.text, text, word.size) == 0;
}

static bool read_hex(uint8_t *bytes, size_t size, const char *digits)
{
	return sodium_hex2bin(bytes, size, digits, 2 * size, NULL, NULL, NULL) == 0;
}

/* Each of these returns NULL, or what is wrong. */

static const char *read_name(struct user *user, struct word word)
{
	bool is_good = word.size > 0 && word.size <= USER_NAME_SIZE_MAX;

	for (size_t i = 0; is_good && i < word.size; i++) {
		user->name[i] = word.text[i];
		is_good = isalnum((unsigned char)word.text[i]) ||
			  (word.text[i] != '\0' && strchr("-_.@", word.text[i]));
	}
	return is_good ? NULL
		       : "expected NAME RIGHT PROOF KEYS, with a name of at most 64 letters, "
			 "digits "
			 "and - _ . @";
}

static const char *read_right(struct user *user, struct word word)
{
	static const char *const names[] = { [USER_READ] = "read",
					     [USER_WRITE] = "write",
					     [USER_ADMIN] = "admin" };

	for (enum user_right right = USER_READ; right <= USER_ADMIN; right++) {
		if (word_is(word, names[right])) {
			user->right = (uint8_t)right;
			return NULL;
		}
	}
	return "expected read, write or admin behind the name";
}

static const char *read_proof(struct user *user, struct word word)
{
	const size_t head_size = strlen(USERS_FILE_SECRET);
	const size_t name_at = strlen(USERS_FILE_ALTERNATIVE_NAME);
	const struct user_proof empty = user_proof_of(USER_BY_SECRET, "", 0);

	if (word_is(word, "none"))
		return user->right == USER_ADMIN ? "an admin needs a secret or a certificate"
						 : NULL;
	if (word_is(word, "certificate")) {
		user->proof = user_proof_of(USER_BY_CERTIFICATE, user->name, strlen(user->name));
		return NULL;
	}
	if (word.size > name_at && memcmp(word.text, USERS_FILE_ALTERNATIVE_NAME, name_at) == 0) {
		user->proof =
			user_proof_of_alternative_name(word.text + name_at, word.size - name_at);
		return NULL;
	}
	user->proof.kind = USER_BY_SECRET;
	if (word.size != head_size + 2 * USER_DIGEST_SIZE ||
	    memcmp(word.text, USERS_FILE_SECRET, head_size) != 0 ||
	    !read_hex(user->proof.digest, USER_DIGEST_SIZE, word.text + head_size))
		return "expected sha256: with 64 hexadecimal digits, certificate or none behind "
		       "the "
		       "right; the file holds no secret itself";
	return memcmp(&user->proof, &empty, sizeof(empty)) == 0
		       ? "this is the digest of an empty secret"
		       : NULL;
}

static const char *read_prefix(struct user_prefix *prefix, struct word word)
{
	for (size_t i = 0; i < word.size; i++) {
		uint8_t byte = (uint8_t)word.text[i];

		if (byte == '*')
			return "a prefix is no pattern: leave the * out, or write it alone for all "
			       "keys";
		if (byte < ' ' || byte == 0x7f || strchr("#,\"'", byte))
			return "prefixes stand between blanks, without commas, quotation marks or "
			       "a "
			       "comment; write such a byte of a key as %XX";
		if (byte == '%' && (i + 2 >= word.size || !read_hex(&byte, 1, word.text + i + 1)))
			return "expected two hexadecimal digits behind %; %25 is a percent sign";
		if (prefix->size == USER_PREFIX_SIZE_MAX)
			return "a prefix may have at most 64 bytes";
		i += word.text[i] == '%' ? 2 : 0;
		prefix->bytes[prefix->size++] = byte;
	}
	/* Redis' databases are stored behind this byte, so a prefix with it would reach the keys of other users. */
	return prefix->bytes[0] == DATABASE_MARK ? "a prefix may not begin with %FF" : NULL;
}

static const char *read_keys(struct user *user, struct word *line)
{
	struct word word = next_word(line);
	const char *problem = NULL;

	user->has_all_keys = word_is(word, "*");
	if (user->has_all_keys)
		return line->size > 0 ? "expected the end of the line behind *" : NULL;
	if (user->right == USER_ADMIN)
		return "an admin has all keys: end the line with *";
	for (; word.size > 0 && !problem; word = next_word(line))
		problem = user->prefix_count < USER_PREFIXES_MAX
				  ? read_prefix(&user->prefixes[user->prefix_count++], word)
				  : "a user may have at most 16 prefixes";
	return problem;
}

static bool has_passwords(const struct users *users)
{
	for (uint32_t i = 0; i < users->count; i++) {
		if (users->items[i].proof.kind == USER_BY_PASSWORD)
			return true;
	}
	return false;
}

static const char *add_line(struct users *users, struct word line)
{
	struct user user = { 0 };
	const char *problem = read_name(&user, next_word(&line));

	if (!problem)
		problem = read_right(&user, next_word(&line));
	if (!problem)
		problem = read_proof(&user, next_word(&line));
	if (!problem)
		problem = read_keys(&user, &line);
	if (problem)
		return problem;
	if (user.proof.kind == USER_BY_NOTHING && has_passwords(users))
		return "none would let in clients that tcp.password_file keeps out: "
		       "remove this line, or that option";
	if (users_find(users, &user.proof))
		return "an earlier line has the same secret, certificate or none";
	return users_add(users, &user) ? NULL : "there may be at most 256 users";
}

const char *users_file_parse(struct users *users, const char *text, size_t size,
			     uint32_t *line_number)
{
	struct secret_line line = { 0 };
	const uint32_t count = users->count;

	while (secret_line_next(&line, text, size)) {
		const struct word whole = { line.text, line.size };
		const bool is_pasted = text_file_is_pasted(line.text, line.size);
		const char *problem = is_pasted ? TEXT_FILE_PASTED : add_line(users, whole);

		*line_number = line.number;
		if (problem)
			return problem;
	}
	*line_number = 0;
	if (users->count == count)
		return "expected at least one user; to remove the last one, add another first";
	return NULL;
}

int users_file_read(struct users *users, const char *path, uint32_t ms_max, char *error,
		    size_t error_size)
{
	struct secret_file file;
	int result = secret_file_read(&file, path, ms_max);
	uint32_t line = 0;
	const char *problem =
		result == 0 ? users_file_parse(users, file.text, file.size, &line) : NULL;

	if (result != 0)
		snprintf(error, error_size, "users.file: cannot read %.200s: %s", path,
			 file.problem);
	else if (problem && line > 0)
		snprintf(error, error_size, "users.file: %.200s:%u: %s", path, line, problem);
	else if (problem)
		snprintf(error, error_size, "users.file: %.200s: %s", path, problem);
	secret_file_forget(&file);
	return problem ? -EINVAL : result;
}
