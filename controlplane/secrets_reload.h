/* SPDX-License-Identifier: BSD-3-Clause */
/* SIGHUP: a running node reads its files with secrets again. */
#ifndef CONTROLPLANE_SECRETS_RELOAD_H
#define CONTROLPLANE_SECRETS_RELOAD_H

#include <event2/event.h>

#include "controlplane/admin/admin_http.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/front_daemon.h"
#include "controlplane/util/log.h"

/* All borrowed, and outliving the event. */
struct secrets_reload {
	struct cluster *cluster;
	struct admin_http *admin;   /* NULL = off */
	struct front_daemon *front; /* likewise */
	const struct log *log;
	struct event *event;
};

/* From here on each SIGHUP reads the cluster's keys, the admin address's token and memcached's users again, and logs what came of it; a file that cannot be
 * used changes nothing. 0 or -ENOMEM.
 */
int secrets_reload_start(struct secrets_reload *reload, struct event_base *base);
/* SIGHUP does again what it did before. Accepts one that is all zeros. */
void secrets_reload_stop(struct secrets_reload *reload);

#endif
