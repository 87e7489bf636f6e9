/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the partition map and routes by it. */
#include "dataplane/client/client_map.h"

#include <stdlib.h>

#include "dataplane/client/client.h"
#include "dataplane/wire/wire_partition.h"

/* Questions for one page before another session is asked. */
#define TRIES_MAX 3u
/* Addresses that are greeted at a time. */
#define GREETED_AT_ONCE 4u
/* Intervals without any answer after which names are looked up again. */
#define SILENT_INTERVALS 6u
/* A time-out begins a search when no node has replied for so long, not even too late. A search would only add to a node's queue. */
#define UNSERVED_US 1000000u
/* Another node than the one that refuses is looked for so many intervals, and not again for so long. */
#define ELSEWHERE_INTERVALS 5u
#define ELSEWHERE_PAUSE_US 1000000u
/* A node that was tried in a search comes after all others for so long: it may be cut off with the one that refuses or is silent. */
#define TRIED_US 30000000u
/* No older map replaces one that a node gave less than this long ago, because the older one is probably a minority's. */
#define CONFIRMED_US 1000000u
/* The handshakes that a forced fetch begins go on for so long, although the fetch may end earlier. */
#define GREETING_US 1000000u
/* A port to which the map has no route counts as a former one when it has not been used for so long. */
#define FORMER_US 5000000u
#define SILENT_MAX 128u
/* A handle without a map that has greeted all addresses looks for others after so many intervals. */
#define GREETED_INTERVALS 8u

void client_map_fini(struct client_map *map)
{
	free(map->nodes);
	free(map->owners);
	free(map->routes);
	*map = (struct client_map){ 0 };
}

void client_map_want(struct godwit *client, struct client_session *prefer, bool is_forced)
{
	client->fetch.is_wanted = true;
	client->fetch.is_forced |= is_forced;
	if (prefer)
		client->fetch.prefer = prefer;
}

static void note_tried(struct godwit *client, const struct client_session *session)
{
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++)
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket)
			if (at->boot_id == session->boot_id)
				at->tried_us = client->now_us;
}

void client_map_doubt(struct godwit *client, const struct client_session *silent)
{
	client_map_want(client, NULL, true);
	note_tried(client, silent);
}

void client_map_on_timeout(struct godwit *client)
{
	if (client->now_us >= client->known.cluster->served_us + UNSERVED_US)
		client_map_want(client, NULL, true);
}

/* Whether the node that is being asked has sent a page of the map, or has granted or replied lately. */
static bool is_answering(const struct godwit *client)
{
	const struct client_map_fetch *fetch = &client->fetch;

	return fetch->via &&
	       (fetch->next > 0 || client->now_us < fetch->via->stamp_us + UNSERVED_US);
}

void client_map_on_found(struct godwit *client, struct client_session *session)
{
	struct client_map_fetch *fetch = &client->fetch;

	if (!fetch->is_wanted || is_answering(client))
		return;
	fetch->prefer = session;
	fetch->via = NULL;
	fetch->not_before_us = client->now_us;
}

void client_map_want_anew(struct godwit *client, struct client_session *session)
{
	client_map_want(client, session, true);
	client->fetch.confirmed_until_us = 0;
}

static bool knows_others(const struct godwit *client)
{
	return client->fetch.knows_others || client->seeds.address_count > 1 ||
	       client->known.nodes.count > 1;
}

bool client_map_want_elsewhere(struct godwit *client, struct client_session *session)
{
	struct client_map_fetch *fetch = &client->fetch;

	if (client->now_us < fetch->elsewhere_after_us)
		return fetch->is_wanted && fetch->avoid;
	if (!knows_others(client))
		return false;
	client_map_want(client, NULL, false);
	note_tried(client, session);
	fetch->via = NULL;
	fetch->not_before_us = client->now_us;
	fetch->avoid = session;
	fetch->avoid_until_us = client->now_us + ELSEWHERE_INTERVALS * client->retry_interval_us;
	fetch->elsewhere_after_us = client->now_us + ELSEWHERE_PAUSE_US;
	return true;
}

void client_map_notice(struct godwit *client, struct client_session *session, uint32_t version)
{
	if (client->map.partition_count && (int32_t)(version - client->map.version) > 0)
		client_map_want(client, session, false);
}

/* ---- asking ---- */

/* A request in flight gets the few datagrams that a silent node is sent. Its reply tells of a newer map. */
static bool may_send_question(struct godwit *client, struct client_session *via)
{
	return !(via->flying > 0 && client_backoff_has_begun(&via->backoff)) &&
	       client_session_may_repeat(client, via);
}

static void ask(struct godwit *client)
{
	uint8_t bytes[WIRE_HEADER_SIZE + WIRE_MAP_REQUEST_BODY_SIZE];
	struct client_map_fetch *fetch = &client->fetch;
	struct wire_header header = { .kind = WIRE_MAP_REQUEST,
				      .session_id = fetch->via->id,
				      .token = fetch->via->token,
				      .map_version = client->map.version };

	/* Each page has its own sequence, so that a late answer is not taken for another page's. */
	if (fetch->tries == 0)
		fetch->sequence = fetch->via->next_sequence++;
	header.sequence = fetch->sequence;
	wire_header_write(bytes, &header);
	wire_map_request_write(bytes + WIRE_HEADER_SIZE, (uint16_t)fetch->next);
	if (fetch->via->path.size_max < fetch->via->datagram_size_max)
		wire_map_request_limit(bytes + WIRE_HEADER_SIZE,
				       (uint16_t)fetch->via->path.size_max);
	fetch->sent_us = client->now_us;
	fetch->tries++;
	if (!may_send_question(client, fetch->via))
		return;
	if (fetch->tries == TRIES_MAX)
		client_path_suspect(client, fetch->via, fetch->via->path.size_max);
	client_session_send(client, fetch->via, bytes, sizeof(bytes));
}

static void restart(struct godwit *client)
{
	client_map_fini(&client->fetch.pages);
	client->fetch.next = 0;
	client->fetch.tries = 0;
}

/* In a search the nodes are asked in turn, because any number of them may be cut off from the cluster. */
static bool is_searching(const struct client_map_fetch *fetch)
{
	return fetch->avoid || fetch->is_forced;
}

/* 0: it does not matter now. */
static uint64_t tried_us(const struct godwit *client, const struct client_session *session)
{
	return is_searching(&client->fetch) && client->now_us < session->tried_us + TRIED_US
		       ? session->tried_us
		       : 0;
}

/* The first few sessions that have losses. */
struct silent {
	uint32_t count;
	const struct client_session *sessions[SILENT_MAX];
};

static void find_silent(const struct godwit *client, struct silent *silent)
{
	silent->count = 0;
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++)
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket)
			if (at->state == CLIENT_SESSION_OPEN && at->losses_in_row > 0 &&
			    silent->count < SILENT_MAX)
				silent->sessions[silent->count++] = at;
}

/* A node that holds requests back may still answer at its other ports, with a map that the others have left behind. */
static uint32_t losses_of(const struct client_session *session, const struct silent *silent)
{
	uint32_t losses = session->losses_in_row;

	for (uint32_t i = 0; i < silent->count; i++) {
		if (silent->sessions[i]->boot_id == session->boot_id &&
		    silent->sessions[i]->losses_in_row > losses)
			losses = silent->sessions[i]->losses_in_row;
	}
	return losses;
}

static bool is_better(const struct godwit *client, const struct client_session *a,
		      const struct client_session *b, const struct silent *silent)
{
	if (b && tried_us(client, a) != tried_us(client, b))
		return tried_us(client, a) < tried_us(client, b);
	return !b || losses_of(a, silent) < losses_of(b, silent);
}

static bool may_ask(const struct client_map_fetch *fetch, const struct client_session *session)
{
	return session->state == CLIENT_SESSION_OPEN && !session->is_outdated &&
	       (!fetch->avoid || fetch->avoid->boot_id != session->boot_id);
}

/* The one preferred, else the open session whose turn it is, with the fewest losses, another than
 * 'failed' if there is any.
 */
static struct client_session *choose(struct godwit *client, const struct client_session *failed)
{
	struct client_session *best = client->fetch.prefer;
	struct silent silent;

	if (best && best != failed && may_ask(&client->fetch, best))
		return best;
	best = NULL;
	find_silent(client, &silent);
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++)
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket)
			if (may_ask(&client->fetch, at) && at != failed &&
			    is_better(client, at, best, &silent))
				best = at;
	return best;
}

static void greet(struct godwit *client, struct node_address address)
{
	struct client_session *session = client_session_find(client, address);

	if (!session || session->state == CLIENT_SESSION_OPEN)
		return;
	session->is_wanted = true;
	client_session_start(client, session);
}

/* A new handle may give up within the usual wait, so it waits less if another has failed before it. */
static bool is_hurried(const struct godwit *client)
{
	return client->is_resumed && client->map.partition_count == 0 && client->seeds.has_names &&
	       client->now_us >= client->seeds.look_up_after_us;
}

/* When nobody answers, the nodes may have come back at other addresses. */
static void renew_seeds(struct godwit *client)
{
	struct client_seeds *seeds = &client->seeds;
	const uint32_t intervals = is_hurried(client) ? 1 : SILENT_INTERVALS;
	bool is_silent = client->now_us - client->heard_us >= intervals * client->retry_interval_us;

	if (!seeds->has_names || client->now_us < seeds->look_up_after_us ||
	    (seeds->address_count && !is_silent))
		return;
	client_seeds_look_up(seeds, &client->world, true);
	client_now_us(client);
}

/* Nobody is open, or nobody answered: greet whoever may know the cluster, some at a time. */
static void greet_some(struct godwit *client)
{
	const struct client_nodes *nodes = &client->known.nodes;
	uint32_t first = client->greeted_first + client->greeted;

	renew_seeds(client);
	client->greeted += GREETED_AT_ONCE;
	for (uint32_t i = 0; i < GREETED_AT_ONCE && i < client->seeds.address_count; i++)
		greet(client, client->seeds.addresses[(first + i) % client->seeds.address_count]);
	for (uint32_t i = 0; i < GREETED_AT_ONCE && i < nodes->count; i++)
		greet(client, nodes->addresses[(first + i) % nodes->count]);
}

uint32_t client_map_greeting_next(const struct godwit *client)
{
	return client->greeted_first + MAX(client->greeted, 2 * GREETED_AT_ONCE) - GREETED_AT_ONCE;
}

/* All nodes with a session have been tried. The map of a minority names no others any more, but earlier maps did. A search that
 * avoids a node is over with the first answer, so it asks nobody in its first interval.
 */
static void greet_others(struct godwit *client)
{
	uint64_t began_us = client->fetch.elsewhere_after_us - ELSEWHERE_PAUSE_US;
	uint32_t count = 0;

	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT && count < GREETED_AT_ONCE; i++) {
		struct client_session *at = client->buckets[client->fetch.bucket_next];

		client->fetch.bucket_next = (client->fetch.bucket_next + 1) % CLIENT_BUCKET_COUNT;
		for (; at; at = at->next_of_bucket) {
			count += at->state != CLIENT_SESSION_OPEN;
			greet(client, at->address);
		}
	}
	greet_some(client);
	if (!client->fetch.avoid)
		client->fetch.greet_until_us = client->now_us + GREETING_US;
	else if (count > 0 && client->now_us < began_us + client->retry_interval_us)
		client->fetch.via = NULL;
}

/* A write may be queried until its time is over, and its session has to stay for that. */
void client_map_leave_if_unused(struct godwit *client, struct client_session *session)
{
	uint64_t unused_us = client->timeout_us > FORMER_US ? client->timeout_us : FORMER_US;

	if (!session->is_active && client->now_us - session->used_us > unused_us)
		client_session_leave(client, session);
}

/* Most former nodes have ended, and asking each in turn would delay every failover. Without a session they are greeted several at a time. */
static void leave_former_nodes(struct godwit *client)
{
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++)
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket)
			if (at->routed_map != client->fetch.installed && at != client->map.home)
				client_map_leave_if_unused(client, at);
}

/* Returns the time until the next search for somebody to ask. Handshakes repeat themselves, and the first grant ends the pause.
 * Hundreds of new handles would otherwise take the CPU that their handshakes need.
 */
static uint64_t search_pause_us(const struct godwit *client)
{
	const bool only_waits = client->map.partition_count == 0 && !is_hurried(client) &&
				client->seeds.address_count > 0 &&
				client->greeted >= client->seeds.address_count &&
				client->greeted >= client->known.nodes.count;

	return client->retry_interval_us * (only_waits ? GREETED_INTERVALS : 1);
}

static void ask_anybody(struct godwit *client, struct client_session *failed)
{
	struct client_map_fetch *fetch = &client->fetch;

	restart(client);
	if (is_searching(fetch))
		leave_former_nodes(client);
	fetch->via = choose(client, failed);
	if (is_searching(fetch) && knows_others(client) &&
	    (!fetch->via || tried_us(client, fetch->via) != 0))
		greet_others(client);
	else if (!fetch->via || failed)
		greet_some(client);
	if (is_searching(fetch) && fetch->via)
		note_tried(client, fetch->via);
	if (!fetch->via && failed && failed->state == CLIENT_SESSION_OPEN)
		fetch->via = failed;
	fetch->prefer = NULL;
	if (fetch->via)
		ask(client);
	else
		fetch->not_before_us = client->now_us + search_pause_us(client);
}

/* A question that got no answer is repeated only while an operation is pending, or a map is missing.
 * Idle handles would otherwise keep slow nodes busy for ever.
 */
static bool is_sought(const struct godwit *client)
{
	return client->fetch.is_wanted && (!client->fetch.via || client->map.partition_count == 0 ||
					   !TAILQ_EMPTY(&client->live));
}

/* They outlast the gaps between calls with short timeouts. */
bool client_map_needs_handshakes(const struct godwit *client)
{
	return is_sought(client) ||
	       (client->fetch.is_wanted && client->now_us < client->fetch.sent_us + GREETING_US);
}

void client_map_tick(struct godwit *client)
{
	struct client_map_fetch *fetch = &client->fetch;

	if (fetch->avoid && client->now_us >= fetch->avoid_until_us) {
		fetch->avoid = NULL; /* there is no other */
		fetch->is_wanted = fetch->is_forced || client->map.partition_count == 0;
	}
	if (!fetch->is_wanted)
		return;
	if (!fetch->via) {
		if (client->now_us >= fetch->not_before_us)
			ask_anybody(client, NULL);
	} else if (fetch->via->state != CLIENT_SESSION_OPEN) {
		ask_anybody(client, NULL);
	} else if (client->now_us >= client_map_due_us(client)) {
		if (fetch->tries < TRIES_MAX)
			ask(client);
		else
			ask_anybody(client, fetch->via);
	}
}

uint64_t client_map_due_us(const struct godwit *client)
{
	const struct client_map_fetch *fetch = &client->fetch;

	if (!is_sought(client))
		return CLIENT_FOREVER;
	return fetch->via ? fetch->sent_us + client_pace_patience_us(&fetch->via->pace, 0)
			  : fetch->not_before_us;
}

/* ---- answers ---- */

/* The number of 'node' among the nodes of all pages, added if it is new. */
static uint16_t node_index(struct client_map *pages, struct wire_map_node node)
{
	uint32_t i = 0;

	while (i < pages->node_count &&
	       (pages->nodes[i].ipv4 != node.ipv4 || pages->nodes[i].base_port != node.base_port ||
		memcmp(pages->nodes[i].ipv6, node.ipv6, sizeof(node.ipv6)) != 0))
		i++;
	if (i == CLIENT_NODE_COUNT_MAX)
		return WIRE_MAP_NO_OWNER;
	if (i == pages->node_count)
		pages->node_count++;
	pages->nodes[i] = node;
	return (uint16_t)i;
}

static bool pages_init(struct client_map *pages, uint32_t partition_count, uint32_t version)
{
	pages->nodes = calloc(CLIENT_NODE_COUNT_MAX, sizeof(pages->nodes[0]));
	pages->owners = calloc(partition_count, sizeof(pages->owners[0]));
	pages->routes = calloc(partition_count, sizeof(struct client_session *));
	if (!pages->nodes || !pages->owners || !pages->routes) {
		client_map_fini(pages);
		return false;
	}
	pages->partition_count = partition_count;
	pages->version = version;
	return true;
}

static void pages_add(struct client_map *pages, const struct wire_map_reply *page)
{
	for (uint16_t i = 0; i < page->owner_count; i++) {
		uint16_t owner = wire_map_reply_owner(page, i);

		if (owner != WIRE_MAP_NO_OWNER)
			owner = node_index(pages, wire_map_reply_node(page, owner));
		pages->owners[page->first_partition + i] = owner;
	}
}

/* ---- putting it to use ---- */

static bool find_routes(struct godwit *client, struct client_map *map)
{
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (map->owners[p] == WIRE_MAP_NO_OWNER)
			continue;
		map->routes[p] = client_session_find(
			client, wire_map_node_address(&map->nodes[map->owners[p]], p));
		if (!map->routes[p])
			return false;
	}
	return true;
}

/* What is queued or waits for a route, but was not sent, goes where the map says now. */
static void reroute(struct godwit *client)
{
	struct client_operation_list moved = TAILQ_HEAD_INITIALIZER(moved);
	struct client_operation *operation;
	struct client_session *session;

	TAILQ_FOREACH(operation, &client->unrouted, list_link)
	operation->is_unrouted = false;
	TAILQ_CONCAT(&moved, &client->unrouted, list_link);
	client->reroute_us = CLIENT_FOREVER;
	TAILQ_FOREACH(session, &client->active, active_link)
	{
		while ((operation = TAILQ_FIRST(&session->queue))) {
			client_session_unqueue(session, operation);
			TAILQ_INSERT_TAIL(&moved, operation, list_link);
		}
	}
	while ((operation = TAILQ_FIRST(&moved))) {
		TAILQ_REMOVE(&moved, operation, list_link);
		operation->redirect = NODE_ADDRESS_NONE;
		client_route(client, operation);
	}
}

static void install(struct godwit *client, struct client_session *home)
{
	struct client_map_fetch *fetch = &client->fetch;
	struct client_map *map = &client->map;
	bool is_older = (int32_t)(fetch->pages.version - map->version) < 0;
	bool takes_older = fetch->is_forced && client->now_us >= fetch->confirmed_until_us;

	client->stats.maps_fetched++;
	if ((map->partition_count && is_older && !takes_older) ||
	    !find_routes(client, &fetch->pages)) {
		client_map_fini(&fetch->pages);
		return;
	}
	client_map_fini(map);
	*map = fetch->pages;
	map->home = home;
	fetch->installed++;
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (map->routes[p])
			map->routes[p]->routed_map = fetch->installed;
	}
	fetch->confirmed_until_us = client->now_us + CONFIRMED_US;
	fetch->knows_others |= map->node_count > 1;
	fetch->pages = (struct client_map){ 0 };
	client_known_on_map(client);
	reroute(client);
}

bool client_map_is_asked(const struct godwit *client, const struct client_session *session,
			 const struct wire_header *header)
{
	const struct client_map_fetch *fetch = &client->fetch;

	return fetch->is_wanted && fetch->via == session && header->sequence == fetch->sequence &&
	       header->token == session->token && session->state == CLIENT_SESSION_OPEN;
}

static void finish(struct godwit *client, struct client_session *session)
{
	struct client_map_fetch *fetch = &client->fetch;

	session->used_us = client->now_us;
	client_known_note_answer(&client->known, client->now_us);
	fetch->via = NULL;
	fetch->avoid = NULL;
	fetch->is_wanted = false;
	install(client, session);
	restart(client);
	fetch->is_forced = false;
	fetch->is_wanted = client->map.partition_count == 0;
	fetch->not_before_us = client->now_us + client->retry_interval_us;
}

bool client_map_on_reply(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, const uint8_t *body, size_t body_size)
{
	struct client_map_fetch *fetch = &client->fetch;
	struct wire_map_reply page;

	if (!client_map_is_asked(client, session, header) || header->session_id != session->id ||
	    !wire_map_reply_read(body, body_size, &page) || page.first_partition != fetch->next)
		return false;
	client_backoff_reset(&session->backoff);
	if (fetch->next && (fetch->pages.version != header->map_version ||
			    fetch->pages.partition_count != page.partition_count)) {
		restart(client); /* the map changed between two pages */
		ask(client);
		return true;
	}
	if (fetch->next == 0) {
		client_map_fini(&fetch->pages);
		if (!pages_init(&fetch->pages, page.partition_count, header->map_version))
			return false;
		fetch->pages.has_slots = session->has_slots;
	}
	pages_add(&fetch->pages, &page);
	fetch->next += page.owner_count;
	fetch->tries = 0;
	if (fetch->next < page.partition_count)
		ask(client);
	else
		finish(client, session);
	return true;
}

/* ---- routing ---- */

struct client_session *client_map_route(struct godwit *client,
					const struct client_operation *operation)
{
	const struct client_map *map = &client->map;
	struct client_session *session;
	uint32_t partition;

	if (operation->redirect.port)
		return client_session_find(client, operation->redirect);
	if (map->partition_count == 0)
		return NULL;
	partition = wire_place_key(client_operation_key(operation), operation->key_size,
				   map->partition_count, map->has_slots);
	session = map->routes[partition];
	/* The owner may begin to serve, or come back, without a new version of the map. */
	if (!session && client->now_us >= client->fetch.confirmed_until_us)
		client_map_want(client, NULL, false);
	return session ? session : map->home; /* without an owner anybody can say so */
}
