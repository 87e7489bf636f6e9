/* SPDX-License-Identifier: BSD-3-Clause */
/* Divides a node's memory at its start. memory_gauge.h then keeps the node within its limits. */
#ifndef CONTROLPLANE_DAEMON_HOST_MEMORY_PLAN_H
#define CONTROLPLANE_DAEMON_HOST_MEMORY_PLAN_H

#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"
#include "controlplane/daemon/host/host.h"
#include "controlplane/util/log.h"
#include "storage/memory/memory_gauge.h"

/* Whether the node cannot start without reserved huge pages. The kind of port must be chosen. */
bool memory_plan_needs_huge_pages(const struct options *options);

/* Decides whether the items get huge pages, and fits storage.memory, the number of partitions
 * and the default of migration.jobs. It sets options->node_memory_max to the limit that the pools are sized for. That is 0 if they keep
 * their full sizes, as they do far below the limit of a control group, or without one. The kind of
 * port must be chosen. Pure.
 */
void memory_plan_choose_limit(struct options *options, const struct host *host);

/* Returns what items and index never get of options->node_memory_max, which is set. Pure. */
uint64_t memory_plan_reserve(const struct options *options);

/* Returns the options of the node's gauge, without its groups. Pure. */
struct memory_gauge_options memory_plan_gauge(const struct options *options,
					      const struct host *host);

/* Returns the number of partitions that suits the workers and the memory, unless something else has
 * given one. It may be called before memory_plan_choose_limit(). Pure.
 */
uint32_t memory_plan_partitions(const struct options *options, const struct host *host);

/* Lowers the number of partitions if the limit is short, unless an option, a file or a cluster has given it.
 * Reports on 'errors' if the limit is too low for the node, and returns the number of mistakes.
 * memory_plan_choose_limit() must have run.
 */
uint32_t memory_plan_apply(struct options *options, FILE *errors);

/* Logs a warning if the limit is too low for all partitions, or for all sessions to write. */
void memory_plan_warn(const struct options *options, const struct log *log);

#endif
