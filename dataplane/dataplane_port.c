/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the port's link, sends ARP packets through a worker, and follows restarts of the card. */
#include "dataplane/dataplane_port.h"

#include <rte_mbuf.h>

#include "dataplane/dataplane_state.h"
#include "dataplane/net/packet/packet_build.h"
#include "dataplane/net/host/port_link.h"
#include "dataplane/core/core_outbox.h"

void dataplane_link(const struct dataplane *dp, struct dataplane_link *link)
{
	if (dp->port->kind == PORT_PCI) {
		port_link_describe(dp->port, link);
		link->state = port_thread_reading(dp->port_thread).is_link_up ? PORT_LINK_UP
									      : PORT_LINK_LOST;
	} else {
		port_link_read(dp->port, link);
	}
	link->rival_heard_ms = neighbor_heard(&dp->shared->rival, link->rival_mac);
}

void dataplane_send_arp_by(const struct dataplane *dp, enum dataplane_arp what, uint32_t worker)
{
	const struct packet_local *local = &dp->shared->local;
	struct rte_mbuf *mbuf;
	size_t size;

	mbuf = rte_pktmbuf_alloc(dp->shared->pool);
	if (!mbuf)
		return;
	size = packet_build_arp_request(rte_pktmbuf_mtod(mbuf, uint8_t *), local->mac,
					what == DATAPLANE_ARP_QUESTION ? 0 : local->ipv4,
					local->ipv4);
	mbuf->data_len = (uint16_t)size;
	mbuf->pkt_len = (uint32_t)size;
	*core_mail(mbuf) = (struct core_mail){ .kind = MAIL_TRANSMIT };
	core_post(dp->shared, mbuf, worker);
}

void dataplane_send_arp(struct dataplane *dp, enum dataplane_arp what)
{
	if (what != DATAPLANE_ARP_NOTHING)
		dataplane_send_arp_by(dp, what, 0);
}

/* Switches to the card's new MAC address after a restart, and announces it. A worker that reads a
 * half-written address only loses a frame.
 */
static void adopt_mac(struct dataplane *dp, const uint8_t mac[PACKET_MAC_SIZE])
{
	struct packet_local *local = &dp->shared->local, changed;

	if (memcmp(local->mac, mac, PACKET_MAC_SIZE) == 0)
		return;
	packet_local_init(&changed, mac, local->ipv4, local->port_base, local->port_count);
	memcpy(local->mac, mac, PACKET_MAC_SIZE);
	__atomic_store_n(&local->mac_bits, changed.mac_bits, __ATOMIC_RELAXED);
	dataplane_send_arp(dp, DATAPLANE_ARP_ANNOUNCEMENT);
}

int dataplane_port_restarted(struct dataplane *dp, char *error, size_t error_size)
{
	struct port_reading reading;

	if (!dp->port_thread)
		return 0;
	reading = port_thread_reading(dp->port_thread);
	snprintf(error, error_size, "%s", reading.error);
	if (reading.restarts == dp->port_restarts)
		return reading.restart_result;
	dp->port_restarts = reading.restarts;
	adopt_mac(dp, reading.mac);
	/* This makes dataplane_try_queues() test the queues again. */
	dp->is_link_up = false;
	return 1;
}
