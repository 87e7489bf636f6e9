/* SPDX-License-Identifier: BSD-3-Clause */
/* Whom a node gives its vote. The model in tests/model/voters checks what is committed, and test_table.c that the cluster goes on. */
#include "controlplane/table/raft.h"

#include "tests/unit/unit.h"

static const struct raft_base two_voters = { .era = { 1, 11 },
					     .index = 5,
					     .voters = { 2, { { 1, 11 }, { 2, 22 } } } };

static void on_send(void *context, uint64_t node, const struct raft_message *message)
{
	CU_ASSERT_EQUAL(node, 1);
	*(struct raft_message *)context = *message;
}

/* Node 2 has accepted an entry that node 1 lacks, and node 1 asks for its vote. */
static bool votes_for_one_who_lacks(uint64_t storage_id, struct raft_term era_of_entry)
{
	const struct raft_saved saved = {
		.id = { 2, storage_id },
		.term = { 4, 11 },
		.base = two_voters,
		.pending_term = { 4, 11 },
		.pending = { .era = era_of_entry, .index = 6, .voters = two_voters.voters },
	};
	const struct raft_message vote = { .kind = RAFT_VOTE,
					   .from = { 1, 11 },
					   .term = { 5, 11 },
					   .position = { two_voters.era, 5, { 0 } } };
	struct raft_message answer = { 0 };
	struct raft raft;

	raft_init(&raft, 1, &(struct raft_host){ .context = &answer, .send = on_send }, &saved);
	raft_take(&raft, 1, &vote);
	CU_ASSERT_EQUAL(answer.kind, RAFT_VOTED);
	CU_ASSERT_EQUAL(raft.is_unsaved, answer.is_granted);
	return answer.is_granted;
}

static void a_voter_insists_on_the_entry_that_it_has_accepted(void)
{
	CU_ASSERT_FALSE(votes_for_one_who_lacks(22, two_voters.era));
}

static void a_node_with_a_new_memory_insists_only_on_a_new_era(void)
{
	CU_ASSERT_TRUE(votes_for_one_who_lacks(23, two_voters.era));
	CU_ASSERT_FALSE(votes_for_one_who_lacks(23, (struct raft_term){ 4, 11 }));
}

static void ignore_message(void *context, uint64_t node, const struct raft_message *message)
{
	(void)context, (void)node, (void)message;
}

static bool is_always_off(void *context, uint64_t node)
{
	(void)context, (void)node;
	return true;
}

static void no_election_is_won_without_an_answer_when_all_voters_are_off(void)
{
	const struct raft_saved saved = { .id = { 3, 33 }, .term = { 4, 11 }, .base = two_voters };
	struct raft raft;

	raft_init(&raft, 1, &(struct raft_host){ .send = ignore_message, .is_off = is_always_off },
		  &saved);
	for (uint64_t now_ms = 1; now_ms < 10 * RAFT_ELECTION_MS; now_ms += RAFT_RETRY_MS) {
		raft_tick(&raft, now_ms);
		CU_ASSERT_EQUAL_FATAL(raft_term_compare(raft.saved.term, saved.term), 0);
	}
	CU_ASSERT_EQUAL(raft.role, RAFT_PRE_CANDIDATE);
}

static bool is_never_off(void *context, uint64_t node)
{
	(void)context, (void)node;
	return false;
}

static void a_voter_does_not_wait_for_a_candidate_whose_process_has_ended(void)
{
	const struct raft_saved saved = { .id = { 2, 22 }, .term = { 4, 22 }, .base = two_voters };
	const struct raft_message vote = { .kind = RAFT_VOTE,
					   .from = { 1, 11 },
					   .term = { 5, 11 },
					   .position = { two_voters.era, 5, { 0 } } };
	struct raft raft;

	raft_init(&raft, 1, &(struct raft_host){ .send = ignore_message, .is_off = is_never_off },
		  &saved);
	raft_take(&raft, 1, &vote);
	raft_hear_end(&raft, 2, 3);
	raft_tick(&raft, 100);
	CU_ASSERT_EQUAL(raft.role, RAFT_FOLLOWER);
	raft_hear_end(&raft, 100, 1);
	raft_tick(&raft, 200);
	CU_ASSERT_EQUAL(raft.role, RAFT_PRE_CANDIDATE);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_voter_insists_on_the_entry_that_it_has_accepted),
		UNIT_TEST(a_node_with_a_new_memory_insists_only_on_a_new_era),
		UNIT_TEST(no_election_is_won_without_an_answer_when_all_voters_are_off),
		UNIT_TEST(a_voter_does_not_wait_for_a_candidate_whose_process_has_ended),
		{ NULL, NULL },
	};

	return unit_run("raft", tests);
}
