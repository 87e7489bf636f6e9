/* SPDX-License-Identifier: BSD-3-Clause */
/* Removes a dead member on the operator's order. */
#ifndef CONTROLPLANE_JOIN_REMOVAL_H
#define CONTROLPLANE_JOIN_REMOVAL_H

#include "controlplane/cluster/contract.h"

/* Removes the member named 'name', which must be dead or have left. It refuses if the member owns
 * partitions, or may have the last copy of one. Returns 0, or a negative errno with a message in
 * 'error'.
 */
int cluster_remove(struct cluster *cluster, const char *name, char *error);

/* Removes a member that the operator declares to be off for good, even if it owns partitions or no
 * majority is left. Its partitions are taken over as soon as the remaining voters can decide. Those
 * without a backup or a snapshot begin empty.
 *
 * If the member in fact still runs, there may be two clusters from then on.
 */
int cluster_give_up(struct cluster *cluster, const char *name, char *error);

#endif
