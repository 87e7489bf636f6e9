/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads what this node's snapshot says about the cluster in which it was saved. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SNAPSHOT_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SNAPSHOT_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/table/cluster_table.h"
#include "storage/snapshot_format.h"
#include "controlplane/table/raft.h"

/* Describes the snapshot that an earlier process of this node has saved. It is read at the start, and is cluster_config.snapshot. */
struct cluster_snapshot {
	/* This is 0 if the process was in no cluster. The snapshot has no gossip state then. */
	uint64_t cluster_id;
	/* This is the gossip state at the time of the save, encoded as for an exchange with GOSSIP_SCOPE_ALL. */
	const uint8_t *state;
	uint32_t state_size;
	bool is_outdated; /* The process may have gone on serving after the save. */
	/* This is the last gossip state that was appended to the file after the save. If none was, it equals 'state'. */
	const uint8_t *latest;
	uint32_t latest_size;
	/* The snapshot contains items. This is set only if the process was in no cluster. */
	bool has_items;
	/* This is the file's header, or NULL if that is not known. It is also set if the process was in no cluster. */
	const struct snapshot_head *head;
};

/* Decodes the record of member 'id' in 'state' into '*node'. Returns false if there is none. */
bool cluster_find_record(const struct gossip_state *state, uint64_t id, struct node *node);

/* Decodes the snapshot's latest record of member 'id' into '*node'. Returns false if there is none, or if 'snapshot' is NULL. */
bool cluster_recall_record(const struct cluster_snapshot *snapshot, uint64_t id, struct node *node);

/* Returns the generation that this process should use. That is normally the one in 'self', which comes from the wall clock. If
 * the clock was set back, it is one after the generation in the snapshot, so that members see this process as the newer one.
 * 'snapshot' may be NULL.
 */
uint64_t cluster_generation_after_snapshot(const struct cluster_snapshot *snapshot,
					   const struct node *self);

/* Whether a release before 0.3.0 has saved this node's snapshot after the node had 'table'. Such a release ignores the file of votes, and
 * may have moved partitions since.
 */
bool cluster_is_table_before_snapshot(const struct cluster *cluster,
				      const struct cluster_table *table);

/* Returns the table as it was when the snapshot's items were saved, for the caller to free. It also tells that table's position, and the
 * process that has saved. Returns NULL if the node has no snapshot of this cluster with a table.
 */
struct cluster_table *cluster_recall_table(const struct cluster *cluster,
					   struct raft_position *position, struct node_life *saver);

/* Treats the snapshot and the file of votes as those of another cluster from now on. Call this only before the node has joined. */
void cluster_disown_files(struct cluster *cluster);

#endif
