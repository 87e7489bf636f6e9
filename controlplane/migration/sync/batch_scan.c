/* SPDX-License-Identifier: BSD-3-Clause */
/* Slots are passed in groups under RCU, and their items written into the frames of a window. */
#include "controlplane/migration/sync/batch_scan.h"

#include <rte_common.h>
#include <rte_prefetch.h>
#include <stdlib.h>

#include "storage/partition_databases.h"
#include "storage/partition_export.h"

/* Slots passed by one step that finds few items. */
#define SCAN_SLOTS_MAX 16384u
/* Slots passed together: their items come from memory side by side. */
#define SCAN_GROUP_MAX 16u

/* A batch is filled up to its size. The frame has room for a group of the largest records behind that, so that slots are never passed one by one. */
static size_t batch_room(uint32_t size)
{
	size_t spare = (SCAN_GROUP_MAX - 1) * (size_t)SYNC_RECORD_SIZE_MAX;
	size_t room = size + RTE_MIN(spare, (size_t)size - SYNC_BATCH_FRAME_SIZE_MIN);

	return RTE_MIN(room, (size_t)SYNC_FRAME_SIZE_MAX);
}

/* Frames are reused from the first one on, so pages that no batch needs never become resident. */
bool batch_scan_init(struct batch_scan *scan, const struct batch_scan_options *options)
{
	size_t size = batch_room(options->batch_size);
	uint8_t *bytes = malloc(options->window * size);

	*scan = (struct batch_scan){ .options = *options };
	for (uint32_t i = 0; bytes && i < options->window; i++)
		scan->frames[i].bytes = bytes + i * size;
	return bytes != NULL;
}

void batch_scan_fini(struct batch_scan *scan)
{
	free(scan->frames[0].bytes);
}

/* Batch 0 finds a free frame. */
static struct batch_frame *find_frame(struct batch_scan *scan, uint64_t batch)
{
	struct batch_frame *frame = scan->frames;

	while (frame->batch != batch) {
		frame++;
		assert(frame < scan->frames + scan->options.window);
	}
	return frame;
}

static void add(struct sync_batch_writer *writer, struct record record)
{
	bool is_added = sync_batch_writer_add(writer, &record);

	assert(is_added);
	(void)is_added;
}

/* Fetches all but the lines of the first 64 bytes, which came with the group. A group of long items does not fit the first cache. */
static void prefetch_rest(const struct item *item)
{
	const uintptr_t end = (uintptr_t)item + item_size(item);

	for (uintptr_t at = RTE_ALIGN_CEIL((uintptr_t)item + 64, 64); at < end; at += 64)
		rte_prefetch1((const void *)at);
}

/* Passes slots whose items have room in the frame, however large they are. Returns how many. */
static uint32_t add_group(struct sync_batch_writer *writer, struct partition *partition)
{
	size_t fitting = (writer->size_max - writer->size) / SYNC_RECORD_SIZE_MAX;
	uint32_t slots = (uint32_t)RTE_MIN(fitting, (size_t)SCAN_GROUP_MAX);
	const struct item *items[SCAN_GROUP_MAX];
	uint32_t count = partition_export_take(partition, slots, items);

	for (uint32_t i = 0; i < count; i++)
		prefetch_rest(items[i]);
	sync_batch_writer_add_items(writer, items, count);
	return slots;
}

static void add_flushes(struct sync_batch_writer *writer, const struct partition *partition)
{
	const uint64_t at_ms = partition_flush_at_ms(partition);
	struct record flushes[DATABASE_COUNT + 1];
	uint32_t count = partition_unswept_flushes(partition, flushes);

	if (at_ms != 0)
		flushes[count++] = record_of_flush(partition_version(partition), at_ms);
	for (uint32_t i = 0; i < count; i++)
		add(writer, flushes[i]);
}

struct scanned batch_scan_step(struct batch_scan *scan, uint64_t batch)
{
	const struct batch_scan_options *options = &scan->options;
	struct partition *partition = options->partition;
	struct batch_frame *frame = find_frame(scan, 0);
	struct sync_batch_writer writer;
	uint32_t slots = 0;

	sync_batch_writer_init(&writer, frame->bytes, batch_room(options->batch_size));
	if (options->adds_flush && batch == 1)
		add_flushes(&writer, partition);
	reader_online(options->reader);
	while (slots < SCAN_SLOTS_MAX &&
	       writer.size + SYNC_RECORD_SIZE_MAX <= options->batch_size &&
	       !partition_export_is_done(partition))
		slots += add_group(&writer, partition);
	reader_offline(options->reader);
	if (writer.count > 0) {
		frame->batch = batch;
		frame->size = sync_batch_writer_finish(
			&writer, &(struct sync_batch){ .job = options->job,
						       .attempt = options->attempt,
						       .partition = partition_number(partition),
						       .first = batch });
	}
	return (struct scanned){ writer.count,
				 writer.size - SYNC_FRAME_HEADER_SIZE - SYNC_BATCH_HEADER_SIZE,
				 partition_export_is_done(partition) };
}

const struct batch_frame *batch_scan_frame(struct batch_scan *scan, uint64_t batch)
{
	assert(batch != 0);
	return find_frame(scan, batch);
}

void batch_scan_release(struct batch_scan *scan, uint64_t batch)
{
	for (uint32_t i = 0; i < scan->options.window; i++) {
		if (scan->frames[i].batch <= batch)
			scan->frames[i].batch = 0;
	}
}
