/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells when a network card was reset, and when its queues do not do what its driver says. */
#ifndef CONTROLPLANE_HEALTH_QUEUE_WATCH_H
#define CONTROLPLANE_HEALTH_QUEUE_WATCH_H

#include <stdbool.h>

#include "controlplane/util/log.h"
#include "dataplane/dataplane_port.h"

/* Thread safety: control thread only. */
struct queue_watch {
	const struct log *log;
	bool is_failing; /* The last attempt to set the card up again has failed. */
	bool told_mixed;
};

/* Sets the card up again after a reset, and tests its queues. 'link' comes from dataplane_link(). Call this as often as
 * port_watch_look().
 */
void queue_watch_look(struct queue_watch *watch, struct dataplane *dataplane,
		      const struct dataplane_link *link);

#endif
