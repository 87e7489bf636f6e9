/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node that is in no cluster yet makes of the answers it gets: go on, found one, or give up. */
#ifndef CONTROLPLANE_CLUSTER_JOIN_POLICY_H
#define CONTROLPLANE_CLUSTER_JOIN_POLICY_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/bus/bus_close.h"

/* How long a node that may found a cluster looks for one first: with seeds to ask; and without, when it only listens whether members
 * of an earlier life's cluster call. They call once in each of their probe intervals.
 */
#define JOIN_FOUND_MS 3000u
#define JOIN_FOUND_ALONE_PROBES 4u
#define JOIN_FOUND_ALONE_MS_MIN 1000u
#define JOIN_FOUND_ALONE_MS_MAX 10000u
/* A founder with a smaller id was seen, or a node that remembers a cluster: its cluster is waited for. */
#define JOIN_DEFER_MS 10000u
/* How long the own name or data address may be taken: who had it before has to be declared dead. */
#define JOIN_NAME_TAKEN_MS 20000u

enum join_verdict {
	JOIN_GO_ON,
	JOIN_FOUND,   /* there is no cluster: found one */
	JOIN_GIVE_UP, /* it is for the operator to change something; see reason */
};

#define JOIN_REASON_SIZE 384u

/* Thread safety: none. Pure: knows neither socket nor clock. */
struct join_policy {
	uint64_t self_id;
	bool may_found;
	bool remembers; /* a cluster, which it continues instead of founding one: it waits for nobody */
	uint64_t found_at_ms;          /* when it founds a cluster, if it may */
	uint64_t name_taken_since_ms;  /* or the data address; 0 = not taken */
	char reason[JOIN_REASON_SIZE]; /* of the last answer, or of giving up; "" = none yet */
};

/* 'look_ms': how long it looks for a cluster before it founds one, if it may. */
void join_policy_init(struct join_policy *policy, uint64_t self_id, bool may_found,
		      uint32_t look_ms, uint64_t now_ms);

/* The time to look without seeds, in a cluster of that probe interval. */
uint32_t join_policy_alone_ms(uint32_t probe_ms);

/* 'peer' was met, and is in no cluster with this node. */
void join_policy_meet(struct join_policy *policy, uint64_t now_ms, const struct bus_peer *peer);

/* An attempt at 'seed' ended without a state. */
enum join_verdict join_policy_failed(struct join_policy *policy, uint64_t now_ms,
				     const struct node_address *seed,
				     const struct bus_close *close);

/* Time has passed. */
enum join_verdict join_policy_tick(struct join_policy *policy, uint64_t now_ms);

#endif
