/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's items as records of a snapshot, read beside the worker that serves them. */
#ifndef STORAGE_SNAPSHOT_SCAN_H
#define STORAGE_SNAPSHOT_SCAN_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/partition.h"
#include "storage/base/reader.h"
#include "storage/shard.h"
#include "storage/snapshot/snapshot_reader.h"

/* The record of the largest item that is not stored in parts. */
#define SNAPSHOT_SMALL_SIZE_MAX (SNAPSHOT_RECORD_HEAD_MAX + KEY_SIZE_MAX + VALUE_SIZE_MAX)

struct snapshot_key {
	uint8_t bytes[KEY_SIZE_MAX];
	uint8_t size;
};

/* Each key has one state of the time of the scan: that of the moment when its slot was passed. A key that was there all the time is found. Without writes
 * the scan is exact.
 *
 * Thread safety: one thread, a registered reader that is offline between calls; the owner of the partition writes meanwhile.
 */
struct snapshot_scan {
	const struct shard *shard;
	const struct partition *partition;
	struct reader *reader;
	struct partition_scan slots;
	uint32_t prefetched_end; /* The items of the slots before this one are prefetched. */
	/* The partition had this version when the scan began. */
	uint64_t begun_version;
	uint64_t items;  /* records so far */
	uint64_t missed; /* large values that lack a part, so that no client can read them either */
	/* The scan has found the large value of this key, and snapshot_scan_large() must read it. */
	bool has_large;
	struct snapshot_key large;
};

void snapshot_scan_open(struct snapshot_scan *scan, const struct shard *shard,
			const struct partition *partition, struct reader *reader);

/* Writes records into 'bytes', at least SNAPSHOT_SMALL_SIZE_MAX, until 'room' is used up, about, or a large value was found. Returns the bytes written; adds
 * to '*count' how many records. Items that are expired at 'now_ms' are left out.
 */
size_t snapshot_scan_next(struct snapshot_scan *scan, uint64_t now_ms, uint8_t *bytes, size_t room,
			  uint32_t *count);

/* Writes the record of an item that is not stored in parts, and returns the record's size. */
size_t snapshot_scan_write_small(uint8_t *bytes, const struct item *item);

static inline bool snapshot_scan_is_done(const struct snapshot_scan *scan)
{
	return partition_scan_is_done(&scan->slots) && !scan->has_large;
}

/* Writes the record of the large value, behind 'offset' bytes of 'buffer', and leaves 8 bytes of room behind it. Returns its size; 0: the key is gone
 * meanwhile, or 'missed' grew. -ENOMEM; -EAGAIN: it was replaced during each of many attempts, and the snapshot must fail rather than
 * lack it.
 */
int64_t snapshot_scan_large(struct snapshot_scan *scan, uint64_t now_ms, size_t offset,
			    struct snapshot_buffer *buffer);

#endif
