/* SPDX-License-Identifier: BSD-3-Clause */
/* Builds the workers' routes. Any module may mark the routes as outdated, and they are then rebuilt once, when the turn ends. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/cluster/route_publish.h"
#include "controlplane/table/cluster_table.h"
#include "dataplane/core/route_table.h"

void cluster_run(struct cluster *cluster, const struct gossip_event *event)
{
	cluster_step(cluster, event);
	if (event->kind != GOSSIP_UPDATE_SELF)
		cluster->upper.run_table(cluster);
	cluster_settle(cluster);
}

void cluster_settle(struct cluster *cluster)
{
	cluster_clock_publish(cluster);
	if (cluster->are_routes_old)
		cluster_publish(cluster);
	else
		cluster_renew_lease(cluster);
	cluster_wake(cluster);
}

void cluster_publish(struct cluster *cluster)
{
	struct partition_set served = cluster->held;
	const struct route_view view = { .owners = cluster_owners(cluster),
					 .membership = cluster_members(cluster),
					 .held = &served,
					 .cluster_id = gossip_cluster_id(cluster->gossip),
					 .is_serving = cluster_is_serving(cluster),
					 .turns_away = cluster->intent.turns_away,
					 .is_long_fenced = cluster_sends_clients_away(cluster),
					 .replica_count = cluster_backups_wanted(cluster),
					 .lost = &cluster->lost,
					 .is_cut_off = cluster_is_cut_off(cluster),
					 .keys = &cluster->config.keys };
	struct route_table *table;

	for (uint32_t p = partition_set_next(&served, 0); p < view.owners->partition_count;
	     p = partition_set_next(&served, p + 1)) {
		if (!cluster_may_serve(cluster, p))
			partition_set_remove(&served, p);
	}
	cluster_collect_lost(cluster, &cluster->lost);
	cluster->is_cut_off = view.is_cut_off;
	cluster->published_replica_count = view.replica_count;
	table = route_publish_make(&view);
	cluster->are_routes_old =
		!table || !cluster->options.host.set_routes(cluster->options.host.context, table);
	if (cluster->are_routes_old)
		return;
	cluster_renew_lease(cluster);
	cluster_note_news(cluster);
}

int cluster_publish_nothing(struct cluster *cluster)
{
	struct cluster_table *owners = cluster_table_create(cluster->config.partition_count);
	struct partition_set none = { { 0 } };
	struct route_view view = { .owners = owners,
				   .membership = cluster_members(cluster),
				   .held = &none,
				   .cluster_id = gossip_cluster_id(cluster->gossip),
				   .keys = &cluster->config.keys };
	struct route_table *table;

	if (!owners)
		return -ENOMEM;
	table = route_publish_make(&view);
	free(owners);
	if (!table || !cluster->options.host.set_routes(cluster->options.host.context, table))
		return -ENOMEM;
	return 0;
}

void cluster_tick_lost(struct cluster *cluster)
{
	struct partition_set lost;

	cluster_collect_lost(cluster, &lost);
	cluster->are_routes_old |=
		memcmp(&lost, &cluster->lost, sizeof(lost)) != 0 ||
		cluster_is_cut_off(cluster) != cluster->is_cut_off ||
		cluster_backups_wanted(cluster) != cluster->published_replica_count;
}
