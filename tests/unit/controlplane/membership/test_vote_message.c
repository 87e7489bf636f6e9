/* SPDX-License-Identifier: BSD-3-Clause */
/* Votes and notes as parts of packets and states. */
#include "controlplane/membership/vote_message.h"

#include <errno.h>
#include <string.h>

#include "controlplane/membership/gossip_message.h"
#include "tests/unit/unit.h"

static const struct partition_entry largest = { PARTITION_EPOCH_MAX,
						UINT32_MAX,
						{ UINT64_MAX, UINT64_MAX },
						{ { UINT64_MAX, UINT64_MAX },
						  { UINT64_MAX - 1, UINT64_MAX } } };

static struct gossip_packet packet_of(uint32_t questions, uint32_t answers, uint32_t notes)
{
	struct gossip_packet packet = { .sender = UINT64_MAX,
					.generation = UINT64_MAX,
					.cluster_id = UINT64_MAX,
					.kind = GOSSIP_VOTES,
					.map_stamp = UINT64_MAX,
					.votes = { .lives = UINT64_MAX,
						   .question_count = questions,
						   .answer_count = answers,
						   .note_count = notes } };

	for (uint32_t i = 0; i < VOTE_PACKET_MAX; i++) {
		packet.votes.questions[i] =
			(struct vote_question){ VOTE_ACCEPT, PARTITION_COUNT_MAX - 1, largest,
						PARTITION_EPOCH_MAX, UINT32_MAX };
		packet.votes.answers[i] = (struct vote_answer){ VOTE_ACCEPT,
								VOTE_OUTDATED,
								PARTITION_COUNT_MAX - 1,
								PARTITION_EPOCH_MAX,
								UINT32_MAX,
								PARTITION_EPOCH_MAX,
								largest };
		packet.votes.notes[i] = (struct copy_note){
			COPY_NOTE_DECLINE, PARTITION_COUNT_MAX - 1, PARTITION_EPOCH_MAX,
			UINT64_MAX,        COPY_REASON_NO_MEMORY,   UINT32_MAX,
			UINT64_MAX,        UINT64_MAX - 1,          UINT64_MAX - 2,
			UINT32_MAX,        UINT32_MAX - 1,          UINT64_MAX - 3
		};
	}
	return packet;
}

/* Beside them a packet has room for a rumor about its receiver. */
/* A note has padding, which memcmp() would compare too. */
static bool are_notes_equal(const struct copy_note *a, const struct copy_note *b)
{
	return a->kind == b->kind && a->partition == b->partition && a->epoch == b->epoch &&
	       a->copy == b->copy && a->reason == b->reason && a->change == b->change &&
	       a->version == b->version && a->items == b->items && a->bytes == b->bytes &&
	       a->kind_of_copy == b->kind_of_copy && a->obstacle == b->obstacle &&
	       a->digest == b->digest;
}

static void a_full_packet_comes_back_equal(void)
{
	const struct gossip_packet packets[] = { packet_of(VOTE_PACKET_MAX, 0, 0),
						 packet_of(0, VOTE_PACKET_MAX, 0),
						 packet_of(0, 0, VOTE_PACKET_MAX) };
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];

	for (uint32_t i = 0; i < 3; i++) {
		const struct vote_packet *votes = &packets[i].votes;
		struct gossip_packet back;
		int size = gossip_packet_encode(&packets[i], bytes,
						sizeof(bytes) - GOSSIP_RUMOR_SIZE_MAX);

		CU_ASSERT_TRUE_FATAL(size > 0);
		CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
		CU_ASSERT_EQUAL(back.votes.lives, votes->lives);
		CU_ASSERT_EQUAL(back.votes.question_count, votes->question_count);
		CU_ASSERT_EQUAL(back.votes.answer_count, votes->answer_count);
		CU_ASSERT_EQUAL(back.votes.note_count, votes->note_count);
		CU_ASSERT_EQUAL(memcmp(back.votes.questions, votes->questions,
				       votes->question_count * sizeof(votes->questions[0])),
				0);
		CU_ASSERT_EQUAL(memcmp(back.votes.answers, votes->answers,
				       votes->answer_count * sizeof(votes->answers[0])),
				0);
		for (uint32_t k = 0; k < votes->note_count; k++)
			CU_ASSERT(are_notes_equal(&back.votes.notes[k], &votes->notes[k]));
		gossip_packet_release(&back);
	}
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
	struct gossip_packet packet = packet_of(1, 0, 0);

	packet.votes.questions[0].partition = PARTITION_COUNT_MAX;
	refuse(&packet);
	packet = packet_of(1, 0, 0);
	packet.votes.questions[0].entry.epoch = 0;
	refuse(&packet);
	packet = packet_of(1, 0, 0);
	packet.votes.questions[0].kind = (enum vote_kind)3;
	refuse(&packet);
	packet = packet_of(0, 1, 0);
	packet.votes.answers[0].verdict = (enum vote_verdict)4;
	refuse(&packet);
	packet = packet_of(0, 0, 1);
	packet.votes.notes[0].copy = 0;
	refuse(&packet);
}

static void all_votes_of_a_member_are_taken_over(void)
{
	static const struct node_life self = { 7, 1 };
	struct partition_votes votes = { 0 }, back = { 0 };
	const struct vote_question question = {
		VOTE_ACCEPT, 5, { 3, 2, { 1, 10 }, { { 0 }, { 7, 1 } } }, 0, 0
	};
	struct vote_answer answer;
	Godwit__PartitionVotes *message;

	CU_ASSERT_PTR_NULL(votes_encode(&votes, 64));
	CU_ASSERT_TRUE(partition_votes_judge(&votes, &self, 0, &question, &answer));
	message = votes_encode(&votes, 64);
	CU_ASSERT_PTR_NOT_NULL_FATAL(message);
	CU_ASSERT_EQUAL(message->n_partitions, 1);
	CU_ASSERT_EQUAL(message->n_nodes, 2);
	CU_ASSERT_EQUAL(votes_check(message), 0);
	CU_ASSERT_TRUE(votes_merge(&back, &self, message));
	CU_ASSERT_EQUAL(memcmp(partition_votes_of(&back, 5), partition_votes_of(&votes, 5),
			       sizeof(struct partition_vote)),
			0);
	message->owners[0] = 3;
	CU_ASSERT_EQUAL(votes_check(message), -EINVAL);
	message->n_owners = 0;
	CU_ASSERT_EQUAL(votes_check(message), -EINVAL);
	votes_message_free(message);
	partition_votes_fini(&votes);
	partition_votes_fini(&back);
}

static void the_notes_of_a_move_keep_their_numbers_and_fields(void)
{
	static const enum copy_note_kind kinds[] = { COPY_NOTE_STATUS, COPY_NOTE_BID,
						     COPY_NOTE_PROMISED, COPY_NOTE_HAND_OVER };
	struct gossip_packet packet = packet_of(0, 0, 4), back;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size;

	for (uint32_t i = 0; i < 4; i++)
		packet.votes.notes[i] = (struct copy_note){ .kind = kinds[i],
							    .copy = 1,
							    .kind_of_copy = COPY_HEIR,
							    .obstacle = 16,
							    .digest = UINT64_MAX - i };
	size = gossip_packet_encode(&packet, bytes, sizeof(bytes));
	CU_ASSERT_TRUE_FATAL(size > 0);
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&back, bytes, (size_t)size), 0);
	for (uint32_t i = 0; i < 4; i++) {
		CU_ASSERT_EQUAL(back.votes.notes[i].kind, 17 + i);
		CU_ASSERT_EQUAL(back.votes.notes[i].kind_of_copy, 2);
		CU_ASSERT_EQUAL(back.votes.notes[i].obstacle, 16);
		CU_ASSERT_EQUAL(back.votes.notes[i].digest, UINT64_MAX - i);
	}
	gossip_packet_release(&back);
}

static void fields_that_a_note_lacks_are_zero(void)
{
	Godwit__GossipPacket message = GODWIT__GOSSIP_PACKET__INIT;
	Godwit__CopyNote note = GODWIT__COPY_NOTE__INIT, *notes = &note;
	struct vote_packet back;

	note.kind = COPY_NOTE_INVITE;
	note.copy = 1;
	message.n_notes = 1;
	message.notes = &notes;
	CU_ASSERT_EQUAL_FATAL(vote_packet_decode(&back, &message), 0);
	CU_ASSERT_EQUAL(back.notes[0].kind, COPY_NOTE_INVITE);
	CU_ASSERT_EQUAL(back.notes[0].kind_of_copy, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_full_packet_comes_back_equal),
		UNIT_TEST(what_makes_no_sense_is_refused),
		UNIT_TEST(all_votes_of_a_member_are_taken_over),
		UNIT_TEST(the_notes_of_a_move_keep_their_numbers_and_fields),
		UNIT_TEST(fields_that_a_note_lacks_are_zero),
		{ 0 },
	};

	return unit_run("vote message", tests);
}
