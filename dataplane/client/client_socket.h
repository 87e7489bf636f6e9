/* SPDX-License-Identifier: BSD-3-Clause */
/* The one UDP socket of a client: many datagrams per system call. */
#ifndef DATAPLANE_CLIENT_CLIENT_SOCKET_H
#define DATAPLANE_CLIENT_CLIENT_SOCKET_H

#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include "dataplane/client/client_address.h"
#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_udp_inbox.h"

/* Datagrams per system call. */
#define CLIENT_SOCKET_BURST 32u
/* One call sends so many if they are segments. At an MTU of 1,500 they fill three series. */
#define CLIENT_SOCKET_SEND_MAX 160u
/* Bytes of the largest UDP payload the client sends or takes in: a jumbo frame's, and some more. */
#define CLIENT_DATAGRAM_SIZE_MAX 16384u

struct client_socket {
	int fd;
	struct node_address local; /* as it was asked for */
	uint32_t buffer_bytes; /* asked for */
	uint32_t room;         /* for datagrams under way, as client_socket_charge() counts */
	uint8_t *is_own;  /* a page that the kernel clears in a child process */
	pid_t owner;      /* where the kernel cannot: the process; otherwise 0 */
	struct udp_inbox inbox;
};

struct client_datagram {
	struct node_address address;
	const uint8_t *bytes;
	size_t size;
	/* It may leave in one message with those before it: see client_series.h. */
	bool may_join;
};

/* False in a child process, until client_socket_renew(). */
static inline bool client_socket_is_own(const struct client_socket *socket)
{
	return *socket->is_own && (socket->owner == 0 || socket->owner == getpid());
}

/* What a datagram of 'size' bytes takes of a socket's buffer: the kernel counts the memory that holds it, a power of two, and
 * its bookkeeping.
 */
static inline uint32_t client_socket_charge(uint32_t size)
{
	const uint32_t overhead = 512;

	return (2u << (31 - __builtin_clz(size + overhead - 1))) + overhead;
}

/* 'local' is the address to send from, in which the kernel chooses for a wildcard and for port 0. Only [::] reaches both families.
 * GODWIT_OK, GODWIT_SYSTEM_ERROR (errno), GODWIT_NO_MEMORY.
 */
enum godwit_status client_socket_open(struct client_socket *socket,
				      const struct node_address *local, uint32_t buffer_bytes);
/* Puts a new socket in the place of an inherited one: the same descriptor and host, another port. */
bool client_socket_renew(struct client_socket *socket);
/* Accepts one that could not be opened. */
void client_socket_close(struct client_socket *socket);

/* Sends up to CLIENT_SOCKET_SEND_MAX datagrams; returns how many the kernel took. When that is none:
 * -errno of the first.
 */
int client_socket_send(struct client_socket *socket, const struct client_datagram *datagrams,
		       size_t count);

/* Receives up to CLIENT_SOCKET_BURST datagrams without waiting; returns how many. Their bytes live
 * until the next call. A datagram that was longer than CLIENT_DATAGRAM_SIZE_MAX has size 0.
 */
size_t client_socket_receive(struct client_socket *socket, struct client_datagram *datagrams);

/* Whether another call of client_socket_receive() is likely to bring more. */
static inline bool client_socket_has_more(const struct client_socket *socket)
{
	return udp_inbox_has_packets(&socket->inbox) || udp_inbox_was_filled(&socket->inbox);
}

#endif
