/* SPDX-License-Identifier: BSD-3-Clause */
/* Loads some partitions of a snapshot while the node runs. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_RELOAD_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_RELOAD_H

#include "controlplane/membership/partition_set.h"
#include "controlplane/snapshot/snapshot_load.h"

/* Thread safety: the control thread owns it. Only snapshot_reload_destroy() waits. */
struct snapshot_reload;

/* Begins to load the 'wanted' partitions from the file at 'path', whose head has 'id'. Each must be an empty import. Of 'options', only
 * 'dataplane', 'item_ms', 'item_value_size_max' and 'is_evicting' are used. All arguments are copied. NULL: there is no memory or thread.
 */
struct snapshot_reload *snapshot_reload_begin(const struct snapshot_load_options *options,
					      const char *path, uint64_t id,
					      const struct partition_set *wanted);
/* Call this when the load has ended, or the workers have stopped. Accepts NULL. */
void snapshot_reload_destroy(struct snapshot_reload *reload);

/* Does what can be done without waiting, and returns whether the load has ended. A partition that somebody drops meanwhile gets no more items. */
bool snapshot_reload_step(struct snapshot_reload *reload);

/* After the end: the row of a partition that is complete, as snapshot_previous_row() gives it.
 * NULL: the partition is incomplete.
 */
const struct snapshot_partition *snapshot_reload_row(const struct snapshot_reload *reload,
						     uint32_t partition);
/* After the end: whether memory, and not the file, is why partitions are incomplete. */
bool snapshot_reload_is_full(const struct snapshot_reload *reload);

#endif
