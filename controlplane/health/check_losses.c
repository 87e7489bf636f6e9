/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports the items that the cluster has lost, until the operator accepts the loss. */
#include <inttypes.h>
#include <stdio.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/health/findings.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/util/utc_text.h"

/* Appends the losses in 'health' to the 'count' entries of 'losses', except those of nodes that are listed already. Returns the
 * new count.
 */
static uint32_t add_losses(struct node_loss *losses, uint32_t count,
			   const struct node_health *health)
{
	for (uint32_t i = 0; i < health->loss_count; i++) {
		uint32_t at = 0;

		while (at < count && losses[at].id != health->losses[i].id)
			at++;
		if (at == count && count < NODE_LOSS_MAX)
			losses[count++] = health->losses[i];
	}
	return count;
}

static void check_stops(struct findings *f, uint64_t accepted_ms)
{
	struct node_loss losses[NODE_LOSS_MAX];
	uint32_t count = 0;
	char name[NODE_NAME_SIZE];

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		if (member && member->node.health.lost.accepted_ms == accepted_ms)
			count = add_losses(losses, count, &member->node.health);
	}
	for (uint32_t i = 0; i < count; i++)
		cluster_check_found(
			f, "items_lost",
			"%s lost %" PRIu64 " items when it was stopped, because no other node took "
			"them over: load them again. The log of the stopped node has the reason. "
			"Before you stop another node, see that one runs that can take its items, "
			"with enough memory and within cluster.handover_ms. Then run godwitctl "
			"cluster accept-loss",
			membership_name(cluster_members(f->cluster), losses[i].id, name),
			losses[i].items);
}

/* Reports the partitions that have lost items. This is a notice and not a problem, because only the operator can clear it, and
 * a script that waits for the check to pass after a crash would otherwise wait for ever.
 */
static void check_partitions(struct findings *f, const struct partition_loss *loss)
{
	char list[PARTITION_LOSS_TEXT_SIZE], name[NODE_NAME_SIZE], time[UTC_TEXT_SIZE];
	char since[UTC_TEXT_SIZE + 16] = "", file[UTC_TEXT_SIZE + 64] = "";
	/* The report has one set of causes for all its partitions, and only these two mean a certain loss. */
	bool is_certain = !(loss->causes & ~(uint32_t)(LOSS_EMPTY | LOSS_OTHER_CLUSTER));
	const char *empty =
		loss->causes == LOSS_EMPTY ? " Taken empty." : " Some were taken empty.";

	if (loss->last_ms >= loss->first_ms + 10000)
		snprintf(since, sizeof(since), " and since %s",
			 utc_text(time, loss->first_ms, UTC_SECONDS));
	if (loss->causes & LOSS_OLDER_FILE)
		snprintf(file, sizeof(file),
			 " Taken from a snapshot that may lack writes after %s.",
			 utc_text(time, loss->saved_ms, UTC_SECONDS));
	cluster_check_notice(
		f, "items_lost",
		"%u partitions (%s) %s items, on %s at %s%s.%s%s%s%s%s%s Load the items again if "
		"you "
		"need them, then run godwitctl cluster accept-loss",
		partition_set_count(&loss->partitions), partition_loss_format(loss, list),
		is_certain ? "lost their" : "may have lost",
		membership_name(cluster_members(f->cluster), loss->node, name),
		utc_text(time, loss->last_ms, UTC_SECONDS), since,
		loss->causes & LOSS_EMPTY ? empty : "", file,
		loss->causes & LOSS_OLD_COPY ? " Taken from a copy that was left out earlier." : "",
		loss->causes & LOSS_OTHER_CLUSTER
			? " A snapshot was of another cluster or a single node. Its node keeps it, "
			  "and names it in its log: to add its items, run godwitctl snapshot "
			  "export FILE | godwitctl import --keep."
			: "",
		loss->causes & LOSS_FORGOTTEN_VOTE ? " Most voters had lost their votes, so a "
						     "later owner may have had newer items."
						   : "",
		loss->causes & LOSS_UNFINISHED_MOVE ? " A node ended during a move." : "");
}

void cluster_check_losses(struct findings *f)
{
	struct partition_loss loss;

	recovery_find_loss(f->cluster, &loss);
	check_stops(f, loss.accepted_ms);
	if (loss.last_ms != 0)
		check_partitions(f, &loss);
}
