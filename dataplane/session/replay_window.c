/* SPDX-License-Identifier: BSD-3-Clause */
/* Windows of remembered replies, and the pool of blocks that they borrow from. */
#include "dataplane/session/replay_window.h"

#include <errno.h>
#include <rte_bitops.h>
#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_format.h"
#include "storage/base/counter.h"
#include "storage/base/mapping.h"

#define NONE UINT32_MAX
#define NO_BLOCK 0u

/* The places of a window's blocks: first those of its slots, then those of its ring. */
#define SLOT_PLACES (REPLAY_WINDOW_SIZE / REPLAY_BLOCK_SLOT_COUNT)
#define RING_PLACES (REPLAY_RING_SIZE / REPLAY_BLOCK_SIZE)
#define PLACES (SLOT_PLACES + RING_PLACES)

/* Bits of replay_window.retired. */
#define RETIRED_SPAN 64u

/* Windows for each session of a worker at most. Sessions of other workers and nodes write here too,
 * and a window outlives its session.
 */
#define WINDOWS_PER_SESSION_MAX 8u

static_assert((uint64_t)REPLAY_COUNT_MAX * PLACES <= NONE, "a tag fits, and is not NONE");
static_assert(REPLAY_BLOCK_SIZE == REPLAY_BLOCK_SLOT_COUNT * sizeof(struct replay_slot),
	      "slots fill a block");
static_assert(REPLAY_WINDOW_BYTES ==
		      sizeof(struct replay_window) + sizeof(struct age_link) + sizeof(uint32_t),
	      "a window, its link and a bucket");
static_assert(REPLAY_BLOCK_BYTES == REPLAY_BLOCK_SIZE + sizeof(struct replay_loan) +
					    sizeof(struct age_link) + sizeof(uint32_t),
	      "a block, its loan, its link and a bucket");
static_assert(REPLAY_IDLE_MIN_MS >= WIRE_RETRANSMIT_MS_MAX + REPLAY_TOUCH_MS,
	      "no copy of a write outlives what is remembered of it");

/* ---- life ---- */

/* Windows get a quarter of the bytes. If that is too little for the worker's own sessions and an
 * eighth more, they get up to two thirds.
 */
struct replay_options replay_options_within(uint64_t bytes, uint32_t session_count,
					    uint32_t worker_count)
{
	const uint64_t fitting = bytes / REPLAY_WINDOW_BYTES;
	const uint64_t needed = RTE_MIN(session_count + session_count / 8ull, fitting * 2 / 3);
	const uint64_t useful = (uint64_t)RTE_MAX(session_count, REPLAY_WINDOW_COUNT_DEFAULT) *
				RTE_MIN(worker_count + 1, WINDOWS_PER_SESSION_MAX);
	const uint64_t ample = RTE_MIN(useful, fitting / 4);
	const uint64_t windows = RTE_MAX(needed, ample);

	return (struct replay_options){
		.window_count = (uint32_t)windows,
		.block_count =
			(uint32_t)((bytes - windows * REPLAY_WINDOW_BYTES) / REPLAY_BLOCK_BYTES),
	};
}

static uint32_t count_or(uint32_t count, uint32_t count_default)
{
	return count ? count : count_default;
}

static int allocate_windows(struct replay_table *table)
{
	size_t size = table->window_count * sizeof(struct replay_window);
	uint32_t bucket_count = rte_align32prevpow2(table->window_count);

	table->windows = aligned_alloc(_Alignof(struct replay_window), size);
	table->buckets = calloc(bucket_count, sizeof(uint32_t));
	if (!table->windows || !table->buckets)
		return -ENOMEM;
	memset(table->buckets, 0xff, bucket_count * sizeof(uint32_t));
	table->bucket_mask = bucket_count - 1;
	table->free = NONE;
	return age_list_init(&table->ages, table->window_count);
}

static int allocate_pool(struct replay_pool *pool)
{
	const uint32_t bucket_count = rte_align32prevpow2(pool->count);
	const size_t size = (pool->count + 1ul) * REPLAY_BLOCK_SIZE;

	/* Not cleared here: memory is used only when a block is first taken. */
	pool->slots = aligned_alloc(REPLAY_BLOCK_SIZE, size);
	pool->loans = calloc(pool->count + 1, sizeof(*pool->loans));
	pool->buckets = calloc(bucket_count, sizeof(*pool->buckets));
	pool->bucket_mask = bucket_count - 1;
	if (!pool->slots || !pool->loans || !pool->buckets)
		return -ENOMEM;
	/* Many sessions touch more small pages than the TLB holds. The first pages stay small, so
	 * that a node with few writes takes little memory.
	 */
	if (size > MAPPING_HUGE_PAGE_SIZE)
		mapping_use_huge_pages((uint8_t *)pool->slots + MAPPING_HUGE_PAGE_SIZE,
				       size - MAPPING_HUGE_PAGE_SIZE);
	pool->loans[NO_BLOCK].tag = NONE;
	return age_list_init(&pool->ages, pool->count + 1);
}

int replay_table_create(struct replay_table **table_out, const struct replay_options *options)
{
	static const struct replay_options defaults;
	const struct replay_options *wanted = options ? options : &defaults;
	struct replay_table *table;

	if (wanted->window_count > REPLAY_COUNT_MAX || wanted->block_count > REPLAY_COUNT_MAX)
		return -EINVAL;
	table = calloc(1, sizeof(*table));
	if (!table)
		return -ENOMEM;
	table->window_count = count_or(wanted->window_count, REPLAY_WINDOW_COUNT_DEFAULT);
	table->pool.count = count_or(wanted->block_count, REPLAY_BLOCK_COUNT_DEFAULT);
	if (allocate_windows(table) != 0 || allocate_pool(&table->pool) != 0) {
		replay_table_destroy(table);
		return -ENOMEM;
	}
	*table_out = table;
	return 0;
}

void replay_table_destroy(struct replay_table *table)
{
	if (!table)
		return;
	age_list_fini(&table->pool.ages);
	free(table->pool.buckets);
	free(table->pool.loans);
	free(table->pool.slots);
	age_list_fini(&table->ages);
	free(table->buckets);
	free(table->windows);
	free(table);
}

static void count_shortage(uint64_t *counter)
{
	if (counter)
		counter_add(counter, 1);
}

/* ---- what remains of a block that is taken back ---- */

static void retire_sequence(struct replay_window *window, uint32_t sequence)
{
	if (sequence > window->retired_top) {
		uint32_t step = sequence - window->retired_top;

		window->retired = step < RETIRED_SPAN ? window->retired << step : 0;
		window->retired_top = sequence;
	}
	if (window->retired_top - sequence < RETIRED_SPAN)
		window->retired |= UINT64_C(1) << (window->retired_top - sequence);
}

static void retire_slots(struct replay_window *window, const struct replay_slot *slots)
{
	for (uint32_t i = 0; i < REPLAY_BLOCK_SLOT_COUNT; i++) {
		retire_sequence(window, RTE_MIN(slots[i].sequence, window->rescued.sequence));
		if (slots[i].sequence > window->rescued.sequence)
			window->rescued = slots[i];
	}
}

/* The newest sequence at 'position' of the window that counts as used; 0 = none. */
static uint32_t retired_at(const struct replay_window *window, uint32_t position)
{
	uint32_t back = (window->retired_top - position) % REPLAY_WINDOW_SIZE;

	if (back < RETIRED_SPAN && !(window->retired >> back & 1))
		back += REPLAY_WINDOW_SIZE;
	return window->retired_top > back ? window->retired_top - back : 0;
}

/* Fills a new block of slots, so that it refuses every sequence that an earlier block at this place
 * would have refused.
 */
static void restore_slots(struct replay_window *window, uint32_t place, struct replay_slot *slots)
{
	const uint32_t position = window->rescued.sequence % REPLAY_WINDOW_SIZE;
	struct replay_slot *slot = &slots[position % REPLAY_BLOCK_SLOT_COUNT];

	for (uint32_t i = 0; i < REPLAY_BLOCK_SLOT_COUNT; i++)
		slots[i] = (struct replay_slot){
			.sequence = retired_at(window, place * REPLAY_BLOCK_SLOT_COUNT + i),
			.size = REPLAY_SIZE_FORGOTTEN,
			.is_evicted = window->has_evictions,
		};
	if (position / REPLAY_BLOCK_SLOT_COUNT != place)
		return;
	if (window->rescued.sequence >= slot->sequence)
		*slot = window->rescued;
	window->rescued = (struct replay_slot){ 0 };
}

/* Gives up the ring's bytes up to the last one that was written into its block at 'place'. */
static void retire_ring(struct replay_window *window, uint32_t place)
{
	const uint64_t newest = (window->ring_head - 1) / REPLAY_BLOCK_SIZE;
	const uint64_t number = newest - (newest - (place - SLOT_PLACES)) % RING_PLACES;
	const uint64_t end = RTE_MIN((number + 1) * REPLAY_BLOCK_SIZE, window->ring_head);

	window->ring_floor = RTE_MAX(window->ring_floor, end);
}

/* ---- blocks ---- */

static uint32_t tag_of(uint32_t window, uint32_t place)
{
	return window * PLACES + place;
}

static struct replay_slot *slots_of(const struct replay_pool *pool, uint32_t block)
{
	return &pool->slots[(size_t)block * REPLAY_BLOCK_SLOT_COUNT];
}

/* The buckets of one window are neighbours, so a busy session keeps them in the cache. */
static uint32_t *block_bucket(const struct replay_pool *pool, uint32_t tag)
{
	return &pool->buckets[(tag / PLACES * 0x9e3779b1u + tag) & pool->bucket_mask];
}

static uint32_t find_block(const struct replay_pool *pool, uint32_t tag)
{
	uint32_t block = *block_bucket(pool, tag);

	while (block != NO_BLOCK && pool->loans[block].tag != tag)
		block = pool->loans[block].next;
	return block;
}

static void free_block(struct replay_table *table, uint32_t block)
{
	struct replay_pool *pool = &table->pool;
	struct replay_loan *loan = &pool->loans[block];
	struct replay_window *window = &table->windows[loan->tag / PLACES];
	uint32_t *link = block_bucket(pool, loan->tag);

	while (*link != block)
		link = &pool->loans[*link].next;
	*link = loan->next;
	age_list_remove(&pool->ages, block);
	window->block_count--;
	if (window->block == block)
		window->group = NONE;
	*loan = (struct replay_loan){ .tag = NONE, .next = pool->free };
	pool->free = block;
}

static bool may_grow(const struct replay_pool *pool)
{
	/* A pool always gets this many blocks, so that a few sessions can write without losing any. */
	constexpr uint32_t BLOCK_COUNT_MIN = 256;

	return pool->touched < pool->count &&
	       (pool->touched < BLOCK_COUNT_MIN ||
		!__atomic_load_n(&pool->is_growth_barred, __ATOMIC_RELAXED));
}

/* Takes back the block that was used longest ago, if no copy of its writes can arrive any more or
 * if the pool has no other. The first case keeps the resident memory as small as the load allows.
 */
static void reclaim_block(struct replay_table *table, uint64_t now_ms)
{
	const struct replay_pool *pool = &table->pool;
	const uint32_t block = pool->ages.oldest;
	struct replay_window *window;
	uint32_t place;

	if (block == AGE_LIST_NONE)
		return;
	window = &table->windows[pool->loans[block].tag / PLACES];
	place = pool->loans[block].tag % PLACES;
	if ((uint32_t)now_ms - pool->loans[block].touched_ms < REPLAY_IDLE_MIN_MS) {
		if (may_grow(pool))
			return;
		window->has_evictions = true;
		count_shortage(table->evictions);
	}
	if (place < SLOT_PLACES)
		retire_slots(window, slots_of(pool, block));
	else
		retire_ring(window, place);
	free_block(table, block);
}

static __rte_noinline uint32_t lend_block(struct replay_table *table, uint32_t tag, uint64_t now_ms)
{
	struct replay_pool *pool = &table->pool;
	struct replay_window *window = &table->windows[tag / PLACES];
	uint32_t *bucket = block_bucket(pool, tag);
	uint32_t block;

	if (pool->free == NO_BLOCK)
		reclaim_block(table, now_ms);
	block = pool->free != NO_BLOCK ? pool->free : ++pool->touched;
	assert(block <= pool->count);
	pool->free = pool->loans[block].next;
	pool->loans[block] = (struct replay_loan){ tag, *bucket, (uint32_t)now_ms };
	*bucket = block;
	age_list_add(&pool->ages, block);
	window->block_count++;
	if (tag % PLACES < SLOT_PLACES)
		restore_slots(window, tag % PLACES, slots_of(pool, block));
	return block;
}

/* The block of 'tag', which is about to be written. Any other block may be taken back for it. */
static inline uint32_t use_block(struct replay_table *table, uint32_t tag, uint64_t now_ms)
{
	struct replay_pool *pool = &table->pool;
	const uint32_t block = find_block(pool, tag);

	if (unlikely(block == NO_BLOCK))
		return lend_block(table, tag, now_ms);
	if (unlikely((uint32_t)now_ms - pool->loans[block].touched_ms >= REPLAY_TOUCH_MS)) {
		pool->loans[block].touched_ms = (uint32_t)now_ms;
		age_list_renew(&pool->ages, block);
	}
	return block;
}

/* ---- windows ---- */

/* Tokens are random already. */
static uint32_t *bucket_of(const struct replay_table *table, uint64_t token)
{
	return &table->buckets[token & table->bucket_mask];
}

static uint32_t find(const struct replay_table *table, uint32_t session_id, uint64_t token)
{
	uint32_t index = *bucket_of(table, token);

	while (index != NONE && (table->windows[index].token != token ||
				 table->windows[index].session_id != session_id))
		index = table->windows[index].next;
	return index;
}

static void release(struct replay_table *table, uint32_t index)
{
	struct replay_window *window = &table->windows[index];
	uint32_t *link = bucket_of(table, window->token);

	while (*link != index)
		link = &table->windows[*link].next;
	*link = window->next;
	age_list_remove(&table->ages, index);
	for (uint32_t place = 0; place < PLACES && window->block_count > 0; place++) {
		uint32_t block = find_block(&table->pool, tag_of(index, place));

		if (block != NO_BLOCK)
			free_block(table, block);
	}
	table->open_count--;
	window->token = 0;
	window->next = table->free;
	table->free = index;
}

void replay_forget(struct replay_table *table, uint32_t session_id, uint64_t token)
{
	uint32_t index = find(table, session_id, token);

	if (index != NONE)
		release(table, index);
}

void replay_bar(struct replay_table *table, uint64_t token, uint64_t now_ms, uint64_t until_ms)
{
	struct replay_bar *bar = &table->bars[token % REPLAY_BAR_COUNT];

	bar->token = now_ms < bar->until_ms && bar->token != token ? 0 : token;
	bar->until_ms = RTE_MAX(bar->until_ms, until_ms);
}

static bool is_barred(const struct replay_table *table, uint64_t token, uint64_t now_ms)
{
	const struct replay_bar *bar = &table->bars[token % REPLAY_BAR_COUNT];

	return now_ms < bar->until_ms && (bar->token == 0 || bar->token == token);
}

/* Whether the session may have a window. If need be, the one that is idle longest is ended. */
static bool make_room(struct replay_table *table, uint32_t session_id, uint64_t now_ms)
{
	const uint32_t oldest = table->ages.oldest;

	if (table->open_count <
	    (session_id == 0 ? table->window_count : replay_writers_max(table->window_count)))
		return true;
	if (now_ms - table->windows[oldest].touched_ms < REPLAY_IDLE_MIN_MS)
		return false;
	release(table, oldest);
	return true;
}

static __rte_noinline uint32_t open_window(struct replay_table *table, uint32_t session_id,
					   uint64_t token, uint64_t now_ms)
{
	uint32_t *bucket = bucket_of(table, token);
	uint32_t index;

	if (is_barred(table, token, now_ms) || !make_room(table, session_id, now_ms)) {
		count_shortage(table->windows_full);
		return NONE;
	}
	index = table->free;
	if (index == NONE)
		index = table->untouched++;
	else
		table->free = table->windows[index].next;
	table->windows[index] = (struct replay_window){ .token = token,
							.session_id = session_id,
							.next = *bucket,
							.touched_ms = now_ms,
							.group = NONE };
	*bucket = index;
	table->open_count++;
	age_list_add(&table->ages, index);
	return index;
}

static bool is_touch_due(const struct replay_window *window, uint64_t now_ms)
{
	return now_ms - window->touched_ms >= REPLAY_TOUCH_MS;
}

/* ---- slots ---- */

static uint32_t slot_tag(uint32_t window, uint32_t sequence)
{
	return tag_of(window, sequence / REPLAY_BLOCK_SLOT_COUNT % SLOT_PLACES);
}

static struct replay_slot *slot_in(const struct replay_table *table, uint32_t block,
				   uint32_t sequence)
{
	return &table->pool.slots[block * REPLAY_BLOCK_SLOT_COUNT +
				  sequence % REPLAY_BLOCK_SLOT_COUNT];
}

static __rte_noinline struct replay_slot *find_slot(const struct replay_table *table,
						    uint32_t window, uint32_t sequence)
{
	const uint32_t block = find_block(&table->pool, slot_tag(window, sequence));

	return block == NO_BLOCK ? &table->windows[window].rescued
				 : slot_in(table, block, sequence);
}

/* The slot that has the deduplication slot's write, if any has. The caller compares its sequence. */
static inline struct replay_slot *slot_of(const struct replay_table *table,
					  struct dedup_slot dedup_slot)
{
	if (unlikely(table->pool.loans[dedup_slot.block].tag !=
		     slot_tag(dedup_slot.window, dedup_slot.sequence)))
		return find_slot(table, dedup_slot.window, dedup_slot.sequence);
	return slot_in(table, dedup_slot.block, dedup_slot.sequence);
}

/* The verdict on a sequence whose slot is taken by itself or a newer one. */
static __rte_noinline enum replay_verdict judge_seen(const struct replay_window *window,
						     const struct replay_slot *slot,
						     uint32_t sequence)
{
	if (sequence < slot->sequence || sequence == 0)
		return REPLAY_OLD;
	if (slot->size == REPLAY_SIZE_IN_PROGRESS)
		return REPLAY_IN_PROGRESS;
	if (slot->size == REPLAY_SIZE_FORWARDED)
		return REPLAY_FORWARDED;
	if (slot->size == REPLAY_SIZE_FORGOTTEN)
		return slot->is_evicted ? REPLAY_EVICTED : REPLAY_FORGOTTEN;
	if (slot->size <= REPLAY_SLOT_REPLY_SIZE)
		return REPLAY_KNOWN;
	if (window->ring_head - slot->ring_at > REPLAY_RING_SIZE)
		return REPLAY_FORGOTTEN;
	if (slot->ring_at < window->ring_floor)
		return window->has_evictions ? REPLAY_EVICTED : REPLAY_FORGOTTEN;
	return REPLAY_KNOWN;
}

static inline enum replay_verdict begin_in_block(struct replay_table *table,
						 const struct replay_window *window,
						 struct dedup_slot *dedup_slot)
{
	const uint32_t sequence = dedup_slot->sequence;
	struct replay_slot *slot = slot_in(table, window->block, sequence);

	dedup_slot->block = window->block;
	if (unlikely(sequence <= slot->sequence))
		return judge_seen(window, slot, sequence);
	__builtin_prefetch(slot + 2, 1); /* the next cache line, for the session's next writes */
	slot->sequence = sequence;
	slot->size = REPLAY_SIZE_IN_PROGRESS;
	return REPLAY_NEW;
}

/* The session has no window yet, its age is due, or it writes into another block than before. */
static __rte_noinline enum replay_verdict prepare_and_begin(struct replay_table *table,
							    uint32_t session_id, uint64_t token,
							    uint64_t now_ms,
							    struct dedup_slot *dedup_slot)
{
	struct replay_window *window;

	if (unlikely(dedup_slot->window == NONE))
		dedup_slot->window = open_window(table, session_id, token, now_ms);
	if (unlikely(dedup_slot->window == NONE))
		return REPLAY_NO_WINDOW;
	window = &table->windows[dedup_slot->window];
	if (unlikely(is_touch_due(window, now_ms))) {
		window->touched_ms = now_ms;
		age_list_renew(&table->ages, dedup_slot->window);
	}
	table->now_ms = now_ms;
	window->block =
		use_block(table, slot_tag(dedup_slot->window, dedup_slot->sequence), now_ms);
	window->group = dedup_slot->sequence / REPLAY_BLOCK_SLOT_COUNT;
	return begin_in_block(table, window, dedup_slot);
}

enum replay_verdict replay_begin(struct replay_table *table, uint32_t session_id, uint64_t token,
				 uint32_t sequence, uint64_t now_ms, struct dedup_slot *dedup_slot)
{
	const uint32_t index = find(table, session_id, token);

	dedup_slot->window = index;
	dedup_slot->sequence = sequence;
	if (unlikely(index == NONE || is_touch_due(&table->windows[index], now_ms) ||
		     table->windows[index].group != sequence / REPLAY_BLOCK_SLOT_COUNT))
		return prepare_and_begin(table, session_id, token, now_ms, dedup_slot);
	return begin_in_block(table, &table->windows[index], dedup_slot);
}

/* Each loop reads what the one before it has fetched. With thousands of sessions, a window is often
 * not the first of its bucket, so the second loop searches for it. A collision of blocks only
 * fetches a wrong line.
 */
void replay_prefetch(const struct replay_table *table, struct replay_hint *hints, uint32_t count)
{
	const struct replay_pool *pool = &table->pool;
	struct replay_hint *hint, *end = hints + count;

	for (hint = hints; hint < end; hint++) {
		hint->window = *bucket_of(table, hint->token);
		if (hint->window == NONE)
			continue;
		__builtin_prefetch(&table->windows[hint->window]);
		__builtin_prefetch(block_bucket(pool, slot_tag(hint->window, hint->sequence)));
	}
	for (hint = hints; hint < end; hint++) {
		const uint32_t group = hint->sequence / REPLAY_BLOCK_SLOT_COUNT;
		uint32_t block;

		while (hint->window != NONE && table->windows[hint->window].token != hint->token)
			hint->window = table->windows[hint->window].next;
		if (hint->window == NONE)
			continue;
		block = table->windows[hint->window].block;
		if (table->windows[hint->window].group != group) {
			block = *block_bucket(pool, slot_tag(hint->window, hint->sequence));
			__builtin_prefetch(&pool->ages.links[block]);
		}
		__builtin_prefetch(&pool->loans[block]);
		__builtin_prefetch(slot_in(table, block, hint->sequence));
	}
}

/* ---- replies ---- */

static uint32_t ring_tag(uint32_t window, uint64_t ring_at)
{
	return tag_of(window, SLOT_PLACES + (uint32_t)(ring_at / REPLAY_BLOCK_SIZE % RING_PLACES));
}

static uint8_t *ring_bytes(const struct replay_table *table, uint32_t block, uint64_t ring_at)
{
	return (uint8_t *)slots_of(&table->pool, block) + ring_at % REPLAY_BLOCK_SIZE;
}

/* How many of 'size' bytes from 'ring_at' on are in one block. */
static size_t ring_piece(uint64_t ring_at, size_t size)
{
	return RTE_MIN(size, REPLAY_BLOCK_SIZE - ring_at % REPLAY_BLOCK_SIZE);
}

static void ring_put(struct replay_table *table, uint32_t index, const uint8_t *bytes, size_t size)
{
	struct replay_window *window = &table->windows[index];

	for (size_t piece; size > 0; bytes += piece, size -= piece) {
		const uint64_t at = window->ring_head;
		const uint32_t block = use_block(table, ring_tag(index, at), table->now_ms);

		piece = ring_piece(at, size);
		memcpy(ring_bytes(table, block, at), bytes, piece);
		window->ring_head = at + piece;
	}
}

static void ring_get(const struct replay_table *table, uint32_t index, uint64_t at, uint8_t *to,
		     size_t size)
{
	for (size_t piece; size > 0; at += piece, to += piece, size -= piece) {
		const uint32_t block = find_block(&table->pool, ring_tag(index, at));

		assert(block != NO_BLOCK);
		piece = ring_piece(at, size);
		memcpy(to, ring_bytes(table, block, at), piece);
	}
}

static_assert(REPLAY_SIZE_FORWARDED < REPLAY_SIZE_IN_PROGRESS &&
		      REPLAY_RING_SIZE / 2 < REPLAY_SIZE_FORWARDED,
	      "sizes of replies, then forwarded, then in progress");

/* The slot of a write that was begun, and perhaps forwarded; NULL when the session has meanwhile sent a write that
 * shares its slot: then that is the one remembered, and copies of this one are OLD.
 */
static inline struct replay_slot *in_progress(const struct replay_table *table,
					      struct dedup_slot dedup_slot)
{
	struct replay_slot *slot = slot_of(table, dedup_slot);

	return slot->sequence == dedup_slot.sequence && slot->size >= REPLAY_SIZE_FORWARDED ? slot
											    : NULL;
}

static void forget_reply(struct replay_slot *slot)
{
	slot->size = REPLAY_SIZE_FORGOTTEN;
	slot->is_evicted = false;
}

static __rte_noinline void keep_reply(struct replay_table *table, uint32_t window,
				      struct replay_slot *slot, const uint8_t *replies, size_t size)
{
	slot->size = (uint16_t)size;
	if (size <= REPLAY_SLOT_REPLY_SIZE) {
		memcpy(slot->reply, replies, size);
	} else if (size <= REPLAY_RING_SIZE / 2) {
		/* The slot is filled first, because the ring may take the slot's own block. */
		slot->ring_at = table->windows[window].ring_head;
		ring_put(table, window, replies, size);
	} else {
		forget_reply(slot);
	}
}

void replay_commit(struct replay_table *table, struct dedup_slot dedup_slot, uint8_t op_count,
		   const uint8_t *replies, size_t size)
{
	struct replay_slot *slot = in_progress(table, dedup_slot);

	if (!slot)
		return;
	slot->op_count = op_count;
	if (size != WIRE_REPLY_OP_SIZE) {
		keep_reply(table, dedup_slot.window, slot, replies, size);
		return;
	}
	memcpy(slot->reply, replies, WIRE_REPLY_OP_SIZE); /* of one SET: two instructions */
	slot->size = WIRE_REPLY_OP_SIZE;
}

void replay_commit_unknown(struct replay_table *table, struct dedup_slot dedup_slot)
{
	struct replay_slot *slot = in_progress(table, dedup_slot);

	if (slot)
		forget_reply(slot);
}

void replay_cancel(struct replay_table *table, struct dedup_slot dedup_slot)
{
	struct replay_slot *slot = in_progress(table, dedup_slot);

	if (!slot)
		return;
	/* What the slot held before is not known any more; whatever it was is at least this old. */
	slot->sequence = dedup_slot.sequence > REPLAY_WINDOW_SIZE
				 ? dedup_slot.sequence - REPLAY_WINDOW_SIZE
				 : 0;
	forget_reply(slot);
}

void replay_bind(struct replay_table *table, struct dedup_slot dedup_slot,
		 const struct replay_binding *binding)
{
	struct replay_slot *slot = in_progress(table, dedup_slot);

	if (!slot)
		return;
	slot->binding = *binding;
	slot->size = REPLAY_SIZE_FORWARDED;
}

struct replay_binding replay_binding(const struct replay_table *table, struct dedup_slot dedup_slot)
{
	return slot_of(table, dedup_slot)->binding;
}

bool replay_is_forwarded(const struct replay_table *table, uint32_t session_id, uint64_t token,
			 uint32_t sequence, struct dedup_slot *dedup_slot)
{
	const struct replay_slot *slot;
	uint32_t index = find(table, session_id, token);

	if (index == NONE)
		return false;
	*dedup_slot = (struct dedup_slot){ .window = index, .sequence = sequence };
	slot = in_progress(table, *dedup_slot);
	return slot && slot->size == REPLAY_SIZE_FORWARDED;
}

size_t replay_reply_copy(const struct replay_table *table, struct dedup_slot dedup_slot,
			 uint8_t *to, uint8_t *op_count)
{
	const struct replay_slot *slot = slot_of(table, dedup_slot);

	if (slot->size > REPLAY_SLOT_REPLY_SIZE)
		ring_get(table, dedup_slot.window, slot->ring_at, to, slot->size);
	else
		memcpy(to, slot->reply, slot->size);
	*op_count = slot->op_count;
	return slot->size;
}
