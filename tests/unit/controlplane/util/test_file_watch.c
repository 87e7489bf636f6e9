/* SPDX-License-Identifier: BSD-3-Clause */
/* Which changes of a file are reported, and when. */
#include "controlplane/util/file_watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static void append(const char *path, const char *text)
{
	FILE *file = fopen(path, "a");

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(text, file);
	fclose(file);
}

static void expect_one_report(struct file_history *history, const char *path)
{
	CU_ASSERT_FALSE(file_history_look(history, path));
	CU_ASSERT_TRUE(file_history_look(history, path));
	CU_ASSERT_FALSE(file_history_look(history, path));
}

static void a_file_is_reported_when_it_is_steady(void)
{
	struct file_history history;

	append("file", "a");
	file_history_init(&history, "file");
	CU_ASSERT_FALSE(file_history_look(&history, "file"));
	append("file", "b");
	CU_ASSERT_FALSE(file_history_look(&history, "file"));
	append("file", "c");
	expect_one_report(&history, "file");
	unlink("file");
	expect_one_report(&history, "file");
}

/* Kubernetes leaves the link that the node knows as it is, and swaps the next one. */
static void a_swapped_link_is_a_change(void)
{
	struct file_history history;

	append("first", "same");
	append("second", "same");
	CU_ASSERT(symlink("first", "data") == 0 && symlink("data", "token") == 0);
	file_history_init(&history, "token");
	CU_ASSERT(symlink("second", "new") == 0 && rename("new", "data") == 0);
	expect_one_report(&history, "token");
	CU_ASSERT((unlink("first") | unlink("second") | unlink("data") | unlink("token")) == 0);
}

static void the_thread_names_the_file(void)
{
	struct file_watch *watch;
	uint32_t changed = 0;

	CU_ASSERT_FATAL(file_watch_create(&watch, (const char *[]){ "", "other", "file" }, 3) == 0);
	append("file", "a");
	for (uint32_t i = 0; i < 600 && changed == 0; i++) {
		usleep(50000);
		changed = file_watch_take(watch);
	}
	CU_ASSERT_EQUAL(changed, 1u << 2);
	CU_ASSERT_EQUAL(file_watch_take(watch), 0);
	file_watch_destroy(watch);
	unlink("file");
}

static uint32_t ask_for_pending(struct file_watch *watch)
{
	file_watch_ask(watch);
	for (uint32_t i = 0; i < 30000 && !file_watch_has_answered(watch); i++)
		usleep(1000);
	return file_watch_pending(watch);
}

static void a_change_is_pending_at_once_and_until_it_is_taken(void)
{
	struct file_watch *watch;

	CU_ASSERT_FATAL(file_watch_create(&watch, (const char *[]){ "other", "file" }, 2) == 0);
	CU_ASSERT_EQUAL(ask_for_pending(watch), 0);
	append("file", "a");
	for (uint32_t i = 0, taken = 0; i < 600 && taken == 0; i++) {
		CU_ASSERT_EQUAL(ask_for_pending(watch), 1u << 1);
		usleep(50000);
		taken = file_watch_take(watch);
	}
	CU_ASSERT_EQUAL(ask_for_pending(watch), 0);
	file_watch_destroy(watch);
	unlink("file");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_file_is_reported_when_it_is_steady),
		UNIT_TEST(a_swapped_link_is_a_change),
		UNIT_TEST(the_thread_names_the_file),
		UNIT_TEST(a_change_is_pending_at_once_and_until_it_is_taken),
		{ NULL, NULL },
	};
	char folder[] = "/tmp/godwit-watch-XXXXXX";
	int code;

	if (!mkdtemp(folder) || chdir(folder) != 0)
		return 1;
	code = unit_run("file_watch", tests);
	rmdir(folder);
	return code;
}
