/* SPDX-License-Identifier: BSD-3-Clause */
/* Large values on their way in: pieces become parts, until a manifest makes them a value. */
#ifndef STORAGE_LARGE_UPLOAD_H
#define STORAGE_LARGE_UPLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/key.h"
#include "storage/large_value.h"
#include "storage/base/status.h"

/* Pieces are as large as the sender's datagrams, and come in any order, some of them twice:
 *
 *      pieces of the sender    |  0  |  1  |  2  |  3  |  4  | ...
 *      parts of the value      |         0          |       1      ...
 *
 * A part is published when all its pieces are there, so the work of storing a value is spread over its pieces, and
 * an upload is of a fixed size in memory besides them. Nobody can find its parts before the manifest is published. Parts of an upload that
 * ends otherwise are removed; so is the rest of one that nobody goes on with for LARGE_UPLOAD_IDLE_MS.
 *
 * While a partition is copied to another node, parts go the way of all writes. They are refused for a moment when
 * partition_export_has_room() says so. The copy's node knows nothing of the upload: it
 * has to begin again there, and its parts are removed (large_check.h). So it is after every change of the partition's epoch.
 *
 * Thread safety: the owner core alone.
 */
struct large_uploads;
struct shard;

/* Uploads of one worker, and of one sender. */
#define LARGE_UPLOADS_MAX 64u
#define LARGE_UPLOADS_PER_SENDER 4u
/* An upload without a new piece for so long is dropped. */
#define LARGE_UPLOAD_IDLE_MS 5000u
/* Bytes of a piece at least, unless it is the last one. */
#define LARGE_PIECE_SIZE_MIN 256u

/* Who sends an upload, and which of his it is. */
struct large_upload_name {
	uint64_t token;
	uint32_t session_id;
	uint32_t number;
};

struct large_piece {
	uint32_t total; /* bytes of the value */
	uint32_t offset;
	uint32_t piece_size; /* of all its pieces but the last */
	uint32_t size;       /* of this one */
	const uint8_t *bytes;
	/* The sender has reserved the key, so other uploads may be waiting for its write. Its upload
	 * may therefore exceed the limits of all uploads by one place and one value.
	 */
	bool has_reserved;
};

struct large_upload_stats {
	uint64_t open;
	uint64_t bytes;   /* of the values they will be */
	uint64_t refused; /* for want of a place, ever */
	uint64_t dropped; /* never finished, ever */
};

/* Values may have 'value_size_max' bytes, and all uploads together 'bytes_max', or one value if that is more. NULL: no memory. */
struct large_uploads *large_uploads_create(uint32_t value_size_max, uint64_t bytes_max);
/* Accepts NULL. The memory of parts is the shard's, which ends, too. */
void large_uploads_destroy(struct large_uploads *uploads);

/* Takes a piece of the value of 'key'; begins the upload if it is new.
 *
 * STATUS_OK, also for a piece that was there. STATUS_RETRY and STATUS_NO_SPACE as from shard_refusal(), STATUS_RETRY also while there are
 * too many uploads, and for a while when the piece is far ahead of missing ones; after that such a piece is STATUS_OK and not kept.
 * STATUS_TOO_LARGE. STATUS_BAD_REQUEST: the piece is out of range, or not of the upload that earlier ones began.
 */
enum status large_upload_put(struct shard *shard, const struct key_ref *key,
			     const struct large_upload_name *name, const struct large_piece *piece);

/* Whether the upload has all 'size' bytes of the value of 'key': then '*manifest' is what to publish, and large_upload_end() is to be called after
 * it. Otherwise '*missing' is the offset of the first byte that is not there.
 */
bool large_upload_is_whole(const struct shard *shard, const struct key_ref *key,
			   const struct large_upload_name *name, uint32_t size,
			   struct large_manifest *manifest, uint32_t *missing);

/* The upload is over; its parts are removed unless a manifest 'is_published' that has them. Pieces that come late are answered
 * STATUS_OK, and forgotten. Nothing if there is no such upload.
 */
void large_upload_end(struct shard *shard, const struct large_upload_name *name, bool is_published);

/* Drops what nobody goes on with; to be called in each turn. */
void large_uploads_background(struct shard *shard);
/* When that has something to do next; UINT64_MAX: never. */
uint64_t large_uploads_due_ms(const struct shard *shard);

/* Any thread. */
void large_uploads_stats(const struct large_uploads *uploads, struct large_upload_stats *stats);

#endif
