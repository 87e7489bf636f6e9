/* SPDX-License-Identifier: BSD-3-Clause */
/* The admin address comes first, because it tells whether the user may read all keys. */
#include "controlplane/ctl/bulk/cluster_link.h"

enum ctl_exit cluster_link_open(struct cluster_link *link, struct ctl *ctl)
{
	enum ctl_exit code = loss_watch_open(&link->watch, ctl);

	link->transfer = code == CTL_OK ? transfer_open(ctl, &code) : NULL;
	if (!link->transfer)
		return code;
	link->transfer->patience_ms = ADMIN_RETRY_MS;
	link->transfer->retry = &link->watch.retry;
	return CTL_OK;
}

void cluster_link_close(struct cluster_link *link)
{
	loss_watch_close(&link->watch);
	transfer_close(link->transfer);
}
