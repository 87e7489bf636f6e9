/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that fit no item: a manifest under the key, and the bytes in parts. */
#ifndef STORAGE_LARGE_VALUE_H
#define STORAGE_LARGE_VALUE_H

#include <endian.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "storage/memory/item.h"
#include "storage/base/key.h"
#include "storage/base/status.h"

/* All of them are ordinary items of the key's partition, in its slots and in the index:
 *
 *      key                      ITEM_MANIFEST   id, size of the value, sizes of its parts
 *      {partition, 0, id}       ITEM_PART       bytes 0..
 *      {partition, 1, id}       ITEM_PART       ...
 *
 * So they are compacted, scanned, shipped, dropped and freed like any other. No user can name a part: its digest is
 * made otherwise than that of a user's key (large_part_digest()). The id is a version that the partition gave to no
 * item, so no two values ever share one.
 *
 * A value is there as long as its manifest is. Parts are published before it, as an upload brings them, and removed
 * after it, in the same call. An upload that ends otherwise removes its parts (large_upload.h). What a copy of a
 * partition lacks or has too much when its source has died, or moved on in the middle of an upload, is put right once the
 * copy serves (large_check.h). TOUCH replaces the manifest alone.
 */
#define LARGE_VALUE_SIZE_MAX (16u << 20)

#define LARGE_MANIFEST_SIZE 16u
#define LARGE_PART_KEY_SIZE 12u

/* A part fills a block of 8,192 bytes. */
#define LARGE_PART_OVERHEAD (ITEM_HEADER_SIZE + LARGE_PART_KEY_SIZE)
#define LARGE_PART_SIZE (8192u - LARGE_PART_OVERHEAD)
/* Of a value that large_manifest_plan() has laid out. */
#define LARGE_PARTS_MAX (LARGE_VALUE_SIZE_MAX / LARGE_PART_SIZE + 2)

/* A value that comes or goes in one datagram has at most one full part, and two for its end. */
#define LARGE_PARTS_AT_ONCE_MAX 3u
/* One operation stores at most so many bytes, because its worker does nothing else meanwhile. */
#define LARGE_PUT_SIZE_MAX (1u << 20)

struct large_manifest {
	uint64_t id;
	uint32_t size;      /* bytes of the value, 1..LARGE_VALUE_SIZE_MAX */
	uint16_t part_size; /* of each part but those at the end */
	uint16_t
		tail_size; /* of the part after these, 0 = there is none; one more has what is left */
};

struct large_range {
	uint32_t offset; /* in the value */
	uint32_t size;
};

/* The manifest of a value of 'size' bytes, whose parts waste little of their blocks. Pure. */
struct large_manifest large_manifest_plan(uint64_t id, uint32_t size);

/* Whether it makes sense; one that came from another node is judged before it is used. Pure. */
bool large_manifest_is_valid(const struct large_manifest *manifest);

static inline uint32_t large_part_count(const struct large_manifest *manifest)
{
	uint32_t rest = manifest->size % manifest->part_size;

	return manifest->size / manifest->part_size + (rest > 0) + (rest > manifest->tail_size);
}

/* Which bytes part 'number' has. */
static inline struct large_range large_part_range(const struct large_manifest *manifest,
						  uint32_t number)
{
	uint32_t full = manifest->size / manifest->part_size;
	uint32_t tail = full * manifest->part_size;

	if (number < full)
		return (struct large_range){ number * manifest->part_size, manifest->part_size };
	if (number == full)
		return (struct large_range){ tail, manifest->tail_size };
	tail += manifest->tail_size;
	return (struct large_range){ tail, manifest->size - tail };
}

/* The part that has the byte at 'offset', which the value has. */
static inline uint32_t large_part_at(const struct large_manifest *manifest, uint32_t offset)
{
	uint32_t full = manifest->size / manifest->part_size;
	uint32_t number = offset / manifest->part_size;

	if (number < full)
		return number;
	return full + (offset - full * manifest->part_size >= manifest->tail_size);
}

/* Between the struct and the LARGE_MANIFEST_SIZE bytes that are an item's value, on every node the same. */
static inline void large_manifest_write(uint8_t *bytes, const struct large_manifest *manifest)
{
	uint64_t id = htobe64(manifest->id);
	uint32_t size = htobe32(manifest->size);
	uint16_t part_size = htobe16(manifest->part_size);
	uint16_t tail_size = htobe16(manifest->tail_size);

	memcpy(bytes, &id, 8);
	memcpy(bytes + 8, &size, 4);
	memcpy(bytes + 12, &part_size, 2);
	memcpy(bytes + 14, &tail_size, 2);
}

static inline struct large_manifest large_manifest_read(const uint8_t *bytes)
{
	struct large_manifest manifest;

	memcpy(&manifest.id, bytes, 8);
	memcpy(&manifest.size, bytes + 8, 4);
	memcpy(&manifest.part_size, bytes + 12, 2);
	memcpy(&manifest.tail_size, bytes + 14, 2);
	manifest.id = be64toh(manifest.id);
	manifest.size = be32toh(manifest.size);
	manifest.part_size = be16toh(manifest.part_size);
	manifest.tail_size = be16toh(manifest.tail_size);
	return manifest;
}

static inline bool item_is_manifest(const struct item *item)
{
	return item_flags(item) & ITEM_MANIFEST;
}

/* The manifest that the item is. */
static inline struct large_manifest large_manifest_of(const struct item *item)
{
	return large_manifest_read(item_value(item));
}

/* The digest under which a part is found, from that of its key's bytes. A user's key with the same bytes has another one.
 */
static inline struct key_digest large_part_digest(struct key_digest digest)
{
	return (struct key_digest){ ~digest.low, ~digest.high };
}

/* The partition that a part's key names. */
static inline uint16_t large_part_partition(const uint8_t *key)
{
	uint16_t partition;

	memcpy(&partition, key, sizeof(partition));
	return be16toh(partition);
}

/* --- In a shard. Thread safety: the owner core alone. --- */

struct partition;
struct shard;

/* Room for the bytes of a part's key. */
struct large_part_key {
	uint8_t bytes[LARGE_PART_KEY_SIZE];
};

/* The key of part 'number' of value 'id', written to 'bytes', which outlives it. */
struct key_ref large_part_key(const struct shard *shard, const struct partition *partition,
			      uint64_t id, uint32_t number, struct large_part_key *bytes);

/* Returns a part of 'size' bytes that is still to be filled and published, or NULL without memory. Compaction leaves it where it is. */
struct item *large_part_create(struct shard *shard, const struct partition *partition, uint64_t id,
			       uint32_t number, uint32_t size);

/* Returns such a part of LARGE_PART_SIZE bytes whose key is not known yet, or NULL. It takes only a
 * block that is free, and never makes the shard evict.
 */
struct item *large_part_create_blank(struct shard *shard);

/* Frees '*blank' unless it is NULL, and makes it NULL. */
void large_part_drop_blank(struct shard *shard, struct item **blank);

/* A replication stream may send from a published part itself. The part's memory then stays until
 * large_part_give_back(), even if its value is replaced. False: another replication stream has the
 * part.
 */
bool large_part_lend(struct item *part);
void large_part_give_back(struct shard *shard, struct item *part);

/* shard_retire() calls this for a part that is lent. The replication stream will retire it. */
void large_part_leave_to_stream(struct shard *shard, struct item *part);

/* The caller keeps 'part' unless the result is STATUS_OK. */
enum status large_part_publish(struct shard *shard, struct partition *partition, uint64_t id,
			       uint32_t number, struct item *part);

/* Publishes all parts of a value of at most LARGE_PUT_SIZE_MAX bytes, or none. After STATUS_OK the caller publishes '*manifest', or
 * withdraws the parts.
 */
enum status large_parts_put(struct shard *shard, struct partition *partition, const uint8_t *bytes,
			    uint32_t size, struct large_manifest *manifest);

/* Removes the first 'count' parts of a value that got no manifest, and tells the partition's listener. */
void large_parts_withdraw(struct shard *shard, struct partition *partition, uint64_t id,
			  uint32_t count);

/* Copies 'range' of the value, which has it, to 'bytes'. False: a part is missing, and the value is lost. */
bool large_value_read(const struct shard *shard, const struct partition *partition,
		      const struct large_manifest *manifest, struct large_range range,
		      uint8_t *bytes);

/* Looks up all large_part_count() parts. False: one is missing. Also for any RCU reader, for whom they stay until its next quiescent state,
 * even if the value is replaced meanwhile.
 */
bool large_parts_find(const struct shard *shard, const struct partition *partition,
		      const struct large_manifest *manifest, struct item **all);

/* Returns where the bytes of 'range' are stored, or NULL if no single part has them all. */
const uint8_t *large_value_at(const struct shard *shard, const struct partition *partition,
			      const struct large_manifest *manifest, struct large_range range);

/* As large_value_read(), from all the value's 'parts'; NULL is one that is missing. Any thread. */
bool large_parts_copy(const struct large_manifest *manifest, struct item *const *parts,
		      struct large_range range, uint8_t *bytes);

/* Called when 'old', a manifest, was removed by the write 'version', or replaced by 'item' of that version: removes its parts, by the same write, unless
 * 'item' has taken them over. 'item' is NULL for a removal. Readers may keep them for a moment: see large_read.h.
 */
void large_value_released(struct shard *shard, struct partition *partition, const struct item *old,
			  const struct item *item, uint64_t version);

/* Removes parts 0..'count'-1 of value 'id', as far as they are there, by the write 'version'. The partition's listener is not told. */
void large_parts_remove(struct shard *shard, struct partition *partition, uint64_t id,
			uint32_t count, uint64_t version);

/* Clears ITEM_VISITED of the value's parts; see large_check.h. Returns how many there are. */
uint32_t large_parts_claim(const struct shard *shard, const struct partition *partition,
			   const struct large_manifest *manifest);

#endif
