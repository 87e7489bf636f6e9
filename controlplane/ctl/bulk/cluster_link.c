/* SPDX-License-Identifier: BSD-3-Clause */
/* The admin address comes first, because it tells whether the user may read all keys. */
#include "controlplane/ctl/bulk/cluster_link.h"

#include "controlplane/ctl/bulk/key_listing.h"

/* No item is stored meanwhile, so this does not wait for a cluster that is unavailable. */
static bool notify_of_restore(struct admin_retry *retry)
{
	json_t *request = json_object();
	json_t *reply =
		request ? admin_retry_post(retry, "/v1/cluster/restore-notice", request, 0) : NULL;
	const bool is_taken = reply;

	json_decref(request);
	json_decref(reply);
	return is_taken;
}

enum ctl_exit cluster_link_open(struct cluster_link *link, struct ctl *ctl)
{
	enum ctl_exit code = loss_watch_open(&link->watch, ctl);

	link->transfer = code == CTL_OK ? transfer_open(ctl, &code) : NULL;
	if (!link->transfer)
		return code;
	link->transfer->patience_ms = ADMIN_RETRY_MS;
	link->transfer->notify = notify_of_restore;
	link->transfer->retry = &link->watch.retry;
	return key_listing_check_client(ctl, link->transfer->client, link->watch.nodes);
}

void cluster_link_close(struct cluster_link *link)
{
	loss_watch_close(&link->watch);
	transfer_close(link->transfer);
}
