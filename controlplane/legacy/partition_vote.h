/* SPDX-License-Identifier: BSD-3-Clause */
/* Who has all of a partition, decided by a majority of the members: what one member has promised and accepted. */
#ifndef CONTROLPLANE_LEGACY_PARTITION_VOTE_H
#define CONTROLPLANE_LEGACY_PARTITION_VOTE_H

#include "controlplane/membership/partition_entry.h"

/* Questions that a majority has to say yes to:
 *
 *      who takes a partition (a life that the newest entry names)     who has it already
 *      PROMISE: nothing of an earlier epoch is accepted any more,     ACCEPT (epoch, change + 1)
 *               and nobody has accepted anything newer than I know
 *      ACCEPT (new epoch, 0): the partition is mine
 *
 * These are the two phases of Paxos, the epoch being the ballot; who owns the epoch goes on without the first one.
 */
enum vote_kind {
	VOTE_PROMISE = 1, /* entry: epoch is the one asked for, owner who asks; known */
	VOTE_ACCEPT = 2,  /* entry */
};

struct vote_question {
	enum vote_kind kind;
	uint32_t partition;
	struct partition_entry entry;
	uint32_t known_epoch; /* of the newest entry that the asker knows */
	uint32_t known_change;
};

enum vote_verdict {
	VOTE_YES = 1,
	VOTE_OUTBID = 2, /* 'promised' is an epoch that stands against it */
	VOTE_OUTDATED =
		3, /* 'newest' is an entry that the asker does not know, or that is newer than the one proposed */
};

/* Names the question that it answers, by kind, partition, epoch and change. */
struct vote_answer {
	enum vote_kind kind;
	enum vote_verdict verdict;
	uint32_t partition;
	uint32_t epoch;
	uint32_t change;
	uint32_t promised;
	struct partition_entry newest; /* unless YES */
};

struct partition_vote {
	uint32_t promised; /* nothing of an earlier epoch is accepted */
	struct node_life promised_to;
	struct partition_entry accepted; /* the newest */
	struct partition_entry
		own; /* the newest that names this member: it may build on that if no majority knows a newer one */
};

/* The votes of one member for all partitions. Zeroed at first; it takes memory with the first vote. Thread safety: none. */
struct partition_votes {
	struct partition_vote *items;
};

void partition_votes_fini(struct partition_votes *votes);

/* The member's vote for 'partition', which is below PARTITION_COUNT_MAX: all zero when there was none. */
const struct partition_vote *partition_votes_of(const struct partition_votes *votes,
						uint32_t partition);

/* The member, whose life is 'self', judges 'question', and remembers what it says yes to. 'map_epoch' is that of the partition in its map: an owner may hand a
 * partition over that nobody else is in step with, without a vote. False: there is no memory for votes, so it says nothing.
 *
 * Only a member whose memory is whole may be asked (fence.h): one that has forgotten what it accepted could accept the contrary.
 */
bool partition_votes_judge(struct partition_votes *votes, const struct node_life *self,
			   uint32_t map_epoch, const struct vote_question *question,
			   struct vote_answer *answer);

/* Takes over what another member has promised and accepted, where that is newer. Only for a member that has just started, until its memory
 * is whole: it may have said the same in its earlier life. And from a member that leaves, whose votes would be missing in later majorities. Nothing else is taken over: an entry that a minority accepted would keep a life out that
 * has all. False: there is no memory.
 */
bool partition_votes_merge(struct partition_votes *votes, const struct node_life *self,
			   uint32_t partition, const struct partition_vote *other);

#endif
