/* SPDX-License-Identifier: BSD-3-Clause */
/* Votes, to and from protobuf. */
#include "controlplane/legacy/vote_codec.h"

#include <errno.h>
#include <stdlib.h>

#include "controlplane/membership/partition_map.h"

static Godwit__PartitionEntry *entry_encode(const struct partition_entry *entry,
					    Godwit__PartitionEntry *message)
{
	godwit__partition_entry__init(message);
	message->epoch = entry->epoch;
	message->change = entry->change;
	message->owner = entry->owner.id;
	message->owner_generation = entry->owner.generation;
	message->backup = entry->backups[0].id;
	message->backup_generation = entry->backups[0].generation;
	message->second_backup = entry->backups[1].id;
	message->second_backup_generation = entry->backups[1].generation;
	return message;
}

static int entry_decode(struct partition_entry *entry, const Godwit__PartitionEntry *message)
{
	*entry = (struct partition_entry){ 0 };
	if (!message)
		return 0;
	if (message->epoch > PARTITION_EPOCH_MAX)
		return -EINVAL;
	entry->epoch = message->epoch;
	entry->change = message->change;
	entry->owner = (struct node_life){ message->owner, message->owner_generation };
	entry->backups[0] = (struct node_life){ message->backup, message->backup_generation };
	entry->backups[1] =
		(struct node_life){ message->second_backup, message->second_backup_generation };
	return 0;
}

void vote_question_encode(const struct vote_question *question, Godwit__VoteQuestion *message,
			  Godwit__PartitionEntry *entry)
{
	godwit__vote_question__init(message);
	message->kind = question->kind;
	message->partition = question->partition;
	message->entry = entry_encode(&question->entry, entry);
	message->known_epoch = question->known_epoch;
	message->known_change = question->known_change;
}

int vote_question_decode(struct vote_question *question, const Godwit__VoteQuestion *message)
{
	if (message->kind < VOTE_PROMISE || message->kind > VOTE_ACCEPT ||
	    message->partition >= PARTITION_COUNT_MAX ||
	    entry_decode(&question->entry, message->entry) != 0 || question->entry.epoch == 0 ||
	    question->entry.owner.id == 0)
		return -EINVAL;
	question->kind = (enum vote_kind)message->kind;
	question->partition = message->partition;
	question->known_epoch = message->known_epoch;
	question->known_change = message->known_change;
	return 0;
}

void vote_answer_encode(const struct vote_answer *answer, Godwit__VoteAnswer *message,
			Godwit__PartitionEntry *entry)
{
	godwit__vote_answer__init(message);
	message->kind = answer->kind;
	message->verdict = answer->verdict;
	message->partition = answer->partition;
	message->epoch = answer->epoch;
	message->change = answer->change;
	message->promised = answer->promised;
	if (answer->newest.epoch != 0)
		message->newest = entry_encode(&answer->newest, entry);
}

int vote_answer_decode(struct vote_answer *answer, const Godwit__VoteAnswer *message)
{
	if (message->kind < VOTE_PROMISE || message->kind > VOTE_ACCEPT ||
	    message->verdict < VOTE_YES || message->verdict > VOTE_OUTDATED ||
	    message->partition >= PARTITION_COUNT_MAX || message->promised > PARTITION_EPOCH_MAX ||
	    entry_decode(&answer->newest, message->newest) != 0)
		return -EINVAL;
	answer->kind = (enum vote_kind)message->kind;
	answer->verdict = (enum vote_verdict)message->verdict;
	answer->partition = message->partition;
	answer->epoch = message->epoch;
	answer->change = message->change;
	answer->promised = message->promised;
	return 0;
}

/* ---- all votes of a member ---- */

/* A column for each field; the lives that they name are listed once. */
struct votes_message {
	Godwit__PartitionVotes message;
	uint64_t *nodes;
	uint64_t *generations;
	uint32_t partitions[PARTITION_COUNT_MAX];
	uint32_t promised[PARTITION_COUNT_MAX];
	uint32_t promised_to[PARTITION_COUNT_MAX];
	uint32_t epochs[PARTITION_COUNT_MAX];
	uint32_t changes[PARTITION_COUNT_MAX];
	uint32_t owners[PARTITION_COUNT_MAX];
	uint32_t backups[PARTITION_COUNT_MAX];
	uint32_t second_backups[PARTITION_COUNT_MAX];
};

/* The life's number, from 1 on; 0 = nobody. Neighbours name the same ones: the latest are looked at first. */
static uint32_t number_of(struct votes_message *room, const struct node_life *life)
{
	size_t count = room->message.n_nodes;

	if (life->id == 0)
		return 0;
	for (size_t i = count; i > 0; i--) {
		if (room->nodes[i - 1] == life->id && room->generations[i - 1] == life->generation)
			return (uint32_t)i;
	}
	room->nodes[count] = life->id;
	room->generations[count] = life->generation;
	room->message.n_nodes++;
	return (uint32_t)(count + 1);
}

static void add_vote(struct votes_message *room, uint32_t partition,
		     const struct partition_vote *vote)
{
	size_t i = room->message.n_partitions++;

	room->partitions[i] = partition;
	room->promised[i] = vote->promised;
	room->promised_to[i] = number_of(room, &vote->promised_to);
	room->epochs[i] = vote->accepted.epoch;
	room->changes[i] = vote->accepted.change;
	room->owners[i] = number_of(room, &vote->accepted.owner);
	room->backups[i] = number_of(room, &vote->accepted.backups[0]);
	room->second_backups[i] = number_of(room, &vote->accepted.backups[1]);
}

static void point(struct votes_message *room)
{
	Godwit__PartitionVotes *message = &room->message;
	size_t count = message->n_partitions;

	message->nodes = room->nodes;
	message->generations = room->generations;
	message->n_generations = message->n_nodes;
	message->partitions = room->partitions;
	message->promised = room->promised;
	message->n_promised = count;
	message->promised_to = room->promised_to;
	message->n_promised_to = count;
	message->epochs = room->epochs;
	message->n_epochs = count;
	message->changes = room->changes;
	message->n_changes = count;
	message->owners = room->owners;
	message->n_owners = count;
	message->backups = room->backups;
	message->n_backups = count;
	message->second_backups = room->second_backups;
	message->n_second_backups = count;
}

Godwit__PartitionVotes *votes_encode(const struct partition_votes *votes, uint32_t partition_count)
{
	struct votes_message *room = votes->items ? malloc(sizeof(*room)) : NULL;
	/* of each vote: whom it is promised to, the owner, the backups */
	size_t lives_size = (2 + BACKUP_COUNT_MAX) * (size_t)partition_count * sizeof(uint64_t);

	if (!room)
		return NULL;
	godwit__partition_votes__init(&room->message);
	room->nodes = calloc(1, lives_size);
	room->generations = calloc(1, lives_size);
	if (!room->nodes || !room->generations) {
		votes_message_free(&room->message);
		return NULL;
	}
	for (uint32_t p = 0; p < partition_count; p++) {
		if (votes->items[p].promised != 0)
			add_vote(room, p, &votes->items[p]);
	}
	point(room);
	return &room->message;
}

void votes_message_free(Godwit__PartitionVotes *message)
{
	struct votes_message *room = (struct votes_message *)(void *)message;

	if (!room)
		return;
	free(room->nodes);
	free(room->generations);
	free(room);
}

int votes_check(const Godwit__PartitionVotes *message)
{
	size_t count = message ? message->n_partitions : 0;

	if (count == 0)
		return 0;
	if (count > PARTITION_COUNT_MAX || message->n_generations != message->n_nodes ||
	    message->n_promised != count || message->n_promised_to != count ||
	    message->n_epochs != count || message->n_changes != count ||
	    message->n_owners != count || message->n_backups != count ||
	    message->n_second_backups != count)
		return -EINVAL;
	for (size_t i = 0; i < count; i++) {
		if (message->partitions[i] >= PARTITION_COUNT_MAX ||
		    message->promised[i] > PARTITION_EPOCH_MAX ||
		    message->epochs[i] > PARTITION_EPOCH_MAX ||
		    message->promised_to[i] > message->n_nodes ||
		    message->owners[i] > message->n_nodes ||
		    message->backups[i] > message->n_nodes ||
		    message->second_backups[i] > message->n_nodes)
			return -EINVAL;
	}
	return 0;
}

static struct node_life life_at(const Godwit__PartitionVotes *message, uint32_t number)
{
	if (number == 0)
		return (struct node_life){ 0 };
	return (struct node_life){ message->nodes[number - 1], message->generations[number - 1] };
}

bool votes_merge(struct partition_votes *votes, const struct node_life *self,
		 const Godwit__PartitionVotes *message)
{
	bool is_all = true;

	for (size_t i = 0; message && i < message->n_partitions; i++) {
		const struct partition_vote vote = {
			.promised = message->promised[i],
			.promised_to = life_at(message, message->promised_to[i]),
			.accepted = { .epoch = message->epochs[i],
				      .change = message->changes[i],
				      .owner = life_at(message, message->owners[i]),
				      .backups = { life_at(message, message->backups[i]),
						   life_at(message, message->second_backups[i]) } },
		};

		is_all &= partition_votes_merge(votes, self, message->partitions[i], &vote);
	}
	return is_all;
}
