/* SPDX-License-Identifier: BSD-3-Clause */
/* The table of values that are being read in parts. */
#include "storage/large_read.h"

#include <stdlib.h>
#include <sys/param.h>

#include "storage/shard_state.h"

/* Readers that were silent for so long count as gone when their value's place is needed. */
#define GIVEN_UP_MS 250u
#define SWEEP_MS 50u

enum read_state {
	READ_FREE,
	READ_COPIED,  /* a value of one item: 'bytes' has it */
	READ_INDEXED, /* its parts are in the index */
	READ_KEPT,    /* they were unpublished: 'parts' has them */
};

union read_contents {
	uint8_t bytes[VALUE_SIZE_MAX];
	struct item *parts[LARGE_PARTS_MAX];
};

struct large_read {
	enum read_state state;
	struct key_digest key;
	uint32_t partition;
	uint32_t client_flags;
	struct large_manifest manifest; /* of a value of one item only its size */
	uint64_t version_first;         /* TOUCH gives the same bytes a new version */
	uint64_t version_last;
	uint64_t owed; /* bytes that its readers have yet to ask for, if none is asked for twice */
	bool is_finished; /* 'owed' has come down to 0 */
	uint64_t asked_ms;
	uint64_t offered_until_ms;
	uint64_t replaced_ms;
	union read_contents *contents;
};

struct large_reads {
	uint64_t used; /* bit i: all[i] is not free */
	uint64_t bytes;
	uint64_t bytes_max;
	uint64_t sweep_at_ms;
	/* This entry was found last. The parts of a value are mostly asked for in a row. */
	uint32_t last;
	struct large_read all[LARGE_READS_MAX];
	union read_contents contents[LARGE_READS_MAX]; /* resident where used */
};

static_assert(LARGE_READS_MAX == 64, "a bit for each");

struct large_reads *large_reads_create(uint64_t bytes_max)
{
	struct large_reads *reads = calloc(1, sizeof(*reads));

	if (reads)
		reads->bytes_max = bytes_max;
	return reads;
}

void large_reads_destroy(struct large_reads *reads)
{
	free(reads);
}

uint64_t large_reads_bytes(const struct large_reads *reads)
{
	return reads->bytes;
}

/* ---- forgetting ---- */

static void forget(struct shard *shard, struct large_read *read)
{
	struct large_reads *reads = shard->reads;

	if (read->state == READ_KEPT) {
		for (uint32_t i = 0; i < large_part_count(&read->manifest); i++) {
			if (read->contents->parts[i])
				shard_retire(shard, read->contents->parts[i]);
		}
		reads->bytes -= read->manifest.size;
	}
	read->state = READ_FREE;
	reads->used &= ~(UINT64_C(1) << (read - reads->all));
}

static bool is_spare(const struct shard *shard, const struct large_read *read)
{
	return read->is_finished || shard->now_ms >= read->asked_ms + GIVEN_UP_MS;
}

/* Forgets the spare value that was asked for longest ago; of those with kept parts if 'needs_bytes'. False: there is none. */
static bool make_room(struct shard *shard, bool needs_bytes)
{
	struct large_read *idlest = NULL;

	for (uint64_t left = shard->reads->used; left != 0; left &= left - 1) {
		struct large_read *read = &shard->reads->all[__builtin_ctzll(left)];

		if (is_spare(shard, read) && (!needs_bytes || read->state == READ_KEPT) &&
		    (!idlest || read->asked_ms < idlest->asked_ms))
			idlest = read;
	}
	if (idlest)
		forget(shard, idlest);
	return idlest;
}

void large_reads_give_way(struct shard *shard)
{
	for (uint64_t left = shard->reads->used; left != 0; left &= left - 1) {
		struct large_read *read = &shard->reads->all[__builtin_ctzll(left)];

		if (read->state == READ_KEPT &&
		    (is_spare(shard, read) ||
		     shard->now_ms >= read->replaced_ms + LARGE_READ_SHORTAGE_MS))
			forget(shard, read);
	}
}

uint64_t large_reads_due_ms(const struct shard *shard)
{
	return shard->reads->used == 0 ? UINT64_MAX : shard->reads->sweep_at_ms;
}

void large_reads_background(struct shard *shard)
{
	struct large_reads *reads = shard->reads;

	if (reads->used == 0 || shard->now_ms < reads->sweep_at_ms)
		return;
	reads->sweep_at_ms = shard->now_ms + SWEEP_MS;
	for (uint64_t left = reads->used; left != 0; left &= left - 1) {
		struct large_read *read = &reads->all[__builtin_ctzll(left)];

		if (shard->now_ms >= read->asked_ms + LARGE_READ_IDLE_MS ||
		    (read->state == READ_KEPT &&
		     shard->now_ms >= read->replaced_ms + LARGE_READ_KEPT_MS_MAX))
			forget(shard, read);
	}
}

/* ---- writes ---- */

static bool is_indexed_as(const struct large_read *read, uint32_t partition, uint64_t id)
{
	return read->state == READ_INDEXED && read->manifest.id == id &&
	       read->partition == partition;
}

static struct large_read *find_indexed(struct large_reads *reads, uint32_t partition, uint64_t id)
{
	if ((reads->used >> reads->last & 1) &&
	    is_indexed_as(&reads->all[reads->last], partition, id))
		return &reads->all[reads->last];
	for (uint64_t left = reads->used; left != 0; left &= left - 1) {
		reads->last = (uint32_t)__builtin_ctzll(left);
		if (is_indexed_as(&reads->all[reads->last], partition, id))
			return &reads->all[reads->last];
	}
	return NULL;
}

void large_reads_forget(struct shard *shard, const struct partition *partition, uint64_t id)
{
	struct large_read *read = find_indexed(shard->reads, partition_number(partition), id);

	if (read)
		forget(shard, read);
}

struct item **large_reads_keep(struct shard *shard, const struct partition *partition,
			       const struct large_manifest *manifest)
{
	struct large_reads *reads = shard->reads;
	struct large_read *read = find_indexed(reads, partition_number(partition), manifest->id);
	uint32_t count = large_part_count(manifest);
	bool has_room = count <= LARGE_PARTS_MAX;

	if (!read)
		return NULL;
	while (has_room && reads->bytes > 0 && reads->bytes + manifest->size > reads->bytes_max)
		has_room = make_room(shard, true);
	if (!has_room) {
		forget(shard, read);
		return NULL;
	}
	read->state = READ_KEPT;
	read->replaced_ms = shard->now_ms;
	reads->bytes += manifest->size;
	return memset(read->contents->parts, 0, count * sizeof(struct item *));
}

/* ---- reads ---- */

static struct large_read *find(struct large_reads *reads, const struct key_ref *key,
			       uint64_t version)
{
	for (uint64_t left = reads->used; left != 0; left &= left - 1) {
		struct large_read *read = &reads->all[__builtin_ctzll(left)];

		if (read->key.low == key->digest.low && read->key.high == key->digest.high &&
		    read->version_first <= version && version <= read->version_last)
			return read;
	}
	return NULL;
}

/* Finds or makes the entry of the key's present value. NULL: all places are taken. */
static struct large_read *note(struct shard *shard, const struct key_ref *key,
			       const struct item *item)
{
	struct large_reads *reads = shard->reads;
	struct large_manifest manifest = { .size = item_value_size(item) };
	struct large_read *read;
	int i;

	if (item_is_manifest(item))
		manifest = large_manifest_of(item);
	read = item_is_manifest(item) ? find_indexed(reads, key->partition, manifest.id)
				      : find(reads, key, item->version);
	if (read) {
		read->version_last = item->version;
		return read;
	}
	if (~reads->used == 0 && !make_room(shard, false))
		return NULL;
	i = __builtin_ctzll(~reads->used);
	reads->used |= UINT64_C(1) << i;
	reads->all[i] = (struct large_read){
		.state = item_is_manifest(item) ? READ_INDEXED : READ_COPIED,
		.key = key->digest,
		.partition = key->partition,
		.client_flags = item_client_flags(item),
		.manifest = manifest,
		.version_first = item->version,
		.version_last = item->version,
		.contents = &reads->contents[i],
	};
	if (!item_is_manifest(item))
		memcpy(reads->contents[i].bytes, item_value(item), manifest.size);
	return &reads->all[i];
}

struct large_source large_read_present(const struct item *item)
{
	return (struct large_source){
		.version = item->version,
		.size = item_is_manifest(item) ? large_manifest_of(item).size
					       : item_value_size(item),
		.client_flags = item_client_flags(item),
		.item = item,
	};
}

bool large_read_replaced(struct shard *shard, const struct key_ref *key, uint64_t version,
			 uint32_t offset, struct large_source *source)
{
	struct large_read *read = find(shard->reads, key, version);

	if (!read || (offset == 0 && shard->now_ms >= read->offered_until_ms))
		return false;
	*source = (struct large_source){ .version = version,
					 .size = read->manifest.size,
					 .client_flags = read->client_flags,
					 .read = read };
	return true;
}

void large_read_offer(struct shard *shard, const struct key_ref *key, const struct item *item)
{
	struct large_read *read = note(shard, key, item);

	if (!read)
		return;
	read->is_finished = false;
	read->asked_ms = shard->now_ms;
	read->offered_until_ms = shard->now_ms + LARGE_READ_IDLE_MS;
}

static void count_part(const struct shard *shard, struct large_read *read, struct large_range range)
{
	if (range.offset == 0 || (read->owed == 0 && !read->is_finished))
		read->owed += read->manifest.size - range.offset;
	read->owed -= MIN(read->owed, range.size);
	read->is_finished = read->owed == 0;
	read->asked_ms = shard->now_ms;
}

static void note_part(struct shard *shard, const struct key_ref *key,
		      const struct large_source *source, struct large_range range)
{
	struct large_read *read = range.size < source->size ? note(shard, key, source->item) : NULL;

	if (read)
		count_part(shard, read, range);
}

const uint8_t *large_read_lend(struct shard *shard, const struct key_ref *key,
			       const struct large_source *source, struct large_range range)
{
	struct large_manifest manifest;
	const uint8_t *bytes;

	if (!source->item || !item_is_manifest(source->item))
		return NULL;
	manifest = large_manifest_of(source->item);
	bytes = large_value_at(shard, shard_partition(shard, key->partition), &manifest, range);
	if (bytes)
		note_part(shard, key, source, range);
	return bytes;
}

bool large_read_copy(struct shard *shard, const struct key_ref *key,
		     const struct large_source *source, struct large_range range, uint8_t *bytes)
{
	const struct partition *partition = shard_partition(shard, key->partition);
	const struct item *item = source->item;
	struct large_read *read = source->read;
	struct large_manifest manifest;

	if (!item) {
		count_part(shard, read, range);
		if (read->state == READ_KEPT)
			return large_parts_copy(&read->manifest, read->contents->parts, range,
						bytes);
		if (read->state == READ_INDEXED)
			return large_value_read(shard, partition, &read->manifest, range, bytes);
		memcpy(bytes, read->contents->bytes + range.offset, range.size);
		return true;
	}
	note_part(shard, key, source, range);
	if (!item_is_manifest(item)) {
		memcpy(bytes, item_value(item) + range.offset, range.size);
		return true;
	}
	manifest = large_manifest_of(item);
	return large_value_read(shard, partition, &manifest, range, bytes);
}
