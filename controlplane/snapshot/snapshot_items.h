/* SPDX-License-Identifier: BSD-3-Clause */
/* Scans the items of a save into its file, with several threads where there are CPUs for them. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_ITEMS_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_ITEMS_H

#include "controlplane/snapshot/snapshot_save.h"
#include "dataplane/inspect/inspect_cpus.h"

#define SNAPSHOT_SCANNERS_MAX 4u

/* The jobs of one save share this. One thread scans all of a partition, so its sections keep their order in the file.
 *
 * Thread safety: the fields that are not marked are set before the first job begins.
 */
struct snapshot_items {
	const struct snapshot_save_options *options;
	struct snapshot_plan *plan;
	/* The file lies on tmpfs, so it counts against the memory of the node's control group. */
	bool is_in_memory;
	bool is_cancelled; /* these four are naturally atomic */
	uint64_t items;
	uint64_t bytes;
	uint64_t missed;   /* see snapshot_scan.h */
	uint32_t sections; /* belongs to the thread that appends */
};

/* Appends the items of the plan's partitions to the file, and completes the plan's rows. The calling job scans too, with 'reader'.
 * Returns 0 or -errno when all threads have ended.
 */
int snapshot_items_save(struct snapshot_items *items, struct reader *reader);

/* Works like snapshot_file_append(), and counts the section. One thread calls it at a time. */
int snapshot_items_append(struct snapshot_items *items, struct snapshot_section *section,
			  uint8_t *contents);

/* So many bytes are scanned or written between two pauses, in some 50 microseconds. */
#define SNAPSHOT_SLICE_SIZE (32u << 10)

/* Tells whether the thread with this number, from 0, must pause after each slice of its work because requests need its CPU. */
bool snapshot_items_must_pause(const struct snapshot_items *items, struct cpu_look *look,
			       uint32_t thread);

#endif
