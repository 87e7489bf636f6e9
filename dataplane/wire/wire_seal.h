/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the wrapper of a sealed datagram, and the rule that tells a fresh one from one that was
 * held back. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_SEAL_H
#define DATAPLANE_WIRE_WIRE_SEAL_H

#include "dataplane/wire/wire_codec.h"

/* A sealed datagram is encrypted and authenticated with AES-256-GCM:
 *
 *      0       1         2      3        4       8         16
 *      +-------+---------+------+--------+-------+---------+-----------+---------+
 *      | magic | version | kind | sealer | stamp | counter | encrypted | tag, 16 |
 *      +-------+---------+------+--------+-------+---------+-----------+---------+
 *
 * version  that of the protocol, with the highest bit set
 * kind     enum wire_kind of what is encrypted
 * sealer   the sender's thread that sealed it
 * stamp    the receiver's clock in seconds, as the sender estimates it; 0 = not known
 * counter  grows with each datagram of that thread, whatever its key
 *
 * The nonce is three zeros, sealer and counter. The associated data are this header and the two UDP
 * ports. The wrapper does not say where a key comes from or what is encrypted; for nodes that is in
 * crypto_peer_keys.h and transport_peer_seal.c. Clients have another wrapper: wire_client_seal.h.
 */
#define WIRE_SEAL_VERSION (0x80u | WIRE_VERSION)
#define WIRE_SEAL_HEADER_SIZE 16u
#define WIRE_SEAL_TAG_SIZE 16u
#define WIRE_SEAL_OVERHEAD (WIRE_SEAL_HEADER_SIZE + WIRE_SEAL_TAG_SIZE)
#define WIRE_SEAL_KEY_SIZE 32u
#define WIRE_SEAL_NONCE_SIZE 12u
#define WIRE_SEAL_ASSOCIATED_SIZE (WIRE_SEAL_HEADER_SIZE + 4u)

enum wire_seal_offset {
	WIRE_AT_SEAL_SEALER = 3,
	WIRE_AT_SEAL_STAMP = 4,
	WIRE_AT_SEAL_COUNTER = 8,
};

struct wire_seal_header {
	uint8_t kind;
	uint8_t sealer;
	uint32_t stamp;
	uint64_t counter;
};

/* Encodes the clear header of an encrypted datagram into WIRE_SEAL_HEADER_SIZE bytes. */
static inline void wire_seal_header_write(uint8_t *bytes, const struct wire_seal_header *header)
{
	bytes[WIRE_AT_MAGIC] = WIRE_MAGIC;
	bytes[WIRE_AT_VERSION] = WIRE_SEAL_VERSION;
	bytes[WIRE_AT_KIND] = header->kind;
	bytes[WIRE_AT_SEAL_SEALER] = header->sealer;
	wire_put_u32(bytes + WIRE_AT_SEAL_STAMP, header->stamp);
	wire_put_u64(bytes + WIRE_AT_SEAL_COUNTER, header->counter);
}

/* This holds the nonce and the associated data with which AES-GCM seals one datagram. */
struct wire_seal_context {
	uint8_t nonce[WIRE_SEAL_NONCE_SIZE];
	uint8_t associated[WIRE_SEAL_ASSOCIATED_SIZE];
};

/* Returns the nonce and the associated data for a sealed datagram. The ports are authenticated
 * because each worker has its own replay windows: another worker would not recognize a repeated
 * write.
 */
static inline struct wire_seal_context
wire_seal_context_of(const uint8_t *header, uint16_t source_port, uint16_t destination_port)
{
	struct wire_seal_context context = { .nonce = { [3] = header[WIRE_AT_SEAL_SEALER] } };

	memcpy(context.nonce + 4, header + WIRE_AT_SEAL_COUNTER, sizeof(uint64_t));
	memcpy(context.associated, header, WIRE_SEAL_HEADER_SIZE);
	wire_put_u16(context.associated + WIRE_SEAL_HEADER_SIZE, source_port);
	wire_put_u16(context.associated + WIRE_SEAL_HEADER_SIZE + 2, destination_port);
	return context;
}

/* The stamp of a fresh datagram differs from the receiver's clock by at most this many seconds. */
#define WIRE_SEAL_STAMP_AGE_S_MAX 3u
/* A datagram whose time stamp is accepted was sealed less than this many milliseconds ago. The
 * extra second allows for stamps being rounded down.
 */
#define WIRE_SEAL_FRESH_MS ((WIRE_SEAL_STAMP_AGE_S_MAX + 1u) * 1000u)

static inline uint32_t wire_seal_stamp_of(uint64_t clock_ms)
{
	return (uint32_t)(clock_ms / 1000u);
}

static inline bool wire_seal_is_fresh(uint32_t stamp, uint64_t now_ms)
{
	uint32_t age_s = wire_seal_stamp_of(now_ms) - stamp;

	return stamp != 0 && age_s + WIRE_SEAL_STAMP_AGE_S_MAX <= 2 * WIRE_SEAL_STAMP_AGE_S_MAX;
}

#endif
