/* SPDX-License-Identifier: BSD-3-Clause */
/* Polls: a node counts as lost only when a majority of the members has tried to reach it, and failed. Decision 0022 has the argument. */
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"

/* A probe goes on for so long after the last interest in it, and an answer counts for so long after its question. */
#define POLL_MS 1500u
/* After a fault of a whole network the nodes come back one by one. An asker has to be back on the data network for so long before others count
 * as silent there. On the bus, that time is the 'silent_ms' of the other.
 */
#define BACK_MS 1000u
/* A node may learn so much later that its link is back, and says until then that it is broken. */
#define HEALTH_LAG_MS 1000u
/* A node probes the asker and the subject of each poll. With so many probes at once the cluster is
 * crowded with polls, and counts as crowded for this time afterwards.
 */
#define CROWD_PROBES 6u
#define CROWD_MS 5000u

/* ---- what this node finds ---- */

static struct keeper_probe *find_probe(const struct keeper *keeper, const struct node_life *life)
{
	struct keeper_probe *probe = keeper->probes;

	while (probe && !node_life_equals(&probe->life, life))
		probe = probe->next;
	return probe;
}

/* NULL: no memory. */
static struct keeper_probe *want_probe(struct keeper *keeper, const struct member *member)
{
	const struct node_life life = member_life(member);
	struct keeper_probe *probe = find_probe(keeper, &life);

	if (!probe) {
		probe = calloc(1, sizeof(*probe));
		if (!probe)
			return NULL;
		probe->life = life;
		probe->heard_ms = keeper->now_ms;
		probe->bus_back_ms = keeper->now_ms;
		probe->data_back_ms = keeper->now_ms;
		probe->linked_ms = keeper->now_ms;
		probe->next = keeper->probes;
		keeper->probes = probe;
	}
	probe->wanted_ms = keeper->now_ms;
	return probe;
}

enum peer_reach keeper_data_reach(const struct keeper *keeper, const struct keeper_peer *peer)
{
	return dataplane_peer_reach(keeper->options.dataplane, peer->ipv4, peer->token_out);
}

static enum peer_reach data_reach(const struct keeper *keeper, const struct member *member)
{
	const struct keeper_peer peer = keeper_peer_of(keeper, member->node.id);

	return keeper_data_reach(keeper, &peer);
}

/* A member that has lost its lease no longer counts in polls, so any number of members can die one after the other. */
static bool is_polled(const struct keeper *keeper, const struct member *member)
{
	return member_is_counted(member) && member_is_active(keeper->options.cluster, member);
}

bool keeper_may_reach(const struct keeper *keeper, const struct member *member)
{
	return member && member_is_active(keeper->options.cluster, member) &&
	       !member_is_troubled(member) && data_reach(keeper, member) != PEER_SILENT;
}

static bool is_silent_on_bus(const struct keeper *keeper, const struct keeper_probe *probe)
{
	return keeper->now_ms >= RTE_MAX(probe->heard_ms, keeper->awake_ms) +
					 keeper_times_of(keeper, &probe->life).silent_ms;
}

/* PINGs speak only for a member that works. None goes to an unreached one. */
static bool is_silent_on_data(const struct keeper *keeper, const struct keeper_probe *probe,
			      const struct member *member)
{
	const enum member_verdict verdict = member_verdict(member);

	if (verdict == MEMBER_VERDICT_UNREACHED)
		return probe->says_unfit || node_is_unfit(&member->node);
	return verdict > MEMBER_VERDICT_LEAVING || data_reach(keeper, member) == PEER_SILENT;
}

static bool reaches_data_network(const struct keeper *keeper)
{
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_living_at(keeper->members, i);

		if (member && data_reach(keeper, member) != PEER_SILENT)
			return true;
	}
	return false;
}

/* ---- the count ---- */

/* Who does not answer counts against the poll. The life itself never abstains, so this node alone is no majority. */
static bool is_lost_to_majority(const struct keeper *keeper, const struct keeper_probe *probe,
				const struct member *member)
{
	uint32_t voters = 1;
	uint32_t unreached =
		is_silent_on_bus(keeper, probe) || is_silent_on_data(keeper, probe, member);

	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *voter = membership_at(keeper->members, i);
		enum copy_note_kind answer = COPY_NOTE_REACHED;

		if (!is_polled(keeper, voter))
			continue;
		if (keeper->now_ms < probe->answers[i].asked_ms + POLL_MS)
			answer = probe->answers[i].kind;
		voters += answer != COPY_NOTE_ABSTAINED;
		unreached += answer == COPY_NOTE_UNREACHED;
	}
	return 2 * unreached > voters && !node_is_unfit(gossip_self(keeper->gossip)) &&
	       keeper->now_ms >= keeper->fit_at_ms;
}

bool keeper_is_lost(struct keeper *keeper, const struct node_life *life, uint64_t quiet_ms)
{
	const struct member *member = keeper_find(keeper, life);
	struct keeper_probe *probe;

	if (!member || !member_is_active(keeper->options.cluster, member))
		return true;
	if (keeper->now_ms <
		    RTE_MAX(quiet_ms, keeper->awake_ms) + keeper_times_of(keeper, life).doubt_ms &&
	    !member_is_troubled(member))
		return false;
	probe = want_probe(keeper, member);
	if (!probe)
		return false;
	if (probe->doubted_ms != keeper->now_ms)
		probe->is_lost = is_lost_to_majority(keeper, probe, member);
	probe->doubted_ms = keeper->now_ms;
	return probe->is_lost;
}

/* ---- a broken link between two healthy nodes ---- */

/* The wait lets an ordinary poll go first, which finds out whether one of the two is broken itself. */
static enum copy_link judge_link(const struct keeper *keeper, const struct keeper_probe *probe)
{
	if (keeper->now_ms < RTE_MAX(probe->linked_ms, keeper->awake_ms) + BACK_MS +
				     keeper_times_of(keeper, &probe->life).claim_ms)
		return COPY_LINK_DOUBTED;
	return is_silent_on_bus(keeper, probe) ? COPY_LINK_DEAD : COPY_LINK_NO_DATA;
}

/* Whether this node has reached one end without a pause, on a network on which the two ends miss each other. */
static bool reaches_end(const struct keeper *keeper, const struct keeper_probe *end, uint32_t link)
{
	return !end->says_unfit && keeper->now_ms >= end->bus_back_ms + BACK_MS &&
	       (keeper->now_ms >= end->data_back_ms + BACK_MS ||
		(link == COPY_LINK_DEAD && !reaches_data_network(keeper)));
}

/* Whether this node reaches both ends of a broken link, and the asker is the one that goes on.
 * This node then answers as if it did not reach the other end.
 *
 * For example, a and b have all copies, their link fails, and the witness w reaches both. Each polls about the other. If w only said what it
 * finds, both would wait for ever. If it agreed with both, each would keep half of the partitions, and the clients of neither would reach all
 * keys. So w agrees only with a, which drops b as a backup, and takes b's partitions when b's leases are over.
 */
static bool sides_with_asker(const struct keeper *keeper, const struct keeper_probe *asker,
			     const struct keeper_probe *other, uint32_t link)
{
	const struct member *asking = keeper_find(keeper, &asker->life);
	const struct member *missed = keeper_find(keeper, &other->life);

	if (link == COPY_LINK_DOUBTED || !keeper->is_able || !reaches_end(keeper, asker, link) ||
	    !reaches_end(keeper, other, link))
		return false;
	return asking && missed &&
	       cluster_prefers_end(keeper->options.cluster, &asking->node, &missed->node);
}

/* ---- questions and answers ---- */

/* When a switch fails or CPUs are short, all nodes doubt each other, and their polls would cost N x N datagrams. None of those is of use:
 * without the voters no entry can change, and no member says "not reached" of a node that is well on the bus to an asker that it does not
 * reach itself.
 */
static bool is_poll_of_use(const struct keeper *keeper, const struct keeper_probe *probe)
{
	return cluster_sees_majority(keeper->options.cluster) &&
	       (probe->says_unfit || is_silent_on_bus(keeper, probe) ||
		member_is_troubled(keeper_find(keeper, &probe->life)) ||
		reaches_data_network(keeper));
}

/* Overload delays all lanes, so every node doubts its partners, and their polls add to the load. In
 * such a crowd a node first probes the life by itself, and asks the others only if that fails.
 */
static bool spares_crowd(const struct keeper *keeper, const struct keeper_probe *probe)
{
	const struct member *member = keeper_find(keeper, &probe->life);

	return keeper->now_ms < keeper->crowded_until_ms && member && !probe->says_unfit &&
	       !is_silent_on_bus(keeper, probe) && data_reach(keeper, member) == PEER_ANSWERS;
}

/* The life itself is always asked: its answer is the proof that the bus works both ways. */
static void ask(struct keeper *keeper, const struct keeper_probe *probe)
{
	const struct copy_note note = { .kind = COPY_NOTE_POLL,
					.copy = probe->life.id,
					.version = probe->life.generation,
					.items = keeper->now_ms,
					.obstacle = judge_link(keeper, probe) };
	bool is_doubted = keeper->now_ms <= probe->doubted_ms + KEEPER_REPEAT_MS &&
			  is_poll_of_use(keeper, probe) && !spares_crowd(keeper, probe);

	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *voter = membership_at(keeper->members, i);

		if (is_polled(keeper, voter) && (is_doubted || voter->node.id == probe->life.id))
			keeper_tell(keeper, voter->node.id, &note);
	}
}

void keeper_run_probes(struct keeper *keeper)
{
	struct keeper_probe **place = &keeper->probes, *probe;
	uint32_t count = 0;

	if (node_is_unfit(gossip_self(keeper->gossip)))
		keeper->fit_at_ms = keeper->now_ms + BACK_MS + HEALTH_LAG_MS;
	while ((probe = *place)) {
		const struct keeper_peer peer = keeper_peer_of(keeper, probe->life.id);

		if (keeper->now_ms >= probe->wanted_ms + POLL_MS) {
			*place = probe->next;
			free(probe);
			continue;
		}
		dataplane_probe_peer(keeper->options.dataplane, peer.ipv4, peer.token_out,
				     keeper->now_ms);
		if (keeper_data_reach(keeper, &peer) != PEER_SILENT)
			probe->linked_ms = keeper->now_ms;
		if (keeper_data_reach(keeper, &peer) != PEER_ANSWERS)
			probe->data_back_ms = keeper->now_ms;
		if (keeper->now_ms >=
		    probe->heard_ms + keeper_times_of(keeper, &probe->life).silent_ms / 2)
			probe->bus_back_ms = keeper->now_ms;
		if (keeper_is_due(keeper, &probe->ask_at_ms, KEEPER_REPEAT_MS))
			ask(keeper, probe);
		place = &probe->next;
		count++;
	}
	if (count >= CROWD_PROBES)
		keeper->crowded_until_ms = keeper->now_ms + CROWD_MS;
}

void keeper_free_probes(struct keeper *keeper)
{
	while (keeper->probes) {
		struct keeper_probe *probe = keeper->probes;

		keeper->probes = probe->next;
		free(probe);
	}
}

/* A member that does not reach the asker either may be cut off itself: its silent data network says nothing. */
static enum copy_note_kind find_answer(struct keeper *keeper, const struct member *asker,
				       const struct member *member, uint32_t link)
{
	const struct keeper_probe *probe, *of_asker;

	if (member->node.id == keeper->self.id)
		return node_is_unfit(&member->node) ? COPY_NOTE_UNREACHED : COPY_NOTE_REACHED;
	probe = want_probe(keeper, member);
	of_asker = want_probe(keeper, asker);
	if (!probe || !of_asker)
		return COPY_NOTE_REACHED;
	if (sides_with_asker(keeper, of_asker, probe, link))
		return COPY_NOTE_UNREACHED;
	if (is_silent_on_bus(keeper, probe))
		return keeper->now_ms >= of_asker->bus_back_ms +
						 keeper_times_of(keeper, &probe->life).silent_ms
			       ? COPY_NOTE_UNREACHED
			       : COPY_NOTE_REACHED;
	if (!is_silent_on_data(keeper, probe, member))
		return COPY_NOTE_REACHED;
	if (keeper->now_ms >= of_asker->data_back_ms + BACK_MS)
		return COPY_NOTE_UNREACHED;
	return data_reach(keeper, asker) == PEER_SILENT ? COPY_NOTE_ABSTAINED : COPY_NOTE_REACHED;
}

static void take_answer(struct keeper *keeper, struct keeper_probe *probe,
			const struct member *voter, const struct copy_note *note)
{
	struct poll_answer *answer = &probe->answers[keeper_index_of(keeper, voter)];

	if (note->items > keeper->now_ms || note->items < answer->asked_ms)
		return;
	*answer = (struct poll_answer){ note->kind, note->items };
	if (voter->node.id != probe->life.id)
		return;
	probe->heard_ms = keeper->now_ms;
	probe->says_unfit = note->kind == COPY_NOTE_UNREACHED;
}

void keeper_hear_poll(struct keeper *keeper, uint64_t from, const struct copy_note *note)
{
	const struct node_life life = { note->copy, note->version };
	const struct member *sender = membership_find(keeper->members, from);
	const struct member *member = keeper_find(keeper, &life);
	struct keeper_probe *probe = find_probe(keeper, &life);
	struct copy_note answer = *note;

	if (!sender || !member)
		return;
	if (note->kind == COPY_NOTE_POLL) {
		answer.kind = find_answer(keeper, sender, member, note->obstacle);
		keeper_tell(keeper, from, &answer);
	} else if (probe) {
		take_answer(keeper, probe, sender, note);
	}
}
