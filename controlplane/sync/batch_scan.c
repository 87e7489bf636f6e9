/* SPDX-License-Identifier: BSD-3-Clause */
/* Slots are passed in groups under RCU, and their items written into the frames of a window. */
#include "controlplane/sync/batch_scan.h"

#include <rte_common.h>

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

bool batch_scan_init(struct batch_scan *scan, const struct batch_scan_options *options)
{
	*scan = (struct batch_scan){ .options = *options };
	return frame_window_init(&scan->batches, options->window, batch_room(options->batch_size));
}

void batch_scan_fini(struct batch_scan *scan)
{
	frame_window_fini(&scan->batches);
}

/* ---- a step: the control thread, or a courier ---- */

static void add(struct sync_batch_writer *writer, struct record record)
{
	bool is_added = sync_batch_writer_add(writer, &record);

	assert(is_added);
	(void)is_added;
}

/* All of it but the first two cache lines, which were fetched with the group. */
static void prefetch_rest(const struct item *item)
{
	const uint8_t *end = (const uint8_t *)item + item_size(item);

	for (const uint8_t *at = (const uint8_t *)item + 128; at < end; at += 64)
		__builtin_prefetch(at);
}

/* Passes slots whose items have room in the frame, however large they are. Returns how many. */
static uint32_t add_group(struct sync_batch_writer *writer, struct partition *partition)
{
	size_t fitting = (writer->size_max - writer->size) / SYNC_RECORD_SIZE_MAX;
	uint32_t slots = (uint32_t)RTE_MIN(fitting, (size_t)SCAN_GROUP_MAX);
	const struct item *items[SCAN_GROUP_MAX];
	uint32_t count = partition_export_take(partition, slots, items);

	if (count > 0)
		prefetch_rest(items[0]);
	for (uint32_t i = 0; i < count; i++) {
		if (i + 1 < count)
			prefetch_rest(items[i + 1]);
		add(writer, record_of_item(items[i]));
	}
	return slots;
}

static void fill(struct batch_scan *scan, struct reader *reader)
{
	const struct batch_scan_options *options = &scan->options;
	struct partition *partition = options->partition;
	struct sync_batch_writer *writer = &scan->writer;
	uint64_t flush_at_ms = partition_flush_at_ms(partition);
	uint32_t slots = 0;

	sync_batch_writer_init(writer, scan->frame->bytes, batch_room(scan->size));
	writer->marks = options->marks;
	if (options->adds_flush && scan->asked == 1 && flush_at_ms != 0)
		add(writer, record_of_flush(partition_version(partition), flush_at_ms));
	reader_online(reader);
	while (slots < SCAN_SLOTS_MAX && writer->size + SYNC_RECORD_SIZE_MAX <= scan->size &&
	       !partition_export_is_done(partition))
		slots += add_group(writer, partition);
	reader_offline(reader);
	scan->is_last = partition_export_is_done(partition);
	if (writer->count > 0)
		sync_batch_writer_finish(
			writer, &(struct sync_batch){ .kind = SYNC_FRAME_BATCH,
						      .job = options->job,
						      .attempt = options->attempt,
						      .partition = partition_number(partition),
						      .first = scan->asked });
}

static void fill_by_courier(void *context, struct courier *courier)
{
	fill(context, courier_reader(courier));
}

static void send_by_courier(void *context, struct courier *courier)
{
	const struct kept_frame *frame = context;

	courier_send(courier, frame->bytes, frame->size);
}

/* ---- who does it ---- */

static bool has_calls(const struct batch_scan *scan)
{
	for (uint32_t i = 0; i < scan->batches.count; i++) {
		if (!courier_call_is_done(&scan->batches.frames[i].send))
			return true;
	}
	return !courier_call_is_done(&scan->call);
}

static struct courier *courier_of(const struct batch_scan *scan)
{
	return scan->route ? courier_route_courier(scan->route) : NULL;
}

/* The route is sought before the first batch, for batches that go two ways overtake each other. When it breaks, what was on it is sent again,
 * and the rest of the scan goes the same way.
 */
static void follow_route(struct batch_scan *scan)
{
	if (scan->options.couriers && scan->asked != 0 && !scan->has_sought_route) {
		scan->has_sought_route = true;
		scan->route = courier_pool_acquire(scan->options.couriers, scan->options.target);
	}
	if (scan->route && (courier_route_is_broken(scan->route) || scan->is_stopped) &&
	    !has_calls(scan)) {
		courier_route_release(scan->route);
		scan->route = NULL;
	}
}

/* A courier's channel could overtake what was said on the sync link. So the first batch is a short one on that link, and the courier sends nothing
 * before it is acknowledged.
 *
 * A frame that was released may still be sent once more; calls run in order, so that is over before the courier fills it again.
 */
static void begin_step(struct batch_scan *scan)
{
	struct courier *courier = courier_of(scan);

	if (scan->route && (!courier || frame_window_find(&scan->batches, 1)))
		return;
	scan->frame = frame_window_find(&scan->batches, 0);
	assert(scan->frame);
	scan->size =
		courier && scan->asked == 1 ? SYNC_BATCH_FRAME_SIZE_MIN : scan->options.batch_size;
	scan->call.run = fill_by_courier;
	scan->call.context = scan;
	if (courier)
		courier_submit(courier, &scan->call);
	else
		fill(scan, scan->options.reader);
}

static struct scanned end_step(struct batch_scan *scan)
{
	const struct sync_batch_writer *writer = &scan->writer;

	scan->frame->size = writer->size;
	scan->frame->last = writer->count > 0 ? scan->asked : 0;
	scan->frame = NULL;
	return (struct scanned){ writer->count,
				 writer->size - SYNC_FRAME_HEADER_SIZE - SYNC_BATCH_HEADER_SIZE,
				 scan->is_last };
}

void batch_scan_ask(struct batch_scan *scan, uint64_t batch)
{
	assert(scan->asked == 0 && batch != 0);
	scan->asked = batch;
}

bool batch_scan_is_here(const struct batch_scan *scan)
{
	return scan->asked != 0 && !scan->frame && !scan->route && !scan->is_stopped &&
	       (scan->has_sought_route || !scan->options.couriers);
}

bool batch_scan_poll(struct batch_scan *scan, bool may_scan, struct scanned *scanned)
{
	bool was_here = batch_scan_is_here(scan);

	follow_route(scan);
	if (scan->asked == 0)
		return false;
	/* One that has just found that it has no courier waits for its turn in this thread. */
	if (!scan->frame && !scan->is_stopped && may_scan && batch_scan_is_here(scan) == was_here)
		begin_step(scan);
	if (scan->frame ? !courier_call_is_done(&scan->call) : !scan->is_stopped)
		return false;
	*scanned = scan->frame ? end_step(scan) : (struct scanned){ 0 };
	scan->asked = 0;
	return true;
}

const struct kept_frame *batch_scan_frame(struct batch_scan *scan, uint64_t batch)
{
	return batch != 0 ? frame_window_find(&scan->batches, batch) : NULL;
}

bool batch_scan_send(struct batch_scan *scan, uint64_t batch)
{
	struct kept_frame *frame = frame_window_find(&scan->batches, batch);
	struct courier *courier = courier_of(scan);

	if (!courier || batch <= 1 || !frame)
		return false;
	if (courier_call_is_done(&frame->send)) {
		frame->send.run = send_by_courier;
		frame->send.context = frame;
		courier_submit(courier, &frame->send);
	}
	return true;
}

void batch_scan_release(struct batch_scan *scan, uint64_t batch)
{
	frame_window_release(&scan->batches, batch);
}

void batch_scan_stop(struct batch_scan *scan)
{
	scan->is_stopped = true;
}

bool batch_scan_is_idle(const struct batch_scan *scan)
{
	return scan->asked == 0 && !scan->route;
}
