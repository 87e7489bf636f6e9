/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the items as an export does, and gathers those of each new partition into sections. */
#include "controlplane/snapshot/snapshot_convert.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/wire/wire_partition.h"

/* All partitions together gather about so many bytes before their sections are written. */
#define GATHERED_SIZE (8u << 20)
/* A section of small items has about so many bytes at most, as in a save. */
#define BLOCK_SIZE_MAX (64u << 10)

/* This is the next section of one partition. */
struct bucket {
	struct snapshot_section section;
	struct snapshot_buffer buffer;
};

struct conversion {
	const struct snapshot_convert_options *options;
	struct snapshot_salvage salvage;
	uint32_t block_size;
	int error;
	struct bucket buckets[PARTITION_COUNT_MAX];
	struct snapshot_partition rows[PARTITION_COUNT_MAX];
	uint8_t ending[SNAPSHOT_ROOM_BEFORE + SNAPSHOT_PARTITIONS_SIZE_MAX + SNAPSHOT_ROOM_BEHIND];
};

/* Each new partition begins at the highest epoch and version of all old ones. So the versions of a
 * key keep growing, also if it is deleted at present.
 */
static void begin_rows(struct conversion *conversion)
{
	const struct snapshot_info *info = conversion->options->info;
	struct snapshot_partition row = { 0 };

	for (uint32_t i = 0; i < info->row_count + info->previous_count; i++) {
		row.epoch = MAX(row.epoch, MAX(info->rows[i].epoch, info->rows[i].epoch_last));
		row.version = MAX(row.version, info->rows[i].version);
	}
	row.epoch_last = row.epoch;
	for (; row.partition < conversion->options->partition_count; row.partition++)
		conversion->rows[row.partition] = row;
}

/* Frees the bucket's memory too, because a large value may have grown it. */
static int write_bucket(struct conversion *conversion, uint32_t partition)
{
	const struct snapshot_convert_options *options = conversion->options;
	struct bucket *bucket = &conversion->buckets[partition];
	int error;

	bucket->section.kind = SNAPSHOT_ITEMS;
	bucket->section.partition = partition;
	error = snapshot_file_append(options->file, &bucket->section,
				     bucket->buffer.bytes + SNAPSHOT_ROOM_BEFORE);
	free(bucket->buffer.bytes);
	*bucket = (struct bucket){ 0 };
	if (error == 0 && !options->goes_on(options->context, snapshot_file_size(options->file)))
		return -ECANCELED;
	return error;
}

static int add_item(struct conversion *conversion, struct snapshot_record record)
{
	const struct snapshot_convert_options *options = conversion->options;
	const uint32_t partition = wire_place_key(record.key, record.key_size,
						  options->partition_count, options->has_slots);
	struct bucket *bucket = &conversion->buckets[partition];
	uint32_t size;
	uint8_t *end;

	/* The id is a version of the old partition, so another value may have it too. */
	record.parts_id = 0;
	size = bucket->section.size + (uint32_t)snapshot_record_size(&record);
	if (!snapshot_buffer_hold(&bucket->buffer, SNAPSHOT_ROOM_BEFORE +
							   MAX(size, conversion->block_size) +
							   SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	record.version = ++conversion->rows[partition].version;
	end = bucket->buffer.bytes + SNAPSHOT_ROOM_BEFORE + bucket->section.size;
	memcpy(snapshot_record_write(end, &record), record.value, record.value_size);
	bucket->section.size = size;
	bucket->section.count++;
	conversion->rows[partition].items++;
	return size >= conversion->block_size ? write_bucket(conversion, partition) : 0;
}

static void take_item(void *context, const struct snapshot_record *record)
{
	struct conversion *conversion = context;

	if (conversion->error == 0)
		conversion->error = add_item(conversion, *record);
	conversion->salvage.is_cancelled = conversion->error != 0;
}

/* Expired items are copied too, because only the load knows the clock that judges them. */
static int write_items(struct conversion *conversion)
{
	const struct snapshot_convert_options *options = conversion->options;
	int error;

	conversion->salvage = (struct snapshot_salvage){ .take = take_item, .context = conversion };
	if (snapshot_salvage(&conversion->salvage, snapshot_file_path(options->file)) !=
	    SNAPSHOT_GOOD)
		return -EBADMSG;
	error = conversion->error;
	for (uint32_t p = 0; p < options->partition_count && error == 0; p++) {
		if (conversion->buckets[p].section.count > 0)
			error = write_bucket(conversion, p);
	}
	return error;
}

/* The new file has the time and the clock of the old one, and lacks writes if that did. */
static int finish(struct conversion *conversion)
{
	const struct snapshot_convert_options *options = conversion->options;
	const uint32_t count = options->partition_count;
	uint8_t *contents = conversion->ending + SNAPSHOT_ROOM_BEFORE;
	struct snapshot_head head = conversion->salvage.head;
	struct snapshot_section rows = {
		.kind = SNAPSHOT_PARTITIONS,
		.flags = SNAPSHOT_ESSENTIAL,
		.size = snapshot_partitions_write(contents, count, conversion->rows, count),
		.count = count,
	};
	struct snapshot_section mark = { .kind = SNAPSHOT_CHANGES };
	int error;

	head.partitions_at = snapshot_file_size(options->file);
	head.items = conversion->salvage.items;
	head.has_slots = options->has_slots;
	snprintf(head.release, sizeof(head.release), "%s", GODWIT_VERSION);
	error = snapshot_file_append(options->file, &rows, contents);
	if (error == 0 && options->info->is_outdated)
		error = snapshot_file_append(options->file, &mark, contents);
	return error == 0 ? snapshot_file_commit(options->file, &head, false) : error;
}

int snapshot_convert(const struct snapshot_convert_options *options)
{
	struct conversion *conversion = calloc(1, sizeof(*conversion));
	int error;

	if (!conversion)
		return -ENOMEM;
	conversion->options = options;
	conversion->block_size = MIN(GATHERED_SIZE / options->partition_count, BLOCK_SIZE_MAX);
	begin_rows(conversion);
	error = snapshot_file_begin(options->file, options->id, true);
	if (error == 0)
		error = write_items(conversion);
	if (error == 0)
		error = finish(conversion);
	if (error != 0)
		snapshot_file_abort(options->file);
	for (uint32_t p = 0; p < options->partition_count; p++)
		free(conversion->buckets[p].buffer.bytes);
	free(conversion);
	return error;
}
