/* SPDX-License-Identifier: BSD-3-Clause */
/* Default routes in a network of the test's own. */
#include "dataplane/net/host/port_host.h"

#include <stdbool.h>
#include <sys/mount.h>

#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

/* Gives the test a network and a /sys of its own, or skips it and returns false. */
static bool enter_empty_network(void)
{
	if (!unit_enter_network_with_sysfs()) {
		unit_skip("cannot make a network namespace and mount its /sys");
		return false;
	}
	if (!unit_shell("ip link add card type veth peer name far\n"
			"ip link add link card name upper type macvlan\n"
			"for name in card far upper; do ip link set $name up; done")) {
		unit_skip("cannot make a veth and a macvlan with ip");
		return false;
	}
	return true;
}

static void expect(const char *device, const char *interface)
{
	char found[IF_NAMESIZE] = "";

	CU_ASSERT_EQUAL(port_host_route_by(device, found), interface != NULL);
	CU_ASSERT_STRING_EQUAL(found, interface ? interface : "");
}

static void shell(const char *command)
{
	CU_ASSERT_TRUE(unit_shell(command));
}

static void a_default_route_is_found_wherever_it_is(void)
{
	if (!enter_empty_network())
		return;
	shell("ip address add 10.9.0.1/24 dev card && ip address add 10.9.1.1/24 dev upper");
	expect("card", NULL);
	shell("ip route add default via 10.9.0.2 dev card");
	expect("card", "card");
	expect("far", NULL);
	expect("0000:01:00.0", NULL);
	/* in another table, and by what stands on the card */
	shell("ip route del default && ip route add default via 10.9.1.2 dev upper table 99");
	expect("card", "upper");
	expect("upper", "upper");
	shell("ip route flush table 99 && ip route add default nexthop via 10.9.0.2 dev card "
	      "nexthop via 10.9.1.2 dev upper");
	expect("card", "card");
	/* routes that lead nowhere take nothing */
	shell("ip route del default && ip route add unreachable default");
	expect("card", NULL);
}

static void a_default_route_of_ipv6_is_found(void)
{
	if (unit_skip_without_ipv6() || !enter_empty_network())
		return;
	shell("ip -6 route add default dev card");
	expect("card", "card");
}

static void addresses_of_the_host_are_found_likewise(void)
{
	char found[IF_NAMESIZE] = "";

	if (!enter_empty_network())
		return;
	CU_ASSERT_FALSE(port_host_address_by("card", found));
	shell("ip address add 10.9.1.1/24 dev upper");
	CU_ASSERT_TRUE(port_host_address_by("card", found));
	CU_ASSERT_STRING_EQUAL(found, "upper");
	CU_ASSERT_FALSE(port_host_address_by("far", found));
	CU_ASSERT_FALSE(port_host_address_by("0000:01:00.0", found));
}

/* An unknown state is no free one. */
static void what_cannot_be_read_is_an_error(void)
{
	char found[IF_NAMESIZE];

	if (!enter_empty_network())
		return;
	shell("ip address add 10.9.0.1/24 dev card && ip route add default via 10.9.0.2 dev card");
	CU_ASSERT_EQUAL_FATAL(mount("none", "/sys", "tmpfs", 0, NULL), 0);
	CU_ASSERT_TRUE(port_host_route_by("far", found) < 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_default_route_is_found_wherever_it_is),
		UNIT_TEST(a_default_route_of_ipv6_is_found),
		UNIT_TEST(addresses_of_the_host_are_found_likewise),
		UNIT_TEST(what_cannot_be_read_is_an_error),
		{ NULL, NULL },
	};

	return unit_run("port_host", tests);
}
