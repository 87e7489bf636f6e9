/* SPDX-License-Identifier: BSD-3-Clause */
/* These are the private parts of snapshot_load.c that snapshot_reload.c uses too. */
#ifndef CONTROLPLANE_SNAPSHOT_LOAD_STATE_H
#define CONTROLPLANE_SNAPSHOT_LOAD_STATE_H

#include "controlplane/snapshot/snapshot_load.h"
#include "storage/record.h"

/* Sections under way: as many as partitions take turns in a file, so that each worker has one. */
#define BLOCK_COUNT 16u

/* A section while its records are applied. */
struct block {
	struct snapshot_buffer buffer;
	struct snapshot_buffer records; /* struct record, which point into the other two */
	struct snapshot_buffer made;    /* keys of parts, manifests */
	uint32_t record_count;
	uint32_t made_count;
	uint32_t attempts; /* without any success */
	bool is_busy;
	struct partition_command command;
};

struct load {
	const struct snapshot_load_options *options;
	struct snapshot_loaded *loaded;
	bool is_full;
	struct block blocks[BLOCK_COUNT];
	const struct snapshot_partition
		*rows[PARTITION_COUNT_MAX]; /* by partition; NULL = it is not wanted */
	uint64_t seen[PARTITION_COUNT_MAX]; /* records */
	struct partition_command commands[PARTITION_COUNT_MAX];
};

/* Turns a Unix time of the file into one of the item clock. */
uint64_t load_item_time(const struct snapshot_load_options *options, uint64_t unix_ms);
/* Appends a record to a block that has room for it. */
struct record *load_add_record(struct block *block);
/* Turns the section in the block's buffer into records, without flushed or expired items. */
enum snapshot_outcome load_decode(struct load *load, struct block *block,
				  const struct snapshot_section *section);
/* Prepares the command that applies the block's records, and marks the block as busy. */
void load_prepare_command(struct block *block, uint32_t partition);
/* Prepares the rest of a command that ended early, for want of memory. False: there will be no memory. */
bool load_try_again(const struct load *load, struct block *block);
void load_free_block(struct block *block);

#endif
