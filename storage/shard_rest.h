/* SPDX-License-Identifier: BSD-3-Clause */
/* When a shard's background work, and its housekeeping, can wait: for an owner that wants to sleep. */
#ifndef STORAGE_SHARD_REST_H
#define STORAGE_SHARD_REST_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/shard.h"

/* Items that expire are swept so often, at least, unless the sweep pauses. */
#define SHARD_REST_EXPIRY_MS 100u

/* What was seen of a shard. All zeros at first. Thread safety: the owner's, as all functions are. */
struct shard_rest {
	uint64_t told;    /* to the housekeeper */
	uint64_t settled; /* when background work last found nothing to do */
};

/* Whether shard_housekeeping() may have work that it has not been told of, or a grace period is needed. */
bool shard_rest_wants_housekeeping(struct shard_rest *rest, const struct shard *shard);

/* Whether background work is behind, and each slice gets on with it: the owner should not sleep at all. */
bool shard_rest_is_behind(const struct shard *shard);

/* When shard_background() is needed next, unless the shard or the node's free slabs change; UINT64_MAX: never. Runs some slices to find out,
 * and returns 'now_ms' if one of them did anything.
 */
uint64_t shard_rest_due_ms(struct shard_rest *rest, struct shard *shard, uint64_t now_ms);

#endif
