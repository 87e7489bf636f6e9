/* SPDX-License-Identifier: BSD-3-Clause */
/* Questions and notes, gathered into few packets, and the answers to the questions. */
#include <stdlib.h>

#include "controlplane/copies/keeper_state.h"

#define LETTERS_FIRST 16u
/* More would overrun the sockets of the receivers. What finds no room is said again later. */
#define LETTERS_MAX 2048u

/* A packet for 'to' with room for one more question, or note; NULL: there is none. */
static struct vote_packet *find_packet(struct keeper *keeper, uint64_t to, bool is_question)
{
	for (uint32_t i = keeper->letter_count; i-- > 0;) {
		struct vote_packet *packet = &keeper->letters[i].packet;

		if (keeper->letters[i].to != to || (packet->question_count > 0) != is_question)
			continue;
		if (packet->question_count + packet->note_count < VOTE_PACKET_MAX)
			return packet;
		break;
	}
	if (keeper->letter_count == keeper->letter_max) {
		uint32_t max = keeper->letter_max ? 2 * keeper->letter_max : LETTERS_FIRST;
		struct keeper_letter *letters =
			max <= LETTERS_MAX ? realloc(keeper->letters, max * sizeof(*letters))
					   : NULL;

		if (!letters)
			return NULL;
		keeper->letters = letters;
		keeper->letter_max = max;
	}
	keeper->letters[keeper->letter_count] = (struct keeper_letter){ .to = to };
	return &keeper->letters[keeper->letter_count++].packet;
}

void keeper_tell(struct keeper *keeper, uint64_t to, const struct copy_note *note)
{
	struct vote_packet *packet = find_packet(keeper, to, false);

	if (packet)
		packet->notes[packet->note_count++] = *note;
}

void keeper_say(struct keeper *keeper, uint64_t to, enum copy_note_kind kind,
		const struct kept *kept, uint64_t number)
{
	keeper_tell(
		keeper, to,
		&(struct copy_note){ .kind = kind, .partition = kept->partition, .copy = number });
}

void keeper_send_all(struct keeper *keeper)
{
	for (uint32_t i = 0; i < keeper->letter_count; i++)
		cluster_tell_votes(keeper->options.cluster, keeper->letters[i].to,
				   &keeper->letters[i].packet);
	keeper->letter_count = 0;
}

/* ---- ballots ---- */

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

static void ask_one(struct keeper *keeper, uint64_t id, const struct vote_question *question)
{
	struct vote_packet *packet = find_packet(keeper, id, true);

	if (packet)
		packet->questions[packet->question_count++] = *question;
}

static void ask_others(struct keeper *keeper, const struct ballot *ballot,
		       const struct vote_question *question)
{
	for (uint32_t i = 1; i < membership_index_end(keeper->members); i++) {
		const struct member *member = membership_at(keeper->members, i);

		if (keeper_is_voter(member) && !ballot_has_answer_of(ballot, i) &&
		    (ballot->state != BALLOT_DECIDED || member_state(member) != MEMBER_DEAD))
			ask_one(keeper, member->node.id, question);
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
		const struct node_life *life = &kept->ballot.entry.backups[i];

		if (lacks_yes(&kept->ballot, i) && !partition_entry_names(&kept->entry, life))
			return life->id;
	}
	return 0;
}

void keeper_ask(struct keeper *keeper, struct kept *kept)
{
	struct ballot *ballot = &kept->ballot;
	struct vote_question question;
	struct vote_answer answer;

	ballot_tick(ballot, keeper->now_ms, keeper->lives);
	if (!ballot_question(ballot, keeper->now_ms, &question) ||
	    !keeper_is_due(keeper, &ballot->ask_at_ms,
			   ballot->state == BALLOT_DECIDED ? BALLOT_TELL_MS : BALLOT_ASK_MS))
		return;
	if (find_newcomer(kept) != 0) {
		ask_one(keeper, find_newcomer(kept), &question);
		return;
	}
	ask_others(keeper, ballot, &question);
	if (!ballot_has_answer_of(ballot, 0) &&
	    cluster_vote(keeper->options.cluster, &question, &answer))
		ballot_take(ballot, keeper->now_ms, 0, keeper->self.id, keeper->lives,
			    count_voters(keeper, kept), &answer);
}

void keeper_take_answers(struct keeper *keeper, uint64_t from, const struct vote_packet *packet)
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
		    !keeper->kept[answer->partition].has_ballot)
			continue;
		kept = &keeper->kept[answer->partition];
		newcomer = find_newcomer(kept);
		ballot_take(&kept->ballot, keeper->now_ms, index, from, packet->lives,
			    count_voters(keeper, kept), answer);
		if (find_newcomer(kept) != newcomer)
			kept->ballot.ask_at_ms = 0;
	}
}

bool keeper_misses_backup(struct keeper *keeper, const struct kept *kept, uint32_t i)
{
	const struct ballot *ballot = &kept->ballot;
	bool is_newcomer;

	if (!kept->has_ballot || !lacks_yes(ballot, i))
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
