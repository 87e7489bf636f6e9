/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at whether the cluster can change its table. */
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/findings.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/old_state.h"
#include "controlplane/table/contract.h"

/* A node reports its lost leases from this number on. */
#define LOST_LEASES_MIN 3u

static void check_disks(struct findings *f)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && member->node.health.troubles & NODE_TROUBLE_VOTES_UNSAVED)
			cluster_check_found(f, "votes_unsaved",
					    "%s cannot save its votes: give its cluster.votes_file "
					    "or storage.snapshot a writable path of its own, or "
					    "repair that disk, and start it again if this message "
					    "stays. Its log has the reason",
					    member->node.name);
	}
}

/* Returns the first other living member that announces the trait, or NULL. */
static const struct member *find_other_with_trait(const struct findings *f, enum node_trait trait)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && member->node.health.traits & trait)
			return member;
	}
	return NULL;
}

/* Only one member is reported, since the remedy is the same for all. */
static void check_seeds(struct findings *f)
{
	const struct member *other = find_other_with_trait(f, NODE_TRAIT_STRAY_SEED);
	char address[NODE_ADDRESS_TEXT_SIZE];
	struct node_address seed;
	const bool is_own = cluster_find_stray_seed(f->cluster, &seed);

	if (!is_own && !other)
		return;
	cluster_check_notice(
		f, "seed_no_member",
		"cluster.join of %s lists %s, which is no member. After a restart of all nodes, "
		"the cluster would wait for it: set cluster.votes_file or correct that list, and "
		"restart the nodes in turn",
		is_own ? cluster_self(f->cluster)->name : other->node.name,
		!is_own                       ? "a host"
		: node_address_is_none(&seed) ? "a name without an address"
					      : node_address_format(&seed, address));
}

static void check_forks(struct findings *f)
{
	const struct node_address *forked = old_state_find_fork(f->cluster);
	char address[NODE_ADDRESS_TEXT_SIZE];

	if (forked)
		cluster_check_found(
			f, "forked",
			"the node at %s has another history, so one side must give up its data: "
			"stop the nodes that lack your clients' writes, move their "
			"snapshots and files of votes away, and start them again. This message "
			"stays for 15 s",
			node_address_format(forked, address));
}

static const struct table_member *find_active_row(const struct findings *f,
						  const struct member *member)
{
	return cluster_uses_table(f->cluster) && member_is_active(f->cluster, member)
		       ? cluster_table_find(cluster_table_of(f->cluster), member->node.id)
		       : NULL;
}

void cluster_advise_flapping(struct findings *f)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);
		const struct table_member *row = find_active_row(f, member);

		if (row && row->is_flapping)
			cluster_check_notice(f, "flapping",
					     "%s has failed again and again, so it gets only data "
					     "that no other node can take, until it has been well "
					     "for %u s: check its host and its network%s",
					     member->node.name, table_flapping_ms(row) / 1000,
					     row->failover_ms < FAILOVER_MS_MAX
						     ? ", or raise cluster.failover_ms"
						     : "");
	}
}

/* When the voters themselves are slow, leases end although nobody is suspended. The table counts no failure then. */
static void check_lost_leases(struct findings *f)
{
	const uint32_t own_ms = cluster_config_of(f->cluster)->failover_ms ?: FAILOVER_MS_MAX;
	const uint32_t count = cluster_count_lost_leases(f->cluster);

	if (count >= LOST_LEASES_MIN && own_ms < FAILOVER_MS_MAX)
		cluster_check_notice(
			f, "leases_lost",
			"this node has stopped serving %u times lately, because the voters did not "
			"answer in time for a cluster.failover_ms of %u: raise that option on all "
			"members, or relieve their CPUs and network. This message stays for 60 s",
			count, own_ms);
}

void cluster_check_voters(struct findings *f)
{
	const struct cluster_table *table = cluster_table_of(f->cluster);
	char names[CLUSTER_VOTERS_TEXT_SIZE];

	check_disks(f);
	check_seeds(f);
	check_forks(f);
	check_lost_leases(f);
	if (cluster_awaits_first_table(f->cluster))
		cluster_check_found(f, "switching", FIRST_TABLE_TEXT_AWAITED);
	if (!cluster_sees_majority(f->cluster) && cluster_name_absent_voters(f->cluster, names) > 0)
		cluster_check_found(
			f, "voters_away",
			"these voters do not answer: %s. Start them again; for each that is off "
			"for good, run godwitctl cluster remove NAME --is-off at this node",
			names);
	else if (table && table->is_settling)
		cluster_check_found(
			f, "new_era",
			"most voters have lost their memory, so no node serves until all earlier "
			"leases are over: wait twice cluster.fence_ms and a second, which is 11 s "
			"by default; a short cluster.failover_ms makes it at least 11 s");
	else if (cluster_has_lease(f->cluster) &&
		 (!cluster_are_voters_chosen(f->cluster) || cluster_is_gathering(f->cluster)))
		cluster_check_found(f, "voters_changing",
				    "the cluster is admitting a node, or choosing its voters: wait "
				    "a few seconds before you stop a node");
}

void cluster_advise_failover(struct findings *f)
{
	const uint32_t own_ms = cluster_config_of(f->cluster)->failover_ms ?: FAILOVER_MS_MAX;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);
		const struct table_member *row = find_active_row(f, member);

		if (!row || row->failover_ms == 0 || row->failover_ms == own_ms)
			continue;
		cluster_check_notice(f, "settings_differ",
				     "cluster.failover_ms is %u at %s and %u at %s: give all "
				     "members the same value",
				     own_ms, cluster_self(f->cluster)->name, row->failover_ms,
				     member->node.name);
		return;
	}
}
