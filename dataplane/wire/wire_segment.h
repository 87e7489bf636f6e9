/* SPDX-License-Identifier: BSD-3-Clause */
/* Segments carry datagrams that are longer than a frame, or several short ones together. The
 * functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_SEGMENT_H
#define DATAPLANE_WIRE_WIRE_SEGMENT_H

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_node_address.h"

/* A segment is the payload of one UDP packet. It has a header and one or more fragments of
 * datagrams:
 *
 *      0       1         2        3      4
 *      +-------+---------+--------+------+----------+----------+-----
 *      | magic | version | sender | zero | fragment | fragment | ...
 *      +-------+---------+--------+------+----------+----------+-----
 *
 *      0            4           6            8
 *      +------------+-----------+------------+-------
 *      | number u32 | total u16 | offset u16 | bytes
 *      +------------+-----------+------------+-------
 *
 * sender  the thread that has cut the datagram
 * number  tells the datagram from that thread's others
 * total   the size of the datagram
 * offset  the place of 'bytes' in it. They go on to the end of the datagram, or to the end of the
 *         segment if that comes first.
 *
 * A rest that is too short for a fragment is padding. So all segments of a series but the last have
 * one size, and Linux can send and receive the series as one message. A datagram is sealed before
 * it is cut. Nobody asks for a lost segment: the sender repeats the datagram.
 */
#define WIRE_SEGMENT_VERSION (0x40u | WIRE_VERSION)
#define WIRE_SEGMENT_HEADER_SIZE 4u
#define WIRE_AT_SEGMENT_SENDER 2u
#define WIRE_FRAGMENT_HEADER_SIZE 8u

/* A REQUEST or REPLY in segments has at most this many bytes. Forwarded, it fills a jumbo frame of
 * IPv6.
 */
#define WIRE_LONG_SIZE 8888u
/* A request in segments may have a value of this many bytes, including its client flags. */
#define WIRE_LONG_VALUE_SIZE 8192u
/* A datagram joined from segments has at most this many bytes: the payload of an IPv4 jumbo frame.
 */
#define WIRE_JOINED_SIZE_MAX 8972u

/* A node sets this bit in the token of a client that takes segments, and clears it in all others.
 * So the owner of a key sees it, too.
 */
#define WIRE_TOKEN_TAKES_SEGMENTS UINT64_C(1)

/* Returns whether members pack datagrams of this kind into segments. Beyond these, they cut only a
 * PING that probes whether segments pass the path.
 */
static inline bool wire_kind_is_of_members(uint8_t kind)
{
	return kind == WIRE_FORWARD || kind == WIRE_FORWARD_REPLY || kind == WIRE_COPY ||
	       kind == WIRE_COPIED;
}

static inline bool wire_is_segment(const uint8_t *bytes, size_t size)
{
	return size >= WIRE_SEGMENT_HEADER_SIZE && bytes[WIRE_AT_MAGIC] == WIRE_MAGIC &&
	       bytes[WIRE_AT_VERSION] == WIRE_SEGMENT_VERSION;
}

struct wire_fragment {
	uint32_t number;
	uint16_t total;
	uint16_t offset;
	uint16_t size;
	const uint8_t *bytes;
};

/* Writes a segment's header, and returns the address for its first fragment. */
uint8_t *wire_segment_begin(uint8_t *segment, uint8_t sender);

/* Returns whether a fragment can begin at 'at' in a segment that ends at 'end'. */
static inline bool wire_segment_goes_on(const uint8_t *at, const uint8_t *end)
{
	return end - at > (ptrdiff_t)WIRE_FRAGMENT_HEADER_SIZE;
}

/* Writes the fragment's header, and returns the place of its bytes. */
uint8_t *wire_fragment_write_head(uint8_t *at, const struct wire_fragment *fragment);

/* Writes as much of '*rest', the unsent end of a datagram, as fits the segment, and shortens
 * '*rest' by that. Returns the fragment's end. wire_segment_goes_on(at, end) must be true.
 */
uint8_t *wire_fragment_write(uint8_t *at, const uint8_t *end, struct wire_fragment *rest);

/* Decodes the fragment of a datagram at 'at'. Returns the byte behind the fragment, or NULL if its
 * sizes are impossible. wire_segment_goes_on(at, end) must be true.
 */
const uint8_t *wire_fragment_read(const uint8_t *at, const uint8_t *end,
				  struct wire_fragment *fragment);

/* A joiner tracks the fragments of up to this many incomplete datagrams, each in a "place", and
 * drops the oldest to make room. Fragments may come in any order and repeatedly. The caller keeps
 * the bytes, in one buffer for each place. All zeros are an empty joiner. One thread uses it.
 */
#define WIRE_JOINER_PLACES 64u
/* A datagram is joined from at most this many fragments. It needs 20 at the smallest MTU. */
#define WIRE_JOINER_FRAGMENTS_MAX 24u
/* An incomplete datagram is given up after this many milliseconds, because its sender reuses its
 * number after 2^32 datagrams.
 */
#define WIRE_JOINER_WAIT_MS 1000u

struct wire_joiner {
	/* Bit i is set while places[i] holds an incomplete datagram. */
	uint64_t used;
	/* This counts the datagrams whose joining has begun. */
	uint64_t begun;
	/* This counts the datagrams that were given up incomplete. */
	uint64_t lost;
	struct wire_joiner_place {
		struct node_address from;
		uint32_t number;
		uint16_t total;
		/* This many bytes of the datagram have not arrived yet. */
		uint16_t missing;
		uint8_t sender;
		/* This many fragments of the datagram have arrived. */
		uint8_t count;
		uint64_t serial;
		uint64_t begun_ms;
		struct {
			uint16_t begin, end;
		} ranges[WIRE_JOINER_FRAGMENTS_MAX];
	} places[WIRE_JOINER_PLACES];
};

/* Records a fragment, and returns its datagram's index in 'joiner->places', or -1 if it overlaps or
 * contradicts an earlier one. If wire_joiner_uses() is then false, the datagram is complete.
 */
int wire_joiner_add(struct wire_joiner *joiner, const struct node_address *from, uint8_t sender,
		    const struct wire_fragment *fragment, uint64_t now_ms);

static inline bool wire_joiner_uses(const struct wire_joiner *joiner, int place)
{
	return joiner->used >> place & 1;
}

static inline void wire_joiner_free(struct wire_joiner *joiner, int place)
{
	joiner->used &= ~(UINT64_C(1) << place);
}

/* Returns whether a recent datagram from this address lacks fragments. */
bool wire_joiner_waits_for(const struct wire_joiner *joiner, const struct node_address *from,
			   uint64_t now_ms);

#endif
