/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands to the partition's worker; a scan, by a courier if there is one; a ring that the control thread reads; frames kept until they are acknowledged. */
#include "controlplane/migration/migration_export.h"

#include <assert.h>
#include <errno.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/migration/command_queue.h"
#include "controlplane/migration/sync_record.h"

/* Slots passed by one slice of a scan that finds few items, and dropped by one command. */
#define SCAN_SLOTS_MAX 16384u
#define DROP_SLOTS_MAX 65536u
/* Slots passed together: their items come from memory side by side. */
#define SCAN_GROUP_MAX 16u

/* Sealed, and kept until it is released. */
struct kept_frame {
	uint8_t *bytes;
	size_t size;
	uint64_t first;
	uint64_t last; /* 0 = free */
	struct courier_call send;
};

/* One batch of the scan. A courier has it to itself until its call is done. */
struct scan_step {
	struct courier_call call;
	struct kept_frame *frame; /* NULL: none is under way */
	uint64_t batch;
	uint32_t size;
	struct sync_batch_writer writer;
	bool is_last;
};

struct migration_export {
	struct migration_export_options options;
	struct command_queue commands;
	struct partition_export *partition_export;
	enum partition_access access; /* wanted */
	bool is_access_set;           /* no: there was no memory for it yet */

	bool is_begun;  /* the worker watches writes */
	bool is_marked; /* from MARK to UNMARKED */
	bool is_told;   /* the machine knows that the mark stands: it may hear of deltas */
	bool is_loss_told;
	bool is_over; /* nothing is scanned any more */
	uint64_t delta_told;
	uint64_t delta_taken; /* from the ring */

	bool may_scan;
	bool may_tell;
	struct courier_route *route; /* NULL: no courier */
	bool has_sought_route;
	struct scan_step step;
	uint32_t scan_size; /* bytes; 0 = no slice is asked for */
	uint64_t scan_batch;
	uint32_t drain_size; /* likewise */

	uint8_t *memory; /* of the frames */
	struct kept_frame batches[MIGRATION_WINDOW_MAX];
	struct kept_frame deltas[MIGRATION_WINDOW_MAX];
};

/* ---- beginning and end ---- */

static bool options_are_valid(const struct migration_export_options *options)
{
	return options->batch_size >= SYNC_BATCH_FRAME_SIZE_MIN &&
	       options->batch_size <= SYNC_FRAME_SIZE_MAX && options->window >= 1 &&
	       options->window <= MIGRATION_WINDOW_MAX;
}

/* A batch is filled up to its size. The frame has room for a group of the largest records behind that, so that slots are never passed one by one. */
static size_t batch_room(uint32_t size)
{
	size_t spare = (SCAN_GROUP_MAX - 1) * (size_t)SYNC_RECORD_SIZE_MAX;
	size_t room = size + RTE_MIN(spare, (size_t)size - SYNC_BATCH_FRAME_SIZE_MIN);

	return RTE_MIN(room, (size_t)SYNC_FRAME_SIZE_MAX);
}

/* Pages that no batch ever reaches are never made resident. */
static bool take_frames(struct migration_export *export)
{
	uint32_t window = export->options.window;
	size_t size = batch_room(export->options.batch_size);

	export->memory = malloc(2 * window * size);
	if (!export->memory)
		return false;
	for (uint32_t i = 0; i < window; i++) {
		export->batches[i].bytes = export->memory + i * size;
		export->deltas[i].bytes = export->memory + (window + i) * size;
	}
	return true;
}

int migration_export_create(struct migration_export **result,
			    const struct migration_export_options *options)
{
	struct migration_export *export;
	int error;

	*result = NULL;
	if (!options_are_valid(options))
		return -EINVAL;
	export = calloc(1, sizeof(*export));
	if (!export)
		return -ENOMEM;
	export->options = *options;
	export->is_access_set = true;
	export->may_scan = true;
	export->may_tell = true;
	command_queue_init(&export->commands, options->dataplane, options->partition);
	error = partition_export_create(&export->partition_export, options->ring_size);
	if (error == 0 && !take_frames(export))
		error = -ENOMEM;
	if (error != 0) {
		migration_export_destroy(export);
		return error;
	}
	*result = export;
	return 0;
}

void migration_export_destroy(struct migration_export *export)
{
	if (!export)
		return;
	partition_export_destroy(export->partition_export);
	free(export->memory);
	free(export);
}

/* ---- frames ---- */

static struct kept_frame *free_frame(struct kept_frame *frames, uint32_t window)
{
	uint32_t i = 0;

	while (frames[i].last != 0) {
		i++;
		assert(i < window);
	}
	return &frames[i];
}

static void release(struct kept_frame *frames, uint64_t last)
{
	for (uint32_t i = 0; i < MIGRATION_WINDOW_MAX; i++) {
		if (frames[i].last <= last)
			frames[i].last = 0;
	}
}

/* MIGRATION_WINDOW_MAX: there is none. */
static uint32_t place_of(const struct kept_frame *frames, uint64_t first, uint64_t last)
{
	uint32_t i = 0;

	while (i < MIGRATION_WINDOW_MAX &&
	       (frames[i].last != last || frames[i].first != first || last == 0))
		i++;
	return i;
}

static const uint8_t *find(const struct kept_frame *frames, uint64_t first, uint64_t last,
			   size_t *size)
{
	uint32_t i = place_of(frames, first, last);

	if (i == MIGRATION_WINDOW_MAX)
		return NULL;
	*size = frames[i].size;
	return frames[i].bytes;
}

const uint8_t *migration_export_batch(const struct migration_export *export, uint64_t batch,
				      size_t *size)
{
	return find(export->batches, batch, batch, size);
}

const uint8_t *migration_export_deltas(const struct migration_export *export, uint64_t first,
				       uint64_t last, size_t *size)
{
	return find(export->deltas, first, last, size);
}

/* Bytes of a frame for which the machine has asked 'size'. */
static uint32_t frame_size(const struct migration_export *export, uint32_t size)
{
	return RTE_MAX(RTE_MIN(size, export->options.batch_size), SYNC_BATCH_FRAME_SIZE_MIN);
}

/* For any record: what left the store or the ring must not be left behind. */
static bool has_room(const struct sync_batch_writer *writer)
{
	return writer->size_max - writer->size >= SYNC_RECORD_SIZE_MAX;
}

static void add(struct sync_batch_writer *writer, const struct record *record)
{
	bool is_added = sync_batch_writer_add(writer, record);

	assert(is_added);
	(void)is_added;
}

static void seal(const struct migration_export *export, struct sync_batch_writer *writer,
		 enum sync_frame_kind kind, uint64_t first)
{
	const struct sync_batch batch = { .kind = kind,
					  .job = export->options.job,
					  .attempt = export->options.attempt,
					  .partition = export->options.partition,
					  .first = first };

	sync_batch_writer_finish(writer, &batch);
}

static void keep(struct kept_frame *frame, const struct sync_batch_writer *writer, uint64_t first,
		 uint64_t last)
{
	frame->size = writer->size;
	frame->first = first;
	frame->last = last;
}

/* Bytes of records. */
static uint64_t written(const struct sync_batch_writer *writer)
{
	return writer->size - SYNC_FRAME_HEADER_SIZE - SYNC_BATCH_HEADER_SIZE;
}

/* ---- the scan and the ring ---- */

static void answer(const struct migration_export *export,
		   const struct migration_source_event *event)
{
	export->options.answer(export->options.context, event);
}

static struct partition *partition_of(const struct migration_export *export)
{
	return dataplane_partition(export->options.dataplane, export->options.partition);
}

/* Slots whose items have room in the frame, however large they are. */
static uint32_t slots_that_fit(const struct sync_batch_writer *writer)
{
	size_t slots = (writer->size_max - writer->size) / SYNC_RECORD_SIZE_MAX;

	return slots < SCAN_GROUP_MAX ? (uint32_t)slots : SCAN_GROUP_MAX;
}

/* All of it but the first two cache lines, which were fetched with the group. */
static void prefetch_rest(const struct item *item)
{
	const uint8_t *end = (const uint8_t *)item + item_size(item);

	for (const uint8_t *at = (const uint8_t *)item + 128; at < end; at += 64)
		__builtin_prefetch(at);
}

static void add_items(struct sync_batch_writer *writer, const struct item *const *items,
		      uint32_t count)
{
	if (count > 0)
		prefetch_rest(items[0]);
	for (uint32_t i = 0; i < count; i++) {
		struct record record = record_of_item(items[i]);

		if (i + 1 < count)
			prefetch_rest(items[i + 1]);
		add(writer, &record);
	}
}

/* Passes slots until the batch is full or the step long enough. The control thread, or a courier. */
static void scan(struct migration_export *export, struct reader *reader)
{
	struct partition *partition = partition_of(export);
	struct scan_step *step = &export->step;
	struct sync_batch_writer *writer = &step->writer;
	const struct item *items[SCAN_GROUP_MAX];
	uint32_t slots = 0;

	sync_batch_writer_init(writer, step->frame->bytes, batch_room(step->size));
	writer->marks = export->options.marks;
	reader_online(reader);
	while (slots < SCAN_SLOTS_MAX && writer->size + SYNC_RECORD_SIZE_MAX <= step->size &&
	       !partition_export_is_done(partition)) {
		uint32_t group = slots_that_fit(writer);

		add_items(writer, items, partition_export_take(partition, group, items));
		slots += group;
	}
	reader_offline(reader);
	step->is_last = partition_export_is_done(partition);
	if (writer->count > 0)
		seal(export, writer, SYNC_FRAME_BATCH, step->batch);
}

static void scan_by_courier(void *context, struct courier *courier)
{
	scan(context, courier_reader(courier));
}

static void send_by_courier(void *context, struct courier *courier)
{
	const struct kept_frame *frame = context;

	courier_send(courier, frame->bytes, frame->size);
}

static bool has_calls(const struct migration_export *export)
{
	for (uint32_t i = 0; i < export->options.window; i++) {
		if (!courier_call_is_done(&export->batches[i].send))
			return true;
	}
	return !courier_call_is_done(&export->step.call);
}

static struct courier *courier_of(const struct migration_export *export)
{
	return export->route ? courier_route_courier(export->route) : NULL;
}

/* The route is sought before the first batch, for batches that go two ways overtake each other. When it breaks, what was on it is sent again,
 * and the rest of the scan goes the same way.
 */
static void follow_route(struct migration_export *export)
{
	if (export->options.couriers && export->scan_size > 0 && !export->has_sought_route) {
		export->has_sought_route = true;
		export->route =
			courier_pool_acquire(export->options.couriers, export->options.target);
	}
	if (export->route && (courier_route_is_broken(export->route) || export->is_over) &&
	    !has_calls(export)) {
		courier_route_release(export->route);
		export->route = NULL;
	}
}

/* A courier's channel could overtake ACCEPT, and the target would drop what came too early. So the first batch is a short one that follows
 * ACCEPT on the sync link, and the courier sends nothing before it is acknowledged.
 */
static bool is_first_batch_kept(const struct migration_export *export)
{
	return place_of(export->batches, 1, 1) != MIGRATION_WINDOW_MAX;
}

/* A frame that was released may still be sent once more; calls run in order, so that is over before the courier fills it again. */
static void begin_scan(struct migration_export *export)
{
	struct scan_step *step = &export->step;
	struct courier *courier = courier_of(export);

	if (export->route && (!courier || is_first_batch_kept(export)))
		return;
	step->frame = free_frame(export->batches, export->options.window);
	step->batch = export->scan_batch;
	step->size = frame_size(export, courier && step->batch == 1 ? 0 : export->scan_size);
	step->call.run = scan_by_courier;
	step->call.context = export;
	export->scan_size = 0;
	if (courier)
		courier_submit(courier, &step->call);
	else
		scan(export, export->options.reader);
}

static void end_scan(struct migration_export *export)
{
	struct scan_step *step = &export->step;
	struct migration_source_event event = { .kind = SOURCE_ON_SCANNED };

	if (!step->frame || !courier_call_is_done(&step->call))
		return;
	if (step->writer.count > 0)
		keep(step->frame, &step->writer, step->batch, step->batch);
	step->frame = NULL;
	event.items = step->writer.count;
	event.bytes = written(&step->writer);
	event.is_done = step->is_last;
	answer(export, &event);
}

/* A job that has ended needs the answer, and no items. */
static void skip_scan(struct migration_export *export)
{
	const struct migration_source_event event = { .kind = SOURCE_ON_SCANNED };

	export->scan_size = 0;
	answer(export, &event);
}

bool migration_export_send(struct migration_export *export, uint64_t batch)
{
	uint32_t i = place_of(export->batches, batch, batch);
	struct courier *courier = courier_of(export);
	struct kept_frame *frame;

	if (!courier || batch == 1 || i == MIGRATION_WINDOW_MAX)
		return false;
	frame = &export->batches[i];
	if (courier_call_is_done(&frame->send)) {
		frame->send.run = send_by_courier;
		frame->send.context = frame;
		courier_submit(courier, &frame->send);
	}
	return true;
}

static void do_drain(struct migration_export *export)
{
	struct kept_frame *frame = free_frame(export->deltas, export->options.window);
	struct delta_ring *ring = partition_export_ring(export->partition_export);
	struct migration_source_event event = { .kind = SOURCE_ON_DRAINED };
	struct sync_batch_writer writer;
	struct record record;

	sync_batch_writer_init(&writer, frame->bytes, frame_size(export, export->drain_size));
	writer.marks = export->options.marks;
	export->drain_size = 0;
	while (has_room(&writer) && delta_ring_take(ring, &record))
		add(&writer, &record);
	delta_ring_release(ring);
	event.first = export->delta_taken + 1;
	event.last = export->delta_taken + writer.count;
	event.bytes = written(&writer);
	export->delta_taken = event.last;
	if (writer.count > 0) {
		seal(export, &writer, SYNC_FRAME_DELTA, event.first);
		keep(frame, &writer, event.first, event.last);
	}
	answer(export, &event);
}

/* The machine knows what was written, but for what came since the last look. */
static void tell_deltas(struct migration_export *export)
{
	const struct delta_ring *ring = partition_export_ring(export->partition_export);
	struct migration_source_event event = { .kind = SOURCE_ON_DELTAS,
						.last = delta_ring_last(ring) };

	if (delta_ring_is_dirty(ring) && !export->is_loss_told) {
		export->is_loss_told = true;
		event.kind = SOURCE_ON_DELTAS_LOST;
	} else if (event.last == export->delta_told || !export->may_tell) {
		return;
	}
	export->delta_told = event.last;
	answer(export, &event);
}

/* ---- commands that are done ---- */

static void set_access(struct migration_export *export, enum partition_access access)
{
	export->access = access;
	export->is_access_set = dataplane_set_access(export->options.dataplane,
						     export->options.partition, access) == 0;
}

/* What the machine is told when an action's command is done; SOURCE_ON_START: nothing. */
static const enum migration_source_event_kind answers[] = {
	[SOURCE_DO_BARRIER] = SOURCE_ON_BARRIER_DONE,
	[SOURCE_DO_SNAPSHOT] = SOURCE_ON_SNAPSHOT,
	[SOURCE_DO_FENCE_WRITES] = SOURCE_ON_SNAPSHOT,
	[SOURCE_DO_FENCE_READS] = SOURCE_ON_READS_FENCED,
	[SOURCE_DO_DROP] = SOURCE_ON_DROPPED,
	[SOURCE_DO_UNMARK] = SOURCE_ON_UNMARKED,
};

static void answer_done(const struct migration_export *export, const struct queued_command *done)
{
	const struct partition_command *command = &done->command;
	const struct migration_source_event event = {
		.kind = answers[done->action],
		.is_ok = !delta_ring_is_dirty(partition_export_ring(export->partition_export)),
		.is_done = command->is_done,
		.fence = done->fence,
		.last = command->delta_last,
		.items = command->stats.items,
		.digest = command->stats.digest,
		.version = command->stats.version_last,
	};

	if (event.kind != SOURCE_ON_START)
		answer(export, &event);
}

/* A partition whose writes cannot be watched: what it loses is told as such. */
static void on_marked(struct migration_export *export, const struct partition_command *command)
{
	const struct migration_source_event event = { .kind = SOURCE_ON_DELTAS_LOST };

	export->is_begun = command->is_ok;
	if (!command->is_ok)
		answer(export, &event);
}

static void on_unmarked(struct migration_export *export)
{
	export->is_begun = false;
	export->is_marked = false;
	release(export->batches, UINT64_MAX);
	release(export->deltas, UINT64_MAX);
}

static void conclude(struct migration_export *export, const struct queued_command *done)
{
	switch ((enum migration_source_action_kind)done->action) {
	case SOURCE_DO_MARK:
		on_marked(export, &done->command);
		break;
	case SOURCE_DO_BARRIER:
		export->is_told = export->is_begun;
		break;
	case SOURCE_DO_REFUSE_PARKED:
		/* What was parked has been refused: go by the routes again. */
		if (export->access == PARTITION_REFUSED)
			set_access(export, PARTITION_BY_ROUTE);
		break;
	case SOURCE_DO_UNMARK:
		on_unmarked(export);
		break;
	default:
		break;
	}
	answer_done(export, done);
}

/* ---- actions ---- */

static struct queued_command *command(struct migration_export *export,
				      const struct migration_source_action *action,
				      enum partition_command_kind kind)
{
	struct queued_command *added = command_queue_add(&export->commands, action->kind, kind);

	added->fence = action->fence;
	return added;
}

static void mark(struct migration_export *export, const struct migration_source_action *action)
{
	assert(!export->is_marked);
	command(export, action, PARTITION_BEGIN_EXPORT)->command.export = export->partition_export;
	export->is_marked = true;
}

static void unmark(struct migration_export *export, const struct migration_source_action *action)
{
	export->is_told = false;
	export->is_over = true;
	command(export, action, export->is_begun ? PARTITION_END_EXPORT : PARTITION_BARRIER);
}

bool migration_export_do(struct migration_export *export,
			 const struct migration_source_action *action)
{
	switch (action->kind) {
	case SOURCE_DO_MARK:
		mark(export, action);
		return true;
	case SOURCE_DO_BARRIER:
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_SCAN:
		export->scan_size = action->size;
		export->scan_batch = action->batch;
		return true;
	case SOURCE_DO_RELEASE_BATCHES:
		release(export->batches, action->batch);
		return true;
	case SOURCE_DO_DRAIN:
		export->drain_size = action->size;
		return true;
	case SOURCE_DO_RELEASE_DELTAS:
		release(export->deltas, action->last);
		return true;
	case SOURCE_DO_SNAPSHOT:
		command(export, action, PARTITION_SNAPSHOT);
		return true;
	case SOURCE_DO_FENCE_WRITES:
		set_access(export, PARTITION_WRITES_FENCED);
		command(export, action, PARTITION_FREEZE);
		return true;
	case SOURCE_DO_FENCE_READS:
		set_access(export, PARTITION_ALL_FENCED);
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_UNFENCE:
		set_access(export, PARTITION_BY_ROUTE);
		command(export, action, PARTITION_THAW);
		return true;
	case SOURCE_DO_FORWARD_PARKED:
		set_access(export, PARTITION_BY_ROUTE);
		return true;
	case SOURCE_DO_REFUSE_PARKED:
		set_access(export, PARTITION_REFUSED);
		command(export, action, PARTITION_BARRIER);
		return true;
	case SOURCE_DO_DROP:
		export->is_over = true;
		command(export, action, PARTITION_DROP)->command.slot_max = DROP_SLOTS_MAX;
		return true;
	case SOURCE_DO_UNMARK:
		unmark(export, action);
		return true;
	default:
		return false;
	}
}

/* ---- time ---- */

static enum migration_pace pace(const struct migration_export *export)
{
	bool is_waiting = command_queue_is_waiting(&export->commands);

	if ((export->scan_size > 0 && export->may_scan && !export->route) || export->drain_size > 0)
		return MIGRATION_HURRIES;
	if (is_waiting &&
	    (export->access == PARTITION_WRITES_FENCED || export->access == PARTITION_ALL_FENCED))
		return MIGRATION_PRESSES;
	return is_waiting || export->is_marked || export->route || !export->is_access_set
		       ? MIGRATION_WAITS
		       : MIGRATION_RESTS;
}

/* No command goes ahead of the access that it is to find, and none takes the partition from a courier that scans it. One is forgotten before
 * it is answered, for the answer may bring new ones.
 */
static void conclude_commands(struct migration_export *export)
{
	struct queued_command *oldest;

	while (export->is_access_set && !export->step.frame &&
	       (oldest = command_queue_poll(&export->commands))) {
		struct queued_command done = *oldest;

		command_queue_remove(&export->commands);
		conclude(export, &done);
	}
}

void migration_export_allow(struct migration_export *export, bool may_scan, bool may_tell)
{
	export->may_scan = may_scan;
	export->may_tell = may_tell;
}

bool migration_export_scans_here(const struct migration_export *export)
{
	return export->scan_size > 0 && !export->route &&
	       (export->has_sought_route || !export->options.couriers);
}

enum migration_pace migration_export_poll(struct migration_export *export)
{
	bool scanned_here;

	if (!export->is_access_set)
		set_access(export, export->access);
	end_scan(export);
	if (export->scan_size > 0 && export->is_over)
		skip_scan(export);
	conclude_commands(export);
	scanned_here = migration_export_scans_here(export);
	follow_route(export);
	/* A job that has just found that it has no courier waits for its turn in this thread. */
	if (export->scan_size > 0 && export->may_scan &&
	    migration_export_scans_here(export) == scanned_here) {
		begin_scan(export);
		end_scan(export);
	}
	if (export->drain_size > 0)
		do_drain(export);
	if (export->is_told)
		tell_deltas(export);
	return pace(export);
}
