/* SPDX-License-Identifier: BSD-3-Clause */
/* A snapshot from a pipe. Its end says which of its items count, so it is copied to a file before it is read. */
#ifndef CONTROLPLANE_CTL_SNAPSHOT_SPOOL_H
#define CONTROLPLANE_CTL_SNAPSHOT_SPOOL_H

#include "controlplane/ctl/command.h"
#include "storage/snapshot/snapshot_reader.h"

struct snapshot_spool {
	const char *path; /* to read from */
	/* If that is a pipe, this reads its copy. Otherwise it is NULL. */
	const struct snapshot_input *input;
	struct snapshot_input copy;
};

/* 'name' is a file, a pipe, or "-" for standard input. pipe_spool.h describes the copy. Close it whatever the outcome is. */
enum ctl_exit snapshot_spool_open(struct snapshot_spool *spool, struct ctl *ctl, const char *name);
void snapshot_spool_close(struct snapshot_spool *spool);

#endif
