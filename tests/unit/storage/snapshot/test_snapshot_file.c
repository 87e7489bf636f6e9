/* SPDX-License-Identifier: BSD-3-Clause */
/* Snapshots on a disk: whole or not there, and what can be read of damaged ones. */
#include "storage/snapshot/snapshot_file.h"
#include "storage/snapshot/snapshot_reader.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define SECTIONS 5u
#define CONTENTS 600u

static char folder[] = "/tmp/godwit-unit-XXXXXX";
static char path[64];

static uint32_t count_files(bool removes)
{
	DIR *entries = opendir(folder);
	struct dirent *entry;
	uint32_t count = 0;

	CU_ASSERT_PTR_NOT_NULL_FATAL(entries);
	const int fd = dirfd(entries);

	CU_ASSERT_FATAL(fd >= 0);
	while ((entry = readdir(entries))) {
		if (entry->d_name[0] == '.')
			continue;
		count++;
		if (removes)
			unlinkat(fd, entry->d_name, 0);
	}
	closedir(entries);
	return count;
}

static struct snapshot_file *open_place(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_file *file;

	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&file, path, problem), 0);
	return file;
}

static int append(struct snapshot_file *file, uint32_t kind, uint32_t flags, uint8_t fill,
		  uint32_t size)
{
	uint8_t bytes[SNAPSHOT_ROOM_BEFORE + CONTENTS + SNAPSHOT_ROOM_BEHIND];
	struct snapshot_section section = { .kind = kind, .flags = flags, .size = size };

	memset(bytes, fill, sizeof(bytes));
	return snapshot_file_append(file, &section, bytes + SNAPSHOT_ROOM_BEFORE);
}

static int append_partitions(struct snapshot_file *file, struct snapshot_head *head)
{
	static const struct snapshot_partition rows[] = {
		{ .partition = 1, .epoch = 3, .epoch_last = 3 },
		{ .partition = 2, .epoch = 4, .epoch_last = 4 },
	};
	uint8_t bytes[SNAPSHOT_ROOM_BEFORE + CONTENTS + SNAPSHOT_ROOM_BEHIND];
	struct snapshot_section section = { .kind = SNAPSHOT_PARTITIONS, .count = 2 };

	section.size = snapshot_partitions_write(bytes + SNAPSHOT_ROOM_BEFORE, 8, rows, 2);
	head->partitions_at = snapshot_file_size(file);
	return snapshot_file_append(file, &section, bytes + SNAPSHOT_ROOM_BEFORE);
}

/* Sections whose contents are their numbers, then an optional one of a later release, partitions, and a cluster. */
static int save(struct snapshot_file *file, uint64_t id, struct snapshot_head *head, bool keeps_old)
{
	int result = snapshot_file_begin(file, id, false);

	*head = (struct snapshot_head){ .items = SECTIONS };
	for (uint8_t i = 0; i < SECTIONS && result == 0; i++)
		result = append(file, SNAPSHOT_ITEMS, 0, i, CONTENTS - i);
	if (result == 0)
		result = append(file, 900, 0, 0xff, 7);
	if (result == 0)
		result = append_partitions(file, head);
	if (result == 0)
		result = append(file, SNAPSHOT_CLUSTER, 0, 'c', 9);
	if (result == 0)
		result = snapshot_file_commit(file, head, keeps_old);
	if (result != 0)
		snapshot_file_abort(file);
	return result;
}

struct found {
	enum snapshot_outcome opened;
	enum snapshot_outcome info;
	uint32_t sections;
	uint32_t problems;
	uint64_t id;
	struct snapshot_info about;
};

static void look(struct found *found)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	struct snapshot_reader reader;
	enum snapshot_outcome outcome;

	*found = (struct found){ .opened = snapshot_reader_open(&reader, path) };
	if (found->opened != SNAPSHOT_GOOD && found->opened != SNAPSHOT_DAMAGED)
		return;
	found->id = reader.head.id;
	found->info = snapshot_reader_info(&reader, &found->about);
	while ((outcome = snapshot_reader_next(&reader, &section, &buffer)) != SNAPSHOT_NONE) {
		if (outcome != SNAPSHOT_GOOD) {
			CU_ASSERT_NOT_EQUAL(reader.problem[0], '\0');
			found->problems++;
			continue;
		}
		CU_ASSERT_EQUAL(section.size, CONTENTS - buffer.bytes[0]);
		found->sections++;
	}
	free(buffer.bytes);
	snapshot_reader_close(&reader);
}

static void forget(struct found *found)
{
	snapshot_info_free(&found->about);
}

/* ---- */

static void what_was_saved_is_there(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head;
	struct found found;

	look(&found);
	CU_ASSERT_EQUAL(found.opened, SNAPSHOT_NONE);
	CU_ASSERT_EQUAL(save(file, 77, &head, false), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.opened, SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(found.info, SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(found.id, 77);
	CU_ASSERT_EQUAL(found.sections, SECTIONS);
	CU_ASSERT_EQUAL(found.problems, 0);
	CU_ASSERT_EQUAL(found.about.partition_count, 8);
	CU_ASSERT_EQUAL_FATAL(found.about.row_count, 2);
	CU_ASSERT_EQUAL(found.about.rows[1].epoch, 4);
	CU_ASSERT_EQUAL_FATAL(found.about.cluster_size, 9);
	CU_ASSERT_EQUAL(memcmp(found.about.cluster, "ccccccccc", 9), 0);
	forget(&found);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(true), 1);
}

static void a_failure_leaves_the_old_one(void)
{
	struct snapshot_file *file = open_place();
	struct rlimit limit, before;
	struct snapshot_head head;
	struct found found;

	signal(SIGXFSZ, SIG_IGN);
	CU_ASSERT_EQUAL(save(file, 1, &head, false), 0);
	getrlimit(RLIMIT_FSIZE, &before);
	limit = before;
	for (limit.rlim_cur = 0; limit.rlim_cur < head.size; limit.rlim_cur += 500) {
		struct snapshot_head next;

		setrlimit(RLIMIT_FSIZE, &limit);
		CU_ASSERT_EQUAL(save(file, 2, &next, false), -EFBIG);
		setrlimit(RLIMIT_FSIZE, &before);
		look(&found);
		CU_ASSERT_EQUAL(found.id, 1);
		CU_ASSERT_EQUAL(found.problems, 0);
		forget(&found);
	}
	CU_ASSERT_EQUAL(save(file, 3, &head, false), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.id, 3);
	forget(&found);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(true), 1);
}

/* ---- damage ---- */

static void overwrite(uint64_t at, const void *bytes, size_t size)
{
	int fd = open(path, O_WRONLY);

	CU_ASSERT_EQUAL(pwrite(fd, bytes, size, (off_t)at), (ssize_t)size);
	close(fd);
}

/* Whatever byte is wrong, the rest is found; nothing wrong is returned, which look() asserts. */
static void one_wrong_byte_costs_one_section(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head;
	uint64_t random = 1;

	for (uint32_t i = 0; i < 300; i++) {
		struct found found;
		uint64_t at;

		CU_ASSERT_EQUAL_FATAL(save(file, 5, &head, false), 0);
		at = unit_random(&random) % head.size;
		overwrite(at, "\xa5", 1);
		look(&found);
		CU_ASSERT_TRUE(found.opened == SNAPSHOT_GOOD || at < SNAPSHOT_HEAD_SIZE);
		if (found.opened == SNAPSHOT_FOREIGN)
			continue;
		CU_ASSERT_TRUE(found.sections >= SECTIONS - 1);
		CU_ASSERT_TRUE(found.sections == SECTIONS || found.problems > 0);
		forget(&found);
	}
	snapshot_file_close(file);
	count_files(true);
}

static void a_truncated_one_is_read_up_to_its_end(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head;

	for (uint64_t size = SNAPSHOT_HEAD_SIZE; size < 4000; size += 100) {
		uint64_t span = snapshot_section_span(CONTENTS);
		struct found found;

		CU_ASSERT_EQUAL_FATAL(save(file, 5, &head, false), 0);
		CU_ASSERT_EQUAL(truncate(path, (off_t)size), 0);
		look(&found);
		if (size >= head.size) {
			CU_ASSERT_EQUAL(found.info, SNAPSHOT_GOOD);
		} else {
			CU_ASSERT_EQUAL(found.info, SNAPSHOT_DAMAGED);
			CU_ASSERT_TRUE(found.sections >= (size - SNAPSHOT_HEAD_SIZE) / span ||
				       found.sections == SECTIONS);
		}
		forget(&found);
	}
	snapshot_file_close(file);
	count_files(true);
}

static void what_must_not_be_skipped_is_refused(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head = { 0 };
	struct found found;

	CU_ASSERT_EQUAL(snapshot_file_begin(file, 9, false), 0);
	CU_ASSERT_EQUAL(append_partitions(file, &head), 0);
	CU_ASSERT_EQUAL(append(file, 901, SNAPSHOT_ESSENTIAL, 0, 10), 0);
	CU_ASSERT_EQUAL(snapshot_file_commit(file, &head, false), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.info, SNAPSHOT_TOO_NEW);
	forget(&found);
	snapshot_file_close(file);
	count_files(true);
}

/* ---- changes ---- */

static void changes_are_read_until_one_was_cut_short(void)
{
	static const struct snapshot_change later[] = { { 1, 4 }, { 2, 5 } }, lost[] = { { 2, 0 } };
	struct snapshot_file *file = open_place();
	struct snapshot_head head, other;
	struct stat about;
	struct found found;
	int fd;

	CU_ASSERT_EQUAL(save(file, 5, &head, false), 0);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, later, 2), 0);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, lost, 1), 0);
	look(&found);
	CU_ASSERT_EQUAL_FATAL(found.about.row_count, 1);
	CU_ASSERT_EQUAL(found.about.rows[0].epoch, 3);
	CU_ASSERT_EQUAL(found.about.rows[0].epoch_last, 4);
	forget(&found);
	stat(path, &about);
	CU_ASSERT_EQUAL(truncate(path, about.st_size - 3), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.info, SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(found.about.row_count, 2);
	forget(&found);
	/* the next one takes its place, after a start */
	fd = open(path, O_RDONLY);
	snapshot_file_adopt(file, fd, head.id);
	close(fd);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, lost, 1), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.about.row_count, 1);
	forget(&found);
	CU_ASSERT_EQUAL(save(file, 6, &other, false), 0);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, lost, 1), -ESTALE);
	snapshot_file_close(file);
	count_files(true);
}

/* Larger than any list of changes. */
static void the_last_cluster_that_was_added_is_read(void)
{
	enum { SIZE = 100001 };
	static const struct snapshot_change lost[] = { { 2, 0 } };
	static uint8_t bytes[SNAPSHOT_ROOM_BEFORE + SIZE + SNAPSHOT_ROOM_BEHIND];
	uint8_t *contents = bytes + SNAPSHOT_ROOM_BEFORE;
	struct snapshot_file *file = open_place();
	struct snapshot_head head;
	struct found found;

	CU_ASSERT_EQUAL(save(file, 5, &head, false), 0);
	for (uint8_t i = 1; i <= 3; i++) {
		struct snapshot_section section = { .kind = SNAPSHOT_CLUSTER, .size = SIZE };

		memset(contents, i, SIZE);
		CU_ASSERT_EQUAL(snapshot_file_extend(file, &head, &section, contents), 0);
	}
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, lost, 1), 0);
	look(&found);
	CU_ASSERT_EQUAL(found.about.row_count, 1);
	CU_ASSERT_EQUAL_FATAL(found.about.later_cluster_size, SIZE);
	CU_ASSERT_EQUAL(memcmp(found.about.later_cluster, contents, SIZE), 0);
	CU_ASSERT_NOT_EQUAL(found.about.cluster[0], 3);
	forget(&found);
	snapshot_file_close(file);
	count_files(true);
}

/* ---- the place ---- */

static bool has_rival;
static uint32_t rivals_refused;

/* With 'has_rival', a second node tries to start whenever the first one waits for the disk. */
int fsync(int fd)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_file *rival = NULL;

	if (has_rival)
		rivals_refused += snapshot_file_open(&rival, path, problem) == -EADDRINUSE;
	snapshot_file_close(rival);
	return (int)syscall(SYS_fsync, fd);
}

/* A save waits once for the file, and once for its directory. */
static void a_place_stays_locked_while_a_save_waits_for_the_disk(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head;

	has_rival = true;
	CU_ASSERT_EQUAL(save(file, 5, &head, false), 0);
	has_rival = false;
	CU_ASSERT_EQUAL(rivals_refused, 2);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(true), 1);
}

/* The temporary file is also missing for a moment at the end of each save. */
static void a_place_stays_locked_without_its_temporary_file(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE], name[80];
	struct snapshot_file *file = open_place(), *other;

	snprintf(name, sizeof(name), "%s.tmp", path);
	CU_ASSERT_EQUAL(unlink(name), 0);
	CU_ASSERT_EQUAL(snapshot_file_open(&other, path, problem), -EADDRINUSE);
	snapshot_file_close(other);
	snprintf(name, sizeof(name), "%s2", path);
	CU_ASSERT_EQUAL(snapshot_file_open(&other, name, problem), 0);
	snapshot_file_close(other);
	snapshot_file_close(file);
}

/* A node on another host, or of an earlier release, has only the temporary file locked. */
static void a_locked_temporary_file_keeps_a_node_out(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE], name[80];
	struct snapshot_file *file = open_place();
	int fd;

	snapshot_file_close(file);
	snprintf(name, sizeof(name), "%s.tmp", path);
	fd = open(name, O_RDWR | O_CREAT, 0600);
	CU_ASSERT_EQUAL(flock(fd, LOCK_EX), 0);
	CU_ASSERT_EQUAL(snapshot_file_open(&file, path, problem), -EADDRINUSE);
	snapshot_file_close(file);
	close(fd);
	unlink(name);
}

static void a_place_has_one_user(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_file *file = open_place(), *other;
	struct snapshot_head head;

	CU_ASSERT_EQUAL(snapshot_file_open(&other, path, problem), -EADDRINUSE);
	CU_ASSERT_EQUAL(save(file, 5, &head, false), 0);
	CU_ASSERT_EQUAL(snapshot_file_open(&other, path, problem), -EADDRINUSE);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(snapshot_file_open(&other, path, problem), 0);
	snapshot_file_close(other);
	CU_ASSERT_EQUAL(count_files(true), 1);
}

static void leftovers_are_removed(void)
{
	char leftover[80];
	struct snapshot_file *file;
	struct stat about;
	FILE *text;

	snprintf(leftover, sizeof(leftover), "%s.tmp", path);
	text = fopen(leftover, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(text);
	fputs("half of a snapshot", text);
	fclose(text);
	file = open_place();
	CU_ASSERT_EQUAL(stat(leftover, &about), 0);
	CU_ASSERT_EQUAL(about.st_size, 0);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(false), 0);
}

static void one_that_was_not_used_is_kept(void)
{
	struct snapshot_file *file = open_place();
	struct snapshot_head head;

	CU_ASSERT_EQUAL(save(file, 1, &head, true), 0);
	CU_ASSERT_EQUAL(save(file, 2, &head, true), 0);
	CU_ASSERT_EQUAL(save(file, 3, &head, false), 0);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(true), 2);
}

static void expect_refusal(const char *wrong, int result)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE] = "";
	struct snapshot_file *file;

	CU_ASSERT_EQUAL(snapshot_file_check(wrong, problem), result);
	CU_ASSERT_NOT_EQUAL(problem[0], '\0');
	CU_ASSERT_EQUAL(snapshot_file_open(&file, wrong, problem), result);
	CU_ASSERT_PTR_NULL(file);
}

static void wrong_paths_are_refused(void)
{
	char wrong[80];

	expect_refusal(folder, -EISDIR);
	snprintf(wrong, sizeof(wrong), "%s/", folder);
	expect_refusal(wrong, -EISDIR);
	snprintf(wrong, sizeof(wrong), "%s/missing/node", folder);
	expect_refusal(wrong, -ENOENT);
	snprintf(wrong, sizeof(wrong), "%s/fifo", folder);
	CU_ASSERT_EQUAL(mkfifo(wrong, 0600), 0);
	expect_refusal(wrong, -EINVAL);
	expect_refusal("/dev/null", -EINVAL);
	snprintf(wrong, sizeof(wrong), "%s/circle", folder);
	CU_ASSERT_EQUAL(symlink("circle", wrong), 0);
	expect_refusal(wrong, -ELOOP);
	count_files(true);
}

static void a_link_stays_and_its_target_is_written(void)
{
	char link[80], target[80];
	struct snapshot_file *file;
	struct snapshot_head head;
	struct stat about;

	snprintf(link, sizeof(link), "%s", path);
	snprintf(target, sizeof(target), "%s/target", folder);
	CU_ASSERT_EQUAL(symlink("target", link), 0);
	file = open_place();
	CU_ASSERT_EQUAL(save(file, 1, &head, false), 0);
	CU_ASSERT_EQUAL(lstat(link, &about), 0);
	CU_ASSERT_TRUE(S_ISLNK(about.st_mode));
	CU_ASSERT_EQUAL(lstat(target, &about), 0);
	CU_ASSERT_TRUE(S_ISREG(about.st_mode));
	CU_ASSERT_EQUAL(about.st_mode & 0777, 0600);
	snapshot_file_close(file);
	CU_ASSERT_EQUAL(count_files(true), 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_was_saved_is_there),
		UNIT_TEST(a_failure_leaves_the_old_one),
		UNIT_TEST(one_wrong_byte_costs_one_section),
		UNIT_TEST(a_truncated_one_is_read_up_to_its_end),
		UNIT_TEST(what_must_not_be_skipped_is_refused),
		UNIT_TEST(changes_are_read_until_one_was_cut_short),
		UNIT_TEST(the_last_cluster_that_was_added_is_read),
		UNIT_TEST(a_place_has_one_user),
		UNIT_TEST(a_place_stays_locked_without_its_temporary_file),
		UNIT_TEST(a_locked_temporary_file_keeps_a_node_out),
		UNIT_TEST(a_place_stays_locked_while_a_save_waits_for_the_disk),
		UNIT_TEST(leftovers_are_removed),
		UNIT_TEST(one_that_was_not_used_is_kept),
		UNIT_TEST(wrong_paths_are_refused),
		UNIT_TEST(a_link_stays_and_its_target_is_written),
		{ NULL, NULL },
	};
	int code;

	if (!mkdtemp(folder)) {
		perror(folder);
		return EXIT_FAILURE;
	}
	snprintf(path, sizeof(path), "%s/node", folder);
	code = unit_run("storage_snapshot_file", tests);
	return rmdir(folder) == 0 ? code : EXIT_FAILURE;
}
