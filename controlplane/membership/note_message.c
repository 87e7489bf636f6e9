/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes, to and from protobuf. */
#include "controlplane/membership/note_message.h"

#include <errno.h>

#include "controlplane/membership/partition_map.h"
#include <string.h>

#include "controlplane/membership/partition_map.h"

static void note_encode(const struct copy_note *note, Godwit__CopyNote *message)
{
	godwit__copy_note__init(message);
	message->kind = note->kind;
	message->partition = note->partition;
	message->epoch = note->epoch;
	message->copy = note->copy;
	message->reason = note->reason;
	message->change = note->change;
	message->version = note->version;
	message->items = note->items;
	message->bytes = note->bytes;
	message->kind_of_copy = note->kind_of_copy;
	message->digest = note->digest;
	message->saved_version = note->saved_version;
	message->obstacle = note->obstacle;
}

/* A kind or reason of a later release is none that this one knows, and does no harm. */
static int note_decode(struct copy_note *note, const Godwit__CopyNote *message)
{
	if (message->partition >= PARTITION_COUNT_MAX || message->epoch > PARTITION_EPOCH_MAX ||
	    message->copy == 0)
		return -EINVAL;
	note->kind = message->kind < COPY_NOTE_KIND_COUNT ? (enum copy_note_kind)message->kind : 0;
	note->partition = message->partition;
	note->epoch = message->epoch;
	note->copy = message->copy;
	note->change = message->change;
	note->version = message->version;
	note->items = message->items;
	note->bytes = message->bytes;
	note->kind_of_copy = message->kind_of_copy;
	note->digest = message->digest;
	note->saved_version = message->saved_version;
	note->obstacle = message->obstacle;
	note->reason = message->reason <= COPY_REASON_NO_MEMORY ? (enum copy_reason)message->reason
								: COPY_REASON_BUSY;
	return 0;
}

/* ---- a packet's part ---- */

void note_packet_encode(const struct note_packet *packet, Godwit__GossipPacket *message,
			struct note_packet_message *room)
{
	for (uint32_t i = 0; i < packet->note_count; i++) {
		note_encode(&packet->notes[i], &room->notes[i]);
		room->note_pointers[i] = &room->notes[i];
	}
	message->notes = room->note_pointers;
	message->n_notes = packet->note_count;
}

int note_packet_decode(struct note_packet *packet, const Godwit__GossipPacket *message)
{
	int result = 0;

	if (message->n_notes > NOTE_PACKET_MAX)
		return -EMSGSIZE;
	packet->note_count = (uint32_t)message->n_notes;
	for (uint32_t i = 0; i < packet->note_count && result == 0; i++)
		result = note_decode(&packet->notes[i], message->notes[i]);
	return result;
}
