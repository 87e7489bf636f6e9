/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the datagrams of UDP sockets into Ethernet frames for the workers, and back. */
#include "dataplane/net/socket/port_datagram.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sock_diag.h>
#include <rte_branch_prediction.h>
#include <rte_malloc.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_build.h"
#include "dataplane/net/packet/packet_parse.h"
#include "dataplane/wire/wire_segment.h"
#include "dataplane/wire/wire_udp_series.h"
#include "storage/base/counter.h"
#include "storage/base/limits.h"

/* One system call sends at most this many datagrams. */
#define BURST 96u
/* A queue holds this many ARP replies that the port has made itself. Further requests are dropped,
 * and the node repeats them.
 */
#define ANSWERS_MAX 8u

static_assert(RTE_PKTMBUF_HEADROOM >= WIRE_FORWARD_SIZE + PACKET_BEFORE_CLIENT_IPV6,
	      "IPv6 addresses fit before a frame, also before one that is forwarded");

struct datagram_queue {
	_Alignas(64) int fd;
	uint16_t answer_count;
	struct port_refused refused;
	/* This counts the UDP_SEGMENT messages that the kernel refused, and then took as single
	 * datagrams.
	 */
	uint64_t unsegmented;
	/* The worker has dropped this many datagrams, because its queue was too long. */
	uint64_t shed;
	struct port_backlog backlog;
	struct udp_inbox inbox;
	uint32_t series_count;
	struct {
		const struct rte_mbuf *first;
		struct udp_series rest;
	} series[UDP_INBOX_MESSAGES];
	struct rte_mbuf *answers[ANSWERS_MAX];
};

struct port_datagrams {
	struct port_datagram_options options;
	/* This is the port's IPv4 address, or the 32 bits that stand for its IPv6 address in
	 * frames.
	 */
	uint32_t alias;
	bool is_ipv6;
	struct datagram_queue queues[WORKER_COUNT_MAX];
};

/* ---- opening ---- */

static int bind_queue(struct port_datagrams *datagrams, uint16_t queue,
		      const struct failure *failure)
{
	const uint16_t port = (uint16_t)(datagrams->options.address.port + queue);
	const struct node_address address = node_address_of_ip(datagrams->options.address.ip, port);
	const uint32_t ipv4 = node_address_to_ipv4(&address);
	char text[NODE_ADDRESS_TEXT_SIZE];

	node_address_format_host(&address, text);
	if (node_address_bind(datagrams->queues[queue].fd, &address) == 0)
		return 0;
	if (errno == EADDRINUSE && datagrams->is_ipv6)
		return failure_set(failure, -errno,
				   "another process has UDP port %u of %s: set another "
				   "data.udp_port, or another address of this host",
				   port, text);
	if (errno == EADDRINUSE)
		return failure_set(failure, -errno,
				   "another process has UDP port %u of %s: set another "
				   "data.udp_port, or another address of this host, such as "
				   "data.address=127.0.0.%u/8",
				   port, text, ipv4 >> 24 == 127 ? (ipv4 & 0xff) % 254 + 1 : 1);
	if (errno == EADDRNOTAVAIL)
		return failure_set(
			failure, -errno,
			"%s is no address of this host: set data.address to one of those "
			"that 'ip address' lists%s",
			text, datagrams->is_ipv6 ? ", and does not call tentative" : "");
	return failure_set(failure, -errno, "cannot listen on UDP port %u of %s: %s", port, text,
			   strerror(errno));
}

/* Sets both buffers of the socket to 'bytes'. The forced option exceeds the system's limit for
 * socket buffers, but needs privileges. Without them, a smaller buffer still works.
 */
static void make_room(int fd, uint32_t bytes)
{
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

static int open_queue(struct port_datagrams *datagrams, uint16_t queue,
		      const struct failure *failure)
{
	struct datagram_queue *q = &datagrams->queues[queue];

	/* For a blocking socket, each poll would lock its queue and check the first datagram. */
	q->fd = node_address_socket(&datagrams->options.address, SOCK_DGRAM | SOCK_NONBLOCK);
	if (q->fd < 0)
		return failure_set(failure, -errno, "cannot open a UDP socket: %s",
				   strerror(errno));
	if (!udp_inbox_init(&q->inbox))
		return failure_set(failure, -ENOMEM, "no memory for the buffers of a UDP socket");
	if (datagrams->options.keeps_series)
		udp_inbox_attach(&q->inbox, q->fd);
	make_room(q->fd, datagrams->options.room);
	return bind_queue(datagrams, queue, failure);
}

int port_datagrams_open(struct port_datagrams **datagrams,
			const struct port_datagram_options *options, const struct failure *failure)
{
	struct port_datagrams *opened = rte_zmalloc(NULL, sizeof(*opened), RTE_CACHE_LINE_SIZE);
	int result = 0;

	if (!opened)
		return failure_set(failure, -ENOMEM,
				   "no memory for a port: give DPDK more (EAL argument -m)");
	opened->options = *options;
	opened->alias = node_address_alias(&options->address);
	opened->is_ipv6 = !node_address_is_ipv4(&options->address);
	for (uint16_t q = 0; q < WORKER_COUNT_MAX; q++)
		opened->queues[q].fd = -1;
	for (uint16_t q = 0; q < options->queues && result == 0; q++)
		result = open_queue(opened, q, failure);
	if (result == 0)
		*datagrams = opened;
	else
		port_datagrams_close(opened);
	return result;
}

void port_datagrams_close(struct port_datagrams *datagrams)
{
	if (!datagrams)
		return;
	for (uint16_t i = 0; i < datagrams->options.queues; i++) {
		struct datagram_queue *queue = &datagrams->queues[i];

		udp_inbox_fini(&queue->inbox);
		rte_pktmbuf_free_bulk(queue->answers, queue->answer_count);
		if (queue->fd >= 0)
			close(queue->fd);
	}
	rte_free(datagrams);
}

/* ---- receiving ---- */

/* Writes an IPv6 sender into the frame, with a 32-bit alias as the IPv4 source. Two kinds get the
 * alias 0, which drops the frame: a link-local address, whose answer could leave by any link, and a
 * mapped IPv4 address, which would choose its own alias.
 */
static void write_ipv6_sender(const struct sockaddr_in6 *from, uint8_t *frame)
{
	const struct node_address sender = node_address_of_ip(from->sin6_addr.s6_addr, 0);
	const bool is_usable =
		!node_address_is_link_local(&sender) && !node_address_is_ipv4(&sender);

	packet_set_remote_ipv6(frame, sender.ip);
	wire_put_u32(frame + PACKET_AT_IPV4_SOURCE, is_usable ? node_address_alias(&sender) : 0);
	memcpy(frame + PACKET_AT_UDP_SOURCE, &from->sin6_port, sizeof(from->sin6_port));
}

/* Writes Ethernet, IPv4 and UDP headers for a received datagram, because the kernel has removed the
 * real ones.
 */
static void write_headers(const struct port_datagrams *datagrams, uint16_t queue,
			  const union socket_name *from, uint8_t *frame, uint16_t payload_size)
{
	const struct port_datagram_options *options = &datagrams->options;

	memcpy(frame + PACKET_AT_DESTINATION_MAC, options->mac, PACKET_MAC_SIZE);
	memcpy(frame + PACKET_AT_SOURCE_MAC, port_datagram_kernel_mac, PACKET_MAC_SIZE);
	wire_put_u16(frame + PACKET_AT_ETHERTYPE, PACKET_ETHERTYPE_IPV4);
	wire_put_u16(frame + PACKET_AT_IPV4_VERSION, 0x4500);
	wire_put_u16(frame + PACKET_AT_IPV4_LENGTH,
		     (uint16_t)(PACKET_IPV4_SIZE + PACKET_UDP_SIZE + payload_size));
	wire_put_u32(frame + PACKET_AT_IPV4_ID, 0);
	frame[PACKET_AT_IPV4_TTL] = PACKET_TTL;
	frame[PACKET_AT_IPV4_PROTOCOL] = PACKET_PROTOCOL_UDP;
	wire_put_u16(frame + PACKET_AT_IPV4_CHECKSUM, 0);
	if (datagrams->is_ipv6) {
		write_ipv6_sender(&from->ipv6, frame);
	} else {
		wire_put_u32(frame + PACKET_AT_IPV4_SOURCE, ntohl(from->ipv4.sin_addr.s_addr));
		wire_put_u16(frame + PACKET_AT_UDP_SOURCE, ntohs(from->ipv4.sin_port));
	}
	wire_put_u32(frame + PACKET_AT_IPV4_DESTINATION, datagrams->alias);
	wire_put_u16(frame + PACKET_AT_UDP_DESTINATION, (uint16_t)(options->address.port + queue));
	wire_put_u16(frame + PACKET_AT_UDP_LENGTH, (uint16_t)(PACKET_UDP_SIZE + payload_size));
	wire_put_u16(frame + PACKET_AT_UDP_CHECKSUM, 0);
}

static uint16_t take_answers(struct datagram_queue *queue, struct rte_mbuf **mbufs, uint16_t count)
{
	uint16_t taken = 0;

	while (taken < count && queue->answer_count > 0)
		mbufs[taken++] = queue->answers[--queue->answer_count];
	return taken;
}

static void take_series(struct datagram_queue *queue, const struct rte_mbuf *first)
{
	const struct udp_series rest = udp_inbox_rest(&queue->inbox);

	if (rest.size == 0)
		return;
	for (uint32_t at = 0; at < rest.size; at += rest.packet_size) {
		if (!wire_is_segment(rest.bytes + at, rest.size - at))
			return;
	}
	udp_inbox_skip_rest(&queue->inbox);
	queue->backlog.taken_size += rest.size;
	assert(queue->series_count < RTE_DIM(queue->series));
	queue->series[queue->series_count].first = first;
	queue->series[queue->series_count++].rest = rest;
}

/* Makes a frame in 'mbuf' of the queue's next datagram. A packet that is too long for the buffer is
 * cut. It is still longer than the MTU allows, and is dropped for that reason.
 */
static void take_packet(struct port_datagrams *datagrams, uint16_t index, struct rte_mbuf *mbuf)
{
	const struct udp_packet packet = udp_inbox_take(&datagrams->queues[index].inbox);
	const uint16_t size =
		(uint16_t)RTE_MIN(packet.size, rte_pktmbuf_tailroom(mbuf) - PACKET_HEADERS_SIZE);
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);

	datagrams->queues[index].backlog.taken_size += PORT_BACKLOG_MESSAGE_SIZE + size;
	write_headers(datagrams, index, packet.from, frame, size);
	memcpy(frame + PACKET_HEADERS_SIZE, packet.bytes, size);
	mbuf->data_len = (uint16_t)(PACKET_HEADERS_SIZE + size);
	mbuf->pkt_len = mbuf->data_len;
	mbuf->ol_flags = RTE_MBUF_F_RX_IP_CKSUM_GOOD | RTE_MBUF_F_RX_L4_CKSUM_GOOD;
	if (wire_is_segment(packet.bytes, packet.size))
		take_series(&datagrams->queues[index], mbuf);
}

uint16_t port_datagrams_receive(struct port_datagrams *datagrams, uint16_t index,
				struct rte_mbuf **mbufs, uint16_t count)
{
	struct datagram_queue *queue = &datagrams->queues[index];
	uint16_t received = 0;

	queue->series_count = 0;
	if (unlikely(queue->answer_count > 0))
		return take_answers(queue, mbufs, count);
	for (; received < count; received++) {
		if (received == 0 ||
		    (udp_inbox_was_filled(&queue->inbox) && queue->series_count == 0))
			udp_inbox_fetch(&queue->inbox, queue->fd);
		if (!udp_inbox_has_packets(&queue->inbox))
			break;
		mbufs[received] = rte_pktmbuf_alloc(datagrams->options.pool);
		if (unlikely(!mbufs[received]))
			break;
		take_packet(datagrams, index, mbufs[received]);
	}
	return received;
}

struct udp_series port_datagrams_series(const struct port_datagrams *datagrams, uint16_t index,
					const struct rte_mbuf *mbuf)
{
	const struct datagram_queue *queue = &datagrams->queues[index];

	for (uint32_t i = 0; i < queue->series_count; i++) {
		if (queue->series[i].first == mbuf)
			return queue->series[i].rest;
	}
	return (struct udp_series){ 0 };
}

bool port_datagrams_is_behind(const struct port_datagrams *datagrams, uint16_t index)
{
	const struct datagram_queue *queue = &datagrams->queues[index];

	return queue->series_count > 0 && udp_inbox_was_filled(&queue->inbox);
}

/* Returns one of the kernel's figures of the socket's memory, or 0 if it tells none. */
static uint32_t read_memory(const struct datagram_queue *queue, uint32_t which)
{
	uint32_t memory[SK_MEMINFO_VARS] = { 0 };

	getsockopt(queue->fd, SOL_SOCKET, SO_MEMINFO, memory, &(socklen_t){ sizeof(memory) });
	return memory[which];
}

enum port_shedding port_datagrams_shedding(struct port_datagrams *datagrams, uint16_t index,
					   uint64_t behind_ms, uint64_t now_ms)
{
	struct datagram_queue *queue = &datagrams->queues[index];

	if (port_backlog_is_due(&queue->backlog, behind_ms, now_ms))
		port_backlog_look(&queue->backlog, read_memory(queue, SK_MEMINFO_RMEM_ALLOC),
				  now_ms);
	return port_backlog_shedding(&queue->backlog, now_ms);
}

void port_datagrams_shed(struct port_datagrams *datagrams, uint16_t index, struct rte_mbuf *mbuf)
{
	counter_add(&datagrams->queues[index].shed, 1);
	rte_pktmbuf_free(mbuf);
}

int port_datagrams_socket(const struct port_datagrams *datagrams, uint16_t queue)
{
	return datagrams->queues[queue].fd;
}

bool port_datagrams_has_answers(const struct port_datagrams *datagrams, uint16_t queue)
{
	return datagrams->queues[queue].answer_count > 0 ||
	       udp_inbox_has_packets(&datagrams->queues[queue].inbox);
}

/* ---- transmitting ---- */

/* Turns an ARP request into its reply, for the queue to receive. A request for this node's own
 * address is dropped, because the kernel owns that address.
 */
static void answer_arp(struct port_datagrams *datagrams, struct datagram_queue *queue,
		       struct rte_mbuf *mbuf)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);

	if (queue->answer_count == ANSWERS_MAX ||
	    wire_get_u16(frame + PACKET_AT_ARP_OPERATION) != PACKET_ARP_REQUEST ||
	    wire_get_u32(frame + PACKET_AT_ARP_TARGET_IPV4) == datagrams->alias) {
		rte_pktmbuf_free(mbuf);
		return;
	}
	packet_build_arp_reply(frame, port_datagram_kernel_mac);
	queue->answers[queue->answer_count++] = mbuf;
}

/* A message gives the kernel several datagrams for one address. All have the same size, except that
 * the last may be smaller.
 */
struct message {
	struct node_address to;
	uint16_t source_port;
	uint16_t segment_size;
	uint16_t frames;
	uint32_t size;
	/* No further datagram may be added to this message. */
	bool is_closed;
};

/* This collects the messages of one burst for sendmmsg(). */
struct sending {
	struct datagram_queue *queue;
	uint32_t messages;
	uint32_t frames;
	struct message headers[BURST];
	/* Each of these points to one frame's payload. */
	struct iovec parts[BURST];
};

static const uint8_t *frame_of(const struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod(mbuf, const uint8_t *);
}

static uint16_t payload_size_of(const struct rte_mbuf *mbuf)
{
	return (uint16_t)(mbuf->data_len - PACKET_HEADERS_SIZE);
}

static bool is_arp(const struct rte_mbuf *mbuf)
{
	return wire_get_u16(frame_of(mbuf) + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_ARP;
}

static bool fits_message(const struct message *message, const struct message *next)
{
	return !message->is_closed && !next->is_closed &&
	       message->frames < UDP_SERIES_PACKETS_MAX &&
	       node_address_equals(&message->to, &next->to) &&
	       message->source_port == next->source_port && next->size > 0 &&
	       next->size <= message->segment_size &&
	       message->size + next->size <= UDP_SERIES_SIZE_MAX;
}

static struct node_address destination_of(const uint8_t *frame, bool is_ipv6)
{
	const uint16_t port = wire_get_u16(frame + PACKET_AT_UDP_DESTINATION);

	return is_ipv6 ? node_address_of_ip(packet_remote_ipv6(frame), port)
		       : node_address_ipv4(wire_get_u32(frame + PACKET_AT_IPV4_DESTINATION), port);
}

static void add_frame(struct sending *sending, struct rte_mbuf *mbuf,
		      const struct port_datagrams *datagrams)
{
	const uint8_t *frame = frame_of(mbuf);
	struct message next = { .to = destination_of(frame, datagrams->is_ipv6),
				.is_closed = datagrams->options.sends_singly ||
					     (mbuf->ol_flags & PORT_DATAGRAM_ALONE),
				.source_port = wire_get_u16(frame + PACKET_AT_UDP_SOURCE),
				.segment_size = payload_size_of(mbuf),
				.size = payload_size_of(mbuf),
				.frames = 1 };
	struct message *last =
		sending->messages > 0 ? &sending->headers[sending->messages - 1] : NULL;

	sending->parts[sending->frames++] =
		(struct iovec){ rte_pktmbuf_mtod_offset(mbuf, void *, PACKET_HEADERS_SIZE),
				next.size };
	if (last && fits_message(last, &next)) {
		last->frames++;
		last->size += next.size;
		last->is_closed = next.size < last->segment_size;
		return;
	}
	sending->headers[sending->messages++] = next;
}

/* Returns the socket of a frame's source port. */
static int socket_of(const struct port_datagrams *datagrams, const struct message *message)
{
	uint16_t queue = (uint16_t)(message->source_port - datagrams->options.address.port);

	return queue < datagrams->options.queues ? datagrams->queues[queue].fd : -1;
}

/* Sends messages from 'first' on that leave by the same socket. Returns how many, or -1 and errno.
 */
static int send_messages(const struct port_datagrams *datagrams, struct sending *sending,
			 uint32_t first, struct iovec *parts)
{
	struct mmsghdr messages[BURST];
	struct udp_series_control controls[BURST];
	union socket_name names[BURST];
	uint32_t count = 0;

	for (uint32_t m = first; m < sending->messages; m++, count++) {
		struct message *message = &sending->headers[m];
		const socklen_t name_size = node_address_to_socket(
			&message->to, datagrams->is_ipv6 ? AF_INET6 : AF_INET, &names[count]);
		struct msghdr header = { .msg_name = &names[count],
					 .msg_namelen = name_size,
					 .msg_iov = parts,
					 .msg_iovlen = message->frames };

		if (message->source_port != sending->headers[first].source_port)
			break;
		if (message->frames > 1)
			udp_series_cut(&header, &controls[count], message->segment_size);
		messages[count] = (struct mmsghdr){ .msg_hdr = header };
		parts += message->frames;
	}
	return sendmmsg(socket_of(datagrams, &sending->headers[first]), messages, count,
			MSG_DONTWAIT);
}

static void refuse(struct sending *sending, const struct message *message)
{
	sending->queue->refused.frames += message->frames;
	sending->queue->refused.bytes += message->size + message->frames * PACKET_HEADERS_SIZE;
}

/* Splits a refused message into one message for each frame. Its route may not support UDP_SEGMENT.
 * That is not remembered, because routes differ and change.
 */
static void split(struct sending *sending, uint32_t at, uint32_t first_frame)
{
	struct message *messages = &sending->headers[at];
	const struct message whole = *messages;

	memmove(messages + whole.frames, messages + 1,
		(sending->messages - at - 1) * sizeof(*messages));
	sending->messages += whole.frames - 1u;
	for (uint32_t i = 0; i < whole.frames; i++) {
		messages[i] = whole;
		messages[i].frames = 1;
		messages[i].size = (uint32_t)sending->parts[first_frame + i].iov_len;
	}
}

/* Sends the collected messages. Returns how many frames were sent or refused. The socket has no
 * room for the others now.
 */
static uint32_t send_all(const struct port_datagrams *datagrams, struct sending *sending)
{
	uint32_t frames = 0;
	uint32_t done = 0;
	/* This is the index of the first frame behind the message that was split last. */
	uint32_t split_end = 0;

	while (done < sending->messages) {
		int sent = send_messages(datagrams, sending, done, &sending->parts[frames]);

		if (unlikely(sent < 0)) {
			if (errno == EAGAIN || errno == EINTR || errno == ENOBUFS ||
			    errno == ENOMEM)
				break;
			if (sending->headers[done].frames > 1) {
				split_end = frames + sending->headers[done].frames;
				split(sending, done, frames);
				continue;
			}
			refuse(sending, &sending->headers[done]);
			sent = 1;
		} else if (unlikely(frames < split_end)) {
			/* The route takes single frames, so it has refused only UDP_SEGMENT. */
			counter_add(&sending->queue->unsegmented, 1);
			split_end = 0;
		}
		for (; sent > 0; sent--)
			frames += sending->headers[done++].frames;
	}
	return frames;
}

/* Sends up to BURST frames, and stops before an ARP packet. Returns how many it has freed. */
static uint16_t transmit_run(struct port_datagrams *datagrams, struct datagram_queue *queue,
			     struct rte_mbuf **mbufs, uint16_t count)
{
	/* 'sending' stays uninitialized, because clearing its arrays would take longer than filling
	 * them.
	 */
	struct sending sending;
	uint32_t done;

	sending.queue = queue;
	sending.messages = sending.frames = 0;
	for (uint16_t i = 0; i < count && i < BURST && !is_arp(mbufs[i]); i++)
		add_frame(&sending, mbufs[i], datagrams);
	done = send_all(datagrams, &sending);
	rte_pktmbuf_free_bulk(mbufs, done);
	return (uint16_t)done;
}

uint16_t port_datagrams_transmit(struct port_datagrams *datagrams, uint16_t index,
				 struct rte_mbuf **mbufs, uint16_t count)
{
	struct datagram_queue *queue = &datagrams->queues[index];
	uint16_t done = 0;

	while (done < count) {
		uint16_t sent;

		if (unlikely(is_arp(mbufs[done]))) {
			answer_arp(datagrams, queue, mbufs[done++]);
			continue;
		}
		sent = transmit_run(datagrams, queue, mbufs + done, (uint16_t)(count - done));
		done = (uint16_t)(done + sent);
		if (sent == 0)
			break;
	}
	return done;
}

uint32_t port_datagrams_send_series(const struct port_datagrams *datagrams,
				    const struct port_series *series, uint32_t count)
{
	struct sending sending;
	uint32_t done = 0;

	if (datagrams->options.sends_singly)
		return 0;
	sending.messages = count;
	for (uint32_t i = 0; i < count; i++) {
		const uint8_t *frame = frame_of(series[i].datagrams[0]);

		sending.headers[i] = (struct message){
			.to = destination_of(frame, datagrams->is_ipv6),
			.source_port = wire_get_u16(frame + PACKET_AT_UDP_SOURCE),
			.segment_size = series[i].segment_size,
			.frames = (uint16_t)series[i].piece_count,
		};
	}
	while (done < count) {
		const int sent = send_messages(datagrams, &sending, done, series[done].pieces);

		if (sent <= 0)
			break;
		done += (uint32_t)sent;
	}
	return done;
}

struct port_refused port_datagrams_take_refused(struct port_datagrams *datagrams, uint16_t index)
{
	struct port_refused refused = datagrams->queues[index].refused;

	datagrams->queues[index].refused = (struct port_refused){ 0 };
	return refused;
}

struct port_room port_datagrams_room(const struct port_datagrams *datagrams)
{
	struct port_room room = { datagrams->options.room, datagrams->options.room };
	/* The kernel reports twice the granted size, to cover its bookkeeping. */
	uint32_t doubled;
	socklen_t size = sizeof(doubled);

	if (getsockopt(datagrams->queues[0].fd, SOL_SOCKET, SO_RCVBUF, &doubled, &size) == 0)
		room.granted = doubled / 2;
	return room;
}

uint64_t port_datagrams_unsegmented(const struct port_datagrams *datagrams)
{
	uint64_t count = 0;

	for (uint16_t q = 0; q < datagrams->options.queues; q++)
		count += counter_read(&datagrams->queues[q].unsegmented);
	return count;
}

uint64_t port_datagrams_missed(const struct port_datagrams *datagrams)
{
	uint64_t missed = 0;

	for (uint16_t q = 0; q < datagrams->options.queues; q++)
		missed += read_memory(&datagrams->queues[q], SK_MEMINFO_DROPS) +
			  counter_read(&datagrams->queues[q].shed);
	return missed;
}
