/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds what a users.file grants to a name, so that a second secret gets the same. */
#ifndef CONTROLPLANE_CTL_SETUP_USER_GRANT_H
#define CONTROLPLANE_CTL_SETUP_USER_GRANT_H

#include "controlplane/util/secret_file.h"

/* These are the right and the keys of a user's line, as the file spells them. */
struct user_grant {
	char right[sizeof("admin")];
	/* Each prefix, or the *, follows a blank. */
	char keys[SECRET_FILE_SIZE_MAX];
};

/* Finds the last line of 'name' in the text of a users.file. Returns false if there is none. */
[[nodiscard]] bool user_grant_find(struct user_grant *grant, const char *text, size_t size,
				   const char *name);

/* Returns whether both give the same right to the same keys, in any order and spelling. Returns
 * false if one is malformed.
 */
[[nodiscard]] bool user_grant_equals(const struct user_grant *one, const struct user_grant *other);

#endif
