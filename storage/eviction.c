/* SPDX-License-Identifier: BSD-3-Clause */
/* The age of items, the hand of the clock, and the picker. */
#include "storage/eviction.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Items grow older by a step when this share of the shard's memory was written. */
#define STEP_SHARE 16u
/* Partitions count as arriving for so long after the last sign of one. */
#define ARRIVAL_MS 2000u
/* So many slots are as much work as one item. Many are empty after small items have made room for large ones. */
#define SLOTS_PER_WORK 8u

int eviction_init(struct eviction_clock *clock, const struct slot_walk *walk)
{
	*clock = (struct eviction_clock){ .hand = *walk, .picker = *walk };
	clock->hand.skips_frozen = clock->picker.skips_frozen = true;
	clock->partitions = calloc(walk->partition_count + 1, sizeof(*clock->partitions));
	return clock->partitions ? 0 : -ENOMEM;
}

void eviction_fini(struct eviction_clock *clock)
{
	free(clock->partitions);
}

/* --- Age and rank --- */

static void grow_older(struct eviction_clock *clock)
{
	for (uint32_t i = 0; i < clock->hand.partition_count; i++) {
		uint64_t *versions = clock->partitions[i].versions;

		memmove(versions, versions + 1, EVICTION_YOUNG_STEPS * sizeof(*versions));
		versions[EVICTION_YOUNG_STEPS] = partition_version(clock->hand.partitions[i]);
	}
}

/* The partition that the walk is in. */
static struct eviction_partition *place_of(const struct eviction_clock *clock,
					   const struct slot_walk *walk)
{
	return &clock->partitions[(walk->partition_next + walk->partition_count - 1) %
				  walk->partition_count];
}

static enum eviction_rank rank_of(const struct item *item, const struct eviction_partition *place,
				  uint64_t now_ms)
{
	uint8_t flags = item_flags(item);

	if (item_is_expired(item, now_ms))
		return RANK_UNUSED;
	if (flags & ITEM_VISITED)
		return RANK_VISITED;
	if (flags & ITEM_USED)
		return RANK_USED;
	return item->version > place->versions[0] ? RANK_YOUNG : RANK_UNUSED;
}

void eviction_tick(struct eviction_clock *clock, uint64_t held, uint64_t now_ms)
{
	int64_t step = (int64_t)(held / STEP_SHARE);

	if (clock->written > (uint64_t)step) {
		for (uint64_t i = 0;
		     i <= EVICTION_YOUNG_STEPS && (i + 1) * (uint64_t)step < clock->written; i++)
			grow_older(clock);
		clock->written = 0;
	}
	if (clock->hand_owes > step) /* there was room for it */
		clock->hand_owes = step;
	if (clock->hand_owes < -step) /* it has done the picker's work */
		clock->hand_owes = -step;
	if (now_ms >= clock->arrived_ms + ARRIVAL_MS)
		clock->is_arriving = false;
}

/* Returns the work done, 1 at least. */
static uint32_t take_step(struct slot_walk *walk, uint32_t work_max, struct item **items,
			  uint32_t *count)
{
	uint32_t slots = slot_walk_step(walk, work_max * SLOTS_PER_WORK, 0, items, count);

	return MAX(*count, (slots + SLOTS_PER_WORK - 1) / SLOTS_PER_WORK);
}

/* --- The hand --- */

/* When a round has found only young items, they grow older without a write: else they would stay for ever. */
static void note_round(struct eviction_clock *clock)
{
	if (clock->hand.partition_next != 0 || !partition_scan_is_done(&clock->hand.scan))
		return;
	if (!clock->has_taken && clock->has_met_young)
		grow_older(clock);
	clock->has_taken = false;
	clock->has_met_young = false;
}

static uint32_t move_hand(struct eviction_clock *clock, uint64_t now_ms, uint32_t work_max,
			  struct eviction_choice *choice)
{
	uint32_t count;
	uint32_t work = take_step(&clock->hand, work_max, choice->items, &count);
	const struct eviction_partition *place = place_of(clock, &clock->hand);

	choice->partition = clock->hand.partition;
	for (uint32_t i = 0; i < count; i++) {
		struct item *item = choice->items[i];
		enum eviction_rank rank;

		choice->passed_bytes += item_payload_size(item);
		if (item_flags(item) & ITEM_PART)
			continue; /* it goes with its manifest */
		rank = rank_of(item, place, now_ms);
		clock->has_met_young |= rank == RANK_YOUNG;
		if (rank == RANK_VISITED) {
			item_flag_set(item, ITEM_USED);
			item_flag_clear(item, ITEM_VISITED);
		} else if (rank != RANK_YOUNG) {
			choice->items[choice->count++] = item;
			clock->hand_owes -= item_size(item);
			clock->has_taken = true;
		}
	}
	note_round(clock);
	return work;
}

/* --- The picker --- */

void eviction_note_arrival(struct eviction_clock *clock, uint64_t now_ms)
{
	clock->arrived_ms = now_ms;
	if (clock->is_arriving)
		return;
	clock->is_arriving = true;
	clock->is_picking = false;
	clock->is_picked_out = false;
	clock->rank = RANK_UNUSED;
	clock->hand_owes = 0;
	for (uint32_t i = 0; i < clock->picker.partition_count; i++)
		clock->partitions[i].rank_min = RANK_UNUSED;
}

/* When its items were written is not known here. In a full cache a new key takes two versions: its own, and that of the removal that made room. */
void eviction_note_owned(struct eviction_clock *clock, const struct partition *partition,
			 uint64_t now_ms)
{
	struct partition_stats stats;
	uint32_t i = 0;

	while (clock->picker.partitions[i] != partition)
		i++;
	partition_stats(partition, &stats);
	for (uint32_t step = 0; step <= EVICTION_YOUNG_STEPS; step++) {
		uint64_t back = 2 * stats.items / STEP_SHARE * (EVICTION_YOUNG_STEPS - step);

		clock->partitions[i].versions[step] =
			stats.version_last > back ? stats.version_last - back : 0;
	}
	eviction_note_arrival(clock, now_ms);
	if (clock->rank > RANK_UNUSED)
		clock->is_picking = false;
	clock->rank = RANK_UNUSED;
	clock->partitions[i].rank_min = RANK_UNUSED;
	clock->is_picked_out = false;
}

/* Makes the picker's next step enter a partition with the lowest rank. False: there is none now. */
static bool find_lowest(struct eviction_clock *clock)
{
	struct slot_walk *picker = &clock->picker;
	uint32_t first = picker->partition_next;
	uint32_t lowest = RANK_VISITED;

	clock->is_picked_out = true;
	for (uint32_t n = 0; n < picker->partition_count && lowest > clock->rank; n++) {
		uint32_t i = (first + n) % picker->partition_count;
		const struct partition *partition = picker->partitions[i];
		uint32_t rank = clock->partitions[i].rank_min;

		if (rank >= lowest || partition_is_copy(partition))
			continue;
		clock->is_picked_out = false;
		if (partition_is_resting(partition))
			continue;
		lowest = rank;
		picker->partition_next = i;
	}
	picker->scan = (struct partition_scan){ 0 };
	clock->rank = lowest < RANK_VISITED ? lowest : RANK_UNUSED;
	return lowest < RANK_VISITED;
}

static bool is_pickers_turn(struct eviction_clock *clock)
{
	if (!clock->is_arriving || clock->is_picked_out || clock->hand_owes > 0)
		return false;
	if (!clock->is_picking || partition_is_resting(clock->picker.partition))
		clock->is_picking = find_lowest(clock);
	return clock->is_picking;
}

static uint32_t move_picker(struct eviction_clock *clock, uint64_t now_ms, uint32_t work_max,
			    struct eviction_choice *choice)
{
	uint32_t count;
	uint32_t work = take_step(&clock->picker, work_max, choice->items, &count);
	struct eviction_partition *place = place_of(clock, &clock->picker);

	choice->partition = clock->picker.partition;
	for (uint32_t i = 0; i < count; i++) {
		struct item *item = choice->items[i];

		if (!(item_flags(item) & ITEM_PART) &&
		    rank_of(item, place, now_ms) <= place->rank_min)
			choice->items[choice->count++] = item;
	}
	if (partition_scan_is_done(&clock->picker.scan)) {
		place->rank_min++;
		clock->is_picking = false;
	}
	return work;
}

uint32_t eviction_sweep(struct eviction_clock *clock, uint64_t now_ms, uint32_t work_max,
			struct eviction_choice *choice)
{
	uint32_t work = 0;

	choice->partition = NULL;
	choice->count = 0;
	choice->passed_bytes = 0;
	if (clock->hand.partition_count == 0)
		return work_max;
	while (work < work_max && choice->count == 0 && is_pickers_turn(clock))
		work += move_picker(clock, now_ms, work_max - work, choice);
	while (work < work_max && choice->count == 0)
		work += move_hand(clock, now_ms, work_max - work, choice);
	return work;
}
