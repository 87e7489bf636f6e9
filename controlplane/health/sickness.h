/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the member that is to blame when paths lose frames, or full syncs stand still.
 *
 * Each member announces what its trials have found (core_peer_path.h, sync_trials.h). A node calls
 * itself sick if most members have such trouble only with it, and member_verdict.h follows its
 * word: it agrees to polls about itself, gets no copies, and sends its clients away. Only trials
 * that pass withdraw the blame. Neither a restart nor another member's death does.
 *
 * For example, the cable of c is bad. Both a and b report that c is lossy while their path to each
 * other works, so c gives way. If the switch is bad, no path works, and nobody gives way.
 */
#ifndef CONTROLPLANE_HEALTH_SICKNESS_H
#define CONTROLPLANE_HEALTH_SICKNESS_H

#include "controlplane/cluster/contract.h"
#include "dataplane/core/core_peer_link.h"

struct dataplane;
struct sync_trials;

/* Returns this node's link to the member, or NULL if there is none. 'member' may be NULL. */
struct peer_link *sickness_link_to(const struct cluster *cluster, const struct dataplane *dataplane,
				   const struct member *member);

#define SICKNESS_TRAFFIC_UNKNOWN UINT64_MAX

/* Decides whether lasting delays are queues. A queue holds the product of its delay and its rate,
 * and one of a few frames overflows no switch. So a node with less traffic announces that, and the
 * others then count the losses behind their delay to it. 'bytes_per_s' is the traffic of this
 * node's link in its busier direction. Returns whether the next call needs that number.
 */
bool sickness_judge_delays(const struct cluster *cluster, const struct dataplane *dataplane,
			   uint64_t bytes_per_s, struct node_health *health);

/* Puts this node's paths into 'health', and whether it is sick. 'is_swamped' says that its own
 * traffic can explain losses. They do not make it sick then, because its load would only move on.
 */
void sickness_look(const struct cluster *cluster, const struct dataplane *dataplane,
		   const struct sync_trials *trials, bool is_swamped, struct node_health *health);

/* Returns the symptom for which the member is to blame, or PEER_SOUND. 'member' may be NULL. */
enum peer_symptom sickness_of(const struct cluster *cluster, const struct member *member);

/* Operators read these words. */
struct sickness_words {
	const char *symptom;
	const char *network;
	const char *cause;
	const char *remedy;
};

/* Counts the running members with which the node has a dead flow, whichever end has found it. */
uint32_t sickness_dead_flows(const struct cluster *cluster, const struct node *node);

/* 'symptom' is a result of sickness_of() or nodes_symptom(), and not PEER_SOUND. */
const struct sickness_words *sickness_words(enum peer_symptom symptom, bool is_flow_dead);

/* Whether either node reports a dead flow between the two. */
bool sickness_is_flow_dead(const struct node *a, const struct node *b);

#endif
