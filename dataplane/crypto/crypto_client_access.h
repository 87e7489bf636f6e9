/* SPDX-License-Identifier: BSD-3-Clause */
/* Who may open a sealed session at this node: the users, and the keys of their tickets. */
#ifndef DATAPLANE_CRYPTO_CRYPTO_CLIENT_ACCESS_H
#define DATAPLANE_CRYPTO_CRYPTO_CLIENT_ACCESS_H

#include "dataplane/access/access_users.h"
#include "dataplane/crypto/crypto_peer_keys.h"

#define TICKET_LIFETIME_S_MAX 3600u

/* What a ticket holds. Nodes store none: the client shows it in each handshake, and cannot read it.
 */
struct ticket {
	/* This is Unix time, big-endian. */
	uint8_t expiry_ms[8];
	struct user_proof proof;
	uint8_t secret[WIRE_SEAL_KEY_SIZE];
};

/* A random nonce, the encrypted struct ticket, and the tag. The key is HKDF-SHA256(the cluster's
 * key, info = "godwit ticket 1").
 */
#define TICKET_SIZE (WIRE_SEAL_NONCE_SIZE + sizeof(struct ticket) + WIRE_SEAL_TAG_SIZE)

/* Thread safety: it does not change once it is published, so any thread may use it, each with a
 * cipher of its own.
 */
struct client_access {
	/* The serial of this set also identifies the whole struct. */
	struct users *users;
	/* The first key seals tickets, and both open them. The second may be NULL. */
	struct seal_key *keys[PEER_KEY_COUNT_MAX];
};

/* Copies 'users'. 'keys' are the cluster's, one behind the other: 1 to PEER_KEY_COUNT_MAX. NULL
 * without memory.
 */
struct client_access *client_access_create(const struct seal_cipher *cipher,
					   const struct users *users, const uint8_t *keys,
					   uint32_t key_count);
/* Accepts NULL. */
void client_access_destroy(struct client_access *access);

/* Draws the secret of '*ticket', whose other fields are set, and seals it. False: the kernel or the
 * cipher has failed.
 */
bool client_access_issue(const struct client_access *access, struct seal_cipher *cipher,
			 struct ticket *ticket, uint8_t sealed[TICKET_SIZE]);

/* Opens a ticket. Returns NULL, or a constant that says why it is refused. */
const char *client_access_check(const struct client_access *access, struct seal_cipher *cipher,
				const uint8_t sealed[TICKET_SIZE], uint64_t now_ms,
				struct ticket *ticket);

#endif
