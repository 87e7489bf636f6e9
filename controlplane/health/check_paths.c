/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports the members and links that lose frames or stall copies, and those where requests fail. */
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/health/findings.h"
#include "controlplane/health/sickness.h"

/* A finding names at most so many nodes or links. */
#define PLACES_MAX 6u

/* Reports all links with this symptom for which no member is to blame, in one finding. */
static void check_links(struct findings *f, enum peer_symptom symptom, const bool *is_skipped)
{
	const struct membership *members = cluster_members(f->cluster);
	const struct sickness_words *words = NULL;
	const char *ends[2] = { "", "" };
	uint32_t count = 0;
	char more[48] = "";

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		for (uint32_t j = 0; j < i && !is_skipped[i]; j++) {
			const struct member *a = membership_at(members, j),
					    *b = membership_at(members, i);

			if (is_skipped[j] || nodes_symptom(&a->node, &b->node) != symptom ||
			    count++ > 0)
				continue;
			ends[0] = a->node.name;
			ends[1] = b->node.name;
			words = sickness_words(symptom, sickness_is_flow_dead(&a->node, &b->node));
		}
	}
	if (count > 1)
		snprintf(more, sizeof(more), ", and on %u more of its links", count - 1);
	if (words)
		cluster_check_notice(f, "link_sick",
				     "%s %s between %s and %s%s. The likely cause is %s: %s",
				     words->network, words->symptom, ends[0], ends[1], more,
				     words->cause, words->remedy);
}

static void check_flows(struct findings *f, const struct node *node)
{
	char name[NODE_NAME_SIZE];

	if (node_ids_count(&node->health.dead_flows) > 0)
		cluster_check_notice(
			f, "flow_dead",
			"%s and %s reach each other only on some pairs of their UDP ports: "
			"look for a dead leg of a bond, a dead one of several equal routes, "
			"or a firewall",
			node->name,
			membership_name(cluster_members(f->cluster), node->health.dead_flows.ids[0],
					name));
}

static void report_sick(struct findings *f, const struct member *member, enum peer_symptom symptom)
{
	const struct sickness_words *words =
		sickness_words(symptom, sickness_dead_flows(f->cluster, &member->node) > 0);

	cluster_check_found(f, "member_sick", "%s %s on %s%s. The likely cause is %s: %s",
			    member->node.name, words->symptom, words->network,
			    member_is_sick(member) ? ", so it gives its partitions and clients away"
						   : "",
			    words->cause, words->remedy);
}

void cluster_check_paths(struct findings *f)
{
	bool is_skipped[NODE_COUNT_MAX] = { false };

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);
		const enum peer_symptom symptom = sickness_of(f->cluster, member);

		is_skipped[i] = !member || symptom != PEER_SOUND;
		if (member && symptom != PEER_SOUND)
			report_sick(f, member, symptom);
		if (member)
			check_flows(f, &member->node);
	}
	for (enum peer_symptom symptom = PEER_LOSSY; symptom != PEER_SOUND; symptom--)
		check_links(f, symptom, is_skipped);
}

static void add_place(char *text, size_t size, const char *from, const char *to)
{
	const size_t at = strlen(text);

	if (strcmp(from, to) == 0)
		snprintf(text + at, size - at, "%s at %s", at ? "," : "", from);
	else
		snprintf(text + at, size - at, "%s from %s to %s", at ? "," : "", from, to);
}

/* Names the member that the most others fail to reach, unless there is a tie or only one does. */
static void name_suspect(struct findings *f, char *text, size_t size)
{
	const uint32_t end = membership_index_end(cluster_members(f->cluster));
	uint32_t most = 1;

	for (uint32_t i = 0; i < end; i++) {
		const struct member *to = membership_at(cluster_members(f->cluster), i);
		uint32_t count = 0;

		for (uint32_t j = 0; to && j < end; j++) {
			const struct member *from = cluster_check_living(f, j);

			count += from && from != to &&
				 node_ids_has(&from->node.health.failing, to->node.id);
		}
		if (count == most)
			text[0] = '\0';
		if (count > most) {
			most = count;
			snprintf(text, size, ". Begin with %s, to which %u such links lead",
				 to->node.name, count);
		}
	}
}

static bool locks_out(const struct member *member)
{
	return member && (member->node.health.traits & NODE_TRAIT_LOCKS_OUT);
}

static void check_lockouts(struct findings *f)
{
	char places[CLUSTER_PROBLEM_SIZE] = "";
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (locks_out(member) && count++ < PLACES_MAX)
			add_place(places, sizeof(places), member->node.name, member->node.name);
	}
	if (count > 0)
		cluster_check_found(
			f, "requests_failing",
			"clients whose secret or user was removed are denied%s%s: give them a "
			"valid secret, put theirs back, or stop them. The logs of these nodes name "
			"their users and addresses, and 'godwitctl clients' shows those of the "
			"data port as (removed)",
			places, count > PLACES_MAX ? ", and elsewhere" : "");
}

void cluster_check_outcomes(struct findings *f)
{
	const struct membership *members = cluster_members(f->cluster);
	char places[CLUSTER_PROBLEM_SIZE] = "", name[NODE_NAME_SIZE];
	char suspect[2 * NODE_NAME_SIZE] = "";
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = cluster_check_living(f, i);
		const struct node_ids *failing = member ? &member->node.health.failing : NULL;

		for (uint32_t k = 0; failing && k < node_ids_count(failing); k++) {
			if (locks_out(member) && failing->ids[k] == member->node.id)
				continue;
			if (count++ < PLACES_MAX)
				add_place(places, sizeof(places), member->node.name,
					  membership_name(members, failing->ids[k], name));
		}
	}
	if (count > 1)
		name_suspect(f, suspect, sizeof(suspect));
	if (count > 0)
		cluster_check_found(
			f, "requests_failing",
			"many requests fail, time out or have to be repeated%s%s: check "
			"the network, the CPUs, the load and the number of connections of these "
			"nodes%s%s",
			places, count > PLACES_MAX ? ", and elsewhere" : "", suspect,
			count > 1 ? ". A healthy node is named too if it waits for an owner or a "
				    "replica on a faulty one"
				  : "");
	check_lockouts(f);
}
