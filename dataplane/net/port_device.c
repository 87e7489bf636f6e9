/* SPDX-License-Identifier: BSD-3-Clause */
/* Device names and arguments by kind. */
#include "dataplane/net/port_device.h"

#include <errno.h>
#include <limits.h>
#include <rte_eal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "dataplane/net/port_check.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_lower.h"
#include "dataplane/net/host/port_pci.h"
#include "dataplane/net/socket/port_xdp.h"

/* Where a description is built, and where it complains. */
struct describe {
	struct port_device *device;
	const struct port_options *options;
	const struct port_needs *needs;
	const struct failure *failure;
};

__attribute__((format(printf, 2, 3))) static void set_args(const struct describe *d,
							   const char *format, ...)
{
	char *at = d->device->args;
	va_list args;
	int n;

	va_start(args, format);
	n = vsnprintf(at, sizeof(d->device->args), format, args);
	va_end(args);
	if (d->options->device_args[0] != '\0' && n >= 0 && (size_t)n < sizeof(d->device->args))
		snprintf(at + n, sizeof(d->device->args) - (size_t)n, ",%s",
			 d->options->device_args);
}

static void set_name(const struct describe *d, const char *driver)
{
	d->device->bus = "vdev";
	snprintf(d->device->name, sizeof(d->device->name), "%s_%s", driver, d->needs->name);
}

/* DPDK 22.11 copies the descriptors of a tap's queues, both ways, into a message with room for 8, and
 * does not count them.
 */
#define TAP_QUEUES_MAX (RTE_MP_MAX_FD_NUM / 2)

static int describe_tap(const struct describe *d)
{
	d->device->queues_max = TAP_QUEUES_MAX;
	set_name(d, "net_tap");
	set_args(d, "iface=%s", d->options->device);
	return 0;
}

/* What af_packet and af_xdp have in common. */
static void describe_interface(const struct describe *d)
{
	int mtu = port_kernel_mtu(d->options->device);

	d->device->mtu = (uint16_t)(mtu < 0 ? 0 : RTE_MIN((unsigned)mtu, PORT_MTU_MAX));
	d->device->has_mac = true;
	d->device->rx_partial_checksums = true;
}

static int describe_af_packet(const struct describe *d)
{
	describe_interface(d);
	return 0;
}

/* What a queue that is not taken receives would go to the kernel. Workers without a queue are handed
 * their packets.
 */
static int describe_af_xdp(const struct describe *d)
{
	const char *name = d->options->device;
	struct port_kernel_queues queues = port_kernel_queues(name);
	uint32_t taken = queues.combined == 0 ? 1 : RTE_MIN(queues.combined, d->needs->queues);

	describe_interface(d);
	if (queues.combined + queues.receive > taken)
		return failure_set(d->failure, -EINVAL,
				   "interface %s receives on %u queues, of which %u would be "
				   "served: run 'ethtool -L %s %s %u'",
				   name, queues.combined + queues.receive, taken, name,
				   queues.combined == 0 ? "tx 1 rx" : "combined", taken);
	/* DPDK's driver takes only one queue of an interface that reports no channels. */
	if (port_lower_queues(name).receive > taken)
		RTE_LOG(WARNING, USER2,
			"only the first queue of the cards below %s is served: leave each of them "
			"one with 'ethtool -L', or set data.port.xdp=generic\n",
			name);
	port_xdp_catch_log();
	set_name(d, "net_af_xdp");
	set_args(d, "iface=%s,start_queue=0,queue_count=%u", name, taken);
	return 0;
}

/* Removes a socket file nobody listens on, as a killed server leaves it; refuses one in use. Asks with
 * a socket of another type: a live server shows as EPROTOTYPE and sees no connection. One that came
 * and went at once would make DPDK's memif panic in that server (its interrupt thread waits on a
 * descriptor closed meanwhile).
 */
static int clear_socket(const struct describe *d, const struct sockaddr_un *address)
{
	struct stat stat;
	int result = 0;
	int fd;

	if (lstat(address->sun_path, &stat) < 0)
		return 0;
	if (!S_ISSOCK(stat.st_mode))
		return failure_set(d->failure, -EEXIST,
				   "%s exists and is not a socket: choose another path",
				   address->sun_path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return failure_set(d->failure, -errno, "cannot open a socket: %s", strerror(errno));
	/* EAGAIN: a server that does not accept, and has its queue full */
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) == 0 ||
	    errno == EPROTOTYPE || errno == EAGAIN)
		result = failure_set(
			d->failure, -EADDRINUSE,
			"another process serves memif on %s: stop it or choose another path",
			address->sun_path);
	else if (errno == ECONNREFUSED && unlink(address->sun_path) < 0)
		result = failure_set(d->failure, -errno, "cannot remove the stale socket %s: %s",
				     address->sun_path, strerror(errno));
	close(fd);
	return result;
}

/* Whether the server will be able to create its socket, by doing so: DPDK would only say "invalid
 * argument".
 */
static int try_socket(const struct describe *d, const struct sockaddr_un *address)
{
	int result = 0;
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return failure_set(d->failure, -errno, "cannot open a socket: %s", strerror(errno));
	if (bind(fd, (const struct sockaddr *)address, sizeof(*address)) == 0)
		unlink(address->sun_path);
	else if (errno == ENOENT || errno == ENOTDIR)
		result = failure_set(d->failure, -errno,
				     "cannot create memif socket %s: there is no such directory; "
				     "create it or choose another path",
				     address->sun_path);
	else
		result = failure_set(d->failure, -errno,
				     "cannot create memif socket %s (%s): choose a path in a "
				     "directory this user may write to",
				     address->sun_path, strerror(errno));
	close(fd);
	return result;
}

/* The exponent of the largest power of two that is no more than 'size'. */
static unsigned log2_floor(unsigned size)
{
	return 31u - (unsigned)__builtin_clz(size);
}

static int describe_memif(const struct describe *d)
{
	const char *path = d->options->device;
	unsigned ring = d->options->ring_size ? d->options->ring_size : PORT_RING_SIZE_DEFAULT;
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int result;

	if (strlen(path) >= sizeof(address.sun_path))
		return failure_set(d->failure, -ENAMETOOLONG,
				   "memif socket path '%s' is too long: %zu characters at most",
				   path, sizeof(address.sun_path) - 1);
	memcpy(address.sun_path, path, strlen(path) + 1);
	if (d->options->memif_server) {
		result = clear_socket(d, &address);
		if (result == 0)
			result = try_socket(d, &address);
		if (result < 0)
			return result;
	}
	set_name(d, "net_memif");
	d->device->is_per_queue = true;
	set_args(d, "role=%s,socket=%s,socket-abstract=no,rsize=%u",
		 d->options->memif_server ? "server" : "client", path, log2_floor(ring));
	return 0;
}

static int describe_vhost(const struct describe *d)
{
	const struct port_options *o = d->options;

	d->device->has_mac = true;
	set_name(d, o->memif_server ? "net_virtio_user" : "net_vhost");
	if (o->memif_server)
		set_args(d, "path=%s,server=1,queues=%u,queue_size=%u", o->device, d->needs->queues,
			 o->ring_size ? o->ring_size : PORT_RING_SIZE_DEFAULT);
	else
		set_args(d, "iface=%s,client=1,queues=%u", o->device, d->needs->queues);
	return 0;
}

static int describe_pci(const struct describe *d)
{
	struct port_pci pci;

	if (port_pci_is_vhost(d->options))
		return describe_vhost(d);
	/* An ENA has passed port_check() only if its driver polls. Other drivers may poll by
	 * themselves, as iavf does for some hosts, so they get their chance.
	 */
	port_pci_read(&pci, "", d->options->device);
	d->device->lacks_interrupts = pci.lacks_interrupts && !pci.is_ena;
	if (d->device->lacks_interrupts)
		RTE_LOG(WARNING, USER2,
			"the driver of %s may miss a reset; " PORT_DEVICE_INTERRUPTS_ADVICE "\n",
			d->options->device);
	d->device->bus = "pci";
	d->device->has_mac = true;
	snprintf(d->device->name, sizeof(d->device->name), "%s", d->options->device);
	snprintf(d->device->args, sizeof(d->device->args), "%s", d->options->device_args);
	return 0;
}

static int describe_nothing(const struct describe *d)
{
	(void)d;
	return 0;
}

int port_device_describe(struct port_device *device, const struct port_options *options,
			 const struct port_needs *needs, const struct failure *failure)
{
	static int (*const describe_kind[])(const struct describe *) = {
		[PORT_TAP] = describe_tap,       [PORT_AF_PACKET] = describe_af_packet,
		[PORT_AF_XDP] = describe_af_xdp, [PORT_MEMIF] = describe_memif,
		[PORT_PCI] = describe_pci,       [PORT_SOCKET] = describe_nothing,
	};
	struct describe describe = { device, options, needs, failure };
	int result = port_check(options, failure);

	memset(device, 0, sizeof(*device));
	return result < 0 ? result : describe_kind[options->kind](&describe);
}
