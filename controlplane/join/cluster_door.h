/* SPDX-License-Identifier: BSD-3-Clause */
/* Admission: decides which nodes may open a channel to this one. */
#ifndef CONTROLPLANE_JOIN_CLUSTER_DOOR_H
#define CONTROLPLANE_JOIN_CLUSTER_DOOR_H

#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"

/* A node that wanted to join, and was refused. */
struct cluster_applicant {
	uint64_t id;
	char name[NODE_NAME_SIZE];
	char detail[BUS_DETAIL_SIZE]; /* why, and what to do */
	uint64_t refused_ms;
};

/* It is told for so long: more than from one attempt to the next. */
#define CLUSTER_REFUSED_MS 15000u

/* Another cluster of the same name and key that was met lately; "" = none. */
const char *cluster_stranger(const struct cluster *cluster);

/* The last one; NULL = none was refused lately. */
const struct cluster_applicant *cluster_refused(const struct cluster *cluster);

/* Whether another node may open a channel to this one; may write why not into 'detail' (BUS_DETAIL_SIZE bytes). */
enum bus_refusal cluster_admit(struct cluster *cluster, const struct bus_open *open, char *detail);

/* A node of a cluster that was founded apart was met. */
void cluster_met_stranger(struct cluster *cluster, const struct node_address *at);

#endif
