/* SPDX-License-Identifier: BSD-3-Clause */
/* The file that a node finds at its start, and whether it fits the node's options. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_FOUND_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_FOUND_H

#include "controlplane/cluster/cluster_restoring.h"
#include "controlplane/config/options.h"
#include "storage/snapshot_reader.h"

/* Zeroed at first. Thread safety: none. */
struct snapshot_found {
	bool exists; /* else the rest is nothing */
	struct snapshot_reader reader;
	struct snapshot_info info;
	struct cluster_kept kept;
};

/* Reads all of the file at 'path' but its items. GOOD also if there is none; else the reader has the problem. To be closed in any case. */
enum snapshot_outcome snapshot_found_open(struct snapshot_found *found, const char *path,
					  const struct options *options);
void snapshot_found_close(struct snapshot_found *found);

/* Writes why the file is refused, which the reader knows, and what to do. Reads all of a damaged one. 'now_ms' is Unix time. */
void snapshot_found_refuse(const struct snapshot_found *found, enum snapshot_outcome outcome,
			   const char *path, uint64_t now_ms, char *error, size_t error_size);

#endif
