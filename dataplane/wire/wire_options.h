/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the options of a request that a node has made itself: the order of its operations, or the
 * reservation of its key. The functions touch only their arguments, so any thread may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_OPTIONS_H
#define DATAPLANE_WIRE_WIRE_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

/* The request options stand in the header's map_version. Every value is valid.
 *
 *      31                                       5 4        2    1     0
 *      +------------------------------------------------------------+---+
 *      | bit i: operation i is a follower                           | 0 |
 *      +-----------------------------------------+----------+-------+---+
 *      | holder                                  | level    | ends  | 1 |
 *      +-----------------------------------------+----------+-------+---+
 *
 * A follower is answered RETRY if any operation before it in the request is left unfinished.
 *
 * The second form reserves the key of the first operation for a holder, which is a random number,
 * or ends that reservation after the operation. Meanwhile the owner lets all other writes of the
 * key wait.
 *
 * A PUT_PART is alone in its request, so the first form has no effect on it. The holder's parts use
 * that form to name the holder and the level, so that the owner admits their upload.
 *
 * The level 7 makes a reservation tentative, and otherwise means level 0. The owner then answers
 * the holder's reads at once, even if its replicas lack the value. The holder must tell nobody
 * what it has read until its own conditional write has succeeded.
 */
#define WIRE_OPTIONS_OPERATIONS_MAX 32u
#define WIRE_OPTIONS_RESERVATION 1u
#define WIRE_OPTIONS_ENDS 2u
#define WIRE_OPTIONS_LEVEL_SHIFT 2u
#define WIRE_OPTIONS_HOLDER_SHIFT 5u

/* A key's reservation, which holds off other writers, ends by itself after this many milliseconds
 * at level 0. Each further level doubles the time.
 */
#define WIRE_RESERVATION_MS 125u
#define WIRE_RESERVATION_LEVEL_MAX 4u
#define WIRE_RESERVATION_LEVEL_TENTATIVE 7u
/* An owner lets a request wait at most this many milliseconds for a key that another has reserved.
 */
#define WIRE_RESERVATION_WAIT_MS 30u

/* A node sets WIRE_TOKEN_IS_SHARED in a session token that many of its requests use at once. The
 * reply to a write with that token has at most WIRE_SHARED_REPLY_SIZE_MAX bytes, because the owner
 * remembers few bytes of replies for each token.
 */
#define WIRE_TOKEN_IS_SHARED (UINT64_C(1) << 63)
#define WIRE_SHARED_REPLY_SIZE_MAX 2048u

/* Returns request options that reserve a key. With WIRE_OPTIONS_ENDS added, they end that
 * reservation.
 */
static inline uint32_t wire_options_reserving(uint32_t holder, uint32_t level)
{
	return holder << WIRE_OPTIONS_HOLDER_SHIFT | level << WIRE_OPTIONS_LEVEL_SHIFT |
	       WIRE_OPTIONS_RESERVATION;
}

/* Returns the options for the parts that the holder of a reservation uploads, or 0 for 0. */
static inline uint32_t wire_options_of_part(uint32_t options)
{
	return options & ~(WIRE_OPTIONS_RESERVATION | WIRE_OPTIONS_ENDS);
}

static inline bool wire_options_reserve(uint32_t options)
{
	return (options & WIRE_OPTIONS_RESERVATION) && !(options & WIRE_OPTIONS_ENDS);
}

static inline uint32_t wire_options_followers(uint32_t options)
{
	return options & WIRE_OPTIONS_RESERVATION ? 0 : options;
}

static inline uint32_t wire_options_level(uint32_t options)
{
	return options % (1u << WIRE_OPTIONS_HOLDER_SHIFT) >> WIRE_OPTIONS_LEVEL_SHIFT;
}

static inline bool wire_options_are_tentative(uint32_t options)
{
	return wire_options_reserve(options) &&
	       wire_options_level(options) == WIRE_RESERVATION_LEVEL_TENTATIVE;
}

static inline uint32_t wire_options_reservation_ms(uint32_t options)
{
	const uint32_t level =
		wire_options_are_tentative(options) ? 0 : wire_options_level(options);

	return WIRE_RESERVATION_MS
	       << (level < WIRE_RESERVATION_LEVEL_MAX ? level : WIRE_RESERVATION_LEVEL_MAX);
}

#endif
