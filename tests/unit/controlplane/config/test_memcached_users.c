/* SPDX-License-Identifier: BSD-3-Clause */
/* The password file of memcached's clients. */
#include "controlplane/config/memcached_users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static struct world world;
static struct log warnings = { NULL, LOG_LEVEL_WARNING, &world };
static char warned[512]; /* of the last file */

/* Reads a file with 'text'; whether it is good. */
static bool read_text(const char *text, struct front_users *users, char error[512])
{
	char path[] = "/tmp/godwit-users-XXXXXX";
	int fd = mkstemp(path);
	int result;

	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
	world_os_init(&world);
	warned[0] = '\0';
	warnings.stream = fmemopen(warned, sizeof(warned), "w");
	result = memcached_users_read(users, path, 1000, &warnings, error, 512);
	fclose(warnings.stream);
	unlink(path);
	return result == 0;
}

static void reads_names_and_passwords(void)
{
	struct front_users users;
	char error[512];

	CU_ASSERT_FATAL(
		read_text("# users\nann:secret\n\nbob:with: colon and blank\n", &users, error));
	CU_ASSERT_EQUAL_FATAL(users.count, 2);
	CU_ASSERT_EQUAL(users.items[0].size, 10);
	CU_ASSERT_EQUAL(memcmp(users.items[0].text, "ann secret", 10), 0);
	CU_ASSERT_EQUAL(memcmp(users.items[1].text, "bob with: colon and blank", 25), 0);
}

static void warns_of_lines_that_were_meant_otherwise(void)
{
	static const char *const rows[][2] = {
		{ "shop: secret\n", "a blank" },
		{ "shop :secret\n", "a blank" },
		{ "shop:secret # web shop\n", "the comment" },
		{ "shop:\"secret\"\n", "quotation marks" },
		{ "shop:${secret}\n", "a variable" },
		{ "shop:$2y$05$secret\n", "a hash" },
	};
	struct front_users users;
	char error[512];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		CU_ASSERT(read_text(rows[i][0], &users, error));
		CU_ASSERT_EQUAL(users.items[0].size, strlen(rows[i][0]) - 1);
		CU_ASSERT(strstr(warned, rows[i][1]) && strstr(warned, ":1\""));
		CU_ASSERT_PTR_NULL(strstr(warned, "secret"));
	}
	CU_ASSERT(read_text("shop:two words#$\nann:$\n", &users, error));
	CU_ASSERT_STRING_EQUAL(warned, "");
}

static void says_what_is_wrong(void)
{
	static const char *const wrong[] = { "ann\n", ":secret\n", "ann:\n", "a:b\nc\n" };
	struct front_users users;
	char error[512];

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		CU_ASSERT_FALSE(read_text(wrong[i], &users, error));
		CU_ASSERT_PTR_NOT_NULL(strstr(error, i < 3 ? ":1: expected NAME:PASSWORD"
							   : ":2: expected NAME:PASSWORD"));
	}
	CU_ASSERT_FALSE(read_text("", &users, error));
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "expected a line NAME:PASSWORD"));
	CU_ASSERT_NOT_EQUAL(
		memcached_users_read(&users, "/nonexistent", 1000, &warnings, error, 512), 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, "cannot read /nonexistent"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(reads_names_and_passwords),
		UNIT_TEST(warns_of_lines_that_were_meant_otherwise),
		UNIT_TEST(says_what_is_wrong),
		{ NULL, NULL },
	};

	return unit_run("memcached_users", tests);
}
