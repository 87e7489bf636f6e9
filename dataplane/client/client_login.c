/* SPDX-License-Identifier: BSD-3-Clause */
/* Schedules the fetches of a client's login ticket. If a renewal fails, the old one stays in use.
 */
#include "dataplane/client/client_login.h"

#include <string.h>
#include <sys/param.h>

#define WAIT_US_MAX 50000u
/* The next fetch of a ticket waits this long after a failure, or after a node refused a new ticket.
 */
#define PAUSE_US 200000u
#define DENIED_PAUSE_US 1000000u
/* The secret file is checked this often. A new secret is taken at most this often. */
#define CHECK_INTERVAL_US 1000000u

/* Calls fetch() with the note, and replaces that by the answer. */
static enum godwit_status call_fetch(const struct client_login *login, struct godwit_ticket *ticket,
				     struct client_login_note *note)
{
	enum godwit_status status;

	wire_put_u32(ticket->bytes + CLIENT_LOGIN_AT_TAG, login->cluster_tag);
	wire_put_u32(ticket->bytes + CLIENT_LOGIN_AT_TAG + sizeof(uint32_t), ~login->cluster_tag);
	client_login_put_note(ticket, *note);
	status = login->security->fetch(login->security, ticket);
	*note = client_login_take_note(ticket);
	return status;
}

/* After a failed fetch the next one keeps its time, so a wrong secret causes no storm of logins. */
static void check_secret(struct client_login *login, uint64_t now_us)
{
	struct client_login_note note = { .is_check = true, .secret_serial = login->secret_serial };

	call_fetch(login, &(struct godwit_ticket){}, &note);
	login->has_new_secret = note.secret_serial > login->secret_serial;
	login->check_us = now_us + CHECK_INTERVAL_US;
	if (login->has_new_secret && login->status == GODWIT_OK)
		login->fetch_us = MIN(login->fetch_us, login->secret_us + CHECK_INTERVAL_US);
}

/* Sessions with a former secret are reopened at once, so that the nodes no longer list that secret. */
static void note_secret(struct client_login *login, uint32_t serial, uint64_t now_us)
{
	if (login->secret_serial && serial != login->secret_serial)
		login->secret_us = now_us;
	login->secret_serial = serial;
	login->worn_before_us = MAX(login->worn_before_us, login->secret_us);
	/* The file may have changed again during the fetch. */
	if (serial)
		check_secret(login, now_us);
}

bool client_login_tick(struct client_login *login, uint64_t now_us)
{
	struct godwit_ticket ticket = { 0 };
	struct client_login_note note = { .seeds = login->seeds };
	uint64_t third_us;

	if (login->secret_serial && now_us >= login->check_us)
		check_secret(login, now_us);
	if (!login->security || now_us < login->fetch_us)
		return false;
	if (login->status != GODWIT_BUSY)
		login->begun_us = now_us;
	login->status = call_fetch(login, &ticket, &note);
	if (login->status == GODWIT_BUSY) {
		login->fetch_us = now_us + CLIENT_LOGIN_POLL_US;
		return false;
	}
	login->result = login->status;
	if (login->status != GODWIT_OK || ticket.size == 0 || ticket.size > sizeof(ticket.bytes)) {
		login->fetch_us =
			now_us + (login->result == GODWIT_DENIED ? DENIED_PAUSE_US : PAUSE_US);
		return false;
	}
	third_us = MAX(ticket.lifetime_s, 1) * UINT64_C(1000000) / 3;
	if (login->secret_serial && note.secret_serial != login->secret_serial) {
		login->former_ticket = login->ticket;
		login->former_fetched_us = login->fetched_us;
	}
	login->ticket = ticket;
	explicit_bzero(&ticket, sizeof(ticket));
	login->fetched_us = now_us;
	login->fetch_us = now_us + third_us;
	login->worn_before_us = now_us >= third_us ? now_us - third_us + 1 : 0;
	note_secret(login, note.secret_serial, now_us);
	return true;
}

void client_login_doubt(struct client_login *login)
{
	/* With any other status, a fetch is already running or scheduled. */
	if (login->status == GODWIT_OK)
		login->fetch_us = MIN(login->fetch_us, login->fetched_us + PAUSE_US);
}

void client_login_renew_soon(struct client_login *login)
{
	login->fetch_us = MIN(login->fetch_us, login->fetched_us + CHECK_INTERVAL_US);
}

bool client_login_is_worth_waiting(const struct client_login *login, uint64_t now_us)
{
	return login->status == GODWIT_BUSY && login->pause_us == 0 &&
	       now_us < login->begun_us + WAIT_US_MAX;
}
