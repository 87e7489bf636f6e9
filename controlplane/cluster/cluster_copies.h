/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in keeping copies: how many are wanted, the way of votes, and processes that have ended. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H

#include "controlplane/cluster/cluster.h"

/* --- The setting --- */

/* Backups that each partition should have: the operator's last order, else the most that a member is configured for. */
uint32_t cluster_backups_wanted(const struct cluster *cluster);

/* The operator's order; as the others in cluster.h. */
int cluster_set_copies(struct cluster *cluster, int64_t copies, char *error);

/* --- Votes and notes --- */

struct cluster_listener {
	void *context;
	/* Answers and notes of member 'id'; NULL: its process has ended. Must not call the cluster, except to look. */
	void (*heard)(void *context, uint64_t id, const struct vote_packet *packet);
};

void cluster_listen(struct cluster *cluster, struct cluster_listener listener);

/* Sends questions, or notes, to a member. They may get lost. */
void cluster_tell_votes(struct cluster *cluster, uint64_t id, const struct vote_packet *packet);

/* Whether a member has accepted that another node takes the partition without this one, and the map does not show that yet. The winner may begin
 * to serve at any moment, so an owner that returns from a fault must not.
 */
static inline bool cluster_is_voted_out(const struct cluster *cluster, uint32_t partition)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct partition_entry *entry = &gossip_vote_of(gossip, partition)->accepted;

	return entry->epoch > partition_map_epoch(gossip_map(gossip), partition) &&
	       entry->owner.id != gossip_self(gossip)->id;
}

/* This node's own vote: as gossip_vote(). */
bool cluster_vote(struct cluster *cluster, const struct vote_question *question,
		  struct vote_answer *answer);

/* The backups that are in step with the partition's owner and thought alive, by this node's last vote. Returns how many. */
uint32_t cluster_find_backups(const struct cluster *cluster, uint32_t partition,
			      const struct node *backups[BACKUP_COUNT_MAX]);

/* Partitions of member 'id' that have no such backup. */
uint32_t cluster_count_uncopied(const struct cluster *cluster, uint64_t id);

/* While this node has copies of other nodes' partitions it does not leave. */
void cluster_set_keeping(struct cluster *cluster, bool is_keeping);

/* --- Processes that have ended --- */

/* The kernel of that life's host has said that its process is gone. */
void cluster_prove_end(struct cluster *cluster, const struct node_life *life);
bool cluster_is_end_proven(const struct cluster *cluster, const struct node_life *life);

/* Of a partition that this node owns by the map and does not serve: whether it has a copy in step, and so is handing it over. */
bool cluster_is_changing_places(const struct cluster *cluster, uint32_t partition);

/* Whether an earlier process of that member may only be cut off, and still serve. */
bool cluster_has_overlap(const struct cluster *cluster, uint64_t id);

/* How a node has kept its copy of a partition. */
enum cluster_holder {
	CLUSTER_HOLDER_OWNER,
	CLUSTER_HOLDER_STEADY, /* a backup that has given its owner no cause to let it go */
	CLUSTER_HOLDER_OTHER,
};

/* The members have agreed that this node goes on with its copy of the partition, without 'life', which had one too and was last heard at
 * 'heard_ms'. They may have agreed to the opposite before, and forgotten that in a crash. Then cluster_doubt() is called,
 * and its result is returned.
 */
bool cluster_go_on_without(struct cluster *cluster, uint32_t partition,
			   const struct node_life *life, uint64_t heard_ms,
			   enum cluster_holder holder);

/* --- Partitions that are to be taken without their data ---
 *
 * Where backups may exist, the members vote first. So no backup takes the partition at the same time.
 */

enum cluster_vacancy {
	CLUSTER_NO_VACANCY,
	CLUSTER_VACANCY_OWN,    /* an earlier life of this node owned it */
	CLUSTER_VACANCY_FORCED, /* the operator gives up what dead members have of it */
};

/* Whether this node waits for such a vote. */
enum cluster_vacancy cluster_vacancy(const struct cluster *cluster, uint32_t partition);

/* Whether all living members have told what their snapshots offer, or have had this time for it. cluster_tick_offers() asks them. */
#define CLUSTER_GATHER_MS 10000u
bool cluster_gather_offers(const struct cluster *cluster, uint32_t partition, uint64_t since_ms);

/* This node has won it, in 'epoch'. It was of that kind when the vote began. */
void cluster_fill_vacancy(struct cluster *cluster, uint32_t partition, uint32_t epoch,
			  enum cluster_vacancy kind);

#endif
