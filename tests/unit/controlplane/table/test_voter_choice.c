/* SPDX-License-Identifier: BSD-3-Clause */
/* Choices of voters that the table's simulation meets only rarely. */
#include "controlplane/table/voter_choice.h"

#include <stdlib.h>

#include "controlplane/table/failover_times.h"
#include "storage/base/prng.h"
#include "tests/unit/unit.h"

/* The first voter is leaving and has no replacement. The second one has restarted without its memory. */
static void a_restarted_voter_gets_its_vote_while_the_other_leaves(void)
{
	struct cluster_table *table = cluster_table_create(1);
	struct raft_voters voters = { .count = 2, .ids = { { 1, 10 }, { 2, 20 } } };
	const bool reachable[NODE_COUNT_MAX] = { true, true };

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	table->members[0] = (struct table_member){ .instance = { 1, 1 },
						   .storage_id = 10,
						   .standing = TABLE_ACTIVE };
	table->members[1] = (struct table_member){
		.instance = { 2, 2 }, .storage_id = 21, .may_vote = true, .standing = TABLE_ACTIVE
	};
	table->member_end = 2;
	CU_ASSERT_TRUE(
		voter_choice_improve(&voters, table, reachable, (bool[NODE_COUNT_MAX]){ 0 }));
	CU_ASSERT_EQUAL(voters.count, 2);
	CU_ASSERT_EQUAL(voters.ids[1].storage_id, 21);
	free(table);
}

/* The third of five voters has crashed. It is dropped only if the last two are not about to end. */
static void a_dead_voter_stays_while_two_others_stop(void)
{
	struct cluster_table *table = cluster_table_create(1);
	struct raft_voters voters = { .count = 5 };
	const bool reachable[NODE_COUNT_MAX] = { true, true, false, true, true };
	bool stopping[NODE_COUNT_MAX] = { [3] = true, [4] = true };

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	for (uint32_t row = 0; row < voters.count; row++) {
		voters.ids[row] = (struct raft_id){ row + 1, 1 };
		table->members[row] = (struct table_member){ .instance = { row + 1, 1 },
							     .storage_id = 1,
							     .may_vote = true,
							     .standing = TABLE_ACTIVE };
	}
	table->members[2].standing = TABLE_EXPIRED;
	table->member_end = voters.count;
	CU_ASSERT_FALSE(voter_choice_improve(&voters, table, reachable, stopping));
	stopping[4] = false;
	CU_ASSERT_TRUE(voter_choice_improve(&voters, table, reachable, stopping));
	CU_ASSERT_EQUAL(voters.count, 4);
	free(table);
}

#define MEMBERS_MAX 8u
#define ZONES_MAX 4u

/* Whether those rows (bits) keep a majority without their proxies, and without any one zone. */
static bool is_safe(const struct cluster_table *table, uint32_t rows)
{
	uint32_t count = (uint32_t)__builtin_popcount(rows), proxies = 0,
		 zones[1 + ZONES_MAX] = { 0 };

	for (uint32_t row = 0; row < table->member_end; row++) {
		const struct table_member *member = &table->members[row];

		if (!(rows >> row & 1))
			continue;
		proxies += member->is_weightless;
		if (member->zone != 0 && 2 * ++zones[member->zone] >= count)
			return false;
	}
	return count >= VOTER_COUNT_KEPT && count <= RAFT_VOTER_COUNT_MAX && 2 * proxies < count;
}

static void check_choice(const struct cluster_table *table, struct raft_voters *voters)
{
	bool reachable[NODE_COUNT_MAX] = { false }, may_be_safe = false;
	uint32_t steps = 0, chosen = 0;

	for (uint32_t row = 0; row < table->member_end; row++)
		reachable[row] = true;
	while (voter_choice_improve(voters, table, reachable, (bool[NODE_COUNT_MAX]){ 0 }))
		CU_ASSERT_FATAL(++steps <= 2 * RAFT_VOTER_COUNT_MAX);
	for (uint32_t i = 0; i < voters->count; i++)
		chosen |= 1u << (voters->ids[i].node - 1);
	for (uint32_t rows = 0; rows < 1u << table->member_end; rows++)
		may_be_safe |= is_safe(table, rows);
	CU_ASSERT_EQUAL_FATAL(is_safe(table, chosen), may_be_safe);
}

/* Random members join one by one. Each choice is compared with all possible ones. */
static void the_choice_comes_to_rest_and_is_safe_if_any_is(void)
{
	struct cluster_table *table = cluster_table_create(1);
	struct prng prng = { 1 };

	CU_ASSERT_PTR_NOT_NULL_FATAL(table);
	for (uint32_t round = 0; round < 10000; round++) {
		struct raft_voters voters = { 1, { { 1, 1 } } };

		for (uint32_t row = 0; row < MEMBERS_MAX; row++) {
			struct table_member *member = &table->members[row];

			*member = (struct table_member){ .instance = { row + 1, 1 },
							 .storage_id = 1,
							 .may_vote = true,
							 .standing = TABLE_ACTIVE,
							 .failover_ms = FAILOVER_MS_MAX };
			member->zone = round % 2 + prng_below(&prng, 1 + round / 2 % ZONES_MAX);
			member->has_disk = prng_below(&prng, 2);
			member->is_weightless = prng_below(&prng, 3) == 0;
			member->is_flapping = prng_below(&prng, 8) == 0;
			table->member_end = row + 1;
			check_choice(table, &voters);
		}
	}
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_restarted_voter_gets_its_vote_while_the_other_leaves),
		UNIT_TEST(a_dead_voter_stays_while_two_others_stop),
		UNIT_TEST(the_choice_comes_to_rest_and_is_safe_if_any_is),
		{ 0 },
	};

	return unit_run("voter_choice", tests);
}
