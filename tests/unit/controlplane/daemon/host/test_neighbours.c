/* SPDX-License-Identifier: BSD-3-Clause */
/* Whom a founder asks for a cluster: hosts of the bus' network, and sockets of other nodes on this machine. */
#include "controlplane/daemon/host/neighbours.h"

#include <string.h>

#include "tests/unit/unit.h"

static FILE *text_file(const char *text)
{
	FILE *file = tmpfile();

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(text, file);
	CU_ASSERT_EQUAL(fseek(file, 0, SEEK_SET), 0);
	return file;
}

static bool is_at(const struct neighbours *neighbours, uint32_t index, const char *expected)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	return index < neighbours->count &&
	       strcmp(node_address_format(&neighbours->addresses[index], text), expected) == 0;
}

static void hosts_of_the_network_that_answered_are_taken(void)
{
	struct neighbours neighbours = { 0 };
	FILE *arp = text_file(
		"IP address       HW type     Flags       HW address            Mask     Device\n"
		"10.88.0.2        0x1         0x2         02:fc:00:00:00:05     *        control\n"
		"10.88.0.3        0x1         0x0         00:00:00:00:00:00     *        control\n"
		"10.77.0.2        0x1         0x2         02:fc:00:00:00:06     *        data\n"
		"10.88.0.9        0x1         0x6         02:fc:00:00:00:07     *        "
		"control\n");

	neighbours_read_arp(&neighbours, arp, 0x0a580001, 0xffffff00, 7800);
	CU_ASSERT_EQUAL(neighbours.count, 2);
	CU_ASSERT_TRUE(is_at(&neighbours, 0, "10.88.0.2:7800"));
	CU_ASSERT_TRUE(is_at(&neighbours, 1, "10.88.0.9:7800"));
	fclose(arp);
}

static void sockets_of_other_nodes_are_taken(void)
{
	static const uint64_t inodes[] = { 5001, 5003 };
	struct neighbours neighbours = { 0 };
	FILE *udp = text_file(
		"   sl  local_address rem_address   st tx_queue rx_queue tr tm->when "
		"retrnsmt   uid  "
		"timeout inode ref pointer drops\n"
		"  100: 0100007F:1ED2 00000000:0000 07 00000000:00000000 00:00000000 "
		"00000000     0 "
		"       0 5001 2 0000000000000000 0\n"
		"  101: 0100007F:0035 00000000:0000 07 00000000:00000000 00:00000000 "
		"00000000     0 "
		"       0 5002 2 0000000000000000 0\n"
		"  102: 00000000:1ED3 00000000:0000 07 00000000:00000000 00:00000000 "
		"00000000     0 "
		"       0 5003 2 0000000000000000 0\n"
		"  103: 000000FD000000000000000005000000:1ED4 0:0 07 0:0 0:0 0 0 0 5001 2\n");

	neighbours_read_udp(&neighbours, udp, inodes, 2, node_address_ipv4(0x7f000001, 0));
	CU_ASSERT_EQUAL(neighbours.count, 2);
	CU_ASSERT_TRUE(is_at(&neighbours, 0, "127.0.0.1:7890"));
	CU_ASSERT_TRUE(is_at(&neighbours, 1, "127.0.0.1:7891"));
	CU_ASSERT_EQUAL(fseek(udp, 0, SEEK_SET), 0);
	neighbours.count = 0;
	neighbours_read_udp(&neighbours, udp, inodes, 1,
			    node_address_of_ip(in6addr_loopback.s6_addr, 0));
	CU_ASSERT_EQUAL(neighbours.count, 1);
	CU_ASSERT_TRUE(is_at(&neighbours, 0, "[fd00::5]:7892"));
	fclose(udp);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(hosts_of_the_network_that_answered_are_taken),
		UNIT_TEST(sockets_of_other_nodes_are_taken),
		{ NULL, NULL },
	};

	return unit_run("neighbours", tests);
}
