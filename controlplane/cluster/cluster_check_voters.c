/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at whether the cluster can change its table. */
#include "controlplane/cluster/cluster_check_parts.h"
#include "controlplane/cluster/cluster_state.h"

static void check_disks(struct findings *f)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && member->node.health.troubles & NODE_TROUBLE_VOTES_UNSAVED)
			cluster_check_found(
				f, "votes_unsaved",
				"%s cannot save its votes: repair the disk of its "
				"storage.snapshot, and start it again if this message stays. Its "
				"log has the reason",
				member->node.name);
	}
}

static void check_switch(struct findings *f)
{
	const char *reason;
	const struct member *member = legacy_find_obstacle(f->cluster, &reason);

	if (member)
		cluster_check_found(f, "switching",
				    "no partition can change its owner until the upgrade from "
				    "release 0.2.0 is finished, and %s %s",
				    member->node.name, reason);
	else
		cluster_check_found(
			f, "switching",
			"the cluster finishes its upgrade from release 0.2.0: wait a few seconds");
}

void cluster_check_voters(struct findings *f)
{
	const struct cluster_table *table = cluster_table_of(f->cluster);
	char names[CLUSTER_VOTERS_TEXT_SIZE];

	check_disks(f);
	if (!table && f->cluster->table.node)
		check_switch(f);
	else if (table && !cluster_sees_majority(f->cluster) &&
		 cluster_name_absent_voters(f->cluster, names) > 0)
		cluster_check_found(
			f, "voters_away",
			"these voters do not answer: %s. Start them again; for each that is off "
			"for good, run godwitctl cluster remove NAME --is-off at this node",
			names);
	else if (table && table->is_settling)
		cluster_check_found(
			f, "new_era",
			"most voters have lost their memory, so no node serves until all earlier "
			"leases are over: wait twice cluster.fence_ms and a second");
	else if (cluster_has_lease(f->cluster) && !cluster_are_voters_chosen(f->cluster))
		cluster_check_found(f, "voters_changing",
				    "the cluster is admitting a node, or choosing its voters: wait "
				    "a few seconds before you stop a node");
}

void cluster_advise_voters(struct findings *f)
{
	const char *reason;
	const struct member *member = legacy_find_obstacle(f->cluster, &reason);

	/* Scripts that upgrade node by node wait for "all is well", so a member that runs the earlier release gets no advice. */
	if (member && member_state(member) >= MEMBER_DEAD && !f->cluster->table.node &&
	    cluster_phase(f->cluster) >= CLUSTER_MEMBER)
		cluster_check_notice(
			f, "old_votes",
			"dead members keep their votes as in release 0.2.0, because %s %s",
			member->node.name, reason);
}
