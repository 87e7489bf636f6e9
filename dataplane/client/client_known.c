/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which cluster a handle belongs to. */
#include "dataplane/client/client_known.h"

#include <stdio.h>
#include <sys/param.h>

#include "dataplane/client/client.h"
#include "dataplane/client/client_handshake.h"

/* A successor is taken after the own cluster has been silent for this long. */
#define SILENCE_US 1000000u
/* It takes this long if the client was given only one node's address, and sees no other stranger. */
#define LONE_SILENCE_US 10000000u
/* A new client waits at most this long for given addresses that could outvote the first answer. */
#define CHOICE_US 200000u

/* ---- following the record ---- */

/* The session sends no further request, and is opened anew when its last one has ended. */
static void outdate(struct godwit *client, struct client_session *session)
{
	session->is_outdated = true;
	client_session_activate(client, session);
	if (client->fetch.via == session)
		client->fetch.via = NULL;
}

/* Takes the tag that the handles of this client share, and outdates the sessions with another. */
static void follow_tag(struct godwit *client)
{
	struct client_known *known = &client->known;
	const uint32_t tag = known->cluster->tag;
	const bool is_change = known->tag != WIRE_CLUSTER_UNTOLD;

	if (tag == known->tag)
		return;
	known->tag = tag;
	for (uint32_t i = 0; i < CLIENT_BUCKET_COUNT; i++) {
		for (struct client_session *at = client->buckets[i]; at; at = at->next_of_bucket) {
			if (at->state == CLIENT_SESSION_OPEN && at->cluster_tag != tag)
				outdate(client, at);
		}
	}
	known->strangers = (struct client_strangers){ .last_us = 0 };
	known->choice = (struct client_choice){ .last_us = 0 };
	if (!is_change)
		return;
	known->changed_us = client->now_us;
	known->has_news = false;
	client_map_want_anew(client, NULL);
}

/* A handle that has been idle would otherwise try one former node after the other. */
static void leave_former_nodes(struct godwit *client)
{
	const struct client_nodes *nodes = &client->known.nodes;
	const struct client_map *map = &client->map;

	for (uint32_t p = 0; p < map->partition_count && nodes->count < CLIENT_NODES_MAX; p++) {
		if (map->routes[p] &&
		    client_nodes_find(nodes, nodes->count,
				      wire_map_node_address(&map->nodes[map->owners[p]], 0)) ==
			    nodes->count) {
			client_map_leave_if_unused(client, map->routes[p]);
			client_map_want(client, NULL, false);
		}
	}
}

void client_known_tick(struct godwit *client)
{
	struct client_known *known = &client->known;
	const uint32_t serial = known->serial;

	follow_tag(client);
	if (!client_known_is_due(known) ||
	    !client_cluster_exchange(known->cluster, known->has_news ? &client->map : NULL,
				     &known->nodes, &known->serial))
		return;
	if (known->serial != serial) {
		known->strangers.replaced = 0;
		leave_former_nodes(client);
	}
	if (known->has_news && known->cluster->has_new_node)
		client->login.fetch_us = 0;
	known->has_news = false;
}

void client_known_on_map(struct godwit *client)
{
	struct client_session *home = client->map.home;

	client->known.has_news = true;
	/* A node that names owners has become a member, and the next handshake tells of which cluster. */
	if (home->cluster_tag == WIRE_CLUSTER_NONE_YET && client->map.node_count > 0)
		outdate(client, home);
}

/* Of several handles that find a cluster at the same time, the first one decides. */
static void propose(struct godwit *client, uint32_t tag)
{
	uint32_t expected = client->known.tag;

	atomic_compare_exchange_strong(&client->known.cluster->tag, &expected, tag);
	follow_tag(client);
}

void client_known_on_grant(struct godwit *client, struct client_session *session, uint32_t tag)
{
	session->cluster_tag = tag;
	session->is_outdated = false;
	if (client->known.tag == WIRE_CLUSTER_UNTOLD && tag > WIRE_CLUSTER_NONE_YET)
		propose(client, tag);
	if (tag == client->known.cluster->tag)
		client->known.cluster->granted_tag = tag;
}

/* ---- strangers ---- */

/* Returns the address of the first port of the node that has sent 'reply'. */
static struct node_address first_port_of(const struct client_session *session,
					 const struct wire_hello_reply *reply)
{
	return node_address_of_ip(session->address.ip,
				  (uint16_t)(session->address.port - reply->worker_index));
}

/* Returns the time after which a node that is greeted again and again counts as silent. */
static uint64_t pause_us_of(const struct client_session *session)
{
	return 2 * client_pace_patience_us(&session->pace, UINT32_MAX);
}

/* Any port of a node also votes for the first one, which is the one that applications give. */
static void note_vote(struct godwit *client, const struct client_session *session, uint32_t tag,
		      const struct wire_hello_reply *reply)
{
	struct client_vote vote = { .address = session->address,
				    .tag = tag,
				    .boot_id = reply->boot_id,
				    .until_us = client->now_us + pause_us_of(session) };

	client_votes_note(&client->known.votes, &client->seeds, vote);
	vote.address = first_port_of(session, reply);
	client_votes_note(&client->known.votes, &client->seeds, vote);
}

/* Greets all given addresses at once, unless the handle is not looking for a map. */
static void ask_for_votes(struct godwit *client)
{
	if (!client->fetch.is_wanted)
		return;
	for (uint32_t i = 0; i < client->seeds.address_count; i++) {
		struct client_session *session =
			client_session_find(client, client->seeds.addresses[i]);

		if (session && session->state == CLIENT_SESSION_OPEN) {
			/* The node that has granted this session may have been replaced since. */
			client_session_ask_features(client, session);
		} else if (session) {
			session->is_wanted = true;
			client_session_start(client, session);
		}
	}
}

/* Behind NAT, a node answers at another address than that of the map, which the reply then names. */
static void note_stranger(struct godwit *client, const struct client_session *session,
			  const struct wire_hello_reply *reply)
{
	const uint64_t pause_us = pause_us_of(session);
	const struct node_address first = first_port_of(session, reply);
	struct client_known *known = &client->known;
	struct client_strangers *strangers = &known->strangers;
	uint64_t silent_from_us = client->now_us;

	if (known->cluster->served_us >= strangers->silence.first_us)
		*strangers = (struct client_strangers){ .silence.first_us = client->now_us };
	/* Silence counts only while the own cluster is being asked, and its answer would be reported. */
	if (strangers->last_us == 0 || client->now_us > strangers->last_us + pause_us ||
	    !client->fetch.is_wanted)
		strangers->asking_us = client->now_us;
	else if (strangers->last_us >= known->cluster->served_us + CLIENT_REPORT_US)
		silent_from_us = strangers->last_us;
	client_cluster_note_silence(known->cluster, silent_from_us, client->now_us,
				    &strangers->silence);
	strangers->last_us = client->now_us;
	strangers->address = first;
	for (uint32_t i = 0; i < known->nodes.count; i++) {
		const struct node_address *node = &known->nodes.addresses[i];

		if (node_address_equals(node, &first) ||
		    (reply->ipv4 == session->node_ipv4 && reply->ipv4 == node_address_alias(node) &&
		     reply->base_port == node->port))
			strangers->replaced |= UINT64_C(1) << i;
	}
}

/* Only a whole and present list of the nodes can show that all of them have ended. */
static bool are_all_replaced(const struct client_known *known)
{
	return !client_known_is_due(known) && known->nodes.count > 0 &&
	       known->nodes.count < CLIENT_NODES_MAX &&
	       known->strangers.replaced == (UINT64_C(1) << known->nodes.count) - 1;
}

/* A short call adds to the silence of earlier calls, but the own cluster gets half of it to answer. */
static bool is_silent_enough(const struct godwit *client)
{
	const struct client_strangers *strangers = &client->known.strangers;

	return strangers->silence.sum_us >= SILENCE_US &&
	       client->now_us >= strangers->asking_us + MIN(SILENCE_US, client_call_us(client) / 2);
}

/* A name counts only with the addresses that it has had since the strangers began to answer. Looks
 * the names up if they are older, and returns whether they are that new now.
 */
static bool renew_names(struct godwit *client)
{
	const uint64_t since_us = client->known.strangers.silence.first_us;
	struct client_seeds *seeds = &client->seeds;

	if (seeds->has_names && seeds->found_us < since_us &&
	    client->now_us >= seeds->look_up_after_us) {
		client_seeds_look_up(seeds, &client->world, true);
		client_now_us(client);
	}
	return !seeds->has_names || seeds->found_us >= since_us;
}

/* One reused address is a majority if no other was given. Only a longer wait then keeps a pause of
 * the own cluster from sending writes there. A name needs none, because it follows its cluster.
 */
static bool may_be_reused_address(const struct godwit *client, struct client_tally tally)
{
	const struct client_strangers *strangers = &client->known.strangers;

	return tally.in_favor == 1 && !client->seeds.has_names &&
	       __builtin_popcountll(strangers->replaced) <= 1 &&
	       strangers->silence.sum_us < LONE_SILENCE_US;
}

/* Returns whether the own cluster is silent, and the one with this tag answers at more than half of
 * the given addresses. Asks for further votes if only those are missing.
 */
static bool is_successor(struct godwit *client, uint32_t tag)
{
	const bool has_ended = are_all_replaced(&client->known);
	struct client_tally tally;

	if (!(has_ended || is_silent_enough(client)) || !renew_names(client))
		return false;
	tally = client_votes_count(&client->known.votes, &client->seeds, tag, client->now_us);
	if (client_tally_is_majority(tally))
		return has_ended || !may_be_reused_address(client, tally);
	ask_for_votes(client);
	return false;
}

/* Returns whether a client without a cluster may open a session at the node of 'reply'. That node's
 * cluster needs more than half of the given addresses, or after a wait, of those that answer. A
 * node that is no member yet must not end the search while a member may still answer.
 */
static bool wins_first_choice(struct godwit *client, const struct client_session *session,
			      uint32_t tag, const struct wire_hello_reply *reply)
{
	const struct client_tally tally =
		client_votes_count(&client->known.votes, &client->seeds, tag, client->now_us);
	const bool is_member = tag > WIRE_CLUSTER_NONE_YET;
	struct client_known *known = &client->known;
	struct client_choice *choice = &known->choice;

	if (tally.total <= 1) {
		/* Logins would otherwise still want a cluster that has won an earlier choice. */
		if (known->cluster->chosen_tag != tag)
			known->cluster->chosen_tag = WIRE_CLUSTER_UNTOLD;
		return true;
	}
	if (choice->last_us == 0 || client->now_us > choice->last_us + pause_us_of(session))
		choice->due_us = client->now_us + MIN(CHOICE_US, client_call_us(client) / 4);
	choice->last_us = client->now_us;
	if (is_member && tally.against > 0 && tally.against >= tally.in_favor) {
		known->strangers.last_us = client->now_us;
		known->strangers.address = first_port_of(session, reply);
	} else if (client->now_us >= choice->due_us ||
		   (is_member ? client_tally_is_majority(tally) : tally.in_favor >= tally.total)) {
		if (is_member)
			known->cluster->chosen_tag = tag;
		/* The nodes whose answers came too early are greeted again at once. */
		choice->due_us = MIN(choice->due_us, client->now_us);
		return true;
	}
	ask_for_votes(client);
	return false;
}

bool client_known_admits(struct godwit *client, struct client_session *session, uint32_t tag,
			 const struct wire_hello_reply *reply)
{
	struct client_known *known = &client->known;

	follow_tag(client);
	note_vote(client, session, tag, reply);
	/* A session in the second step of its handshake is not judged again. Its node has won the
	 * choice in the first step, and the votes may have expired while the client fetched a ticket.
	 */
	if (known->tag == WIRE_CLUSTER_UNTOLD)
		return session->state == CLIENT_SESSION_PROVING ||
		       wins_first_choice(client, session, tag, reply);
	if (tag <= WIRE_CLUSTER_NONE_YET)
		return false;
	/* A change is final only with a session, because the other cluster may refuse the client. */
	if (tag != known->tag && tag == known->cluster->granted_tag) {
		propose(client, tag);
	} else if (tag != known->tag) {
		note_stranger(client, session, reply);
		if (is_successor(client, tag))
			propose(client, tag);
	}
	if (tag == known->tag)
		client_known_note_answer(known, client->now_us);
	return tag == known->tag;
}

bool godwit_stranger(const struct godwit *client, char *address, size_t address_size)
{
	const struct client_strangers *strangers = &client->known.strangers;
	char whole[NODE_ADDRESS_TEXT_SIZE];

	if (strangers->last_us == 0 || client->now_us > strangers->last_us + client->timeout_us)
		return false;
	snprintf(address, address_size, "%s", node_address_format(&strangers->address, whole));
	return true;
}
