/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses a card's queues, buffers and offloads, with a table of limits that some drivers do not
 * report.
 */
#include "dataplane/net/port_plan.h"

#include <rte_bitops.h>
#include <rte_ether.h>
#include <rte_version.h>
#include <string.h>

#include "dataplane/net/port.h"

#define CHECKSUMS_RX (RTE_ETH_RX_OFFLOAD_IPV4_CKSUM | RTE_ETH_RX_OFFLOAD_UDP_CKSUM)
#define CHECKSUMS_TX (RTE_ETH_TX_OFFLOAD_IPV4_CKSUM | RTE_ETH_TX_OFFLOAD_UDP_CKSUM)
#define RSS_TYPES (RTE_ETH_RSS_IPV4 | RTE_ETH_RSS_NONFRAG_IPV4_UDP)

/* A frame adds the Ethernet header, its checksum and up to two VLAN tags to an IP packet. */
#define FRAME_OVERHEAD ((uint32_t)(RTE_ETHER_HDR_LEN + RTE_ETHER_CRC_LEN))
#define FRAME_OVERHEAD_TAGGED (FRAME_OVERHEAD + 2u * RTE_VLAN_HLEN)

/* Every driver accepts packet buffers of this many bytes. */
#define BUFFER_SIZE_MIN 2048u

/* Drivers round the size of a buffer down to what the card can be told, and split frames that do
 * not fit that: ixgbe and igb to 1 KiB, i40e, ice and iavf to 128 bytes.
 */
#define BUFFER_SIZE_UNIT 1024u

/* A driver is asked to free the buffers of sent frames once it holds this many. */
#define SENT_BUFFERS_MAX 32u

struct driver_facts {
	const char *name;
	/* Only this many queues work, whatever the driver reports. With 0 the driver is believed.
	 */
	uint16_t queues_max;
	/* The size of the card's buffers must be a power of two. */
	bool buffers_by_power_of_2;
	/* Each queue fills two receive rings of the requested size. */
	bool has_two_receive_rings;
	/* Unless this is 0, the driver frees sent buffers only when its transmit ring is nearly
	 * full, and that ring may have only this many entries, whatever is asked for.
	 */
	uint32_t lazy_ring_size;
	/* Unless this is 0, the card fills only this many bytes of a buffer. From DPDK 23.11 on,
	 * the driver is asked instead.
	 */
	uint32_t buffer_size_max;
};

static const struct driver_facts driver_facts[] = {
	/* This driver announces two queues but sets up no RSS. All packets arrive on the first, and
	 * old cards have no second one.
	 */
	{ .name = "net_e1000_em", .queues_max = 1, .buffers_by_power_of_2 = true },
	{ .name = "net_gve", .buffer_size_max = 4096 },
	{ .name = "net_vmxnet3", .has_two_receive_rings = true },
	{ .name = "net_virtio", .lazy_ring_size = 256 }, /* This is QEMU's default size. */
	{ .name = "net_virtio_user", .lazy_ring_size = UINT16_MAX },
	{ .name = "" },
};

static const struct driver_facts *facts_of(const struct rte_eth_dev_info *info)
{
	const struct driver_facts *facts = driver_facts;

	while (facts->name[0] &&
	       (!info->driver_name || strcmp(facts->name, info->driver_name) != 0))
		facts++;
	return facts;
}

/* ---- queues ---- */

uint16_t port_plan_queues(const struct rte_eth_dev_info *info, uint16_t wanted)
{
	const uint32_t works_max = facts_of(info)->queues_max;
	uint32_t queues = info->max_rx_queues;

	queues = RTE_MIN(queues, info->max_tx_queues);
	queues = RTE_MIN(queues, wanted);
	if (works_max)
		queues = RTE_MIN(queues, works_max);
	return (uint16_t)RTE_MAX(queues, 1u);
}

/* Returns the largest power of two below 'queues', or 0. Some cards take powers of two only
 * (vmxnet3 before version 6), and virtual functions what their host grants.
 */
uint16_t port_plan_fewer_queues(uint16_t queues)
{
	return queues <= 1 ? 0 : (uint16_t)rte_align32prevpow2(queues - 1u);
}

/* ---- sizes ---- */

/* Returns what the driver adds to an MTU, as ethdev reckons it. Virtio's is more than two VLAN
 * tags.
 */
static uint32_t frame_overhead(const struct rte_eth_dev_info *info)
{
	uint32_t overhead = 0;

	if (info->max_mtu != UINT16_MAX && info->max_rx_pktlen > info->max_mtu)
		overhead = info->max_rx_pktlen - info->max_mtu;
	/* An implausible overhead is ignored, because vmxnet3's largest MTU and largest frame are
	 * unrelated.
	 */
	return overhead > 2 * FRAME_OVERHEAD_TAGGED ? FRAME_OVERHEAD_TAGGED
						    : RTE_MAX(overhead, FRAME_OVERHEAD_TAGGED);
}

/* Returns the most bytes that the card puts into one buffer, or 0 if that is unknown. */
static uint32_t buffer_size_max(const struct rte_eth_dev_info *info)
{
#if RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0)
	return info->max_rx_bufsize;
#else
	return facts_of(info)->buffer_size_max;
#endif
}

uint16_t port_plan_mtu_max(const struct rte_eth_dev_info *info)
{
	const uint32_t overhead = frame_overhead(info);
	uint32_t mtu = info->max_mtu;

	if (info->max_rx_pktlen > FRAME_OVERHEAD && (mtu == 0 || mtu == UINT16_MAX))
		mtu = info->max_rx_pktlen - FRAME_OVERHEAD;
	/* A larger frame would arrive in several buffers, and workers drop such frames. */
	if (buffer_size_max(info) > overhead)
		mtu = RTE_MIN(mtu, buffer_size_max(info) - overhead);
	return (uint16_t)RTE_MIN(mtu, PORT_MTU_MAX);
}

uint32_t port_plan_buffer_size(const struct rte_eth_dev_info *info, uint16_t mtu)
{
	uint32_t size = RTE_MAX(BUFFER_SIZE_MIN, mtu + frame_overhead(info));

	return facts_of(info)->buffers_by_power_of_2 ? rte_align32pow2(size)
						     : RTE_ALIGN_CEIL(size, BUFFER_SIZE_UNIT);
}

/* Returns the entries of a ring: 'wanted', within the driver's limits. It rounds down to a power of
 * two, because some drivers (ena) need that without saying so.
 */
static uint16_t ring_size(const struct rte_eth_desc_lim *limits, uint16_t wanted)
{
	uint32_t size = limits->nb_max && limits->nb_max < wanted ? limits->nb_max : wanted;

	size = rte_align32prevpow2(size);
	return (uint16_t)RTE_MAX(size, limits->nb_min);
}

struct port_rings port_plan_rings(const struct rte_eth_dev_info *info, uint16_t wanted)
{
	return (struct port_rings){ ring_size(&info->rx_desc_lim, wanted),
				    ring_size(&info->tx_desc_lim, wanted) };
}

uint32_t port_plan_buffers(const struct rte_eth_dev_info *info, const struct port_rings *rings)
{
	return (facts_of(info)->has_two_receive_rings ? 2u : 1u) * rings->receive + rings->transmit;
}

/* ---- settings ---- */

struct rte_eth_conf port_plan_conf(const struct rte_eth_dev_info *info, uint16_t queues,
				   uint16_t mtu)
{
	struct rte_eth_conf conf = { .rxmode.mtu = mtu };

	conf.txmode.offloads = info->tx_offload_capa & RTE_ETH_TX_OFFLOAD_MBUF_FAST_FREE;
	/* The checksum of IPv4 is always written in software, so virtio need not offer it. */
	if (info->rx_offload_capa & RTE_ETH_RX_OFFLOAD_UDP_CKSUM)
		conf.rxmode.offloads |= info->rx_offload_capa & CHECKSUMS_RX;
	if (info->tx_offload_capa & RTE_ETH_TX_OFFLOAD_UDP_CKSUM)
		conf.txmode.offloads |= info->tx_offload_capa & CHECKSUMS_TX;
	conf.intr_conf.rmv = info->dev_flags && (*info->dev_flags & RTE_ETH_DEV_INTR_RMV);
	if (queues > 1)
		conf.rx_adv_conf.rss_conf.rss_hf = info->flow_type_rss_offloads & RSS_TYPES;
	if (conf.rx_adv_conf.rss_conf.rss_hf)
		conf.rxmode.mq_mode = RTE_ETH_MQ_RX_RSS;
	return conf;
}

struct rte_eth_rxconf port_plan_rx_conf(const struct rte_eth_dev_info *info, uint16_t queues)
{
	struct rte_eth_rxconf conf = info->default_rxconf;

	/* A driver whose default is to drop may refuse anything else (sfc). */
	if (queues > 1)
		conf.rx_drop_en = 1;
	return conf;
}

struct rte_eth_txconf port_plan_tx_conf(const struct rte_eth_dev_info *info, uint32_t places)
{
	const uint32_t size = RTE_MIN(places, facts_of(info)->lazy_ring_size);
	struct rte_eth_txconf conf = info->default_txconf;

	/* By default, virtio frees sent buffers only when its ring is full. By then they have left
	 * the CPU's cache.
	 */
	if (size > SENT_BUFFERS_MAX)
		conf.tx_free_thresh = (uint16_t)(size - SENT_BUFFERS_MAX);
	return conf;
}
