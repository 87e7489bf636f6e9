/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the steps that make DPDK devices receive and transmit. The thread that opens or restarts
 * the port runs them.
 */
#ifndef DATAPLANE_NET_PORT_SETUP_H
#define DATAPLANE_NET_PORT_SETUP_H

#include "dataplane/net/port_opening.h"

/* Chooses the port's MTU. Like each step of the setup, it returns 0, or -errno with one line in
 * o->failure.
 */

int port_setup_mtu(struct port_opening *o);
/* Asks the driver for the first device's limits and offers, and keeps them in o->info. */
int port_setup_ask_driver(struct port_opening *o);
/* Configures the devices, and chooses the number of queues and the size of their rings. */
int port_setup_configure(struct port_opening *o);
int port_setup_pool(struct port_opening *o);
int port_setup_queues(struct port_opening *o);
/* Starts the devices, and sets their MTU if one is configured. */
int port_setup_start(struct port_opening *o);
/* Names the port's VLAN to a card that has a filter, because some drop all other tagged frames
 * (virtio, ixgbevf). The card must run, or bnxt refuses. After a refusal it runs without the filter.
 */
int port_setup_vlan(struct port_opening *o);
/* Chooses the port's MAC address: the one that was asked for, or 'own' of a NIC, or one made from
 * the IPv4 address.
 */
void port_setup_choose_mac(const struct port_opening *o, const struct rte_ether_addr *own);
/* Steers packets to queues by the first method that the card accepts: flow rules, an RSS key, or
 * its plain hash. It never fails, because workers can pass packets on to each other.
 */
int port_setup_steering(struct port_opening *o);

/* Goes on to the next method of steering, because the card does not obey the present one. The card
 * keeps running.
 */
void port_setup_next_steering(struct port_opening *o);

/* Writes "cannot <what> <device>" and the driver's reason to o->failure. Returns 'result'. */
int port_setup_failed(const struct port_opening *o, int result, const char *what);

/* Fails with the packages to install if a driver is missing. Otherwise returns 0. */
int port_setup_check_drivers(const struct port_opening *o);

/* Takes the port's MAC address, driver and checksum offloads from the device. Other threads rely on
 * them, so only the opening has this step.
 */
int port_setup_adopt(struct port_opening *o);

/* Fails if a restarted card no longer fills in the checksums that the workers leave to it. */
int port_setup_check_adopted(struct port_opening *o);

/* Makes a started device accept frames for the port's MAC address. If a card refuses one that was
 * not configured, the port takes the card's.
 */
int port_setup_mac(struct port_opening *o);

#endif
