/* SPDX-License-Identifier: BSD-3-Clause */
/* Flow rules and hash keys for cards that take different forms of them: DPDK's functions are replaced by such a card. */
#include "dataplane/net/port_steer.h"

#include <rte_byteorder.h>
#include <rte_flow.h>
#include <rte_random.h>
#include <rte_thash.h>
#include <string.h>

#include "tests/unit/unit.h"

enum card { TAKES_ADDRESSES, TAKES_PROTOCOLS_ONLY, TAKES_TWO_RULES, TAKES_NOTHING };

static enum card card;
static uint16_t rule_count;
static uint16_t ports[64]; /* of the rule for each queue */

struct rte_flow *rte_flow_create(uint16_t port_id, const struct rte_flow_attr *attr,
				 const struct rte_flow_item pattern[],
				 const struct rte_flow_action actions[],
				 struct rte_flow_error *error)
{
	const struct rte_flow_item_ipv4 *ip = pattern[1].mask;
	const struct rte_flow_item_udp *udp = pattern[2].spec;
	const struct rte_flow_action_queue *to = actions[0].conf;
	bool has_address = ip->hdr.dst_addr != 0, has_protocol = ip->hdr.next_proto_id != 0;

	(void)port_id;
	(void)attr;
	(void)error;
	if (card == TAKES_NOTHING || (card == TAKES_ADDRESSES && has_protocol) ||
	    (card == TAKES_PROTOCOLS_ONLY && (has_address || !has_protocol)) ||
	    (card == TAKES_TWO_RULES && rule_count == 2))
		return NULL;
	ports[to->index] = rte_be_to_cpu_16(udp->hdr.dst_port);
	rule_count++;
	return (struct rte_flow *)ports;
}

int rte_flow_flush(uint16_t port_id, struct rte_flow_error *error)
{
	(void)port_id;
	(void)error;
	rule_count = 0;
	return 0;
}

static void expect(enum card takes, uint16_t queues, bool steers, uint16_t rules)
{
	const struct port port = { .queues = queues };

	card = takes;
	rule_count = 0;
	memset(ports, 0, sizeof(ports));
	CU_ASSERT_EQUAL(port_steer(&port, 0x0a000001, 4000), steers);
	CU_ASSERT_EQUAL(rule_count, rules);
	for (uint16_t queue = 0; queue < rules; queue++)
		CU_ASSERT_EQUAL(ports[queue], 4000 + queue);
}

static void each_queue_has_a_rule_of_a_form_that_the_card_takes(void)
{
	expect(TAKES_ADDRESSES, 4, true, 4);
	expect(TAKES_PROTOCOLS_ONLY, 4, true, 4);
}

static void no_rule_is_left_when_one_is_refused(void)
{
	expect(TAKES_TWO_RULES, 4, false, 0);
	expect(TAKES_NOTHING, 4, false, 0);
	expect(TAKES_TWO_RULES, 2, true, 2);
}

/* ---- the key ---- */

static struct {
	struct rte_eth_dev_info info;
	bool refuses_key;
	bool refuses_table;
	uint32_t key[13];
	uint16_t table[512];
} hash;

int rte_eth_dev_rss_hash_update(uint16_t port_id, struct rte_eth_rss_conf *conf)
{
	(void)port_id;
	if (hash.refuses_key)
		return -ENOTSUP;
	CU_ASSERT_EQUAL_FATAL(conf->rss_key_len, hash.info.hash_key_size);
	CU_ASSERT_TRUE((conf->rss_hf & RTE_ETH_RSS_NONFRAG_IPV4_UDP) != 0);
	memcpy(hash.key, conf->rss_key, conf->rss_key_len);
	return 0;
}

int rte_eth_dev_rss_reta_update(uint16_t port_id, struct rte_eth_rss_reta_entry64 *groups,
				uint16_t size)
{
	(void)port_id;
	if (hash.refuses_table)
		return -ENOTSUP;
	CU_ASSERT_EQUAL_FATAL(size, hash.info.reta_size);
	for (uint16_t i = 0; i < size; i++) {
		if (groups[i / 64].mask >> i % 64 & 1)
			hash.table[i] = groups[i / 64].reta[i % 64];
	}
	return 0;
}

static void make_card(uint8_t key_size, uint16_t table_size)
{
	memset(&hash, 0, sizeof(hash));
	hash.info.flow_type_rss_offloads = RTE_ETH_RSS_IPV4 | RTE_ETH_RSS_NONFRAG_IPV4_UDP;
	hash.info.hash_key_size = key_size;
	hash.info.reta_size = table_size;
}

/* The queue of a datagram with random addresses and a random source port. */
static uint16_t queue_of(uint16_t udp_port)
{
	union rte_thash_tuple tuple = { .v4 = { .src_addr = (uint32_t)rte_rand(),
						.dst_addr = (uint32_t)rte_rand() } };

	tuple.v4.sport = (uint16_t)rte_rand();
	tuple.v4.dport = udp_port;
	return hash.table[rte_softrss((uint32_t *)&tuple, RTE_THASH_V4_L4_LEN,
				      (const uint8_t *)hash.key) %
			  hash.info.reta_size];
}

static void expect_each_port_on_its_queue(uint16_t queues, uint16_t udp_port_base)
{
	const struct port port = { .queues = queues };
	uint32_t wrong = 0;

	CU_ASSERT_TRUE(port_steer_by_key(&port, &hash.info, udp_port_base));
	for (uint32_t i = 0; i < 16u * queues; i++)
		wrong += queue_of((uint16_t)(udp_port_base + i % queues)) != i % queues;
	for (uint32_t i = 0; i < hash.info.reta_size; i++)
		wrong += hash.table[i] >= queues;
	CU_ASSERT_EQUAL(wrong, 0);
}

static void the_key_brings_each_port_to_its_queue(void)
{
	for (uint16_t queues = 2; queues <= WORKER_COUNT_MAX; queues++) {
		make_card(40, 128); /* ENA, virtio */
		expect_each_port_on_its_queue(queues, 7700);
		make_card(52, 64); /* Intel's virtual functions */
		expect_each_port_on_its_queue(queues, 4095);
		make_card(40, (uint16_t)(4 * queues)); /* vmxnet3 */
		expect_each_port_on_its_queue(queues, (uint16_t)(65536 - queues));
	}
}

static void expect_queues_in_turn(uint16_t queues)
{
	for (uint16_t i = 0; i < hash.info.reta_size; i++)
		CU_ASSERT_EQUAL(hash.table[i], i % queues);
}

static void a_card_that_cannot_take_both_key_and_table_keeps_a_plain_hash(void)
{
	const struct port port = { .queues = 5 };

	make_card(40, 128);
	hash.refuses_key = true;
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
	expect_queues_in_turn(5);
	make_card(40, 128);
	hash.refuses_table = true;
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
	CU_ASSERT_EQUAL(hash.key[3], 0);
	make_card(40, 4);
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
	make_card(0, 128);
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
	make_card(40, 4096);
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
	make_card(40, 128);
	hash.info.flow_type_rss_offloads = RTE_ETH_RSS_IPV4;
	CU_ASSERT_FALSE(port_steer_by_key(&port, &hash.info, 7700));
}

static void without_the_key_one_port_reaches_all_queues(void)
{
	const struct port port = { .queues = 5 };
	uint32_t reached = 0;

	make_card(40, 128);
	expect_each_port_on_its_queue(5, 7700);
	port_steer_remove_key(&port, &hash.info);
	expect_queues_in_turn(5);
	for (uint32_t i = 0; i < 1000; i++)
		reached |= 1u << queue_of(7700);
	CU_ASSERT_EQUAL(reached, 0x1f);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_queue_has_a_rule_of_a_form_that_the_card_takes),
		UNIT_TEST(no_rule_is_left_when_one_is_refused),
		UNIT_TEST(the_key_brings_each_port_to_its_queue),
		UNIT_TEST(a_card_that_cannot_take_both_key_and_table_keeps_a_plain_hash),
		UNIT_TEST(without_the_key_one_port_reaches_all_queues),
		{ NULL, NULL },
	};

	return unit_run("port_steer", tests);
}
