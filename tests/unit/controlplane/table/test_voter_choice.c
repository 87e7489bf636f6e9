/* SPDX-License-Identifier: BSD-3-Clause */
/* Choices of voters that the table's simulation meets only rarely. */
#include "controlplane/table/voter_choice.h"

#include <stdlib.h>

#include "tests/unit/unit.h"

/* The first voter is leaving and has no replacement. The second one has restarted without its memory. */
static void a_restarted_voter_gets_its_vote_while_the_other_leaves(void)
{
	struct cluster_table *table = cluster_table_create(1);
	struct raft_voters voters = { .count = 2, .ids = { { 1, 10 }, { 2, 20 } } };
	const bool reachable[NODE_COUNT_MAX] = { true, true };

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	table->members[0] = (struct table_member){ .life = { 1, 1 },
						   .storage_id = 10,
						   .standing = TABLE_ACTIVE };
	table->members[1] = (struct table_member){
		.life = { 2, 2 }, .storage_id = 21, .may_vote = true, .standing = TABLE_ACTIVE
	};
	table->member_end = 2;
	CU_ASSERT_TRUE(
		voter_choice_improve(&voters, table, reachable, (bool[NODE_COUNT_MAX]){ 0 }));
	CU_ASSERT_EQUAL(voters.count, 2);
	CU_ASSERT_EQUAL(voters.ids[1].storage_id, 21);
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_restarted_voter_gets_its_vote_while_the_other_leaves),
		{ 0 },
	};

	return unit_run("voter_choice", tests);
}
