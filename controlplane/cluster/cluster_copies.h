/* SPDX-License-Identifier: BSD-3-Clause */
/* The cluster's part in keeping copies: how many are wanted, the keeper's notes, and processes that have ended. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_COPIES_H

#include "controlplane/cluster/cluster_entries.h"

/* --- The setting --- */

/* Backups that each partition should have, by the table. cluster_copy_count.c says how the number changes. */
uint32_t cluster_backups_wanted(const struct cluster *cluster);
/* The number of copies to show. It includes an order that the table does not have yet, on which no node may act. */
uint32_t cluster_copies_ordered(const struct cluster *cluster);

/* The operator's order; as the others in cluster.h. */
int cluster_set_copies(struct cluster *cluster, int64_t copies, char *error);

/* --- Notes --- */

struct cluster_listener {
	void *context;
	/* Notes of member 'id'; NULL: its process has ended, or the table has changed. Must not call the cluster, except to look. */
	void (*heard)(void *context, uint64_t id, const struct note_packet *packet);
};

void cluster_listen(struct cluster *cluster, struct cluster_listener listener);

/* Sends notes to a member. They may get lost. */
void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet);

/* The backups that are in step with the partition's owner and thought alive. Returns how many. */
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

/* --- Partitions that are to be taken without their data ---
 *
 * The keeper first makes sure that no life of the entry has any, and that the owner has expired. It has then won the vacancy.
 */

enum cluster_vacancy {
	CLUSTER_NO_VACANCY,
	CLUSTER_VACANCY_OWN,    /* an earlier life of this node owned it */
	CLUSTER_VACANCY_FORCED, /* the operator gives up what dead members have of it */
};

/* Whether this node wants to win the partition's vacancy. */
enum cluster_vacancy cluster_vacancy(const struct cluster *cluster, uint32_t partition);

/* Whether all living members have told what their snapshots offer, or have had this time for it. cluster_tick_offers() asks them.
 * A store's partition of a removed owner waits until all have told, or until the operator claims it.
 */
#define CLUSTER_GATHER_MS 10000u
bool cluster_gather_offers(const struct cluster *cluster, uint32_t partition, uint64_t since_ms);

/* This node has won the partition's vacancy, in 'epoch'. */
void cluster_fill_vacancy(struct cluster *cluster, uint32_t partition, uint32_t epoch);

/* Whether this stopping node only waits until it no longer votes, and may end at any moment. */
bool cluster_is_about_to_end(const struct cluster *cluster);
/* Whether the keeper has claimed a partition that it does not serve yet. A stopping node waits for that as long as for its vote, so that it saves the items. */
void cluster_set_claiming(struct cluster *cluster, bool is_claiming);

#endif
