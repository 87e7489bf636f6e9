/* SPDX-License-Identifier: BSD-3-Clause */
/* Slots are passed in groups under RCU, and their items written into the frames of a window. */
#include "controlplane/migration/window/batch_scan.h"

#include <rte_common.h>
#include <stdlib.h>

#include "controlplane/migration/sync/sync_scan.h"
#include "storage/partition_export.h"

/* A batch is filled up to its size. The frame has room for a group of the largest records behind that, so that slots are never passed one by one. */
static size_t batch_room(uint32_t size)
{
	size_t spare = (SYNC_SCAN_GROUP - 1) * (size_t)SYNC_RECORD_SIZE_MAX;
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

struct scanned batch_scan_step(struct batch_scan *scan, uint64_t batch)
{
	const struct batch_scan_options *options = &scan->options;
	struct partition *partition = options->partition;
	struct batch_frame *frame = find_frame(scan, 0);
	struct sync_batch_writer writer;

	sync_batch_writer_init(&writer, frame->bytes, batch_room(options->batch_size));
	if (options->adds_flush && batch == 1)
		sync_scan_add_flushes(&writer, partition);
	reader_online(options->reader);
	sync_scan_fill(&writer, partition, options->batch_size);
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
