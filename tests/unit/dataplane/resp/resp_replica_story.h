/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives one partition of a story a replica. The including file defines OWNER and REPLICA, which are
 * nodes, and PARTITION.
 */
#ifndef TESTS_UNIT_DATAPLANE_RESP_RESP_REPLICA_STORY_H
#define TESTS_UNIT_DATAPLANE_RESP_RESP_REPLICA_STORY_H

#include "dataplane/replication/replication_core.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define NOBODY 3u

static uint32_t deaf_node;

static inline enum unit_fate decide(struct unit_cluster *cluster, uint32_t from, uint32_t to,
				    const uint8_t *frame, size_t size)
{
	(void)cluster, (void)from, (void)frame, (void)size;
	return to == deaf_node ? UNIT_LOSE : UNIT_DELIVER;
}

static inline void run_for(struct story *story, uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		unit_cluster_advance(&story->cluster, 1);
		unit_node_turn(&story->cluster.nodes[OWNER]);
		unit_node_turn(&story->cluster.nodes[REPLICA]);
		turn(story);
	}
}

static inline void order(struct story *story, uint32_t node, enum partition_command_kind kind)
{
	struct partition_command command = {
		.kind = kind,
		.partition = PARTITION,
		.copy = 1,
		.token = story->cluster.nodes[OWNER].route->peers[REPLICA].token_out,
		.ipv4 = UNIT_NODE_IPV4 + (node == OWNER ? REPLICA : OWNER),
	};

	unit_node_submit(&story->cluster.nodes[node], &command);
	run_for(story, 20);
	CU_ASSERT_FATAL(partition_command_is_done(&command));
}

static inline void check_soon(struct story *story, const char *input, const char *expected)
{
	give(story, input, strlen(input));
	run_for(story, 300);
	CU_ASSERT_PTR_NULL(story->front.first);
	check(story, "", expected);
}

#endif
