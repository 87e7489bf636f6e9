/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds users by their proofs, and checks their rights. A set is small, so it is searched from its
 * beginning to its end.
 */
#include "dataplane/access/access_users.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define ANY_NAME "default"

static size_t size_of(uint32_t count)
{
	return sizeof(struct users) + count * sizeof(struct user);
}

struct users *users_create(void)
{
	struct users *users = calloc(1, size_of(USERS_MAX));

	if (users)
		users->capacity = USERS_MAX;
	return users;
}

struct users *users_copy(const struct users *users)
{
	struct users *copy = malloc(size_of(users->count));

	if (!copy)
		return NULL;
	memcpy(copy, users, size_of(users->count));
	copy->capacity = copy->count;
	copy->removed = users->removed ? users_copy(users->removed) : nullptr;
	if (copy->removed || !users->removed)
		return copy;
	users_destroy(copy);
	return nullptr;
}

void users_destroy(struct users *users)
{
	if (!users)
		return;
	users_destroy(users->removed);
	explicit_bzero(users, size_of(users->count));
	free(users);
}

bool users_add(struct users *users, const struct user *user)
{
	if (users->count == users->capacity)
		return false;
	for (struct user *former = users->items; former < users->items + users->count; former++) {
		if (user->proof.kind == USER_BY_SECRET && former->proof.kind == USER_BY_SECRET &&
		    strcmp(former->name, user->name) == 0)
			former->has_old_secret = true;
	}
	users->items[users->count++] = *user;
	return true;
}

/* Adds the users of 'former' that 'users' lacks to 'removed'. The user with the proof none is left
 * out, because every stranger has that proof.
 */
static void add_removed(struct users *removed, const struct users *former,
			const struct users *users)
{
	for (uint32_t i = 0; former && i < former->count; i++) {
		const struct user *user = &former->items[i];
		const struct user *present = users_find(users, &user->proof);
		struct user trace = { .proof = user->proof };

		if (user->proof.kind == USER_BY_NOTHING ||
		    (present && strcmp(present->name, user->name) == 0) ||
		    users_find(removed, &user->proof))
			continue;
		memcpy(trace.name, user->name, sizeof(trace.name));
		users_add(removed, &trace);
	}
}

bool users_remember_removed(struct users *users, const struct users *before)
{
	assert(!users->removed);
	if (!before)
		return true;
	users->removed = users_create();
	if (!users->removed)
		return false;
	add_removed(users->removed, before, users);
	add_removed(users->removed, before->removed, users);
	return true;
}

struct user_proof user_proof_of(enum user_proof_kind kind, const void *bytes, size_t size)
{
	struct user_proof proof = { .kind = (uint8_t)kind };

	crypto_hash_sha256(proof.digest, bytes, size);
	return proof;
}

/* Returns the proof for a certificate's URI or DNS name. The byte 0xff keeps it apart from all
 * common names, which are UTF-8 and never have that byte.
 */
struct user_proof user_proof_of_alternative_name(const void *bytes, size_t size)
{
	uint8_t marked[1 + USER_DIGEST_SIZE] = { 0xff };

	crypto_hash_sha256(marked + 1, bytes, size);
	return user_proof_of(USER_BY_CERTIFICATE, marked, sizeof(marked));
}

/* Adds a hash of the user, its right and one key prefix to 'sum'. Members of different releases
 * compare the sum, so the hashed bytes must not change.
 */
static void add_grant(uint8_t sum[USER_DIGEST_SIZE], const struct user *user, const uint8_t *prefix,
		      size_t prefix_size)
{
	const uint8_t head[] = { user->proof.kind, user->right, user->has_all_keys };
	uint8_t digest[USER_DIGEST_SIZE];
	crypto_hash_sha256_state state;

	crypto_hash_sha256_init(&state);
	crypto_hash_sha256_update(&state, head, sizeof(head));
	crypto_hash_sha256_update(&state, user->proof.digest, USER_DIGEST_SIZE);
	crypto_hash_sha256_update(&state, (const uint8_t *)user->name, strlen(user->name) + 1);
	crypto_hash_sha256_update(&state, prefix, prefix_size);
	crypto_hash_sha256_final(&state, digest);
	sodium_add(sum, digest, USER_DIGEST_SIZE);
}

void users_digest(const struct users *users, uint8_t digest[USER_DIGEST_SIZE])
{
	memset(digest, 0, USER_DIGEST_SIZE);
	for (const struct user *user = users->items; user < users->items + users->count; user++) {
		if (user->proof.kind == USER_BY_PASSWORD)
			continue;
		add_grant(digest, user, (const uint8_t *)"", 0);
		for (uint32_t i = 0; i < user->prefix_count; i++)
			add_grant(digest, user, user->prefixes[i].bytes, user->prefixes[i].size);
	}
}

const struct user *users_find(const struct users *users, const struct user_proof *proof)
{
	const struct user *found = NULL;

	for (const struct user *user = users->items; user < users->items + users->count; user++) {
		if (user->proof.kind == proof->kind &&
		    crypto_verify_32(user->proof.digest, proof->digest) == 0)
			found = user;
	}
	return found;
}

static bool is_text(const uint8_t *bytes, size_t size, const char *text)
{
	return size == strlen(text) && memcmp(bytes, text, size) == 0;
}

const struct user *users_find_by_secret(const struct users *users, const uint8_t *text, size_t size,
					uint8_t separator)
{
	const uint8_t *name_end = memchr(text, separator, size);
	struct user_proof proof;
	const struct user *user;
	size_t name_size;

	if (!name_end)
		return NULL;
	name_size = (size_t)(name_end - text);
	proof = user_proof_of(USER_BY_SECRET, name_end + 1, size - name_size - 1);
	user = users_find(users, &proof);
	if (user && (is_text(text, name_size, user->name) || is_text(text, name_size, ANY_NAME)))
		return user;
	return NULL;
}

const struct user *users_find_by_login(const struct users *users, const uint8_t *text, size_t size)
{
	struct user_proof proof;
	const struct user *user;

	if (size == 0 || size > USER_LOGIN_SIZE_MAX)
		return NULL;
	user = users_find_by_secret(users, text, size, ' ');
	proof = user_proof_of(USER_BY_PASSWORD, text, size);
	return user ? user : users_find(users, &proof);
}

/* Returns whether the key begins with 'prefix'. Prefixes are short, so inline loops beat a library
 * call.
 */
static bool has_prefix(const uint8_t *key, size_t key_size, const struct user_prefix *prefix)
{
	size_t at = 0;

	if (key_size < prefix->size)
		return false;
	while (at + sizeof(uint32_t) <= prefix->size &&
	       memcmp(key + at, prefix->bytes + at, sizeof(uint32_t)) == 0)
		at += sizeof(uint32_t);
	while (at < prefix->size && key[at] == prefix->bytes[at])
		at++;
	return at == prefix->size;
}

bool user_may_use_key(const struct user *user, enum user_right right, const uint8_t *key,
		      size_t key_size)
{
	if (user->right < right)
		return false;
	for (uint32_t i = 0; i < user->prefix_count; i++) {
		const struct user_prefix *prefix = &user->prefixes[i];

		if (has_prefix(key, key_size, prefix))
			return true;
	}
	return user->has_all_keys;
}
