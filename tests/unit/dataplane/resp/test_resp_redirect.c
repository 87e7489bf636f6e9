/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests when a node sends a cluster client to the owner, and when it forwards the command. */
#include "dataplane/resp/resp_redirect.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define MOVED "-MOVED 7629 b:7379 "

/* The client is connected to node 0, which has just learned that node 1 owns the slot of "k". */
static struct story *begin_after_move(void)
{
	const uint32_t partition = wire_slot_partition(7629, UNIT_CLUSTER_PARTITIONS);
	struct story *story = begin_in(&resp_cluster_dialect, 2, 1);
	struct route_table *route;

	share_partitions(story);
	unit_cluster_agree(&story->cluster, wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS), 1,
			   2);
	unit_cluster_agree(&story->cluster, partition, 1, 3);
	route = story->cluster.nodes[0].route;
	route->contacts[1].endpoints[CLIENT_IN_CLEAR] = (struct client_endpoint){ 7379, "b" };
	route->histories[partition].epoch_learned_ms = story->host.core->now_ms;
	return story;
}

static void a_new_owner_is_named_when_all_members_know_it(void)
{
	struct story *story = begin_after_move();

	check(story, "INCR k\n", ":1 ");
	pass_ms(story, RESP_REDIRECT_AFTER_MS);
	check(story, "INCR k\n", MOVED);
	end(story);
}

static void a_new_owner_that_has_confirmed_its_epoch_is_named_at_once(void)
{
	struct story *story = begin_after_move();
	uint32_t *confirmed =
		&story->host.core->shared
			 ->confirmed_epochs[wire_slot_partition(7629, UNIT_CLUSTER_PARTITIONS)];

	*confirmed = 2;
	check(story, "INCR k\n", ":1 ");
	*confirmed = 3;
	check(story, "MULTI\nINCR k\nEXEC\nINCR k\n", "+OK +QUEUED *1 :2 " MOVED);
	end(story);
}

static void a_move_fails_no_transaction(void)
{
	struct story *story = begin_after_move();

	pass_ms(story, RESP_REDIRECT_AFTER_MS);
	check(story, "MULTI\nINCR k\nEXEC\nINCR k\n", "+OK +QUEUED *1 :1 " MOVED);
	end(story);
}

static void only_a_client_that_goes_in_circles_is_served(void)
{
	struct story *story = begin_after_move();

	for (uint32_t i = 0; i < 60; i++) {
		pass_ms(story, i < 10 ? 1000 : 100);
		check(story, "INCR k\n", MOVED);
	}
	check(story, "INCR k\n", ":1 ");
	pass_ms(story, 1000);
	check(story, "INCR k\n", ":2 ");
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_owner_is_named_when_all_members_know_it),
		UNIT_TEST(a_new_owner_that_has_confirmed_its_epoch_is_named_at_once),
		UNIT_TEST(a_move_fails_no_transaction),
		UNIT_TEST(only_a_client_that_goes_in_circles_is_served),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_redirect", tests);
}
