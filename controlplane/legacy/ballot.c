/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts what members say, and draws the conclusion. */
#include "controlplane/legacy/ballot.h"

#include <string.h>

/* Two that ask for the same epoch wait for different times before they ask for the next one. */
#define PAUSE_MS_MIN 10u
#define PAUSE_MS_RANGE 64u

static void ask_anew(struct ballot *ballot, uint64_t now_ms)
{
	ballot->asked_ms = now_ms;
	ballot->ask_at_ms = now_ms;
	ballot->is_promised = false;
	ballot->yes = 0;
	ballot->outbid = 0;
	ballot->outdated = 0;
	memset(ballot->has_backup_agreed, 0, sizeof(ballot->has_backup_agreed));
	memset(ballot->answered, 0, sizeof(ballot->answered));
}

void ballot_change(struct ballot *ballot, uint64_t now_ms, uint32_t partition,
		   const struct partition_entry *newest,
		   const struct node_life backups[BACKUP_COUNT_MAX])
{
	*ballot = (struct ballot){ .partition = partition,
				   .state = BALLOT_ACCEPT,
				   .self = newest->owner,
				   .entry = *newest,
				   .known = *newest,
				   .asked_ms = now_ms };
	ballot->entry.change++;
	memcpy(ballot->entry.backups, backups, sizeof(ballot->entry.backups));
}

/* What this node has proposed so far it may build on. */
static void keep_proposal(struct ballot *ballot)
{
	if (ballot->state != BALLOT_PROMISE &&
	    partition_entry_compare(&ballot->entry, &ballot->known) > 0)
		ballot->known = ballot->entry;
}

void ballot_amend(struct ballot *ballot, uint64_t now_ms,
		  const struct node_life backups[BACKUP_COUNT_MAX])
{
	keep_proposal(ballot);
	memcpy(ballot->entry.backups, backups, sizeof(ballot->entry.backups));
	if (ballot->state == BALLOT_PROMISE)
		return;
	ballot->entry.change++;
	ballot->state = BALLOT_ACCEPT;
	ask_anew(ballot, now_ms);
}

void ballot_claim(struct ballot *ballot, uint64_t now_ms, uint32_t partition,
		  const struct partition_entry *newest, const struct node_life *self,
		  uint32_t epoch_seen)
{
	*ballot = (struct ballot){ .partition = partition,
				   .state = BALLOT_PROMISE,
				   .self = *self,
				   .entry = { .epoch = epoch_seen + 1, .owner = *self },
				   .known = *newest,
				   .is_claim = true,
				   .asked_ms = now_ms };
}

bool ballot_question(const struct ballot *ballot, uint64_t now_ms, struct vote_question *question)
{
	if (ballot->state == BALLOT_LOST || now_ms < ballot->pause_until_ms)
		return false;
	*question = (struct vote_question){
		.kind = ballot->state == BALLOT_PROMISE ? VOTE_PROMISE : VOTE_ACCEPT,
		.partition = ballot->partition,
		.entry = ballot->entry,
		.known_epoch = ballot->known.epoch,
		.known_change = ballot->known.change,
	};
	return true;
}

static bool is_about(const struct ballot *ballot, const struct vote_answer *answer)
{
	enum vote_kind kind = ballot->state == BALLOT_PROMISE ? VOTE_PROMISE : VOTE_ACCEPT;

	return ballot->state != BALLOT_LOST && answer->kind == kind &&
	       answer->epoch == ballot->entry.epoch && answer->change == ballot->entry.change;
}

/* Who claims has all of the partition when the entry names it; the owner changes its own entries alone. */
static bool may_build_on(const struct ballot *ballot, const struct partition_entry *entry)
{
	return ballot->is_claim ? partition_entry_names(entry, &ballot->self)
				: node_life_equals(&entry->owner, &ballot->self);
}

static void count(struct ballot *ballot, uint64_t id, const struct vote_answer *answer)
{
	if (answer->verdict == VOTE_YES) {
		ballot->yes++;
		for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
			ballot->has_backup_agreed[i] |= id == ballot->entry.backups[i].id;
	} else if (answer->verdict == VOTE_OUTBID) {
		ballot->outbid++;
	} else if (may_build_on(ballot, &answer->newest)) {
		/* it may be built on: asked again with that knowledge, the member can say yes */
		ballot->outbid++;
		if (partition_entry_compare(&answer->newest, &ballot->known) > 0)
			ballot->known = answer->newest;
	} else {
		ballot->outdated++;
	}
	if (partition_entry_compare(&answer->newest, &ballot->rival) > 0)
		ballot->rival = answer->newest;
	if (answer->promised > ballot->promised)
		ballot->promised = answer->promised;
	if (answer->newest.epoch > ballot->promised)
		ballot->promised = answer->newest.epoch;
}

static bool is_accepted(const struct ballot *ballot, uint32_t member_count)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX && ballot->state == BALLOT_ACCEPT; i++) {
		if (ballot->entry.backups[i].id != 0 && !ballot->has_backup_agreed[i])
			return false;
	}
	return 2 * ballot->yes > member_count;
}

/* Whether so many have said no that those who are left make no majority. */
static bool is_refused_by(uint32_t noes, uint32_t member_count)
{
	return 2 * (member_count - noes) <= member_count;
}

/* Asks for an epoch that nothing stands against. */
static void bid_higher(struct ballot *ballot, uint64_t now_ms)
{
	uint32_t epoch = ballot->entry.epoch;

	keep_proposal(ballot);
	if (ballot->promised > epoch)
		epoch = ballot->promised;
	ballot->entry.epoch = epoch + 1;
	ballot->entry.change = 0;
	ballot->entry.owner = ballot->self;
	ballot->state = BALLOT_PROMISE;
	ballot->pause_until_ms = now_ms + PAUSE_MS_MIN +
				 (ballot->self.id >> (ballot->rounds++ % 8 * 7)) % PAUSE_MS_RANGE;
	ask_anew(ballot, ballot->pause_until_ms);
}

void ballot_renew(struct ballot *ballot, uint64_t now_ms)
{
	bid_higher(ballot, now_ms);
}

static void propose(struct ballot *ballot, uint64_t now_ms)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX && ballot->is_claim; i++) {
		if (!partition_entry_names(&ballot->known, &ballot->entry.backups[i]))
			ballot->entry.backups[i] = (struct node_life){ 0 };
	}
	ballot->state = BALLOT_ACCEPT;
	ask_anew(ballot, now_ms);
}

void ballot_go_on(struct ballot *ballot, uint64_t now_ms)
{
	ballot->is_held = false;
	if (ballot->is_promised)
		propose(ballot, now_ms);
}

static void conclude(struct ballot *ballot, uint64_t now_ms, uint32_t member_count)
{
	if (is_accepted(ballot, member_count)) {
		if (ballot->is_held) {
			ballot->is_promised = true;
		} else if (ballot->state == BALLOT_PROMISE) {
			propose(ballot, now_ms);
		} else {
			ballot->state = BALLOT_DECIDED;
			ballot->is_claim = false;
		}
	} else if (is_refused_by(ballot->outdated, member_count)) {
		ballot->state = BALLOT_LOST;
	} else if (is_refused_by(ballot->outdated + ballot->outbid, member_count)) {
		bid_higher(ballot, now_ms);
	}
}

void ballot_take(struct ballot *ballot, uint64_t now_ms, uint32_t member, uint64_t id,
		 uint64_t lives, uint32_t member_count, const struct vote_answer *answer)
{
	if (!is_about(ballot, answer) || ballot_has_answer_of(ballot, member) ||
	    lives != ballot->lives)
		return;
	ballot->answered[member / 64] |= UINT64_C(1) << (member % 64);
	count(ballot, id, answer);
	if (ballot->state <= BALLOT_ACCEPT)
		conclude(ballot, now_ms, member_count);
}

/* A backup that knows a later entry never accepts this one, and those who said yes before they knew it are not asked again. */
static bool is_opposed(const struct ballot *ballot)
{
	return ballot->outbid > 0 ||
	       (ballot->is_claim && ballot->state == BALLOT_ACCEPT && ballot->outdated > 0);
}

void ballot_tick(struct ballot *ballot, uint64_t now_ms, uint64_t lives)
{
	bool is_open = ballot->state <= BALLOT_ACCEPT && !ballot->is_promised;

	if (ballot->lives != lives)
		ask_anew(ballot, now_ms);
	else if (is_open && is_opposed(ballot) && now_ms >= ballot->asked_ms + BALLOT_PATIENCE_MS)
		bid_higher(ballot, now_ms);
	ballot->lives = lives;
}
