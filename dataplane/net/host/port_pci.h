/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out which driver has a PCI network card, and what keeps DPDK from using it. It changes
 * nothing and works without DPDK. Any thread may call it.
 */
#ifndef DATAPLANE_NET_PORT_PCI_H
#define DATAPLANE_NET_PORT_PCI_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/host/port_options.h"

enum port_pci_owner {
	/* The card is handed over by vfio-pci. */
	PORT_PCI_VFIO,
	/* The card is handed over by uio_pci_generic or igb_uio, without an IOMMU. */
	PORT_PCI_UIO,
	/* The kernel's driver and DPDK's work side by side (mlx4, mlx5). */
	PORT_PCI_SHARED,
	/* The card has an ordinary kernel driver, or none. */
	PORT_PCI_KERNEL,
};

struct port_pci {
	/* This names the kernel's driver, and is empty without one. */
	char driver[32];
	enum port_pci_owner owner;
	bool is_virtio;
	/* The card is an Amazon ENA. */
	bool is_ena;
	/* The card's driver gives it no interrupts: uio_pci_generic has only the legacy one, which
	 * virtual functions lack.
	 */
	bool lacks_interrupts;
	/* The card is a virtual function behind the synthetic interface of Azure or Hyper-V. */
	bool is_under_netvsc;
	/* vfio's no-IOMMU mode is enabled. DPDK then assumes it for all devices. */
	bool has_no_iommu;
	/* This card's vfio group runs without an IOMMU. */
	bool is_group_unsafe;
	/* This process can find out physical addresses: it has CAP_SYS_ADMIN. */
	bool sees_physical;
	/* This is the card's NUMA node, or -1 if the kernel does not tell. */
	int numa_node;
	/* This names the IOMMU group, and is empty without one. */
	char group[16];
	/* This names another device of the IOMMU group that the kernel holds, or is empty. DPDK
	 * cannot use the card while there is one.
	 */
	char sibling[16];
	char sibling_driver[32];
};

/* Fills 'pci' with what /sys says of the device at 'address'. 'root' is a prefix for that path,
 * usually "". Returns false if there is no such device.
 */
bool port_pci_read(struct port_pci *pci, const char *root, const char *address);

/* Returns whether DPDK must give the card physical addresses, which the EAL has to know before it
 * starts.
 *
 * That is so where no IOMMU translates. A virtio card may also go past the IOMMU that is there
 * (QEMU's without iommu_platform=on): physical addresses are right for it either way, if this
 * process can find them out.
 */
bool port_pci_needs_physical(const struct port_pci *pci);

/* Returns whether a pci port is one end of a vhost-user socket instead of a card, as in tests and
 * benchmarks. Its device is then a path, and the server's end uses DPDK's virtio driver.
 */
static inline bool port_pci_is_vhost(const struct port_options *options)
{
	return options->kind == PORT_PCI && options->device[0] == '/';
}

#endif
