/* SPDX-License-Identifier: BSD-3-Clause */
/* A PCI network card as the kernel shows it: who drives it, and what stands in the way of DPDK. Works without DPDK. */
#ifndef DATAPLANE_NET_PORT_PCI_H
#define DATAPLANE_NET_PORT_PCI_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/net/port_options.h"

enum port_pci_owner {
	PORT_PCI_VFIO,   /* handed over by vfio-pci */
	PORT_PCI_UIO,    /* handed over by uio_pci_generic or igb_uio, without an IOMMU */
	PORT_PCI_SHARED, /* the kernel's driver and DPDK's work side by side (mlx4, mlx5) */
	PORT_PCI_KERNEL, /* the kernel's alone, or nobody's */
};

struct port_pci {
	char driver[32]; /* of the kernel; "" = none */
	enum port_pci_owner owner;
	bool is_virtio;
	bool is_ena;          /* Amazon's */
	bool is_under_netvsc; /* a virtual function behind the synthetic interface of Azure or Hyper-V */
	bool has_no_iommu;    /* vfio may run without one: DPDK goes by that for all devices */
	bool is_group_unsafe; /* and does for this one */
	bool sees_physical; /* this process can find out physical addresses: it has CAP_SYS_ADMIN */
	int numa_node;      /* -1 = not told */
	char group[16];     /* of the IOMMU; "" = none */
	/* Another device of that group that the kernel holds: DPDK gets none of them then. "" = none. */
	char sibling[16];
	char sibling_driver[32];
};

/* Reads /sys below 'root' ("" = the real one). False when there is no such device. */
bool port_pci_read(struct port_pci *pci, const char *root, const char *address);

/* Whether DPDK must give the card physical addresses, which the EAL has to know before it starts.
 *
 * That is so where no IOMMU translates. A virtio card may also go past the IOMMU that is there (QEMU's without iommu_platform=on): physical
 * addresses are right for it either way, if this process can find them out.
 */
bool port_pci_needs_physical(const struct port_pci *pci);

/* A pci port whose device is a path has no card, and is for tests and benchmarks. It is one end of
 * a vhost-user socket. DPDK's virtio driver serves the server's end, and the other end is its host.
 */
static inline bool port_pci_is_vhost(const struct port_options *options)
{
	return options->kind == PORT_PCI && options->device[0] == '/';
}

#endif
