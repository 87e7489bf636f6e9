/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads snapshot files together, as a start of their cluster would. If several files of one cluster
 * have a partition, only the row with the highest rank counts. Files of different clusters, or of
 * nodes without one, do not replace each other.
 */
#ifndef CONTROLPLANE_CTL_SNAPSHOT_SET_H
#define CONTROLPLANE_CTL_SNAPSHOT_SET_H

#include "controlplane/ctl/bulk/snapshot_spool.h"
#include "controlplane/membership/node.h"
#include "storage/snapshot/snapshot_salvage.h"

struct snapshot_set_file {
	const char *name;
	struct snapshot_spool spool;
	struct snapshot_info info;
	uint64_t cluster_id;         /* 0 = none */
	char member[NODE_NAME_SIZE]; /* This member has saved it; "" = none, or not known. */
	/* By partition: whether another file of the set counts instead. */
	bool is_outranked[PARTITION_COUNT_MAX];
};

struct snapshot_set {
	struct snapshot_set_file *files;
	uint32_t count;
	/* The cluster has so many partitions, or 0 if no file tells. */
	uint32_t partition_count;
	/* The files have so many of them, and so many of those count as former partitions. */
	uint32_t found;
	uint32_t former;
};

/* Opens the files that snapshot_spool_open() takes, and borrows their names. What is wrong with a
 * file's contents is left for snapshot_set_read() to report. Close the set whatever the outcome is.
 */
enum ctl_exit snapshot_set_open(struct snapshot_set *set, struct ctl *ctl, char **names,
				uint32_t count);
void snapshot_set_close(struct snapshot_set *set);

/* Passes the items that count in one file to 'salvage'. Returns CTL_NO if the file is damaged and
 * the rest was read, and CTL_ERROR if it cannot be read. Both are reported.
 */
enum ctl_exit snapshot_set_read(const struct snapshot_set_file *file, struct ctl *ctl,
				struct snapshot_salvage *salvage);

#endif
