/* SPDX-License-Identifier: BSD-3-Clause */
/* The password file of memcached's clients. */
#include "controlplane/config/memcached_users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static struct users *users;

static bool gets_in(const char *login)
{
	return users_find_by_login(users, (const uint8_t *)login, strlen(login)) != NULL;
}

/* Reads a file with 'text'; whether it is good. */
static bool read_text(const char *text, char error[512])
{
	char path[] = "/tmp/godwit-users-XXXXXX";
	int fd = mkstemp(path);
	int result;

	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
	users_destroy(users);
	users = users_create();
	result = memcached_users_read(users, path, 1000, error, 512);
	unlink(path);
	return result == 0;
}

static void reads_names_and_passwords(void)
{
	char error[512];

	CU_ASSERT_FATAL(read_text("# users\nann:secret\n\nbob:with: colon and blank\n", error));
	CU_ASSERT_EQUAL_FATAL(users->count, 2);
	CU_ASSERT(gets_in("ann secret") && gets_in("bob with: colon and blank"));
	CU_ASSERT(!gets_in("ann secre") && !gets_in("bob secret") && !gets_in("default secret"));
	CU_ASSERT(read_text("\ufeffann:gr\u00fc\u00df\r\n", error) &&
		  gets_in("ann gr\u00fc\u00df"));
}

static void refuses_lines_that_were_meant_otherwise(void)
{
	static const char *const rows[][2] = {
		{ "shop: secret\n", "a blank" },
		{ "shop :secret\n", "a blank" },
		{ "shop:secret # web shop\n", "the comment" },
		{ "shop:\"secret\"\n", "quotation marks" },
		{ "shop:${secret}\n", "a variable" },
		{ "shop:$2y$05$secret\n", "a hash" },
	};
	char error[512];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		CU_ASSERT_FALSE(read_text(rows[i][0], error));
		CU_ASSERT(strstr(error, rows[i][1]) && strstr(error, ":1: "));
		CU_ASSERT_PTR_NULL(strstr(error, "secret"));
	}
	CU_ASSERT(read_text("shop:two words#$\nann:$\n", error));
}

static void says_what_is_wrong(void)
{
	static const char *const wrong[] = { "ann\n", ":secret\n", "ann:\n", "a:b\nc\n" };
	char error[512];

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		CU_ASSERT_FALSE(read_text(wrong[i], error));
		CU_ASSERT_PTR_NOT_NULL(strstr(error, i < 3 ? ":1: expected NAME:PASSWORD"
							   : ":2: expected NAME:PASSWORD"));
	}
	CU_ASSERT_FALSE(read_text("a:b\nann:secret\u200b\n", error));
	CU_ASSERT(strstr(error, ":2: the line has a no-break space") && !strstr(error, "secret"));
	CU_ASSERT_FALSE(read_text("ann:secret\rbob:secret\r", error));
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "line 1: the line has a CR without an LF"));
	CU_ASSERT_FALSE(read_text("", error));
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "expected a line NAME:PASSWORD"));
	CU_ASSERT_NOT_EQUAL(memcached_users_read(users, "/nonexistent", 1000, error, 512), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "cannot read /nonexistent"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(reads_names_and_passwords),
		UNIT_TEST(refuses_lines_that_were_meant_otherwise),
		UNIT_TEST(says_what_is_wrong),
		{ NULL, NULL },
	};

	return unit_run("memcached_users", tests);
}
