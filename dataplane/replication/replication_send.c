/* SPDX-License-Identifier: BSD-3-Clause */
/* Assigns outgoing copies to streams, transmits those, and processes acknowledgements. A lease
 * counts from the first sending of the acknowledged COPY, so a late answer cannot lengthen it.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_send.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "dataplane/core/request_reply.h"
#include "dataplane/transport/transport_long_datagram.h"
#include "dataplane/transport/transport_part_copy.h"
#include "dataplane/transport/transport_peer_room.h"
#include "dataplane/transport/transport_peer_seal.h"
#include "dataplane/transport/transport_peer_send.h"
#include "storage/shard_copy.h"

/* One call sends a new copy at most so many of the writes that outcome queries have barred. */
#define PASSED_ON_MAX 32u
/* A whole copy is compared with its partition at this interval. */
#define CHECK_MS 1000u
/* The comparisons of this time leave together, so that they share datagrams and acknowledgements. */
#define CHECK_GROUP_MS 50u
/* An idle stream sends so many heartbeats during one lease. */
#define IDLE_SHARE 10u
/* Expiry and background eviction pause when fewer than so many eighths of a stream are free. The
 * reserve is small, because two full nodes must be able to evict. TIGHT_EIGHTHS_NEW applies while
 * the stream carries a new copy, which overflows sooner.
 */
#define TIGHT_EIGHTHS 1u
#define TIGHT_EIGHTHS_NEW 3u
/* A worker checks the other workers LOOK_SHARE times in a lease. It sends no COPY while one of them
 * has made no turn for 1/STALL_SHARE of a lease.
 */
#define LOOK_SHARE 20u
#define STALL_SHARE 2u

static bool is_open(const struct copy_out *out)
{
	return out->stream_slot != STREAM_SLOT_NONE;
}

static void set_state(struct replication *replication, struct copy_out *out, enum copy_state state)
{
	replication->sending_count -= out->status.state == COPY_SENDING;
	replication->sending_count += state == COPY_SENDING;
	__atomic_store_n(&out->status.state, state, __ATOMIC_RELEASE);
}

/* Closes the copy's feed, so that it gets no more writes, and gives it the broken 'state'. */
static void break_off(struct replication *replication, struct copy_out *out, enum copy_state state)
{
	assert(copy_state_is_broken(state));
	if (!is_open(out))
		return;
	replication_feed_close(&out->feed);
	replication->stream_slots[out->stream_slot].refused +=
		out->is_needed && !copy_state_is_broken(out->status.state);
	__atomic_store_n(&replication->told[out->feed.name.partition], 0, __ATOMIC_RELEASE);
	set_state(replication, out, state);
	__atomic_store_n(&replication->all_answered_ms, 0, __ATOMIC_RELAXED);
}

/* ---- stream slots ---- */

/* Fills in the address of the partition's worker at the receiver. False: there is no session with
 * that node.
 */
static bool find_other(const struct core *core, const struct partition_command *command,
		       struct stream_slot *stream_slot)
{
	const struct route_table *route = core->route;
	const struct route_peer *peer =
		route_find_peer(route, command->ipv4, command->token, ROUTE_OUT);
	const struct wire_map_node *node;

	if (!peer)
		return false;
	node = &route->nodes[peer - route->peers];
	stream_slot->instance = (struct copy_instance){ command->token, command->ipv4 };
	stream_slot->port = (uint16_t)(node->base_port + command->partition % node->worker_count);
	stream_slot->peer = peer;
	return true;
}

static bool leads_to(const struct stream_slot *stream_slot, const struct stream_slot *other)
{
	return stream_slot->copies > 0 && stream_slot->instance.token == other->instance.token &&
	       stream_slot->instance.ipv4 == other->instance.ipv4 &&
	       stream_slot->port == other->port;
}

static bool is_free(const struct stream_slot *stream_slot)
{
	return stream_slot->stream && stream_slot->copies == 0 && stream_slot->held->count == 0;
}

/* Returns a free slot with a stream. Otherwise it asks the housekeeper for one, and returns NULL.
 */
static struct stream_slot *find_place(struct replication *replication)
{
	uint32_t empty = replication->stream_slot_count;
	struct stream_slot *stream_slot;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		if (is_free(&replication->stream_slots[i]))
			return &replication->stream_slots[i];
		if (!replication->stream_slots[i].stream && i < empty)
			empty = i;
	}
	/* Wait if there is no spare stream or no empty slot. If all slots are taken, one of them
	 * has no copy, and becomes free when its held replies have left.
	 */
	if (empty == replication->stream_slot_max ||
	    !__atomic_load_n(&replication->spare_stream, __ATOMIC_ACQUIRE)) {
		__atomic_store_n(&replication->wants_spare, 1, __ATOMIC_RELAXED);
		return NULL;
	}
	__atomic_store_n(&replication->wants_spare, 0, __ATOMIC_RELAXED);
	stream_slot = &replication->stream_slots[empty];
	assert(!stream_slot->stream && replication->spare_held);
	replication->stream_slot_count = RTE_MAX(replication->stream_slot_count, empty + 1);
	stream_slot->stream = replication->spare_stream;
	stream_slot->held = replication->spare_held;
	replication_stream_set_pool(stream_slot->stream, &replication->pool);
	replication->spare_held = NULL;
	__atomic_store_n(&replication->spare_stream, NULL, __ATOMIC_RELEASE);
	return stream_slot;
}

/* Hands an unused slot's stream to the housekeeping thread to be freed. Does nothing while that
 * thread has not freed the previous one.
 */
static void retire(struct replication *replication, struct stream_slot *stream_slot)
{
	assert(is_free(stream_slot));
	if (__atomic_load_n(&replication->retired_stream, __ATOMIC_ACQUIRE))
		return;
	reply_hold_fit(stream_slot->held, &replication->pool, 0);
	replication->retired_held = stream_slot->held;
	__atomic_store_n(&replication->retired_stream, stream_slot->stream, __ATOMIC_RELEASE);
	replication->streams_retired++;
	stream_slot->stream = NULL;
	stream_slot->held = NULL;
	while (replication->stream_slot_count > 0 &&
	       !replication->stream_slots[replication->stream_slot_count - 1].stream)
		replication->stream_slot_count--;
}

/* Bytes of the largest COPY that both nodes take, also when it is sealed. */
static uint32_t copy_size_max(const struct core *core, const struct route_peer *peer)
{
	uint32_t size = core->shared->datagram_size_max;

	if (peer->datagram_size_max != 0)
		size = RTE_MIN(size, peer->datagram_size_max);
	return size + WIRE_FORWARD_SIZE - (peer->is_sealed ? PEER_SEAL_COPY_GROWTH : 0);
}

static struct stream_slot *find_stream_slot(const struct core *core,
					    const struct stream_slot *wanted)
{
	struct replication *replication = core->replication;
	struct stream_slot *stream_slot;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		if (leads_to(&replication->stream_slots[i], wanted))
			return &replication->stream_slots[i];
	}
	stream_slot = find_place(replication);
	if (!stream_slot)
		return NULL;
	/* The control thread may be reading this, for the copy that had this slot before. */
	__atomic_store_n(&stream_slot->answered_ms, 0, __ATOMIC_RELAXED);
	memset((char *)stream_slot + offsetof(struct stream_slot, instance), 0,
	       sizeof(*stream_slot) - offsetof(struct stream_slot, instance));
	stream_slot->instance = wanted->instance;
	stream_slot->port = wanted->port;
	stream_slot->stream_id = ++replication->streams_begun;
	replication_stream_set_shard(stream_slot->stream, core->shard);
	replication_stream_begin(stream_slot->stream, stream_slot->stream_id,
				 copy_size_max(core, wanted->peer));
	return stream_slot;
}

/* Returns the routes' entry for the stream's receiver, or NULL while the routes lack that node. */
static const struct route_peer *peer_of(struct core *core, struct stream_slot *stream_slot)
{
	const struct route_table *route = core->route;

	if (likely(stream_slot->peer_serial == route->serial && stream_slot->peer))
		return stream_slot->peer;
	stream_slot->peer = route_find_peer(route, stream_slot->instance.ipv4,
					    stream_slot->instance.token, ROUTE_OUT);
	stream_slot->peer_serial = route->serial;
	return stream_slot->peer;
}

/* ---- copies ---- */

static void slow_writers(struct replication *replication, struct copy_out *out, bool slows)
{
	replication->slowing_count -= out->feed.slows_writers;
	replication->slowing_count += slows;
	out->feed.slows_writers = slows;
}

void replication_send_need(struct core *core, struct copy_out *out)
{
	struct replication *replication = core->replication;

	assert(is_open(out) && !out->is_needed);
	replication->stream_slots[out->stream_slot].needed++;
	__atomic_store_n(&replication->writable_until_ms, 0, __ATOMIC_RELEASE);
	__atomic_store_n(&replication->leased_until_ms, 0, __ATOMIC_RELEASE);
	__atomic_store_n(&replication->told[out->feed.name.partition], 0, __ATOMIC_RELEASE);
	out->is_needed = out->feed.is_needed = true;
	slow_writers(replication, out, false);
	out->needed_turn = replication->turn;
	out->marked_version = partition_version(out->feed.partition);
	out->marked_turn = replication->turn;
	replication_feed_check(&out->feed);
}

bool replication_send_open(struct core *core, struct partition *partition,
			   struct partition_command *command)
{
	struct replication *replication = core->replication;
	struct copy_outs *outs = &replication->out[command->partition];
	struct copy_out *out = &outs->slots[command->slot];
	const struct copy_name name = { command->copy, (uint16_t)command->partition };
	bool is_resumed = command->kind == PARTITION_COPY_ON;
	struct stream_slot wanted = { 0 };
	struct stream_slot *stream_slot;

	command->is_ok = false;
	if (is_open(out) || partition_is_importing(partition) != is_resumed ||
	    partition_export_of(partition) || !find_other(core, command, &wanted))
		return true;
	stream_slot = find_stream_slot(core, &wanted);
	if (!stream_slot)
		return false;
	command->is_ok = true;
	*out = (struct copy_out){ .stream_slot = STREAM_SLOT_NONE,
				  .status = { .copy = command->copy } };
	__atomic_store_n(&out->stream_slot, (uint16_t)(stream_slot - replication->stream_slots),
			 __ATOMIC_RELEASE);
	outs->slot_end = RTE_MAX(outs->slot_end, command->slot + 1);
	replication->has_new[command->partition / 64] |= UINT64_C(1) << command->partition % 64;
	replication->open_count++;
	stream_slot->copies++;
	replication_feed_open(&out->feed, partition, stream_slot->stream, name, &replication->turn,
			      &replication->changes);
	if (is_resumed) {
		replication_send_need(core, out);
	} else {
		replication_feed_begin_sync(&out->feed, replication->settings.backlog_max);
		slow_writers(replication, out, command->slows_writers);
		out->queried_next = query_list_first(replication->queried, command->partition);
		answer_log_confirm(
			replication_apply_answers(replication->apply, command->partition),
			core->steady_ms);
	}
	set_state(replication, out, is_resumed ? COPY_WHOLE : COPY_SENDING);
	return true;
}

/* Pauses expiry and background eviction in the partition if one of its streams is nearly full, and
 * resumes them otherwise.
 */
static void update_rest(struct core *core, uint32_t partition)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];
	bool is_tight = false;

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++)
		is_tight |= is_open(out) && replication->stream_slots[out->stream_slot].is_tight;
	partition_rest(shard_partition(core->shard, partition), is_tight);
}

void replication_send_end(struct core *core, struct copy_out *out)
{
	struct replication *replication = core->replication;
	uint32_t partition = out->feed.name.partition;
	struct copy_outs *outs = &replication->out[partition];
	struct stream_slot *stream_slot;

	if (!is_open(out))
		return;
	stream_slot = &replication->stream_slots[out->stream_slot];
	assert(stream_slot->copies > 0 && replication->open_count > 0);
	replication_feed_close(&out->feed);
	stream_slot->refused -= out->is_needed && copy_state_is_broken(out->status.state);
	stream_slot->needed -= out->is_needed;
	/* Resetting an unused stream gives its borrowed memory back. */
	if (--stream_slot->copies == 0)
		replication_stream_begin(stream_slot->stream, stream_slot->stream_id, 0);
	stream_slot->is_changed = true;
	stream_slot->ended_ms = core->now_ms;
	replication->open_count--;
	out->is_needed = false;
	slow_writers(replication, out, false);
	out->stream_slot = STREAM_SLOT_NONE;
	set_state(replication, out, COPY_NONE);
	while (outs->slot_end > 0 && !is_open(&outs->slots[outs->slot_end - 1]))
		outs->slot_end--;
	update_rest(core, partition);
	replication_send_renew(core, partition);
}

static uint64_t lease_end_ms(const struct replication *replication,
			     const struct stream_slot *stream_slot)
{
	return replication_stream_stats(stream_slot->stream)->acked_sent_ms +
	       replication->settings.lease_ms;
}

static bool is_stream_slot_leased(const struct core *core, const struct stream_slot *stream_slot)
{
	return core->now_ms < lease_end_ms(core->replication, stream_slot);
}

/* Returns whether this node has a lease from the backup 'out'. The stream's lease counts only once
 * the turn in which the copy became a backup is acknowledged.
 */
bool replication_send_is_leased(const struct core *core, const struct copy_out *out)
{
	const struct stream_slot *stream_slot = &core->replication->stream_slots[out->stream_slot];

	return out->status.state == COPY_WHOLE && is_stream_slot_leased(core, stream_slot) &&
	       replication_stream_done(stream_slot->stream) >= out->needed_turn;
}

enum wire_status replication_send_judge_lease(const struct core *core, uint32_t partition)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];
	enum wire_status status = WIRE_OK;

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		uint64_t acked_ms;

		if (!out->is_needed || likely(is_stream_slot_leased(
					       core, &replication->stream_slots[out->stream_slot])))
			continue;
		acked_ms =
			replication_stream_stats(replication->stream_slots[out->stream_slot].stream)
				->acked_sent_ms;
		if (acked_ms != 0 && core->now_ms >= acked_ms + 2 * replication->settings.lease_ms)
			return WIRE_UNAVAILABLE;
		status = WIRE_RETRY;
	}
	return status;
}

bool replication_send_is_backed_up(const struct core *core, uint32_t partition)
{
	const struct copy_outs *outs = &core->replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (replication_feed_is_backed_up(&out->feed, 1))
			return true;
	}
	return false;
}

void replication_send_end_leases(struct core *core)
{
	struct replication *replication = core->replication;
	bool is_any_over = false;

	replication->leases_ms = core->now_ms;
	for (uint32_t i = 0; i < replication->stream_slot_count; i++)
		is_any_over |= replication->stream_slots[i].needed > 0 &&
			       !is_stream_slot_leased(core, &replication->stream_slots[i]);
	for (uint32_t p = 0; is_any_over && p < core->shared->partition_count; p++)
		__atomic_store_n(&replication->told[p], 0, __ATOMIC_RELEASE);
}

/* Advances the version that the replica is known to have, or ends a copy whose stream overflowed.
 * The mark is a version, and the worker's turn up to which the replica must acknowledge for it.
 */
static void renew_mark(struct replication *replication, struct copy_out *out)
{
	uint64_t done = replication_stream_done(replication->stream_slots[out->stream_slot].stream);
	uint64_t version;

	if (out->feed.is_broken && !copy_state_is_broken(out->status.state)) {
		out->marked_turn = replication->turn;
		break_off(replication, out, COPY_OVERFLOWED);
	}
	if (done < out->marked_turn)
		return;
	if (copy_state_is_broken(out->status.state)) {
		set_state(replication, out, COPY_REFUSED);
		return;
	}
	version = partition_version(out->feed.partition);
	if (done == UINT64_MAX)
		out->marked_version = version;
	copy_out_move_mark(out, version, replication->turn);
}

void replication_send_renew(struct core *core, uint32_t partition)
{
	struct replication *replication = core->replication;
	struct copy_outs *outs = &replication->out[partition];
	uint64_t told = UINT64_MAX;

	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (!out->is_needed)
			continue;
		renew_mark(replication, out);
		if (!replication_send_is_leased(core, out))
			told = 0;
		else if (replication->settings.answers_at_once)
			told = RTE_MIN(told, UINT64_MAX - 1);
		else /* No item has version 1, which stands for a partition without any write. */
			told = RTE_MIN(told, out->status.version_acked ?: 1);
	}
	__atomic_store_n(&replication->told[partition], told, __ATOMIC_RELEASE);
}

bool replication_send_may_be_full(const struct core *core, uint32_t partition)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->is_needed &&
		    (replication->stream_slots[out->stream_slot].flags & WIRE_COPIED_FULL))
			return true;
	}
	return replication->is_full;
}

bool replication_send_is_backup(const struct core *core, uint32_t partition, uint32_t ipv4)
{
	const struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];

	for (const struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->is_needed &&
		    replication->stream_slots[out->stream_slot].instance.ipv4 == ipv4)
			return true;
	}
	return false;
}

static enum wire_status answer_by_flags(uint8_t flags, bool adds_key)
{
	if (!(flags & WIRE_COPIED_FULL) || (!adds_key && (flags & WIRE_COPIED_NO_NEW_KEYS)))
		return WIRE_OK;
	return flags & WIRE_COPIED_FREEING ? WIRE_RETRY : WIRE_NO_SPACE;
}

enum wire_status replication_send_room(struct core *core, uint32_t partition, bool adds_key)
{
	struct replication *replication = core->replication;
	const struct copy_outs *outs = &replication->out[partition];
	enum wire_status room = WIRE_OK;

	/* Check this node's memory again, because a flush may have freed some in this turn. */
	if (replication->is_full)
		room = answer_by_flags(replication_apply_fullness(replication->apply), adds_key);
	for (const struct copy_out *out = outs->slots;
	     out < copy_outs_end(outs) && room != WIRE_NO_SPACE; out++) {
		const struct stream_slot *stream_slot =
			out->is_needed ? &replication->stream_slots[out->stream_slot] : NULL;
		enum wire_status answer =
			stream_slot ? answer_by_flags(stream_slot->flags, adds_key) : WIRE_OK;

		if (answer == WIRE_NO_SPACE && shard_hides_items(core->shard))
			answer = WIRE_RETRY;
		if (answer != WIRE_OK)
			room = answer;
		if (answer != WIRE_NO_SPACE)
			continue;
		core_count(&core->counters, COUNT_NO_SPACE_AT_BACKUP);
		__atomic_store_n(&replication->full_backup,
				 (uint64_t)stream_slot->instance.ipv4 << 16 | stream_slot->port,
				 __ATOMIC_RELAXED);
	}
	return room;
}

/* ---- answers ---- */

/* Returns the slot of the stream that a COPIED acknowledges, or NULL. */
static struct stream_slot *stream_slot_of(struct core *core, const struct packet_view *view)
{
	const struct route_peer *peer =
		route_find_peer(core->route, view->source_ipv4, view->wire.token, ROUTE_IN);
	struct replication *replication = core->replication;

	for (uint32_t i = 0; peer && i < replication->stream_slot_count; i++) {
		struct stream_slot *stream_slot = &replication->stream_slots[i];

		if (stream_slot->copies > 0 && stream_slot->instance.token == peer->token_out &&
		    stream_slot->port == view->source_port)
			return stream_slot;
	}
	return NULL;
}

static void note_refusals(struct core *core, const struct wire_copied *copied)
{
	struct replication *replication = core->replication;

	for (uint32_t i = 0; i < copied->refusal_count; i++) {
		const struct wire_refusal *refusal = &copied->refusals[i];

		if (refusal->partition >= core->shared->partition_count ||
		    core->shared->worker_of[refusal->partition] != core->index)
			continue;
		for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
			struct copy_out *out = &replication->out[refusal->partition].slots[slot];

			if (out->status.copy != refusal->copy)
				continue;
			if (!copy_state_is_broken(out->status.state))
				__atomic_store_n(&out->status.refusal, refusal->reason,
						 __ATOMIC_RELAXED);
			break_off(replication, out, COPY_REFUSED);
		}
	}
}

/* Recomputes 'writable_until_ms' and 'leased_until_ms' after an acknowledgement. */
static void renew_writable(struct replication *replication)
{
	uint64_t until_ms = UINT64_MAX;
	bool is_full = false;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		const struct stream_slot *stream_slot = &replication->stream_slots[i];

		if (stream_slot->needed == 0)
			continue;
		is_full |= stream_slot->flags & WIRE_COPIED_FULL;
		until_ms = RTE_MIN(until_ms, lease_end_ms(replication, stream_slot));
	}
	__atomic_store_n(&replication->writable_until_ms, is_full ? 0 : until_ms, __ATOMIC_RELEASE);
	__atomic_store_n(&replication->leased_until_ms, until_ms, __ATOMIC_RELEASE);
}

/* Renews 'told' of the recently changed partitions, so that other workers can answer their reads. */
static void publish_changes(struct core *core)
{
	uint64_t *unpublished = core->replication->changes.unpublished;

	for (uint32_t word = 0; word * 64 < core->shared->partition_count; word++) {
		for (uint64_t bits = unpublished[word]; bits != 0; bits &= bits - 1) {
			const uint32_t p = word * 64 + (uint32_t)__builtin_ctzll(bits);

			replication_send_renew(core, p);
			if (core->replication->told[p] >=
			    partition_version(shard_partition(core->shard, p)))
				unpublished[word] &= ~(bits & -bits);
		}
	}
}

void replication_send_acknowledge(struct core *core, struct rte_mbuf *mbuf,
				  const struct packet_view *view)
{
	struct stream_slot *stream_slot = core->replication ? stream_slot_of(core, view) : NULL;
	struct wire_copied copied;

	if (!stream_slot) {
		core_drop(core, mbuf, DROP_COPY_FOREIGN);
		return;
	}
	if (!wire_copied_read(view->payload + WIRE_HEADER_SIZE,
			      view->payload_size - WIRE_HEADER_SIZE, &copied)) {
		core_drop(core, mbuf, DROP_COPY_BAD);
		return;
	}
	if (copied.stream == stream_slot->stream_id) {
		/* Refusals come first, so that the writes of a refused copy never count as
		 * acknowledged.
		 */
		note_refusals(core, &copied);
		replication_stream_acknowledge(stream_slot->stream, copied.number, copied.flags,
					       core->now_ms);
		__atomic_store_n(&stream_slot->answered_ms,
				 replication_stream_stats(stream_slot->stream)->answered_ms,
				 __ATOMIC_RELAXED);
		stream_slot->flags = copied.flags;
		renew_writable(core->replication);
		if (core->now_ms <
		    __atomic_load_n(&core->replication->publishes_until_ms, __ATOMIC_RELAXED))
			publish_changes(core);
		if ((copied.flags & WIRE_COPIED_CROWDED) && core->has_backups)
			shard_ask_to_evict(core->shard);
	}
	rte_pktmbuf_free(mbuf);
}

/* ---- queried writes ---- */

void replication_send_queried(const struct core *core, struct copy_out *out,
			      const struct queried_write *write)
{
	uint8_t value[WIRE_COPY_RECALLED_SIZE];

	if (!out->feed.partition || write->until_ms <= core->steady_ms)
		return;
	wire_put_u64(value, write->token);
	wire_put_u32(value + 8, write->session_id);
	wire_put_u32(value + 12, write->sequence);
	wire_put_u32(value + 16,
		     (uint32_t)RTE_MIN(write->until_ms - core->steady_ms, (uint64_t)QUERY_LIST_MS));
	replication_feed_tell(&out->feed,
			      &(struct wire_copy_record){ .kind = WIRE_COPY_RECALLED,
							  .value = value,
							  .value_size = sizeof(value) });
}

/* Sends a new copy some of the writes that outcome queries had barred before it was opened. Returns
 * true when all have been sent.
 */
static bool pass_on_queried(const struct core *core, struct copy_out *out)
{
	for (uint32_t i = 0; i < PASSED_ON_MAX && replication_feed_has_room(&out->feed); i++) {
		const struct queried_write *write =
			query_list_next(core->replication->queried, &out->queried_next);

		if (!write)
			break;
		replication_send_queried(core, out, write);
	}
	return out->queried_next == 0;
}

/* ---- each turn ---- */

static void send_check(const struct core *core, struct copy_out *out)
{
	replication_feed_check(&out->feed);
	out->is_checked = true;
	out->checked_turn = core->replication->turn;
	out->checked_ms = core->now_ms;
}

void replication_send_synced(struct core *core, struct copy_out *out,
			     struct partition_command *command)
{
	command->is_ok = out->feed.partition && !out->feed.is_broken &&
			 replication_feed_has_drained(&out->feed) && pass_on_queried(core, out);
	command->is_done = out->feed.missed == 0;
	if (command->is_ok && command->is_done) {
		replication_feed_end_sync(&out->feed);
		send_check(core, out);
	} else if (command->is_ok) {
		slow_writers(core->replication, out, command->slows_writers);
		replication_feed_sync_again(&out->feed);
	}
}

/* Advances the state of a copy that no reply waits for yet. It becomes whole when the receiver has
 * acknowledged the CHECK record that ends the full sync.
 */
static void look_at_new(struct core *core, struct copy_out *out)
{
	struct replication *replication = core->replication;

	if (core->has_backups && !out->is_checked)
		shard_note_arrival(core->shard);
	if (!out->is_checked)
		pass_on_queried(core, out);
	if (out->feed.is_broken)
		break_off(replication, out, COPY_REFUSED);
	else if (out->status.state == COPY_SENDING && out->is_checked &&
		 replication_stream_done(replication->stream_slots[out->stream_slot].stream) >=
			 out->checked_turn)
		set_state(replication, out, COPY_WHOLE);
}

/* Returns this worker's next partition after 'partition', wrapping around at the end. */
static uint32_t step(const struct core *core, uint32_t partition)
{
	uint32_t next = partition + core->shared->worker_count;

	return next < core->shared->partition_count ? next : core->index;
}

/* Returns whether there is a copy that no reply waits for. */
static bool has_new(const struct replication *replication)
{
	uint32_t needed = 0;

	for (uint32_t i = 0; i < replication->stream_slot_count; i++)
		needed += replication->stream_slots[i].needed;
	return replication->open_count > needed;
}

/* Returns the next partition, in rotation, that may have a copy for which no reply waits yet, or
 * PARTITION_COUNT_MAX if there is none.
 */
static uint32_t find_new(const struct replication *replication)
{
	uint32_t from = replication->new_next;

	for (uint32_t i = 0; i <= RTE_DIM(replication->has_new); i++) {
		uint64_t bits = replication->has_new[from / 64] >> from % 64;

		if (bits)
			return from + (uint32_t)__builtin_ctzll(bits);
		from = (from / 64 + 1) * 64 % PARTITION_COUNT_MAX;
	}
	return PARTITION_COUNT_MAX;
}

void replication_send_look_at_new(struct core *core)
{
	struct replication *replication = core->replication;
	uint32_t partition;

	if (likely(!has_new(replication)))
		return;
	while ((partition = find_new(replication)) < PARTITION_COUNT_MAX) {
		struct copy_outs *outs = &replication->out[partition];

		replication->new_next = step(core, partition);
		for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
			if (!is_open(out) || out->is_needed ||
			    copy_state_is_broken(out->status.state))
				continue;
			look_at_new(core, out);
			return;
		}
		replication->has_new[partition / 64] &= ~(UINT64_C(1) << partition % 64);
	}
}

static void check_next(struct core *core)
{
	struct replication *replication = core->replication;
	struct copy_outs *outs = &replication->out[replication->check_next];

	replication->check_next = step(core, replication->check_next);
	for (struct copy_out *out = outs->slots; out < copy_outs_end(outs); out++) {
		if (out->status.state != COPY_WHOLE || core->now_ms < out->checked_ms + CHECK_MS ||
		    replication->stream_slots[out->stream_slot].is_tight)
			continue;
		out->checked_ms = core->now_ms;
		replication_feed_check(&out->feed);
	}
}

static void rest_all(struct core *core, struct stream_slot *stream_slot, bool is_tight)
{
	stream_slot->is_tight = is_tight;
	for (uint32_t p = core->index; p < core->shared->partition_count;
	     p += core->shared->worker_count)
		update_rest(core, p);
}

uint32_t replication_send_idle_ms(const struct core *core)
{
	return core->replication->settings.lease_ms / IDLE_SHARE;
}

/* Asks for an early trial of the network path if the stream's acknowledgement is overdue, and for
 * a test of its flow if that lasts.
 */
static void note_stall(struct core *core, struct stream_slot *stream_slot)
{
	const struct route_peer *peer;
	struct peer_flow flow;

	if (replication_stream_stats(stream_slot->stream)->underway == 0 ||
	    core->now_ms < replication_stream_repeat_ms(stream_slot->stream))
		return;
	peer = peer_of(core, stream_slot);
	if (!peer || !peer->link)
		return;
	peer_path_note_stall(&peer->link->path);
	if (stream_slot->overdue_ms <= stream_slot->answered_ms)
		stream_slot->overdue_ms = core->now_ms;
	if (core->now_ms < stream_slot->overdue_ms + PEER_STALL_MS)
		return;
	flow = (struct peer_flow){ (uint16_t)core->index,
				   (uint16_t)(stream_slot->port - peer->link->port) };
	peer_flow_report(&peer->link->flow_test, flow);
	if (stream_slot_holds_replies(stream_slot))
		peer_link_note_stall(peer->link, flow);
}

static void tick_stream_slot(struct core *core, struct stream_slot *stream_slot)
{
	uint32_t idle_ms = replication_send_idle_ms(core);
	uint32_t eighths =
		stream_slot->copies > stream_slot->needed ? TIGHT_EIGHTHS_NEW : TIGHT_EIGHTHS;
	bool is_tight = replication_stream_room(stream_slot->stream) <
			replication_stream_room_max(stream_slot->stream) / 8 * eighths;

	replication_stream_set_awaited(stream_slot->stream, stream_slot->needed > 0);
	replication_stream_limit_flight(
		stream_slot->stream,
		peer_room_share(core->replication->port_room, core->route,
				replication_stream_round_trip_ms(stream_slot->stream)));
	note_stall(core, stream_slot);
	replication_stream_tick(stream_slot->stream, core->now_ms);
	if (core->now_ms >=
	    replication_send_beat_after(replication_stream_stats(stream_slot->stream)->sent_ms,
					idle_ms))
		replication_stream_ask(stream_slot->stream, core->replication->turn);
	if (is_tight != stream_slot->is_tight)
		rest_all(core, stream_slot, is_tight);
}

static void look_at_workers(struct core *core)
{
	struct replication *replication = core->replication;
	const struct core_shared *shared = core->shared;
	uint64_t beats[WORKER_COUNT_MAX];

	if (core->now_ms < replication->all_turned_ms + replication->settings.lease_ms / LOOK_SHARE)
		return;
	for (uint32_t i = 0; i < shared->worker_count; i++) {
		beats[i] = core_counter_read(&shared->cores[i]->counters, COUNT_HEARTBEATS);
		if (i != core->index && beats[i] == replication->beats[i])
			return;
	}
	memcpy(replication->beats, beats, shared->worker_count * sizeof(*beats));
	replication->all_turned_ms = core->now_ms;
}

/* Returns whether another worker has stalled, so that this one must stop sending to backups. The
 * stalled one may hold frames of any partition, and backups take over only after a silence.
 */
static bool waits_for_worker(const struct core *core)
{
	const struct replication *replication = core->replication;

	return core->now_ms >=
	       replication->all_turned_ms + replication->settings.lease_ms / STALL_SHARE;
}

void replication_send_tick(struct core *core)
{
	struct replication *replication = core->replication;
	const uint64_t own_count = core->shared->partition_count / core->shared->worker_count + 1;
	uint64_t answered_ms = UINT64_MAX;

	look_at_workers(core);
	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		struct stream_slot *stream_slot = &replication->stream_slots[i];

		if (stream_slot->copies > 0)
			tick_stream_slot(core, stream_slot);
		else if (is_free(stream_slot) &&
			 core->now_ms >= stream_slot->ended_ms + STREAM_SLOT_UNUSED_MS)
			retire(replication, stream_slot);
		if (stream_slot->needed > 0)
			answered_ms = stream_slot->refused > 0
					      ? 0
					      : RTE_MIN(answered_ms, stream_slot->answered_ms);
	}
	__atomic_store_n(&replication->all_answered_ms, answered_ms, __ATOMIC_RELAXED);
	/* Both loops pass one partition for each elapsed millisecond, including time asleep. */
	for (uint64_t i = RTE_MIN(core->now_ms - replication->ticked_ms, own_count); i > 0; i--) {
		replication_send_renew(core, replication->renew_next);
		replication->renew_next = step(core, replication->renew_next);
	}
	replication->ticked_ms = core->now_ms;
	if (core->now_ms < replication_send_beat_after(replication->checked_ms, CHECK_GROUP_MS))
		return;
	for (uint64_t i = RTE_MIN(core->now_ms - replication->checked_ms, own_count); i > 0; i--)
		check_next(core);
	replication->checked_ms = core->now_ms;
}

/* ---- datagrams ---- */

/* Sends the stream's pending datagrams to 'peer'. Each is copied, because the driver frees what it
 * has sent. One that finds no buffer counts as lost, and is repeated later.
 */
static void transmit(struct core *core, struct stream_slot *stream_slot,
		     const struct route_peer *peer)
{
	struct peer_address address = { .ipv4 = stream_slot->instance.ipv4,
					.port = stream_slot->port };
	const uint8_t *payload;
	uint32_t size;

	if (peer_resolve(core, peer, replication_queue(core), &address) != NEXT_HOP_KNOWN)
		return;
	replication_stream_set_item_shift(stream_slot->stream, core->item_shift_ms);
	while (replication_may_send(core) &&
	       (payload = replication_stream_next(stream_slot->stream, core->now_ms, &size))) {
		struct rte_mbuf *mbuf =
			core_allocate_datagram(core->shared, PACKET_HEADERS_SIZE + size);
		const struct item *part = replication_stream_sent_part(stream_slot->stream);

		if (unlikely(!mbuf)) {
			core_count(&core->counters, COUNT_PACKET_BUFFERS_FULL);
			continue;
		}
		memcpy(rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD), payload,
		       part ? size - LARGE_PART_SIZE : size);
		core_mail(mbuf)->queue = replication_queue(core);
		core_count(&core->counters, COUNT_COPIES_SENT);
		if (part)
			peer_send_part(core, mbuf, &address, peer->keys, part);
		else
			peer_send(core, mbuf, &address, WIRE_COPY, size);
	}
}

void replication_send_transmit(struct core *core)
{
	struct replication *replication = core->replication;

	if (unlikely(waits_for_worker(core)))
		return;
	for (uint32_t i = 0; i < replication->stream_slot_count; i++) {
		struct stream_slot *stream_slot = &replication->stream_slots[i];
		const struct route_peer *peer;

		if (stream_slot->copies == 0 || !replication_stream_has_more(stream_slot->stream) ||
		    !replication_may_send(core))
			continue;
		peer = peer_of(core, stream_slot);
		if (peer)
			transmit(core, stream_slot, peer);
	}
}
