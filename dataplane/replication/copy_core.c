/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's copies: their life, their turn, and the control plane's commands. */
#include "dataplane/replication/copy_core.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/core/partition_command.h"

/* Bytes of replies that wait for a lane: so many of the largest, and many more of writes. */
#define HELD_FRAMES 256u
/* Commands wait so long for copies to acknowledge. */
#define AWAIT_MS 500u

/* ---- life ---- */

static struct core_copies *create(const struct core *core)
{
	uint32_t partition_count = core->shared->partition_count;
	struct core_copies *copies = calloc(1, sizeof(*copies));

	if (!copies)
		return NULL;
	copies->told = malloc(partition_count * sizeof(*copies->told));
	copies->out = calloc(partition_count, sizeof(*copies->out));
	copies->recalled = recall_list_create(core->replay, partition_count);
	copies->apply = copy_apply_create(core->shard, copies->recalled, partition_count);
	if (!copies->told || !copies->out || !copies->recalled || !copies->apply) {
		copy_core_destroy(copies);
		return NULL;
	}
	for (uint32_t p = 0; p < partition_count; p++) {
		copies->told[p] = UINT64_MAX;
		for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
			copies->out[p].slots[slot].way = COPY_WAY_NONE;
	}
	copies->turn = 1;
	copies->walk_next = core->index;
	copies->check_next = core->index;
	return copies;
}

int copy_core_prepare(struct core *core, const struct copy_settings *settings)
{
	struct core_copies *copies;

	if (core->lanes.copies)
		return 0;
	copies = create(core);
	if (!copies)
		return -ENOMEM;
	copies->settings = *settings;
	__atomic_store_n(&core->lanes.copies, copies, __ATOMIC_RELEASE);
	return 0;
}

void copy_core_destroy(struct core_copies *copies)
{
	if (!copies)
		return;
	for (uint32_t i = 0; i < copies->way_count; i++) {
		copy_lane_destroy(copies->ways[i].lane);
		reply_hold_destroy(copies->ways[i].held);
	}
	copy_lane_destroy(copies->spare_lane);
	reply_hold_destroy(copies->spare_held);
	copy_apply_destroy(copies->apply);
	recall_list_destroy(copies->recalled);
	free(copies->out);
	free(copies->told);
	free(copies);
}

/* Of the largest datagram between nodes. */
static uint32_t payload_size_max(const struct core *core)
{
	return core->shared->datagram_size_max + WIRE_FORWARD_SIZE;
}

bool copy_core_housekeeping(struct core *core)
{
	struct core_copies *copies = __atomic_load_n(&core->lanes.copies, __ATOMIC_ACQUIRE);
	struct copy_lane *lane;
	uint32_t size = 4096;

	if (!copies || !__atomic_load_n(&copies->wants_spare, __ATOMIC_RELAXED) ||
	    __atomic_load_n(&copies->spare_lane, __ATOMIC_ACQUIRE))
		return false;
	while (size < HELD_FRAMES * payload_size_max(core))
		size *= 2;
	if (!copies->spare_held)
		copies->spare_held = reply_hold_create(size);
	lane = copies->spare_held ? copy_lane_create(payload_size_max(core)) : NULL;
	if (!lane)
		return false; /* it is tried again */
	__atomic_store_n(&copies->wants_spare, 0, __ATOMIC_RELAXED);
	__atomic_store_n(&copies->spare_lane, lane, __ATOMIC_RELEASE);
	return true;
}

/* ---- turns ---- */

bool copy_core_turn(struct core *core)
{
	struct core_copies *copies = core->lanes.copies;

	if (copies->arrival_count > 0)
		copy_take_all(core);
	copies->is_full = copy_apply_fullness(copies->apply) != 0;
	if (copies->way_count == 0) {
		copies->turn++;
		return !copy_core_has_room(core);
	}
	copy_send_prepare(core);
	copy_send_transmit(core);
	copy_wait_release(core);
	copies->turn++;
	return !copy_core_has_room(core);
}

/* ---- commands ---- */

static void begin_awaiting(const struct core *core, struct partition_command *command)
{
	command->awaited_turn = core->lanes.copies->turn;
	command->stuck_since_ms = core->now_ms;
}

static bool is_late(const struct core *core, const struct partition_command *command)
{
	return core->now_ms >= command->stuck_since_ms + AWAIT_MS;
}

/* Whether the copy has all that was written before the command began. */
static bool has_caught_up(const struct core *core, const struct copy_out *out,
			  const struct partition_command *command)
{
	return out->status.state == COPY_WHOLE && !out->stream.is_broken &&
	       copy_lane_done(core->lanes.copies->ways[out->way].lane) >= command->awaited_turn;
}

/* Replies wait from the first slice on; after a failure, until the copy is ended. */
static bool need(struct core *core, struct partition_command *command)
{
	struct copy_out *out = &core->lanes.copies->out[command->partition].slots[command->slot];

	if (out->status.state == COPY_WHOLE && !out->is_needed) {
		begin_awaiting(core, command);
		copy_send_need(core, out);
	}
	command->is_ok = has_caught_up(core, out, command);
	return command->is_ok || is_late(core, command);
}

static void demote(struct core *core, struct partition *partition)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
		copy_send_end(core,
			      &core->lanes.copies->out[partition_number(partition)].slots[slot]);
	partition_become_copy(partition);
}

/* No request reaches the partition meanwhile. The last check gives the copies its version. */
static bool drain(struct core *core, struct partition *partition, struct partition_command *command)
{
	struct copy_out *slots = core->lanes.copies->out[command->partition].slots;
	bool is_first = command->stuck_since_ms == 0;

	if (is_first) {
		begin_awaiting(core, command);
		partition_freeze(partition);
	}
	for (struct copy_out *out = slots; out < slots + COPY_SLOTS; out++) {
		if (is_first && out->status.state == COPY_WHOLE)
			copy_stream_check(&out->stream);
		command->is_ok &= !out->is_needed || has_caught_up(core, out, command);
	}
	if (command->is_ok)
		demote(core, partition);
	else if (is_late(core, command))
		partition_thaw(partition);
	return command->is_ok || is_late(core, command);
}

static bool take_from(struct core *core, const struct partition_command *command)
{
	const struct copy_life life = { command->token, command->ipv4 };

	return command->copy != 0 && command->token != 0 &&
	       copy_apply_begin(core->lanes.copies->apply, command->partition, command->copy, life);
}

static bool begin_copy(struct core *core, struct partition *partition,
		       const struct partition_command *command)
{
	struct partition_stats stats;

	partition_stats(partition, &stats);
	if (stats.items + stats.tombstones + stats.parts > 0 || partition_is_importing(partition) ||
	    partition_export_of(partition) || !take_from(core, command))
		return false;
	partition_begin_copy(partition);
	return true;
}

bool copy_core_command(struct core *core, struct partition *partition,
		       struct partition_command *command)
{
	struct core_copies *copies = core->lanes.copies;

	command->is_ok = copies != NULL;
	if (!copies)
		return true;
	switch (command->kind) {
	case PARTITION_COPY_TO:
	case PARTITION_COPY_ON:
		return copy_send_open(core, partition, command, &command->is_ok);
	case PARTITION_COPY_NEED:
		return need(core, command);
	case PARTITION_COPY_END:
		copy_send_end(core, &copies->out[command->partition].slots[command->slot]);
		return true;
	case PARTITION_COPY_DRAIN:
		return drain(core, partition, command);
	case PARTITION_DEMOTE:
		copies->out[command->partition].lost_ms = core->now_ms;
		copies->out[command->partition].lost_turn = copies->lost_turn = copies->turn;
		demote(core, partition);
		return true;
	case PARTITION_BEGIN_COPY:
		command->is_ok = begin_copy(core, partition, command);
		return true;
	case PARTITION_RESUME_COPY:
		command->is_ok = partition_is_copy(partition) && take_from(core, command);
		return true;
	case PARTITION_CLOSE_COPY:
		copy_apply_close(copies->apply, command->partition);
		/* fall through */
	case PARTITION_STOP_COPY:
		copy_apply_stop(copies->apply, command->partition);
		command->is_done = copy_apply_is_whole(copies->apply, command->partition);
		return true;
	default:
		return true;
	}
}

uint64_t copy_core_end_taking(struct core *core, uint32_t partition)
{
	return core->lanes.copies ? copy_apply_end(core->lanes.copies->apply, partition) : 0;
}

void copy_core_drop(struct core *core, uint32_t partition)
{
	if (!core->lanes.copies)
		return;
	copy_apply_end(core->lanes.copies->apply, partition);
	recall_list_clear(core->lanes.copies->recalled, partition);
	answer_log_clear(copy_apply_answers(core->lanes.copies->apply, partition));
}
