/* SPDX-License-Identifier: BSD-3-Clause */
/* Addresses of both families in text, in networks and on the wire. */
#include "dataplane/wire/wire_node_address.h"

#include "dataplane/access/access_client_refusal.h"
#include "dataplane/access/access_network_list.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_map.h"
#include "tests/unit/unit.h"

static struct node_address at(const char *host, uint16_t port)
{
	struct node_address address = { .port = port };

	CU_ASSERT_TRUE(node_address_parse_host(&address, host, host + strlen(host)));
	return address;
}

static bool is(struct node_address address, const char *expected)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	return strcmp(node_address_format(&address, text), expected) == 0;
}

static void a_host_is_split_from_its_port(void)
{
	static const struct {
		const char *text, *host;
		uint16_t port;
	} rows[] = {
		{ "kv", "kv", 9 },        { "kv:1", "kv", 1 },        { "::1", "::1", 9 },
		{ "[::1]", "::1", 9 },    { "[::1]:2", "::1", 2 },    { "::1:2", "::1:2", 9 },
		{ "[::1", NULL, 0 },      { "[::1]2", NULL, 0 },      { "[::1]:", NULL, 0 },
		{ "[::1]:0", NULL, 0 },   { "[]", NULL, 0 },          { "[kv]:1", NULL, 0 },
		{ "[1.2.3.4]", NULL, 0 }, { "kv:1:2", NULL, 0 },      { "", NULL, 0 },
		{ "fe80::1", NULL, 0 },   { "[febf::1]:1", NULL, 0 }, { "fd00::1%eth0", NULL, 0 },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const char *text = rows[i].text;
		uint16_t port = 9;
		char host[16];

		CU_ASSERT_EQUAL(
			node_address_split(text, text + strlen(text), host, sizeof(host), &port),
			rows[i].host != NULL);
		CU_ASSERT(!rows[i].host ||
			  (strcmp(host, rows[i].host) == 0 && port == rows[i].port));
	}
}

static void each_address_has_one_text(void)
{
	CU_ASSERT_TRUE(is(at("FD00:0:0:0:0:0:0:01", 7), "[fd00::1]:7"));
	CU_ASSERT_TRUE(is(at("::ffff:10.0.0.1", 7), "10.0.0.1:7"));
	CU_ASSERT_TRUE(is(at("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", 65535),
			  "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"));
}

static void only_a_wildcard_has_the_alias_0(void)
{
	const struct node_address hosts[] = { at("10.0.0.1", 1), at("::", 1), at("0.0.0.0", 1),
					      at("fd00::1", 1), at("fd00::2", 1) };

	CU_ASSERT_EQUAL(node_address_alias(&hosts[0]), 0x0a000001);
	CU_ASSERT_EQUAL(node_address_alias(&hosts[1]), 0);
	CU_ASSERT_EQUAL(node_address_alias(&hosts[2]), 0);
	CU_ASSERT_EQUAL(node_address_alias(&hosts[3]) >> 30, 2);
	CU_ASSERT_NOT_EQUAL(node_address_alias(&hosts[3]), node_address_alias(&hosts[4]));
}

static void a_network_has_hosts_of_its_own_family(void)
{
	struct network_list list = { 0 };

	network_list_add(&list, at("fd00:0:0:1f::5", 0), 61);
	network_list_add(&list, at("0.0.0.0", 0), 0);
	CU_ASSERT_TRUE(is(network_start(&list.items[0]), "[fd00:0:0:18::]:0"));
	CU_ASSERT_TRUE(network_list_has(&list, at("fd00:0:0:18::", 0)));
	CU_ASSERT_FALSE(network_list_has(&list, at("fd00:0:0:17::", 0)));
	CU_ASSERT_FALSE(network_list_has(&list, at("fd00:0:0:20::", 0)));
	CU_ASSERT_TRUE(network_list_has(&list, at("192.0.2.1", 0)));
	list.items[0] = (struct network){ at("::", 0), 0 };
	list.items[1] = (struct network){ at("10.0.0.1", 0), 32 };
	CU_ASSERT_TRUE(network_list_has(&list, at("2001:db8::1", 0)));
	CU_ASSERT_FALSE(network_list_has(&list, at("10.0.0.2", 0)));
}

static void a_map_names_nodes_of_ipv6(void)
{
	const struct node_address hosts[] = { at("fd00::1", 7700), at("fd00::2", 7800) };
	const struct wire_map_node nodes[] = { wire_map_node_at(&hosts[0], 1),
					       wire_map_node_at(&hosts[1], 2) };
	const uint16_t owners[] = { 1, 0, WIRE_MAP_NO_OWNER, 1 };
	const struct wire_map map = { owners, nodes, 4, 2 };
	struct wire_map_reply reply;
	struct wire_map_node node;
	uint8_t body[128];
	const size_t size = wire_map_reply_write(body, sizeof(body), &map, 0);

	CU_ASSERT_EQUAL(size, 8 + 2 * 20 + 4 * 2);
	CU_ASSERT_EQUAL(wire_get_u16(body + 6), 0x8002);
	CU_ASSERT_FALSE(wire_map_reply_read(body, size - 1, &reply));
	CU_ASSERT_FATAL(wire_map_reply_read(body, size, &reply));
	node = wire_map_reply_node(&reply, wire_map_reply_owner(&reply, 3));
	CU_ASSERT_TRUE(is(wire_map_node_address(&node, 3), "[fd00::2]:7801"));
	memcpy(body + 8, at("10.0.0.1", 0).ip, NODE_ADDRESS_IP_SIZE);
	CU_ASSERT_FALSE(wire_map_reply_read(body, size, &reply));
	CU_ASSERT_EQUAL(wire_map_reply_write(body, 8 + 22 + 21, &map, 0), 8 + 22);
}

static void an_owner_of_ipv6_follows_the_epoch(void)
{
	const struct node_address owner = at("fd00::2", 7701);
	uint8_t value[WIRE_OWNER_IPV6_SIZE];

	wire_owner_write(value, &owner, 5);
	CU_ASSERT_EQUAL(wire_get_u32(value), 0);
	CU_ASSERT_EQUAL(wire_get_u32(value + 8), 5);
	CU_ASSERT_TRUE(is(wire_owner_read(value, sizeof(value)), "[fd00::2]:7701"));
	CU_ASSERT_TRUE(is(wire_owner_read(value, sizeof(value) - 1), "[::]:0"));
}

static void a_cell_gives_no_mixture_of_two_addresses(void)
{
	struct address_cell cell = { 0 }, other;

	CU_ASSERT_TRUE(is(address_cell_read(&cell), "[::]:0"));
	address_cell_write(&cell, at("fd00::1", 1));
	address_cell_write(&other, at("fd01::2", 2));
	CU_ASSERT_TRUE(is(address_cell_read(&cell), "[fd00::1]:1"));
	cell.ip[0] = other.ip[0];
	CU_ASSERT_TRUE(is(address_cell_read(&cell), "[::]:0"));
	cell.ip[1] = other.ip[1];
	CU_ASSERT_TRUE(is(address_cell_read(&cell), "[::]:0"));
	address_cell_write(&cell, at("fd01::3", 2));
	cell.ip[1] = other.ip[1];
	CU_ASSERT_TRUE(is(address_cell_read(&cell), "[::]:0"));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_host_is_split_from_its_port),
		UNIT_TEST(each_address_has_one_text),
		UNIT_TEST(only_a_wildcard_has_the_alias_0),
		UNIT_TEST(a_network_has_hosts_of_its_own_family),
		UNIT_TEST(a_map_names_nodes_of_ipv6),
		UNIT_TEST(an_owner_of_ipv6_follows_the_epoch),
		UNIT_TEST(a_cell_gives_no_mixture_of_two_addresses),
		{ NULL, NULL },
	};

	return unit_run("wire_node_address", tests);
}
