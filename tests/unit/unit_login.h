/* SPDX-License-Identifier: BSD-3-Clause */
/* Users for a node without a control plane, and a login that gets its tickets there without HTTPS. For tests, models and benchmarks. */
#ifndef TESTS_UNIT_LOGIN_H
#define TESTS_UNIT_LOGIN_H

#include <stdlib.h>

#include "dataplane/client/client_key.h"
#include "dataplane/client_tls/godwit_tls.h"
#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/wire/wire_hello.h"
#include "tests/unit/unit_require.h"

/* The user of this name, whose secret is the name. 'prefix' NULL: all keys. */
static inline struct user unit_user(const char *name, enum user_right right, const char *prefix)
{
	struct user user = { .proof = user_proof_of(USER_BY_SECRET, name, strlen(name)),
			     .right = (uint8_t)right,
			     .has_all_keys = !prefix,
			     .prefix_count = prefix != NULL };

	if (prefix) {
		user.prefixes[0].size = (uint8_t)strlen(prefix);
		memcpy(user.prefixes[0].bytes, prefix, strlen(prefix));
	}
	return user;
}

static inline struct seal_cipher *unit_cipher(void)
{
	static struct seal_cipher *cipher;

	if (!cipher)
		cipher = seal_cipher_create(SEAL_FASTEST);
	require(cipher, "no cipher");
	return cipher;
}

/* As dataplane_set_users(). Each key of the cluster is 32 times that byte; 'second_key' 0 = none. */
static inline void unit_set_users(struct core_shared *shared, struct grace_period *period,
				  const struct user *list, uint32_t count, uint8_t first_key,
				  uint8_t second_key)
{
	struct client_access *before = shared->access;
	struct users *users = calloc(1, sizeof(*users) + count * sizeof(*list));
	uint8_t keys[2][WIRE_SEAL_KEY_SIZE];

	if (!users)
		abort();
	require(client_seal_prepare(shared, period) == 0, "no memory");
	memset(keys[0], first_key, sizeof(keys[0]));
	memset(keys[1], second_key, sizeof(keys[1]));
	users->count = users->capacity = count;
	users->serial = before ? before->users->serial + 1 : 1;
	memcpy(users->items, list, count * sizeof(*list));
	shared->access = client_access_create(unit_cipher(), users, keys[0], second_key ? 2 : 1);
	require(shared->access, "no memory");
	client_access_destroy(before);
	free(users);
}

/* As POST /v1/tickets at the node of 'core'. */
static inline struct godwit_ticket unit_ticket(const struct core *core, const char *name,
					       uint32_t lifetime_s)
{
	struct godwit_ticket given = { .lifetime_s = lifetime_s, .size = TICKET_SIZE };
	struct ticket ticket = { .proof = user_proof_of(USER_BY_SECRET, name, strlen(name)) };

	wire_put_u64(ticket.expiry_ms, core->now_ms + lifetime_s * UINT64_C(1000));
	require(client_access_issue(core->shared->access, unit_cipher(), &ticket, given.bytes),
		"no ticket");
	memcpy(given.secret, ticket.secret, sizeof(given.secret));
	return given;
}

/* The cipher of libgodwit-tls. Its fetch() must not be called. */
static inline struct godwit_security *unit_security(void)
{
	static const struct godwit_login login = { sizeof(login), "127.0.0.1", .secret = "unused" };
	static struct godwit_security *security;

	if (!security)
		require(godwit_tls_create(&security, &login) == GODWIT_OK, "no cipher");
	return security;
}

/* Writes a HELLO to 'bytes', with the ticket if there is a challenge. Returns its size. */
static inline size_t unit_sealed_hello(uint8_t *bytes, struct client_key *key,
				       const struct godwit_ticket *ticket, uint64_t nonce,
				       uint64_t challenge)
{
	wire_header_write(bytes, &(struct wire_header){ .kind = WIRE_HELLO });
	wire_hello_write(bytes + WIRE_HEADER_SIZE,
			 &(struct wire_hello){ .client_nonce = nonce, .challenge = challenge });
	return challenge ? client_key_prove(key, unit_security(), ticket, bytes) : WIRE_HELLO_SIZE;
}

#endif
