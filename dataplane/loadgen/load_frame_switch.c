/* SPDX-License-Identifier: BSD-3-Clause */
/* Switches frames between nodes: learns each port's MAC address, and queues frames for their
 * receiver until the delay has passed.
 */
#include "dataplane/loadgen/load_frame_switch.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/net/packet/packet_format.h"

struct frame_switch *frame_switch_create(const struct frame_switch_options *options)
{
	struct frame_switch *network =
		calloc(1, sizeof(*network) + options->port_count * sizeof(network->lines[0]));

	if (!network)
		return NULL;
	network->options = *options;
	rng_init(&network->rng, options->seed, 0);
	return network;
}

void frame_switch_destroy(struct frame_switch *network)
{
	for (uint16_t port = 0; network && port < network->options.port_count; port++) {
		struct frame_switch_line *line = &network->lines[port];

		for (; line->tail != line->head; line->tail++)
			rte_pktmbuf_free(line->frames[line->tail % FRAME_SWITCH_FRAMES_MAX].mbuf);
	}
	free(network);
}

/* Queues 'mbuf' for port 'to', or drops and frees it. NULL stands for a copy that got no buffer. */
static void pass(struct frame_switch *network, uint16_t to, struct rte_mbuf *mbuf, uint64_t now)
{
	struct frame_switch_line *line = &network->lines[to];

	if (rng_unit(&network->rng) < network->options.loss_share) {
		network->counters.lost++;
		rte_pktmbuf_free(mbuf);
	} else if (!mbuf || network->waiting == FRAME_SWITCH_FRAMES_MAX) {
		network->counters.dropped++;
		rte_pktmbuf_free(mbuf);
	} else {
		uint32_t at = line->head++ % FRAME_SWITCH_FRAMES_MAX;

		line->frames[at].mbuf = mbuf;
		line->frames[at].due = now + network->options.delay_ticks;
		network->waiting++;
	}
}

/* Returns whether the frame has gone to another node. A broadcast, or a frame for an unknown
 * address, goes to all other nodes as a copy.
 */
static bool route(struct frame_switch *network, uint16_t from, struct rte_mbuf *mbuf, uint64_t now)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const uint8_t *receiver = frame + PACKET_AT_DESTINATION_MAC;

	if (mbuf->data_len < PACKET_ETHERNET_SIZE)
		return false;
	memcpy(network->macs[from], frame + PACKET_AT_SOURCE_MAC, PACKET_MAC_SIZE);
	if (memcmp(receiver, network->options.own_mac, PACKET_MAC_SIZE) == 0)
		return false;
	for (uint16_t to = 0; to < network->options.port_count; to++) {
		if (to != from && memcmp(receiver, network->macs[to], PACKET_MAC_SIZE) == 0) {
			pass(network, to, mbuf, now);
			return true;
		}
	}
	for (uint16_t to = 0; to < network->options.port_count; to++) {
		if (to != from)
			pass(network, to, rte_pktmbuf_copy(mbuf, mbuf->pool, 0, UINT32_MAX), now);
	}
	return false;
}

uint16_t frame_switch_take(struct frame_switch *network, uint16_t port, struct rte_mbuf **mbufs,
			   uint16_t count, uint64_t now)
{
	uint16_t kept = 0;

	for (uint16_t i = 0; i < count; i++) {
		if (!route(network, port, mbufs[i], now))
			mbufs[kept++] = mbufs[i];
	}
	return kept;
}

void frame_switch_deliver(struct frame_switch *network, uint64_t now)
{
	const struct frame_switch_options *options = &network->options;

	for (uint16_t port = 0; network->waiting > 0 && port < options->port_count; port++) {
		struct frame_switch_line *line = &network->lines[port];

		for (; line->tail != line->head; line->tail++) {
			uint32_t at = line->tail % FRAME_SWITCH_FRAMES_MAX;

			if (now < line->frames[at].due ||
			    !options->transmit(options->context, port, line->frames[at].mbuf))
				break;
			network->waiting--;
			network->counters.passed++;
		}
	}
}
