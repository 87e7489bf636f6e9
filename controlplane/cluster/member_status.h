/* SPDX-License-Identifier: BSD-3-Clause */
/* Says whether a member has ended, may serve, or may get data. Other modules ask here instead of combining the sources themselves.
 *
 * There are three sources, and each can be wrong in its own way:
 *
 *   gossip      gives the verdict of member_verdict.h. It is quick, but an unreached member may only be cut off from this node, and still serve.
 *   the table   says active, suspended or expired. Only "expired" is certain, and it takes as long as a lease.
 *   a proof     comes within milliseconds, when the member's host refuses a connection to its bus. A dead host gives none.
 *
 * For example, b's cable is pulled. Gossip soon calls b dead, so it gets no more data. But b serves the clients on its own host until its lease
 * ends. So nobody may take b's partitions without a copy before cluster_stopped_at_ms().
 *
 * Every 'member' may be NULL unless a function says otherwise. Thread safety: none; the control thread calls these.
 */
#ifndef CONTROLPLANE_CLUSTER_MEMBER_STATUS_H
#define CONTROLPLANE_CLUSTER_MEMBER_STATUS_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_entries.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"

#define CLUSTER_NEVER UINT64_MAX

/* Returns the process that the member's record describes. 'member' is not NULL. */
static inline struct node_life member_life(const struct member *member)
{
	return (struct node_life){ member->node.id, member->node.generation };
}

/* --- Has it ended? --- */

/* Notes that the kernel of that process's host has said that the process is gone. */
void cluster_prove_end(struct cluster *cluster, const struct node_life *life);
bool cluster_is_end_proven(const struct cluster *cluster, const struct node_life *life);

static inline bool member_is_end_proven(const struct cluster *cluster, const struct member *member)
{
	return member &&
	       cluster_is_end_proven(
		       cluster, &(struct node_life){ member->node.id, member->node.generation });
}

/* Whether the process has surely ended: it has said good-bye, or its host has given a proof. */
static inline bool member_has_ended(const struct cluster *cluster, const struct member *member)
{
	return member_has_left(member) || member_is_end_proven(cluster, member);
}

/* Whether the process probably runs. A suspect member counts, because most suspicions are wrong. */
static inline bool member_may_run(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_present(member) && !member_is_end_proven(cluster, member);
}

/* Whether the process runs, and nobody suspects it. */
static inline bool member_answers(const struct cluster *cluster, const struct member *member)
{
	return member && member_may_run(cluster, member) && member_is_heard(member);
}

/* Whether that voter's votes are gone for good, because it had no disk and its process has surely ended. Only if cluster_uses_table().
 *
 * The proof counts only if this node reached the voters when it came. For example, a stands still while d and e replace the voters b and c.
 * When a wakes up, it finds that b and c have ended. Its table is outdated, and it must not go on alone beside d and e.
 */
bool cluster_is_voter_lost(const struct cluster *cluster, struct raft_id voter);

/* --- May it serve? --- */

/* Whether the table lets that process have a lease. Without the table that is not known, and the answer is yes. */
bool cluster_is_active(const struct cluster *cluster, const struct node_life *life);

static inline bool member_is_active(const struct cluster *cluster, const struct member *member)
{
	return member && cluster_is_active(cluster, &(struct node_life){ member->node.id,
									 member->node.generation });
}

/* Whether the table lets the member serve, and gossip has not declared it dead. */
static inline bool member_may_serve(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_present(member) && member_is_active(cluster, member);
}

/* Whether the table lets the process serve, and no proof of its end has come. Gossip need not know it. */
static inline bool life_may_serve(const struct cluster *cluster, const struct node_life *life)
{
	return cluster_is_active(cluster, life) && !cluster_is_end_proven(cluster, life);
}

/* Returns the standing of a cache that still answers gossip, and TABLE_ACTIVE for any other member. Such a cache loses its lease if its
 * workers stand still or its data network is cut, and the others then take over. 'member' is not NULL.
 */
enum table_standing cluster_cache_standing(const struct cluster *cluster,
					   const struct member *member);

/* Whether the member is dead or has left, or is a running cache whose lease has expired. 'member' is not NULL. */
bool cluster_is_out(const struct cluster *cluster, const struct member *member);

/* Returns the time on this node's clock from which the member surely serves nothing. That is 0 if its process is over, and CLUSTER_NEVER if it
 * is thought alive or this node sees no majority. 'member' is not NULL.
 */
uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member);

/* Whether an earlier process of the member 'id' may only be cut off, and still serve. */
bool cluster_has_overlap(const struct cluster *cluster, uint64_t id);

/* --- May it get data? --- */

/* Whether the member is thought alive, stays in the cluster, and has a weight. Such a member is called a taker. */
static inline bool member_is_taker(const struct member *member)
{
	return member && member_stays(member) && member->node.weight > 0;
}

/* Counts the takers, without the member 'except' and without those in 'except_zone'. Each of these may be 0. */
uint32_t cluster_count_takers(const struct cluster *cluster, uint64_t except, uint64_t except_zone);

/* This count also leaves out a process that has surely ended, even while gossip only suspects it. */
uint32_t cluster_count_running_takers(const struct cluster *cluster, uint64_t except);

/* Whether an owner may send the member a new copy. */
static inline bool member_may_get_copy(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_serving(member) && member->node.weight > 0 &&
	       member_may_run(cluster, member);
}

/* Whether the member can take a partition that has lost its owner. Its weight is left to the caller. */
static inline bool member_may_take_over(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_heard(member) && member_is_serving(member) &&
	       member_is_active(cluster, member);
}

/* Whether the member has failed again and again, and has not been well for long enough since. It is the last choice for a missing copy. */
static inline bool member_is_flapping(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row =
		table && member ? cluster_table_find(table, member->node.id) : NULL;

	return row && row->is_flapping;
}

/* Whether the member is flapping, and the cluster can do without it. Such a member gets no partitions. */
bool cluster_is_shunned(const struct cluster *cluster, const struct member *member);

/* Whether a plan may move copies to the member or away from it. */
bool cluster_is_planned_with(const struct cluster *cluster, const struct member *member);

/* --- What is the operator told? 'member' is not NULL here. --- */

/* Whether the table has suspended this process or let it expire. That is not so for one that still waits for its row. */
bool member_has_lost_lease(const struct cluster *cluster, const struct member *member);

/* Returns the state that every report shows. It is gossip's, except that a member is suspect as soon as a proof or the table says that it is gone.
 *
 * For example, b is killed, and its replicas take over within milliseconds. Gossip would call b alive for another second or two. b is not
 * reported dead before gossip agrees, because scripts wait for that word before they remove a member or claim its partitions.
 */
enum member_state member_reported_state(const struct cluster *cluster, const struct member *member);

#endif
