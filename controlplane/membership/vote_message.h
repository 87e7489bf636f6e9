/* SPDX-License-Identifier: BSD-3-Clause */
/* Votes about partitions, and notes about their copies, as parts of gossip's messages. */
#ifndef CONTROLPLANE_MEMBERSHIP_VOTE_MESSAGE_H
#define CONTROLPLANE_MEMBERSHIP_VOTE_MESSAGE_H

#include <stdint.h>

#include "controlplane/membership/cluster.pb-c.h"
#include "controlplane/membership/copy_note.h"
#include "controlplane/legacy/vote_codec.h"

/* Of each kind in one packet: as many of the largest fit beside what every packet has. */
#define VOTE_PACKET_MAX 10u

/* What a packet says about partitions and their copies. */
struct vote_packet {
	uint64_t lives; /* membership_lives() of the sender */
	uint32_t question_count;
	uint32_t answer_count;
	uint32_t note_count;
	struct vote_question questions[VOTE_PACKET_MAX];
	struct vote_answer answers[VOTE_PACKET_MAX];
	struct copy_note notes[VOTE_PACKET_MAX];
};

/* The messages that an encoded packet points at. */
struct vote_packet_message {
	Godwit__VoteQuestion questions[VOTE_PACKET_MAX];
	Godwit__VoteQuestion *question_pointers[VOTE_PACKET_MAX];
	Godwit__VoteAnswer answers[VOTE_PACKET_MAX];
	Godwit__VoteAnswer *answer_pointers[VOTE_PACKET_MAX];
	Godwit__PartitionEntry entries[2 * VOTE_PACKET_MAX];
	Godwit__CopyNote notes[VOTE_PACKET_MAX];
	Godwit__CopyNote *note_pointers[VOTE_PACKET_MAX];
};

/* Sets the fields of '*message', which point into '*room'. */
void vote_packet_encode(const struct vote_packet *packet, Godwit__GossipPacket *message,
			struct vote_packet_message *room);
/* 0; -EMSGSIZE: too many; -EINVAL: one makes no sense. */
int vote_packet_decode(struct vote_packet *packet, const Godwit__GossipPacket *message);

#endif
