/* SPDX-License-Identifier: BSD-3-Clause */
/* A snapshot from a pipe. Its end says which of its items count, so it is copied to a file before it is read. */
#ifndef CONTROLPLANE_CTL_SNAPSHOT_SPOOL_H
#define CONTROLPLANE_CTL_SNAPSHOT_SPOOL_H

#include "controlplane/ctl/command.h"

struct snapshot_spool {
	const char *path; /* to read from */
	int fd;           /* of the copy, which has no name; -1 = none was needed */
	char fd_path[32];
};

/* 'name' is a file, a pipe, or "-" for standard input. The copy is in $TMPDIR or /var/tmp. Close it whatever the outcome is. */
enum ctl_exit snapshot_spool_open(struct snapshot_spool *spool, struct ctl *ctl, const char *name);
void snapshot_spool_close(struct snapshot_spool *spool);

#endif
