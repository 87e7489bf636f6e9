/* SPDX-License-Identifier: BSD-3-Clause */
/* Denied operations wait among those without a route. */
#include "dataplane/client/client_denial.h"

#include "dataplane/client/client.h"

bool client_denial_hold(struct godwit *client, struct client_session *session,
			struct client_operation *operation)
{
	struct client_login *login = &client->login;

	/* A probe only needs an answer. */
	if (login->secret_serial == 0 || operation->probed)
		return false;
	operation->is_gathered = false;
	if (session->ticket_us < login->secret_us) {
		/* The new secret was tried for this operation, and the node still refuses it. */
		if (session->has_former_ticket && operation->was_denied_former)
			return false;
		operation->was_denied_former = session->has_former_ticket;
		session->refused_us = 0;
		client_route(client, operation);
		return true;
	}
	if (client->denials.first_us == 0)
		client->denials = (struct client_denials){ client->now_us, login->secret_serial };
	login->wants_check = true;
	login->check_us = 0;
	client_route_later(client, operation, CLIENT_FOREVER);
	operation->is_denied = true;
	return true;
}

/* While no node answers the login, the operations wait until their own deadlines. */
static bool is_final(const struct client_login *login, uint64_t denied_us)
{
	return !login->wants_check && (!login->has_new_secret || (login->status == GODWIT_DENIED &&
								  login->begun_us >= denied_us));
}

void client_denial_tick(struct godwit *client)
{
	const bool has_new_ticket = client->login.secret_serial != client->denials.secret_serial;
	struct client_operation *operation, *next;

	if (client->denials.first_us == 0 ||
	    !(has_new_ticket || is_final(&client->login, client->denials.first_us)))
		return;
	client->denials.first_us = 0;
	for (operation = TAILQ_FIRST(&client->unrouted); operation; operation = next) {
		next = TAILQ_NEXT(operation, list_link);
		if (operation->is_denied && has_new_ticket) {
			client_detach(client, operation);
			client_route(client, operation);
		} else if (operation->is_denied) {
			client_complete_later(client, operation, GODWIT_DENIED);
		}
	}
}
