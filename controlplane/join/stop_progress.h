/* SPDX-License-Identifier: BSD-3-Clause */
/* Notices that the hand-over of a stopping node stands still, and that its replicas can take over. */
#ifndef CONTROLPLANE_JOIN_STOP_PROGRESS_H
#define CONTROLPLANE_JOIN_STOP_PROGRESS_H

#include "controlplane/cluster/contract.h"

/* A hand-over stands still when nothing has advanced for so long. */
#define STOP_STALL_MS 10000u

/* It is all zero at first. Thread safety: the control thread owns it. */
struct stop_progress {
	/* Other members have acknowledged so many batches of this node's full syncs. */
	uint64_t batch_count;
	/* This digest of what is done has not changed since that time. */
	uint64_t stamp;
	uint64_t advanced_ms;
	/* The stall has begun at this time, if the time in which others were sending is left out. */
	uint64_t since_ms;
	uint64_t looked_ms;
	/* The other members together have never used more memory during their full syncs. */
	uint64_t peak_bytes;
	/* At the last look, no member that stays was in step with one of this node's partitions. */
	bool has_last_copies;
};

/* Returns whether waiting helps nobody: the hand-over stands still, and a member that stays is in
 * step with each partition of this node. If the others have no room, this node's snapshot will do
 * instead of such a member. A stopping node calls this at each tick.
 */
bool stop_progress_is_vain(struct stop_progress *progress, const struct cluster *cluster);

#endif
