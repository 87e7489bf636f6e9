/* SPDX-License-Identifier: BSD-3-Clause */
/* Admission: decides which nodes may open a channel to this one. */
#ifndef CONTROLPLANE_JOIN_CLUSTER_DOOR_H
#define CONTROLPLANE_JOIN_CLUSTER_DOOR_H

#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"

/* Decides whether another node may open a channel to this one. With a refusal it may write an
 * explanation into 'detail', which has BUS_DETAIL_SIZE bytes.
 */
enum bus_refusal cluster_admit(struct cluster *cluster, const struct bus_open *open, char *detail);

/* Describes a node that wanted to join, and was refused. */
struct cluster_applicant {
	uint64_t id;
	char name[NODE_NAME_SIZE];
	/* This text says why the node was refused, and what to do. */
	char detail[BUS_DETAIL_SIZE];
	uint64_t refused_ms;
};

/* A refusal is shown to the operator for this long, which is more than the pause between two
 * attempts to join.
 */
#define CLUSTER_REFUSED_MS 15000u

/* Returns the joining node that was refused last. Returns NULL if that was more than
 * CLUSTER_REFUSED_MS ago, or if the node has joined since.
 */
const struct cluster_applicant *cluster_refused(const struct cluster *cluster);

/* Notes and logs that the node at 'at' belongs to a separately created cluster with the same name
 * and key.
 */
void cluster_met_stranger(struct cluster *cluster, const struct node_address *at);

/* Returns the address that cluster_met_stranger() has noted lately, as text, or "" if there is
 * none.
 */
const char *cluster_stranger(const struct cluster *cluster);

#endif
