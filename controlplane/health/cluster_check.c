/* SPDX-License-Identifier: BSD-3-Clause */
/* The list of looks, each for one kind of trouble. */
#include "controlplane/health/cluster_check.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/health/finding_weights.h"
#include "controlplane/health/findings.h"
#include "controlplane/join/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/table/cluster_table.h"

static void check_phase(struct findings *f)
{
	enum cluster_phase phase = cluster_phase(f->cluster);
	bool has_met_cluster = cluster_is_name_refused(f->cluster);

	if (phase == CLUSTER_WAITING && cluster_config_of(f->cluster)->is_joining)
		cluster_check_found(
			f, "no_cluster",
			"this node has not joined a cluster yet: cluster.join leads to no other "
			"node so far. Check that its names resolve (the log has the reason), or "
			"run godwitctl cluster join ADDRESS:PORT with the address of a member");
	else if (phase == CLUSTER_WAITING)
		cluster_check_found(
			f, "no_cluster",
			"this node is in no cluster: run godwitctl cluster create, or godwitctl "
			"cluster join ADDRESS:PORT with the address of a member");
	else if (phase == CLUSTER_JOINING && cluster_remembers(f->cluster) && !has_met_cluster)
		cluster_check_found(
			f, "joining",
			"this node has not joined yet: %s. If no member runs, godwitctl "
			"cluster create continues the cluster of its files",
			cluster_join_reason(f->cluster)[0] ? cluster_join_reason(f->cluster)
							   : "it is looking for its cluster");
	else if (phase == CLUSTER_JOINING)
		cluster_check_found(
			f, "joining", "this node has not joined yet: %s%s",
			cluster_join_reason(f->cluster)[0]
				? cluster_join_reason(f->cluster)
				: "it is looking for an existing cluster; wait a few seconds",
			cluster_config_of(f->cluster)->may_found || has_met_cluster
				? ""
				: ". If there is no cluster yet, start one node with "
				  "cluster.bootstrap: on, or all with cluster.expect");
}

/* The name of a dead voter, for an order that can be given as it stands. */
static const char *dead_name(const struct findings *f)
{
	const struct membership *membership = cluster_members(f->cluster);

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member_is_unreached(member) &&
		    (!cluster_uses_table(f->cluster) ||
		     raft_voters_find(&cluster_raft(f->cluster)->saved.base.voters,
				      member->node.id) < RAFT_VOTER_COUNT_MAX))
			return member->node.name;
	}
	return NULL;
}

static void check_fence(struct findings *f)
{
	const char *dead = dead_name(f);

	if (cluster_phase(f->cluster) < CLUSTER_MEMBER)
		return;
	if (cluster_uses_table(f->cluster) && cluster_lacks_data_network(f->cluster)) {
		cluster_check_found(f, "fenced",
				    "this cache serves no partition, because most members do not "
				    "reach it on the data network: repair that network");
		return;
	}
	if (!cluster_sees_majority(f->cluster) && !cluster_awaits_first_table(f->cluster))
		cluster_check_found(f, "no_majority",
				    "this node cannot reach a majority of the voters: repair the "
				    "network, or start dead members again%s%s%s",
				    dead ? "; if one is off for good, run godwitctl cluster remove "
					 : "",
				    dead ? dead : "", dead ? " --is-off" : "");
	if (!cluster_is_serving(f->cluster))
		cluster_check_found(
			f, "fenced",
			"this node does not serve its partitions at present: it serves them again "
			"when it reaches a majority of the voters");
	if (cluster_fence_waits_for(f->cluster) > 0)
		cluster_check_found(f, "fence_waits",
				    "this node waits for the state of %u more members before it "
				    "serves its partitions: start dead members again%s%s%s",
				    cluster_fence_waits_for(f->cluster),
				    dead ? "; if one is off for good, run godwitctl cluster remove "
					 : "",
				    dead ? dead : "", dead ? " --is-off" : "");
}

/* Returns a member that counts as dead, but may still have a backup of a partition of 'owner'. Returns NULL if there is none. */
static const struct member *find_dead_backup(const struct findings *f, uint64_t owner)
{
	for (uint32_t p = 0; p < cluster_owners(f->cluster)->partition_count; p++) {
		const struct partition_entry *entry = cluster_entry(f->cluster, p);

		for (uint32_t i = 0; entry->owner.id == owner && i < BACKUP_COUNT_MAX; i++) {
			const struct member *member =
				membership_find(cluster_members(f->cluster), entry->backups[i].id);

			if (member_is_unreached(member) &&
			    member->node.generation == entry->backups[i].generation &&
			    !member_has_ended(f->cluster, member))
				return member;
		}
	}
	return NULL;
}

static void check_dead(struct findings *f, const struct member *member)
{
	const struct node *node = &member->node;
	uint32_t owned =
		cluster_table_count_owned(cluster_owners(f->cluster), node->id);
	uint32_t uncopied = cluster_count_uncopied(f->cluster, node->id);
	const struct member *backup = find_dead_backup(f, node->id);

	if (owned == 0 && cluster_may_be_in_step(f->cluster, member))
		cluster_check_found(f, "member_dead",
				    "%s is dead and owns no partitions: start it again, as it may "
				    "have the last copy of one; or, if it is off for good, run "
				    "godwitctl cluster remove %s --is-off",
				    node->name, node->name);
	else if (owned == 0)
		cluster_check_found(f, "member_dead",
				    "%s is dead and owns no partitions: start it again, or run "
				    "godwitctl cluster remove %s%s",
				    node->name, node->name,
				    cluster_majority_misses(f->cluster, member)
					    ? ""
					    : " --is-off if it is off for good");
	else if (uncopied == 0)
		cluster_check_found(f, "member_dead",
				    "%s is dead, and its replicas take over its %u partitions when "
				    "a majority of the voters agrees: start it again",
				    node->name, owned);
	else if (backup)
		cluster_check_found(f, "member_dead",
				    "%s is dead, and this node reaches no copy of %u of its "
				    "partitions. %s has replicas, but does not answer either: "
				    "repair the network, or start them again. If %s is off for "
				    "good, run godwitctl cluster remove %s --is-off",
				    node->name, uncopied, backup->node.name, node->name,
				    node->name);
	else if (cluster_saves_replicas(f->cluster))
		cluster_check_found(f, "member_dead",
				    "%s is dead, and no running node has %u of its partitions: start "
				    "it again. If it is off for good, run godwitctl cluster remove "
				    "%s --is-off, which restores them from the saved replicas",
				    node->name, uncopied, node->name);
	else if (cluster_config_of(f->cluster)->has_snapshots ||
		 cluster_awaits_first_table(f->cluster) || node->health.troubles & NODE_TROUBLE_OFFERS)
		cluster_check_found(f, "member_dead",
				    "%s is dead and has the only copy of %u partitions: start it "
				    "again with its "
				    "snapshot, on any machine. If it is off for good and that file "
				    "is lost, run "
				    "godwitctl cluster remove %s --is-off",
				    node->name, uncopied, node->name);
	else
		cluster_check_found(
			f, "member_dead",
			"%s is dead and has the only copy of %u partitions: start it again, or "
			"start an empty node with node.name %s in its place; or, if it is off for "
			"good, run godwitctl cluster remove %s --is-off",
			node->name, uncopied, node->name, node->name);
}

static void check_members(struct findings *f)
{
	const struct membership *membership = cluster_members(f->cluster);

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (!member_is_counted(member))
			continue;
		if (member_is_unreached(member))
			check_dead(f, member);
		else if (member_is_end_proven(f->cluster, member))
			cluster_check_found(
				f, "member_suspect",
				"the process of %s has ended: start it again before you "
				"stop another node",
				member->node.name);
		else if (member_reported_state(f->cluster, member) == MEMBER_SUSPECT)
			cluster_check_found(f, "member_suspect",
					    "%s does not answer: wait a few seconds until it "
					    "answers again or is declared dead",
					    member->node.name);
	}
	if (membership_live_count(membership) > 1 && membership_health(membership) > 0)
		cluster_check_found(f, "unwell",
				    "this node misses answers of other members (local health %u, 0 "
				    "is good): check whether its CPU or its network is overloaded",
				    membership_health(membership));
}

/* A node that stops does not wait for a taker, and its leaving cannot be cancelled. */
static void check_leaving(struct findings *f)
{
	const struct membership *membership = cluster_members(f->cluster);
	const struct node *leaving = resize_find_leaving(membership);

	if (leaving && !leaving->is_returning && cluster_count_takers(f->cluster, 0, 0) == 0)
		cluster_check_found(
			f, "nobody_takes",
			"%s is leaving, but no living member can take its partitions: add a node "
			"with a cluster.weight above 0, or run godwitctl cluster leave --cancel at "
			"the admin address of a node that is leaving",
			leaving->name);
}

/* Own partitions that a dead or unreached member may bring. */
static void check_awaited(struct findings *f)
{
	const struct cluster_table *owners = cluster_owners(f->cluster);

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		const struct member *holder = recovery_lacks_items(f->cluster, p)
						       ? recovery_find_possible_holder(f->cluster, p)
						       : NULL;
		const struct member *untold = recovery_find_awaited_offer(f->cluster, p);

		if (untold)
			cluster_check_found(
				f, "awaited",
				"%s may have the data of partition %u, but this node does not "
				"reach its cluster.listen: repair the network, or run godwitctl "
				"partition claim %u --accept-data-loss",
				untold->node.name, p, p);
		else if (holder)
			cluster_check_found(f, "awaited",
					    "this node owns partition %u, but the dead member %s "
					    "may have its data: start that member again, remove it "
					    "with --is-off, or run "
					    "godwitctl partition claim %u --accept-data-loss",
					    p, holder->node.name, p);
	}
}

/* Only the owner knows which partitions wait, and for whom. A node also calls itself restoring
 * until its first lease, even if it owns nothing.
 */
static void check_restoring(struct findings *f)
{
	const struct membership *membership = cluster_members(f->cluster);
	bool is_file_away = false;

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		is_file_away |= member_is_absent(member) && member_may_serve_again(member) &&
				member->node.health.troubles & NODE_TROUBLE_OFFERS;
	}
	for (uint32_t i = 1; is_file_away && i < membership_index_end(membership); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && member->node.health.troubles & NODE_TROUBLE_RESTORING &&
		    cluster_table_count_owned(cluster_owners(f->cluster), member->node.id) > 0)
			cluster_check_found(f, "awaited",
					    "%s does not serve all its partitions yet, and may be "
					    "waiting for the snapshot of a member that is away: "
					    "start that member again, or remove it. godwitctl "
					    "cluster check at %s names it",
					    member->node.name, member->node.name);
	}
}

static void tell_ownerless(struct findings *f, const struct node *node, uint32_t owned)
{
	if (node->is_returning)
		cluster_check_found(
			f, "ownerless",
			"%s was stopped while it owned %u partitions that nobody else has: "
			"start it again; or, if it will not come back, run godwitctl "
			"partition claim --of %s --accept-data-loss",
			node->name, owned, node->name);
	else
		cluster_check_found(f, "ownerless",
				    "%s left or was removed, but still owns %u partitions that "
				    "nobody else has: wait half a "
				    "minute, then run godwitctl partition claim --of %s "
				    "--accept-data-loss",
				    node->name, owned, node->name);
}

/* Whoever owned them left, or was removed, and no backup has them. Without a majority nobody may. */
static void check_ownerless(struct findings *f)
{
	const struct membership *membership = cluster_members(f->cluster);

	for (uint32_t i = 1;
	     i < membership_index_end(membership) && cluster_sees_majority(f->cluster); i++) {
		const struct member *member = membership_at(membership, i);
		uint32_t owned = member ? cluster_count_uncopied(f->cluster, member->node.id) : 0;

		if (owned > 0 && member_is_gone(member) && member->node.name[0])
			tell_ownerless(f, &member->node, owned);
	}
}

/* The table is newer than what this node has heard by gossip, as after a restore from older snapshots. */
static void check_unknown_owners(struct findings *f)
{
	const struct cluster_table *table = cluster_table_of(f->cluster);
	char name[NODE_NAME_SIZE];

	for (uint32_t row = 0; table && row < table->member_end; row++) {
		uint64_t id = table->members[row].instance.id;
		uint32_t owned;

		if (table->members[row].standing != TABLE_EXPIRED ||
		    membership_find(cluster_members(f->cluster), id))
			continue;
		owned = cluster_count_uncopied(f->cluster, id);
		if (owned > 0)
			cluster_check_found(f, "ownerless",
					    "a member whose name this node does not know owns %u "
					    "partitions: start it again, or run "
					    "godwitctl partition claim --of %s --accept-data-loss",
					    owned,
					    membership_name(cluster_members(f->cluster), id, name));
	}
}

static void check_partitions(struct findings *f)
{
	const struct cluster_table *owners = cluster_owners(f->cluster);
	uint32_t unserved = 0, first = 0;

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (cluster_service_answers(cluster_service_of(f->cluster, p)))
			continue;
		if (unserved++ == 0)
			first = p;
	}
	if (unserved == 1)
		cluster_check_found(f, "unserved",
				    "no node serves partition %u: run godwitctl partitions to see "
				    "its owner, and check that node",
				    first);
	else if (unserved > 1)
		cluster_check_found(f, "unserved",
				    "no node serves %u partitions, the first is %u: run godwitctl "
				    "partitions to see their owners, and check those nodes",
				    unserved, first);
	if (gossip_map(cluster_gossip(f->cluster))->conflicts > 0)
		cluster_check_found(
			f, "map_conflicts",
			"partitions were claimed on both sides of a network split (%llu "
			"conflicts), and the writes of one side are lost: claim on one side only. "
			"This message stays until this node is restarted",
			(unsigned long long)gossip_map(cluster_gossip(f->cluster))->conflicts);
}

static void check_strangers(struct findings *f)
{
	const struct cluster_applicant *refused = cluster_refused(f->cluster);
	const struct member *old = membership_find_too_old(cluster_members(f->cluster));
	const struct gossip_counters *counters = gossip_counters(cluster_gossip(f->cluster));

	if (cluster_stranger(f->cluster)[0])
		cluster_check_found(
			f, "other_cluster",
			"there is a second cluster with the same name, at %s: keep the one that "
			"has your data; stop each node of the other one, and start it again with "
			"cluster.bootstrap: off and cluster.join set to a member of the one you "
			"keep. This message stays for 30 s after that",
			cluster_stranger(f->cluster));
	if (counters->map_count_mismatch > 0)
		cluster_check_found(f, "partition_count",
				    "a member has a different number of partitions: set "
				    "storage.partitions to the same value on every node");
	if (old && !cluster_awaits_first_table(f->cluster))
		cluster_check_found(f, "member_too_old", "%s %s", old->node.name, NODE_TOO_OLD_TEXT);
	if (refused)
		cluster_check_found(f, "join_refused", "%s cannot join this cluster: %s",
				    refused->name, refused->detail);
}

/* Says which findings of `cluster check` follow from others, so that one outage is one problem. */

/* Each kind in a list stands between two blanks. */
#define AFTER_ABSENCE                                                                              \
	" unserved copies_missing voters_changing rebalancing unwell requests_failing "
#define WITHOUT_SERVICE AFTER_ABSENCE "fenced fence_waits member_fenced "

/* The deepest cause comes first. */
static const struct cause {
	const char *kind;
	const char *effects;
} causes[] = {
	{ "no_cluster", WITHOUT_SERVICE "voters_away " },
	{ "joining", WITHOUT_SERVICE "voters_away " },
	{ "switching", WITHOUT_SERVICE },
	{ "no_majority",
	  WITHOUT_SERVICE "voters_away member_dead member_suspect stopped data_unreachable " },
	{ "new_era", WITHOUT_SERVICE },
	{ "ownerless", AFTER_ABSENCE },
	{ "member_dead", AFTER_ABSENCE },
	{ "member_sick", AFTER_ABSENCE "no_share data_unreachable flow_dead " },
	{ "member_suspect", AFTER_ABSENCE },
	{ "stopped", AFTER_ABSENCE },
	{ "fence_waits", " fenced unserved requests_failing " },
	{ "fenced", " unserved requests_failing " },
	{ "member_fenced", " unserved requests_failing " },
	{ "awaited", " unserved requests_failing " },
	{ "data_unreachable", " requests_failing " },
	{ "worker_stalled", " requests_failing " },
};

static void assign_cause(const struct cause *cause, struct cluster_problem *problems,
			 uint32_t count)
{
	bool is_found = false;
	char word[64];

	for (uint32_t i = 0; i < count; i++)
		is_found |= !problems[i].cause && strcmp(problems[i].kind, cause->kind) == 0;
	for (uint32_t i = 0; is_found && i < count; i++) {
		snprintf(word, sizeof(word), " %s ", problems[i].kind);
		if (!problems[i].cause && strstr(cause->effects, word))
			problems[i].cause = cause->kind;
	}
}

/* Sets the 'cause' of each finding that another one explains. No cause has a cause itself. */
static void causes_assign(struct cluster_problem *problems, uint32_t count)
{
	for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++)
		assign_cause(&causes[i], problems, count);
}

uint32_t cluster_check(const struct cluster *cluster, struct cluster_problem *problems)
{
	static void (*const checks[])(struct findings *) = {
		check_phase,
		check_fence,
		cluster_check_voters,
		check_members,
		check_leaving,
		check_awaited,
		check_restoring,
		check_ownerless,
		check_unknown_owners,
		check_partitions,
		check_strangers,
		cluster_check_paths,
		cluster_check_data_network,
		cluster_check_troubles,
		cluster_check_settings,
		cluster_check_shares,
		cluster_check_copies,
		cluster_check_stops,
		cluster_check_snapshots,
		cluster_check_clocks,
		cluster_check_losses,
		cluster_check_outcomes,
	};
	struct findings findings = { cluster, problems, 0 };

	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++)
		checks[i](&findings);
	causes_assign(problems, findings.count);
	finding_weights_assign(cluster, problems, findings.count);
	return findings.count;
}

/* Only the checks that can find work are run. They make a whole plan only while a taker owns nothing
 * and nothing moves, or while the number of copies waits to be raised.
 */
void cluster_check_follow_work(struct cluster *cluster)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	struct findings findings = { cluster, problems, 0 };

	cluster_check_voters(&findings);
	cluster_check_troubles(&findings);
	cluster_check_shares(&findings);
	cluster_check_copies(&findings);
	cluster_check_snapshots(&findings);
	finding_weights_note(cluster, problems, findings.count);
}

uint32_t cluster_advise(const struct cluster *cluster, struct cluster_problem *problems)
{
	struct findings findings = { cluster, problems, 0 };

	cluster_advise_flapping(&findings);
	cluster_advise_balance(&findings);
	cluster_advise_endpoints(&findings);
	cluster_advise_settings(&findings);
	cluster_advise_copies(&findings);
	cluster_advise_failover(&findings);
	cluster_advise_partitions(&findings);
	cluster_advise_workers(&findings);
	cluster_advise_rates(&findings);
	cluster_advise_sealing(&findings);
	cluster_advise_clocks(&findings);
	cluster_check_limits(&findings);
	return findings.count;
}
