/* SPDX-License-Identifier: BSD-3-Clause */
/* The rights of all routes, in one place. */
#include "controlplane/admin/admin_access.h"

#include <sodium.h>
#include <string.h>

#include "dataplane/access/tls_stream.h"

#define ITEMS "/v1/items/"

/* Returns what follows the scheme; NULL if the header has another one. */
static const char *behind(const char *authorization, const char *scheme)
{
	size_t size = strlen(scheme);

	return strncasecmp(authorization, scheme, size) == 0 ? authorization + size : NULL;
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
		proof = tls_proof_of(call->tls);
	else if (call->authorization && (given = behind(call->authorization, "Bearer ")))
		proof = user_proof_of(USER_BY_SECRET, given, strlen(given));
	else if (call->authorization && (given = behind(call->authorization, "Basic ")))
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
	if (!is_read)
		return user_may_use_all_keys(
			user, is_path(call->path, size, "/v1/flush") ? USER_WRITE : USER_ADMIN);
	/* These three reveal no key. */
	return is_path(call->path, size, "/metrics") || is_path(call->path, size, "/v1/status") ||
	       is_path(call->path, size, "/v1/counters") || user_may_use_all_keys(user, USER_READ);
}
