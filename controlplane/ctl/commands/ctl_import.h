/* SPDX-License-Identifier: BSD-3-Clause */
/* The import, for the command that restores a backup with it. */
#ifndef CONTROLPLANE_CTL_CTL_IMPORT_H
#define CONTROLPLANE_CTL_CTL_IMPORT_H

#include "controlplane/ctl/bulk/backup_format.h"
#include "controlplane/ctl/bulk/item_writer.h"

struct import_job {
	struct item_reader *reader;
	struct backup *backup; /* the input has to be a backup; NULL = any lines */
	/* Unless it is 0, the job ends with this item of the backup. */
	uint64_t last_item;
	/* The jobs of one backup share this. They end early, and without an error, once it is set. */
	_Atomic bool *has_failed;
	struct write_job writes;
};

/* Stores all items of the reader. Anything but CTL_OK comes after a line to ctl->err. */
enum ctl_exit import_run(struct transfer *transfer, struct import_job *job);

#endif
