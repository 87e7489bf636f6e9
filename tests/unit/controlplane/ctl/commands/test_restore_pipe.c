/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs `godwitctl restore` on pipes, with stand-ins for a cluster that has room for everything. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/cluster_link.h"
#include "controlplane/ctl/bulk/pipe_spool.h"
#include "controlplane/ctl/commands/restore_sections.h"
#include "tests/unit/unit.h"

constexpr uint32_t ITEM_COUNT = 2000;

static size_t stored_count;

enum ctl_exit cluster_link_open(struct cluster_link *link, struct ctl *ctl)
{
	enum ctl_exit code;

	*link = (struct cluster_link){ .transfer = transfer_open(ctl, &code) };
	return code;
}

void cluster_link_close(struct cluster_link *link)
{
	free(link->transfer);
}

struct transfer *transfer_open(struct ctl *ctl, enum ctl_exit *code)
{
	struct transfer *transfer = calloc(1, sizeof(*transfer));

	CU_ASSERT_PTR_NOT_NULL_FATAL(transfer);
	transfer->ctl = ctl;
	*code = CTL_OK;
	return transfer;
}

void transfer_destroy(struct transfer *transfer)
{
	free(transfer);
}

void transfer_close(struct transfer *transfer)
{
	free(transfer);
}

bool transfer_run(struct transfer *, const struct transfer_job *job)
{
	for (size_t i = 0; i < job->count; i++) {
		struct godwit_operation operation = {};
		struct godwit_result result = { .status = GODWIT_OK };
		size_t reply_size;

		if (!job->describe(job->context, i, &operation, &reply_size))
			continue;
		stored_count++;
		job->take(job->context, i, &result);
	}
	return true;
}

enum ctl_exit transfer_complain(const struct transfer *, const char *, const uint8_t *, size_t)
{
	return CTL_ERROR;
}

bool loss_watch_has_earlier_loss(const struct loss_watch *)
{
	return false;
}

enum ctl_exit loss_watch_check(struct loss_watch *)
{
	return CTL_OK;
}

enum ctl_exit loss_watch_check_evictions(struct loss_watch *)
{
	return CTL_OK;
}

void room_check_await_announcements(const struct loss_watch *)
{
}

void room_check_init(struct room_check *, const json_t *)
{
}

void room_check_add(struct room_check *, const struct item_line *, int)
{
}

void room_check_spread(struct room_check *, double, double)
{
}

enum room_verdict room_check_glance(const struct room_check *, struct admin_retry *)
{
	return ROOM_SUFFICES;
}

enum room_verdict room_check_judge(const struct room_check *, struct admin_retry *, bool)
{
	return ROOM_SUFFICES;
}

/* Returns a file with a backup of about 700 KB. */
static FILE *write_backup(void)
{
	static const uint8_t value[300];
	struct item_line item = { .value = value, .value_size = sizeof(value) };
	FILE *file = tmpfile();
	struct backup backup;

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	backup_write_begin(&backup, 1, file);
	for (uint32_t key = 0; key < ITEM_COUNT; key++) {
		item.key = (const uint8_t *)&key;
		item.key_size = sizeof(key);
		backup_write_item(&backup, &item, file);
	}
	backup_write_end(&backup, file);
	CU_ASSERT_EQUAL(fflush(file), 0);
	return file;
}

/* Restores what the shell command 'filter' makes of a good backup. */
static enum ctl_exit restore_through(const char *filter, const char *folder)
{
	const struct command *command = commands_backup;
	FILE *file = write_backup(), *nowhere = fopen("/dev/null", "w"), *pipe;
	struct ctl ctl = { .out = nowhere, .err = nowhere };
	char line[128], path[32];
	enum ctl_exit code;

	CU_ASSERT_PTR_NOT_NULL_FATAL(nowhere);
	while (strcmp(command->name, "restore") != 0)
		command++;
	snprintf(line, sizeof(line), "%s 2>/dev/null </dev/fd/%d", filter, fileno(file));
	pipe = popen(line, "r");
	CU_ASSERT_PTR_NOT_NULL_FATAL(pipe);
	snprintf(path, sizeof(path), "/dev/fd/%d", fileno(pipe));
	setenv("TMPDIR", folder, true);
	stored_count = 0;
	code = command->run(&ctl, 2, (char *[]){ (char[]){ "restore" }, path, nullptr });
	pclose(pipe);
	fclose(file);
	fclose(nowhere);
	return code;
}

static void a_whole_pipe_is_stored(void)
{
	CU_ASSERT_EQUAL(restore_through("cat", ""), CTL_OK);
	CU_ASSERT_EQUAL(stored_count, ITEM_COUNT);
}

static void a_damaged_pipe_stores_nothing(void)
{
	static const char *const filters[] = { "head -n -1", "head -c -1000", "sed 1900d" };

	for (size_t i = 0; i < sizeof(filters) / sizeof(filters[0]); i++) {
		CU_ASSERT_EQUAL(restore_through(filters[i], ""), CTL_ERROR);
		CU_ASSERT_EQUAL(stored_count, 0);
	}
}

static void a_pipe_without_a_copy_stores_nothing(void)
{
	CU_ASSERT_EQUAL(restore_through("cat", "/dev/null/none"), CTL_ERROR);
	CU_ASSERT_EQUAL(stored_count, 0);
}

static void a_backup_is_not_copied_into_memory(void)
{
	struct pipe_spool *spool;

	setenv("TMPDIR", "/dev/shm", true);
	spool = pipe_spool_create(STDIN_FILENO, false);
	CU_ASSERT_PTR_NOT_NULL_FATAL(spool);
	CU_ASSERT_EQUAL(pipe_spool_place(spool), PIPE_SPOOL_ON_DISK);
	pipe_spool_destroy(spool);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_whole_pipe_is_stored),
		UNIT_TEST(a_damaged_pipe_stores_nothing),
		UNIT_TEST(a_pipe_without_a_copy_stores_nothing),
		UNIT_TEST(a_backup_is_not_copied_into_memory),
		{},
	};

	return unit_run("restore_pipe", tests);
}
