/* SPDX-License-Identifier: BSD-3-Clause */
/* Queues finished replies until the backups have acknowledged the writes that they reveal. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H
#define DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_block_queue.h"
#include "dataplane/session/replay_window.h"
#include "dataplane/wire/wire_node_address.h"

/* This queue holds the replies that wait for one stream. Replies are copied into the queue, so that
 * their packet buffers are free to receive acknowledgements. Replies may be removed in any order.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
struct reply_hold {
	struct block_queue queue;
	uint32_t count;
};

/* A held reply has this as its 'partition' if it concerns several partitions. */
#define HELD_SEVERAL UINT16_MAX

/* A held reply's mask of awaited streams has so many bits, and stream i has bit i modulo this
 * number. Sharing a bit is safe: at worst a reply about several partitions waits longer.
 */
#define HELD_STREAM_BITS 64u

struct held_reply {
	struct queued queued;
	/* The reply leaves when its streams have all records up to this turn acknowledged. */
	uint64_t turn;
	/* This mask has bit i % HELD_STREAM_BITS set if the reply waits for stream i. */
	uint64_t streams;
	uint64_t since_ms;
	/* The token and the id name the session that asked. */
	uint64_t token;
	uint32_t session_id;
	uint16_t partition;
	/* The reply's frame has so many bytes. */
	uint16_t size;
	/* The replies of the operations begin at this offset in the frame. */
	uint16_t replies_at;
	/* If the request came from this node's own proxy, this port says which: see
	 * request_local.h.
	 */
	uint16_t local_port;
	struct dedup_slot dedup_slot;
	/* The reply answers a write, so the replay window remembers it when it leaves. */
	bool has_dedup_slot;
	bool is_local;
	/* The network card computes the checksums of the reply's frame. */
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
/* Frees the queue and the replies in it. Accepts NULL. */
void reply_hold_destroy(struct reply_hold *hold);

/* Resizes the queue to four times the memory in use, up to about 'size_max' bytes, by borrowing
 * blocks from 'pool' or giving them back.
 */
void reply_hold_fit(struct reply_hold *hold, struct block_pool *pool, uint64_t size_max);

/* Returns the most bytes that a reply of 'frame_size' bytes takes in the queue. */
static inline uint32_t reply_hold_entry_size(uint32_t frame_size)
{
	return (uint32_t)sizeof(struct held_reply) + frame_size + 7;
}

/* Returns whether entries of so many bytes together are sure to find room. */
static inline bool reply_hold_has_room(const struct reply_hold *hold, uint32_t size)
{
	return block_queue_room(&hold->queue) >= size;
}

/* Grows the queue to a capacity of 'size' bytes if less than that is free, as far as 'pool' allows.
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

/* Returns the oldest held reply, or NULL if there is none. */
static inline struct held_reply *reply_hold_first(const struct reply_hold *hold)
{
	return (struct held_reply *)hold->queue.first;
}

/* Returns the next reply after 'held' that still waits, or NULL if there is none. */
static inline struct held_reply *reply_hold_next(struct held_reply *held)
{
	do
		held = (struct held_reply *)held->queued.next;
	while (held && held->has_left);
	return held;
}

void reply_hold_remove(struct reply_hold *hold, struct held_reply *held);

#endif
