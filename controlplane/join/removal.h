/* SPDX-License-Identifier: BSD-3-Clause */
/* Removes a dead member on the operator's order. */
#ifndef CONTROLPLANE_JOIN_REMOVAL_H
#define CONTROLPLANE_JOIN_REMOVAL_H

#include "controlplane/cluster/contract.h"

/* Forgets the member named 'name', which is dead or has left. */
int cluster_remove(struct cluster *cluster, const char *name, char *error);

/* The same for a dead member that is off for good, be there a majority or not: its partitions are taken, empty, as soon as the
 * members that are left make a majority. When it is not off there are two clusters from then on.
 */
int cluster_give_up(struct cluster *cluster, const char *name, char *error);

#endif
