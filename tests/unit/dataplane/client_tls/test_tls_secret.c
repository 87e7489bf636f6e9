/* SPDX-License-Identifier: BSD-3-Clause */
/* A login's secret file, as people and their tools write it. */
#include "dataplane/client_tls/tls_secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/client/client_login.h"
#include "dataplane/client_tls/godwit_tls.h"
#include "tests/unit/unit.h"

static char folder[] = "/tmp/test_tls_secret.XXXXXX", path[64];

static void put(const char *text)
{
	FILE *file = fopen(path, "w");

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(text, file);
	fclose(file);
}

static void only_another_secret_is_a_change(void)
{
	static const char *const same[] = { "one", "\ufeffone\r\n", "# the shop\n\n 'one' \n" };
	struct tls_secret secret = {};

	put("one\n");
	CU_ASSERT_FATAL(tls_secret_init_by_file(&secret, path));
	for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
		put(same[i]);
		CU_ASSERT(tls_secret_check(&secret) == 1 && !secret.problem[0]);
	}
	put("two\n");
	tls_secret_begin_fetch(&secret);
	put("three\n");
	CU_ASSERT(tls_secret_check(&secret) == 2 && secret.serial == 1);
	tls_secret_on_ticket(&secret);
	CU_ASSERT_STRING_EQUAL(secret.granted.text, "two");
	CU_ASSERT(tls_secret_check(&secret) == 3 && secret.serial == 2);
	tls_secret_fini(&secret);
}

static void expect_kept(struct tls_secret *secret, const char *problem)
{
	CU_ASSERT_EQUAL(tls_secret_check(secret), 1);
	tls_secret_begin_fetch(secret);
	CU_ASSERT_STRING_EQUAL(secret->sent.text, "one");
	CU_ASSERT(strstr(secret->problem, problem) && !strstr(secret->problem, "hidden"));
}

static void an_unusable_file_leaves_the_last_secret(void)
{
	static char large[SECRET_FILE_SIZE_MAX + 2];
	struct tls_secret secret = {};

	put("one\n");
	CU_ASSERT_FATAL(tls_secret_init_by_file(&secret, path));
	put("");
	expect_kept(&secret, "it is empty");
	put("hidden\rHost: x\n");
	expect_kept(&secret, "a CR without an LF");
	put(memset(large, 'x', sizeof(large) - 1));
	expect_kept(&secret, "more than 16 KiB");
	unlink(path);
	expect_kept(&secret, "No such file");
	CU_ASSERT_EQUAL(mkfifo(path, 0600), 0);
	expect_kept(&secret, "it is a pipe");
	unlink(path);
	tls_secret_fini(&secret);
}

/* The struct of release 0.7.0 ends before secret_file. */
static void a_smaller_login_has_no_file(void)
{
	const struct godwit_login login = { offsetof(struct godwit_login, secret_file), "127.0.0.1",
					    .secret = "one", .secret_file = "/no/such/file" };
	struct godwit_security *security;

	CU_ASSERT_EQUAL(godwit_tls_create(&security, &login), GODWIT_OK);
	godwit_tls_destroy(security);
}

static void a_relative_path_outlasts_a_change_of_directory(void)
{
	const struct godwit_login login = { sizeof(login), .secret_file = "secret" };
	struct godwit_ticket ticket = {};
	struct godwit_security *security;

	put("one\n");
	CU_ASSERT_EQUAL_FATAL(chdir(folder), 0);
	CU_ASSERT_EQUAL_FATAL(godwit_tls_create(&security, &login), GODWIT_OK);
	CU_ASSERT_EQUAL(chdir("/"), 0);
	put("two\n");
	client_login_put_note(&ticket, (struct client_login_note){ .is_check = true });
	security->fetch(security, &ticket);
	CU_ASSERT_EQUAL(client_login_take_note(&ticket).secret_serial, 2);
	godwit_tls_destroy(security);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_another_secret_is_a_change),
		UNIT_TEST(an_unusable_file_leaves_the_last_secret),
		UNIT_TEST(a_smaller_login_has_no_file),
		UNIT_TEST(a_relative_path_outlasts_a_change_of_directory),
		{ NULL, NULL },
	};
	int code;

	if (!mkdtemp(folder))
		return 1;
	snprintf(path, sizeof(path), "%s/secret", folder);
	code = unit_run("tls_secret", tests);
	unlink(path);
	rmdir(folder);
	return code;
}
