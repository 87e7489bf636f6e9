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
/* A user's name has at most this many bytes, which is also the limit of a certificate's common
 * name.
 */
#define USER_NAME_SIZE_MAX 64u
#define USER_PREFIXES_MAX 16u
#define USER_PREFIX_SIZE_MAX 64u
#define USER_DIGEST_SIZE 32u
/* The text of a login, "name secret", has at most this many bytes. */
#define USER_LOGIN_SIZE_MAX 255u

/* Says what a user may do. Each right includes those before it. */
enum user_right {
	USER_READ,
	USER_WRITE,
	USER_ADMIN,
};

enum user_proof_kind {
	/* The client has not logged in. The proof's digest is all zeros. */
	USER_BY_NOTHING,
	/* The client has shown a secret, whose SHA-256 is the proof's digest. */
	USER_BY_SECRET,
	/* The client has shown a certificate. The proof is a hash of its common or alternative
	 * name.
	 */
	USER_BY_CERTIFICATE,
	/* The client has shown a "name password" of tcp.password_file. The proof is its hash.
	 */
	USER_BY_PASSWORD,
};

/* Holds the hash of a client's credential. A session keeps it to find its user again when the users
 * change.
 */
struct user_proof {
	/* This says how the client has logged in, as an enum user_proof_kind. */
	uint8_t kind;
	uint8_t digest[USER_DIGEST_SIZE];
};

struct user {
	struct user_proof proof;
	/* This says what the user may do, as an enum user_right. */
	uint8_t right;
	bool has_all_keys;
	/* The proof is a secret, and a later user of the set has the same name and another secret. */
	bool has_old_secret;
	uint8_t prefix_count;
	/* This is the user's name. It is empty for a user from tcp.password_file. */
	char name[USER_NAME_SIZE_MAX + 1];
	struct user_prefix {
		uint8_t size;
		uint8_t bytes[USER_PREFIX_SIZE_MAX];
	} prefixes[USER_PREFIXES_MAX];
};

/* Holds a set of users. It does not change once it is in use, so any thread may read it. No
 * function on it takes more than microseconds.
 */
struct users {
	/* Whoever publishes the set gives it a serial that differs from 0 and from all earlier
	 * ones.
	 */
	uint64_t serial;
	/* Earlier sets had these users, and this one lacks them. They have only their names and
	 * proofs, and let a node tell its former clients from strangers. NULL: there are none.
	 */
	struct users *removed;
	uint32_t count;
	uint32_t capacity;
	struct user items[] __attribute__((counted_by(capacity)));
};

/* Makes an empty set with room for USERS_MAX. NULL without memory. */
struct users *users_create(void);
/* Returns a copy of the set, to which no user can be added, or NULL without memory. */
struct users *users_copy(const struct users *users);
/* Wipes and frees the set of users. Accepts NULL. */
void users_destroy(struct users *users);

/* Adds a copy of 'user' to the set. If it has a secret, the earlier secrets of its name become old.
 * Returns false if the set is full.
 */
bool users_add(struct users *users, const struct user *user);

/* Fills users->removed with the last USERS_MAX users that were removed, given that 'users' replaces
 * 'before', which may be NULL. Returns false without memory.
 */
[[nodiscard]] bool users_remember_removed(struct users *users, const struct users *before);

/* Hashes a secret, a certificate's common name or a "name password" into a proof for users_find().
 */
struct user_proof user_proof_of(enum user_proof_kind kind, const void *bytes, size_t size);
/* Makes the proof of a certificate's URI or DNS name. It differs from that of every common name. */
struct user_proof user_proof_of_alternative_name(const void *bytes, size_t size);

/* Computes a digest of the set. Sets have the same digest if they give the same rights to the same
 * users of users.file, in any order of lines and prefixes.
 */
void users_digest(const struct users *users, uint8_t digest[USER_DIGEST_SIZE]);

/* Returns the user who has this proof, or NULL. Its time does not depend on how nearly a secret is
 * right.
 */
const struct user *users_find(const struct users *users, const struct user_proof *proof);
/* Returns the removed user who had this proof, or NULL. */
static inline const struct user *users_find_removed(const struct users *users,
						    const struct user_proof *proof)
{
	return users->removed ? users_find(users->removed, proof) : nullptr;
}

/* Returns the user with the proof none, or NULL. Accepts NULL. */
static inline const struct user *users_find_anonymous(const struct users *users)
{
	return users ? users_find(users, &(struct user_proof){ .kind = USER_BY_NOTHING }) : nullptr;
}

/* Returns the user whom 'text' logs in, or NULL. 'text' is a name, the byte 'separator' and a
 * secret. The name "default" fits every secret, because Redis' clients send it for none.
 */
const struct user *users_find_by_secret(const struct users *users, const uint8_t *text, size_t size,
					uint8_t separator);
/* Returns the user whom 'text' logs in, or NULL. 'text' is "name secret" or "name password". */
const struct user *users_find_by_login(const struct users *users, const uint8_t *text, size_t size);

bool user_may_use_key(const struct user *user, enum user_right right, const uint8_t *key,
		      size_t key_size);

/* Returns whether the user has 'right' on every key, as flushes, listings and hot keys require. */
static inline bool user_may_use_all_keys(const struct user *user, enum user_right right)
{
	return user->right >= right && user->has_all_keys;
}

#endif
