/* SPDX-License-Identifier: BSD-3-Clause */
/* A file has exactly what was appended, with and without the page cache. */
#include "storage/snapshot/file_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define MB ((size_t)1 << 20)

/* Appends 'size' bytes in steps, and compares the file with them unless that fails. */
static int write_and_compare(size_t size, size_t step, bool stays_cached)
{
	uint8_t *bytes = malloc(2 * size + 1);
	struct file_writer writer;
	FILE *file = tmpfile();
	uint64_t random = size;
	int result = 0;

	if (!bytes || !file)
		abort();
	for (size_t i = 0; i < size; i++)
		bytes[i] = (uint8_t)unit_random(&random);
	file_writer_begin(&writer, fileno(file), stays_cached);
	for (size_t at = 0; at < size && result == 0; at += step)
		result = file_writer_append(&writer, bytes + at,
					    size - at < step ? size - at : step);
	if (result == 0)
		result = file_writer_finish(&writer);
	file_writer_abort(&writer);
	CU_ASSERT_FALSE(fcntl(fileno(file), F_GETFL) & O_DIRECT);
	if (result == 0) {
		CU_ASSERT_EQUAL(pread(fileno(file), bytes + size, size + 1, 0), (ssize_t)size);
		CU_ASSERT_EQUAL(memcmp(bytes, bytes + size, size), 0);
	}
	fclose(file);
	free(bytes);
	return result;
}

static void sizes_need_not_fit_chunks(void)
{
	static const size_t sizes[] = { 0, 1, MB - 1, MB, MB + 1, 3 * MB + 77 };

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		CU_ASSERT_EQUAL(write_and_compare(sizes[i], 65000, false), 0);
		CU_ASSERT_EQUAL(write_and_compare(sizes[i], 5 * MB / 2, false), 0);
		CU_ASSERT_EQUAL(write_and_compare(sizes[i], 65000, true), 0);
	}
}

/* The kernel cuts a chunk at the limit, and then refuses it as not aligned. */
static void the_true_error_is_told(void)
{
	struct rlimit before;

	signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &before);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ MB + 1001, before.rlim_max });
	CU_ASSERT_EQUAL(write_and_compare(3 * MB, 65000, false), -EFBIG);
	CU_ASSERT_EQUAL(write_and_compare(MB + 2000, 65000, false), -EFBIG);
	setrlimit(RLIMIT_FSIZE, &before);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(sizes_need_not_fit_chunks),
		UNIT_TEST(the_true_error_is_told),
		{ NULL, NULL },
	};

	return unit_run("file_writer", tests);
}
