/* SPDX-License-Identifier: BSD-3-Clause */
/* The scan's cursor, and the writes behind it. */
#include "storage/partition_export.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <urcu-qsbr.h>

#include "storage/partition_layout.h"
#include "storage/partition_listener.h"

struct partition_export {
	_Alignas(64)
		uint32_t cursor;   /* first slot not yet passed: naturally atomic, the scanner's */
	_Alignas(64) uint32_t end; /* first slot the scan leaves out; constant since the begin */
	struct delta_ring *ring;
};

int partition_export_create(struct partition_export **result, size_t ring_size)
{
	struct partition_export *export = aligned_alloc(64, sizeof(*export));
	int error;

	*result = NULL;
	if (!export)
		return -ENOMEM;
	*export = (struct partition_export){ 0 };
	error = delta_ring_create(&export->ring, ring_size);
	if (error != 0) {
		free(export);
		return error;
	}
	*result = export;
	return 0;
}

void partition_export_destroy(struct partition_export *export)
{
	if (!export)
		return;
	delta_ring_destroy(export->ring);
	free(export);
}

struct delta_ring *partition_export_ring(const struct partition_export *export)
{
	return export->ring;
}

/* --- The owner --- */

void partition_begin_export(struct partition *partition, struct partition_export *export)
{
	assert(!partition->export);
	export->cursor = 0;
	export->end = (uint32_t)partition->slot_count;
	__atomic_store_n(&partition->export, export, __ATOMIC_RELEASE);
	partition_note_watchers(partition);
	if (partition->flush_at_ms != 0)
		partition_export_flush(partition, partition->version_last, partition->flush_at_ms);
}

void partition_end_export(struct partition *partition)
{
	__atomic_store_n(&partition->export, NULL, __ATOMIC_RELAXED);
	partition_note_watchers(partition);
}

struct partition_export *partition_export_of(const struct partition *partition)
{
	return partition->export;
}

bool partition_is_key_migrated(const struct partition *partition, uint32_t slot)
{
	const struct partition_export *export = partition->export;

	return slot < __atomic_load_n(&export->cursor, __ATOMIC_RELAXED) || slot >= export->end;
}

bool partition_export_has_room(const struct partition *partition)
{
	const struct partition_listener *listener = partition->listener;

	return (!partition->export || delta_ring_is_half_empty(partition->export->ring)) &&
	       (!listener || listener->has_room(listener));
}

void partition_export_write(struct partition *partition, const struct item *item, uint64_t removal)
{
	struct record record = removal ? record_of_removal(item, removal) : record_of_item(item);

	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (partition_is_key_migrated(partition, item->slot))
		delta_ring_put(partition->export->ring, &record);
}

void partition_export_flush(struct partition *partition, uint64_t version, uint64_t at_ms)
{
	struct record record = record_of_flush(version, at_ms);

	delta_ring_put(partition->export->ring, &record);
}

/* --- The scanner --- */

void partition_mark_key_migrated(struct partition *partition, uint32_t slot)
{
	__atomic_store_n(&partition->export->cursor, slot + 1, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
}

/* A hint: what is there when the scan comes may be something else. */
static void prefetch_item(const struct partition *partition, uint32_t slot)
{
	uintptr_t word = __atomic_load_n(partition_slot_at(partition, slot), __ATOMIC_RELAXED);

	if (!slot_has_item(word))
		return;
	__builtin_prefetch(slot_item(word));
	__builtin_prefetch((const uint8_t *)slot_item(word) + 64);
}

static bool is_live(const struct item *item, uint64_t flushed)
{
	return item->version > flushed &&
	       !(item_flags(item) & ITEM_TOMBSTONE);
}

uint32_t partition_export_take(struct partition *partition, uint32_t slot_max,
			       const struct item **items)
{
	const struct partition_export *export = partition->export;
	uint32_t first = export->cursor;
	uint32_t left = export->end - first;
	uint32_t end = first + (slot_max < left ? slot_max : left);
	uint64_t flushed = partition_flushed(partition);
	uint32_t count = 0;

	if (first == end)
		return 0;
	for (uint32_t slot = end; slot < export->end && slot - end < slot_max; slot++)
		prefetch_item(partition, slot);
	partition_mark_key_migrated(partition, end - 1);
	for (uint32_t slot = first; slot < end; slot++) {
		uintptr_t word =
			__atomic_load_n(partition_slot_at(partition, slot), __ATOMIC_CONSUME);

		if (slot_has_item(word) && is_live(slot_item(word), flushed))
			items[count++] = slot_item(word);
	}
	return count;
}

bool partition_export_is_done(const struct partition *partition)
{
	return partition->export->cursor >= partition->export->end;
}
