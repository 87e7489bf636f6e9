/* SPDX-License-Identifier: BSD-3-Clause */
/* Loads FILE.kept, in which release 0.7.0 has left its replicas at a stop. No node writes it any more.
 *
 * The file is only a hint, like the kept copies that come from it (copies/spare_copy.h). It may be
 * old, and may end anywhere. So no fault of it fails a start.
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
	struct dataplane *dataplane;
	/* This is asked before each section, with the bytes so far. False ends the work. It may be NULL. */
	bool (*goes_on)(void *context, uint64_t bytes);
	/* A load calls this again and again while the workers are busy. */
	void (*wait)(void *context);
	void *context;
};

/* Loads the sections behind the magic, after the snapshot and before the node joins. It leaves out
 * the snapshot's partitions, and ends when room is short. Each partition that it adds to 'loaded'
 * is an import, for snapshot_restore_create(). Returns the number of records.
 */
uint64_t kept_file_load(const struct kept_file_options *options, FILE *file,
			struct partition_set *loaded);

#endif
