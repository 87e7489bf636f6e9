/* SPDX-License-Identifier: BSD-3-Clause */
/* Proposals are decided by a ballot among all members, and decided owners go into the map. */
#include "controlplane/legacy/ownership_ballots.h"

#include <string.h>

#include "controlplane/copies/keeper_state.h"
#include "controlplane/legacy/gossip_votes.h"

static bool has_ballot(const struct kept *kept)
{
	return kept->proposal.is_ballot && !kept_proposal_is(kept, PROPOSAL_NONE);
}

static void mirror(struct proposal *proposal)
{
	const struct ballot *ballot = &proposal->ballot;

	proposal->is_ballot = true;
	proposal->is_held = ballot->is_held;
	proposal->may_be_decided = ballot->state != BALLOT_PROMISE;
	proposal->next = ballot->entry;
	proposal->expected = ballot->known;
	proposal->rival = ballot->rival;
	proposal->asked_ms = ballot->asked_ms;
	if (ballot->state >= BALLOT_DECIDED)
		proposal->state =
			ballot->state == BALLOT_DECIDED ? PROPOSAL_DECIDED : PROPOSAL_LOST;
	else
		proposal->state = ballot->is_promised ? PROPOSAL_PREPARED : PROPOSAL_OPEN;
}

/* ---- proposals ---- */

void ballots_take(struct keeper *keeper, struct kept *kept, const struct partition_entry *known)
{
	uint32_t seen = RTE_MAX(gossip_vote_of(keeper->gossip, kept->partition)->promised,
				partition_map_epoch(keeper->map, kept->partition));

	/* a no to the earlier ground may still be on its way */
	if (has_ballot(kept) && partition_entry_compare(known, &kept->proposal.ballot.known) > 0)
		seen = RTE_MAX(seen, kept->proposal.ballot.entry.epoch);
	ballot_claim(&kept->proposal.ballot, keeper->now_ms, kept->partition, known, &keeper->self,
		     RTE_MAX(seen, known->epoch));
	mirror(&kept->proposal);
}

void ballots_go_on(struct keeper *keeper, struct kept *kept)
{
	ballot_go_on(&kept->proposal.ballot, keeper->now_ms);
	mirror(&kept->proposal);
}

void ballots_set_backups(struct keeper *keeper, struct kept *kept,
			 const struct node_life backups[BACKUP_COUNT_MAX])
{
	if (has_ballot(kept))
		ballot_amend(&kept->proposal.ballot, keeper->now_ms, backups);
	else
		ballot_change(&kept->proposal.ballot, keeper->now_ms, kept->partition, &kept->entry,
			      backups);
	mirror(&kept->proposal);
}

void ballots_renew(struct keeper *keeper, struct kept *kept)
{
	if (!has_ballot(kept))
		return;
	ballots_announce(keeper, kept);
	if (kept->proposal.ballot.outbid + kept->proposal.ballot.outdated > 0 &&
	    keeper_is_due(keeper, &kept->owner.renew_at_ms, KEEPER_CLAIM_MS))
		ballot_renew(&kept->proposal.ballot, keeper->now_ms);
	mirror(&kept->proposal);
}

/* ---- questions and answers ---- */

static uint32_t count_voters(const struct keeper *keeper, const struct kept *kept)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(keeper->members); i++)
		count += keeper_is_voter(membership_at(keeper->members, i));
	/* without backups a vote on an empty partition has nothing to forget */
	if (!keeper->has_backups && kept_is(kept, KEEPER_VACATING))
		return count;
	return ballot_voter_count(count, membership_stopped_count(keeper->members));
}

static void ask_others(struct keeper *keeper, const struct ballot *ballot,
		       const struct vote_question *question)
{
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);

		if (keeper_is_voter(member) && !ballot_has_answer_of(ballot, i) &&
		    (ballot->state != BALLOT_DECIDED || member_state(member) != MEMBER_DEAD))
			keeper_ask(keeper, member->node.id, question);
	}
}

static bool lacks_yes(const struct ballot *ballot, uint32_t i)
{
	return ballot->state == BALLOT_ACCEPT && ballot->entry.backups[i].id != 0 &&
	       !ballot->has_backup_agreed[i];
}

/* A new backup is asked before all others; 0 = none has to be. Else a majority could have an entry that leaves the old backup out, while the new
 * one does not know that it may claim.
 */
static uint64_t find_newcomer(const struct kept *kept)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		const struct node_life *life = &kept->proposal.ballot.entry.backups[i];

		if (lacks_yes(&kept->proposal.ballot, i) &&
		    !partition_entry_names(&kept->entry, life))
			return life->id;
	}
	return 0;
}

static void ask_members(struct keeper *keeper, struct kept *kept)
{
	struct ballot *ballot = &kept->proposal.ballot;
	struct vote_question question;
	struct vote_answer answer;

	ballot_tick(ballot, keeper->now_ms, keeper->lives);
	if (!ballot_question(ballot, keeper->now_ms, &question) ||
	    !keeper_is_due(keeper, &ballot->ask_at_ms,
			   ballot->state == BALLOT_DECIDED ? BALLOT_TELL_MS : BALLOT_ASK_MS))
		return;
	if (find_newcomer(kept) != 0) {
		keeper_ask(keeper, find_newcomer(kept), &question);
		return;
	}
	ask_others(keeper, ballot, &question);
	if (!ballot_has_answer_of(ballot, 0) &&
	    legacy_vote(keeper->options.cluster, &question, &answer))
		ballot_take(ballot, keeper->now_ms, 0, keeper->self.id, keeper->lives,
			    count_voters(keeper, kept), &answer);
}

void ballots_run(struct keeper *keeper, struct kept *kept)
{
	if (!has_ballot(kept))
		return;
	ask_members(keeper, kept);
	mirror(&kept->proposal);
}

void ballots_hear(struct keeper *keeper, uint64_t from, const struct vote_packet *packet)
{
	const struct member *sender = membership_find(keeper->members, from);
	uint32_t index;

	if (!sender || packet->lives != membership_lives(keeper->members))
		return;
	index = keeper_index_of(keeper, sender);
	for (uint32_t i = 0; i < packet->answer_count; i++) {
		const struct vote_answer *answer = &packet->answers[i];
		struct kept *kept;
		uint64_t newcomer;

		if (answer->partition >= keeper->map->partition_count ||
		    !has_ballot(&keeper->kept[answer->partition]))
			continue;
		kept = &keeper->kept[answer->partition];
		newcomer = find_newcomer(kept);
		ballot_take(&kept->proposal.ballot, keeper->now_ms, index, from, packet->lives,
			    count_voters(keeper, kept), answer);
		mirror(&kept->proposal);
		if (find_newcomer(kept) != newcomer)
			kept->proposal.ballot.ask_at_ms = 0;
	}
}

bool ballots_miss_backup(struct keeper *keeper, const struct kept *kept, uint32_t i)
{
	const struct ballot *ballot = &kept->proposal.ballot;
	bool is_newcomer;

	if (!has_ballot(kept) || !lacks_yes(ballot, i))
		return false;
	is_newcomer = ballot->entry.backups[i].id == find_newcomer(kept);
	/* nobody else is asked before it, though it has refused or only this node does not reach it */
	if (is_newcomer &&
	    (ballot->outdated > 0 ||
	     keeper->now_ms >= RTE_MAX(ballot->asked_ms, keeper->awake_ms) + KEEPER_CLAIM_MS))
		return true;
	return (is_newcomer || 2 * ballot->yes > count_voters(keeper, kept)) &&
	       keeper_is_lost(keeper, &ballot->entry.backups[i], ballot->asked_ms);
}

/* ---- the map ---- */

/* Gossip would tell the others, too; but requests wait for it. */
void ballots_announce(struct keeper *keeper, const struct kept *kept)
{
	const struct partition_owner owner = { kept->partition, kept->entry.epoch,
					       keeper->self.id };

	if (owner.epoch <= partition_map_epoch(keeper->map, kept->partition))
		return;
	legacy_learn(keeper->options.cluster, &owner);
	keeper->are_routes_old = true;
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);

		if (member && member_state(member) <= MEMBER_SUSPECT)
			owner_tell_serving(keeper, kept, member->node.id);
	}
}

void ballots_learn(struct keeper *keeper, struct kept *kept)
{
	if (kept->news.epoch != 0)
		keeper->are_routes_old |= legacy_learn(keeper->options.cluster, &kept->news);
	kept->news.epoch = 0;
}
