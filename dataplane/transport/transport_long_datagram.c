/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes the size limits of datagrams, and moves frames between short and long buffers. */
#include "dataplane/transport/transport_long_datagram.h"

#include <sys/param.h>

#include "dataplane/core/core_outbox.h"
#include "dataplane/core/request_reply.h"

static_assert(WIRE_JOINED_SIZE_MAX == DATAGRAM_SIZE_MAX,
	      "a joined datagram fits the buffers of a core");

static_assert(WIRE_LONG_VALUE_SIZE == VALUE_SIZE_MAX, "clients know what one operation can store");

static uint32_t value_size_of(uint32_t reply_size)
{
	return MIN(reply_size - WIRE_HEADER_SIZE - WIRE_REPLY_OP_SIZE, VALUE_SIZE_MAX);
}

void long_datagram_set_sizes(struct core_shared *shared, uint32_t short_size_max)
{
	shared->short_size_max = short_size_max;
	shared->datagram_size_max = MAX(short_size_max, shared->long_pool ? WIRE_LONG_SIZE : 0);
	shared->item_value_size_max = value_size_of(short_size_max);
	shared->value_size_max =
		MAX(shared->item_value_size_max,
		    MIN(value_size_of(shared->datagram_size_max), shared->large_value_size_max));
}

void long_datagram_copy(const struct core_shared *shared, struct rte_mbuf *to,
			const struct rte_mbuf *from, size_t size)
{
	const size_t before = shared->local.is_ipv6 ? PACKET_BEFORE_CLIENT_IPV6 : 0;

	assert(to->data_off + size <= to->buf_len);
	memcpy(rte_pktmbuf_mtod(to, uint8_t *) - before,
	       rte_pktmbuf_mtod(from, const uint8_t *) - before, before + size);
}

bool long_datagram_make_room(struct core *core, struct request *request, size_t kept_size)
{
	struct rte_mbuf *old = request->mbuf, *mbuf;
	const size_t offset = (size_t)(request->payload - rte_pktmbuf_mtod(old, uint8_t *));
	struct core_mail *mail;

	if (old->pool == core->shared->long_pool)
		return true;
	mbuf = rte_pktmbuf_alloc(core->shared->long_pool);
	if (unlikely(!mbuf)) {
		core_count(&core->counters, COUNT_PACKET_BUFFERS_FULL);
		rte_pktmbuf_free(old);
		return false;
	}
	long_datagram_copy(core->shared, mbuf, old, offset + kept_size);
	core_stow(core, old, request->view);
	mail = core_mail(mbuf);
	*mail = *core_mail(old);
	request->mbuf = mbuf;
	request->view = &mail->view;
	request->payload = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, offset);
	mail->view.frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	mail->view.payload = request->payload;
	rte_pktmbuf_free(old);
	return true;
}
