/* SPDX-License-Identifier: BSD-3-Clause */
/* Elections, the commit of one entry after the other, and new eras. */
#include "controlplane/table/raft.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

/* Voters begin an election one after the other, so that usually only one does. */
#define STAGGER_MS 15u
#define DOUBLINGS_MAX 4u

/* ---- comparing ---- */

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

int raft_term_compare(struct raft_term a, struct raft_term b)
{
	return a.number != b.number ? compare(a.number, b.number)
				    : compare(a.storage_id, b.storage_id);
}

static bool is_same(struct raft_term a, struct raft_term b)
{
	return raft_term_compare(a, b) == 0;
}

int raft_position_compare(const struct raft_position *a, const struct raft_position *b)
{
	return is_same(a->era, b->era) ? compare(a->index, b->index)
				       : raft_term_compare(a->era, b->era);
}

struct raft_position raft_position(const struct raft *raft)
{
	const struct raft_saved *saved = &raft->saved;

	return (struct raft_position){ saved->base.era, saved->base.index, saved->pending_term };
}

uint32_t raft_voters_find(const struct raft_voters *voters, uint64_t node)
{
	for (uint32_t i = 0; i < voters->count; i++) {
		if (voters->ids[i].node == node)
			return i;
	}
	return RAFT_VOTER_COUNT_MAX;
}

bool raft_voters_have(const struct raft_voters *voters, struct raft_id id)
{
	uint32_t place = raft_voters_find(voters, id.node);

	return place < voters->count && voters->ids[place].storage_id == id.storage_id;
}

bool raft_voters_equal(const struct raft_voters *a, const struct raft_voters *b)
{
	return a->count == b->count && memcmp(a->ids, b->ids, a->count * sizeof(a->ids[0])) == 0;
}

/* ---- quorums ---- */

struct tally {
	uint32_t remembering; /* voters that have agreed */
	bool is_complete; /* at each voter's place a node has agreed, with any storage_id, or is off */
};

/* Counts the answers to 'round' or a later one; with 'needs_acceptance', only those that have accepted the proposal. */
static struct tally count(const struct raft *raft, uint64_t round, bool needs_acceptance)
{
	const struct raft_voters *voters = &raft->saved.base.voters;
	struct tally tally = { 0, true };
	bool has_answer = false;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct raft_answer *answer = &raft->answers[i];

		if (answer->storage_id != 0 && answer->round >= round &&
		    (answer->has_accepted || !needs_acceptance)) {
			has_answer = true;
			tally.remembering += answer->storage_id == voters->ids[i].storage_id;
		} else if (!raft->host.is_off(raft->host.context, voters->ids[i].node)) {
			tally.is_complete = false;
		}
	}
	/* If all voters were off, every other node could win by itself. */
	tally.is_complete &= has_answer;
	return tally;
}

bool raft_is_voter(const struct raft *raft)
{
	return raft_voters_have(&raft->saved.base.voters, raft->saved.id);
}

/* Any two quorums have a voter in common. Half of the voters meet every majority. The other half cannot have been a quorum, because
 * that would have found this node lost.
 */
static bool is_quorum(const struct raft *raft, struct tally tally)
{
	uint32_t voter_count = raft->saved.base.voters.count;

	return 2 * tally.remembering > voter_count ||
	       (2 * tally.remembering == voter_count && tally.is_complete && raft_is_voter(raft));
}

static bool has_won(const struct raft *raft)
{
	struct tally tally = count(raft, 0, false);

	return is_quorum(raft, tally) ||
	       (tally.is_complete && 2 * tally.remembering < raft->saved.base.voters.count);
}

static bool begins_era(const struct raft *raft, const struct raft_entry *entry)
{
	return !is_same(entry->era, raft->saved.base.era);
}

static bool is_proposal_chosen(const struct raft *raft)
{
	const struct raft_base *base = &raft->saved.base;
	struct tally tally = count(raft, 0, true);

	if (begins_era(raft, &raft->proposal))
		return tally.is_complete;
	/* A voter that has not left the earlier era could still help to commit entries there. */
	if (base->index == base->era_index && !tally.is_complete)
		return false;
	return is_quorum(raft, tally);
}

/* ---- sending ---- */

static struct raft_message message_of(const struct raft *raft, enum raft_kind kind)
{
	return (struct raft_message){ .kind = kind,
				      .from = raft->saved.id,
				      .term = raft->saved.term,
				      .position = raft_position(raft) };
}

/* Puts the question of the present role to the voters. A thousand nodes that are no voters may ask for pre-votes at once, so they do it rarely.
 * A leader asks a silent voter only once in each heartbeat's time, because the repair after that voter's death takes many rounds.
 */
static void ask_voters(struct raft *raft, uint64_t now_ms)
{
	static const enum raft_kind kinds[] = { [RAFT_PRE_CANDIDATE] = RAFT_PRE_VOTE,
						[RAFT_CANDIDATE] = RAFT_VOTE,
						[RAFT_LEADER] = RAFT_APPEND };
	const struct raft_voters *voters = &raft->saved.base.voters;
	const bool asks_all = raft->role != RAFT_LEADER || now_ms >= raft->ask_silent_at_ms;
	struct raft_message message = message_of(raft, kinds[raft->role]);

	assert(raft->role != RAFT_FOLLOWER);
	if (raft->role == RAFT_LEADER) {
		message.round = ++raft->round;
		message.entry = raft->is_proposing ? &raft->proposal : NULL;
	}
	for (uint32_t i = 0; i < voters->count; i++) {
		if (asks_all || now_ms < raft->answers[i].silent_at_ms)
			raft->host.send(raft->host.context, voters->ids[i].node, &message);
	}
	if (asks_all)
		raft->ask_silent_at_ms = now_ms + raft->heartbeat_ms;
	raft->due_ms = now_ms + (raft->role == RAFT_PRE_CANDIDATE && !raft_is_voter(raft)
					 ? RAFT_ELECTION_MS
					 : raft->retry_ms);
	raft->retry_ms = MIN(2 * raft->retry_ms, raft->heartbeat_ms);
}

/* ---- roles ---- */

static void take_role(struct raft *raft, enum raft_role role, uint64_t leader, uint64_t until_ms)
{
	raft->role = role;
	raft->leader = leader;
	raft->until_ms = until_ms;
	raft->retry_ms = RAFT_RETRY_MS;
	raft->is_ready = raft->is_proposing = false;
	raft->answered_round = 0;
	if (leader != 0)
		raft->elections = 0;
	memset(raft->answers, 0, sizeof(raft->answers));
}

/* The node asks for pre-votes when it has heard nothing until 'until_ms'. One that is no voter lets the voters go first. */
static void follow(struct raft *raft, uint64_t leader, uint64_t until_ms)
{
	const struct raft_saved *saved = &raft->saved;

	take_role(raft, RAFT_FOLLOWER, leader, until_ms);
	if (saved->base.voters.count == 0)
		raft->due_ms = UINT64_MAX;
	else if (raft_is_voter(raft))
		raft->due_ms =
			until_ms + (uint64_t)STAGGER_MS *
					   raft_voters_find(&saved->base.voters, saved->id.node);
	else
		raft->due_ms =
			until_ms + RAFT_ELECTION_MS + saved->id.storage_id % RAFT_ELECTION_MS;
}

static void promise(struct raft *raft, struct raft_term term)
{
	assert(raft_term_compare(term, raft->saved.term) >= 0);
	raft->is_unsaved |= !is_same(term, raft->saved.term);
	raft->saved.term = term;
}

/* Votes wait for the voters' disks. So each election in a row gets twice the time, until one has enough. */
static uint64_t find_election_end(struct raft *raft, uint64_t now_ms)
{
	uint64_t end_ms = now_ms + ((uint64_t)RAFT_ELECTION_MS << raft->elections);

	raft->elections = MIN(raft->elections + 1, DOUBLINGS_MAX);
	return end_ms;
}

void raft_campaign(struct raft *raft, uint64_t now_ms)
{
	const struct raft_saved *saved = &raft->saved;

	assert(saved->base.voters.count > 0);
	promise(raft, (struct raft_term){ MAX(saved->term.number, saved->base.era.number) + 1,
					  saved->id.storage_id });
	take_role(raft, RAFT_CANDIDATE, 0, find_election_end(raft, now_ms));
	ask_voters(raft, now_ms);
}

static void send_proposal(struct raft *raft, uint64_t now_ms)
{
	for (uint32_t i = 0; i < RAFT_VOTER_COUNT_MAX; i++)
		raft->answers[i].has_accepted = false;
	raft->is_proposing = true;
	raft->retry_ms = RAFT_RETRY_MS;
	ask_voters(raft, now_ms);
}

static void begin_entry(struct raft *raft, const struct raft_voters *voters)
{
	raft->proposal.era = raft->saved.base.era;
	raft->proposal.index = raft->saved.base.index + 1;
	raft->proposal.voters = *voters;
	raft->proposal.size = 0;
}

/* The voters of the new era are the nodes that have voted, with the storage_id that they have now. */
static void begin_era_entry(struct raft *raft)
{
	const struct raft_voters *former = &raft->saved.base.voters;
	struct raft_voters voters = { 0 };

	for (uint32_t i = 0; i < former->count; i++) {
		if (raft->answers[i].storage_id != 0)
			voters.ids[voters.count++] =
				(struct raft_id){ former->ids[i].node,
						  raft->answers[i].storage_id };
	}
	begin_entry(raft, &voters);
	raft->proposal.era = raft->saved.term;
}

/* The pending entry may be committed already, so the leader proposes it again. Without a quorum only a new era can be proposed. */
static void lead(struct raft *raft, uint64_t now_ms)
{
	const struct raft_saved *saved = &raft->saved;
	bool has_quorum = is_quorum(raft, count(raft, 0, false));

	if (saved->pending_term.number != 0 && (has_quorum || begins_era(raft, &saved->pending)))
		raft->proposal = saved->pending;
	else if (has_quorum)
		begin_entry(raft, &saved->base.voters);
	else
		begin_era_entry(raft);
	take_role(raft, RAFT_LEADER, saved->id.node, now_ms + RAFT_ELECTION_MS);
	for (uint32_t i = 0; i < RAFT_VOTER_COUNT_MAX; i++)
		raft->answers[i].silent_at_ms = now_ms + RAFT_ELECTION_MS;
	send_proposal(raft, now_ms);
}

/* ---- what is committed ---- */

/* A commit can be learned again after a restart. But a file with former voters could begin an era beside the present ones. */
static void set_base(struct raft *raft, const struct raft_base *base)
{
	raft->is_unsaved |= !is_same(base->era, raft->saved.base.era) ||
			    !raft_voters_equal(&base->voters, &raft->saved.base.voters);
	raft->saved.base = *base;
	raft->saved.pending_term = (struct raft_term){ 0 };
}

static void commit(struct raft *raft, const struct raft_entry *entry)
{
	const struct raft_base base = {
		.era = entry->era,
		.era_index = begins_era(raft, entry) ? entry->index : raft->saved.base.era_index,
		.index = entry->index,
		.voters = entry->voters,
	};

	assert(entry->index == raft->saved.base.index + 1);
	raft->host.apply(raft->host.context, entry);
	set_base(raft, &base);
}

static void commit_proposal(struct raft *raft, uint64_t now_ms)
{
	bool has_same_voters = !begins_era(raft, &raft->proposal) &&
			       raft_voters_equal(&raft->proposal.voters, &raft->saved.base.voters);

	commit(raft, &raft->proposal);
	raft->is_proposing = false;
	raft->retry_ms = raft->heartbeat_ms;
	/* The answers are by the places of the former voters, so they do not tell who is silent. */
	if (!has_same_voters)
		raft->ask_silent_at_ms = 0;
	ask_voters(raft, now_ms);
	if (has_same_voters)
		raft->is_ready = true;
	else
		raft_campaign(raft, now_ms);
}

/* The node has learned of a commit that it did not make. The votes that it has gathered were for the index before. */
static void start_over(struct raft *raft, uint64_t now_ms)
{
	if (raft->role == RAFT_FOLLOWER)
		follow(raft, raft->leader, MAX(raft->until_ms, now_ms));
	else
		follow(raft, 0, now_ms);
}

void raft_learn(struct raft *raft, uint64_t now_ms, const struct raft_entry *entry)
{
	if (begins_era(raft, entry) || entry->index != raft->saved.base.index + 1)
		return;
	commit(raft, entry);
	start_over(raft, now_ms);
}

bool raft_install(struct raft *raft, uint64_t now_ms, const struct raft_base *base)
{
	const struct raft_position own = raft_position(raft);
	const struct raft_position other = { .era = base->era, .index = base->index };

	if (raft_position_compare(&other, &own) <= 0)
		return false;
	set_base(raft, base);
	start_over(raft, now_ms);
	return true;
}

/* ---- questions ---- */

static void answer(struct raft *raft, const struct raft_message *question, enum raft_kind kind,
		   bool is_granted)
{
	struct raft_message message = message_of(raft, kind);

	message.is_granted = is_granted;
	/* Rounds of different leaders must not be mixed up. */
	message.round = is_same(question->term, raft->saved.term) ? question->round : 0;
	raft->host.send(raft->host.context, question->from.node, &message);
}

static bool is_own(const struct raft *raft, const struct raft_message *message)
{
	return message->from.storage_id == raft->saved.id.storage_id;
}

/* Whether a candidate at that position has all that this node has, committed or not. What a node has accepted without being a voter
 * counts for no quorum. If it insisted on that, the voter that is left of two could never be elected.
 */
static bool is_up_to_date(const struct raft *raft, const struct raft_position *candidate)
{
	const struct raft_position own = raft_position(raft);
	int order = raft_position_compare(candidate, &own);

	if (order != 0)
		return order > 0;
	return raft_term_compare(candidate->pending_term, own.pending_term) >= 0 ||
	       (!raft_is_voter(raft) && !begins_era(raft, &raft->saved.pending));
}

/* If neither this node nor the candidate remembers its votes, a vote can only serve to begin an era. */
static bool may_elect(const struct raft *raft, const struct raft_message *question)
{
	if (raft->may_be_outdated && !raft_is_voter(raft) &&
	    !raft_voters_have(&raft->saved.base.voters, question->from))
		return false;
	return is_up_to_date(raft, &question->position);
}

/* A node that hears another leader refuses, so that a node with a broken link cannot depose that leader. */
static void on_pre_vote(struct raft *raft, uint64_t now_ms,
			const struct raft_message *ask_for_pre_votes)
{
	bool has_leader = raft->leader != 0 && raft->leader != ask_for_pre_votes->from.node &&
			  now_ms < raft->until_ms;

	answer(raft, ask_for_pre_votes, RAFT_PRE_VOTED,
	       !has_leader && may_elect(raft, ask_for_pre_votes));
}

static void on_vote(struct raft *raft, uint64_t now_ms, const struct raft_message *vote)
{
	int order = raft_term_compare(vote->term, raft->saved.term);
	bool is_granted = order >= 0 && may_elect(raft, vote);

	if (is_granted && order > 0) {
		promise(raft, vote->term);
		follow(raft, 0, find_election_end(raft, now_ms));
	}
	answer(raft, vote, RAFT_VOTED, is_granted);
}

/* A leader proposes one entry for each index. So if it has committed the index, it has committed the entry that it sent for it. */
static bool is_pending_committed(const struct raft *raft, const struct raft_message *append)
{
	const struct raft_saved *saved = &raft->saved;

	return is_same(saved->pending_term, append->term) &&
	       saved->pending.index == append->position.index;
}

static void accept(struct raft *raft, const struct raft_message *append)
{
	const struct raft_position own = raft_position(raft);

	if (!append->entry || raft_position_compare(&append->position, &own) != 0 ||
	    is_same(raft->saved.pending_term, append->term))
		return;
	raft->saved.pending_term = append->term;
	raft->saved.pending = *append->entry;
	raft->is_unsaved = true;
}

/* A leader that is no voter leads only until a voter has taken over, so the voters do not wait for it to fall silent. */
static void on_append(struct raft *raft, uint64_t now_ms, const struct raft_message *append)
{
	const struct raft_saved *saved = &raft->saved;

	if (raft_term_compare(append->term, saved->term) >= 0 &&
	    raft_term_compare(append->position.era, saved->base.era) >= 0) {
		promise(raft, append->term);
		if (!is_own(raft, append) && is_pending_committed(raft, append))
			commit(raft, &saved->pending);
		accept(raft, append);
		if (!is_own(raft, append)) {
			bool is_interim = !append->entry &&
					  !raft_voters_have(&saved->base.voters, append->from);

			follow(raft, append->from.node,
			       now_ms + (is_interim ? 0 : raft->election_ms));
		}
	}
	answer(raft, append, RAFT_APPENDED, false);
}

/* ---- answers ---- */

/* NULL: the sender has no voter's place. */
static struct raft_answer *answer_of(struct raft *raft, const struct raft_message *message)
{
	uint32_t place = raft_voters_find(&raft->saved.base.voters, message->from.node);

	return place < RAFT_VOTER_COUNT_MAX ? &raft->answers[place] : NULL;
}

static void go_on_with_election(struct raft *raft, uint64_t now_ms)
{
	if (raft->role == RAFT_PRE_CANDIDATE && has_won(raft))
		raft_campaign(raft, now_ms);
	else if (raft->role == RAFT_CANDIDATE && has_won(raft))
		lead(raft, now_ms);
}

static void on_ballot(struct raft *raft, uint64_t now_ms, const struct raft_message *ballot)
{
	struct raft_answer *answer = answer_of(raft, ballot);
	bool is_awaited =
		ballot->kind == RAFT_PRE_VOTED
			? raft->role == RAFT_PRE_CANDIDATE
			: raft->role == RAFT_CANDIDATE && is_same(ballot->term, raft->saved.term);

	if (!answer || !is_awaited || !ballot->is_granted)
		return;
	answer->storage_id = ballot->from.storage_id;
	go_on_with_election(raft, now_ms);
}

static void note_answered_round(struct raft *raft, uint64_t now_ms, uint64_t round)
{
	struct tally tally = count(raft, round, false);
	bool is_enough = raft->is_proposing && begins_era(raft, &raft->proposal)
				 ? tally.is_complete
				 : is_quorum(raft, tally);

	if (round > raft->answered_round && is_enough) {
		raft->answered_round = round;
		raft->until_ms = now_ms + RAFT_ELECTION_MS;
	}
}

static void go_on_leading(struct raft *raft, uint64_t now_ms)
{
	for (uint32_t i = 0; i < raft->saved.base.voters.count; i++)
		note_answered_round(raft, now_ms, raft->answers[i].round);
	if (raft->is_proposing && is_proposal_chosen(raft))
		commit_proposal(raft, now_ms);
}

static void on_appended(struct raft *raft, uint64_t now_ms, const struct raft_message *appended)
{
	const struct raft_position own = raft_position(raft);
	int order = raft_position_compare(&appended->position, &own);
	struct raft_answer *answer = answer_of(raft, appended);

	if (!answer || raft->role != RAFT_LEADER || !is_same(appended->term, raft->saved.term) ||
	    order > 0 || appended->round < answer->round)
		return;
	if (answer->storage_id != appended->from.storage_id)
		*answer = (struct raft_answer){ .storage_id = appended->from.storage_id };
	answer->round = appended->round;
	raft_hear_voter(raft, now_ms, appended->from.node);
	if (!appended->is_unsaved)
		answer->saved_round = appended->round;
	answer->has_accepted |=
		order == 0 && is_same(appended->position.pending_term, appended->term);
	go_on_leading(raft, now_ms);
}

/* An answer to an earlier round was sent before the node could know of the last commit. */
static bool is_sender_behind(const struct raft *raft, const struct raft_message *message)
{
	const struct raft_position own = raft_position(raft);

	return !is_own(raft, message) && raft_position_compare(&message->position, &own) < 0 &&
	       (message->kind != RAFT_APPENDED || message->round == raft->round);
}

void raft_take(struct raft *raft, uint64_t now_ms, const struct raft_message *message)
{
	bool is_answer = message->kind == RAFT_PRE_VOTED || message->kind == RAFT_VOTED ||
			 message->kind == RAFT_APPENDED;

	if (is_sender_behind(raft, message))
		raft->host.catch_up(raft->host.context, message->from.node, &message->position);
	if (is_answer && raft_term_compare(message->term, raft->saved.term) > 0) {
		promise(raft, message->term);
		if (raft->role > RAFT_PRE_CANDIDATE)
			follow(raft, 0, now_ms + RAFT_RETRY_MS);
	}
	switch (message->kind) {
	case RAFT_PRE_VOTE:
		on_pre_vote(raft, now_ms, message);
		break;
	case RAFT_VOTE:
		on_vote(raft, now_ms, message);
		break;
	case RAFT_APPEND:
		on_append(raft, now_ms, message);
		break;
	case RAFT_PRE_VOTED:
	case RAFT_VOTED:
		on_ballot(raft, now_ms, message);
		break;
	case RAFT_APPENDED:
		on_appended(raft, now_ms, message);
		break;
	}
}

/* ---- the host ---- */

void raft_init(struct raft *raft, uint64_t now_ms, const struct raft_host *host,
	       const struct raft_saved *saved)
{
	assert(saved->id.node != 0 && saved->id.storage_id != 0);
	*raft = (struct raft){ .host = *host,
			       .saved = *saved,
			       .heartbeat_ms = RAFT_HEARTBEAT_MS,
			       .election_ms = RAFT_ELECTION_MS };
	follow(raft, 0, now_ms);
}

void raft_found(struct raft *raft, uint64_t now_ms)
{
	const struct raft_id id = raft->saved.id;

	assert(raft->saved.base.voters.count == 0);
	set_base(raft, &(struct raft_base){ .era = { 1, id.storage_id }, .voters = { 1, { id } } });
	raft_campaign(raft, now_ms);
}

void raft_go_on_alone(struct raft *raft, uint64_t now_ms)
{
	raft_campaign(raft, now_ms);
	begin_entry(raft, &(struct raft_voters){ 1, { raft->saved.id } });
	raft->proposal.era = raft->saved.term;
	commit(raft, &raft->proposal);
	raft_campaign(raft, now_ms);
}

/* Whether a node is off may change at any time, so the answers are counted again here. */
void raft_tick(struct raft *raft, uint64_t now_ms)
{
	if (raft->role == RAFT_LEADER)
		go_on_leading(raft, now_ms);
	else
		go_on_with_election(raft, now_ms);
	if (now_ms < raft->due_ms)
		return;
	if (raft->role == RAFT_PRE_CANDIDATE)
		memset(raft->answers, 0, sizeof(raft->answers));
	else if (raft->role == RAFT_FOLLOWER || now_ms >= raft->until_ms)
		take_role(raft, RAFT_PRE_CANDIDATE, 0, 0);
	ask_voters(raft, now_ms);
}

void raft_step_down(struct raft *raft, uint64_t now_ms)
{
	assert(raft->role == RAFT_LEADER);
	follow(raft, 0, now_ms + 2 * (uint64_t)raft->election_ms);
}

void raft_hear_leader(struct raft *raft, uint64_t now_ms, uint64_t node)
{
	if (raft->role <= RAFT_PRE_CANDIDATE && !raft_is_voter(raft))
		follow(raft, node, now_ms + RAFT_ELECTION_MS);
}

void raft_hear_voter(struct raft *raft, uint64_t now_ms, uint64_t node)
{
	const uint32_t place = raft_voters_find(&raft->saved.base.voters, node);

	if (place < RAFT_VOTER_COUNT_MAX)
		raft->answers[place].silent_at_ms = now_ms + RAFT_ELECTION_MS;
}

void raft_hear_end(struct raft *raft, uint64_t now_ms, uint64_t node)
{
	const struct raft_id candidate = { node, raft->saved.term.storage_id };
	bool is_awaited = raft->leader != 0 ? raft->leader == node
					    : raft_voters_have(&raft->saved.base.voters, candidate);

	if (raft->role == RAFT_FOLLOWER && is_awaited)
		follow(raft, 0, now_ms);
}

void raft_propose(struct raft *raft, uint64_t now_ms, const struct raft_voters *voters,
		  const uint8_t *payload, uint32_t size)
{
	assert(raft_may_propose(raft) && size <= RAFT_PAYLOAD_SIZE_MAX);
	assert(voters->count > 0 && voters->count <= RAFT_VOTER_COUNT_MAX);
	begin_entry(raft, voters);
	if (size > 0)
		memcpy(raft->proposal.payload, payload, size);
	raft->proposal.size = size;
	send_proposal(raft, now_ms);
}
