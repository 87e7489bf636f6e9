/* SPDX-License-Identifier: BSD-3-Clause */
/* Who is told of each write to a partition: it sends them to the partition's copy on another node. */
#ifndef STORAGE_PARTITION_LISTENER_H
#define STORAGE_PARTITION_LISTENER_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/record.h"

/* What it is told is all that changes the partition, in the order in which it happens: whoever does the same to a copy (shard_copy.h) has the same
 * items. Moving an item in memory is no write, and neither is freeing what was flushed.
 *
 * Thread safety: called by the partition's owner core, within the write. It must not write to the shard.
 */
struct partition_listener {
	/* 'item' was published, in the place of 'old' unless that is NULL. */
	void (*put)(struct partition_listener *listener, const struct item *item,
		    const struct item *old);
	/* 'item' was removed by the write 'version'. The parts of a large value go with its manifest: of them nothing is told. */
	void (*removed)(struct partition_listener *listener, const struct item *item,
			uint64_t version);
	/* The partition or one of its databases was flushed, or will be. */
	void (*flushed)(struct partition_listener *listener, const struct record *flush);
	/* Parts 0..'count'-1 of the value 'id', which has no manifest, were removed by the write 'version'. */
	void (*parts_removed)(struct partition_listener *listener, uint64_t id, uint32_t count,
			      uint64_t version);
	/* 'item' was used for the first time. That is no write. False: there is no room to tell of it now. */
	bool (*used)(struct partition_listener *listener, const struct item *item);
	/* Whether parts of large values may be written now. */
	bool (*has_room)(const struct partition_listener *listener);
};

struct partition;

/* From now on 'listener' is told, or nobody (NULL). Returns who was told before (owner). */
struct partition_listener *partition_listen(struct partition *partition,
					    struct partition_listener *listener);

/* While a partition is tidying, its writes answer no request: items expire or are evicted, or a
 * delayed flush falls due. A listener may ask for that when it is told of a write (owner).
 */
void partition_set_tidying(struct partition *partition, bool is_tidying);
bool partition_is_tidying(const struct partition *partition);

/* False: the listener wants to be told again. */
bool partition_tell_used(struct partition *partition, const struct item *item);

/* For large_upload.c: parts that nobody can name were removed. */
void partition_tell_parts_removed(struct partition *partition, uint64_t id, uint32_t count,
				  uint64_t version);

#endif
