/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives each worker some AF_XDP sockets beside its UDP socket, and chooses between them. */
#include "dataplane/net/socket/port_bypass.h"

#include <errno.h>
#include <rte_cycles.h>
#include <rte_malloc.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "dataplane/net/socket/net_xdp_filter.h"
#include "dataplane/net/socket/net_xdp_socket.h"
#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_lower.h"
#include "dataplane/net/port_opening.h"
#include "dataplane/net/socket/port_xdp.h"
#include "storage/base/counter.h"

/* Reading a UDP socket is a system call. After this many reads in vain, a worker reads it only once
 * in KERNEL_PAUSE_US.
 */
#define KERNEL_EMPTY_READS 64u
#define KERNEL_PAUSE_US 100u
/* The kernel frees the queues of a process some time after its end, so a node that restarts waits
 * for them.
 */
#define BUSY_WAIT_S 10u
#define BUSY_PAUSE_US 20000u

struct bypass_worker {
	_Alignas(64) int epoll_fd;
	uint32_t next_queue;
	uint32_t empty_reads;
	uint64_t read_kernel_at_tsc;
	struct port_bypass_counts counts;
};

struct port_bypass {
	struct port_datagrams *datagrams;
	struct xdp_filter filter;
	uint32_t worker_count;
	uint32_t queue_count;
	uint64_t pause_ticks;
	struct xdp_socket *sockets[PORT_BYPASS_QUEUES_MAX];
	struct bypass_worker workers[WORKER_COUNT_MAX];
};

/* ---- opening ---- */

static int open_filter(struct port_bypass *bypass, const struct port_opening *o)
{
	struct xdp_filter_options options = {
		.device = o->port->device,
		.interface = o->port->interface,
		.queues = bypass->queue_count,
		.wants_generic = o->options.bypass == PORT_BYPASS_GENERIC,
		.ipv4 = o->options.ipv4,
		.udp_port_base = o->needs.udp_port_base,
		.udp_port_count = o->needs.queues,
	};

	memcpy(options.mac, o->port->mac, sizeof(options.mac));
	port_xdp_catch_log();
	return xdp_filter_open(&bypass->filter, &options, o->failure);
}

/* Lowers the port's MTU if longer frames could be lost between the driver and the AF_XDP sockets.
 * A frame of Ethernet's usual size fits one buffer. Returns 0, or -EINVAL if data.mtu forbids it.
 */
static int fit_mtu(const struct port_bypass *bypass, const struct port_opening *o)
{
	if (!bypass->filter.has_split_frames || xdp_socket_gets_split_frames())
		return 0;
	if (o->options.mtu > RTE_ETHER_MTU)
		return failure_set(o->failure, -EINVAL,
				   "%s has jumbo frames, and before Linux 6.6 af_xdp then takes an "
				   "MTU of %u at most, not %u: lower data.mtu, or leave it out",
				   o->port->device, RTE_ETHER_MTU, o->options.mtu);
	o->port->mtu = (uint16_t)RTE_MIN(o->port->mtu, RTE_ETHER_MTU);
	return 0;
}

static int watch(const struct bypass_worker *worker, int fd)
{
	struct epoll_event event = { .events = EPOLLIN };

	return epoll_ctl(worker->epoll_fd, EPOLL_CTL_ADD, fd, &event) < 0 ? -errno : 0;
}

static int open_queue(struct port_bypass *bypass, const struct port_opening *o, uint32_t queue)
{
	const uint64_t deadline = rte_rdtsc() + BUSY_WAIT_S * rte_get_tsc_hz();
	const struct xdp_socket_options options = {
		.device = o->port->device,
		.queue = queue,
		.ring_size = o->options.ring_size ? o->options.ring_size : PORT_RING_SIZE_DEFAULT,
		.mtu = o->port->mtu,
		.transmits = queue < o->port->transmit_queues,
		.pool = o->port->pool,
	};
	struct xdp_socket **socket = &bypass->sockets[queue];
	int result;

	while ((result = xdp_socket_open(socket, &options)) == -EBUSY && rte_rdtsc() < deadline)
		usleep(BUSY_PAUSE_US);
	return result < 0 ? result
			  : xdp_filter_add_socket(&bypass->filter, queue, xdp_socket_fd(*socket));
}

static int open_worker(struct port_bypass *bypass, const struct port_opening *o, uint16_t index)
{
	struct bypass_worker *worker = &bypass->workers[index];
	int result;

	worker->next_queue = index;
	worker->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (worker->epoll_fd < 0)
		return -errno;
	result = watch(worker, port_datagrams_socket(bypass->datagrams, index));
	for (uint32_t q = index; q < bypass->queue_count && result == 0;
	     q += bypass->worker_count) {
		result = open_queue(bypass, o, q);
		if (result == 0)
			result = watch(worker, xdp_socket_fd(bypass->sockets[q]));
	}
	return result;
}

static int open_workers(struct port_bypass *bypass, const struct port_opening *o)
{
	int result = 0;

	for (uint16_t w = 0; w < o->port->queues && result == 0; w++)
		result = open_worker(bypass, o, w);
	if (result == 0)
		return 0;
	return failure_set(o->failure, result,
			   "cannot open AF_XDP sockets on the %u queues of %s (%s): %s",
			   bypass->queue_count, o->port->device, strerror(-result),
			   result == -ENOBUFS ? "raise the limit of locked memory (ulimit -l). "
						"Otherwise " XDP_CAPABILITIES_ADVICE
					      : "data.port.kind=socket works on the same address");
}

int port_bypass_open(struct port_opening *o)
{
	struct port *port = o->port;
	const struct port_kernel_queues queues = port_lower_queues(port->device);
	struct port_bypass *bypass = rte_zmalloc(NULL, sizeof(*bypass), RTE_CACHE_LINE_SIZE);
	uint32_t both_ways = queues.combined + RTE_MIN(queues.receive, queues.transmit);
	int result;

	if (!bypass)
		return failure_set(o->failure, -ENOMEM,
				   "no memory for a port: give DPDK more (EAL argument -m)");
	bypass->datagrams = port->datagrams;
	bypass->worker_count = port->queues;
	bypass->queue_count = RTE_MIN(queues.combined + queues.receive, PORT_BYPASS_QUEUES_MAX);
	bypass->pause_ticks = rte_get_tsc_hz() * KERNEL_PAUSE_US / US_PER_S;
	for (uint32_t w = 0; w < bypass->worker_count; w++)
		bypass->workers[w].epoll_fd = -1;
	port->bypass = bypass;
	port->transmit_queues = (uint16_t)RTE_MIN(both_ways ? both_ways : 1, bypass->worker_count);
	port->rx_partial_checksums = true;
	port->tx_fills_checksums = false;
	result = open_filter(bypass, o);
	snprintf(port->driver, sizeof(port->driver), "xdp_%s",
		 bypass->filter.is_generic ? "generic" : "native");
	if (result == 0)
		result = fit_mtu(bypass, o);
	return result < 0 ? result : open_workers(bypass, o);
}

void port_bypass_close(struct port_bypass *bypass)
{
	if (!bypass)
		return;
	xdp_filter_close(&bypass->filter);
	for (uint32_t w = 0; w < bypass->worker_count; w++) {
		if (bypass->workers[w].epoll_fd >= 0)
			close(bypass->workers[w].epoll_fd);
	}
	for (uint32_t q = 0; q < bypass->queue_count; q++)
		xdp_socket_close(bypass->sockets[q]);
	rte_free(bypass);
}

/* ---- frames ---- */

static uint16_t receive_from_kernel(struct port_bypass *bypass, uint16_t index,
				    struct rte_mbuf **mbufs, uint16_t count)
{
	struct bypass_worker *worker = &bypass->workers[index];
	uint64_t now = rte_rdtsc();
	uint16_t received;

	if (now < worker->read_kernel_at_tsc)
		return 0;
	received = port_datagrams_receive(bypass->datagrams, index, mbufs, count);
	counter_add(&worker->counts.kernel_received, received);
	if (received > 0)
		worker->empty_reads = 0;
	else if (worker->empty_reads < KERNEL_EMPTY_READS)
		worker->empty_reads++;
	else
		worker->read_kernel_at_tsc = now + bypass->pause_ticks;
	return received;
}

/* Receives up to 'count' frames from the worker's AF_XDP sockets in turn, and returns how many. */
static uint16_t receive_from_queues(struct port_bypass *bypass, uint16_t index,
				    struct rte_mbuf **mbufs, uint16_t count)
{
	struct bypass_worker *worker = &bypass->workers[index];
	const uint32_t first = worker->next_queue;
	uint16_t received = 0;

	do {
		received += xdp_socket_receive(bypass->sockets[worker->next_queue],
					       mbufs + received, count - received);
		worker->next_queue += bypass->worker_count;
		if (worker->next_queue >= bypass->queue_count)
			worker->next_queue = index;
	} while (received < count && worker->next_queue != first);
	counter_add(&worker->counts.xdp_received, received);
	return received;
}

/* Receives up to 'count' frames, and returns how many. The UDP socket supplies at most half, so
 * that it cannot starve the AF_XDP sockets.
 */
uint16_t port_bypass_receive(struct port_bypass *bypass, uint16_t worker, struct rte_mbuf **mbufs,
			     uint16_t count)
{
	uint16_t received = receive_from_kernel(bypass, worker, mbufs, count - count / 2);

	if (worker >= bypass->queue_count)
		return received;
	xdp_socket_flush(bypass->sockets[worker]);
	return received + receive_from_queues(bypass, worker, mbufs + received, count - received);
}

/* Returns whether the frame must leave by the UDP socket instead of AF_XDP. The node's only
 * broadcasts are ARP requests, which the socket port answers by itself.
 */
static bool is_for_kernel(const struct rte_mbuf *mbuf)
{
	const uint8_t *mac = rte_pktmbuf_mtod(mbuf, const uint8_t *);

	return (mac[0] & 1) ||
	       memcmp(mac, port_datagram_kernel_mac, sizeof(port_datagram_kernel_mac)) == 0;
}

uint16_t port_bypass_transmit(struct port_bypass *bypass, uint16_t worker, struct rte_mbuf **mbufs,
			      uint16_t count)
{
	struct port_bypass_counts *counts = &bypass->workers[worker].counts;
	uint16_t done = 0;

	while (done < count) {
		bool by_kernel = is_for_kernel(mbufs[done]);
		uint16_t run = 1, sent;

		while (done + run < count && is_for_kernel(mbufs[done + run]) == by_kernel)
			run++;
		sent = by_kernel ? port_datagrams_transmit(bypass->datagrams, worker, mbufs + done,
							   run)
				 : xdp_socket_transmit(bypass->sockets[worker], mbufs + done, run);
		counter_add(by_kernel ? &counts->kernel_sent : &counts->xdp_sent, sent);
		done += sent;
		if (sent < run)
			break;
	}
	xdp_socket_flush(bypass->sockets[worker]);
	return done;
}

/* ---- state and counters ---- */

bool port_bypass_has_unsent(const struct port_bypass *bypass, uint16_t worker)
{
	return worker < bypass->queue_count && xdp_socket_has_unsent(bypass->sockets[worker]);
}

int port_bypass_wake_fd(const struct port_bypass *bypass, uint16_t worker)
{
	return bypass->workers[worker].epoll_fd;
}

bool port_bypass_is_bound(const struct port_bypass *bypass)
{
	return xdp_socket_is_bound(bypass->sockets[0]);
}

uint64_t port_bypass_missed(const struct port_bypass *bypass)
{
	uint64_t missed = 0;

	for (uint32_t q = 0; bypass && q < bypass->queue_count; q++)
		missed += xdp_socket_missed(bypass->sockets[q]);
	return missed;
}

uint64_t port_bypass_bytes(const struct port_bypass *bypass)
{
	uint64_t bytes = 0;

	for (uint32_t q = 0; bypass && q < bypass->queue_count; q++)
		bytes += xdp_socket_bytes(bypass->sockets[q]);
	return bytes;
}

struct port_bypass_counts port_bypass_counts(const struct port_bypass *bypass)
{
	struct port_bypass_counts sums = { 0 };

	for (uint32_t w = 0; w < bypass->worker_count; w++) {
		const struct port_bypass_counts *counts = &bypass->workers[w].counts;

		sums.xdp_received += counter_read(&counts->xdp_received);
		sums.xdp_sent += counter_read(&counts->xdp_sent);
		sums.kernel_received += counter_read(&counts->kernel_received);
		sums.kernel_sent += counter_read(&counts->kernel_sent);
	}
	return sums;
}
