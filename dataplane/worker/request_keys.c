/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes KEYS. One request scans few slots, so that other requests wait for microseconds only. */
#include "dataplane/worker/request_keys.h"

#include <assert.h>
#include <sys/param.h>

#include "dataplane/replication/replication_wait.h"
#include "dataplane/wire/wire_replicas.h"
#include "dataplane/worker/worker_key_walk.h"

#define SLOTS_MAX 1024u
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
	struct key_walk walk;

	if (room < LISTED_SIZE_MAX) {
		reply(e, WIRE_TOO_LARGE, 0);
		return;
	}
	if (wanted.left_out == WIRE_REPLICAS_LEFT_OUT && wanted.prefix_size == sizeof(uint64_t)) {
		count_replicas(e, wanted.slot, wire_get_u64(wanted.prefix));
		return;
	}
	key_walk_open(&walk, shard_partition(core->shared->cores[op->worker]->shard, op->partition),
		      page.epoch, &cursor, SLOTS_MAX, core_item_ms(core));
	fill(&walk, &wanted, &page, keys, (uint32_t)MIN(room, WIRE_KEYS_PAGE_SIZE_MAX));
	assert(page.size <= sizeof(keys));
	key_walk_close(&walk, &cursor);
	page.next_slot = cursor.slot;
	wire_keys_page_write(request_reply_open(e->core, e->request, WIRE_KEYS, WIRE_OK, 0,
						WIRE_KEYS_HEAD_SIZE + page.size),
			     &page);
}
