/* SPDX-License-Identifier: BSD-3-Clause */
/* Items are gathered in a batch that has each key once. A thread stores that batch while the next
 * is gathered. Only one batch is stored at a time, so writes of the same key keep their order.
 */
#include "controlplane/ctl/bulk/item_writer.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/client/client_operation.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/base/thread_start.h"

#define HASH_COUNT (1u << 31)
#define BUCKET_COUNT (8 * TRANSFER_COUNT_MAX)
/* The item clock is read so many times, and the fastest answer counts for so long. */
#define CLOCK_READINGS 3u
#define CLOCK_VALID_MS 10000u

struct entry {
	struct item_line item;
	uint64_t line;
	uint64_t start_line; /* of the first line with this key */
	uint32_t line_count; /* with this key */
	bool has_expired;    /* so its key is deleted, unless present keys are kept */
	bool is_done;
};

struct batch {
	size_t count;
	size_t used;                    /* of 'bytes' */
	uint16_t buckets[BUCKET_COUNT]; /* by the hash of the key: index + 1, or 0 */
	struct entry entries[TRANSFER_COUNT_MAX];
	uint8_t bytes[TRANSFER_BYTES_MAX];
};

struct item_writer {
	struct batch batches[2];
	struct batch *gathered;
	pthread_t thread;
	bool has_thread;

	/* The thread owns all further fields while it runs. */
	struct batch *stored;
	enum ctl_exit code;
	struct transfer *transfer;
	struct write_job *job;

	/* The cluster's item clock is at least so far ahead of this host's wall clock. */
	int64_t clock_ahead_ms;
	uint64_t clock_read_ms;
};

/* ---- the cluster's clock ---- */

static bool describe_reading(void *context, size_t i, struct godwit_operation *operation,
			     size_t *reply_size)
{
	const struct item_writer *writer = context;

	(void)reply_size;
	operation->opcode = GODWIT_OP_TTL | CLIENT_OP_BY_CLOCK;
	operation->key = writer->stored->entries[i].item.key;
	operation->key_size = writer->stored->entries[i].item.key_size;
	return true;
}

static void take_reading(void *context, size_t i, const struct godwit_result *result)
{
	struct item_writer *writer = context;

	(void)i;
	writer->clock_ahead_ms =
		MAX(writer->clock_ahead_ms, (int64_t)(result->ttl_ms - writer->transfer->now_ms));
}

/* Returns false after a failure. */
static bool read_clock(struct item_writer *writer)
{
	const struct transfer_job reading = { 1, writer, describe_reading, take_reading };
	struct transfer *transfer = writer->transfer;
	bool has_dates = false;

	for (size_t i = 0; i < writer->stored->count; i++)
		has_dates |= writer->stored->entries[i].item.expires_at_ms != 0;
	if (!has_dates || command_unix_ms() - writer->clock_read_ms < CLOCK_VALID_MS)
		return true;
	writer->clock_ahead_ms = INT64_MIN;
	for (uint32_t i = 0; i < CLOCK_READINGS; i++) {
		if (!transfer_run(transfer, &reading))
			return false;
	}
	writer->clock_read_ms = transfer->now_ms;
	return true;
}

/* ---- storing a batch ---- */

/* The item is stored and expires at once, if its time is over: an earlier value must not stay in its place. */
static void describe(const struct item_writer *writer, struct entry *entry,
		     enum godwit_opcode opcode, struct godwit_operation *operation)
{
	const struct item_line *item = &entry->item;
	const uint64_t now_ms = writer->transfer->now_ms;

	entry->has_expired = item->expires_at_ms != 0 && item->expires_at_ms <= now_ms;
	operation->opcode = entry->has_expired ? GODWIT_OP_DELETE : opcode;
	operation->key = item->key;
	operation->key_size = item->key_size;
	if (entry->has_expired)
		return;
	if (item->expires_at_ms != 0) {
		const uint64_t ttl_ms = MIN(item->expires_at_ms - now_ms, GODWIT_TTL_MS_MAX);

		operation->opcode |= CLIENT_OP_BY_CLOCK;
		operation->initial = MAX((int64_t)(now_ms + ttl_ms) + writer->clock_ahead_ms, 1);
	} else {
		godwit_operation_set_ttl(operation, item->ttl_ms);
	}
	operation->value = item->value;
	operation->value_size = item->value_size;
	operation->delta = item->flags | (item->is_hash ? GODWIT_ITEM_HASH : 0);
}

static void finish_entry(struct write_job *job, struct entry *entry)
{
	entry->is_done = true;
	job->expired += entry->has_expired;
	progress_add(&job->progress, entry->line_count, entry->item.value_size);
}

static bool describe_add(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	struct item_writer *writer = context;
	struct entry *entry = &writer->stored->entries[i];

	(void)reply_size;
	describe(writer, entry, GODWIT_OP_ADD_ITEM, operation);
	if (entry->has_expired)
		finish_entry(writer->job, entry);
	return !entry->has_expired;
}

static bool describe_set(void *context, size_t i, struct godwit_operation *operation,
			 size_t *reply_size)
{
	struct item_writer *writer = context;

	(void)reply_size;
	describe(writer, &writer->stored->entries[i], GODWIT_OP_SET_ITEM, operation);
	return true;
}

static void take_write(void *context, size_t i, const struct godwit_result *result)
{
	struct item_writer *writer = context;
	struct entry *entry = &writer->stored->entries[i];

	if (result->status == GODWIT_EXISTS_ALREADY)
		writer->job->kept += entry->line_count;
	finish_entry(writer->job, entry);
}

static bool describe_look(void *context, size_t i, struct godwit_operation *operation,
			  size_t *reply_size)
{
	const struct item_writer *writer = context;
	const struct item_line *item = &writer->stored->entries[i].item;

	operation->opcode = writer->job->keeps_present ? GODWIT_OP_EXISTS : GODWIT_OP_GET;
	operation->key = item->key;
	operation->key_size = item->key_size;
	*reply_size = writer->job->keeps_present ? 0 : item->value_size;
	return true;
}

static void take_look(void *context, size_t i, const struct godwit_result *result)
{
	struct item_writer *writer = context;
	struct entry *entry = &writer->stored->entries[i];
	struct item_line present = entry->item;

	room_check_add(writer->job->room, &entry->item, 1);
	if (!writer->job->keeps_present)
		present.value_size = result->value_size;
	if (result->status == GODWIT_OK)
		room_check_add(writer->job->room, &present, -1);
	finish_entry(writer->job, entry);
}

static enum ctl_exit fail_to_store(struct item_writer *writer)
{
	const struct entry *failed = &writer->stored->entries[writer->transfer->failed];
	const struct entry *first = writer->stored->entries;
	char where[48] = "";

	while (first->is_done && first + 1 < writer->stored->entries + writer->stored->count)
		first++;
	writer->job->stop_line = first->start_line;
	for (size_t i = 0; i < writer->stored->count; i++)
		writer->job->failed += writer->stored->entries[i].is_done
					       ? 0
					       : writer->stored->entries[i].line_count;
	if (failed->line > 0)
		snprintf(where, sizeof(where), "line %" PRIu64 ": ", failed->line);
	return transfer_complain(writer->transfer, where, failed->item.key, failed->item.key_size);
}

static enum ctl_exit store_batch(struct item_writer *writer)
{
	const struct transfer_job writes = { writer->stored->count, writer,
					     writer->job->keeps_present ? describe_add
									: describe_set,
					     take_write };
	const struct transfer_job looks = { writer->stored->count, writer, describe_look,
					    take_look };

	if (writer->job->room)
		return transfer_run(writer->transfer, &looks) ? CTL_OK : fail_to_store(writer);
	if (!read_clock(writer) || !transfer_run(writer->transfer, &writes))
		return fail_to_store(writer);
	progress_show(&writer->job->progress);
	return CTL_OK;
}

static void *run_thread(void *context)
{
	struct item_writer *writer = context;

	writer->code = store_batch(writer);
	return NULL;
}

static enum ctl_exit await_thread(struct item_writer *writer)
{
	if (writer->has_thread)
		pthread_join(writer->thread, NULL);
	writer->has_thread = false;
	return writer->code;
}

/* Begins to store what was gathered. With 'waits' it also ends that. */
static enum ctl_exit pass_batch(struct item_writer *writer, bool waits)
{
	struct batch *full = writer->gathered;

	if (await_thread(writer) != CTL_OK)
		return CTL_ERROR;
	writer->gathered = writer->stored;
	writer->gathered->count = writer->gathered->used = 0;
	memset(writer->gathered->buckets, 0, sizeof(writer->gathered->buckets));
	writer->stored = full;
	writer->has_thread = !waits && thread_start(&writer->thread, run_thread, writer) == 0;
	if (writer->has_thread)
		return CTL_OK;
	run_thread(writer);
	return writer->code;
}

/* ---- gathering a batch ---- */

/* Returns the entry with the item's key, or a new one. Operations of a batch have no order, so the
 * later item takes the earlier one's place.
 */
static struct entry *entry_for(struct batch *batch, const struct item_line *item,
			       uint64_t start_line)
{
	/* The high bits: an export goes by partitions, whose keys share the low ones. */
	uint32_t at = wire_partition_of(item->key, item->key_size, HASH_COUNT) /
		      (HASH_COUNT / BUCKET_COUNT);
	struct entry *entry;

	for (; batch->buckets[at] != 0; at = (at + 1) % BUCKET_COUNT) {
		entry = &batch->entries[batch->buckets[at] - 1];
		if (entry->item.key_size == item->key_size &&
		    memcmp(entry->item.key, item->key, item->key_size) == 0)
			return entry;
	}
	entry = &batch->entries[batch->count++];
	batch->buckets[at] = (uint16_t)batch->count;
	*entry = (struct entry){ .start_line = start_line };
	return entry;
}

static const uint8_t *keep(struct batch *batch, const uint8_t *bytes, size_t size)
{
	batch->used += size;
	return memcpy(batch->bytes + batch->used - size, bytes, size);
}

static bool has_room(const struct batch *batch, const struct item_line *item)
{
	return batch->count < TRANSFER_COUNT_MAX &&
	       batch->used + item->key_size + item->value_size <= sizeof(batch->bytes);
}

enum ctl_exit item_writer_add(struct item_writer *writer, const struct item_line *item,
			      uint64_t line, uint64_t start_line)
{
	struct entry *entry;
	bool fits;

	if (!has_room(writer->gathered, item) && pass_batch(writer, false) != CTL_OK)
		return CTL_ERROR;
	fits = has_room(writer->gathered, item);
	entry = entry_for(writer->gathered, item, start_line);
	entry->item = *item;
	entry->line = line;
	entry->line_count++;
	/* An item that fits no batch is stored from the caller's memory. */
	if (!fits)
		return item_writer_flush(writer);
	entry->item.key = keep(writer->gathered, item->key, item->key_size);
	entry->item.value = keep(writer->gathered, item->value, item->value_size);
	return CTL_OK;
}

enum ctl_exit item_writer_flush(struct item_writer *writer)
{
	return pass_batch(writer, true);
}

struct item_writer *item_writer_create(struct transfer *transfer, struct write_job *job)
{
	struct item_writer *writer = calloc(1, sizeof(*writer));

	if (!writer)
		return NULL;
	writer->gathered = &writer->batches[0];
	writer->stored = &writer->batches[1];
	writer->transfer = transfer;
	writer->job = job;
	return writer;
}

void item_writer_destroy(struct item_writer *writer)
{
	if (writer)
		await_thread(writer);
	free(writer);
}
