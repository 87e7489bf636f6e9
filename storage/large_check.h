/* SPDX-License-Identifier: BSD-3-Clause */
/* After a partition has come from another node: parts without a manifest, manifests without their parts. */
#ifndef STORAGE_LARGE_CHECK_H
#define STORAGE_LARGE_CHECK_H

#include <stdint.h>

/* A copy is taken over as it is, so that its digest agrees with the source's. It may have parts of an upload that was under way, which nobody
 * will finish here; and of a source that died, parts whose manifest did not come, or the opposite if an operator claimed a copy that was not
 * complete. Once the partition is served, two walks over its slots put that right, in slices:
 *
 *      1  each manifest claims its parts; a value that lacks one is removed
 *      2  each part that was not claimed is removed
 *
 * Parts of an import are marked ITEM_VISITED. A part keeps the mark until it is claimed; parts written later never have it, and eviction
 * passes over them. The removals are ordinary writes. While the partition moves on, the check rests, and its next owner makes a new one.
 *
 * Thread safety: the owner core alone.
 */
struct large_checks;
struct partition;
struct shard;

/* For 'partition_count' partitions of a shard. NULL: no memory. */
struct large_checks *large_checks_create(uint32_t partition_count);
/* Accepts NULL. */
void large_checks_destroy(struct large_checks *checks);

/* 'partition' was imported, and is live from now on. */
void large_check_begin(struct shard *shard, struct partition *partition);

/* Passes at most 'slot_max' slots; to be called in each turn. Returns how many it passed. */
uint32_t large_check_background(struct shard *shard, uint32_t slot_max);

#endif
