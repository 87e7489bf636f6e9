/* SPDX-License-Identifier: BSD-3-Clause */
/* Polls: a node counts as lost only when a majority of the members has tried to reach it, and failed. Decision 0022 has the argument. */
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"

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

static struct manager_probe *find_probe(const struct replica_manager *manager,
					const struct node_instance *instance)
{
	struct manager_probe *probe = manager->probes;

	while (probe && !node_instance_equals(&probe->instance, instance))
		probe = probe->next;
	return probe;
}

/* NULL: no memory. */
static struct manager_probe *want_probe(struct replica_manager *manager,
					const struct member *member)
{
	const struct node_instance instance = member_instance(member);
	struct manager_probe *probe = find_probe(manager, &instance);

	if (!probe) {
		probe = calloc(1, sizeof(*probe));
		if (!probe)
			return NULL;
		probe->instance = instance;
		probe->heard_ms = manager->now_ms;
		probe->bus_back_ms = manager->now_ms;
		probe->data_back_ms = manager->now_ms;
		probe->linked_ms = manager->now_ms;
		probe->next = manager->probes;
		manager->probes = probe;
	}
	probe->wanted_ms = manager->now_ms;
	return probe;
}

enum peer_reach manager_data_reach(const struct replica_manager *manager,
				   const struct manager_peer *peer)
{
	return dataplane_peer_reach(manager->options.dataplane, peer->ipv4, peer->token_out);
}

static enum peer_reach data_reach(const struct replica_manager *manager,
				  const struct member *member)
{
	const struct manager_peer peer = manager_peer_of(manager, member->node.id);

	return manager_data_reach(manager, &peer);
}

/* A member that has lost its lease no longer counts in polls, so any number of members can die one after the other. */
static bool is_polled(const struct replica_manager *manager, const struct member *member)
{
	return member_is_counted(member) && member_is_active(manager->options.cluster, member);
}

bool manager_may_reach(const struct replica_manager *manager, const struct member *member)
{
	return member && member_is_active(manager->options.cluster, member) &&
	       !member_is_troubled(member) && data_reach(manager, member) != PEER_SILENT;
}

static bool is_silent_on_bus(const struct replica_manager *manager,
			     const struct manager_probe *probe)
{
	return manager->now_ms >= RTE_MAX(probe->heard_ms, manager->awake_ms) +
					  manager_times_of(manager, &probe->instance).silent_ms;
}

/* PINGs speak only for a member that works. None goes to an unreached one. */
static bool is_silent_on_data(const struct replica_manager *manager,
			      const struct manager_probe *probe, const struct member *member)
{
	const enum member_verdict verdict = member_verdict(member);

	if (verdict == MEMBER_VERDICT_UNREACHED)
		return probe->says_unfit || node_is_unfit(&member->node);
	return verdict > MEMBER_VERDICT_LEAVING || data_reach(manager, member) == PEER_SILENT;
}

static bool reaches_data_network(const struct replica_manager *manager)
{
	for (uint32_t i = 1; i < membership_index_end(manager->members); i++) {
		const struct member *member = membership_living_at(manager->members, i);

		if (member && data_reach(manager, member) != PEER_SILENT)
			return true;
	}
	return false;
}

/* ---- the count ---- */

bool manager_is_fit(const struct replica_manager *manager)
{
	return !node_is_unfit(gossip_self(manager->gossip)) &&
	       manager->now_ms >= manager->fit_at_ms;
}

/* Who does not answer counts against the poll. The instance itself never abstains, so this node
 * alone is no majority.
 */
static bool is_lost_to_majority(const struct replica_manager *manager,
				const struct manager_probe *probe, const struct member *member)
{
	uint32_t voters = 1;
	uint32_t unreached =
		is_silent_on_bus(manager, probe) || is_silent_on_data(manager, probe, member);

	for (uint32_t i = 1; i < membership_index_end(manager->members); i++) {
		const struct member *voter = membership_at(manager->members, i);
		enum copy_note_kind answer = COPY_NOTE_REACHED;

		if (!is_polled(manager, voter))
			continue;
		if (manager->now_ms < probe->answers[i].asked_ms + POLL_MS)
			answer = probe->answers[i].kind;
		voters += answer != COPY_NOTE_ABSTAINED;
		unreached += answer == COPY_NOTE_UNREACHED;
	}
	return 2 * unreached > voters && manager_is_fit(manager);
}

bool manager_is_lost(struct replica_manager *manager, const struct node_instance *instance,
		     uint64_t quiet_ms)
{
	const struct member *member = manager_find(manager, instance);
	struct manager_probe *probe;

	if (!member || !member_is_active(manager->options.cluster, member))
		return true;
	if (manager->now_ms < RTE_MAX(quiet_ms, manager->awake_ms) +
				      manager_times_of(manager, instance).doubt_ms &&
	    !member_is_troubled(member))
		return false;
	probe = want_probe(manager, member);
	if (!probe)
		return false;
	if (probe->doubted_ms != manager->now_ms)
		probe->is_lost = is_lost_to_majority(manager, probe, member);
	probe->doubted_ms = manager->now_ms;
	return probe->is_lost;
}

/* ---- a broken link between two healthy nodes ---- */

/* The wait lets an ordinary poll go first, which finds out whether one of the two is broken itself. */
static enum copy_link judge_link(const struct replica_manager *manager,
				 const struct manager_probe *probe)
{
	if (manager->now_ms < RTE_MAX(probe->linked_ms, manager->awake_ms) + BACK_MS +
				      manager_times_of(manager, &probe->instance).claim_ms)
		return COPY_LINK_DOUBTED;
	return is_silent_on_bus(manager, probe) ? COPY_LINK_DEAD : COPY_LINK_NO_DATA;
}

/* Whether this node has reached one end without a pause, on a network on which the two ends miss each other. */
static bool reaches_end(const struct replica_manager *manager, const struct manager_probe *end,
			uint32_t link)
{
	return !end->says_unfit && manager->now_ms >= end->bus_back_ms + BACK_MS &&
	       (manager->now_ms >= end->data_back_ms + BACK_MS ||
		(link == COPY_LINK_DEAD && !reaches_data_network(manager)));
}

/* Whether this node reaches both ends of a broken link, and the asker is the one that goes on.
 * This node then answers as if it did not reach the other end.
 *
 * For example, a and b have all copies, their link fails, and the witness w reaches both. Each polls about the other. If w only said what it
 * finds, both would wait for ever. If it agreed with both, each would keep half of the partitions, and the clients of neither would reach all
 * keys. So w agrees only with a, which drops b as a backup, and takes b's partitions when b's leases are over.
 */
static bool sides_with_asker(const struct replica_manager *manager,
			     const struct manager_probe *asker, const struct manager_probe *other,
			     uint32_t link)
{
	const struct member *asking = manager_find(manager, &asker->instance);
	const struct member *missed = manager_find(manager, &other->instance);

	if (link == COPY_LINK_DOUBTED || !manager->is_able || !reaches_end(manager, asker, link) ||
	    !reaches_end(manager, other, link))
		return false;
	return asking && missed &&
	       cluster_prefers_end(manager->options.cluster, &asking->node, &missed->node);
}

/* ---- questions and answers ---- */

/* When a switch fails or CPUs are short, all nodes doubt each other, and their polls would cost N x N datagrams. None of those is of use:
 * without the voters no entry can change, and no member says "not reached" of a node that is well on the bus to an asker that it does not
 * reach itself.
 */
static bool is_poll_of_use(const struct replica_manager *manager, const struct manager_probe *probe)
{
	return cluster_sees_majority(manager->options.cluster) &&
	       (probe->says_unfit || is_silent_on_bus(manager, probe) ||
		member_is_troubled(manager_find(manager, &probe->instance)) ||
		reaches_data_network(manager));
}

/* Overload delays all streams, so every node doubts its partners, and their polls add to the load.
 * In such a crowd a node first probes the instance by itself, and asks the others only if that
 * fails.
 */
static bool spares_crowd(const struct replica_manager *manager, const struct manager_probe *probe)
{
	const struct member *member = manager_find(manager, &probe->instance);

	return manager->now_ms < manager->crowded_until_ms && member && !probe->says_unfit &&
	       !is_silent_on_bus(manager, probe) && data_reach(manager, member) == PEER_ANSWERS;
}

/* The instance itself is always asked: its answer is the proof that the bus works both ways. */
static void ask(struct replica_manager *manager, const struct manager_probe *probe)
{
	const struct copy_note note = { .kind = COPY_NOTE_POLL,
					.copy = probe->instance.id,
					.version = probe->instance.generation,
					.items = manager->now_ms,
					.obstacle = judge_link(manager, probe) };
	bool may_be_stale = manager->now_ms <= probe->doubted_ms + MANAGER_REPEAT_MS &&
			    is_poll_of_use(manager, probe) && !spares_crowd(manager, probe);

	for (uint32_t i = 1; i < membership_index_end(manager->members); i++) {
		const struct member *voter = membership_at(manager->members, i);

		if (is_polled(manager, voter) &&
		    (may_be_stale || voter->node.id == probe->instance.id))
			manager_tell(manager, voter->node.id, &note);
	}
}

void manager_run_probes(struct replica_manager *manager)
{
	struct manager_probe **place = &manager->probes, *probe;
	uint32_t count = 0;

	if (node_is_unfit(gossip_self(manager->gossip)))
		manager->fit_at_ms = manager->now_ms + BACK_MS + HEALTH_LAG_MS;
	while ((probe = *place)) {
		const struct manager_peer peer = manager_peer_of(manager, probe->instance.id);

		if (manager->now_ms >= probe->wanted_ms + POLL_MS) {
			*place = probe->next;
			free(probe);
			continue;
		}
		dataplane_probe_peer(manager->options.dataplane, peer.ipv4, peer.token_out,
				     manager->now_ms);
		if (manager_data_reach(manager, &peer) != PEER_SILENT)
			probe->linked_ms = manager->now_ms;
		if (manager_data_reach(manager, &peer) != PEER_ANSWERS)
			probe->data_back_ms = manager->now_ms;
		if (manager->now_ms >=
		    probe->heard_ms + manager_times_of(manager, &probe->instance).silent_ms / 2)
			probe->bus_back_ms = manager->now_ms;
		if (manager_is_due(manager, &probe->ask_at_ms, MANAGER_REPEAT_MS))
			ask(manager, probe);
		place = &probe->next;
		count++;
	}
	if (count >= CROWD_PROBES)
		manager->crowded_until_ms = manager->now_ms + CROWD_MS;
}

void manager_free_probes(struct replica_manager *manager)
{
	while (manager->probes) {
		struct manager_probe *probe = manager->probes;

		manager->probes = probe->next;
		free(probe);
	}
}

/* A member that does not reach the asker either may be cut off itself: its silent data network says nothing. */
static enum copy_note_kind find_answer(struct replica_manager *manager, const struct member *asker,
				       const struct member *member, uint32_t link)
{
	const struct manager_probe *probe, *of_asker;

	if (member->node.id == manager->self.id)
		return node_is_unfit(&member->node) ? COPY_NOTE_UNREACHED : COPY_NOTE_REACHED;
	probe = want_probe(manager, member);
	of_asker = want_probe(manager, asker);
	if (!probe || !of_asker)
		return COPY_NOTE_REACHED;
	if (sides_with_asker(manager, of_asker, probe, link))
		return COPY_NOTE_UNREACHED;
	if (is_silent_on_bus(manager, probe))
		return manager->now_ms >=
				       of_asker->bus_back_ms +
					       manager_times_of(manager, &probe->instance).silent_ms
			       ? COPY_NOTE_UNREACHED
			       : COPY_NOTE_REACHED;
	if (!is_silent_on_data(manager, probe, member))
		return COPY_NOTE_REACHED;
	if (manager->now_ms >= of_asker->data_back_ms + BACK_MS)
		return COPY_NOTE_UNREACHED;
	return data_reach(manager, asker) == PEER_SILENT ? COPY_NOTE_ABSTAINED : COPY_NOTE_REACHED;
}

static void take_answer(struct replica_manager *manager, struct manager_probe *probe,
			const struct member *voter, const struct copy_note *note)
{
	struct poll_answer *answer = &probe->answers[manager_index_of(manager, voter)];

	if (note->items > manager->now_ms || note->items < answer->asked_ms)
		return;
	*answer = (struct poll_answer){ note->kind, note->items };
	if (voter->node.id != probe->instance.id)
		return;
	probe->heard_ms = manager->now_ms;
	probe->says_unfit = note->kind == COPY_NOTE_UNREACHED;
}

void manager_hear_poll(struct replica_manager *manager, uint64_t from, const struct copy_note *note)
{
	const struct node_instance instance = { note->copy, note->version };
	const struct member *sender = membership_find(manager->members, from);
	const struct member *member = manager_find(manager, &instance);
	struct manager_probe *probe = find_probe(manager, &instance);
	struct copy_note answer = *note;

	if (!sender || !member)
		return;
	if (note->kind == COPY_NOTE_POLL) {
		answer.kind = find_answer(manager, sender, member, note->obstacle);
		manager_tell(manager, from, &answer);
	} else if (probe) {
		take_answer(manager, probe, sender, note);
	}
}
