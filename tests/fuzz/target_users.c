/* SPDX-License-Identifier: BSD-3-Clause */
/* The text of users.file. */
#include <string.h>

#include "controlplane/config/users_file.h"
#include "tests/fuzz/fuzz.h"

static void check_user(const struct users *users, const struct user *user, bool has_star)
{
	FUZZ_CHECK(users_find(users, &user->proof) == user);
	FUZZ_CHECK(user->name[0] && user->right <= USER_ADMIN);
	FUZZ_CHECK(user->proof.kind != USER_BY_PASSWORD);
	FUZZ_CHECK(user->right < USER_ADMIN ||
		   (user->has_all_keys && user->proof.kind != USER_BY_NOTHING));
	FUZZ_CHECK(!user->has_all_keys || (has_star && user->prefix_count == 0));
	/* No prefix is empty, or reaches the stored keys of Redis' databases. */
	FUZZ_CHECK(user_may_use_key(user, USER_READ, (const uint8_t *)"\xff", 1) ==
		   user->has_all_keys);
	FUZZ_CHECK(user->prefix_count <= USER_PREFIXES_MAX);
	for (uint32_t i = 0; i < user->prefix_count; i++) {
		const struct user_prefix *prefix = &user->prefixes[i];

		FUZZ_CHECK(prefix->size > 0 && prefix->size <= USER_PREFIX_SIZE_MAX);
		FUZZ_CHECK(user_may_use_key(user, user->right, prefix->bytes, prefix->size));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct users *users = users_create();
	uint32_t line = UINT32_MAX;
	const char *problem;

	FUZZ_CHECK(users != NULL);
	problem = users_file_parse(users, (const char *)data, size, &line);
	FUZZ_CHECK(problem ? problem[0] && line <= size : users->count > 0);
	for (uint32_t i = 0; i < users->count; i++)
		check_user(users, &users->items[i], memchr(data, '*', size) != NULL);
	users_destroy(users);
	return 0;
}
