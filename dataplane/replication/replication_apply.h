/* SPDX-License-Identifier: BSD-3-Clause */
/* What one worker takes of the partitions that other nodes own: in order, without gaps, and acknowledged only when it is done. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_APPLY_H
#define DATAPLANE_REPLICATION_REPLICATION_APPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/core/core_counters.h"
#include "dataplane/replication/replication_answer_log.h"
#include "dataplane/replication/replication_copy_instance.h"
#include "dataplane/replication/replication_query_list.h"
#include "dataplane/replication/replication_records.h"
#include "dataplane/wire/wire_copy.h"
#include "storage/shard_copy.h"

/* A copy is taken from one instance of a node, which its token names; an instance sends by several
 * streams, one from each of its workers.
 *
 * What is acknowledged is done: a COPY that finds no memory for a while is not done yet, and comes
 * again. A copy that cannot go on is refused by name, and nothing else of the stream waits for it.
 * Nothing is acknowledged on a stream that was closed.
 *
 * Thread safety: the worker alone, but for the functions that say otherwise.
 */
struct replication_apply;

/* A worker has a place for a stream for each of its partitions, and so many more for streams whose
 * copies have ended.
 */
#define COPY_SOURCES_SPARE 64u
/* The place of a stream that carries no copy may go to another stream when it has been silent for
 * so long.
 */
#define COPY_SOURCE_IDLE_MS 5000u
/* A batch of a new copy waits so long at most for its owner to evict. */
#define COPY_EVICTION_PATIENCE_MS 1000u

/* NULL: no memory. The shard, the list and the worker's counters outlive it. The worker has one in 'worker_count' of the partitions. */
struct replication_apply *replication_apply_create(struct shard *shard, struct query_list *queried,
						   struct core_counters *counters,
						   uint32_t partition_count, uint32_t worker_count);
/* Accepts NULL. */
void replication_apply_destroy(struct replication_apply *apply);
/* What one takes when its logs of answers are full, and COPY_SOURCES_SPARE streams lead to it.
 * Pure.
 */
uint64_t replication_apply_bytes_max(void);
/* What further streams to it have ever taken. Any thread. */
uint64_t replication_apply_bytes_beyond(const struct replication_apply *apply);

/* The partition, one of this worker, takes copy 'copy' from now on. False: too many instances send
 * copies. With 'keeps_reserve' it is refused when the shard has too little room for a new one.
 */
bool replication_apply_begin(struct replication_apply *apply, uint32_t partition, uint64_t copy,
			     struct copy_instance instance, bool keeps_reserve);
/* Whether it does, and has not refused it. */
bool replication_apply_takes(const struct replication_apply *apply, uint32_t partition);
/* The copy that has just begun may use the reserves: see ROOM_FOR_REFILL. */
void replication_apply_refill(struct replication_apply *apply, uint32_t partition);
/* Whether a copy that is not whole yet may grow. */
bool replication_apply_has_room(const struct replication_apply *apply, uint32_t partition);
/* Returns whether the next batch of this copy should wait, because the shard is full and asks the copy's owner to evict. */
bool replication_apply_await_eviction(struct replication_apply *apply, uint32_t partition,
				      uint64_t now_ms);
/* Copies that are taken, and are not whole yet. */
uint32_t replication_apply_new_count(const struct replication_apply *apply);

/* The barrier before a claim: the present streams of the instance that sends the partition's copy
 * are never answered again, so their leases end.
 */
void replication_apply_close(struct replication_apply *apply, uint32_t partition);

/* This copy is refused from now on; its stream goes on. */
void replication_apply_stop(struct replication_apply *apply, uint32_t partition);

/* Whether the copy has once been found equal to its owner's partition. */
bool replication_apply_is_whole(const struct replication_apply *apply, uint32_t partition);

/* The partition takes nothing more. Returns the clock of its owner, as last heard; 0: it took no copy. */
uint64_t replication_apply_end(struct replication_apply *apply, uint32_t partition);

/* When a new COPY of the stream that carries the partition's copy was last done, by the cores'
 * clocks; 0 = never. Until that stream is known, any of its instance counts. Any thread. A repeated
 * COPY does not: its answer gives no longer lease, and an owner that hears nothing repeats for
 * ever.
 */
uint64_t replication_apply_answered_ms(const struct replication_apply *apply, uint32_t partition);
/* Likewise, when that instance last sent on a stream that cannot go on: it is closed, forgotten, or
 * one too many.
 */
uint64_t replication_apply_ignored_ms(const struct replication_apply *apply, uint32_t partition);

/* The oldest replication_apply_answered_ms() of all copies whose stream is known; UINT64_MAX: there is
 * none. Any thread.
 */
uint64_t replication_apply_all_answered_ms(const struct replication_apply *apply);

/* What the owners of the partition have answered. It stays when the copy ends. */
struct answer_log *replication_apply_answers(struct replication_apply *apply, uint32_t partition);

/* WIRE_COPIED_FULL, perhaps with the flags that go with it, if the room that is left is needed for the writes that owners have on their way; else 0. */
uint8_t replication_apply_fullness(const struct replication_apply *apply);

/* A stream as its end sees it. */
struct copy_source;

/* Takes a COPY that has come from UDP port 'port' of an instance: 'size' bytes behind the wire
 * header, at least WIRE_COPY_HEAD_SIZE. Returns whom to answer, once for all COPYs of a burst;
 * NULL: nobody.
 *
 * The writes of successive COPYs of a stream are gathered, because a larger batch waits less for
 * memory. So 'body' is borrowed until replication_apply_finish(), and the worker calls nothing else of
 * this module or of the shard before that.
 */
struct copy_source *replication_apply_take(struct replication_apply *apply,
					   struct copy_instance instance, uint16_t port,
					   const uint8_t *body, size_t size, uint64_t now_ms);

/* Says for the next COPY whether it is one of transport_part_copy.h whose end is in a blank part. 'blank' is
 * as in struct copied_write, or NULL.
 */
void replication_apply_set_blank(struct replication_apply *apply, struct item **blank);

/* Does the writes that are gathered. */
void replication_apply_finish(struct replication_apply *apply);

/* The answer, up to the last COPY that was taken. */
void replication_apply_answer(struct replication_apply *apply, struct copy_source *source,
			      struct wire_copied *copied, uint64_t now_ms);

#endif
