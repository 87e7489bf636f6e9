/* SPDX-License-Identifier: BSD-3-Clause */
/* How the looks of cluster_check.c and cluster_check_*.c tell what they found. */
#ifndef CONTROLPLANE_HEALTH_FINDINGS_H
#define CONTROLPLANE_HEALTH_FINDINGS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"

struct findings {
	const struct cluster *cluster;
	struct cluster_problem *problems;
	uint32_t count;
};

__attribute__((format(printf, 3, 4))) void
cluster_check_found(struct findings *findings, const char *kind, const char *format, ...);
/* The same for a finding that fails only `cluster check --strict`. */
__attribute__((format(printf, 3, 4))) void
cluster_check_notice(struct findings *findings, const char *kind, const char *format, ...);

/* The member of that index if it is thought alive; NULL: there is none. */
const struct member *cluster_check_living(const struct findings *findings, uint32_t index);

/* Whether the end of its process is proven. Gossip takes seconds to find that out. */
bool cluster_check_has_ended(const struct findings *findings, const struct node *node);

/* --- check_nodes.c: what nodes say of themselves, and what does not fit together --- */

/* Members that do not reach each other on the data network, or have one data address. */
void cluster_check_data_network(struct findings *findings);
/* Full nodes, ports without a link, stalled workers. */
void cluster_check_troubles(struct findings *findings);
/* Pools and queues that members have found full lately. This is advice. */
void cluster_check_limits(struct findings *findings);
/* Members whose settings differ. */
void cluster_check_settings(struct findings *findings);
/* Members whose settings differ in a way that may be intended for a while, as during a rolling restart. */
void cluster_advise_settings(struct findings *findings);
/* Members that exchange items in clear because of cluster.seal. This is advice. */
void cluster_advise_sealing(struct findings *findings);
/* Too few partitions for the workers. This is advice. */
void cluster_advise_partitions(struct findings *findings);
/* Members that were stopped and are not back, or have not got their share yet. */
void cluster_check_shares(struct findings *findings);

/* --- load_reports.c --- */

/* A key that overloads its worker, and members that differ in cluster.balance. This is advice. */
void cluster_advise_balance(struct findings *findings);

/* --- check_copies.c --- */

/* Partitions with too few backups, and too few members for a failover. */
void cluster_check_copies(struct findings *findings);
/* Members that differ in cluster.copies. This is advice. */
void cluster_advise_copies(struct findings *findings);

/* --- check_voters.c --- */

/* Voters that are away or cannot save, a new era, and a first table that is not made yet. */
void cluster_check_voters(struct findings *findings);

/* --- check_stops.c --- */

/* Members whose items the others could not take if they were stopped. */
void cluster_check_stops(struct findings *findings);

/* --- losses.c --- */

/* Members that lost items when they were stopped, and partitions that were taken without all of theirs. */
void cluster_check_losses(struct findings *findings);

/* Names the members whose clocks differ from the cluster's. */
void cluster_check_clocks(struct findings *findings);

#endif
