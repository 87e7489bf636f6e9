/* SPDX-License-Identifier: BSD-3-Clause */
/* Rewrites a single node's snapshot, key by key, for a node that places keys in other partitions.
 *
 * The result is an ordinary snapshot of a single node, so the load, the notes and later saves can
 * rely on the file's partitions being the node's. It replaces the old file only when it is whole and
 * on the disk, so a crash leaves one of the two, and each has all items.
 *
 * Items keep their values, flags and TTLs. A flush that is yet to come becomes their TTL. They get
 * new versions above all of the old file, because versions must be unique in a partition, and those
 * of two old partitions may be equal. Two large values with one version would share their parts.
 */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_CONVERT_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_CONVERT_H

#include "storage/snapshot/snapshot_file.h"
#include "storage/snapshot/snapshot_salvage.h"

/* All is borrowed. */
struct snapshot_convert_options {
	struct snapshot_file *file;       /* It has adopted the old snapshot. */
	const struct snapshot_info *info; /* This describes the old snapshot. */
	/* These three are for the new snapshot. Its id is random. */
	uint64_t id;
	uint32_t partition_count;
	bool has_slots;
	/* This is called after each section, with the bytes written so far. False cancels. */
	bool (*goes_on)(void *context, uint64_t bytes);
	void *context;
};

/* Returns 0, -EBADMSG if the old file cannot be read whole, -ECANCELED, or the -errno of a write.
 * It waits for the disk.
 */
int snapshot_convert(const struct snapshot_convert_options *options);

#endif
