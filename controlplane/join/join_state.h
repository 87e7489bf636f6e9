/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of join/. No other folder may include this file. */
#ifndef CONTROLPLANE_JOIN_JOIN_STATE_H
#define CONTROLPLANE_JOIN_JOIN_STATE_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/cluster_door.h"
#include "controlplane/join/join_policy.h"
#include "controlplane/join/stop_progress.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"

#define CLUSTER_STRANGER_SIZE 128u

/* Tracks a node that gives its partitions away, because it leaves or stops. */
struct cluster_leaving {
	/* A stopping node that hands nothing more over waits until this time at most to give up its
	 * vote. It is 0 before that wait.
	 */
	uint64_t vote_until_ms;
	/* The node has had nothing left to hand over since this time. It is 0 until then. */
	uint64_t drained_ms;
	/* This has the latest count of requests, and the longest gap while the node had partitions. */
	struct client_activity clients;
	/* The clients count as gone at this time, unless they send more requests. */
	uint64_t quiet_at_ms;
	uint64_t goodbye_until_ms;
	bool is_goodbye_heard;
	/* An operator who was told that the node is leaving asks again by this time. If the process
	 * ended before, that operator could not tell its leave from a crash.
	 */
	uint64_t watcher_due_ms;
	bool has_items; /* These two are as they were when the node was told to stop. */
	bool saw_majority;
	uint64_t told_ms;    /* The process was told to stop at this time. */
	uint64_t stop_at_ms; /* It ends at this time at the latest. */
	uint64_t report_at_ms;
	/* This says why the node ends without handing the rest over, or is NULL. */
	const char *obstacle;
	struct stop_progress progress;
	/* This is the last result of stop_progress_is_vain(). */
	bool is_vain;
};

struct cluster_removal {
	uint64_t id;
	enum table_order order;
};

/* Holds the operator's orders until the table has them: see orders.h. */
struct cluster_orders {
	/* This list has the callers of cluster_await_order() that still wait. */
	struct cluster_waiter *waiters;
	/* This process has begun to leave, or was told to stay. */
	bool is_leave_decided;
	/* The node next tries at this time to resume a leave that its earlier process began. */
	uint64_t resume_at_ms;
	uint32_t removal_count;
	struct cluster_removal removals[NODE_COUNT_MAX];
};

struct first_table {
	uint64_t ask_at_ms;
	/* The member with this index was asked last. */
	uint32_t asked;
	/* For each member's index, this is the generation of the process that has answered. */
	uint64_t answered[NODE_COUNT_MAX];
};

/* This node remembers so many processes with a forked table. */
#define OLD_STATE_FORK_MAX 8u

struct old_state {
	struct node_instance forks[OLD_STATE_FORK_MAX];
	/* This counts all forks ever noted. Each new one overwrites the oldest in 'forks'. */
	uint32_t fork_count;
	/* The last state with a forked table came from this address, at this time. The time is 0 if
	 * none has come.
	 */
	struct node_address refused_at;
	uint64_t refused_ms;
	/* This node has found that its own files are the old ones, and will restart to join the
	 * member at this address.
	 */
	struct node_address yield_to;
	/* Processes with a member's name have called since this time, while this node saw no
	 * majority.
	 */
	uint64_t namesake_since_ms;
	uint64_t name_taken_since_ms; /* Members have refused this node's own name since then. */
	struct node_address member_to_ask; /* A namesake waits for the name of this member. */
};

/* Tracks whether the seeds are members: see cluster_find_stray_seed(). */
struct seed_watch {
	/* This is membership_instances() at the last look. */
	uint64_t instances;
	/* Neither the seeds nor the members have changed since this time. */
	uint64_t since_ms;
	/* Each seed's last call since then has ended so. */
	enum { SEED_UNTRIED, SEED_ANSWERED, SEED_SILENT } calls[GOSSIP_SEED_COUNT_MAX];
};

struct join {
	struct join_policy policy;
	bool is_join_asked; /* The operator has asked for the join, and not the configuration. */
	/* The cluster that this node's files name has so many partitions. It is 0 if the node has
	 * no cluster to continue.
	 */
	uint32_t remembered_partitions;
	/* These are the other members that its files name, in the form of bus_peer.remembered. */
	uint64_t remembered;
	uint32_t remembered_count;
	bool is_resumed; /* This node continues the cluster of its files, and has not served yet. */
	bool has_yielded;            /* See CLUSTER_END_YIELDS. */
	uint64_t gathering_until_ms; /* See cluster_is_gathering(). */

	uint32_t seed_count;
	struct node_address seeds[GOSSIP_SEED_COUNT_MAX];
	uint32_t learned_count; /* So many of the last seeds are nodes that have called this one. */
	bool lacks_seeds;       /* A name in cluster.join has not resolved. */
	bool has_operator_seeds;
	bool has_seed_answered;
	uint32_t seed_next; /* This seed is called next, at 'seed_at_ms'. */
	uint64_t seed_at_ms;
	uint64_t roll_causes; /* See hurry_roll_call(). */
	struct seed_watch seed_watch;
	uint32_t partitions_found; /* See greeting.h. */

	char stranger[CLUSTER_STRANGER_SIZE]; /* See cluster_stranger(). */
	uint64_t stranger_met_ms;
	struct cluster_applicant refused;
	/* A member of a release that is too old is next called at this time. */
	uint64_t old_release_call_at_ms;

	struct first_table first_table;
	struct old_state old_state;
	struct cluster_leaving leaving;
	bool is_claiming; /* See cluster_set_claiming(). */
	struct cluster_orders orders;
	/* A member's state has shown that this process runs on a retired host: see retirement.h. */
	bool is_found_retired;
};

static inline struct join *join_of(const struct cluster *cluster)
{
	return cluster_upper(cluster)->join;
}

#endif
