/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads a UDP socket on which Linux may deliver many packets of one sender as one message
 * (UDP_GRO).
 */
#ifndef DATAPLANE_WIRE_WIRE_UDP_INBOX_H
#define DATAPLANE_WIRE_WIRE_UDP_INBOX_H

#include <sys/socket.h>

#include "dataplane/wire/wire_node_address.h"

/* One system call fetches this many messages. Each has a buffer of 64 KiB, which is resident only
 * as far as it was used.
 */
#define UDP_INBOX_MESSAGES 8u

/* An inbox holds the messages of one recvmmsg(), and hands them out packet by packet. One thread at
 * a time uses it.
 */
struct udp_inbox {
	uint8_t *buffers;
	/* The last recvmmsg() got all messages that it asked for, so the socket may have more. */
	bool was_filled;
	/* The last recvmmsg() got this many messages. */
	uint32_t count;
	/* This is the index of the message that is being read. */
	uint32_t next;
	/* This many bytes of the current message have been handed out as packets. */
	uint32_t offset;
	struct udp_message {
		union socket_name from;
		uint32_t size;
		/* Every packet of the message but the last has this many bytes. */
		uint32_t packet_size;
	} messages[UDP_INBOX_MESSAGES];
};

/* This is one received UDP packet. Its pointers are valid until the next udp_inbox_fetch(). */
struct udp_packet {
	const union socket_name *from;
	uint8_t *bytes;
	uint32_t size;
};

/* A series is a run of packets of one message, which follow each other in memory. They are valid
 * until the next udp_inbox_fetch().
 */
struct udp_series {
	const uint8_t *bytes;
	uint32_t size;
	/* Every packet of the series but the last has this many bytes. */
	uint32_t packet_size;
};

/* Allocates the inbox's buffers. Returns false if there is no memory. */
bool udp_inbox_init(struct udp_inbox *inbox);
/* Frees the inbox's buffers. The inbox may be all zeros. */
void udp_inbox_fini(struct udp_inbox *inbox);

/* Enables UDP_GRO on the socket, and forgets what was fetched before. A kernel that refuses
 * delivers single packets.
 */
void udp_inbox_attach(struct udp_inbox *inbox, int fd);

/* Returns whether fetched packets wait in the inbox. poll() on the socket does not report them. */
static inline bool udp_inbox_has_packets(const struct udp_inbox *inbox)
{
	return inbox->next < inbox->count;
}

/* Returns whether the last fetch may have left messages in the socket. */
static inline bool udp_inbox_was_filled(const struct udp_inbox *inbox)
{
	return inbox->was_filled;
}

/* Fetches messages without waiting, unless the inbox still has packets. */
void udp_inbox_fetch(struct udp_inbox *inbox, int fd);

/* Takes the next packet. The inbox must have one. */
struct udp_packet udp_inbox_take(struct udp_inbox *inbox);

/* Returns the packets behind the one that was taken last, as far as they are in its message. */
struct udp_series udp_inbox_rest(const struct udp_inbox *inbox);
/* Discards the remaining packets of the partly read message. There must be some. */
void udp_inbox_skip_rest(struct udp_inbox *inbox);

#endif
