/* SPDX-License-Identifier: BSD-3-Clause */
/* How many more items a node can store, by all of its limits, and whether a partition fits. */
#ifndef STORAGE_ROOM_H
#define STORAGE_ROOM_H

#include <stdbool.h>
#include <stdint.h>

/* A shard describes its room (shard_room()), a node adds up those of its shards and tells the other members. Back-pressure, the admission of moves
 * and new backups, the refusal of commands and `cluster check` all decide by the functions of this file.
 *
 * Thread safety: all functions are pure.
 */

/* The limit that is reached first. The numbers are on the wire: never change one. */
enum room_limit {
	ROOM_NO_LIMIT = 0,
	ROOM_MEMORY = 1,  /* storage.memory */
	ROOM_PROCESS = 2, /* node.memory_max leaves items less than storage.memory */
	ROOM_INDEX = 3,   /* node.memory_max, or the host, has no memory for a larger index */
	ROOM_WORKER = 4,  /* a worker has as many items as its index or its slots can ever hold */
	ROOM_GROUP = 5,   /* as ROOM_PROCESS, but the limit is that of the control group */
	ROOM_MACHINE = 6, /* as ROOM_PROCESS, but the limit is the machine's memory */
	ROOM_LIMIT_COUNT,
};

/* 'spare_bytes' of a node whose limits leave room for any index. */
#define ROOM_ANY UINT64_MAX

/* All zero: nothing is known, as of a member whose record has no health. Everything fits then. */
struct room {
	uint64_t used_bytes;  /* by items, with headers and rounding */
	uint64_t free_bytes;  /* for further items */
	uint64_t loose_bytes; /* of those, in slabs that are partly used; members are not told */
	uint64_t spare_bytes; /* that the index can take before it takes from 'free_bytes' */
	uint64_t entries;     /* of the index: items, and parts of large values */
	uint64_t capacity;    /* entries of the index as it is now */
	uint64_t entries_max; /* however much memory there is */
	bool evicts;          /* it makes room for whatever comes */
	/* This is ROOM_GROUP or ROOM_MACHINE if the node is nearer to that limit than to node.memory_max. */
	enum room_limit process_limit;
};

/* An entry of the index and its slot take about so many bytes, besides their table's buckets. */
#define ROOM_ENTRY_BYTES 16u

/* What items take. */
struct room_need {
	uint64_t bytes; /* with headers and rounding */
	uint64_t entries;
};

/* A backup cannot refuse a write that its owner has executed. So it keeps a reserve for the writes that are under way when it becomes full, and takes
 * a new copy only if twice the reserve stays free.
 */
enum room_use {
	ROOM_FOR_OWNER, /* a partition of a cluster with one copy */
	/* A missing backup, at a node that has fewer copies than before. Writes may have filled that node into its last reserve. */
	ROOM_FOR_REFILL,
	ROOM_FOR_WRITES, /* further writes to the copies that a backup has */
	ROOM_FOR_COPY,   /* a new backup, or a move in a cluster with copies */
};

/* Returns how many reserves have to stay free. */
static inline uint32_t room_reserves(enum room_use use)
{
	return use == ROOM_FOR_COPY ? 2 : use == ROOM_FOR_WRITES;
}

/* A reserve is this share of the memory and of the index, and ROOM_RESERVE_BYTES_MAX of the memory at most. */
#define ROOM_RESERVE_SHARE 16u
#define ROOM_RESERVE_BYTES_MAX ((uint64_t)64 << 20)

/* Entries that an index takes if it cannot grow. Its last sixteenth is too slow to fill. */
static inline uint64_t room_entries_usable(uint64_t capacity, enum room_use use)
{
	return capacity / ROOM_RESERVE_SHARE * (ROOM_RESERVE_SHARE - 1 - room_reserves(use));
}

/* Bytes that have to stay free of a memory of 'total_bytes'. */
static inline uint64_t room_bytes_reserved(uint64_t total_bytes, enum room_use use)
{
	uint64_t reserve = total_bytes / ROOM_RESERVE_SHARE;

	return room_reserves(use) *
	       (reserve < ROOM_RESERVE_BYTES_MAX ? reserve : ROOM_RESERVE_BYTES_MAX);
}

/* Estimates it for 'entries' items, or parts of large values, that have 'bytes' of keys and values together. */
struct room_need room_need_of(uint64_t entries, uint64_t bytes);

/* Takes 'need' out of 'room', with the growth of the index that it causes. Returns the limit that forbids it; 'room' is unchanged then. */
enum room_limit room_take(struct room *room, struct room_need need, enum room_use use);

/* The limit that a node reaches first if it gets more items like those that it has, and how many bytes of them it takes until then, to within 1/128 of
 * its memory. ROOM_NO_LIMIT if it evicts, or if nothing is known. 'bytes' may be NULL.
 */
enum room_limit room_first_limit(const struct room *room, enum room_use use, uint64_t *bytes);

/* Whether an earlier description still holds, to within 1/128 of the memory and of the index. */
bool room_is_close(const struct room *earlier, const struct room *now);
bool room_equals(const struct room *a, const struct room *b);

/* For people: what the node lacks ("memory for items"), and what to raise. That is an option
 * ("storage.memory"), except for ROOM_GROUP and ROOM_MACHINE.
 */
const char *room_limit_lack(enum room_limit limit);
const char *room_limit_option(enum room_limit limit);

#endif
