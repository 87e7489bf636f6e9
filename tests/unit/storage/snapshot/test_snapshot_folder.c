/* SPDX-License-Identifier: BSD-3-Clause */
/* Somebody disturbs the folder at each step of a load, a save and a stop. No file of theirs is lost or changed, and a save that succeeds is there. */
#include "storage/snapshot/snapshot_file.h"
#include "storage/snapshot/snapshot_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define SEEDS 400u
#define FILE_SIZE_MAX 2048u
#define THEIRS_MAX 64u
#define PATH "data/node"
#define TEMPORARY "data/node.tmp"

/* A file that must be somewhere in the end, byte for byte. */
struct theirs {
	size_t size;
	uint8_t bytes[FILE_SIZE_MAX];
	bool is_found;
};

static struct {
	char top[32];
	uint64_t random;
	uint32_t percent; /* of the steps are disturbed */
	uint32_t names;
	uint32_t disturbances;
	int sync_error;
	uint32_t count;
	struct theirs theirs[THEIRS_MAX];
} run = { .top = "/tmp/godwit-unit-XXXXXX" };

static uint32_t below(uint32_t limit)
{
	return (uint32_t)(unit_random(&run.random) % limit);
}

static size_t read_file(const char *path, uint8_t *bytes)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK);
	ssize_t got = fd < 0 ? 0 : read(fd, bytes, FILE_SIZE_MAX);

	if (fd >= 0)
		close(fd);
	return got < 0 ? 0 : (size_t)got;
}

static bool write_file(const char *path, const uint8_t *bytes, size_t size)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK, 0600);
	bool is_ok = fd >= 0 && write(fd, bytes, size) == (ssize_t)size;

	if (fd >= 0)
		close(fd);
	return is_ok;
}

static const char *new_name(void)
{
	static char name[32];

	snprintf(name, sizeof(name), "other-%u", run.names++);
	return name;
}

/* ---- what others do ---- */

static void cherish(const char *path)
{
	struct theirs *theirs = &run.theirs[run.count];

	CU_ASSERT_FATAL(run.count < THEIRS_MAX);
	*theirs = (struct theirs){ 0 };
	theirs->size = read_file(path, theirs->bytes);
	run.count += theirs->size > 0;
}

/* All have the same date, so that their names collide. */
static const char *make_backup(void)
{
	const struct snapshot_head head = { .id = unit_random(&run.random),
					    .head_size = SNAPSHOT_HEAD_SIZE,
					    .partitions_at = SNAPSHOT_HEAD_SIZE,
					    .size = 4 * SNAPSHOT_HEAD_SIZE };
	const struct timespec times[2] = { { 1000, 0 }, { 1000, 0 } };
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	const char *name = new_name();

	snapshot_head_write(bytes, &head);
	CU_ASSERT_TRUE(write_file(name, bytes, sizeof(bytes)));
	utimensat(AT_FDCWD, name, times, 0);
	cherish(name);
	return name;
}

/* Those who disturb destroy nothing of their own, either. */
static void move_away(const char *path)
{
	rename(path, new_name());
}

static void replace_by_copy(const char *path)
{
	uint8_t bytes[FILE_SIZE_MAX];
	size_t size = read_file(path, bytes);

	move_away(path);
	write_file(path, bytes, size);
}

static void replace_by_backup(const char *path)
{
	move_away(path);
	CU_ASSERT_EQUAL(rename(make_backup(), path), 0);
}

static void replace_by_link(const char *path)
{
	char target[40];

	move_away(path);
	snprintf(target, sizeof(target), "../%s", make_backup());
	CU_ASSERT_EQUAL(symlink(target, path), 0);
}

static void replace_by_hard_link(const char *path)
{
	move_away(path);
	CU_ASSERT_EQUAL(link(make_backup(), path), 0);
}

static void replace_by_no_file(const char *path)
{
	move_away(path);
	CU_ASSERT_EQUAL(below(2) ? mkdir(path, 0700) : mkfifo(path, 0600), 0);
}

static void back_up_by_link(const char *path)
{
	const char *name = new_name();

	if (link(path, name) == 0 && strcmp(path, PATH) == 0)
		cherish(name);
}

static void swap_folder(const char *path)
{
	move_away("data");
	CU_ASSERT_EQUAL(mkdir("data", 0700), 0);
	if (below(2))
		replace_by_backup(path);
}

static void change_mode(const char *path)
{
	struct stat about;

	if (lstat(path, &about) == 0 && S_ISREG(about.st_mode))
		chmod(path, 0400 | below(0400));
}

/* As `cp -a` of an older state of the folder does. */
static void empty_temporary(const char *path)
{
	uint8_t bytes[FILE_SIZE_MAX];
	size_t size = read_file(TEMPORARY, bytes);

	(void)path;
	for (uint32_t i = 0; i < run.count; i++) {
		if (run.theirs[i].size == size && memcmp(run.theirs[i].bytes, bytes, size) == 0)
			return;
	}
	write_file(TEMPORARY, bytes, 0);
}

static void step(void)
{
	static void (*const kinds[])(const char *) = {
		move_away,          replace_by_copy, replace_by_backup, replace_by_link,
		replace_by_no_file, back_up_by_link, swap_folder,       replace_by_hard_link,
		change_mode,        empty_temporary,
	};

	if (below(100) >= run.percent)
		return;
	run.disturbances++;
	kinds[below(sizeof(kinds) / sizeof(kinds[0]))](below(2) ? PATH : TEMPORARY);
}

/* The disk is not waited for; others act in the time that it would take. */
int fsync(int fd)
{
	(void)fd;
	step();
	return 0;
}

int fdatasync(int fd)
{
	(void)fd;
	return 0;
}

int sync_file_range(int fd, off_t at, off_t size, unsigned flags)
{
	(void)fd, (void)at, (void)size, (void)flags;
	errno = run.sync_error;
	return run.sync_error == 0 ? 0 : -1;
}

/* ---- what the node does ---- */

static int append(struct snapshot_file *file, uint32_t kind, struct snapshot_head *head)
{
	static const struct snapshot_partition row = { .epoch = 1, .epoch_last = 1 };
	uint8_t bytes[SNAPSHOT_ROOM_BEFORE + 128 + SNAPSHOT_ROOM_BEHIND] = { 0 };
	struct snapshot_section section = { .kind = kind, .count = 1 };

	section.size = snapshot_partitions_write(bytes + SNAPSHOT_ROOM_BEFORE, 1, &row, 1);
	head->partitions_at = snapshot_file_size(file);
	step();
	return snapshot_file_append(file, &section, bytes + SNAPSHOT_ROOM_BEFORE);
}

static void expect_whole(uint64_t id)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	struct snapshot_reader reader;
	struct snapshot_info info;

	CU_ASSERT_EQUAL_FATAL(snapshot_reader_open(&reader, PATH), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(reader.head.id, id);
	CU_ASSERT_EQUAL(snapshot_reader_info(&reader, &info), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(snapshot_reader_next(&reader, &section, &buffer), SNAPSHOT_GOOD);
	CU_ASSERT_EQUAL(snapshot_reader_next(&reader, &section, &buffer), SNAPSHOT_NONE);
	free(buffer.bytes);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
}

static int save(struct snapshot_file *file, struct snapshot_head *head)
{
	int result = snapshot_file_begin(file, unit_random(&run.random), below(2));

	*head = (struct snapshot_head){ 0 };
	if (result == 0)
		result = append(file, SNAPSHOT_ITEMS, head);
	if (result == 0)
		result = append(file, SNAPSHOT_PARTITIONS, head);
	step();
	if (result == 0)
		result = snapshot_file_commit(file, head, false);
	if (result == 0)
		expect_whole(head->id);
	else
		snapshot_file_abort(file);
	return result;
}

static struct snapshot_file *start(void)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_reader reader;
	struct snapshot_file *file;

	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&file, PATH, problem), 0);
	step();
	if (snapshot_reader_open(&reader, PATH) != SNAPSHOT_GOOD)
		return file;
	step();
	/* a node refuses the backups of this test, which are cut short */
	if (reader.file_size >= reader.head.size)
		snapshot_file_adopt(file, reader.fd, reader.head.id);
	snapshot_reader_close(&reader);
	return file;
}

/* ---- tests ---- */

static int find_and_remove(const char *path, const struct stat *about, int kind, struct FTW *at)
{
	uint8_t bytes[FILE_SIZE_MAX];
	size_t size = S_ISREG(about->st_mode) ? read_file(path, bytes) : 0;

	(void)kind;
	for (uint32_t i = 0; i < run.count; i++)
		run.theirs[i].is_found |=
			run.theirs[i].size == size && memcmp(run.theirs[i].bytes, bytes, size) == 0;
	return at->level == 0 ? 0 : remove(path);
}

static void clean(void)
{
	CU_ASSERT_EQUAL(nftw(".", find_and_remove, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void live(uint64_t seed)
{
	static const struct snapshot_change lost = { 0, 0 };
	struct snapshot_file *file;
	struct snapshot_head head;

	run.random = seed;
	run.count = 0;
	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	CU_ASSERT_EQUAL(save(file, &head), 0);
	snapshot_file_close(file);
	run.percent = 15;
	file = start();
	for (uint32_t i = 0; i < 3; i++) {
		int result;

		step();
		snapshot_file_note(file, &head, &lost, 1);
		step();
		result = save(file, &head);
		CU_ASSERT_TRUE(result == 0 || result == -ESTALE);
	}
	step();
	run.percent = 0;
	CU_ASSERT_EQUAL(save(file, &head), 0);
	CU_ASSERT_EQUAL(snapshot_file_look(file), SNAPSHOT_IS_INTACT);
	run.percent = 30;
	step();
	run.percent = 0;
	snapshot_file_close(file);
	clean();
}

static void nothing_is_lost_whatever_others_do(void)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		live(seed);
		for (uint32_t i = 0; i < run.count; i++) {
			if (!run.theirs[i].is_found)
				printf("seed %u has lost a file\n", (unsigned)seed);
			CU_ASSERT_TRUE_FATAL(run.theirs[i].is_found);
		}
	}
	CU_ASSERT_TRUE(run.disturbances > 2 * SEEDS);
}

/* Size and time of modification stay. The clock of a file system is coarse, so it goes on until that has moved. */
static void change_in_secret(const char *path)
{
	int fd = open(path, O_WRONLY);
	struct stat before, after;

	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(fstat(fd, &before), 0);
	do {
		CU_ASSERT_EQUAL(pwrite(fd, "X", 1, SNAPSHOT_HEAD_SIZE), 1);
		CU_ASSERT_EQUAL(futimens(fd, (struct timespec[]){ before.st_atim, before.st_mtim }),
				0);
		CU_ASSERT_EQUAL_FATAL(fstat(fd, &after), 0);
	} while (memcmp(&before.st_ctim, &after.st_ctim, sizeof(after.st_ctim)) == 0);
	close(fd);
}

static void a_note_is_no_change_and_hides_none(void)
{
	struct snapshot_file *file;
	struct snapshot_head head;

	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	CU_ASSERT_EQUAL(save(file, &head), 0);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, NULL, 0), 0);
	CU_ASSERT_EQUAL(snapshot_file_look(file), SNAPSHOT_IS_INTACT);
	change_in_secret(PATH);
	CU_ASSERT_EQUAL(snapshot_file_note(file, &head, NULL, 0), -ESTALE);
	CU_ASSERT_EQUAL(snapshot_file_look(file), SNAPSHOT_IS_TOUCHED);
	snapshot_file_close(file);
	clean();
}

static void replace_by_link_to_device(const char *path)
{
	move_away(path);
	CU_ASSERT_EQUAL(symlink("/dev/null", path), 0);
}

static void replace_by_text(const char *path)
{
	move_away(path);
	CU_ASSERT_TRUE(write_file(path, (const uint8_t *)"notes", 5));
}

static void it_tells_whether_it_has_kept_a_snapshot(void)
{
	static void (*const kinds[])(const char *) = { replace_by_backup, replace_by_link,
						       replace_by_no_file,
						       replace_by_link_to_device, replace_by_text };
	struct snapshot_file *file;
	struct snapshot_head head;

	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	for (uint32_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		kinds[i](PATH);
		CU_ASSERT_EQUAL(save(file, &head), 0);
		CU_ASSERT_EQUAL(snapshot_file_aside(file)->count, i + 1);
		CU_ASSERT_EQUAL(snapshot_file_aside(file)->is_snapshot, i < 2);
	}
	snapshot_file_close(file);
	clean();
}

static void a_look_tells_what_happened(void)
{
	static const struct {
		void (*disturb)(const char *path);
		enum snapshot_presence presence;
	} cases[] = {
		{ back_up_by_link, SNAPSHOT_IS_TOUCHED }, { change_in_secret, SNAPSHOT_IS_TOUCHED },
		{ move_away, SNAPSHOT_IS_MISSING },       { replace_by_copy, SNAPSHOT_IS_CHANGED },
		{ replace_by_link, SNAPSHOT_IS_OTHER },   { replace_by_backup, SNAPSHOT_IS_OTHER }
	};
	struct snapshot_file *file;
	struct snapshot_head head;

	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		CU_ASSERT_EQUAL(save(file, &head), 0);
		cases[i].disturb(PATH);
		CU_ASSERT_EQUAL(snapshot_file_look(file), cases[i].presence);
	}
	CU_ASSERT_EQUAL(save(file, &head), 0);
	CU_ASSERT_EQUAL(snapshot_file_aside(file)->count, 2);
	snapshot_file_close(file);
	clean();
}

static void check_rights_are_kept(gid_t group)
{
	struct snapshot_file *file;
	struct snapshot_head head;
	struct stat about;

	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	CU_ASSERT_EQUAL(save(file, &head), 0);
	CU_ASSERT_EQUAL(chown(PATH, (uid_t)-1, group) | chmod(PATH, 0640), 0);
	CU_ASSERT_EQUAL(save(file, &head), 0);
	CU_ASSERT_EQUAL(stat(PATH, &about), 0);
	CU_ASSERT_EQUAL(about.st_mode & 0777, 0640);
	CU_ASSERT_EQUAL(about.st_gid, group);
	snapshot_file_close(file);
	clean();
}

static void the_next_file_has_the_rights_of_the_last(void)
{
	check_rights_are_kept(getegid());
}

static void the_next_file_has_the_group_of_the_last(void)
{
	const gid_t other = getegid() + 1;

	if (!unit_skip_without_group(other))
		check_rights_are_kept(other);
}

static void every_error_of_the_disk_fails_the_save(void)
{
	static const int errors[] = { EDQUOT, ESTALE, EACCES, EIO, ENOSYS };
	static uint8_t bytes[SNAPSHOT_ROOM_BEFORE + (1u << 18) + SNAPSHOT_ROOM_BEHIND];
	struct snapshot_section section = { .kind = SNAPSHOT_ITEMS, .size = 1u << 18 };
	struct snapshot_file *file;

	CU_ASSERT_EQUAL_FATAL(mkdir("data", 0700), 0);
	file = start();
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		run.sync_error = errors[i];
		CU_ASSERT_EQUAL(snapshot_file_begin(file, 1, true), 0);
		CU_ASSERT_EQUAL(snapshot_file_append(file, &section, bytes + SNAPSHOT_ROOM_BEFORE),
				errors[i] == ENOSYS ? 0 : -errors[i]);
		snapshot_file_abort(file);
	}
	snapshot_file_close(file);
	clean();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(nothing_is_lost_whatever_others_do),
		UNIT_TEST(a_look_tells_what_happened),
		UNIT_TEST(a_note_is_no_change_and_hides_none),
		UNIT_TEST(it_tells_whether_it_has_kept_a_snapshot),
		UNIT_TEST(the_next_file_has_the_rights_of_the_last),
		UNIT_TEST(the_next_file_has_the_group_of_the_last),
		UNIT_TEST(every_error_of_the_disk_fails_the_save),
		{ NULL, NULL },
	};
	int code;

	/* The tests empty the current folder, so none may run elsewhere, whichever $CASES chooses. */
	if (!mkdtemp(run.top) || chdir(run.top) != 0) {
		perror(run.top);
		return EXIT_FAILURE;
	}
	code = unit_run("storage_snapshot_folder", tests);
	return rmdir(run.top) == 0 ? code : EXIT_FAILURE;
}
