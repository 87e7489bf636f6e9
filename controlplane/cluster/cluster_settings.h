/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the settings that depend on all members: the number of copies, whether the cluster is a cache, and which commands all understand. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_SETTINGS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_SETTINGS_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/table/cluster_table.h"

/* The records with the lowest and the highest cluster.copies. A later order that release 0.2.0 has taken counts as higher. */
struct option_range {
	const struct node *low, *high;
};

/* Backups that each partition should have, by the table. copy_count.c says how the number changes. */
uint32_t cluster_backups_wanted(const struct cluster *cluster);

/* Whether all members that keep data have storage.mode: cache. One wrong option must not empty a store. */
bool cluster_is_cache(const struct cluster *cluster);

/* Looks at the running members, and with 'counts_absent' also at those that may return. */
struct option_range cluster_find_copy_options(const struct cluster *cluster, bool counts_absent);

/* Gives a new table its number of copies. */
void cluster_found_copies(const struct cluster *cluster, struct cluster_table *table);

/* Whether every member that runs or may return has WIRE_FEATURE_ORDERS. */
bool cluster_do_all_know_orders(const struct cluster *cluster);

/* Whether this node is a cache whose members can all vote. It then takes no partition empty without a vote: others do so by themselves, too. */
bool cluster_takes_over_caches(const struct cluster *cluster);

#endif
