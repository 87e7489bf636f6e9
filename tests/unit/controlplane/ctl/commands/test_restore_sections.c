/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the threads of a restore, with stand-ins for transfer.c. The code under test calls
 * pthread_create, and that word brings this file into `make check-threads`.
 */
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/commands/restore_sections.h"
#include "tests/unit/unit.h"

#define ITEM_COUNT 40000u

static uint8_t writes[ITEM_COUNT];
static uint32_t refused_key;

struct transfer *transfer_open(struct ctl *ctl, enum ctl_exit *code)
{
	struct transfer *transfer = calloc(1, sizeof(*transfer));

	if (transfer)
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

/* The cluster has the odd keys already. */
bool transfer_run(struct transfer *transfer, const struct transfer_job *job)
{
	for (size_t i = 0; i < job->count; i++) {
		struct godwit_operation operation = { 0 };
		struct godwit_result result = { 0 };
		size_t reply_size;
		uint32_t key;

		if (!job->describe(job->context, i, &operation, &reply_size))
			continue;
		memcpy(&key, operation.key, sizeof(key));
		transfer->failed = i;
		if (key == refused_key)
			return false;
		writes[key]++;
		result.status = key % 2 ? GODWIT_EXISTS_ALREADY : GODWIT_OK;
		job->take(job->context, i, &result);
	}
	return true;
}

enum ctl_exit transfer_complain(const struct transfer *transfer, const char *where,
				const uint8_t *key, size_t key_size)
{
	(void)transfer, (void)where, (void)key, (void)key_size;
	return CTL_ERROR;
}

static void write_backup(FILE *file)
{
	static const uint8_t value[300];
	struct item_line item = { .value = value, .value_size = sizeof(value) };
	struct backup backup;

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	backup_write_begin(&backup, 1, file);
	for (uint32_t key = 0; key < ITEM_COUNT; key++) {
		item.key = (const uint8_t *)&key;
		item.key_size = sizeof(key);
		backup_write_item(&backup, &item, file);
	}
	backup_write_end(&backup, file);
	CU_ASSERT_EQUAL(fseek(file, 0, SEEK_SET), 0);
}

static enum ctl_exit restore(struct write_job *job)
{
	static struct ctl ctl;
	static struct transfer transfer = { .ctl = &ctl };
	struct restore_sections sections;
	struct backup backup = { 0 };
	struct item_reader *reader;
	FILE *file = tmpfile();
	struct item_line item;
	enum ctl_exit code;

	ctl.err = stderr;
	write_backup(file);
	restore_sections_init(&sections, fileno(file), 100);
	reader = restore_sections_read(&sections, 0);
	while (backup_read(&backup, reader, &item) == ITEM_READER_ITEM)
		restore_sections_note(&sections, reader, &backup);
	item_reader_destroy(reader);
	CU_ASSERT_EQUAL(sections.count, RESTORE_SECTIONS_MAX);
	memset(writes, 0, sizeof(writes));
	code = restore_sections_run(&sections, &transfer, job);
	fclose(file);
	return code;
}

static void each_item_is_stored_and_counted_once(void)
{
	struct write_job job = { .keeps_present = true };

	refused_key = ITEM_COUNT;
	CU_ASSERT_EQUAL(restore(&job), CTL_OK);
	CU_ASSERT(job.progress.count == ITEM_COUNT && job.kept == ITEM_COUNT / 2);
	CU_ASSERT(writes[0] == 1 && memcmp(writes, writes + 1, ITEM_COUNT - 1) == 0);
}

static void a_section_that_fails_makes_the_restore_fail(void)
{
	struct write_job job = { .keeps_present = true };

	refused_key = ITEM_COUNT / 3;
	CU_ASSERT_EQUAL(restore(&job), CTL_ERROR);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_item_is_stored_and_counted_once),
		UNIT_TEST(a_section_that_fails_makes_the_restore_fail),
		{ 0 },
	};

	return unit_run("restore_sections", tests);
}
