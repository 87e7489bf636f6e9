/* SPDX-License-Identifier: BSD-3-Clause */
/* The thread that does the TLS handshakes of all fronts, so that no core that serves requests waits for a signature. */
#ifndef DATAPLANE_FRONT_FRONT_HANDSHAKES_H
#define DATAPLANE_FRONT_FRONT_HANDSHAKES_H

#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/access/tls_stream.h"
#include "dataplane/wire/node_address.h"

/*      accepted --> silent --first byte--> waiting --a place is free--> shaking --> back at a front
 *
 * A connection takes a place, and OpenSSL's memory, only once its client has sent something. In every state it fails at its deadline.
 * Places go by age, and none goes to a client that has left.
 */
struct front_handshake_limits {
	uint32_t count_max;      /* places */
	uint32_t ms_max;         /* from the arrival to the end of the handshake */
	uint32_t crowded_ms_max; /* for which a handshake keeps its place while others wait */
	/* Memory is planned for so many connections, so each unused one lets a slow handshake go on. 0: none is planned. */
	uint32_t connections_max;
};

#define FRONT_HANDSHAKES_MAX 256u
#define FRONT_HANDSHAKE_MS_MAX 10000u
#define FRONT_HANDSHAKE_CROWDED_MS_MAX 1000u

/* A connection on its way from the listener to its front. */
struct front_arrival {
	int fd;
	uint32_t dialect; /* enum front_dialect_index */
	struct node_address client;
	/* When the handshake has ended, 'fd' is added to this epoll with 'event'. Who takes that event owns the arrival. */
	int epoll;
	uint64_t event;
	bool is_urgent;         /* it passes those that wait for a place */
	struct tls_stream *tls; /* NULL: the handshake has failed */
	const char *failure;    /* why, as a constant; NULL: the client left without a word */

	/* The thread's own: */
	uint8_t state;
	uint64_t arrived_ms;
	uint64_t begun_ms;
	TAILQ_ENTRY(front_arrival) by_age;
	TAILQ_ENTRY(front_arrival) in_state;
};

/* Closes its socket, too. */
void front_arrival_destroy(struct front_arrival *arrival);

/* Thread safety: any thread may call front_handshakes_begin() and front_handshakes_set_context(). */
struct front_handshakes;

/* That it opens for itself. */
#define FRONT_HANDSHAKES_DESCRIPTORS 2u

/* Starts the thread, which takes a reference of 'context'. '*connection_count' is lowered, atomically, for each arrival that the
 * thread cannot give back. 0 or -errno.
 */
int front_handshakes_create(struct front_handshakes **handshakes, SSL_CTX *context,
			    const struct front_handshake_limits *limits,
			    uint32_t *connection_count);
/* Ends the thread, and destroys the arrivals that it still has. Accepts NULL. */
void front_handshakes_destroy(struct front_handshakes *handshakes);

/* Handshakes that begin from now on use 'context', of which a reference is taken. */
void front_handshakes_set_context(struct front_handshakes *handshakes, SSL_CTX *context);

/* Takes an arrival from calloc(), whose members above 'tls' are set. It costs one system call. False: the caller still owns it. */
bool front_handshakes_begin(struct front_handshakes *handshakes, struct front_arrival *arrival);

#endif
