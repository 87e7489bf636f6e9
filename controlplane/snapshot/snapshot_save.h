/* SPDX-License-Identifier: BSD-3-Clause */
/* One snapshot on its way to the disk, by jobs of its own, while the node serves. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_SAVE_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_SAVE_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/membership/partition_set.h"
#include "controlplane/util/world.h"
#include "dataplane/dataplane.h"
#include "storage/snapshot/snapshot_file.h"

/*      begin                    confirm
 *      -----> SCANNING -> ASKING ------> FINISHING -> DONE
 *
 * Partitions may move to other nodes while they are scanned. So the control thread, which knows, is
 * asked at the end which of them are still this node's. It also names the previously owned
 * partitions that are to be copied from the present file.
 */
enum snapshot_save_state {
	SNAPSHOT_SAVE_SCANNING,
	SNAPSHOT_SAVE_ASKING,
	SNAPSHOT_SAVE_FINISHING,
	SNAPSHOT_SAVE_DONE,
};

/* What is to be saved: 'partition', 'epoch' and 'epoch_last' of each row are the control thread's, 'version' may be a floor, the rest is found out. Ascending. */
struct snapshot_plan {
	uint32_t count;
	struct snapshot_partition rows[PARTITION_COUNT_MAX];
	/* Partitions without a row that are copied from the present file. Each gets a row with 'epoch_last' 0 if that succeeds. */
	struct partition_set previous;
	bool is_outdated; /* the file says from the start that it may lack later writes */
};

/* The saving thread calls 'run', unless that is NULL, before it writes anything. */
struct snapshot_prelude {
	void (*run)(void *context);
	void *context;
};

struct snapshot_save_options {
	struct snapshot_prelude prelude;
	struct snapshot_file *file; /* nobody else uses it meanwhile */
	struct dataplane *dataplane;
	const struct world *world;
	uint32_t partition_count;
	bool has_slots;
	uint64_t present_id; /* of the head of the present file */
	uint64_t saved_ms;   /* unix, not 0: items that have expired by then are left out */
	struct snapshot_clock clock;
	bool is_last;   /* nobody is served any more: as fast as it can; and it will be read soon */
	bool keeps_old; /* see snapshot_file_commit() */
	int job_end_fd; /* See snapshot_job.end_fd. */
};

struct snapshot_progress {
	enum snapshot_save_state state;
	uint64_t items;
	uint64_t bytes;
};

/* How it went. */
struct snapshot_result {
	int error;                 /* 0 or -errno; -ECANCELED: snapshot_save_cancel() */
	struct snapshot_head head; /* of the file, when it is there */
	uint64_t missed;           /* large values, see snapshot_scan.h */
	uint32_t
		dropped; /* previously owned partitions that could not be read from the present file */
	uint64_t took_ms;
};

/* Thread safety: the control thread calls the functions. */
struct snapshot_save;

/* Begins to save what 'plan' says, which is copied. 0 or -errno. */
int snapshot_save_begin(struct snapshot_save **save, const struct snapshot_save_options *options,
			const struct snapshot_plan *plan);

void snapshot_save_progress(struct snapshot_save *save, struct snapshot_progress *progress);

/* The plan, while it is ASKING or DONE. The caller may change it while it is ASKING; rows that get epoch 0 are left out. */
struct snapshot_plan *snapshot_save_plan(struct snapshot_save *save);
/* Answers it. 'cluster' is what the cluster's members tell each other, copied; size 0 = the node is in none. */
void snapshot_save_confirm(struct snapshot_save *save, const uint8_t *cluster, uint32_t size);

/* It ends soon, and the old snapshot stays; unless it is finished first. */
void snapshot_save_cancel(struct snapshot_save *save);

/* Waits until it is DONE, which it gets only when it was confirmed or cancelled. The plan then has what is in the file. Both live until the end. */
const struct snapshot_result *snapshot_save_wait(struct snapshot_save *save);

/* When it was waited for. */
void snapshot_save_destroy(struct snapshot_save *save);

#endif
