/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens both addresses of one cluster, for commands that prove that they have moved all items. */
#ifndef CONTROLPLANE_CTL_CLUSTER_LINK_H
#define CONTROLPLANE_CTL_CLUSTER_LINK_H

#include "controlplane/ctl/bulk/loss_watch.h"
#include "controlplane/ctl/bulk/transfer.h"

struct cluster_link {
	struct loss_watch watch;
	struct transfer *transfer;
};

/* Close it whatever the outcome is. */
enum ctl_exit cluster_link_open(struct cluster_link *link, struct ctl *ctl);

/* This ends the process if a signal has interrupted it. */
void cluster_link_close(struct cluster_link *link);

#endif
