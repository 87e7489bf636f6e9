/* SPDX-License-Identifier: BSD-3-Clause */
/* A table of uploads, each with a window of parts that grow. */
#include "storage/large_upload.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "storage/base/counter.h"
#include "storage/partition_export.h"
#include "storage/partition_listener.h"
#include "storage/shard_state.h"

/* Parts that may grow at a time: the first that is not whole, and those after it. */
#define WINDOW 64u

/* One place is kept for a sender that has reserved its key. */
#define PLACES (LARGE_UPLOADS_MAX + 1)

/* When there are too many, one that had no piece for so long makes room for another. */
#define GIVEN_UP_MS 250u

/* How often it is looked for uploads to be dropped. */
#define SWEEP_MS 100u

static_assert(LARGE_PART_SIZE / LARGE_PIECE_SIZE_MIN + 2 <= 64, "a bit for each piece of a part");

/* 'item' is NULL before the first piece, and when the part is published. */
struct growing_part {
	struct item *item;
	uint64_t missing; /* bit n: the n-th piece that has bytes of the part has not come */
};

enum upload_state {
	UPLOAD_FREE,
	UPLOAD_OPEN,
	UPLOAD_ENDED, /* known for copies of its pieces, which are answered 'answer' */
	UPLOAD_LEFT, /* over, but its parts are still to be removed: the partition must not change now */
};

struct upload {
	struct large_upload_name name;
	struct key_digest key; /* of the value's key */
	struct partition *partition;
	struct large_manifest manifest;
	uint32_t epoch; /* of the partition when it began */
	uint32_t piece_size;
	uint32_t part_count;
	uint32_t first; /* part that is not published; all before it are */
	uint64_t
		published; /* bit n % WINDOW: so is part n of the window that begins with 'first' */
	uint64_t grown_ms; /* when it began, or last published a part */
	uint64_t touched_ms;
	uint64_t
		gap_ends_ms; /* until then pieces beyond the window wait for those in it; 0 = none waits */
	enum upload_state state;
	enum status answer;
	/* The sender had reserved the key when the upload began. */
	bool has_reserved;
	struct growing_part parts[WINDOW]; /* part n at n % WINDOW */
};

struct large_uploads {
	uint64_t marks[PLACES]; /* of the names of uploads, so that most need not be looked at */
	uint32_t value_size_max;
	uint64_t bytes_max;
	uint64_t sweep_at_ms;
	struct large_upload_stats stats;
	uint32_t left; /* uploads in UPLOAD_LEFT */
	struct upload all[PLACES];
};

struct large_uploads *large_uploads_create(uint32_t value_size_max, uint64_t bytes_max)
{
	struct large_uploads *uploads = calloc(1, sizeof(*uploads));

	if (!uploads)
		return NULL;
	uploads->value_size_max = value_size_max;
	uploads->bytes_max = bytes_max > value_size_max ? bytes_max : value_size_max;
	return uploads;
}

void large_uploads_destroy(struct large_uploads *uploads)
{
	free(uploads);
}

static uint32_t smaller(uint32_t a, uint32_t b)
{
	return a < b ? a : b;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
	return a > b ? a : b;
}

/* --- Names --- */

static uint64_t mark_of(const struct large_upload_name *name)
{
	return name->token ^ ((uint64_t)name->number << 32 | name->session_id);
}

static bool is_same_sender(const struct large_upload_name *a, const struct large_upload_name *b)
{
	return a->token == b->token && a->session_id == b->session_id;
}

static bool is_of(const struct upload *upload, const struct key_ref *key)
{
	return upload->key.low == key->digest.low && upload->key.high == key->digest.high;
}

/* One that is open or ended; NULL: there is none. */
static struct upload *find(struct large_uploads *uploads, const struct large_upload_name *name)
{
	uint64_t mark = mark_of(name);

	for (uint32_t i = 0; i < PLACES; i++) {
		struct upload *upload = &uploads->all[i];

		if (uploads->marks[i] == mark && is_same_sender(&upload->name, name) &&
		    upload->name.number == name->number &&
		    (upload->state == UPLOAD_OPEN || upload->state == UPLOAD_ENDED))
			return upload;
	}
	return NULL;
}

/* --- The end --- */

/* Removes what there is of its value. False: not now. */
static bool remove_parts(struct shard *shard, const struct upload *upload)
{
	uint32_t count = smaller(upload->first + WINDOW, upload->part_count);

	if (partition_is_resting(upload->partition))
		return false;
	large_parts_withdraw(shard, upload->partition, upload->manifest.id, count);
	return true;
}

/* From UPLOAD_OPEN to 'state'. */
static void close_upload(struct shard *shard, struct upload *upload, enum upload_state state)
{
	struct large_uploads *uploads = shard->uploads;

	for (uint32_t i = 0; i < WINDOW; i++) {
		if (upload->parts[i].item)
			shard_item_discard(shard, upload->parts[i].item);
		upload->parts[i].item = NULL;
	}
	counter_subtract(&uploads->stats.open, 1);
	counter_subtract(&uploads->stats.bytes, upload->manifest.size);
	upload->state = state;
}

/* The same for one that leaves no value. */
static void drop(struct shard *shard, struct upload *upload, enum upload_state state)
{
	close_upload(shard, upload, state);
	if (remove_parts(shard, upload))
		return;
	upload->state = UPLOAD_LEFT;
	shard->uploads->left++;
}

void large_upload_end(struct shard *shard, const struct large_upload_name *name, bool is_published)
{
	struct upload *upload = find(shard->uploads, name);

	if (!upload || upload->state != UPLOAD_OPEN)
		return;
	upload->answer = STATUS_OK;
	if (is_published)
		close_upload(shard, upload, UPLOAD_ENDED);
	else
		drop(shard, upload, UPLOAD_ENDED);
}

static void sweep(struct shard *shard, struct upload *upload)
{
	struct large_uploads *uploads = shard->uploads;

	if (upload->state == UPLOAD_OPEN &&
	    shard->now_ms >= upload->touched_ms + LARGE_UPLOAD_IDLE_MS) {
		counter_add(&uploads->stats.dropped, 1);
		drop(shard, upload, UPLOAD_FREE);
	} else if (upload->state == UPLOAD_LEFT && remove_parts(shard, upload)) {
		upload->state = UPLOAD_FREE;
		uploads->left--;
	}
}

uint64_t large_uploads_due_ms(const struct shard *shard)
{
	const struct large_uploads *uploads = shard->uploads;

	return uploads->stats.open == 0 && uploads->left == 0 ? UINT64_MAX : uploads->sweep_at_ms;
}

void large_uploads_background(struct shard *shard)
{
	struct large_uploads *uploads = shard->uploads;

	if ((uploads->stats.open == 0 && uploads->left == 0) ||
	    shard->now_ms < uploads->sweep_at_ms)
		return;
	uploads->sweep_at_ms = shard->now_ms + SWEEP_MS;
	for (uint32_t i = 0; i < PLACES; i++)
		sweep(shard, &uploads->all[i]);
}

/* --- The beginning --- */

/* A free place, or that of the upload that ended first; NULL: all are taken. */
static struct upload *find_place(struct large_uploads *uploads)
{
	struct upload *place = NULL;

	for (uint32_t i = 0; i < PLACES; i++) {
		struct upload *upload = &uploads->all[i];

		if (upload->state == UPLOAD_FREE)
			return upload;
		if (upload->state == UPLOAD_ENDED &&
		    (!place || upload->touched_ms < place->touched_ms))
			place = upload;
	}
	return place;
}

/* Whether the upload waits for a copy that takes nothing. A silent backup must hold up only its own
 * partitions.
 */
static bool awaits_copy(const struct shard *shard, const struct upload *upload)
{
	return shard->now_ms >= upload->grown_ms + GIVEN_UP_MS &&
	       !partition_export_has_room(upload->partition);
}

/* Drops an upload that cannot end before that of 'piece', and returns whether there was one. It
 * waits for a copy, or its sender has lost the key's reservation to the sender of 'piece'.
 */
static bool drop_blocked(struct shard *shard, const struct key_ref *key,
			 const struct large_piece *piece)
{
	for (uint32_t i = 0; i < PLACES; i++) {
		struct upload *upload = &shard->uploads->all[i];

		if (upload->state == UPLOAD_OPEN &&
		    (awaits_copy(shard, upload) ||
		     (piece->has_reserved && upload->has_reserved && is_of(upload, key)))) {
			drop(shard, upload, UPLOAD_FREE);
			return true;
		}
	}
	return false;
}

/* Open uploads of a sender, or of all for NULL; '*idlest' had no piece for the longest time. */
static uint32_t count_open(struct large_uploads *uploads, const struct large_upload_name *sender,
			   struct upload **idlest)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < PLACES; i++) {
		struct upload *upload = &uploads->all[i];

		if (upload->state != UPLOAD_OPEN ||
		    (sender && !is_same_sender(&upload->name, sender)))
			continue;
		if (count++ == 0 || upload->touched_ms < (*idlest)->touched_ms)
			*idlest = upload;
	}
	return count;
}

/* Returns the size of one open upload whose sender has reserved its key, or 0. That upload counts
 * against no other sender, or busy keys could keep all other large values out.
 */
static uint64_t reserved_size(const struct large_uploads *uploads)
{
	for (const struct upload *upload = uploads->all; upload < uploads->all + PLACES; upload++) {
		if (upload->state == UPLOAD_OPEN && upload->has_reserved)
			return upload->manifest.size;
	}
	return 0;
}

/* Makes room for the value of 'piece' if somebody seems to have given up; the partition of his upload may have moved. */
static bool make_room(struct shard *shard, const struct key_ref *key,
		      const struct large_upload_name *name, const struct large_piece *piece)
{
	struct large_uploads *uploads = shard->uploads;
	uint64_t bytes_max = shard->loan.is_open ? uploads->value_size_max : uploads->bytes_max;
	struct upload *idlest = NULL;

	if (count_open(uploads, name, &idlest) >= LARGE_UPLOADS_PER_SENDER) {
		if (shard->now_ms < idlest->touched_ms + GIVEN_UP_MS)
			return false;
		drop(shard, idlest, UPLOAD_FREE);
	}
	while (uploads->stats.bytes + piece->total >
	       bytes_max +
		       (piece->has_reserved ? uploads->value_size_max : reserved_size(uploads))) {
		if (drop_blocked(shard, key, piece))
			continue;
		if (count_open(uploads, NULL, &idlest) == 0 ||
		    shard->now_ms < idlest->touched_ms + GIVEN_UP_MS)
			return false;
		drop(shard, idlest, UPLOAD_FREE);
	}
	return uploads->stats.open < (piece->has_reserved ? PLACES : LARGE_UPLOADS_MAX) ||
	       drop_blocked(shard, key, piece);
}

/* A new upload; NULL: there are too many. */
static struct upload *begin(struct shard *shard, const struct key_ref *key,
			    const struct large_upload_name *name, const struct large_piece *piece)
{
	struct large_uploads *uploads = shard->uploads;
	struct partition *partition = shard_partition(shard, key->partition);
	struct upload *upload = make_room(shard, key, name, piece) ? find_place(uploads) : NULL;

	if (!upload) {
		counter_add(&uploads->stats.refused, 1);
		return NULL;
	}
	*upload = (struct upload){
		.name = *name,
		.key = key->digest,
		.partition = partition,
		.manifest = large_manifest_plan(partition_version_next(partition), piece->total),
		.epoch = partition_epoch(partition),
		.piece_size = piece->piece_size,
		.grown_ms = shard->now_ms,
		.state = UPLOAD_OPEN,
		.has_reserved = piece->has_reserved,
	};
	upload->part_count = large_part_count(&upload->manifest);
	uploads->marks[upload - uploads->all] = mark_of(name);
	counter_add(&uploads->stats.open, 1);
	counter_add(&uploads->stats.bytes, piece->total);
	return upload;
}

/* Whether it was begun by this owner of the partition, with nobody between, and its parts were not flushed since. */
static bool is_current(const struct upload *upload)
{
	return upload->epoch == partition_epoch(upload->partition) &&
	       upload->manifest.id > partition_flushed(upload->partition);
}

/* --- Parts --- */

static enum status publish_part(struct shard *shard, struct upload *upload, uint32_t number)
{
	struct growing_part *part = &upload->parts[number % WINDOW];
	enum status status = large_part_publish(shard, upload->partition, upload->manifest.id,
						number, part->item);

	if (status != STATUS_OK)
		return status;
	part->item = NULL;
	upload->grown_ms = shard->now_ms;
	upload->published |= UINT64_C(1) << number % WINDOW;
	while (upload->published & UINT64_C(1) << upload->first % WINDOW) {
		upload->published &= ~(UINT64_C(1) << upload->first % WINDOW);
		upload->first++;
		upload->gap_ends_ms = 0;
	}
	return STATUS_OK;
}

static bool begin_part(struct shard *shard, struct upload *upload, uint32_t number,
		       struct large_range range)
{
	struct growing_part *part = &upload->parts[number % WINDOW];
	uint32_t first = range.offset / upload->piece_size;
	uint32_t last = (range.offset + range.size - 1) / upload->piece_size;

	part->item = large_part_create(shard, upload->partition, upload->manifest.id, number,
				       range.size);
	if (!part->item)
		return false;
	part->missing = (UINT64_C(2) << (last - first)) - 1;
	return true;
}

/* Copies what the piece has of the part. */
static enum status fill_part(struct shard *shard, struct upload *upload, uint32_t number,
			     const struct large_piece *piece)
{
	struct growing_part *part = &upload->parts[number % WINDOW];
	struct large_range range = large_part_range(&upload->manifest, number);
	uint32_t begins = larger(range.offset, piece->offset);
	uint32_t ends = smaller(range.offset + range.size, piece->offset + piece->size);

	if (!part->item && !begin_part(shard, upload, number, range))
		return shard_refusal(shard);
	memcpy(item_value_unpublished(part->item) + (begins - range.offset),
	       piece->bytes + (begins - piece->offset), ends - begins);
	part->missing &= ~(UINT64_C(1) << (piece->offset / upload->piece_size -
					   range.offset / upload->piece_size));
	return part->missing == 0 ? publish_part(shard, upload, number) : STATUS_OK;
}

static bool is_published(const struct upload *upload, uint32_t number)
{
	return number < upload->first || (upload->published & UINT64_C(1) << number % WINDOW);
}

/* Pieces in the window are missing. If they were lost, they come again soon. If a former owner of the partition took them, they never do: then
 * later pieces are acknowledged and not kept, so that the sender gets to its write and learns there that the upload is not whole.
 */
static enum status pass_over(const struct shard *shard, struct upload *upload)
{
	if (upload->gap_ends_ms == 0)
		upload->gap_ends_ms = shard->now_ms + GIVEN_UP_MS;
	return shard->now_ms < upload->gap_ends_ms ? STATUS_RETRY : STATUS_OK;
}

static enum status take(struct shard *shard, struct upload *upload, const struct large_piece *piece)
{
	uint32_t last = large_part_at(&upload->manifest, piece->offset + piece->size - 1);

	if (last >= upload->first + WINDOW)
		return pass_over(shard, upload);
	for (uint32_t i = large_part_at(&upload->manifest, piece->offset); i <= last; i++) {
		enum status status =
			is_published(upload, i) ? STATUS_OK : fill_part(shard, upload, i, piece);

		if (status != STATUS_OK)
			return status;
	}
	return STATUS_OK;
}

/* --- The contract --- */

static bool piece_is_valid(const struct large_piece *piece)
{
	return piece->offset < piece->total && piece->piece_size >= LARGE_PIECE_SIZE_MIN &&
	       piece->offset % piece->piece_size == 0 &&
	       piece->size == smaller(piece->total - piece->offset, piece->piece_size);
}

static bool is_piece_of(const struct upload *upload, const struct key_ref *key,
			const struct large_piece *piece)
{
	return is_of(upload, key) && upload->manifest.size == piece->total &&
	       upload->piece_size == piece->piece_size;
}

/* Else a cache would evict all its items for the value, and then put it off for ever. The index may have taken much of the memory. */
static bool may_ever_fit(const struct shard *shard, uint32_t size)
{
	uint64_t parts_per_slab = ITEM_SLAB_SIZE / (LARGE_PART_SIZE + LARGE_PART_OVERHEAD);
	uint64_t slabs = (size / LARGE_PART_SIZE + parts_per_slab - 1) / parts_per_slab;

	return slabs < item_memory_slab_count(shard->memory); /* the manifest needs one more */
}

/* The upload goes on, if a copy of its partition has room for more. */
static enum status go_on(struct shard *shard, struct upload *upload,
			 const struct large_piece *piece)
{
	enum status status = STATUS_RETRY;

	upload->touched_ms = shard->now_ms;
	if (partition_export_has_room(upload->partition))
		status = take(shard, upload, piece);
	if (status == STATUS_NO_SPACE) {
		upload->answer = STATUS_NO_SPACE;
		drop(shard, upload, UPLOAD_ENDED);
	}
	return status;
}

enum status large_upload_put(struct shard *shard, const struct key_ref *key,
			     const struct large_upload_name *name, const struct large_piece *piece)
{
	struct large_uploads *uploads = shard->uploads;
	struct upload *upload = find(uploads, name);

	if (!piece_is_valid(piece) || (upload && !is_piece_of(upload, key, piece)))
		return STATUS_BAD_REQUEST;
	if (piece->total > uploads->value_size_max)
		return STATUS_TOO_LARGE;
	if (upload && upload->state == UPLOAD_ENDED)
		return upload->answer;
	if (!upload && !may_ever_fit(shard, piece->total))
		return STATUS_NO_SPACE;
	if (upload && !is_current(upload)) {
		drop(shard, upload, UPLOAD_FREE);
		upload = NULL;
	}
	if (!upload && partition_export_has_room(shard_partition(shard, key->partition)))
		upload = begin(shard, key, name, piece);
	return upload ? go_on(shard, upload, piece) : STATUS_RETRY;
}

bool large_upload_is_whole(const struct shard *shard, const struct key_ref *key,
			   const struct large_upload_name *name, uint32_t size,
			   struct large_manifest *manifest, uint32_t *missing)
{
	const struct upload *upload = find(shard->uploads, name);

	*missing = 0;
	if (!upload || upload->state != UPLOAD_OPEN || !is_current(upload) || !is_of(upload, key) ||
	    upload->manifest.size != size)
		return false;
	*manifest = upload->manifest;
	if (upload->first == upload->part_count)
		return true;
	*missing = large_part_range(manifest, upload->first).offset / upload->piece_size *
		   upload->piece_size;
	return false;
}

void large_uploads_stats(const struct large_uploads *uploads, struct large_upload_stats *stats)
{
	stats->open = counter_read(&uploads->stats.open);
	stats->bytes = counter_read(&uploads->stats.bytes);
	stats->refused = counter_read(&uploads->stats.refused);
	stats->dropped = counter_read(&uploads->stats.dropped);
}
