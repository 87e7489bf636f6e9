/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the items of a shelf in pages, which are unpublished items of the same pool. */
#include "storage/shard_shelf.h"

#include <stdlib.h>

#include "storage/partition_databases.h"
#include "storage/partition_layout.h"
#include "storage/shard_copy.h"
#include "storage/shard_state.h"

#define PAGE_ITEMS 123u

/* A page follows the header of its block. No page in a list is empty. */
struct shelf_page {
	struct item *block;
	struct shelf_page *next;
	uint32_t count;
	struct item *items[PAGE_ITEMS];
};

struct shelf {
	struct shelf_page *top;
	struct shelf_page *bottom;
	/* The other fields are what the partition knew beside its items. */
	uint64_t entries;
	uint64_t version;
	uint64_t flushed;
	uint64_t flush_at_ms;
	uint64_t databases_flushed[DATABASE_COUNT];
};

struct shelf *shard_shelves_create(uint32_t count)
{
	return calloc(count, sizeof(struct shelf));
}

static struct shelf *shelf_of(const struct shard *shard, const struct partition *partition)
{
	return &shard->shelves[partition_number(partition) / shard->shard_count];
}

/* ---- pages ---- */

static bool add_page(struct shard *shard, struct shelf *shelf)
{
	struct item *block =
		item_pool_alloc(shard->pool, ITEM_HEADER_SIZE + sizeof(struct shelf_page));
	struct shelf_page *page;

	if (!block)
		return false;
	item_lay_out(block, 0, sizeof(*page), (struct item_attributes){ 0 });
	block->slot = SLOT_NONE;
	page = (void *)(block + 1);
	*page = (struct shelf_page){ .block = block, .next = shelf->top };
	if (!shelf->top)
		shelf->bottom = page;
	shelf->top = page;
	return true;
}

static struct item *last_of(const struct shelf_page *page)
{
	return page->items[page->count - 1];
}

static void remove_last(struct shard *shard, struct shelf_page **list)
{
	struct shelf_page *page = *list;

	if (--page->count > 0)
		return;
	__atomic_store_n(list, page->next, __ATOMIC_RELAXED);
	shard_item_discard(shard, page->block);
}

void shard_clear_shelf(struct shard *shard, const struct partition *partition)
{
	struct shelf *shelf = shelf_of(shard, partition);

	if (shelf->top) {
		shelf->bottom->next = shard->cleared_pages;
		__atomic_store_n(&shard->cleared_pages, shelf->top, __ATOMIC_RELAXED);
	}
	*shelf = (struct shelf){ 0 };
}

uint32_t shard_sweep_shelves(struct shard *shard, uint32_t work_max)
{
	uint32_t work = 0;

	for (; shard->cleared_pages && work < work_max; work++) {
		shard_retire(shard, last_of(shard->cleared_pages));
		remove_last(shard, &shard->cleared_pages);
	}
	return work;
}

bool shard_sweeps_shelves(const struct shard *shard)
{
	return __atomic_load_n(&shard->cleared_pages, __ATOMIC_RELAXED) != NULL;
}

/* ---- to the shelf ---- */

static void note_versions(struct shelf *shelf, const struct partition *partition)
{
	struct record flushes[DATABASE_COUNT];

	*shelf = (struct shelf){ .top = shelf->top, .bottom = shelf->bottom };
	shelf->version = partition_version(partition);
	shelf->flushed = partition_flushed(partition);
	shelf->flush_at_ms = partition_flush_at_ms(partition);
	for (uint32_t i = partition_unswept_flushes(partition, flushes); i-- > 0;)
		shelf->databases_flushed[flushes[i].value[0]] = flushes[i].version;
}

static bool shelve_item(struct shard *shard, struct partition *partition, struct item *item)
{
	struct shelf *shelf = shelf_of(shard, partition);

	if (item->version <= shelf->flushed || (item_flags(item) & ITEM_TOMBSTONE)) {
		shard_unpublish(shard, partition, item, shard_digest_of(shard, item), 0);
		return true;
	}
	if ((!shelf->top || shelf->top->count == PAGE_ITEMS) && !add_page(shard, shelf))
		return false;
	shard_unlink(shard, partition, item, shard_digest_of(shard, item), 0);
	/* Compaction passes such an item. A reader may still hold it, but never reads its slot. */
	item->slot = SLOT_NONE;
	shelf->top->items[shelf->top->count++] = item;
	return true;
}

enum status shard_shelve(struct shard *shard, struct partition *partition, uint32_t work_max)
{
	const struct item *items[SHARD_BATCH_MAX];
	struct partition_scan scan;
	uint32_t count;

	note_versions(shelf_of(shard, partition), partition);
	partition_drop_open(partition, &scan);
	count = partition_scan_next(partition, &scan, work_max, items, SHARD_BATCH_MAX);
	for (uint32_t i = 0; i < count; i++)
		item_prefetch(items[i]);
	for (uint32_t i = 0; i < count; i++) {
		if (!shelve_item(shard, partition, (struct item *)items[i])) {
			shard_clear_shelf(shard, partition);
			return STATUS_NO_SPACE;
		}
	}
	return partition_drop_close(partition, &scan) ? STATUS_OK : STATUS_RETRY;
}

/* ---- back to the partition ---- */

/* The partition has no item that a flush of all has taken, so there is nothing to scan. */
static void restore_versions(struct shard *shard, struct partition *partition,
			     const struct shelf *shelf)
{
	const struct partition_scan done = { 0 };

	partition_flush_import(partition, &done, shelf->flushed, 0);
	if (shelf->flush_at_ms != 0)
		partition_flush_import(partition, &done, shelf->version, shelf->flush_at_ms);
	shard_note_flush(shard, partition);
	for (uint32_t i = 0; i < DATABASE_COUNT; i++) {
		const struct record flush =
			record_of_database_flush(shelf->databases_flushed[i], i);

		partition_flush_database(partition, &flush);
	}
	partition_note_version(partition, shelf->version);
}

static enum status unshelve_item(struct shard *shard, struct partition *partition,
				 struct item *item)
{
	const struct record record = record_of_item(item);
	const struct key_ref key = shard_key_of_record(shard, partition, &record);
	enum status status;
	int32_t position;

	index_lookup_new(shard->index, &key, &position);
	index_allow_overdraft(shard->index, true);
	status = shard_insert_item(shard, partition, &key, position, item);
	index_allow_overdraft(shard->index, false);
	if (status != STATUS_OK)
		item->slot = SLOT_NONE;
	return status;
}

enum status shard_unshelve(struct shard *shard, struct partition *partition, uint32_t work_max)
{
	struct shelf *shelf = shelf_of(shard, partition);
	enum status status = STATUS_OK;

	if (!partition_is_copy(partition)) {
		partition_begin_copy(partition, false);
		restore_versions(shard, partition, shelf);
	}
	for (uint32_t work = 0; shelf->top && status == STATUS_OK; work++) {
		status = work < work_max ? unshelve_item(shard, partition, last_of(shelf->top))
					 : STATUS_RETRY;
		if (status == STATUS_OK)
			remove_last(shard, &shelf->top);
	}
	if (status != STATUS_RETRY)
		shard_clear_shelf(shard, partition);
	return status;
}

/* ---- a catch-up, whose items stay in the partition ---- */

void shard_reopen_copy(struct shard *shard, struct partition *partition)
{
	struct shelf *shelf = shelf_of(shard, partition);

	assert(!shelf->top);
	note_versions(shelf, partition);
	shelf->entries = partition->items + partition->parts;
	partition_reopen_copy(partition);
}

void shard_restore_copy(struct shard *shard, struct partition *partition)
{
	const struct shelf *shelf = shelf_of(shard, partition);

	if (!partition_is_merging(partition) || partition_version(partition) != 0 ||
	    partition->items + partition->parts != shelf->entries)
		return;
	restore_versions(shard, partition, shelf);
	shard_end_merging(shard, partition);
}
