/* SPDX-License-Identifier: BSD-3-Clause */
/* Slots in order, at the pace of copy_pace.h. */
#include "dataplane/replication/legacy/copy_walk.h"

#include "storage/slot_walk.h"

/* Slots that one turn walks over. */
#define WALK_SLOTS 64u
/* The walk does not fill the other node's queue: others ask that node, too. Nor the lane, where writes would wait behind it. */
#define WALK_UNDERWAY_MAX 8u

void copy_walk_begin(struct copy_stream *stream)
{
	const struct wire_copy_record flush = { .kind = WIRE_COPY_FLUSH,
						.version = partition_version(stream->partition),
						.expires_at_ms =
							partition_flush_at_ms(stream->partition) };

	stream->is_walked = true;
	partition_scan_open(stream->partition, &stream->walk);
	if (flush.expires_at_ms != 0)
		copy_stream_tell(stream, &flush);
}

static bool is_there(const struct copy_stream *stream, const struct item *item)
{
	return !(item_flags(item) & ITEM_TOMBSTONE) &&
	       item->version > partition_flushed(stream->partition);
}

/* Items that are sure to find room, however large they are. */
static uint32_t item_max(const struct copy_stream *stream)
{
	uint32_t count = copy_lane_room(stream->lane) / (2 * VALUE_SIZE_MAX);

	return count < SLOT_WALK_ITEMS ? count : SLOT_WALK_ITEMS;
}

static bool may_walk(const struct copy_stream *stream)
{
	return copy_stream_has_room(stream) && !copy_lane_is_backed_up(stream->lane) &&
	       copy_lane_stats(stream->lane)->underway < WALK_UNDERWAY_MAX;
}

uint64_t copy_walk_slots(struct copy_stream *stream, uint32_t slot_max, uint64_t *items)
{
	uint32_t first = stream->walk.next;
	uint64_t bytes = 0;

	while (!partition_scan_is_done(&stream->walk) && stream->walk.next - first < slot_max &&
	       may_walk(stream)) {
		const struct item *found[SLOT_WALK_ITEMS];
		uint32_t count = partition_scan_next(stream->partition, &stream->walk,
						     slot_max - (stream->walk.next - first), found,
						     item_max(stream));

		for (uint32_t i = 0; i < count; i++)
			__builtin_prefetch(found[i]);
		for (uint32_t i = 0; i < count; i++) {
			if (!is_there(stream, found[i]))
				continue;
			copy_stream_put_item(stream, found[i]);
			++*items;
			bytes += found[i]->key_size + item_value_size(found[i]);
		}
	}
	return bytes;
}

bool copy_walk_on(const struct core *core, struct copy_out *out)
{
	struct copy_pace *pace = &core->replication->pace;
	uint64_t items = out->status.items_sent;

	if (!copy_pace_allows(pace, out->walk_at_us, core_counters_asked(&core->counters),
			      core->now_ms))
		return false;
	copy_pace_charge(pace, &out->walk_at_us, copy_walk_slots(&out->stream, WALK_SLOTS, &items),
			 core->now_ms);
	__atomic_store_n(&out->status.items_sent, items, __ATOMIC_RELAXED);
	return partition_scan_is_done(&out->stream.walk);
}
