/* SPDX-License-Identifier: BSD-3-Clause */
/* Who may open a sealed session at this node: the users, and the keys of their tickets. */
#ifndef DATAPLANE_CRYPTO_CRYPTO_CLIENT_ACCESS_H
#define DATAPLANE_CRYPTO_CRYPTO_CLIENT_ACCESS_H

#include "dataplane/access/access_users.h"
#include "dataplane/crypto/crypto_peer_keys.h"

#define TICKET_LIFETIME_S_MAX 3600u

/* A ticket proves that a client has logged in. Nodes store none: the client shows it, encrypted, in
 * each handshake, and cannot read it.
 */
struct ticket {
	/* The ticket expires at this Unix time, which is big-endian. */
	uint8_t expiry_ms[8];
	struct user_proof proof;
	uint8_t secret[WIRE_SEAL_KEY_SIZE];
};

/* An encrypted ticket has this many bytes: a random nonce, the struct ticket, and the tag. Its key
 * is HKDF-SHA256(the cluster's key, info = "godwit ticket 1").
 */
#define TICKET_SIZE (WIRE_SEAL_NONCE_SIZE + sizeof(struct ticket) + WIRE_SEAL_TAG_SIZE)

/* Holds the users and the keys for their tickets. It does not change once it is published, so any
 * thread may use it, each with a cipher of its own.
 */
struct client_access {
	/* These users may open sessions. users->serial also identifies this struct client_access.
	 */
	struct users *users;
	/* This is the one of those users that has the proof none, or NULL. */
	const struct user *anonymous;
	/* The first key seals tickets, and both open them. The second may be NULL. */
	struct seal_key *keys[PEER_KEY_COUNT_MAX];
};

/* Returns a copy of 'users' together with keys for tickets, or NULL without memory. 'keys' holds
 * the cluster's 1 to PEER_KEY_COUNT_MAX keys, one behind the other.
 */
struct client_access *client_access_create(const struct seal_cipher *cipher,
					   const struct users *users, const uint8_t *keys,
					   uint32_t key_count);
/* Frees 'access' with its users and keys. Accepts NULL. */
void client_access_destroy(struct client_access *access);

/* Gives '*ticket', whose other fields are set, a random secret, and encrypts it into 'sealed'.
 * Returns false if the kernel or the cipher fails.
 */
bool client_access_issue(const struct client_access *access, struct seal_cipher *cipher,
			 struct ticket *ticket, uint8_t sealed[TICKET_SIZE]);

/* Decrypts 'sealed' into '*ticket'. Returns NULL if it is valid, or else a constant that says why
 * not.
 */
const char *client_access_check(const struct client_access *access, struct seal_cipher *cipher,
				const uint8_t sealed[TICKET_SIZE], uint64_t now_ms,
				struct ticket *ticket);

#endif
