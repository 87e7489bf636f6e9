/* SPDX-License-Identifier: BSD-3-Clause */
/* Questions and notes, gathered into few packets. */
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager_state.h"

#define LETTERS_FIRST 16u
/* More would overrun the sockets of the receivers. What finds no room is said again later. */
#define LETTERS_MAX 2048u

/* A packet for 'to' with room for one more note; NULL: there is none. */
static struct note_packet *find_packet(struct replica_manager *manager, uint64_t to)
{
	for (uint32_t i = manager->letter_count; i-- > 0;) {
		struct note_packet *packet = &manager->letters[i].packet;

		if (manager->letters[i].to != to)
			continue;
		if (packet->note_count < NOTE_PACKET_MAX)
			return packet;
		break;
	}
	if (manager->letter_count == manager->letter_max) {
		uint32_t max = manager->letter_max ? 2 * manager->letter_max : LETTERS_FIRST;
		struct manager_letter *letters =
			max <= LETTERS_MAX ? realloc(manager->letters, max * sizeof(*letters))
					   : NULL;

		if (!letters)
			return NULL;
		manager->letters = letters;
		manager->letter_max = max;
	}
	manager->letters[manager->letter_count] = (struct manager_letter){ .to = to };
	return &manager->letters[manager->letter_count++].packet;
}

void manager_tell(struct replica_manager *manager, uint64_t to, const struct copy_note *note)
{
	struct note_packet *packet = find_packet(manager, to);

	if (packet)
		packet->notes[packet->note_count++] = *note;
}

void manager_say(struct replica_manager *manager, uint64_t to, enum copy_note_kind kind,
		 const struct replica *replica, uint64_t number)
{
	manager_tell(manager, to,
		     &(struct copy_note){
			     .kind = kind, .partition = replica->partition, .copy = number });
}

void manager_send_all(struct replica_manager *manager)
{
	for (uint32_t i = 0; i < manager->letter_count; i++)
		cluster_tell_notes(manager->options.cluster, manager->letters[i].to,
				   &manager->letters[i].packet);
	manager->letter_count = 0;
}
