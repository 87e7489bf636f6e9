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

bool client_login_tick(struct client_login *login, uint64_t now_us)
{
	struct godwit_ticket ticket = { 0 };
	uint64_t third_us;

	if (!login->security || now_us < login->fetch_us)
		return false;
	if (login->status != GODWIT_BUSY)
		login->begun_us = now_us;
	wire_put_u32(ticket.bytes + CLIENT_LOGIN_AT_TAG, login->cluster_tag);
	wire_put_u32(ticket.bytes + CLIENT_LOGIN_AT_TAG + sizeof(uint32_t), ~login->cluster_tag);
	login->status = login->security->fetch(login->security, &ticket);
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
	login->ticket = ticket;
	explicit_bzero(&ticket, sizeof(ticket));
	login->fetched_us = now_us;
	login->fetch_us = now_us + third_us;
	login->worn_before_us = now_us >= third_us ? now_us - third_us + 1 : 0;
	return true;
}

void client_login_doubt(struct client_login *login)
{
	/* With any other status, a fetch is already running or scheduled. */
	if (login->status == GODWIT_OK)
		login->fetch_us = MIN(login->fetch_us, login->fetched_us + PAUSE_US);
}

bool client_login_is_worth_waiting(const struct client_login *login, uint64_t now_us)
{
	return login->status == GODWIT_BUSY && login->pause_us == 0 &&
	       now_us < login->begun_us + WAIT_US_MAX;
}
