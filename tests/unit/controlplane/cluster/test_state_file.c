/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node finds in its state file after saves, crashes, copies and failures of the disk. */
#include "controlplane/cluster/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controlplane/membership/gossip_message.h"
#include "controlplane/table/table_message.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define PARTITIONS 16u
#define CLUSTER_ID 77u
/* No save has ended in time. */
#define NO_RESULT 1
/* A new file has been created after a failed save. */
#define RENEWED 2

struct stage {
	char folder[32];
	char path[64];
	struct event_base *base;
	struct state_file *file;
	struct cluster_state_file content;
	bool lists_members;
	int result; /* of the last attempt to save */
};

static void on_saved(void *context, int error, bool is_removed)
{
	struct stage *stage = context;

	stage->result = error;
	CU_ASSERT_EQUAL(is_removed, error != 0);
	event_base_loopbreak(stage->base);
}

static void on_renewed(void *context)
{
	struct stage *stage = context;

	stage->result = RENEWED;
	event_base_loopbreak(stage->base);
}

static int open_file(struct stage *stage, struct state_file **file, uint32_t partition_count)
{
	const struct state_file_options options = { .path = stage->path,
						    .partition_count = partition_count,
						    .base = stage->base,
						    .saved = on_saved,
						    .renewed = on_renewed,
						    .context = stage,
						    .lists_members = stage->lists_members };

	return state_file_open(file, &options, &stage->content);
}

static void reopen(struct stage *stage, uint32_t partition_count)
{
	state_file_close(stage->file);
	CU_ASSERT_EQUAL_FATAL(open_file(stage, &stage->file, partition_count), 0);
}

static void stage_begin(struct stage *stage)
{
	*stage = (struct stage){ .folder = "/tmp/godwit-state-XXXXXX", .base = event_base_new() };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(stage->folder));
	snprintf(stage->path, sizeof(stage->path), "%s/node" STATE_FILE_ENDING, stage->folder);
	reopen(stage, PARTITIONS);
}

static void stage_end(struct stage *stage)
{
	state_file_close(stage->file);
	event_base_free(stage->base);
	CU_ASSERT_TRUE(unlink(stage->path) == 0 && rmdir(stage->folder) == 0);
}

static void on_timeout(evutil_socket_t fd, short events, void *context)
{
	(void)fd, (void)events;
	on_saved(context, NO_RESULT, true);
}

static int await_result(struct stage *stage, suseconds_t within_ms)
{
	const struct timeval within = { within_ms / 1000, within_ms % 1000 * 1000 };
	struct event *timeout = evtimer_new(stage->base, on_timeout, stage);

	evtimer_add(timeout, &within);
	event_base_dispatch(stage->base);
	event_free(timeout);
	return stage->result;
}

static int save(struct stage *stage, const char *text)
{
	state_file_save(stage->file, CLUSTER_ID, (uint8_t *)strdup(text), strlen(text));
	return await_result(stage, 20000);
}

/* Whether the file had that state when it was opened. */
static bool has(const struct stage *stage, const char *text)
{
	return stage->content.cluster_id == CLUSTER_ID && stage->content.size == strlen(text) &&
	       memcmp(stage->content.bytes, text, strlen(text)) == 0;
}

static bool is_empty(const struct stage *stage)
{
	return stage->content.cluster_id == 0 && !stage->content.bytes && stage->content.size == 0;
}

static bool has_reason(const struct stage *stage, const char *words)
{
	return stage->content.discard_reason && strstr(stage->content.discard_reason, words);
}

static off_t file_size(const struct stage *stage)
{
	struct stat status;

	CU_ASSERT_EQUAL_FATAL(stat(stage->path, &status), 0);
	return status.st_size;
}

/* The caller frees the result. */
static char *read_all(int fd, size_t *size)
{
	struct stat status;
	char *bytes;

	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(fstat(fd, &status), 0);
	*size = (size_t)status.st_size;
	bytes = malloc(*size);
	CU_ASSERT_EQUAL_FATAL(pread(fd, bytes, *size, 0), status.st_size);
	return bytes;
}

/* Changes the last byte of that state in the file, as if a crash had kept it from the disk. */
static void tear(const struct stage *stage, const char *text)
{
	int fd = open(stage->path, O_RDWR);
	size_t size;
	char *bytes = read_all(fd, &size);
	const char *found = memmem(bytes, size, text, strlen(text));

	CU_ASSERT_PTR_NOT_NULL_FATAL(found);
	CU_ASSERT_EQUAL(pwrite(fd, "", 1, found + strlen(text) - 1 - bytes), 1);
	free(bytes);
	close(fd);
}

static void a_new_file_is_empty_and_the_largest_state_comes_back(void)
{
	const size_t size = TABLE_STATE_SIZE(PARTITIONS);
	char *text = calloc(1, size + 1);
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_TRUE(is_empty(&stage));
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(is_empty(&stage));
	for (size_t slot = 0; slot < 2; slot++) {
		for (size_t i = 0; i < size; i++)
			text[i] = (char)('a' + (i + slot) % 23);
		CU_ASSERT_EQUAL(save(&stage, text), 0);
		reopen(&stage, PARTITIONS);
		CU_ASSERT_TRUE(has(&stage, text));
	}
	free(text);
	stage_end(&stage);
}

static void a_file_that_cannot_be_opened_is_removed(void)
{
	struct state_file *file = NULL;
	struct rlimit usual, few;
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "votes"), 0);
	state_file_close(stage.file);
	stage.file = NULL;
	getrlimit(RLIMIT_NOFILE, &usual);
	few = (struct rlimit){ 0, usual.rlim_max };
	setrlimit(RLIMIT_NOFILE, &few);
	CU_ASSERT_EQUAL(open_file(&stage, &file, PARTITIONS), -EMFILE);
	setrlimit(RLIMIT_NOFILE, &usual);
	/* The folder could not be synced either, so a power failure might bring the file back. */
	CU_ASSERT_TRUE(stage.content.is_left);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(is_empty(&stage));
	stage_end(&stage);
}

static void the_newer_slot_wins(void)
{
	static const char *const texts[] = { "the first state", "the second", "a third", "fourth" };
	struct stage stage;

	stage_begin(&stage);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(save(&stage, texts[i]), 0);
		reopen(&stage, PARTITIONS);
		CU_ASSERT_TRUE(has(&stage, texts[i]));
	}
	stage_end(&stage);
}

static void a_torn_newer_slot_falls_back_to_the_older_one(void)
{
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_TRUE(save(&stage, "older") == 0 && save(&stage, "newer") == 0);
	tear(&stage, "newer");
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "older") && has_reason(&stage, "checksum"));
	/* The next save goes to the torn slot, so a second crash leaves the whole one, too. */
	CU_ASSERT_EQUAL(save(&stage, "again"), 0);
	tear(&stage, "again");
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "older"));
	stage_end(&stage);
}

static void a_copy_of_the_file_counts_as_empty(void)
{
	struct stage stage;
	int original, copy;
	char *bytes;
	size_t size;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "votes"), 0);
	/* The original stays open, so the copy cannot get its inode. */
	original = open(stage.path, O_RDONLY);
	bytes = read_all(original, &size);
	CU_ASSERT_EQUAL(unlink(stage.path), 0);
	copy = open(stage.path, O_WRONLY | O_CREAT | O_EXCL, 0600);
	CU_ASSERT_EQUAL(write(copy, bytes, size), (ssize_t)size);
	close(copy);
	close(original);
	free(bytes);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(is_empty(&stage) && has_reason(&stage, "copy"));
	CU_ASSERT_EQUAL(save(&stage, "new votes"), 0);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "new votes"));
	stage_end(&stage);
}

/* The number of partitions stands for anything that changes TABLE_STATE_SIZE(). */
static void a_file_with_smaller_or_larger_slots_opens_whole(void)
{
	struct state_file *second = NULL;
	struct stage stage;
	off_t small;

	stage_begin(&stage);
	small = file_size(&stage);
	reopen(&stage, PARTITION_COUNT_MAX);
	CU_ASSERT_TRUE(is_empty(&stage) && !stage.content.discard_reason);
	for (uint32_t round = 0; round < 4; round++) {
		const bool grows = round % 2;

		/* In each direction, the newest state is once in either slot. */
		for (uint32_t i = 0; i < (round == 0 ? 1 : round / 2); i++)
			CU_ASSERT_EQUAL(save(&stage, "older"), 0);
		CU_ASSERT_EQUAL(save(&stage, grows ? "grows" : "shrinks"), 0);
		reopen(&stage, grows ? PARTITION_COUNT_MAX : PARTITIONS);
		CU_ASSERT_TRUE(has(&stage, grows ? "grows" : "shrinks"));
		CU_ASSERT_PTR_NULL(stage.content.discard_reason);
		CU_ASSERT_TRUE(grows ? file_size(&stage) > small : file_size(&stage) == small);
	}
	CU_ASSERT_EQUAL(open_file(&stage, &second, PARTITIONS), -EWOULDBLOCK);
	stage_end(&stage);
}

static void a_state_that_needs_larger_slots_keeps_them(void)
{
	static char text[TABLE_STATE_SIZE(PARTITION_COUNT_MAX) + 1];
	struct stage stage;

	memset(text, 'v', sizeof(text) - 1);
	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "small"), 0);
	reopen(&stage, PARTITION_COUNT_MAX);
	CU_ASSERT_EQUAL(save(&stage, text), 0);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, text));
	CU_ASSERT_EQUAL(save(&stage, "small again"), 0);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "small again"));
	stage_end(&stage);
}

/* A child process lets the file grow, and is killed after so many system calls. Returns whether it had finished before. */
static bool grow_until_killed(struct stage *stage, uint32_t call_count)
{
	pid_t child = fork();
	int status;

	CU_ASSERT_FATAL(child >= 0);
	if (child == 0) {
		stage->base = event_base_new();
		if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) != 0 || raise(SIGSTOP) != 0)
			_exit(errno);
		_exit(-open_file(stage, &stage->file, PARTITION_COUNT_MAX));
	}
	waitpid(child, &status, 0);
	/* The child stops at the beginning and at the end of each call. */
	for (uint32_t i = 0; i < 2 * call_count && WIFSTOPPED(status); i++) {
		CU_ASSERT_EQUAL_FATAL(ptrace(PTRACE_SYSCALL, child, NULL, NULL), 0);
		waitpid(child, &status, 0);
	}
	if (!WIFSTOPPED(status)) {
		CU_ASSERT_EQUAL(status, 0);
		return true;
	}
	kill(child, SIGKILL);
	waitpid(child, &status, 0);
	return false;
}

static void a_crash_at_any_step_of_growing_keeps_the_state(void)
{
	bool has_finished = false;
	struct stage stage;

	if (unit_skip_without_ptrace())
		return;
	stage_begin(&stage);
	for (uint32_t calls = 0; !has_finished; calls++) {
		char text[32];

		snprintf(text, sizeof(text), "state %u", calls);
		CU_ASSERT_EQUAL(save(&stage, text), 0);
		state_file_close(stage.file);
		stage.file = NULL;
		has_finished = grow_until_killed(&stage, calls);
		reopen(&stage, PARTITIONS);
		CU_ASSERT_TRUE(has(&stage, text) && !stage.content.discard_reason);
	}
	stage_end(&stage);
}

/* The first slot stays whole, but it has the older votes. */
static void a_file_that_was_cut_or_extended_is_discarded_with_a_reason(void)
{
	static const off_t sizes[] = { 0, 100, 8192, 131072, 1 << 20, 1 << 30 };
	struct stage stage;

	stage_begin(&stage);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		CU_ASSERT_TRUE(save(&stage, "oldest") == 0 && save(&stage, "older") == 0 &&
			       save(&stage, "newer") == 0);
		CU_ASSERT_EQUAL(truncate(stage.path, sizes[i]), 0);
		reopen(&stage, PARTITIONS);
		CU_ASSERT_TRUE(is_empty(&stage) && has_reason(&stage, "cut short or extended"));
	}
	stage_end(&stage);
}

static void a_second_opener_is_refused_and_changes_nothing(void)
{
	struct state_file *second = NULL;
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "votes"), 0);
	CU_ASSERT_EQUAL(open_file(&stage, &second, PARTITION_COUNT_MAX), -EWOULDBLOCK);
	CU_ASSERT_TRUE(!second && is_empty(&stage));
	state_file_close(second);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "votes"));
	stage_end(&stage);
}

/* Lets a save fail, and the disk refuse all writes for so much longer. Returns the save's result. */
static int fail_save(struct stage *stage, suseconds_t longer_ms)
{
	struct rlimit usual;
	int result, later;

	signal(SIGXFSZ, SIG_IGN);
	CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_FSIZE, &usual), 0);
	CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, usual.rlim_max }), 0);
	result = save(stage, "votes");
	later = await_result(stage, longer_ms);
	CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_FSIZE, &usual), 0);
	CU_ASSERT_EQUAL(later, NO_RESULT);
	return result;
}

/* The node goes on voting from memory, so its next instance must not find the votes before. */
static void a_failed_save_removes_the_file(void)
{
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "earlier"), 0);
	CU_ASSERT_EQUAL(fail_save(&stage, 0), -EFBIG);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_EQUAL(stage.content.size, 0);
	CU_ASSERT_PTR_NULL(stage.content.discard_reason);
	stage_end(&stage);
}

/* The first try for a new file fails too. */
static void the_file_returns_when_the_disk_works_again(void)
{
	struct state_file *second = NULL;
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "earlier"), 0);
	CU_ASSERT_EQUAL(fail_save(&stage, 1200), -EFBIG);
	CU_ASSERT_EQUAL_FATAL(await_result(&stage, 20000), RENEWED);
	CU_ASSERT_EQUAL(open_file(&stage, &second, PARTITIONS), -EWOULDBLOCK);
	CU_ASSERT_EQUAL(save(&stage, "later"), 0);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "later") && !stage.content.discard_reason);
	stage_end(&stage);
}

static void a_file_that_another_node_has_created_meanwhile_stays(void)
{
	struct state_file *failed;
	struct stage stage;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(fail_save(&stage, 0), -EFBIG);
	failed = stage.file;
	CU_ASSERT_EQUAL_FATAL(open_file(&stage, &stage.file, PARTITIONS), 0);
	CU_ASSERT_EQUAL(save(&stage, "of the other"), 0);
	state_file_close(stage.file);
	stage.file = failed;
	CU_ASSERT_EQUAL(await_result(&stage, 1200), NO_RESULT);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, "of the other"));
	stage_end(&stage);
}

static void a_file_that_lists_members_has_room_for_the_largest_list(void)
{
	static char text[TABLE_STATE_SIZE(PARTITIONS) + GOSSIP_STATE_SIZE_MAX + 1];
	struct stage stage;

	memset(text, 'v', sizeof(text) - 1);
	stage_begin(&stage);
	stage.lists_members = true;
	reopen(&stage, PARTITIONS);
	CU_ASSERT_EQUAL(save(&stage, text), 0);
	reopen(&stage, PARTITIONS);
	CU_ASSERT_TRUE(has(&stage, text));
	stage_end(&stage);
}

static void a_named_path_must_have_votes_or_nothing(void)
{
	struct stage stage;
	int fd;

	stage_begin(&stage);
	for (uint32_t saves = 0; saves < 3; saves++) {
		CU_ASSERT_EQUAL(state_file_check_path(stage.path), 0);
		CU_ASSERT_EQUAL(save(&stage, "votes"), 0);
	}
	CU_ASSERT_EQUAL(state_file_check_path(stage.folder), -EEXIST);
	CU_ASSERT_EQUAL(unlink(stage.path), 0);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), 0);
	fd = open(stage.path, O_WRONLY | O_CREAT, 0600);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), 0);
	CU_ASSERT_EQUAL(write(fd, "key", 3), 3);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), -EEXIST);
	/* An image of a disk begins with zeros. */
	CU_ASSERT_TRUE(ftruncate(fd, 0) == 0 && ftruncate(fd, 1 << 20) == 0);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), 0);
	CU_ASSERT_EQUAL(pwrite(fd, "ext4", 4, 1024), 4);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), -EEXIST);
	close(fd);
	stage_end(&stage);
}

static void a_named_file_with_a_damaged_first_slot_is_still_one_of_votes(void)
{
	struct stage stage;
	int fd;

	stage_begin(&stage);
	CU_ASSERT_EQUAL(save(&stage, "votes"), 0);
	fd = open(stage.path, O_WRONLY);
	CU_ASSERT_EQUAL(write(fd, "a damaged sector", 16), 16);
	close(fd);
	CU_ASSERT_EQUAL(state_file_check_path(stage.path), 0);
	stage_end(&stage);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_file_is_empty_and_the_largest_state_comes_back),
		UNIT_TEST(a_file_that_cannot_be_opened_is_removed),
		UNIT_TEST(the_newer_slot_wins),
		UNIT_TEST(a_torn_newer_slot_falls_back_to_the_older_one),
		UNIT_TEST(a_copy_of_the_file_counts_as_empty),
		UNIT_TEST(a_file_with_smaller_or_larger_slots_opens_whole),
		UNIT_TEST(a_state_that_needs_larger_slots_keeps_them),
		UNIT_TEST(a_crash_at_any_step_of_growing_keeps_the_state),
		UNIT_TEST(a_file_that_was_cut_or_extended_is_discarded_with_a_reason),
		UNIT_TEST(a_second_opener_is_refused_and_changes_nothing),
		UNIT_TEST(a_failed_save_removes_the_file),
		UNIT_TEST(the_file_returns_when_the_disk_works_again),
		UNIT_TEST(a_file_that_another_node_has_created_meanwhile_stays),
		UNIT_TEST(a_file_that_lists_members_has_room_for_the_largest_list),
		UNIT_TEST(a_named_path_must_have_votes_or_nothing),
		UNIT_TEST(a_named_file_with_a_damaged_first_slot_is_still_one_of_votes),
		{ NULL, NULL },
	};

	return unit_run("state_file", tests);
}
