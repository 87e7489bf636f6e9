/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the parts of `cluster check` in check_*.c, and the list to which they add their findings. */
#ifndef CONTROLPLANE_HEALTH_FINDINGS_H
#define CONTROLPLANE_HEALTH_FINDINGS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"

struct findings {
	const struct cluster *cluster;
	struct cluster_problem *problems;
	uint32_t count;
};

/* Adds a problem, which makes `cluster check` fail. 'kind' is its name for scripts, and is not copied. */
__attribute__((format(printf, 3, 4))) void
cluster_check_found(struct findings *findings, const char *kind, const char *format, ...);

/* Adds a notice, which is a finding that fails only `cluster check --strict`. */
__attribute__((format(printf, 3, 4))) void
cluster_check_notice(struct findings *findings, const char *kind, const char *format, ...);

/* Returns the member at 'index' if it is thought alive, and otherwise NULL. */
const struct member *cluster_check_living(const struct findings *findings, uint32_t index);

/* Whether the end of the node's process is proven. Gossip may still call the node alive for some seconds. */
bool cluster_check_has_ended(const struct findings *findings, const struct node *node);

/* --- check_nodes.c: what nodes say of themselves, and what does not fit together --- */

/* Reports members that do not reach each other on the data network, or that have the same data address. */
void cluster_check_data_network(struct findings *findings);

/* Reports the troubles that members announce, such as full memory, a port without a link, or a stalled worker. */
void cluster_check_troubles(struct findings *findings);

/* Advises about pools and queues that members have found full lately, and commands that they keep refusing. */
void cluster_check_limits(struct findings *findings);

/* Reports members whose cluster.probe_ms, cluster.auto_rebalance or storage.mode differs from this node's. */
void cluster_check_settings(struct findings *findings);

/* Advises about settings that may differ between members on purpose for a while, as during a rolling restart. */
void cluster_advise_settings(struct findings *findings);

/* Advises about members that exchange items unencrypted because cluster.seal is off. */
void cluster_advise_sealing(struct findings *findings);

/* Advises if the cluster has too few partitions to load its workers evenly. */
void cluster_advise_partitions(struct findings *findings);

/* Advises about members whose workers are saturated, or are busy beside free CPUs. */
void cluster_advise_workers(struct findings *findings);

/* Gives advice about the first member whose copies are limited by a command. */
void cluster_advise_rates(struct findings *findings);

/* Reports members that were stopped and are not back, moves that are pending, and members that have no partitions yet. */
void cluster_check_shares(struct findings *findings);

/* Names the members whose clocks differ from the cluster's. */
void cluster_check_clocks(struct findings *findings);
void cluster_advise_clocks(struct findings *findings);

/* --- check_paths.c --- */

/* Reports members and links that lose frames, with the symptom and its likely cause. */
void cluster_check_paths(struct findings *findings);

/* Reports where many requests fail or wait, whether or not a cause is known. */
void cluster_check_outcomes(struct findings *findings);

/* --- check_balance.c --- */

/* Advises about a key that overloads its worker, a member that will be full early, and members that differ in cluster.balance. */
void cluster_advise_balance(struct findings *findings);

/* --- check_endpoints.c --- */

/* Advises about members that announce the same endpoint, or one on loopback among several hosts. */
void cluster_advise_endpoints(struct findings *findings);

/* --- check_copies.c --- */

/* Reports partitions that have too few backups or all their copies in one zone, and a cluster with too few members for a failover. */
void cluster_check_copies(struct findings *findings);

/* Advises if members differ in cluster.copies, or if the cluster keeps more copies than all running members ask for. */
void cluster_advise_copies(struct findings *findings);

/* --- check_voters.c --- */

/* Reports voters that are away, are changing or cannot save their votes, a forked history, a new era, a missing first table,
 * and lost leases.
 */
void cluster_check_voters(struct findings *findings);
/* Gives advice about members that fail again and again. They fail no check, because the cluster serves and has all its copies. */
void cluster_advise_flapping(struct findings *findings);

/* Gives advice about members that differ in cluster.failover_ms. */
void cluster_advise_failover(struct findings *findings);

/* --- check_stops.c --- */

/* Advises about a member whose items or copies the others could not take if it were stopped. */
void cluster_check_stops(struct findings *findings);

/* --- check_snapshots.c --- */

/* Gives notice of the first member whose snapshot lacks partitions that the member owns. */
void cluster_check_snapshots(struct findings *findings);

/* --- check_losses.c --- */

/* Reports members that lost items when they were stopped, and partitions that were recovered without all their items. */
void cluster_check_losses(struct findings *findings);

#endif
