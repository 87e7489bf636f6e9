/* SPDX-License-Identifier: BSD-3-Clause */
/* Computes the pause between the datagrams to a silent node. */
#include "dataplane/client/client_backoff.h"

#include <sys/param.h>

void client_backoff_on_send(struct client_backoff *backoff, uint64_t now_us,
			    uint64_t retry_interval_us, uint64_t random)
{
	uint64_t pause_us;

	backoff->unanswered =
		MIN(backoff->unanswered, CLIENT_BACKOFF_FREE + CLIENT_BACKOFF_DOUBLINGS_MAX) + 1;
	if (!client_backoff_has_begun(backoff))
		return;
	pause_us = retry_interval_us << (backoff->unanswered - CLIENT_BACKOFF_FREE - 1);
	backoff->paused_until_us = now_us + pause_us * 3 / 4 + random % (pause_us / 2);
}
