/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl import: lines are gathered in a batch that has each key once, and a batch is stored before the next is begun. */
#include "controlplane/ctl/ctl_import.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "controlplane/ctl/item_arguments.h"
#include "dataplane/client/client_operation.h"
#include "dataplane/wire/wire_partition.h"

#define HASH_COUNT (1u << 31)
#define BUCKET_COUNT (8 * TRANSFER_COUNT_MAX)
/* The item clock is read so many times, and the fastest answer counts for so long. */
#define CLOCK_READINGS 3u
#define CLOCK_VALID_MS 10000u
/* A cluster that takes no dates counts a time to live from when the value has arrived. After a
 * slice that took longer than this, the expiry is set again.
 */
#define LATE_MS 500u
/* Such a correction may be late itself. */
#define CORRECTIONS_MAX 2u

struct entry {
	struct item_line item;
	/* The import's last write of the key has made this version. */
	uint64_t version;
	uint64_t line;
	uint64_t start_line; /* of the first line with this key */
	uint32_t line_count; /* with this key */
	bool has_expired;    /* so its key is deleted, unless present keys are kept */
	bool is_done;
};

struct import {
	struct transfer *transfer;
	struct import_job *job;

	bool sends_dates;
	/* The cluster's item clock is at least so far ahead of this host's wall clock. */
	int64_t clock_ahead_ms;
	uint64_t clock_read_ms;

	/* The batch may have so many further rounds of corrections. */
	uint32_t corrections_left;
	size_t count;
	size_t used;                    /* of 'bytes' */
	uint16_t buckets[BUCKET_COUNT]; /* by the hash of the key: index + 1, or 0 */
	struct entry entries[TRANSFER_COUNT_MAX];
	uint8_t bytes[TRANSFER_BYTES_MAX];
};

/* ---- the cluster's clock ---- */

static bool describe_reading(void *context, size_t i, struct godwit_operation *operation,
			     size_t *reply_size)
{
	const struct import *import = context;

	(void)reply_size;
	operation->opcode = GODWIT_OP_TTL | CLIENT_OP_BY_CLOCK;
	operation->key = import->entries[i].item.key;
	operation->key_size = import->entries[i].item.key_size;
	return true;
}

static void take_reading(void *context, size_t i, const struct godwit_result *result)
{
	struct import *import = context;

	(void)i;
	import->clock_ahead_ms =
		MAX(import->clock_ahead_ms, (int64_t)(result->ttl_ms - import->transfer->now_ms));
}

/* Returns false after a failure. It is none that a cluster refuses to tell its clock. */
static bool read_clock(struct import *import)
{
	const struct transfer_job reading = { 1, import, describe_reading, take_reading };
	struct transfer *transfer = import->transfer;
	bool has_dates = false;

	for (size_t i = 0; i < import->count; i++)
		has_dates |= import->entries[i].item.expires_at_ms != 0;
	if (!has_dates || command_unix_ms() - import->clock_read_ms < CLOCK_VALID_MS)
		return true;
	import->clock_ahead_ms = INT64_MIN;
	import->sends_dates = true;
	for (uint32_t i = 0; i < CLOCK_READINGS && import->sends_dates; i++)
		import->sends_dates = transfer_run(transfer, &reading);
	import->clock_read_ms = transfer->now_ms;
	return import->sends_dates || transfer->status == GODWIT_UNSUPPORTED ||
	       transfer->status == GODWIT_BAD_REQUEST || transfer->status == GODWIT_DENIED;
}

/* ---- storing a batch ---- */

/* The item is stored and expires at once, if its time is over: an earlier value must not stay in its place. */
static void describe(const struct import *import, struct entry *entry, enum godwit_opcode opcode,
		     struct godwit_operation *operation)
{
	const struct item_line *item = &entry->item;
	uint64_t now_ms = import->transfer->now_ms, ttl_ms = item->ttl_ms;

	entry->has_expired = item->expires_at_ms != 0 && item->expires_at_ms <= now_ms;
	operation->opcode = entry->has_expired ? GODWIT_OP_DELETE : opcode;
	operation->key = item->key;
	operation->key_size = item->key_size;
	if (entry->has_expired)
		return;
	if (item->expires_at_ms != 0)
		ttl_ms = MIN(item->expires_at_ms - now_ms, GODWIT_TTL_MS_MAX);
	if (item->expires_at_ms != 0 && import->sends_dates) {
		operation->opcode |= CLIENT_OP_BY_CLOCK;
		operation->initial = MAX((int64_t)(now_ms + ttl_ms) + import->clock_ahead_ms, 1);
	} else {
		godwit_operation_set_ttl(operation, ttl_ms);
	}
	if (opcode == GODWIT_OP_TOUCH)
		return;
	operation->value = item->value;
	operation->value_size = item->value_size;
	operation->delta = item->flags | (item->is_hash ? GODWIT_ITEM_HASH : 0);
}

static void finish_entry(struct import_job *job, struct entry *entry)
{
	entry->is_done = true;
	job->expired += entry->has_expired;
	job->progress.count += entry->line_count;
	job->progress.step = job->progress.count;
	progress_show(&job->progress);
}

static bool describe_add(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	struct import *import = context;
	struct entry *entry = &import->entries[i];

	(void)reply_size;
	describe(import, entry, GODWIT_OP_ADD_ITEM, operation);
	if (entry->has_expired)
		finish_entry(import->job, entry);
	return !entry->has_expired;
}

static bool describe_set(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	struct import *import = context;

	(void)reply_size;
	describe(import, &import->entries[i], GODWIT_OP_SET_ITEM, operation);
	return true;
}

/* A touch takes no condition, so a job that keeps other clients' values stores its own again. */
static bool describe_correction(void *context, size_t i, struct godwit_operation *operation,
				size_t *reply_size)
{
	struct import *import = context;
	struct entry *entry = &import->entries[i];

	(void)reply_size;
	if (entry->is_done)
		return false;
	describe(import, entry, import->job->keeps_present ? GODWIT_OP_CAS_ITEM : GODWIT_OP_TOUCH,
		 operation);
	operation->version = entry->version;
	return true;
}

static void take_write(void *context, size_t i, const struct godwit_result *result)
{
	struct import *import = context;
	struct entry *entry = &import->entries[i];
	const bool is_late = result->status == GODWIT_OK && entry->item.expires_at_ms != 0 &&
			     !entry->has_expired && !import->sends_dates &&
			     import->transfer->took_ms > LATE_MS;

	entry->version = result->version;
	if (result->status == GODWIT_EXISTS_ALREADY)
		import->job->kept += entry->line_count;
	if (!is_late || import->corrections_left == 0)
		finish_entry(import->job, entry);
}

static enum ctl_exit fail_to_store(struct import *import)
{
	const struct entry *failed = &import->entries[import->transfer->failed];
	const struct entry *first = import->entries;
	char where[48];

	while (first->is_done && first + 1 < import->entries + import->count)
		first++;
	import->job->stop_line = first->start_line;
	for (size_t i = 0; i < import->count; i++)
		import->job->failed +=
			import->entries[i].is_done ? 0 : import->entries[i].line_count;
	snprintf(where, sizeof(where), "line %" PRIu64 ": ", failed->line);
	return transfer_complain(import->transfer, where, failed->item.key, failed->item.key_size);
}

static enum ctl_exit store_batch(struct import *import)
{
	struct transfer_job writes = { import->count, import,
				       import->job->keeps_present ? describe_add : describe_set,
				       take_write };

	if (!read_clock(import))
		return fail_to_store(import);
	for (uint32_t round = 0; round <= CORRECTIONS_MAX; round++) {
		import->corrections_left = CORRECTIONS_MAX - round;
		if (!transfer_run(import->transfer, &writes))
			return fail_to_store(import);
		writes.describe = describe_correction;
	}
	import->count = 0;
	import->used = 0;
	memset(import->buckets, 0, sizeof(import->buckets));
	return CTL_OK;
}

/* ---- gathering a batch ---- */

/* The entry with the item's key, or a new one. Operations of a batch have no order, so the later line takes the earlier one's place. */
static struct entry *entry_for(struct import *import, const struct item_line *item)
{
	/* The high bits: an export goes by partitions, whose keys share the low ones. */
	uint32_t at = wire_partition_of(item->key, item->key_size, HASH_COUNT) /
		      (HASH_COUNT / BUCKET_COUNT);
	struct entry *entry;

	for (; import->buckets[at] != 0; at = (at + 1) % BUCKET_COUNT) {
		entry = &import->entries[import->buckets[at] - 1];
		if (entry->item.key_size == item->key_size &&
		    memcmp(entry->item.key, item->key, item->key_size) == 0)
			return entry;
	}
	entry = &import->entries[import->count++];
	import->buckets[at] = (uint16_t)import->count;
	*entry = (struct entry){ .start_line = import->job->reader->start_line };
	return entry;
}

static const uint8_t *keep(struct import *import, const uint8_t *bytes, size_t size)
{
	import->used += size;
	return memcpy(import->bytes + import->used - size, bytes, size);
}

/* An item that finds no room is stored from the reader's memory, with the batch. */
static enum ctl_exit add_item(struct import *import, const struct item_line *item)
{
	struct entry *entry = entry_for(import, item);

	entry->item = *item;
	entry->line = import->job->reader->line;
	entry->line_count++;
	if (import->count == TRANSFER_COUNT_MAX ||
	    import->used + item->key_size + item->value_size > sizeof(import->bytes) ||
	    item_reader_is_dry(import->job->reader))
		return store_batch(import);
	entry->item.key = keep(import, item->key, item->key_size);
	entry->item.value = keep(import, item->value, item->value_size);
	return CTL_OK;
}

/* ---- the command ---- */

static enum ctl_exit fail_to_read(struct ctl *ctl, const struct import_job *job)
{
	const struct item_reader *reader = job->reader;
	char place[48] = "", member[32] = "";

	if (transfer_is_interrupted())
		return command_fail(ctl, CTL_ERROR, "interrupted by a signal");
	if (reader->scan.input.error != 0)
		return command_fail(ctl, CTL_ERROR, "cannot read %s: %s",
				    job->backup ? "the backup" : "standard input",
				    strerror(reader->scan.input.error));
	if (job->backup)
		return command_fail(ctl, CTL_ERROR, "%s", reader->scan.problem);
	if (reader->place > 1 && reader->line == reader->scan.line)
		snprintf(place, sizeof(place), ", object %" PRIu64 ",", reader->place);
	if (reader->member)
		snprintf(member, sizeof(member), "\"%s\": ", reader->member);
	return command_fail(ctl, CTL_ERROR, "line %" PRIu64 "%s is not an item: %s%s",
			    reader->scan.line, place, member, reader->scan.problem);
}

static enum item_reader_outcome read_item(struct import_job *job, struct item_line *item)
{
	return job->backup ? backup_read(job->backup, job->reader, item)
			   : item_reader_next(job->reader, item);
}

static enum ctl_exit import_lines(struct import *import)
{
	enum item_reader_outcome outcome;
	struct item_line item;

	while ((outcome = read_item(import->job, &item)) == ITEM_READER_ITEM) {
		if (add_item(import, &item) != CTL_OK)
			return CTL_ERROR;
	}
	if (store_batch(import) != CTL_OK)
		return CTL_ERROR;
	import->job->stop_line = import->job->reader->start_line;
	/* Ctrl-C also ends the program that writes the input */
	if (outcome == ITEM_READER_END && !transfer_is_interrupted())
		return CTL_OK;
	return fail_to_read(import->transfer->ctl, import->job);
}

enum ctl_exit import_run(struct transfer *transfer, struct import_job *job)
{
	struct import *import = calloc(1, sizeof(*import));
	enum ctl_exit code;

	if (!import)
		return command_fail(transfer->ctl, CTL_ERROR, "out of memory");
	import->transfer = transfer;
	import->job = job;
	code = import_lines(import);
	free(import);
	return code;
}

static void print_notes(struct ctl *ctl, const struct import_job *job)
{
	const struct item_reader *reader = job->reader;

	for (size_t i = 0; i < reader->unknown_count; i++)
		command_fail(ctl, CTL_OK,
			     "warning: line %" PRIu64
			     ": the unknown member \"%s\" is left out, there and later%s; "
			     "godwitctl help import lists the known ones",
			     reader->unknown[i].line, reader->unknown[i].name,
			     i + 1 == ITEM_READER_UNKNOWN_MAX ? ", and further ones are not named"
							      : "");
	if (job->expired > 0)
		command_fail(ctl, CTL_OK,
			     "%" PRIu64
			     " of the items had expired, so their keys are deleted in the "
			     "cluster at %s",
			     job->expired, ctl->server);
}

static enum ctl_exit import_from(struct transfer *transfer, struct import_job *job, uint64_t line)
{
	struct ctl *ctl = transfer->ctl;
	enum ctl_exit code;

	if (!item_reader_start_at(job->reader, line))
		return job->reader->scan.input.error
			       ? fail_to_read(ctl, job)
			       : command_fail(ctl, CTL_ERROR, "the input ends before line %" PRIu64,
					      line);
	progress_init(&job->progress, ctl, "imported", false);
	job->stop_line = line;
	code = import_run(transfer, job);
	print_notes(ctl, job);
	if (code != CTL_OK)
		command_fail(ctl, code,
			     "to continue, give the same input to: godwitctl import --from-line "
			     "%" PRIu64,
			     job->stop_line);
	progress_end(&job->progress, job->failed);
	return code;
}

static enum ctl_exit run_import(struct ctl *ctl, int argc, char **argv)
{
	const char *from = command_take_option(&argc, argv, "--from-line");
	struct import_job job = { 0 };
	struct transfer *transfer;
	enum ctl_exit code;
	int64_t line = 1;

	if (from && (!item_number_read(from, &line) || line < 1))
		return command_usage(ctl, "--from-line %s: expected a number from 1", from);
	if (argc > 1)
		return command_usage(
			ctl, "unexpected argument '%s': items come from standard input", argv[1]);
	transfer = transfer_open(ctl, &code);
	if (!transfer)
		return code;
	job.reader = item_reader_create(STDIN_FILENO, command_unix_ms());
	code = job.reader ? import_from(transfer, &job, (uint64_t)line)
			  : command_fail(ctl, CTL_ERROR, "out of memory");
	item_reader_destroy(job.reader);
	transfer_close(transfer);
	return code;
}

const struct command commands_import[] = {
	{ "import", "[--from-line N]",
	  "store the items that export has printed, from standard input",
	  "Each item is an object of JSON with these members:\n"
	  "  key, or key_base64      1 to 250 bytes\n"
	  "  value, or value_base64  up to storage.value_size_max bytes\n"
	  "  packed_hash, or packed_hash_base64   a hash of Redis' port, instead of a value\n"
	  "  expires_at_ms           optional: milliseconds since 1970\n"
	  "  ttl_ms                  optional: milliseconds from now; only without expires_at_ms\n"
	  "  ttl_at_export_ms        optional: if ttl_ms differs from it, expires_at_ms is "
	  "ignored\n"
	  "  flags                   optional: client flags, 0 to 4294967295\n"
	  "Of lines with the same key the last one counts. One that has expired deletes its key.\n"
	  "The exit code is 0 only if every line was read and stored. After a failure the command\n"
	  "stops, and names the line to continue with.\n",
	  run_import, COMMAND_CHANGES },
	{ 0 },
};
