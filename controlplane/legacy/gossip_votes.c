/* SPDX-License-Identifier: BSD-3-Clause */
/* Gossip's part in the old way: it answers questions, and merges maps. */
#include "controlplane/legacy/gossip_votes.h"

#include <assert.h>

#include "controlplane/membership/gossip_parts.h"

bool gossip_take_owner(struct gossip *gossip, uint64_t now_ms, const struct partition_owner *owner)
{
	if (gossip->table_stamp != 0)
		return false;
	switch (partition_map_merge(&gossip->map, owner)) {
	case PARTITION_MERGE_TAKEN:
		gossip->map_changed_ms = now_ms;
		gossip_tell(gossip, now_ms, GOSSIP_TOPIC_OWNER, owner->partition, false);
		return true;
	case PARTITION_MERGE_OLDER: /* whoever sent this has not heard */
		if (!gossip_queue_has(&gossip->queue, GOSSIP_TOPIC_OWNER, owner->partition))
			gossip_tell(gossip, now_ms, GOSSIP_TOPIC_OWNER, owner->partition, false);
		return false;
	case PARTITION_MERGE_SAME:
	case PARTITION_MERGE_INVALID:
		break;
	}
	return false;
}

/* A member that has forgotten says nothing. One that counts other members, or other lives of them, says only that: majorities of the two
 * need not have a member in common.
 */
void gossip_answer_questions(struct gossip *gossip, const struct gossip_packet *packet,
			     const struct node_address *from)
{
	const struct vote_packet *votes = &packet->votes;
	struct gossip_packet answer = { .kind = GOSSIP_VOTES };
	bool counts_the_same = votes->lives == membership_lives(gossip->membership);

	if (!gossip->is_whole || gossip->has_ended_votes)
		return;
	for (uint32_t i = 0; i < votes->question_count && counts_the_same; i++)
		answer.votes.answer_count +=
			gossip_vote(gossip, &votes->questions[i],
				    &answer.votes.answers[answer.votes.answer_count]);
	gossip_send_votes(gossip, &answer, from, packet->sender);
}

/* A member's map differs though no news of owners are under way here: fetch it, now and then. */
void gossip_compare_map(struct gossip *gossip, uint64_t now_ms, const struct gossip_packet *packet)
{
	const struct member *member = membership_find(gossip->membership, packet->sender);

	if (gossip->table_stamp != 0 || packet->table_stamp != 0 ||
	    packet->map_stamp == gossip->map.stamp || !member ||
	    gossip->queue.counts[GOSSIP_TOPIC_OWNER] > 0 || now_ms < gossip->map_pull_at_ms ||
	    now_ms < gossip->map_changed_ms + GOSSIP_MAP_PULL_INTERVAL_MS)
		return;
	gossip->map_pull_at_ms = now_ms + GOSSIP_MAP_PULL_INTERVAL_MS;
	gossip_push_pull(gossip, &member->node.control, GOSSIP_SCOPE_MAP);
}

static void owner_changed(struct gossip *gossip, uint64_t now_ms, uint32_t partition)
{
	gossip->map_changed_ms = now_ms;
	gossip_tell(gossip, now_ms, GOSSIP_TOPIC_OWNER, partition, true);
	gossip_note_map(gossip, now_ms);
}

int gossip_claim(struct gossip *gossip, uint64_t now_ms, uint32_t partition, uint32_t epoch_seen)
{
	uint64_t self = membership_self(gossip->membership)->id;
	int error;

	assert(gossip->table_stamp == 0);
	error = partition_map_claim(&gossip->map, partition, epoch_seen, self);
	if (error == 0)
		owner_changed(gossip, now_ms, partition);
	return error;
}

bool gossip_learn(struct gossip *gossip, uint64_t now_ms, const struct partition_owner *owner)
{
	bool is_news = gossip_take_owner(gossip, now_ms, owner);

	if (is_news)
		gossip_note_map(gossip, now_ms);
	return is_news;
}

bool gossip_vote(struct gossip *gossip, const struct vote_question *question,
		 struct vote_answer *answer)
{
	const struct node *self = membership_self(gossip->membership);
	const struct node_life life = { self->id, self->generation };

	return gossip->is_whole && !gossip->has_ended_votes &&
	       question->partition < gossip->map.partition_count &&
	       partition_votes_judge(&gossip->votes, &life,
				     partition_map_epoch(&gossip->map, question->partition),
				     question, answer);
}

const struct partition_vote *gossip_vote_of(const struct gossip *gossip, uint32_t partition)
{
	return partition_votes_of(&gossip->votes, partition);
}

void gossip_ask_for_votes(struct gossip *gossip)
{
	gossip->has_missed_votes = true;
}

void gossip_end_votes(struct gossip *gossip)
{
	gossip->has_ended_votes = true;
}
