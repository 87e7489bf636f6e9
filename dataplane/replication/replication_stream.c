/* SPDX-License-Identifier: BSD-3-Clause */
/* Packs records into COPY datagrams, and keeps each until it is acknowledged. After a loss it sends
 * again from the oldest one on.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_stream.h"

#include <assert.h>
#include <rte_bitops.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/replication/replication_window.h"
#include "dataplane/transport/transport_part_copy.h"
#include "storage/base/bytes.h"
#include "storage/memory/item.h"

/* Without borrowing, a stream holds PAYLOADS_MIN full datagrams, but at most OWN_SIZE_MAX bytes. */
#define PAYLOADS_MIN 128u
#define OWN_SIZE_MAX (384u << 10)
/* A stream reserves room for one value in pieces: PIECES_MAX COPYs, but at most PIECES_SIZE_MAX
 * bytes.
 */
#define PIECES_MAX 12u
#define PIECES_SIZE_MAX (28u << 10)
/* For large values a stream grows to WIDE_MEASURES times the bytes acknowledged in one measuring
 * interval, but at most to WIDE_SIZE_MAX. A sender that waits for it is allowed WIDE_SIZE_FIRST.
 */
#define WIDE_MEASURES 16u
#define WIDE_SIZE_FIRST (2u << 20)
#define WIDE_SIZE_MAX (4u << 20)
#define FIRST_SECTION (WIRE_HEADER_SIZE + WIRE_COPY_HEAD_SIZE)
/* Adding a record prefetches memory so many bytes ahead, because reused blocks have left the cache.
 */
#define RECORDS_AHEAD_SIZE 256u

/* A stream counts as unheard after so long without an acknowledgement. */
#define UNHEARD_MS 250u

/* Throughput is measured over this time plus a round trip, because threads that wait for a CPU
 * answer in bursts.
 */
#define MEASURE_MS 16u
/* The window counts a COPY once for each frame of this size that it needs. */
#define FRAME_SIZE 1500u

/* This is a COPY datagram in the stream's queue. */
struct kept {
	struct queued queued;
	/* This part of a large value is borrowed from the shard, and supplies the datagram's last
	 * bytes. It is NULL if 'payload' has them all.
	 */
	struct item *part;
	/* The datagram was begun in this turn of the worker. */
	uint64_t turn;
	/* The datagram was first sent at this time. */
	uint64_t sent_ms;
	/* The datagram was first sent at this time of the item clock. */
	uint64_t item_ms;
	/* The datagram was last sent at this time, modulo 2^32. */
	uint32_t last_ms;
	/* The datagram accounts for so many bytes of records that no reply waits for. */
	uint32_t backlog;
	/* The datagram has so many bytes. This is set when it takes no more records. */
	uint16_t size;
	bool is_repeated;
	/* The datagram fits one frame, and was first sent when no other was in flight. */
	bool is_single;
	uint8_t payload[];
};

/* This is the sender's state of a stream. Its queue runs from datagram acked + 1 to the one being
 * filled. Always acked < next <= closed_last + 1, and next <= sent_max + 1.
 */
struct replication_stream {
	/* This must be the first field: see replication_stream_stats(). */
	struct replication_stream_stats stats;
	struct block_queue queue;
	struct shard *shard;
	struct block_pool *pool;
	/* The queue holds so many bytes without borrowing. */
	uint64_t own_size;
	/* The queue was made for payloads of up to so many bytes. */
	uint32_t own_size_max;
	uint32_t id;
	uint32_t payload_size_max;

	uint64_t item_shift_ms;
	uint64_t acked;
	/* The COPY with this number is sent next. */
	uint64_t next;
	uint64_t closed_last;
	/* This is the highest number of a datagram that was ever sent. */
	uint64_t sent_max;

	/* This is the datagram that was sent last. The pointer is invalid once it is acknowledged.
	 */
	struct kept *sent_last;

	/* Throughput and round trip call for a stream of so many bytes. */
	uint64_t wanted;
	/* The finished, unacknowledged datagrams take so many bytes. */
	uint64_t used;
	/* So many bytes were acknowledged in the present interval of measuring throughput. */
	uint64_t carried;
	/* So many bytes were acknowledged in the previous interval of measuring throughput. */
	uint64_t carried_before;
	/* A burst of large values calls for a stream of so many bytes. It is 0 without a burst. */
	uint64_t wide;
	uint64_t measured_ms;
	bool is_awaited;
	/* The pool could not lend the stream as much memory as it needs. */
	bool is_short;

	/* The datagram that is being filled has so many bytes. It is 0 if there is none. */
	uint32_t size;
	/* The last section, a run of one copy's records, begins at this byte of the datagram that
	 * is being filled. It is 0 if there is none.
	 */
	uint32_t section_at;
	/* The last record begins at this byte of the datagram that is being filled. */
	uint32_t record_at;
	/* This is the number of the copy for which the last record was added. */
	uint64_t copy;
	/* The datagram that is being filled has so many records in its last section. */
	uint16_t record_count;
	/* The datagram that is being filled has so many sections, each with one copy's records. */
	uint32_t section_count;

	struct replication_window window;
	/* The datagrams in flight fill so many frames, not counting those due to be repeated. */
	uint32_t frames;
	/* All datagrams that were sent and are not acknowledged fill so many frames. */
	uint32_t frames_sent;
	/* The stream stops sending at so many frames in flight, whatever its window allows. */
	uint32_t frames_max;
	/* The receiver last reported the datagram with this number as missing, and the stream went
	 * back to it.
	 */
	uint64_t gap_at;
	/* The retransmission timer runs from this time. */
	uint64_t progress_ms;
	bool is_unheard;
	/* These are the WIRE_COPIED_* flags of the receiver's last acknowledgement. */
	uint8_t flags;
};

/* Returns how many bytes a datagram of 'size' bytes takes in the stream's queue. */
static uint32_t kept_size(uint32_t size)
{
	return RTE_ALIGN((uint32_t)offsetof(struct kept, payload) + size, 8);
}

static uint32_t frames_of(const struct kept *copy)
{
	return (copy->size + FRAME_SIZE - 1) / FRAME_SIZE;
}

static struct kept *oldest(const struct replication_stream *stream)
{
	return (struct kept *)stream->queue.first;
}

static struct kept *newest(const struct replication_stream *stream)
{
	return (struct kept *)stream->queue.last;
}

uint32_t replication_stream_own_size(uint32_t payload_size_max)
{
	return RTE_MIN(PAYLOADS_MIN * rte_align32pow2(payload_size_max), OWN_SIZE_MAX);
}

struct replication_stream *replication_stream_create(uint32_t payload_size_max)
{
	struct replication_stream *stream = calloc(1, sizeof(*stream));

	assert(payload_size_max <= BLOCK_SIZE_BYTES / 2);
	if (!stream)
		return NULL;
	if (!block_queue_init(&stream->queue, replication_stream_own_size(payload_size_max),
			      kept_size(payload_size_max))) {
		replication_stream_destroy(stream);
		return NULL;
	}
	stream->own_size = block_queue_fit(&stream->queue, NULL, 0);
	stream->own_size_max = payload_size_max;
	replication_stream_begin(stream, 0, 0);
	return stream;
}

void replication_stream_destroy(struct replication_stream *stream)
{
	if (stream)
		block_queue_free(&stream->queue);
	free(stream);
}

void replication_stream_set_pool(struct replication_stream *stream, struct block_pool *pool)
{
	stream->pool = pool;
}

void replication_stream_set_shard(struct replication_stream *stream, struct shard *shard)
{
	stream->shard = shard;
}

static void pop_oldest(struct replication_stream *stream)
{
	if (oldest(stream)->part)
		large_part_give_back(stream->shard, oldest(stream)->part);
	block_queue_pop(&stream->queue);
}

/* Borrows or returns blocks, and sets the stream's limit. With a backlog it keeps some room beyond
 * what is in use, even if that exceeds the wanted size.
 */
static void fit(struct replication_stream *stream)
{
	uint64_t backlog = stream->stats.backlog;
	uint64_t held = backlog > 0 ? stream->used + stream->size + stream->own_size / 4 : 0;
	uint64_t wanted = RTE_MAX(stream->wanted, stream->wide);
	uint64_t needed = RTE_MAX(wanted + backlog, held);
	uint64_t size = block_queue_fit(&stream->queue, stream->pool, needed);

	stream->is_short = size < needed;
	stream->stats.limit = RTE_MIN(RTE_MAX(size, stream->own_size + backlog) - backlog, wanted);
}

void replication_stream_begin(struct replication_stream *stream, uint32_t id,
			      uint32_t other_size_max)
{
	size_t constant = offsetof(struct replication_stream, id);

	while (oldest(stream))
		pop_oldest(stream);
	memset((uint8_t *)stream + constant, 0, sizeof(*stream) - constant);
	stream->stats = (struct replication_stream_stats){ .done = UINT64_MAX };
	stream->id = id;
	stream->payload_size_max = other_size_max != 0 && other_size_max < stream->own_size_max
					   ? other_size_max
					   : stream->own_size_max;
	stream->next = 1;
	stream->frames_max = UINT32_MAX;
	stream->wanted = stream->own_size;
	fit(stream);
	replication_window_begin(&stream->window);
}

/* ---- room ---- */

/* Returns how many bytes of records fit into 'left' bytes. It deducts a reserve for one value in
 * pieces, and an eighth for the COPYs' overhead.
 */
static uint32_t room_of(const struct replication_stream *stream, uint64_t left)
{
	uint64_t pieces =
		RTE_MIN(PIECES_MAX * kept_size(stream->payload_size_max), PIECES_SIZE_MAX);

	return left > pieces ? (uint32_t)((left - pieces) / 8 * 7) : 0;
}

uint32_t replication_stream_room(const struct replication_stream *stream)
{
	uint64_t limit = stream->stats.limit + stream->stats.backlog,
		 used = stream->used + stream->size;

	return used < limit
		       ? room_of(stream, RTE_MIN(limit - used, block_queue_room(&stream->queue)))
		       : 0;
}

uint32_t replication_stream_room_max(const struct replication_stream *stream)
{
	return room_of(stream, stream->stats.limit);
}

/* Grows the stream to twice what it must hold, because parts of large values may fill only half of
 * it. It does not grow once half of the pool is lent: backlogs and held replies need the rest.
 */
void replication_stream_widen(struct replication_stream *stream, uint32_t size, bool is_paced)
{
	uint64_t carried = RTE_MAX(stream->carried, stream->carried_before);
	uint64_t allowed = RTE_MAX(WIDE_MEASURES * carried, is_paced ? WIDE_SIZE_FIRST : 0);
	uint64_t wide = RTE_MIN(2 * (stream->used + size) + stream->own_size, allowed);

	if (wide <= stream->stats.limit || !stream->pool || stream->is_unheard ||
	    stream->pool->lent >= stream->pool->count_max / 2 ||
	    replication_window_is_jammed(&stream->window))
		return;
	stream->wide = RTE_MIN(wide, WIDE_SIZE_MAX);
	fit(stream);
}

void replication_stream_limit_flight(struct replication_stream *stream, uint64_t size)
{
	stream->frames_max = (uint32_t)(size / FRAME_SIZE) + 1;
}

uint32_t replication_stream_round_trip_ms(const struct replication_stream *stream)
{
	return stream->window.way_ms;
}

uint64_t replication_stream_used(const struct replication_stream *stream)
{
	return stream->used + stream->size;
}

void replication_stream_set_awaited(struct replication_stream *stream, bool is_awaited)
{
	stream->is_awaited = is_awaited;
}

uint64_t replication_stream_backlog_max(const struct replication_stream *stream, bool gives_way)
{
	return stream->is_awaited || gives_way ? stream->wanted : UINT64_MAX;
}

bool replication_stream_is_cramped(const struct replication_stream *stream, uint32_t share)
{
	return stream->is_short &&
	       replication_stream_room(stream) < room_of(stream, stream->own_size) / share;
}

/* Sizes the stream by throughput and round trip. It adds a millisecond to the round trip, because
 * the clock rounds down.
 */
static void measure(struct replication_stream *stream, uint64_t now_ms)
{
	uint64_t round_trip_ms = (stream->acked > 0 ? stream->window.shortest_ms : 0) + UINT64_C(1);

	if (now_ms < stream->measured_ms + MEASURE_MS + round_trip_ms)
		return;
	stream->wanted =
		RTE_MAX(2 * stream->carried * round_trip_ms / (now_ms - stream->measured_ms),
			stream->own_size);
	stream->window.size_max =
		(uint32_t)(stream->wanted / RTE_MIN(stream->payload_size_max, FRAME_SIZE));
	stream->wide =
		stream->used == 0 ? 0 : RTE_MIN(stream->wide, 2 * stream->used + stream->own_size);
	stream->carried_before = stream->carried;
	stream->carried = 0;
	stream->measured_ms = now_ms;
}

/* ---- the open COPY ---- */

static bool open_copy(struct replication_stream *stream, uint64_t turn)
{
	struct kept *copy = block_queue_add(&stream->queue, kept_size(stream->payload_size_max));

	if (!copy)
		return false;
	copy->turn = turn;
	stream->stats.done = oldest(stream)->turn - 1;
	copy->part = NULL;
	copy->backlog = 0;
	copy->is_repeated = false;
	stream->size = FIRST_SECTION;
	stream->section_at = 0;
	stream->section_count = 0;
	return true;
}

static void close_copy(struct replication_stream *stream)
{
	newest(stream)->size = (uint16_t)stream->size;
	block_queue_trim(&stream->queue,
			 kept_size(stream->size - (newest(stream)->part ? LARGE_PART_SIZE : 0)));
	stream->used += kept_size(stream->size);
	stream->closed_last++;
	stream->size = 0;
}

/* Returns whether a record for the copy 'name' can join the last section of the unfinished
 * datagram.
 */
static bool goes_on(const struct replication_stream *stream, struct copy_name name)
{
	return stream->copy == name.copy && stream->size > 0 && stream->section_at > 0 &&
	       stream->record_count < UINT16_MAX;
}

static bool fits(const struct replication_stream *stream, struct copy_name name, uint32_t size)
{
	if (goes_on(stream, name))
		return stream->size + size <= stream->payload_size_max;
	return stream->section_count < WIRE_COPY_SECTIONS_MAX &&
	       stream->size + WIRE_COPY_SECTION_SIZE + size <= stream->payload_size_max;
}

/* Reserves 'size' bytes for a record in the unfinished datagram, which must have room, and returns
 * where to write it.
 */
static __rte_always_inline uint8_t *add_record(struct replication_stream *stream,
					       struct copy_name name, uint32_t size)
{
	uint8_t *payload = newest(stream)->payload;
	uint32_t at = stream->size;

	if (goes_on(stream, name)) {
		stream->record_count++;
	} else {
		stream->section_at = at;
		stream->copy = name.copy;
		stream->record_count = 1;
		stream->section_count++;
		at += WIRE_COPY_SECTION_SIZE;
	}
	stream->record_at = at;
	stream->size = at + size;
	wire_copy_section_write(
		payload + stream->section_at,
		&(struct wire_copy_section){ name.copy, name.partition, stream->record_count });
	return payload + at;
}

static __rte_noinline bool open_next(struct replication_stream *stream, uint64_t turn)
{
	if (stream->size > 0)
		close_copy(stream);
	return open_copy(stream, turn);
}

/* Adds a record that fits one datagram. Returns false if there is no room. */
static __rte_always_inline bool put_whole(struct replication_stream *stream, struct copy_name name,
					  const struct wire_copy_record *restrict record,
					  uint64_t turn)
{
	uint32_t size = (uint32_t)wire_copy_record_size(record);

	if ((stream->size == 0 || !fits(stream, name, size)) && !open_next(stream, turn))
		return false;
	wire_copy_record_write(add_record(stream, name, size), record);
	return true;
}

/* Returns the size in bytes of the largest record that fits one datagram. */
static uint32_t record_size_max(const struct replication_stream *stream)
{
	return stream->payload_size_max - FIRST_SECTION - WIRE_COPY_SECTION_SIZE;
}

/* Splits a record that fits no datagram. PIECE records carry the start of the value, and a last,
 * full datagram has the key and the rest.
 */
static __rte_noinline bool put_in_pieces(struct replication_stream *stream, struct copy_name name,
					 const struct wire_copy_record *record, uint64_t turn)
{
	uint32_t piece_max = record_size_max(stream) - WIRE_COPY_RECORD_SIZE;
	uint32_t before = record->value_size - (piece_max - record->key_size);
	uint32_t copies = before / piece_max + 3;
	struct wire_copy_record piece = { .kind = WIRE_COPY_PIECE, .version = record->version };
	struct wire_copy_record last = *record;

	if (block_queue_room(&stream->queue) <
	    (uint64_t)copies * kept_size(stream->payload_size_max))
		return false;
	for (uint32_t at = 0; at < before; at += piece.value_size) {
		piece.value = record->value + at;
		piece.value_size = (uint16_t)(before - at < piece_max ? before - at : piece_max);
		put_whole(stream, name, &piece, turn);
	}
	last.flags |= WIRE_COPY_CONTINUED;
	last.value += before;
	last.value_size = (uint16_t)(last.value_size - before);
	return put_whole(stream, name, &last, turn);
}

bool replication_stream_put(struct replication_stream *stream, struct copy_name name,
			    const struct wire_copy_record *record, uint64_t turn)
{
	if (wire_copy_record_size(record) <= record_size_max(stream))
		return put_whole(stream, name, record, turn);
	return put_in_pieces(stream, name, record, turn);
}

bool replication_stream_put_item(struct replication_stream *stream, struct copy_name name,
				 const struct item *item)
{
	const uint32_t size = item_payload_size(item);
	uint8_t *at;

	if (stream->size == 0 ||
	    !fits(stream, name, WIRE_COPY_RECORD_SIZE + size + WIRE_COPY_TAG_SIZE))
		return false;
	at = add_record(stream, name, WIRE_COPY_RECORD_SIZE + size);
	at = wire_copy_record_write_head(
		at, &(struct wire_copy_record){ .kind = WIRE_COPY_PUT,
						.marks = item_flags(item) & ITEM_MARKS,
						.key_size = item->key_size,
						.value_size = (uint16_t)item_body_size(item),
						.client_flags = item_client_flags(item),
						.version = item->version,
						.expires_at_ms = item_expires_at_ms(item) });
	__builtin_prefetch(at + RECORDS_AHEAD_SIZE, 1);
	__builtin_prefetch(at + RECORDS_AHEAD_SIZE + RTE_CACHE_LINE_SIZE, 1);
	bytes_copy(at, item->bytes, size);
	return true;
}

bool replication_stream_put_part(struct replication_stream *stream, struct copy_name name,
				 struct item *part, uint64_t turn)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_PUT,
						 .flags = WIRE_COPY_PART,
						 .key_size = LARGE_PART_KEY_SIZE,
						 .value_size = LARGE_PART_SIZE,
						 .version = part->version };
	uint8_t *at;

	if (item_body_size(part) != LARGE_PART_SIZE ||
	    WIRE_HEADER_SIZE + PART_COPY_SIZE > stream->payload_size_max ||
	    !open_next(stream, turn))
		return false;
	at = add_record(stream, name, (uint32_t)wire_copy_record_size(&record));
	at = mempcpy(wire_copy_record_write_head(at, &record), item_key(part), LARGE_PART_KEY_SIZE);
	if (stream->shard && stream->used + stream->size <= stream->stats.limit &&
	    large_part_lend(part))
		newest(stream)->part = part;
	else
		memcpy(at, item_value(part), LARGE_PART_SIZE);
	close_copy(stream);
	return true;
}

bool replication_stream_put_backlog(struct replication_stream *stream, struct copy_name name,
				    const struct wire_copy_record *record, uint64_t turn)
{
	uint64_t before = stream->used + stream->size;
	uint32_t size;

	if (!replication_stream_put(stream, name, record, turn))
		return false;
	size = (uint32_t)(stream->used + stream->size - before);
	newest(stream)->backlog += size;
	stream->stats.backlog += size;
	fit(stream);
	return true;
}

bool replication_stream_join_answer(struct replication_stream *stream, struct copy_name name,
				    uint64_t version, uint64_t tag)
{
	const uint32_t size = stream->size;
	uint8_t *payload, *last;

	if (!goes_on(stream, name) || size + WIRE_COPY_TAG_SIZE > stream->payload_size_max)
		return false;
	payload = newest(stream)->payload;
	last = payload + stream->record_at;
	if (last[0] != WIRE_COPY_PUT || last[1] != 0 || wire_get_u64(last + 8) != version)
		return false;
	stream->size = size + WIRE_COPY_TAG_SIZE;
	last[0] = WIRE_COPY_PUT_ANSWERED;
	wire_put_u16(last + 2, (uint16_t)(wire_get_u16(last + 2) + WIRE_COPY_TAG_SIZE));
	wire_put_u64(payload + size, tag);
	return true;
}

bool replication_stream_ask(struct replication_stream *stream, uint64_t turn)
{
	return stream->size > 0 || open_copy(stream, turn);
}

/* ---- sending ---- */

static void write_head(struct replication_stream *stream, uint64_t number, struct kept *copy)
{
	const struct wire_copy_head head = {
		.number = number,
		.answered = stream->acked,
		.clock_ms = copy->item_ms,
		.stream = stream->id,
	};

	wire_copy_head_write(copy->payload + WIRE_HEADER_SIZE, &head);
}

static void note_sent(struct replication_stream *stream, struct kept *copy, uint64_t now_ms)
{
	stream->frames += frames_of(copy);
	if (stream->next > stream->sent_max) {
		stream->frames_sent += frames_of(copy);
		copy->is_single = stream->frames_sent == 1;
		stream->sent_max = stream->next;
		copy->sent_ms = now_ms;
		copy->item_ms = now_ms + stream->item_shift_ms;
	} else {
		copy->is_repeated = true;
		stream->stats.repeated++;
	}
	copy->last_ms = (uint32_t)now_ms;
	if (stream->next == stream->acked + 1)
		stream->progress_ms = now_ms;
	stream->stats.sent_ms = now_ms;
	stream->stats.sent++;
}

void replication_stream_set_item_shift(struct replication_stream *stream, uint64_t shift_ms)
{
	stream->item_shift_ms = shift_ms;
}

bool replication_stream_wants_use(const struct replication_stream *stream)
{
	return stream->flags & WIRE_COPIED_EVICTS;
}

bool replication_stream_has_more(const struct replication_stream *stream)
{
	return (stream->next <= stream->closed_last || stream->size > 0) &&
	       stream->frames < RTE_MIN(stream->window.size, stream->frames_max);
}

bool replication_stream_is_unheard(const struct replication_stream *stream)
{
	return stream->is_unheard;
}

uint8_t *replication_stream_next(struct replication_stream *stream, uint64_t now_ms, uint32_t *size)
{
	struct kept *copy;

	if (!replication_stream_has_more(stream))
		return NULL;
	if (stream->next > stream->closed_last)
		close_copy(stream);
	copy = stream->next == stream->acked + 1 ? oldest(stream)
						 : (struct kept *)stream->sent_last->queued.next;
	stream->sent_last = copy;
	note_sent(stream, copy, now_ms);
	write_head(stream, stream->next, copy);
	stream->stats.underway = (uint32_t)(stream->next - stream->acked);
	stream->next++;
	*size = copy->size;
	return copy->payload;
}

const struct item *replication_stream_sent_part(const struct replication_stream *stream)
{
	return stream->sent_last->part;
}

/* ---- answers ---- */

/* Removes the 'count' oldest datagrams, and returns the last of them. That stays readable until the
 * next datagram is begun.
 */
static const struct kept *forget(struct replication_stream *stream, uint64_t count)
{
	const struct kept *copy;

	do {
		copy = oldest(stream);
		stream->used -= kept_size(copy->size);
		stream->carried += kept_size(copy->size);
		stream->frames_sent -= frames_of(copy);
		stream->stats.backlog -= copy->backlog;
		pop_oldest(stream);
	} while (--count > 0);
	stream->stats.done = oldest(stream) ? oldest(stream)->turn - 1 : UINT64_MAX;
	return copy;
}

/* Drops the COPYs up to 'number', and tells the window. If acknowledgements were lost, repeating
 * the oldest COPY brings one for all, so the round trip counts from that repetition. Counted from
 * the newest COPY it would include the time-out, and lengthen each further one.
 */
static void advance(struct replication_stream *stream, uint64_t number, uint64_t now_ms)
{
	const uint32_t frames_sent = stream->frames_sent;
	const uint32_t repeated_ms = stream->flags & WIRE_COPIED_DOUBLE
					     ? (uint32_t)now_ms - oldest(stream)->last_ms
					     : UINT32_MAX;
	const struct kept *copy = forget(stream, number - stream->acked);
	const struct copy_progress progress = {
		.count = frames_sent - stream->frames_sent,
		.underway = frames_sent,
		.first_ms = (uint32_t)(now_ms - copy->sent_ms),
		.last_ms = RTE_MIN((uint32_t)now_ms - copy->last_ms, repeated_ms),
		.is_repeated = copy->is_repeated,
		.is_single = copy->is_single,
	};

	replication_window_advance(&stream->window, &progress, now_ms);
	stream->stats.acked_sent_ms = copy->sent_ms;
	stream->stats.acked_item_ms = copy->item_ms;
	stream->stats.answered_ms = now_ms;
	stream->acked = number;
	stream->frames -= RTE_MIN(stream->frames, progress.count);
	if (stream->next <= number)
		stream->next = number + 1;
	stream->stats.underway = (uint32_t)(stream->next - 1 - number);
	stream->progress_ms = now_ms;
	stream->is_unheard = false;
}

void replication_stream_acknowledge(struct replication_stream *stream, uint64_t number,
				    uint8_t flags, uint64_t now_ms)
{
	bool has_gap = flags & WIRE_COPIED_GAP;

	if (number < stream->acked || number > stream->sent_max)
		return;
	stream->flags = flags;
	if (number > stream->acked)
		advance(stream, number, now_ms);
	else if (!has_gap && (flags & WIRE_COPIED_DOUBLE))
		replication_window_note_double(&stream->window, now_ms);
	/* Go back only once for each gap, although every COPY behind it will report it. */
	if (!has_gap || stream->gap_at == number + 1 || stream->next == number + 1)
		return;
	stream->gap_at = number + 1;
	replication_window_note_gap(&stream->window, stream->frames);
	stream->frames = 0;
	stream->next = stream->acked + 1;
}

uint64_t replication_stream_repeat_ms(const struct replication_stream *stream)
{
	return stream->progress_ms + replication_window_wait_ms(&stream->window);
}

void replication_stream_tick(struct replication_stream *stream, uint64_t now_ms)
{
	measure(stream, now_ms);
	fit(stream);
	if (stream->next == stream->acked + 1 || now_ms < replication_stream_repeat_ms(stream))
		return;
	replication_window_time_out(&stream->window);
	stream->progress_ms = now_ms;
	stream->is_unheard = now_ms >= oldest(stream)->sent_ms + UNHEARD_MS &&
			     now_ms >= stream->stats.answered_ms + UNHEARD_MS;
	stream->frames = 0;
	stream->next = stream->acked + 1;
}
