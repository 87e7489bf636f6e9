/* SPDX-License-Identifier: BSD-3-Clause */
/* Stores several sections of a backup's file at the same time. A backup has one partition after the
 * other, so a single reader keeps only one worker of the cluster busy.
 *
 * Each checksum covers all lines before it. So the sections are found while the file is verified.
 *
 * Thread safety: one thread calls these functions.
 */
#ifndef CONTROLPLANE_CTL_RESTORE_SECTIONS_H
#define CONTROLPLANE_CTL_RESTORE_SECTIONS_H

#include "controlplane/ctl/commands/ctl_import.h"

/* Each section takes two threads, and about 15 MiB. */
#define RESTORE_SECTIONS_MAX 4u

/* A reader had this state at the beginning of a section. */
struct section_start {
	/* It is negative for a pipe. */
	off_t offset;
	uint64_t line;
	struct backup backup;
};

struct restore_sections {
	int fd;
	/* The owner may set this for a pipe. */
	struct pipe_spool *spool;
	/* A section ends with the item that brings it to this size. With 0 there is only one. */
	off_t size;
	uint32_t count;
	struct section_start starts[RESTORE_SECTIONS_MAX];
};

/* The backup begins at the present offset of 'fd'. A small file gets fewer sections than wanted. */
void restore_sections_init(struct restore_sections *sections, int fd, uint32_t wanted);

static inline bool restore_sections_is_pipe(const struct restore_sections *sections)
{
	return sections->starts[0].offset < 0;
}

/* Returns a reader from the beginning of this section on, or NULL without memory. */
struct item_reader *restore_sections_read(const struct restore_sections *sections, uint32_t index);

/* Call this after each item that a reader of the first section has verified. */
void restore_sections_note(struct restore_sections *sections, const struct item_reader *reader,
			   const struct backup *backup);

/* Gives all items to writers, and adds their outcomes up in 'job'. Items of different sections
 * have no order. Anything but CTL_OK comes after a line to ctl->err.
 */
enum ctl_exit restore_sections_run(const struct restore_sections *sections,
				   struct transfer *transfer, struct write_job *job);

#endif
