/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that are being read in parts: when one is replaced, its bytes stay until its readers have finished. */
#ifndef STORAGE_LARGE_READ_H
#define STORAGE_LARGE_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/large_value.h"

/* A worker notes each value of which it gives a part. When a write replaces or removes such a value, its parts leave the index and the
 * slots as always, so scans, digests and backups do not see them. But they are not retired yet: this table holds them, and gives their bytes
 * to whoever names the key and the version. A value of one item is copied instead.
 *
 * Readers do not say when they have finished, so a value is forgotten by time, or earlier when its place is needed and it looks finished.
 * A value that is still being read never makes room for another one: then readers could displace each other for ever. Forgetting is always
 * safe, since a reader then begins again with the present value.
 *
 * Thread safety: the owner core alone.
 */
struct large_reads;
struct large_read;

/* Values of one worker that are noted at a time. */
#define LARGE_READS_MAX 64u
/* A value is forgotten when nobody has asked for it for so long, and at the latest so long after it was replaced. */
#define LARGE_READ_IDLE_MS 1000u
#define LARGE_READ_KEPT_MS_MAX 30000u
/* A write that finds no memory, and may not evict, waits for a replaced value until so long after it was replaced. */
#define LARGE_READ_SHORTAGE_MS 500u

/* A value as one reader finds it, until the next call that is not large_read_copy(). */
struct large_source {
	uint64_t version;
	uint32_t size;
	uint32_t client_flags;
	const struct item *item; /* that the key has; NULL: the value was replaced */
	struct large_read *read; /* that has it then */
};

/* Replaced values may take 'bytes_max' together, or one of them more. NULL: no memory. */
struct large_reads *large_reads_create(uint64_t bytes_max);
/* Accepts NULL. The memory of parts is the shard's, which ends, too. */
void large_reads_destroy(struct large_reads *reads);

/* The value that the key has now, which is 'item'. */
struct large_source large_read_present(const struct item *item);

/* The key's earlier value of 'version', for a part at 'offset'. False: it is not kept. No read begins with a replaced value, unless
 * large_read_offer() has just named it.
 */
bool large_read_replaced(struct shard *shard, const struct key_ref *key, uint64_t version,
			 uint32_t offset, struct large_source *source);

/* A reader is told to begin again with 'item', which the key has now. */
void large_read_offer(struct shard *shard, const struct key_ref *key, const struct item *item);

/* Copies 'range', which the value has, and notes that the value is being read. False: a part is missing. */
bool large_read_copy(struct shard *shard, const struct key_ref *key,
		     const struct large_source *source, struct large_range range, uint8_t *bytes);

/* As large_read_copy(), but returns the bytes where they are stored, until the worker's next
 * quiescent state. NULL: they are not within one part of the key's present value.
 */
const uint8_t *large_read_lend(struct shard *shard, const struct key_ref *key,
			       const struct large_source *source, struct large_range range);

/* --- For the shard --- */

/* The value has been replaced or removed. Returns where its parts are to be put instead of being retired, all NULL so far; NULL: nobody
 * reads it, or there is no room.
 */
struct item **large_reads_keep(struct shard *shard, const struct partition *partition,
			       const struct large_manifest *manifest);

/* The value is about to be evicted, or has expired or was flushed: its parts are not to be kept. */
void large_reads_forget(struct shard *shard, const struct partition *partition, uint64_t id);

/* A write found no memory: retires what it need not wait for. */
void large_reads_give_way(struct shard *shard);

/* Of the replaced values that are kept. */
uint64_t large_reads_bytes(const struct large_reads *reads);

/* Forgets what is due; to be called in each turn. */
void large_reads_background(struct shard *shard);
/* When that has something to do next; UINT64_MAX: never. */
uint64_t large_reads_due_ms(const struct shard *shard);

#endif
