/* SPDX-License-Identifier: BSD-3-Clause */
/* A stream carries one worker's writes to one worker of another node. It gathers them into numbered
 * datagrams, the COPYs, and keeps each until it is acknowledged.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_STREAM_H
#define DATAPLANE_REPLICATION_REPLICATION_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/replication/replication_block_queue.h"
#include "dataplane/wire/wire_copy.h"

/* All copies between two workers share a stream, so that one datagram carries the records of a
 * whole burst:
 *
 *      records --> open COPY --> closed COPYs, numbered --> sent --> acknowledged
 *                  \_______________ queue _____________________/
 *
 * The open COPY is closed when it is sent or full. It is sent at once unless COPYs enough are on
 * their way: then it gathers more. What is not acknowledged in time is sent again, with all that
 * follows it, for the other end forgets what comes too early. replication_window.h says how many
 * and when.
 *
 * The stream's size is twice what it carries in its shortest round trip, and its own size at least.
 * So a long path costs no speed, and overload makes no long queue. Records that no reply waits for
 * are its backlog, which comes on top of that. It borrows the memory for both.
 *
 * A turn is one round of the worker's loop, counted by the caller: "all up to turn t is done"
 * stands for any number of records and streams.
 *
 * Thread safety: one thread. Time and sending are the caller's.
 */
struct replication_stream;

/* Creates a stream for datagrams of up to 'payload_size_max' bytes, which must not exceed half of
 * BLOCK_SIZE_BYTES. Returns NULL without memory.
 */
struct replication_stream *replication_stream_create(uint32_t payload_size_max);
/* Frees the stream. Accepts NULL. */
void replication_stream_destroy(struct replication_stream *stream);
/* Returns about how many bytes a stream has without borrowing. Pure. */
uint32_t replication_stream_own_size(uint32_t payload_size_max);
/* Sets the pool from which the stream borrows. Without a pool it does not grow. */
void replication_stream_set_pool(struct replication_stream *stream, struct block_pool *pool);

/* Lets the stream borrow parts of large values from the shard. Otherwise it copies them. */
struct shard;
void replication_stream_set_shard(struct replication_stream *stream, struct shard *shard);

/* Empties the stream, and numbers its datagrams from 1 again. 'id' must exceed that of every
 * earlier stream between the same two workers. 'other_size_max' is the receiver's largest datagram
 * in bytes, or 0 if unknown.
 */
void replication_stream_begin(struct replication_stream *stream, uint32_t id,
			      uint32_t other_size_max);

/* Which copy a record is for. */
struct copy_name {
	uint64_t copy;
	uint16_t partition;
};

/* Returns how many bytes of records surely fit, counting WIRE_COPY_RECORD_SIZE and
 * WIRE_COPY_SECTION_SIZE for each.
 */
uint32_t replication_stream_room(const struct replication_stream *stream);

/* Bytes of records that an empty stream takes. */
uint32_t replication_stream_room_max(const struct replication_stream *stream);

/* Grows the stream for a burst of 'size' more bytes of large values, unless its link is slow. With
 * 'is_paced', their sender waits for the stream, which may then grow before its speed is measured.
 */
void replication_stream_widen(struct replication_stream *stream, uint32_t size, bool is_paced);

/* Limits the bytes in flight to about 'size', whatever the window allows. */
void replication_stream_limit_flight(struct replication_stream *stream, uint64_t size);
/* Returns the estimated round trip without queueing delay, or 0 before the first acknowledgement.
 */
uint32_t replication_stream_round_trip_ms(const struct replication_stream *stream);
/* Returns how many bytes in the stream are not acknowledged yet. */
uint64_t replication_stream_used(const struct replication_stream *stream);

/* Copies a record into the stream, in pieces if it fits no datagram. Returns false, and adds
 * nothing, if there is no room.
 */
bool replication_stream_put(struct replication_stream *stream, struct copy_name name,
			    const struct wire_copy_record *record, uint64_t turn);

/* Adds a record that no reply waits for, and counts it as backlog, for which the stream borrows
 * extra memory. Returns false if there is no room.
 */
bool replication_stream_put_backlog(struct replication_stream *stream, struct copy_name name,
				    const struct wire_copy_record *record, uint64_t turn);
/* Tells the stream whether replies wait for some of its records. If so, it tolerates fewer other
 * records, because those delay the replies.
 */
void replication_stream_set_awaited(struct replication_stream *stream, bool is_awaited);
/* Returns how many bytes of records that no reply waits for may queue up: the stream's size if it
 * also has awaited records or 'gives_way' is set, and otherwise UINT64_MAX.
 */
uint64_t replication_stream_backlog_max(const struct replication_stream *stream, bool gives_way);
/* Returns whether the pool could not lend enough, and less than 1/'share' of the stream's own room
 * is left.
 */
bool replication_stream_is_cramped(const struct replication_stream *stream, uint32_t share);

/* Attaches the answer OK for the write 'tag' to the stream's last record, if that is the PUT of
 * 'version'. Returns false if the answer needs a record of its own.
 */
bool replication_stream_join_answer(struct replication_stream *stream, struct copy_name name,
				    uint64_t version, uint64_t tag);

/* Adds the PUT of an item that is small and has no extended metadata, straight from the item.
 * False: no COPY is open that has room for it and for its answer, and nothing was added.
 */
struct item;
bool replication_stream_put_item(struct replication_stream *stream, struct copy_name name,
				 const struct item *item);

/* Adds the PUT of a full part as a COPY of its own, and borrows the part until that COPY is
 * acknowledged. Borrowed parts count against the stream's size, so a silent replica holds back no
 * more than that. False: the part has to go by replication_stream_put().
 */
bool replication_stream_put_part(struct replication_stream *stream, struct copy_name name,
				 struct item *part, uint64_t turn);

/* Makes sure that a new datagram will be sent, even an empty one, whose acknowledgement shows that
 * the receiver still accepts the stream. Returns false if there is no room.
 */
bool replication_stream_ask(struct replication_stream *stream, uint64_t turn);

/* Returns whether the receiver evicts, and so wants to be told which items are used. */
bool replication_stream_wants_use(const struct replication_stream *stream);

/* Returns whether the stream has a datagram to send and its window allows that. */
bool replication_stream_has_more(const struct replication_stream *stream);

/* Returns whether the stream has timed out with no new acknowledgement for a quarter of a second.
 */
bool replication_stream_is_unheard(const struct replication_stream *stream);

/* Returns the next datagram to send, of '*size' bytes, or NULL. It is valid until the next call.
 * The caller writes its first WIRE_HEADER_SIZE bytes.
 */
uint8_t *replication_stream_next(struct replication_stream *stream, uint64_t now_ms,
				 uint32_t *size);
/* Returns the borrowed part that has the last LARGE_PART_SIZE bytes of the datagram from
 * replication_stream_next(), or NULL.
 */
const struct item *replication_stream_sent_part(const struct replication_stream *stream);

/* Sets how far the item clock is ahead of the worker's clock, modulo 2^64. Each new datagram tells
 * the receiver the item clock.
 */
void replication_stream_set_item_shift(struct replication_stream *stream, uint64_t shift_ms);

/* Notes that all COPYs up to 'number' are acknowledged. 'flags' are of enum wire_copied_flag.
 * Numbers that were not sent are ignored.
 */
void replication_stream_acknowledge(struct replication_stream *stream, uint64_t number,
				    uint8_t flags, uint64_t now_ms);

/* Schedules overdue datagrams to be sent again, and adjusts the stream's size. Call it whenever the
 * clock has advanced.
 */
void replication_stream_tick(struct replication_stream *stream, uint64_t now_ms);
/* Returns the time at which the datagrams in flight are repeated, unless acknowledged before. */
uint64_t replication_stream_repeat_ms(const struct replication_stream *stream);

struct replication_stream_stats {
	/* All records up to this turn of the worker are acknowledged. UINT64_MAX means every
	 * record.
	 */
	uint64_t done;
	/* The stream may hold so many bytes, not counting records that no reply waits for. */
	uint64_t limit;
	/* So many unacknowledged bytes are of records that no reply waits for. */
	uint64_t backlog;
	/* The newest acknowledged COPY was first sent at this time. It is 0 if there is none. */
	uint64_t acked_sent_ms;
	/* The newest acknowledged datagram was first sent at this time of the item clock. */
	uint64_t acked_item_ms;
	/* A COPY was last sent at this time, or never if it is 0. */
	uint64_t sent_ms;
	/* The last new acknowledgement came at this time, or never if it is 0. */
	uint64_t answered_ms;
	/* So many datagrams were sent, including repetitions. */
	uint64_t sent;
	uint64_t repeated;
	/* So many COPYs are sent and not acknowledged. */
	uint32_t underway;
};

/* Returns the stream's statistics. They are its first field, so that reading them needs no call. */
static inline const struct replication_stream_stats *
replication_stream_stats(const struct replication_stream *stream)
{
	return (const struct replication_stream_stats *)(const void *)stream;
}

/* Returns the worker's turn up to which all records are acknowledged, or UINT64_MAX if every one
 * is.
 */
static inline uint64_t replication_stream_done(const struct replication_stream *stream)
{
	return replication_stream_stats(stream)->done;
}

#endif
