/* SPDX-License-Identifier: BSD-3-Clause */
/* A migrator's life: for who runs it, the daemon or a simulated node. */
#ifndef CONTROLPLANE_MIGRATION_MIGRATOR_HOST_H
#define CONTROLPLANE_MIGRATION_MIGRATOR_HOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/manager.h"
#include "controlplane/migration/copy_budget.h"
#include "controlplane/migration/migrator.h"
#include "controlplane/migration/sync/pipe.h"
#include "controlplane/util/log.h"
#include "controlplane/util/world.h"
#include "dataplane/dataplane.h"

/* Who calls migrator_run(): the daemon, or a simulated node. None of them calls the migrator. */
struct migrator_host {
	void *context;
	/* A turn is over: migrator_wait_us() may be less than it was. */
	void (*wake)(void *context);
	/* What the node's threads have to do, and how they fare; NULL = nobody ever asks anything of this node. */
	void (*load)(void *context, struct copy_load *load);
};

struct migrator_options {
	struct cluster
		*cluster; /* outlives the migrator; takes no step without it once it is started */
	struct dataplane *dataplane;
	const struct world *world;
	struct log *log;
	uint32_t source_max;
	uint32_t target_max;
	uint32_t backlog_max; /* see struct copy_settings */
	struct migration_options migration;
	struct migrator_host host;
	/* This host detaches all pipes before the migrator is destroyed. */
	struct pipe_host pipes;
};

/* 0 or -ENOMEM. */
int migrator_create(struct migrator **migrator, const struct migrator_options *options);

/* Once the workers are stopped, or when migrator_is_idle(); the cluster takes no step any more. Accepts NULL. */
void migrator_destroy(struct migrator *migrator);

/* Hears of the cluster from now on; when the workers run. */
void migrator_start(struct migrator *migrator);

/* Keeps the items of an idle partition that is importing, for a catch-up: see copies/spare_copy.h.
 * Returns false without memory.
 */
bool migrator_keep_copy(struct migrator *migrator, uint32_t partition);

/* Returns the pipe for a connection that has brought this ticket, or NULL. The caller is its host. */
struct pipe *migrator_accept_pipe(struct migrator *migrator, uint64_t sender, const uint8_t *ticket,
				  size_t size);

/* Does what is due: timers, and a slice of what is under way in the data plane. Called at least every MIGRATOR_TICK_MS, and when
 * migrator_wait_us() is over.
 */
void migrator_run(struct migrator *migrator);
#define MIGRATOR_TICK_MS 100u
/* Microseconds until then, 0 = at once, after what else there is to do. */
uint64_t migrator_wait_us(const struct migrator *migrator);

/* Returns how many partitions may be moving to this node at once. */
uint32_t migrator_imports_max(const struct migrator *migrator);

/* Jobs that have ended so far, well or not. */
uint32_t migrator_ended(const struct migrator *migrator);

/* Its callers only look, or tell it when this node saves. */
struct replica_manager *migrator_manager(const struct migrator *migrator);
const struct sync_trials *migrator_trials(const struct migrator *migrator);

/* --- The end --- */

/* The node is about to stop: ends what is not decided, and begins nothing any more. */
void migrator_stop(struct migrator *migrator);
/* Whether no job is left whose other end could not do without this node's word. */
bool migrator_is_decided(const struct migrator *migrator);
/* Whether nothing is under way at all. */
bool migrator_is_idle(const struct migrator *migrator);

#endif
