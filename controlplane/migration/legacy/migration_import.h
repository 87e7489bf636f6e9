/* SPDX-License-Identifier: BSD-3-Clause */
/* A partition's way into this node's data plane: does what a target machine asks of workers and storage. */
#ifndef CONTROLPLANE_MIGRATION_LEGACY_MIGRATION_IMPORT_H
#define CONTROLPLANE_MIGRATION_LEGACY_MIGRATION_IMPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/migration/legacy/migration_target.h"
#include "dataplane/dataplane.h"

struct migration_import_options {
	struct dataplane *dataplane;
	uint32_t partition;
	/* An event for the target machine; called by poll() alone, 'event' lives as long as the call. It may call do(). */
	void (*answer)(void *context, const struct migration_target_event *event);
	void *context;
};

/* Thread safety: none; the control thread owns it. It never blocks. */
struct migration_import;

/* 0, -ENOMEM or -EINVAL. */
int migration_import_create(struct migration_import **import, const struct migration_import_options *options);

/* When poll() said that it rests, or once the workers are stopped. Accepts NULL. */
void migration_import_destroy(struct migration_import *import);

/* Begins what 'action' asks of the partition's worker: STAGE, APPLY, FINALIZE, DROP; false: nothing. The batch of APPLY is copied. Each
 * is answered exactly once, in time, APPLY in the order asked. Requests that already know this node as the owner wait here from FINALIZE
 * on; ANNOUNCE, and PUBLISH_MAP once the routes are set, end that.
 */
bool migration_import_do(struct migration_import *import, const struct migration_target_action *action);

/* Whether the worker applies what comes from now on also while requests wait. Not at first. */
void migration_import_press(struct migration_import *import, bool is_pressing);

/* Goes on with what is under way. */
enum migration_pace migration_import_poll(struct migration_import *import);

#endif
