/* SPDX-License-Identifier: BSD-3-Clause */
/* What the memory of a cluster is used for, as text. */
#ifndef CONTROLPLANE_CTL_MEMORY_VIEW_H
#define CONTROLPLANE_CTL_MEMORY_VIEW_H

#include <jansson.h>
#include <stdio.h>

/* Print the reply of GET /v1/memory: a row for each node, or for each partition. 0, or -ENOMEM. */
int memory_view_nodes(const json_t *memory, FILE *out);
int memory_view_partitions(const json_t *memory, FILE *out);

#endif
