/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes KEYS. One request scans few slots, so that other requests wait for microseconds only.
 * A request that counts a whole database is usually answered from the partition's counter.
 */
#include "dataplane/worker/request_keys.h"

#include <assert.h>
#include <sys/param.h>

#include "dataplane/replication/replication_wait.h"
#include "dataplane/wire/wire_replicas.h"
#include "dataplane/worker/worker_key_walk.h"
#include "storage/partition_databases.h"

#define SLOTS_MAX 1024u
/* A count that has to scan begins with so few slots, because one datagram asks for many counts. */
#define FIRST_COUNT_SLOTS_MAX 128u
/* Expired keys are left out of a count if the database has at most so many keys in the partition,
 * and the partition at most so many items. Otherwise they count until they are swept.
 */
#define EXACT_KEYS_MAX 256u
#define EXACT_ITEMS_MAX 4096u
#define GROUP 16u
#define LISTED_SIZE_MAX (1u + WIRE_KEY_SIZE_MAX)

static bool is_selected(const struct wire_keys *wanted, const struct item *item)
{
	const uint8_t *key = item_key(item);

	return (item->key_size < 2 || wire_get_u16(key) <= wanted->head_max) &&
	       !(wanted->left_out & (item_is_hash(item) ? WIRE_KEYS_HASHES : WIRE_KEYS_STRINGS)) &&
	       item->key_size >= wanted->prefix_size &&
	       memcmp(key, wanted->prefix, wanted->prefix_size) == 0;
}

/* Lists the wanted keys in the 'room' bytes at 'keys', or only counts them if wanted->count_max is
 * 0. The scan cannot go back, so it fetches only as many items as are certain to fit.
 */
static void fill(struct key_walk *walk, const struct wire_keys *wanted, struct wire_keys_page *page,
		 uint8_t *keys, uint32_t room)
{
	while (!key_walk_is_over(walk)) {
		const struct item *items[GROUP];
		uint32_t count = GROUP;

		if (wanted->count_max > 0)
			count = MIN(wanted->count_max - page->count,
				    (room - page->size) / LISTED_SIZE_MAX);
		if (count == 0)
			return;
		count = key_walk_next(walk, items, MIN(count, GROUP));
		for (uint32_t i = 0; i < count; i++) {
			if (!is_selected(wanted, items[i]))
				continue;
			page->count++;
			if (wanted->count_max == 0)
				continue;
			keys[page->size++] = items[i]->key_size;
			memcpy(keys + page->size, item_key(items[i]), items[i]->key_size);
			page->size += items[i]->key_size;
		}
	}
}

/* Returns the database whose keys are all selected, as by DBSIZE, or else DATABASE_COUNT. */
static uint32_t selected_database(const struct wire_keys *wanted)
{
	const uint32_t database = wanted->head_max - (DATABASE_MARK << 8);
	const bool is_whole = database == 0
				      ? wanted->prefix_size == 0
				      : wanted->prefix_size == sizeof(uint16_t) &&
						wire_get_u16(wanted->prefix) == wanted->head_max;

	return is_whole && wanted->left_out == 0 ? MIN(database, DATABASE_COUNT) : DATABASE_COUNT;
}

/* Counts the wanted keys of a whole partition by its counter. Returns false if they need a scan. */
static bool count_at_once(const struct partition *partition, const struct wire_keys *wanted,
			  uint64_t now_ms, struct wire_keys_page *page)
{
	const uint32_t database = selected_database(wanted);
	struct partition_stats stats;
	struct database_count found;
	bool is_small;

	if (database == DATABASE_COUNT)
		return false;
	found = partition_count_database(partition, database, now_ms);
	partition_stats(partition, &stats);
	is_small = found.count <= EXACT_KEYS_MAX && stats.items <= EXACT_ITEMS_MAX;
	if (found.may_include_flushed || (found.may_include_expired && is_small))
		return false;
	page->count = found.count;
	return true;
}

/* Answers the question of wire_replicas.h. The reply tells of no item, so it is not held. */
static void count_replicas(const struct execution *e, uint32_t filter, uint64_t turn)
{
	struct core *core = e->core;
	struct wire_keys_page page = { .keys = e->op->value };

	if (core->has_backups) {
		turn = turn ? turn : core->replication->turn;
		page.count = BACKUP_COUNT_MAX;
		for (uint32_t p = core->index; p < core->shared->partition_count;
		     p += core->shared->worker_count) {
			if (!wire_filter_has(filter, p) || !route_is_own(core->route, p))
				continue;
			page.count = RTE_MIN(
				page.count, replication_wait_count(core, p, turn, &page.next_slot));
			page.epoch += wire_replicas_digest(p, core->route->epochs[p]);
		}
		core->replication->noted_ops |= UINT64_C(1) << e->i;
	}
	wire_keys_page_write(
		request_reply_open(core, e->request, WIRE_KEYS, WIRE_OK, turn, WIRE_KEYS_HEAD_SIZE),
		&page);
}

void request_keys(const struct execution *e)
{
	const struct core *core = e->core;
	const struct request_op *op = &core->batch.ops[e->i];
	const struct wire_keys wanted = wire_keys_read(e->op->value, e->op->value_size);
	const int64_t room = request_reply_room(e->request) - WIRE_KEYS_HEAD_SIZE;
	uint8_t keys[WIRE_KEYS_PAGE_SIZE_MAX];
	struct wire_keys_page page = { .epoch = core->route->epochs[op->partition], .keys = keys };
	struct key_cursor cursor = { op->partition, wanted.slot, UINT32_MAX, page.epoch };
	const struct partition *partition =
		shard_partition(core->shared->cores[op->worker]->shard, op->partition);
	const bool begins_count = wanted.count_max == 0 && wanted.slot == 0;
	struct key_walk walk;

	if (room < (wanted.count_max > 0 ? LISTED_SIZE_MAX : 0)) {
		reply(e, WIRE_TOO_LARGE, 0);
		return;
	}
	if (wanted.left_out == WIRE_REPLICAS_LEFT_OUT && wanted.prefix_size == sizeof(uint64_t)) {
		count_replicas(e, wanted.slot, wire_get_u64(wanted.prefix));
		return;
	}
	if (!begins_count || !count_at_once(partition, &wanted, core_item_ms(core), &page)) {
		key_walk_open(&walk, partition, page.epoch, &cursor,
			      begins_count ? FIRST_COUNT_SLOTS_MAX : SLOTS_MAX, core_item_ms(core));
		fill(&walk, &wanted, &page, keys,
		     (uint32_t)MIN(room, wire_keys_page_size_max(wanted)));
		assert(page.size <= sizeof(keys));
		key_walk_close(&walk, &cursor);
		page.next_slot = cursor.slot;
	}
	wire_keys_page_write(request_reply_open(e->core, e->request, WIRE_KEYS, WIRE_OK, 0,
						WIRE_KEYS_HEAD_SIZE + page.size),
			     &page);
}
