/* SPDX-License-Identifier: BSD-3-Clause */
/* Encrypts the sessions of the load generator. The generator sends an unanswered request again in a
 * new session, so it makes no promise that a write is executed once, and stamps each transmission
 * anew.
 */
#include "dataplane/loadgen/load_steps.h"

static uint64_t us_of(const struct load_worker *worker, uint64_t ticks)
{
	return (uint64_t)(clock_seconds(&worker->settings->clock, ticks) * 1e6);
}

bool load_seal_look_after(struct load_worker *worker, uint64_t now)
{
	struct client_login *login = &worker->login;

	if (!worker->settings->login)
		return true;
	worker->now_s = (uint32_t)clock_seconds(&worker->settings->clock, now);
	if (!login->security)
		login->status = godwit_tls_create(&login->security, worker->settings->login);
	if (login->status == GODWIT_INVALID_ARGUMENT || login->status == GODWIT_NO_MEMORY)
		login->fetch_us = UINT64_MAX;
	/* A node keeps the key of the first HELLO with a nonce, so a new ticket needs a new nonce.
	 */
	if (client_login_tick(login, us_of(worker, now))) {
		for (uint32_t i = 0; i < worker->flow_count; i++)
			if (worker->flows[i]->state == FLOW_CHALLENGED)
				flow_renew(worker->flows[i]);
	}
	if (login->ticket.size == 0 && login->status != GODWIT_BUSY)
		load_worker_fail(worker, "%s", godwit_tls_error(login->security));
	return login->ticket.size > 0;
}

/* Encrypts a datagram in place, and returns its new size. A HELLO stays clear, and gets the ticket
 * and its proof once the node has sent a challenge.
 */
static size_t seal(struct load_worker *worker, const struct transport_datagram *datagram)
{
	struct flow *flow = worker->flows[datagram->flow];
	struct client_login *login = &worker->login;

	if (datagram->payload[WIRE_AT_KIND] != WIRE_HELLO)
		return client_key_seal(&flow->key, login->security, datagram->payload,
				       datagram->size, worker->now_s + flow->clock_ahead_s);
	return flow->challenge ? client_key_prove(&flow->key, login->security, &login->ticket,
						  datagram->payload)
			       : datagram->size;
}

void load_seal_send(struct load_worker *worker, struct transport_datagram *datagrams,
		    uint32_t count)
{
	for (uint32_t i = 0; worker->settings->login && i < count; i++)
		datagrams[i].size = (uint32_t)seal(worker, &datagrams[i]);
	worker->transport->ops->send(worker->transport, datagrams, count);
}

bool load_seal_open(struct load_worker *worker, struct transport_datagram *datagram, uint64_t now)
{
	struct flow *flow = worker->flows[datagram->flow];
	struct wire_hello_reply reply;
	struct wire_header header;

	if (!wire_header_read(datagram->payload, datagram->size, &header)) {
		datagram->size = (uint32_t)client_key_open(&flow->key, worker->login.security,
							   datagram->payload, datagram->size);
		/* One second is subtracted because 'now_s' may be that old, and a time stamp must
		 * not be ahead of the node's clock.
		 */
		if (datagram->size > 0)
			flow->clock_ahead_s = flow->key.stamp - worker->now_s - 1;
		return true;
	}
	if (flow->state == FLOW_OPEN && client_key_is_refused(&flow->key, &header)) {
		tally_add(&load_worker_tally(worker, now)->need_hello, 1);
		flow_renew(flow);
	}
	return header.kind == WIRE_HELLO_REPLY &&
	       wire_hello_reply_read(datagram->payload + WIRE_HEADER_SIZE,
				     datagram->size - WIRE_HEADER_SIZE, &reply) &&
	       reply.stage != WIRE_HELLO_GRANTED;
}

void load_seal_fini(struct load_worker *worker)
{
	for (uint32_t i = 0; i < worker->flow_count; i++)
		client_key_fini(&worker->flows[i]->key, worker->login.security);
	godwit_tls_destroy(worker->login.security);
}
