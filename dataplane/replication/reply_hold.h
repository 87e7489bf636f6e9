/* SPDX-License-Identifier: BSD-3-Clause */
/* Finished replies that wait until other nodes have what they tell, in the order in which they were finished. */
#ifndef DATAPLANE_REPLICATION_REPLY_HOLD_H
#define DATAPLANE_REPLICATION_REPLY_HOLD_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/replay_window.h"

/* They are copied into a ring of bytes, so that the buffers that they came in can receive the answers that they wait for. Any of them may leave first.
 *
 * Thread safety: one thread.
 */
struct reply_hold;

/* A reply tells of several partitions. */
#define HELD_SEVERAL UINT16_MAX

struct held_reply {
	uint64_t turn;  /* it goes when all up to this turn is done ... */
	uint64_t lanes; /* ... in these lanes, a bit each */
	uint64_t since_ms;
	uint64_t token; /* of the session that asked, and its number */
	uint32_t session_id;
	uint16_t partition;
	uint16_t size;       /* bytes of the frame */
	uint16_t replies_at; /* where its operations begin */
	uint16_t local_port; /* see request_local.h */
	struct replay_ticket ticket;
	bool has_ticket; /* it answers a write, which is remembered when the reply goes */
	bool is_local;
	bool is_offloaded; /* the port fills its checksums */
	uint8_t queue;
	uint8_t frame[];
};

/* 'size' is a power of two. NULL: no memory. */
struct reply_hold *reply_hold_create(uint32_t size);
/* Accepts NULL. */
void reply_hold_destroy(struct reply_hold *hold);

/* Bytes of frames that are sure to find room, if each has 'frame_size' at most. */
bool reply_hold_has_room(const struct reply_hold *hold, uint32_t count, uint32_t frame_size);

/* A new entry, last in the order, to be filled: all is 0 but 'size'. NULL: no room. */
struct held_reply *reply_hold_add(struct reply_hold *hold, uint32_t frame_size);

/* The oldest; NULL: there is none. */
struct held_reply *reply_hold_first(struct reply_hold *hold);
/* The one behind 'held'; NULL: there is none. */
struct held_reply *reply_hold_next(struct reply_hold *hold, const struct held_reply *held);

void reply_hold_remove(struct reply_hold *hold, struct held_reply *held);

uint32_t reply_hold_count(const struct reply_hold *hold);

#endif
