/* SPDX-License-Identifier: BSD-3-Clause */
/* What this node's snapshot says about the cluster in which it was saved. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SNAPSHOT_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SNAPSHOT_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/table/cluster_table.h"
#include "storage/snapshot_format.h"

/* As the configuration has it from the start (cluster_config.snapshot). */
struct cluster_snapshot {
	uint64_t cluster_id;  /* 0 = it was in no cluster, and there is no state */
	const uint8_t *state; /* what that life would have told a member, GOSSIP_SCOPE_ALL */
	uint32_t state_size;
	bool is_outdated; /* that life may have gone on after it saved */
	/* The last state that was added to the file since the save, or else 'state' again. */
	const uint8_t *latest;
	uint32_t latest_size;
	bool has_items;                   /* Only set if it was in no cluster. */
	const struct snapshot_head *head; /* of the file, also without a cluster; NULL = unknown */
};

/* That of 'self', or a later one than the kept life's if the clock was set back. 'kept' may be NULL. */
uint64_t cluster_generation_after_snapshot(const struct cluster_snapshot *snapshot,
					   const struct node *self);

bool cluster_find_record(const struct gossip_state *state, uint64_t id, struct node *node);

/* Finds the last record of that member in the snapshot. 'kept' may be NULL. */
bool cluster_recall_record(const struct cluster_snapshot *snapshot, uint64_t id, struct node *node);

/* Whether a release before 0.3.0 has saved this node's snapshot after the node had 'table'. Such a release ignores the file of votes, and
 * may have moved partitions since.
 */
bool cluster_is_table_before_snapshot(const struct cluster *cluster,
				      const struct cluster_table *table);

/* The snapshot and the file of votes count as those of another cluster from now on. Only for a node that has not joined yet. */
void cluster_disown_files(struct cluster *cluster);

#endif
