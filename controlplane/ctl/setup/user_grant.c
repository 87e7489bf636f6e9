/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares grants by the node's own parser. */
#include "controlplane/ctl/setup/user_grant.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/config/users_file.h"
#include "dataplane/access/access_users.h"

bool user_grant_find(struct user_grant *grant, const char *text, size_t size, const char *name)
{
	bool is_found = false;

	for (struct secret_line line = {}; secret_line_next(&line, text, size);) {
		char copy[SECRET_FILE_SIZE_MAX + 1], owner[USER_NAME_SIZE_MAX + 2];
		char right[sizeof(grant->right)];
		int keys_at = 0;

		snprintf(copy, sizeof(copy), "%.*s", (int)line.size, line.text);
		static_assert(sizeof(owner) == 66 && sizeof(right) == 6);
		if (sscanf(copy, "%65s %5s %*s%n", owner, right, &keys_at) != 2 || keys_at == 0 ||
		    strcmp(owner, name) != 0)
			continue;
		memcpy(grant->right, right, sizeof(right));
		memcpy(grant->keys, copy + keys_at, strlen(copy + keys_at) + 1);
		is_found = true;
	}
	return is_found;
}

static bool compute_digest(const struct user_grant *grant, uint8_t digest[USER_DIGEST_SIZE])
{
	char line[sizeof(*grant) + sizeof("user certificate")];
	const int size =
		snprintf(line, sizeof(line), "user %s certificate%s", grant->right, grant->keys);
	struct users *users = users_create();
	const bool is_valid = users && !users_file_parse(users, line, (size_t)size, &(uint32_t){});

	if (is_valid)
		users_digest(users, digest);
	users_destroy(users);
	return is_valid;
}

bool user_grant_equals(const struct user_grant *one, const struct user_grant *other)
{
	uint8_t digests[2][USER_DIGEST_SIZE];

	return compute_digest(one, digests[0]) && compute_digest(other, digests[1]) &&
	       memcmp(digests[0], digests[1], USER_DIGEST_SIZE) == 0;
}
