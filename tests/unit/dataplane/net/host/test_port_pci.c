/* SPDX-License-Identifier: BSD-3-Clause */
/* PCI cards as /sys shows them, in trees that the tests build. */
#include "dataplane/net/host/port_pci.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

/* A machine with cards at 0000:01:00.0 and .1, both in IOMMU group 7 with the bridge above them. */
static const char machine[] =
	"set -e; cd \"$T\"; D=sys/bus/pci/devices; G=sys/kernel/iommu_groups/7\n"
	"mkdir -p $G/devices sys/module/vfio/parameters sys/drivers/vfio-pci sys/drivers/ixgbe "
	"sys/drivers/pcieport sys/drivers/mlx5_core sys/drivers/uio_pci_generic\n"
	"echo DMA >$G/type; echo N >sys/module/vfio/parameters/enable_unsafe_noiommu_mode\n"
	"card() { mkdir -p $D/$1; echo $2 >$D/$1/vendor; echo $3 >$D/$1/class; echo 1 "
	">$D/$1/numa_node\n"
	"	ln -s ../../../../kernel/iommu_groups/7 $D/$1/iommu_group; ln -s "
	"../../../../bus/pci/devices/$1 $G/devices/$1; }\n"
	"bound() { ln -sfn ../../../../drivers/$2 $D/$1/driver; }\n"
	"card 0000:00:01.0 0x8086 0x060400; bound 0000:00:01.0 pcieport\n"
	"card 0000:01:00.0 0x8086 0x020000; bound 0000:01:00.0 vfio-pci\n"
	"card 0000:01:00.1 0x8086 0x020000; bound 0000:01:00.1 vfio-pci\n";

static char tree[] = "/tmp/godwit-pci-XXXXXX";

static void shell(const char *commands)
{
	CU_ASSERT_EQUAL_FATAL(system(commands), 0);
}

/* The machine after 'changes', and what is read of its first card. */
static struct port_pci card_after(const char *changes)
{
	char commands[4096];
	struct port_pci pci;

	strcpy(tree + strlen(tree) - 6, "XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(tree));
	setenv("T", tree, 1);
	snprintf(commands, sizeof(commands), "%s%s\n", machine, changes);
	shell(commands);
	CU_ASSERT_TRUE(port_pci_read(&pci, tree, "0000:01:00.0"));
	CU_ASSERT_FALSE(port_pci_read(&(struct port_pci){ 0 }, tree, "0000:09:00.0"));
	shell("rm -r \"$T\"");
	return pci;
}

static void a_card_of_vfio_is_read(void)
{
	const struct port_pci pci = card_after("");

	CU_ASSERT_EQUAL(pci.owner, PORT_PCI_VFIO);
	CU_ASSERT_STRING_EQUAL(pci.driver, "vfio-pci");
	CU_ASSERT_STRING_EQUAL(pci.group, "7");
	CU_ASSERT_STRING_EQUAL(pci.sibling, "");
	CU_ASSERT_EQUAL(pci.numa_node, 1);
	CU_ASSERT_FALSE(port_pci_needs_physical(&pci));
}

static void a_sibling_at_the_kernel_is_named(void)
{
	const struct port_pci pci = card_after("bound 0000:01:00.1 ixgbe");

	CU_ASSERT_STRING_EQUAL(pci.sibling, "0000:01:00.1");
	CU_ASSERT_STRING_EQUAL(pci.sibling_driver, "ixgbe");
	CU_ASSERT_STRING_EQUAL(card_after("rm $D/0000:01:00.1/driver").sibling, "");
}

static void physical_addresses_are_for_what_no_iommu_translates(void)
{
	static const struct {
		const char *changes;
		enum port_pci_owner owner;
		bool is_physical;
	} cases[] = {
		{ "bound 0000:01:00.0 uio_pci_generic", PORT_PCI_UIO, true },
		{ "echo Y >sys/module/vfio/parameters/enable_unsafe_noiommu_mode", PORT_PCI_VFIO,
		  true },
		{ "echo 0x1af4 >$D/0000:01:00.0/vendor", PORT_PCI_VFIO, true },
		{ "bound 0000:01:00.0 mlx5_core", PORT_PCI_SHARED, false },
		{ "bound 0000:01:00.0 ixgbe", PORT_PCI_KERNEL, false },
		{ "rm $D/0000:01:00.0/driver", PORT_PCI_KERNEL, false },
		{ "rm -r sys/module", PORT_PCI_VFIO, false },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct port_pci pci = card_after(cases[i].changes);

		pci.sees_physical = true;
		CU_ASSERT_EQUAL(pci.owner, cases[i].owner);
		CU_ASSERT_EQUAL(port_pci_needs_physical(&pci), cases[i].is_physical);
	}
}

/* Without the privilege the EAL would not even start with them. */
static void virtio_does_without_physical_addresses_that_nobody_sees(void)
{
	struct port_pci pci = card_after("echo 0x1af4 >$D/0000:01:00.0/vendor");

	pci.sees_physical = false;
	CU_ASSERT_FALSE(port_pci_needs_physical(&pci));
}

static void a_group_without_an_iommu_is_told_from_a_real_one(void)
{
	CU_ASSERT_FALSE(card_after("").is_group_unsafe);
	CU_ASSERT_TRUE(card_after("echo vfio-noiommu >$G/name").is_group_unsafe);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_card_of_vfio_is_read),
		UNIT_TEST(a_sibling_at_the_kernel_is_named),
		UNIT_TEST(physical_addresses_are_for_what_no_iommu_translates),
		UNIT_TEST(virtio_does_without_physical_addresses_that_nobody_sees),
		UNIT_TEST(a_group_without_an_iommu_is_told_from_a_real_one),
		{ NULL, NULL },
	};

	return unit_run("port_pci", tests);
}
