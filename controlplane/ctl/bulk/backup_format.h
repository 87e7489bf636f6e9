/* SPDX-License-Identifier: BSD-3-Clause */
/* A backup is an export between two marks, in which each line has a checksum of all lines up to it:
 *
 *     {"godwit_backup":1,"backup_begun_ms":1800000000000,"backup_check":1801306668}
 *     {"key":"greeting","value":"hello","backup_check":3476594247}
 *     {"backup_items":1,"backup_check":402499125}
 *
 * So a reader of a pipe knows that an item is good before it stores it. The checksum covers what a line means, not how it is spelled.
 * docs/internals/snapshots.md defines it.
 */
#ifndef CONTROLPLANE_CTL_BACKUP_FORMAT_H
#define CONTROLPLANE_CTL_BACKUP_FORMAT_H

#include "controlplane/ctl/bulk/item_reader.h"

#define BACKUP_FORMAT 1u

/* What was written or read of one backup so far. Zeroed at first. */
struct backup {
	uint64_t begun_ms; /* unix */
	uint64_t items;
	uint64_t hash;
	bool has_begun;
};

/* ferror() tells of failures. Write the last mark only if the backup is complete. */
void backup_write_begin(struct backup *backup, uint64_t now_ms, FILE *out);
void backup_write_item(struct backup *backup, const struct item_line *item, FILE *out);
void backup_write_end(struct backup *backup, FILE *out);

/* Like item_reader_next(), but every item is verified, and END means that the backup is complete. After BAD, 'reader->scan.problem' is a
 * whole sentence.
 */
enum item_reader_outcome backup_read(struct backup *backup, struct item_reader *reader,
				     struct item_line *item);

#endif
