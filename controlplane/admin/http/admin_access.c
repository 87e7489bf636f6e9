/* SPDX-License-Identifier: BSD-3-Clause */
/* The rights of all routes in one place, and the token that has them all. */
#include "controlplane/admin/http/admin_access.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "dataplane/access/access_tls_stream.h"

#define ITEMS "/v1/items/"

/* Returns what follows the scheme; NULL if the header has another one. */
const char *admin_access_credentials(const char *authorization, const char *scheme)
{
	const size_t size = strlen(scheme);

	if (!authorization || strncasecmp(authorization, scheme, size) != 0 ||
	    authorization[size] != ' ')
		return NULL;
	return authorization + size + strspn(authorization + size, " ");
}

static const struct user *find_by_basic(const struct users *users, const char *encoded)
{
	uint8_t text[USER_LOGIN_SIZE_MAX];
	const struct user *user = NULL;
	size_t size;

	if (sodium_base642bin(text, sizeof(text), encoded, strlen(encoded), " ", &size, NULL,
			      sodium_base64_VARIANT_ORIGINAL) == 0)
		user = users_find_by_secret(users, text, size, ':');
	sodium_memzero(text, sizeof(text));
	return user;
}

const struct user *admin_access_user(const struct users *users, const struct admin_call *call)
{
	struct user_proof proof = { USER_BY_NOTHING, { 0 } };
	const char *given;

	if (!call->authorization && call->tls)
		proof = tls_stream_proof(call->tls);
	else if ((given = admin_access_credentials(call->authorization, "Bearer")))
		proof = user_proof_of(USER_BY_SECRET, given, strlen(given));
	else if ((given = admin_access_credentials(call->authorization, "Basic")))
		return find_by_basic(users, given);
	return proof.kind != USER_BY_NOTHING ? users_find(users, &proof) : NULL;
}

static bool is_path(const char *path, size_t size, const char *text)
{
	return size == strlen(text) && memcmp(path, text, size) == 0;
}

bool admin_access_allows(const struct user *user, const struct admin_call *call)
{
	const size_t size = call->path_size ? call->path_size : strlen(call->path);
	const bool is_read = call->is_method_known && call->method == ADMIN_GET;

	if (size >= strlen(ITEMS) && memcmp(call->path, ITEMS, strlen(ITEMS)) == 0)
		return user_may_use_key(user, is_read ? USER_READ : USER_WRITE,
					(const uint8_t *)call->path + strlen(ITEMS),
					size - strlen(ITEMS));
	/* A ticket gives no more rights than its user has. */
	if (is_path(call->path, size, "/v1/tickets"))
		return true;
	/* routes_room() moves partitions only for 'admin'. */
	if (is_path(call->path, size, "/v1/cluster/restore-notice") ||
	    is_path(call->path, size, "/v1/cluster/restore-room"))
		return user_may_use_all_keys(user, USER_WRITE);
	if (!is_read)
		return user_may_use_all_keys(
			user, is_path(call->path, size, "/v1/flush") ? USER_WRITE : USER_ADMIN);
	/* These three reveal no key. */
	return is_path(call->path, size, "/metrics") || is_path(call->path, size, "/v1/status") ||
	       is_path(call->path, size, "/v1/counters") || user_may_use_all_keys(user, USER_READ);
}

/* ---- the token ---- */

static void warn_of_token(const struct secret_token *token, const char *path,
			  const struct secret_file *file, bool has_more, const struct log *log)
{
	if (file->is_open_to_all)
		log_warning(log, "admin",
			    "every user of this host can read the token: run the command",
			    "command=\"chmod o= '%s'\"", path);
	if (has_more)
		log_warning(log, "admin",
			    "the token file has more than one line: only the first one is used",
			    "file=\"%s\"", path);
	if (memchr(token->text, ' ', token->size))
		log_warning(log, "admin",
			    "the token contains spaces, so clients have to send the whole line: "
			    "keep only the token in the file, without a name or a comment",
			    "file=\"%s\"", path);
}

static int find_token(struct secret_token *token, const char *path, struct secret_file *file,
		      const struct log *log, char *error, size_t error_size)
{
	bool has_more;
	int result = secret_token_find(token, file, &has_more);

	if (result == 0 && token->size >= ADMIN_TOKEN_SIZE_MIN) {
		warn_of_token(token, path, file, has_more, log);
		return 0;
	}
	snprintf(
		error, error_size,
		"admin.token_file: expected a token of at least %u characters in the first line of "
		"%s%s%s",
		ADMIN_TOKEN_SIZE_MIN, path, result ? ": " : "", result ? file->problem : "");
	return -EINVAL;
}

int admin_token_read(struct secret_token *token, const char *path, uint32_t ms_max,
		     const struct log *log, char *error, size_t error_size)
{
	struct secret_file file;
	int result = secret_file_read(&file, path, ms_max);

	if (result == 0)
		result = find_token(token, path, &file, log, error, error_size);
	else
		snprintf(error, error_size, "admin.token_file: cannot read %s: %s", path,
			 file.problem);
	secret_file_forget(&file);
	return result;
}
