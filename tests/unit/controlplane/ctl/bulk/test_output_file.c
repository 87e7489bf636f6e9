/* SPDX-License-Identifier: BSD-3-Clause */
/* An older file stays until the new one is finished. */
#include "controlplane/ctl/bulk/output_file.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns what is at that name afterwards. */
static struct stat write_file(const char *name, const char *text, bool finishes)
{
	struct output_file file;
	struct stat about = { 0 };

	CU_ASSERT_EQUAL_FATAL(output_file_open(&file, name, NULL), 0);
	fputs(text, file.stream);
	fflush(file.stream);
	CU_ASSERT(!finishes || output_file_finish(&file) == 0);
	output_file_close(&file);
	CU_ASSERT_EQUAL(stat(name, &about), 0);
	return about;
}

static void only_a_finished_file_replaces_an_older_one(void)
{
	char folder[] = "/tmp/godwit-output-XXXXXX";

	CU_ASSERT_FATAL(mkdtemp(folder) && chdir(folder) == 0);
	CU_ASSERT_EQUAL(write_file("file", "1", true).st_mode & 0777, 0600);
	CU_ASSERT_EQUAL(write_file("file", "22", false).st_size, 1);
	CU_ASSERT(chmod("file", 0640) == 0 && symlink("file", "link") == 0);
	CU_ASSERT_EQUAL(write_file("link", "333", true).st_mode & 0777, 0640);
	CU_ASSERT_EQUAL(write_file("file", "", false).st_size, 3);
	CU_ASSERT(unlink("file") == 0 && unlink("link") == 0 && rmdir(folder) == 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_a_finished_file_replaces_an_older_one),
		{ NULL, NULL },
	};

	return unit_run("output_file", tests);
}
