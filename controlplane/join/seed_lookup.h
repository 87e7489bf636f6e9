/* SPDX-License-Identifier: BSD-3-Clause */
/* Host names in cluster.join: looked up in a thread, again and again while cluster_needs_seeds() or
 * this host's own entry may be among those that have not resolved.
 */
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
 * to itself. Returns none, or the data.address with which the node must start anew, because options_resolve() has guessed another.
 */
struct node_address seed_lookup_first(struct options *options, const struct log *log);

struct seed_lookup_options {
	struct options *options;
	struct event_base *base;
	struct cluster *cluster;
	const struct log *log;
	/* Is called if the node must start anew with this data.address. It has served nothing so far. */
	void (*start_anew)(void *context, struct node_address address);
	void *context;
};

/* From here on the cluster is told what the names mean, and which of them is this host's. '*lookup' is NULL when there are no names. 0 or
 * -ENOMEM. All that 'given' points to outlives it.
 */
int seed_lookup_start(struct seed_lookup **lookup, const struct seed_lookup_options *given);
/* Accepts NULL. */
void seed_lookup_stop(struct seed_lookup *lookup);

#endif
