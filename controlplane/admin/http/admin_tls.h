/* SPDX-License-Identifier: BSD-3-Clause */
/* The handshakes of HTTPS. A thread of their own does them, so that no signature delays the node's votes and its lease. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_TLS_H
#define CONTROLPLANE_ADMIN_ADMIN_TLS_H

#include <event2/event.h>

#include "controlplane/util/log.h"
#include "dataplane/front/front.h"

#define ADMIN_TLS_HANDSHAKES_MAX 32u
/* So many hosts are remembered for their probes, and so many connections may pass the others after each probe. */
#define ADMIN_TLS_PROBERS_MAX 16u
#define ADMIN_TLS_URGENT_MAX 4u

/* Thread safety: the event loop's thread. */
struct admin_tls;

/* Takes a socket whose handshake is complete, and its stream. */
typedef void admin_tls_adopt(void *owner, int fd, struct tls_stream *stream);

/* Takes a reference of 'context'. NULL without memory, descriptors or a thread. */
struct admin_tls *admin_tls_create(struct event_base *base, SSL_CTX *context,
				   admin_tls_adopt *adopt, void *owner, const struct log *log);
/* Closes the sockets that it still has. Accepts NULL. */
void admin_tls_destroy(struct admin_tls *tls);

/* Handshakes that begin from now on use 'context', of which a reference is taken. */
void admin_tls_set_context(struct admin_tls *tls, SSL_CTX *context);

/* Takes a socket that the listener has just accepted. */
void admin_tls_accept(struct admin_tls *tls, int fd);

/* A probe looks like a login until its handshake is over. So the host of a client that has sent one goes first next time. */
void admin_tls_note_prober(struct admin_tls *tls, struct node_address client);

/* Returns how many handshakes have failed or were ended. Accepts NULL. */
uint64_t admin_tls_errors(const struct admin_tls *tls);

#endif
