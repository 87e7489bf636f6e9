/* SPDX-License-Identifier: BSD-3-Clause */
/* One network device with its queues and packet buffers, whatever its kind; used by the node and by the load generator. */
#ifndef DATAPLANE_NET_PORT_H
#define DATAPLANE_NET_PORT_H

#include <rte_branch_prediction.h>
#include <rte_ethdev.h>
#include <rte_mbuf.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/net/socket/port_bypass.h"
#include "dataplane/net/socket/port_datagram.h"
#include "dataplane/net/port_guard.h"
#include "dataplane/net/port_log.h"
#include "dataplane/net/host/port_missed.h"
#include "dataplane/net/host/port_options.h"
#include "dataplane/net/socket/port_packet.h"
#include "dataplane/net/socket/port_socket.h"
#include "dataplane/net/port_vlan.h"
#include "storage/base/limits.h"

/* Packets per receive and transmit call. */
#define PORT_BURST_MAX 32u

#define PORT_RING_SIZE_DEFAULT 1024u
/* An af_packet queue holds what arrives while a worker that shares its CPU is off it: 50 ms at 80,000 packets a second. */
#define PORT_PACKET_RING_SIZE_DEFAULT 4096u
#define PORT_MTU_MIN 576u
#define PORT_MTU_MAX 9000u

/* What the user of a port needs beyond its options. */
struct port_needs {
	const char *name;           /* prefix of DPDK object names, unique in the process */
	uint16_t queues;            /* wanted; the device may grant fewer */
	uint16_t udp_port_base;     /* UDP port base + q is to land on queue q; 0 = any queue */
	uint16_t mbuf_private_size; /* bytes of private area in each mbuf, a multiple of 8 */
	/* mbufs the user may hold at once beyond those in the device's queues */
	uint32_t mbufs_held;
	const char **
		step; /* gets what is being done, for those who watch the start; NULL = nobody does. Naturally atomic */
};

/* Where DPDK keeps one queue of a port. */
struct port_place {
	uint16_t id; /* of the DPDK device */
	uint16_t queue;
};

struct port_opening;

/* An open port. All fields but 'guards', 'sockets' and those marked as atomic are constant while it is open, with one addition:
 * port_restart() rewrites 'places', 'mac', the devices, 'log' and 'opening'. Other threads read 'places' only for an open queue, and the rest never.
 *
 * socket and af_packet ports have no DPDK device. Any other is one device, but for memif, where each queue is a device (an interface id on the same socket) with a link of
 * its own: the two sides may have different numbers of queues, and the driver must not be asked for a queue of a device
 * that the other side does not have (it would read and write the rings of another one).
 *
 * Thread safety: any thread may read the fields; one thread at a time per queue receives, one transmits; the pool
 * may be used by any lcore.
 */
struct port {
	struct port_place places[WORKER_COUNT_MAX]; /* of each queue */
	uint16_t queues; /* granted each way. Naturally atomic: see port_queues() */
	uint16_t
		transmit_queues; /* that work: the first so many; naturally atomic, the control thread lowers it */
	uint16_t
		open_queues; /* that may be polled: 0 while the card is set up again. Naturally atomic */
	bool needs_restart; /* likewise; see port_restart.h */
	bool is_removed;    /* likewise: the card has left the machine, and may come back */
	uint16_t mtu;       /* bytes of IP packet */
	uint16_t vlan;      /* 0 = frames have no tag */
	uint8_t mac[6];
	struct rte_mempool *pool;
	struct port_missed *missed; /* that the driver does not count */
	bool rx_checks_checksums;   /* the NIC sets RTE_MBUF_F_RX_*_CKSUM_* of IPv4 and UDP */
	bool tx_fills_checksums; /* the NIC fills IPv4 and UDP checksums when asked by ol_flags */
	bool rx_partial_checksums; /* the sender may be this machine's kernel: UDP checksums may be unfinished */
	bool answers_by_same_queue; /* only the queue that received a frame leads back to its sender */
	uint8_t steerer;            /* naturally atomic: see port_steerer() */
	enum port_kind kind;
	uint32_t interface; /* the kernel's number of it; 0 = there is none (memif, pci) */
	/* The one that the port shares with the host, if the kernel's routes show it; else none. */
	struct node_address host_address;
	int kernel_socket; /* to ask about it */
	uint16_t device_count;
	uint16_t device_ids[WORKER_COUNT_MAX]; /* of DPDK */
	char device[DATAPLANE_TEXT_SIZE];
	char driver[32]; /* of DPDK */
	uint16_t claim_count;
	int claims[WORKER_COUNT_MAX]; /* see port.c */
	struct port_log log;          /* of its opening */
	int (*run_timers)(void);      /* of DPDK's drivers; NULL = there are none */
	struct port_opening *opening; /* how it was set up, for the next time */
	uint16_t socket_count; /* af_packet: one for each queue, to transmit; 0 = the device does */
	struct port_socket sockets[WORKER_COUNT_MAX]; /* these change */
	struct port_datagrams *datagrams;             /* instead of a device; NULL = there is one */
	struct port_bypass *bypass;                   /* beside 'datagrams'; NULL = there is none */
	struct port_packets *packets;                 /* af_packet: receives; otherwise NULL */
	bool wakes;                                   /* see port_wake.h */
	int wake_fds[WORKER_COUNT_MAX];
	struct port_guard guards
		[2 *
		 WORKER_COUNT_MAX]; /* by queue: of its receiver and its transmitter; these change */
};

/* Creates the device (a hot-plug; no EAL argument is needed), its buffers and queues, and starts it.
 *
 * On failure returns -errno and writes into 'error' one line that says what failed and what to do. Called after rte_eal_init,
 * by one thread at a time. A memif port opens also while the other side is missing; see port_link_is_up().
 */
int port_open(struct port **port, const struct port_options *options,
	      const struct port_needs *needs, char *error, size_t error_size);

/* Stops and removes the device; frees the buffers, which nobody may hold any more. Accepts NULL. */
void port_close(struct port *port);

/* A restart may change the number of queues. So the threads that do not restart the port read it with this function. */
static inline uint16_t port_queues(const struct port *port)
{
	return __atomic_load_n(&port->queues, __ATOMIC_RELAXED);
}

/* The port's thread changes it when the card turns out not to obey, and at a restart. */
static inline enum port_steerer port_steerer(const struct port *port)
{
	return (enum port_steerer)__atomic_load_n(&port->steerer, __ATOMIC_RELAXED);
}

/* Queues whose link is up: all or none, but for memif. */
uint16_t port_links_up(const struct port *port);

/* Whether any is. */
bool port_link_is_up(const struct port *port);

/* The counters of DPDK device 'index' of the port; zeros if its driver has none. Call this, never rte_eth_stats_get(). */
struct rte_eth_stats port_device_stats(const struct port *port, uint16_t index);

static inline uint64_t port_stats_missed(const struct rte_eth_stats *stats)
{
	return stats->imissed + stats->ierrors + stats->rx_nombuf;
}

/* Frames the device or the kernel lost for want of descriptors or buffers, or refused. One thread asks. */
uint64_t port_rx_missed(const struct port *port);

static inline uint16_t port_receive_raw(struct port *port, uint16_t queue, struct rte_mbuf **mbufs,
					uint16_t count)
{
	const struct port_place *place = &port->places[queue];
	struct port_guard *guard = &port->guards[2u * queue];

	if (port->bypass)
		return port_bypass_receive(port->bypass, queue, mbufs, count);
	if (port->datagrams)
		return port_datagrams_receive(port->datagrams, queue, mbufs, count);
	if (port->packets)
		return port_packets_receive(port->packets, queue, mbufs, count);
	port_guard_enter(guard);
	if (likely(queue < __atomic_load_n(&port->open_queues, __ATOMIC_ACQUIRE)))
		count = rte_eth_rx_burst(place->id, place->queue, mbufs, count);
	else
		count = 0;
	port_guard_leave(guard);
	return count;
}

/* Receives up to 'count' frames of one queue. */
static inline uint16_t port_receive(struct port *port, uint16_t queue, struct rte_mbuf **mbufs,
				    uint16_t count)
{
	count = port_receive_raw(port, queue, mbufs, count);
	if (unlikely(port->vlan))
		port_vlan_strip(port->vlan, mbufs, count);
	return count;
}

static inline uint16_t port_transmit_raw(struct port *port, uint16_t queue, struct rte_mbuf **mbufs,
					 uint16_t count)
{
	const struct port_place *place = &port->places[queue];
	struct port_guard *guard = &port->guards[2u * queue + 1];

	if (port->socket_count)
		return port_socket_transmit(&port->sockets[queue], mbufs, count);
	if (port->bypass)
		return port_bypass_transmit(port->bypass, queue, mbufs, count);
	if (port->datagrams)
		return port_datagrams_transmit(port->datagrams, queue, mbufs, count);
	port_guard_enter(guard);
	if (likely(queue < __atomic_load_n(&port->open_queues, __ATOMIC_ACQUIRE)))
		count = rte_eth_tx_burst(place->id, place->queue, mbufs, count);
	else
		count = 0;
	port_guard_leave(guard);
	return count;
}

/* Transmits frames in order; returns how many the device took. The caller still owns the others. Of those taken, port_take_refused()
 * tells how many did not go out.
 */
static inline uint16_t port_transmit(struct port *port, uint16_t queue, struct rte_mbuf **mbufs,
				     uint16_t count)
{
	uint16_t sent;

	if (unlikely(port->vlan))
		port_vlan_insert(port->vlan, mbufs, count);
	sent = port_transmit_raw(port, queue, mbufs, count);
	if (unlikely(port->vlan))
		port_vlan_strip(port->vlan, mbufs + sent, count - sent);
	return sent;
}

/* What port_transmit() took since the last call, and that the kernel refused: larger than the interface or its other end
 * takes, or the interface is down. Called by the queue's transmitter.
 */
static inline struct port_refused port_take_refused(struct port *port, uint16_t queue)
{
	if (port->socket_count) {
		struct port_refused refused = port_socket_take_refused(&port->sockets[queue]);

		refused.bytes -= port->vlan ? refused.frames * RTE_VLAN_HLEN : 0;
		return refused;
	}
	return port->datagrams ? port_datagrams_take_refused(port->datagrams, queue)
			       : (struct port_refused){ 0 };
}

/* The largest MTU that such a port may turn out to have; that of an existing interface is known later. Pure. */
uint32_t port_mtu_max(const struct port_options *options);

/* The most memory that its buffers and rings take. 'mbufs_held' as in struct port_needs. Pure. */
uint64_t port_bytes_max(const struct port_options *options, uint32_t queues, uint32_t mbufs_held);

#endif
