/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests which removed users a set remembers. */
#include "dataplane/access/access_users.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/unit.h"

static struct user user_of(const char *name, const char *secret)
{
	struct user user = { .proof = user_proof_of(USER_BY_SECRET, secret, strlen(secret)),
			     .right = USER_ADMIN,
			     .has_all_keys = true };

	snprintf(user.name, sizeof(user.name), "%s", name);
	return user;
}

/* Replaces '*users' by a copy of a set that has only 'user', since the workers get such copies. */
static void replace(struct users **users, struct user user)
{
	struct users *next = users_create();

	CU_ASSERT_FATAL(next && users_add(next, &user) && users_remember_removed(next, *users));
	users_destroy(*users);
	*users = users_copy(next);
	users_destroy(next);
}

static const struct user *find_removed(const struct users *users, const char *secret)
{
	const struct user user = user_of("", secret);

	return users_find_removed(users, &user.proof);
}

static void a_removed_secret_is_remembered_until_it_returns(void)
{
	struct users *users = nullptr;
	const struct user *removed;

	replace(&users, user_of("app", "one"));
	CU_ASSERT_PTR_NULL(find_removed(users, "one"));
	replace(&users, user_of("app", "two"));
	replace(&users, user_of("app", "two"));
	removed = find_removed(users, "one");
	CU_ASSERT_FATAL(removed != nullptr);
	CU_ASSERT_STRING_EQUAL(removed->name, "app");
	CU_ASSERT_FALSE(user_may_use_key(removed, USER_READ, (const uint8_t *)"key", 3));
	CU_ASSERT_PTR_NULL(users_find(users, &removed->proof));
	CU_ASSERT_PTR_NULL(find_removed(users, "two"));
	replace(&users, user_of("app", "one"));
	CU_ASSERT_PTR_NULL(find_removed(users, "one"));
	replace(&users, user_of("renamed", "one"));
	CU_ASSERT_PTR_NOT_NULL(find_removed(users, "one"));
	users_destroy(users);
}

static void the_proof_of_strangers_is_not_remembered(void)
{
	const struct user anybody = { .name = "anybody" };
	struct users *users = nullptr;

	replace(&users, anybody);
	replace(&users, user_of("app", "one"));
	CU_ASSERT_PTR_NULL(users_find_removed(users, &anybody.proof));
	users_destroy(users);
}

static void the_oldest_removals_are_forgotten(void)
{
	struct users *users = nullptr;
	char secret[16];

	for (uint32_t i = 0; i <= USERS_MAX + 1; i++) {
		snprintf(secret, sizeof(secret), "%u", i);
		replace(&users, user_of("app", secret));
	}
	CU_ASSERT_PTR_NULL(find_removed(users, "0"));
	CU_ASSERT_PTR_NOT_NULL(find_removed(users, "1"));
	CU_ASSERT_EQUAL(users->removed->count, USERS_MAX);
	users_destroy(users);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_removed_secret_is_remembered_until_it_returns),
		UNIT_TEST(the_proof_of_strangers_is_not_remembered),
		UNIT_TEST(the_oldest_removals_are_forgotten),
		{ NULL, NULL },
	};

	return unit_run("access_users", tests);
}
