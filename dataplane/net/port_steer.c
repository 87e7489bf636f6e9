/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets one rte_flow rule for each queue, or a Toeplitz key with its indirection table. */
#include "dataplane/net/port_steer.h"

#include <assert.h>
#include <netinet/in.h>
#include <rte_bitops.h>
#include <rte_byteorder.h>
#include <rte_flow.h>
#include <rte_random.h>

#include "dataplane/net/port_plan.h"

/* ---- flow rules ---- */

/* What a rule looks at beside the UDP port. Each NIC takes some of these forms, and refuses others: the best that it takes is used. */
struct form {
	bool has_address;
	bool has_protocol;
};

static const struct form forms[] = {
	{ .has_address = true }, /* i40e, ice, iavf, mlx5, ixgbe */
	{ .has_address = true, .has_protocol = true },
	{ .has_protocol = true }, /* igb cards after the 82576 */
};

static bool steer_queue(const struct port *port, const struct form *form, uint32_t ipv4,
			uint16_t udp_port, uint16_t queue)
{
	const struct rte_flow_attr attr = { .ingress = 1 };
	const struct rte_flow_item_ipv4 ip = {
		.hdr.dst_addr = form->has_address ? rte_cpu_to_be_32(ipv4) : 0,
		.hdr.next_proto_id = form->has_protocol ? IPPROTO_UDP : 0,
	};
	const struct rte_flow_item_ipv4 ip_mask = {
		.hdr.dst_addr = form->has_address ? UINT32_MAX : 0,
		.hdr.next_proto_id = form->has_protocol ? UINT8_MAX : 0,
	};
	const struct rte_flow_item_udp udp = { .hdr.dst_port = rte_cpu_to_be_16(udp_port) };
	const struct rte_flow_item_udp udp_mask = { .hdr.dst_port = UINT16_MAX };
	const struct rte_flow_item pattern[] = {
		{ .type = RTE_FLOW_ITEM_TYPE_ETH },
		{ .type = RTE_FLOW_ITEM_TYPE_IPV4, .spec = &ip, .mask = &ip_mask },
		{ .type = RTE_FLOW_ITEM_TYPE_UDP, .spec = &udp, .mask = &udp_mask },
		{ .type = RTE_FLOW_ITEM_TYPE_END },
	};
	const struct rte_flow_action_queue to = { .index = queue };
	const struct rte_flow_action actions[] = {
		{ .type = RTE_FLOW_ACTION_TYPE_QUEUE, .conf = &to },
		{ .type = RTE_FLOW_ACTION_TYPE_END },
	};
	struct rte_flow_error error;

	return rte_flow_create(port->device_ids[0], &attr, pattern, actions, &error) != NULL;
}

static bool steer(const struct port *port, const struct form *form, uint32_t ipv4,
		  uint16_t udp_port_base)
{
	struct rte_flow_error error;

	for (uint16_t queue = 0; queue < port->queues; queue++) {
		if (!steer_queue(port, form, ipv4, (uint16_t)(udp_port_base + queue), queue)) {
			rte_flow_flush(port->device_ids[0], &error);
			return false;
		}
	}
	return true;
}

bool port_steer(const struct port *port, uint32_t ipv4, uint16_t udp_port_base)
{
	for (size_t i = 0; i < RTE_DIM(forms); i++) {
		if (steer(port, &forms[i], ipv4, udp_port_base))
			return true;
	}
	return false;
}

/* ---- the hash ----
 *
 * The input of the hash has 96 bits: two addresses, the source port and the destination port. Each input bit i that is set adds the key's
 * bits i to i + 31 to the hash, by XOR. So if only bit 127 - n of the key is set, only the last n bits of the input count. The hash is then
 * the low n bits of the destination port, in reverse order. The card looks the hash up in its table to find the queue.
 */
#define KEY_BITS_USED 128u
#define TABLE_SIZE_MAX 2048u

static bool set_key(const struct port *port, const struct rte_eth_dev_info *info, uint8_t *key)
{
	struct rte_eth_rss_conf conf =
		port_plan_conf(info, port->queues, port->mtu).rx_adv_conf.rss_conf;

	conf.rss_key = key;
	conf.rss_key_len = info->hash_key_size;
	return rte_eth_dev_rss_hash_update(port->device_ids[0], &conf) == 0;
}

static uint32_t reverse_bits(uint32_t value, uint32_t bits)
{
	uint32_t reversed = 0;

	for (uint32_t i = 0; i < bits; i++)
		reversed = reversed << 1 | (value >> i & 1);
	return reversed;
}

/* Sets a table that has all queues in turn. If 'bits' is not 0, the entries for the hashes of the workers' ports name their queues. */
static bool set_table(const struct port *port, const struct rte_eth_dev_info *info,
		      uint16_t udp_port_base, uint32_t bits)
{
	struct rte_eth_rss_reta_entry64 groups[TABLE_SIZE_MAX / RTE_ETH_RETA_GROUP_SIZE] = { 0 };

	for (uint32_t i = 0; i < info->reta_size; i++) {
		struct rte_eth_rss_reta_entry64 *group = &groups[i / RTE_ETH_RETA_GROUP_SIZE];

		group->mask |= UINT64_C(1) << i % RTE_ETH_RETA_GROUP_SIZE;
		group->reta[i % RTE_ETH_RETA_GROUP_SIZE] = (uint16_t)(i % port->queues);
	}
	for (uint16_t queue = 0; queue < port->queues && bits > 0; queue++)
		groups[0].reta[reverse_bits(udp_port_base + queue, bits)] = queue;
	return rte_eth_dev_rss_reta_update(port->device_ids[0], groups, info->reta_size) == 0;
}

static_assert(WORKER_COUNT_MAX <= RTE_ETH_RETA_GROUP_SIZE, "the workers' entries are in one group");

bool port_steer_by_key(const struct port *port, const struct rte_eth_dev_info *info,
		       uint16_t udp_port_base)
{
	const uint32_t bits = rte_log2_u32(port->queues);
	const uint32_t key_bit = KEY_BITS_USED - 1 - bits;
	uint8_t key[UINT8_MAX] = { 0 };

	if (!(info->flow_type_rss_offloads & RTE_ETH_RSS_NONFRAG_IPV4_UDP) ||
	    info->hash_key_size < KEY_BITS_USED / 8 || info->reta_size < 1u << bits ||
	    info->reta_size > TABLE_SIZE_MAX)
		return false;
	/* The table comes first, because this key with the driver's table would leave queues without packets. */
	if (!set_table(port, info, udp_port_base, bits))
		return false;
	key[key_bit / 8] = (uint8_t)(0x80u >> key_bit % 8);
	if (set_key(port, info, key))
		return true;
	set_table(port, info, 0, 0);
	return false;
}

void port_steer_remove_key(const struct port *port, const struct rte_eth_dev_info *info)
{
	uint8_t key[UINT8_MAX];

	for (size_t i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)rte_rand();
	set_key(port, info, key);
	set_table(port, info, 0, 0);
}
