/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts the frames that the kernel drops on their way to a tap port. DPDK's driver does not count
 * them.
 */
#ifndef DATAPLANE_NET_PORT_MISSED_H
#define DATAPLANE_NET_PORT_MISSED_H

#include <stdint.h>

#include "dataplane/net/host/port_options.h"

/* This counts the frames that the kernel drops for a tap. Only the control thread uses it. */
struct port_missed;

/* Creates the counter for a started port on interface number 'interface'. Returns NULL if the port
 * is no tap, or there is no memory.
 */
struct port_missed *port_missed_create(enum port_kind kind, uint32_t interface);
/* Frees the counter. Accepts NULL. */
void port_missed_destroy(struct port_missed *missed);

/* Returns how many frames were dropped so far. Accepts NULL. */
uint64_t port_missed_read(struct port_missed *missed);

#endif
