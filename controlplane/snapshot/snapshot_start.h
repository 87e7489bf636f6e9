/* SPDX-License-Identifier: BSD-3-Clause */
/* Loads a node's snapshot at its start, with its replicas if those fit too. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_START_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_START_H

#include "controlplane/cluster/contract.h"
#include "controlplane/snapshot/snapshot_load.h"

/* Does snapshot_load(), before the cluster is started. 'info' is that of 'options'.
 *
 * Saved replicas only shorten the catch-up, and a recovery can read them from the file later. So if
 * the items do not fit, as in a node that was made smaller, it turns the replicas into former
 * partitions in 'info', and loads again without them.
 */
enum snapshot_outcome snapshot_start_load(const struct snapshot_load_options *options,
					  struct snapshot_info *info, struct cluster *cluster,
					  struct snapshot_loaded *loaded);

#endif
