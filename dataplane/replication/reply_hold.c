/* SPDX-License-Identifier: BSD-3-Clause */
/* Entries one behind the other; those that left are passed when they come to the head. */
#include "dataplane/replication/reply_hold.h"

#include <stdlib.h>
#include <string.h>

/* What stands before each entry. */
struct place {
	uint32_t size; /* bytes, with this */
	bool is_empty;
};

/* Positions count bytes for ever; memory repeats. */
struct reply_hold {
	uint8_t *bytes;
	uint64_t size;
	uint64_t head;
	uint64_t tail;
	uint32_t count;
};

struct reply_hold *reply_hold_create(uint32_t size)
{
	struct reply_hold *hold = calloc(1, sizeof(*hold));

	if (!hold)
		return NULL;
	hold->size = size;
	hold->bytes = malloc(size);
	if (!hold->bytes) {
		free(hold);
		return NULL;
	}
	memset(hold->bytes, 0xff, size); /* resident: no reply waits for the kernel */
	return hold;
}

void reply_hold_destroy(struct reply_hold *hold)
{
	if (!hold)
		return;
	free(hold->bytes);
	free(hold);
}

static uint32_t place_size(uint32_t frame_size)
{
	uint32_t size = (uint32_t)(sizeof(struct place) + sizeof(struct held_reply)) + frame_size;

	return (size + 7) / 8 * 8;
}

static struct place *place_at(const struct reply_hold *hold, uint64_t position)
{
	return (struct place *)(void *)(hold->bytes + (position & (hold->size - 1)));
}

static struct held_reply *held_in(struct place *place)
{
	return (struct held_reply *)(void *)(place + 1);
}

static uint64_t position_of(const struct reply_hold *hold, const struct held_reply *held)
{
	uint64_t offset = (uint64_t)((const uint8_t *)held - sizeof(struct place) - hold->bytes);

	return hold->head + ((offset - hold->head) & (hold->size - 1));
}

/* One more may be lost where the memory ends. */
bool reply_hold_has_room(const struct reply_hold *hold, uint32_t count, uint32_t frame_size)
{
	return hold->size - (hold->tail - hold->head) >=
	       ((uint64_t)count + 1) * place_size(frame_size);
}

struct held_reply *reply_hold_add(struct reply_hold *hold, uint32_t frame_size)
{
	uint32_t size = place_size(frame_size);
	uint64_t left = hold->size - (hold->tail & (hold->size - 1));
	uint64_t filler = left < size ? left : 0;
	struct held_reply *held;

	if (hold->tail + filler + size - hold->head > hold->size)
		return NULL;
	if (filler > 0) /* of eight bytes at least */
		*place_at(hold, hold->tail) =
			(struct place){ .size = (uint32_t)filler, .is_empty = true };
	hold->tail += filler;
	*place_at(hold, hold->tail) = (struct place){ .size = size };
	held = held_in(place_at(hold, hold->tail));
	memset(held, 0, sizeof(*held));
	held->size = (uint16_t)frame_size;
	hold->tail += size;
	hold->count++;
	return held;
}

/* The first entry from 'position' on. */
static struct held_reply *find_from(struct reply_hold *hold, uint64_t position)
{
	while (position < hold->tail) {
		struct place *place = place_at(hold, position);

		if (!place->is_empty)
			return held_in(place);
		position += place->size;
	}
	return NULL;
}

struct held_reply *reply_hold_first(struct reply_hold *hold)
{
	return find_from(hold, hold->head);
}

struct held_reply *reply_hold_next(struct reply_hold *hold, const struct held_reply *held)
{
	uint64_t position = position_of(hold, held);

	return find_from(hold, position + place_at(hold, position)->size);
}

void reply_hold_remove(struct reply_hold *hold, struct held_reply *held)
{
	place_at(hold, position_of(hold, held))->is_empty = true;
	hold->count--;
	while (hold->head < hold->tail && place_at(hold, hold->head)->is_empty)
		hold->head += place_at(hold, hold->head)->size;
}

uint32_t reply_hold_count(const struct reply_hold *hold)
{
	return hold->count;
}
