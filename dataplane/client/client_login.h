/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the ticket with which a handle opens sealed sessions, and renews it before it expires. One
 * thread at a time uses it.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_LOGIN_H
#define DATAPLANE_CLIENT_CLIENT_LOGIN_H

#include <string.h>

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
	/* These are the client's seeds as the application gave them, or NULL. */
	const char *seeds;
	/* The ticket's size is 0 until a fetch succeeds. */
	struct godwit_ticket ticket;
	/* The last fetch of a ticket began at this time. */
	uint64_t begun_us;
	uint64_t fetched_us;
	/* The next call of security->fetch() is due at this time. */
	uint64_t fetch_us;
	/* A session must be reopened if its ticket was fetched before this time. */
	uint64_t worn_before_us;
	/* This numbers the ticket's secret. It is 0 if the login has no secret file. */
	uint32_t secret_serial;
	/* The first ticket with this secret was fetched at this time. It is 0 for the first secret. */
	uint64_t secret_us;
	/* This is the last ticket of the secret before, for nodes that do not know the new one yet. Its
	 * size is 0 for the first secret.
	 */
	struct godwit_ticket former_ticket;
	uint64_t former_fetched_us;
	/* The next check of the secret file is due at this time. */
	uint64_t check_us;
	/* At the last check, the file had another secret than the ticket. */
	bool has_new_secret;
	/* A handle wants a check at once, because a node has denied an operation. */
	bool wants_check;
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

/* libgodwit and libgodwit-tls exchange this note in the ticket's bytes, before the tag, because
 * struct godwit_security cannot grow. Another fetch() ignores the note, and so is never asked for a
 * check.
 */
struct client_login_note {
	uint64_t mark;
	/* A login without addresses takes the hosts of these seeds. */
	const char *seeds;
	/* fetch() sets this to the number of the ticket's secret, if that comes from a file. */
	uint32_t secret_serial;
	/* fetch() only reads that file, and tells the number that the next ticket's secret would have. */
	bool is_check;
};
constexpr uint64_t CLIENT_LOGIN_MARK = 0x9e6c63d0876a9a47;
constexpr size_t CLIENT_LOGIN_AT_NOTE = CLIENT_LOGIN_AT_TAG - sizeof(struct client_login_note);

static inline void client_login_put_note(struct godwit_ticket *ticket,
					 struct client_login_note note)
{
	note.mark = CLIENT_LOGIN_MARK;
	if (ticket->size <= CLIENT_LOGIN_AT_NOTE)
		memcpy(ticket->bytes + CLIENT_LOGIN_AT_NOTE, &note, sizeof(note));
}

/* Takes the note out of the ticket. Returns all zeros if there is none. */
static inline struct client_login_note client_login_take_note(struct godwit_ticket *ticket)
{
	uint8_t *at = ticket->bytes + CLIENT_LOGIN_AT_NOTE;
	struct client_login_note note = {};

	if (memcmp(at, &CLIENT_LOGIN_MARK, sizeof(CLIENT_LOGIN_MARK)) == 0) {
		memcpy(&note, at, sizeof(note));
		explicit_bzero(at, sizeof(note));
	}
	return note;
}

/* Returns when the next fetch or check is due. */
static inline uint64_t client_login_due_us(const struct client_login *login)
{
	return login->secret_serial && login->check_us < login->fetch_us ? login->check_us
									 : login->fetch_us;
}

/* Checks the secret file, and starts or continues a fetch, as far as these are due. Returns whether there is a new ticket. */
bool client_login_tick(struct client_login *login, uint64_t now_us);

/* Schedules the next fetch for a second after the last one, which must have succeeded. */
void client_login_renew_soon(struct client_login *login);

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
