/* SPDX-License-Identifier: BSD-3-Clause */
/* Default routes in a network of the test's own. */
#include "dataplane/net/host/port_host.h"

#include <sched.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "tests/unit/unit.h"

/* Leaves the machine's network for an empty one, and /sys for that one's. */
static bool enter_empty_network(void)
{
	return unshare(CLONE_NEWNET | CLONE_NEWNS) == 0 &&
	       mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
	       mount("sysfs", "/sys", "sysfs", 0, NULL) == 0 &&
	       system("ip link add card type veth peer name far && ip link set card up && "
		      "ip link set far up && ip link add link card name upper type macvlan && "
		      "ip link set upper up 2>/dev/null") == 0;
}

static void expect(const char *device, const char *interface)
{
	char found[IF_NAMESIZE] = "";

	CU_ASSERT_EQUAL(port_host_route_by(device, found), interface != NULL);
	CU_ASSERT_STRING_EQUAL(found, interface ? interface : "");
}

static void shell(const char *command)
{
	CU_ASSERT_EQUAL(system(command), 0);
}

static void a_default_route_is_found_wherever_it_is(void)
{
	if (!enter_empty_network()) {
		unit_skip("needs root, for a network namespace");
		return;
	}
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
	if (access("/proc/net/if_inet6", F_OK) == 0) {
		shell("ip -6 route add default dev card");
		expect("card", "card");
	}
}

static void addresses_of_the_host_are_found_likewise(void)
{
	char found[IF_NAMESIZE] = "";

	if (geteuid() != 0) {
		unit_skip("needs root, for a network namespace");
		return;
	}
	shell("ip address flush dev card && ip address flush dev upper");
	CU_ASSERT_FALSE(port_host_address_by("card", found));
	shell("ip address add 10.9.1.1/24 dev upper");
	CU_ASSERT_TRUE(port_host_address_by("card", found));
	CU_ASSERT_STRING_EQUAL(found, "upper");
	CU_ASSERT_FALSE(port_host_address_by("far", found));
	CU_ASSERT_FALSE(port_host_address_by("0000:01:00.0", found));
	shell("ip address add 10.9.0.1/24 dev card");
}

/* An unknown state is no free one. */
static void what_cannot_be_read_is_an_error(void)
{
	char found[IF_NAMESIZE];

	if (geteuid() != 0 || umount2("/sys", MNT_DETACH) != 0 ||
	    mount("none", "/sys", "tmpfs", 0, NULL) != 0) {
		unit_skip("needs root, to hide /sys");
		return;
	}
	shell("ip route replace default via 10.9.0.2 dev card");
	CU_ASSERT_TRUE(port_host_route_by("far", found) < 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_default_route_is_found_wherever_it_is),
		UNIT_TEST(addresses_of_the_host_are_found_likewise),
		UNIT_TEST(what_cannot_be_read_is_an_error),
		{ NULL, NULL },
	};

	return unit_run("port_host", tests);
}
