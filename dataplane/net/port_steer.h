/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells a card to land each worker's UDP port on that worker's queue: by flow rules, or by the key and the table of its hash. */
#ifndef DATAPLANE_NET_PORT_STEER_H
#define DATAPLANE_NET_PORT_STEER_H

#include <stdbool.h>

#include "dataplane/net/port.h"

/* Asks the NIC for one rule per queue: UDP to 'ipv4' (host byte order), port base + queue. All or nothing: false when the NIC
 * refused one, and then none is left.
 */
bool port_steer(const struct port *port, uint32_t ipv4, uint16_t udp_port_base);

/* Gives the card a Toeplitz key that makes its hash depend on the UDP port alone, and a table that maps base + queue to that queue. Returns
 * false if the card cannot take one of them. It then spreads packets by a plain hash.
 */
bool port_steer_by_key(const struct port *port, const struct rte_eth_dev_info *info,
		       uint16_t udp_port_base);

/* Undoes port_steer_by_key(): the card gets a random key, and a table that has all queues equally often. */
void port_steer_remove_key(const struct port *port, const struct rte_eth_dev_info *info);

#endif
