/* SPDX-License-Identifier: BSD-3-Clause */
/* One link per node that was ever spoken to; up to two channels in it. */
#include "controlplane/migration/window/sync_links.h"

#include <errno.h>
#include <stdlib.h>

struct sync_link {
	struct sync_link *next;
	struct sync_links *links;
	uint64_t node;
	struct bus_channel *own; /* opened here */
	bool is_own_open;
	struct bus_channel *theirs; /* opened there; frames may be sent once one came */
	bool is_theirs_open;
	bool was_theirs_first; /* It opened while the own one was not open yet. */
	bool is_wanted; /* something was to be said, or the channel broke meanwhile */
	bool has_lost;  /* a channel has ended or refused a frame, and the host has not heard of that */
	uint64_t used_ms;
	uint64_t retry_at_ms;
	uint32_t retry_ms;
};

struct sync_links {
	struct bus_transport *transport;
	const struct world *world;
	struct sync_links_host host;
	struct sync_links_counters counters;
	struct sync_link *first;
};

/* ---- links ---- */

static struct sync_link *find(const struct sync_links *links, uint64_t node)
{
	struct sync_link *link = links->first;

	while (link && link->node != node)
		link = link->next;
	return link;
}

static struct sync_link *find_or_add(struct sync_links *links, uint64_t node)
{
	struct sync_link *link = find(links, node);

	if (link)
		return link;
	link = calloc(1, sizeof(*link));
	if (!link)
		return NULL;
	link->links = links;
	link->node = node;
	link->retry_ms = SYNC_LINKS_RETRY_MS;
	link->next = links->first;
	links->first = link;
	return link;
}

/* When both nodes begin at once, each stays on the channel that opened first. A change would make it send all open batches again. */
static struct bus_channel *channel_of(const struct sync_link *link)
{
	if (link->is_own_open && !(link->is_theirs_open && link->was_theirs_first))
		return link->own;
	return link->is_theirs_open ? link->theirs : NULL;
}

static bool is_backlogged(const struct sync_link *link)
{
	return channel_of(link) && bus_channel_pending(channel_of(link)) >= SYNC_LINKS_BACKLOG_SIZE;
}

static void touch(struct sync_link *link)
{
	link->used_ms = world_now_ms(link->links->world);
}

static void close_own(struct sync_link *link)
{
	link->has_lost |= link->is_own_open;
	bus_channel_close(link->own);
	link->own = NULL;
	link->is_own_open = false;
}

static void close_theirs(struct sync_link *link)
{
	link->has_lost |= link->is_theirs_open;
	bus_channel_close(link->theirs);
	link->theirs = NULL;
	link->is_theirs_open = false;
}

/* ---- what channels say ---- */

static void tell_connected(struct sync_link *link)
{
	link->has_lost = false;
	link->is_wanted = false;
	link->retry_ms = SYNC_LINKS_RETRY_MS;
	link->links->host.connected(link->links->host.context, link->node);
}

static void on_opened(void *context, struct bus_channel *channel)
{
	struct sync_link *link = context;

	link->is_own_open = true;
	link->links->counters.opened++;
	touch(link);
	if (channel_of(link) == channel)
		tell_connected(link);
}

static void on_frame(void *context, struct bus_channel *channel, const uint8_t *bytes, size_t size)
{
	struct sync_link *link = context;
	struct sync_links *links = link->links;
	bool is_new = channel == link->theirs && !link->is_theirs_open && !link->is_own_open;

	if (channel == link->theirs && !link->is_theirs_open) {
		link->is_theirs_open = true;
		link->was_theirs_first = is_new;
	}
	touch(link);
	links->host.frame(links->host.context, link->node, bytes, size);
	/* Afterwards: what the frame acknowledges need not be sent again. */
	if (is_new)
		tell_connected(link);
}

static void retry_later(struct sync_link *link)
{
	link->is_wanted = true;
	link->retry_at_ms = world_now_ms(link->links->world) + link->retry_ms;
	link->retry_ms *= 2;
	if (link->retry_ms > SYNC_LINKS_RETRY_MAX_MS)
		link->retry_ms = SYNC_LINKS_RETRY_MAX_MS;
}

/* Who opened a channel opens it again; the other side waits until it has something to say. */
static void on_closed(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	struct sync_link *link = context;

	(void)close;
	link->links->counters.broken++;
	/* The other side's channel counts too, because a node of release 0.3.0 repeats an ACK only for a repeated batch. */
	link->has_lost |= channel == link->theirs ? link->is_theirs_open : link->is_own_open;
	if (channel == link->theirs) {
		link->theirs = NULL;
		link->is_theirs_open = false;
		return;
	}
	link->own = NULL;
	link->is_own_open = false;
	retry_later(link);
}

static const struct bus_channel_handlers handlers = { .opened = on_opened,
						      .frame = on_frame,
						      .closed = on_closed };

static enum bus_refusal accept_link(void *context, struct bus_channel *channel,
				    const struct bus_peer *peer, char *detail)
{
	struct sync_link *link = find_or_add(context, peer->id);

	(void)detail;
	if (!link)
		return BUS_REFUSED_BUSY;
	close_theirs(link);
	link->theirs = channel;
	touch(link);
	bus_channel_set_handlers(channel, &handlers, link);
	return BUS_ACCEPTED;
}

/* ---- opening ---- */

static void open_own(struct sync_link *link)
{
	struct sync_links *links = link->links;
	struct node_address address;

	link->was_theirs_first = false; /* What broke the own channel may have broken theirs unnoticed. */
	link->is_wanted = false;
	if (links->host.find_address(links->host.context, link->node, &address))
		link->own = bus_transport_open(links->transport, &address, SYNC_LINKS_SERVICE,
					       &handlers, link);
	if (!link->own)
		retry_later(link);
}

static void want(struct sync_link *link)
{
	if (link->own)
		return;
	if (world_now_ms(link->links->world) >= link->retry_at_ms)
		open_own(link);
	else
		link->is_wanted = true;
}

void sync_links_send(struct sync_links *links, uint64_t node, const uint8_t *bytes, size_t size)
{
	struct sync_link *link = find_or_add(links, node);
	struct bus_channel *channel = link ? channel_of(link) : NULL;

	if (link)
		touch(link);
	if (channel && bus_channel_send(channel, bytes, size) == 0)
		return;
	links->counters.lost++;
	if (channel)
		link->has_lost = true;
	else if (link)
		want(link);
}

bool sync_links_is_backlogged(const struct sync_links *links, uint64_t node)
{
	const struct sync_link *link = find(links, node);

	return link && is_backlogged(link);
}

/* ---- time ---- */

static void tick(struct sync_link *link, uint64_t now_ms)
{
	bool is_idle = now_ms - link->used_ms >= SYNC_LINKS_IDLE_MS;

	if (is_idle)
		link->is_wanted = false;
	if (is_idle && link->own)
		close_own(link);
	if (link->is_wanted && !link->own && now_ms >= link->retry_at_ms)
		open_own(link);
	/* If a channel is being opened, the host hears of the loss when that is done. */
	if (link->has_lost && (channel_of(link) ? !is_backlogged(link) : !link->own && !link->is_wanted))
		tell_connected(link);
}

void sync_links_tick(struct sync_links *links)
{
	uint64_t now_ms = world_now_ms(links->world);

	for (struct sync_link *link = links->first; link; link = link->next)
		tick(link, now_ms);
}

void sync_links_reset(struct sync_links *links, uint64_t node)
{
	struct sync_link *link = find(links, node);

	if (!link)
		return;
	close_own(link);
	close_theirs(link);
	link->has_lost = true;
	link->is_wanted = false;
	link->retry_at_ms = 0;
	link->retry_ms = SYNC_LINKS_RETRY_MS;
}

void sync_links_shorten(struct sync_links *links, uint64_t node)
{
	const struct sync_link *link = find(links, node);
	struct node_address address;

	if (!links->host.find_address(links->host.context, node, &address))
		return;
	bus_transport_shorten(links->transport, &address);
	if (link && channel_of(link) && !bus_channel_is_short(channel_of(link)))
		sync_links_reset(links, node);
}

/* ---- life ---- */

int sync_links_create(struct sync_links **links, struct bus_transport *transport,
		      const struct world *world, const struct sync_links_host *host)
{
	struct sync_links *new = calloc(1, sizeof(*new));

	if (!new)
		return -ENOMEM;
	new->transport = transport;
	new->world = world;
	new->host = *host;
	if (bus_transport_serve(transport, SYNC_LINKS_SERVICE, accept_link, new) != 0) {
		free(new);
		return -ENOMEM;
	}
	*links = new;
	return 0;
}

void sync_links_destroy(struct sync_links *links)
{
	if (!links)
		return;
	while (links->first) {
		struct sync_link *link = links->first;

		links->first = link->next;
		close_own(link);
		close_theirs(link);
		free(link);
	}
	free(links);
}

size_t sync_links_pending(const struct sync_links *links)
{
	size_t pending = 0;

	for (const struct sync_link *link = links->first; link; link = link->next) {
		const struct bus_channel *channel = channel_of(link);

		pending += channel ? bus_channel_pending(channel) : 0;
	}
	return pending;
}

const struct sync_links_counters *sync_links_counters(const struct sync_links *links)
{
	return &links->counters;
}
