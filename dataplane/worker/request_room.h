/* SPDX-License-Identifier: BSD-3-Clause */
/* Whether a write gets memory while a store is full. Only what the write does to its item decides
 * that, and never its opcode.
 */
#ifndef DATAPLANE_WORKER_REQUEST_ROOM_H
#define DATAPLANE_WORKER_REQUEST_ROOM_H

#include "dataplane/core/core_state.h"
#include "storage/large_upload.h"

/* A write that makes a value longer, or adds a key, needs room on this node and on the partition's
 * backups. Any other write is made, with a loan if need be: see shard_loan.h. 'old' is the item
 * that the key has, or NULL.
 *
 * Thread safety: only the core's own thread uses this.
 */

struct item_shape {
	uint32_t value_size;
	/* The value and the extended metadata have this many bytes together. */
	uint32_t body_size;
	struct item_attributes attributes;
};

/* Allocates the item for a write that replaces 'old', which may be NULL. Returns NULL if there is
 * no room, and core->shortage then has the status for the reply.
 */
struct item *request_room_create(struct core *core, const struct key_ref *key,
				 const struct item *old, struct item_shape shape);
/* Stores one piece of an uploaded large value, if this node and the backups have room. */
enum status request_room_put_piece(struct core *core, const struct key_ref *key,
				   const struct item *old, const struct large_upload_name *name,
				   const struct large_piece *piece);

/* Stores a whole large value as parts and fills '*manifest', if this node and the backups have
 * room.
 */
enum status request_room_put_parts(struct core *core, const struct key_ref *key,
				   const struct item *old, const uint8_t *bytes, uint32_t size,
				   struct large_manifest *manifest);

#endif
