/* SPDX-License-Identifier: BSD-3-Clause */
/* Follows the ordinary work of a cluster: how far its join, leave or repair is.
 *
 * Each member counts for itself, from the table that all share. A copy is due if a goal names a
 * node that lacks it, or if the partition has too few. It is done when the table names that node.
 * The members' records add the mean size of a copy, and how far the unfinished ones are. So the
 * bytes are an estimate, and a member that starts in the middle of the work counts from there.
 *
 * Thread safety: none; the control thread owns the watch.
 */
#ifndef CONTROLPLANE_HEALTH_WORK_WATCH_H
#define CONTROLPLANE_HEALTH_WORK_WATCH_H

#include "controlplane/cluster/contract.h"

/* The daemon calls work_watch_look() at this interval. */
constexpr uint32_t WORK_WATCH_INTERVAL_MS = 200;

/* Nodes that are started together find each other within this time, and then join within it. */
constexpr uint64_t WORK_FORMING_MS = 20000;

struct work_progress {
	/* This is "join", "leave", "repair" or "rebalance". */
	const char *kind;
	/* This member joins or leaves, or its copies are replaced. It is 0 if there is none. */
	uint64_t node;
	uint64_t bytes;
	uint64_t bytes_expected;
	uint64_t bytes_per_s;
	/* This is 0 if nothing has advanced lately. */
	uint64_t eta_ms;
	uint32_t partitions_left;
};

/* Returns nullptr without memory. free() ends the watch, which cluster_work_watch() finds. */
struct work_watch *work_watch_create();

/* Counts what has been done since the last look. It may be called at any time. */
void work_watch_look(struct cluster *cluster);

/* Returns false if the last look has found no copy and no move to be due. */
bool work_watch_progress(const struct cluster *cluster, struct work_progress *progress);

/* Returns when the last piece of work has begun, or when a copy or a move has last advanced. */
uint64_t work_watch_advanced_ms(const struct cluster *cluster);

/* Returns whether this node has only just started or joined, and has not yet seen the members of
 * cluster.expect with all their copies. That ends after WORK_FORMING_MS, or when a member fails.
 */
bool work_watch_is_forming(const struct cluster *cluster);

/* Returns whether the cluster is forming, and some members of cluster.expect have yet to join. */
bool work_watch_awaits_members(const struct cluster *cluster);

/* Returns whether a copy is due that some member can take. */
bool work_watch_has_copies_due(const struct cluster *cluster);

#endif
