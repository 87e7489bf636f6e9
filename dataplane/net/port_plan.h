/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides what to ask of a NIC, given what its driver says of it. */
#ifndef DATAPLANE_NET_PORT_PLAN_H
#define DATAPLANE_NET_PORT_PLAN_H

#include <rte_ethdev.h>
#include <stdbool.h>
#include <stdint.h>

/* All functions are pure. 'info' is rte_eth_dev_info_get()'s; drivers leave things out of it, see
 * port_plan.c.
 */

/* Returns how many receive and transmit queues to ask for when 'wanted' would be best, at least 1.
 */
uint16_t port_plan_queues(const struct rte_eth_dev_info *info, uint16_t wanted);

/* Returns how many queues to try after the device has refused 'queues', or 0 to give up. */
uint16_t port_plan_fewer_queues(uint16_t queues);

/* Returns the bytes of IP packet that the device can receive in one buffer, PORT_MTU_MAX at most. */
uint16_t port_plan_mtu_max(const struct rte_eth_dev_info *info);

/* Returns the bytes that a packet buffer needs behind its headroom, so that a frame with an IP
 * packet of 'mtu' bytes is received in one piece.
 */
uint32_t port_plan_buffer_size(const struct rte_eth_dev_info *info, uint16_t mtu);

/* These are the numbers of entries in one queue's rings, as near to the wanted power of two as the
 * device allows.
 */
struct port_rings {
	uint16_t receive;
	uint16_t transmit;
};
struct port_rings port_plan_rings(const struct rte_eth_dev_info *info, uint16_t wanted);

/* Returns the packet buffers that one queue may hold in its rings. */
uint32_t port_plan_buffers(const struct rte_eth_dev_info *info, const struct port_rings *rings);

/* Returns the settings for rte_eth_dev_configure(): hardware checksums, and packets spread over
 * 'queues'.
 */
struct rte_eth_conf port_plan_conf(const struct rte_eth_dev_info *info, uint16_t queues,
				   uint16_t mtu);

/* Returns the settings for rte_eth_rx_queue_setup(). With several queues, a full one drops frames,
 * so that a stalled worker does not stop the others' reception. All else is the driver's default.
 */
struct rte_eth_rxconf port_plan_rx_conf(const struct rte_eth_dev_info *info, uint16_t queues);

/* Returns the settings for a transmit ring of 'places' entries. They free sent buffers early, so
 * that those are reused while they are in the CPU's cache.
 */
struct rte_eth_txconf port_plan_tx_conf(const struct rte_eth_dev_info *info, uint32_t places);

#endif
