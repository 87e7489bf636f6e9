/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node that is in no cluster yet makes of the answers it gets: go on, found one, or give up. */
#ifndef CONTROLPLANE_JOIN_JOIN_POLICY_H
#define CONTROLPLANE_JOIN_JOIN_POLICY_H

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

/* Addresses in cluster.join, with what its names resolve to. */
#define JOIN_SEED_COUNT_MAX 16u

enum [[nodiscard]] join_verdict {
	JOIN_GO_ON,
	JOIN_FOUND,   /* there is no cluster: found one */
	JOIN_GIVE_UP, /* it is for the operator to change something; see reason */
};

#define JOIN_REASON_SIZE 384u

/* A node with cluster.expect asks all its seeds at once, again and again. Only such a roll call lets it create a cluster. */
struct roll_call {
	uint32_t number;
	uint32_t outstanding;
	bool is_spoiled;     /* a seed has not said that it is in no cluster */
	bool could_found;    /* join_policy_may_found() held when the call began */
	bool has_founder;    /* one of them may create a cluster by itself */
	uint32_t node_count; /* the other nodes that have said so */
	uint64_t nodes[JOIN_SEED_COUNT_MAX];
};

/* Thread safety: none. Pure: knows neither socket nor clock. */
struct join_policy {
	uint64_t self_id;
	bool may_found;
	bool remembers; /* a cluster, which it continues instead of founding one: it waits for nobody */
	uint64_t
		remembered; /* These are that cluster's members, in the form of bus_peer.remembered. */
	uint32_t remembered_count;
	bool brings_items; /* see struct bus_peer */
	/* cluster.expect; 0: it creates a cluster when the time is over, if it may. */
	uint32_t expected;
	bool is_listed; /* a roll call has reached this node: its own, or another node's */
	struct roll_call roll;
	uint64_t rolled_ms;    /* when a roll call ended last; 0: none has */
	bool may_create;       /* the operator may, by that roll call */
	bool wants_roll;       /* A roll call is to begin as soon as the last one is over. */
	bool has_met_outsider; /* a node that is in no cluster either */
	bool has_met_cluster;  /* a sign of one, or a node that remembers one */
	uint32_t seed_count;
	uint32_t stranger_count; /* seeds that belong to another cluster, or have another key */
	struct node_address strangers[JOIN_SEED_COUNT_MAX];
	uint64_t found_at_ms;          /* when it founds a cluster, if it may */
	uint32_t fence_ms;             /* cluster.fence_ms */
	uint64_t name_taken_since_ms;  /* or the data address; 0 = not taken */
	char reason[JOIN_REASON_SIZE]; /* of the last answer, or of giving up; "" = none yet */
};

/* 'look_ms': how long it looks for a cluster before it founds one, if it may. */
void join_policy_init(struct join_policy *policy, uint64_t self_id, bool may_found,
		      uint32_t look_ms, uint64_t now_ms);

/* The time to look without seeds, in a cluster of that probe interval. */
uint32_t join_policy_alone_ms(uint32_t probe_ms);

/* How long a node waits for its name. The members guard it for up to a lease after its last process has died. */
uint32_t join_policy_name_wait_ms(uint32_t fence_ms);

/* The node has other seeds than before. */
void join_policy_set_seeds(struct join_policy *policy, uint32_t seed_count);

/* What the node tells others. With cluster.expect, only a node that somebody lists may found a cluster: two that nobody calls would not hear
 * of each other, and would both do so.
 */
bool join_policy_may_found(const struct join_policy *policy);

/* There is a cluster, or will be one soon. The node creates none for JOIN_DEFER_MS. */
void join_policy_meet_cluster(struct join_policy *policy, uint64_t now_ms);

/* Whether 'peer' is to create the cluster rather than this node. */
bool join_policy_defers_to(const struct join_policy *policy, const struct bus_peer *peer);

/* 'peer' was met, and is in no cluster with this node. */
void join_policy_meet(struct join_policy *policy, uint64_t now_ms, const struct bus_peer *peer);

/* An attempt at 'seed' ended without a state. */
enum join_verdict join_policy_failed(struct join_policy *policy, uint64_t now_ms,
				     const struct node_address *seed,
				     const struct bus_close *close);

/* Begins a roll call of all seeds. False: the node makes none, or the last one is not over. 'lacks_seeds': a name has not resolved. */
bool join_policy_begin_roll(struct join_policy *policy, bool lacks_seeds);

/* A question of the roll call 'number' has ended, and join_policy_failed() has seen how. 'close' is NULL if it could not be sent.
 * True: that was its last question.
 */
bool join_policy_count(struct join_policy *policy, uint32_t number, const struct bus_close *close);

/* Whether the roll call that has just ended lets the node create a cluster, or continue its own. */
enum join_verdict join_policy_end_roll(struct join_policy *policy, uint64_t now_ms);

/* Whether the operator may create a cluster at this node: when all its seeds have just said that they are in none either.
 * 0; -EAGAIN: a roll call has to find that out first; -EBUSY: no.
 */
int join_policy_may_create(struct join_policy *policy, uint64_t now_ms);

/* Time has passed. */
enum join_verdict join_policy_tick(struct join_policy *policy, uint64_t now_ms);

#endif
