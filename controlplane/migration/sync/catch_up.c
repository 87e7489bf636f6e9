/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists fingerprints at the owner, and looks them up in a hash table of the kept copy's slots. */
#include "controlplane/migration/sync/catch_up.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/wire/wire_codec.h"
#include "storage/partition_export.h"
#include "storage/base/version.h"

#define AT_BITS sizeof(uint64_t)
/* Hashing so many batches of items costs about as much as sending one. */
#define BATCHES_PER_LIST 4u
/* A step of the indexing passes so many slots. It may have to hash a part in each. */
#define INDEXED_SLOTS 1024u

/* Hashes all that a record has of the item, but the marks of its use. */
static uint64_t hash_content(const struct item *item)
{
	const uint64_t shape = (uint64_t)(item_flags(item) & (ITEM_LARGE | ITEM_HAS_XMETA)) << 32 |
			       (uint64_t)item->key_size << 16 | item_body_size(item);

	return version_digest(XXH3_64bits(item_key(item), item_size(item) - ITEM_HEADER_SIZE) +
			      version_digest(item->version + version_digest(shape)));
}

/* A version does not identify every item. A snapshot drops extended metadata, and may give the
 * parts of a large value other keys and versions.
 */
static uint64_t fingerprint_of(const struct item *item)
{
	return item_flags(item) & (ITEM_LARGE | ITEM_HAS_XMETA) ? hash_content(item)
								: item->version;
}

static size_t size_of_bits(uint32_t count)
{
	return ((size_t)count + 7) / 8;
}

static bool has_bit(const uint8_t *bits, uint32_t at)
{
	return bits[at / 8] >> at % 8 & 1;
}

static void set_bit(uint8_t *bits, uint32_t at)
{
	bits[at / 8] |= (uint8_t)(1u << at % 8);
}

/* Returns the slot's item, or NULL, and begins to fetch it from memory. */
static const struct item *fetch_slot(const struct partition *partition, uint32_t slot)
{
	const struct item *item = NULL;

	partition_scan_next(partition, &(struct partition_scan){ slot, slot + 1 }, 1, &item, 1);
	item_prefetch(item);
	return item;
}

static bool is_live_up_to(const struct item *item, uint64_t version_max)
{
	return item && item->version <= version_max && !(item_flags(item) & ITEM_TOMBSTONE);
}

/* ---- the owner ---- */

bool catch_up_owner_init(struct catch_up_owner *owner, struct partition *partition)
{
	const uint32_t count = partition_export_slot_count(partition);

	*owner = (struct catch_up_owner){ .partition = partition,
					  .lacking = calloc(size_of_bits(count) + 1, 1),
					  .scan.end = count };
	return owner->lacking != NULL;
}

void catch_up_owner_fini(struct catch_up_owner *owner)
{
	free(owner->lacking);
}

static int compare_listed(const void *a, const void *b)
{
	const struct listed_item *first = a, *second = b;

	return (first->fingerprint > second->fingerprint) -
	       (first->fingerprint < second->fingerprint);
}

static size_t encode_list(struct catch_up_list *list, uint8_t *bytes)
{
	uint64_t last = 0;
	size_t size = 0;

	qsort(list->items, list->count, sizeof(*list->items), compare_listed);
	for (uint32_t i = 0; i < list->count; last = list->items[i++].fingerprint) {
		uint64_t step = list->items[i].fingerprint - last;

		for (; step >= 0x80; step >>= 7)
			bytes[size++] = (uint8_t)(step | 0x80);
		bytes[size++] = (uint8_t)step;
	}
	return size;
}

size_t catch_up_list(struct catch_up_owner *owner, struct catch_up_list *list, uint8_t *bytes,
		     uint32_t batch_size)
{
	const struct item *items[SYNC_SCAN_GROUP];
	uint32_t hashed = 0;

	list->count = 0;
	for (uint32_t slots = 0;
	     slots < CATCH_UP_LIST_COUNT && hashed < BATCHES_PER_LIST * batch_size;
	     slots += SYNC_SCAN_GROUP) {
		const uint32_t count =
			partition_export_take(owner->partition, SYNC_SCAN_GROUP, items);

		for (uint32_t i = 0; i < count; i++) {
			assert(items[i]->slot < owner->scan.end);
			list->items[list->count++] =
				(struct listed_item){ fingerprint_of(items[i]),
						      hash_content(items[i]), items[i]->slot };
			owner->version_max = MAX(owner->version_max, items[i]->version);
			hashed += item_size(items[i]);
		}
	}
	return encode_list(list, bytes);
}

bool catch_up_take_answer(struct catch_up_owner *owner, const struct catch_up_list *list,
			  const uint8_t *bytes, size_t size)
{
	uint64_t sum = 0;

	if (size != AT_BITS + size_of_bits(list->count))
		return false;
	for (uint32_t i = 0; i < list->count; i++) {
		if (has_bit(bytes + AT_BITS, i)) {
			sum += list->items[i].content;
			owner->kept_count++;
		} else {
			set_bit(owner->lacking, list->items[i].slot);
		}
	}
	owner->has_wrong_sum |= sum != wire_get_u64(bytes);
	return true;
}

/* An item that is newer than all listed ones was written behind the cursor, so the stream or a
 * later scan has it. It must not be sent here, because it could overtake a flush.
 */
static bool is_to_be_sent(const struct catch_up_owner *owner, const struct item *item)
{
	return is_live_up_to(item, owner->version_max) &&
	       item->version > partition_flushed(owner->partition);
}

void catch_up_add_lacking(struct catch_up_owner *owner, struct sync_batch_writer *writer,
			  uint32_t batch_size)
{
	struct partition_scan *scan = &owner->scan;
	const uint32_t end = MIN(scan->end, scan->next + SYNC_SCAN_SLOTS);

	for (uint32_t room; scan->next < end && (room = sync_scan_room(writer, batch_size)) > 0;) {
		const struct item *items[SYNC_SCAN_GROUP];
		uint32_t count = 0, sent = 0;

		for (; scan->next < end && count < room; scan->next++) {
			if (owner->has_wrong_sum || has_bit(owner->lacking, scan->next))
				items[count++] = fetch_slot(owner->partition, scan->next);
		}
		for (uint32_t i = 0; i < count; i++) {
			if (is_to_be_sent(owner, items[i]))
				items[sent++] = items[i];
		}
		sync_scan_add(writer, items, sent);
	}
}

/* ---- the kept copy ---- */

/* Three quarters of the cells are used at most. */
uint64_t catch_up_table_size(const struct partition *partition)
{
	struct partition_scan scan;

	partition_scan_open(partition, &scan);
	return ((uint64_t)scan.end / 3 + 1) * 4 * sizeof(uint32_t);
}

bool catch_up_copy_init(struct catch_up_copy *copy, const struct partition *partition,
			uint64_t version_max, uint64_t table_size)
{
	*copy = (struct catch_up_copy){ .partition = partition,
					.version_max = version_max,
					.cell_count = (uint32_t)(table_size / sizeof(uint32_t)) };
	partition_scan_open(partition, &copy->sweep);
	copy->indexing.end = MIN(copy->sweep.end, copy->cell_count / 4 * 3);
	copy->slot_mask = UINT32_MAX >> __builtin_clz(copy->indexing.end | 1);
	/* The first step of the indexing clears the cells, which spares the control thread. */
	copy->cells = malloc(table_size + 1);
	copy->found = calloc(size_of_bits(copy->sweep.end) + 1, 1);
	return copy->cells && copy->found;
}

void catch_up_copy_fini(struct catch_up_copy *copy)
{
	free(copy->cells);
	free(copy->found);
}

static uint32_t tag_of(const struct catch_up_copy *copy, uint64_t fingerprint)
{
	return (uint32_t)version_digest(fingerprint) & ~copy->slot_mask;
}

/* Returns the first cell on the fingerprint's way that is free or has its tag. If another item has
 * the same tag, one of the two is sent again.
 */
static uint32_t *find_cell(const struct catch_up_copy *copy, uint64_t fingerprint)
{
	const uint32_t tag = tag_of(copy, fingerprint);
	uint64_t at = (version_digest(fingerprint) >> 32) * copy->cell_count >> 32;

	while (copy->cells[at] != 0 && (copy->cells[at] & ~copy->slot_mask) != tag)
		at = at + 1 < copy->cell_count ? at + 1 : 0;
	return &copy->cells[at];
}

void catch_up_index(struct catch_up_copy *copy)
{
	struct partition_scan *scan = &copy->indexing;
	const uint32_t count = MIN(scan->end - scan->next, INDEXED_SLOTS);
	const struct item *items[INDEXED_SLOTS];

	if (scan->next == 0)
		memset(copy->cells, 0, copy->cell_count * sizeof(*copy->cells));
	for (uint32_t i = 0; i < count; i++)
		items[i] = fetch_slot(copy->partition, scan->next + i);
	for (uint32_t i = 0; i < count; i++, scan->next++) {
		if (is_live_up_to(items[i], copy->version_max)) {
			const uint64_t fingerprint = fingerprint_of(items[i]);

			*find_cell(copy, fingerprint) =
				tag_of(copy, fingerprint) | (scan->next + 1);
		}
	}
}

/* Returns the number of fingerprints, or 0 if the list is malformed. */
static uint32_t decode_list(const uint8_t *bytes, size_t size, uint64_t *fingerprints)
{
	uint32_t count = 0, shift = 0;
	uint64_t last = 0;

	for (size_t at = 0; at < size; at++) {
		if (count == CATCH_UP_LIST_COUNT || shift >= 64)
			return 0;
		last += (uint64_t)(bytes[at] & 0x7f) << shift;
		shift = bytes[at] & 0x80 ? shift + 7 : 0;
		if (shift == 0)
			fingerprints[count++] = last;
	}
	return shift == 0 ? count : 0;
}

/* Marks the items that have the fingerprints of a group, and returns the sum of their contents. */
static uint64_t find_group(struct catch_up_copy *copy, const uint64_t *fingerprints, uint32_t count,
			   uint8_t *bits)
{
	const struct item *items[SYNC_SCAN_GROUP];
	uint32_t slots[SYNC_SCAN_GROUP];
	uint64_t sum = 0;

	for (uint32_t i = 0; i < count; i++)
		slots[i] = (*find_cell(copy, fingerprints[i]) & copy->slot_mask) - 1;
	for (uint32_t i = 0; i < count; i++)
		items[i] = slots[i] != UINT32_MAX ? fetch_slot(copy->partition, slots[i]) : NULL;
	for (uint32_t i = 0; i < count; i++) {
		if (!is_live_up_to(items[i], copy->version_max) || has_bit(copy->found, slots[i]) ||
		    fingerprint_of(items[i]) != fingerprints[i])
			continue;
		set_bit(copy->found, slots[i]);
		set_bit(bits, i);
		sum += hash_content(items[i]);
		copy->kept_count++;
	}
	return sum;
}

size_t catch_up_answer(struct catch_up_copy *copy, const uint8_t *list, size_t size,
		       uint8_t *answer)
{
	uint64_t fingerprints[CATCH_UP_LIST_COUNT], sum = 0;
	const uint32_t count = decode_list(list, size, fingerprints);

	static_assert(SYNC_SCAN_GROUP % 8 == 0, "the bits of a group begin a byte");
	assert(partition_scan_is_done(&copy->indexing));
	memset(answer + AT_BITS, 0, size_of_bits(count));
	for (uint32_t i = 0; i < count && copy->indexing.end > 0; i += SYNC_SCAN_GROUP)
		sum += find_group(copy, fingerprints + i, MIN(count - i, SYNC_SCAN_GROUP),
				  answer + AT_BITS + i / 8);
	wire_put_u64(answer, sum);
	return count > 0 ? AT_BITS + size_of_bits(count) : 0;
}

void catch_up_distrust(struct catch_up_copy *copy)
{
	memset(copy->found, 0, size_of_bits(copy->sweep.end));
	copy->kept_count = 0;
}

void catch_up_add_unlisted(struct catch_up_copy *copy, struct sync_batch_writer *writer,
			   uint32_t batch_size)
{
	struct partition_scan *scan = &copy->sweep;
	const uint32_t end = MIN(scan->end, scan->next + SYNC_SCAN_SLOTS);

	for (; scan->next < end && sync_scan_room(writer, batch_size) > 0; scan->next++) {
		const struct item *item = has_bit(copy->found, scan->next)
						  ? NULL
						  : fetch_slot(copy->partition, scan->next);

		if (item && item->version <= copy->version_max) {
			const struct record removal = record_of_removal(item, item->version);

			sync_batch_writer_add(writer, &removal);
		}
	}
}
