/* SPDX-License-Identifier: BSD-3-Clause */
/* Notices that a network card was reset or removed, and keeps the workers off it from then on. The
 * driver reports that on a thread of its choice.
 */
#ifndef DATAPLANE_NET_PORT_RESET_H
#define DATAPLANE_NET_PORT_RESET_H

#include "dataplane/net/port.h"

/* From here on port->needs_restart is set when the driver tells of a reset: of a virtual function
 * whose host was reset, or of ena after an error. It is also set when the card is removed; restarts
 * then fail until the card is back. In both cases the workers stop polling at once.
 */
void port_reset_watch(struct port *port);
void port_reset_unwatch(struct port *port);

/* Stops the workers from using the card, and waits until they have finished their bursts. Returns
 * false if one does not.
 */
bool port_reset_close_queues(struct port *port);

#endif
