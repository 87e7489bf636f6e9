/* SPDX-License-Identifier: BSD-3-Clause */
/* The file of users, and what its users may do over HTTP. */
#include "controlplane/config/users_file.h"

#include <string.h>

#include "controlplane/admin/http/admin_access.h"
#include "tests/unit/unit.h"

/* The proofs of the secret "secret", and of an empty one. */
#define SECRET " sha256:2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b "
#define EMPTY " sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855 "

static struct users *users;
static uint32_t line;

static const char *parse(const char *text)
{
	users_destroy(users);
	users = users_create();
	return users_file_parse(users, text, strlen(text), &line);
}

static const struct user *log_in(const char *text)
{
	return users_find_by_login(users, (const uint8_t *)text, strlen(text));
}

static bool may(const struct user *user, enum user_right right, const char *key)
{
	return user_may_use_key(user, right, (const uint8_t *)key, strlen(key));
}

static void lines_become_users(void)
{
	const struct user *ann;
	const char *problem;

	CU_ASSERT_PTR_NULL_FATAL(
		parse("# all\r\nann\twrite" SECRET "a: b%20%2a\r\n\nbob read certificate\n"));
	ann = log_in("ann secret");
	CU_ASSERT_PTR_NOT_NULL_FATAL(ann);
	CU_ASSERT(may(ann, USER_WRITE, "a:1") && may(ann, USER_READ, "b *"));
	CU_ASSERT(!may(ann, USER_READ, "a") && !may(ann, USER_READ, "ba:") &&
		  !may(ann, USER_ADMIN, "a:"));
	CU_ASSERT(!may(&users->items[1], USER_READ, "a:") &&
		  !user_may_use_all_keys(ann, USER_READ));
	problem = parse("bob read certificate a:\u00a0b:");
	CU_ASSERT(problem && strstr(problem, "no-break space"));
	problem = parse("bob\u00a0read certificate");
	CU_ASSERT(problem && strstr(problem, "no-break space"));
	CU_ASSERT_PTR_NULL_FATAL(parse("# Bob\u2019s\nbob read certificate \u00fc: %C2%A0"));
	CU_ASSERT(may(users->items, USER_READ, "\u00fc:1") &&
		  may(users->items, USER_READ, "\u00a0"));
}

static void each_byte_of_a_prefix_counts(void)
{
	char key[] = "customers:7";

	CU_ASSERT_PTR_NULL_FATAL(parse("ann read" SECRET "customers:"));
	for (size_t i = 0; i < strlen(key); i++) {
		key[i] ^= 1;
		CU_ASSERT_EQUAL(may(users->items, USER_READ, key), i >= strlen("customers:"));
		key[i] ^= 1;
	}
}

static void only_the_secret_gets_in(void)
{
	CU_ASSERT_PTR_NULL_FATAL(
		parse("ann read" SECRET "*\nbob read certificate *\nall read none *"));
	CU_ASSERT(log_in("ann secret") && log_in("default secret"));
	CU_ASSERT(!log_in("ann secrets") && !log_in("bob secret") && !log_in("secret") &&
		  !log_in("all "));
	/* The digest of a certificate's user is that of a name, which is no secret. */
	CU_ASSERT(!log_in("bob bob") && !log_in("bob"));
}

static void mistakes_are_named(void)
{
	static const char *const rows[][2] = {
		{ "ann:secret", "NAME RIGHT PROOF" },
		{ "ann", "read, write or admin" },
		{ "ann read hunter2 *", "sha256:" },
		{ "ann read sha256:2bb8 *", "sha256:" },
		{ "ann read" EMPTY "*", "empty secret" },
		{ "ann admin none *", "an admin needs" },
		{ "ann admin" SECRET "a:", "all keys" },
		{ "ann read" SECRET "a:*", "no pattern" },
		{ "ann read" SECRET "* a:", "end of the line" },
		{ "ann read" SECRET "a:,b:", "commas" },
		{ "ann read" SECRET "a: # shop", "comment" },
		{ "ann read" SECRET "a%2", "two hexadecimal" },
		{ "ann read" SECRET "%ff", "%FF" },
		{ "ann read" SECRET "a b c d e f g h i j k l m n o p q", "16 prefixes" },
		{ "ann read none"
		  " a234567890123456789012345678901234567890123456789012345678901234x",
		  "64 bytes" },
		{ "# nobody", "at least one" },
		{ "ann read" SECRET "\nbob write" SECRET "*", "same secret" },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const char *problem = parse(rows[i][0]);

		CU_ASSERT(problem && strstr(problem, rows[i][1]));
	}
	CU_ASSERT_EQUAL(line, 2);
}

/* The status with which the request is refused; 0 = it is not. */
static int refusal_of(const char *authorization, enum admin_method method, const char *path)
{
	const struct admin_call call = { .method = method,
					 .is_method_known = true,
					 .path = path,
					 .authorization = authorization };
	struct admin_reply reply = { 0 };
	struct event_base *base = event_base_new();
	struct admin_http *http;
	char error[256];

	CU_ASSERT_FATAL(admin_http_create(&http, base,
					  &(struct admin_http_options){ .token_file = "" }, error,
					  sizeof(error)) == 0);
	admin_http_set_users(http, users);
	admin_http_call(http, &call, &reply);
	admin_http_destroy(http);
	event_base_free(base);
	json_decref(reply.json);
	return reply.status == 404 ? 0 : reply.status; /* this server has no routes */
}

static void http_needs_a_secret(void)
{
	CU_ASSERT_PTR_NULL_FATAL(parse("ann read" SECRET "\nall write none *"));
	CU_ASSERT_EQUAL(refusal_of("Bearer secret", ADMIN_GET, "/metrics"), 0);
	CU_ASSERT_EQUAL(refusal_of("Basic YW5uOnNlY3JldA==", ADMIN_GET, "/metrics"), 0);
	CU_ASSERT_EQUAL(refusal_of("Basic Ym9iOnNlY3JldA==", ADMIN_GET, "/metrics"), 401); /* bob */
	CU_ASSERT_EQUAL(refusal_of("Bearer ", ADMIN_GET, "/metrics"), 401);
	CU_ASSERT_EQUAL(refusal_of(NULL, ADMIN_GET, "/metrics"), 401);
	CU_ASSERT_EQUAL(refusal_of(NULL, ADMIN_GET, "/v1/health"), 0);
	CU_ASSERT_EQUAL(refusal_of(NULL, ADMIN_GET, "/v1/live"), 0);
	CU_ASSERT_EQUAL(refusal_of(NULL, ADMIN_GET, "/v1/ready"), 0);
}

static void http_keeps_to_the_rights(void)
{
	static const char *const files[] = { "a read" SECRET,
					     "a write" SECRET "a:", "a read" SECRET "*",
					     "a write" SECRET "*", "a admin" SECRET "*" };
	static const struct {
		enum admin_method method;
		const char *path;
		const char *allowed; /* for each of the files */
	} rows[] = {
		{ ADMIN_GET, "/metrics", "yyyyy" },
		{ ADMIN_GET, "/v1/items/a:1", "-yyyy" },
		{ ADMIN_GET, "/v1/items/b", "--yyy" },
		{ ADMIN_PUT, "/v1/items/a:1", "-y-yy" },
		{ ADMIN_DELETE, "/v1/items/b", "---yy" },
		{ ADMIN_GET, "/v1/keys", "--yyy" },
		{ ADMIN_GET, "/v1/hot", "--yyy" },
		{ ADMIN_GET, "/v1/cluster", "--yyy" },
		{ ADMIN_POST, "/v1/flush", "---yy" },
		{ ADMIN_POST, "/v1/cluster/restore-notice", "---yy" },
		{ ADMIN_POST, "/v1/cluster/restore-room", "---yy" },
		{ ADMIN_POST, "/v1/cluster/leave", "----y" },
	};

	for (size_t file = 0; file < sizeof(files) / sizeof(files[0]); file++) {
		CU_ASSERT_PTR_NULL_FATAL(parse(files[file]));
		for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
			CU_ASSERT_EQUAL(refusal_of("Bearer secret", rows[i].method, rows[i].path),
					rows[i].allowed[file] == 'y' ? 0 : 403);
	}
}

static void none_is_refused_beside_passwords(void)
{
	static const char text[] = "all write none *";
	const struct user user = { .proof = user_proof_of(USER_BY_PASSWORD, "old word", 8) };

	users_destroy(users);
	users = users_create();
	CU_ASSERT_FATAL(users && users_add(users, &user));
	CU_ASSERT_PTR_NOT_NULL(users_file_parse(users, text, strlen(text), &line));
	CU_ASSERT_EQUAL(users->count, 1);
}

static void a_secret_is_old_if_its_name_has_a_later_one(void)
{
	struct users *own = users_create();
	char text[512];

	snprintf(text, sizeof(text),
		 "ann read sha256:%064d\nbob read sha256:%064d\nann read sha256:%064d\nann read "
		 "certificate",
		 1, 2, 3);
	CU_ASSERT_PTR_NULL_FATAL(users_file_parse(own, text, strlen(text), &line));
	for (uint32_t i = 0; i < own->count; i++)
		CU_ASSERT_EQUAL(own->items[i].has_old_secret, i == 0);
	users_destroy(own);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(none_is_refused_beside_passwords),
		UNIT_TEST(lines_become_users),
		UNIT_TEST(each_byte_of_a_prefix_counts),
		UNIT_TEST(only_the_secret_gets_in),
		UNIT_TEST(mistakes_are_named),
		UNIT_TEST(http_needs_a_secret),
		UNIT_TEST(http_keeps_to_the_rights),
		UNIT_TEST(a_secret_is_old_if_its_name_has_a_later_one),
		{ NULL, NULL },
	};

	return unit_run("users_file", tests);
}
