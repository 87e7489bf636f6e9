/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the wrapper of the datagrams of a sealed session between a client and a node, and the
 * HELLO that opens one. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_CLIENT_SEAL_H
#define DATAPLANE_WIRE_WIRE_CLIENT_SEAL_H

#include "dataplane/wire/wire_seal.h"

/* A sealed datagram keeps the layout of the clear one, so it is encrypted with AES-256-GCM where it
 * stands. Only the token moves:
 *
 *      0       1         2      3          4            8        9             16
 *      +-------+---------+------+----------+------------+--------+-------------+------+-------+-------+---------+
 *      | magic | version | kind | op_count | session_id | sealer | counter u56 | rest | token | stamp | tag, 16 |
 *      +-------+---------+------+----------+------------+--------+-------------+------+-------+-------+---------+
 *                                          |<------------- nonce ------------->|<---- encrypted ----->|
 *      |<-------------------------- associated data -------------------------->|
 *
 * sealer   the node's worker, or WIRE_CLIENT_SEALER. Both directions have one key, and this byte
 *          keeps their nonces apart.
 * counter  grows with each datagram of that sealer
 * stamp    from a node: its clock in seconds. From a client: the latest stamp that it had got when
 *          it made the request.
 *
 * The UDP ports are not authenticated, because a relay may change them. Instead only the worker
 * that granted a session accepts it.
 */
#define WIRE_CLIENT_SEAL_VERSION (0xc0u | WIRE_VERSION)
#define WIRE_CLIENT_SEALER 0xffu
#define WIRE_CLIENT_SEAL_COUNTER_BITS 56u
/* Sealing appends this many bytes before the tag: the session's token and a time stamp. */
#define WIRE_CLIENT_SEAL_TAIL_SIZE 12u
#define WIRE_CLIENT_SEAL_GROWTH (WIRE_CLIENT_SEAL_TAIL_SIZE + WIRE_SEAL_TAG_SIZE)
#define WIRE_CLIENT_SEAL_SIZE_MIN (WIRE_HEADER_SIZE + WIRE_CLIENT_SEAL_GROWTH)

enum wire_client_seal_offset {
	WIRE_AT_CLIENT_NONCE = WIRE_AT_SESSION_ID,
	WIRE_AT_CLIENT_SEALER = WIRE_AT_TOKEN,
	WIRE_AT_CLIENT_TEXT = WIRE_AT_SEQUENCE,
};

static_assert(WIRE_AT_CLIENT_NONCE + WIRE_SEAL_NONCE_SIZE == WIRE_AT_CLIENT_TEXT,
	      "the nonce ends the associated data");
static_assert(WIRE_CLIENT_SEAL_GROWTH <= WIRE_FORWARD_SIZE,
	      "the largest datagram still fits a frame, in the room that is left for forwarding");

/* The id of a sealed session has this bit. So a node never sends its replies in clear, even if the
 * session has ended meanwhile.
 */
#define WIRE_SESSION_SEALED 0x80000000u

/* Turns a clear datagram of 'size' bytes into one that only has to be encrypted. Returns its size
 * with the tag.
 */
static inline size_t wire_client_seal_wrap(uint8_t *datagram, size_t size, uint8_t sealer,
					   uint32_t stamp, uint64_t counter)
{
	memcpy(datagram + size, datagram + WIRE_AT_TOKEN, sizeof(uint64_t));
	wire_put_u32(datagram + size + sizeof(uint64_t), stamp);
	wire_put_u64(datagram + WIRE_AT_CLIENT_SEALER,
		     (uint64_t)sealer << WIRE_CLIENT_SEAL_COUNTER_BITS | counter);
	datagram[WIRE_AT_VERSION] = WIRE_CLIENT_SEAL_VERSION;
	return size + WIRE_CLIENT_SEAL_GROWTH;
}

/* Returns how many bytes of a sealed datagram are encrypted. 'size' is that of the datagram, and at
 * least WIRE_CLIENT_SEAL_SIZE_MIN.
 */

static inline size_t wire_client_seal_text_size(size_t size)
{
	return size - WIRE_AT_CLIENT_TEXT - WIRE_SEAL_TAG_SIZE;
}

static inline uint64_t wire_client_seal_counter(const uint8_t *datagram)
{
	return wire_get_u64(datagram + WIRE_AT_CLIENT_SEALER) &
	       ((UINT64_C(1) << WIRE_CLIENT_SEAL_COUNTER_BITS) - 1);
}

/* Turns a datagram whose text was decrypted into the clear one. Returns its size. */
static inline size_t wire_client_seal_unwrap(uint8_t *datagram, size_t size, uint32_t *stamp)
{
	size -= WIRE_CLIENT_SEAL_GROWTH;
	datagram[WIRE_AT_VERSION] = WIRE_VERSION;
	memcpy(datagram + WIRE_AT_TOKEN, datagram + size, sizeof(uint64_t));
	*stamp = wire_get_u32(datagram + size + sizeof(uint64_t));
	return size;
}

/* Returns whether a request's time stamp is recent enough. A retransmitted write keeps its stamp,
 * so every copy goes stale before replay windows and RECALL forget the write. A stamp may be one
 * second ahead, because the workers' clocks differ slightly.
 */
static inline bool wire_client_seal_is_fresh(uint32_t stamp, uint64_t now_ms)
{
	return wire_seal_stamp_of(now_ms) + 1 - stamp <= WIRE_RETRANSMIT_MS_MAX / 1000;
}

/* The second HELLO of a sealed session consists of the clear HELLO, the ticket, and the same HELLO
 * sealed with the session's key.
 */
#define WIRE_HELLO_SIZE (WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE)
#define WIRE_HELLO_PROOF_SIZE (WIRE_HELLO_SIZE + WIRE_CLIENT_SEAL_GROWTH)

/* The session's key is HKDF-SHA256(the ticket's secret, info = the label, client_nonce, challenge).
 */
#define WIRE_CLIENT_SEAL_LABEL "godwit client seal 1"
struct wire_client_seal_info {
	uint8_t label[sizeof(WIRE_CLIENT_SEAL_LABEL) - 1];
	uint8_t nonce_and_challenge[2 * sizeof(uint64_t)];
};

static inline struct wire_client_seal_info wire_client_seal_info_of(const uint8_t *hello)
{
	struct wire_client_seal_info info;

	memcpy(info.label, WIRE_CLIENT_SEAL_LABEL, sizeof(info.label));
	memcpy(info.nonce_and_challenge, hello + WIRE_HEADER_SIZE,
	       sizeof(info.nonce_and_challenge));
	return info;
}

#endif
