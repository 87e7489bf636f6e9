/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides when a worker drops the clients' datagrams that wait in its socket. It reads no clock and
 * does no I/O. Only the socket's worker uses it.
 *
 * A socket's buffer holds seconds of work for a worker that gets little CPU time. In that queue the
 * callers give up or repeat their requests, and the members' datagrams wait so long that replicas are
 * given up. Each client already sends as little as it can, but thousands of them can keep the queue
 * full for ever. Dropping a datagram costs far less than answering it. So a worker whose queue is
 * too long empties it, and then serves fresh requests. Clients that miss an answer ask for the map
 * and send PINGs, so for a while those get no answer as long as other datagrams wait.
 *
 * A card needs none of this, because its ring holds at most milliseconds of work.
 */
#ifndef DATAPLANE_NET_SOCKET_PORT_BACKLOG_H
#define DATAPLANE_NET_SOCKET_PORT_BACKLOG_H

#include <stdint.h>

/* A worker that is behind looks at its queue this often. */
constexpr uint64_t PORT_BACKLOG_LOOK_MS = 50;
/* The queue is too long if the worker needs more than this time for it. That is above the delay at
 * which clients slow down by themselves.
 */
constexpr uint64_t PORT_BACKLOG_DELAY_MS_MAX = 200;
/* The kernel charges a socket about this many bytes for a message, beside its payload. Some drivers
 * charge up to three times as much, and the worker then sheds sooner.
 */
constexpr uint32_t PORT_BACKLOG_MESSAGE_SIZE = 1024;

/* Questions are shed for this time after the queue was too long. */
constexpr uint64_t PORT_BACKLOG_STRAIN_MS = 1000;

enum port_shedding : uint8_t {
	PORT_SHEDS_NOTHING,
	/* The clients' PINGs and questions for the map are dropped. */
	PORT_SHEDS_QUESTIONS,
	PORT_SHEDS_CLIENTS,
};

struct port_backlog {
	/* The worker has been behind since this time, at least when it last asked. */
	uint64_t behind_ms;
	uint64_t looked_ms;
	/* The worker has taken this many of the kernel's bytes since that look. */
	uint64_t taken_size;
	/* The last look has found the queue too long. */
	bool was_long;
	bool is_shedding;
	uint64_t strained_until_ms;
};

/* Returns whether it is time for port_backlog_look(). The worker has been behind without a break
 * since 'behind_ms'. A break ends the shedding.
 */
bool port_backlog_is_due(struct port_backlog *backlog, uint64_t behind_ms, uint64_t now_ms);

/* Decides whether to shed until the next look, by the bytes that wait in the socket. */
void port_backlog_look(struct port_backlog *backlog, uint64_t waiting_size, uint64_t now_ms);

static inline enum port_shedding port_backlog_shedding(const struct port_backlog *backlog,
						       uint64_t now_ms)
{
	if (backlog->is_shedding)
		return PORT_SHEDS_CLIENTS;
	return now_ms < backlog->strained_until_ms ? PORT_SHEDS_QUESTIONS : PORT_SHEDS_NOTHING;
}

#endif
