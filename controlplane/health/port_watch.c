/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs how the data port has changed since the last look, and schedules the ARP packets that make its address known. */
#include "controlplane/health/port_watch.h"

#include <inttypes.h>

/* These ARP packets are sent in order when the link has come up. Each row also says how long to wait before the next one. */
static const struct {
	enum dataplane_arp what;
	uint32_t wait_ms;
} sayings[] = {
	{ DATAPLANE_ARP_QUESTION, 200 },      { DATAPLANE_ARP_QUESTION, 200 },
	{ DATAPLANE_ARP_ANNOUNCEMENT, 1000 }, { DATAPLANE_ARP_ANNOUNCEMENT, 1000 },
	{ DATAPLANE_ARP_ANNOUNCEMENT, 0 },
};
#define SAYING_COUNT (sizeof(sayings) / sizeof(sayings[0]))
#define QUESTION_COUNT 2u

void port_watch_init(struct port_watch *watch, enum port_kind kind, uint32_t host_ipv4,
		     const struct log *log)
{
	*watch = (struct port_watch){
		.log = log,
		.kind = kind,
		.has_network = kind != PORT_MEMIF && (kind != PORT_TAP || host_ipv4 == 0),
		.started_ms = world_now_ms(log->world),
		.told = PORT_LINK_UP,
	};
}

/* ---- the link ---- */

static const char *describe(const struct port_watch *watch, enum port_link state)
{
	switch (state) {
	case PORT_LINK_UP:
		return "the link is back";
	case PORT_LINK_LOST:
		return watch->kind == PORT_MEMIF ? "the other side has disconnected: no client "
						   "reaches this node until it connects again"
						 : "no link, so no client reaches this node: check "
						   "the cable and the other end";
	case PORT_LINK_DOWN:
		return "the interface is down, so no client reaches this node: run 'ip link set "
		       "DEVICE up'";
	case PORT_LINK_NO_ADDRESS:
		return "this host no longer has the node's address, so clients do not reach this "
		       "node: add the address again, or restart this node with the new one";
	case PORT_LINK_GONE:
		if (watch->kind == PORT_SOCKET)
			return "the interface was removed: create it again, with the node's "
			       "address";
		return watch->kind == PORT_TAP
			       ? "the interface was removed: restart this node, which creates it"
			       : "the interface was removed: create it again, then restart this "
				 "node";
	}
	return "";
}

/* Whether the link has never been up, and that deserves no warning yet. The other side of a memif may connect at any time, and
 * a network card needs a while to negotiate its speed.
 */
static bool is_starting(const struct port_watch *watch, enum port_link state)
{
	return state == PORT_LINK_LOST && !watch->was_up &&
	       (watch->kind == PORT_MEMIF ||
		world_now_ms(watch->log->world) - watch->started_ms < PORT_WATCH_START_MS);
}

static void judge_link(struct port_watch *watch, const struct dataplane_link *link)
{
	bool is_new = link->state != watch->seen;

	watch->seen = link->state;
	if (is_new || link->state == watch->told || is_starting(watch, link->state))
		return;
	watch->told = link->state;
	if (link->state == PORT_LINK_UP)
		log_info(watch->log, "port", describe(watch, link->state), "device=%s",
			 link->device);
	else
		log_warning(watch->log, "port", describe(watch, link->state), "device=%s",
			    link->device);
}

static void judge_bypass(struct port_watch *watch, const struct dataplane_link *link)
{
	if (link->state != PORT_LINK_UP || watch->told != PORT_LINK_UP)
		return;
	if (link->has_lost_bypass && !watch->told_lost_bypass)
		log_warning(watch->log, "port",
			    "the node's address has another interface or MAC address than at the "
			    "start, so its datagrams go through the kernel: restart this node to "
			    "use XDP again",
			    "device=%s", link->device);
	watch->told_lost_bypass = link->has_lost_bypass;
}

static void judge_mtu(struct port_watch *watch, const struct dataplane_link *link)
{
	bool is_small = link->mtu < link->mtu_used;

	if (is_small && !watch->is_small)
		log_warning(watch->log, "port",
			    "the interface has a smaller MTU than at the start, so large answers "
			    "are lost: raise the MTU, or restart this node",
			    "device=%s mtu=%u mtu_at_start=%u", link->device, link->mtu,
			    link->mtu_used);
	watch->is_small = is_small;
}

static void judge_room(struct port_watch *watch, const struct dataplane_link *link)
{
	if (watch->told_room || link->room.granted >= link->room.wanted)
		return;
	watch->told_room = true;
	log_warning(
		watch->log, "port",
		"the kernel grants smaller socket buffers than the node asked for, so bursts of "
		"many clients are lost and sent again: run the command as root",
		"granted=%u command=\"sysctl -w net.core.rmem_max=%u net.core.wmem_max=%u\"",
		link->room.granted, link->room.wanted, link->room.wanted);
}

/* ---- the address ---- */

static void judge_rival(struct port_watch *watch, const struct dataplane_link *link,
			uint64_t now_ms)
{
	const uint8_t *mac = link->rival_mac;

	if (link->rival_heard_ms != watch->rival_heard_ms) {
		if (watch->rival_ms == 0)
			log_warning(
				watch->log, "port",
				"another machine has this node's data.address: clients reach one "
				"or the other; give one of them another address",
				"its_mac=%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
				mac[3], mac[4], mac[5]);
		watch->rival_heard_ms = link->rival_heard_ms;
		watch->rival_ms = now_ms;
	} else if (watch->rival_ms != 0 && now_ms - watch->rival_ms >= PORT_WATCH_RIVAL_GONE_MS) {
		log_info(watch->log, "port", "no other machine uses this node's data.address now");
		watch->rival_ms = 0;
		watch->said = QUESTION_COUNT;
	}
}

static enum dataplane_arp say(struct port_watch *watch, uint64_t now_ms)
{
	if (now_ms < watch->say_ms)
		return DATAPLANE_ARP_NOTHING;
	if (watch->rival_ms != 0) {
		watch->say_ms = now_ms + PORT_WATCH_RIVAL_ASK_MS;
		return DATAPLANE_ARP_QUESTION;
	}
	if (watch->said == SAYING_COUNT)
		return DATAPLANE_ARP_NOTHING;
	watch->say_ms = now_ms + sayings[watch->said].wait_ms;
	return sayings[watch->said++].what;
}

enum dataplane_arp port_watch_look(struct port_watch *watch, const struct dataplane_link *link)
{
	uint64_t now_ms = world_now_ms(watch->log->world);
	bool is_up = link->state == PORT_LINK_UP;

	judge_link(watch, link);
	judge_bypass(watch, link);
	judge_mtu(watch, link);
	judge_room(watch, link);
	judge_rival(watch, link, now_ms);
	if (is_up && !watch->is_up) {
		watch->said = 0;
		watch->say_ms = now_ms;
	}
	watch->is_up = is_up;
	watch->was_up |= is_up;
	return is_up && watch->has_network ? say(watch, now_ms) : DATAPLANE_ARP_NOTHING;
}
