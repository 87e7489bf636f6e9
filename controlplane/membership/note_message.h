/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes about the copies of partitions, as parts of gossip's messages. */
#ifndef CONTROLPLANE_MEMBERSHIP_NOTE_MESSAGE_H
#define CONTROLPLANE_MEMBERSHIP_NOTE_MESSAGE_H

#include <stdint.h>

#include "controlplane/membership/cluster.pb-c.h"
#include "controlplane/membership/copy_note.h"

/* Notes in one packet: as many of the largest fit beside what every packet has. */
#define NOTE_PACKET_MAX 10u

/* What a packet says about partitions and their copies. */
struct note_packet {
	uint32_t note_count;
	struct copy_note notes[NOTE_PACKET_MAX];
};

/* The messages that an encoded packet points at. */
struct note_packet_message {
	Godwit__CopyNote notes[NOTE_PACKET_MAX];
	Godwit__CopyNote *note_pointers[NOTE_PACKET_MAX];
};

/* Sets the fields of '*message', which point into '*room'. */
void note_packet_encode(const struct note_packet *packet, Godwit__GossipPacket *message,
			struct note_packet_message *room);
/* 0; -EMSGSIZE: too many; -EINVAL: one makes no sense. */
int note_packet_decode(struct note_packet *packet, const Godwit__GossipPacket *message);

#endif
