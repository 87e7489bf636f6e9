/* SPDX-License-Identifier: BSD-3-Clause */
/* Questions and notes, gathered into few packets. */
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/keeper_state.h"

#define LETTERS_FIRST 16u
/* More would overrun the sockets of the receivers. What finds no room is said again later. */
#define LETTERS_MAX 2048u

/* A packet for 'to' with room for one more note; NULL: there is none. */
static struct note_packet *find_packet(struct keeper *keeper, uint64_t to)
{
	for (uint32_t i = keeper->letter_count; i-- > 0;) {
		struct note_packet *packet = &keeper->letters[i].packet;

		if (keeper->letters[i].to != to)
			continue;
		if (packet->note_count < NOTE_PACKET_MAX)
			return packet;
		break;
	}
	if (keeper->letter_count == keeper->letter_max) {
		uint32_t max = keeper->letter_max ? 2 * keeper->letter_max : LETTERS_FIRST;
		struct keeper_letter *letters =
			max <= LETTERS_MAX ? realloc(keeper->letters, max * sizeof(*letters))
					   : NULL;

		if (!letters)
			return NULL;
		keeper->letters = letters;
		keeper->letter_max = max;
	}
	keeper->letters[keeper->letter_count] = (struct keeper_letter){ .to = to };
	return &keeper->letters[keeper->letter_count++].packet;
}

void keeper_tell(struct keeper *keeper, uint64_t to, const struct copy_note *note)
{
	struct note_packet *packet = find_packet(keeper, to);

	if (packet)
		packet->notes[packet->note_count++] = *note;
}

void keeper_say(struct keeper *keeper, uint64_t to, enum copy_note_kind kind,
		const struct replica *replica, uint64_t number)
{
	keeper_tell(keeper, to,
		    &(struct copy_note){
			    .kind = kind, .partition = replica->partition, .copy = number });
}

void keeper_send_all(struct keeper *keeper)
{
	for (uint32_t i = 0; i < keeper->letter_count; i++)
		cluster_tell_notes(keeper->options.cluster, keeper->letters[i].to,
				   &keeper->letters[i].packet);
	keeper->letter_count = 0;
}
