/* SPDX-License-Identifier: BSD-3-Clause */
/* Notices that a network card was reset or removed, and keeps the workers off it from then on. The
 * driver reports that on a thread of its choice.
 */
#ifndef DATAPLANE_NET_PORT_RESET_H
#define DATAPLANE_NET_PORT_RESET_H

#include "dataplane/net/port.h"

/* Registers callbacks that set port->needs_restart and stop the workers' polling when the card is
 * removed or reset, as a virtual function is by its host, or ena after an error.
 */
void port_reset_watch(struct port *port);
void port_reset_unwatch(struct port *port);

/* Stops the workers from using the card, and waits until they have finished their bursts. Returns
 * false if one does not.
 */
bool port_reset_close_queues(struct port *port);

#endif
