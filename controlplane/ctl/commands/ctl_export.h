/* SPDX-License-Identifier: BSD-3-Clause */
/* The export, for the command that makes a backup with it. */
#ifndef CONTROLPLANE_CTL_CTL_EXPORT_H
#define CONTROLPLANE_CTL_CTL_EXPORT_H

#include "controlplane/ctl/bulk/backup_format.h"
#include "controlplane/ctl/bulk/key_listing.h"
#include "controlplane/ctl/bulk/progress.h"
#include "controlplane/ctl/bulk/transfer.h"

struct export_job {
	FILE *out;
	struct backup *backup;    /* the lines become part of it; NULL = they are plain */
	struct progress progress; /* its steps are partitions */

	/* The outcome: */
	bool has_begun;
	/* A write has failed, so the output may end within a line. */
	bool may_be_cut_off;
	uint64_t failed; /* items of the last page that the data port did not give */
};

/* Writes all items of the listing. Anything but CTL_OK comes after a line to ctl->err. */
enum ctl_exit export_run(struct transfer *transfer, struct key_listing *listing,
			 struct export_job *job);

#endif
