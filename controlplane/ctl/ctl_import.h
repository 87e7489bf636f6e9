/* SPDX-License-Identifier: BSD-3-Clause */
/* The import, for the command that restores a backup with it. */
#ifndef CONTROLPLANE_CTL_CTL_IMPORT_H
#define CONTROLPLANE_CTL_CTL_IMPORT_H

#include "controlplane/ctl/backup_format.h"
#include "controlplane/ctl/progress.h"
#include "controlplane/ctl/transfer.h"

struct import_job {
	struct item_reader *reader;
	struct backup *backup;    /* the input has to be a backup; NULL = any lines */
	bool keeps_present;       /* a key that the cluster has is not changed in any way */
	struct progress progress; /* its steps are items; it counts the expired and the kept too */

	/* The outcome: */
	uint64_t expired;
	uint64_t kept;
	uint64_t failed;    /* lines of the last batch that were not stored */
	uint64_t stop_line; /* after a failure: all before it is stored */
};

/* Stores all items of the reader. Anything but CTL_OK comes after a line to ctl->err. */
enum ctl_exit import_run(struct transfer *transfer, struct import_job *job);

#endif
