/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring of datagrams under construction, under way, or to be sent again. */
#include "dataplane/replication/copy_lane.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/replication/copy_window.h"

#define PAYLOADS_MIN 128u /* full ones that the ring holds */
#define ALIGN 8u
/* COPYs that a value in pieces may want. */
#define PIECES_MAX 12u
#define FIRST_SECTION (WIRE_HEADER_SIZE + WIRE_COPY_HEAD_SIZE)

/* Without an answer for so long a lane does not move. */
#define UNHEARD_MS 250u

static_assert((COPY_LANE_COPIES_MAX & (COPY_LANE_COPIES_MAX - 1)) == 0, "a power of two");

/* A closed COPY. */
struct closed {
	uint64_t at;      /* position in the ring */
	uint64_t turn;    /* of its first record */
	uint64_t sent_ms; /* for the first time */
	uint32_t last_ms; /* the last time, in 32 bits */
	uint16_t size;    /* bytes */
	bool is_repeated;
};

/* Numbers: acked < next <= closed + 1, and next <= sent_max + 1. Positions count bytes for ever; memory repeats. */
struct copy_lane {
	uint8_t *bytes;
	uint64_t ring_size;
	uint32_t own_size_max; /* of payloads, as the ring is made for */
	uint32_t id;
	uint32_t payload_size_max;

	uint64_t acked;
	uint64_t next; /* to be sent */
	uint64_t closed_last;
	uint64_t sent_max; /* the highest ever sent */

	uint64_t at;            /* position of the open COPY, or of the next */
	uint32_t size;          /* bytes of the open COPY; 0 = none is open */
	uint32_t section_at;    /* in it; 0 = none yet */
	uint64_t turn;          /* of its first record */
	struct copy_name name;  /* of the section */
	uint16_t record_count;  /* likewise */
	uint32_t section_count; /* of the open COPY */

	struct copy_window window;
	uint64_t gap_at;      /* all from this number on was sent again because of a gap */
	uint64_t progress_ms; /* since then the same COPY is the next to be acknowledged */
	bool is_unheard;
	bool wants_use;
	struct copy_lane_stats stats;
	struct closed closed[COPY_LANE_COPIES_MAX];
};

static uint32_t aligned(uint32_t size)
{
	return (size + ALIGN - 1) / ALIGN * ALIGN;
}

struct copy_lane *copy_lane_create(uint32_t payload_size_max)
{
	struct copy_lane *lane = calloc(1, sizeof(*lane));

	if (!lane)
		return NULL;
	lane->own_size_max = payload_size_max;
	for (lane->ring_size = ALIGN; lane->ring_size < payload_size_max;)
		lane->ring_size *= 2;
	lane->ring_size *= PAYLOADS_MIN;
	lane->bytes = malloc(lane->ring_size);
	if (!lane->bytes) {
		free(lane);
		return NULL;
	}
	memset(lane->bytes, 0xff, lane->ring_size); /* resident: no write waits for the kernel */
	copy_lane_begin(lane, 0, 0);
	return lane;
}

void copy_lane_destroy(struct copy_lane *lane)
{
	if (!lane)
		return;
	free(lane->bytes);
	free(lane);
}

void copy_lane_begin(struct copy_lane *lane, uint32_t id, uint32_t other_size_max)
{
	size_t constant = offsetof(struct copy_lane, id);

	memset((uint8_t *)lane + constant, 0, offsetof(struct copy_lane, closed) - constant);
	lane->id = id;
	lane->payload_size_max = other_size_max != 0 && other_size_max < lane->own_size_max
					 ? other_size_max
					 : lane->own_size_max;
	lane->next = 1;
	copy_window_begin(&lane->window);
}

static struct closed *closed_at(struct copy_lane *lane, uint64_t number)
{
	return &lane->closed[number % COPY_LANE_COPIES_MAX];
}

static uint8_t *payload_at(const struct copy_lane *lane, uint64_t at)
{
	return lane->bytes + (at & (lane->ring_size - 1));
}

/* ---- room ---- */

/* The first byte that is still needed. */
static uint64_t oldest(const struct copy_lane *lane)
{
	return lane->acked < lane->closed_last
		       ? lane->closed[(lane->acked + 1) % COPY_LANE_COPIES_MAX].at
		       : lane->at;
}

/* COPYs that can be closed before one is acknowledged. */
static uint64_t numbers_left(const struct copy_lane *lane)
{
	return COPY_LANE_COPIES_MAX - (lane->closed_last - lane->acked);
}

/* Bytes behind the open COPY. One more of full size may be lost where the memory ends. */
static uint64_t bytes_left(const struct copy_lane *lane)
{
	uint64_t used = lane->at + aligned(lane->size) - oldest(lane);
	uint64_t lost = 2 * (uint64_t)aligned(lane->payload_size_max);

	return lane->ring_size > used + lost ? lane->ring_size - used - lost : 0;
}

/* Of so many bytes: each COPY has a head, which takes no sixteenth of a full one, and a value that goes in pieces wants all its COPYs at once. */
static uint32_t room_of(const struct copy_lane *lane, uint64_t left)
{
	uint64_t pieces = PIECES_MAX * (uint64_t)aligned(lane->payload_size_max);

	return left > pieces ? (uint32_t)((left - pieces) / 16 * 15) : 0;
}

uint32_t copy_lane_room(const struct copy_lane *lane)
{
	return numbers_left(lane) > PAYLOADS_MIN ? room_of(lane, bytes_left(lane)) : 0;
}

uint32_t copy_lane_room_max(const struct copy_lane *lane)
{
	return room_of(lane, lane->ring_size - 2 * (uint64_t)aligned(lane->payload_size_max));
}

/* ---- the open COPY ---- */

static bool open_copy(struct copy_lane *lane, uint64_t turn)
{
	uint64_t left = lane->ring_size - (lane->at & (lane->ring_size - 1));
	uint64_t size = aligned(lane->payload_size_max);
	uint64_t at = lane->at + (left < size ? left : 0);

	if (numbers_left(lane) == 0 || at + size - oldest(lane) > lane->ring_size)
		return false;
	lane->at = at;
	lane->size = FIRST_SECTION;
	lane->section_at = 0;
	lane->section_count = 0;
	lane->turn = turn;
	return true;
}

static void close_copy(struct copy_lane *lane)
{
	*closed_at(lane, ++lane->closed_last) =
		(struct closed){ .at = lane->at, .turn = lane->turn, .size = (uint16_t)lane->size };
	lane->at += aligned(lane->size);
	lane->size = 0;
}

static void begin_section(struct copy_lane *lane, struct copy_name name)
{
	lane->section_at = lane->size;
	lane->size += WIRE_COPY_SECTION_SIZE;
	lane->name = name;
	lane->record_count = 0;
	lane->section_count++;
}

/* One record more in the present section. */
static void count_record(struct copy_lane *lane)
{
	const struct wire_copy_section section = { lane->name.copy, lane->name.partition,
						   ++lane->record_count };

	wire_copy_section_write(payload_at(lane, lane->at) + lane->section_at, &section);
}

/* Whether the record belongs to the last section of the open COPY. */
static bool goes_on(const struct copy_lane *lane, struct copy_name name)
{
	return lane->size > 0 && lane->section_at > 0 && lane->name.copy == name.copy &&
	       lane->record_count < UINT16_MAX;
}

static bool fits(const struct copy_lane *lane, struct copy_name name, uint32_t size)
{
	if (goes_on(lane, name))
		return lane->size + size <= lane->payload_size_max;
	return lane->section_count < WIRE_COPY_SECTIONS_MAX &&
	       lane->size + WIRE_COPY_SECTION_SIZE + size <= lane->payload_size_max;
}

/* A record that fits a datagram. */
static bool put_whole(struct copy_lane *lane, struct copy_name name,
		      const struct wire_copy_record *record, uint64_t turn)
{
	uint32_t size = (uint32_t)wire_copy_record_size(record);

	if (lane->size > 0 && !fits(lane, name, size))
		close_copy(lane);
	if (lane->size == 0 && !open_copy(lane, turn))
		return false;
	if (!goes_on(lane, name))
		begin_section(lane, name);
	wire_copy_record_write(payload_at(lane, lane->at) + lane->size, record);
	lane->size += size;
	count_record(lane);
	return true;
}

/* Bytes of the largest record. */
static uint32_t record_size_max(const struct copy_lane *lane)
{
	return lane->payload_size_max - FIRST_SECTION - WIRE_COPY_SECTION_SIZE;
}

/* The end of the value goes with the key, in a full datagram; what is before it in others. */
static bool put_in_pieces(struct copy_lane *lane, struct copy_name name,
			  const struct wire_copy_record *record, uint64_t turn)
{
	uint32_t piece_max = record_size_max(lane) - WIRE_COPY_RECORD_SIZE;
	uint32_t before = record->value_size - (piece_max - record->key_size);
	uint32_t copies = before / piece_max + 3;
	struct wire_copy_record piece = { .kind = WIRE_COPY_PIECE, .version = record->version };
	struct wire_copy_record last = *record;

	if (bytes_left(lane) < (uint64_t)copies * aligned(lane->payload_size_max) ||
	    numbers_left(lane) < copies)
		return false;
	for (uint32_t at = 0; at < before; at += piece.value_size) {
		piece.value = record->value + at;
		piece.value_size = (uint16_t)(before - at < piece_max ? before - at : piece_max);
		put_whole(lane, name, &piece, turn);
	}
	last.flags |= WIRE_COPY_CONTINUED;
	last.value += before;
	last.value_size = (uint16_t)(last.value_size - before);
	return put_whole(lane, name, &last, turn);
}

bool copy_lane_put(struct copy_lane *lane, struct copy_name name,
		   const struct wire_copy_record *record, uint64_t turn)
{
	if (wire_copy_record_size(record) <= record_size_max(lane))
		return put_whole(lane, name, record, turn);
	return put_in_pieces(lane, name, record, turn);
}

bool copy_lane_ask(struct copy_lane *lane, uint64_t turn)
{
	return lane->size > 0 || open_copy(lane, turn);
}

/* ---- sending ---- */

static void write_head(struct copy_lane *lane, uint64_t number, const struct closed *copy)
{
	const struct wire_copy_head head = {
		.number = number,
		.answered = lane->acked,
		.clock_ms = copy->sent_ms,
		.lane = lane->id,
	};

	wire_copy_head_write(payload_at(lane, copy->at) + WIRE_HEADER_SIZE, &head);
}

static void note_sent(struct copy_lane *lane, struct closed *copy, uint64_t now_ms)
{
	if (lane->next > lane->sent_max) {
		lane->sent_max = lane->next;
		copy->sent_ms = now_ms;
	} else {
		copy->is_repeated = true;
		lane->stats.repeated++;
	}
	copy->last_ms = (uint32_t)now_ms;
	if (lane->next == lane->acked + 1)
		lane->progress_ms = now_ms;
	lane->stats.sent_ms = now_ms;
	lane->stats.sent++;
}

bool copy_lane_wants_use(const struct copy_lane *lane)
{
	return lane->wants_use;
}

bool copy_lane_has_more(const struct copy_lane *lane)
{
	return (lane->next <= lane->closed_last || lane->size > 0) &&
	       lane->next <= lane->acked + lane->window.size;
}

bool copy_lane_is_backed_up(const struct copy_lane *lane)
{
	return lane->closed_last >= lane->acked + lane->window.size;
}

bool copy_lane_is_unheard(const struct copy_lane *lane)
{
	return lane->is_unheard;
}

uint8_t *copy_lane_next(struct copy_lane *lane, uint64_t now_ms, uint32_t *size)
{
	struct closed *copy;

	if (!copy_lane_has_more(lane))
		return NULL;
	if (lane->next > lane->closed_last)
		close_copy(lane);
	copy = closed_at(lane, lane->next);
	note_sent(lane, copy, now_ms);
	write_head(lane, lane->next, copy);
	lane->stats.underway = (uint32_t)(lane->next - lane->acked);
	lane->next++;
	*size = copy->size;
	return payload_at(lane, copy->at);
}

/* ---- answers ---- */

static void advance(struct copy_lane *lane, uint64_t number, uint64_t now_ms)
{
	const struct closed *copy = closed_at(lane, number);
	const struct copy_progress progress = {
		.count = (uint32_t)(number - lane->acked),
		.underway = (uint32_t)(lane->sent_max - lane->acked),
		.first_ms = (uint32_t)(now_ms - copy->sent_ms),
		.last_ms = (uint32_t)now_ms - copy->last_ms,
		.is_repeated = copy->is_repeated,
	};

	copy_window_advance(&lane->window, &progress, now_ms);
	lane->stats.acked_sent_ms = copy->sent_ms;
	lane->stats.answered_ms = now_ms;
	lane->acked = number;
	if (lane->next <= number)
		lane->next = number + 1;
	lane->stats.underway = (uint32_t)(lane->next - 1 - number);
	lane->progress_ms = now_ms;
	lane->is_unheard = false;
}

void copy_lane_acknowledge(struct copy_lane *lane, uint64_t number, uint8_t flags, uint64_t now_ms)
{
	bool has_gap = flags & WIRE_COPIED_GAP;

	if (number < lane->acked || number > lane->sent_max)
		return;
	lane->wants_use = flags & WIRE_COPIED_EVICTS;
	if (number > lane->acked)
		advance(lane, number, now_ms);
	else if (!has_gap && (flags & WIRE_COPIED_DOUBLE))
		copy_window_note_double(&lane->window, now_ms);
	/* once for each gap: what was on its way behind it will say so, too */
	if (!has_gap || lane->gap_at == number + 1 || lane->next == number + 1)
		return;
	lane->gap_at = number + 1;
	copy_window_note_gap(&lane->window, lane->stats.underway);
	lane->next = lane->acked + 1;
}

void copy_lane_tick(struct copy_lane *lane, uint64_t now_ms)
{
	if (lane->next == lane->acked + 1 ||
	    now_ms < lane->progress_ms + copy_window_wait_ms(&lane->window))
		return;
	copy_window_time_out(&lane->window);
	lane->progress_ms = now_ms;
	lane->is_unheard = now_ms >= closed_at(lane, lane->acked + 1)->sent_ms + UNHEARD_MS &&
			   now_ms >= lane->stats.answered_ms + UNHEARD_MS;
	lane->next = lane->acked + 1;
}

uint64_t copy_lane_done(const struct copy_lane *lane)
{
	if (lane->acked < lane->closed_last)
		return lane->closed[(lane->acked + 1) % COPY_LANE_COPIES_MAX].turn - 1;
	return lane->size > 0 ? lane->turn - 1 : UINT64_MAX;
}

const struct copy_lane_stats *copy_lane_stats(const struct copy_lane *lane)
{
	return &lane->stats;
}
