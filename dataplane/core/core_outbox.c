/* SPDX-License-Identifier: BSD-3-Clause */
/* Gathering and sending of mail. */
#include "dataplane/core/core_outbox.h"

static __rte_noinline void drop_unsent(struct core *core, const struct core_outbox *outbox,
				       uint32_t sent)
{
	for (uint32_t i = sent; i < outbox->count; i++) {
		core_count_drop(&core->counters, DROP_MAILBOX_FULL);
		rte_pktmbuf_free(outbox->mbufs[i]);
	}
}

static __rte_always_inline void send_outbox(struct core *core, uint32_t to)
{
	struct core_outbox *outbox = &core->outboxes[to];
	uint32_t sent = mailbox_send(core->shared->mailboxes, core->index, to, outbox->mbufs,
				     outbox->count);

	if (unlikely(sent < outbox->count))
		drop_unsent(core, outbox, sent);
	outbox->count = 0;
	bell_ring(&core->shared->cores[to]->bell);
}

static void append(struct core *core, struct rte_mbuf *mbuf, uint32_t to)
{
	struct core_outbox *outbox = &core->outboxes[to];

	outbox->mbufs[outbox->count++] = mbuf;
	core_mail(mbuf)->arrived = core_stamp(core->arrived_tsc);
	core->outboxes_used |= UINT64_C(1) << to;
}

/* This is a function of its own so that the usual case needs no stack frame. */
static __rte_noinline void send_and_append(struct core *core, struct rte_mbuf *mbuf, uint32_t to)
{
	send_outbox(core, to);
	append(core, mbuf, to);
}

static void put_into_outbox(struct core *core, struct rte_mbuf *mbuf, uint32_t to)
{
	if (unlikely(core->outboxes[to].count == PORT_BURST_MAX))
		send_and_append(core, mbuf, to);
	else
		append(core, mbuf, to);
}

void core_stow(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view)
{
	struct core_mail *mail = core_mail(mbuf);

	if (view == &mail->view)
		return;
	mail->view = *view;
	mail->queue = (uint8_t)core->index;
}

void core_hand_over(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view,
		    enum mail_kind kind, uint32_t to)
{
	core_stow(core, mbuf, view);
	core_mail(mbuf)->kind = (uint8_t)kind;
	put_into_outbox(core, mbuf, to);
}

void core_let_transmit(struct core *core, struct rte_mbuf *mbuf, uint32_t to)
{
	core_mail(mbuf)->kind = MAIL_TRANSMIT;
	core_count(&core->counters, COUNT_HANDED_TO_QUEUE);
	put_into_outbox(core, mbuf, to);
}

void core_post(const struct core_shared *shared, struct rte_mbuf *mbuf, uint32_t worker)
{
	if (mailbox_send(shared->mailboxes, worker, worker, &mbuf, 1) == 0)
		rte_pktmbuf_free(mbuf);
	bell_ring(&shared->cores[worker]->bell);
}

void core_outbox_flush(struct core *core)
{
	for (uint64_t used = core->outboxes_used; used; used &= used - 1)
		send_outbox(core, (uint32_t)__builtin_ctzll(used));
	core->outboxes_used = 0;
}
