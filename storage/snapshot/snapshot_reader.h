/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads a snapshot section by section, and finds what is whole in a damaged one. */
#ifndef STORAGE_SNAPSHOT_READER_H
#define STORAGE_SNAPSHOT_READER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "storage/snapshot/snapshot_format.h"

/* Memory that grows to the largest section that was read into it. Zeroed at first; the owner frees 'bytes'. */
struct snapshot_buffer {
	uint8_t *bytes;
	size_t size_max;
};

/* Makes room for 'size' bytes; what is in it stays. False: no memory. */
bool snapshot_buffer_hold(struct snapshot_buffer *buffer, size_t size);

#define SNAPSHOT_PROBLEM_SIZE 192u

/* These are the bytes of a snapshot that is not in a plain file. 'read' works like pread(). */
struct snapshot_input {
	ssize_t (*read)(void *context, uint8_t *bytes, size_t size, uint64_t at);
	void *context;
	uint64_t size;
};

/* Thread safety: none. */
struct snapshot_reader {
	struct snapshot_head head; /* all 0 while is_head_lost */
	uint64_t file_size;
	uint64_t at; /* where the next section is */
	char problem
		[SNAPSHOT_PROBLEM_SIZE]; /* after each outcome but GOOD and NONE: half a sentence, "it is too short" */

	/* Unless this is NULL, it is read instead of 'fd'. */
	const struct snapshot_input *input;
	int fd;
	bool is_head_lost; /* sections are found by themselves then */
	uint64_t end;      /* of the sections that snapshot_reader_next() returns */
	uint32_t number;   /* of the next section, */
	bool is_lost;      /* unless something before it is damaged */
};

/* What is known of a snapshot beside its items. */
struct snapshot_info {
	uint32_t partition_count; /* of the node or cluster that it is of */
	/* 'row_count' partitions that the node still has, and behind them 'previous_count' that
	 * have left it. A start loads the latter only if no member has newer items.
	 */
	struct snapshot_partition *rows;
	uint32_t row_count;
	uint32_t previous_count;
	uint8_t *cluster; /* NULL: it was a node by itself */
	uint32_t cluster_size;
	uint8_t *later_cluster; /* the last that was added to the finished file; NULL: none */
	uint32_t later_cluster_size;
	bool is_outdated; /* the node has taken writes since it saved */
};

static inline struct snapshot_totals snapshot_info_total(const struct snapshot_info *info)
{
	return snapshot_partitions_total(info->rows, info->row_count + info->previous_count);
}

/* Opens the file at 'path'. GOOD; DAMAGED: its head is lost, and what can be found can still be read; else there is nothing to close. */
enum snapshot_outcome snapshot_reader_open(struct snapshot_reader *reader, const char *path);
/* The same, but unless 'input' is NULL, it borrows and reads that instead of the file. */
enum snapshot_outcome snapshot_reader_open_input(struct snapshot_reader *reader, const char *path,
						 const struct snapshot_input *input);
void snapshot_reader_close(struct snapshot_reader *reader);

/* Fills '*info', which the caller frees whatever came out: GOOD, UNREADABLE, TOO_NEW or DAMAGED. */
enum snapshot_outcome snapshot_reader_info(struct snapshot_reader *reader,
					   struct snapshot_info *info);
void snapshot_info_free(struct snapshot_info *info);
/* Moves each present row whose 'epoch_last' has become 0 to the former ones. The others keep their order. */
void snapshot_info_sort_rows(struct snapshot_info *info);

/* Reads the next section that has items into 'buffer', which then begins with the contents. NONE: that was all. After DAMAGED and TOO_NEW, which concern
 * one place, the next call goes on behind it.
 */
enum snapshot_outcome snapshot_reader_next(struct snapshot_reader *reader,
					   struct snapshot_section *section,
					   struct snapshot_buffer *buffer);

/* Like snapshot_reader_next(), but returns only sections that count for one of 'rows', and does not read the contents of the others. 'rows' has
 * PARTITION_COUNT_MAX pointers, by partition; NULL = that partition is not wanted.
 */
enum snapshot_outcome snapshot_reader_next_of(struct snapshot_reader *reader,
					      struct snapshot_partition *const *rows,
					      struct snapshot_section *section,
					      struct snapshot_buffer *buffer);

#endif
