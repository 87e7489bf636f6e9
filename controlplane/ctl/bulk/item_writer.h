/* SPDX-License-Identifier: BSD-3-Clause */
/* Stores many items in a cluster, with their flags and times, for imports and restores.
 *
 * Thread safety: one thread calls these functions. The writer's own thread uses the transfer and
 * the job, so the caller touches them only before the first item, or after a flush or a failure.
 */
#ifndef CONTROLPLANE_CTL_ITEM_WRITER_H
#define CONTROLPLANE_CTL_ITEM_WRITER_H

#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/bulk/progress.h"
#include "controlplane/ctl/bulk/room_check.h"
#include "controlplane/ctl/bulk/transfer.h"

struct write_job {
	/* A key that the cluster has is not changed in any way. */
	bool keeps_present;
	/* Unless this is NULL, nothing is written. It gets what the writes would add to the cluster. */
	struct room_check *room;
	/* Its steps are items. It counts the expired and the kept too. */
	struct progress progress;

	/* The outcome: */
	uint64_t expired;
	uint64_t kept;
	uint64_t failed;    /* lines of the last batch that were not stored */
	uint64_t stop_line; /* after a failure: all before it is stored */
};

/* Returns NULL without memory. */
struct item_writer *item_writer_create(struct transfer *transfer, struct write_job *job);
void item_writer_destroy(struct item_writer *writer);

/* Copies the item, and stores it later. An item that has expired deletes its key. The lines are
 * those of item_reader.h, or 0. A failure may be of an earlier item, and prints a line to ctl->err.
 */
enum ctl_exit item_writer_add(struct item_writer *writer, const struct item_line *item,
			      uint64_t line, uint64_t start_line);

/* Waits until all items are stored. */
enum ctl_exit item_writer_flush(struct item_writer *writer);

#endif
