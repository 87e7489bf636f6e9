/* SPDX-License-Identifier: BSD-3-Clause */
/* The two ends of a pipe that carries a full sync.
 *
 *      source                                           target
 *      the ticket ------------------------------------>
 *                 <-------------------------------- ACK
 *      LIST ------------------------------------------> these three are only for a kept copy:
 *                 <------------------------------- HAVE see catch_up.h
 *      LISTED {a sum was wrong: 1 byte} -------------->
 *      BATCH {count: 4 bytes, records} ---------------> a worker merges it
 *                 <---- ACK {frames: 8 bytes, reason: 2, is_limited: 1}
 *
 * An ACK says how many frames the target has dealt with, and a HAVE counts as that of its LIST. TCP
 * orders and repeats, so the window only bounds what waits in the kernels. A target that advances
 * repeats its ACK, so that neither a slow link nor a long comparison looks like silence.
 *
 * The ticket counts as the first frame. A target has dealt with it when it has got its memory, and
 * has indexed its kept copy. Until then the source sends nothing, because the kernel ends a
 * connection whose bytes are not read.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_PIPE_ENDS_H
#define CONTROLPLANE_MIGRATION_SYNC_PIPE_ENDS_H

#include "controlplane/migration/sync/catch_up.h"
#include "controlplane/migration/sync/pipe.h"

/* A source has so many frames under way at most. */
#define PIPE_WINDOW 8u
#define PIPE_ACK_SIZE 11u
#define PIPE_COUNT_SIZE 4u
/* A batch has room for a group of the largest records beyond its size. */
#define PIPE_BATCH_SIZE_MAX (MIGRATION_BATCH_SIZE + SYNC_SCAN_GROUP * SYNC_RECORD_SIZE_MAX)
#define PIPE_RECORD_COUNT_MAX (SYNC_SCAN_SLOTS + 4 * SYNC_SCAN_GROUP)
/* A source has one batch, and the lists of a catch-up take as much as three. */
#define PIPE_SOURCE_SIZE (UINT64_C(4) * MIGRATION_BATCH_SIZE)
/* A target uses about so many bytes of its buffers. Items of under 80 bytes take more. */
#define PIPE_TARGET_SIZE (UINT64_C(6) * MIGRATION_BATCH_SIZE)

static_assert(CATCH_UP_LIST_SIZE_MAX <= PIPE_BATCH_SIZE_MAX, "a list fits the buffer of a batch");

struct pipe_end_options {
	const struct pipe_host *host;
	const struct world *world;
	struct dataplane *dataplane;
	uint32_t partition;
	uint32_t batch_size;
	bool catches_up;
	/* A source calls sync_scan_add_flushes(). */
	bool adds_flushes;
	/* A target passes these to catch_up_copy_init(). */
	uint64_t kept_version;
	uint64_t table_size;
};

/* Both return NULL without memory. The worker has begun an export, or a copy that merges. */
struct pipe *pipe_source_create(const struct pipe_end_options *options);
struct pipe *pipe_target_create(const struct pipe_end_options *options);
/* Gives a target its buffers and its table, before its orders let it begin. Returns false without
 * memory.
 */
bool pipe_target_equip(struct pipe *pipe);

/* Returns a writer for the records of the BATCH in that frame. */
static inline struct sync_batch_writer pipe_batch_writer(uint8_t *frame)
{
	return (struct sync_batch_writer){ .bytes = frame + PIPE_HEADER_SIZE + PIPE_COUNT_SIZE,
					   .size_max = PIPE_BATCH_SIZE_MAX - PIPE_COUNT_SIZE };
}

#endif
