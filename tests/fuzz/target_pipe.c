/* SPDX-License-Identifier: BSD-3-Clause */
/* What a pipe brings to either end: its ticket, frames, batches, lists and their answers.
 *
 * The first byte chooses the end. Each piece after it has a kind, a size of 2 bytes and a payload,
 * and is sealed with the pipe's key. A piece of kind 0 arrives as it is.
 */
#include <string.h>

#include "controlplane/migration/sync/pipe_ends.h"
#include "controlplane/util/byte_queue.h"
#include "dataplane/dataplane_copies.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/unit_dataplane.h"

#define ITEM_COUNT 16u
#define STEPS_PER_PIECE 8u
#define PIECE_COUNT_MAX 32u

enum end_flag { END_IS_SOURCE = 1, END_CATCHES_UP = 2 };

static struct unit_dataplane node;
static struct byte_queue inbox;

static uint64_t tell_time(void *context __rte_unused)
{
	return 1;
}

static ssize_t read_inbox(void *context __rte_unused, uint8_t *bytes, size_t size)
{
	size = RTE_MIN(size, byte_queue_size(&inbox));
	if (size > 0) {
		memcpy(bytes, byte_queue_bytes(&inbox), size);
		byte_queue_drop(&inbox, size);
	}
	return (ssize_t)size;
}

/* Without a queue the bytes are discarded. */
static ssize_t write_queue(void *queue, const uint8_t *bytes, size_t size)
{
	if (queue && size > 0) {
		memcpy(byte_queue_room(queue, size), bytes, size);
		byte_queue_added(queue, size);
	}
	return (ssize_t)size;
}

static struct pipe *create_end(uint8_t flags)
{
	static const struct world world = { .now_ms = tell_time };
	static struct partition_export export;
	struct partition *partition = unit_dataplane_partition(&node, 0);
	const struct pipe_end_options options = { .world = &world,
						  .dataplane = &node.dataplane,
						  .batch_size = SYNC_RECORD_SIZE_MAX,
						  .catches_up = flags & END_CATCHES_UP,
						  .kept_version = partition_version(partition),
						  .table_size = catch_up_table_size(partition) };
	struct pipe *target;

	if (flags & END_IS_SOURCE) {
		partition_begin_export(partition, &export, 0);
		return pipe_source_create(&options);
	}
	partition_begin_merging(partition);
	target = pipe_target_create(&options);
	FUZZ_CHECK(target && pipe_target_equip(target));
	return target;
}

static void send_piece(struct pipe_wire *peer, struct fuzz_reader *reader)
{
	static uint8_t frame[PIPE_OVERHEAD + UINT16_MAX];
	const uint8_t kind = fuzz_u8(reader);
	size_t size;
	const uint8_t *payload = fuzz_bytes(reader, fuzz_u16(reader), &size);

	memcpy(frame + PIPE_HEADER_SIZE, payload, size);
	if (kind == 0)
		write_queue(&inbox, payload, size);
	else
		pipe_wire_send(peer, (enum pipe_frame_kind)kind, frame, size);
}

static void feed(struct pipe *pipe, struct fuzz_reader *reader)
{
	struct pipe_wire peer = { .stream = { NULL, write_queue, &inbox },
				  .cipher = pipe->wire.cipher,
				  .is_opener = true };

	pipe->report.frames_sent = 1;
	pipe_give_orders(pipe, &(struct pipe_orders){ .slice_max = UINT64_MAX, .scan_count = 1 });
	for (uint32_t i = 0; i < PIECE_COUNT_MAX && fuzz_left(reader) > 0; i++) {
		send_piece(&peer, reader);
		for (uint32_t step = 0; step < STEPS_PER_PIECE; step++) {
			pipe_step(pipe, (struct pipe_stream){ read_inbox, write_queue, NULL },
				  &node.reader);
			unit_dataplane_turn(&node);
		}
		FUZZ_CHECK(pipe->wire.frames_in <= peer.frames_out);
		FUZZ_CHECK(pipe->report.frames_sent - pipe->report.frames_done <= PIPE_WINDOW);
		FUZZ_CHECK(pipe->report.items_kept <= ITEM_COUNT);
		FUZZ_CHECK(pipe->report.reason < MIGRATION_REASON_COUNT);
	}
}

int LLVMFuzzerInitialize(int *argc __rte_unused, char ***argv __rte_unused)
{
	fuzz_eal_init();
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	struct pipe_ticket ticket;
	struct pipe *pipe;

	FUZZ_CHECK(!pipe_ticket_decode(&ticket, data, size) ||
		   ticket.partition < PARTITION_COUNT_MAX);
	unit_dataplane_create(&node, &(struct unit_node_options){ .partition_count = 1 });
	FUZZ_CHECK(dataplane_keep_copies(&node.dataplane, &(struct copy_settings){ 0 }, false) ==
		   0);
	for (uint32_t i = 0; i < ITEM_COUNT; i++)
		FUZZ_CHECK(unit_dataplane_put(&node, 0, i, 1, 10, 0));
	pipe = create_end(fuzz_u8(&reader));
	FUZZ_CHECK(pipe);
	feed(pipe, &reader);
	partition_end_export(unit_dataplane_partition(&node, 0));
	unit_dataplane_destroy(&node);
	pipe_destroy(pipe);
	byte_queue_drop(&inbox, byte_queue_size(&inbox));
	return 0;
}
