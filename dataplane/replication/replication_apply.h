/* SPDX-License-Identifier: BSD-3-Clause */
/* Applies the streams by which a worker receives copies of other nodes' partitions. Their
 * datagrams, the COPYs, are applied in order and without gaps, and only then acknowledged.
 */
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

/* A worker can receive one stream for each of its partitions, plus so many streams that no longer
 * carry a copy.
 */
#define COPY_SOURCES_SPARE 64u
/* The entry of an incoming stream without copies may be reused after so long a silence. */
#define COPY_SOURCE_IDLE_MS 5000u
/* At a full cache, a batch of a new copy waits at most so long for the partition's owner to evict.
 */
#define COPY_EVICTION_PATIENCE_MS 1000u

/* Creates a worker's state for receiving copies, or returns NULL without memory. 'shard', 'queried'
 * and 'counters' must outlive it. The partitions are spread evenly over the workers.
 */
struct replication_apply *replication_apply_create(struct shard *shard, struct query_list *queried,
						   struct core_counters *counters,
						   uint32_t partition_count, uint32_t worker_count);
/* Frees a worker's state for receiving copies. Accepts NULL. */
void replication_apply_destroy(struct replication_apply *apply);
/* Returns the memory needed with full answer logs and COPY_SOURCES_SPARE incoming streams. Pure. */
uint64_t replication_apply_bytes_max(void);
/* Returns the peak memory of incoming streams beyond COPY_SOURCES_SPARE. Any thread may ask. */
uint64_t replication_apply_bytes_beyond(const struct replication_apply *apply);

/* Lets a partition of this worker receive the copy with the number 'copy'. Returns false if too
 * many instances send copies. With 'keeps_reserve', the copy is refused if the shard runs short of
 * room before it is whole.
 */
bool replication_apply_begin(struct replication_apply *apply, uint32_t partition, uint64_t copy,
			     struct copy_instance instance, bool keeps_reserve);
/* Returns whether the partition receives a copy that has not been refused. */
bool replication_apply_takes(const struct replication_apply *apply, uint32_t partition);
/* Lets the partition's new incoming copy use the shard's reserved memory: see ROOM_FOR_REFILL. */
void replication_apply_refill(struct replication_apply *apply, uint32_t partition);
/* Returns whether the shard has room for more items of the partition's unfinished incoming copy. */
bool replication_apply_has_room(const struct replication_apply *apply, uint32_t partition);
/* Returns whether the next batch of this copy should wait, because the shard is full and asks the
 * copy's owner to evict.
 */
bool replication_apply_await_eviction(struct replication_apply *apply, uint32_t partition,
				      uint64_t now_ms);
/* Returns how many incoming copies are not whole yet. */
uint32_t replication_apply_new_count(const struct replication_apply *apply);

/* Stops answering the present streams of the partition's owner for ever, so that their leases end.
 * This must precede a claim.
 */
void replication_apply_close(struct replication_apply *apply, uint32_t partition);

/* Refuses the partition's copy from now on. Its stream goes on for other copies. */
void replication_apply_stop(struct replication_apply *apply, uint32_t partition);

/* Returns whether the copy has once been found equal to its owner's partition. */
bool replication_apply_is_whole(const struct replication_apply *apply, uint32_t partition);

/* Ends the partition's incoming copy. Returns the owner's item clock as last heard, or 0 if there
 * was no copy.
 */
uint64_t replication_apply_end(struct replication_apply *apply, uint32_t partition);

/* Returns when a new COPY was last applied on the stream of the partition's copy, by the cores'
 * clocks, or 0. Until that stream is known, any stream of its sender counts. Repeated COPYs do not
 * count: they lengthen no lease, and an owner that hears nothing repeats for ever. Any thread may
 * ask.
 */
uint64_t replication_apply_answered_ms(const struct replication_apply *apply, uint32_t partition);
/* Returns when the partition's owner last sent on a stream that is ignored here, because it is
 * closed, forgotten, or one too many. Any thread may ask.
 */
uint64_t replication_apply_ignored_ms(const struct replication_apply *apply, uint32_t partition);

/* Notes that a batch of the partition's copy has found no memory. */
void replication_apply_note_starved(struct replication_apply *apply, uint32_t partition);
/* Returns the partition's last copy that has found no memory, or 0. Any thread may ask. */
uint64_t replication_apply_starved(const struct replication_apply *apply, uint32_t partition);

/* Returns the time since which the quietest incoming stream with copies has applied nothing new, or
 * UINT64_MAX if there is no such stream. Any thread may ask.
 */
uint64_t replication_apply_all_answered_ms(const struct replication_apply *apply);

/* Returns the log of the owners' answers for the partition. It outlasts the copy. */
struct answer_log *replication_apply_answers(struct replication_apply *apply, uint32_t partition);

/* Returns 0 if the shard can take more writes from owners. Otherwise it returns the flags that tell
 * them to stop: WIRE_COPIED_FULL, perhaps with FREEING or NO_NEW_KEYS.
 */
uint8_t replication_apply_fullness(const struct replication_apply *apply);

/* This is the receiver's state of one stream. */
struct copy_source;

/* Processes a COPY datagram from UDP 'port' of 'instance'. 'body' has the 'size' bytes behind the
 * wire header, at least WIRE_COPY_HEAD_SIZE. Returns the stream to acknowledge after the burst, or
 * NULL if the datagram is ignored. The two times are those of struct core.
 *
 * The writes of successive COPYs are gathered into one batch, which is faster. So 'body' is
 * borrowed until replication_apply_finish(), and the worker calls nothing else of this module or of
 * the shard before that.
 */
struct copy_source *replication_apply_take(struct replication_apply *apply,
					   struct copy_instance instance, uint16_t port,
					   const uint8_t *body, size_t size, uint64_t now_ms,
					   uint64_t steady_ms);

/* Names the unpublished item into which the next COPY's value was decrypted (see
 * transport_part_copy.h). 'blank' is as in struct copied_write, or NULL for an ordinary COPY.
 */
void replication_apply_set_blank(struct replication_apply *apply, struct item **blank);

/* Applies the writes that replication_apply_take() has gathered. */
void replication_apply_finish(struct replication_apply *apply);

/* Fills in the acknowledgement for a stream. replication_apply_finish() must come first. */
void replication_apply_answer(struct replication_apply *apply, struct copy_source *source,
			      struct wire_copied *copied, uint64_t now_ms);

#endif
