/* SPDX-License-Identifier: BSD-3-Clause */
/* A cluster, its nodes and partitions, from the JSON of an admin address to text. */
#ifndef CONTROLPLANE_CTL_CLUSTER_VIEW_H
#define CONTROLPLANE_CTL_CLUSTER_VIEW_H

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>

/* Prints the reply of GET /v1/cluster. */
void cluster_view_status(const json_t *cluster, FILE *out);

/* Prints its problems, one a line; returns how many there are. */
uint32_t cluster_view_problems(const json_t *cluster, FILE *out);
/* Prints one of them, labelled with its weight. */
void cluster_view_finding(const json_t *finding, FILE *out);
/* Returns "problem", "wait" or "notice", also for a finding that no node has weighed. */
const char *cluster_view_weight(const json_t *finding);
/* Prints how far a join, a leave or a repair is, or nothing if there is none. */
void cluster_view_progress(const json_t *cluster, FILE *out);
/* What fails no check, in the same form. */
void cluster_view_advice(const json_t *cluster, FILE *out);
/* Returns a new list of what the reply says of the failures that the cluster survives, of its zones,
 * and of its memory. Each note has a "kind", a "text" and its figures. The reply may also be that to
 * a dry run of a rebalance.
 */
json_t *cluster_view_notes(const json_t *reply);
/* Prints these notes, each labelled with its kind. */
void cluster_view_print_notes(const json_t *reply, FILE *out);

/* Prints the reply of GET /v1/nodes. 0, or -ENOMEM. */
int cluster_view_nodes(const json_t *nodes, FILE *out);
int cluster_view_nodes_wide(const json_t *nodes, FILE *out); /* with more columns behind */

/* Of one of these nodes, in one word. */
const char *cluster_view_state(const json_t *node);

/* Prints the reply of GET /v1/partitions, with the fields of /v1/load in those partitions that have them. 0, or -ENOMEM. */
int cluster_view_partitions(const json_t *partitions, FILE *out);

#endif
