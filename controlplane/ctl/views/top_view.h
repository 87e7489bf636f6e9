/* SPDX-License-Identifier: BSD-3-Clause */
/* A cluster at a glance: what `godwitctl top` shows. */
#ifndef CONTROLPLANE_CTL_TOP_VIEW_H
#define CONTROLPLANE_CTL_TOP_VIEW_H

#include <jansson.h>
#include <stdio.h>

/* Prints {"cluster", "nodes", "overview", "migrations", "hot"}: the replies of GET /v1/cluster, /v1/nodes, ... 0, or -ENOMEM. */
int top_view(const json_t *replies, FILE *out);

#endif
