/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl export: keys and times of expiry come from the admin address, page by page. The values
 * that a page lacks come from the data port.
 */
#include "controlplane/ctl/commands/ctl_export.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/bulk/item_page.h"
#include "controlplane/ctl/text/json_path.h"

static_assert(KEY_PACK_COUNT_MAX <= TRANSFER_COUNT_MAX, "a page is one job");

/* Clocks that differ by less count as the same. */
#define CLOCK_SLACK_MS 500u

enum entry_state {
	ENTRY_LISTED,
	ENTRY_CHANGED, /* since it was listed: its expiry may be that of another value */
	ENTRY_ASKED,   /* for its expiry again */
	ENTRY_DONE,
};

struct entry {
	struct key_entry listed; /* the time is by this host's clock; version 0 = not known */
	enum entry_state state;
};

struct export {
	struct ctl *ctl;
	struct transfer *transfer;
	struct export_job *job;
	int write_error;

	struct item_page page;
	size_t count;
	struct entry entries[TRANSFER_COUNT_MAX];
};

/* ---- from a page to entries ---- */

/* What makes a time of the page's node one of this host, as the import will read it. */
static uint64_t clock_shift_ms(const json_t *page, uint64_t asked_ms)
{
	uint64_t there_ms = json_integer_at(page, "now_ms"), now_ms = command_unix_ms();

	if (there_ms + CLOCK_SLACK_MS >= asked_ms && there_ms <= now_ms + CLOCK_SLACK_MS)
		return 0;
	return (asked_ms + now_ms) / 2 - there_ms; /* wraps if the node is ahead */
}

/* Both times are by this host's clock. */
static void print_item(struct export *export, const struct snapshot_record *record, uint64_t now_ms)
{
	uint64_t ttl_ms = MIN(MAX(record->expires_at_ms, now_ms + 1) - now_ms, GODWIT_TTL_MS_MAX);
	const struct item_line item = {
		.key = record->key,
		.key_size = record->key_size,
		.value = record->value,
		.value_size = record->value_size,
		.flags = record->client_flags,
		.is_hash = record->is_hash,
		.expires_at_ms = record->expires_at_ms,
		.ttl_ms = record->expires_at_ms ? ttl_ms : 0,
	};

	if (export->write_error != 0)
		return;
	if (export->job->backup)
		backup_write_item(export->job->backup, &item, export->job->out);
	else
		item_line_write(&item, export->job->out);
	if (ferror_unlocked(export->job->out))
		export->write_error = errno;
	export->job->progress.count++;
}

/* Prints the items that have come whole, and makes entries of the other keys. */
static bool read_page(struct export *export, const json_t *json, uint64_t asked_ms)
{
	const int64_t shift_ms = (int64_t)clock_shift_ms(json, asked_ms);
	const uint64_t now_ms = command_unix_ms();
	struct item_page *page = &export->page;
	struct snapshot_record record;
	struct key_entry listed;

	export->count = 0;
	item_page_close(page);
	if (!item_page_open(page, json))
		return false;
	while (item_page_next_record(page, &record)) {
		record.expires_at_ms = snapshot_shift_time(record.expires_at_ms, shift_ms);
		print_item(export, &record, now_ms);
	}
	progress_show(&export->job->progress);
	while (export->count < TRANSFER_COUNT_MAX && item_page_next_key(page, &listed)) {
		listed.expires_at_ms = snapshot_shift_time(listed.expires_at_ms, shift_ms);
		export->entries[export->count++] = (struct entry){ listed, ENTRY_LISTED };
	}
	return item_page_is_over(page);
}

/* ---- from entries to lines ---- */

static bool describe_get(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	const struct export *export = context;
	const struct entry *entry = &export->entries[i];

	operation->opcode = GODWIT_OP_GET_ITEM;
	operation->key = entry->listed.key;
	operation->key_size = entry->listed.key_size;
	*reply_size = entry->listed.value_size;
	return (entry->state == ENTRY_LISTED || entry->state == ENTRY_ASKED) &&
	       export->write_error == 0;
}

static bool describe_ttl(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	const struct entry *entry = &((const struct export *)context)->entries[i];

	(void)reply_size;
	operation->opcode = GODWIT_OP_TTL;
	operation->key = entry->listed.key;
	operation->key_size = entry->listed.key_size;
	return entry->state == ENTRY_CHANGED;
}

static void print_result(struct export *export, const struct key_entry *listed,
			 const struct godwit_result *result)
{
	const struct snapshot_record record = {
		.key = listed->key,
		.key_size = listed->key_size,
		.value = result->value,
		.value_size = (uint32_t)result->value_size,
		.client_flags = (uint32_t)result->number,
		.is_hash = result->number & GODWIT_ITEM_HASH,
		.expires_at_ms = listed->expires_at_ms,
	};

	print_item(export, &record, export->transfer->now_ms);
	progress_show(&export->job->progress);
}

/* An item that is gone by now is none. */
static void take_value(void *context, size_t i, const struct godwit_result *result)
{
	struct export *export = context;
	struct entry *entry = &export->entries[i];
	const struct key_entry *listed = &entry->listed;
	bool has_changed =
		(listed->version != 0 && listed->version != result->version) ||
		(listed->expires_at_ms != 0 && listed->expires_at_ms <= export->transfer->now_ms);

	if (result->status == GODWIT_OK && entry->state == ENTRY_LISTED && has_changed) {
		entry->state = ENTRY_CHANGED;
		entry->listed.value_size = (uint32_t)result->value_size;
		return;
	}
	entry->state = ENTRY_DONE;
	if (result->status == GODWIT_OK)
		print_result(export, listed, result);
}

static void take_ttl(void *context, size_t i, const struct godwit_result *result)
{
	struct export *export = context;
	struct entry *entry = &export->entries[i];

	entry->state = result->status == GODWIT_OK ? ENTRY_ASKED : ENTRY_DONE;
	entry->listed.expires_at_ms =
		result->ttl_ms == GODWIT_TTL_NEVER ? 0 : export->transfer->now_ms + result->ttl_ms;
}

static bool get_values(struct export *export)
{
	const struct transfer_job gets = { export->count, export, describe_get, take_value };

	return transfer_run(export->transfer, &gets);
}

/* What is left in the buffer is dropped: it would follow a gap. */
static enum ctl_exit fail_to_write(struct export *export)
{
	__fpurge(export->job->out);
	clearerr(export->job->out);
	return command_fail(export->ctl, CTL_ERROR,
			    "cannot write the output, and its last line may be cut off: %s",
			    strerror(export->write_error));
}

static enum ctl_exit export_page(struct export *export)
{
	const struct transfer_job ttls = { export->count, export, describe_ttl, take_ttl };
	struct transfer *transfer = export->transfer;
	bool is_whole = get_values(export) && transfer_run(transfer, &ttls) && get_values(export);
	const struct key_entry *failed = &export->entries[transfer->failed].listed;

	if (export->write_error == 0 && fflush(export->job->out) != 0)
		export->write_error = errno;
	if (export->write_error != 0)
		return fail_to_write(export);
	if (!is_whole || command_is_interrupted())
		return transfer_complain(transfer, "", failed->key, failed->key_size);
	return CTL_OK;
}

/* ---- the command ---- */

/* Items of the last page that were not printed, since the data port has failed. */
static uint64_t count_failed(const struct export *export)
{
	uint64_t count = 0;

	for (size_t i = 0; export->transfer->status != GODWIT_OK && i < export->count; i++)
		count += export->entries[i].state != ENTRY_DONE;
	return count;
}

static enum ctl_exit export_pages(struct export *export, struct key_listing *listing)
{
	uint64_t asked_ms = command_unix_ms();
	enum ctl_exit code = CTL_OK;

	for (; key_listing_next(listing, &code); asked_ms = command_unix_ms()) {
		export->job->has_begun = true;
		export->job->progress.step = listing->partition;
		if (read_page(export, listing->page, asked_ms))
			code = export_page(export);
		else
			code = key_listing_fail_to_read(listing);
	}
	return code;
}

enum ctl_exit export_run(struct transfer *transfer, struct key_listing *listing,
			 struct export_job *job)
{
	struct export *export = calloc(1, sizeof(*export));
	enum ctl_exit code;

	if (!export)
		return command_fail(transfer->ctl, CTL_ERROR, "out of memory");
	export->ctl = transfer->ctl;
	export->transfer = transfer;
	export->job = job;
	code = export_pages(export, listing);
	job->failed = count_failed(export);
	job->may_be_cut_off = export->write_error != 0;
	item_page_close(&export->page);
	free(export);
	return code;
}

/* A place within a partition would not outlast a restart of its node. A last line that is whole must
 * stay, because it may belong to an earlier partition. The command for that needs no free space.
 */
static enum ctl_exit fail_with_advice(struct ctl *ctl, const struct export_job *job,
				      uint32_t partition)
{
	static const char repair[] =
		"first drop an unfinished last line from the output FILE with "
		"`truncate -s $(head -n $(wc -l <FILE) FILE | wc -c) FILE`, then ";

	return command_fail(ctl, CTL_ERROR,
			    "the export is not complete; to continue, %srun it again with "
			    "--from-partition %" PRIu32 ", and append the output",
			    job->may_be_cut_off ? repair : "", partition);
}

static enum ctl_exit export_listing(struct ctl *ctl, struct key_listing *listing, int argc,
				    char **argv)
{
	enum ctl_exit code;
	struct transfer *transfer = transfer_open(ctl, &code);
	struct export_job job = { .out = ctl->out };

	if (!transfer)
		return code;
	progress_init(&job.progress, ctl, "exported", true);
	/* With this ignored, a limit on the file's size is reported as a full disk is. */
	signal(SIGXFSZ, SIG_IGN);
	code = export_run(transfer, listing, &job);
	if (code != CTL_OK && job.has_begun)
		code = fail_with_advice(ctl, &job, listing->partition);
	if (code == CTL_OK || job.failed > 0)
		progress_end(&job.progress, job.failed);
	if (code == CTL_OK && job.progress.count == 0)
		key_listing_explain_empty(ctl, argc, argv);
	transfer_close(transfer);
	return code;
}

static enum ctl_exit run_export(struct ctl *ctl, int argc, char **argv)
{
	const char *from = command_take_option(&argc, argv, "--from-partition");
	struct key_listing listing;
	json_int_t partition = 0;
	enum ctl_exit code;

	if (from && (!command_read_partition(from, &partition) || partition > UINT32_MAX))
		return command_usage(ctl, "--from-partition %s: expected a number", from);
	code = key_listing_open(&listing, ctl, argc, argv, KEY_LISTING_VALUES);
	if (from)
		key_listing_start_at(&listing, (uint32_t)partition);
	if (code == CTL_OK)
		code = export_listing(ctl, &listing, argc, argv);
	key_listing_close(&listing);
	return code;
}

const struct command commands_export[] = {
	{ "export", "[PREFIX] [--from-partition N]",
	  "print items with their values, a line of JSON each",
	  "  godwitctl export >items.json; godwitctl import <items.json\n" KEY_LISTING_DETAILS
	  "After a failure the command stops, and names the partition to continue with.\n",
	  run_export, COMMAND_LOOKS },
	{ 0 },
};
