/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets a network card up again after it was reset: DPDK leaves that to the application, and the
 * card is deaf until then.
 */
#ifndef DATAPLANE_NET_PORT_RESTART_H
#define DATAPLANE_NET_PORT_RESTART_H

#include <stddef.h>

#include "dataplane/net/port.h"

/* Returns whether the card must be set up again. Also runs the timers by which drivers look after
 * their cards (ena's watchdog): to be called a few times a second, by the thread that opened the
 * port.
 */
bool port_needs_restart(const struct port *port);

/* Requests a restart with 'queues' queues, at most as many as the port was opened with. The card
 * may grant fewer. The thread that opened the port calls it.
 */
void port_restart_with(struct port *port, uint16_t queues);

/* Stops the card, sets it up as it was, and starts it; frames in its rings are lost. Workers may go
 * on: to them the port is silent meanwhile. Returns 0, or -errno with one line in 'error'; then the
 * port stays silent, and may be started again. The thread that opened the port calls it.
 */
int port_restart(struct port *port, char *error, size_t error_size);

#endif
