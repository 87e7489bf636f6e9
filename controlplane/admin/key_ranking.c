/* SPDX-License-Identifier: BSD-3-Clause */
/* Keys are found by hash, and the lightest one by a heap. */
#include "controlplane/admin/key_ranking.h"

#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/wire/wire_slot.h"

#define HEADS (2 * KEY_RANKING_SIZE) /* a power of two */
#define NOBODY UINT16_MAX

struct ranking_entry {
	double weight;
	double doubt;   /* so much of it may be of keys that were here before */
	double recent;  /* of it, since key_ranking_take_recent() */
	uint16_t head;  /* of the list that it is in */
	uint16_t next;  /* in that */
	uint16_t place; /* in the heap */
	uint8_t key_size;
	uint8_t key[KEY_SIZE_MAX];
};

struct key_ranking {
	uint64_t seed;
	double weight;
	uint16_t count;
	uint16_t heads[HEADS];           /* entries by hash */
	uint16_t heap[KEY_RANKING_SIZE]; /* entries; none is lighter than the one above it */
	struct ranking_entry entries[KEY_RANKING_SIZE];
};

struct key_ranking *key_ranking_create(uint64_t seed)
{
	struct key_ranking *ranking = calloc(1, sizeof(*ranking));

	if (!ranking)
		return NULL;
	ranking->seed = seed;
	memset(ranking->heads, 0xff, sizeof(ranking->heads));
	return ranking;
}

void key_ranking_destroy(struct key_ranking *ranking)
{
	free(ranking);
}

/* ---- the heap ---- */

static double weight_at(const struct key_ranking *ranking, uint32_t place)
{
	return ranking->entries[ranking->heap[place]].weight;
}

static void put(struct key_ranking *ranking, uint32_t place, uint16_t entry)
{
	ranking->heap[place] = entry;
	ranking->entries[entry].place = (uint16_t)place;
}

static void rise(struct key_ranking *ranking, uint16_t entry)
{
	uint32_t place = ranking->entries[entry].place;

	while (place != 0) {
		uint32_t parent = (place - 1) / 2;

		if (weight_at(ranking, parent) <= ranking->entries[entry].weight)
			break;
		put(ranking, place, ranking->heap[parent]);
		place = parent;
	}
	put(ranking, place, entry);
}

static void sink(struct key_ranking *ranking, uint16_t entry)
{
	uint32_t place = ranking->entries[entry].place;

	for (;;) {
		uint32_t below = 2 * place + 1;

		if (below + 1 < ranking->count &&
		    weight_at(ranking, below + 1) < weight_at(ranking, below))
			below++;
		if (below >= ranking->count ||
		    weight_at(ranking, below) >= ranking->entries[entry].weight)
			break;
		put(ranking, place, ranking->heap[below]);
		place = below;
	}
	put(ranking, place, entry);
}

/* ---- entries ---- */

static uint16_t find(const struct key_ranking *ranking, uint16_t head, const uint8_t *key,
		     uint8_t key_size)
{
	uint16_t at = ranking->heads[head];

	while (at != NOBODY && (ranking->entries[at].key_size != key_size ||
				memcmp(ranking->entries[at].key, key, key_size) != 0))
		at = ranking->entries[at].next;
	return at;
}

static void leave_list(struct key_ranking *ranking, uint16_t entry)
{
	uint16_t *link = &ranking->heads[ranking->entries[entry].head];

	while (*link != entry)
		link = &ranking->entries[*link].next;
	*link = ranking->entries[entry].next;
}

/* An entry for a new key, with the weight of who had it before. */
static uint16_t take_entry(struct key_ranking *ranking)
{
	uint16_t entry = ranking->heap[0];

	if (ranking->count < KEY_RANKING_SIZE) {
		entry = ranking->count++;
		put(ranking, entry, entry);
		rise(ranking, entry);
		return entry;
	}
	leave_list(ranking, entry);
	ranking->entries[entry].doubt = ranking->entries[entry].weight;
	return entry;
}

static uint16_t insert(struct key_ranking *ranking, uint16_t head, const uint8_t *key,
		       uint8_t key_size)
{
	uint16_t at = take_entry(ranking);
	struct ranking_entry *entry = &ranking->entries[at];

	entry->recent = 0;
	entry->head = head;
	entry->next = ranking->heads[head];
	entry->key_size = key_size;
	memcpy(entry->key, key, key_size);
	ranking->heads[head] = at;
	return at;
}

void key_ranking_add(struct key_ranking *ranking, const uint8_t *key, uint8_t key_size,
		     double weight)
{
	uint16_t head =
		(uint16_t)(XXH3_64bits_withSeed(key, key_size, ranking->seed) & (HEADS - 1));
	uint16_t entry = find(ranking, head, key, key_size);

	if (entry == NOBODY)
		entry = insert(ranking, head, key, key_size);
	ranking->entries[entry].weight += weight;
	ranking->entries[entry].recent += weight;
	ranking->weight += weight;
	sink(ranking, entry);
}

void key_ranking_add_tag(struct key_ranking *ranking, const uint8_t *key, uint8_t key_size,
			 double weight)
{
	size_t size = key_size;
	const uint8_t *tag = wire_slot_tag(key, &size);

	if (tag != key)
		key_ranking_add(ranking, tag, (uint8_t)size, weight);
}

void key_ranking_fade(struct key_ranking *ranking, double factor)
{
	ranking->weight *= factor;
	for (uint32_t i = 0; i < ranking->count; i++) {
		ranking->entries[i].weight *= factor;
		ranking->entries[i].doubt *= factor;
	}
}

/* ---- the result ---- */

double key_ranking_weight(const struct key_ranking *ranking)
{
	return ranking->weight;
}

static double certain_weight(const struct ranking_entry *entry)
{
	return entry->weight - entry->doubt;
}

static int compare(const void *a, const void *b)
{
	double first = certain_weight(*(const struct ranking_entry *const *)a);
	double second = certain_weight(*(const struct ranking_entry *const *)b);

	return (first < second) - (first > second);
}

uint32_t key_ranking_top(const struct key_ranking *ranking, struct ranked_key *keys,
			 uint32_t count_max)
{
	const struct ranking_entry *order[KEY_RANKING_SIZE] = { 0 };
	uint32_t count = ranking->count < count_max ? ranking->count : count_max;

	for (uint32_t i = 0; i < ranking->count; i++)
		order[i] = &ranking->entries[i];
	qsort(order, ranking->count, sizeof(const struct ranking_entry *), compare);
	for (uint32_t i = 0; i < count; i++) {
		keys[i].weight = certain_weight(order[i]);
		keys[i].key_size = order[i]->key_size;
		memcpy(keys[i].key, order[i]->key, order[i]->key_size);
	}
	return count;
}

void key_ranking_take_recent(struct key_ranking *ranking, struct ranked_key *key)
{
	*key = (struct ranked_key){ 0 };
	for (uint32_t i = 0; i < ranking->count; i++) {
		struct ranking_entry *entry = &ranking->entries[i];

		if (entry->recent > key->weight) {
			key->weight = entry->recent;
			key->key_size = entry->key_size;
			memcpy(key->key, entry->key, entry->key_size);
		}
		entry->recent = 0;
	}
}
