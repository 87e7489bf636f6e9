/* SPDX-License-Identifier: BSD-3-Clause */
/* Host names in cluster.join: looked up in a thread, again and again while cluster_needs_seeds(). */
#ifndef CONTROLPLANE_JOIN_SEED_LOOKUP_H
#define CONTROLPLANE_JOIN_SEED_LOOKUP_H

#include <event2/event.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/config/options.h"
#include "controlplane/util/log.h"

/* How long a start waits for the first answer: a founder must know whom to ask whether there is a cluster. */
#define SEED_LOOKUP_START_MS 5000u
#define SEED_LOOKUP_INTERVAL_MS 2000u

/* Containers start in any order, so a name may be unknown until its node starts, and its address may be another after that. All addresses of a
 * name count.
 *
 * Thread safety: the control thread's.
 */
struct seed_lookup;

/* Looks the names in 'options->cluster_join' up and adds their addresses there. A lookup that takes longer than SEED_LOOKUP_START_MS is left
 * to itself.
 */
void seed_lookup_first(struct options *options, const struct log *log);

/* From here on what the names mean is told to 'cluster'. '*lookup' is NULL when there are no names. 0 or -ENOMEM. All arguments outlive it. */
int seed_lookup_start(struct seed_lookup **lookup, const struct options *options,
		      struct event_base *base, struct cluster *cluster, const struct log *log);
/* Accepts NULL. */
void seed_lookup_stop(struct seed_lookup *lookup);

#endif
