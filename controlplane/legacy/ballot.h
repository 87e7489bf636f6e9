/* SPDX-License-Identifier: BSD-3-Clause */
/* What one node wants the members to decide about one partition: asked until a majority has said yes, or cannot. A pure machine. */
#ifndef CONTROLPLANE_LEGACY_BALLOT_H
#define CONTROLPLANE_LEGACY_BALLOT_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/membership/node.h"
#include "controlplane/legacy/partition_vote.h"

/*      a claim                                             a change by the owner
 *         |                                                   |
 *      PROMISE -------------------------------------------> ACCEPT ------------> DECIDED
 *         ^ |  a majority promised          a majority, and   | |
 *         | |                               the backup that   | |
 *         +-+<--------------------------------------------- --+ |  is named, accepted
 *         outbid: the next epoch, after a pause                 v
 *         +---------------------------------------------------> LOST ... a majority knows a newer entry that does not
 *                                                                        name this life
 */
enum ballot_state {
	BALLOT_PROMISE,
	BALLOT_ACCEPT,
	BALLOT_DECIDED,
	BALLOT_LOST,
};

/* Between two times that a member is asked the same. */
#define BALLOT_ASK_MS 100u
/* A question that an epoch stands against is given up after so long, if those who do not answer might still make a majority. */
#define BALLOT_PATIENCE_MS 150u
/* The same after the decision: those who have not answered need not know it, but may be asked one day. */
#define BALLOT_TELL_MS 1000u

/* Thread safety: none. Members are for reading. */
struct ballot {
	uint32_t partition;
	enum ballot_state state;
	struct node_life self;
	struct partition_entry entry; /* wanted; PROMISE asks for its epoch */
	struct partition_entry known; /* the newest that this life may build on */
	struct partition_entry rival; /* the newest that a member has answered with */
	bool is_claim;
	bool is_held;     /* a claim stops short of ACCEPT, ... */
	bool is_promised; /* ... and a majority has promised the present question */

	/* Of the present question: */
	uint64_t asked_ms; /* first */
	uint64_t lives; /* membership_lives(): votes of others do not count together with these */
	uint32_t yes;
	uint32_t outbid;
	uint32_t outdated;
	bool has_backup_agreed[BACKUP_COUNT_MAX];
	uint64_t answered[NODE_COUNT_MAX / 64]; /* by members, a bit each */
	uint32_t promised;                      /* the latest epoch that stands against it */

	uint32_t rounds;
	uint64_t ask_at_ms;      /* those who have not answered */
	uint64_t pause_until_ms; /* before the next epoch is asked for */
};

/* The owner of 'newest' changes who is in step with it. */
void ballot_change(struct ballot *ballot, uint64_t now_ms, uint32_t partition,
		   const struct partition_entry *newest,
		   const struct node_life backups[BACKUP_COUNT_MAX]);

/* 'self', which 'newest' names, takes the partition, in an epoch above 'epoch_seen', with nobody in step. */
void ballot_claim(struct ballot *ballot, uint64_t now_ms, uint32_t partition,
		  const struct partition_entry *newest, const struct node_life *self,
		  uint32_t epoch_seen);

/* The claim that was just begun only gathers promises, which bind nobody to anything about data, until ballot_go_on(). */
static inline void ballot_hold(struct ballot *ballot)
{
	ballot->is_held = true;
}

void ballot_go_on(struct ballot *ballot, uint64_t now_ms);

/* The ballot, which is not lost, asks for these backups instead. A claim keeps only those that the entry it builds on names. */
void ballot_amend(struct ballot *ballot, uint64_t now_ms,
		  const struct node_life backups[BACKUP_COUNT_MAX]);

/* A decided ballot asks for the same in a later epoch: so members accept it that have promised one to a claim that failed. */
void ballot_renew(struct ballot *ballot, uint64_t now_ms);

/* The question to be put to a member now; false: none. */
bool ballot_question(const struct ballot *ballot, uint64_t now_ms, struct vote_question *question);

static inline bool ballot_has_answer_of(const struct ballot *ballot, uint32_t member)
{
	return ballot->answered[member / 64] >> (member % 64) & 1;
}

/* The member 'id', whose index is 'member', has answered; it counts 'lives'. 'member_count' members make the majority. */
void ballot_take(struct ballot *ballot, uint64_t now_ms, uint32_t member, uint64_t id,
		 uint64_t lives, uint32_t member_count, const struct vote_answer *answer);

/* Time has passed. When 'lives' are others than before, members have come, gone or started anew: all are asked again. */
void ballot_tick(struct ballot *ballot, uint64_t now_ms, uint64_t lives);

/* The number of which more than half have to agree. A node that stops may take its votes with it. Majorities before and after one stop still
 * have a member in common, so only further stops count. If all who are left agree, there is nobody else to ask.
 */
static inline uint32_t ballot_voter_count(uint32_t members, uint32_t stopped)
{
	uint32_t count = stopped > 1 ? members + stopped - 1 : members;

	return count < 2 * members ? count : 2 * members - 1;
}

#endif
