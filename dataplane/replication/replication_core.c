/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates replication's state, orders the steps of its turn, and executes commands about copies. No
 * command waits longer than AWAIT_MS for another node.
 *
 * Thread safety: the worker runs this, except where the header says otherwise.
 */
#include "dataplane/replication/replication_core.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/replication/replication_send.h"
#include "dataplane/replication/replication_stream_supply.h"
#include "dataplane/replication/replication_take.h"
#include "dataplane/replication/replication_wait.h"
#include "dataplane/transport/transport_peer_room.h"
#include "storage/shard_shelf.h"

/* A command of the control plane waits at most so long for a copy to catch up. */
#define AWAIT_MS 500u

/* ---- setting up and ending ---- */

static struct replication *create(struct core *core)
{
	uint32_t partition_count = core->shared->partition_count;
	uint32_t worker_count = core->shared->worker_count;
	struct replication *replication = calloc(1, sizeof(*replication));

	if (!replication)
		return NULL;
	replication->told = malloc(partition_count * sizeof(*replication->told));
	replication->out = calloc(partition_count, sizeof(*replication->out));
	replication->queried = query_list_create(core->replay, partition_count);
	replication->apply = replication_apply_create(
		core->shard, replication->queried, &core->counters, partition_count, worker_count);
	replication->stream_slot_max =
		(partition_count + worker_count - 1) / worker_count * COPY_SLOTS;
	replication->stream_slots =
		calloc(replication->stream_slot_max, sizeof(*replication->stream_slots));
	if (!replication->told || !replication->out || !replication->queried ||
	    !replication->apply || !replication->stream_slots) {
		replication_core_destroy(replication);
		return NULL;
	}
	for (uint32_t p = 0; p < partition_count; p++)
		replication->told[p] = UINT64_MAX;
	/* The slots of other workers' partitions are never read, so their pages stay untouched. */
	for (uint32_t p = core->index; p < partition_count; p += worker_count) {
		for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
			replication->out[p].slots[slot].stream_slot = STREAM_SLOT_NONE;
	}
	replication->port_room = peer_room_of_port(core->shared->port);
	replication->turn = 1;
	replication->all_answered_ms = UINT64_MAX;
	replication->new_next = core->index;
	replication->renew_next = replication->check_next = core->index;
	return replication;
}

int replication_core_prepare(struct core *core, const struct copy_settings *settings,
			     bool has_backups)
{
	if (!core->replication) {
		struct replication *replication = create(core);

		if (!replication)
			return -ENOMEM;
		replication->settings = *settings;
		replication->pool.count_max = settings->backlog_max / (BLOCK_SIZE_BYTES / 2);
		__atomic_store_n(&core->replication, replication, __ATOMIC_RELEASE);
	}
	if (has_backups)
		__atomic_store_n(&core->has_backups, true, __ATOMIC_RELEASE);
	return 0;
}

void replication_core_destroy(struct replication *replication)
{
	if (!replication)
		return;
	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		replication_stream_destroy(replication->stream_slots[i].stream);
		reply_hold_destroy(replication->stream_slots[i].held);
	}
	replication_stream_destroy(replication->spare_stream);
	reply_hold_destroy(replication->spare_held);
	replication_stream_destroy(replication->retired_stream);
	reply_hold_destroy(replication->retired_held);
	free(replication->stream_slots);
	block_pool_free(&replication->pool);
	replication_apply_destroy(replication->apply);
	query_list_destroy(replication->queried);
	free(replication->out);
	free(replication->told);
	free(replication);
}

uint64_t replication_core_bytes_max(uint32_t payload_size)
{
	return replication_apply_bytes_max() + query_list_bytes_max() +
	       STREAM_SUPPLY_RESERVED * stream_supply_stream_bytes(payload_size);
}

bool replication_core_housekeeping(struct core *core)
{
	struct replication *replication = __atomic_load_n(&core->replication, __ATOMIC_ACQUIRE);

	return replication &&
	       (stream_supply_housekeeping(core) || block_pool_grow(&replication->pool));
}

/* ---- turns ---- */

bool replication_core_turn(struct core *core)
{
	struct replication *replication = core->replication;

	if (replication->arrival_count > 0)
		replication_take_all(core);
	replication->is_full =
		core->has_backups && replication_apply_fullness(replication->apply) != 0;
	if (replication->stream_slot_count == 0) {
		replication->turn++;
		return !replication_may_send(core);
	}
	replication_send_look_at_new(core);
	if (core->now_ms != replication->ticked_ms) {
		replication_send_tick(core);
		replication_wait_expire(core);
	}
	replication_send_transmit(core);
	replication_wait_release(core);
	replication->turn++;
	return !replication_may_send(core);
}

/* ---- commands ---- */

static void begin_awaiting(const struct core *core, struct partition_command *command)
{
	command->awaited_turn = core->replication->turn;
	command->stuck_since_ms = core->now_ms;
}

static bool is_late(const struct core *core, const struct partition_command *command)
{
	return core->now_ms >= command->stuck_since_ms + AWAIT_MS;
}

/* Returns whether the copy has all that was written before the command began. */
static bool has_caught_up(const struct core *core, const struct copy_out *out,
			  const struct partition_command *command)
{
	return out->status.state == COPY_WHOLE && !out->feed.is_broken &&
	       replication_stream_done(core->replication->stream_slots[out->stream_slot].stream) >=
		       command->awaited_turn;
}

/* Executes PARTITION_COPY_NEED: replies wait for the copy from now on until it is ended, even if
 * the command fails. It succeeds when the copy has all writes from before the first such command.
 */
static bool need(struct core *core, struct partition_command *command)
{
	struct copy_out *out = &core->replication->out[command->partition].slots[command->slot];

	if (out->status.state == COPY_WHOLE && !out->is_needed)
		replication_send_need(core, out);
	if (command->stuck_since_ms == 0)
		command->stuck_since_ms = core->now_ms;
	command->awaited_turn = out->needed_turn;
	command->is_ok = has_caught_up(core, out, command);
	return command->is_ok || is_late(core, command);
}

static void note_lost(struct core *core, uint32_t partition)
{
	struct replication *replication = core->replication;

	replication->out[partition].lost_ms = core->now_ms;
	replication->out[partition].lost_turn = replication->lost_turn = replication->turn;
}

static void demote(struct core *core, struct partition *partition)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
		replication_send_end(
			core, &core->replication->out[partition_number(partition)].slots[slot]);
	partition_end_export(partition);
	partition_become_copy(partition);
}

/* Freezes the partition, waits until its copies have all writes, and then makes it a copy. A last
 * CHECK record tells them the final version.
 *
 * After a failed hand-over the partition stays frozen, because the migration target may still
 * verify its copy by the count that it was told.
 */
static bool drain(struct core *core, struct partition *partition, struct partition_command *command)
{
	struct copy_out *slots = core->replication->out[command->partition].slots;
	bool is_first = command->stuck_since_ms == 0, is_hopeless;

	if (is_first) {
		begin_awaiting(core, command);
		partition_freeze(partition);
	}
	is_hopeless = is_late(core, command);
	for (struct copy_out *out = slots; out < slots + COPY_SLOTS; out++) {
		if (is_first && out->status.state == COPY_WHOLE)
			replication_feed_check(&out->feed);
		if (out->stream_slot == STREAM_SLOT_NONE ||
		    (!out->is_needed && out != &slots[command->slot]))
			continue;
		command->is_ok &= has_caught_up(core, out, command);
		is_hopeless |= copy_state_is_broken(out->status.state);
	}
	if (command->is_ok)
		demote(core, partition);
	else if (is_hopeless && !command->is_handed_over)
		partition_thaw(partition);
	return command->is_ok || is_hopeless;
}

static void ship_nothing(struct partition_export *export, const struct record *record)
{
	(void)export, (void)record;
}

/* Executes the commands of a cold move, whose copy has no stream. */
static void run_cold(struct partition *partition, struct partition_command *command)
{
	static struct partition_export nowhere = { .ship = ship_nothing };

	command->is_done = true;
	command->is_ok = !partition_is_importing(partition);
	if (!command->is_ok)
		return;
	partition_end_export(partition);
	if (command->kind == PARTITION_COPY_TO) {
		partition_freeze(partition);
		partition_begin_export(partition, &nowhere, 0);
	} else if (command->kind == PARTITION_COPY_END) {
		partition_thaw(partition);
	}
}

/* Waits for the owner's last version, and compares count and digest. A copy that still merges
 * batches has had no stream, so it has nothing to wait for.
 */
static bool verify(struct core *core, struct partition *partition,
		   struct partition_command *command)
{
	struct partition_stats *stats = &command->stats;

	if (command->stuck_since_ms == 0)
		begin_awaiting(core, command);
	partition_stats(partition, stats);
	command->is_done =
		partition_is_merging(partition) || stats->version_last >= command->version;
	if (!command->is_done && !is_late(core, command) &&
	    replication_apply_takes(core->replication->apply, command->partition))
		return false;
	replication_apply_stop(core->replication->apply, command->partition);
	/* The items that a catch-up has kept are not in the copy's version yet. */
	if (partition_is_merging(partition))
		partition_note_version(partition, command->version);
	shard_end_merging(core->shard, partition);
	command->is_ok = command->is_done && stats->items == command->items &&
			 stats->digest == command->digest;
	return true;
}

static bool take_from(struct core *core, const struct partition_command *command)
{
	const struct copy_instance instance = { command->token, command->ipv4 };

	return command->copy != 0 && command->token != 0 &&
	       replication_apply_begin(core->replication->apply, command->partition, command->copy,
				       instance, command->keeps_reserve);
}

static bool is_unused(const struct partition *partition)
{
	struct partition_stats stats;

	partition_stats(partition, &stats);
	return stats.items + stats.tombstones + stats.parts == 0 &&
	       !partition_is_importing(partition) && !partition_export_of(partition);
}

static bool begin_copy(struct core *core, struct partition *partition,
		       const struct partition_command *command)
{
	if (!(command->keeps_items ? partition_is_copy(partition) : is_unused(partition)) ||
	    !take_from(core, command))
		return false;
	if (command->is_refill)
		replication_apply_refill(core->replication->apply, command->partition);
	if (command->keeps_items)
		shard_reopen_copy(core->shard, partition);
	else
		partition_begin_copy(partition, true);
	return true;
}

bool replication_core_command(struct core *core, struct partition *partition,
			      struct partition_command *command)
{
	struct replication *replication = core->replication;

	command->is_ok = replication != NULL;
	if (!replication)
		return true;
	if (command->kind <= PARTITION_COPY_END && command->is_cold) {
		run_cold(partition, command);
		return true;
	}
	switch (command->kind) {
	case PARTITION_COPY_SYNCED:
		replication_send_synced(
			core, &replication->out[command->partition].slots[command->slot], command);
		return true;
	case PARTITION_VERIFY:
		return verify(core, partition, command);
	case PARTITION_COPY_TO:
	case PARTITION_COPY_ON:
		return replication_send_open(core, partition, command);
	case PARTITION_COPY_NEED:
		return need(core, command);
	case PARTITION_COPY_END:
		replication_send_end(core,
				     &replication->out[command->partition].slots[command->slot]);
		return true;
	case PARTITION_COPY_DRAIN:
		return drain(core, partition, command);
	case PARTITION_DEMOTE:
		if (!command->is_handed_over)
			note_lost(core, command->partition);
		demote(core, partition);
		return true;
	case PARTITION_BEGIN_COPY:
		/* The background sweep removes a copy's flushed items without any other node. */
		if (command->keeps_items && partition_is_flushing(partition))
			return false;
		command->is_ok = begin_copy(core, partition, command);
		return true;
	case PARTITION_RESUME_COPY:
		command->is_ok = partition_is_copy(partition) && take_from(core, command);
		return true;
	case PARTITION_CLOSE_COPY:
	case PARTITION_STOP_COPY:
		if (command->kind == PARTITION_CLOSE_COPY)
			replication_apply_close(replication->apply, command->partition);
		replication_apply_stop(replication->apply, command->partition);
		command->is_done =
			replication_apply_is_whole(replication->apply, command->partition);
		return true;
	default:
		return true;
	}
}

bool replication_core_may_apply(const struct core *core, const struct partition *partition)
{
	return !partition_is_copy(partition) ||
	       (partition_is_merging(partition) &&
		replication_apply_has_room(core->replication->apply, partition_number(partition)));
}

bool replication_core_awaits_eviction(const struct core *core, const struct partition *partition,
				      struct partition_command *command)
{
	/* A batch waits for eviction only if the cluster keeps backups, and only if the batch has
	 * neither begun nor waited for memory.
	 */
	return core->has_backups && partition_is_copy(partition) && command->records_applied == 0 &&
	       command->stuck_since_ms == 0 &&
	       replication_apply_await_eviction(core->replication->apply, command->partition,
						core->now_ms);
}

bool replication_core_is_syncing(const struct core *core)
{
	return core->replication && (core->replication->sending_count > 0 ||
				     replication_apply_new_count(core->replication->apply) > 0);
}

uint64_t replication_core_end_taking(struct core *core, uint32_t partition)
{
	return core->replication ? replication_apply_end(core->replication->apply, partition) : 0;
}

void replication_core_drop(struct core *core, uint32_t partition)
{
	if (!core->replication)
		return;
	replication_apply_end(core->replication->apply, partition);
	query_list_clear(core->replication->queried, partition);
	answer_log_clear(replication_apply_answers(core->replication->apply, partition));
}
