/* SPDX-License-Identifier: BSD-3-Clause */
/* Configures and starts DPDK's devices with the settings that port_plan.h chooses. */
#include "dataplane/net/port_setup.h"

#include <errno.h>
#include <net/if.h>
#include <rte_ether.h>
#include <string.h>

#include "dataplane/net/socket/net_xdp_socket.h"
#include "dataplane/net/socket/port_buffers.h"
#include "dataplane/net/host/port_driver.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/port_reason.h"
#include "dataplane/net/port_steer.h"
#include "dataplane/net/port_wake.h"
#include "dataplane/net/socket/port_xdp.h"

/* Each thread caches this many packet buffers. A pool that grows on demand caches fewer, but some:
 * a thread that is preempted while it uses the pool's ring makes all others spin.
 */
#define POOL_CACHE_SIZE 256u
#define LAZY_CACHE_SIZE 64u
/* A buffer needs at most this many further bytes for its headers, headroom and alignment. */
#define BUFFER_OVERHEAD_MAX 640u
/* A frame adds the Ethernet header, its checksum and up to two VLAN tags to an IP packet. */
#define FRAME_OVERHEAD_MAX ((uint32_t)(RTE_ETHER_HDR_LEN + RTE_ETHER_CRC_LEN + 2 * RTE_VLAN_HLEN))

int port_setup_check_drivers(const struct port_opening *o)
{
	char packages[256];

	if (port_driver_missing(o->port->kind, packages, sizeof(packages))[0] == '\0')
		return 0;
	if (!port_driver_has_packages())
		return failure_set(o->failure, -ENODEV,
				   "this system's DPDK lacks%s: " PORT_DRIVER_ADVICE, packages);
	return failure_set(
		o->failure, -ENODEV,
		"DPDK's drivers for this port are not installed: run 'apt-get install%s'",
		packages);
}

int port_setup_failed(const struct port_opening *o, int result, const char *what)
{
	char reason[320];

	port_reason(o->port->log.errors, reason, sizeof(reason));
	return failure_set(o->failure, result, "cannot %s %s: %s%s", what, o->port->device,
			   reason[0] ? reason : strerror(-result),
			   o->device.lacks_interrupts ? "; " PORT_DEVICE_INTERRUPTS_ADVICE : "");
}

static uint16_t min_u16(uint16_t a, uint16_t b)
{
	return a < b ? a : b;
}

static uint16_t ring_size_wanted(const struct port_options *options)
{
	return options->ring_size ? options->ring_size : PORT_RING_SIZE_DEFAULT;
}

/* Returns the device's present MTU. For a card that is shared with the kernel (mlx5), that is its
 * interface's.
 */
static uint16_t mtu_of_device(const struct port_opening *o)
{
	char name[IF_NAMESIZE];
	uint16_t mtu;

	/* Before DPDK 23.11.6 and 24.11.4, mlx5 says 1500 whatever its interface has. */
	if (o->port->kind == PORT_PCI && o->info.if_index != 0 &&
	    if_indextoname(o->info.if_index, name)) {
		int kernel_mtu = port_kernel_mtu(name);

		if (kernel_mtu > 0)
			return (uint16_t)RTE_MIN(kernel_mtu, UINT16_MAX);
	}
	if (o->port->kind == PORT_PCI && rte_eth_dev_get_mtu(o->port->device_ids[0], &mtu) == 0)
		return mtu;
	return o->device.mtu ? o->device.mtu : RTE_ETHER_MTU;
}

int port_setup_mtu(struct port_opening *o)
{
	const uint16_t mtu_max = port_plan_mtu_max(&o->info);
	uint16_t mtu = o->options.mtu;

	if (mtu > mtu_max)
		return failure_set(o->failure, -EINVAL, "%s cannot carry an MTU of %u: %u at most",
				   o->port->device, mtu, mtu_max);
	if (mtu != 0 && mtu < PORT_MTU_MIN)
		return failure_set(o->failure, -EINVAL, "an MTU of %u is too small: %u at least",
				   mtu, PORT_MTU_MIN);
	o->port->mtu = min_u16(mtu ? mtu : mtu_of_device(o), mtu_max);
	o->device_mtu = o->port->mtu;
	/* mlx5 applies its MTU to the kernel's interface too, so the present one is kept. */
	if (mtu == 0 && o->port->kind == PORT_PCI && o->info.if_index != 0)
		o->device_mtu = mtu_of_device(o);
	return 0;
}

/* Returns the settings for rte_eth_dev_configure(). Only real cards get checksum offloads. The
 * drivers of software devices compute checksums more slowly than the node does.
 */
static struct rte_eth_conf device_conf(const struct port_opening *o)
{
	struct rte_eth_conf conf = { .rxmode.mtu = o->port->mtu };

	if (o->port->kind == PORT_PCI)
		return port_plan_conf(&o->info, o->port->queues, o->device_mtu);
	conf.txmode.offloads = o->info.tx_offload_capa & RTE_ETH_TX_OFFLOAD_MBUF_FAST_FREE;
	/* With receive interrupts the tap driver reveals its descriptors, which port_link.c and
	 * port_wake.c need.
	 */
	conf.intr_conf.rxq = o->port->kind == PORT_TAP;
	return conf;
}

/* Maps each queue of the port to a device and one of its queues. */
static void lay_out_queues(struct port_opening *o, uint16_t queues)
{
	struct port *port = o->port;

	__atomic_store_n(&port->queues, queues, __ATOMIC_RELAXED);
	o->queues_per_device = o->device.is_per_queue ? 1 : queues;
	for (uint16_t q = 0; q < queues; q++)
		port->places[q] = (struct port_place){
			.id = port->device_ids[q / o->queues_per_device],
			.queue = q % o->queues_per_device,
		};
}

static uint16_t queues_to_ask_for(const struct port_opening *o)
{
	uint16_t queues;

	if (o->device.is_per_queue)
		return o->port->device_count;
	queues = port_plan_queues(&o->info, o->needs.queues);
	return o->device.queues_max ? min_u16(queues, o->device.queues_max) : queues;
}

int port_setup_ask_driver(struct port_opening *o)
{
	const int result = rte_eth_dev_info_get(o->port->device_ids[0], &o->info);

	return result < 0 ? port_setup_failed(o, result, "read the limits of") : 0;
}

static int configure_devices(struct port_opening *o, uint16_t queues, bool filters_vlan)
{
	const struct port *port = o->port;
	int result = 0;

	lay_out_queues(o, queues);
	o->conf = device_conf(o);
	if (filters_vlan)
		o->conf.rxmode.offloads |= o->info.rx_offload_capa & RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
	for (uint16_t i = 0; i < port->device_count && result == 0; i++)
		result = rte_eth_dev_configure(port->device_ids[i], o->queues_per_device,
					       o->queues_per_device, &o->conf);
	return result;
}

/* Configures the devices. A card may refuse as many queues as it has announced. Fewer are tried
 * then, because workers without a queue get their packets from the others.
 */
static int configure_port(struct port_opening *o, bool filters_vlan)
{
	uint16_t queues = queues_to_ask_for(o);
	int result = configure_devices(o, queues, filters_vlan);

	while (result < 0 && o->port->kind == PORT_PCI && (queues = port_plan_fewer_queues(queues)))
		result = configure_devices(o, queues, filters_vlan);
	if (result < 0)
		return port_setup_failed(o, result, "configure");
	/* Some limits exist only now. For example, bnxt sizes its RSS table by its queues. */
	result = port_setup_ask_driver(o);
	if (result == 0)
		o->rings = port_plan_rings(&o->info, ring_size_wanted(&o->options));
	return result;
}

int port_setup_configure(struct port_opening *o)
{
	return configure_port(o, o->port->vlan != 0);
}

/* Returns the bytes of one packet buffer, behind its headroom. */
static uint32_t buffer_size(const struct port_opening *o)
{
	if (o->port->kind == PORT_PCI)
		return port_plan_buffer_size(&o->info, o->device_mtu);
	return RTE_MAX(2048u, o->port->mtu + FRAME_OVERHEAD_MAX);
}

uint32_t port_mtu_max(const struct port_options *options)
{
	if (options->mtu)
		return options->mtu;
	if (options->kind == PORT_SOCKET && options->mtu_max)
		return options->mtu_max;
	return options->kind == PORT_AF_PACKET || options->kind == PORT_AF_XDP ||
			       options->kind == PORT_SOCKET
		       ? PORT_MTU_MAX
		       : RTE_ETHER_MTU;
}

/* Returns an upper estimate of a port's memory in bytes. The estimate allows for a card with two
 * receive rings and larger buffers. Rings that are shared with the kernel or another process need
 * frame memory of their own.
 */
uint64_t port_bytes_max(const struct port_options *options, uint32_t queues, uint32_t mbufs_held)
{
	uint64_t size =
		RTE_MAX(2048u, port_mtu_max(options) + FRAME_OVERHEAD_MAX) + BUFFER_OVERHEAD_MAX;
	uint64_t ring = options->kind == PORT_SOCKET ? 0 : ring_size_wanted(options);
	uint64_t in_rings = port_buffers_are_lazy(options->kind) ? 2 * ring : 4 * ring;
	uint64_t bytes = (queues * (in_rings + 2 * POOL_CACHE_SIZE) + mbufs_held) * size;

	if (options->bypass)
		bytes += (options->interface_queues + queues) *
			 xdp_socket_ring_bytes(ring_size_wanted(options), port_mtu_max(options));
	if (options->kind != PORT_AF_PACKET)
		return bytes;
	ring = options->ring_size ? options->ring_size : PORT_PACKET_RING_SIZE_DEFAULT;
	return bytes + queues * ring * PORT_PACKET_FRAME_SIZE;
}

static int explain_missing_buffers(const struct port_opening *o, uint32_t mbufs, uint32_t data_room)
{
	const uint32_t mib = (uint32_t)((uint64_t)mbufs * (data_room + 256u) >> 20);
	const int node = o->port->kind == PORT_PCI ? rte_eth_dev_socket_id(o->port->device_ids[0])
						   : SOCKET_ID_ANY;

	if (node != SOCKET_ID_ANY && rte_eal_has_hugepages())
		return failure_set(
			o->failure, -ENOMEM,
			"no memory for %u packet buffers (%u MB) on the card's NUMA node: "
			"reserve more huge pages with 'godwit-setup --node %d hugepages N'",
			mbufs, mib, node);
	return failure_set(o->failure, -ENOMEM,
			   "no memory for %u packet buffers (%u MB): give DPDK more (EAL "
			   "argument -m) or huge pages",
			   mbufs, mib);
}

int port_setup_pool(struct port_opening *o)
{
	struct port *port = o->port;
	uint32_t data_room = RTE_PKTMBUF_HEADROOM + buffer_size(o);
	uint32_t in_rings = port->kind == PORT_SOCKET ? 0 : port_plan_buffers(&o->info, &o->rings);
	uint32_t mbufs = port->queues * (in_rings + 2u * POOL_CACHE_SIZE) + o->needs.mbufs_held;
	char name[RTE_MEMPOOL_NAMESIZE];

	snprintf(name, sizeof(name), "%s_mbufs", o->needs.name);
	if (port_buffers_are_lazy(port->kind))
		port->pool =
			port_buffers_create_lazy(name, mbufs, LAZY_CACHE_SIZE,
						 o->needs.mbuf_private_size, (uint16_t)data_room);
	else
		port->pool = rte_pktmbuf_pool_create(
			name, mbufs, POOL_CACHE_SIZE, o->needs.mbuf_private_size,
			(uint16_t)data_room, rte_eth_dev_socket_id(port->device_ids[0]));
	if (!port->pool && port_setup_check_drivers(o) < 0)
		return -ENODEV;
	return port->pool ? 0 : explain_missing_buffers(o, mbufs, data_room);
}

static int set_up_queue(const struct port_opening *o, const struct port_place *place)
{
	const struct port *port = o->port;
	const struct rte_eth_rxconf conf = port_plan_rx_conf(&o->info, port->queues);
	const struct rte_eth_txconf tx_conf = port_plan_tx_conf(&o->info, o->rings.transmit);
	unsigned socket = (unsigned)rte_eth_dev_socket_id(place->id);
	int result = rte_eth_rx_queue_setup(place->id, place->queue, o->rings.receive, socket,
					    port->kind == PORT_PCI ? &conf : NULL, port->pool);

	if (result < 0)
		return result;
	/* The driver refuses tx_free_thresh if its ring is smaller than was assumed. The defaults
	 * are used then.
	 */
	if (tx_conf.tx_free_thresh != o->info.default_txconf.tx_free_thresh &&
	    rte_eth_tx_queue_setup(place->id, place->queue, o->rings.transmit, socket, &tx_conf) ==
		    0)
		return 0;
	return rte_eth_tx_queue_setup(place->id, place->queue, o->rings.transmit, socket, NULL);
}

int port_setup_queues(struct port_opening *o)
{
	char advice[PORT_XDP_ADVICE_SIZE];
	struct port *port = o->port;
	int result = 0;

	for (uint16_t q = 0; q < port->queues && result == 0; q++) {
		result = set_up_queue(o, &port->places[q]);
		port_wake_note_queue(port, q);
	}
	if (result < 0 && port->kind == PORT_AF_XDP && o->device.mtu > RTE_ETHER_MTU)
		return failure_set(o->failure, result, "cannot set up XDP on %s: %s", port->device,
				   port_xdp_advice(port->device, advice));
	if (result < 0)
		return port_setup_failed(o, result, "set up the queues of");
	return 0;
}
void port_setup_choose_mac(const struct port_opening *o, const struct rte_ether_addr *own)
{
	struct port *port = o->port;
	uint32_t ipv4 = o->options.ipv4;
	/* The configured MAC address is copied, because it lacks the alignment of this type. */
	struct rte_ether_addr wanted;

	memcpy(&wanted, o->options.mac, sizeof(wanted));
	if (!rte_is_zero_ether_addr(&wanted))
		memcpy(port->mac, o->options.mac, sizeof(port->mac));
	else if (o->device.has_mac || ipv4 == 0)
		memcpy(port->mac, own, sizeof(*own));
	else
		memcpy(port->mac,
		       (const uint8_t[]){ 0x02, 0x47, (uint8_t)(ipv4 >> 24), (uint8_t)(ipv4 >> 16),
					  (uint8_t)(ipv4 >> 8), (uint8_t)ipv4 },
		       sizeof(port->mac));
}

static bool fills_checksums(const struct port_opening *o)
{
	return (o->conf.txmode.offloads & RTE_ETH_TX_OFFLOAD_UDP_CKSUM) != 0;
}

int port_setup_adopt(struct port_opening *o)
{
	struct port *port = o->port;
	struct rte_ether_addr own;

	if (o->info.driver_name)
		snprintf(port->driver, sizeof(port->driver), "%s", o->info.driver_name);
	port->rx_checks_checksums = (o->conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_UDP_CKSUM) != 0;
	port->tx_fills_checksums = fills_checksums(o);
	rte_eth_macaddr_get(port->device_ids[0], &own);
	port_setup_choose_mac(o, &own);
	return 0;
}

/* Fails if a restarted card no longer fills in checksums. A card that no longer checks checksums is
 * harmless, because workers check each frame that the card has not marked as good.
 */
int port_setup_check_adopted(struct port_opening *o)
{
	if (!o->port->tx_fills_checksums || fills_checksums(o))
		return 0;
	return failure_set(o->failure, -ENOTSUP,
			   "%s no longer fills in checksums: restart the node", o->port->device);
}

/* Tries to make the device receive frames for the port's MAC address. A host that refuses an
 * address to a virtual function only pretends to grant promiscuous mode. So a card uses that mode
 * only if its driver cannot set addresses and data.mac is set. Software devices always succeed.
 */
static bool accepts_mac(const struct port *port, bool is_configured)
{
	const uint16_t id = port->device_ids[0];
	struct rte_ether_addr mac;
	int result;

	if (port->kind != PORT_PCI) {
		rte_eth_promiscuous_enable(id);
		return true;
	}
	memcpy(&mac, port->mac, sizeof(mac));
	result = rte_eth_dev_default_mac_addr_set(id, &mac);
	return result == 0 ||
	       (result == -ENOTSUP && is_configured && rte_eth_promiscuous_enable(id) == 0);
}

int port_setup_mac(struct port_opening *o)
{
	struct port *port = o->port;
	const bool is_configured = memcmp(port->mac, o->options.mac, sizeof(port->mac)) == 0;
	struct rte_ether_addr *own = &o->device_mac;

	rte_eth_macaddr_get(port->device_ids[0], own);
	if (memcmp(port->mac, own, sizeof(*own)) == 0 || accepts_mac(port, is_configured)) {
		rte_eth_macaddr_get(port->device_ids[0], own);
		return 0;
	}
	if (is_configured)
		return failure_set(o->failure, -ENOTSUP,
				   "%s takes no address but its own (" RTE_ETHER_ADDR_PRT_FMT
				   "): leave data.mac out",
				   port->device, RTE_ETHER_ADDR_BYTES(own));
	RTE_LOG(WARNING, USER2,
		"%s refuses its former address: the node now has " RTE_ETHER_ADDR_PRT_FMT "\n",
		port->device, RTE_ETHER_ADDR_BYTES(own));
	memcpy(port->mac, own, sizeof(*own));
	return 0;
}

static int set_mtu(const struct port_opening *o, uint16_t id)
{
	const int result = o->options.mtu ? rte_eth_dev_set_mtu(id, o->options.mtu) : 0;

	/* A failure to set the MTU is harmless up to 1500 bytes, which every card carries by
	 * default.
	 */
	if (result == 0 || result == -ENOTSUP ||
	    (o->port->kind == PORT_PCI && o->options.mtu <= RTE_ETHER_MTU))
		return 0;
	return failure_set(o->failure, result, "cannot set the MTU of %s to %u: %s",
			   o->port->device, o->options.mtu, strerror(-result));
}

/* Starts a device, and returns 0 or -errno. A card's MTU is set just before its start: ena, gve and
 * mlx4 ignore the MTU of their configuration, and many cards take none while they run.
 */
static int start_device(struct port_opening *o, uint16_t id)
{
	const bool is_card = o->port->kind == PORT_PCI;
	int result = is_card ? set_mtu(o, id) : 0;

	if (result < 0)
		return result;
	result = rte_eth_dev_start(id);
	if (result < 0)
		return port_setup_failed(o, result, "start");
	return is_card ? 0 : set_mtu(o, id);
}

int port_setup_start(struct port_opening *o)
{
	struct port *port = o->port;
	int result = 0;

	for (uint16_t i = 0; i < port->device_count && result == 0; i++)
		result = start_device(o, port->device_ids[i]);
	return result;
}

/* Sets a running card up again without its VLAN filter. Most cards then admit every VLAN. */
static int restart_without_vlan_filter(struct port_opening *o)
{
	int result = rte_eth_dev_stop(o->port->device_ids[0]);

	if (result < 0)
		return port_setup_failed(o, result, "stop");
	result = configure_port(o, false);
	if (result == 0)
		result = port_setup_queues(o);
	return result == 0 ? port_setup_start(o) : result;
}

int port_setup_vlan(struct port_opening *o)
{
	const struct port *port = o->port;
	int result;

	if (!(o->conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER))
		return 0;
	/* A refusal by virtio is positive. bnxt reports a filter that it already has. */
	result = rte_eth_dev_vlan_filter(port->device_ids[0], port->vlan, 1);
	if (result == 0 || result == -EEXIST)
		return 0;
	RTE_LOG(WARNING, USER2,
		"%s refuses a filter for VLAN %u, and runs without one: if no client reaches the "
		"node, let the card's host allow that VLAN\n",
		port->device, port->vlan);
	return restart_without_vlan_filter(o);
}

/* Sets an RSS key that sends each worker's UDP port to its own queue. With fewer queues than ports
 * it sets none, because the node could then not check that the card hashes as the key expects.
 */
static bool steers_by_key(const struct port_opening *o)
{
	return o->port->queues == o->udp_ports &&
	       port_steer_by_key(o->port, &o->info, o->needs.udp_port_base);
}

/* Records how packets are steered to queues. A card may keep its RSS key through a restart, so the
 * key is removed explicitly.
 */
static void set_steerer(const struct port_opening *o, enum port_steerer steerer)
{
	if (port_steerer(o->port) == PORT_STEERER_KEY && steerer != PORT_STEERER_KEY)
		port_steer_remove_key(o->port, &o->info);
	__atomic_store_n(&o->port->steerer, (uint8_t)steerer, __ATOMIC_RELAXED);
}

int port_setup_steering(struct port_opening *o)
{
	const struct port *port = o->port;

	if (port->kind != PORT_PCI || port->queues == 1 || o->needs.udp_port_base == 0)
		set_steerer(o, PORT_STEERER_NONE);
	else if (port_steer(port, o->options.ipv4, o->needs.udp_port_base))
		set_steerer(o, PORT_STEERER_RULES);
	else
		set_steerer(o, steers_by_key(o) ? PORT_STEERER_KEY : PORT_STEERER_NONE);
	return 0;
}

/* Falls back from flow rules to an RSS key, or else to no steering. The flow rules stay installed,
 * because the card may obey them for some packets.
 */
void port_setup_next_steering(struct port_opening *o)
{
	bool has_key = port_steerer(o->port) == PORT_STEERER_RULES && steers_by_key(o);

	set_steerer(o, has_key ? PORT_STEERER_KEY : PORT_STEERER_NONE);
}
