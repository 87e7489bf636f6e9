/* SPDX-License-Identifier: BSD-3-Clause */
/* Sections are read ahead, while the workers apply those before. */
#include "controlplane/snapshot/snapshot_load.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/snapshot/load_state.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/wire/wire_codec.h"
#include "storage/large_value.h"
#include "storage/memory/item_memory.h"

/* Records of a value in parts beside those that are full: two for its end, and the manifest. */
#define LARGE_RECORDS_MORE 3u
/* Bytes of such a value, at least: no datagram is so small. */
#define LARGE_SIZE_MIN 256u
/* Bytes beside the file's that such a record takes: the key of a part, or a manifest with its
 * extended metadata.
 */
#define LARGE_ROOM (LARGE_MANIFEST_SIZE + ITEM_XMETA_SIZE)
/* A worker gives up a record after 2 s without memory; it may wait for an index that grows. */
#define ATTEMPTS_MAX 3u

static_assert(LARGE_ROOM >= LARGE_PART_KEY_SIZE, "each fits");

static bool is_cancelled(const struct load *load)
{
	return __atomic_load_n(load->options->signal, __ATOMIC_RELAXED) != 0;
}

static void wait_a_moment(const struct load *load)
{
	load->options->wait(load->options->context);
}

/* Whether the index for the file's items could need memory that they need themselves. */
static bool is_limited(const struct snapshot_load_options *options)
{
	struct room room;

	dataplane_room(options->dataplane, DATAPLANE_ANY_PARTITION, &room);
	return options->is_limited ||
	       room.spare_bytes / ITEM_MEMORY_INDEX_FACTOR_MAX < options->reader->head.memory;
}

/* What a store has held must fit again, so its items may take the node's reserve and margin during the load. */
static void set_loading(const struct load *load, bool is_loading)
{
	while (!load->options->is_evicting && !load->options->keeps_reserve &&
	       !dataplane_set_loading(load->options->dataplane, is_loading) &&
	       __atomic_load_n(load->options->signal, __ATOMIC_RELAXED) == 0)
		wait_a_moment(load);
}

static void submit(const struct snapshot_load_options *options, struct partition_command *command)
{
	while (dataplane_submit(options->dataplane, command) == -EAGAIN)
		options->wait(options->context);
}

static void submit_and_wait(const struct snapshot_load_options *options,
			    struct partition_command *command)
{
	submit(options, command);
	while (!partition_command_is_done(command))
		options->wait(options->context);
}

__attribute__((format(printf, 3, 4))) static enum snapshot_outcome
fail(const struct load *load, enum snapshot_outcome outcome, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(load->options->reader->problem, SNAPSHOT_PROBLEM_SIZE, format, arguments);
	va_end(arguments);
	return outcome;
}

/* ---- records ---- */

struct record *load_add_record(struct block *block)
{
	struct record *record = (struct record *)(void *)block->records.bytes + block->record_count;

	assert((block->record_count + 1) * sizeof(*record) <= block->records.size_max);
	block->record_count++;
	return record;
}

static uint8_t *take_room(struct block *block)
{
	assert((block->made_count + 1) * LARGE_ROOM <= block->made.size_max);
	return block->made.bytes + block->made_count++ * LARGE_ROOM;
}

/* As large_part_key() makes it. */
static void write_part_key(uint8_t bytes[LARGE_PART_KEY_SIZE], uint32_t partition, uint64_t id,
			   uint32_t number)
{
	wire_put_u16(bytes, (uint16_t)partition);
	wire_put_u16(bytes + 2, (uint16_t)number);
	wire_put_u64(bytes + 4, id);
}

/* Makes the last record a hash. 'end' is behind its value, and has room for extended metadata. */
static void mark_as_hash(struct block *block, uint8_t *end)
{
	struct record *record =
		(struct record *)(void *)block->records.bytes + block->record_count - 1;

	assert(end == record->value + record->value_size);
	item_xmeta_encode(end, (struct item_xmeta){ .marks = XMETA_HASH });
	record->value_size += ITEM_XMETA_SIZE;
	record->has_xmeta = true;
}

/* Makes the records that an upload would have left, with the parts first.
 *
 * An upload takes a version for its id, and the next ones for its parts, unless other writes come in
 * between. So with the saved id, the parts usually equal those of the other copies. Without it, the
 * item's version serves for both, because no other value of this partition has that.
 */
static void add_large(struct block *block, const struct snapshot_partition *row,
		      const struct snapshot_record *from)
{
	const uint32_t partition = row->partition;
	struct large_manifest manifest = large_manifest_plan(from->version, from->value_size);
	const bool has_id = from->parts_id > row->flushed && from->parts_id < from->version &&
			    from->version - from->parts_id > large_part_count(&manifest);
	uint8_t *bytes;

	if (has_id)
		manifest.id = from->parts_id;
	for (uint32_t i = 0; i < large_part_count(&manifest); i++) {
		const struct large_range range = large_part_range(&manifest, i);
		const uint64_t version = has_id ? manifest.id + 1 + i : from->version;

		bytes = take_room(block);
		write_part_key(bytes, partition, manifest.id, i);
		*load_add_record(block) = (struct record){ .version = version,
							   .key = bytes,
							   .key_size = LARGE_PART_KEY_SIZE,
							   .value = from->value + range.offset,
							   .value_size = (uint16_t)range.size,
							   .large = ITEM_PART };
	}
	bytes = take_room(block);
	large_manifest_write(bytes, &manifest);
	*load_add_record(block) = (struct record){ .version = from->version,
						   .expires_at_ms = from->expires_at_ms,
						   .client_flags = from->client_flags,
						   .key = from->key,
						   .key_size = from->key_size,
						   .value = bytes,
						   .value_size = LARGE_MANIFEST_SIZE,
						   .large = ITEM_MANIFEST };
	if (from->is_hash)
		mark_as_hash(block, bytes + LARGE_MANIFEST_SIZE);
}

static void add_small(struct block *block, const struct snapshot_record *from)
{
	*load_add_record(block) = (struct record){ .version = from->version,
						   .expires_at_ms = from->expires_at_ms,
						   .client_flags = from->client_flags,
						   .key = from->key,
						   .key_size = from->key_size,
						   .value = from->value,
						   .value_size = (uint16_t)from->value_size };
}

/* The record's head has been read, and is longer than extended metadata. So key and value move into
 * it, and leave room behind them.
 */
static void add_small_hash(struct block *block, struct snapshot_record *from)
{
	uint8_t *key = block->buffer.bytes + (from->key - block->buffer.bytes) - ITEM_XMETA_SIZE;

	from->key = memmove(key, from->key, (size_t)from->key_size + from->value_size);
	from->value = key + from->key_size;
	add_small(block, from);
	mark_as_hash(block, key + from->key_size + from->value_size);
}

/* Parts round to other sizes than one item does. In another layout than before, the items of a full node might not fit. */
static bool is_large(const struct snapshot_load_options *options,
		     const struct snapshot_record *record)
{
	uint32_t size = record->value_size + (record->client_flags ? WIRE_CLIENT_FLAGS_SIZE : 0);

	return record->value_size > VALUE_SIZE_MAX ||
	       (options->item_value_size_max != 0 && size > options->item_value_size_max);
}

uint64_t load_item_time(const struct snapshot_load_options *options, uint64_t unix_ms)
{
	return snapshot_shift_time(unix_ms, -options->reader->head.clock.calendar_ahead_ms);
}

static bool has_expired(const struct snapshot_load_options *options,
			const struct snapshot_record *record)
{
	return record->expires_at_ms != 0 &&
	       load_item_time(options, record->expires_at_ms) <= options->item_ms;
}

static void add_item(struct load *load, struct block *block, const struct snapshot_partition *row,
		     struct snapshot_record *record)
{
	load->seen[row->partition]++;
	if (record->version <= row->flushed)
		return;
	if (has_expired(load->options, record)) {
		load->loaded->expired++;
		return;
	}
	record->expires_at_ms = load_item_time(load->options, record->expires_at_ms);
	if (is_large(load->options, record))
		add_large(block, row, record);
	else if (record->is_hash)
		add_small_hash(block, record);
	else
		add_small(block, record);
}

static bool make_room(struct block *block, const struct snapshot_section *section)
{
	size_t large = section->size / LARGE_PART_SIZE + 1 +
		       LARGE_RECORDS_MORE * MIN(section->count, section->size / LARGE_SIZE_MIN);

	return snapshot_buffer_hold(&block->records,
				    (section->count + large) * sizeof(struct record)) &&
	       snapshot_buffer_hold(&block->made, large * LARGE_ROOM);
}

enum snapshot_outcome load_decode(struct load *load, struct block *block,
				  const struct snapshot_section *section)
{
	const struct snapshot_partition *row = load->rows[section->partition];
	struct snapshot_record record;
	size_t offset = 0;
	uint32_t count = 0;

	block->record_count = 0;
	block->made_count = 0;
	if (section->count > section->size)
		return fail(load, SNAPSHOT_DAMAGED, "section %u makes no sense", section->number);
	if (!make_room(block, section))
		return fail(load, SNAPSHOT_UNREADABLE,
			    "there is no memory to read section %u of it", section->number);
	while (count < section->count &&
	       snapshot_record_next(block->buffer.bytes, section->size, &offset, &record)) {
		add_item(load, block, row, &record);
		count++;
	}
	if (count < section->count || offset < section->size)
		return fail(load, SNAPSHOT_DAMAGED, "section %u makes no sense", section->number);
	return SNAPSHOT_GOOD;
}

/* ---- sections ---- */

void load_free_block(struct block *block)
{
	free(block->buffer.bytes);
	free(block->records.bytes);
	free(block->made.bytes);
	*block = (struct block){ 0 };
}

void load_prepare_command(struct block *block, uint32_t partition)
{
	block->command = (struct partition_command){
		.kind = PARTITION_APPLY,
		.partition = partition,
		.records = (const struct record *)(const void *)block->records.bytes,
		.record_count = block->record_count,
	};
	block->attempts = 0;
	block->is_busy = true;
}

bool load_try_again(const struct load *load, struct block *block)
{
	struct partition_command *command = &block->command;

	block->attempts = command->records_applied > 0 ? 0 : block->attempts + 1;
	if (load->is_full || block->attempts == ATTEMPTS_MAX)
		return false;
	command->records += command->records_applied;
	command->record_count -= command->records_applied;
	return true;
}

/* A large value has a record for each part, and is stored with its last record, the manifest. */
static uint32_t count_items(const struct record *records, uint32_t record_count)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < record_count; i++)
		count += records[i].large != ITEM_PART;
	return count;
}

static enum snapshot_outcome refuse_items(struct load *load)
{
	const bool is_near_limit = is_limited(load->options);
	struct room room;

	dataplane_room(load->options->dataplane, DATAPLANE_ANY_PARTITION, &room);
	return fail(load, SNAPSHOT_NONE,
		    "its items do not fit into %s%s: only %" PRIu64
		    " did, so raise that. They took %" PRIu64 " MiB when they were saved",
		    room_limit_option(is_near_limit ? room.process_limit : ROOM_MEMORY),
		    is_near_limit ? ", or storage.memory if that is less" : "", load->loaded->items,
		    (load->options->reader->head.memory >> 20) + 1);
}

static enum snapshot_outcome wait_for_block(struct load *load, struct block *block)
{
	const struct partition_command *command = &block->command;

	while (block->is_busy) {
		while (!partition_command_is_done(command))
			wait_a_moment(load);
		load->loaded->items += count_items(command->records, command->records_applied);
		block->is_busy = !command->is_ok && load_try_again(load, block);
		if (block->is_busy)
			submit(load->options, &block->command);
	}
	if (block->record_count == 0 || command->is_ok)
		return SNAPSHOT_GOOD;
	load->is_full = true;
	load->loaded->left_out += count_items(command->records + command->records_applied,
					      command->record_count - command->records_applied);
	block->record_count = 0;
	if (load->options->is_evicting)
		return SNAPSHOT_GOOD;
	return refuse_items(load);
}

static enum snapshot_outcome load_section(struct load *load, struct block *block)
{
	struct snapshot_section section;
	enum snapshot_outcome outcome = wait_for_block(load, block);

	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	block->record_count = 0;
	outcome = snapshot_reader_next(load->options->reader, &section, &block->buffer);
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	if (section.partition >= load->options->info->partition_count)
		return fail(load, SNAPSHOT_DAMAGED, "section %u makes no sense", section.number);
	if (!load->rows[section.partition])
		return SNAPSHOT_GOOD;
	outcome = load_decode(load, block, &section);
	if (outcome == SNAPSHOT_GOOD && block->record_count > 0 && !load->is_full) {
		load_prepare_command(block, section.partition);
		/* The items of a full store can take a little more when they are loaded. That should not keep the node from starting. */
		block->command.may_exceed = !load->options->is_evicting;
		submit(load->options, &block->command);
	} else {
		load->loaded->left_out +=
			count_items((const void *)block->records.bytes, block->record_count);
		block->record_count = 0;
	}
	return outcome;
}

static enum snapshot_outcome load_sections(struct load *load)
{
	enum snapshot_outcome outcome = SNAPSHOT_GOOD;
	uint32_t next = 0;

	while (outcome == SNAPSHOT_GOOD && !is_cancelled(load)) {
		outcome = load_section(load, &load->blocks[next]);
		next = (next + 1) % BLOCK_COUNT;
		if (load->options->tell)
			load->options->tell(load->options->context, load->loaded->items);
	}
	return outcome;
}

/* ---- partitions ---- */

/* One command for each partition of the snapshot, all at once. */
static bool command_all(struct load *load, enum partition_command_kind kind)
{
	const struct snapshot_info *info = load->options->info;
	bool is_ok = true;

	for (uint32_t i = 0; i < info->row_count; i++) {
		struct partition_command *command = &load->commands[i];

		command->kind = kind;
		command->partition = info->rows[i].partition;
		submit(load->options, command);
	}
	for (uint32_t i = 0; i < info->row_count; i++) {
		while (!partition_command_is_done(&load->commands[i]))
			wait_a_moment(load);
		is_ok = is_ok && load->commands[i].is_ok;
	}
	return is_ok;
}

/* Flushes that are yet to come. */
static void apply_flushes(struct load *load)
{
	const struct snapshot_info *info = load->options->info;

	for (uint32_t i = 0; i < info->row_count; i++) {
		const struct snapshot_partition *row = &info->rows[i];
		const struct record flush = record_of_flush(
			row->version, load_item_time(load->options, row->flush_at_ms));
		struct partition_command command = { .kind = PARTITION_APPLY,
						     .partition = row->partition,
						     .records = &flush,
						     .record_count = 1 };

		if (row->flush_at_ms == 0)
			continue;
		submit_and_wait(load->options, &command);
	}
}

static enum snapshot_outcome check_counts(const struct load *load)
{
	const struct snapshot_info *info = load->options->info;

	for (uint32_t i = 0; i < info->row_count; i++) {
		if (load->seen[info->rows[i].partition] != info->rows[i].items)
			return fail(load, SNAPSHOT_DAMAGED, "items of partition %u are missing",
				    info->rows[i].partition);
	}
	return SNAPSHOT_GOOD;
}

/* ---- counting ---- */

static uint32_t count_entries(const struct snapshot_load_options *options,
			      const struct snapshot_partition *row, const uint8_t *contents,
			      size_t size)
{
	struct snapshot_record record;
	uint32_t count = 0;

	for (size_t offset = 0; snapshot_record_next(contents, size, &offset, &record);) {
		if (record.version <= row->flushed || has_expired(options, &record))
			continue;
		count++;
		if (is_large(options, &record)) {
			const struct large_manifest manifest =
				large_manifest_plan(record.version, record.value_size);

			count += large_part_count(&manifest);
		}
	}
	return count;
}

/* Reads the file ahead, and adds the entries that the load will make to 'entries', by worker. The load tells what is wrong with the file. */
static void count_ahead(const struct load *load, uint64_t *entries, uint32_t worker_count)
{
	const struct snapshot_load_options *options = load->options;
	const struct snapshot_reader start = *options->reader;
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;

	while (__atomic_load_n(options->signal, __ATOMIC_RELAXED) == 0 &&
	       snapshot_reader_next(options->reader, &section, &buffer) == SNAPSHOT_GOOD &&
	       section.partition < options->info->partition_count) {
		const struct snapshot_partition *row = load->rows[section.partition];

		if (row)
			entries[section.partition % worker_count] +=
				count_entries(options, row, buffer.bytes, section.size);
		if (options->tell)
			options->tell(options->context, 0);
	}
	free(buffer.bytes);
	*options->reader = start;
}

/* ---- all ---- */

/* Tells each worker how many items the file has for it. Many may have expired, so under a limit no memory is spent on that number.
 * A store counts its entries exactly then, because it may need all its memory for them.
 */
static void announce_items(struct load *load)
{
	const struct snapshot_load_options *options = load->options;
	const uint32_t worker_count = dataplane_worker_count(options->dataplane);
	const struct snapshot_info *info = options->info;
	uint64_t entries[WORKER_COUNT_MAX] = { 0 }, total = 0;
	const bool is_near_limit = is_limited(options);

	for (uint32_t i = 0; i < info->row_count && !is_near_limit; i++)
		entries[info->rows[i].partition % worker_count] += info->rows[i].items;
	if (is_near_limit && !options->is_evicting)
		count_ahead(load, entries, worker_count);
	for (uint32_t i = 0; i < worker_count; i++)
		total += entries[i];
	for (uint32_t i = 0; i < info->row_count && total > 0; i++) {
		const uint64_t size = options->reader->head.memory / total;
		const uint64_t count = entries[info->rows[i].partition % worker_count];

		load->commands[i].expected = (struct room_need){ size * count, count };
	}
}

static enum snapshot_outcome run(struct load *load)
{
	enum snapshot_outcome outcome, last = SNAPSHOT_GOOD;
	bool is_begun;

	announce_items(load);
	is_begun = command_all(load, PARTITION_BEGIN_IMPORT);
	assert(is_begun);
	(void)is_begun;
	outcome = load_sections(load);
	/* whatever happened, the workers still read what the blocks have */
	for (uint32_t i = 0; i < BLOCK_COUNT; i++) {
		enum snapshot_outcome end = wait_for_block(load, &load->blocks[i]);

		last = last == SNAPSHOT_GOOD ? end : last;
	}
	if (is_cancelled(load))
		return SNAPSHOT_GOOD;
	if (outcome != SNAPSHOT_NONE)
		return outcome;
	/* that was the end of the file, or memory was */
	if (last != SNAPSHOT_GOOD || (load->is_full && !load->options->is_evicting))
		return SNAPSHOT_NONE;
	apply_flushes(load);
	return check_counts(load);
}

enum snapshot_outcome snapshot_load(const struct snapshot_load_options *options,
				    struct snapshot_loaded *loaded)
{
	struct load *load = calloc(1, sizeof(*load));
	uint64_t begun_ms = world_now_ms(options->world);
	enum snapshot_outcome outcome;

	*loaded = (struct snapshot_loaded){ 0 };
	if (!load) {
		snprintf(options->reader->problem, SNAPSHOT_PROBLEM_SIZE, "out of memory");
		return SNAPSHOT_UNREADABLE;
	}
	load->options = options;
	load->loaded = loaded;
	for (uint32_t i = 0; i < options->info->row_count; i++)
		load->rows[options->info->rows[i].partition] = &options->info->rows[i];
	set_loading(load, true);
	outcome = run(load);
	set_loading(load, false);
	for (uint32_t i = 0; i < BLOCK_COUNT; i++)
		load_free_block(&load->blocks[i]);
	free(load);
	loaded->took_ms = world_now_ms(options->world) - begun_ms;
	return outcome;
}

void snapshot_load_undo(const struct snapshot_load_options *options)
{
	const struct snapshot_info *info = options->info;

	for (uint32_t i = 0; i < info->row_count + info->previous_count; i++) {
		struct partition_command command = { .kind = PARTITION_DROP,
						     .partition = info->rows[i].partition,
						     .slot_max = UINT32_MAX };

		submit_and_wait(options, &command);
	}
}
