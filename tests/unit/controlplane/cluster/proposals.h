/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a test change a cluster's table without a replica manager. */
#ifndef TESTS_UNIT_CONTROLPLANE_CLUSTER_PROPOSALS_H
#define TESTS_UNIT_CONTROLPLANE_CLUSTER_PROPOSALS_H

#include "controlplane/cluster/contract.h"
#include "tests/unit/unit.h"

/* The node of 'cluster' proposes itself as the owner at 'epoch', as the target of a move does after the hand-over. */
static inline void propose_as_target(struct cluster *cluster, uint32_t partition, uint32_t epoch)
{
	const struct node *self = gossip_self(cluster_gossip(cluster));
	const struct partition_entry *entry = cluster_entry(cluster, partition);
	const struct table_command command = {
		.verb = TABLE_TAKE_GIVEN,
		.partition = partition,
		.epoch = entry->epoch,
		.change = entry->change,
		.next = { .epoch = epoch, .owner = { self->id, self->generation } },
	};

	CU_ASSERT_TRUE(cluster_table_allows(cluster_table_of(cluster), &command));
	cluster_propose(cluster, &command);
	cluster_send_proposals(cluster);
}

#endif
