/* SPDX-License-Identifier: BSD-3-Clause */
/* What kind of packet is it, and who deals with it? */
#include "dataplane/worker/core_burst.h"

#include <rte_branch_prediction.h>
#include <rte_prefetch.h>
#include <string.h>

#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/core/core_outbox.h"
#include "dataplane/transport/transport_long_datagram.h"
#include "dataplane/transport/transport_peer_seal.h"
#include "dataplane/transport/transport_segment_join.h"
#include "dataplane/replication/replication_take.h"
#include "dataplane/net/port_checked.h"
#include "dataplane/worker/request_control.h"
#include "dataplane/worker/request_dispatch.h"
#include "dataplane/core/request_reply.h"

/* How many frames ahead of the parser memory is fetched. */
#define PREFETCH_AHEAD 4u

static enum drop_reason parse(const struct core *core, const struct rte_mbuf *mbuf,
			      struct packet_view *view)
{
	if (unlikely(mbuf->nb_segs != 1))
		return DROP_FRAME_SEGMENTED;
	/* its answer would be as large, and no device would take it */
	if (unlikely(mbuf->data_len >
		     long_datagram_frame_size(core->shared, core->shared->short_size_max)))
		return DROP_FRAME_OVERSIZED;
	return packet_parse(&core->shared->local, rte_pktmbuf_mtod(mbuf, const uint8_t *),
			    mbuf->data_len, port_checked(core->shared->port, mbuf), view);
}

/* A datagram that came in clear, and is no REQUEST. */
static __rte_noinline void process_control(struct core *core, struct rte_mbuf *mbuf,
					   const struct packet_view *view)
{
	if (peer_seal_allows_clear(core, view))
		request_control(core, mbuf, view);
	else
		core_drop(core, mbuf, DROP_SEAL_MISSING);
}

/* A datagram on the core of its UDP port. */
static __rte_always_inline void process_datagram(struct core *core, struct rte_mbuf *mbuf,
						 const struct packet_view *view)
{
	if (likely(view->wire.kind == WIRE_REQUEST)) {
		if (likely(request_session_valid(core, view)))
			request_dispatch(core, mbuf, view);
		else
			request_refuse_session(core, mbuf, view);
		return;
	}
	process_control(core, mbuf, view);
}

/* A datagram that has passed client_seal_decrypt(). */
static __rte_always_inline void process_decrypted(struct core *core, struct rte_mbuf *mbuf,
						  struct packet_view *view)
{
	if (unlikely(!client_seal_open(core, mbuf, view)))
		return;
	if (likely(view->wire.kind == WIRE_REQUEST))
		request_dispatch(core, mbuf, view);
	else
		request_control(core, mbuf, view);
}

static void process_sealed(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view)
{
	uint32_t worker = (uint32_t)view->destination_port - core->shared->local.port_base;

	if (worker != core->index) {
		core_count(&core->counters, COUNT_HANDED_TO_PORT);
		core_hand_over(core, mbuf, view, MAIL_SEALED, worker);
	} else if (view->kind == PACKET_KIND_SEALED) {
		struct item *blank;

		if (!peer_seal_open(core, mbuf, view, &blank))
			return;
		if (blank)
			replication_take_receive(core, mbuf, view, blank);
		else
			request_control(core, mbuf, view);
	} else {
		/* In a burst this has been done already, so it is for what came by mail. */
		if (view == &core_mail(mbuf)->view)
			client_seal_decrypt(core, view, &(enum drop_reason){ DROP_NONE }, 1);
		process_decrypted(core, mbuf, view);
	}
}

/* ARP packets of somebody else who has this node's address: the answer to an address probe is not even to it. */
static void notice_rival(struct core *core, const uint8_t *frame)
{
	const struct packet_local *local = &core->shared->local;
	const uint8_t *mac = frame + PACKET_AT_ARP_SENDER_MAC;

	if (wire_get_u32(frame + PACKET_AT_ARP_SENDER_IPV4) == local->ipv4 &&
	    memcmp(mac, local->mac, PACKET_MAC_SIZE) != 0)
		neighbor_learn(&core->shared->rival, mac, core->now_ms);
}

static void process_arp(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view)
{
	uint16_t frame_size = mbuf->data_len;

	notice_rival(core, view->frame);
	route_learn(core->route, view->source_ipv4, view->frame + PACKET_AT_ARP_SENDER_MAC,
		    core->now_ms);
	core_count(&core->counters, COUNT_ARP_REQUESTS);
	packet_build_arp_reply(rte_pktmbuf_mtod(mbuf, uint8_t *), core->shared->local.mac);
	core_send(core, mbuf, frame_size);
}

static void process_arp_reply(struct core *core, struct rte_mbuf *mbuf,
			      const struct packet_view *view)
{
	notice_rival(core, view->frame);
	if (!route_learn(core->route, view->source_ipv4, view->frame + PACKET_AT_ARP_SENDER_MAC,
		    core->now_ms)) {
		core_drop(core, mbuf, DROP_ARP_UNASKED);
		return;
	}
	core_count(&core->counters, COUNT_ARP_LEARNED);
	rte_pktmbuf_free(mbuf);
}

static void process_icmp(struct core *core, struct rte_mbuf *mbuf)
{
	uint16_t frame_size = mbuf->data_len;

	core_count(&core->counters, COUNT_ICMP_ECHOES);
	packet_build_icmp_reply(rte_pktmbuf_mtod(mbuf, uint8_t *));
	core_send(core, mbuf, frame_size);
}

/* A datagram for the UDP port of another core. */
static void pass_on(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view)
{
	core_count(&core->counters, COUNT_HANDED_TO_PORT);
	core_hand_over(core, mbuf, view, MAIL_DATAGRAM,
		       (uint32_t)view->destination_port - core->shared->local.port_base);
}

/* Anything but a datagram that can be read. */
static __rte_noinline void process_other(struct core *core, struct rte_mbuf *mbuf,
					 struct packet_view *view)
{
	switch ((enum packet_kind)view->kind) {
	case PACKET_KIND_ARP_REQUEST:
		process_arp(core, mbuf, view);
		break;
	case PACKET_KIND_ICMP_ECHO:
		process_icmp(core, mbuf);
		break;
	case PACKET_KIND_ARP_REPLY:
		process_arp_reply(core, mbuf, view);
		break;
	case PACKET_KIND_SEALED:
	case PACKET_KIND_CLIENT_SEALED:
		process_sealed(core, mbuf, view);
		break;
	case PACKET_KIND_DATAGRAM: /* the callers take these three */
	case PACKET_KIND_SEGMENT:
	case PACKET_KIND_CLIENT_OPENED:
		break;
	}
}

static __rte_noinline void drop(struct core *core, struct rte_mbuf *mbuf, enum drop_reason reason)
{
	if (reason == DROP_ARP_FOREIGN_ADDRESS)
		notice_rival(core, rte_pktmbuf_mtod(mbuf, const uint8_t *));
	core_drop(core, mbuf, reason);
}

/* With many sessions, each write misses the cache in its replay window. This lets the misses of a
 * burst overlap. A decrypted datagram still has its token at the end.
 */
static void prefetch_windows(const struct core *core, const enum drop_reason *reasons,
			     uint32_t count)
{
	struct replay_hint hints[PORT_BURST_MAX];
	uint32_t found = 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct packet_view *view = &core->views[i];

		if (reasons[i] != DROP_NONE || view->kind != PACKET_KIND_CLIENT_OPENED)
			continue;
		hints[found].token =
			wire_get_u64(view->payload + view->payload_size - WIRE_CLIENT_SEAL_GROWTH);
		hints[found].sequence = wire_get_u32(view->payload + WIRE_AT_SEQUENCE);
		found += view->payload[WIRE_HEADER_SIZE] != WIRE_GET;
	}
	if (found > 1)
		replay_prefetch(core->replay, hints, found);
}

/* The views of the frames are in core->views. */
static __rte_always_inline void process_parsed(struct core *core, struct rte_mbuf **mbufs,
					       const enum drop_reason *reasons, uint32_t count)
{
	const uint32_t own_port = core->shared->local.port_base + core->index;
	struct packet_view *view = core->views;

	if (client_seal_is_on(core) && count > 0) {
		client_seal_decrypt(core, core->views, reasons, count);
		prefetch_windows(core, reasons, count);
	}
	for (size_t i = 0; i < count; i++, view++) {
		if (unlikely(reasons[i] != DROP_NONE)) {
			drop(core, mbufs[i], reasons[i]);
		} else if (likely(view->kind == PACKET_KIND_DATAGRAM &&
				  view->destination_port == own_port)) {
			process_datagram(core, mbufs[i], view);
		} else if (view->kind == PACKET_KIND_DATAGRAM) {
			pass_on(core, mbufs[i], view);
		} else if (view->kind == PACKET_KIND_CLIENT_OPENED) {
			process_decrypted(core, mbufs[i], view);
		} else {
			process_other(core, mbufs[i], view);
		}
	}
	request_flush(core);
}

__rte_noinline void core_process_backlog(struct core *core)
{
	enum drop_reason reasons[PORT_BURST_MAX];
	struct rte_mbuf *mbufs[PORT_BURST_MAX];

	core->calm_until_ms = 0;
	process_parsed(core, mbufs, reasons, segment_join_burst(core, mbufs, reasons));
}

void core_process_burst(struct core *core, struct rte_mbuf **mbufs, uint32_t count)
{
	enum drop_reason reasons[PORT_BURST_MAX];
	struct packet_view *view = core->views;
	bool has_segments = false;

	for (size_t i = 0; i < PREFETCH_AHEAD && i < count; i++)
		rte_prefetch0(rte_pktmbuf_mtod(mbufs[i], void *));
	for (size_t i = 0; i < count; i++, view++) {
		if (i + PREFETCH_AHEAD < count)
			rte_prefetch0(rte_pktmbuf_mtod(mbufs[i + PREFETCH_AHEAD], void *));
		rte_mbuf_prefetch_part2(mbufs[i]);
		reasons[i] = parse(core, mbufs[i], view);
		if (likely(reasons[i] == DROP_NONE && view->kind == PACKET_KIND_DATAGRAM))
			request_session_prefetch(core, view);
		else
			has_segments |= view->kind == PACKET_KIND_SEGMENT;
	}
	if (unlikely(has_segments)) {
		segment_join_begin(core, mbufs, reasons, count);
		core_process_backlog(core);
	} else {
		core->plain_reads = 0;
		process_parsed(core, mbufs, reasons, count);
		if (core->plain_reads != count)
			core->calm_until_ms = 0;
	}
	core_count_add(&core->counters, COUNT_FRAMES_RECEIVED, count);
}

static void process_mail(struct core *core, struct rte_mbuf *mbuf)
{
	struct core_mail *mail = core_mail(mbuf);

	switch ((enum mail_kind)__builtin_expect(mail->kind, MAIL_DATAGRAM)) {
	case MAIL_DATAGRAM:
		process_datagram(core, mbuf, &mail->view);
		break;
	case MAIL_REQUEST:
		request_resume(core, mbuf);
		break;
	case MAIL_TRANSMIT:
		core_send_frame(core, mbuf);
		break;
	case MAIL_GOODBYE:
		request_forget_session(core, mbuf, &mail->view);
		break;
	case MAIL_ANSWER:
		core->guest.answer(core->guest.context, mbuf);
		break;
	case MAIL_SEALED:
		process_sealed(core, mbuf, &mail->view);
		break;
	}
}

void core_process_mail(struct core *core, struct rte_mbuf **mbufs, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		process_mail(core, mbufs[i]);
	request_flush(core);
	core_count_add(&core->counters, COUNT_HANDED_RECEIVED, count);
}
