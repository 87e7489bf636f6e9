/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the ticket with which a handle opens sealed sessions, and renews it before it expires. One
 * thread at a time uses it.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_LOGIN_H
#define DATAPLANE_CLIENT_CLIENT_LOGIN_H

#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_codec.h"

/* A running fetch is continued at this interval. */
#define CLIENT_LOGIN_POLL_US 1000u

/* This holds a client's login ticket. It is renewed after a third of its lifetime, and sessions are
 * then reopened with the new one.
 */
struct client_login {
	/* This supplies tickets and the cipher. It is NULL if the client does not encrypt. */
	struct godwit_security *security;
	/* The ticket's size is 0 until a fetch succeeds. */
	struct godwit_ticket ticket;
	/* The last fetch of a ticket began at this time. */
	uint64_t begun_us;
	uint64_t fetched_us;
	/* The next call of security->fetch() is due at this time. */
	uint64_t fetch_us;
	/* A session must be reopened if its ticket was fetched before this time. */
	uint64_t worn_before_us;
	/* The last call of fetch() returned this. GODWIT_BUSY means that the fetch goes on. */
	enum godwit_status status;
	/* The last completed fetch of a ticket had this result. */
	enum godwit_status result;
	/* Tickets are to come from the cluster with this tag. With 0, any cluster will do. */
	uint32_t cluster_tag;
	/* A handle that leaves the fetch to another looks again after this time. Otherwise it is 0. */
	uint32_t pause_us;
	/* A handle has room here for the sealed copies of CLIENT_SOCKET_BURST requests. */
	uint8_t *burst;
};

/* The ticket that fetch() is to fill has the tag of the wanted cluster here, and then its complement. */
#define CLIENT_LOGIN_AT_TAG 248u

/* Returns that tag, or 0. A program that calls fetch() itself may pass a ticket with any bytes. */
static inline uint32_t client_login_wanted_tag(const struct godwit_ticket *ticket)
{
	const uint8_t *at = ticket->bytes + CLIENT_LOGIN_AT_TAG;

	return wire_get_u32(at) == ~wire_get_u32(at + sizeof(uint32_t)) ? wire_get_u32(at) : 0;
}

/* Starts or continues a fetch if one is due. Returns whether there is a new ticket. */
bool client_login_tick(struct client_login *login, uint64_t now_us);

/* Schedules an early fetch of a new ticket after a node has refused the present one, perhaps
 * because the cluster's key has changed.
 */
void client_login_doubt(struct client_login *login);

/* Returns whether a blocking call should wait for the running fetch of a ticket before it returns.
 * A program that calls seldom would otherwise never finish a fetch. Of several handles, only the one
 * that continues the fetch waits.
 */
bool client_login_is_worth_waiting(const struct client_login *login, uint64_t now_us);

#endif
