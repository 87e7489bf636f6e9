/* SPDX-License-Identifier: BSD-3-Clause */
/* Votes about partitions as parts of gossip's messages. */
#ifndef CONTROLPLANE_LEGACY_VOTE_CODEC_H
#define CONTROLPLANE_LEGACY_VOTE_CODEC_H

#include "controlplane/legacy/partition_vote.h"
#include "controlplane/membership/cluster.pb-c.h"

/* An encoded message points at '*entry'. Decoding returns 0, or -EINVAL if the message makes no sense. */
void vote_question_encode(const struct vote_question *question, Godwit__VoteQuestion *message,
			  Godwit__PartitionEntry *entry);
int vote_question_decode(struct vote_question *question, const Godwit__VoteQuestion *message);
void vote_answer_encode(const struct vote_answer *answer, Godwit__VoteAnswer *message,
			Godwit__PartitionEntry *entry);
int vote_answer_decode(struct vote_answer *answer, const Godwit__VoteAnswer *message);

/* All votes of a member; NULL when there are none, or without memory. */
Godwit__PartitionVotes *votes_encode(const struct partition_votes *votes, uint32_t partition_count);
/* Accepts NULL. */
void votes_message_free(Godwit__PartitionVotes *message);

/* Whether the message makes sense; NULL does. */
int votes_check(const Godwit__PartitionVotes *message);
/* Takes over what it says, for a member whose memory is not whole yet: see partition_votes_merge(). 'message' was checked. False: without memory,
 * not all.
 */
bool votes_merge(struct partition_votes *votes, const struct node_life *self,
		 const Godwit__PartitionVotes *message);

#endif
