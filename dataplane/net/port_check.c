/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks what each kind of port needs of the machine, and tells the operator what to change. */
#include "dataplane/net/port_check.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <net/if.h>
#include <rte_kvargs.h>
#include <rte_version.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/net/socket/net_xdp_socket.h"
#include "dataplane/net/host/port_host.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_pci.h"

/* ---- tap ---- */

/* Explains why /dev/net/tun cannot be opened. A container has the host's kernel, but only the
 * device files it is given.
 */
static int no_tun_device(const struct failure *failure, int result)
{
	if (result == -ENOENT && port_kernel_has_tun())
		return failure_set(
			failure, result,
			"/dev/net/tun is missing here, though the kernel has it: give it "
			"to the container (docker run --device /dev/net/tun --cap-add "
			"NET_ADMIN)");
	if (result == -ENOENT || result == -ENODEV || result == -ENXIO)
		return failure_set(failure, result,
				   "the kernel has no tap interfaces yet: load them with 'modprobe "
				   "tun' on the host%s",
				   result == -ENOENT
					   ? "; a container needs --device /dev/net/tun as "
					     "well"
					   : "");
	return failure_set(failure, result,
			   "cannot open /dev/net/tun (%s): run as root, and give the device to the "
			   "container if this is one (docker run --device /dev/net/tun)",
			   strerror(-result));
}

static int check_tap(const struct port_options *options, const struct failure *failure)
{
	const char *name = options->device;
	bool is_open;
	int result;

	if (strlen(name) >= IF_NAMESIZE)
		return failure_set(failure, -EINVAL,
				   "interface name '%s' is too long: 15 characters at most", name);
	if (strpbrk(name, "%/: "))
		return failure_set(
			failure, -EINVAL,
			"interface name '%s' has a '%%', '/', ':' or blank: choose another", name);
	if (port_kernel_index(name) > 0)
		return failure_set(failure, -EEXIST,
				   "interface %s exists already: remove it (ip link delete %s) or "
				   "choose another name; a second node on this host also needs its "
				   "own data.address and admin.listen",
				   name, name);
	result = port_kernel_check_tap(&is_open);
	if (result < 0 && !is_open)
		return no_tun_device(failure, result);
	if (result == -ENOTTY)
		return failure_set(
			failure, result,
			"/dev/net/tun is not the device: remove it, and make it with 'mknod "
			"/dev/net/tun c 10 200'");
	if (result < 0)
		return failure_set(failure, result,
				   "cannot create a tap interface (%s): run as root or with "
				   "CAP_NET_ADMIN (docker run --cap-add NET_ADMIN); any user can "
				   "set data.port.kind=socket with an address of this host, such "
				   "as data.address=127.0.0.1/8",
				   strerror(-result));
	return 0;
}

/* ---- af_packet, af_xdp ---- */

static int check_packet_socket(const struct port_options *options, const struct failure *failure)
{
	int result = port_kernel_check_socket(AF_PACKET);

	if (result == -EAFNOSUPPORT)
		return failure_set(failure, result,
				   "the kernel has no packet sockets: load them with 'modprobe "
				   "af_packet' on the host");
	if (result < 0)
		return failure_set(failure, result,
				   "cannot open a packet socket (%s): run as root or with "
				   "CAP_NET_RAW and CAP_NET_ADMIN (docker run --cap-add NET_RAW "
				   "--cap-add NET_ADMIN)",
				   strerror(-result));
	if (port_kernel_index(options->device) == 0)
		return failure_set(failure, -ENODEV,
				   "no network interface '%s': 'ip link' lists all interfaces",
				   options->device);
	return 0;
}

static int check_xdp_socket(const struct port_options *options, const struct failure *failure)
{
	int result;

	if (port_kernel_check_socket(AF_PACKET) == -EPERM)
		return failure_set(failure, -EPERM, XDP_CAPABILITIES_ADVICE);
	result = check_packet_socket(options, failure);
	if (result < 0)
		return result;
	result = port_kernel_check_socket(AF_XDP);
	if (result < 0)
		return failure_set(failure, result,
				   "cannot open an AF_XDP socket (%s): data.port.kind=af_packet "
				   "works on the same interface",
				   strerror(-result));
	return 0;
}

/* ---- the host's own traffic ---- */

/* Refuses a device that carries the host's default route, because DPDK would take all its traffic.
 */
static int check_host_route(const char *device, const struct failure *failure)
{
	char interface[IF_NAMESIZE];
	int result = port_host_route_by(device, interface);

	if (result < 0)
		return failure_set(failure, result,
				   "cannot find out whether this host's default route leaves by %s "
				   "(%s): nothing is taken from it",
				   device, strerror(-result));
	if (result > 0)
		return failure_set(
			failure, -EBUSY,
			"this host's default route leaves by %s (interface %s): the node "
			"would take all its traffic, and cut the host off; use another "
			"card, or a virtual function of this one, or share the interface: set "
			"data.port.kind=af_xdp with the host's address as data.address",
			device, interface);
	return 0;
}

/* Refuses a physical card that carries the host's default route. A virtual interface is taken for a
 * container's, which the node may have to itself.
 */
static int check_xdp_host(const struct port_options *options, const struct failure *failure)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "/sys/class/net/%s/device", options->device);
	return access(path, F_OK) == 0 ? check_host_route(options->device, failure) : 0;
}

static int check_xdp(const struct port_options *options, const struct failure *failure)
{
	int result = check_xdp_socket(options, failure);

	return result < 0 ? result : check_xdp_host(options, failure);
}

static int check_bypass(const struct port_options *options, const struct failure *failure)
{
	const char *name = options->device;
	int result, mtu_max;

	if (!name[0] ||
	    (int)port_kernel_interface_of(port_options_address(options)) != port_kernel_index(name))
		return failure_set(failure, -EADDRNOTAVAIL,
				   "af_xdp finds no interface to share with this host: set "
				   "data.address to an address that 'ip address' lists%s%s",
				   name[0] ? " for " : "", name);
	result = check_xdp_socket(options, failure);
	if (result < 0)
		return result;
	if (!port_kernel_is_ethernet(name))
		return failure_set(
			failure, -ENOTSUP,
			"af_xdp needs an Ethernet interface, and %s is none: set another "
			"data.address, or data.port.kind=socket",
			name);
	mtu_max = RTE_MIN(port_kernel_mtu(name), (int)XDP_SOCKET_MTU_MAX);
	if (options->mtu > mtu_max)
		return failure_set(
			failure, -EINVAL,
			"af_xdp on %s takes an MTU of %d at most, not %u: lower data.mtu, "
			"or leave it out",
			name, mtu_max, options->mtu);
	return 0;
}

/* ---- pci ---- */

/* Returns 0 if the file of the device's IOMMU group can be opened, or else -errno. vfio-pci gives
 * that file to one process at a time.
 */
static int check_group(const char *address, const struct port_pci *pci,
		       const struct failure *failure)
{
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "/dev/vfio/%s%s", pci->is_group_unsafe ? "noiommu-" : "",
		 pci->group);
	fd = open(path, O_RDWR | O_CLOEXEC);
	if (fd >= 0) {
		close(fd);
		return 0;
	}
	if (errno == EBUSY)
		return failure_set(failure, -EBUSY,
				   "another process uses PCI device %s: stop it first ('fuser %s' "
				   "tells which)",
				   address, path);
	return failure_set(
		failure, -errno,
		"PCI device %s is bound to vfio-pci, but %s cannot be opened here (%s): run as "
		"root, and give it to the container if this is one (docker run --device /dev/vfio)",
		address, path, strerror(errno));
}

static int check_vfio(const char *address, const struct port_pci *pci,
		      const struct failure *failure)
{
	if (eaccess("/dev/vfio/vfio", R_OK | W_OK) != 0)
		return failure_set(
			failure, -errno,
			"PCI device %s is bound to vfio-pci, but /dev/vfio/vfio cannot be opened "
			"here (%s): run as root, and give it to the container if this is one "
			"(docker run --device /dev/vfio)",
			address, strerror(errno));
	if (pci->sibling[0])
		return failure_set(
			failure, -EBUSY,
			"PCI device %s shares its IOMMU group with %s, which the kernel "
			"uses (driver %s): bind that one to vfio-pci as well, or put the "
			"card into another slot",
			address, pci->sibling, pci->sibling_driver);
	return check_group(address, pci, failure);
}

/* Returns whether data.port.args gives 'key' a number other than 0. The last one counts. */
static bool has_argument_on(const struct port_options *options, const char *key)
{
	struct rte_kvargs *arguments = rte_kvargs_parse(options->device_args, nullptr);
	bool is_on = false;

	for (unsigned i = 0; arguments && i < arguments->count; i++) {
		const struct rte_kvargs_pair *pair = &arguments->pairs[i];

		if (pair->value && strcmp(pair->key, key) == 0)
			is_on = strtol(pair->value, nullptr, 0) != 0;
	}
	rte_kvargs_free(arguments);
	return is_on;
}

/* Refuses an Amazon ENA card on uio_pci_generic, which gives it no interrupts, unless its driver is
 * told to poll.
 */
static int check_uio(const struct port_options *options, const struct port_pci *pci,
		     const struct failure *failure)
{
	const bool can_poll = RTE_VERSION >= RTE_VERSION_NUM(24, 3, 0, 0);

	if (!pci->is_ena || !pci->lacks_interrupts ||
	    (can_poll && has_argument_on(options, "control_path_poll_interval")))
		return 0;
	return failure_set(failure, -ENOTSUP,
			   "%s is an Amazon ENA, which gets no interrupts from uio_pci_generic: it "
			   "needs %sdata.port.args=control_path_poll_interval=1000. Or run "
			   "'godwit-setup unbind %s', and set data.port.kind=af_xdp",
			   options->device, can_poll ? "" : "a newer DPDK (Debian 13) and ",
			   options->device);
}

static int check_pci(const struct port_options *options, const struct failure *failure)
{
	const char *address = options->device;
	struct port_pci pci;

	if (has_argument_on(options, "mprq_en"))
		return failure_set(
			failure, -EINVAL,
			"with mprq_en, the card puts several packets into one buffer, and "
			"the node's replies would overwrite them: remove it from "
			"data.port.args");
	if (!port_pci_read(&pci, "", address))
		return failure_set(failure, -ENODEV,
				   "no PCI device %s: 'dpdk-devbind.py --status' lists all "
				   "devices, such as 0000:01:00.0",
				   address);
	if (pci.is_under_netvsc)
		return failure_set(failure, -ENOTSUP,
				   "%s is a virtual function of Azure or Hyper-V, which gets only "
				   "part of the traffic and can be taken away at any time: set "
				   "data.port.kind=af_xdp and data.port.xdp=generic, and leave "
				   "data.port.device out",
				   address);
	switch (pci.owner) {
	case PORT_PCI_VFIO:
		return check_vfio(address, &pci, failure);
	case PORT_PCI_UIO:
		return check_uio(options, &pci, failure);
	case PORT_PCI_SHARED:
		return check_host_route(address, failure);
	case PORT_PCI_KERNEL:
		break;
	}
	return failure_set(failure, -EBUSY,
			   "PCI device %s is bound to '%s': bind it to vfio-pci with "
			   "'scripts/godwit-setup bind %s'",
			   address, pci.driver[0] ? pci.driver : "no driver", address);
}

int port_check(const struct port_options *options, const struct failure *failure)
{
	static int (*const checks[])(const struct port_options *, const struct failure *) = {
		[PORT_TAP] = check_tap,
		[PORT_AF_PACKET] = check_packet_socket,
		[PORT_AF_XDP] = check_xdp,
		/* A memif socket is checked when it is created, because a killed server's file must
		 * be removed first.
		 */
		[PORT_MEMIF] = NULL,
		[PORT_PCI] = check_pci,
		/* UDP sockets need no check, because bind() reports what is wrong. */
		[PORT_SOCKET] = NULL,
	};

	if (port_pci_is_vhost(options))
		return 0;
	if (options->bypass)
		return check_bypass(options, failure);
	return checks[options->kind] ? checks[options->kind](options, failure) : 0;
}
