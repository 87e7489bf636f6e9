/* SPDX-License-Identifier: BSD-3-Clause */
/* Issues and checks the tickets of clients. All nodes seal tickets with one key, so the nonces are
 * random. They are safe for 2^32 tickets under each key of the cluster.
 */
#include "dataplane/crypto/crypto_client_access.h"

#include <stdlib.h>
#include <sys/random.h>

#define LABEL "godwit ticket 1"

static_assert(TICKET_SIZE == 101, "struct ticket has no padding");

struct client_access *client_access_create(const struct seal_cipher *cipher,
					   const struct users *users, const uint8_t *keys,
					   uint32_t key_count)
{
	struct client_access *access = calloc(1, sizeof(*access));
	bool is_made;

	assert(key_count >= 1 && key_count <= PEER_KEY_COUNT_MAX);
	if (!access)
		return NULL;
	access->users = users_copy(users);
	access->anonymous = users_find_anonymous(access->users);
	is_made = access->users != NULL;
	for (size_t i = 0; i < key_count; i++) {
		access->keys[i] = seal_key_derive(cipher, keys + i * WIRE_SEAL_KEY_SIZE, LABEL,
						  strlen(LABEL));
		is_made &= access->keys[i] != NULL;
	}
	if (is_made)
		return access;
	client_access_destroy(access);
	return NULL;
}

void client_access_destroy(struct client_access *access)
{
	if (!access)
		return;
	users_destroy(access->users);
	for (uint32_t i = 0; i < PEER_KEY_COUNT_MAX; i++)
		seal_key_destroy(access->keys[i]);
	free(access);
}

static bool draw(uint8_t *bytes, size_t size)
{
	return getrandom(bytes, size, 0) == (ssize_t)size;
}

bool client_access_issue(const struct client_access *access, struct seal_cipher *cipher,
			 struct ticket *ticket, uint8_t sealed[TICKET_SIZE])
{
	struct wire_seal_context context = { 0 };

	if (!draw(context.nonce, sizeof(context.nonce)) ||
	    !draw(ticket->secret, sizeof(ticket->secret)))
		return false;
	memcpy(sealed, context.nonce, sizeof(context.nonce));
	return seal_encrypt(cipher, access->keys[0], &context, (const uint8_t *)ticket,
			    sizeof(*ticket), sealed + sizeof(context.nonce));
}

const char *client_access_check(const struct client_access *access, struct seal_cipher *cipher,
				const uint8_t sealed[TICKET_SIZE], uint64_t now_ms,
				struct ticket *ticket)
{
	struct wire_seal_context context = { 0 };

	memcpy(context.nonce, sealed, sizeof(context.nonce));
	for (uint32_t i = 0; i < PEER_KEY_COUNT_MAX && access->keys[i]; i++) {
		if (!seal_decrypt(cipher, access->keys[i], &context, sealed + sizeof(context.nonce),
				  sizeof(*ticket), (uint8_t *)ticket))
			continue;
		if (now_ms >= wire_get_u64(ticket->expiry_ms))
			return "the ticket has expired, or the clocks of the nodes differ";
		return users_find(access->users, &ticket->proof)
			       ? NULL
			       : "the ticket's user is not in users.file";
	}
	return "no key of the cluster opens the ticket";
}
