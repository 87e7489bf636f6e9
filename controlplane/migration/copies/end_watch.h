/* SPDX-License-Identifier: BSD-3-Clause */
/* Notices within milliseconds that the process of a member has ended: its host's kernel tells. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_END_WATCH_H
#define CONTROLPLANE_MIGRATION_COPIES_END_WATCH_H

#include "controlplane/bus/bus_transport.h"
#include "controlplane/cluster/contract.h"

/* This node keeps an idle channel to each member that it shares a partition with, and a cache to all caches. A node never closes such a channel while its workers run.
 * The proof is that the channel is closed in order, and that a new connection is refused right after that. A reset or a time-out proves
 * nothing: firewalls and broken networks cause them, too. The proof goes to cluster_prove_end().
 *
 * Thread safety: none; the event loop owns it.
 */
struct end_watch;

/* NULL: no memory. */
struct end_watch *end_watch_create(struct cluster *cluster, struct bus_transport *bus,
				   const struct world *world);
/* After the bus. Accepts NULL. */
void end_watch_destroy(struct end_watch *watch);

/* Opens the channels that are missing. To be called several times a second. */
void end_watch_tick(struct end_watch *watch);

#endif
