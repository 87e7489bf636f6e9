/* SPDX-License-Identifier: BSD-3-Clause */
/* Reloads the cluster's keys, and gives them to the bus and to the workers in the same turn. */
#include <errno.h>
#include <string.h>

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_config.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/util/secret_file.h"

void cluster_use_keys(struct cluster *cluster, const struct bus_keys *keys)
{
	cluster->config.keys = *keys;
	cluster->are_routes_old = true;
	cluster_settle(cluster);
}

static bool share_a_key(const struct bus_keys *a, const struct bus_keys *b)
{
	for (uint32_t i = 0; i < a->count; i++) {
		for (uint32_t k = 0; k < b->count; k++) {
			if (memcmp(&a->items[i], &b->items[k], sizeof(a->items[i])) == 0)
				return true;
		}
	}
	return false;
}

static int take_key_file(struct cluster *cluster, bool takes_any, char *error)
{
	struct bus_keys keys;
	bool is_open_to_all;
	int result;

	if (!cluster->config.has_bus)
		return refuse(error, -ENOTSUP, CLUSTER_TEXT_NO_BUS);
	if (cluster->config.key_file[0] == '\0')
		return refuse(error, -ENOTSUP,
			      "this node's bus runs without a key (cluster.insecure_bus): there is "
			      "nothing to reload");
	result = cluster_config_read_keys(&keys, cluster->config.key_file, SECRET_FILE_RUNNING_MS,
					  &is_open_to_all, error, CLUSTER_ERROR_SIZE);
	if (result != 0)
		return result;
	if (!takes_any && !share_a_key(&keys, &cluster->config.keys))
		return refuse(error, -EINVAL,
			      "cluster.key_file has none of this member's present keys, and would "
			      "cut it off: put the present key back before a restart or reload. To "
			      "use the file anyway, run godwitctl cluster reload-keys");
	cluster_use_keys(cluster, &keys);
	cluster->options.host.set_keys(cluster->options.host.context, &keys);
	log_info(cluster->options.log, "cluster", "reloaded the keys", "keys=%u", keys.count);
	return 0;
}

int cluster_reload_keys(struct cluster *cluster, char *error)
{
	return take_key_file(cluster, true, error);
}

int cluster_follow_key_file(struct cluster *cluster, char *error)
{
	return take_key_file(cluster, cluster_phase(cluster) < CLUSTER_MEMBER, error);
}
