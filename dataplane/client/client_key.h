/* SPDX-License-Identifier: BSD-3-Clause */
/* Encrypts and decrypts the datagrams of one sealed session, for libgodwit and godwit-bench. No
 * nonce is used twice. One thread at a time uses it.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_KEY_H
#define DATAPLANE_CLIENT_CLIENT_KEY_H

#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_client_seal.h"

#define CLIENT_KEY_HELLO_SIZE_MAX                                                                  \
	(WIRE_HELLO_SIZE + sizeof(((struct godwit_ticket *)NULL)->bytes) + WIRE_HELLO_PROOF_SIZE)

/* This holds the encryption key of one session, or all zeros before there is one. A replayed
 * challenge makes a handshake derive an earlier key again, so the nonce counter is never reset.
 */
struct client_key {
	void *key;
	/* The next datagram gets this counter in its nonce. */
	uint64_t counter;
	/* This is the nonce counter of the first datagram that the present key has encrypted. */
	uint64_t counter_first;
	/* This is the latest time stamp that the node has sent, in seconds. */
	uint32_t stamp;
};

/* Initializes 'key'. Its nonce counter starts at random in the lower half of its range, so that it
 * cannot be guessed and cannot run out.
 */
static inline void client_key_init(struct client_key *key, uint64_t random)
{
	*key = (struct client_key){ .counter = random >> (64 - WIRE_CLIENT_SEAL_COUNTER_BITS + 1) };
}

static inline void client_key_fini(struct client_key *key, struct godwit_security *security)
{
	if (key->key)
		security->destroy_key(key->key);
	key->key = NULL;
}

/* Encrypts a datagram in place, which needs WIRE_CLIENT_SEAL_GROWTH free bytes behind it. Returns
 * its new size, or 0 if encryption fails.
 */
static inline size_t client_key_seal(struct client_key *key, struct godwit_security *security,
				     uint8_t *datagram, size_t size, uint32_t stamp)
{
	size = wire_client_seal_wrap(datagram, size, WIRE_CLIENT_SEALER, stamp, key->counter++);
	return key->key && security->seal(security, key->key, datagram, size) ? size : 0;
}

/* Decrypts a node's datagram in place. Returns its new size, or 0 if it is not authentic. */
static inline size_t client_key_open(struct client_key *key, struct godwit_security *security,
				     uint8_t *datagram, size_t size)
{
	uint32_t stamp;

	if (!key->key || size < WIRE_CLIENT_SEAL_SIZE_MIN ||
	    datagram[WIRE_AT_CLIENT_SEALER] == WIRE_CLIENT_SEALER ||
	    !security->open(security, key->key, datagram, size))
		return 0;
	size = wire_client_seal_unwrap(datagram, size, &stamp);
	key->stamp = stamp > key->stamp ? stamp : key->stamp;
	return size;
}

/* Makes the session's key from a clear HELLO with a challenge, and adds the ticket and the proof.
 * 'hello' has room for CLIENT_KEY_HELLO_SIZE_MAX bytes. Returns its new size, or 0 if it must not
 * be sent.
 */
static inline size_t client_key_prove(struct client_key *key, struct godwit_security *security,
				      const struct godwit_ticket *ticket, uint8_t *hello)
{
	const struct wire_client_seal_info info = wire_client_seal_info_of(hello);
	uint8_t *proof = hello + WIRE_HELLO_SIZE + ticket->size;

	client_key_fini(key, security);
	key->key = security->create_key(security, ticket->secret, &info, sizeof(info));
	key->counter_first = key->counter;
	key->stamp = 0;
	memcpy(hello + WIRE_HELLO_SIZE, ticket->bytes, ticket->size);
	memcpy(proof, hello, WIRE_HELLO_SIZE);
	return client_key_seal(key, security, proof, WIRE_HELLO_SIZE, 0)
		       ? WIRE_HELLO_SIZE + ticket->size + WIRE_HELLO_PROOF_SIZE
		       : 0;
}

/* Returns whether an unencrypted reply is a NEED_HELLO for a datagram that this key has sealed.
 * Anybody who has seen that datagram can forge such a reply.
 */
static inline bool client_key_is_refused(const struct client_key *key,
					 const struct wire_header *header)
{
	return header->kind == WIRE_REPLY && header->op_count == 0 &&
	       header->token - key->counter_first < key->counter - key->counter_first;
}

#endif
