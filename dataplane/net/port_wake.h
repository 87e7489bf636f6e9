/* SPDX-License-Identifier: BSD-3-Clause */
/* Provides file descriptors that are readable while a queue has frames, so that its receiver can
 * sleep. The thread that opens the port finds them, and each receiver uses its own.
 */
#ifndef DATAPLANE_NET_PORT_WAKE_H
#define DATAPLANE_NET_PORT_WAKE_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/port.h"

/* Returns whether this kind of port has file descriptors on which a worker can sleep, as it does if
 * the kernel delivers its frames.
 */
static inline bool port_wake_is_possible(enum port_kind kind)
{
	return kind != PORT_PCI && kind != PORT_MEMIF;
}

/* Finds and records the file descriptor of an af_xdp queue that was just set up, because the driver
 * does not reveal it.
 */
void port_wake_note_queue(struct port *port, uint16_t queue);

/* Finds the file descriptors on which workers can sleep, once the port has started. Sets
 * port->wakes if each queue has one.
 */
void port_wake_find(struct port *port);

/* Returns the file descriptor on which the queue's receiver can sleep, or -1. It may be readable
 * without a frame: when the interface has an error, or before the driver knows of the frame.
 */
static inline int port_wake_fd(const struct port *port, uint32_t queue)
{
	return port->wakes && queue < port_queues(port) ? port->wake_fds[queue] : -1;
}

/* Returns whether frames wait that do not make the queue's file descriptor readable. Only the
 * queue's receiver may call it.
 */
static inline bool port_wake_has_frames(const struct port *port, uint32_t queue)
{
	return port->datagrams && port_datagrams_has_answers(port->datagrams, (uint16_t)queue);
}

/* Tells whether transmitted frames wait for the queue's next port_receive(). No descriptor tells
 * when the interface can take them, and that may be never. So the queue's receiver naps between its
 * attempts.
 */
static inline bool port_wake_has_unsent(const struct port *port, uint32_t queue)
{
	return port->bypass && port_bypass_has_unsent(port->bypass, (uint16_t)queue);
}

/* Clears a socket's pending error, which poll() would otherwise report again and again. */
void port_wake_clear_error(int fd);

#endif
