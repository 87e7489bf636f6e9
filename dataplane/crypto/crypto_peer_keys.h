/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys that this node shares with one instance of another node, and what it knows of that
 * instance's clock.
 */
#ifndef DATAPLANE_CRYPTO_CRYPTO_PEER_KEYS_H
#define DATAPLANE_CRYPTO_CRYPTO_PEER_KEYS_H

#include "dataplane/crypto/crypto_cipher.h"

/* A cluster has a second key while its key is being changed. */
#define PEER_KEY_COUNT_MAX 2u

/* A peer whose clock is not known yet is asked for it at this interval. */
#define PEER_CLOCK_ASK_MS 20u
/* The sequence of a PING that only asks for the clock, and of a PONG that only tells it. */
#define PEER_CLOCK_SEQUENCE 0u

/* One run of a node's process: its id as a big-endian u64, and the 16 random bytes that it drew at
 * its start.
 */
struct peer_instance {
	uint8_t bytes[24];
};

/* What this node derives all its keys from. Two of these are compared as bytes, so unused keys are
 * zero.
 */
struct peer_secrets {
	/* The cluster has so many keys. With 0 this node seals nothing. */
	uint32_t key_count;
	uint8_t keys[PEER_KEY_COUNT_MAX][WIRE_SEAL_KEY_SIZE];
	struct peer_instance self;
};

/* The key from instance A to instance B is
 *
 *      HKDF-SHA256(the cluster's key, info = "godwit node seal 1", A, B)
 *
 * Only A seals with it, and each worker of A has one counter for all its life. So no nonce is used
 * twice with a key, even if the cluster returns to an earlier key. A node seals with the cluster's
 * first key and opens with both, as its bus does.
 *
 * Thread safety: the keys are read-only, and 'references' is the control thread's. Any worker may
 * call the functions on the clock.
 */
struct peer_keys {
	struct seal_key *out;
	/* These keys decrypt the peer's datagrams, one for each key of the cluster. The second may
	 * be NULL.
	 */
	struct seal_key *in[PEER_KEY_COUNT_MAX];
	/* So many route tables name these keys. */
	uint32_t references;
	/* This is the latest reading of its clock that the peer has told, or 0. */
	uint64_t heard_ms;
	/* The peer's clock is this far ahead of this node's, modulo 2^64. */
	uint64_t ahead_ms;
	/* From this time on, by this node's clock, the peer may be asked for its clock again. */
	uint64_t ask_ms;
};

/* Derives the keys for 'peer', with one reference. Returns NULL without memory. The estimate of the
 * peer's clock is copied from its 'earlier' keys, unless that is NULL.
 */
struct peer_keys *peer_keys_create(const struct seal_cipher *cipher,
				   const struct peer_secrets *secrets,
				   const struct peer_instance *peer,
				   const struct peer_keys *earlier);

/* These add and drop a reference to 'keys', which may be NULL. The last release wipes and frees
 * them.
 */
struct peer_keys *peer_keys_acquire(struct peer_keys *keys);
void peer_keys_release(struct peer_keys *keys);

/* Records that the peer's clock showed 'clock_ms' in an authentic datagram. Returns false, and
 * ignores the reading, unless it is later than all before.
 */
bool peer_keys_hear_clock(struct peer_keys *keys, uint64_t clock_ms, uint64_t now_ms);

/* Returns the stamp for a datagram to the peer; 0: its clock is not known. A reading is old when it
 * arrives, so the stamp is never ahead of the peer's clock, as long as both clocks run at the same
 * rate.
 */
uint32_t peer_keys_stamp(const struct peer_keys *keys, uint64_t now_ms);

/* Returns whether the peer may be asked for its clock now, and notes that it was. */
bool peer_keys_ask_clock(struct peer_keys *keys, uint64_t now_ms);

#endif
