/* SPDX-License-Identifier: BSD-3-Clause */
/* The file that a node finds at its start, and whether it fits the node's options. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_FOUND_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_FOUND_H

#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/util/log.h"
#include "storage/snapshot/snapshot_salvage.h"

/* Zeroed at first. Thread safety: none. */
struct snapshot_found {
	bool exists; /* else the rest is nothing */
	struct snapshot_reader reader;
	struct snapshot_info info;
	struct cluster_snapshot kept;
	bool is_of_member; /* a member has saved it, and this node has no bus */
	bool is_verified;  /* else the next is nothing */
	struct snapshot_salvage salvage;
	/* The file has items, and the node joins another cluster, which has other partitions. */
	bool is_left_out;
	bool is_cache; /* This node is one, whatever has saved the file. */
	/* This node is a cache, and others may have overwritten the file's items, so 'info' has no rows. */
	bool is_dropped;
	/* A single node has saved items in other partitions than this node places them in. The file
	 * cannot be loaded before snapshot_convert() has rewritten it.
	 */
	bool needs_conversion;
};

/* Gives the options the number of partitions of their snapshot, unless they insist on another one.
 * 'planned' is the number that the node would choose without a file. snapshot_found_open() reports a bad file.
 */
void snapshot_found_take_partitions(struct options *options, uint32_t planned);

/* Reads all of the file at 'path' but its items. GOOD also if there is none; else the reader has the problem. To be closed in any case. */
enum snapshot_outcome snapshot_found_open(struct snapshot_found *found, const char *path,
					  const struct options *options);
void snapshot_found_close(struct snapshot_found *found);

/* After a good opening: reads the items too, and keeps none. If it is not GOOD, the reader has the problem. 'now_ms' is Unix time. */
enum snapshot_outcome snapshot_found_verify(struct snapshot_found *found, const char *path,
					    uint64_t now_ms);

/* Logs what is doubtful about a file that is good. */
void snapshot_found_warn(const struct snapshot_found *found, const char *path,
			 const struct log *log);

/* Writes why the file is refused, which the reader knows, and what to do. Reads all of a damaged one, unless it is verified. 'now_ms' is Unix time. */
void snapshot_found_refuse(const struct snapshot_found *found, enum snapshot_outcome outcome,
			   const char *path, uint64_t now_ms, char *error, size_t error_size);

#endif
