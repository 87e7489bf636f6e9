/* SPDX-License-Identifier: BSD-3-Clause */
/* Finished replies that wait until other nodes have what they tell, in the order in which they were finished. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H
#define DATAPLANE_REPLICATION_REPLICATION_REPLY_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_block_queue.h"
#include "dataplane/session/replay_window.h"
#include "dataplane/wire/wire_node_address.h"

/* They are copied, so that the buffers that they came in can receive the answers that they wait for. Any of them may leave first.
 *
 * Thread safety: one thread.
 */
struct reply_hold {
	struct block_queue queue;
	uint32_t count;
};

/* A reply tells of several partitions. */
#define HELD_SEVERAL UINT16_MAX

/* Stream i has bit i modulo this number. A reply about several partitions waits for all streams
 * that share a bit, which is safe. A reply about one partition waits only for the streams of that
 * partition.
 */
#define HELD_STREAM_BITS 64u

struct held_reply {
	struct queued queued;
	uint64_t turn;    /* it goes when all up to this turn is done ... */
	uint64_t streams; /* ... in the streams that have these bits */
	uint64_t since_ms;
	uint64_t token; /* of the session that asked, and its number */
	uint32_t session_id;
	uint16_t partition;
	uint16_t size;       /* bytes of the frame */
	uint16_t replies_at; /* where its operations begin */
	uint16_t local_port; /* see request_local.h */
	struct dedup_slot dedup_slot;
	bool has_dedup_slot; /* it answers a write, which is remembered when the reply goes */
	bool is_local;
	bool is_offloaded; /* the port fills its checksums */
	bool has_left;
	uint8_t queue;
	uint8_t tail_size;                         /* of a FORWARD_REPLY on IPv6 */
	uint8_t remote_ipv6[NODE_ADDRESS_IP_SIZE]; /* on IPv6: who is to get the frame */
	uint8_t frame[];
};

/* With about 'size' bytes of its own. NULL: no memory. */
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

/* Borrows until an empty list would have room for entries of 'size' bytes, as far as the pool allows. */
static inline void reply_hold_widen(struct reply_hold *hold, struct block_pool *pool, uint32_t size)
{
	if (!reply_hold_has_room(hold, size))
		block_queue_fit(&hold->queue, pool, size);
}

/* A new entry, last in the order, to be filled but for 'queued', 'size' and 'has_left'. NULL: no room. */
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
