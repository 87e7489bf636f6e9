/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates and updates this node's gossip record. An update copies the record, changes some fields, and gives the copy to gossip. */
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_config.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_state.h"

int cluster_start_gossip(struct cluster *cluster, struct gossip_guard guard)
{
	struct cluster_config *config = &cluster->config;
	const struct gossip_options options = {
		.guard = guard,
		.membership = { .node_count_max = config->has_bus ? NODE_COUNT_MAX : 1,
				.probe_interval_ms = config->probe_ms,
				.probe_timeout_ms = config->probe_ms * 2 / 5,
				.seed = world_random_u64(cluster->options.world) },
		.partition_count_max = config->partition_count,
	};

	cluster_read_listed_members(cluster);
	config->self.generation =
		cluster_generation_after_snapshot(cluster_last_state(cluster), &config->self);
	if (config->has_snapshots)
		config->self.health.troubles |= NODE_TROUBLE_RESTORING;
	if (cluster_config_files_partitions(config))
		config->self.health.troubles |= NODE_TROUBLE_OFFERS;
	if (config->has_snapshots && (!config->snapshot || config->snapshot->is_outdated))
		config->self.health.troubles |= NODE_TROUBLE_CRASHED;
	config->self.clock = NODE_CLOCK_UNSET;
	return gossip_create(&cluster->gossip, &options, &config->self, cluster_now(cluster));
}

void cluster_announce(struct cluster *cluster, const struct partition_set *importing,
		      const struct partition_set *migrating)
{
	struct node self = *gossip_self(cluster->gossip);

	self.importing_partitions = *importing;
	self.migrating_partitions = *migrating;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_announce_backups(struct cluster *cluster, const struct partition_set *syncing)
{
	struct node self = *gossip_self(cluster->gossip);

	self.syncing_partitions = *syncing;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_announce_balance(struct cluster *cluster, const struct node_balance *balance)
{
	struct node self;

	if (node_balance_equals(&gossip_self(cluster->gossip)->balance, balance))
		return;
	self = *gossip_self(cluster->gossip);
	self.balance = *balance;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_announce_endpoints(struct cluster *cluster, const struct client_endpoint *endpoints)
{
	struct node self = *gossip_self(cluster->gossip);

	memcpy(self.endpoints, endpoints, sizeof(self.endpoints));
	cluster_outdate_routes(cluster);
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_announce_login(struct cluster *cluster, const struct client_endpoint *login)
{
	struct node self = *gossip_self(cluster->gossip);

	if (client_endpoint_equals(&self.login, login))
		return;
	self.login = *login;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_set_load(struct cluster *cluster, const struct node_load *load)
{
	struct node self = *gossip_self(cluster->gossip);

	self.load = *load;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_set_stalled(struct cluster *cluster, bool is_stalled)
{
	cluster->is_stalled = is_stalled;
	cluster_run(cluster,
		    &(struct gossip_event){ .kind = GOSSIP_STALLED, .is_stalled = is_stalled });
}

void cluster_tell_loss(struct cluster *cluster, uint64_t items)
{
	struct node self = *gossip_self(cluster->gossip);

	self.items_lost = items;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}
