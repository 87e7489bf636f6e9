/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether a cluster has lost items between the beginning and the end of a backup or a restore. Clients get no error for such a loss. */
#ifndef CONTROLPLANE_CTL_LOSS_WATCH_H
#define CONTROLPLANE_CTL_LOSS_WATCH_H

#include "controlplane/ctl/bulk/admin_retry.h"

struct loss_watch {
	struct admin_retry retry;
	/* The answers to the routes of these names at the beginning: */
	json_t *cluster;
	json_t *nodes;
	json_t *overview;
};

/* It fails for a user who may not read all keys, and on a host with a wrong clock. Close it whatever the outcome is. All failures print a line to ctl->err. */
enum ctl_exit loss_watch_open(struct loss_watch *watch, struct ctl *ctl);
void loss_watch_close(struct loss_watch *watch);

/* Whether the cluster reported a loss already at the beginning. */
bool loss_watch_has_earlier_loss(const struct loss_watch *watch);

/* CTL_OK if it is still the same cluster, and it reports no new loss. */
enum ctl_exit loss_watch_check(struct loss_watch *watch);

/* CTL_OK if no node has evicted an item since the beginning. */
enum ctl_exit loss_watch_check_evictions(struct loss_watch *watch);

#endif
