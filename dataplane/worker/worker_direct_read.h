/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads items for a TCP client without building a request and its reply.
 *
 * It reads only what a GET would be answered at once, by worker_read_rule.h. It never waits and
 * never refuses: the caller makes a request of every key that it has not read.
 *
 * Thread safety: any core. The items are valid until the end of its turn.
 */
#ifndef DATAPLANE_WORKER_WORKER_DIRECT_READ_H
#define DATAPLANE_WORKER_WORKER_DIRECT_READ_H

#include "dataplane/core/route_table.h"
#include "dataplane/worker/worker_key_walk.h"
#include "storage/shard.h"

struct core;

/* A direct read copies values of up to this many bytes. Longer ones are cheaper to send from their
 * parts.
 */
#define DIRECT_READ_SIZE_MAX 65536u

/* Adds a key to 'batch' without copying it. Returns false if the batch is full, or if this node
 * does not own the key.
 */
static inline bool direct_read_add(const struct route_table *route, const struct key_secret *secret,
				   struct shard_batch *batch, const uint8_t *key, uint32_t size,
				   uint32_t partition)
{
	if (batch->count == SHARD_BATCH_MAX || !route_is_own(route, partition))
		return false;
	batch->keys[batch->count++] = (struct key_ref){ .digest = key_digest(secret, key, size),
							.bytes = key,
							.size = (uint16_t)size,
							.partition = (uint16_t)partition };
	return true;
}

/* Looks the keys up, and returns how many of the first ones may be answered. The item of each of
 * those is NULL, or a string of at most DIRECT_READ_SIZE_MAX bytes without extended metadata.
 */
uint32_t direct_read(struct core *core, struct shard_batch *batch);

/* Copies the large value of the batch's key 'i' to 'to'. Returns false if it has just been
 * replaced.
 */
bool direct_read_parts(const struct core *core, const struct shard_batch *batch, uint32_t i,
		       uint8_t *to);

/* Counts the first 'count' keys as GETs that were answered. Returns how many were absent. */
uint32_t direct_read_count(struct core *core, const struct shard_batch *batch, uint32_t count);

#endif
