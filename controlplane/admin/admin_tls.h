/* SPDX-License-Identifier: BSD-3-Clause */
/* TLS for an HTTP listener, with limits that keep handshakes from taking the control thread. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_TLS_H
#define CONTROLPLANE_ADMIN_ADMIN_TLS_H

#include <event2/bufferevent.h>
#include <openssl/types.h>
#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/listener_guard.h"

/* In each period so many connections are accepted. Others wait in the listener's queue. */
#define ADMIN_TLS_PERIOD_MS 100u
#define ADMIN_TLS_ACCEPTS_MAX 20u
/* Unfinished handshakes. One more ends the oldest whose client has sent nothing, or else the oldest. */
#define ADMIN_TLS_HANDSHAKES_MAX 64u
#define ADMIN_TLS_HANDSHAKE_MS_MAX 10000u

/* Thread safety: the event loop's thread. */
struct admin_tls;

/* Takes a reference of 'context'. 'guard' watches the listener, and outlives the result. NULL without memory. */
struct admin_tls *admin_tls_create(struct event_base *base, SSL_CTX *context,
				   struct listener_guard *guard, uint32_t handshake_ms_max,
				   const struct log *log);
/* Accepts NULL. */
void admin_tls_destroy(struct admin_tls *tls);

/* Connections that are accepted from now on use 'context', of which a reference is taken. */
void admin_tls_set_context(struct admin_tls *tls, SSL_CTX *context);

/* Makes the bufferevent for a connection that the listener has just accepted. NULL without memory. */
struct bufferevent *admin_tls_accept(struct admin_tls *tls);

/* Returns how many handshakes have failed or were ended. Accepts NULL. */
uint64_t admin_tls_errors(const struct admin_tls *tls);

#endif
