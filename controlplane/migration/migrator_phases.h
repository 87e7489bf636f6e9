/* SPDX-License-Identifier: BSD-3-Clause */
/* How long the migrations of a node spend in each phase. */
#ifndef CONTROLPLANE_MIGRATION_MIGRATOR_PHASES_H
#define CONTROLPLANE_MIGRATION_MIGRATOR_PHASES_H

#include <stdint.h>

#include "controlplane/migration/sync/migration.h"

struct migrator;

struct migrator_phase {
	uint64_t ms;    /* all together, of those that are over */
	uint64_t count; /* of these */
};

struct migrator_phases {
	struct migrator_phase source[SOURCE_STATE_COUNT];
	struct migrator_phase target[TARGET_STATE_COUNT];
};

/* Since the start; lives as long as the migrator. */
const struct migrator_phases *migrator_phases(const struct migrator *migrator);

#endif
