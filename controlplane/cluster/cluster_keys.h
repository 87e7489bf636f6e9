/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads cluster.key_file again while the node runs. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_KEYS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_KEYS_H

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/cluster/cluster.h"

/* Reads the key file again, on the operator's order. */
int cluster_reload_keys(struct cluster *cluster, char *error);

/* The same without an order. A member refuses a file that has none of its present keys, because that would cut it off. */
int cluster_follow_key_file(struct cluster *cluster, char *error);

/* From now on the workers seal and open with keys that are derived from these. */
void cluster_use_keys(struct cluster *cluster, const struct bus_keys *keys);

#endif
