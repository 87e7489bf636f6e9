/* SPDX-License-Identifier: BSD-3-Clause */
/* Gathers facts from the workers and the cluster, and judges them. */
#include "controlplane/admin/node_probes.h"

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/margin.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"

#define TEXT_STALLED "a worker is stalled: see godwitctl status"

const char *probe_why_not_live(const struct probe_facts *facts)
{
	return facts->stalled_ms >= NODE_PROBES_STALLED_MS ? TEXT_STALLED : NULL;
}

static const char *why_not_serving(const struct probe_facts *facts)
{
	if (facts->is_leaving)
		return "this node is stopping or leaving";
	if (!facts->is_serving)
		return "this node does not serve: godwitctl cluster check says why";
	return facts->stalled_ms > 0 ? TEXT_STALLED : NULL;
}

const char *probe_why_not_healthy(const struct probe_facts *facts)
{
	const char *reason = why_not_serving(facts);

	if (!reason && facts->lacks_most_partitions)
		return "most partitions are not served: godwitctl cluster check says why";
	return reason;
}

/* A supervisor stops the next node when this one is ready, so no wait here has a time limit.
 *
 * Once a node has been ready, only its own state counts. Otherwise one missing member would make
 * all others unready, and leave the clients without any node.
 */
const char *probe_why_not_ready(const struct probe_facts *facts)
{
	const char *reason =
		facts->was_ready ? why_not_serving(facts) : probe_why_not_healthy(facts);

	if (reason || facts->was_ready)
		return reason;
	if (facts->lacks_share)
		return "this node does not have its share yet: see godwitctl migrations";
	/* After a start of all nodes, the clients need one that is ready. The later ones still hold an update up. */
	if (facts->is_first_without_room && !facts->lacks_voters)
		return NULL;
	if (facts->lacking_copies > 0)
		return "some partitions still lack a copy: see godwitctl cluster check";
	if (facts->lacks_voters)
		return "the cluster is still choosing its voters: see godwitctl cluster status";
	if (facts->lacks_room_for_stop)
		return "the next stop of a node would lose items: see godwitctl cluster check";
	if (facts->lacks_save)
		return "this node has not saved its partitions yet: see godwitctl snapshot status";
	return NULL;
}

/* ---- facts ---- */

static bool lacks_room_for_copies(const struct cluster *cluster)
{
	return placement_find_lack_for(cluster, cluster_backups_wanted(cluster)).node != NULL;
}

static bool lacks_room_for_stop(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_living_at(members, i);

		if (member && member->node.health.full_taker != 0 &&
		    !member->node.health.settings.is_cache)
			return membership_self(members)->weight > 0;
	}
	return false;
}

/* The next node may come back with an empty disk, and its file may be the only one with these partitions. */
static bool lacks_save(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->has_bus &&
	       recovery_count_unsaved(cluster, cluster_self(cluster)) > 0;
}

/* A node of weight 0 keeps no copies, so it need not wait for them. */
static uint32_t count_backups_due(const struct cluster *cluster)
{
	uint32_t takers = cluster_count_takers(cluster, 0, 0);
	uint32_t wanted = cluster_backups_wanted(cluster);

	if (takers == 0 || cluster_self(cluster)->weight == 0)
		return 0;
	return wanted < takers ? wanted : takers - 1;
}

static void look_at_partitions(const struct cluster *cluster, struct probe_facts *facts)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct cluster_table *owners = cluster_owners(cluster);
	uint32_t due = count_backups_due(cluster), unserved = 0;
	const struct node *backups[BACKUP_COUNT_MAX];

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		if (cluster_service_answers(cluster_service_of(cluster, p))) {
			uint32_t count = cluster_find_backups(cluster, p, backups);

			facts->lacking_copies += count < due ? due - count : 0;
		} else {
			facts->lacks_share |=
				cluster_table_owner(owners, p) == gossip_self(gossip)->id;
			unserved++;
		}
	}
	facts->lacks_most_partitions = 2 * unserved > owners->partition_count;
}

static struct probe_facts gather(struct node_probes *probes)
{
	struct probe_facts facts = {
		.stalled_ms = node_watch_stalled_ms(probes->watch),
		.is_leaving = cluster_is_leaving(probes->cluster),
		.is_serving = cluster_is_serving(probes->cluster) &&
			      !cluster_sends_clients_away(probes->cluster),
		.lacks_share =
			probes->rebalancer && !rebalance_driver_has_had_share(probes->rebalancer),
		.was_ready = probes->was_ready,
	};

	if (facts.is_serving)
		look_at_partitions(probes->cluster, &facts);
	if (facts.is_serving && !facts.was_ready) {
		facts.lacks_voters = !cluster_are_voters_chosen(probes->cluster);
		facts.lacks_room_for_stop = lacks_room_for_stop(probes->cluster);
		facts.lacks_save = lacks_save(probes->cluster);
		facts.is_first_without_room =
			!cluster_has_elder(probes->cluster, &probes->elder) &&
			(facts.lacks_room_for_stop ||
			 (facts.lacking_copies > 0 && lacks_room_for_copies(probes->cluster)));
	}
	probes->was_ready |= !probe_why_not_ready(&facts);
	return facts;
}

void node_probes_look(struct node_probes *probes)
{
	if (!probes->was_ready)
		gather(probes);
}

/* ---- routes ---- */

static void answer(void *context, const char *(*why_not)(const struct probe_facts *facts),
		   const char *field, struct admin_reply *reply)
{
	const struct probe_facts facts = gather(context);
	const char *reason = why_not(&facts);

	reply->is_routine = true;
	if (reason)
		admin_reply_error(reply, 503, "%s", reason);
	else
		reply->json = json_pack("{sb}", field, true);
}

static void handle_live(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	(void)request;
	answer(context, probe_why_not_live, "live", reply);
}

static void handle_health(void *context, const struct admin_request *request,
			  struct admin_reply *reply)
{
	(void)request;
	answer(context, probe_why_not_healthy, "serving", reply);
}

static void handle_ready(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	(void)request;
	answer(context, probe_why_not_ready, "ready", reply);
}

const struct admin_route node_probe_routes[] = {
	{ ADMIN_GET, "/v1/live", handle_live },
	{ ADMIN_GET, "/v1/health", handle_health },
	{ ADMIN_GET, "/v1/ready", handle_ready },
	{ ADMIN_GET, NULL, NULL },
};
