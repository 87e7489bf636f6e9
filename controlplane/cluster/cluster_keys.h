/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads cluster.key_file again while the node runs. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_KEYS_H
#define CONTROLPLANE_CLUSTER_CLUSTER_KEYS_H

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/cluster/cluster.h"

/* Reads the key file again on the operator's order, and uses its keys even if none of them is in use now. */
int cluster_reload_keys(struct cluster *cluster, char *error);

/* Reads the key file again without an explicit order. A member refuses a file that has none of its present keys, because those
 * keys would cut it off from the other members.
 */
int cluster_follow_key_file(struct cluster *cluster, char *error);

/* Publishes new routes, with which the workers encrypt and decrypt by keys derived from 'keys'. The keys of the bus do not change. */
void cluster_use_keys(struct cluster *cluster, const struct bus_keys *keys);

#endif
