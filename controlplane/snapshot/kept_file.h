/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries a node's copies over its restart, so that it is then sent only what has changed.
 *
 * The file is only a hint, like the kept copies that come from it (copies/spare_copy.h). It may be
 * old, and may end anywhere. So it is never synced, and no fault of it fails a stop or a start.
 *
 * An old copy that is read to its end is an old copy again, and so a last resort.
 */
#ifndef CONTROLPLANE_SNAPSHOT_KEPT_FILE_H
#define CONTROLPLANE_SNAPSHOT_KEPT_FILE_H

#include <stdio.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/contract.h"
#include "controlplane/snapshot/kept_format.h"

struct kept_file_options {
	const struct cluster *cluster;
	const struct replica_manager *copies;
	struct dataplane *dataplane;
	/* This is asked before each section, with the bytes so far. False ends the work. It may be NULL. */
	bool (*goes_on)(void *context, uint64_t bytes);
	/* A load calls this again and again while the workers are busy. */
	void (*wait)(void *context);
	void *context;
};

/* Whether this node will return to its cluster, and has copies that its last save leaves out. */
bool kept_file_is_due(const struct kept_file_options *options);

/* Writes those copies to an empty file, after the workers have stopped. Returns 0 or -errno. */
int kept_file_save(const struct kept_file_options *options, FILE *file);

/* Loads the sections behind the magic, after the snapshot and before the node joins. It leaves out
 * the snapshot's partitions, and ends when room is short. Each partition that it adds to 'loaded'
 * is an import, for snapshot_restore_create(). Returns the number of records.
 */
uint64_t kept_file_load(const struct kept_file_options *options, FILE *file,
			struct partition_set *loaded);

#endif
