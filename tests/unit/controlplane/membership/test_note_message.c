/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes as parts of packets. */
#include "controlplane/membership/note_message.h"

#include <errno.h>
#include <string.h>

#include "controlplane/membership/gossip_message.h"
#include "tests/unit/unit.h"

static struct gossip_packet packet_of(uint32_t notes)
{
	struct gossip_packet packet = { .sender = UINT64_MAX,
					.generation = UINT64_MAX,
					.cluster_id = UINT64_MAX,
					.kind = GOSSIP_NOTES,
					.table_stamp = UINT64_MAX,
					.notes = { .note_count = notes } };

	for (uint32_t i = 0; i < NOTE_PACKET_MAX; i++) {
		packet.notes.notes[i] = (struct copy_note){
			COPY_NOTE_DECLINE, PARTITION_COUNT_MAX - 1, PARTITION_EPOCH_MAX,
			UINT64_MAX,        COPY_REASON_NO_MEMORY,   UINT32_MAX,
			UINT64_MAX,        UINT64_MAX - 1,          UINT64_MAX - 2,
			UINT32_MAX,        UINT32_MAX - 1,          UINT64_MAX - 3,
			UINT64_MAX - 4
		};
	}
	return packet;
}

/* A note has padding, which memcmp() would compare too. */
static bool are_notes_equal(const struct copy_note *a, const struct copy_note *b)
{
	return a->kind == b->kind && a->partition == b->partition && a->epoch == b->epoch &&
	       a->copy == b->copy && a->reason == b->reason && a->change == b->change &&
	       a->version == b->version && a->items == b->items && a->bytes == b->bytes &&
	       a->kind_of_copy == b->kind_of_copy && a->obstacle == b->obstacle &&
	       a->digest == b->digest && a->saved_version == b->saved_version;
}

/* Beside the notes, a packet has room for a rumor about its receiver. */
static void a_full_packet_comes_back_equal(void)
{
	struct gossip_packet packet = packet_of(NOTE_PACKET_MAX), back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size = gossip_packet_encode(&packet, bytes, sizeof(bytes) - GOSSIP_RUMOR_SIZE_MAX);

	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
	CU_ASSERT_EQUAL(back.notes.note_count, NOTE_PACKET_MAX);
	for (uint32_t i = 0; i < NOTE_PACKET_MAX; i++)
		CU_ASSERT(are_notes_equal(&back.notes.notes[i], &packet.notes.notes[i]));
	gossip_packet_release(&back);
}

static void refuse(const struct gossip_packet *packet)
{
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	struct gossip_packet back;
	int size = gossip_packet_encode(packet, bytes, sizeof(bytes));

	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL(gossip_packet_decode(&back, bytes, (size_t)size), -EINVAL);
}

static void what_makes_no_sense_is_refused(void)
{
	struct gossip_packet packet = packet_of(1);

	packet.notes.notes[0].partition = PARTITION_COUNT_MAX;
	refuse(&packet);
	packet = packet_of(1);
	packet.notes.notes[0].copy = 0;
	refuse(&packet);
}

static void the_notes_of_a_move_keep_their_numbers_and_fields(void)
{
	static const enum copy_note_kind kinds[] = { COPY_NOTE_STATUS, COPY_NOTE_BID,
						     COPY_NOTE_PROMISED, COPY_NOTE_HAND_OVER };
	struct gossip_packet packet = packet_of(4), back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size;

	for (uint32_t i = 0; i < 4; i++)
		packet.notes.notes[i] = (struct copy_note){ .kind = kinds[i],
							    .copy = 1,
							    .kind_of_copy = COPY_MOVE_TARGET,
							    .obstacle = 16,
							    .digest = UINT64_MAX - i };
	size = gossip_packet_encode(&packet, bytes, sizeof(bytes));
	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(back.notes.notes[i].kind, 17 + i);
		CU_ASSERT_EQUAL(back.notes.notes[i].kind_of_copy, 2);
		CU_ASSERT_EQUAL(back.notes.notes[i].obstacle, 16);
		CU_ASSERT_EQUAL(back.notes.notes[i].digest, UINT64_MAX - i);
	}
	gossip_packet_release(&back);
}

static void fields_that_a_note_lacks_are_zero(void)
{
	Godwit__GossipPacket message = GODWIT__GOSSIP_PACKET__INIT;
	Godwit__CopyNote note = GODWIT__COPY_NOTE__INIT, *notes = &note;
	struct note_packet back;

	note.kind = COPY_NOTE_INVITE;
	note.copy = 1;
	message.n_notes = 1;
	message.notes = &notes;
	CU_ASSERT_EQUAL_FATAL(note_packet_decode(&back, &message), 0);
	CU_ASSERT_EQUAL(back.notes[0].kind, COPY_NOTE_INVITE);
	CU_ASSERT_EQUAL(back.notes[0].kind_of_copy, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_full_packet_comes_back_equal),
		UNIT_TEST(what_makes_no_sense_is_refused),
		UNIT_TEST(the_notes_of_a_move_keep_their_numbers_and_fields),
		UNIT_TEST(fields_that_a_note_lacks_are_zero),
		{ 0 },
	};

	return unit_run("note message", tests);
}
