/* SPDX-License-Identifier: BSD-3-Clause */
/* When the commits of a single voter wait for its disk. test_table.c checks whole clusters. */
#include "controlplane/table/table_node.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/table/table_message.h"
#include "tests/unit/unit.h"

#define SELF 1u
#define PACKETS_MAX 16u

struct stage {
	struct table_node *node;
	uint64_t now_ms;
	uint32_t saves_begun;
	uint32_t packet_count;
	struct {
		size_t size;
		uint8_t bytes[TABLE_PACKET_SIZE_MAX];
	} packets[PACKETS_MAX];
};

static void on_send(void *context, uint64_t to, const uint8_t *bytes, size_t size)
{
	struct stage *stage = context;

	CU_ASSERT_FATAL(to == SELF && stage->packet_count < PACKETS_MAX);
	stage->packets[stage->packet_count].size = size;
	memcpy(stage->packets[stage->packet_count++].bytes, bytes, size);
}

static void on_save(void *context)
{
	((struct stage *)context)->saves_begun++;
}

/* Runs the node for 20 ms, and gives it the packets that it sends to itself. */
static void run(struct stage *stage)
{
	for (uint32_t step = 0; step < 20; step++) {
		table_node_run(stage->node, ++stage->now_ms);
		for (uint32_t i = 0; i < stage->packet_count; i++)
			table_node_take(stage->node, stage->now_ms, stage->packets[i].bytes,
					stage->packets[i].size);
		stage->packet_count = 0;
	}
}

/* Returns whether the new number of copies is committed without the end of a further save. */
static bool set_copies(struct stage *stage, uint32_t copies)
{
	const struct table_command command = {
		.verb = TABLE_SET_COPIES,
		.copies = copies,
		.version = table_node_table(stage->node)->copies_version
	};

	table_node_propose(stage->node, stage->now_ms, &command, 1);
	run(stage);
	return table_node_table(stage->node)->copies == copies;
}

static void a_voter_saves_again_when_its_disk_returns(void)
{
	struct stage stage = { .now_ms = 1000 };
	const struct table_options options = {
		.host = { .context = &stage, .send = on_send, .save = on_save },
		.self = { .instance = { SELF, 1 },
			  .storage_id = 11,
			  .lease_ms = 5000,
			  .may_vote = true }
	};

	CU_ASSERT_EQUAL_FATAL(table_node_create(&stage.node, &options, stage.now_ms, NULL, 0), 0);
	table_node_found(stage.node, stage.now_ms, cluster_table_create(4));
	run(&stage);
	table_node_lose_disk(stage.node);
	run(&stage);
	CU_ASSERT_TRUE(set_copies(&stage, 2));
	CU_ASSERT_EQUAL(stage.saves_begun, 1);
	CU_ASSERT_TRUE(cluster_table_find(table_node_table(stage.node), SELF)->has_disk);

	table_node_regain_disk(stage.node);
	run(&stage);
	CU_ASSERT_EQUAL_FATAL(stage.saves_begun, 2);
	table_node_saved(stage.node);
	CU_ASSERT_FALSE(set_copies(&stage, 3));
	CU_ASSERT_EQUAL_FATAL(stage.saves_begun, 3);
	table_node_saved(stage.node);
	run(&stage);
	CU_ASSERT_EQUAL(table_node_table(stage.node)->copies, 3);

	/* The new file gets the state also if that has not changed since the failure. */
	table_node_save_again(stage.node);
	run(&stage);
	table_node_lose_disk(stage.node);
	stage.saves_begun = 0;
	table_node_regain_disk(stage.node);
	run(&stage);
	CU_ASSERT_EQUAL(stage.saves_begun, 1);
	table_node_destroy(stage.node);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_voter_saves_again_when_its_disk_returns),
		{ NULL, NULL },
	};

	return unit_run("table_node", tests);
}
