/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions that were loaded from a snapshot, until each is served or dropped as the cluster
 * judges. Most are loaded at the start. A previously owned partition is loaded later, and only if
 * the cluster asks for it.
 */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_RESTORE_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_RESTORE_H

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/contract.h"
#include "controlplane/snapshot/snapshot_load.h"
#include "dataplane/dataplane.h"
#include "storage/snapshot/snapshot_reader.h"

/* Thread safety: none; the control thread owns it. */
struct snapshot_restore;

/* snapshot_load() has loaded the partitions of 'load->info', and the cluster was started. Later loads use the same options, which are copied. 'load->info' is borrowed.
 * kept_file_load() has loaded those of 'kept'. NULL: no memory.
 */
struct snapshot_restore *snapshot_restore_create(const struct snapshot_load_options *load,
						 const struct partition_set *kept,
						 struct cluster *cluster, struct migrator *migrator,
						 const struct log *log);
/* When it is done, or the workers have stopped. Accepts NULL. */
void snapshot_restore_destroy(struct snapshot_restore *restore);

/* Does what can be done without waiting. 'is_noted': the file has the epochs that snapshot_restore_row() tells, or cannot be written. */
void snapshot_restore_step(struct snapshot_restore *restore, bool is_noted);
/* Begins or continues to load the previously owned partitions that the cluster asks for. The node's
 * file is at 'path', and its head has 'id'.
 */
void snapshot_restore_load(struct snapshot_restore *restore, const char *path, uint64_t id);
/* Whether such a load is under way. The file must not be replaced meanwhile. */
bool snapshot_restore_is_loading(const struct snapshot_restore *restore);

/* All that follows is about the partitions that were loaded at the start. */
bool snapshot_restore_is_done(const struct snapshot_restore *restore);
/* Whether partitions wait that are of a file which lacks later writes. */
bool snapshot_restore_is_outdated(const struct snapshot_restore *restore);
/* Whether taking one that waits would be told as a loss, for any reason. A new file has to say so: its epochs and members hide the reason. */
bool snapshot_restore_suspects_loss(const struct snapshot_restore *restore);

/* Whether a partition is served, or about to be. */
bool snapshot_restore_is_taking(const struct snapshot_restore *restore);

/* The epochs of a partition whose data is here and not served yet; else NULL. */
const struct snapshot_partition *snapshot_restore_row(const struct snapshot_restore *restore,
						      uint32_t partition);

/* Whether the partition was loaded, and is about to be dropped or to become a kept copy. */
bool snapshot_restore_is_old(const struct snapshot_restore *restore, uint32_t partition);

/* Partitions that were dropped and that no other node is sure to have: the file may have the only copy of their items. */
uint32_t snapshot_restore_orphans(const struct snapshot_restore *restore);

#endif
