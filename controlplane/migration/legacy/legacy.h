/* SPDX-License-Identifier: BSD-3-Clause */
/* The move of release 772d6b6 with one copy: PREPARE, a ring of new writes, and COMMIT. README.md in this folder says when it is used, and how it goes. */
#ifndef CONTROLPLANE_MIGRATION_LEGACY_LEGACY_H
#define CONTROLPLANE_MIGRATION_LEGACY_LEGACY_H

#include "controlplane/migration/migrator.h"
#include "controlplane/sync/sync_record.h"

/* Each does the part of these moves in the migrator's function of the same name. Thread safety: that of the migrator. */
struct legacy;
struct migration_jobs;
struct migrator_counters;

int legacy_create(struct migrator *migrator);
void legacy_destroy(struct migrator *migrator);
void legacy_start(struct migrator *migrator);
void legacy_stop(struct migrator *migrator);

/* False: the frame is no control message that makes sense. */
bool legacy_take_message(struct migrator *migrator, uint64_t sender,
			 const struct sync_frame *frame);
void legacy_take_batch(struct migrator *migrator, uint64_t sender, const struct sync_batch *batch);
void legacy_connected(struct migrator *migrator, uint64_t node);
void legacy_run(struct migrator *migrator);
uint64_t legacy_wait_us(const struct migrator *migrator);

/* 'generation' is the owner's. 0 or -errno. */
int legacy_import(struct migrator *migrator, uint32_t partition, uint64_t generation);
/* 0; -ENOENT: no such move is here; -EALREADY, or -EBUSY for a claim: not now. */
int legacy_cancel(struct migrator *migrator, uint32_t partition);
int legacy_claim(struct migrator *migrator, uint32_t partition);
void legacy_set_rate(struct migrator *migrator);

/* Whether anything works on the partition, if only to clean up. */
bool legacy_has_task(const struct migrator *migrator, uint32_t partition);
bool legacy_has_unfenced_copy(const struct migrator *migrator, uint32_t partition);
bool legacy_is_decided(const struct migrator *migrator);
bool legacy_is_idle(const struct migrator *migrator);
/* Whether new owners wait until a majority knows of them. */
bool legacy_is_announcing(const struct migrator *migrator);
uint32_t legacy_list(const struct migrator *migrator, struct migration_view *views,
		     uint32_t view_max);
uint32_t legacy_count(const struct migrator *migrator);
void legacy_add_counters(const struct migrator *migrator, struct migrator_counters *counters);
/* The machines, for looking. */
const struct migration_jobs *legacy_jobs(const struct migrator *migrator);

#endif
