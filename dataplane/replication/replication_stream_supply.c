/* SPDX-License-Identifier: BSD-3-Clause */
/* Allocates and frees streams on the housekeeping thread, so that no worker calls malloc. A
 * stream's memory is accounted for before the worker gets it.
 */
#include "dataplane/replication/replication_stream_supply.h"

#include <assert.h>
#include <malloc.h>

#include "storage/memory/item_memory.h"

/* A stream's queue of held replies is sized for so many of the largest replies. */
#define HELD_FRAMES 256u
/* A stream and its queue of held replies together ask for at most so many bytes of their own. */
#define BOTH_SIZE_MAX (768u << 10)

/* Returns the size of the largest datagram between nodes. */
static uint32_t payload_size_max(const struct core *core)
{
	return core->shared->datagram_size_max + WIRE_FORWARD_SIZE +
	       core->shared->forward_tail_size;
}

static uint32_t held_size(uint32_t payload_size)
{
	return RTE_MIN(rte_align32pow2(HELD_FRAMES * payload_size),
		       BOTH_SIZE_MAX - replication_stream_own_size(payload_size));
}

/* Returns the bytes of a stream and its queue of held replies. Each has one extra block. */
uint64_t stream_supply_stream_bytes(uint32_t payload_size)
{
	return replication_stream_own_size(payload_size) + held_size(payload_size) +
	       2 * BLOCK_SIZE_BYTES;
}

/* Borrows or repays item memory for the streams beyond the reserve. The kernel gets the pages of
 * freed streams before the items get their slabs back.
 */
static void account(const struct core *core, uint32_t stream_count)
{
	struct replication *replication = core->replication;
	struct item_memory *memory = shard_memory(core->shard);
	uint64_t bytes = (RTE_MAX(stream_count, STREAM_SUPPLY_RESERVED) - STREAM_SUPPLY_RESERVED) *
				 stream_supply_stream_bytes(payload_size_max(core)) +
			 replication_apply_bytes_beyond(replication->apply);

	if (bytes > replication->borrowed_bytes) {
		item_memory_borrow_anyway(memory, bytes - replication->borrowed_bytes);
	} else if (bytes < replication->borrowed_bytes) {
		if (item_memory_is_tight(memory))
			malloc_trim(0);
		item_memory_repay(memory, replication->borrowed_bytes - bytes);
	}
	replication->borrowed_bytes = bytes;
	replication->stream_count = stream_count;
}

/* Frees the stream that the worker has retired. Returns whether there was one. */
static bool free_retired(struct replication *replication)
{
	struct replication_stream *stream =
		__atomic_load_n(&replication->retired_stream, __ATOMIC_ACQUIRE);

	if (!stream)
		return false;
	assert(replication->retired_held && replication->retired_held->count == 0);
	replication_stream_destroy(stream);
	reply_hold_destroy(replication->retired_held);
	replication->retired_held = NULL;
	__atomic_store_n(&replication->retired_stream, NULL, __ATOMIC_RELEASE);
	return true;
}

/* Allocates a spare stream and its queue of held replies. Returns the stream, or NULL without
 * memory.
 */
static struct replication_stream *make_spare(const struct core *core)
{
	struct replication *replication = core->replication;
	uint32_t size = payload_size_max(core);

	if (!replication->spare_held)
		replication->spare_held =
			reply_hold_create(held_size(size), PACKET_HEADERS_SIZE + size);
	return replication->spare_held ? replication_stream_create(size) : NULL;
}

bool stream_supply_housekeeping(const struct core *core)
{
	struct replication *replication = core->replication;
	uint32_t count = replication->stream_count - free_retired(replication);
	bool is_wanted = __atomic_load_n(&replication->wants_spare, __ATOMIC_RELAXED) &&
			 !__atomic_load_n(&replication->spare_stream, __ATOMIC_ACQUIRE);
	struct replication_stream *stream = is_wanted ? make_spare(core) : NULL;

	account(core, count + (stream != NULL));
	if (!stream)
		return false;
	__atomic_store_n(&replication->wants_spare, 0, __ATOMIC_RELAXED);
	__atomic_store_n(&replication->spare_stream, stream, __ATOMIC_RELEASE);
	return true;
}
