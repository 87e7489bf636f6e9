/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes the fragments in segments, and tracks which fragments of a datagram have
 * arrived.
 */
#include "dataplane/wire/wire_segment.h"

#include <sys/param.h>

enum fragment_offset {
	AT_NUMBER = 0,
	AT_TOTAL = 4,
	AT_OFFSET = 6,
};

static_assert(WIRE_JOINER_PLACES == 64, "each place has a bit of a word");
static_assert(WIRE_LONG_SIZE + WIRE_FORWARD_SIZE + WIRE_FORWARD_TAIL_SIZE <= WIRE_JOINED_SIZE_MAX,
	      "a long datagram can be forwarded");

uint8_t *wire_segment_begin(uint8_t *segment, uint8_t sender)
{
	const uint8_t header[WIRE_SEGMENT_HEADER_SIZE] = { WIRE_MAGIC, WIRE_SEGMENT_VERSION,
							   sender };

	memcpy(segment, header, sizeof(header));
	return segment + sizeof(header);
}

uint8_t *wire_fragment_write_head(uint8_t *at, const struct wire_fragment *fragment)
{
	wire_put_u32(at + AT_NUMBER, fragment->number);
	wire_put_u16(at + AT_TOTAL, fragment->total);
	wire_put_u16(at + AT_OFFSET, fragment->offset);
	return at + WIRE_FRAGMENT_HEADER_SIZE;
}

uint8_t *wire_fragment_write(uint8_t *at, const uint8_t *end, struct wire_fragment *rest)
{
	uint8_t *bytes = at + WIRE_FRAGMENT_HEADER_SIZE;
	const uint16_t size = (uint16_t)MIN(rest->size, end - bytes);

	assert(wire_segment_goes_on(at, end) && rest->offset + rest->size == rest->total);
	wire_fragment_write_head(at, rest);
	memcpy(bytes, rest->bytes, size);
	rest->bytes += size;
	rest->offset += size;
	rest->size -= size;
	return bytes + size;
}

const uint8_t *wire_fragment_read(const uint8_t *at, const uint8_t *end,
				  struct wire_fragment *fragment)
{
	assert(wire_segment_goes_on(at, end));
	*fragment = (struct wire_fragment){ .number = wire_get_u32(at + AT_NUMBER),
					    .total = wire_get_u16(at + AT_TOTAL),
					    .offset = wire_get_u16(at + AT_OFFSET),
					    .bytes = at + WIRE_FRAGMENT_HEADER_SIZE };
	if (fragment->total < WIRE_HEADER_SIZE || fragment->total > WIRE_JOINED_SIZE_MAX ||
	    fragment->offset >= fragment->total)
		return NULL;
	fragment->size = (uint16_t)MIN(fragment->total - fragment->offset, end - fragment->bytes);
	return fragment->bytes + fragment->size;
}

/* ---- joining ---- */

static bool is_overdue(const struct wire_joiner_place *place, uint64_t now_ms)
{
	return now_ms - place->begun_ms >= WIRE_JOINER_WAIT_MS;
}

/* Returns the datagram's index in 'joiner->places', or -1 if none of its fragments has come. It
 * gives up the overdue datagrams that it passes.
 */
static int find_place(struct wire_joiner *joiner, const struct node_address *from, uint8_t sender,
		      uint32_t number, uint64_t now_ms)
{
	for (uint64_t used = joiner->used; used; used &= used - 1) {
		const int i = __builtin_ctzll(used);
		const struct wire_joiner_place *place = &joiner->places[i];

		if (is_overdue(place, now_ms)) {
			wire_joiner_free(joiner, i);
			joiner->lost++;
		} else if (place->number == number && place->sender == sender &&
			   node_address_equals(&place->from, from)) {
			return i;
		}
	}
	return -1;
}

static int take_place(struct wire_joiner *joiner)
{
	int chosen = 0;

	if (~joiner->used) {
		chosen = __builtin_ctzll(~joiner->used);
		joiner->used |= UINT64_C(1) << chosen;
		return chosen;
	}
	for (int i = 1; i < (int)WIRE_JOINER_PLACES; i++) {
		if (joiner->places[i].serial < joiner->places[chosen].serial)
			chosen = i;
	}
	joiner->lost++;
	return chosen;
}

/* Records which bytes a fragment brings. Returns false if it overlaps or contradicts earlier ones,
 * or is one too many. So a complete datagram has no gap in which old bytes would show.
 */
static bool add_range(struct wire_joiner_place *place, const struct wire_fragment *fragment)
{
	const uint16_t begin = fragment->offset, end = (uint16_t)(begin + fragment->size);

	if (fragment->total != place->total || place->count == WIRE_JOINER_FRAGMENTS_MAX)
		return false;
	for (uint32_t i = 0; i < place->count; i++) {
		if (begin < place->ranges[i].end && place->ranges[i].begin < end)
			return false;
	}
	place->ranges[place->count].begin = begin;
	place->ranges[place->count++].end = end;
	place->missing -= fragment->size;
	return true;
}

int wire_joiner_add(struct wire_joiner *joiner, const struct node_address *from, uint8_t sender,
		    const struct wire_fragment *fragment, uint64_t now_ms)
{
	int i = find_place(joiner, from, sender, fragment->number, now_ms);

	if (i < 0) {
		i = take_place(joiner);
		joiner->places[i] = (struct wire_joiner_place){ .from = *from,
								.number = fragment->number,
								.total = fragment->total,
								.missing = fragment->total,
								.sender = sender,
								.serial = joiner->begun++,
								.begun_ms = now_ms };
	}
	if (!add_range(&joiner->places[i], fragment))
		return -1;
	if (joiner->places[i].missing == 0)
		wire_joiner_free(joiner, i);
	return i;
}

bool wire_joiner_waits_for(const struct wire_joiner *joiner, const struct node_address *from,
			   uint64_t now_ms)
{
	for (uint64_t used = joiner->used; used; used &= used - 1) {
		const struct wire_joiner_place *place = &joiner->places[__builtin_ctzll(used)];

		if (!is_overdue(place, now_ms) && node_address_equals(&place->from, from))
			return true;
	}
	return false;
}
