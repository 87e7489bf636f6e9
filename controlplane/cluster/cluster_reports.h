/* SPDX-License-Identifier: BSD-3-Clause */
/* What health/ and admin/ need of the cluster beside contract.h, whose rules apply: the details
 * that an operator is shown, and the order to read the keys again.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_REPORTS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_REPORTS_H

#include "controlplane/cluster/contract.h"

/* --- This node (cluster.c) --- */

const char *cluster_phase_name(enum cluster_phase phase);

/* These return the state that the files of these names in health/ keep with this cluster. */
struct work_watch *cluster_work_watch(const struct cluster *cluster);
struct finding_weights *cluster_finding_weights(const struct cluster *cluster);

/* Counts the members that have neither left nor been removed, including this node and dead members.
 */
uint32_t cluster_count_members(const struct cluster *cluster);

/* --- Members (member_status.c) --- */

/* Returns the state that every report shows. It is gossip's, except that a member is suspect as
 * soon as a proof or the table says that it is gone.
 *
 * For example, b is killed, and its replicas take over within milliseconds. Gossip would call b
 * alive for another second or two. b is not reported dead before gossip agrees, because scripts
 * wait for that word before they remove a member or claim its partitions. 'member' is not NULL.
 */
enum member_state member_reported_state(const struct cluster *cluster, const struct member *member);

/* --- Who gives way (giving_way.c) --- */

/* Whether 'end' is to give way for its trouble with 'other' on the data network. The answer
 * considers all such pairs, and is yes for at most one member or one zone of the cluster.
 */
bool cluster_chooses_end(const struct cluster *cluster, const struct node *end,
			 const struct node *other);

/* --- The lease (cluster_lease.c) --- */

/* Counts how often this node has lost its lease, since the last minute without such a loss. */
uint32_t cluster_count_lost_leases(const struct cluster *cluster);

/* The state of this node's lease, as operators are shown it. The fence is open while the node has a
 * lease.
 */
enum cluster_fence {
	CLUSTER_FENCE_CLOSED,
	CLUSTER_FENCE_CHECKING, /* The node reaches a majority, but has no lease yet. */
	CLUSTER_FENCE_OPEN,
};

enum cluster_fence cluster_fence_state(const struct cluster *cluster);

/* --- Voters (cluster_voters.c) --- */

/* Counts the voters that answer, and that still have the storage id with which they became voters.
 * Call this only if cluster_uses_table().
 *
 * It leaves out those in 'except_zone', unless that is 0.
 */
uint32_t cluster_count_able_voters(const struct cluster *cluster, uint32_t except_zone);

/* Whether the table has all running members, and as many of them vote as can. Without a table it is
 * true.
 */
bool cluster_are_voters_chosen(const struct cluster *cluster);

#define CLUSTER_VOTERS_TEXT_SIZE (RAFT_VOTER_COUNT_MAX * (NODE_NAME_SIZE + 3u))

/* Writes the names of the voters that do not answer and were not declared off, and returns their
 * number. Before the first table exists, every member that it needs counts as a voter, and only one
 * of them is named.
 */
uint32_t cluster_name_absent_voters(const struct cluster *cluster,
				    char text[CLUSTER_VOTERS_TEXT_SIZE]);

/* Returns how many absent members must answer before this node can get a lease, in the two cases
 * where a majority is not enough: a new era and the first table. Returns 0 in all other cases.
 */
uint32_t cluster_fence_waits_for(const struct cluster *cluster);

/* This is what the operator is told while cluster_awaits_first_table(). */
#define FIRST_TABLE_TEXT_AWAITED                                                                   \
	"the cluster starts from snapshots of an earlier release, and serves nothing until each "  \
	"member runs this release or was removed"

/* --- The data network (data_network.c) --- */

/* Whether clients should turn to other nodes, because for some seconds this node has not served or
 * has been cut off on the data network.
 */
bool cluster_sends_clients_away(const struct cluster *cluster);

/* Whether this node is a cache with one copy that most members cannot reach on the data network. It
 * then asks for no lease, so that the others take its partitions over.
 */
bool cluster_lacks_data_network(const struct cluster *cluster);

/* Returns the worse of the symptoms that the two report of each other, without any blame. */
enum peer_symptom nodes_symptom(const struct node *a, const struct node *b);

/* --- Clocks (cluster_clock.c) --- */

/* `cluster check` reports a member whose clock differs from the cluster's by more than this, as the
 * alert GodwitClockDiffers does.
 */
#define CLUSTER_CLOCK_DIFFERS_MS 2000

/* Finds how far another member's wall clock is ahead of the item clock. Returns false if that is
 * not known.
 */
bool cluster_find_clock_ahead(const struct node *node, int64_t *ahead_ms);

/* --- Keys (cluster_keys.c) --- */

/* Reads the key file again on the operator's order, and uses its keys even if none of them is in
 * use now.
 */
int cluster_reload_keys(struct cluster *cluster, char *error);

#endif
