/* SPDX-License-Identifier: BSD-3-Clause */
/* Describes the COPY that has one full part of a large value and nothing else.
 *
 * Such a COPY has a fixed size, and ends with the part's bytes. So an owner can encrypt them from
 * its item, and a replica can decrypt them into a new item without reading the COPY first. Any
 * thread may use this.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_PART_COPY_H
#define DATAPLANE_TRANSPORT_TRANSPORT_PART_COPY_H

#include "dataplane/wire/wire_copy.h"
#include "storage/large_value.h"

/* In a replication datagram (COPY) with one part of a large value, this many bytes of the body come
 * before the part's data.
 */
#define PART_COPY_HEAD_SIZE                                                                        \
	(WIRE_COPY_HEAD_SIZE + WIRE_COPY_SECTION_SIZE + WIRE_COPY_RECORD_SIZE + LARGE_PART_KEY_SIZE)
#define PART_COPY_SIZE (PART_COPY_HEAD_SIZE + LARGE_PART_SIZE)

/* Returns whether a replication datagram's body of PART_COPY_SIZE bytes holds one full part of a
 * large value and nothing else. It reads only the headers.
 */
static inline bool part_copy_is(const uint8_t *body)
{
	const uint8_t *end = body + PART_COPY_SIZE;
	struct wire_copy_section section;
	struct wire_copy_record record;
	const uint8_t *at = wire_copy_section_read(body + WIRE_COPY_HEAD_SIZE, end, &section);

	return at && wire_copy_record_read(at, end, &record) == end && section.record_count == 1 &&
	       record.kind == WIRE_COPY_PUT && record.flags == WIRE_COPY_PART &&
	       record.key_size == LARGE_PART_KEY_SIZE && record.client_flags == 0 &&
	       record.expires_at_ms == 0;
}

#endif
