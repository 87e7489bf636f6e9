/* SPDX-License-Identifier: BSD-3-Clause */
/* What one member says to those who want to decide about a partition. */
#include "controlplane/legacy/partition_vote.h"

#include <stdlib.h>

static struct partition_vote *open_vote(struct partition_votes *votes, uint32_t partition)
{
	if (!votes->items)
		votes->items = calloc(PARTITION_COUNT_MAX, sizeof(*votes->items));
	return votes->items ? &votes->items[partition] : NULL;
}

void partition_votes_fini(struct partition_votes *votes)
{
	free(votes->items);
	votes->items = NULL;
}

const struct partition_vote *partition_votes_of(const struct partition_votes *votes,
						uint32_t partition)
{
	static const struct partition_vote none;

	return votes->items ? &votes->items[partition] : &none;
}

/* An epoch that stands against one that is asked for or written in; 0 = none does. */
static uint32_t find_rival_epoch(const struct partition_vote *vote, uint32_t map_epoch,
				 const struct vote_question *question)
{
	uint32_t epoch = question->entry.epoch;
	bool is_claim = question->kind == VOTE_PROMISE;

	if (map_epoch > epoch || (is_claim && map_epoch == epoch))
		return map_epoch;
	if (vote->promised > epoch ||
	    (is_claim && vote->promised == epoch &&
	     !node_life_equals(&vote->promised_to, &question->entry.owner)))
		return vote->promised;
	return 0;
}

/* Whether the member has accepted something that the asker must know first. The same entry once more is no news. */
static bool knows_more(const struct partition_vote *vote, const struct vote_question *question)
{
	const struct partition_entry known = { .epoch = question->known_epoch,
					       .change = question->known_change };
	int age = partition_entry_compare(&vote->accepted, &question->entry);

	if (question->kind == VOTE_PROMISE)
		return partition_entry_compare(&vote->accepted, &known) > 0;
	return age > 0 ||
	       (age == 0 && !node_life_equals(&vote->accepted.owner, &question->entry.owner));
}

static void accept(struct partition_vote *vote, const struct node_life *self,
		   const struct partition_entry *entry)
{
	vote->accepted = *entry;
	if (partition_entry_names(entry, self))
		vote->own = *entry;
}

static void say_yes(struct partition_vote *vote, const struct node_life *self,
		    const struct vote_question *question)
{
	if (question->entry.epoch > vote->promised) {
		vote->promised = question->entry.epoch;
		vote->promised_to = question->entry.owner;
	}
	if (question->kind == VOTE_ACCEPT)
		accept(vote, self, &question->entry);
}

bool partition_votes_judge(struct partition_votes *votes, const struct node_life *self,
			   uint32_t map_epoch, const struct vote_question *question,
			   struct vote_answer *answer)
{
	struct partition_vote *vote = open_vote(votes, question->partition);

	if (!vote)
		return false;
	*answer = (struct vote_answer){ .kind = question->kind,
					.verdict = VOTE_YES,
					.partition = question->partition,
					.epoch = question->entry.epoch,
					.change = question->entry.change };
	if (knows_more(vote, question)) {
		answer->verdict = VOTE_OUTDATED;
		answer->newest = vote->accepted;
		return true;
	}
	answer->promised = find_rival_epoch(vote, map_epoch, question);
	if (answer->promised == 0)
		say_yes(vote, self, question);
	else
		answer->verdict = VOTE_OUTBID;
	return true;
}

bool partition_votes_merge(struct partition_votes *votes, const struct node_life *self,
			   uint32_t partition, const struct partition_vote *other)
{
	struct partition_vote *vote;

	if (other->promised == 0 && other->accepted.epoch == 0)
		return true;
	vote = open_vote(votes, partition);
	if (!vote)
		return false;
	if (other->promised > vote->promised) {
		vote->promised = other->promised;
		vote->promised_to = other->promised_to;
	} else if (other->promised == vote->promised &&
		   !node_life_equals(&other->promised_to, &vote->promised_to)) {
		/* this member may have promised it to either: now neither gets it */
		vote->promised_to = (struct node_life){ 0 };
	}
	if (partition_entry_compare(&other->accepted, &vote->accepted) > 0)
		accept(vote, self, &other->accepted);
	return true;
}
