/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies frames between packet buffers and the four rings of an AF_XDP socket, which libxdp maps.
 */
#include "dataplane/net/socket/net_xdp_socket.h"

#include <assert.h>
#include <errno.h>
#include <rte_ether.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <xdp/xsk.h>

#include "storage/base/mapping.h"

/* This is an AF_XDP socket. Its memory is divided into chunks, one for each frame. One ring's worth
 * of chunks receives, and any others transmit.
 */
struct xdp_socket {
	/* This ring gives the kernel empty chunks to receive into. */
	struct xsk_ring_prod fill;
	struct xsk_ring_cons received;
	struct xsk_ring_prod to_send;
	struct xsk_ring_cons sent;
	struct xsk_umem *umem;
	struct xsk_socket *xsk;
	struct mapping memory;
	struct rte_mempool *pool;
	uint32_t chunk_size;
	/* This many frames wait in the transmit ring for the kernel to send them. */
	uint32_t unsent;
	uint32_t free_count;
	/* These are the offsets of the chunks that can take a frame to transmit. */
	uint32_t free_chunks[];
};

static uint32_t chunk_size_for(uint32_t mtu)
{
	return XDP_PACKET_HEADROOM + RTE_ETHER_HDR_LEN + mtu <= 2048 ? 2048 : 4096;
}

uint64_t xdp_socket_ring_bytes(uint32_t ring_size, uint32_t mtu)
{
	return (uint64_t)ring_size * chunk_size_for(mtu);
}

bool xdp_socket_gets_split_frames(void)
{
	struct utsname kernel;

	return uname(&kernel) == 0 && strverscmp(kernel.release, "6.6") >= 0;
}

static int bind_queue(struct xdp_socket *s, const struct xdp_socket_options *o)
{
	const struct xsk_umem_config memory = { .fill_size = o->ring_size,
						.comp_size = o->ring_size,
						.frame_size = s->chunk_size };
	const struct xsk_socket_config rings = { .rx_size = o->ring_size,
						 .tx_size = o->ring_size,
						 .libxdp_flags =
							 XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD,
						 .bind_flags = XDP_COPY };
	size_t size = xdp_socket_ring_bytes(o->ring_size, o->mtu) * (o->transmits ? 2 : 1);
	int result = mapping_init(&s->memory, size);

	if (result == 0)
		result = xsk_umem__create(&s->umem, s->memory.start, size, &s->fill, &s->sent,
					  &memory);
	if (result == 0)
		result = xsk_socket__create(&s->xsk, o->device, o->queue, s->umem, &s->received,
					    &s->to_send, &rings);
	return result;
}

/* Enlarges the send buffer to hold a full ring. The kernel counts a frame against the socket until
 * the card has sent it. Its default limit is less than one ring.
 */
static void allow_full_ring(const struct xdp_socket *s)
{
	const uint32_t bytes = s->to_send.size * s->chunk_size;

	setsockopt(xdp_socket_fd(s), SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes));
}

int xdp_socket_open(struct xdp_socket **socket, const struct xdp_socket_options *options)
{
	const uint32_t ring_size = options->ring_size;
	struct xdp_socket *s = calloc(1, sizeof(*s) + ring_size * sizeof(s->free_chunks[0]));
	uint32_t at = 0;
	int result;

	if (!s)
		return -ENOMEM;
	s->pool = options->pool;
	s->chunk_size = chunk_size_for(options->mtu);
	result = bind_queue(s, options);
	if (result < 0) {
		xdp_socket_close(s);
		return result;
	}
	xsk_ring_prod__reserve(&s->fill, ring_size, &at);
	for (uint32_t i = 0; i < ring_size; i++) {
		*xsk_ring_prod__fill_addr(&s->fill, at + i) = (uint64_t)i * s->chunk_size;
		if (options->transmits)
			s->free_chunks[s->free_count++] = (ring_size + i) * s->chunk_size;
	}
	xsk_ring_prod__submit(&s->fill, ring_size);
	allow_full_ring(s);
	*socket = s;
	return 0;
}

void xdp_socket_close(struct xdp_socket *s)
{
	if (!s)
		return;
	xsk_socket__delete(s->xsk);
	xsk_umem__delete(s->umem);
	mapping_fini(&s->memory);
	free(s);
}

uint64_t xdp_socket_bytes(const struct xdp_socket *s)
{
	return s->memory.size;
}

int xdp_socket_fd(const struct xdp_socket *s)
{
	return xsk_socket__fd(s->xsk);
}

uint16_t xdp_socket_receive(struct xdp_socket *s, struct rte_mbuf **mbufs, uint16_t count)
{
	uint32_t from = 0, to = 0;

	count = (uint16_t)xsk_ring_cons__peek(&s->received, count, &from);
	if (count == 0)
		return 0;
	/* The kernel publishes a frame a moment before it frees the frame's place in the fill ring.
	 */
	if (xsk_prod_nb_free(&s->fill, count) < count ||
	    rte_pktmbuf_alloc_bulk(s->pool, mbufs, count) != 0) {
		xsk_ring_cons__cancel(&s->received, count);
		return 0;
	}
	xsk_ring_prod__reserve(&s->fill, count, &to);
	for (uint32_t i = 0; i < count; i++) {
		const struct xdp_desc *frame = xsk_ring_cons__rx_desc(&s->received, from + i);
		/* A frame that is cut here is still larger than the MTU, so the worker drops and
		 * counts it.
		 */
		uint16_t size = (uint16_t)RTE_MIN(frame->len, rte_pktmbuf_tailroom(mbufs[i]));

		memcpy(rte_pktmbuf_mtod(mbufs[i], void *), s->memory.start + frame->addr, size);
		mbufs[i]->data_len = size;
		mbufs[i]->pkt_len = size;
		*xsk_ring_prod__fill_addr(&s->fill, to + i) = frame->addr;
	}
	xsk_ring_cons__release(&s->received, count);
	xsk_ring_prod__submit(&s->fill, count);
	return count;
}

static void take_back_sent_chunks(struct xdp_socket *s)
{
	uint32_t at = 0;
	uint32_t count = xsk_ring_cons__peek(&s->sent, s->sent.size, &at);

	for (uint32_t i = 0; i < count; i++)
		s->free_chunks[s->free_count++] =
			(uint32_t)*xsk_ring_cons__comp_addr(&s->sent, at + i);
	xsk_ring_cons__release(&s->sent, count);
}

uint16_t xdp_socket_transmit(struct xdp_socket *s, struct rte_mbuf **mbufs, uint16_t count)
{
	uint32_t at = 0;

	take_back_sent_chunks(s);
	count = (uint16_t)xsk_ring_prod__reserve(&s->to_send, RTE_MIN(s->free_count, count), &at);
	for (uint32_t i = 0; i < count; i++) {
		const struct xdp_desc frame = { .addr = s->free_chunks[--s->free_count],
						.len = mbufs[i]->data_len };

		assert(frame.len <= s->chunk_size);
		memcpy(s->memory.start + frame.addr, rte_pktmbuf_mtod(mbufs[i], void *), frame.len);
		*xsk_ring_prod__tx_desc(&s->to_send, at + i) = frame;
	}
	xsk_ring_prod__submit(&s->to_send, count);
	rte_pktmbuf_free_bulk(mbufs, count);
	s->unsent += count;
	return count;
}

/* Makes the kernel send the waiting frames. One send() takes at most 32, and stops at a frame that
 * the interface drops, so it is repeated while it makes progress.
 */
void xdp_socket_flush(struct xdp_socket *s)
{
	uint32_t before = UINT32_MAX;

	while (s->unsent > 0 && s->unsent < before) {
		before = s->unsent;
		send(xdp_socket_fd(s), "", 0, MSG_DONTWAIT);
		s->unsent = s->to_send.size - xsk_prod_nb_free(&s->to_send, s->to_send.size);
	}
}

bool xdp_socket_has_unsent(const struct xdp_socket *s)
{
	return s->unsent > 0;
}

/* Returns whether the socket still has its interface. The recv() that tests this takes no frame. */
bool xdp_socket_is_bound(const struct xdp_socket *s)
{
	char nothing;

	return recv(xdp_socket_fd(s), &nothing, 0, MSG_DONTWAIT) >= 0 || errno != ENXIO;
}

uint64_t xdp_socket_missed(const struct xdp_socket *s)
{
	struct xdp_statistics counts = { 0 };
	socklen_t size = sizeof(counts);

	getsockopt(xdp_socket_fd(s), SOL_XDP, XDP_STATISTICS, &counts, &size);
	return counts.rx_dropped + counts.rx_ring_full;
}
