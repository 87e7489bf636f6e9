/* SPDX-License-Identifier: BSD-3-Clause */
/* How node.memory_max is divided. */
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

/* Replaces `node.memory_max: auto` by a share of the limit of the control groups, or by none. A cache that leaves the option out gets
 * that limit too, if it needs one and its storage.memory fits. It also fits the default of migration.jobs to the workers
 * and to the limit. The kind of port must be chosen. Pure.
 */
void memory_plan_choose_limit(struct options *options, const struct host *host);

/* Returns what is kept for the program and its buffers. Items and the index share the rest of the
 * limit, which is set. A cache that cannot get huge pages keeps only a margin and what an idle node
 * needs. Its items give way when it measures more. Pure.
 */
uint64_t memory_plan_reserve(const struct options *options);

/* Returns the options of such a cache's gauge, without the group's folder. Their limit is 0 for any
 * other node. Pure.
 */
struct memory_gauge_options memory_plan_gauge(const struct options *options,
					      const struct host *host);

/* Returns the number of partitions that suits the workers and the memory, unless something else has
 * given one. It may be called before memory_plan_choose_limit(). Pure.
 */
uint32_t memory_plan_partitions(const struct options *options, const struct host *host);

/* Fits the number of partitions to the memory, unless an option, a file or a cluster has given it.
 * Where there is a limit: gives storage.memory that rest unless it was set, and reports on 'errors' what does not fit. Returns the
 * number of mistakes. The kind of port must be chosen.
 */
uint32_t memory_plan_apply(struct options *options, FILE *errors);

/* Writes which option to lower if the reserve takes over a third of the limit, and otherwise an
 * empty text. Pure.
 */
void memory_plan_advise(const struct options *options, char *text, size_t size);

/* Logs a warning if the limit is too low for all partitions, or for all sessions to write. */
void memory_plan_warn(const struct options *options, const struct log *log);

#endif
