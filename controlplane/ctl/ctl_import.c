/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl import: lines are gathered in a batch that has each key once, and a batch is stored before the next is begun. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "controlplane/ctl/item_arguments.h"
#include "controlplane/ctl/item_reader.h"
#include "controlplane/ctl/progress.h"
#include "controlplane/ctl/transfer.h"
#include "dataplane/wire/wire_partition.h"

#define HASH_COUNT (1u << 31)
#define BUCKET_COUNT (8 * TRANSFER_COUNT_MAX)
/* A node counts a time to live from when the value has arrived. After a slice that took longer, the expiry is set again. */
#define LATE_MS 500u

struct entry {
	struct item_line item;
	uint64_t line;
	uint64_t start_line; /* of the first line with this key */
	uint32_t line_count; /* with this key */
	bool has_expired;    /* so its key is deleted */
	bool is_late;
	bool is_done;
};

struct import {
	struct ctl *ctl;
	struct transfer *transfer;
	struct item_reader *reader;
	struct progress progress;
	uint64_t expired;
	uint64_t failed;    /* lines of the last batch that were not stored */
	uint64_t stop_line; /* after a failure: all before it is stored */

	size_t count;
	size_t used;                    /* of 'bytes' */
	uint16_t buckets[BUCKET_COUNT]; /* by the hash of the key: index + 1, or 0 */
	struct entry entries[TRANSFER_COUNT_MAX];
	uint8_t bytes[TRANSFER_BYTES_MAX];
};

/* ---- storing a batch ---- */

/* The item is stored and expires at once, if its time is over: an earlier value must not stay in its place. */
static void describe(const struct import *import, struct entry *entry, enum godwit_opcode opcode,
		     struct godwit_operation *operation)
{
	const struct item_line *item = &entry->item;
	uint64_t now_ms = import->transfer->now_ms;

	entry->has_expired = item->expires_at_ms != 0 && item->expires_at_ms <= now_ms;
	operation->opcode = entry->has_expired ? GODWIT_OP_DELETE : opcode;
	operation->key = item->key;
	operation->key_size = item->key_size;
	if (entry->has_expired)
		return;
	godwit_operation_set_ttl(operation, item->expires_at_ms ? MIN(item->expires_at_ms - now_ms,
								      GODWIT_TTL_MS_MAX)
								: item->ttl_ms);
	if (opcode == GODWIT_OP_TOUCH)
		return;
	operation->value = item->value;
	operation->value_size = item->value_size;
	operation->delta = item->flags;
}

static bool describe_set(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	struct import *import = context;

	(void)reply_size;
	describe(import, &import->entries[i], GODWIT_OP_SET_FLAGS, operation);
	return true;
}

static bool describe_touch(void *context, size_t i, struct godwit_operation *operation,
			   size_t *reply_size)
{
	struct import *import = context;

	(void)reply_size;
	if (import->entries[i].is_late)
		describe(import, &import->entries[i], GODWIT_OP_TOUCH, operation);
	return import->entries[i].is_late;
}

static void take_touch(void *context, size_t i, const struct godwit_result *result)
{
	struct import *import = context;
	struct entry *entry = &import->entries[i];

	(void)result;
	entry->is_done = true;
	import->expired += entry->has_expired;
	import->progress.count += entry->line_count;
	progress_show(&import->progress);
}

static void take_set(void *context, size_t i, const struct godwit_result *result)
{
	struct import *import = context;
	struct entry *entry = &import->entries[i];

	entry->is_late = entry->item.expires_at_ms != 0 && !entry->has_expired &&
			 import->transfer->took_ms > LATE_MS;
	if (!entry->is_late)
		take_touch(context, i, result);
}

static enum ctl_exit fail_to_store(struct import *import)
{
	const struct entry *failed = &import->entries[import->transfer->failed];
	const struct entry *first = import->entries;
	char where[48];

	while (first->is_done && first + 1 < import->entries + import->count)
		first++;
	import->stop_line = first->start_line;
	for (size_t i = 0; i < import->count; i++)
		import->failed += import->entries[i].is_done ? 0 : import->entries[i].line_count;
	snprintf(where, sizeof(where), "line %" PRIu64 ": ", failed->line);
	return transfer_complain(import->transfer, where, failed->item.key, failed->item.key_size);
}

static enum ctl_exit store_batch(struct import *import)
{
	const struct transfer_job sets = { import->count, import, describe_set, take_set };
	const struct transfer_job touches = { import->count, import, describe_touch, take_touch };

	if (!transfer_run(import->transfer, &sets) || !transfer_run(import->transfer, &touches))
		return fail_to_store(import);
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
	*entry = (struct entry){ .start_line = import->reader->start_line };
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
	entry->line = import->reader->line;
	entry->line_count++;
	if (import->count == TRANSFER_COUNT_MAX ||
	    import->used + item->key_size + item->value_size > sizeof(import->bytes) ||
	    item_reader_is_dry(import->reader))
		return store_batch(import);
	entry->item.key = keep(import, item->key, item->key_size);
	entry->item.value = keep(import, item->value, item->value_size);
	return CTL_OK;
}

/* ---- the command ---- */

static enum ctl_exit fail_to_read(const struct import *import)
{
	const struct item_reader *reader = import->reader;
	char place[48] = "", member[32] = "";

	if (transfer_is_interrupted())
		return command_fail(import->ctl, CTL_ERROR, "interrupted by a signal");
	if (reader->scan.input.error != 0)
		return command_fail(import->ctl, CTL_ERROR, "cannot read standard input: %s",
				    strerror(reader->scan.input.error));
	if (reader->place > 1 && reader->line == reader->scan.line)
		snprintf(place, sizeof(place), ", object %" PRIu64 ",", reader->place);
	if (reader->member)
		snprintf(member, sizeof(member), "\"%s\": ", reader->member);
	return command_fail(import->ctl, CTL_ERROR, "line %" PRIu64 "%s is not an item: %s%s",
			    reader->scan.line, place, member, reader->scan.problem);
}

static enum ctl_exit import_lines(struct import *import)
{
	enum item_reader_outcome outcome;
	struct item_line item;

	while ((outcome = item_reader_next(import->reader, &item)) == ITEM_READER_ITEM) {
		if (add_item(import, &item) != CTL_OK)
			return CTL_ERROR;
	}
	if (store_batch(import) != CTL_OK)
		return CTL_ERROR;
	import->stop_line = import->reader->start_line;
	/* Ctrl-C also ends the program that writes the input */
	return outcome == ITEM_READER_END && !transfer_is_interrupted() ? CTL_OK
									: fail_to_read(import);
}

static void print_notes(const struct import *import)
{
	const struct item_reader *reader = import->reader;

	for (size_t i = 0; i < reader->unknown_count; i++)
		command_fail(import->ctl, CTL_OK,
			     "warning: line %" PRIu64
			     ": the unknown member \"%s\" is left out, there and later%s; "
			     "godwitctl help import lists the known ones",
			     reader->unknown[i].line, reader->unknown[i].name,
			     i + 1 == ITEM_READER_UNKNOWN_MAX ? ", and further ones are not named"
							      : "");
	if (import->expired > 0)
		command_fail(import->ctl, CTL_OK,
			     "%" PRIu64 " of the items had expired, so their keys are deleted",
			     import->expired);
}

static enum ctl_exit import_from(struct import *import, uint64_t line)
{
	enum ctl_exit code;

	if (!item_reader_start_at(import->reader, line))
		return import->reader->scan.input.error
			       ? fail_to_read(import)
			       : command_fail(import->ctl, CTL_ERROR,
					      "the input ends before line %" PRIu64, line);
	progress_init(&import->progress, import->ctl, "imported", false);
	code = import_lines(import);
	print_notes(import);
	if (code != CTL_OK)
		command_fail(import->ctl, code,
			     "to continue, give the same input to: godwitctl import --from-line "
			     "%" PRIu64,
			     import->stop_line);
	progress_end(&import->progress, import->failed);
	return code;
}

static enum ctl_exit run_import(struct ctl *ctl, int argc, char **argv)
{
	const char *from = command_take_option(&argc, argv, "--from-line");
	struct item_reader *reader;
	struct transfer *transfer;
	struct import *import;
	enum ctl_exit code;
	int64_t line = 1;

	if (from && (!item_number_read(from, &line) || line < 1))
		return command_usage(ctl, "import", "--from-line %s: expected a number from 1",
				     from);
	if (argc > 1)
		return command_usage(ctl, "import",
				     "unexpected argument '%s': items come from standard input",
				     argv[1]);
	transfer = transfer_open(ctl, &code);
	if (!transfer)
		return code;
	reader = item_reader_create(STDIN_FILENO, command_unix_ms());
	import = calloc(1, sizeof(*import));
	if (reader && import) {
		import->ctl = ctl;
		import->transfer = transfer;
		import->reader = reader;
		code = import_from(import, (uint64_t)line);
	} else {
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	}
	free(import);
	item_reader_destroy(reader);
	transfer_close(transfer);
	return code;
}

const struct command commands_import[] = {
	{ "import", "[--from-line N]",
	  "store the items that export has printed, from standard input",
	  "Each item is an object of JSON with these members:\n"
	  "  key, or key_base64      1 to 250 bytes\n"
	  "  value, or value_base64  up to storage.value_size_max bytes\n"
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
