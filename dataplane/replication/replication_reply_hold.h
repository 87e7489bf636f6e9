/* SPDX-License-Identifier: BSD-3-Clause */
/* Queues finished replies until the backups have acknowledged the writes that they reveal. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H
#define DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_block_queue.h"
#include "dataplane/session/replay_window.h"
#include "dataplane/wire/wire_node_address.h"

/* Replies are copied into the queue, so that their packet buffers are free to receive
 * acknowledgements. Replies may be removed in any order.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
struct reply_hold {
	struct block_queue queue;
	uint32_t count;
};

/* This stands for the partition of a reply that concerns several. */
#define HELD_SEVERAL UINT16_MAX

/* Stream i has bit i modulo this number. A reply about several partitions waits for all streams
 * that share a bit, which is safe. A reply about one partition waits only for the streams of that
 * partition.
 */
#define HELD_STREAM_BITS 64u

struct held_reply {
	struct queued queued;
	/* The reply leaves when its streams have all records up to this turn acknowledged. */
	uint64_t turn;
	/* It waits for the streams that have these bits. */
	uint64_t streams;
	uint64_t since_ms;
	/* The token and the id name the session that asked. */
	uint64_t token;
	uint32_t session_id;
	uint16_t partition;
	/* The frame has so many bytes. */
	uint16_t size;
	/* The replies of the operations begin at this offset in the frame. */
	uint16_t replies_at;
	/* This names the sender of a local request: see request_local.h. */
	uint16_t local_port;
	struct dedup_slot dedup_slot;
	/* The reply answers a write, so the replay window remembers it when it leaves. */
	bool has_dedup_slot;
	bool is_local;
	/* The port fills its checksums. */
	bool is_offloaded;
	bool has_left;
	uint8_t queue;
	/* On IPv6, so many bytes follow the replies in a FORWARD_REPLY. */
	uint8_t tail_size;
	/* On IPv6, this is the frame's destination. */
	uint8_t remote_ipv6[NODE_ADDRESS_IP_SIZE];
	uint8_t frame[];
};

/* Creates a queue with about 'size' bytes of its own. Returns NULL without memory. */
struct reply_hold *reply_hold_create(uint32_t size, uint32_t frame_size_max);
/* Accepts NULL. */
void reply_hold_destroy(struct reply_hold *hold);

/* Borrows what it may soon need, to have 'size_max' bytes at most, and gives the rest back. */
void reply_hold_fit(struct reply_hold *hold, struct block_pool *pool, uint64_t size_max);

/* Bytes that the entry of a frame takes at most. */
static inline uint32_t reply_hold_entry_size(uint32_t frame_size)
{
	return (uint32_t)sizeof(struct held_reply) + frame_size + 7;
}

/* Whether entries of so many bytes together are sure to find room. */
static inline bool reply_hold_has_room(const struct reply_hold *hold, uint32_t size)
{
	return block_queue_room(&hold->queue) >= size;
}

/* Borrows until an empty list would have room for entries of 'size' bytes, as far as the pool
 * allows.
 */
static inline void reply_hold_widen(struct reply_hold *hold, struct block_pool *pool, uint32_t size)
{
	if (!reply_hold_has_room(hold, size))
		block_queue_fit(&hold->queue, pool, size);
}

/* Appends an entry, which the caller fills except for 'queued', 'size' and 'has_left'. Returns NULL
 * if there is no room.
 */
struct held_reply *reply_hold_add(struct reply_hold *hold, uint32_t frame_size);

/* The oldest; NULL: there is none. */
static inline struct held_reply *reply_hold_first(const struct reply_hold *hold)
{
	return (struct held_reply *)hold->queue.first;
}

/* The one behind 'held'; NULL: there is none. */
static inline struct held_reply *reply_hold_next(struct held_reply *held)
{
	do
		held = (struct held_reply *)held->queued.next;
	while (held && held->has_left);
	return held;
}

void reply_hold_remove(struct reply_hold *hold, struct held_reply *held);

#endif
