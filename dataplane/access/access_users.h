/* SPDX-License-Identifier: BSD-3-Clause */
/* Who may do what: users, their proofs, and their rights. It knows no protocol, no file and no
 * clock.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_USERS_H
#define DATAPLANE_ACCESS_ACCESS_USERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define USERS_MAX 256u
/* This is also the limit of a certificate's common name. */
#define USER_NAME_SIZE_MAX 64u
#define USER_PREFIXES_MAX 16u
#define USER_PREFIX_SIZE_MAX 64u
#define USER_DIGEST_SIZE 32u
/* Bytes of "name secret". */
#define USER_LOGIN_SIZE_MAX 255u

/* Each includes those before it. */
enum user_right {
	USER_READ,
	USER_WRITE,
	USER_ADMIN,
};

enum user_proof_kind {
	/* This is the user of all who have not logged in; the digest is zeros. */
	USER_BY_NOTHING,
	/* The digest is the SHA-256 of the secret. */
	USER_BY_SECRET,
	/* The digest is that of the common name, or of an alternative name. */
	USER_BY_CERTIFICATE,
	/* The digest is that of "name password", from memcached.password_file. */
	USER_BY_PASSWORD,
};

/* What a client has shown. A session keeps it, and finds its user by it in each new set of users.
 */
struct user_proof {
	/* This is an enum user_proof_kind. */
	uint8_t kind;
	uint8_t digest[USER_DIGEST_SIZE];
};

struct user {
	struct user_proof proof;
	/* This is an enum user_right. */
	uint8_t right;
	bool has_all_keys;
	uint8_t prefix_count;
	/* The name is empty for USER_BY_PASSWORD. */
	char name[USER_NAME_SIZE_MAX + 1];
	struct user_prefix {
		uint8_t size;
		uint8_t bytes[USER_PREFIX_SIZE_MAX];
	} prefixes[USER_PREFIXES_MAX];
};

/* Thread safety: a set does not change once it is in use, so any thread may read it. Nothing here
 * takes more than microseconds.
 */
struct users {
	/* Whoever publishes the set gives it a serial that differs from 0 and from all earlier
	 * ones.
	 */
	uint64_t serial;
	uint32_t count;
	uint32_t capacity;
	struct user items[];
};

/* Makes an empty set with room for USERS_MAX. NULL without memory. */
struct users *users_create(void);
/* Makes a copy that has no room for more. NULL without memory. */
struct users *users_copy(const struct users *users);
/* Accepts NULL. */
void users_destroy(struct users *users);

/* Copies the user. False: the set is full. */
bool users_add(struct users *users, const struct user *user);

/* Makes the proof of a secret, a common name or a "name password". */
struct user_proof user_proof_of(enum user_proof_kind kind, const void *bytes, size_t size);
/* Makes the proof of a certificate's URI or DNS name. It differs from that of every common name. */
struct user_proof user_proof_of_alternative_name(const void *bytes, size_t size);

/* Sets have the same digest if they give the same rights to the same users of users.file, in any
 * order of lines and prefixes.
 */
void users_digest(const struct users *users, uint8_t digest[USER_DIGEST_SIZE]);

/* These return NULL if there is no such user. Their time does not depend on how nearly a secret is
 * right.
 */
const struct user *users_find(const struct users *users, const struct user_proof *proof);
/* 'text' is a name, the byte 'separator' and a secret. The name "default" fits every secret,
 * because Redis' clients send it for none.
 */
const struct user *users_find_by_secret(const struct users *users, const uint8_t *text, size_t size,
					uint8_t separator);
/* 'text' is "name secret" or "name password". */
const struct user *users_find_by_login(const struct users *users, const uint8_t *text, size_t size);

bool user_may_use_key(const struct user *user, enum user_right right, const uint8_t *key,
		      size_t key_size);

/* For what reaches or reveals keys without naming them: flushes, listings and hot keys. */
static inline bool user_may_use_all_keys(const struct user *user, enum user_right right)
{
	return user->right >= right && user->has_all_keys;
}

#endif
