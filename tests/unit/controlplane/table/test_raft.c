/* SPDX-License-Identifier: BSD-3-Clause */
/* Whom a node gives its vote, and whom a leader asks. The model in tests/model/voters checks what is committed, and test_table.c that the cluster goes on. */
#include "controlplane/table/raft.h"

#include <string.h>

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

/* Node 1 leads the nodes 1 to 3. */
struct leader {
	struct raft raft;
	uint64_t now_ms;
	uint32_t appends[4]; /* by the node */
};

static void count_append(void *context, uint64_t node, const struct raft_message *message)
{
	((struct leader *)context)->appends[node] += message->kind == RAFT_APPEND;
}

static void ignore_entry(void *context, const struct raft_entry *entry)
{
	(void)context, (void)entry;
}

/* The node grants its vote, or accepts the proposal. */
static void agree(struct leader *leader, uint64_t node, enum raft_kind kind)
{
	struct raft_message answer = { .kind = kind,
				       .from = { node, 11 * node },
				       .term = leader->raft.saved.term,
				       .position = raft_position(&leader->raft),
				       .round = leader->raft.round,
				       .is_granted = true };

	answer.position.pending_term = answer.term;
	raft_take(&leader->raft, leader->now_ms, &answer);
}

/* Commits an entry every 10 ms for RAFT_ELECTION_MS, with the answers of node 1 and of 'helper'. */
static void commit_entries(struct leader *leader, uint64_t helper)
{
	memset(leader->appends, 0, sizeof(leader->appends));
	for (uint32_t i = 0; i < RAFT_ELECTION_MS / 10; i++) {
		agree(leader, 1, RAFT_APPENDED);
		agree(leader, helper, RAFT_APPENDED);
		CU_ASSERT_TRUE_FATAL(raft_may_propose(&leader->raft));
		leader->now_ms += 10;
		raft_propose(&leader->raft, leader->now_ms, &leader->raft.saved.base.voters, NULL,
			     0);
	}
}

/* Node 2 helps, and node 3 is silent afterwards. */
static void lead_without_node_3(struct leader *leader)
{
	const struct raft_saved saved = {
		.id = { 1, 11 },
		.base = { .era = { 1, 11 },
			  .index = 5,
			  .voters = { 3, { { 1, 11 }, { 2, 22 }, { 3, 33 } } } },
	};

	*leader = (struct leader){ .now_ms = 5000 };
	raft_init(&leader->raft, leader->now_ms,
		  &(struct raft_host){ .context = leader,
				       .send = count_append,
				       .apply = ignore_entry,
				       .is_off = is_never_off },
		  &saved);
	raft_campaign(&leader->raft, leader->now_ms);
	agree(leader, 1, RAFT_VOTED);
	agree(leader, 2, RAFT_VOTED);
	commit_entries(leader, 2);
	/* A new leader has not waited for node 3 long enough yet. */
	CU_ASSERT_TRUE(leader->appends[3] + 1 >= leader->appends[2]);
	commit_entries(leader, 2);
}

static void a_silent_voter_is_asked_only_at_the_pace_of_heartbeats(void)
{
	static struct leader leader;

	lead_without_node_3(&leader);
	CU_ASSERT_EQUAL(leader.appends[2], 2 * RAFT_ELECTION_MS / 10);
	CU_ASSERT_EQUAL(leader.appends[3], RAFT_ELECTION_MS / RAFT_HEARTBEAT_MS);
	commit_entries(&leader, 3);
	CU_ASSERT_EQUAL(leader.appends[3], 2 * RAFT_ELECTION_MS / 10);
}

static void a_voter_that_is_heard_again_gets_the_next_round(void)
{
	static struct leader leader;
	uint32_t before;

	lead_without_node_3(&leader);
	before = leader.appends[3];
	raft_hear_voter(&leader.raft, leader.now_ms, 3);
	agree(&leader, 1, RAFT_APPENDED);
	agree(&leader, 2, RAFT_APPENDED);
	CU_ASSERT_EQUAL(leader.appends[3], before + 1);
}

static void a_voter_does_not_inherit_the_silence_of_its_place(void)
{
	const struct raft_voters voters = { 3, { { 1, 11 }, { 3, 33 }, { 2, 22 } } };
	static struct leader leader;
	uint32_t before;

	lead_without_node_3(&leader);
	agree(&leader, 1, RAFT_APPENDED);
	agree(&leader, 2, RAFT_APPENDED);
	raft_propose(&leader.raft, leader.now_ms, &voters, NULL, 0);
	before = leader.appends[2];
	agree(&leader, 1, RAFT_APPENDED);
	agree(&leader, 2, RAFT_APPENDED);
	CU_ASSERT_EQUAL(leader.appends[2], before + 1);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_voter_insists_on_the_entry_that_it_has_accepted),
		UNIT_TEST(a_node_with_a_new_memory_insists_only_on_a_new_era),
		UNIT_TEST(no_election_is_won_without_an_answer_when_all_voters_are_off),
		UNIT_TEST(a_voter_does_not_wait_for_a_candidate_whose_process_has_ended),
		UNIT_TEST(a_silent_voter_is_asked_only_at_the_pace_of_heartbeats),
		UNIT_TEST(a_voter_that_is_heard_again_gets_the_next_round),
		UNIT_TEST(a_voter_does_not_inherit_the_silence_of_its_place),
		{ NULL, NULL },
	};

	return unit_run("raft", tests);
}
