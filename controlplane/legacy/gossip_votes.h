/* SPDX-License-Identifier: BSD-3-Clause */
/* This node's votes and its own changes of the map, which gossip keeps. */
#ifndef CONTROLPLANE_LEGACY_GOSSIP_VOTES_H
#define CONTROLPLANE_LEGACY_GOSSIP_VOTES_H

#include "controlplane/legacy/partition_vote.h"
#include "controlplane/membership/gossip.h"

/* The members may have voted without this node. Until the next gossip_set_whole() it takes their votes from each state that it gets. */
void gossip_ask_for_votes(struct gossip *gossip);

/* This node gives no vote any more, and takes over those in each state that it gets. */
void gossip_end_votes(struct gossip *gossip);

/* The two below return no actions: the caller knows that the map changed, and asks for the deadline
 * anew.
 */

/* This node takes 'partition' without its owner. Errors of partition_map_claim(). */
int gossip_claim(struct gossip *gossip, uint64_t now_ms, uint32_t partition, uint32_t epoch_seen);
/* An ownership learned otherwise (from a COMMIT, a refusal). True when it was news. */
bool gossip_learn(struct gossip *gossip, uint64_t now_ms, const struct partition_owner *owner);

/* This node's own vote, as other members are asked for theirs. False: its memory is not whole, or there is none left for votes. */
bool gossip_vote(struct gossip *gossip, const struct vote_question *question,
		 struct vote_answer *answer);
/* What it has promised and accepted. */
const struct partition_vote *gossip_vote_of(const struct gossip *gossip, uint32_t partition);

#endif
